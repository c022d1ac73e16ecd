/*
 * limping.c - PLANNED_LIMP, and the checks that go with it.
 */
#include "tests/sim/limping.h"

#include <inttypes.h>
#include <sys/param.h>

#include "raftd/host/members/judge_server.h"
#include "tests/sim/planned_faults.h"
#include "tests/sim/sim_network.h"

#define BEGIN_NS (10 * SIM_S)
#define SETTLE_NS (15 * SIM_S)
#define QUOTA_PERIOD_NS (100 * SIM_MS)
#define MBIT 125000 /* bytes per second */

/* All but ANY_LEADER refer to the roles at the start of the stage. */
enum victim { NOBODY, LEADER, FOLLOWER, BOTH, ALL, ANY_LEADER };
/*
 * What other groups and the gateways use up.  STEADY fills a card with a queue
 * of 60 ms.  The others are random, and can come in bursts.
 */
enum load { STEADY, FILLS_CARD, FILLS_QUOTA };
enum leadership { STAYS, MOVES, MAY_MOVE, MAY_MOVE_OFTEN };

struct stage {
	enum victim faulty, loaded;
	uint64_t delay_ms, bytes_per_s;
	bool is_starved; /* the process runs for 2 % of the time */
	bool is_deaf; /* it gets nothing from the leader, and stays on trial */
	enum load load;
	bool load_ends;		/* as soon as the leadership has moved */
	bool restarts_all;	/* one server after the other, at the start */
	bool restarts_on_trial; /* the leader, after its handover */
	/* The expected results: */
	enum leadership leadership;
	unsigned trials_max; /* servers that begin a trial */
	bool is_sick;	     /* each faulty server */
};

#define BUSY .loaded = ANY_LEADER, MOVES_ONCE
#define MOVES_ONCE .leadership = MOVES, .trials_max = 1
#define MAY_MOVE_ONCE .leadership = MAY_MOVE, .trials_max = 1
#define STAYS_SICK .trials_max = 1, .is_sick = true

