/*
 * cmd_snapshot.c - snapshot: take a snapshot on one server.
 */
#include <getopt.h>

#include "raftctl/command/compact/commands.h"
#include "raftctl/command/compact/take_snapshot.h"

int
cmd_snapshot(struct cli *cli, int argc, char **argv)
{
	if (cli_next_option(cli, argc, argv) == CLI_EXIT)
		return cli->status;
	if (optind < argc)
		return cli_usage(cli,
		    "'snapshot' takes no operands; for backup files, use "
		    "'raftsnap save', 'raftsnap info' or 'raftsnap restore'");
	return take_snapshot(cli, "snapshot");
}
