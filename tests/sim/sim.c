/*
 * sim.c - a run of the simulation: events, phases and the checks of liveness.
 */
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "tests/sim/check_archives.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/floor.h"
#include "tests/sim/greedy_client.h"
#include "tests/sim/kv_clients.h"
#include "tests/sim/lease_clients.h"
#include "tests/sim/lock_clients.h"
#include "tests/sim/operator.h"
#include "tests/sim/planned_faults.h"
#include "tests/sim/quiet_days.h"
#include "tests/sim/sim_faults.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_server.h"
#include "tests/sim/stream_clients.h"
#include "tests/sim/watch_clients.h"

/*
 * Time limits in election timeouts, and the largest lag in entries of a server
 * that has nearly caught up.
 */
#define LEADER_TIMEOUTS 10
#define RESPONSE_TIMEOUTS 20
#define CONVERGE_TIMEOUTS 20
#define CAUGHT_UP_LAG 256
#define BEHIND_LAG 16 /* more than the entries in flight of an idle group */
/* Priorities and the remaining faults can cause a few elections. */
#define SLOW_TERMS_MAX 8
#define EVENTS_MAX 400000000ull /* limit for one run, against endless loops */

void
sim_fail(struct sim *sim, const char *fmt, ...)
{
	va_list ap;

	if (sim->failed)
		return;
	sim->failed = true;
	va_start(ap, fmt);
	(void)vsnprintf(sim->failure, sizeof(sim->failure), fmt, ap);
	va_end(ap);
	sim_log(sim, "FAILED: %s", sim->failure);
}

void
sim_log(struct sim *sim, const char *fmt, ...)
{
	va_list ap;

	if (!sim->verbose)
		return;
	printf("%10.6f ", (double)sim->now / (double)SIM_S);
	if (!sim_is_alone(sim))
		printf("g%" PRIu32 " ", sim->group);
	va_start(ap, fmt);
	(void)vprintf(fmt, ap);
	va_end(ap);
	putchar('\n');
}

void
sim_trace(struct sim *sim, uint64_t word)
{
	sim->trace = prng_mix(sim->trace, word);
}

void
sim_trace_bytes(struct sim *sim, const void *data, size_t len)
{
	sim_trace(sim, XXH3_64bits_withSeed(data, len, len));
}

void
sim_schedule(struct sim *sim, uint64_t delay, enum event_type type,
    unsigned target, uint64_t a, uint32_t b)
{
	uint64_t at;

	if (__builtin_add_overflow(sim->now, delay, &at))
		return; /* never */
	events_add(&sim->events, at, (uint16_t)type, (uint16_t)target, a, b);
}

struct sim *
sim_new_group(const struct swarm_options *options, const struct swarm *conf,
    uint32_t group, const struct sim_owner *owner, unsigned verbose)
{
	struct sim *sim = nonnull(calloc(1, sizeof(*sim)));

	sim->options = *options;
	sim->verbose = verbose;
	sim->conf = *conf;
	sim->group = group;
	sim->owner = *owner;
	sim->server_count = (unsigned)(sim->conf.servers + sim->conf.spares);
	events_init(&sim->events);
	check_init(sim);
	net_init(sim);
	for (unsigned i = 0; i < sim->server_count; i++)
		server_init(sim, i);
	check_bootstrap(sim);
	clients_init(sim);
	streams_sim_init(sim);
	operator_init(sim);
	leases_sim_init(sim);
	locks_sim_init(sim);
	watches_sim_init(sim);
	nemesis_init(sim);
	planned_init(sim);
	for (unsigned i = 0; i < sim->conf.servers; i++) {
		struct server *s = sim->server[i];
		uint64_t delay = prng_below(&s->crash_prng, 100 * SIM_MS);

		/* From three founders on, the others are a majority. */
		if (i == 2)
			delay += conf->late_founder_ms * SIM_MS;
		server_start_in(s, delay);
	}
	return sim;
}

struct sim *
sim_new(const struct swarm_options *options, unsigned verbose)
{
	const struct sim_owner none = {.ctx = NULL};
	struct swarm conf;
	struct sim *sim;

	swarm_draw(&conf, options);
	sim = sim_new_group(options, &conf, HOST_GROUP_DEFAULT, &none, verbose);
	sim_schedule(sim, sim->conf.duration_ms * SIM_MS, EV_PHASE, 0,
	    PHASE_LIVENESS, 0);
	return sim;
}

