/*
 * create_stream_groups.h - create the stream groups of the Kafka service.
 *
 * The cluster gets one group per voter, so that each server can lead one.  More
 * groups would split the writes into smaller batches, and each batch has a
 * fixed cost.
 */
#ifndef RAFTD_KAFKA_CLUSTER_CREATE_STREAM_GROUPS_H
#define RAFTD_KAFKA_CLUSTER_CREATE_STREAM_GROUPS_H

#include "raftctl/lib/wire/mp.h"

struct kafka;

/*
 * Create the groups if this server leads the first group of the cluster;
 * otherwise do nothing.  `registry` is the list of all registry records,
 * starting with the key REGISTRY_LAST.  The list must not contain a stream
 * group.
 * NOTE: the list must fit into one page.  After about 500 removed groups, only
 * `raftctl group add --streams` can create the first stream group.
 */
void newgroup_create(struct kafka *, struct mp_span registry);
/*
 * Write the transaction that creates such groups, on any server.  Return false
 * instead if too few servers run, or if there is no room for the groups.
 */
bool newgroup_put_txn(
    struct mp_buf *, const struct kafka *, struct mp_span registry);

#endif
