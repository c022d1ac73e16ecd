/*
 * lease_client.h - connect a command that keeps a lease alive to the cluster.
 */
#ifndef RAFTCTL_COMMAND_PROCESS_LEASE_CLIENT_H
#define RAFTCTL_COMMAND_PROCESS_LEASE_CLIENT_H

#include "raftctl/cli/cli.h"

/*
 * Create a client that leaves a silent server early enough to renew a lease
 * with this time to live.  Return a negative number, or print an error and
 * return the exit status.  In both cases, the caller frees *client and *set.
 */
int lease_client_open(struct cli *, struct event_base *, uint64_t ttl_ms,
    bool seeks_leader, struct client_set **set, struct client **client);

#endif
