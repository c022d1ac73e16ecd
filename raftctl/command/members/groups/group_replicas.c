/*
 * group_replicas.c - group grow, move, drain and balance: plan the moves that
 * these commands ask for.  Each plan returns a negative number if the command
 * should continue, else the exit status.
 *
 * The cluster adds replicas by itself.  A script that was written before it did
 * so can ask for such a replica, or move one to its server.  That succeeds.
 */
#include <stdio.h>
#include <string.h>

#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/command/members/groups/run_moves.h"
#include "raftctl/lib/base/text/units.h"

#define ULL(n) ((unsigned long long)(n))
/* A command for all groups waits so long for those without a leader. */
#define SILENT_MS 5000

struct request {
	const char *group;
	uint64_t from, to; /* servers; 0: not given */
	/* servers that are about to be removed, including `from` */
	const uint64_t *leaving;
	unsigned leaving_count;
};

static int
fail_silent(struct cli *cli, const struct placed_group *g)
{
	struct cli in = *cli;

	in.subject = g->record.name;
	return cli_error(&in, &g->error);
}

static int
fail_no_server(struct cli *cli, uint64_t id)
{
	return cli_fail(cli, WIRE_CONDITION,
	    "the cluster has no server with ID %llu", ULL(id));
}

static int
find_group(struct moves *m, const char *name, struct placed_group **g)
{
	*g = placement_find(&m->placement, name);
	if (*g == NULL)
		return cli_fail(
		    m->cli, WIRE_ABSENT, "no such group: '%s'", name);
	return placement_await_group(m->cli, &m->placement, *g, UINT32_MAX)
		   ? -1
		   : fail_silent(m->cli, *g);
}

/* Return a move of the record, or NULL.  A target of 0 matches each one. */
static struct replica_move *
find_pending(struct replica_set *s, uint64_t from, uint64_t to)
{
	for (struct replica_move *v = s->move; v != s->move + s->moves; v++)
		if (v->from == from && (to == 0 || v->to == to) &&
		    !v->is_cancelled && (v->to != 0 || from != 0))
			return v;
	return NULL;
}

/* Return a voter that the cluster has added by itself, or NULL. */
static struct replica_place *
find_unasked(struct replica_set *s, uint64_t server)
{
	for (struct replica_place *r = s->replica; r != s->replica + s->count;
	     r++)
		if (r->is_unasked && r->is_voter &&
		    (server == 0 || r->server == server))
			return r;
	return NULL;
}

/* ---- grow and move ------------------------------------------------------- */

/* Note that a command has named a server, so that the replicas stay. */
static void
pin_group(struct moves *m, struct placed_group *g)
{
	struct replica_set *s = &placement_planned(&m->placement, g)->set;

	if (s->is_unnamed && moves_are_wishes(m, g))
		g->is_changed = g->is_named = true;
	s->is_unnamed = false;
}

/*
 * Let the command stand for a replica that the cluster is adding, or has added,
 * on this server or on any.  Return its server, or 0.
 */
static uint64_t
claim_replica(struct placed_group *g, struct replica_set *s, uint64_t server,
    bool may_be_done)
{
	struct replica_place *r = may_be_done ? find_unasked(s, server) : NULL;
	struct replica_move *v = s->moves > 0 ? &s->move[0] : NULL;

	if (v != NULL && v->is_unasked && !v->is_cancelled && v->to != 0 &&
	    (server == 0 ? !v->spreads : v->to == server)) {
		v->is_unasked = v->spreads = false;
		server = v->to;
	} else if (r != NULL) {
		server = r->server;
	} else {
		return 0;
	}
	if ((r = find_unasked(s, server)) != NULL)
		r->is_unasked = false;
	g->is_changed = g->is_claimed = true;
	return server;
}

