/*
 * strangers.c - old copies of directories, and a second cluster.
 */
#include "tests/sim/admin/strangers.h"

#include <stdio.h>

#include "tests/sim/admin/administrator.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/machines/processes.h"
#include "tests/sim/admin/members.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/recovery.h"
#include "tests/sim/admin/removal.h"
#include "tests/sim/admin/sockets.h"
#include "tests/sim/admin/wishes.h"

#define SETTLE_NS (10 * SIM_S) /* for links, an election and a few writes */
#define NEIGHBOURS 3

/* ---- old copies ---------------------------------------------------------- */

static void
outdate_copy(struct admin *a, unsigned node)
{
	const uint32_t group =
	    (uint32_t)prng_range(&a->task->prng, STREAM_GROUP, SOLO_GROUP);

	task_sleep(a->task, SETTLE_NS);
	if ((group_nodes(a, SOLO_GROUP) & NODE_BIT(node)) &&
	    !admin_one_in(a, 4))
		wishes_move(a, SOLO_GROUP, node);
	if ((group_nodes(a, group) & NODE_BIT(node)) && admin_one_in(a, 2))
		wishes_move(a, group, node);
	if (admin_one_in(a, 2))
		wishes_make(a);
	administrator_verify(a);
	if (admin_one_in(a, 3))
		removal_renew_any(a);
	else if (admin_one_in(a, 2))
		administrator_replace_server(a);
	administrator_verify(a);
}

/*
 * Restart a node, so that all members can recognize its earlier copies.
 * EXCUSE: "it must have been connected during a start of the server"
 */
static void
show_later_start(struct admin *a, unsigned node)
{
	processes_stop(a, node);
	task_sleep(a->task, 2 * SETTLE_NS);
	administrator_verify(a);
}

static void
start_old_copy(struct admin *a, unsigned node)
{
	const uint32_t solo = group_nodes(a, SOLO_GROUP);

	node_switch_off(a, node, admin_one_in(a, 2));
	node_note_loss(a, node);
	a->group[SOLO_GROUP].is_unchecked |= solo == NODE_BIT(node);
	if (admin_one_in(a, 2))
		task_sleep(a->task, SETTLE_NS);
	admin_log(a, "n%u gets an old copy", node + 1);
	mark(MARK_ADMIN_OLD_COPY_RESTORED);
	node_import(a, node, "copy");
	if (group_nodes(a, SOLO_GROUP) & ~solo)
		mark(MARK_ADMIN_OLD_REPLICA_RETURNED);
	node_switch_on(a, node);
	items_probe(a, node);
}

void
strangers_restore_old_copy(struct admin *a)
{
	const unsigned epoch = a->group[KEY_GROUP].epoch;
	uint32_t nodes;
	unsigned node;
	uint64_t id;

	administrator_verify(a);
	if (!groups_have_voters(a, 3))
		return;
	nodes = admin_one_in(a, 2) ? group_nodes(a, SOLO_GROUP) : a->wanted;
	if (nodes == 0)
		return;
	node = node_choose(&a->task->prng, nodes);
	id = a->node[node].id;
	node_export(a, node, "copy");
	outdate_copy(a, node);
	if (group_find_node(a, KEY_GROUP, id) < 0)
		return;
	show_later_start(a, node);
	if (epoch == a->group[KEY_GROUP].epoch && groups_have_voters(a, 3) &&
	    !admin_is_over(a))
		start_old_copy(a, node);
}

/*
 * Leave a bare majority of the servers, one of them as a copy that was taken
 * while it ran.  Only the leader remembers what that server has acknowledged.
 */
void
strangers_survive_as_copy(struct admin *a)
{
	struct prng *p = &a->task->prng;
	const struct server *leader;
	uint32_t witness, lost;
	unsigned node;

	administrator_verify(a);
	leader = group_leader(a, KEY_GROUP);
	witness = leader != NULL ? NODE_BIT(leader->number) : 0;
	if (admin_is_over(a) || a->learners != 0 || !groups_have_voters(a, 3) ||
	    (witness & a->group[KEY_GROUP].intact &
		a->group[STREAM_GROUP].intact) == 0)
		return;
	node = node_choose(p, a->wanted & ~witness);
	lost = nodes_choose(p, a->wanted & ~witness & ~NODE_BIT(node),
	    (nodes_count(a->wanted) - 1) / 2);
	node_export(a, node, "copy");
	items_probe(a, node);
	/* Let the intact server get all acknowledged writes. */
	a->is_quiet = true;
	task_sleep(a->task, SETTLE_NS);
	a->group[DATA_GROUP].is_doomed |=
	    (a->group[DATA_GROUP].intact & witness) == 0;
	a->group[SOLO_GROUP].is_unchecked |=
	    (group_nodes(a, SOLO_GROUP) & NODE_BIT(node)) != 0;
	node_switch_off(a, node, true);
	node_note_loss(a, node);
	task_sleep(a->task, SETTLE_NS);
	FOR_EACH_NODE (n, lost)
		node_retire(a, n);
	admin_log(a, "n%u gets a copy from while it ran", node + 1);
	mark(MARK_ADMIN_PAUSED_COPY_SURVIVED);
	node_import(a, node, "copy");
	recovery_run(a);
}

/* ---- a second cluster ---------------------------------------------------- */

/* Found a cluster whose servers and groups have the same IDs and names. */
static void
found_neighbour(struct admin *a)
{
	const unsigned first = a->last_address + 1;

	for (unsigned i = 0; i < NEIGHBOURS; i++) {
		const unsigned n =
		    node_set_up(a, NEIGHBOUR, i + 1, ++a->last_address);

		a->neighbours |= NODE_BIT(n);
		a->node[n].first_address = first;
		a->node[n].first_count = NEIGHBOURS;
		a->node[n].joins = false;
		node_switch_on(a, n);
	}
	task_sleep(a->task, SETTLE_NS);
	for (uint32_t g = STREAM_GROUP; g <= DATA_GROUP; g++)
		if (program_run(a,
			"raftctl -t 60s -s " SOCKET_PATH " group add %s %s",
			first, g == STREAM_GROUP ? "--streams" : "",
			a->group[g].name) != 0)
			admin_fail(a, "liveness: %s", program_errors());
}

void
strangers_meet_neighbour(struct admin *a)
{
	unsigned dead, address;

	if (!administrator_may_add_server(a))
		return;
	found_neighbour(a);
	dead = node_choose(&a->task->prng, a->neighbours);
	address = a->node[dead].address;
	node_retire(a, dead);
	a->size++;
	(void)members_add_machine(a, address);
	task_sleep(a->task, prng_exp(&a->task->prng, SIM_S));
	administrator_make_healthy(a);
	wishes_make(a);
	administrator_make_healthy(a);
	FOR_EACH_NODE (n, a->neighbours)
		node_retire(a, n);
}
