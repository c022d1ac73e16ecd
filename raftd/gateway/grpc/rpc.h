/*
 * rpc.h - a call of a method of etcd, over gRPC or as JSON.
 *
 * A method receives a validated message and responds with messages.  If a
 * client uses JSON, pbjson.h converts the client's requests to messages, and
 * the responses to JSON.
 */
#ifndef RAFTD_GATEWAY_GRPC_RPC_H
#define RAFTD_GATEWAY_GRPC_RPC_H

#include "raftd/gateway/grpc/etcd_messages.h"
#include "raftd/gateway/grpc/output_turns.h"
#include "raftd/gateway/grpc/pbjson.h"
#include "raftd/gateway/http/exchange.h"

/* size of the prefix of a gRPC message: a flag and a length */
#define RPC_PREFIX_LEN 5

struct timer;

/* The gRPC status codes that the gateway uses. */
enum grpc_code {
	GRPC_OK = 0,
	/* the client has disconnected; this code appears only in metrics */
	GRPC_CANCELED = 1,
	GRPC_UNKNOWN = 2,
	GRPC_INVALID_ARGUMENT = 3,
	GRPC_DEADLINE_EXCEEDED = 4,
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
	/* the stream has one request, which takes its turn in call_queue.h */
	bool begins_as_unary;
	/* the method continues after the client has closed its sending side */
	bool outlives_input;
	bool is_download; /* the stream ends by itself */
	bool takes_many;  /* the client can send several messages */
	/* The error code of this method is always Unknown.  etcd behaves this
	 * way because it executes the method through an internal client, which
	 * keeps the text of an error but drops the code. */
	bool is_indirect;
	/* etcd's Go client repeats it after Unavailable with any message */
	bool is_repeatable;
};

/* The state of an exchange that calls a method of etcd. */
struct rpc {
	const struct rpc_method *method;
	bool is_json, is_taken;
	/* set by a stream's method: do not read the next message yet; do not
	 * end the stream yet */
	bool is_input_paused, owes_responses;
	bool has_bad_timeout;	  /* see deadline_init() */
	bool is_sliced, has_more; /* used by etcd_range.c */
	struct mp_buf text;	  /* a JSON request, converted to a message */
	struct pbjson_scan scan;  /* of the next JSON message in a stream */
	/* the last request message; valid until the end of a unary call */
	struct pb request;
	/* the same, but not replaced by the parts of a transaction */
	struct pb checked;
	struct mp_buf answer; /* a response that consists of several parts */
	/* bytes of `answer` included in process.output_bytes */
	size_t answer_counted;
	uint64_t count, revision, now, id; /* used by the method */
	unsigned tries;
	uint64_t timeout_ns;	/* UINT64_MAX: none */
	struct timer *deadline; /* see deadline.h; NULL: not started */
	/* used by the method: last key of the previous page */
	struct mp_buf after;
	struct turn turn; /* of a range with several pages */
	/* continues the call after a wait in call_queue.c */
	void (*on_turn)(struct exchange *);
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
 * Begin a message with its header.  Revision 0 means the latest known revision.
 */
void rpc_begin(struct exchange *, struct mp_buf *, uint64_t revision);
/* Send a message and release it.  More messages can follow. */
void rpc_send(struct exchange *, struct mp_buf *);

/* The last fields of a message, which several streams of a method send. */
struct rpc_part {
	struct mp_span fields;
	struct shared_bytes *grpc; /* contains the fields */
	struct shared_bytes *json; /* NULL until needed; the caller frees it */
};

/*
 * Send a message of a stream that ends with a part, and release the message.
 * The caller has checked that the memory suffices.
 */
void rpc_send_with_part(struct exchange *, struct mp_buf *, struct rpc_part *);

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
 * process.output_bytes.  If the client exceeds its share, end the call and
 * return false.
 */
bool rpc_count_answer(struct exchange *);
/* Send rpc.answer as a message, and empty it.  More messages can follow. */
void rpc_send_answer(struct exchange *);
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
/* Refuse the call of a blocked client.  The method can be NULL. */
void rpc_fail_blocked(
    struct exchange *, const struct rpc_method *, const struct wire_error *);
/* End a call that waits for an event, so that its client goes elsewhere. */
void rpc_end_waiting(struct exchange *);
/* End the call because the response of raftd is invalid. */
void rpc_end_bad_reply(struct exchange *);
/*
 * Return etcd's status code for an error, and set the message to etcd's text.
 */
enum grpc_code rpc_convert_error(
    const struct wire_error *, const char **message);
/*
 * Count a completed call.  Do not count a request that was refused before the
 * method lookup.
 */
void rpc_count_call(const struct exchange *, enum grpc_code);
/* Return true if a retry would fail in the same way. */
bool rpc_is_final(enum wire_status);
/* Return the timeout for a call to raftd, within the client's deadline. */
uint32_t rpc_timeout_ms(const struct exchange *);

/* Do the same as auth_call(), with the timeout of rpc_timeout_ms(). */
void rpc_call(struct exchange *, const char *method, struct mp_buf *params,
    unsigned flags, exchange_reply_cb *);

/*
 * Convert a record from raftd to a KeyValue, and append it as field `number`.
 * If the record is nil, append nothing.  Return 0 or -EPROTO.
 */
int rpc_put_record(struct mp_buf *, uint32_t number, struct mp_span record);

#endif
