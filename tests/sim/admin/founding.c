/*
 * founding.c - found the cluster with `raftctl init`, and check that servers
 * without their volumes found neither the cluster nor a new group again.
 */
#include "tests/sim/admin/founding.h"

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/admin/administrator.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/machines/processes.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/sockets.h"

#define SETTLE_NS (15 * SIM_S) /* for links, an election and a few writes */
#define INTERRUPTIONS_MAX 4
#define YOUNG "young" /* the name of a group that has no role */
#define REMOVALS_MAX 5

static unsigned
get_quorum(const struct admin *a)
{
	return nodes_count(a->wanted) / 2 + 1;
}

/* Cut or repair the cables of these nodes. */
static void
set_cut(struct admin *a, uint32_t nodes, bool is_cut)
{
	FOR_EACH_NODE (n, nodes)
		nodes_set_cut(a, n, a->wanted, is_cut);
}

/* ---- lost volumes -------------------------------------------------------- */

static void
check_nothing_served(struct admin *a, uint32_t empty)
{
	const unsigned node = node_choose(&a->task->prng, empty);

	if (program_raftctl(a, "-t %ds init", 5) == 0)
		admin_fail(a, "init accepts servers that lost their volumes");
	task_sleep(a->task, SETTLE_NS);
	if (group_leader(a, KEY_GROUP) != NULL)
		admin_fail(a, "a majority without volumes elects a leader");
	if (program_run(a,
		"raftctl -t 1s -s " SOCKET_PATH " get --read stale k",
		a->node[node].address) <= 1)
		admin_fail(a, "s%u serves an empty store", node + 1);
}

/*
 * Start the majority `empty` without their volumes while the other nodes are
 * down, then start those, and then mount the volumes.
 */
static void
lose_volumes(struct admin *a, uint32_t empty)
{
	const uint32_t others = a->wanted & ~empty;

	admin_log(a, "the nodes %#" PRIx32 " lose their volumes", empty);
	FOR_EACH_NODE (n, a->wanted)
		node_switch_off(a, n, false);
	set_cut(a, others, false);
	FOR_EACH_NODE (n, empty) {
		node_export(a, n, "data");
		node_import(a, n, "unmounted"); /* which does not exist */
		node_switch_on(a, n);
	}
	check_nothing_served(a, empty);
	FOR_EACH_NODE (n, others)
		node_switch_on(a, n);
	check_nothing_served(a, empty);
	FOR_EACH_NODE (n, empty)
		node_switch_off(a, n, false);
	FOR_EACH_NODE (n, empty) {
		node_import(a, n, "data");
		node_switch_on(a, n);
	}
	task_sleep(a->task, SETTLE_NS);
}

void
founding_lose_volumes(struct admin *a)
{
	if (a->learners == 0 && !a->is_renewed && nodes_count(a->wanted) >= 3)
		lose_volumes(
		    a, nodes_choose(&a->task->prng, a->wanted, get_quorum(a)));
}

/* ---- a young group ------------------------------------------------------- */

/* Cut or repair the cables between these nodes and all others. */
static void
set_apart(struct admin *a, uint32_t nodes, bool is_cut)
{
	FOR_EACH_NODE (n, nodes)
		nodes_set_cut(a, n, a->wanted & ~nodes, is_cut);
}

/* Return the young group if its process runs on this node, or NULL. */
static const struct local_group *
find_young(const struct admin *a, unsigned node)
{
	const struct local_groups *all = a->machines->machine[node].groups;
	const struct local_group *g =
	    all != NULL ? local_groups_find(all, YOUNG) : NULL;

	return g != NULL && g->is_running ? g : NULL;
}

struct young_group {
	struct admin *admin;
	uint32_t nodes;
	uint32_t number; /* 0: it has not started on all nodes */
	bool is_given_up, has_ended;
};

/* Part the new group from group 1, at about the time of its first report. */
static void
cut_off_young(struct task *t, void *ctx)
{
	struct young_group *y = ctx;
	struct admin *a = y->admin;
	const struct swarm *c = &a->world.conf;

	while (y->number == 0 && !y->is_given_up && !admin_is_over(a)) {
		uint32_t running = 0;

		task_sleep(t, c->delay_us * SIM_US);
		FOR_EACH_NODE (n, y->nodes)
			running |= find_young(a, n) != NULL ? NODE_BIT(n) : 0;
		if (running == y->nodes)
			y->number =
			    find_young(a, node_choose(&t->prng, running))
				->record.id;
	}
	if (y->number != 0) {
		task_sleep(
		    t, prng_below(&t->prng, 2) *
			   prng_below(&t->prng,
			       4 * (c->delay_us + c->store_us) * SIM_US));
		set_apart(a, y->nodes, true);
	}
	y->has_ended = true;
}

