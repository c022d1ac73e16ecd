/*
 * commands.h - the functions of the commands `snapshot` and `compact`.
 */
#ifndef RAFTCTL_COMMAND_COMPACT_COMMANDS_H
#define RAFTCTL_COMMAND_COMPACT_COMMANDS_H

#include "raftctl/cli/cli.h"

int cmd_snapshot(struct cli *, int, char **);
int cmd_compact(struct cli *, int, char **);

#endif
