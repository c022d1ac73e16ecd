/*
 * sim_faults.c - plan and cause faults.
 */
#include "tests/sim/sim_faults.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/host/base/base.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/kv_clients.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_server.h"

struct nemesis {
	uint32_t step;
	bool stopped;
	/* copies of disks, to be restored later */
	struct simdisk *old_disk[SIM_SERVERS_MAX];
	/* value of server.starts at the copy */
	uint64_t old_starts[SIM_SERVERS_MAX];
	/*
	 * The server whose disk will be replaced, and the new disk (NULL: an
	 * empty one).  Before that, all others must store the server's current
	 * start.  This is done when each of them has completed its storage job
	 * seq[].
	 */
	struct server *target;
	struct simdisk *copy;
	uint64_t copy_starts;
	bool copy_rot; /* rot_remains of its server */
	unsigned tries;
	bool seq_noted;
	uint32_t life[SIM_SERVERS_MAX];
	uint64_t seq[SIM_SERVERS_MAX];
	unsigned last_target; /* number + 1 of the last target */
};

enum undo {
	UNDO_HEAL,
	UNDO_SPACE,
	UNDO_FLAP,
	UNDO_OLD_DISK,
	UNDO_REPLACE,
};

static const uint32_t weights[FAULT_COUNT] = {
#define FAULT(name, text, beyond, weight) weight,
#include "tests/sim/faults.def"
#undef FAULT
};

void
nemesis_init(struct sim *sim)
{
	struct nemesis *n = nonnull(calloc(1, sizeof(*n)));
	unsigned victims = (unsigned)(sim->conf.servers - 1) / 2;
	unsigned first = (unsigned)(sim->conf.victims % sim->conf.servers);

	sim->nemesis = n;
	for (unsigned i = 0; i < victims; i++)
		sim->server[(first + i) % sim->conf.servers]->may_damage = true;
	if (sim->conf.faults != 0)
		sim_schedule(sim, SIM_S, EV_NEMESIS, 0, 0, 0);
}

void
nemesis_free(struct nemesis *n)
{
	if (n == NULL)
		return;
	for (int i = 0; i < SIM_SERVERS_MAX; i++)
		simdisk_free(n->old_disk[i]);
	simdisk_free(n->copy);
	free(n);
}

uint32_t
nemesis_steps(const struct sim *sim)
{
	return sim->nemesis->step;
}

/* ---- selection of servers ----------------------------------------------- */

static struct server *
random_server(struct sim *sim, struct prng *p)
{
	unsigned n = sim->server_count, i = (unsigned)prng_below(p, n);

	/* Skip servers that were never started, because faults do not affect
	 * them. */
	for (unsigned tries = 0; tries < n && sim->server[i]->starts == 0;
	     tries++)
		i = (i + 1) % n;
	return sim->server[i];
}

/* Return a running server, or NULL. */
static struct server *
random_running(struct sim *sim, struct prng *p)
{
	unsigned n = sim->server_count;
	unsigned first = (unsigned)prng_below(p, n);

	for (unsigned i = 0; i < n; i++)
		if (server_is_up(sim->server[(first + i) % n]))
			return sim->server[(first + i) % n];
	return NULL;
}

static struct server *
random_damageable(struct sim *sim, struct prng *p)
{
	/* disks of servers that are added later are never damaged */
	unsigned n = (unsigned)sim->conf.servers;
	unsigned first = (unsigned)prng_below(p, n);

	for (unsigned i = 0; i < n; i++)
		if (sim->server[(first + i) % n]->may_damage)
			return sim->server[(first + i) % n];
	return NULL;
}

static uint64_t
draw_length(struct sim *sim, struct prng *p)
{
	return prng_exp(p, sim->conf.fault_length_ms * SIM_MS) + SIM_MS;
}

static void
schedule_undo(struct sim *sim, uint64_t wait, enum undo what, uint64_t a)
{
	sim_schedule(sim, wait, EV_UNDO, (unsigned)what, a, 0);
}

/* ---- processes ---------------------------------------------------------- */

static void
crash_and_restart(struct sim *sim, struct server *s, struct prng *p, bool power,
    bool midwrite)
{
	if (s == NULL)
		return;
	server_crash(s, power, midwrite);
	server_start_in(s, prng_exp(p, sim->conf.restart_ms * SIM_MS));
}

