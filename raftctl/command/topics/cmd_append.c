/*
 * cmd_append.c - append: append entries to a topic.
 */
#include "raftctl/command/commands.h"
#include "raftctl/command/topics/append_entries.h"

int
cmd_append(struct cli *cli, int argc, char **argv)
{
	return append_entries(cli, argc, argv, false);
}
