/*
 * upstream.h - calls to raftd with the rights of a client.
 *
 * An upstream is a set of connections to raftd.  Each combination of client
 * identity and group has its own upstream.  raftd therefore checks each request
 * as if the client itself had sent it.
 */
#ifndef RAFTD_GATEWAY_COMMON_UPSTREAM_H
#define RAFTD_GATEWAY_COMMON_UPSTREAM_H

#include "raftctl/lib/client/client.h"
#include "raftd/gateway_common/process.h"

/* If there are more upstreams than this, unused ones are freed. */
#define UPSTREAM_IDLE_MAX 64
#define UPSTREAM_GROUP_MAX 40 /* size of a group name, including NUL */

/* One connection to raftd, and its calls. */
struct caller {
	struct upstream *upstream;
	void *handle; /* belongs to the process_env */
};

struct upstream {
	struct process *process;
	/* identity of the client; "": unknown; NULL: the process itself */
	char *who;
	char group[UPSTREAM_GROUP_MAX];
	unsigned refs;
	void *handle;	      /* belongs to the process_env */
	struct caller caller; /* the connection for upstream_call() */
	/* the service that uses the upstream owns this list and defines struct
	 * feed */
	LIST_HEAD(, feed) feeds;
	struct renewal_queue *renewals; /* also owned by the service */
	TAILQ_ENTRY(upstream) link;
};

/*
 * Return the connections for a client and a group, and add a reference.  `who`
 * is NULL for calls of the process itself.  Return NULL if out of memory.
 */
struct upstream *upstream_get(
    struct process *, const char *who, const char *group);
void upstream_release(struct upstream *);
/*
 * Free unused upstreams.  Do not call this function while handling a response
 * of raftd, because the response can belong to an upstream that would be freed.
 */
void upstream_free_idle(struct process *);
void upstream_free_all(struct process *);

/*
 * Open another connection of an upstream, which can receive notifications like
 * client_on_notify().  Return false if out of memory.
 */
bool caller_open(
    struct caller *, struct upstream *, client_notify_cb *, void *ctx);
/* The callbacks of pending calls are not called. */
void caller_close(struct caller *);
size_t caller_pending(const struct caller *);
/* Give up one read, like client_abandon(). */
bool caller_abandon(struct caller *, const void *ctx);
/* Begin a call, like client_call(). */
int caller_call(struct caller *, const char *method, struct mp_span params,
    unsigned flags, uint32_t timeout_ms, client_cb *, void *ctx);
/* Do the same, with all options of a call. */
int caller_send(struct caller *, const struct upstream_call *);
/* Do the same as caller_call(), on the first connection of an upstream. */
int upstream_call(struct upstream *, const char *method, struct mp_span params,
    unsigned flags, uint32_t timeout_ms, client_cb *, void *ctx);

#endif
