/*
 * job_arguments.h - put the value of a job into the arguments of its command.
 */
#ifndef RAFTCTL_COMMAND_JOBS_JOB_ARGUMENTS_H
#define RAFTCTL_COMMAND_JOBS_JOB_ARGUMENTS_H

#include "raftctl/command/jobs/job_worker.h"

/*
 * Set *argv to the command for this value, in one block that the caller frees.
 * Return 0, -ENOMEM, -EINVAL if an argument would contain a NUL, or -E2BIG if
 * it would be too long.
 */
int job_arguments(
    const struct worker_options *, struct mp_span value, char ***argv);

#endif
