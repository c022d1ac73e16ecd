/*
 * commands.h - the function and the options of the command `erase`.
 */
#ifndef RAFTCTL_COMMAND_ERASE_COMMANDS_H
#define RAFTCTL_COMMAND_ERASE_COMMANDS_H

#include "raftctl/cli/cli.h"

int cmd_erase(struct cli *, int, char **);

extern const struct program_option cmd_erase_options[];

#endif
