/*
 * assigned_replicas.h - read the lists of servers that clients give for
 * partitions.
 *
 * All partitions of a stream group are on the same servers.  An assignment can
 * therefore only be honored by a group that has a voter on each named server.
 * part.servers has the distinct servers of all lists of a part, and part.factor
 * the length of each list.
 */
#ifndef RAFTD_KAFKA_TOPICS_ASSIGNED_REPLICAS_H
#define RAFTD_KAFKA_TOPICS_ASSIGNED_REPLICAS_H

#include "raftd/kafka/cluster/kafka_cluster.h"
#include "raftd/kafka/cluster/kafka_request.h"

/* The lists that have been read so far.  Begin with a zeroed struct. */
struct assignment {
	int32_t node[REGISTRY_MEMBERS_MAX];
	unsigned nodes;
	unsigned factor;
	const char *refusal;
};

/* Read the list of one partition. */
void assignment_read(struct request *, struct assignment *);
/* Store the lists in the part, or set an error.  Do nothing without a list. */
void assignment_store(struct part *, const struct assignment *);
/* Return true if each server of the part has a voter of the group. */
bool assignment_fits(const struct part *, const struct streams *);

#endif