static void
crash_all(struct sim *sim, struct prng *p, bool power)
{
	mark(MARK_CRASH_ALL);
	for (unsigned i = 0; i < sim->server_count; i++)
		if (server_is_up(sim->server[i]))
			crash_and_restart(sim, sim->server[i], p, power,
			    power && prng_ppm(p, 500000));
}

static void
crash_midwrite(struct sim *sim, struct prng *p)
{
	struct server *s = random_running(sim, p);
	bool power = prng_ppm(p, 700000);

	if (s == NULL)
		return;
	if (server_has_jobs(s))
		crash_and_restart(sim, s, p, power, true);
	else
		s->midwrite = power ? 2 : 1; /* in its next storage job */
}

static void
crash_recovery(struct sim *sim, struct prng *p)
{
	struct server *s = random_running(sim, p);

	if (s == NULL)
		return;
	s->recovery_crash = 1 + (unsigned)prng_below(p, 12);
	crash_and_restart(sim, s, p, prng_ppm(p, 500000), true);
}

/*
 * Stop a server in an orderly way, as during an upgrade.  In half of the cases
 * it is the leader.
 */
static void
stop_orderly(struct sim *sim, struct prng *p)
{
	struct server *leader = server_leader(sim);
	struct server *any = random_server(sim, p);

	server_stop(leader != NULL && prng_ppm(p, 500000) ? leader : any);
}

/* ---- the network -------------------------------------------------------- */

static void
cut_both(struct sim *sim, unsigned a, unsigned b)
{
	net_cut(sim, a, b, true);
	net_cut(sim, b, a, true);
}

/*
 * Cut the network between all pairs of servers for which keep(i, k, arg) is
 * false.
 */
static void
cut_pairs(struct sim *sim, bool (*keep)(unsigned, unsigned, const unsigned *),
    const unsigned *arg)
{
	for (unsigned i = 0; i < sim->server_count; i++)
		for (unsigned k = 0; k < i; k++)
			if (!keep(i, k, arg))
				cut_both(sim, i, k);
}

/* arg: group of each server */
static bool
keep_groups(unsigned i, unsigned k, const unsigned *arg)
{
	return arg[i] == arg[k];
}

/* arg: side of each server, 2: the bridge */
static bool
keep_bridge(unsigned i, unsigned k, const unsigned *arg)
{
	return arg[i] == arg[k] || arg[i] == 2 || arg[k] == 2;
}

/* arg: position of each server, followed by the number of servers */
static bool
keep_chain(unsigned i, unsigned k, const unsigned *arg)
{
	return arg[i] + 1 == arg[k] || arg[k] + 1 == arg[i];
}

static bool
keep_ring(unsigned i, unsigned k, const unsigned *arg)
{
	unsigned n = arg[SIM_SERVERS_MAX];

	return (arg[i] + 1) % n == arg[k] || (arg[k] + 1) % n == arg[i];
}

static void
draw_positions(struct sim *sim, struct prng *p, unsigned *place)
{
	unsigned servers[SIM_SERVERS_MAX], n = 0;

	for (unsigned i = 0; i < sim->server_count; i++) {
		struct server *s = sim->server[i];

		/* not connected to any other */
		place[i] = 3 * SIM_SERVERS_MAX + 2 * i;
		if (s->starts > 0 && s->state != SERVER_GONE)
			servers[n++] = i;
	}
	for (unsigned i = n; i > 1; i--) {
		unsigned k = (unsigned)prng_below(p, i), t = servers[k];

		servers[k] = servers[i - 1];
		servers[i - 1] = t;
	}
	for (unsigned i = 0; i < n; i++)
		place[servers[i]] = i;
	place[SIM_SERVERS_MAX] = n > 0 ? n : 1;
}

