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

struct upstream {
	struct process *process;
	/* identity of the client; "": unknown; NULL: the process itself */
	char *who;
	char group[UPSTREAM_GROUP_MAX];
	unsigned refs;
	struct client_set *set;
	struct client *client;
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

#endif
