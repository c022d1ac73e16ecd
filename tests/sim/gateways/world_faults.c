/*
 * world_faults.c - faults of whole nodes and of gateway processes, and the
 * operator.
 */
#include "tests/sim/gateways/world_faults.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftctl/lib/records/registry.h"
#include "tests/sim/gateways/processes.h"
#include "tests/sim/gateways/tasks.h"
#include "tests/sim/sim_faults.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_server.h"

#define OPERATOR_CALL_MS 2000
#define STALL_MAX_NS (15 * SIM_S)

/* The arguments of a fault. */
struct step {
	struct task *task;
	struct world *world;
	struct prng prng;
	unsigned node;
	uint64_t length_ns;
};

/* Call raftd as the operator, and release the parameters. */
static bool
call_as_operator(struct task *t, unsigned node, uint32_t group,
    const char *method, struct mp_buf *params)
{
	const struct raftd_hello hello = {node, group, WIRE_SERVER, true};
	const struct upstream_call call = {.method = method,
	    .params = mp_span(params->data, params->len),
	    .timeout_ms = OPERATOR_CALL_MS};
	const enum wire_status status = task_call(t, &hello, call, NULL);

	mp_buf_release(params);
	return status == WIRE_OK;
}

/* ---- faults -------------------------------------------------------------- */

static void
kill_process(struct step *s)
{
	process_kill(s->world, s->node,
	    (enum service)prng_below(&s->prng, SERVICE_COUNT));
}

static void
stall_processes(struct step *s)
{
	for (int i = 0; i < SERVICE_COUNT; i++)
		process_stall(s->world, s->node, (enum service)i, s->length_ns);
}

static void
pause_node(struct step *s)
{
	stall_processes(s);
	for (unsigned g = 1; g <= s->world->groups; g++)
		server_pause(s->world->group[g]->server[s->node], s->length_ns);
}

static void
crash_node(struct step *s)
{
	for (unsigned g = 1; g <= s->world->groups; g++) {
		struct server *server = s->world->group[g]->server[s->node];

		if (!server_is_up(server))
			continue;
		server_crash(server, true, false);
		server_start_in(server, s->length_ns);
	}
}

void
world_isolate(struct world *w, unsigned node, unsigned first, bool is_cut)
{
	for (unsigned g = first; g <= w->groups; g++)
		for (unsigned n = 0; n < w->nodes; n++) {
			if (n == node)
				continue;
			net_cut(w->group[g], n, node, is_cut);
			net_cut(w->group[g], node, n, is_cut);
		}
}

/* Clients still reach an isolated node. */
static void
isolate_node(struct step *s)
{
	world_isolate(s->world, s->node, 1, true);
	task_sleep(s->task, s->length_ns);
	world_isolate(s->world, s->node, 1, false);
}

static void
move_leader(struct step *s)
{
	const uint64_t group = 1 + prng_below(&s->prng, s->world->groups);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 0);
	(void)call_as_operator(
	    s->task, s->node, (uint32_t)group, "transfer", &b);
}

/* Add the spare node to all groups.  It may get their logs only slowly. */
static void
add_node(struct step *s)
{
	struct world *w = s->world;
	const unsigned spare = (unsigned)w->conf.servers;
	char address[32];
	struct mp_buf b;

	snprintf(address, sizeof(address), "peer%u:1", spare + 1);
	for (unsigned g = 1; g <= w->groups && spare < w->nodes; g++) {
		struct server *server = w->group[g]->server[spare];

		if (server->starts == 0) {
			server_start(server);
			server->stalled_until = w->now + s->length_ns;
		}
		mp_buf_init(&b);
		mp_put_array(&b, 1);
		mp_put_map(&b, 3);
		mp_put_kv_str(&b, "op", "add");
		mp_put_kv_u64(&b, "id", server->id);
		mp_put_kv_str(&b, "address", address);
		if (call_as_operator(s->task, 0, g, "member.change", &b))
			mark(MARK_WORLD_ADDED);
		else if (g == 1)
			return; /* other groups use only members of group 1 */
	}
}

/* Restart the next node that allows only the floor. */
static bool
upgrade_node(struct world *w)
{
	bool is_any = false;

	for (unsigned n = 0; n < w->nodes && !is_any; n++)
		for (unsigned g = 1; g <= w->groups; g++) {
			struct server *server = w->group[g]->server[n];

			if (!server_is_up(server) || server_is_upgraded(server))
				continue;
			server_stop(server);
			is_any = true;
		}
	return is_any;
}

