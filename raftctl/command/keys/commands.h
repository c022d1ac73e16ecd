/*
 * commands.h - the functions and the options of the commands for keys and
 * leases.
 */
#ifndef RAFTCTL_COMMAND_KEYS_COMMANDS_H
#define RAFTCTL_COMMAND_KEYS_COMMANDS_H

#include "raftctl/cli/cli.h"

int cmd_get(struct cli *, int, char **);
int cmd_put(struct cli *, int, char **);
int cmd_del(struct cli *, int, char **);
int cmd_ls(struct cli *, int, char **);
int cmd_ttl(struct cli *, int, char **);
int cmd_incr(struct cli *, int, char **);
int cmd_txn(struct cli *, int, char **);
int cmd_export(struct cli *, int, char **);
int cmd_import(struct cli *, int, char **);
int cmd_edit(struct cli *, int, char **);
int cmd_watch(struct cli *, int, char **);
int cmd_lease(struct cli *, int, char **);

extern const struct program_option cmd_get_options[];
extern const struct program_option cmd_put_options[];
extern const struct program_option cmd_del_options[];
extern const struct program_option cmd_ls_options[];
extern const struct program_option cmd_txn_options[];
extern const struct program_option cmd_incr_options[];
extern const struct program_option cmd_export_options[];
extern const struct program_option cmd_import_options[];
extern const struct program_option cmd_watch_options[];
extern const struct program_option cmd_lease_options[];

#endif