static void
change_topology(struct sim *sim, enum fault f, struct prng *p)
{
	unsigned arg[SIM_SERVERS_MAX + 1] = {0};
	unsigned n = sim->server_count;

	if (prng_ppm(p, 500000))
		net_heal(sim);
	switch (f) {
	case FAULT_PARTITION:
		for (unsigned i = 0; i < n; i++)
			arg[i] =
			    (unsigned)prng_below(p, 2 + sim->conf.servers / 4);
		cut_pairs(sim, keep_groups, arg);
		mark(MARK_PARTITION);
		break;
	case FAULT_BRIDGE:
		for (unsigned i = 0; i < n; i++)
			arg[i] = (unsigned)prng_below(p, 2);
		arg[random_server(sim, p)->number] = 2;
		cut_pairs(sim, keep_bridge, arg);
		mark(MARK_BRIDGE);
		break;
	case FAULT_CHAIN:
		draw_positions(sim, p, arg);
		cut_pairs(sim, keep_chain, arg);
		mark(MARK_CHAIN);
		break;
	default:
		draw_positions(sim, p, arg);
		cut_pairs(sim, keep_ring, arg);
		mark(MARK_RING);
		break;
	}
	schedule_undo(sim, draw_length(sim, p), UNDO_HEAL, 0);
}

void
nemesis_isolate(struct server *s, uint64_t length)
{
	struct sim *sim = s->sim;

	for (unsigned i = 0; i < sim->server_count; i++)
		if (i != s->number)
			cut_both(sim, i, s->number);
	mark(MARK_ISOLATED);
	schedule_undo(sim, length, UNDO_HEAL, 0);
}

static void
isolate_server(struct sim *sim, struct server *s, struct prng *p)
{
	if (s != NULL)
		nemesis_isolate(s, draw_length(sim, p));
}

static void
cut_one_way(struct sim *sim, struct prng *p)
{
	unsigned s = random_server(sim, p)->number;
	bool out = prng_ppm(p, 500000), all = prng_ppm(p, 500000);
	unsigned other = random_server(sim, p)->number;

	for (unsigned i = 0; i < sim->server_count; i++)
		if (all || i == other)
			net_cut(sim, out ? s : i, out ? i : s, true);
	mark(MARK_ONE_WAY);
	schedule_undo(sim, draw_length(sim, p), UNDO_HEAL, 0);
}

static void
link_fault(struct sim *sim, enum fault f, struct prng *p)
{
	unsigned a = random_server(sim, p)->number;
	unsigned b = random_server(sim, p)->number;

	switch (f) {
	case FAULT_FLAP:
		mark(MARK_FLAP);
		schedule_undo(
		    sim, SIM_MS, UNDO_FLAP, (12ull << 16) | (a << 8) | b);
		break;
	case FAULT_CLOG:
		net_clog(sim, a, b, draw_length(sim, p));
		break;
	case FAULT_RESET:
		net_reset(sim, a, b);
		if (prng_ppm(p, 500000))
			net_reset(sim, b, a);
		break;
	default:
		for (unsigned i = 0; i < sim->server_count; i++)
			for (unsigned k = 0; k < sim->server_count; k++)
				net_corrupt(sim, i, k);
		break;
	}
}

/* ---- disks and clocks --------------------------------------------------- */

/*
 * Damage the identity file in several places.  It contains copies, but hardly
 * one remains intact, and the server must not start again.
 */
static bool
damage_identity(struct server *s)
{
	char path[SIMDISK_PATH_MAX];
	uint64_t offset;
	unsigned flipped = 0;

	for (int i = 0; i < 4; i++)
		flipped += simdisk_flip_bit(
		    s->disk, "identity", path, sizeof(path), &offset);
	if (flipped == 0)
		return false;
	s->damaged = true;
	s->repairable = false;
	mark(MARK_ROT);
	sim_log(s->sim, "s%u bit rot in its identity file", s->number + 1);
	return true;
}

static void
damage_disk(struct sim *sim, struct server *s)
{
	char path[SIMDISK_PATH_MAX];
	uint64_t offset;
	bool snapshot;

	if (s == NULL || s->state == SERVER_HALTED)
		return;
	if (sim->nemesis->step % 8 == 5 && damage_identity(s))
		return;
	/* Most data is in the log.  If there are scrubs, damage snapshots just
	 * as often. */
	snapshot = sim->conf.scrub_ms != 0 && sim->nemesis->step % 2 == 0;
	if (!(snapshot && simdisk_flip_bit(
			      s->disk, "snap/", path, sizeof(path), &offset)) &&
	    !simdisk_flip_bit(s->disk, "", path, sizeof(path), &offset))
		return;
	/* A scrub does not check the identity file.  The next start does. */
	s->repairable =
	    (s->repairable || !s->damaged) && strcmp(path, "identity") != 0;
	s->damaged = true;
	if (strncmp(path, "snap/", 5) == 0)
		(void)snprintf(
		    s->rotted_snapshot, sizeof(s->rotted_snapshot), "%s", path);
	mark(MARK_ROT);
	sim_log(
	    sim, "s%u bit rot in %s at %" PRIu64, s->number + 1, path, offset);
}

