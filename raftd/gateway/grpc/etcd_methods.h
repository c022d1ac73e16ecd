/*
 * etcd_methods.h - the methods of etcd, over gRPC or as JSON.
 *
 * A method receives a validated message and responds with messages.  If a
 * client uses JSON, pbjson.h converts the client's requests to messages, and
 * the responses to JSON.
 *
 *	etcd_kv.h		Range, Put, DeleteRange, Txn, Compact
 *	etcd_lease.c		leases
 *	etcd_keepalive.c	renewals of leases
 *	etcd_watch.c		watches
 *	etcd_lock.c		the service v3lock
 *	etcd_election.c		the service v3election
 *	lock_queue.h		the queue that both services use
 *	etcd_cluster.c		members, status and maintenance
 *	etcd_alarm.c		alarms
 *	etcd_snapshot.c		all keys as a database file of etcd
 *	etcd_auth.h		tokens, users and roles
 *	etcd_permissions.h	the permissions that each method requires
 *	health_service.h	gRPC's health service
 *
 * Unsupported methods return Unimplemented.  Documented in raftkit-etcd(7).
 */
#ifndef RAFTD_GATEWAY_GRPC_ETCD_METHODS_H
#define RAFTD_GATEWAY_GRPC_ETCD_METHODS_H

#include "raftd/gateway/etcd/etcd_messages.h"
#include "raftd/gateway/http/exchange.h"

/* The gRPC status codes that the gateway uses. */
enum grpc_code {
	GRPC_OK = 0,
	/* the client has disconnected; this code appears only in metrics */
	GRPC_CANCELED = 1,
	GRPC_UNKNOWN = 2,
	GRPC_INVALID_ARGUMENT = 3,
	GRPC_NOT_FOUND = 5,
	GRPC_PERMISSION_DENIED = 7,
	GRPC_RESOURCE_EXHAUSTED = 8,
	GRPC_FAILED_PRECONDITION = 9,
	GRPC_OUT_OF_RANGE = 11,
	GRPC_UNIMPLEMENTED = 12,
	GRPC_INTERNAL = 13,
	GRPC_UNAVAILABLE = 14,
	GRPC_UNAUTHENTICATED = 16,
};

struct rpc_method {
	const char *name; /* such as "/etcdserverpb.KV/Range" */
	/* URL paths for JSON requests, such as "/kv/range", or NULL.  The
	 * leading /v3 is omitted. */
	const char *json[2];
	const struct pb_schema *request, *response;
	/* Handle a message.  In a stream, the next message is handled only
	 * after the pending call to raftd has completed. */
	void (*call)(struct exchange *, struct pb);
	void (*resume)(struct exchange *);
	void (*close)(struct exchange *);
	bool is_stream;
	/* the method continues after the client has closed its sending side */
	bool outlives_input;
	bool takes_many; /* the client can send several messages */
	/* The error code of this method is always Unknown.  etcd behaves this
	 * way because it executes the method through an internal client, which
	 * keeps the text of an error but drops the code. */
	bool is_indirect;
};

/* The state of an exchange that calls a method of etcd. */
struct rpc {
	const struct rpc_method *method;
	bool is_json, is_taken;
	/* set by a stream's method: do not read the next message yet; do not
	 * end the stream yet */
	bool is_input_paused, owes_responses;
	struct mp_buf text; /* a JSON request, converted to a message */
	/* the last request message; valid until the end of a unary call */
	struct pb request;
	struct mp_buf answer; /* a response that consists of several parts */
	/* bytes of `answer` included in process.output_bytes */
	size_t answer_counted;
	uint64_t count, revision, now, id; /* used by the method */
	unsigned tries;
	/* used by the method: last key of the previous page */
	struct mp_buf after;
	/* state of a method that is a stream */
	void *stream;
	/* State of lock_queue.c and etcd_election.c.  They cannot use `stream`,
	 * because their watches use that field. */
	void *waiter;
	struct past_txn *past_txn; /* used by etcd_txn.c; freed with the call */
	/* Callback of etcd_get_all(), called when `answer` contains all keys of
	 * the revision. */
	void (*on_all_keys)(struct exchange *, uint64_t revision);
	/* Callback of etcd_lease_get_or_grant(). */
	void (*on_lease)(struct exchange *, uint64_t id);
};

static inline struct rpc *
rpc_of(const struct exchange *x)
{
	return x->state;
}

/*
 * Return the handler for a gRPC call or a JSON request, or NULL if there is
 * none.
 */
const struct handler *rpc_find_grpc(struct exchange *);
const struct handler *rpc_find_json(struct exchange *);
/* Return row i of the table of methods, or NULL after the last one. */
const struct rpc_method *rpc_method_at(size_t i);

/*
 * Begin a message with its header.  Revision 0 means the latest known revision.
 */
void rpc_begin(struct exchange *, struct mp_buf *, uint64_t revision);
/* Send a message and release it.  More messages can follow. */
void rpc_send(struct exchange *, struct mp_buf *);
/* Send the last message, release it and end the call. */
void rpc_reply(struct exchange *, struct mp_buf *);
/* Send only a header, and end the call. */
void rpc_reply_header(struct exchange *, uint64_t revision);

/*
 * If ret is 0, do the same as rpc_reply().  If ret is an error, release the
 * message and end the call with rpc_end_bad_reply().
 */
