/*
 * cmd_demote.c - demote: turn a voter into a learner.
 */
#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/voters/change_members.h"

int
cmd_demote(struct cli *cli, int argc, char **argv)
{
	struct change_args a;
	uint64_t id;
	int status = change_parse_args(cli, argc, argv, &a, &id);

	return status >= 0 ? status : change_run_one(cli, id, &a);
}