/* Choose the server of a new replica.  Store 0 in *to if there is none. */
static int
choose_server(struct moves *m, struct placed_group *g, uint64_t *to)
{
	struct placement *p = &m->placement;
	struct plan_group *planned = placement_planned(p, g);
	int status = -1, at, roomy;

	if ((*to = claim_replica(g, &planned->set, 0, false)) != 0)
		return -1;
	if (find_unasked(&planned->set, 0) != NULL) {
		status = placement_wait_in_sync(m->cli, p, PLAN_NOWHERE);
		at = plan_choose(&p->plan, planned->later, PLAN_NOWHERE);
	} else {
		status =
		    placement_wait_for_server(m->cli, p, planned->later, &at);
	}
	/* Keep a server without room only for the error message. */
	if (status < 0 && (roomy = plan_choose_for(&p->plan, planned,
			       planned->later, PLAN_NOWHERE)) != PLAN_NOWHERE)
		at = roomy;
	*to = at != PLAN_NOWHERE ? p->plan.server[at].id
				 : claim_replica(g, &planned->set, 0, true);
	return status;
}

static int
plan_grow(struct moves *m, const void *ctx)
{
	const struct request *r = ctx;
	struct placement *p = &m->placement;
	const int at = placement_find_server(p, r->to);
	struct plan_group *planned;
	struct placed_group *g;
	uint64_t to = r->to;
	int status = find_group(m, r->group, &g);

	if (status >= 0)
		return status;
	planned = placement_planned(p, g);
	if (to == 0 && (status = choose_server(m, g, &to)) >= 0)
		return status;
	if (to == 0)
		return cli_fail(m->cli, WIRE_CONDITION,
		    "no in-sync server is available for another replica of "
		    "group '%s'",
		    r->group);
	if (r->to != 0 && claim_replica(g, &planned->set, to, true) == 0 &&
	    find_pending(&planned->set, 0, to) == NULL &&
	    (at == PLAN_NOWHERE || (planned->later & plan_bit(at)) != 0))
		return cli_fail(m->cli, WIRE_CONDITION,
		    "server %llu does not exist, or already has a replica of "
		    "group '%s'",
		    ULL(to), r->group);
	if (r->to != 0)
		pin_group(m, g);
	(void)moves_add(m, g, 0, to);
	return -1;
}

int
group_grow(struct cli *cli, const struct group_args *a)
{
	struct request r = {.group = a->operand[0]};

	if (a->operands < 1 || a->operands > 2 ||
	    (a->operands == 2 && units_u64(a->operand[1], &r.to) < 0))
		return cli_usage(cli,
		    "'group grow' takes a GROUP and at most one server ID");
	return moves_run(cli, a->dry_run, plan_grow, &r);
}

/* Check that a new move is possible. */
static int
check_move(struct moves *m, struct placed_group *g, const struct request *r)
{
	struct placement *p = &m->placement;
	struct plan_group *planned = placement_planned(p, g);
	const int from = placement_find_server(p, r->from);
	const int to = placement_find_server(p, r->to);
	const bool has_from = (planned->later & plan_bit(from)) != 0;

	if (from == PLAN_NOWHERE || to == PLAN_NOWHERE)
		return fail_no_server(
		    m->cli, from == PLAN_NOWHERE ? r->from : r->to);
	if (has_from && (planned->later & plan_bit(to)) == 0)
		return -1;
	if (has_from && from != to &&
	    claim_replica(g, &planned->set, r->to, true) != 0) {
		planned->set.wanted =
		    (unsigned)__builtin_popcount(planned->later) - 1;
		cli_warn(m->cli,
		    "server %llu already has a replica of group '%s', so the "
		    "group will have one replica less",
		    ULL(r->to), r->group);
		return -1;
	}
	return cli_fail(m->cli, WIRE_CONDITION,
	    "group '%s' %s replica on server %llu", r->group,
	    has_from ? "already has a" : "has no",
	    ULL(has_from ? r->to : r->from));
}