/* Return the number of the new group, or 0 if it was not cut off. */
static uint32_t
add_young(struct admin *a, uint32_t nodes)
{
	/* The task can outlive this function at the end of a run. */
	static struct young_group y;
	char servers[24 * SIM_SERVERS_MAX];
	int len = 0;

	y = (struct young_group){.admin = a, .nodes = nodes};
	FOR_EACH_NODE (n, nodes)
		len += snprintf(servers + len, sizeof(servers) - (size_t)len,
		    ",%" PRIu64, a->node[n].id);
	task_start(&a->world, "cut", cut_off_young, &y);
	(void)program_raftctl(a, "-t 5s group add --on %s " YOUNG, servers + 1);
	y.is_given_up = true;
	while (!y.has_ended && !admin_is_over(a))
		task_sleep(a->task, SIM_S);
	return y.number;
}

static int
call_young(struct admin *a, uint32_t nodes, const char *command)
{
	return program_run(a,
	    "raftctl -t 15s -s " SOCKET_PATH " -g " YOUNG " %s",
	    a->node[node_choose(&a->task->prng, nodes)].address, command);
}

/* Restart the nodes, and delete their directories of a group other than 0. */
static void
restart_without(struct admin *a, uint32_t nodes, uint32_t number)
{
	FOR_EACH_NODE (n, nodes)
		node_switch_off(a, n, true);
	FOR_EACH_NODE (n, number != 0 ? nodes : 0)
		process_remove_directory(
		    process_at(a, processes_find_slot(a, number), n));
	FOR_EACH_NODE (n, nodes)
		node_switch_on(a, n);
}

static void
check_young(struct admin *a, uint32_t nodes, uint32_t number)
{
	const bool loses_files = !admin_one_in(a, 3);
	bool is_written;

	/* After a start, the registry can lack the group. */
	if (admin_one_in(a, 3))
		restart_without(a, nodes, 0);
	is_written = call_young(a, nodes, "put k v") == 0;
	admin_log(a, "the young group %s the write",
	    is_written ? "acknowledges" : "refuses");
	if (loses_files)
		restart_without(a, nodes, number);
	set_apart(a, nodes, false);
	task_sleep(a->task, SETTLE_NS);
	if (is_written && call_young(a, nodes, "get k") == 1)
		admin_fail(a, "a young group has lost an acknowledged write");
	if (!loses_files && call_young(a, nodes, "put k w") != 0)
		admin_fail(a, "liveness: %s", program_errors());
}

void
founding_lose_young_group(struct admin *a)
{
	uint32_t nodes, number;

	administrator_verify(a);
	if (a->learners != 0 || a->drained != 0 || nodes_count(a->wanted) < 3 ||
	    admin_is_over(a))
		return;
	nodes = nodes_choose(&a->task->prng, a->wanted,
	    (unsigned)prng_range(&a->task->prng, 1, get_quorum(a) - 1));
	number = add_young(a, nodes);
	if (number != 0)
		check_young(a, nodes, number);
	/* The status 1 means that the group does not exist. */
	for (int i = 0; !admin_is_over(a) &&
			program_raftctl(a, "-t 30s group rm %s", YOUNG) > 1;
	     i++)
		if (i == REMOVALS_MAX)
			admin_fail(a, "liveness: %s", program_errors());
}

/* ---- the first start ----------------------------------------------------- */

/* Give `init` too little time, and cut the power of a node. */
static void
interrupt_init(struct admin *a)
{
	struct prng *p = &a->task->prng;
	const unsigned node = node_choose(p, a->wanted);
	const uint64_t trips = 12 * a->world.conf.servers;

	(void)program_raftctl(a, "-t %" PRIu64 "ms init",
	    1 + prng_below(p, trips * a->world.conf.delay_us / 1000 + 1));
	node_switch_off(a, node, true);
	node_switch_on(a, node);
}

void
founding_run(struct admin *a)
{
	struct prng *p = &a->task->prng;

	task_sleep(a->task, 2 * SIM_S);
	if (a->world.conf.servers >= 3 && prng_below(p, 2) == 0) {
		/* The other founders never see a leader. */
		const uint32_t most = nodes_choose(p, a->wanted, get_quorum(a));

		set_cut(a, a->wanted & ~most, true);
		if (program_raftctl(a, "-t %ds init", 10) == 0)
			admin_fail(a, "init succeeds with a server cut off");
		task_sleep(a->task, 2 * SETTLE_NS);
		lose_volumes(a, most);
	}
	for (uint64_t i = prng_below(p, INTERRUPTIONS_MAX + 1); i > 0; i--)
		interrupt_init(a);
	if (program_raftctl(a, "-t %ds init", 60) != 0)
		admin_fail(a, "liveness: %s", program_errors());
}
