/*
 * timed.c - test Raft cores with random faults and a common clock.
 *
 *	timed [-v] [-s SEED] [-n RUNS]
 *
 * Leases depend on time, so this test includes them.  There are elections,
 * changes of members that move all others in the configuration, slow snapshots,
 * lost and damaged disks, pauses and partitions.
 *
 * A committed entry must never be replaced, and a term must not have two
 * leaders.  A leader must not read by a lease while another one commits
 * entries.  In runs without lost or damaged disks, all faults stop at the end,
 * and the members must converge.
 */
#include <err.h>
#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/step/cluster.h"
#include "tests/common/random.h"

#define SERVERS_MAX 6
#define STEPS 60000
#define RUNS 600
#define STEP_NS (MS(1) / 2)
#define ELECTION_MS 1000 /* the value in cluster.c */

static uint64_t state;

/* All times refer to world.now.  0: not set. */
struct server {
	uint64_t paused_until;
	uint64_t down_until;
	uint64_t loaded_at; /* when the current snapshot is complete */
	bool damaged;	    /* the log lacks its last entries */
};

struct world {
	struct cluster *c;
	uint64_t now;
	struct server server[SERVERS_MAX + 1];
	/* delayed_until[from][to]: messages arrive after this time. */
	uint64_t delayed_until[SERVERS_MAX + 1][SERVERS_MAX + 1];
	uint64_t cuts_end;    /* end of all cuts; 0: no cuts */
	unsigned slow_leader; /* 0, or cut off at leader_cut_at */
	uint64_t leader_cut_at;
	uint64_t last_critical_fault;
	uint64_t committed, commit_time; /* last commit index, and its time */
	uint64_t last_name, reads[SERVERS_MAX + 1];
	/* Properties that the seed determines: */
	bool lose_disks;       /* some disks are lost */
	bool lose_entries;     /* some logs lose their last entries */
	bool critical_faults;  /* faults at critical moments */
	bool fixed_members;    /* members do not change */
	unsigned fewer_faults; /* 0..3: fewer other faults */
};

static uint64_t
random_below(uint64_t below)
{
	return random_split(&state) % below;
}

static bool
one_in(uint64_t n)
{
	return random_below(n) == 0;
}

static bool
is_running(const struct world *w, unsigned id)
{
	return w->c->node[id]->alive && w->server[id].paused_until == 0;
}

/* ---- members ----------------------------------------------------------- */

static unsigned
voter_of(const struct raft_config *c, uint64_t id)
{
	uint32_t i;

	for (i = 0; i < c->count; i++)
		if (c->member[i].id == id)
			return c->member[i].voter;
	return 0;
}

static void
add(struct raft_config *c, uint64_t id, unsigned voter)
{
	c->member[c->count].id = id;
	c->member[c->count++].voter = (uint8_t)voter;
}

/*
 * Leave the joint configuration.  Some of the removed voters become learners.
 */
static struct raft_config
leave_joint(const struct raft_config *now)
{
	struct raft_config next = {.joint = false};
	uint32_t i;

	for (i = 0; i < now->count; i++)
		if ((now->member[i].voter & RAFT_VOTER_NEW) != 0 || one_in(4))
			add(&next, now->member[i].id,
			    now->member[i].voter & RAFT_VOTER_NEW);
	return next;
}

/* Return a joint configuration with a random set of new voters. */
static struct raft_config
enter_joint(const struct raft_config *now, unsigned servers)
{
	unsigned voters = 1 + (unsigned)random_below(
				  1 + random_below(servers < 5 ? servers : 5)),
		 chosen = 0, id, old;
	struct raft_config next = {.joint = true};

	while (voters > 0) {
		id = 1 + (unsigned)random_below(servers);
		voters -= (chosen >> id & 1) == 0;
		chosen |= 1U << id;
	}
	for (id = 1; id <= servers; id++) {
		old = (voter_of(now, id) & RAFT_VOTER_NEW) != 0 ? RAFT_VOTER_OLD
								: 0;
		if (old != 0 || (chosen >> id & 1) != 0)
			add(&next, id, old | (chosen >> id & 1));
	}
	return next;
}

/* Keep the members and add random learners. */
static struct raft_config
other_learners(const struct raft_config *now, unsigned servers)
{
	struct raft_config next = {.joint = false};
	unsigned id;

	for (id = 1; id <= servers; id++)
		if (voter_of(now, id) != 0 || one_in(4))
			add(&next, id, voter_of(now, id));
	return next;
}

