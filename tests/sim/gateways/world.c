/*
 * world.c - the main loop, and the start and end of a run with gateways.
 */
#include "tests/sim/gateways/world.h"

#include <stdio.h>

#include "tests/sim/check_storage.h"
#include "tests/sim/gateways/calls/check_calls.h"
#include "tests/sim/gateways/jobs/workload.h"
#include "tests/sim/gateways/kafka/cut_off.h"
#include "tests/sim/gateways/kafka/workload.h"
#include "tests/sim/gateways/links.h"
#include "tests/sim/gateways/node_rules.h"
#include "tests/sim/gateways/processes.h"
#include "tests/sim/gateways/raftd_service.h"
#include "tests/sim/gateways/rights/rights.h"
#include "tests/sim/gateways/tasks.h"
#include "tests/sim/gateways/watches/watches.h"
#include "tests/sim/gateways/world_faults.h"
#include "tests/sim/sim_faults.h"
#include "tests/sim/sim_server.h"

/* time for the clients to finish after the faults have ended */
#define ENDING_NS (180 * SIM_S)

static const struct workload *const workloads[] = {&kafka_workload,
    &rights_workload, &jobs_workload, &cut_off_workload, &watches_workload,
    &calls_workload, NULL};

void
alarm_init(struct alarm *a, struct world *w, const uint64_t *stalled_until,
    void (*cb)(void *), void *ctx)
{
	*a = (struct alarm){
	    .world = w, .stalled_until = stalled_until, .cb = cb, .ctx = ctx};
}

void
alarm_set(struct alarm *a, uint64_t at)
{
	struct world *w = a->world;

	if (deadlines_reserve(&w->alarms, w->alarms.count + 1) < 0)
		abort();
	deadline_set(&w->alarms, &a->deadline, at > w->now ? at : w->now);
}

void
alarm_stop(struct alarm *a)
{
	deadline_cancel(&a->world->alarms, &a->deadline);
}

static void
on_server_down(void *ctx, const struct server *s)
{
	raftd_service_close_all(ctx, s);
	node_rules_server_down(ctx, s);
	/* The gateway processes are children of the process of group 1. */
	for (int i = 0; i < SERVICE_COUNT && s->sim->group == 1; i++)
		process_kill(ctx, s->number, (enum service)i);
}

/*
 * Stop the other groups of a node whose first group refuses to start.  Their
 * processes are children of the process of that group, too.
 */
static void
halt_children(struct world *w)
{
	for (unsigned n = 0; n < w->nodes; n++) {
		if (w->group[1]->server[n]->state != SERVER_HALTED)
			continue;
		for (unsigned g = 2; g <= w->groups; g++) {
			struct server *s = w->group[g]->server[n];

			server_crash(s, false, false);
			s->state = SERVER_HALTED;
		}
	}
}

static void
on_commit(
    void *ctx, uint32_t group, struct fsm_command *c, struct mp_span payload)
{
	const struct world *w = ctx;

	for (size_t i = 0; group == 1 && workloads[i] != NULL; i++)
		if (workloads[i]->committed != NULL && w->workload[i] != NULL)
			workloads[i]->committed(w->workload[i], c, payload);
}

void
world_note_read(struct world *w, const struct conn *c, struct mp_span bytes)
{
	for (size_t i = 0; workloads[i] != NULL; i++)
		if (workloads[i]->read != NULL && w->workload[i] != NULL)
			workloads[i]->read(w->workload[i], c, bytes);
}

void
world_note_call(
    struct world *w, struct process *d, const struct upstream_call *call)
{
	for (size_t i = 0; workloads[i] != NULL; i++)
		if (workloads[i]->called != NULL && w->workload[i] != NULL)
			workloads[i]->called(w->workload[i], d, call);
}

void
world_note_rules(struct world *w, unsigned node, uint64_t version)
{
	for (size_t i = 0; workloads[i] != NULL; i++)
		if (workloads[i]->enforced != NULL && w->workload[i] != NULL)
			workloads[i]->enforced(w->workload[i], node, version);
}

void
world_open(struct world *w, struct sim_owner owner, unsigned verbose)
{
	struct swarm_options *o = nonnull(malloc(sizeof(*o)));
	struct swarm conf;

	swarm_draw(&w->conf, w->options);
	prng_init(&w->prng, w->options->seed, PRNG_WORLD);
	conf = w->conf;
	*o = *w->options;
	w->groups = 1 + (unsigned)w->conf.stream_groups;
	if (w->groups > WORLD_GROUPS_MAX)
		w->groups = WORLD_GROUPS_MAX;
	for (unsigned g = 1; g <= w->groups; g++) {
		o->seed = prng_mix(w->options->seed, g);
		conf.streams = g > 1;
		w->group[g] = sim_new_group(o, &conf, g, &owner, verbose);
		owner.first = w->group[1];
	}
	w->nodes = w->group[1]->server_count;
	free(o);
}

