/*
 * cmd_remove.c - remove: remove a server from the cluster permanently.
 */
#include <stdio.h>
#include <unistd.h>

#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/command/members/voters/change_members.h"

int
cmd_remove(struct cli *cli, int argc, char **argv)
{
	struct change_args a;
	uint64_t id;
	int status = change_parse_args(cli, argc, argv, &a, &id);

	if (status < 0)
		status = replicas_release(cli, &a, &id, 1);
	if (status >= 0)
		return status;
	status = change_run_one(cli, id, &a);
	/* A user at a terminal may have meant to delete a key. */
	if (status == 0 && !a.dry_run && !cli_wants_record(cli) &&
	    isatty(STDERR_FILENO))
		fprintf(stderr,
		    "raftctl: removed server %llu permanently; a new member "
		    "needs another ID\n",
		    (unsigned long long)id);
	return status;
}
