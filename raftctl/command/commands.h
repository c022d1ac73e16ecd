/*
 * commands.h - the functions and the options of the commands.
 */
#ifndef RAFTCTL_COMMAND_COMMANDS_H
#define RAFTCTL_COMMAND_COMMANDS_H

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
int cmd_append(struct cli *, int, char **);
int cmd_tail(struct cli *, int, char **);
int cmd_replicate(struct cli *, int, char **);
int cmd_ask(struct cli *, int, char **);
int cmd_shell(struct cli *, int, char **);
int cmd_complete(struct cli *, int, char **);
int cmd_lease(struct cli *, int, char **);
int cmd_lock(struct cli *, int, char **);
int cmd_elect(struct cli *, int, char **);
int cmd_job(struct cli *, int, char **);
int cmd_status(struct cli *, int, char **);
int cmd_members(struct cli *, int, char **);
int cmd_snapshot(struct cli *, int, char **);
int cmd_compact(struct cli *, int, char **);
int cmd_hash(struct cli *, int, char **);
int cmd_wait(struct cli *, int, char **);
int cmd_health(struct cli *, int, char **);
int cmd_doctor(struct cli *, int, char **);
int cmd_top(struct cli *, int, char **);
int cmd_clients(struct cli *, int, char **);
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
int cmd_recover(struct cli *, int, char **);
int cmd_cert(struct cli *, int, char **);

extern const struct program_option cmd_get_options[];
extern const struct program_option cmd_put_options[];
extern const struct program_option cmd_del_options[];
extern const struct program_option cmd_ls_options[];
extern const struct program_option cmd_txn_options[];
extern const struct program_option cmd_incr_options[];
extern const struct program_option cmd_export_options[];
extern const struct program_option cmd_import_options[];
extern const struct program_option cmd_watch_options[];
extern const struct program_option cmd_append_options[];
extern const struct program_option cmd_tail_options[];
extern const struct program_option cmd_replicate_options[];
extern const struct program_option cmd_ask_options[];
extern const struct program_option cmd_lease_options[];
extern const struct program_option cmd_lock_options[];
extern const struct program_option cmd_elect_options[];
extern const struct program_option cmd_job_options[];
extern const struct program_option cmd_clients_options[];
extern const struct program_option cmd_all_options[];  /* for status and hash */
extern const struct program_option cmd_none_options[]; /* no options */
extern const struct program_option cmd_top_options[];
extern const struct program_option cmd_add_options[];
/* for promote and demote */
extern const struct program_option cmd_change_options[];
/* for remove, replace and set */
extern const struct program_option cmd_leave_options[];
extern const struct program_option cmd_tune_options[];
extern const struct program_option cmd_group_options[];
extern const struct program_option cmd_reconcile_options[];
extern const struct program_option cmd_cert_options[];

#endif
