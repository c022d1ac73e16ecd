/*
 * cmd_append.c - append: append entries to a topic.
 */
#include "raftctl/command/topics/append_entries.h"
#include "raftctl/command/topics/commands.h"

int
cmd_append(struct cli *cli, int argc, char **argv)
{
	return append_entries(cli, argc, argv, false);
}