void
sim_free(struct sim *sim)
{
	if (sim == NULL)
		return;
	for (unsigned i = 0; i < sim->server_count; i++)
		server_free(sim->server[i]);
	nemesis_free(sim->nemesis);
	planned_free(sim->planned);
	greedy_free(sim->greedy);
	operator_free(sim->operator);
	leases_sim_free(sim->leases);
	locks_sim_free(sim->contenders);
	watches_sim_free(sim->watches);
	clients_free(sim->clients);
	streams_sim_free(sim->streams);
	net_free(sim->net);
	check_free(sim->checker);
	events_release(&sim->events);
	free(sim);
}

/* ---- liveness ----------------------------------------------------------- */

/*
 * Return the time for n elections.  In a slow cluster, an election also needs
 * two round trips, and two writes that may each wait for an earlier sync.
 */
static uint64_t
election_timeouts(const struct sim *sim, uint64_t n)
{
	const struct swarm *c = &sim->conf;

	return (c->election_us + 4 * (c->slow_disk_us + c->slow_link_us)) *
	       SIM_US * n;
}

static bool
is_slow(const struct sim *sim)
{
	return sim->conf.slow_disk_us != 0 || sim->conf.slow_link_us != 0;
}

static uint64_t
leader_term(struct sim *sim)
{
	struct raft_status st;

	return server_status(server_leader(sim), &st) ? st.hard.term : 0;
}

/* Check that a slow cluster has kept its leader while it served the clients. */
static void
check_settled(struct sim *sim)
{
	uint64_t terms = leader_term(sim) - sim->live_term;

	if (!is_slow(sim))
		return;
	mark(MARK_LIVE_SLOW);
	if (terms > SLOW_TERMS_MAX)
		sim_fail(sim,
		    "liveness: a slow cluster used %" PRIu64 " more terms "
		    "after it had a leader",
		    terms);
}

/*
 * Return true if neither direction between two servers is cut.  Servers outside
 * the quorum keep their faults, and one of them can be the leader.
 */
static bool
are_connected(struct sim *sim, unsigned a, unsigned b)
{
	return !net_is_cut(sim, a, b) && !net_is_cut(sim, b, a);
}

/*
 * Return the members in the quorum that can communicate with the leader, or 0
 * without a leader.
 */
static uint32_t
reachable_members(struct sim *sim)
{
	struct server *leader = server_leader(sim);
	struct raft_status st;
	uint32_t servers = 0;

	if (leader == NULL || !server_status(leader, &st))
		return 0;

	for (unsigned i = 0; i < sim->server_count; i++)
		if ((sim->quorum & (1u << i)) &&
		    config_has(&st.config, sim->server[i]->id) &&
		    are_connected(sim, i, leader->number))
			servers |= 1u << i;
	return servers;
}

/*
 * Return true if there is a leader, in the quorum or not, that a majority
 * follows.  All members in the quorum that can communicate with it must follow
 * it too.
 */
static bool
has_ready_leader(struct sim *sim)
{
	struct server *leader = server_leader(sim);
	struct raft_status st, mine;
	uint32_t follow = 0;

	if (leader == NULL || !server_status(leader, &st) || !st.ready)
		return false;
	for (unsigned i = 0; i < sim->server_count; i++) {
		bool follows = server_status(sim->server[i], &mine) &&
			       mine.hard.term == st.hard.term &&
			       mine.leader == leader->id;

		if (follows)
			follow |= 1u << i;
		if ((sim->quorum & (1u << i)) &&
		    config_has(&st.config, sim->server[i]->id) &&
		    are_connected(sim, i, leader->number) && !follows)
			return false;
	}
	return config_majority(sim, &st.config, follow) &&
	       reachable_members(sim) != 0;
}

bool
sim_has_ready_leader(struct sim *sim)
{
	return has_ready_leader(sim);
}

/*
 * Return the servers that have nearly caught up, or all if there are none.
 * Reads on a lagging server would take too long.
 */
static uint32_t
nearly_caught_up(struct sim *sim, uint32_t servers)
{
	struct raft_status st;
	uint32_t near = 0;

	for (unsigned i = 0; i < sim->server_count; i++)
		if ((servers & (1u << i)) &&
		    server_status(sim->server[i], &st) &&
		    st.applied + CAUGHT_UP_LAG >= check_committed(sim))
			near |= 1u << i;
	return near != 0 ? near : servers;
}

