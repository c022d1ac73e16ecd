/*
 * drained.h - remember the servers that `group drain` has emptied.
 *
 * An empty server is the first choice for a replica.  Without this list, each
 * drain would therefore fill the server of the previous drain again.  A server
 * counts as drained while it is in the list and has no replica.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_DRAINED_H
#define RAFTCTL_COMMAND_MEMBERS_DRAINED_H

#include "raftctl/command/members/placement.h"

/*
 * Set p->drained, and add the server with index `server` to the list, unless
 * this is a dry run.  Return a negative number if the command should continue,
 * else the exit status.
 */
int drained_update(struct cli *, struct placement *p, int server, bool dry_run);

#endif
