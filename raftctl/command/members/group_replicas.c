/*
 * group_replicas.c - group grow, move, drain and balance: place the replicas of
 * groups on the servers.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/members/change_members.h"
#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/drained.h"
#include "raftctl/command/members/group_commands.h"
#include "raftctl/lib/base/units.h"

/*
 * Return a copy of `cli` that runs the raftctl command `command` in group `g`.
 * The command's error messages will include the group's name.  The buffer
 * `number` must stay valid while the command runs.
 */
static struct cli
prepare_command(const struct cli *cli, const struct placed_group *g,
    const char *command, char number[12])
{
	struct cli in;

	(void)snprintf(number, 12, "%u", g->record.id);
	in = placement_select_group(cli, number);
	in.command = cli_find_command(cli, command);
	in.format = OUTPUT_DEFAULT;
	in.subject = g->record.name;
	return in;
}

static void
print_step(struct cli *cli, const struct placement *p, const char *what,
    const struct placed_group *g, int from, int to)
{
	cli_print_record(cli,
	    json_pack("{s:s, s:s, s:I, s:I}", "step", what, "group",
		g->record.name, "from", placement_server_id(p, from), "to",
		placement_server_id(p, to)),
	    NULL);
}

static unsigned
member_index(const struct placed_group *g, int server)
{
	unsigned i = 0;

	while (i + 1 < g->members.count && g->server[i] != server)
		i++;
	return i;
}

/*
 * Choose the ID of a new member.  In decimal, the ID consists of a unique
 * number followed by the server's ID.  The server's ID alone is not enough:
 * member IDs must never be reused, and the server may have hosted this group
 * before.
 */
static int
assign_member_id(struct cli *cli, int to, uint64_t *member)
{
	uint64_t number = 0, scale = 1000, id;
	struct placement p;
	int r = 1;

	for (int tries = 0; r > 0 && tries < GROUP_TRIES_MAX; tries++) {
		cli->status = placement_load_registry(cli, &p);
		if (cli->status >= 0) {
			placement_release(&p);
			return cli->status;
		}
		r = placement_assign_number(cli, &p, NULL, &number);
		if (r == 0) {
			id = p.servers.member[to].id;
			while (scale <= id && scale < INT64_MAX / 10)
				scale *= 10;
			*member = number * scale + id;
		}
		placement_release(&p);
	}
	if (r > 0)
		return cli_fail(cli, WIRE_BUSY,
		    "other clients keep changing the groups: try again later");
	return r < 0 ? cli->status : -1;
}

static bool
is_member(struct cli *in, uint64_t id)
{
	struct wire_error e = {0};
	struct members now;

	return read_members(in, &now, &e) == WIRE_OK &&
	       find_member(&now, id) != NULL;
}

/*
 * Add the new member as a learner, so that the `replace` or `promote` command
 * finds it.  The target server refuses to join until it has learned of the
 * group and deleted any old replica of that group.  Retry until the server
 * accepts.
 *
 * Also retry if the outcome is unknown, for example because the replica that
 * got the request has exited.  The retry is safe, because only this command
 * uses the member ID.  The first request may have succeeded, so check whether
 * the member exists.
 *
 * If an interrupted command has just added a learner on that server, store its
 * ID in *other, unless `other` is NULL.
 */
static int
add_learner(struct cli *in, const struct placement *p, int to, uint64_t id,
    uint64_t *other)
{
	json_t *change = json_pack("{s:s, s:I, s:s, s:b}", "op", "add", "id",
		   (json_int_t)id, "address", p->servers.member[to].address,
		   "learner", 1),
	       *answer = NULL;
	struct wire_error e = {0}, unknown = {0};
	bool is_added;

	do {
		is_added =
		    try_change_members(in, change, &answer, &e) == WIRE_OK;
		if (!is_added && e.status == WIRE_UNKNOWN)
			unknown = e;
		if (!is_added && unknown.status == WIRE_UNKNOWN)
			is_added = is_member(in, id);
		if (is_added || (e.status != WIRE_UNKNOWN &&
				    e.reason != WIRE_REASON_TURNED))
			break;
		cli_sleep(GROUP_POLL_MS);
	} while (!cli_timed_out(in));
	json_decref(answer);
	json_decref(change);
	if (!is_added && other != NULL) {
		*other = member_added_meanwhile(
		    in, p->servers.member[to].address, &e);
		is_added = *other != 0;
	}
	if (is_added)
		return -1;
	/* A later refusal does not prove that the unanswered request failed. */
	return cli_error(in, unknown.status == WIRE_UNKNOWN ? &unknown : &e);
}

