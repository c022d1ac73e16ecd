/*
 * cmd_replace.c - replace: replace one server with another, in all groups.
 *
 * A server with a new address becomes a learner, gets the replicas, and then
 * takes the old server's vote.  A server with the old address can join only
 * after the old server has been removed.
 *
 * The servers take these steps, after the command has checked and stored its
 * wish.  The command takes them itself if only one group changes, or if it
 * knows only the old server.  It derives the next step from the members, so a
 * repetition continues after an interruption.
 */
#include <getopt.h>
#include <string.h>

#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/command/members/voters/change_members.h"
#include "raftctl/command/members/voters/plan_voters.h"
#include "raftctl/lib/base/text/jsontext.h"

#define ULL(n) ((unsigned long long)(n))
#define POLL_MS 50

struct replacement {
	uint64_t old;
	struct member with;
	struct change_args args;
	struct members now;
	bool moves_replicas;
	bool is_wish, is_pending; /* the servers can do it; they have begun */
};

/*
 * Unless its comment says otherwise, each function returns a negative number if
 * the command should continue, else the exit status.
 */

/* Read the members when no change of voters is in progress. */
static int
read_settled(struct cli *cli, struct members *now)
{
	struct wire_error e = {0};

	while (read_members(cli, now, &e) == WIRE_OK) {
		if (!now->joint)
			return -1;
		cli_sleep(POLL_MS);
		if (cli_timed_out(cli))
			return cli_fail(cli, WIRE_TIMEOUT,
			    "timeout: a change of voters is still in progress");
	}
	return cli_error(cli, &e);
}

/* Ask the leader if it would accept this ID for a new member. */
static enum wire_status
try_id(struct cli *cli, uint64_t id, struct wire_error *e)
{
	json_t *answer = NULL,
	       *change = json_pack("{s:s, s:I, s:s, s:b}", "op", "add", "id",
		   (json_int_t)id, "address", "-", "dry_run", 1);
	const enum wire_status status =
	    try_change_members(cli, change, &answer, e);

	json_decref(change);
	json_decref(answer);
	return status;
}

/* Print the plan for a new server that is not a member.  Return the status. */
static int
print_plan(struct cli *cli, const struct replacement *r)
{
	const struct member *old = find_member(&r->now, r->old);
	struct member voters[MEMBERS_MAX + 1];
	unsigned count = 0, learners = 0;

	for (unsigned i = 0; i < r->now.count; i++)
		if (!r->now.member[i].voter)
			learners++;
		else if (r->now.member[i].id != r->old)
			voters[count++] = r->now.member[i];
	voters[count++] = r->with;
	if (old != NULL && strcmp(old->address, r->with.address) == 0)
		return plan_voters_in_turn(cli, &r->now, voters, count, r->old);
	return plan_voters(cli, &r->now, voters, count, learners);
}

static int
hand_over(struct cli *cli, const struct replacement *r)
{
	return r->moves_replicas
		   ? replicas_hand_over(cli, r->old, &r->with, r->args.dry_run)
		   : -1;
}

/* Print the steps and the plan of a dry run.  Return the exit status. */
static int
plan_all(struct cli *cli, const struct replacement *r)
{
	const int status = hand_over(cli, r);

	return status >= 0 ? status : print_plan(cli, r);
}

/* ---- a wish ------------------------------------------------------------- */

static int
read_wishes(struct cli *cli, struct replacement *r)
{
	struct placement p;
	const int status = placement_load_registry(cli, &p);

	r->is_wish = !r->args.dry_run;
	r->is_pending = r->is_wish &&
			replica_set_find_leaving(&p.plan.first, r->old) != NULL;
	placement_release(&p);
	return status;
}

/*
 * Store no wish if the old server is the only endpoint.  It exits after
 * the last step, and reports the result only to the client that requested it.
 */
static int
check_endpoint(struct cli *cli, struct replacement *r)
{
	int status = -1;
	json_t *j;

	if (!r->is_wish || strchr(cli->endpoints, ',') != NULL)
		return -1;
	j = cli_call_object(cli, "status", &status);
	r->is_wish = jsontext_u64(j, "id") != r->old;
	json_decref(j);
	return status;
}

/* Get the configuration.  Without attributes, `tune` changes nothing. */
static int
read_quorums(struct cli *cli, uint64_t id, json_t **answer)
{
	json_t *change =
	    json_pack("{s:s, s:I}", "op", "tune", "id", (json_int_t)id);
	const int status = change_members(cli, change, answer);

	json_decref(change);
	return status == 0 ? -1 : status;
}

/* Wait for the servers, and print the result as if one change had done it. */
static int
run_wish(struct cli *cli, const struct replacement *r, bool is_exchange)
{
	json_t *before = NULL, *answer = NULL, *plan, *quorum;
	int status = is_exchange ? read_quorums(cli, r->old, &before) : -1;

	if (status < 0)
		status = replicas_wish(cli, r->old, &r->with, r->args.wait);
	if (status < 0)
		status = read_quorums(cli, r->with.id, &answer);
	plan = json_object_get(answer, "plan");
	quorum = json_object_get(json_object_get(before, "plan"), "before");
	if (plan != NULL && quorum != NULL) {
		(void)json_object_set(plan, "before", quorum);
		(void)json_object_set_new(plan, "during",
		    json_pack(
			"[O, O]", quorum, json_object_get(plan, "after")));
	}
	json_decref(before);
	return status >= 0 ? status : change_print(cli, answer, false);
}

