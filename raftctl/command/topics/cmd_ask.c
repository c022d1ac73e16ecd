/*
 * cmd_ask.c - ask: print the answers of a replicated program.
 */
#include "raftctl/command/topics/append_entries.h"
#include "raftctl/command/topics/commands.h"

int
cmd_ask(struct cli *cli, int argc, char **argv)
{
	return append_entries(cli, argc, argv, true);
}
