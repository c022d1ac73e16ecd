/*
 * members.c - changes of servers.
 *
 * The commands are those of raftkit-operations(7) and raftkit-recovery(7).  Any
 * of them can fail because of a fault, or be interrupted.  The administrator
 * then looks at the members again, and continues from there.
 */
#include "tests/sim/admin/members.h"

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/removal.h"
#include "tests/sim/admin/sockets.h"

#define COMMANDS_MAX 32
#define NOTHING_TO_DO (-1)
#define WAITING 1 /* like the status of a command that has failed */

/* Return the node of a server that shall be a member, or -1. */
static int
find_wanted(const struct admin *a, const struct group_member *server)
{
	return server->node >= 0 && (a->wanted & NODE_BIT(server->node))
		   ? server->node
		   : -1;
}

/* ---- new machines -------------------------------------------------------- */

static bool
is_address_used(const struct admin *a, unsigned address)
{
	FOR_EACH_NODE (n, a->used)
		if (a->node[n].address == address)
			return true;
	return false;
}

static unsigned
choose_address(struct admin *a)
{
	const unsigned address = a->free_address;
	struct group_members servers;

	if (address == 0 || admin_one_in(a, 3) || is_address_used(a, address) ||
	    !group_read(a, KEY_GROUP, &servers) ||
	    group_find_address(&servers, address) != NULL)
		return ++a->last_address;
	mark(MARK_ADMIN_ADDRESS_REUSED);
	return address;
}

unsigned
members_add_machine(struct admin *a, unsigned address)
{
	const unsigned node = node_set_up(a, a->cluster, ++a->last_id,
	    address != 0 ? address : choose_address(a));

	/* The other empty servers need the new address in their `join` line. */
	FOR_EACH_NODE (n, a->used) {
		struct server *s = admin_server(a, KEY_GROUP, n);

		if (server_is_up(s) && host_waits_for(s->host) != NULL)
			server_crash(s, false, false);
	}
	a->used |= NODE_BIT(node);
	a->wanted |= NODE_BIT(node);
	a->is_changing = true;
	node_switch_on(a, node);
	return node;
}

/* Return a voter that shall leave, or NULL. */
static const struct group_member *
find_surplus_voter(const struct admin *a, const struct group_members *servers)
{
	FOR_EACH_MEMBER (m, servers)
		if (m->is_voter && find_wanted(a, m) < 0)
			return m;
	return NULL;
}

static void
set_up_machines(struct admin *a, const struct group_members *servers)
{
	while (nodes_count(a->wanted & ~a->learners) < a->size) {
		const struct group_member *old = find_surplus_voter(a, servers);
		bool inherits;
		unsigned node;

		if (old == NULL || a->replacement.old_id != 0 ||
		    admin_one_in(a, 4)) {
			(void)members_add_machine(a, 0);
			continue;
		}
		inherits =
		    !is_address_used(a, old->address) && admin_one_in(a, 2);
		if (inherits)
			mark(MARK_ADMIN_REPLACED_AT_ADDRESS);
		node = members_add_machine(a, inherits ? old->address : 0);
		a->replacement = (struct replacement){.old_id = old->id,
		    .new_id = a->node[node].id,
		    .node = node};
	}
}

static int
add_server(struct admin *a, unsigned node)
{
	const struct node *n = &a->node[node];
	char zone[32] = "";

	if (a->world.conf.zones != 0)
		snprintf(zone, sizeof(zone), "--zone z%" PRIu64,
		    n->id % a->world.conf.zones);
	return program_change(a,
	    "-t 10s add --wait %s %s %" PRIu64 "=" PEER_ADDRESS,
	    a->learners & NODE_BIT(node) ? "--learner" : "", zone, n->id,
	    n->address);
}

/* Return NOTHING_TO_DO if the node is a member, with a vote if it needs one. */
static int
complete_server(
    struct admin *a, const struct group_members *servers, unsigned node)
{
	const struct group_member *m =
	    group_find_member(servers, a->node[node].id);

