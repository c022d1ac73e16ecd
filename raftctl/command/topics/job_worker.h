/*
 * job_worker.h - take the jobs of a queue, and run a command for each.
 *
 * The worker renews the `taken` key of its job (job_queue.h) three times per
 * time to live.  If the renewals fail, the guard (guard_process.h) kills the
 * command before the key can expire.  Thus two attempts of a job never overlap.
 *
 * An attempt is counted when it begins, so that a job which crashes its workers
 * also fails in the end.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_JOB_WORKER_H
#define RAFTCTL_COMMAND_TOPICS_JOB_WORKER_H

#include "raftctl/cli/cli.h"

struct job_worker_options {
	const char *queue;
	char **command;
	uint64_t attempts_max;
	uint64_t delay_ms; /* pause between a failed attempt and the next one */
	uint64_t ttl_ms;
	bool drain; /* exit when no job is open */
};

/* Run jobs, and return the exit status. */
int job_worker_run(struct cli *, const struct job_worker_options *);

#endif