unsigned
world_add_group(struct world *w)
{
	struct swarm_options *o = nonnull(malloc(sizeof(*o)));
	const unsigned g = ++w->groups;
	struct sim_owner owner = w->group[1]->owner;
	struct sim *sim;

	if (g > WORLD_GROUPS_MAX)
		abort();
	*o = *w->options;
	o->seed = prng_mix(w->options->seed, g);
	owner.first = w->group[1];
	sim = sim_new_group(o, &w->conf, g, &owner, w->group[1]->verbose);
	free(o);
	events_release(&sim->events);
	events_init(&sim->events);
	sim->now = w->now;
	for (unsigned n = 0; n < w->nodes; n++)
		sim->server[n]->state = SERVER_GONE;
	w->group[g] = sim;
	return g;
}

static const struct sim *
find_failure(const struct world *w)
{
	for (unsigned g = 1; g <= w->groups; g++)
		if (w->group[g]->failed)
			return w->group[g];
	return NULL;
}

bool
world_has_failed(const struct world *w)
{
	return find_failure(w) != NULL;
}

static void
run_alarm(struct world *w, struct alarm *a)
{
	if (a->stalled_until != NULL && *a->stalled_until > w->now) {
		/* After a stall, the waiting events run in any order. */
		alarm_set(a, *a->stalled_until + prng_below(&w->prng, SIM_US));
		return;
	}
	alarm_stop(a);
	w->group[1]->event_count++;
	sim_trace(w->group[1], w->now);
	a->cb(a->ctx);
}

/* Run the earliest event of all groups and alarms. */
void
world_run_next_event(struct world *w)
{
	struct deadline *first = deadline_first(&w->alarms);
	uint64_t at = first != NULL ? first->at_ns : UINT64_MAX;
	struct sim *next = NULL;

	for (unsigned g = 1; g <= w->groups; g++) {
		const struct events *e = &w->group[g]->events;

		if (e->count > 0 && e->heap[0].at < at) {
			at = e->heap[0].at;
			next = w->group[g];
		}
	}
	w->now = at;
	for (unsigned g = 1; g <= w->groups; g++)
		w->group[g]->now = at;
	if (next != NULL)
		(void)sim_step(next);
	else if (first != NULL)
		run_alarm(w, (struct alarm *)first);
}

static void
run_events(struct world *w)
{
	const uint64_t end = w->conf.duration_ms * SIM_MS;

	while (find_failure(w) == NULL && !LIST_EMPTY(&w->tasks)) {
		if (!w->is_ending && w->now >= end) {
			w->is_ending = true;
			world_end_faults(w);
		}
		if (w->now > end + ENDING_NS)
			world_fail(w,
			    "liveness: the %s has not finished after the "
			    "faults ended",
			    LIST_FIRST(&w->tasks)->name);
		world_run_next_event(w);
		halt_children(w);
	}
}

void
world_end(struct world *w, struct run_result *r)
{
	const struct sim *failed = find_failure(w);

	r->failed = failed != NULL;
	if (failed != NULL)
		snprintf(r->failure, sizeof(r->failure), "%s", failed->failure);
	r->simulated_ns = w->now;
	r->ops = w->requests;
	r->steps = w->fault_steps;
	for (unsigned g = 1; g <= w->groups; g++) {
		const struct sim *sim = w->group[g];

		r->trace = prng_mix(r->trace, sim->trace);
		r->events += sim->event_count;
		r->committed += check_committed(sim);
		if (r->steps < nemesis_steps(sim))
			r->steps = nemesis_steps(sim);
	}
	tasks_end_all(w);
}

void
world_close(struct world *w)
{
	for (unsigned g = 1; g <= w->groups; g++)
		sim_free(w->group[g]);
	deadlines_release(&w->alarms);
	free(w->generations.is_refused);
}

void
world_run(const struct swarm_options *o, unsigned verbose, struct run_result *r)
{
	struct world w = {.options = o};
	const struct sim_owner owner = {.ctx = &w,
	    .send = raftd_service_send,
	    .backlog = raftd_service_backlog,
	    .server_down = on_server_down,
	    .committed = on_commit,
	    .after_turn = node_rules_after_turn,
	    .started = node_rules_started};

	world_open(&w, owner, verbose);
	processes_init(&w);
	node_rules_init(&w);
	world_start_faults(&w);
	for (size_t i = 0; workloads[i] != NULL; i++)
		w.workload[i] = workloads[i]->start(&w);
	run_events(&w);
	world_end(&w, r);

	processes_free(&w);
	raftd_service_free(&w);
	links_free(&w);
	node_rules_free(&w);
	for (size_t i = 0; workloads[i] != NULL; i++)
		workloads[i]->free(w.workload[i]);
	world_close(&w);
}
