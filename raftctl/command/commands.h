/*
 * commands.h - the tables of all commands, and the commands that use these
 * tables.  Each subfolder declares its own commands in its commands.h.
 */
#ifndef RAFTCTL_COMMAND_COMMANDS_H
#define RAFTCTL_COMMAND_COMMANDS_H

#include "raftctl/cli/cli.h"

/* All commands, in the order of the help text: command_list.c. */
extern const struct command cli_command_table[];
extern const struct command_subject cli_subject_table[];
/* The examples of each command: command_examples.c. */
extern const struct command_examples cli_example_table[];

int cmd_shell(struct cli *, int, char **);
int cmd_complete(struct cli *, int, char **);

#endif