static void
plan_old_disk(struct sim *sim, struct prng *p)
{
	struct server *s = random_damageable(sim, p);
	struct nemesis *n = sim->nemesis;

	if (s == NULL || n->old_disk[s->number] != NULL)
		return;
	n->old_disk[s->number] =
	    simdisk_clone(s->disk, sim->options.seed, s->number);
	n->old_starts[s->number] = s->starts;
	schedule_undo(sim, draw_length(sim, p), UNDO_OLD_DISK, s->number);
}

/*
 * Return true if all other servers have stored the current start of this one.
 * Without this information they cannot distinguish an old copy of its disk from
 * the current one.
 */
static bool
peers_know_start(const struct sim *sim, const struct server *s)
{
	if (!server_is_up(s))
		return false;
	for (unsigned i = 0; i < sim->server_count; i++) {
		const struct server *o = sim->server[i];
		const struct peer *p;

		if (o == s || o->starts == 0 || o->state == SERVER_GONE)
			continue;
		p = server_is_up(o) ? host_peer(o->host, s->id) : NULL;
		if (p == NULL || p->known.nonce != s->host->nonce ||
		    host_has_queued_records(o->host) || server_has_jobs(o))
			return false;
	}
	return true;
}

static void
lose_disk(struct sim *sim, struct prng *p)
{
	struct server *s = random_damageable(sim, p);

	if (s == NULL)
		return;
	server_crash(s, true, false);
	simdisk_wipe(s->disk);
	s->damaged = true;
	if (s->state == SERVER_HALTED)
		s->state = SERVER_DOWN;
	check_disk_replaced(s);
	mark(MARK_DISK_LOST);
	sim_log(sim, "s%u loses its disk", s->number + 1);
	server_start_in(s, draw_length(sim, p));
}

/* ---- replaced disks -------------------------------------------------------
 *
 * raftd/host/members/data_loss.c handles a server whose disk was replaced.  It
 * needs other servers that remember this one.  Here all former and current
 * members must have stored its last start.  Only one server at a time has a
 * replaced disk.  The next one follows when the vote of the last one counts
 * again.
 */

static void
end_quarantines(struct sim *sim)
{
	struct raft_status st;

	for (unsigned i = 0; i < sim->server_count; i++) {
		struct server *s = sim->server[i];

		if (!s->quarantined || !server_status(s, &st) ||
		    st.doubt != 0 || s->host->identity.life == 0)
			continue;
		s->quarantined = s->replaced = false;
		mark(MARK_FORGOT_ENDED);
	}
}

static bool
has_quarantined(const struct sim *sim)
{
	for (unsigned i = 0; i < sim->server_count; i++)
		if (sim->server[i]->quarantined)
			return true;
	return false;
}

static bool
has_damaged(const struct sim *sim)
{
	for (unsigned i = 0; i < sim->server_count; i++)
		if (sim->server[i]->damaged)
			return true;
	return has_quarantined(sim);
}

/* Removed founders never get their data back, so their losses add up. */
bool
nemesis_would_refound(const struct sim *sim, const struct server *s)
{
	unsigned others = 0;

	for (unsigned i = 0; i < sim->conf.servers; i++)
		others += sim->server[i] != s && sim->server[i]->replaced;
	return s->number < sim->conf.servers && others > 0 &&
	       others + 1 > sim->conf.servers / 2;
}

/*
 * Return true if all other members have stored the current start of this
 * server.  The first call that finds it in their memory notes the storage jobs
 * that must complete.  Later calls wait for these jobs.
 */
