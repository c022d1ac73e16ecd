/*
 * main.c - raftctl, the control program.
 */
#include "raftctl/cli/cli.h"
#include "raftctl/command/commands.h"
#include "raftctl/lib/program/standard_streams.h"

int
main(int argc, char **argv)
{
	streams_init();
	return cli_main(cli_command_table, cli_subject_table, cli_example_table,
	    argc, argv);
}
