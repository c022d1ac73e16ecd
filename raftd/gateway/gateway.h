/*
 * gateway.h - the process raftd-gateway, which serves HTTP and etcd clients on
 * behalf of one raftd.
 *
 * raftd/gateway_common/ contains the code that this process shares with the
 * processes for other protocols.
 *
 * Each subfolder calls only those that are listed before it:
 *
 *	http/		a request and its response, over HTTP/1.1 and HTTP/2
 *	auth/		check the users and permissions of both APIs
 *	grpc/		messages and responses, over gRPC and as JSON
 *	watch/		etcd's service Watch
 *	etcd/		the other methods of etcd
 *	curl/		/v1/kv, an HTTP API for curl, and pages such as /metrics
 *
 * The files in this folder connect the subfolders:
 *
 *	startup.c	start the process, and do its periodic work
 *	route.c		choose the handler of a request
 *	method_table.c	the table of etcd's methods
 *	rpc_input.c	read the messages of a call, and pass them to its method
 */
#ifndef RAFTD_GATEWAY_GATEWAY_H
#define RAFTD_GATEWAY_GATEWAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/gateway/auth/auth_state.h"
#include "raftd/gateway/grpc/call_queue.h"
#include "raftd/gateway/grpc/call_times.h"
#include "raftd/gateway/grpc/output_turns.h"
#include "raftd/gateway/grpc/require_leader.h"
#include "raftd/gateway_common/process.h"

/*
 * Limit for all request bodies in memory.  Above it, the gateway refuses the
 * oldest incomplete request of a large client, see usage.h.
 */
#define GATEWAY_INPUT_MAX (256u << 20)
/*
 * Limit on open calls to raftd per user.  Above it, new requests are refused.
 * A write is open until raftd responds or the call times out, even if the
 * client cancels the call or disconnects.
 */
#define GATEWAY_CALLS_MAX 65536
/*
 * Limit of the total size of all open calls, in bytes.  Above it, the requests
 * of large clients are refused, but slow_down.h usually prevents that.  The
 * gateway and its client library each keep a copy of the parameters.
 */
#define GATEWAY_CALL_BYTES_MAX (256u << 20)
/* Limit for USAGE_OPEN.  Above it, large clients can begin nothing new. */
#define GATEWAY_OPEN_MAX (256u << 20)
#define GATEWAY_CALL_OVERHEAD 1536 /* memory of a call without parameters */
#define GATEWAY_TXN_OPS 128	   /* default of txn_ops_max */
#define GATEWAY_REQUEST_MS 10000   /* timeout of requests that do not set one */
#define GATEWAY_LOCK_LISTS 251	   /* see gateway.lock_writes */

struct exchange;
struct exchange_router;
struct queued_client;
TAILQ_HEAD(exchange_list, exchange);
LIST_HEAD(queued_clients, queued_client);

struct gateway {
	struct process process; /* first member, see gateway_of() */
	const struct exchange_router *router;
	size_t in_max; /* largest request body */
	/* largest write request of an etcd client; 0: only in_max applies */
	size_t request_max;
	uint32_t txn_ops_max; /* longest list in a transaction */
	/* requests with incomplete bodies, oldest first */
	struct exchange_list unfinished;
	unsigned requests; /* number of requests since the last tick */
	/* the process uses SCHED_BATCH, see startup.c */
	bool uses_batch;
	size_t input_bytes, open_bytes;
	size_t call_bytes;   /* size of all open calls, except for long polls */
	struct timer resume; /* see slow_down.h */
	struct call_queue call_queue;
	struct output_turns range_turns, watch_turns;
	/* number of watches that raftd is still starting although their clients
	 * have disconnected */
	size_t orphaned_watches;
	/* the sources that other watches can join, see watch_internal.h */
	RB_HEAD(source_tree, source) watch_sources;
	LIST_HEAD(, stream) watch_streams;
	uint64_t swept_ns; /* see end_stalled() in watch_turns.c */
	/* the last state that raftd reported, see etcd_cluster.c */
	uint64_t cluster, member, term, leader, revision;
	char address[256]; /* address that raftd reports to clients */
	/* time when raftd lost its leader; 0: there is a leader */
	uint64_t leaderless_ns;
	uint64_t leaders_seen; /* by raftd, since its start */
	bool is_polling;
	/* the store has revision 0, see etcd_await_first_revision() */
	bool is_empty;
	/* a request for the first revision has completed */
	bool has_revision;
	struct upstream *self;
	struct calls calls;
	struct require_leader require_leader;
	uint64_t progress_ms; /* interval of progress notifications */
	uint64_t election_ms; /* --election of raftd */
	struct auth_state auth;
	/* clients of lock_queue.h whose keys are being written, by lease */
	struct queued_clients lock_writes[GATEWAY_LOCK_LISTS];
	size_t waiting; /* number of requests in exchange_begin_wait() */
};

static inline struct gateway *
gateway_of(struct process *d)
{
	return (struct gateway *)d;
}

#endif
