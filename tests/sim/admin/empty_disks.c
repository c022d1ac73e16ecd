/*
 * empty_disks.c - servers that start with an empty disk at a bad moment.
 */
#include "tests/sim/admin/empty_disks.h"

#include <inttypes.h>

#include "raftd/host/base/base.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/members.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"

#define SETTLE_NS (10 * SIM_S) /* for links, an election and a few writes */
#define TRUST_POLLS 6

static uint32_t
get_voters(const struct admin *a)
{
	return a->wanted & ~a->learners;
}

static unsigned
get_quorum(const struct admin *a)
{
	return nodes_count(get_voters(a)) / 2 + 1;
}

/* ---- a server that some voters have never met ---------------------------- */

/* Follow "A disk is lost" in raftkit-recovery(7). */
static void
start_empty(struct admin *a, unsigned node)
{
	node_empty(a, node);
	a->node[node].joins = true;
	node_switch_on(a, node);
}

static bool
is_trusted(const struct admin *a, unsigned node)
{
	struct group_members all;
	struct raft_status st;

	FOR_EACH_GROUP (g, a) {
		if (!group_is_durable(a, g))
			continue;
		if (!group_read(a, g, &all))
			return false;
		if (group_find_address(&all, a->node[node].address) != NULL &&
		    (!server_status(admin_server(a, g, node), &st) ||
			st.doubt != 0 || st.commit == 0))
			return false;
	}
	return true;
}

/*
 * Give `node` a new disk while it cannot reach `unmet`.  Return true if it has
 * its vote again.
 */
static bool
make_stranger(struct admin *a, unsigned node, unsigned unmet, unsigned leader)
{
	node_switch_off(a, node, false);
	task_sleep(a->task, SETTLE_NS);
	if (!members_are_ready(a)) {
		node_switch_on(a, node);
		return false;
	}
	FOR_EACH_GROUP (g, a)
		if (group_is_durable(a, g) &&
		    (group_nodes(a, g) & NODE_BIT(leader)))
			(void)program_raftctl(a,
			    "-t 5s -g %s transfer %" PRIu64, a->group[g].name,
			    admin_server(a, g, leader)->id);
	nodes_set_cut(a, node, NODE_BIT(unmet), true);
	start_empty(a, node);
	for (int i = 0; i < TRUST_POLLS && !is_trusted(a, node); i++)
		task_sleep(a->task, SETTLE_NS);
	return is_trusted(a, node);
}

static void
lose_disk(struct admin *a, unsigned node, uint32_t strangers)
{
	const uint32_t witnesses = a->wanted & ~strangers & ~NODE_BIT(node);

	FOR_EACH_NODE (n, strangers)
		node_set_cut(a, n, true);
	task_sleep(a->task, SETTLE_NS);
	FOR_EACH_NODE (n, witnesses | NODE_BIT(node))
		node_switch_off(a, n, true);
	FOR_EACH_NODE (n, strangers)
		node_set_cut(a, n, false);
	admin_log(a, "n%u loses its disk", node + 1);
	mark(MARK_ADMIN_UNMET_DISK_LOST);
	start_empty(a, node);
	task_sleep(a->task, 2 * SETTLE_NS);
	FOR_EACH_NODE (n, witnesses)
		node_switch_on(a, n);
	task_sleep(a->task, SETTLE_NS);
	(void)items_read_all(a);
}

void
empty_disks_lose_unmet(struct admin *a)
{
	unsigned intact, node;
	uint32_t others, strangers;
	bool is_prepared = true;

	if (!groups_have_voters(a, 3) || admin_is_over(a))
		return;
	intact = node_choose(&a->task->prng, get_voters(a));
	others = get_voters(a) & ~NODE_BIT(intact);
	node = node_choose(&a->task->prng, others);
	strangers = nodes_choose(
	    &a->task->prng, others & ~NODE_BIT(node), get_quorum(a) - 1);
	FOR_EACH_NODE (n, strangers)
		is_prepared = is_prepared && make_stranger(a, n, node, intact);
	if (is_prepared)
		lose_disk(a, node, strangers);
	node_set_cut(a, node, false);
}

/* ---- late volumes -------------------------------------------------------- */

static void
check_trusted(struct admin *a, unsigned node)
{
	FOR_EACH_GROUP (g, a) {
		const struct server *s = admin_server(a, g, node);

		if (server_is_up(s) && s->host->identity.forgetful)
			admin_fail(a,
			    "s%u of group %" PRIu32
			    " is quarantined with its own volume",
			    node + 1, g);
	}
}

void
empty_disks_mount_late(struct admin *a)
{
	uint32_t late;

	if (nodes_count(get_voters(a)) < 3 || admin_is_over(a))
		return;
	late = nodes_choose(&a->task->prng, get_voters(a), get_quorum(a));
	FOR_EACH_NODE (n, late) {
		/* Alone in its list, it would found another cluster. */
		a->node[n].joins |= a->node[n].first_count == 1;
		node_switch_off(a, n, false);
		node_export(a, n, "data");
	}
	/* One after the other, or they could bootstrap a new cluster. */
	FOR_EACH_NODE (n, late) {
		node_import(a, n, "unmounted"); /* which does not exist */
		task_sleep(a->task, SETTLE_NS);
		node_switch_on(a, n);
	}
	task_sleep(a->task, SETTLE_NS);
	FOR_EACH_NODE (n, late)
		node_switch_off(a, n, false);
	FOR_EACH_NODE (n, late) {
		node_import(a, n, "data");
		node_switch_on(a, n);
	}
	mark(MARK_ADMIN_MOUNTED_LATE);
	task_sleep(a->task, SETTLE_NS);
	FOR_EACH_NODE (n, late)
		check_trusted(a, n);
}
