/*
 * listed_replicas.h - choose the replicas that Metadata lists for a partition.
 *
 * Each voter of a stream group has a copy of all its partitions.  Tools take
 * the length of the list as the replication factor, and Terraform expects the
 * factor that it gave.  The list is therefore no longer than the factor of the
 * topic, nor than the number of voters.
 */
#ifndef RAFTD_KAFKA_TOPICS_LISTED_REPLICAS_H
#define RAFTD_KAFKA_TOPICS_LISTED_REPLICAS_H

#include "raftd/kafka/cluster/kafka_cluster.h"

struct listed_replicas {
	int32_t node[REGISTRY_MEMBERS_MAX], insync[REGISTRY_MEMBERS_MAX];
	unsigned count, insync_count;
};

/* Return the length of the list.  The factor 0 means no limit. */
unsigned replicas_count(const struct streams *, unsigned factor);
/*
 * List the leader, then the voters that are in sync, and then the others.
 * Tools take the first one as the preferred leader.  The group can be NULL.
 */
void replicas_choose(
    struct listed_replicas *, const struct streams *, unsigned factor);

#endif
