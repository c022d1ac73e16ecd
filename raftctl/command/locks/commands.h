/*
 * commands.h - the functions and the options of the commands for locks and
 * elections.
 */
#ifndef RAFTCTL_COMMAND_LOCKS_COMMANDS_H
#define RAFTCTL_COMMAND_LOCKS_COMMANDS_H

#include "raftctl/cli/cli.h"

int cmd_lock(struct cli *, int, char **);
int cmd_elect(struct cli *, int, char **);

extern const struct program_option cmd_lock_options[];
extern const struct program_option cmd_elect_options[];

#endif