static bool
is_start_stored(struct sim *sim, const struct server *s)
{
	struct nemesis *n = sim->nemesis;
	const struct raft_config *c;
	bool again = n->seq_noted;

	if (!server_is_up(s) || nemesis_would_refound(sim, s))
		return false;
	/* The others must be a majority in each configuration. */
	for (unsigned i = 0; (c = check_config(sim, i)) != NULL; i++)
		if (!config_majority(sim, c, ~(1u << s->number)))
			return false;
	for (unsigned i = 0; i < sim->server_count; i++) {
		struct server *o = sim->server[i];
		const struct peer *p;

		if (o == s || o->starts == 0 || o->state == SERVER_GONE ||
		    o->removed || !check_was_member(sim, i))
			continue;
		p = server_is_up(o) ? host_peer(o->host, s->id) : NULL;
		if (p == NULL || p->known.nonce != s->host->nonce)
			return false;
		if (again && o->life == n->life[i] &&
		    o->host->log.stored_seq < n->seq[i])
			return false;
		if (!again) {
			n->life[i] = o->life;
			n->seq[i] = o->host->log.job_seq + 1;
		}
	}
	n->seq_noted = true;
	return again;
}

/*
 * Return true if a copy of this disk could lead alone, because the server may
 * be the only voter there.  Only PLANNED_OLD_COPY tests this.
 */
static bool
could_lead_alone(const struct sim *sim, const struct server *s)
{
	const struct host *h = s->host;
	unsigned i = h->group.config_count;

	while (i-- > 0) {
		if (config_majority(
			sim, &h->group.config[i].e.config, 1u << s->number))
			return true;
		if (h->group.config[i].index <= h->st.durable)
			return false;
	}
	return true;
}

/*
 * Plan to replace a disk by a copy of its current state, or by an empty disk.
 */
static void
plan_replacement(struct sim *sim, struct prng *p)
{
	struct nemesis *n = sim->nemesis;
	struct server *s = random_server(sim, p);
	bool wipe = prng_ppm(p, 400000);
	uint64_t wait = draw_length(sim, p);

	end_quarantines(sim);
	if (n->target != NULL || has_damaged(sim) || !server_is_up(s) ||
	    s->number >= sim->conf.servers)
		return;
	/* With an empty disk, the first server of a cluster of one would start
	 * a new cluster.  This is not tested here. */
	wipe = wipe && sim->conf.servers > 1;
	if (!wipe && could_lead_alone(sim, s))
		return;
	n->target = s;
	n->copy =
	    wipe ? NULL : simdisk_clone(s->disk, sim->options.seed, s->number);
	n->copy_starts = s->starts;
	n->copy_rot = s->rot_remains;
	n->tries = 0;
	n->seq_noted = false;
	schedule_undo(sim, wait, UNDO_REPLACE, s->number);
}

void
nemesis_replace_disk(struct sim *sim, struct server *s)
{
	struct nemesis *n = sim->nemesis;

	server_crash(s, true, false);
	s->rot_remains = n->copy != NULL && n->copy_rot;
	if (n->copy != NULL) {
		simdisk_free(s->disk);
		s->disk = n->copy;
	} else {
		simdisk_wipe(s->disk);
	}
	mark(n->copy != NULL ? MARK_FORGOT_SOME : MARK_FORGOT_ALL);
	if (n->last_target != 0 && n->last_target != s->number + 1)
		mark(MARK_FORGOT_AGAIN);
	n->last_target = s->number + 1;
	n->copy = NULL;
	n->target = NULL;
	check_disk_replaced(s);
	s->quarantined = true;
	sim_log(sim, "s%u gets a replacement disk", s->number + 1);
	server_start_in(s, SIM_MS);
}

bool
nemesis_plan_wipe(struct sim *sim, struct server *s)
{
	struct nemesis *n = sim->nemesis;

	end_quarantines(sim);
	if (n->target != NULL || has_damaged(sim) || !server_is_up(s) ||
	    sim->conf.servers < 2)
		return false;
	n->target = s;
	n->tries = 0;
	n->seq_noted = false;
	return true;
}

bool
nemesis_plan_copy(struct sim *sim, struct server *s)
{
	struct nemesis *n = sim->nemesis;

	if (n->target != NULL || has_damaged(sim) || !server_is_up(s))
		return false;
	n->target = s;
	n->copy = simdisk_clone(s->disk, sim->options.seed, s->number);
	n->copy_rot = s->rot_remains;
	n->seq_noted = false;
	return true;
}

bool
nemesis_can_replace(struct sim *sim, struct server *s)
{
	return !has_damaged(sim) && is_start_stored(sim, s);
}

void
nemesis_cancel_plan(struct sim *sim)
{
	sim->nemesis->target = NULL;
}

