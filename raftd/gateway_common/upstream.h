/*
 * upstream.h - calls to raftd with the rights of a client.
 *
 * An upstream is a set of connections to raftd.  Each combination of a client's
 * name, its address and a group has its own upstream.  raftd therefore checks
 * each request as if the client itself had sent it, and counts it in the share
 * of that user.  If descriptors are scarce, new clients of one name share an
 * upstream without an address.
 *
 * The clients of one user share the upstream.  raftd serves the writes of a
 * connection in order, so an upstream has several lanes for calls.  The more a
 * client has open, the higher its lane.  Small clients thus pass large ones.
 * A lane is no queue: it is a further connection in raftd's fair_queue.  A
 * queue in the gateway could not let a call pass those that raftd has received.
 */
#ifndef RAFTD_GATEWAY_COMMON_UPSTREAM_H
#define RAFTD_GATEWAY_COMMON_UPSTREAM_H

#include "raftctl/lib/client/client.h"
#include "raftd/gateway_common/process.h"
#include "raftd/gateway_common/usage.h"

/* Unused upstreams without an address stay, unless there are more than this. */
#define UPSTREAM_IDLE_MAX 64
/* An upstream counts as used for this long after its last reference. */
#define UPSTREAM_KEEP_NS (5000 * TIMER_MS)
#define UPSTREAM_LANES 4

/* One connection to raftd, and its calls. */
struct caller {
	struct upstream *upstream;
	void *handle; /* belongs to the process_env */
	LIST_ENTRY(caller) link;
};

struct upstream {
	struct process *process;
	/* identity of the client; "": unknown; WIRE_SERVER: the process */
	const char *who;
	const char *from; /* origin of the client, or "" */
	const char *group;
	unsigned refs;
	uint64_t released_ns;
	void *handle; /* belongs to the process_env */
	/* Lane 0 is opened first and closed last, the others when needed. */
	struct caller lane[UPSTREAM_LANES];
	struct usage usage;
	/* the service that uses the upstream owns this list and defines struct
	 * feed */
	LIST_HEAD(, feed) feeds;
	struct renewal_queue *renewals; /* also owned by the service */
	RB_ENTRY(upstream) node;
	char text[]; /* of the three strings */
};

/*
 * Return the connections for a client and a group, and add a reference.  `who`
 * is WIRE_SERVER for calls of the process itself.  `from` is "", or comes from
 * the client's first upstream.  Return NULL if out of memory.
 */
struct upstream *upstream_get(
    struct process *, const char *who, const char *from, const char *group);
/* Do the same for the first upstream of a client, which is in group 1. */
struct upstream *upstream_of_new_client(
    struct process *, const char *who, const char *origin);
void upstream_release(struct upstream *);
/*
 * Free unused upstreams.  Do not call this function while handling a response
 * of raftd, because the response can belong to an upstream that would be freed.
 */
void upstream_free_idle(struct process *);
void upstream_free_all(struct process *);

/* Return the lane for a client that has this many bytes of calls open. */
unsigned upstream_choose_lane(const struct process *, size_t bytes);
/* Return the connection of a lane, or NULL if out of memory. */
struct caller *upstream_lane(struct upstream *, unsigned lane);
/* Return true if a new call in this lane could only wait, or would be late. */
bool upstream_is_full(const struct upstream *, unsigned lane);
/* Return the number of open calls in all lanes. */
size_t upstream_pending(const struct upstream *);

/*
 * Open another connection of an upstream, which can receive notifications like
 * client_on_notify().  Return false if out of memory.
 */
bool caller_open(
    struct caller *, struct upstream *, client_notify_cb *, void *ctx);
/* The callbacks of pending calls are not called. */
void caller_close(struct caller *);
/* Begin a call, like client_call(). */
int caller_send(struct caller *, const struct upstream_call *);
/* Begin a call without options on the first connection of an upstream. */
int upstream_call(struct upstream *, const char *method, struct mp_span params,
    unsigned flags, uint32_t timeout_ms, client_cb *, void *ctx);
/* Give up a call, like client_abandon().  See upstream_call.handle. */
void upstream_abandon(struct process *, void *handle, bool is_certain);

#endif
