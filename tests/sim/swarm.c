/*
 * swarm.c - the properties of a run, which the seed determines.
 */
#include "tests/sim/swarm.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "tests/sim/admin/admin_knobs.h"
#include "tests/sim/gateways/world_knobs.h"
#include "tests/sim/greedy_client.h"
#include "tests/sim/limping.h"
#include "tests/sim/planned_faults.h"
#include "tests/sim/prng.h"
#include "tests/sim/quiet_days.h"

static const struct {
	const char *name;
	bool beyond;
} faults[FAULT_COUNT] = {
#define FAULT(name, text, beyond, weight) {text, beyond},
#include "tests/sim/faults.def"
#undef FAULT
};

static const char *const knobs[] = {
#define KNOB(name) #name,
#include "tests/sim/knobs.def"
#undef KNOB
};
#define KNOBS (sizeof(knobs) / sizeof(knobs[0]))

_Static_assert(sizeof(struct swarm) == KNOBS * sizeof(uint64_t),
    "struct swarm is an array of knobs");
_Static_assert(FAULT_COUNT <= 64, "the set of faults is one word");

const char *
fault_name(enum fault f)
{
	return faults[f].name;
}

const char *
profile_name(enum profile p)
{
	static const char *const names[] = {"normal", "beyond", "gateways",
	    "jobs", "watches", "calls", "rules", "admin"};

	_Static_assert(sizeof(names) / sizeof(names[0]) == PROFILE_COUNT,
	    "each profile has a name");
	return names[p];
}

enum fault
fault_by_name(const char *name)
{
	int f;

	for (f = 0; f < FAULT_COUNT; f++)
		if (strcmp(faults[f].name, name) == 0)
			break;
	return (enum fault)f;
}

static uint64_t *
find_knob(struct swarm *s, const char *name)
{
	for (size_t i = 0; i < KNOBS; i++)
		if (strcmp(knobs[i], name) == 0)
			return (uint64_t *)s + i;
	return NULL;
}

bool
swarm_knob(const char *name)
{
	struct swarm s;

	return find_knob(&s, name) != NULL;
}

bool
swarm_get(const struct swarm *s, const char *name, uint64_t *value)
{
	struct swarm copy = *s;
	uint64_t *k = find_knob(&copy, name);

	if (k == NULL)
		return false;
	*value = *k;
	return true;
}

bool
swarm_set(struct swarm_options *o, const char *name, uint64_t value)
{
	for (unsigned i = 0; i < o->set_count; i++) {
		if (strcmp(o->set[i].name, name) == 0) {
			o->set[i].value = value;
			return true;
		}
	}
	if (o->set_count == SWARM_OVERRIDES_MAX)
		return false;
	snprintf(o->set[o->set_count].name, sizeof(o->set[0].name), "%s", name);
	o->set[o->set_count++].value = value;
	return true;
}

bool
swarm_dropped(const struct swarm_options *o, uint32_t step)
{
	for (unsigned i = 0; i < o->drop_count; i++)
		if (o->drop[i] == step)
			return true;
	return false;
}

/* Return a number in [lo, hi]. Each doubling of lo is equally likely. */
static uint64_t
draw_magnitude(struct prng *p, uint64_t lo, uint64_t hi)
{
	unsigned doublings = 0;
	uint64_t base;

	while ((lo << doublings) < hi)
		doublings++;
	base = lo << prng_below(p, doublings + 1);
	base += prng_below(p, base);
	return base > hi ? hi : base;
}