/* Let the leader check the ID and the address of a server that is new. */
static int
check_new_server(struct cli *cli, const struct replacement *r)
{
	json_t *answer = NULL, *change = json_pack("{s:s, s:I, s:s, s:b}", "op",
				   "add", "id", (json_int_t)r->with.id,
				   "address", r->with.address, "dry_run", 1);
	const int status = find_member(&r->now, r->with.id) == NULL
			       ? change_members(cli, change, &answer)
			       : 0;

	json_decref(change);
	json_decref(answer);
	return status == 0 ? -1 : status;
}

/* ---- a new address ------------------------------------------------------ */

/* Exchange the two servers in one change.  Return the exit status. */
static int
exchange(struct cli *cli, const struct replacement *r)
{
	int status = -1;

	if (r->args.dry_run && find_member(&r->now, r->with.id) == NULL)
		return plan_all(cli, r);
	if (r->is_wish && (status = check_new_server(cli, r)) < 0)
		return run_wish(cli, r, true);
	if (status < 0 && !r->args.dry_run)
		status = member_add_learner(cli, &r->now, &r->with);
	if (status < 0)
		status = hand_over(cli, r);
	/* A group may have been created on the old server meanwhile. */
	if (status < 0 && r->moves_replicas && !r->args.dry_run)
		status = placement_check_removal(cli, r->old, NULL);
	if (status >= 0)
		return status;
	return change_run(cli,
	    json_pack("{s:s, s:I, s:I, s:b}", "op", "replace", "id",
		(json_int_t)r->old, "with", (json_int_t)r->with.id,
		"keep_replicas", r->args.keep),
	    change_retry_limit(&r->args), r->args.dry_run);
}

/* ---- the same address --------------------------------------------------- */

/*
 * Wait until the leader finds the new server when it connects to the old one.
 * This proves that the old server has lost its address, and that the new server
 * accepts the leader.
 */
static int
wait_for_successor(struct cli *cli, struct replacement *r)
{
	const struct member *old;
	int status = -1;

	while (status < 0 && (old = find_member(&r->now, r->old)) != NULL) {
		const uint64_t found = old->other_id;

		if (old->link_error[0] == '\0' && old->in_sync)
			return cli_fail(cli, WIRE_CONDITION,
			    "server %llu still runs at %s: stop it, start "
			    "server %llu, and repeat this command",
			    ULL(r->old), old->address, ULL(r->with.id));
		if (found != 0 && found != r->with.id)
			return cli_fail(cli, WIRE_CONDITION,
			    "the server at %s has the ID %llu, not %llu",
			    old->address, ULL(found), ULL(r->with.id));
		if (found != 0 || r->args.dry_run)
			return -1;
		if (cli_left_ms(cli) < 4 * POLL_MS)
			return cli_fail(cli, WIRE_UNREACHABLE,
			    "start server %llu at %s with 'peer' and 'join', "
			    "and repeat this command; the leader reports: %s",
			    ULL(r->with.id), old->address,
			    old->link_error[0] != '\0'
				? old->link_error
				: "the old server is still connected");
		cli_sleep(POLL_MS);
		status = read_settled(cli, &r->now);
	}
	return status >= 0 ? status : change_fail_no_member(cli, r->old);
}

/*
 * Remove the old server, and add the new one.  The leader promotes it by
 * itself, so a repetition can tell it from a server that should stay a learner.
 */
static int
remove_and_add(struct cli *cli, const struct replacement *r)
{
	const enum retry_limit retry = change_retry_limit(&r->args);
	const struct member *old = find_member(&r->now, r->old);
	struct cli in = placement_select_group(cli, cli->group);
	int status;

	in.format = OUTPUT_DEFAULT;
	status = change_run(&in,
	    json_pack("{s:s, s:I, s:b}", "op", "remove", "id",
		(json_int_t)r->old, "keep_replicas", 1),
	    retry, false);
	cli_restart_timeout(&in);
	if (status == 0)
		status = change_run(&in,
		    json_pack("{s:s, s:I, s:s, s:s, s:I}", "op", "add", "id",
			(json_int_t)r->with.id, "address", r->with.address,
			"zone", old->zone, "priority",
			(json_int_t)old->priority),
		    retry, false);
	client_sync_close(in.sync);
	cli_restart_timeout(cli);
	return status == 0 ? -1 : status;
}

/*
 * Complete the replacement after the new server has taken the old server's
 * place in group 1.  Return the exit status.
 */
static int
complete(struct cli *cli, const struct replacement *r)
{
	int status = r->args.dry_run ? -1 : member_wait(cli, r->with.id, true);

	if (status < 0)
		status = hand_over(cli, r);
	if (status >= 0)
		return status;
	/* Without attributes, `tune` only returns the configuration. */
	return change_run(cli,
	    json_pack("{s:s, s:I}", "op", "tune", "id", (json_int_t)r->with.id),
	    change_retry_limit(&r->args), r->args.dry_run);
}

