/*
 * limping.c - PLANNED_LIMP, and the checks that go with it.
 */
#include "tests/sim/limping.h"

#include <inttypes.h>
#include <sys/param.h>

#include "raftd/host/members/judge_server.h"
#include "raftd/host/members/limping_leader.h"
#include "tests/sim/planned_faults.h"
#include "tests/sim/sim_network.h"

#define BEGIN_NS (10 * SIM_S)
#define SETTLED_NS (BEGIN_NS + 15 * SIM_S)
#define QUOTA_PERIOD_NS (100 * SIM_MS)
#define MBIT 125000 /* bytes per second */

enum victim { LEADER, FOLLOWER, ALL };
/* What other groups and the gateways use up, on servers that are all equal. */
enum load { NO_LOAD, FILLS_CARD, FILLS_QUOTA };

static const struct scenario {
	uint64_t delay_ms, bytes_per_s;
	enum victim victim;
	bool is_starved;    /* the process runs for 2 % of the time */
	bool is_from_start; /* server 1 was always far away */
	bool has_priority;  /* server 1 has the highest one */
	bool is_off;	    /* keep-slow-leader */
	bool is_flooded;    /* the clients do not wait for responses */
	bool moves;
	enum load load;
} scenarios[] = {
    {.delay_ms = 150, .moves = true},
    {.bytes_per_s = MBIT, .moves = true},
    {.bytes_per_s = MBIT, .is_flooded = true, .moves = true},
    {.is_starved = true, .moves = true},
    {.bytes_per_s = MBIT, .has_priority = true, .moves = true},
    {.delay_ms = 150, .has_priority = true},
    {.delay_ms = 150, .is_off = true},
    {.delay_ms = 100, .is_from_start = true},
    {.delay_ms = 150, .victim = FOLLOWER},
    {.is_starved = true, .victim = FOLLOWER},
    {.delay_ms = 100, .victim = ALL},
    {.bytes_per_s = MBIT, .victim = ALL},
    {.bytes_per_s = MBIT, .victim = ALL, .is_flooded = true},
    {.load = FILLS_CARD},
    {.load = FILLS_CARD, .victim = FOLLOWER},
    {.load = FILLS_CARD, .victim = ALL},
    {.load = FILLS_QUOTA},
    {.load = FILLS_QUOTA, .victim = FOLLOWER},
};
#define SCENARIOS (sizeof(scenarios) / sizeof(scenarios[0]))

static const struct scenario *
get_scenario(const struct swarm *conf)
{
	return &scenarios[conf->limp % SCENARIOS];
}