static void
draw_cluster(struct swarm *s, struct prng *p)
{
	s->servers = ONE_OF(p, 3, 3, 3, 5, 5, 5, 1, 2, 4, 7);
	s->clients = prng_range(p, 1, 10);
	s->duration_ms = draw_magnitude(p, 10000, 80000);
	s->heartbeat_us = draw_magnitude(p, 10000, 200000);
	s->election_us = s->heartbeat_us * prng_range(p, 5, 15);
	s->request_timeout_ms = draw_magnitude(p, 200, 20000);
	s->think_us = draw_magnitude(p, 500, 500000);
	s->client_timeout_ms = draw_magnitude(p, 100, 10000);
	s->client_sticky_ppm = ONE_OF(p, 0, 500000, 900000, 1000000);
	s->keys = draw_magnitude(p, 1, 64);
	s->value_max = ONE_OF(p, 16, 16, 16, 100, 1000, 20000);
	s->mix_put = prng_range(p, 0, 10) + 1;
	s->mix_get = prng_range(p, 0, 10) + 1;
	s->mix_cas = prng_range(p, 0, 5);
	s->mix_append = prng_range(p, 0, 5);
	s->mix_delete = prng_range(p, 0, 2);
	s->append_entries_max = ONE_OF(p, 1, 2, 16, 256, 1024);
	s->inflight_bytes_max = ONE_OF(p, 4096, 65536, 1 << 20, 8 << 20);
	s->uncommitted_bytes_max = ONE_OF(p, 65536, 1 << 20, 64 << 20);
	s->cache_bytes_max = ONE_OF(p, 4096, 65536, 1 << 20, 16 << 20);
	s->segment_size = ONE_OF(p, 65536, 65536, 131072, 1 << 18);
	s->ids = prng_below(p, 4) == 0;
	s->victims = prng_below(p, 1u << 31);
	s->snapshot_entries = ONE_OF(p, 0, 20, 100, 500);
	s->spares = ONE_OF(p, 0, 0, 2, 5, 7);
	s->operator_ms = s->spares > 0 ? draw_magnitude(p, 200, 5000) : 0;
	s->removed_stay = prng_below(p, 2);
	s->session_ppm = ONE_OF(p, 0, 0, 300000, 1000000);
}

static void
draw_network(struct swarm *s, struct prng *p)
{
	uint64_t cap = s->heartbeat_us / 4;

	s->delay_us = draw_magnitude(p, 20, cap < 40 ? 40 : cap);
	s->delay_floor_us = prng_below(p, s->delay_us + 1);
	s->datagram = prng_below(p, 3) == 0;
	s->loss_ppm = ONE_OF(p, 0, 1000, 10000, 100000, 300000);
	s->dup_ppm = ONE_OF(p, 0, 1000, 50000, 500000);
	s->replay_ppm = ONE_OF(p, 0, 0, 1000, 20000);
	s->dial_ms = draw_magnitude(p, 1, 500);
	/* Use raftd's limits: it dials again after at most a quarter of the
	 * election timeout, and the kernel closes a silent connection after
	 * one. */
	if (s->dial_ms > s->election_us / 4000)
		s->dial_ms = s->election_us / 4000;
	s->link_timeout_ms = s->election_us / 1000 * prng_range(p, 1, 4);
}

static void
draw_machines(struct swarm *s, struct prng *p)
{
	s->store_us = draw_magnitude(p, 20, s->heartbeat_us / 4);
	s->store_spike_ppm = ONE_OF(p, 0, 0, 1000, 10000);
	s->store_batch_max = ONE_OF(p, 1, 4, 64);
	s->turn_us = ONE_OF(p, 1, 10, 100, 1000);
	/* Some clocks start where a counter of milliseconds exceeds 31 or 32
	 * bits, or one of nanoseconds 63 bits. */
	s->clock_base = ONE_OF(p, 0, 1000000, (1ull << 31) * 1000000,
	    (1ull << 32) * 1000000, 0x7fffffffffffffffull);
	s->drift_ppm = ONE_OF(p, 0, 100, 10000, 50000);
}

static void
draw_faults(struct swarm *s, struct prng *p, enum profile profile)
{
	s->nemesis_ms = draw_magnitude(p, 50, 5000);
	s->fault_length_ms = draw_magnitude(p, 50, 10000);
	s->restart_ms = draw_magnitude(p, 1, 5000);
	/* The seed also determines the probability of each fault.  One seed in
	 * sixteen has no faults. */
	uint32_t ppm = (uint32_t)ONE_OF(p, 100000, 300000, 500000, 900000);
	bool none = prng_below(p, 16) == 0;

	for (int f = 0; f < FAULT_COUNT; f++) {
		bool in = prng_ppm(p, ppm);

		if (in && !none && !(faults[f].beyond && profile == 0))
			s->faults |= 1ull << f;
	}
	s->faults |= 1ull << FAULT_HEAL;
}

static bool
replaces_disks_blindly(const struct swarm *s)
{
	return (s->faults &
		   (1ull << FAULT_OLD_DISK | 1ull << FAULT_LOST_DISK)) != 0;
}

