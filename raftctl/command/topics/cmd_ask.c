/*
 * cmd_ask.c - ask: print the answers of a replicated program.
 */
#include "raftctl/command/commands.h"
#include "raftctl/command/topics/append_entries.h"

int
cmd_ask(struct cli *cli, int argc, char **argv)
{
	return append_entries(cli, argc, argv, true);
}
