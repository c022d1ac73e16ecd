/*
 * ask_rights.h - the subcommands of `access` that ask a server about rights.
 */
#ifndef RAFTCTL_COMMAND_USERS_ASK_RIGHTS_H
#define RAFTCTL_COMMAND_USERS_ASK_RIGHTS_H

#include "raftctl/cli/cli.h"

/* Run `access rights`. */
int ask_own_rights(struct cli *);
/* Run `access check`.  An empty key means all keys. */
int ask_right(
    struct cli *, const char *client, const char *right, const char *key);

#endif