/*
 * Enable reads by lease in half of the runs.  A separate stream of random
 * numbers keeps the other properties of existing seeds.  The allowed drift is
 * that of the clocks, or slightly more.  A lease is not safe if disks are
 * replaced blindly, because a server then forgets its promise not to vote.
 */
static void
draw_reads(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_READS);
	s->forward_reads = prng_below(&p, 4) == 0;
	if (replaces_disks_blindly(s) || prng_below(&p, 2) == 0)
		return;
	s->lease_drift_ppm = s->drift_ppm + ONE_OF(&p, 1, 100, 20000);
	s->lease_ppm = ONE_OF(&p, 300000, 1000000);
}

/*
 * Draw from separate streams, which keeps the other properties of existing
 * seeds.
 */
static void
draw_leases(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_LEASE);
	if (o->profile == PROFILE_NORMAL)
		s->leases = ONE_OF(&p, 0, 0, 0, 2, 4, 8);
	prng_init(&p, o->seed, PRNG_LOCK);
	if (o->profile == PROFILE_NORMAL)
		s->lockers = ONE_OF(&p, 0, 0, 0, 3, 6, 12);
	prng_init(&p, o->seed, PRNG_WATCH);
	if (o->profile == PROFILE_NORMAL)
		s->watchers = ONE_OF(&p, 0, 0, 0, 1, 3, 6);
}

/*
 * Enable scrubs in runs with bit rot, and sometimes in others.  In runs without
 * bit rot, a scrub must find nothing.
 */
static void
draw_scrub(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_SCRUB);
	if ((s->faults & (1ull << FAULT_ROT)) != 0)
		s->scrub_ms = ONE_OF(&p, 0, 500, 2000, 5000);
	else
		s->scrub_ms = ONE_OF(&p, 0, 0, 0, 0, 0, 0, 0, 2000);
}

/* Draw the size of the archive: larger than the data of any run, or smaller. */
static void
draw_archive(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_ARCHIVE);
	if (s->snapshot_entries != 0)
		s->archive_bytes = ONE_OF(&p, 0, 0, 0, 300000, 64 << 20);
}

/*
 * Draw the servers that allow only the floor.  They allow the last level from
 * their second start on, as in an upgrade.  0: no server is ever upgraded.
 * Some runs simulate a group that must also wait for group 1.
 */
static void
draw_levels(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_LEVEL);
	if (prng_below(&p, 2) == 0)
		s->levels = 1u << 31 | prng_below(&p, 1u << 31);
	if (s->levels != 0 && prng_below(&p, 4) == 3)
		s->first_group_ms = prng_below(&p, s->duration_ms);
}

/*
 * In one of five clusters, the group has streams instead of keys.  Its log is
 * often truncated, and old records are deleted.
 */
static void
draw_streams(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_STREAM);
	if (o->profile == PROFILE_NORMAL)
		s->streams = prng_below(&p, 5) == 0;
	s->keep_ms = ONE_OF(&p, 0, 500, 5000, 20000);
}

/* In one of three clusters, each server has different settings. */
static void
draw_settings(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_SETTING);
	s->settings = o->profile == PROFILE_NORMAL && prng_below(&p, 3) == 0;
}

/*
 * In half of the clusters, clients also use transactions, counters, lists and
 * compaction.
 */
static void
draw_compound(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_COMPOUND);
	s->compound_ppm = ONE_OF(&p, 0, 0, 200000, 600000);
}

/*
 * In some stream groups, servers lose old data.  These groups must be busy and
 * calm enough to free the beginning of their log.
 */
static void
draw_lost_base(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, ((uint64_t)PRNG_PLOT << 32) + PLANNED_LOST_BASE);
	if (s->streams == 0 || s->plots != 0 || s->slow_disk_us != 0 ||
	    s->slow_link_us != 0 || prng_below(&p, 3) != 0)
		return;
	s->plots = PLANNED_LOST_BASE;
	s->servers = s->clients = 3;
	s->spares = s->operator_ms = 0;
	s->think_us = 20000;
	s->delay_us = s->store_us = 1000;
	s->duration_ms = 30000;
	s->nemesis_ms = 2000;
	s->keep_ms = 5000;
	s->snapshot_entries = 20;
	s->scrub_ms = 2000;
}