static void
change(struct world *w, unsigned id)
{
	struct raft_config next;
	struct raft_status s;

	cluster_get_status(w->c, id, &s);
	if (s.role != RAFT_LEADER || !s.ready || s.config_index > s.commit ||
	    w->c->config_count == CLUSTER_CONFIGS_MAX)
		return;
	next = s.config.joint ? leave_joint(&s.config)
	       : one_in(4)    ? other_learners(&s.config, w->c->count)
			      : enter_joint(&s.config, w->c->count);
	cluster_change(w->c, id, &next);
}

/* ---- faults ------------------------------------------------------------ */

static void
notify_peers(struct world *w, unsigned id, enum raft_event_type type)
{
	unsigned i;

	for (i = 1; i <= w->c->count; i++)
		if (i != id && w->c->node[i]->alive)
			cluster_peer(w->c, i, type, id);
}

/*
 * Return true if a server has lost its disk and cannot vote yet.  Then no other
 * disk is lost, because the cluster needs a majority with intact disks.
 */
static bool
has_forgetful(const struct world *w)
{
	unsigned i;

	for (i = 1; i <= w->c->count; i++)
		if (w->c->node[i]->doubt != 0)
			return true;
	return false;
}

/*
 * Crash a server.  If w->lose_disks is set, it loses its disk once in `odds`
 * times.
 */
static void
crash(struct world *w, unsigned id, unsigned odds)
{
	struct cluster_node *n = w->c->node[id];
	struct server *s = &w->server[id];
	uint64_t last;

	/* Some of the pending writes are complete. */
	if (n->batch_count > 0 && one_in(2))
		cluster_persist(
		    w->c, id, 1 + (unsigned)random_below(n->batch_count));
	cluster_crash(w->c, id);
	cluster_drop(w->c, &(struct cluster_match){.from = id});
	cluster_drop(w->c, &(struct cluster_match){.to = id});
	if (w->lose_disks && one_in(odds) && !has_forgetful(w)) {
		cluster_erase_disk(w->c, id, ++w->last_name);
		s->damaged = false;
	} else if (w->lose_entries && one_in(3) && n->disk.last > 1) {
		last = n->disk.last -
		       random_below(n->disk.last < 12 ? n->disk.last : 12);
		s->damaged = s->damaged || last < n->disk.last;
		cluster_truncate_log(w->c, id, last);
	}
	s->down_until = w->now + MS(one_in(2) ? random_below(100)
					      : random_below(4 * ELECTION_MS));
	s->loaded_at = 0;
	s->paused_until = 0;
	notify_peers(w, id, RAFT_EV_PEER_DOWN);
}

static void
start(struct world *w, unsigned id)
{
	cluster_restart(w->c, id, w->server[id].damaged);
	notify_peers(w, id, RAFT_EV_PEER_UP);
}

/* Close a connection and drop all messages in transit. */
static void
close_link(struct world *w, unsigned from, unsigned to)
{
	cluster_drop(w->c, &(struct cluster_match){.from = from, .to = to});
	if (w->c->node[to]->alive && one_in(2))
		cluster_peer(w->c, to, RAFT_EV_PEER_DOWN, from);
}

enum cut { CUT_SOME, CUT_SIDES, CUT_ONE, CUT_NOTHING, CUT_KINDS };

/*
 * Cut or restore the links between the servers. side contains a bit for each
 * server.
 */
static void
cut(struct world *w, enum cut how, unsigned side)
{
	unsigned one = 1 + (unsigned)random_below(w->c->count), i, k;
	bool closed = one_in(2), gone;

	w->cuts_end = w->now + MS(random_below(ELECTION_MS));
	for (i = 1; i <= w->c->count; i++) {
		for (k = 1; k <= w->c->count; k++) {
			if (i == k)
				continue;
			gone = (how == CUT_SOME && one_in(4)) ||
			       (how == CUT_SIDES &&
				   (side >> i & 1) != (side >> k & 1)) ||
			       (how == CUT_ONE && i == one);
			cluster_cut(w->c, i, k, gone);
			if (gone && closed)
				close_link(w, i, k);
		}
	}
}

/*
 * Let a server reach only older leaders, which do not know the newest one yet.
 */
