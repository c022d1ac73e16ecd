/*
 * spread_leaders.h - distribute the leaders of stream groups evenly among the
 * servers.
 *
 * Elections do not consider how many groups a server leads, and a restarted
 * server leads no groups.  Therefore the server that leads the most groups
 * regularly transfers the leadership of one group to a server that leads at
 * least two fewer groups.
 *
 * A leader is "stranded" if its group works, but group 1 cannot reach it.  The
 * servers without contact to it cannot name it to their clients.  A follower
 * that has contact with both leaders therefore takes over.  The stranded leader
 * cannot decide this: for all it knows, group 1 has no leader at all.
 *
 * Groups with configured leader priorities are never transferred.
 */
#ifndef RAFTD_KAFKA_CLUSTER_SPREAD_LEADERS_H
#define RAFTD_KAFKA_CLUSTER_SPREAD_LEADERS_H

#include <stdint.h>

#include "raftd/kafka/cluster/own_calls.h"

#define SPREAD_EVERY_NS 2000000000ull
/* A new leader of group 1 needs a moment to hear from all servers. */
#define SPREAD_STRANDED_NS 3000000000ull

struct spread {
	uint64_t next_ns;
	struct own_call call;
};

void spread_leaders(struct kafka *);

#endif
