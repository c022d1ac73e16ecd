/*
 * key_walk.h - visit the keys with a prefix in the first group, for a request.
 *
 * The keys come from the leader, one page at a time.  The walk does not check
 * the rights of the client.
 */
#ifndef RAFTD_KAFKA_CLUSTER_KEY_WALK_H
#define RAFTD_KAFKA_CLUSTER_KEY_WALK_H

#include "raftd/kafka/cluster/kafka_request.h"

/* Process one key.  `name` is the rest after the prefix. */
typedef void key_walk_cb(
    struct request *, struct mp_span name, struct mp_span value, uint64_t rev);

/* The state of the request must begin with this structure. */
struct key_walk {
	const char *prefix;
	key_walk_cb *visit;
	enum kafka_error failure; /* the value of r->error if a call fails */
	/* A costly visit() adds its steps, see pattern.h.  After too many, the
	 * page ends early, so that the other clients get their turn. */
	size_t steps;
};

/* Visit the keys, and continue with next().  Stop early if r->error is set. */
void key_walk_start(
    struct request *, struct key_walk, void (*next)(struct request *));

#endif
