/*
 * recover_servers.h - recover plan --all: plan the recovery of all groups in
 * the data directories of the remaining servers, or on running servers.
 *
 * Group 1 comes first.  It decides which servers remain in the cluster, and its
 * registry lists the groups that must exist.  Each group then gets the verdict
 * of recover_group.h.  raftkit-recover(5) describes the plan.
 */
#ifndef RAFTCTL_COMMAND_RECOVER_RECOVER_SERVERS_H
#define RAFTCTL_COMMAND_RECOVER_RECOVER_SERVERS_H

#include "raftctl/cli/cli.h"

/* Print the plan for up to SURVIVORS_MAX servers.  Return the exit status. */
int recover_plan_servers(struct cli *, char **dirs, unsigned count);

#endif