static void
log_servers(struct sim *sim)
{
	struct raft_status st;

	for (unsigned i = 0; i < sim->server_count; i++) {
		if (server_status(sim->server[i], &st))
			sim_log(sim,
			    "s%u %s term %" PRIu64 " vote %" PRIu64
			    " leader %" PRIu64 " last %" PRIu64 "/%" PRIu64
			    " commit %" PRIu64 " applied %" PRIu64 "%s",
			    i + 1, raft_role_name(st.role), st.hard.term,
			    st.hard.vote, st.leader, st.last, st.last_term,
			    st.commit, st.applied,
			    sim->quorum & (1u << i) ? " quorum" : "");
		else
			sim_log(sim, "s%u down, state %d", i + 1,
			    sim->server[i]->state);
	}
}

/* Return the sum of the applied indexes of these servers. */
static uint64_t
sum_applied(struct sim *sim, uint32_t servers)
{
	struct raft_status st;
	uint64_t sum = 0;

	for (unsigned i = 0; i < sim->server_count; i++)
		if ((servers & (1u << i)) && server_status(sim->server[i], &st))
			sum += st.applied;
	return sum;
}

/*
 * Extend the time limit while the quorum makes progress.  A leader is ready
 * only when a majority has the first entry of its term.  A follower may need
 * long to catch up: a message may contain only two entries, and its disk may be
 * slow.
 */
static void
extend_phase(struct sim *sim)
{
	uint64_t applied = sum_applied(sim, sim->quorum);

	if (server_leader(sim) == NULL || applied <= sim->progress)
		return;
	sim->progress = applied;
	sim->phase_until = sim->now + election_timeouts(sim, LEADER_TIMEOUTS);
}

static void
phase_liveness(struct sim *sim)
{
	if (sim->phase != PHASE_FAULTS)
		extend_phase(sim);
	if (sim->phase == PHASE_FAULTS) {
		sim->phase = PHASE_LIVENESS;
		clients_stop(sim);
		operator_stop(sim);
		sim->quorum = nemesis_heal_quorum(sim);
		sim_log(sim, "healed quorum %#x", sim->quorum);
		sim->phase_until =
		    sim->now + election_timeouts(sim, LEADER_TIMEOUTS);
		if (sim->quorum == 0) {
			mark(MARK_NO_QUORUM);
			sim->phase = PHASE_DONE;
			return;
		}
	} else if (has_ready_leader(sim)) {
		mark(MARK_LIVE_LEADER);
		sim->phase = PHASE_RESPONSES;
		sim->live_term = leader_term(sim);
		clients_resume(
		    sim, nearly_caught_up(sim, reachable_members(sim)));
		sim->phase_until =
		    sim->now + election_timeouts(sim, RESPONSE_TIMEOUTS);
		sim_schedule(sim, election_timeouts(sim, RESPONSE_TIMEOUTS / 2),
		    EV_PHASE, 0, PHASE_RESPONSES, 0);
		return;
	} else if (sim->now > sim->phase_until) {
		log_servers(sim);
		sim_fail(sim,
		    "liveness: no leader within %d election timeouts after "
		    "the faults ended",
		    LEADER_TIMEOUTS);
		return;
	}
	sim_schedule(
	    sim, election_timeouts(sim, 1) / 4, EV_PHASE, 0, PHASE_LIVENESS, 0);
}

/*
 * Return true while a client's read advances through the log.  It needs a job
 * for each segment, and a few records can span hundreds of small segments.
 */
static bool
is_scanning(const struct sim *sim)
{
	return sim->now < sim->scanned_ns + election_timeouts(sim, 2);
}

/*
 * Extend the time limit if a client waits for a follower that is still catching
 * up.  That can take a round trip for each entry.
 */
static bool
extend_for_followers(struct sim *sim)
{
	const uint32_t busy = clients_busy_servers(sim);
	const uint64_t applied = sum_applied(sim, busy);
	const uint64_t count = (uint64_t)__builtin_popcount(busy);

	if (applied <= sim->busy_applied ||
	    applied + BEHIND_LAG >= count * check_committed(sim))
		return false;
	sim_log(sim, "clients wait while servers %#x catch up", busy);
	sim->busy_applied = applied;
	sim->phase_until = sim->now + election_timeouts(sim, LEADER_TIMEOUTS);
	return true;
}