static void
try_replacement(struct sim *sim)
{
	struct nemesis *n = sim->nemesis;
	struct server *s = n->target;
	uint64_t election = sim->conf.election_us * SIM_US;

	if (s == NULL)
		return;
	if (has_damaged(sim) || n->tries++ == 40 || s->state == SERVER_GONE) {
		simdisk_free(n->copy);
		n->copy = NULL;
		n->target = NULL;
		return;
	}
	/* The other servers recognize the old copy only if the server has
	 * started again since the copy was made. */
	if (n->copy != NULL && s->starts == n->copy_starts) {
		server_crash(s, false, false);
		server_start_in(s, SIM_MS);
	} else if (is_start_stored(sim, s)) {
		nemesis_replace_disk(sim, s);
		return;
	}
	schedule_undo(sim, election, UNDO_REPLACE, s->number);
}

/* Return true if the servers that are never damaged are a majority. */
static bool
has_safe_majority(const struct sim *sim)
{
	const struct raft_config *c;
	uint32_t safe = 0;

	for (unsigned i = 0; i < sim->server_count; i++)
		safe |= (uint32_t)!sim->server[i]->may_damage << i;
	for (unsigned i = 0; (c = check_config(sim, i)) != NULL; i++)
		if (!config_majority(sim, c, safe))
			return false;
	return true;
}

static void
disk_fault(struct sim *sim, enum fault f, struct prng *p)
{
	struct server *s = random_server(sim, p);
	unsigned after = (unsigned)prng_below(p, 20);

	switch (f) {
	case FAULT_STALL:
		s->stalled_until = sim->now + draw_length(sim, p);
		mark(MARK_DISK_STALL);
		break;
	case FAULT_NOSPACE:
		simdisk_limit_space(s->disk, prng_below(p, 300000));
		mark(MARK_DISK_FULL);
		schedule_undo(
		    sim, draw_length(sim, p) * 2, UNDO_SPACE, s->number);
		break;
	case FAULT_WRITE_FAIL:
		simdisk_fail_write(s->disk, after);
		break;
	case FAULT_SYNC_FAIL:
		simdisk_fail_sync(s->disk, after);
		break;
	case FAULT_READ_FAIL:
		simdisk_fail_read(s->disk, after);
		break;
	case FAULT_ROT:
		/* A majority of the disks must be intact at any time. */
		end_quarantines(sim);
		if (!has_quarantined(sim) && has_safe_majority(sim))
			damage_disk(sim, random_damageable(sim, p));
		break;
	case FAULT_ROT_MANY:
		damage_disk(sim, s);
		break;
	case FAULT_OLD_DISK:
		plan_old_disk(sim, p);
		break;
	case FAULT_FORGET:
		plan_replacement(sim, p);
		break;
	default:
		lose_disk(sim, p);
		break;
	}
}

static void
clock_fault(struct sim *sim, enum fault f, struct prng *p)
{
	struct server *s = random_server(sim, p);
	uint64_t spread = sim->conf.drift_ppm;

	mark(MARK_CLOCK);
	switch (f) {
	case FAULT_CLOCK_JUMP:
		/* A jump would exceed the limit on clock drift that leases rely
		 * on.  Pause the server instead, so that its clock shows that
		 * time has passed. */
		if (sim->conf.lease_drift_ppm != 0)
			server_pause(s, draw_length(sim, p));
		else
			server_clock_jump(s, draw_length(sim, p));
		break;
	case FAULT_CLOCK_DRIFT:
		server_clock_drift(s,
		    (int64_t)prng_below(p, 2 * spread + 1) - (int64_t)spread);
		break;
	default:
		s->wall_ms += prng_below(p, 20000000) - 10000000;
		break;
	}
}

/* ---- steps -------------------------------------------------------------- */

static enum fault
draw_fault(struct sim *sim, struct prng *p)
{
	uint64_t weight[FAULT_COUNT];
	size_t fault;

	for (int f = 0; f < FAULT_COUNT; f++)
		weight[f] = sim->conf.faults & (1ull << f) ? weights[f] : 0;
	fault = prng_weighted(p, weight, FAULT_COUNT);
	return fault < FAULT_COUNT ? (enum fault)fault : FAULT_HEAL;
}