static void
isolate_with_old_leaders(struct world *w, unsigned id)
{
	unsigned side = 1U << id, i;
	struct raft_status s;

	for (i = 1; i <= w->c->count; i++) {
		cluster_get_status(w->c, i, &s);
		if (is_running(w, i) && s.role == RAFT_LEADER &&
		    i != cluster_leader(w->c))
			side |= 1U << i;
	}
	memset(w->delayed_until, 0, sizeof(w->delayed_until));
	cut(w, CUT_SIDES, side);
}

/*
 * Delay all messages to the leader, and soon drop all messages from it.
 * Because of the late responses it continues to lead while the others elect a
 * new leader.
 */
static void
delay_leader(struct world *w)
{
	unsigned i;

	w->slow_leader = cluster_leader(w->c);
	if (w->slow_leader == 0)
		return;
	w->leader_cut_at = w->now + MS(150);
	for (i = 1; i <= w->c->count; i++)
		w->delayed_until[i][w->slow_leader] =
		    w->now + MS(ELECTION_MS - random_below(ELECTION_MS / 4));
}

static void
cut_off_leader(struct world *w)
{
	unsigned from = w->slow_leader, i;

	w->slow_leader = 0;
	w->cuts_end = w->now + MS(3 * ELECTION_MS);
	for (i = 1; i <= w->c->count; i++) {
		if (i == from)
			continue;
		cluster_cut(w->c, from, i, true);
		cluster_drop(
		    w->c, &(struct cluster_match){.from = from, .to = i});
		if (w->c->node[i]->alive)
			cluster_peer(w->c, i, RAFT_EV_PEER_DOWN, from);
	}
}

/* ---- time -------------------------------------------------------------- */

/*
 * Determine how long a server writes a snapshot.  Sometimes it takes so long,
 * without messages from others, that the server starts an election.
 */
static void
start_snapshot(struct world *w, unsigned id)
{
	bool busy = one_in(3);
	uint64_t ms = busy ? 2 * ELECTION_MS + random_below(ELECTION_MS)
			   : random_below(500);
	unsigned i;

	w->server[id].loaded_at = w->now + MS(ms);
	for (i = 1; i <= w->c->count && busy; i++)
		w->delayed_until[i][id] = w->server[id].loaded_at;
}

static void
run_server(struct world *w, unsigned id)
{
	struct cluster_node *n = w->c->node[id];
	struct server *s = &w->server[id];
	struct raft_status st;

	n->now.ns = w->now;
	if (!n->alive) {
		if (w->now >= s->down_until)
			start(w, id);
		return;
	}
	if (s->paused_until > w->now)
		return;
	if (s->paused_until != 0) {
		s->paused_until = 0;
		cluster_tick(w->c, id, 0);
	}
	if ((int64_t)(w->now - n->deadline.ns) >= 0)
		cluster_tick(w->c, id, 0);
	if (n->loading != 0 && s->loaded_at == 0)
		start_snapshot(w, id);
	if (s->loaded_at != 0 && w->now >= s->loaded_at) {
		s->loaded_at = 0;
		cluster_load(w->c, id);
	}
	if (n->batch_count > 0 && one_in(3))
		cluster_persist(
		    w->c, id, 1 + (unsigned)random_below(n->batch_count));
	if (n->cleared)
		cluster_doubt(w->c, id, 0);
	/* Only a restart can make a log damaged. */
	if (s->damaged) {
		cluster_get_status(w->c, id, &st);
		s->damaged = st.damaged;
	}
}

/* Deliver messages.  Most arrive soon, but sometimes a link delays them. */
static void
deliver(struct world *w)
{
	struct cluster_match f = {.nth = 1};
	unsigned left = w->c->net_count;
	const struct raft_msg *m;

	for (; left > 0; left--) {
		m = &w->c->net[f.nth - 1].m;
		if (w->delayed_until[m->from][m->to] <= w->now &&
		    one_in(w->critical_faults ? 200 : 1000))
			w->delayed_until[m->from][m->to] =
			    w->now + MS(random_below(400));
		if (w->server[m->to].paused_until != 0 ||
		    w->delayed_until[m->from][m->to] > w->now || one_in(2))
			f.nth++;
		else
			cluster_deliver(w->c, &f);
	}
}

