/*
 * job_worker.h - run a command for each job of a queue.
 *
 * The worker gives its slots (job_slot.h) a connection, timers and processes.
 */
#ifndef RAFTCTL_COMMAND_JOBS_JOB_WORKER_H
#define RAFTCTL_COMMAND_JOBS_JOB_WORKER_H

#include "raftctl/cli/cli.h"
#include "raftctl/command/jobs/job_slot.h"

/* Each slot needs three processes and two descriptors. */
#define WORKER_SLOTS_MAX 256

struct worker_options {
	const char *queue; /* its name */
	struct slot_options slot;
	uint64_t slots; /* number of jobs that run at once */
	char **command;
	bool appends_value;	 /* as the last argument */
	const char *placeholder; /* for the value in the arguments, or NULL */
};

/* Run jobs, and return the exit status. */
int job_worker_run(struct cli *, const struct worker_options *);

#endif
