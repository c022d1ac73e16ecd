/*
 * cmd_replace.c - replace: replace one server with another.
 */
#include <getopt.h>

#include "raftctl/command/members/change_members.h"
#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/plan_voters.h"

/* Print the plan for replacing a voter with a server that is not a member. */
static int
plan_replacement(struct cli *cli, const struct members *now, uint64_t old,
    const struct member *with)
{
	struct member voters[MEMBERS_MAX];
	unsigned count = 0;

	if (!find_member(now, old)->voter)
		return cli_fail(cli, WIRE_CONDITION,
		    "member %llu must be a voter", (unsigned long long)old);
	for (unsigned i = 0; i < now->count; i++)
		if (now->member[i].voter)
			voters[count++] =
			    now->member[i].id == old ? *with : now->member[i];
	return plan_voters(cli, now, voters, count, now->count - count);
}

int
cmd_replace(struct cli *cli, int argc, char **argv)
{
	struct wire_error e = {0};
	struct members now;
	struct member m;
	struct change_args a;
	uint64_t old;
	int status;

	status = change_parse_options(cli, argc, argv, &a);
	if (status >= 0)
		return status;
	if (argc - optind != 2)
		return cli_usage(
		    cli, "'replace' takes two operands: OLD and NEW=ADDR");
	status = member_parse_id(cli, argv[optind], &old);
	if (status < 0)
		status = member_parse(cli, argv[optind + 1], &m);
	if (status >= 0)
		return status;
	if (read_members(cli, &now, &e) != WIRE_OK)
		return cli_error(cli, &e);
	if (find_member(&now, old) == NULL)
		return change_fail_no_member(cli, old);
	status = change_check_leaving(cli, a.keep, &old, 1);
	if (status < 0 && a.dry_run && find_member(&now, m.id) == NULL)
		return plan_replacement(cli, &now, old, &m);
	if (status < 0 && !a.dry_run)
		status = member_add_learner(cli, &now, &m);
	if (status >= 0)
		return status;
	return change_run(cli,
	    json_pack("{s:s, s:I, s:I}", "op", "replace", "id", (json_int_t)old,
		"with", (json_int_t)m.id),
	    change_retry_limit(&a), a.dry_run);
}