/* Bit n of conf.world_faults enables row n. */
static const struct {
	const char *name;
	uint64_t weight;
	void (*cause)(struct step *);
	enum mark mark;
} faults[] = {
    {"kill-process", 10, kill_process, MARK_WORLD_KILLED},
    {"stall-processes", 20, stall_processes, MARK_WORLD_STALLED},
    {"pause-node", 10, pause_node, MARK_WORLD_PAUSED},
    {"crash-node", 5, crash_node, MARK_WORLD_CRASHED},
    {"isolate-node", 10, isolate_node, MARK_WORLD_ISOLATED},
    {"move-leader", 15, move_leader, MARK_WORLD_MOVED},
    {"add-node", 4, add_node, MARK_WORLD_ADDING},
};
#define FAULTS (sizeof(faults) / sizeof(faults[0]))

static void
run_step(struct step *s, uint32_t number)
{
	struct world *w = s->world;
	uint64_t weight[FAULTS];
	size_t f;

	for (f = 0; f < FAULTS; f++)
		weight[f] = (w->conf.world_faults >> f & 1) * faults[f].weight;
	f = prng_weighted(&s->prng, weight, FAULTS);
	s->node = (unsigned)prng_below(&s->prng, w->nodes);
	if (w->group[1]->server[s->node]->starts == 0)
		s->node = (unsigned)prng_below(&s->prng, w->conf.servers);
	s->length_ns = prng_exp(&s->prng, w->conf.fault_length_ms * SIM_MS);
	if (s->length_ns > STALL_MAX_NS)
		s->length_ns = STALL_MAX_NS;
	if (prng_below(&s->prng, 3) == 0 && upgrade_node(w)) {
		world_log(w, "world step %" PRIu32 ": upgrade", number);
		mark(MARK_WORLD_UPGRADED);
	} else if (f < FAULTS && !swarm_dropped(w->options, number)) {
		world_log(w, "world step %" PRIu32 ": %s n%u, %" PRIu64 " ms",
		    number, faults[f].name, s->node + 1, s->length_ns / SIM_MS);
		mark(faults[f].mark);
		faults[f].cause(s);
	}
}

/* ---- the operator -------------------------------------------------------- */

static void
put_key(struct task *t, const char *key, const char *value)
{
	struct mp_buf b;

	do {
		task_sleep(t, 100 * SIM_MS);
		mp_buf_init(&b);
		mp_put_array(&b, 2);
		mp_put_str(&b, key);
		mp_put_str(&b, value);
	} while (!call_as_operator(t, 0, 1, "put", &b) && !t->world->is_over);
}

/* Write the records of the stream groups, as `raftctl group add` does. */
static void
register_groups(struct task *t)
{
	struct world *w = t->world;
	struct registry_group g = {.streams = true,
	    .born = server_time(w->group[1]->server[0]).wall_ms};
	char key[32], value[REGISTRY_VALUE_MAX];

	for (g.count = 0; g.count < w->conf.servers; g.count++) {
		g.member[g.count].id = g.count + 1;
		snprintf(g.member[g.count].address, REGISTRY_ADDRESS_MAX,
		    "peer%u:1", g.count + 1);
	}
	snprintf(value, sizeof(value), "%u", w->groups);
	put_key(t, REGISTRY_LAST, value);
	for (g.id = REGISTRY_FIRST; g.id <= w->groups; g.id++) {
		snprintf(g.name, sizeof(g.name), "streams-%" PRIu32, g.id);
		snprintf(key, sizeof(key), REGISTRY_PREFIX "%" PRIu32, g.id);
		(void)registry_print(&g, value);
		put_key(t, key, value);
	}
	w->is_registered = true;
}

static void
run_operator(struct task *t, void *ctx)
{
	struct world *w = ctx;
	const uint64_t end = w->conf.duration_ms * SIM_MS;
	struct step s = {.task = t, .world = w};

	register_groups(t);
	while (task_continues(t) && w->now < end) {
		const uint32_t number = w->fault_steps++;
		uint64_t wait;

		prng_init(&s.prng, w->options->seed,
		    ((uint64_t)PRNG_WORLD_FAULTS << 32) + number);
		wait = 1 + prng_exp(&s.prng, w->conf.world_nemesis_ms * SIM_MS);
		task_sleep(t, wait < end - w->now ? wait : end - w->now);
		if (task_continues(t) && w->now < end)
			run_step(&s, number);
	}
}

void
world_start_faults(struct world *w)
{
	task_start(w, "operator", run_operator, w);
}

void
world_end_faults(struct world *w)
{
	world_log(w, "the faults end");
	for (unsigned g = 1; g <= w->groups; g++) {
		w->group[g]->phase = PHASE_LIVENESS;
		(void)nemesis_heal_quorum(w->group[g]);
		(void)nemesis_heal_damaged(w->group[g]);
		for (unsigned n = 0; n < w->nodes; n++)
			simdisk_heal(w->group[g]->server[n]->disk);
		net_heal(w->group[g]);
	}
}
