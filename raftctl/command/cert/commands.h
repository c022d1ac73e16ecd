/*
 * commands.h - the functions and the options of the commands for certificates.
 */
#ifndef RAFTCTL_COMMAND_CERT_COMMANDS_H
#define RAFTCTL_COMMAND_CERT_COMMANDS_H

#include "raftctl/cli/cli.h"

int cmd_cert(struct cli *, int, char **);

extern const struct program_option cmd_cert_options[];

#endif