static const struct scenario {
	struct stage first, then;
	bool is_from_start; /* server 1 was always far away */
	bool has_priority;  /* server 1 has the highest one */
	bool is_off;	    /* keep-slow-leader */
	bool is_flooded;    /* the clients do not wait for responses */
} scenarios[] = {
    /* 0: faults.  A narrow card can be enough for a follower. */
    {.first = {LEADER, .delay_ms = 150, MOVES_ONCE, .is_sick = true}},
    {.first = {LEADER, .bytes_per_s = MBIT, MOVES_ONCE}},
    {.first = {LEADER, .bytes_per_s = MBIT, MOVES_ONCE}, .is_flooded = true},
    {.first = {LEADER, .is_starved = true, MOVES_ONCE, .is_sick = true}},
    {.first = {LEADER, .bytes_per_s = MBIT, MOVES_ONCE}, .has_priority = true},
    {.first = {LEADER, .delay_ms = 150, .trials_max = 1}, .has_priority = true},
    {.first = {LEADER, .delay_ms = 150, .trials_max = 1}, .is_off = true},
    {.first = {LEADER, .delay_ms = 100}, .is_from_start = true},
    {.first = {FOLLOWER, .delay_ms = 150, STAYS_SICK}},
    {.first = {FOLLOWER, .is_starved = true, STAYS_SICK}},
    /* 10: the network is equally slow for all, or too narrow for a leader. */
    {.first = {ALL, .delay_ms = 100}},
    {.first = {ALL, .bytes_per_s = MBIT, MAY_MOVE_ONCE}},
    /* The queue of a flood keeps growing, and so becomes a new delay. */
    {.first = {ALL, .bytes_per_s = MBIT, .leadership = MAY_MOVE_OFTEN,
	 .trials_max = 2},
	.is_flooded = true},
    /* 13: loads that stay with their servers, as a backup does. */
    {.first = {.loaded = LEADER, .load = FILLS_CARD, MAY_MOVE_ONCE}},
    {.first = {.loaded = FOLLOWER, .load = FILLS_CARD, .trials_max = 1}},
    /* The probes of some servers can hit more bursts than others. */
    {.first = {.loaded = ALL,
	 .load = FILLS_CARD,
	 .leadership = MAY_MOVE,
	 .trials_max = 2}},
    {.first = {.loaded = LEADER, .load = FILLS_QUOTA, MAY_MOVE_ONCE}},
    {.first = {.loaded = FOLLOWER, .load = FILLS_QUOTA, .trials_max = 1}},
    /* 18: loads that follow the leadership. */
    {.first = {.loaded = ANY_LEADER, .load = FILLS_CARD, MAY_MOVE_ONCE}},
    {.first = {.loaded = ANY_LEADER, .load = FILLS_QUOTA, MAY_MOVE_ONCE}},
    /* 20: a busy cluster remembers its result. */
    {.first = {BUSY}, .then = {.loaded = ANY_LEADER}},
    {.first = {BUSY},
	.then = {.loaded = ANY_LEADER,
	    .restarts_all = true,
	    .leadership = MOVES}},
    /* 22: a much longer delay does not wait for the end of the hour. */
    {.first = {BUSY},
	.then = {LEADER, ANY_LEADER, .delay_ms = 240, MOVES_ONCE,
	    .is_sick = true}},
    {.first = {BUSY},
	.then = {FOLLOWER, ANY_LEADER, .delay_ms = 400, STAYS_SICK}},
    /* 24: a load ends during the trial, and returns. */
    {.first = {.loaded = LEADER, .load_ends = true, MOVES_ONCE},
	.then = {.loaded = ANY_LEADER}},
    /* 25: a restart loses a trial that has no result yet. */
    {.first = {.loaded = ANY_LEADER,
	 .restarts_on_trial = true,
	 .leadership = MAY_MOVE_OFTEN,
	 .trials_max = 2},
	.then = {.loaded = ANY_LEADER}},
    /* 26: a sick server is no reason for another one to wait. */
    {.first = {LEADER, .delay_ms = 150, MOVES_ONCE, .is_sick = true},
	.then = {LEADER, .delay_ms = 150, MOVES_ONCE, .is_sick = true}},
    {.first = {BOTH, .delay_ms = 100, .leadership = MOVES, .trials_max = 2,
	 .is_sick = true}},
    /* 28: silence does not end a trial. */
    {.first = {FOLLOWER, .delay_ms = 150, STAYS_SICK},
	.then = {FOLLOWER, .is_deaf = true}},
};
#define SCENARIOS (sizeof(scenarios) / sizeof(scenarios[0]))

static const struct scenario *
get_scenario(const struct swarm *conf)
{
	return &scenarios[conf->limp % SCENARIOS];
}

static const struct stage *
get_stage(const struct sim *sim, const struct limping *l)
{
	const struct scenario *c = get_scenario(&sim->conf);

	return l->stage == 0 ? &c->first : &c->then;
}

static bool
has_two_stages(const struct scenario *c)
{
	return c->then.faulty != NOBODY || c->then.loaded != NOBODY;
}

/* A priority counts again a minute after a handover. */
static uint64_t
get_stage_ns(const struct scenario *c)
{
	return (c->has_priority ? 60 : 35) * SIM_S;
}

void
limping_draw_knobs(struct swarm *s, uint64_t seed)
{
	const struct scenario *c = get_scenario(s);
	struct prng p;

	prng_init(&p, seed, ((uint64_t)PRNG_PLOT << 32) + PLANNED_LIMP + 1);
	planned_calm_down(s, &p);
	if (c->first.faulty == BOTH)
		s->servers = 5;
	s->clients = c->first.bytes_per_s != 0 ? 32 : 3;
	s->value_max = c->first.bytes_per_s != 0 ? 4000 : 16;
	s->think_us = c->is_flooded ? 100000 : 300000;
	s->client_timeout_ms = c->is_flooded ? 100 : 10000;
	s->duration_ms =
	    (BEGIN_NS + (1 + has_two_stages(c)) * get_stage_ns(c)) / SIM_MS;
}

