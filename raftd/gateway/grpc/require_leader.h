/*
 * require_leader.h - fail calls early if the client requires a leader and this
 * server has lost its leader.
 *
 * etcd clients require a leader with the header "hasleader: true".  The early
 * error lets them move to another server before their leases expire.  As in
 * etcd, the gateway refuses new calls and ends open streams.  Unary calls that
 * have already begun continue, so a client keeps its place in a lock's queue.
 *
 * raftd decides when the leader is lost: after two election timeouts without a
 * leader, it refuses requests with NO_LEADER.  While raftd's status shows no
 * leader, the gateway sends requests to find out when this happens.
 */
#ifndef RAFTD_GATEWAY_GRPC_REQUIRE_LEADER_H
#define RAFTD_GATEWAY_GRPC_REQUIRE_LEADER_H

#include <stdbool.h>
#include <sys/queue.h>

struct timer;
struct exchange;
struct gateway;

/* The gateway's knowledge about the leader.  The initial state is all zero. */
struct require_leader {
	LIST_HEAD(, exchange) streams; /* open streams that require a leader */
	struct timer *retry;	       /* timer of the next probe, or NULL */
	bool is_probing;	       /* a probe is waiting for raftd */
	bool is_lost;
};

/* Return true if this is a stream that must end when the leader is lost. */
bool require_leader_ends(const struct exchange *);
/* Add a new call to the list of streams, if require_leader_ends() is true. */
void require_leader_start(struct exchange *);
/*
 * Check a message of a call.  If the call requires a leader and the leader is
 * lost, end the call and return false.
 */
bool require_leader_check(struct exchange *);
/* Remove a closed call from the list of streams. */
void require_leader_close(struct exchange *);
/* End a call with etcd's error "no leader". */
void require_leader_fail(struct exchange *);

/* Begin to probe if gateway.leader is 0.  Call this after each status. */
void require_leader_probe(struct gateway *);
void require_leader_release(struct require_leader *);

#endif