	if (m == NULL)
		return add_server(a, node);
	if (m->is_voter || (a->learners & NODE_BIT(node)))
		return NOTHING_TO_DO;
	return program_change(a, "-t 10s promote --wait %" PRIu64, m->id);
}

/* ---- replace ------------------------------------------------------------- */

static bool
is_replacement_pending(const struct admin *a)
{
	const struct replica_set *first = group_record(a, KEY_GROUP);

	return first != NULL &&
	       replica_set_find_leaving(first, a->replacement.old_id) != NULL;
}

static int
cancel_replacement(struct admin *a)
{
	a->replacement.is_stated = false;
	mark(MARK_ADMIN_CANCELLED);
	return program_change(a, "-t 10s group cancel %d", KEY_GROUP);
}

static int
run_replace(struct admin *a)
{
	struct replacement *r = &a->replacement;
	int status;

	harm_next_move(a);
	status = program_change(a,
	    "-t 10s replace %" PRIu64 " %" PRIu64 "=" PEER_ADDRESS, r->old_id,
	    r->new_id, a->node[r->node].address);
	r->is_stated = is_replacement_pending(a) && program_was_interrupted();
	if (status == 0)
		mark(MARK_ADMIN_SERVER_REPLACED);
	/* After this refusal, he drains the old server instead. */
	if (status == 0 ||
	    strstr(program_errors(), "which would lose a voter") != NULL)
		r->old_id = 0;
	return status;
}

static int
continue_replacement(struct admin *a, const struct group_members *servers)
{
	struct replacement *r = &a->replacement;
	const struct group_member *heir = group_find_member(servers, r->new_id);
	const bool has_left = group_find_member(servers, r->old_id) == NULL;
	const bool votes = heir != NULL && heir->is_voter;
	const bool is_lost = group_find_node(a, KEY_GROUP, r->new_id) < 0;

	if (r->old_id == 0)
		return NOTHING_TO_DO;
	if (is_replacement_pending(a)) {
		if (is_lost || (!a->is_calm && admin_one_in(a, 8)))
			return cancel_replacement(a);
		return r->is_stated ? WAITING : run_replace(a);
	}
	if (r->is_stated && !is_lost && !(has_left && votes))
		admin_fail(a,
		    "a wish is lost: server %" PRIu64
		    " has not replaced server %" PRIu64,
		    r->new_id, r->old_id);
	if (is_lost || votes) {
		r->old_id = 0;
		return 0;
	}
	return has_left ? complete_server(a, servers, r->node) : run_replace(a);
}

/* ---- servers that leave -------------------------------------------------- */

static int
remove_member(struct admin *a, uint32_t group, uint64_t id)
{
	return program_change(
	    a, "-t 10s -g %s remove %" PRIu64, a->group[group].name, id);
}

static bool
has_free_server(const struct admin *a, const struct group_members *all)
{
	FOR_EACH_NODE (n, a->wanted)
		if (group_find_address(all, a->node[n].address) == NULL)
			return true;
	return false;
}

static bool
is_move_target(const struct replica_set *set, uint64_t server)
{
	for (unsigned i = 0; i < set->moves; i++)
		if (set->move[i].to == server && !set->move[i].is_cancelled)
			return true;
	return false;
}

static int
remove_server(struct admin *a, const struct group_member *server)
{
	struct group_members all;
	bool has_replica = false;

	FOR_EACH_GROUP (g, a) {
		const struct replica_set *set = group_record(a, g);
		const struct replica_place *r;
		const struct group_member *m;

		if (set == NULL || !group_read(a, g, &all))
			return WAITING;
		m = g != KEY_GROUP ? group_find_address(&all, server->address)
				   : NULL;
		if (m != NULL &&
		    replica_set_find_leaving(set, server->id) != NULL)
			return WAITING;
		/* `remove` itself moves a replica that nobody has asked for. */
		r = replica_set_find_server(set, server->id);
		if (r != NULL && r->is_unasked && set->moves == 0)
			continue;
		has_replica |=
		    m != NULL ||
		    (g != KEY_GROUP && is_move_target(set, server->id));
		if (m == NULL || has_free_server(a, &all))
			continue;
		a->group[g].wanted = 1;
		/* Make room if interrupted commands have left only learners. */
		if (m->is_voter && all.voters == 1 && all.count > 1 &&
		    set->moves == 0)
			m = &all.member[m == &all.member[0]];
		return remove_member(a, g, m->id);
	}
	if (has_replica) {
		harm_next_move(a);
		return program_change(
		    a, "-t 10s group drain %" PRIu64, server->id);
	}
	mark(MARK_ADMIN_SERVER_REMOVED);
	return program_change(a, "-t 10s remove %" PRIu64, server->id);
}