/* Remove the member `old` when its successor is in sync. */
static int
remove_after(struct cli *in, uint64_t old, uint64_t successor)
{
	const int status = member_wait(in, successor, false);

	if (status >= 0)
		return status;
	return change_run(in,
	    json_pack("{s:s, s:I}", "op", "remove", "id", (json_int_t)old),
	    RETRY_NEW_MEMBERS, false);
}

int
group_move_member(struct cli *cli, const struct placement *p,
    const struct placed_group *g, const struct member *old,
    const struct member *begun, int to)
{
	const char *address = p->servers.member[to].address;
	char old_id[24], with[192], group[12], name[] = "replace";
	char *argv[] = {name, old_id, with, NULL};
	uint64_t id = begun != NULL ? begun->id : 0;
	struct cli in;
	int status = -1;

	/* the time limit applies to each replica */
	cli_restart_timeout(cli);
	if (begun == NULL)
		status = assign_member_id(cli, to, &id);
	if (status >= 0)
		return status;
	in = prepare_command(cli, g, name, group);
	if (begun == NULL)
		status = add_learner(&in, p, to, id, &id);
	(void)snprintf(
	    old_id, sizeof(old_id), "%llu", (unsigned long long)old->id);
	(void)snprintf(
	    with, sizeof(with), "%llu=%s", (unsigned long long)id, address);
	optind = 0;
	if (status < 0 && old->voter)
		status = cmd_replace(&in, 3, argv);
	else if (status < 0)
		status = remove_after(&in, old->id, id);
	client_sync_close(in.sync);
	return status == 0 ? -1 : status;
}

int
group_wait_for_member(
    struct cli *cli, const struct placed_group *g, uint64_t member)
{
	char group[12];
	struct cli in;
	int status;

	cli_restart_timeout(cli);
	in = prepare_command(cli, g, "replace", group);
	status = member_wait(&in, member, false);
	client_sync_close(in.sync);
	return status;
}

/*
 * Move a replica, and update the counts.  Return a negative number on success,
 * else the exit status.
 */
static int
move_replica(struct cli *cli, struct placement *p, struct placed_group *g,
    int from, int to, bool dry_run)
{
	int status = -1;

	if (cli_wants_record(cli) || dry_run)
		print_step(cli, p, "move", g, from, to);
	if (!dry_run)
		status = group_move_member(cli, p, g,
		    &g->members.member[member_index(g, from)], NULL, to);
	if (status >= 0)
		return status;
	g->server[member_index(g, from)] = to;
	p->replicas[from]--;
	p->replicas[to]++;
	if (g->leader == from)
		g->leader = PLACEMENT_NOWHERE;
	return -1;
}

int
group_move(struct cli *cli, const struct group_args *a)
{
	struct placed_group *g = NULL;
	struct placement p;
	uint64_t id[2];
	int status, at[2] = {PLACEMENT_NOWHERE, PLACEMENT_NOWHERE};

	if (a->operands != 3 || units_u64(a->operand[1], &id[0]) < 0 ||
	    units_u64(a->operand[2], &id[1]) < 0)
		return cli_usage(cli,
		    "'group move' takes a GROUP and the IDs of two servers");
	status = placement_load_group(cli, a->operand[0], &p, &g);
	for (int i = 0; i < 2 && status < 0; i++) {
		at[i] = placement_find_server(&p, id[i]);
		if (at[i] == PLACEMENT_NOWHERE)
			status = cli_fail(cli, WIRE_CONDITION,
			    "the cluster has no server with ID %llu",
			    (unsigned long long)id[i]);
	}
	if (status < 0 && g->members.count == 0)
		status = cli_error(cli, &g->error);
	if (status < 0 && (!placement_has_replica(g, at[0]) ||
			      placement_has_replica(g, at[1])))
		status = cli_fail(cli, WIRE_CONDITION,
		    "group '%s' %s replica on server %llu", a->operand[0],
		    placement_has_replica(g, at[0]) ? "already has a"
						    : "has no",
		    (unsigned long long)id[placement_has_replica(g, at[0])]);
	if (status < 0)
		status = move_replica(cli, &p, g, at[0], at[1], a->dry_run);
	placement_release(&p);
	return status < 0 ? 0 : status;
}

