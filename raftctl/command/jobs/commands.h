/*
 * commands.h - the function and the options of the command for job queues.
 */
#ifndef RAFTCTL_COMMAND_JOBS_COMMANDS_H
#define RAFTCTL_COMMAND_JOBS_COMMANDS_H

#include "raftctl/cli/cli.h"

int cmd_job(struct cli *, int, char **);

extern const struct program_option cmd_job_options[];

#endif