/* Return true if a move is refused in a group with a replica on this server. */
static bool
lacks_vote_of(const struct replica_set *set, uint64_t server)
{
	return set->error.reason == WIRE_REASON_UNSAFE &&
	       replica_set_find_server(set, server) != NULL;
}

/* Does a move wait for this server, which no replacement takes care of? */
static bool
is_awaited(struct admin *a, uint64_t server)
{
	if (is_replacement_pending(a))
		return server != a->replacement.old_id &&
		       server != a->replacement.new_id;
	FOR_EACH_GROUP (g, a) {
		const struct replica_set *set = group_record(a, g);

		if (g != KEY_GROUP && set != NULL &&
		    server != a->replacement.old_id &&
		    (is_move_target(set, server) || lacks_vote_of(set, server)))
			return true;
	}
	return false;
}

/* ---- all changes --------------------------------------------------------- */

/* Run the next command, and return its exit status or NOTHING_TO_DO. */
static int
run_next_command(struct admin *a)
{
	struct group_members servers;
	int status;

	if (group_leader(a, KEY_GROUP) == NULL || !removal_renew_doomed(a) ||
	    !group_read(a, KEY_GROUP, &servers))
		return WAITING;
	set_up_machines(a, &servers);
	/* A move to a dead server would hold up all others. */
	FOR_EACH_MEMBER (m, &servers)
		if (m->node < 0 && is_awaited(a, m->id))
			(void)remove_server(a, m);
	/* A replacement can have ended during these commands. */
	if (!group_read(a, KEY_GROUP, &servers))
		return WAITING;
	status = continue_replacement(a, &servers);
	FOR_EACH_NODE (n, a->wanted)
		if (status == NOTHING_TO_DO)
			status = complete_server(a, &servers, n);
	FOR_EACH_MEMBER (m, &servers)
		if (status == NOTHING_TO_DO && find_wanted(a, m) < 0)
			status = remove_server(a, m);
	return status;
}

bool
members_converge(struct admin *a)
{
	uint64_t loss_ns;
	int status = 0;

	for (int i = 0; i < COMMANDS_MAX && status == 0; i++) {
		if (i > 0)
			task_sleep(a->task, SIM_S);
		status = run_next_command(a);
	}
	if (status != NOTHING_TO_DO)
		return false;
	/* The cluster loses nothing with the servers that it has removed. */
	loss_ns = a->loss_ns;
	FOR_EACH_NODE (n, a->used & ~a->wanted)
		node_give_up(a, n, &a->task->prng);
	a->loss_ns = loss_ns;
	return true;
}

/* `wait ready` asks only one server, which may not have been added yet. */
static bool
is_ready(struct admin *a, uint32_t group)
{
	const struct server *leader;

	if (program_raftctl(
		a, "-t 1s -g %s wait ready", a->group[group].name) == 0)
		return true;
	leader = group_leader(a, group);
	return group == KEY_GROUP && leader != NULL &&
	       program_run(a,
		   "raftctl -o json -s " SOCKET_PATH " -t 1s wait ready",
		   a->node[leader->number].address) == 0;
}

bool
members_are_ready(struct admin *a)
{
	FOR_EACH_GROUP (g, a)
		if (!a->group[g].is_doomed &&
		    (g != SOLO_GROUP || nodes_count(group_nodes(a, g)) > 1) &&
		    !is_ready(a, g))
			return false;
	return true;
}