static void
adapt_to_streams(struct swarm *s)
{
	s->leases = s->lockers = s->watchers = s->archive_bytes = 0;
	/* Bit rot on several disks could destroy all copies of a record. */
	s->faults &= ~(1ull << FAULT_ROT_MANY);
	if (s->snapshot_entries == 0)
		s->snapshot_entries = 50;
	/* The model knows the size of a group only if nothing is deleted. */
	if (s->fit_bytes != 0)
		s->keep_ms = s->compound_ppm = 0;
}

static void
raise_to(uint64_t *knob, uint64_t least)
{
	if (*knob < least)
		*knob = least;
}

/*
 * Draw faults of planned_faults.h.  Two of the first three need reads by lease.
 */
static void
draw_planned_faults(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_PLOT);
	if (o->profile != PROFILE_NORMAL)
		return;
	if (s->lease_drift_ppm == 0)
		s->plots = ONE_OF(&p, 0, 0, PLANNED_LATE_SNAPSHOT);
	else
		s->plots = ONE_OF(&p, 0, PLANNED_ALL, PLANNED_LATE_SNAPSHOT,
		    PLANNED_TWO_LEADERS, PLANNED_STORED_CONFIG,
		    PLANNED_STORED_CONFIG);
	if (s->plots != PLANNED_LATE_SNAPSHOT)
		return;
	/* Restarted servers then find other members and need a snapshot. */
	s->snapshot_entries = 20;
	raise_to(&s->servers, 3);
	raise_to(&s->spares, 7);
	s->operator_ms = 300;
}

/*
 * Two of twenty clusters have a fault of planned_faults.h that needs certain
 * members. One cluster grows from one server, the other shrinks to one.
 */
static void
draw_members(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;
	uint64_t plot;

	prng_init(&p, o->seed, PRNG_MEMBERS);
	plot = prng_below(&p, 20);
	if (o->profile != PROFILE_NORMAL || plot > 1)
		return;
	s->plots = plot == 0 ? PLANNED_OLD_COPY : PLANNED_REMOVED;
	s->servers = plot == 0 ? 1 : 3;
	raise_to(&s->spares, 5);
	s->removed_stay = 1;
	s->operator_ms = 300;
	raise_to(&s->duration_ms, 30000);
	s->leases = s->lockers = s->watchers = 0;
}

/*
 * Limit the work in a run, which would otherwise take the time of many other
 * seeds.  Each restart reads the whole log, so a run with frequent faults is
 * shorter.  A run has some 30000 operations at most.
 */
static void
limit_work(struct swarm *s)
{
	uint64_t requesters = s->clients + s->leases + s->lockers;
	uint64_t ops_max = 30000, least_us;

	/*
	 * A request passes from the client to a follower, the leader and its
	 * followers, and the response takes the same way back.  With a shorter
	 * timeout the client would never get a response.  A follower that
	 * forwards the request is one message closer to the leader.
	 */
	least_us = 2 * (s->delay_floor_us + s->delay_us);
	raise_to(&s->client_timeout_ms, 6 * least_us / 1000);
	raise_to(&s->request_timeout_ms, 5 * least_us / 1000);
	/* After a timeout a client sends the request again, while the disk
	 * still writes the previous one.  With a short timeout, a slow disk
	 * would never catch up. */
	least_us = 2 * requesters * s->store_us / s->store_batch_max;
	raise_to(&s->client_timeout_ms, least_us / 1000);
	raise_to(&s->request_timeout_ms, least_us / 1000);
	if (s->duration_ms > s->nemesis_ms * 200)
		s->duration_ms = s->nemesis_ms * 200;
	least_us = s->duration_ms * 1000 * s->clients / ops_max;
	if (s->think_us < least_us)
		s->think_us = least_us;
}

/*
 * In one of eight clusters, all disks or all links are slow for the whole run.
 * A sync takes up to four election timeouts, and a round trip almost one.
 */