void
limping_draw_knobs(struct swarm *s, uint64_t seed)
{
	const bool is_flooded = get_scenario(s)->is_flooded;
	struct prng p;

	prng_init(&p, seed, ((uint64_t)PRNG_PLOT << 32) + PLANNED_LIMP + 1);
	planned_calm_down(s, &p);
	s->clients = get_scenario(s)->bytes_per_s != 0 ? 32 : 3;
	s->value_max = get_scenario(s)->bytes_per_s != 0 ? 4000 : 16;
	s->think_us = is_flooded ? 100000 : 300000;
	s->client_timeout_ms = is_flooded ? 100 : 10000;
	/* A priority could bring the leadership back after the first rest. */
	s->duration_ms = (SETTLED_NS + 10 * SIM_S) / SIM_MS;
	if (get_scenario(s)->has_priority)
		s->duration_ms += LIMP_REST_MIN_NS / SIM_MS;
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

static bool
is_victim(const struct sim *sim, const struct limping *l, unsigned number)
{
	const enum victim victim = get_scenario(&sim->conf)->victim;

	return victim == ALL ||
	       number == (l->leader->number + (victim == FOLLOWER)) %
			     sim->server_count;
}

static void
harm_victims(struct sim *sim, struct limping *l)
{
	const struct scenario *c = get_scenario(&sim->conf);

	for (unsigned i = 0; i < sim->server_count; i++) {
		if (!is_victim(sim, l, i))
			continue;
		net_slow_down(sim, i, c->delay_ms * SIM_MS, c->bytes_per_s);
		if (c->is_starved && sim->now >= l->pause_ns) {
			sim->server[i]->millicores = 20;
			sim->server[i]->usage.cpu_ns += 2 * SIM_MS;
			server_pause(sim->server[i], 98 * SIM_MS);
			l->pause_ns = sim->now + 100 * SIM_MS;
		}
	}
}

/* ---- equal servers under load -------------------------------------------- */

static void
draw_load(const struct sim *sim, struct limping *l)
{
	struct prng p;

	prng_init(&p, sim->options.seed,
	    ((uint64_t)PRNG_PLOT << 32) + PLANNED_LIMP + 2);
	l->card_bytes_per_s = MBIT * ONE_OF(&p, 1, 10, 100, 1000, 10000);
	l->millicores = prng_range(&p, 20, 600);
	/* Longer queues would cause elections. */
	l->queue_ns = prng_range(&p, 30, 200) * SIM_MS;
	l->burst_ns = prng_range(&p, 100, 2000) * SIM_MS;
	l->gap_ns = ONE_OF(&p, 0, 0, 1, 4) * l->burst_ns;
}

/* Let the load use a server for one step, or release the server. */
static void
apply_load(struct sim *sim, struct limping *l, unsigned number, bool is_loaded)
{
	struct server *s = sim->server[number];

	if (get_scenario(&sim->conf)->load == FILLS_CARD) {
		net_slow_down(sim, number, is_loaded ? l->queue_ns : 0,
		    l->card_bytes_per_s);
		if (is_loaded)
			s->usage.sent +=
			    l->card_bytes_per_s * LIMPING_STEP_NS / SIM_S;
		return;
	}
	s->millicores = l->millicores;
	if (!is_loaded || sim->now < l->pause_ns)
		return;
	s->usage.cpu_ns += QUOTA_PERIOD_NS * l->millicores / 1000;
	server_pause(s, QUOTA_PERIOD_NS * (1000 - l->millicores) / 1000);
	l->pause_ns = sim->now + QUOTA_PERIOD_NS;
}

static void
load_victims(struct sim *sim, struct limping *l)
{
	bool is_on;

	if (l->burst_ns == 0)
		draw_load(sim, l);
	is_on = sim->now % (l->burst_ns + l->gap_ns) < l->burst_ns;
	for (unsigned i = 0; i < sim->server_count; i++)
		apply_load(sim, l, i, is_on && is_victim(sim, l, i));
}

/* ---- the checks ---------------------------------------------------------- */

/* Clients leave a sick server, so only a server with a fault may be sick. */
static void
check_verdicts(struct sim *sim, struct limping *l)
{
	const struct scenario *c = get_scenario(&sim->conf);
	const bool has_fault =
	    c->load == NO_LOAD && c->victim != ALL && !c->is_from_start;

	for (unsigned i = 0; i < sim->server_count; i++) {
		const struct server *s = sim->server[i];
		const bool is_sick = server_is_up(s) && judge_is_sick(s->host);

		if (is_sick && !(has_fault && is_victim(sim, l, i)))
			sim_fail(sim, "s%u has no fault, but is sick", i + 1);
		l->is_noticed |= is_sick;
	}
	if (has_fault && !l->is_noticed && sim->now >= SETTLED_NS)
		sim_fail(sim, "slow links: no server has noticed its fault");
}

void
limping_step(struct sim *sim, struct limping *l)
{
	const struct scenario *c = get_scenario(&sim->conf);
	struct server *leader = server_leader(sim);
	struct raft_status st;
	const uint64_t term =
	    leader != NULL && server_status(leader, &st) ? st.hard.term : 0;

	if (c->is_from_start) {
		l->leader = sim->server[0];
		if (l->term == 0 && leader == l->leader)
			l->term = term;
	} else if (l->leader == NULL && sim->now >= BEGIN_NS) {
		l->leader = leader;
		l->term = c->moves ? 0 : term;
	}
	if (l->leader != NULL) {
		if (c->load != NO_LOAD)
			load_victims(sim, l);
		else
			harm_victims(sim, l);
		check_verdicts(sim, l);
	}
	if (l->term == 0 && sim->now >= SETTLED_NS) {
		if (!c->moves || leader == NULL || leader == l->leader)
			sim_fail(sim, "slow links: the wrong server leads");
		l->term = term;
		mark(MARK_PLOT_LIMP);
	}
	if (l->term != 0 && term != l->term)
		sim_fail(sim,
		    "slow links: the leader of term %" PRIu64 " did not stay",
		    l->term);
}
