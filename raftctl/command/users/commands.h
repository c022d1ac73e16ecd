/*
 * commands.h - the commands that admit users and shut out clients.
 */
#ifndef RAFTCTL_COMMAND_USERS_COMMANDS_H
#define RAFTCTL_COMMAND_USERS_COMMANDS_H

#include "raftctl/cli/cli.h"

int cmd_access(struct cli *, int, char **);
int cmd_block(struct cli *, int, char **);
int cmd_user(struct cli *, int, char **);

extern const struct program_option cmd_access_options[], cmd_block_options[],
    cmd_user_options[];

#endif
