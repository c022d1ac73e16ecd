/*
 * exchange.h - an HTTP request and its response.
 *
 * A connection (connection.h) creates an exchange for each request, over
 * HTTP/1.1 or HTTP/2.  The path and the content type determine the handler.
 * The handler reads the body as it arrives, and writes the response.
 *
 * Ownership: reference counted.  The connection holds a reference until the
 * response is sent or the client disconnects.  After that, conn is NULL, and
 * further output is discarded.  Each outstanding call to raftd holds another
 * reference.
 *
 * Limits: a body has at most in_max bytes (gateway.h).  The body must be
 * complete within EXCHANGE_BODY_NS, unless the handler accepts a stream.
 */
#ifndef RAFTD_GATEWAY_HTTP_EXCHANGE_H
#define RAFTD_GATEWAY_HTTP_EXCHANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/traceparent.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/gateway_common/inserts.h"
#include "raftd/gateway_common/usage.h"

#define EXCHANGE_BODY_NS 60000000000ull
/* The longest wait of a call for its turn, unless the client says less. */
#define EXCHANGE_WAIT_MS 600000
/*
 * Length limit for path and query.  It is high because percent encoding can
 * triple the length of a key.
 */
#define EXCHANGE_PATH_MAX 16384
/*
 * Cache-Control of every response, except in gRPC.  "no-cache" would let a
 * proxy keep values on its disk, and confirm them with the tag of another
 * cluster.
 */
#define EXCHANGE_CACHING "no-store"
#define EXCHANGE_HEADER_MAX 1024 /* longest header value that we use */
#define EXCHANGE_STATE_MAX 336
/* size of the buffer for path and headers; a gRPC call needs 100 bytes */
#define EXCHANGE_TEXT_LEN 160
/*
 * Limit for unsent output.  Above this limit, a handler stops writing until its
 * resume() callback is called.
 */
#define EXCHANGE_OUT_HIGH (256u * 1024)

struct auth_guard;
struct conn;
struct exchange;
struct gateway;
struct shared_bytes;

/* The request headers that the gateway uses. */
enum header {
	HEADER_ACCEPT,
	HEADER_CONTENT_ENCODING,
	HEADER_CONTENT_RANGE,
	HEADER_CONTENT_TYPE,
	HEADER_IF_MATCH,
	HEADER_IF_NONE_MATCH,
	HEADER_LAST_EVENT_ID,
	HEADER_GRPC_ENCODING,
	HEADER_GRPC_TIMEOUT,
	HEADER_HASLEADER,
	HEADER_SEC_FETCH_SITE,
	/* The following headers are not lists: the first one counts.  A value
	 * that is too long is truncated. */
	HEADER_HOST,
	HEADER_FORWARDED_HOST,
	HEADER_ORIGIN,
	HEADER_SEC_FETCH_MODE,
	HEADER_ACCEPT_LANGUAGE,
	HEADER_CONNECTION,
	HEADER_TOKEN,
	HEADER_AUTHORIZATION,
	HEADER_COUNT
};

struct client_reply;
/* Called when the exchange has new output. */
typedef void exchange_ready_cb(struct conn *, struct exchange *);
typedef void exchange_reply_cb(struct exchange *, const struct client_reply *);

struct handler {
	/* Called at the start of the request, and again with in_ended set at
	 * the end of the body.  With is_stream or wants_parts, also called
	 * after each part of the body. */
	void (*input)(struct exchange *);
	/* Called when all output was sent, so that the handler can write more.
	 * NULL: not needed. */
	void (*resume)(struct exchange *);
	/* Free the handler's state when the last reference is dropped.  NULL:
	 * nothing to free. */
	void (*release)(struct exchange *);
	/* Called when the client has disconnected, or has received the whole
	 * response.  NULL: not needed. */
	void (*close)(struct exchange *);
	/* Send an error.  NULL: errors are sent as JSON in the format of
	 * raftctl. */
	void (*fail)(struct exchange *, const struct wire_error *);
	/* Called repeatedly while the process drains.  End the response if it
	 * waits for an event.  NULL: the response always ends by itself. */
	void (*drain)(struct exchange *);
	bool is_stream; /* the body can continue indefinitely */
	bool wants_parts;
};

/* The callbacks that connect exchanges to the APIs, see route.c. */
struct exchange_router {
	/* Return the handler for a request, or NULL if there is none. */
	const struct handler *(*find_handler)(struct exchange *);
	/* Send an error to a gRPC client if there is no handler.fail(). */
	void (*fail_grpc)(struct exchange *, const struct wire_error *);
};