static void
draw_slowness(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;
	uint64_t kinds, step_ms;

	prng_init(&p, o->seed, PRNG_SLOW);
	if (prng_below(&p, 8) != 0 || s->plots != 0)
		return;
	kinds = prng_range(&p, 1, 3);
	if (kinds & 1) {
		s->slow_disk_us =
		    draw_magnitude(&p, s->election_us / 4, s->election_us * 4);
		/* raftd syncs all waiting writes together. */
		s->store_batch_max = 64;
		raise_to(&s->append_entries_max, SWARM_SLOW_ENTRIES_MIN);
	}
	if (kinds & 2)
		s->slow_link_us =
		    prng_range(&p, s->election_us / 10, s->election_us / 3);
	step_ms = (s->slow_disk_us + s->slow_link_us) / 1000;
	raise_to(&s->client_timeout_ms, 8 * step_ms);
	raise_to(&s->request_timeout_ms, 6 * step_ms);
}

static void
draw_slow_turns(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_SLOW + 1);
	if (s->plots == 0 && prng_below(&p, 4) == 0)
		s->slow_turn_every = ONE_OF(&p, 2, 3, 10);
}

/*
 * In one of four runs, the servers clean their files every few seconds, among
 * all faults.  Some other runs end with quiet weeks and the real period.
 */
static void
draw_quiet(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;
	uint64_t n;

	prng_init(&p, o->seed, PRNG_QUIET);
	n = prng_below(&p, 4);
	if (n == 0) {
		s->clean_ms = ONE_OF(&p, 200, 1000, 3000);
	} else if (n == 1 && o->profile == PROFILE_NORMAL &&
		   s->slow_disk_us == 0 && s->slow_link_us == 0) {
		s->clean_ms = QUIET_DAY_MS;
		s->quiet_days = QUIET_DAYS;
	}
}

/*
 * In one of three runs with locks, the clients fill the tables of leases and
 * places.
 */
static void
draw_limits(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_LOCK + 2);
	if (s->lockers == 0 || s->streams != 0 || prng_below(&p, 3) != 0)
		return;
	s->lease_limit = ONE_OF(&p, 0, 2, 4, 8);
	s->place_limit = ONE_OF(&p, 2, 3, 5);
}

/* Let the few keys of a run be enough for a paused entry. */
static void
draw_step(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_LOCK + 3);
	s->step_keys = ONE_OF(&p, 0, 1, 1, 2);
}

static bool
is_set(const struct swarm_options *o, const char *name)
{
	for (unsigned i = 0; i < o->set_count; i++)
		if (strcmp(o->set[i].name, name) == 0)
			return true;
	return false;
}

static void
apply_overrides(struct swarm *s, const struct swarm_options *o)
{
	for (unsigned i = 0; i < o->set_count; i++) {
		uint64_t *k = find_knob(s, o->set[i].name);

		if (k != NULL)
			*k = o->set[i].value;
	}
}

/*
 * In one of twenty clusters, links become slow.  The checks need certain knobs,
 * so a run that sets knobs must ask for this fault.
 */
static void
draw_limp(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, ((uint64_t)PRNG_PLOT << 32) + PLANNED_LIMP);
	s->limp = prng_below(&p, UINT16_MAX);
	if (o->profile == PROFILE_NORMAL && o->set_count == 0 &&
	    prng_below(&p, 20) == 0)
		s->plots = PLANNED_LIMP;
	apply_overrides(s, o);
	if (s->plots == PLANNED_LIMP)
		limping_draw_knobs(s, o->seed);
}

/* In one of forty clusters, a client is greedy.  The same condition applies. */
static void
draw_greed(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, ((uint64_t)PRNG_PLOT << 32) + PLANNED_GREEDY);
	if (o->profile == PROFILE_NORMAL && o->set_count == 0 &&
	    s->plots != PLANNED_LIMP && prng_below(&p, 40) == 0)
		s->plots = PLANNED_GREEDY;
	if (s->plots == PLANNED_GREEDY)
		greedy_draw_knobs(s, o->seed);
}

/*
 * Hinder the rise of some new groups to the floor.  Planned faults need their
 * own beginning.
 */
static void
draw_floor(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_LEVEL + 1);
	if (o->profile != PROFILE_NORMAL || s->plots != 0)
		return;
	s->floor_faults = ONE_OF(&p, 0, 1, 2, 4);
	if (prng_below(&p, 4) == 0)
		s->first_floor_ms = prng_below(
		    &p, MIN(s->election_us / 100, s->duration_ms / 2) + 1);
	if (s->faults != 0 && prng_below(&p, 4) == 0)
		s->late_founder_ms = s->duration_ms * ONE_OF(&p, 1, 2, 800) / 8;
}