static void
run_step(struct world *w)
{
	unsigned id;

	w->now += STEP_NS * random_below(3);
	for (id = 1; id <= w->c->count; id++)
		run_server(w, id);
	deliver(w);
	if (w->slow_leader != 0 && w->now >= w->leader_cut_at)
		cut_off_leader(w);
	if (w->cuts_end != 0 && w->now >= w->cuts_end) {
		cut(w, CUT_NOTHING, 0);
		w->cuts_end = 0;
	}
	for (id = 1; id <= w->c->count; id++)
		if (is_running(w, id))
			cluster_check_lease(w->c, id);
}

/* ---- a run ------------------------------------------------------------- */

/*
 * Return a random follower that is a member in the newest leader's
 * configuration, or 0.
 */
static unsigned
any_follower(const struct world *w)
{
	unsigned leader = cluster_leader(w->c), first, i, id;
	struct raft_status l, s;

	if (leader == 0)
		return 0;
	cluster_get_status(w->c, leader, &l);
	first = (unsigned)random_below(w->c->count);
	for (i = 0; i < w->c->count; i++) {
		id = 1 + (first + i) % w->c->count;
		cluster_get_status(w->c, id, &s);
		if (is_running(w, id) && s.role != RAFT_LEADER &&
		    voter_of(&l.config, id) != 0)
			return id;
	}
	return 0;
}

/*
 * Cause faults at critical moments.  The snapshot of a candidate is complete at
 * once.  While two servers lead or members change, a follower crashes.  It
 * restarts within 50 ms, sometimes with other links.
 */
static void
cause_critical_fault(struct world *w)
{
	unsigned id, leaders = 0;
	struct raft_status s;
	bool changing = false, ready = false;

	for (id = 1; id <= w->c->count; id++) {
		if (!is_running(w, id))
			continue;
		cluster_get_status(w->c, id, &s);
		leaders += s.role == RAFT_LEADER;
		ready = ready || (s.ready && id == cluster_leader(w->c));
		changing = changing ||
			   (s.role == RAFT_LEADER && s.config_index > s.commit);
		if (s.role == RAFT_CANDIDATE && w->server[id].loaded_at != 0)
			w->server[id].loaded_at = w->now;
	}
	id = any_follower(w);
	if (id == 0 || !(changing || (leaders > 1 && ready)))
		return;
	w->last_critical_fault = w->now;
	crash(w, id, leaders > 1 ? 1 : 3);
	w->server[id].down_until = w->now + MS(random_below(50));
	if (leaders > 1 || one_in(2))
		isolate_with_old_leaders(w, id);
}

static void
random_action(struct world *w)
{
	unsigned id = 1 + (unsigned)random_below(w->c->count), side, i;
	uint64_t kind = random_below(1000);

	if (w->critical_faults && w->now - w->last_critical_fault > MS(500) &&
	    one_in(8))
		cause_critical_fault(w);
	if (one_in(10000) && is_running(w, id))
		w->server[id].paused_until =
		    w->now + MS(random_below(5 * ELECTION_MS / 2)) + 1;
	if (!is_running(w, id))
		return;
	if (kind < 60) {
		if (w->c->node[id]->last < CLUSTER_LOG_MAX - 200)
			cluster_propose(
			    w->c, id, 1 + (uint32_t)random_below(2));
	} else if (kind < 90) {
		if (w->reads[id] < 255)
			cluster_read(w->c, id, ++w->reads[id]);
	} else if (kind < 93) {
		cluster_save(w->c, id);
	} else if (kind < 97) {
		for (i = 1; i <= w->c->count; i++)
			if (is_running(w, i) && !w->fixed_members)
				change(w, i);
	} else if (kind < 98) {
		cluster_peer(w->c, id, RAFT_EV_TRANSFER,
		    one_in(2) ? RAFT_NONE : 1 + random_below(w->c->count));
	} else if (kind < 99) {
		if (one_in(4 + 8 * w->fewer_faults))
			crash(w, id, 3);
	} else if (kind < 100) {
		side = (unsigned)random_below(2U << w->c->count);
		if (one_in(3 + 3 * w->fewer_faults))
			cut(w, (enum cut)random_below(CUT_KINDS), side);
	} else if (kind < 101) {
		if (w->critical_faults && w->slow_leader == 0 &&
		    one_in(w->fixed_members ? 1 : 5))
			delay_leader(w);
	}
}

