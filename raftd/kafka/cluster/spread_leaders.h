/*
 * spread_leaders.h - distribute the leaders of stream groups evenly among the
 * servers.
 *
 * Elections do not consider how many groups a server leads, and a restarted
 * server leads no groups.  Therefore the server that leads the most groups
 * regularly transfers the leadership of one group to a server that leads at
 * least two fewer groups.  Groups with configured leader priorities are never
 * transferred.
 */
#ifndef RAFTD_KAFKA_CLUSTER_SPREAD_LEADERS_H
#define RAFTD_KAFKA_CLUSTER_SPREAD_LEADERS_H

#include <stdint.h>

#include "raftd/kafka/cluster/own_calls.h"

#define SPREAD_EVERY_NS 2000000000ull

struct spread {
	uint64_t next_ns;
	struct own_call call;
};

void spread_leaders(struct kafka *);

#endif