/* What auth/ knows about a request. */
struct exchange_auth {
	bool is_public; /* the request needs no right */
	/* NULL until auth_allows() has permitted the request */
	const struct auth_guard *guard;
	bool has_login; /* the request holds the upstream of its user */
	bool is_local;	/* the request works without a leader */
	bool is_stream; /* the request is in the list auth_state.streams */
	TAILQ_ENTRY(exchange) link;
	uint8_t steps;
	uint64_t table_rev; /* the table that has permitted the request */
	/* points into that table; empty without authentication */
	struct mp_span user;
	/* right that the keys of the named leases require; 0: no leases */
	uint8_t lease_right;
	struct mp_buf leases;		    /* array of uint64_t */
	void (*restart)(struct exchange *); /* see auth_poll() */
};

struct exchange {
	struct gateway *gateway;
	/* NULL: the client has disconnected or has the whole response */
	struct conn *conn;
	/* calls to raftd with the client's rights; valid as long as `conn` */
	struct upstream *upstream;
	exchange_ready_cb *ready; /* callback of the connection */
	unsigned refs;
	const struct handler *handler;
	void *state; /* owned by the handler */
	/* callback of the outstanding call, or NULL */
	exchange_reply_cb *reply;
	size_t call_len; /* of the outstanding call, as counted in call_bytes */
	void *open_call; /* for upstream_abandon(), or NULL */
	uint32_t wait_ms; /* limit for a call that waits for its turn */
	struct usage usage;

	char method[16];
	/* percent-encoded, as received; `query` is "" if the URL has no
	 * query */
	char *path, *query;
	char *header[HEADER_COUNT]; /* NULL: not in the request */
	/* Buffer for path and headers; strings that do not fit go on the
	 * heap. */
	char text[EXCHANGE_TEXT_LEN];
	size_t text_len;
	size_t heap_len;	/* of those strings */
	size_t open_len;	/* as counted in USAGE_OPEN, without watches */
	bool is_grpc;		/* the content type is that of gRPC */
	bool has_browser_agent; /* the header User-Agent names a browser */
	bool has_traceparent;
	struct trace_context trace; /* for the calls to raftd */
	struct mp_buf in;
	size_t in_read; /* bytes that the handler has processed */
	bool in_ended;
	/* the response waits for an event, and can therefore take unlimited
	 * time */
	bool is_endless;
	bool is_unfinished; /* the exchange is in the list gateway.unfinished */
	/* exchange_check_limits() has accepted the request */
	bool is_accepted;
	uint64_t began_ns;
	TAILQ_ENTRY(exchange) unfinished;
	struct fair_node *place; /* see call_queue.h */
	uint64_t queued_ns;
	uint32_t begun_before;
	struct conn *waited_on; /* during and after that wait, until close() */
	size_t body_len, reserved_len;
	LIST_ENTRY(exchange) needs_leader; /* see require_leader.h */

	struct exchange_auth auth;

	int status; /* 0: no response yet */
	const char *type;
	struct mp_buf
	    out_headers; /* additional headers, each as "name\0value\0" */
	struct mp_buf out;
	struct inserts inserts; /* of `out`; only those that are not sent */
	size_t out_sent;
	bool out_ended;
	bool is_cut_short; /* see exchange_end_with_error() */
	/* The client uses HTTP/1.0.  It notices a missing end for certain only
	 * if the response announces its length. */
	bool needs_length;
	/* length of a body that is sent in several parts; 0: unknown */
	uint64_t announced_len;
	/* this is a gRPC response, which ends with grpc_status and
	 * grpc_message */
	bool has_trailers;
	int grpc_status;
	char grpc_message[256];

	/* used by the connection */
	int32_t stream; /* 0: the connection uses HTTP/1 */
	bool is_started, is_deferred, is_drained;
	bool is_paced, is_held; /* see http2.h */
	bool has_long_header;	/* the request header is too long */
	/* HTTP/2: the request has a valid or an invalid Content-Length */
	bool has_length, has_bad_length;
	uint64_t length_left; /* announced bytes that have not arrived */
	TAILQ_ENTRY(exchange) drained, open;
	/* the callback of the outstanding call also handles errors */
	bool handles_errors;
};

/* Return NULL if out of memory. */
struct exchange *exchange_new(
    struct gateway *, struct conn *, exchange_ready_cb *);
/*
 * Return memory for a handler's state of up to EXCHANGE_STATE_MAX bytes.  The
 * memory is not initialized, and is freed with the exchange.
 */
