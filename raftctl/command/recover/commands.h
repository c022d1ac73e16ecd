/*
 * commands.h - the command that plans the recovery from a lost majority.
 */
#ifndef RAFTCTL_COMMAND_RECOVER_COMMANDS_H
#define RAFTCTL_COMMAND_RECOVER_COMMANDS_H

#include "raftctl/cli/cli.h"

int cmd_recover(struct cli *, int, char **);
extern const struct program_option cmd_recover_options[];

#endif
