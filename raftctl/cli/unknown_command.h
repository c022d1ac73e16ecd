/*
 * unknown_command.h - suggest a command for a word that raftctl does not know.
 */
#ifndef RAFTCTL_CLI_UNKNOWN_COMMAND_H
#define RAFTCTL_CLI_UNKNOWN_COMMAND_H

#include "raftctl/cli/cli.h"

/* Print the usage error, and return its exit status. */
int cli_fail_unknown_command(struct cli *, const char *word);

#endif