void
swarm_draw(struct swarm *s, const struct swarm_options *o)
{
	struct prng p;

	prng_init(&p, o->seed, PRNG_SWARM + (o->profile << 16));
	*s = (struct swarm){0};
	draw_cluster(s, &p);
	draw_network(s, &p);
	draw_machines(s, &p);
	draw_faults(s, &p, o->profile);
	draw_reads(s, o);
	draw_leases(s, o);
	/* Only a member that remembers a server can notice its old or empty
	 * disk, and a new member remembers nothing.  The fault "forget" and
	 * the profile "admin" replace disks among changing members. */
	if (replaces_disks_blindly(s))
		s->spares = s->operator_ms = 0;
	if (!is_set(o, "plots")) {
		draw_planned_faults(s, o);
		draw_members(s, o);
	}
	/* These faults keep one voter or two, which leaves no minority. */
	if (s->spares > 0 && s->plots != 0)
		s->faults &= ~(1ull << FAULT_ROT);
	draw_scrub(s, o);
	draw_archive(s, o);
	draw_levels(s, o);
	draw_streams(s, o);
	draw_settings(s, o);
	s->checks = 1;
	limit_work(s);
	if (!is_set(o, "compound_ppm"))
		draw_compound(s, o);
	if (!is_set(o, "slow_disk_us") && !is_set(o, "slow_link_us"))
		draw_slowness(s, o);
	if (!is_set(o, "slow_disk_us") && o->profile == PROFILE_NORMAL)
		draw_slow_turns(s, o);
	if (!is_set(o, "plots") && !is_set(o, "streams") &&
	    o->profile == PROFILE_NORMAL)
		draw_lost_base(s, o);
	if (o->profile == PROFILE_GATEWAYS)
		world_draw_knobs(s, o->seed);
	if (o->profile == PROFILE_JOBS)
		world_draw_job_knobs(s, o->seed);
	if (o->profile == PROFILE_WATCHES)
		world_draw_watch_knobs(s, o->seed);
	if (o->profile == PROFILE_CALLS)
		world_draw_call_knobs(s, o->seed);
	if (o->profile == PROFILE_RULES)
		world_draw_rule_knobs(s, o->seed);
	if (o->profile == PROFILE_ADMIN)
		admin_draw_knobs(s, o->seed);
	if (!is_set(o, "plots"))
		draw_quiet(s, o);
	draw_limp(s, o);
	draw_greed(s, o);
	draw_limits(s, o);
	draw_step(s, o);
	draw_floor(s, o);
	apply_overrides(s, o);
	/* The tools that read an archive have the real limits. */
	if (s->lease_limit != 0 || s->place_limit != 0)
		s->archive_bytes = 0;
	if (s->streams != 0)
		adapt_to_streams(s);
	s->faults &= ~o->without;
	if (s->servers < 1)
		s->servers = 1;
	if (s->servers > SIM_SERVERS_MAX / 2)
		s->servers = SIM_SERVERS_MAX / 2;
	if (s->spares > SIM_SERVERS_MAX / 2)
		s->spares = SIM_SERVERS_MAX / 2;
	if (s->clients > SIM_CLIENTS_MAX)
		s->clients = SIM_CLIENTS_MAX;
}

void
swarm_print(const struct swarm *s, const struct swarm_options *o, FILE *f)
{
	struct swarm copy = *s;

	fprintf(f, "seed %" PRIu64 " profile %s\n", o->seed,
	    profile_name(o->profile));
	for (size_t i = 0; i < KNOBS; i++)
		fprintf(f, "%s%s=%" PRIu64 "%s", i % 6 == 0 ? "  " : " ",
		    knobs[i], ((uint64_t *)&copy)[i],
		    i % 6 == 5 || i + 1 == KNOBS ? "\n" : "");
	fprintf(f, "  faults:");
	for (int i = 0; i < FAULT_COUNT; i++)
		if (s->faults & (1ull << i))
			fprintf(f, " %s", faults[i].name);
	fprintf(f, "\n");
}