void
limping_set_options(const struct server *s, struct host_options *o)
{
	const struct scenario *c = get_scenario(&s->sim->conf);

	o->priority = c->has_priority && s->number == 0;
	o->keeps_slow_leader = c->is_off;
	/* Let the distant server win the first election. */
	if (c->is_from_start && s->number != 0)
		o->election_ns *= 20;
}

/* Return one bit for each server. */
static uint32_t
get_victims(const struct sim *sim, const struct limping *l, enum victim victim)
{
	const uint32_t leader = 1u << l->leader->number;
	const uint32_t follower = l->leader->number > 0 ? leader >> 1 : 2;
	const uint32_t set[] = {[LEADER] = leader,
	    [FOLLOWER] = follower,
	    [BOTH] = leader | follower,
	    [ALL] = (1u << sim->server_count) - 1,
	    [ANY_LEADER] = 1u << l->last->number};

	return set[victim];
}

/* ---- faults and loads ---------------------------------------------------- */

static void
draw_load(const struct sim *sim, struct limping *l)
{
	struct prng p;

	prng_init(&p, sim->options.seed,
	    ((uint64_t)PRNG_PLOT << 32) + PLANNED_LIMP + 2);
	l->card_bytes_per_s = MBIT * ONE_OF(&p, 10, 100, 1000, 10000);
	l->percent = prng_range(&p, 2, 60);
	l->queue_ns = 60 * SIM_MS;
	l->burst_ns = SIM_S;
	if (get_stage(sim, l)->load == STEADY)
		return;
	/* Longer queues would cause elections. */
	l->queue_ns = prng_range(&p, 30, 200) * SIM_MS;
	l->burst_ns = prng_range(&p, 100, 2000) * SIM_MS;
	l->gap_ns = ONE_OF(&p, 0, 0, 1, 4) * l->burst_ns;
}

static void
starve(struct sim *sim, struct limping *l, struct server *s, uint64_t percent)
{
	if (sim->now < l->pause_ns || !server_is_up(s))
		return;
	server_pause(s, QUOTA_PERIOD_NS * (100 - percent) / 100);
	l->pause_ns = sim->now + QUOTA_PERIOD_NS;
}

static bool
is_loaded(const struct sim *sim, const struct limping *l, unsigned number)
{
	const struct stage *c = get_stage(sim, l);

	return (get_victims(sim, l, c->loaded) >> number & 1) != 0 &&
	       sim->now % (l->burst_ns + l->gap_ns) < l->burst_ns &&
	       !(c->load_ends && l->terms > 0);
}

static void
slow_down(struct sim *sim, struct limping *l, unsigned number)
{
	const struct stage *c = get_stage(sim, l);
	struct server *s = sim->server[number];
	uint64_t delay_ns = 0, bytes_per_s = 0;

	if (is_loaded(sim, l, number)) {
		if (c->load == FILLS_QUOTA)
			starve(sim, l, s, l->percent);
		else
			delay_ns = l->queue_ns;
		/* A load that can leave is recognized without its traffic. */
		if (c->loaded != ANY_LEADER)
			s->traffic.sent +=
			    l->card_bytes_per_s * LIMPING_STEP_NS / SIM_S;
	}
	if (get_victims(sim, l, c->faulty) >> number & 1) {
		delay_ns += c->delay_ms * SIM_MS;
		bytes_per_s = c->bytes_per_s;
		if (c->is_deaf)
			net_cut(sim, l->leader->number, number, true);
		if (c->is_starved)
			starve(sim, l, s, 2);
	}
	net_slow_down(sim, number, delay_ns, bytes_per_s);
}

static void
restart(struct server *s)
{
	if (!server_is_up(s))
		return;
	server_crash(s, false, false);
	server_start(s);
}