/* Give the old server's address to the new one.  Return the exit status. */
static int
take_address(struct cli *cli, struct replacement *r)
{
	struct wire_error e = {0};
	int status;

	/* The leader of a full cluster refuses every ID. */
	if (r->now.count < MEMBERS_MAX &&
	    try_id(cli, r->with.id, &e) != WIRE_OK)
		return cli_error(cli, &e);
	status = wait_for_successor(cli, r);
	cli_restart_timeout(cli);
	if (status < 0 && r->args.dry_run)
		return plan_all(cli, r);
	if (status < 0 && r->moves_replicas)
		status = replicas_check(cli, r->old, &r->with);
	if (status < 0 && r->is_wish)
		return run_wish(cli, r, false);
	if (status < 0)
		status = remove_and_add(cli, r);
	return status >= 0 ? status : complete(cli, r);
}

/*
 * Continue if the old server was a member once.  Never add a voter, because
 * another server may have replaced the old one long ago.  Return the exit
 * status.
 */
static int
resume(struct cli *cli, const struct replacement *r)
{
	const struct member *joined = find_member(&r->now, r->with.id);
	struct wire_error e = {0};

	if (try_id(cli, r->old, &e) == WIRE_OK)
		return change_fail_no_member(cli, r->old);
	if (e.status != WIRE_CONDITION)
		return cli_error(cli, &e);
	if (joined != NULL && strcmp(joined->address, r->with.address) != 0)
		return cli_fail(cli, WIRE_CONDITION,
		    "server %llu is already a member, at %s", ULL(joined->id),
		    joined->address);
	if (joined != NULL && (joined->voter || joined->will_vote))
		return complete(cli, r);
	(void)wire_fail(&e, WIRE_CONDITION, WIRE_REASON_NO_MEMBER,
	    "%llu is not a member: if no server has replaced it yet, run "
	    "'raftctl %s %llu%s%s', and repeat this command",
	    ULL(r->old), joined != NULL ? "promote" : "add", ULL(r->with.id),
	    joined != NULL ? "" : "=", joined != NULL ? "" : r->with.address);
	return cli_error(cli, &e);
}

/* ---- the command -------------------------------------------------------- */

/* Check that a voter is replaced by a learner or a new server. */
static int
check_roles(struct cli *cli, const struct replacement *r)
{
	const struct member *joined = find_member(&r->now, r->with.id);
	const bool is_first = client_group(cli->group) == NULL;

	if (!find_member(&r->now, r->old)->voter)
		return cli_fail(cli, WIRE_CONDITION,
		    "member %llu must be a voter: remove a learner with "
		    "'raftctl remove', and add another with 'raftctl add "
		    "--learner'",
		    ULL(r->old));
	if (r->old == r->with.id)
		return cli_fail(cli, WIRE_CONDITION,
		    "the new server needs a new ID, not %llu", ULL(r->old));
	if (joined != NULL && joined->voter && is_first)
		return cli_fail(cli, WIRE_CONDITION,
		    "server %llu votes already: run 'raftctl group drain %llu' "
		    "and 'raftctl remove %llu' instead",
		    ULL(joined->id), ULL(r->old), ULL(r->old));
	return -1;
}

static int
parse_replacement(struct cli *cli, int argc, char **argv, struct replacement *r)
{
	int status = change_parse_options(cli, argc, argv, &r->args);

	if (status >= 0)
		return status;
	if (argc - optind != 2)
		return cli_usage(
		    cli, "'replace' takes two operands: OLD and NEW=ADDR");
	status = member_parse_id(cli, argv[optind], &r->old);
	return status >= 0 ? status
			   : member_parse(cli, argv[optind + 1], &r->with);
}

int
cmd_replace(struct cli *cli, int argc, char **argv)
{
	struct replacement r = {.old = 0};
	const struct member *old, *joined;
	int status = parse_replacement(cli, argc, argv, &r);
	/* In another group, the command replaces only one replica. */
	const bool is_first = client_group(cli->group) == NULL;

	r.moves_replicas = is_first && !r.args.keep;
	if (status < 0 && r.moves_replicas)
		status = read_wishes(cli, &r);
	if (status < 0 && r.is_pending)
		return run_wish(cli, &r, false);
	if (status < 0)
		status = check_endpoint(cli, &r);
	if (status < 0)
		status = read_settled(cli, &r.now);
	if (status >= 0)
		return status;
	old = find_member(&r.now, r.old);
	if (old == NULL)
		return is_first ? resume(cli, &r)
				: change_fail_no_member(cli, r.old);
	status = check_roles(cli, &r);
	if (status >= 0)
		return status;
	joined = find_member(&r.now, r.with.id);
	if (joined != NULL)
		r.with = *joined;
	else if (is_first && strcmp(old->address, r.with.address) == 0)
		return take_address(cli, &r);
	return exchange(cli, &r);
}
