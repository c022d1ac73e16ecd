/*
 * create_stream_groups.h - create the first stream groups of a cluster.
 *
 * A partition never moves to another group.  Therefore several groups are
 * created from the start, so that every current or future server can lead some
 * of them.  A cluster with a single server gets only one group.
 */
#ifndef RAFTD_KAFKA_CLUSTER_CREATE_STREAM_GROUPS_H
#define RAFTD_KAFKA_CLUSTER_CREATE_STREAM_GROUPS_H

#include "raftctl/lib/wire/mp.h"

/* name of the first group; then streams-2, streams-3 and so on */
#define NEWGROUP_NAME "streams"
/* number of groups; divides evenly among two, three or six leaders */
#define NEWGROUP_COUNT 6
#define NEWGROUP_REPLICAS 3
/* the groups are created only at this feature level or higher */
#define NEWGROUP_LEVEL 3

struct kafka;

/*
 * Create the groups if this server leads the first group of the cluster;
 * otherwise do nothing.  `registry` is the list of all registry records,
 * starting with the key REGISTRY_LAST.  The list must not contain a stream
 * group.
 */
void newgroup_create(struct kafka *, struct mp_span registry);

#endif
