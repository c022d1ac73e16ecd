/*
 * pool.h - the connections of a handle and of its watches, locks and keys.
 *
 * Each of these has its own connection, so that none can delay another.  They
 * share the TLS files, the cluster, the server that has worked last, and a few
 * idle connections.  The pool exists until it is closed and has no connection
 * left.
 *
 * Threads: only the thread of the handle takes connections and closes the pool.
 * Any thread can confirm and return its own connection.
 */
#ifndef RAFTCTL_LIB_PUBLIC_POOL_H
#define RAFTCTL_LIB_PUBLIC_POOL_H

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/route.h"
#include "raftctl/lib/client/servers/settings.h"

struct pool;

struct connection {
	struct client_sync *sync;
	/* Used by pool.c. */
	struct pool *pool;
	struct route route; /* at the start, or at the last confirmation */
	bool is_confirmed;  /* since it was taken */
	uint64_t returned_ns;
	char cluster[CLIENT_CLUSTER_LEN_MAX + 1]; /* as it was last shared */
};

/* Create a pool with a copy of the settings, or return NULL without memory. */
struct pool *pool_open(const struct settings *);
void pool_close(struct pool *);

/* Create a connection.  Return 0, or an error of client_sync_open(). */
int pool_connect(struct pool *, const struct client_config *,
    struct connection **, struct errtext *);
/* Take an idle connection to the working server, or return NULL. */
struct connection *pool_take_idle(struct pool *);
/* Record that the current server of the connection has served a request. */
void pool_confirm(struct connection *);
/*
 * Tell the pool if the connection has entered a cluster, or has found it
 * replaced.  Return false if the connection is not in the pool's cluster.
 */
bool pool_share_cluster(struct connection *);
/* Close a connection.  The callbacks of its pending calls are not called. */
void pool_disconnect(struct connection *);
/* Keep a connection for pool_take_idle() if it is of use, or else close it. */
void pool_return(struct connection *);

#endif