static void
phase_responses(struct sim *sim)
{
	clients_stop(sim);
	/* A commit may need a voter that catches up from a slow disk. */
	if (is_slow(sim))
		extend_phase(sim);
	if (clients_open_ops(sim) == 0) {
		mark(MARK_LIVE_ANSWERS);
		sim->phase = PHASE_CONVERGE;
		sim->progress = 0;
		sim->phase_until =
		    sim->now + election_timeouts(sim, CONVERGE_TIMEOUTS);
		sim_schedule(sim, 0, EV_PHASE, 0, PHASE_CONVERGE, 0);
	} else if (sim->now > sim->phase_until && !is_scanning(sim) &&
		   !extend_for_followers(sim)) {
		log_servers(sim);
		sim_fail(sim,
		    "liveness: %u operations without a response after %d "
		    "election timeouts",
		    clients_open_ops(sim), RESPONSE_TIMEOUTS);
	} else {
		sim_schedule(sim, election_timeouts(sim, 1) / 4, EV_PHASE, 0,
		    PHASE_RESPONSES, 0);
	}
}

/* Return true if the leader has left the joint configuration. */
static bool
is_change_complete(struct sim *sim)
{
	struct raft_status st;

	return server_status(server_leader(sim), &st) && !st.config.joint;
}

/* Return the members of the cluster, or all servers if there is no leader. */
static uint32_t
current_members(struct sim *sim)
{
	struct server *leader = server_leader(sim);
	struct raft_status st;
	uint32_t servers = 0;

	if (leader == NULL || !server_status(leader, &st))
		return UINT32_MAX;
	for (unsigned i = 0; i < sim->server_count; i++)
		if (config_has(&st.config, sim->server[i]->id))
			servers |= 1u << i;
	return servers;
}

/*
 * Return true if a server with bit rot is still damaged or has not caught up.
 */
static bool
is_repairing(struct sim *sim)
{
	sim->to_repair &=
	    current_members(sim); /* removed servers are not repaired */
	for (unsigned i = 0; i < sim->server_count; i++) {
		const struct server *s = sim->server[i];

		/* A server that lost its term or vote must be replaced.
		 * EXCUSE: "A server whose identity file is damaged" */
		if (s->state == SERVER_HALTED || (s->damaged && !s->repairable))
			sim->to_repair &= ~(1u << i);
		if ((sim->to_repair & (1u << i)) && s->damaged)
			return true;
	}
	return sim->to_repair != 0 && !check_converged(sim, sim->to_repair);
}

/*
 * Return the time limit for a repair.  One scrub finds the damage, and the next
 * one finds that it is repaired.  An attempt may have to be repeated.  A scrub
 * reads a damaged log several times, and the wait for the next scrub grows with
 * the bytes read.
 */
static uint64_t
repair_limit(const struct sim *sim)
{
	uint64_t wait = sim->conf.scrub_ms * SIM_MS;

	for (unsigned i = 0; i < sim->server_count; i++)
		if (sim->server[i]->scrub_wait > wait)
			wait = sim->server[i]->scrub_wait;
	return election_timeouts(sim, LEADER_TIMEOUTS + CONVERGE_TIMEOUTS) +
	       wait * 4 + 10 * SIM_S;
}

static void
start_repairs(struct sim *sim)
{
	sim->phase = PHASE_DONE;
	if (sim->conf.scrub_ms == 0)
		return;
	sim->progress = 0;
	sim->to_repair = nemesis_heal_damaged(sim);
	if (sim->to_repair == 0)
		return;
	sim_log(sim, "healed servers with bit rot %#x", sim->to_repair);
	sim->phase = PHASE_REPAIR;
	sim->progress_ns = sim->now;
	sim_schedule(
	    sim, election_timeouts(sim, 1), EV_PHASE, 0, PHASE_REPAIR, 0);
}