void rpc_reply_or_fail(struct exchange *, struct mp_buf *, int ret);

/*
 * Add the bytes that were appended to rpc.answer since the last check to
 * process.output_bytes.  If the total exceeds the limit, end the call and
 * return false.
 */
bool rpc_count_answer(struct exchange *);
/* Append rpc.answer to this message, send the message, and end the call. */
void rpc_reply_answer(struct exchange *, struct mp_buf *);
/*
 * Send a message that contains only a header, and end the call.  The revision
 * in the header comes from raftd's response.
 */
void rpc_reply_revision(struct exchange *, const struct client_reply *);
/* Free the request, which would otherwise use memory while the client waits. */
void rpc_free_request(struct exchange *);
/* End the call with a status code and a message. */
void rpc_end(struct exchange *, enum grpc_code, const char *message);
/*
 * End the call with the error code and text that etcd uses for this error of
 * raftd.
 */
void rpc_fail(struct exchange *, const struct wire_error *);
/* End the call because the response of raftd is invalid. */
void rpc_end_bad_reply(struct exchange *);
/*
 * Return etcd's status code for an error, and set the message to etcd's text.
 */
enum grpc_code rpc_convert_error(
    const struct wire_error *, const char **message);
/* Return true if a retry would fail in the same way. */
bool rpc_is_final(enum wire_status);
/* Return the timeout for a call. */
uint32_t rpc_timeout_ms(const struct exchange *);

/* Do the same as exchange_call(), with the timeout of rpc_timeout_ms(). */
void rpc_call(struct exchange *, const char *method, struct mp_buf *params,
    unsigned flags, exchange_reply_cb *);

/*
 * Convert a record from raftd to a KeyValue, and append it as field `number`.
 * If the record is nil, append nothing.  Return 0 or -EPROTO.
 */
int rpc_put_record(struct mp_buf *, uint32_t number, struct mp_span record);

/* ---- the methods --------------------------------------------------------- */

void etcd_range(struct exchange *, struct pb);
void etcd_put(struct exchange *, struct pb);
void etcd_delete(struct exchange *, struct pb);
void etcd_txn(struct exchange *, struct pb);
void etcd_compact(struct exchange *, struct pb);
/*
 * Begin the parameters of a transaction without conditions.  The caller appends
 * the operations, and then a map of options.
 */
void etcd_begin_txn(struct mp_buf *, uint32_t operations);

/*
 * Append all keys to rpc.answer, in the format of a RangeResponse, and then
 * call done().  Errors end the call.
 */
void etcd_get_all(
    struct exchange *, void (*done)(struct exchange *, uint64_t revision));

void etcd_lease_grant(struct exchange *, struct pb);
void etcd_lease_revoke(struct exchange *, struct pb);
void etcd_lease_keep_alive(struct exchange *, struct pb);
void etcd_lease_keep_alive_resume(struct exchange *);
void etcd_lease_keep_alive_close(struct exchange *);
void etcd_lease_time_to_live(struct exchange *, struct pb);
void etcd_lease_list(struct exchange *, struct pb);
/* Request the page of leases that follows the lease with ID `after`. */
void etcd_query_leases(struct exchange *, uint64_t after, exchange_reply_cb *);

/*
 * Call then() with the lease ID `id`.  If `id` is 0, grant a new lease and pass
 * its ID instead.  An error ends the client's call.
 */
void etcd_lease_get_or_grant(struct exchange *, uint64_t id,
    void (*then)(struct exchange *, uint64_t id));

void etcd_watch(struct exchange *, struct pb);
void etcd_watch_resume(struct exchange *);
void etcd_watch_close(struct exchange *);
/*
 * Start a watch for the gateway itself.  The callback receives the responses
 * that a client of Watch would get.  The callback must not call raftd or end
 * the watch.  etcd_watch_close() ends the watch.
 */
typedef void etcd_watch_cb(struct exchange *, struct pb response);
void etcd_watch_internal(struct exchange *, struct mp_span key,
    struct mp_span end, uint64_t start, etcd_watch_cb *);

void etcd_lock(struct exchange *, struct pb);
void etcd_unlock(struct exchange *, struct pb);

void etcd_campaign(struct exchange *, struct pb);
void etcd_proclaim(struct exchange *, struct pb);
void etcd_leader(struct exchange *, struct pb);
void etcd_observe(struct exchange *, struct pb);
void etcd_observe_close(struct exchange *);
void etcd_resign(struct exchange *, struct pb);

void etcd_member_list(struct exchange *, struct pb);
void etcd_member_remove(struct exchange *, struct pb);
void etcd_member_promote(struct exchange *, struct pb);
void etcd_status(struct exchange *, struct pb);
void etcd_alarm(struct exchange *, struct pb);
void etcd_hash(struct exchange *, struct pb);
void etcd_defragment(struct exchange *, struct pb);
void etcd_move_leader(struct exchange *, struct pb);

void etcd_snapshot(struct exchange *, struct pb);
void etcd_snapshot_resume(struct exchange *);
void etcd_snapshot_close(struct exchange *);

/*
 * Request raftd's status, which provides values for the response headers.
 * Called once per second.
 */
void gateway_poll_raftd(struct gateway *);

#endif