static void
get_servers(const struct placed_group *g, bool has[MEMBERS_MAX])
{
	for (int i = 0; i < MEMBERS_MAX; i++)
		has[i] = placement_has_replica(g, i);
}

/* Add a replica, which gets a vote when it has caught up. */
static int
add_replica(struct cli *cli, const struct placement *p,
    const struct placed_group *g, int to)
{
	char member[24], group[12], name[] = "promote", wait[] = "--wait";
	char *argv[] = {name, wait, member, NULL};
	struct cli in;
	uint64_t id;
	int status = assign_member_id(cli, to, &id);

	if (status >= 0)
		return status;
	(void)snprintf(member, sizeof(member), "%llu", (unsigned long long)id);
	in = prepare_command(cli, g, name, group);
	status = add_learner(&in, p, to, id, NULL);
	optind = 0;
	if (status < 0)
		status = cmd_promote(&in, 3, argv);
	client_sync_close(in.sync);
	return status == 0 ? -1 : status;
}

int
group_grow(struct cli *cli, const struct group_args *a)
{
	struct placed_group *g = NULL;
	struct placement p;
	bool has[MEMBERS_MAX];
	uint64_t id = 0;
	int status, to = PLACEMENT_NOWHERE;

	if (a->operands < 1 || a->operands > 2 ||
	    (a->operands == 2 && units_u64(a->operand[1], &id) < 0))
		return cli_usage(cli,
		    "'group grow' takes a GROUP and at most one server ID");
	status = placement_load_group(cli, a->operand[0], &p, &g);
	if (status < 0 && g->members.count == 0)
		status = cli_error(cli, &g->error);
	if (status < 0 && id != 0)
		to = placement_find_server(&p, id);
	else if (status < 0) {
		get_servers(g, has);
		status = placement_wait_for_server(cli, &p, has, &to);
	}
	if (status < 0 &&
	    (to == PLACEMENT_NOWHERE || placement_has_replica(g, to)))
		status = id == 0 ? cli_fail(cli, WIRE_CONDITION,
				       "no in-sync server is available for "
				       "another replica of group '%s'",
				       a->operand[0])
				 : cli_fail(cli, WIRE_CONDITION,
				       "server %llu does not exist, or already "
				       "has a replica of group '%s'",
				       (unsigned long long)id, a->operand[0]);
	if (status < 0 && (cli_wants_record(cli) || a->dry_run))
		cli_print_record(cli,
		    json_pack("{s:s, s:s, s:I}", "step", "grow", "group",
			g->record.name, "to", placement_server_id(&p, to)),
		    NULL);
	if (status < 0 && !a->dry_run)
		status = add_replica(cli, &p, g, to);
	placement_release(&p);
	return status < 0 ? 0 : status;
}

/*
 * Report why no server can take a replica of this group, and what the user can
 * do.
 */
static int
fail_no_server(struct cli *cli, const struct placement *p,
    const struct placed_group *g, const bool has[MEMBERS_MAX], int from)
{
	const struct member *m = &p->servers.member[from];
	char command[MEMBER_COMMAND_MAX];

	if (m->voter && m->other_id != 0)
		return cli_fail(cli, WIRE_CONDITION,
		    "no other member can take the replica of group '%s': move "
		    "it to the new server with '%s'",
		    g->record.name, member_replace_command(m, command));
	for (unsigned i = 0; i < p->servers.count; i++)
		if (!has[i] && !p->servers.member[i].leaving)
			return cli_fail(cli, WIRE_CONDITION,
			    "no server can take the replica of group '%s': "
			    "server %llu could take it, but is not in sync",
			    g->record.name,
			    (unsigned long long)p->servers.member[i].id);
	return cli_fail(cli, WIRE_CONDITION,
	    "all other servers already have a replica of group '%s': add a new "
	    "server first, with 'raftctl add'%s%s%s",
	    g->record.name, m->voter ? ", or run '" : "",
	    m->voter ? member_replace_command(m, command) : "",
	    m->voter ? "'" : "");
}