static void
cause_fault(struct sim *sim, enum fault f, struct prng *p)
{
	uint64_t wait;

	switch (f) {
	case FAULT_KILL:
	case FAULT_POWER:
		crash_and_restart(
		    sim, random_running(sim, p), p, f == FAULT_POWER, false);
		break;
	case FAULT_KILL_ALL:
	case FAULT_POWER_ALL:
		crash_all(sim, p, f == FAULT_POWER_ALL);
		break;
	case FAULT_MIDWRITE:
		crash_midwrite(sim, p);
		break;
	case FAULT_RECOVERY:
		crash_recovery(sim, p);
		break;
	case FAULT_KILL_LEADER:
		crash_and_restart(
		    sim, server_leader(sim), p, prng_ppm(p, 500000), true);
		break;
	case FAULT_PAUSE:
		/* Draw only one number per statement, because compilers may
		 * evaluate arguments in any order. */
		wait = draw_length(sim, p);
		server_pause(random_server(sim, p), wait);
		break;
	case FAULT_ISOLATE:
		isolate_server(sim, random_server(sim, p), p);
		break;
	case FAULT_ISOLATE_LEADER:
		isolate_server(sim, server_leader(sim), p);
		break;
	case FAULT_ONEWAY:
		cut_one_way(sim, p);
		break;
	case FAULT_PARTITION:
	case FAULT_BRIDGE:
	case FAULT_CHAIN:
	case FAULT_RING:
		change_topology(sim, f, p);
		break;
	case FAULT_FLAP:
	case FAULT_CLOG:
	case FAULT_RESET:
	case FAULT_GARBAGE:
		link_fault(sim, f, p);
		break;
	case FAULT_HEAL:
		net_heal(sim);
		break;
	case FAULT_CLOCK_JUMP:
	case FAULT_CLOCK_DRIFT:
	case FAULT_WALL_JUMP:
		clock_fault(sim, f, p);
		break;
	case FAULT_CLIENT_GONE:
		clients_disconnect(
		    sim, (unsigned)prng_below(p, sim->conf.clients));
		break;
	case FAULT_STOP:
		stop_orderly(sim, p);
		break;
	default:
		disk_fault(sim, f, p);
		break;
	}
}

static void
on_step(struct sim *sim)
{
	struct nemesis *n = sim->nemesis;
	uint32_t step = n->step++;
	struct prng p;
	enum fault f;
	uint64_t wait;

	prng_init(&p, sim->options.seed, ((uint64_t)PRNG_NEMESIS << 32) + step);
	wait = prng_exp(&p, sim->conf.nemesis_ms * SIM_MS) + SIM_MS;
	sim_schedule(sim, wait, EV_NEMESIS, 0, 0, 0);
	f = draw_fault(sim, &p);
	if (swarm_dropped(&sim->options, step))
		return;
	sim_log(sim, "step %" PRIu32 ": %s", step, fault_name(f));
	cause_fault(sim, f, &p);
}

static void
on_undo(struct sim *sim, const struct event *ev)
{
	struct nemesis *n = sim->nemesis;
	struct server *s;
	unsigned a = (unsigned)(ev->a >> 8) & 0xff, b = ev->a & 0xff;

	switch ((enum undo)ev->target) {
	case UNDO_HEAL:
		net_heal(sim);
		break;
	case UNDO_SPACE:
		simdisk_limit_space(sim->server[ev->a]->disk, UINT64_MAX);
		break;
	case UNDO_FLAP:
		if (ev->a >> 16 == 0)
			break;
		net_cut(sim, a, b, (ev->a >> 16) % 2 == 0);
		net_cut(sim, b, a, (ev->a >> 16) % 2 == 0);
		schedule_undo(sim, sim->conf.election_us * SIM_US / 2,
		    UNDO_FLAP, ev->a - (1 << 16));
		break;
	case UNDO_REPLACE:
		try_replacement(sim);
		break;
	case UNDO_OLD_DISK:
		s = sim->server[ev->a];
		/* The others recognize the old copy by its boot counter, which
		 * must be lower than the current one. */
		if (s->starts == n->old_starts[ev->a]) {
			server_crash(s, false, false);
			server_start_in(s, SIM_MS);
		}
		if (s->starts == n->old_starts[ev->a] ||
		    !peers_know_start(sim, s)) {
			schedule_undo(sim, sim->conf.election_us * SIM_US * 4,
			    UNDO_OLD_DISK, ev->a);
			break;
		}
		server_crash(s, true, false);
		simdisk_free(s->disk);
		s->disk = n->old_disk[ev->a];
		n->old_disk[ev->a] = NULL;
		s->damaged = true;
		if (s->state == SERVER_HALTED)
			s->state = SERVER_DOWN;
		check_disk_replaced(s);
		mark(MARK_DISK_OLD);
		sim_log(sim, "s%u gets an old disk", s->number + 1);
		server_start_in(s, SIM_MS);
		break;
	}
}

