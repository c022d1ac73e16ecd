/*
 * commands.h - the command for the users of the gateways.
 */
#ifndef RAFTCTL_COMMAND_USERS_COMMANDS_H
#define RAFTCTL_COMMAND_USERS_COMMANDS_H

#include "raftctl/cli/cli.h"

int cmd_user(struct cli *, int, char **);

extern const struct program_option cmd_user_options[];

#endif