static int
plan_move(struct moves *m, const void *ctx)
{
	const struct request *r = ctx;
	struct placed_group *g;
	int status = find_group(m, r->group, &g);

	if (status < 0 &&
	    (r->from == 0 || r->to == 0 ||
		find_pending(&placement_planned(&m->placement, g)->set, r->from,
		    r->to) == NULL))
		status = check_move(m, g, r);
	if (status >= 0)
		return status;
	/* The command adopts a move that the cluster has begun by itself. */
	if (find_pending(&placement_planned(&m->placement, g)->set, r->from,
		r->to) != NULL)
		(void)claim_replica(
		    g, &placement_planned(&m->placement, g)->set, r->to, false);
	pin_group(m, g);
	(void)moves_add(m, g, r->from, r->to);
	return -1;
}

int
group_move(struct cli *cli, const struct group_args *a)
{
	struct request r = {.group = a->operand[0]};

	if (a->operands != 3 || units_u64(a->operand[1], &r.from) < 0 ||
	    units_u64(a->operand[2], &r.to) < 0)
		return cli_usage(cli,
		    "'group move' takes a GROUP and the IDs of two servers");
	return moves_run(cli, a->dry_run, plan_move, &r);
}

/* ---- drain --------------------------------------------------------------- */

/* Report why no server can take a replica, and what the user can do. */
static int
fail_no_target(struct cli *cli, const struct placement *p,
    const struct placed_group *g, int from)
{
	const struct member *m = &p->servers.member[from];
	const uint32_t has = placement_planned(p, g)->later;
	char command[MEMBER_COMMAND_MAX];

	if (m->voter && m->other_id != 0)
		return cli_fail(cli, WIRE_CONDITION,
		    "no other member can take the replica of group '%s': move "
		    "it to the new server with '%s'",
		    g->record.name, member_replace_command(m, command));
	for (int i = 0; i < (int)p->servers.count; i++)
		if ((has & plan_bit(i)) == 0 && !p->servers.member[i].leaving &&
		    !p->servers.member[i].in_sync)
			return cli_fail(cli, WIRE_CONDITION,
			    "no server can take the replica of group '%s': "
			    "server %llu could take it, but is not in sync",
			    g->record.name, ULL(p->servers.member[i].id));
	return cli_fail(cli, WIRE_CONDITION,
	    "all other servers already have a replica of group '%s': add a new "
	    "server first, with 'raftctl add'%s%s%s",
	    g->record.name, m->voter ? ", or run '" : "",
	    m->voter ? member_replace_command(m, command) : "",
	    m->voter ? "'" : "");
}

/*
 * Find a replica that can stand for the one on `from`: the learner of a drain
 * that no server has continued, or a voter if the cluster has grown the group.
 */
static int
find_stand_in(struct moves *m, const struct placed_group *g, int from)
{
	const struct placement *p = &m->placement;
	struct plan_group *planned = placement_planned(p, g);
	const bool has_grown =
	    find_unasked(&planned->set, 0) != NULL ||
	    (planned->set.moves > 0 && planned->set.move[0].is_unasked);

	for (int i = 0; i < (int)p->servers.count; i++) {
		const struct member *member = placement_find_member(g, i);

		if (i == from || (planned->later & plan_bit(i)) == 0 ||
		    !p->servers.member[i].in_sync ||
		    p->plan.server[i].is_leaving)
			continue;
		if (!moves_are_wishes(m, g) && member != NULL && !member->voter)
			return i;
		if (!has_grown)
			continue;
		cli_warn(m->cli,
		    "group '%s' has one replica less until a server is added",
		    g->record.name);
		return i;
	}
	return PLAN_NOWHERE;
}

