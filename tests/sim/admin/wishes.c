/*
 * wishes.c - group grow, move, drain, balance and cancel.
 */
#include "tests/sim/admin/wishes.h"

#include <inttypes.h>

#include "raftd/host/group/group.h"
#include "tests/sim/admin/administrator.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/sim_network.h"

#define COMMANDS_MAX 3
#define REBUILD_NS (60 * SIM_S) /* for the copies */
#define ELECTED_NS (8 * SIM_S)
#define STRAY_NS (40 * SIM_S) /* twice the time until a stray replica leaves */

static uint32_t
choose_group(struct admin *a)
{
	return (uint32_t)prng_range(&a->task->prng, STREAM_GROUP, SOLO_GROUP);
}

/* Return the nodes that have a replica of a group, or may be getting one. */
static uint32_t
find_holders(const struct admin *a, uint32_t group)
{
	const struct replica_set *set = group_record(a, group);
	uint32_t nodes = group_nodes(a, group);

	FOR_EACH_NODE (n, set != NULL ? a->used : 0) {
		/* A node that has lost its disk still has its member. */
		if (replica_set_find_server(set, a->node[n].id) != NULL)
			nodes |= NODE_BIT(n);
		for (unsigned i = 0; i < set->moves; i++)
			nodes |=
			    set->move[i].to == a->node[n].id ? NODE_BIT(n) : 0;
	}
	return nodes;
}

/* Return true if the record has a move between these nodes; -1 is any. */
static bool
is_recorded(const struct admin *a, uint32_t group, int from, int to)
{
	const struct replica_set *set = group_record(a, group);

	for (unsigned i = 0; set != NULL && i < set->moves; i++) {
		const struct replica_move *m = &set->move[i];

		if (!m->is_cancelled && !m->is_unasked &&
		    m->from == (from >= 0 ? a->node[from].id : 0) &&
		    (to < 0 || m->to == a->node[to].id))
			return true;
	}
	return false;
}

/* Expect the result of a command that has succeeded, or has left its wish. */
static void
expect(struct admin *a, uint32_t group, int status, int from, int to)
{
	if (status != 0 &&
	    !(program_was_interrupted() && is_recorded(a, group, from, to)))
		return;
	a->wish.groups |= UINT32_C(1) << group;
	a->wish.from = from >= 0 ? a->node[from].address : 0;
	a->wish.to = to >= 0 ? a->node[to].address : 0;
}

/* Begin a command that can take replicas from these nodes. */
static bool
begin_wish(struct admin *a, uint32_t leaving)
{
	if (!harm_can_leave(a, leaving))
		return false;
	if (!a->is_changing)
		a->wish.made_ns = a->world.now;
	a->wish.groups = 0;
	a->leaving |= leaving;
	a->is_changing = true;
	harm_next_move(a);
	return true;
}

bool
wishes_move(struct admin *a, uint32_t group, unsigned from)
{
	const uint32_t room = a->wanted & ~find_holders(a, group);
	unsigned to;
	int status;

	if (room == 0 || !begin_wish(a, NODE_BIT(from)))
		return false;
	to = node_choose(&a->task->prng, room);
	status = program_change(a, "-t 10s group move %s %" PRIu64 " %" PRIu64,
	    a->group[group].name, a->node[from].id, a->node[to].id);
	expect(a, group, status, (int)from, (int)to);
	if (status == 0)
		mark(MARK_ADMIN_REPLICA_MOVED);
	return true;
}

static void
move_replica(struct admin *a)
{
	const uint32_t group = choose_group(a);
	const uint32_t holders = find_holders(a, group);

	if (holders != 0)
		(void)wishes_move(
		    a, group, node_choose(&a->task->prng, holders));
}

static void
grow_group(struct admin *a)
{
	const uint32_t group = choose_group(a);
	const uint32_t room = a->wanted & ~find_holders(a, group);
	unsigned to;
	int status;

	if (room == 0 || !begin_wish(a, 0))
		return;
	if (admin_one_in(a, 2)) {
		(void)program_change(
		    a, "-t 10s group grow %s", a->group[group].name);
		return;
	}
	to = node_choose(&a->task->prng, room);
	status = program_change(a, "-t 10s group grow %s %" PRIu64,
	    a->group[group].name, a->node[to].id);
	expect(a, group, status, -1, (int)to);
	if (status == 0)
		mark(MARK_ADMIN_GROUP_GROWN);
}

static void
drain_server(struct admin *a)
{
	const unsigned node = node_choose(&a->task->prng, a->wanted);
	int status;

	if (!begin_wish(a, NODE_BIT(node)))
		return;
	a->drained |= NODE_BIT(node);
	status =
	    program_change(a, "-t 10s group drain %" PRIu64, a->node[node].id);
	for (uint32_t g = STREAM_GROUP; g < GROUP_ROLES; g++)
		expect(a, g, status, (int)node, -1);
	if (status == 0)
		mark(MARK_ADMIN_DRAINED);
}