void
nemesis_event(struct sim *sim, const struct event *ev)
{
	if (sim->nemesis->stopped)
		return;
	if (ev->type == EV_UNDO)
		on_undo(sim, ev);
	else
		on_step(sim);
}

/* Remove all faults of a server, and connect it to the quorum. */
static void
heal_server(struct sim *sim, struct server *s, uint32_t quorum)
{
	simdisk_heal(s->disk);
	server_end_stall(s);
	s->midwrite = 0;
	s->recovery_crash = 0;
	server_resume(s);
	for (unsigned i = 0; i < sim->server_count; i++) {
		if (!(quorum & (1u << i)))
			continue;
		net_cut(sim, s->number, i, false);
		net_clog(sim, s->number, i, 0);
	}
	if (s->stopping)
		server_crash(s, false, false);
	if (s->state == SERVER_DOWN)
		server_start_in(s, prng_below(&s->crash_prng, SIM_MS));
}

/*
 * Return true if the quorum contains a majority of the committed configuration,
 * and of each later one in any log, which may still come into force.  If
 * members can change, nemesis_heal_quorum() also adds all other members,
 * because the leader decides which of them become voters.
 */
static bool
is_quorum(struct sim *sim, uint32_t quorum)
{
	const struct raft_config *c;

	for (unsigned i = 0; (c = check_config(sim, i)) != NULL; i++)
		if (!config_majority(sim, c, quorum))
			return false;
	return true;
}

static uint32_t
all_members(struct sim *sim)
{
	const struct raft_config *c;
	uint32_t servers = 0;

	for (unsigned i = 0; (c = check_config(sim, i)) != NULL; i++)
		for (unsigned k = 0; k < sim->server_count; k++)
			if (config_has(c, sim->server[k]->id))
				servers |= 1u << k;
	return servers;
}

static bool
can_be_live(const struct server *s)
{
	return !s->damaged && !s->quarantined && s->state != SERVER_HALTED &&
	       s->state != SERVER_GONE && s->starts > 0;
}

uint32_t
nemesis_heal_quorum(struct sim *sim)
{
	struct prng p;
	uint32_t quorum = 0, members = all_members(sim);
	bool with_all;

	prng_init(&p, sim->options.seed, PRNG_LIVENESS);
	sim->nemesis->stopped = true;
	end_quarantines(sim);
	net_stop_faults(sim);
	with_all = prng_ppm(&p, 300000) || sim->conf.spares > 0;
	for (unsigned tries = 0; tries < 1000 && !is_quorum(sim, quorum);
	     tries++) {
		struct server *s = random_server(sim, &p);

		if (can_be_live(s) && (members & (1u << s->number)))
			quorum |= 1u << s->number;
	}
	if (!is_quorum(sim, quorum))
		return 0; /* more faults than the guarantees allow */
	for (unsigned i = 0; with_all && i < sim->server_count; i++)
		if (can_be_live(sim->server[i]) && (members & (1u << i)))
			quorum |= 1u << i;
	for (unsigned i = 0; i < sim->server_count; i++)
		if (quorum & (1u << i))
			heal_server(sim, sim->server[i], quorum);
	return quorum;
}

uint32_t
nemesis_heal_damaged(struct sim *sim)
{
	uint32_t all = 0, rotten = 0;

	for (unsigned i = 0; i < sim->server_count; i++) {
		const struct server *s = sim->server[i];

		if (s->starts == 0 || s->state == SERVER_HALTED ||
		    s->state == SERVER_GONE)
			continue;
		all |= 1u << i;
		if (s->damaged && s->repairable && !s->replaced)
			rotten |= 1u << i;
	}
	for (unsigned i = 0; rotten != 0 && i < sim->server_count; i++)
		if (all & (1u << i))
			heal_server(sim, sim->server[i], all);
	return rotten;
}