static void
drain_group(struct moves *m, struct placed_group *g, int from)
{
	struct placement *p = &m->placement;
	struct plan_group *planned = placement_planned(p, g);
	const uint64_t id = p->plan.server[from].id;
	const struct replica_move *pending = find_pending(&planned->set, id, 0);
	int to;

	/* Without a record, a silent group can have a replica anywhere. */
	if (((planned->now | planned->later) & plan_bit(from)) == 0 &&
	    (g->members.count > 0 || placement_is_recorded(p, g)))
		return;
	if (!placement_await_group(m->cli, p, g, SILENT_MS)) {
		(void)moves_note_failure(m, fail_silent(m->cli, g));
		return;
	}
	if ((planned->later & plan_bit(from)) == 0) {
		if (pending != NULL)
			(void)moves_add(m, g, id, pending->to);
		return;
	}
	to = plan_choose_for(&p->plan, planned, planned->later, from);
	/* Keep a server without room only for the error message. */
	if (to == PLAN_NOWHERE)
		to = plan_choose(&p->plan, planned->later, from);
	if (to == PLAN_NOWHERE)
		to = find_stand_in(m, g, from);
	if (to != PLAN_NOWHERE)
		(void)moves_add(m, g, id, p->plan.server[to].id);
	else
		(void)moves_note_failure(m, fail_no_target(m->cli, p, g, from));
}

/*
 * Store the servers that are drained, and this one unless it is PLAN_NOWHERE.
 * An empty server is the first choice for a replica, so each drain would
 * otherwise fill the server of the previous one again.
 */
static int
write_drained(struct moves *m, int server)
{
	const struct plan *p = &m->placement.plan;
	char list[sizeof("drained 0 ,") + MEMBERS_MAX * 24] = "drained 0 ,";
	size_t len = strlen(list);

	for (int i = 0; i < (int)p->servers && server != PLAN_NOWHERE; i++)
		if (p->server[i].is_drained || i == server)
			len += (size_t)snprintf(list + len, sizeof(list) - len,
			    "%llu,", ULL(p->server[i].id));
	return m->dry_run ? -1
			  : placement_put(m->cli, REGISTRY_DRAINED, list, len);
}

/* If a replica cannot be moved, report this and continue with the others. */
static int
plan_drain(struct moves *m, const void *ctx)
{
	const struct request *r = ctx;
	struct placement *p = &m->placement;
	const int from = placement_find_server(p, r->from);
	int status = from == PLAN_NOWHERE ? fail_no_server(m->cli, r->from)
					  : write_drained(m, from);

	m->takes_any = true;
	m->is_unasked = r->leaving_count > 0;
	if (status < 0)
		status = placement_wait_in_sync(m->cli, p, from);
	for (unsigned i = 0; i < r->leaving_count; i++) {
		const int at = placement_find_server(p, r->leaving[i]);

		if (at != PLAN_NOWHERE)
			p->plan.server[at].is_leaving = true;
	}
	for (unsigned i = 0; i < p->count && status < 0; i++)
		drain_group(m, &p->group[i], from);
	return status;
}

int
group_drain(struct cli *cli, const struct group_args *a)
{
	struct request r = {.group = NULL};

	if (a->operands != 1 || units_u64(a->operand[0], &r.from) < 0)
		return cli_usage(
		    cli, "'group drain' takes the ID of one server");
	return moves_run(cli, a->dry_run, plan_drain, &r);
}

int
replicas_release(struct cli *cli, struct change_args *a,
    const uint64_t *leaving, unsigned count)
{
	bool has_unasked[MEMBERS_MAX] = {false};
	int status = -1;

	for (unsigned i = 0; i < count && status < 0 && !a->keep; i++)
		status =
		    placement_check_removal(cli, leaving[i], &has_unasked[i]);
	for (unsigned i = 0; i < count && status <= 0; i++) {
		const struct request r = {.from = leaving[i],
		    .leaving = leaving,
		    .leaving_count = count};

		if (has_unasked[i] && a->dry_run)
			a->keep = true;
		else if (has_unasked[i])
			status = moves_run(cli, false, plan_drain, &r);
	}
	return status > 0 ? status : -1;
}

/* ---- balance ------------------------------------------------------------- */

