/*
 * cmd_snapshot.c - snapshot: take a snapshot on one server.
 */
#include "raftctl/command/inspect/commands.h"
#include "raftctl/command/inspect/take_snapshot.h"

int
cmd_snapshot(struct cli *cli, int argc, char **argv)
{
	int status = cli_expect_no_operands(cli, argc, argv);

	return status >= 0 ? status : take_snapshot(cli, "snapshot");
}