static bool
converged(const struct cluster *c)
{
	struct raft_status s, l;
	unsigned leader = cluster_leader(c), i;

	if (leader == 0)
		return false;
	cluster_get_status(c, leader, &l);
	if (!l.ready || l.commit != l.last)
		return false;
	for (i = 0; i < l.config.count; i++) {
		cluster_get_status(c, (unsigned)l.config.member[i].id, &s);
		if (s.commit != l.commit || s.leader != leader)
			return false;
	}
	return true;
}

/* End all faults.  Return false if the members do not converge. */
static bool
stop_faults(struct world *w)
{
	uint64_t until = w->now + MS(60 * ELECTION_MS);
	unsigned i, k;

	w->slow_leader = 0;
	memset(w->delayed_until, 0, sizeof(w->delayed_until));
	for (i = 1; i <= w->c->count; i++) {
		for (k = 1; k <= w->c->count; k++)
			cluster_cut(w->c, i, k, false);
		w->server[i].paused_until = w->server[i].down_until = 0;
		notify_peers(w, i, RAFT_EV_PEER_UP);
	}
	while (w->now < until && w->c->broken[0] == '\0') {
		run_step(w);
		if (converged(w->c))
			return true;
	}
	return false;
}

/*
 * Return true if no entry was committed for a long time, for example because
 * too many disks were lost.
 */
static bool
is_stuck(struct world *w)
{
	if (w->c->committed > w->committed) {
		w->committed = w->c->committed;
		w->commit_time = w->now;
	}
	return w->now - w->commit_time > MS(15 * ELECTION_MS);
}

static bool
run(uint64_t seed, FILE *trace)
{
	struct cluster_options o = {.seed = seed};
	struct world w = {.now = MS(5000), .commit_time = MS(5000)};
	const char *why = NULL;
	unsigned i;

	state = seed * UINT64_C(0x2545f4914f6cdd1d) + 7;
	o.count = 2 + (unsigned)random_below(SERVERS_MAX - 1);
	o.voters = 1 + (unsigned)random_below(o.count < 5 ? o.count : 5);
	o.start_ns = w.now;
	o.append_entries_max = 1 + (uint32_t)random_below(20);
	o.inflight_bytes_max = 500;
	o.uncommitted_bytes_max = 5000;
	o.no_pre_vote = one_in(2);
	o.lease_drift_ppm = one_in(2) ? 100 : 0;
	w.lose_disks = one_in(2);
	w.lose_entries = one_in(3);
	w.critical_faults = one_in(2);
	if ((w.fixed_members = one_in(3))) {
		o.count = o.voters = one_in(4) ? 5 : 3;
		o.lease_drift_ppm = 100;
		w.lose_disks = w.critical_faults = true;
	}
	w.fewer_faults = (unsigned)random_below(4);
	w.c = cluster_new(&o, trace);
	for (i = 1; i <= o.count; i++)
		w.c->node[i]->manual = true;
	for (i = 0; i < STEPS && w.c->broken[0] == '\0' && !is_stuck(&w); i++) {
		run_step(&w);
		random_action(&w);
	}
	if (w.c->broken[0] == '\0' && !w.lose_disks && !w.lose_entries &&
	    !stop_faults(&w))
		why = "the members do not converge";
	if (w.c->broken[0] != '\0')
		why = w.c->broken;
	if (why != NULL)
		printf("seed %llu at %.1f ms: %s\n", (unsigned long long)seed,
		    (double)w.now / 1e6, why);
	(void)fflush(stdout);
	cluster_free(w.c);
	return why == NULL;
}

int
main(int argc, char *argv[])
{
	unsigned long long seed = 1, count = RUNS, i, passed = 0;
	bool verbose = false;
	int ch;

	while ((ch = getopt(argc, argv, "s:n:v")) != -1) {
		switch (ch) {
		case 's':
			seed = strtoull(optarg, NULL, 10);
			break;
		case 'n':
			count = strtoull(optarg, NULL, 10);
			break;
		case 'v':
			verbose = true;
			break;
		default:
			errx(64, "usage: timed [-v] [-s seed] [-n runs]");
		}
	}
	for (i = 0; i < count; i++)
		passed += run(seed + i, verbose ? stdout : NULL);
	printf("%llu passed, %llu failed\n", passed, count - passed);
	return passed == count ? 0 : 1;
}