static void
balance_groups(struct admin *a)
{
	if (begin_wish(a, a->used) &&
	    program_change(a, "-t 10s group %s", "balance") == 0) {
		mark(MARK_ADMIN_BALANCED);
		a->drained = 0;
	}
}

static void
cancel_wishes(struct admin *a)
{
	const uint32_t group = choose_group(a);
	const bool is_named = admin_one_in(a, 2);

	a->wish.groups = 0;
	/* That also gives up the replicas that the group lacks. */
	if (is_named)
		a->group[group].wanted = 1;
	if (program_change(a, "-t 10s group cancel %s",
		is_named ? a->group[group].name : "") == 0)
		mark(MARK_ADMIN_CANCELLED);
}

void
wishes_make(struct admin *a)
{
	static void (*const commands[])(struct admin *) = {move_replica,
	    move_replica, move_replica, grow_group, drain_server,
	    balance_groups};
	struct prng *p = &a->task->prng;

	for (uint64_t i = prng_range(p, 1, COMMANDS_MAX); i > 0; i--) {
		if (admin_is_over(a) || a->wanted == 0)
			return;
		commands[prng_below(p, sizeof(commands) / sizeof(commands[0]))](
		    a);
		if (program_was_interrupted() && admin_one_in(a, 4))
			cancel_wishes(a);
	}
}

/* ---- a lost addition ----------------------------------------------------- */

/* Cut the links of only one group, so that group 1 still decides. */
static void
cut_group(struct admin *a, uint32_t group, unsigned node, uint32_t others)
{
	FOR_EACH_NODE (n, others & ~NODE_BIT(node)) {
		net_cut(admin_server(a, group, node)->sim, node, n, true);
		net_cut(admin_server(a, group, node)->sim, n, node, true);
	}
}

/* Return true if a replica has an entry that adds it, but not its commit. */
static bool
awaits_commit(const struct server *s)
{
	return server_is_up(s) &&
	       config_find_member(group_config(s->host), s->id) >= 0 &&
	       config_find_member(&s->host->group.config[0].e, s->id) < 0;
}

/*
 * The move continues or is cancelled.  The new replica reaches all members, or
 * only the old leader and perhaps one follower.  Both can be wrong about it.
 */
void
wishes_lose_addition(struct admin *a)
{
	const uint32_t group = admin_one_in(a, 2) ? STREAM_GROUP : DATA_GROUP;
	const struct server *leader;
	unsigned old, to;

	administrator_add_spare(a);
	administrator_verify(a);
	leader = group_leader(a, group);
	if (admin_is_over(a) || leader == NULL || !groups_have_voters(a, 3) ||
	    (a->wanted & ~find_holders(a, group)) == 0 || !begin_wish(a, 0))
		return;
	old = leader->number;
	to = node_choose(&a->task->prng, a->wanted & ~find_holders(a, group));
	cut_group(a, group, old, a->used & ~NODE_BIT(to));
	if (admin_one_in(a, 2))
		cut_group(a, group, to,
		    a->used & ~NODE_BIT(old) &
			~NODE_BIT(node_choose(&a->task->prng, a->wanted)));
	(void)program_raftctl(a, "-t 700ms group grow %s %" PRIu64,
	    a->group[group].name, a->node[to].id);
	if (awaits_commit(admin_server(a, group, to)))
		mark(MARK_ADMIN_ADDITION_LOST);
	if (admin_one_in(a, 2))
		(void)program_raftctl(a, "-t 500ms group %s", "cancel");
	if (admin_one_in(a, 2))
		server_crash(admin_server(a, group, old), false, false);
	task_sleep(a->task, admin_one_in(a, 2) ? ELECTED_NS : STRAY_NS);
	node_set_cut(a, old, false);
	node_set_cut(a, to, false);
	a->is_calm = false;
}

/* ---- rebuild-after ------------------------------------------------------- */

static bool
has_room(const struct admin *a, uint32_t group)
{
	return (a->wanted & ~a->learners & ~a->drained &
		   ~group_nodes(a, group)) != 0;
}

void
wishes_await_rebuild(struct admin *a)
{
	struct group_members all;
	unsigned node, address;

	if (a->world.conf.rebuild_ms == 0)
		return;
	administrator_verify(a);
	if (!groups_have_voters(a, 3))
		return;
	node = node_choose(&a->task->prng, a->wanted);
	address = a->node[node].address;
	node_give_up(a, node, &a->task->prng);
	task_sleep(a->task, a->world.conf.rebuild_ms * SIM_MS + REBUILD_NS);
	for (uint32_t g = STREAM_GROUP; g <= DATA_GROUP; g++) {
		if (!has_room(a, g))
			continue;
		mark(MARK_ADMIN_REBUILT);
		if (!group_read(a, g, &all) ||
		    group_find_address(&all, address) != NULL)
			admin_fail(a, "liveness: group '%s' is not rebuilt",
			    a->group[g].name);
	}
}