static void
phase_repair(struct sim *sim)
{
	uint64_t applied = sum_applied(sim, sim->to_repair);

	if (applied > sim->progress) {
		sim->progress = applied;
		sim->progress_ns = sim->now;
	}
	if (!is_repairing(sim)) {
		mark(MARK_LIVE_MENDED);
		sim->phase = PHASE_DONE;
	} else if (sim->now > sim->progress_ns + repair_limit(sim)) {
		log_servers(sim);
		sim_fail(sim, "liveness: a disk with bit rot was not repaired");
	} else {
		sim_schedule(sim, election_timeouts(sim, 1), EV_PHASE, 0,
		    PHASE_REPAIR, 0);
	}
}

static void
phase_converge(struct sim *sim)
{
	uint32_t servers = reachable_members(sim);
	uint64_t applied =
	    sum_applied(sim, servers) + watches_sim_received(sim);

	/* Extend the time limit while there is progress.  A server may be
	 * thousands of entries behind and receive two per message, and a
	 * watcher may read slowly. */
	if (applied > sim->progress) {
		sim->progress = applied;
		sim->phase_until =
		    sim->now + election_timeouts(sim, CONVERGE_TIMEOUTS);
	}

	if (servers != 0 && has_ready_leader(sim) && is_change_complete(sim) &&
	    check_converged(sim, servers) && watches_sim_done(sim, servers)) {
		mark(MARK_LIVE_CONVERGED);
		check_settled(sim);
		floor_check_reached(server_leader(sim));
		start_repairs(sim);
	} else if (sim->now > sim->phase_until) {
		log_servers(sim);
		sim_fail(sim,
		    "liveness: members did not converge within %d "
		    "election timeouts",
		    CONVERGE_TIMEOUTS);
	} else {
		sim_schedule(sim, election_timeouts(sim, 1) / 4, EV_PHASE, 0,
		    PHASE_CONVERGE, 0);
	}
}

/* ---- main loop ---------------------------------------------------------- */

static void
dispatch_event(struct sim *sim, const struct event *ev)
{
	switch ((enum event_type)ev->type) {
	case EV_TURN:
	case EV_TIMER:
	case EV_STORE:
	case EV_STORED:
	case EV_STORE_IDLE:
	case EV_SNAPSHOT:
	case EV_SCRUB:
	case EV_START:
	case EV_RESUME:
		server_event(sim, ev);
		break;
	case EV_DELIVER:
	case EV_DATAGRAM:
	case EV_LINK_DIAL:
	case EV_LINK_BROKEN:
	case EV_LINK_NOTICE:
		net_event(sim, ev);
		break;
	case EV_CLIENT:
	case EV_CLIENT_REQUEST:
	case EV_CLIENT_REPLY:
	case EV_CLIENT_TIMEOUT:
		clients_event(sim, ev);
		break;
	case EV_OPERATOR:
		operator_event(sim, ev);
		break;
	case EV_LEASE:
		leases_sim_event(sim, ev);
		break;
	case EV_LOCK:
		locks_sim_event(sim, ev);
		break;
	case EV_WATCH:
		watches_sim_event(sim, ev);
		break;
	case EV_PLANNED:
		planned_event(sim, ev);
		break;
	case EV_NEMESIS:
	case EV_UNDO:
		nemesis_event(sim, ev);
		break;
	case EV_PHASE:
		if (ev->a == PHASE_LIVENESS)
			phase_liveness(sim);
		else if (ev->a == PHASE_RESPONSES)
			phase_responses(sim);
		else if (ev->a == PHASE_REPAIR)
			phase_repair(sim);
		else
			phase_converge(sim);
		break;
	}
}

bool
sim_step(struct sim *sim)
{
	struct event ev;

	if (!events_next(&sim->events, &ev))
		return false;
	sim->now = ev.at;
	sim->event_count++;
	sim_trace(sim, ev.at ^ (uint64_t)ev.type << 56);
	if (sim->phase != PHASE_QUIET || quiet_allows(&ev))
		dispatch_event(sim, &ev);
	if (sim->event_count > EVENTS_MAX)
		sim_fail(sim, "more than %llu events", EVENTS_MAX);
	return true;
}

int
sim_run(struct sim *sim)
{
	while (!sim->failed && sim->phase != PHASE_DONE && sim_step(sim))
		;
	if (sim->conf.archive_bytes != 0 && !sim->failed)
		archives_check(sim);
	if (sim->conf.streams != 0 && !sim->failed)
		archives_check_logs(sim);
	if (sim->conf.quiet_days != 0 && !sim->failed)
		quiet_run(sim);
	return sim->failed ? 1 : 0;
}