/*
 * Move the replica of one group to another server.  Return a negative number on
 * success, else the exit status.
 */
static int
drain_group(struct cli *cli, struct placement *p, struct placed_group *g,
    int from, bool dry_run)
{
	struct cli in = *cli;
	bool has[MEMBERS_MAX];
	int to;

	if (g->members.count == 0) {
		in.subject = g->record.name;
		return cli_error(&in, &g->error);
	}
	get_servers(g, has);
	to = placement_choose(p, has, from);
	return to == PLACEMENT_NOWHERE
		   ? fail_no_server(cli, p, g, has, from)
		   : move_replica(cli, p, g, from, to, dry_run);
}

/*
 * After a failed move, check again which servers can take a replica.  Return a
 * negative number if the command should continue, else the exit status.
 */
static int
update_placement(struct cli *cli, struct placement *p)
{
	cli_restart_timeout(cli);
	return placement_update_sync(cli, p);
}

/*
 * Move all replicas of a server to other servers.  If a replica cannot be
 * moved, report this and continue with the other groups.  Return the exit
 * status of the first such error.
 */
int
group_drain(struct cli *cli, const struct group_args *a)
{
	struct placement p;
	uint64_t id;
	int status, from, failed = 0;

	if (a->operands != 1 || units_u64(a->operand[0], &id) < 0)
		return cli_usage(
		    cli, "'group drain' takes the ID of one server");
	status = placement_load(cli, &p);
	from = placement_find_server(&p, id);
	if (status < 0 && from == PLACEMENT_NOWHERE)
		status = cli_fail(cli, WIRE_CONDITION,
		    "the cluster has no server with ID %s", a->operand[0]);
	if (status < 0)
		status = drained_update(cli, &p, from, a->dry_run);
	if (status < 0)
		status = placement_wait_in_sync(cli, &p, from);
	for (unsigned i = 0; i < p.count && status < 0; i++) {
		/* Do not skip a group that does not respond.  The registry may
		 * be out of date, so the group may have a replica on the
		 * drained server. */
		if (p.group[i].members.count > 0 &&
		    !placement_has_replica(&p.group[i], from))
			continue;
		status = drain_group(cli, &p, &p.group[i], from, a->dry_run);
		if (status < 0)
			continue;
		if (failed == 0)
			failed = status;
		status = update_placement(cli, &p);
	}
	placement_release(&p);
	return failed != 0 || status < 0 ? failed : status;
}

/* ---- balance ----------------------------------------------------------- */

/*
 * Set *most to the in-sync server with the highest count, and *fewest to the
 * in-sync server with the lowest count.  n[i] is the count of server i.
 */
static void
find_most_and_fewest(
    const struct placement *p, const unsigned *n, int *most, int *fewest)
{
	*most = *fewest = PLACEMENT_NOWHERE;
	for (int i = 0; i < (int)p->servers.count; i++) {
		if (!p->servers.member[i].in_sync)
			continue;
		if (*most == PLACEMENT_NOWHERE || n[i] > n[*most])
			*most = i;
		if (*fewest == PLACEMENT_NOWHERE || n[i] < n[*fewest])
			*fewest = i;
	}
}

/*
 * Find a group that has a replica on server `from` but not on server `to`.
 * Return NULL if there is no such group.  Prefer a group whose leader is not on
 * `from`, because moving a leader disturbs clients.
 */
static struct placed_group *
choose_group(struct placement *p, int from, int to)
{
	struct placed_group *found = NULL;

	for (unsigned i = 0; i < p->count; i++) {
		struct placed_group *g = &p->group[i];

		if (g->members.count == 0 || g->stays ||
		    !placement_has_replica(g, from) ||
		    placement_has_replica(g, to))
			continue;
		if (g->leader != from)
			return g;
		if (found == NULL)
			found = g;
	}
	return found;
}

