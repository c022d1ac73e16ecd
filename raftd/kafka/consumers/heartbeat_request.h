/*
 * heartbeat_request.h - ConsumerGroupHeartbeat, the request of KIP-848.
 */
#ifndef RAFTD_KAFKA_CONSUMERS_HEARTBEAT_REQUEST_H
#define RAFTD_KAFKA_CONSUMERS_HEARTBEAT_REQUEST_H

#include "raftd/kafka/coordinator/group_heartbeat.h"

struct request;

enum {
	LIST_NAMES = 1 << 0,   /* write the name of a topic after its UUID */
	LIST_TARGETS = 1 << 1, /* instead of the current assignment */
};

/* Write the structure that lists the partitions of a member. */
void heartbeat_put_partitions(struct request *, const struct group *,
    const struct member *, unsigned flags);

#endif
