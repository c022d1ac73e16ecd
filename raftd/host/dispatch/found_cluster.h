/*
 * found_cluster.h - found a cluster with empty directories: the method `init`.
 *
 * A server with `join` and an empty directory has no vote (data_loss.c, rule
 * 7).  `raftctl init` sends the same list of founders to each of them.  The
 * list names each founder's directory by its uuid, and the cluster ID is the
 * hash of the list.  These rules follow:
 *
 *  1. A server accepts only a list that names its own directory.  A repeated or
 *     delayed request therefore gives no vote to the successor of a lost disk.
 *  2. A directory gets a cluster ID only once.  Requests with the same list
 *     have the same effect in any order, and all others are refused.
 *  3. The list must have exactly the servers of the setting `join`.  Servers
 *     that have lost their disks thus cannot leave out one that has the data.
 *  4. That setting is outdated if the cluster has grown.  A server therefore
 *     refuses while a cluster asks for its ID.  After its start, it first gives
 *     the members time to connect.
 *
 * A founder saves the cluster ID, writes entry 1 as a bootstrap does, and
 * restarts to read it.  After a crash between the two writes, it gets the entry
 * from a leader or from the repeated request.  raftrpc(5) has the format.
 */
#ifndef RAFTD_HOST_DISPATCH_FOUND_CLUSTER_H
#define RAFTD_HOST_DISPATCH_FOUND_CLUSTER_H

#include "raftd/host/base/base.h"

/* Execute and answer the method `init`. */
void found_request(struct host *, struct request *);

#endif