/* Wait for a group, and for the moves that it has already. */
static void
prepare_group(struct moves *m, struct placed_group *g)
{
	struct plan_group *planned = placement_planned(&m->placement, g);
	const struct replica_set *s = &planned->set;

	if (!placement_await_group(m->cli, &m->placement, g, SILENT_MS)) {
		(void)moves_note_failure(m, fail_silent(m->cli, g));
		planned->stays = true;
		return;
	}
	for (unsigned i = 0; i < s->moves && moves_are_wishes(m, g); i++)
		if (!s->move[i].is_cancelled && s->move[i].to != 0 &&
		    !moves_need(m, g, s->move[i].from, s->move[i].to))
			(void)moves_add(m, g, s->move[i].from, s->move[i].to);
}

/* Warn if only the lack of disk space prevents a better placement. */
static void
warn_of_room(struct moves *m)
{
	struct plan unlimited = m->placement.plan;
	const struct plan_group *g;
	struct wire_error e;
	int from, to;

	for (unsigned i = 0; i < unlimited.servers; i++)
		unlimited.server[i].knows_room = false;
	g = plan_improve(&unlimited, &from, &to);
	if (g == NULL)
		return;
	plan_fail_no_room(&e, &g->set, unlimited.server[to].id);
	cli_warn(m->cli, "group '%s' stays on server %llu: %s", g->name,
	    ULL(unlimited.server[from].id), e.message);
}

static void
balance_replicas(struct moves *m)
{
	struct placement *p = &m->placement;
	struct plan_group *g;
	int from, to;

	while ((g = plan_improve(&p->plan, &from, &to)) != NULL)
		g->stays = !moves_add(m, &p->group[g - p->plan.group],
		    p->plan.server[from].id, p->plan.server[to].id);
}

/* Return true if the replica on a server can lead after the moves. */
static bool
can_lead(const struct placement *p, const struct placed_group *g, int server)
{
	const struct plan_group *planned = placement_planned(p, g);
	const struct member *m = placement_find_member(g, server);

	if ((planned->later & plan_bit(server)) == 0)
		return false;
	return m == NULL || m->can_lead;
}

static void
balance_leaders(struct moves *m)
{
	struct placement *p = &m->placement;
	unsigned leaders[MEMBERS_MAX] = {0};

	for (struct placed_group *g = p->group;
	     g != NULL && g != p->group + p->count; g++)
		if (g->leader != PLAN_NOWHERE && can_lead(p, g, g->leader))
			leaders[g->leader]++;
	for (struct placed_group *g = p->group;
	     g != NULL && g != p->group + p->count; g++) {
		const int from = g->leader;
		const bool stays = from != PLAN_NOWHERE && can_lead(p, g, from);
		int to = PLAN_NOWHERE;

		for (int i = 0; i < (int)p->servers.count; i++)
			if (can_lead(p, g, i) &&
			    (to == PLAN_NOWHERE || leaders[i] < leaders[to]))
				to = i;
		if (from == PLAN_NOWHERE || to == PLAN_NOWHERE ||
		    (stays && leaders[from] - leaders[to] < 2) ||
		    !moves_add_transfer(m, g, to))
			continue;
		leaders[from] -= stays;
		leaders[to]++;
	}
}

/* If a step fails, report this and continue with the others. */
static int
plan_spread(struct moves *m, const void *ctx)
{
	struct placement *p = &m->placement;
	int status = placement_wait_in_sync(m->cli, p, PLAN_NOWHERE);

	(void)ctx;
	if (status < 0 && p->plan.drained_count > 0)
		status = write_drained(m, PLAN_NOWHERE);
	if (status >= 0)
		return status;
	for (unsigned i = 0; i < p->count; i++)
		prepare_group(m, &p->group[i]);
	balance_replicas(m);
	warn_of_room(m);
	balance_leaders(m);
	return -1;
}

int
group_balance(struct cli *cli, const struct group_args *a)
{
	if (a->operands > 0)
		return cli_usage(cli, "'group balance' takes no operands");
	return moves_run(cli, a->dry_run, plan_spread, NULL);
}