/*
 * Move replicas until they are evenly distributed.  Store the exit status of
 * the first failed move in *failed.  Return a negative number if the command
 * should continue, else the exit status.
 */
static int
balance_replicas(
    struct cli *cli, struct placement *p, bool dry_run, int *failed)
{
	struct placed_group *g;
	int most, fewest, status = -1;

	while (status < 0) {
		find_most_and_fewest(p, p->replicas, &most, &fewest);
		if (most == PLACEMENT_NOWHERE ||
		    p->replicas[most] - p->replicas[fewest] < 2)
			break;
		g = choose_group(p, most, fewest);
		if (g == NULL)
			break;
		status = move_replica(cli, p, g, most, fewest, dry_run);
		if (status < 0)
			continue;
		g->stays = true;
		if (*failed == 0)
			*failed = status;
		status = update_placement(cli, p);
	}
	return status;
}

static int
move_leader(struct cli *cli, struct placement *p, struct placed_group *g,
    int to, bool dry_run)
{
	char group[12], id[24], name[] = "transfer";
	char *argv[] = {name, id, NULL};
	struct cli in;
	int status = 0;

	if (cli_wants_record(cli) || dry_run)
		print_step(cli, p, "transfer", g, g->leader, to);
	if (!dry_run) {
		cli_restart_timeout(cli);
		(void)snprintf(id, sizeof(id), "%llu",
		    (unsigned long long)g->members.member[member_index(g, to)]
			.id);
		in = prepare_command(cli, g, name, group);
		optind = 0;
		status = cmd_transfer(&in, 2, argv);
		client_sync_close(in.sync);
	}
	if (status != 0)
		return status;
	p->leaders[g->leader]--;
	p->leaders[to]++;
	g->leader = to;
	return -1;
}

/*
 * Transfer the leadership of `g`.  Among the servers that host an in-sync voter
 * of `g`, choose the server that leads the fewest groups.  Return a negative
 * number on success or if no move is necessary, else the exit status.
 */
static int
balance_leader(
    struct cli *cli, struct placement *p, struct placed_group *g, bool dry_run)
{
	struct cli in = *cli;
	int to = g->leader;

	if (g->members.count == 0) {
		in.subject = g->record.name;
		return cli_error(&in, &g->error);
	}
	if (to == PLACEMENT_NOWHERE)
		return -1;
	for (unsigned k = 0; k < g->members.count; k++)
		if (g->members.member[k].voter &&
		    g->members.member[k].in_sync &&
		    g->server[k] != PLACEMENT_NOWHERE &&
		    p->leaders[g->server[k]] < p->leaders[to])
			to = g->server[k];
	return p->leaders[g->leader] - p->leaders[to] < 2
		   ? -1
		   : move_leader(cli, p, g, to, dry_run);
}

/*
 * Balance replicas and leaders.  If a replica or a leader cannot be moved,
 * report this and continue with the others.  Return the exit status of the
 * first such error.
 */
int
group_balance(struct cli *cli, const struct group_args *a)
{
	struct placement p;
	int status, one, failed = 0;

	if (a->operands > 0)
		return cli_usage(cli, "'group balance' takes no operands");
	status = placement_load(cli, &p);
	if (status < 0)
		status = placement_wait_in_sync(cli, &p, PLACEMENT_NOWHERE);
	if (status < 0)
		status = balance_replicas(cli, &p, a->dry_run, &failed);
	if (status < 0 && !a->dry_run) {
		/* Load the placement again, because groups with moved replicas
		 * have new members. */
		placement_release(&p);
		cli_restart_timeout(cli);
		status = placement_load(cli, &p);
	}
	for (unsigned i = 0; i < p.count && status < 0; i++) {
		one = balance_leader(cli, &p, &p.group[i], a->dry_run);
		if (one >= 0 && failed == 0)
			failed = one;
	}
	placement_release(&p);
	return failed != 0 || status < 0 ? failed : status;
}
