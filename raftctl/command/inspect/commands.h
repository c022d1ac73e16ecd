/*
 * commands.h - the functions and the options of the commands that inspect
 * servers.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_COMMANDS_H
#define RAFTCTL_COMMAND_INSPECT_COMMANDS_H

#include "raftctl/cli/cli.h"

int cmd_status(struct cli *, int, char **);
int cmd_hash(struct cli *, int, char **);
int cmd_wait(struct cli *, int, char **);
int cmd_health(struct cli *, int, char **);
int cmd_doctor(struct cli *, int, char **);
int cmd_du(struct cli *, int, char **);
int cmd_top(struct cli *, int, char **);
int cmd_clients(struct cli *, int, char **);

extern const struct program_option cmd_du_options[];
extern const struct program_option cmd_clients_options[];
extern const struct program_option cmd_health_options[];
extern const struct program_option cmd_top_options[];

#endif
