/*
 * job_commands.h - the subcommands that inspect and change queues.  Each
 * returns its exit status.
 */
#ifndef RAFTCTL_COMMAND_JOBS_JOB_COMMANDS_H
#define RAFTCTL_COMMAND_JOBS_JOB_COMMANDS_H

#include "raftctl/command/jobs/job_records.h"

/* list_jobs.c */
int list_jobs(const struct queue *, bool only_failed);
/* List the queues whose keys begin with the prefix. */
int list_queues(struct cli *, struct mp_span prefix);

/* change_jobs.c.  A list of IDs ends with NULL. */
int retry_jobs(const struct queue *, char *const *ids); /* none: all failed */
int start_jobs(const struct queue *, char *const *ids); /* none: all delayed */
int remove_jobs(const struct queue *, char *const *ids);

/* await_jobs.c */
int await_jobs(const struct queue *, char *const *ids);

#endif
