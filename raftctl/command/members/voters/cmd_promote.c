/*
 * cmd_promote.c - promote: give a learner a vote.
 */
#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/voters/change_members.h"

int
cmd_promote(struct cli *cli, int argc, char **argv)
{
	struct change_args a;
	uint64_t id;
	int status = change_parse_args(cli, argc, argv, &a, &id);

	if (status < 0 && a.wait && !a.dry_run)
		status = member_wait(cli, id, false);
	return status >= 0 ? status : change_run_one(cli, id, &a);
}
