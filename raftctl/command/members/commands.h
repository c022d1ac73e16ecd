/*
 * commands.h - the functions and the options of the commands that change
 * members and groups.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_COMMANDS_H
#define RAFTCTL_COMMAND_MEMBERS_COMMANDS_H

#include "raftctl/cli/cli.h"

int cmd_members(struct cli *, int, char **);
int cmd_init(struct cli *, int, char **);
int cmd_add(struct cli *, int, char **);
int cmd_promote(struct cli *, int, char **);
int cmd_demote(struct cli *, int, char **);
int cmd_remove(struct cli *, int, char **);
int cmd_replace(struct cli *, int, char **);
int cmd_set(struct cli *, int, char **);
int cmd_tune(struct cli *, int, char **);
int cmd_transfer(struct cli *, int, char **);
int cmd_group(struct cli *, int, char **);
int cmd_reconcile(struct cli *, int, char **);

extern const struct program_option cmd_all_options[]; /* for status and hash */
extern const struct program_option cmd_init_options[];
extern const struct program_option cmd_add_options[];
/* for promote and demote */
extern const struct program_option cmd_change_options[];
/* for remove, replace and set */
extern const struct program_option cmd_leave_options[];
extern const struct program_option cmd_tune_options[];
extern const struct program_option cmd_group_options[];
extern const struct program_option cmd_reconcile_options[];

#endif