static void
restart_servers(struct sim *sim, struct limping *l)
{
	const struct stage *c = get_stage(sim, l);
	const uint64_t ns = sim->now - l->began_ns, every_ns = 2 * SIM_S;

	/* Begin with the leader, so that another server leads for a while. */
	if (c->restarts_all && ns % every_ns < LIMPING_STEP_NS &&
	    ns / every_ns < sim->server_count)
		restart(sim->server[(l->leader->number + ns / every_ns) %
				    sim->server_count]);
	if (!c->restarts_on_trial || l->terms != 1 ||
	    (l->on_trial >> l->leader->number & 1) == 0)
		return;
	if (l->has_restarted)
		sim_fail(sim, "slow links: a delay has outlasted a restart");
	l->has_restarted = true;
	restart(l->leader);
}

/* ---- the checks ---------------------------------------------------------- */

static void
check_verdicts(struct sim *sim, struct limping *l)
{
	const struct stage *c = get_stage(sim, l);
	const uint32_t faulty = get_victims(sim, l, c->faulty);
	uint32_t on_trial = 0, sick = 0;

	for (unsigned i = 0; i < sim->server_count; i++) {
		const struct server *s = sim->server[i];

		if (!server_is_up(s))
			continue;
		on_trial |= (uint32_t)judge_is_on_trial(s->host) << i;
		sick |= (uint32_t)judge_is_sick(s->host) << i;
	}
	l->tried |= on_trial & ~l->on_trial;
	l->on_trial = on_trial;
	l->noticed |= sick;
	if (c->faulty != ALL)
		l->faulty |= faulty;
	if (__builtin_popcount(l->tried) > (int)c->trials_max)
		sim_fail(sim, "slow links: too many servers have had a trial");
	if ((sick & ~l->faulty) != 0)
		sim_fail(sim, "s%d has no fault, but is sick",
		    __builtin_ffs((int)(sick & ~l->faulty)));
	if (c->is_deaf && (faulty & ~on_trial) != 0)
		sim_fail(sim, "slow links: a trial has ended in silence");
	if (c->is_sick && (faulty & ~l->noticed) != 0 &&
	    sim->now >= l->began_ns + SETTLE_NS)
		sim_fail(sim, "slow links: a server has not noticed its fault");
}

static void
check_leader(struct sim *sim, struct limping *l, bool is_new_term)
{
	const struct stage *c = get_stage(sim, l);
	const bool is_settled = sim->now >= l->began_ns + SETTLE_NS;
	const bool is_needless[] = {[STAYS] = true,
	    [MOVES] = is_settled,
	    [MAY_MOVE] = l->terms > 0,
	    [MAY_MOVE_OFTEN] = false};

	l->terms += is_new_term;
	if (is_new_term && is_needless[c->leadership])
		sim_fail(
		    sim, "slow links: term %" PRIu64 " is needless", l->term);
	if (c->leadership != MOVES || !is_settled)
		return;
	if (c->restarts_all ? l->terms == 0 : l->last == l->leader)
		sim_fail(sim, "slow links: the wrong server leads");
	mark(MARK_PLOT_LIMP);
}

static void
begin_stage(struct sim *sim, struct limping *l, unsigned stage)
{
	l->stage = stage;
	l->began_ns = sim->now;
	l->leader = l->last;
	l->terms = l->tried = l->noticed = 0;
	draw_load(sim, l);
}

void
limping_step(struct sim *sim, struct limping *l)
{
	const struct scenario *c = get_scenario(&sim->conf);
	struct server *leader = server_leader(sim);
	struct raft_status st;
	const bool is_new_term = leader != NULL && server_status(leader, &st) &&
				 st.hard.term > l->term;

	if (is_new_term) {
		l->last = leader;
		l->term = st.hard.term;
	}
	if (l->began_ns == 0) {
		if (c->is_from_start)
			net_slow_down(sim, 0, c->first.delay_ms * SIM_MS, 0);
		if (sim->now >= BEGIN_NS && leader != NULL)
			begin_stage(sim, l, 0);
		return;
	}
	if (l->stage == 0 && has_two_stages(c) &&
	    sim->now >= l->began_ns + get_stage_ns(c))
		begin_stage(sim, l, 1);
	check_leader(sim, l, is_new_term);
	for (unsigned i = 0; i < sim->server_count; i++)
		slow_down(sim, l, i);
	restart_servers(sim, l);
	check_verdicts(sim, l);
}
