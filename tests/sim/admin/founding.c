/*
 * founding.c - found the cluster with `raftctl init`, and check that servers
 * without their volumes do not found it again.
 */
#include "tests/sim/admin/founding.h"

#include <inttypes.h>

#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/sockets.h"

#define SETTLE_NS (15 * SIM_S) /* for links, an election and a few writes */
#define INTERRUPTIONS_MAX 4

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