static inline void *
exchange_state(struct exchange *x)
{
	return x + 1;
}
void exchange_ref(struct exchange *);
void exchange_unref(struct exchange *);

/*
 * Called by connections to store the request target or a header.  Return 0 or
 * -E2BIG.
 */
int exchange_set_target(struct exchange *, const char *, size_t len);
int exchange_store_header(struct exchange *, const char *name, size_t name_len,
    const char *value, size_t len);
/* Called after all headers were received: find the handler and call it. */
void exchange_start(struct exchange *);
void exchange_input(struct exchange *, const void *, size_t len);
void exchange_input_end(struct exchange *);
/* Called if the client has closed, but may still read the response. */
void exchange_half_close(struct exchange *);
/* Called repeatedly while the process drains, see handler.drain(). */
void exchange_drain(struct exchange *);
/* Drop the reference of the connection. */
void exchange_detach(struct exchange *);

/*
 * Called by handlers to set the HTTP status and the content type.  `type` must
 * be a string literal or NULL.
 */
void exchange_set_status(struct exchange *, int status, const char *type);
__attribute__((format(printf, 3, 4))) void exchange_add_header(
    struct exchange *, const char *name, const char *fmt, ...);
void exchange_put(struct exchange *, const void *, size_t len);
/* Append a prefix and a buffer, and release the buffer. */
void exchange_put_buf(
    struct exchange *, const void *prefix, size_t len, struct mp_buf *);
/* Append bytes that are not copied.  Other output must precede them. */
void exchange_put_shared(
    struct exchange *, struct shared_bytes *, struct mp_span);
static inline size_t
exchange_unsent(const struct exchange *x)
{
	return x->out.len - x->out_sent + x->inserts.len;
}
/* Called by connections to move unsent output to their own. */
void exchange_pull(struct exchange *, size_t len);
/* Free the output, including any that was not sent. */
void exchange_free_output(struct exchange *);
/* Called by connections when all output was sent, see handler.resume(). */
void exchange_output_sent(struct exchange *);
/* Free the body after the handler has processed it. */
void exchange_free_input(struct exchange *);
/* Add headers that prevent proxies from buffering an endless response. */
void exchange_disable_buffering(struct exchange *);
/* Send the output written so far. */
void exchange_flush(struct exchange *);
void exchange_end(struct exchange *);
/*
 * End a response whose output ends with an error.  If the status was already
 * sent, the connection breaks off the response after that output, so that the
 * client cannot mistake it for a complete one.
 */
void exchange_end_with_error(struct exchange *);
/* Count more or fewer bytes of memory, for the process and for the client. */
void exchange_count(struct exchange *, enum usage_kind, int64_t bytes);
/* Count more bytes in USAGE_OPEN and return true, if the client has room. */
bool exchange_add_state(struct exchange *, size_t len);
/* Return true if the response may grow by this many bytes. */
bool exchange_may_grow(const struct exchange *, size_t len);
/*
 * Check the limits for outstanding calls to raftd.  If a limit is exceeded,
 * refuse the request and return false.  Once a request is accepted, it is not
 * checked again, because it may already have changed data.
 */
bool exchange_check_limits(struct exchange *);
/*
 * Wait for an event other than the response to auth_call().  The wait
 * counts as the open call of the request, and holds a reference.
 *
 * exchange_begin_wait() returns false if it has refused the request.
 * exchange_end_wait() returns true if the client still expects a response.  The
 * caller then continues the request.  Finally, exchange_resume() handles the
 * input that has arrived in the meantime, and drops the reference.
 */
bool exchange_begin_wait(struct exchange *);
bool exchange_end_wait(struct exchange *);
void exchange_resume(struct exchange *);
/* Send an error in the client's format: JSON, or gRPC trailers. */
void exchange_fail(struct exchange *, const struct wire_error *);
/* Send an error as JSON.  Only handler.fail() may call this function. */
void exchange_fail_json(struct exchange *, const struct wire_error *);
__attribute__((format(printf, 3, 4))) void exchange_refuse(
    struct exchange *, enum wire_status, const char *fmt, ...);
/* Return the HTTP status for an error of raftd. */
int exchange_http_status(enum wire_status);
/* Return the name of an HTTP status, such as "Not Found". */
const char *exchange_status_text(int status);

/*
 * Decode percent encoding in place and append a NUL.  Return the new length, or
 * -EINVAL.
 */
int exchange_decode(char *text, size_t len);
/*
 * Return the additional response headers: names and values, each terminated by
 * NUL.  The result is never NULL.
 */
const char *exchange_headers(const struct exchange *);

#endif
