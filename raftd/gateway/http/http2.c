/*
 * http2.c - HTTP/2 (RFC 9113), with libnghttp2.
 *
 * The library handles frames, headers and flow control.  Each HTTP/2 stream is
 * one exchange.  The library does not compare a body with its Content-Length,
 * see open_session(), so this file does (RFC 9113, 8.1.1).
 *
 * A process that drains sends GOAWAY twice (RFC 9113, 6.8).  The first one only
 * asks the client to begin no more requests.  A ping follows.  When the client
 * has answered the ping, all its requests have arrived, and the second GOAWAY
 * names the last of them.
 */
#include "raftd/gateway/http/http2.h"

#include <errno.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "raftctl/lib/base/text/units.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/detect_http.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway_common/connection.h"

/*
 * Flow control window of a stream, in bytes.  The default of 64 KiB would delay
 * large puts.
 */
#define STREAM_WINDOW (1 << 20)
/* Flow control window of a connection, which all its streams share. */
#define CONNECTION_WINDOW (16 << 20)
#define STREAMS_MAX 16384 /* open streams per client */
/* The limit before a login.  RFC 9113, 6.5.2, recommends at least 100. */
#define STRANGER_STREAMS_MAX 100
#define FIELDS_MAX 16	    /* headers in a response */
#define NUMBER_LEN 12	    /* of an int as text, with its NUL */
#define FRAME_HEAD_LEN 9    /* RFC 9113, 4.1 */
#define EARLY_FRAMES_MIN 16 /* see http2_input() */
#define PING_LEN 8
#define PING_WAIT_NS 10000000ull

enum goaway { GOAWAY_NONE, GOAWAY_NOTICE, GOAWAY_FINAL };

struct http2 {
	nghttp2_session *session;
	struct exchange_list open; /* exchanges in progress, one per stream */
	/* exchanges that have sent all their output so far and can write
	 * more */
	struct exchange_list drained;
	bool is_limited; /* to STRANGER_STREAMS_MAX streams */
	bool is_pinged;	 /* the last ping was not answered yet */
	/* exchange whose headers are incomplete */
	struct exchange *heading;
	uint8_t ping[PING_LEN];
	uint64_t pinged_ns;
	struct timer ping_timer;
	bool is_timer_pending; /* ping_timer is pending */
	enum goaway goaway;    /* the last GOAWAY that was submitted */
	uint64_t notice_ns;    /* time of the first GOAWAY */
	uint32_t window;       /* of a stream, as it was last submitted */
	uint32_t paced_bodies;
};

static exchange_ready_cb http2_ready;

/* ---- flow control -------------------------------------------------------- */

void
http2_hold_body(struct exchange *x)
{
	struct http2 *h = x->conn->state;

	x->is_paced = x->is_held = true;
	h->paced_bodies++;
	conn_resume(x->conn);
	conn_mark_dirty(x->conn);
}

void
http2_release_body(struct exchange *x, size_t len)
{
	struct conn *c = x->conn;
	struct http2 *h = c->state;

	x->is_held = false;
	c->resumed_ns = process_now(c->process);
	if (nghttp2_submit_window_update(
		h->session, NGHTTP2_FLAG_NONE, x->stream, (int32_t)len) != 0)
		conn_abort(c);
	conn_mark_dirty(c);
}

bool
http2_has_paced_body(const struct conn *c)
{
	return c->protocol == &http2_protocol &&
	       ((const struct http2 *)c->state)->paced_bodies > 0;
}

static void
end_pacing(struct http2 *h, struct exchange *x)
{
	h->paced_bodies -= x->is_paced;
	x->is_paced = x->is_held = false;
}

/*
 * Change the window of all streams, once the client has acknowledged the last
 * change.  Return 0 or an error of the library.
 */
static int
adjust_window(struct http2 *h)
{
	const nghttp2_settings_entry setting = {
	    NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
	    h->paced_bodies > 0 ? HTTP2_SMALL_WINDOW : STREAM_WINDOW};

	if (setting.value == h->window ||
	    nghttp2_session_get_local_settings(
		h->session, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE) != h->window)
		return 0;
	h->window = setting.value;
	return nghttp2_submit_settings(
	    h->session, NGHTTP2_FLAG_NONE, &setting, 1);
}

/* Reopen the streams that a smaller window has stopped, except paced ones. */
static void
on_settings_ack(struct conn *c)
{
	struct http2 *h = c->state;
	struct exchange *x;

	TAILQ_FOREACH (x, &h->open, open)
		if (!x->in_ended && !x->is_paced)
			(void)nghttp2_session_consume_stream(
			    h->session, x->stream, 0);
	conn_mark_dirty(c);
}

/* ---- input --------------------------------------------------------------- */

static struct exchange *
exchange_of(struct conn *c, int32_t stream)
{
	struct http2 *h = c->state;

	return nghttp2_session_get_stream_user_data(h->session, stream);
}

static int
on_begin_headers(nghttp2_session *session, const nghttp2_frame *f, void *arg)
{
	struct conn *c = arg;
	struct http2 *h = c->state;
	struct exchange *x;

	if (f->hd.type != NGHTTP2_HEADERS ||
	    f->headers.cat != NGHTTP2_HCAT_REQUEST)
		return 0;
	/* The library delivers new requests until it has sent the GOAWAY.  The
	 * client will repeat them elsewhere, so they must not run here. */
	if (h->goaway == GOAWAY_FINAL)
		return 0;
	x = exchange_new(gateway_of(c->process), c, http2_ready);
	if (x == NULL)
		return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
	x->stream = f->hd.stream_id;
	h->heading = x;
	TAILQ_INSERT_TAIL(&h->open, x, open);
	(void)nghttp2_session_set_stream_user_data(session, x->stream, x);
	return 0;
}

/* Read Content-Length.  As over HTTP/1.1, a repeated header is invalid. */
static void
read_length(struct exchange *x, const uint8_t *value, size_t len)
{
	/* The library terminates each value with a NUL. */
	const char *text = (const char *)value;

	x->has_bad_length |= x->has_length || strlen(text) != len ||
			     units_u64(text, &x->length_left) < 0;
	x->has_length = true;
}

static int
on_header(nghttp2_session *session, const nghttp2_frame *f, const uint8_t *name,
    size_t name_len, const uint8_t *value, size_t len, uint8_t flags, void *arg)
{
	const struct http2 *h = ((struct conn *)arg)->state;
	/* These headers belong to h->heading, because HTTP/2 allows no other
	 * frame within a header block. */
	struct exchange *x = h->heading;
	int ret = 0;

	(void)session;
	(void)flags;
	if (x == NULL || f->headers.cat != NGHTTP2_HCAT_REQUEST)
		return 0;
	if (name_len == 5 && memcmp(name, ":path", 5) == 0)
		ret = exchange_set_target(x, (const char *)value, len);
	else if (name_len == 7 && memcmp(name, ":method", 7) == 0) {
		if (len >= sizeof(x->method))
			ret = -E2BIG;
		else
			memcpy(x->method, value, len);
	} else if (name_len == 10 && memcmp(name, ":authority", 10) == 0)
		ret = exchange_store_header(
		    x, "host", 4, (const char *)value, len);
	else if (name_len == 14 &&
		 strncasecmp((const char *)name, "content-length", 14) == 0)
		read_length(x, value, len);
	else if (name_len > 0 && name[0] != ':')
		ret = exchange_store_header(
		    x, (const char *)name, name_len, (const char *)value, len);
	/* on_frame() refuses the request after all headers have arrived. */
	x->has_long_header |= ret != 0;
	return 0;
}

/*
 * Answer a ping.
 *
 * gRPC clients send a ping after a response, to measure the connection.  An
 * immediate answer would cost both sides nearly as much as a call.  Therefore
 * send the answer with the next output, or after PING_WAIT_NS if there is no
 * output.  Leave ping_timer running after an answer, because the next ping will
 * soon need the timer again.
 */
static int
ack_ping(struct http2 *h)
{
	h->is_pinged = false;
	return nghttp2_submit_ping(h->session, NGHTTP2_FLAG_ACK, h->ping);
}

static int
start_ping_timer(struct http2 *h, uint64_t ns)
{
	if (!h->is_timer_pending && !timer_start(&h->ping_timer, ns))
		return NGHTTP2_ERR_CALLBACK_FAILURE;
	h->is_timer_pending = true;
	return 0;
}

static int
on_ping(struct http2 *h, const uint8_t data[PING_LEN])
{
	if (h->is_pinged && ack_ping(h) != 0)
		return NGHTTP2_ERR_CALLBACK_FAILURE;
	memcpy(h->ping, data, PING_LEN);
	h->is_pinged = true;
	h->pinged_ns = process_now(h->ping_timer.process);
	return start_ping_timer(h, PING_WAIT_NS);
}

static void
ping_timer_cb(void *arg)
{
	struct conn *c = arg;
	struct http2 *h = c->state;
	uint64_t waited = process_now(c->process) - h->pinged_ns;

	h->is_timer_pending = false;
	if (!h->is_pinged)
		return;
	if (waited < PING_WAIT_NS &&
	    start_ping_timer(h, PING_WAIT_NS - waited) == 0)
		return;
	if (ack_ping(h) != 0)
		conn_abort(c);
	conn_mark_dirty(c);
}

static void
send_final_goaway(struct conn *c)
{
	struct http2 *h = c->state;

	if (h->goaway != GOAWAY_NOTICE)
		return;
	h->goaway = GOAWAY_FINAL;
	if (nghttp2_submit_goaway(h->session, NGHTTP2_FLAG_NONE,
		nghttp2_session_get_last_proc_stream_id(h->session),
		NGHTTP2_NO_ERROR, NULL, 0) != 0)
		conn_abort(c);
	conn_mark_dirty(c);
}

static void
end_body(struct exchange *x)
{
	end_pacing(x->conn->state, x);
	if (x->length_left > 0)
		exchange_refuse(x, WIRE_USAGE,
		    "the request body is shorter than its Content-Length");
	exchange_input_end(x);
}

static int
on_frame(nghttp2_session *session, const nghttp2_frame *f, void *arg)
{
	struct conn *c = arg;
	struct exchange *x;

	(void)session;
	if (f->hd.type == NGHTTP2_PING && !(f->hd.flags & NGHTTP2_FLAG_ACK))
		return on_ping(c->state, f->ping.opaque_data);
	if (f->hd.type == NGHTTP2_PING)
		send_final_goaway(c);
	if (f->hd.type == NGHTTP2_SETTINGS && (f->hd.flags & NGHTTP2_FLAG_ACK))
		on_settings_ack(c);
	if (f->hd.type != NGHTTP2_HEADERS && f->hd.type != NGHTTP2_DATA)
		return 0;
	x = exchange_of(arg, f->hd.stream_id);
	if (x == NULL)
		return 0;
	if (f->hd.type == NGHTTP2_HEADERS &&
	    f->headers.cat == NGHTTP2_HCAT_REQUEST) {
		((struct http2 *)c->state)->heading = NULL;
		if (x->has_long_header)
			exchange_refuse(
			    x, WIRE_TOO_LARGE, "request header too long");
		else if (x->has_bad_length)
			exchange_refuse(
			    x, WIRE_USAGE, "invalid Content-Length");
		else if (x->path == NULL) /* CONNECT has no path */
			return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
		else
			exchange_start(x);
	}
	if (f->hd.flags & NGHTTP2_FLAG_END_STREAM)
		end_body(x);
	return 0;
}

static int
on_data(nghttp2_session *session, uint8_t flags, int32_t stream,
    const uint8_t *p, size_t len, void *arg)
{
	struct exchange *x = exchange_of(arg, stream);

	if (nghttp2_session_consume_connection(session, len) != 0)
		return NGHTTP2_ERR_CALLBACK_FAILURE;
	if (x == NULL)
		return 0;
	if (x->has_length && len > x->length_left)
		exchange_refuse(x, WIRE_USAGE,
		    "the request body is longer than its Content-Length");
	else if (x->has_length)
		x->length_left -= len;
	exchange_input(x, p, len);
	if (!x->is_paced && !(flags & NGHTTP2_FLAG_END_STREAM) &&
	    nghttp2_session_consume_stream(session, stream, len) != 0)
		return NGHTTP2_ERR_CALLBACK_FAILURE;
	return 0;
}

static void
clear_drained(struct http2 *h, struct exchange *x)
{
	if (x->is_drained)
		TAILQ_REMOVE(&h->drained, x, drained);
	x->is_drained = false;
}

static int
on_stream_close(
    nghttp2_session *session, int32_t stream, uint32_t error, void *arg)
{
	struct conn *c = arg;
	struct http2 *h = c->state;
	struct exchange *x = exchange_of(c, stream);

	(void)error;
	if (x == NULL)
		return 0;
	if (h->heading == x)
		h->heading = NULL;
	(void)nghttp2_session_set_stream_user_data(session, stream, NULL);
	clear_drained(h, x);
	end_pacing(h, x);
	TAILQ_REMOVE(&h->open, x, open);
	exchange_detach(x);
	return 0;
}

/* ---- output -------------------------------------------------------------- */

/* Flags for string literals, which the library does not need to copy. */
#define LITERAL_NAME NGHTTP2_NV_FLAG_NO_COPY_NAME
#define LITERALS (LITERAL_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE)

static nghttp2_nv
make_header(const char *name, const char *value, uint8_t flags)
{
	/* The library does not change the strings, but its pointers are not
	 * const. */
	union {
		const char *text;
		uint8_t *p;
	} n = {name}, v = {value};

	return (nghttp2_nv){n.p, v.p, strlen(name), strlen(value), flags};
}

/*
 * Return a header whose value is the number n.  If n equals `usual`, use the
 * string `usual_text`.  Otherwise format n into `text`.
 */
static nghttp2_nv
make_number_header(const char *name, int n, int usual, const char *usual_text,
    char text[NUMBER_LEN])
{
	if (n == usual)
		return make_header(name, usual_text, LITERALS);
	(void)snprintf(text, NUMBER_LEN, "%d", n);
	return make_header(name, text, LITERAL_NAME);
}

/*
 * Write the trailers with the status of a gRPC call to `nv`, and return the
 * number of trailers.  `text` is a buffer for the status code.
 */
static size_t
put_trailers(const struct exchange *x, nghttp2_nv *nv, char text[NUMBER_LEN])
{
	nv[0] = make_number_header("grpc-status", x->grpc_status, 0, "0", text);
	if (x->grpc_message[0] == '\0')
		return 1;
	nv[1] = make_header("grpc-message", x->grpc_message, LITERAL_NAME);
	return 2;
}

static ssize_t
read_body(nghttp2_session *session, int32_t stream, uint8_t *buf, size_t len,
    uint32_t *flags, nghttp2_data_source *source, void *arg)
{
	struct exchange *x = source->ptr;
	struct conn *c = arg;
	struct http2 *h = c->state;
	size_t n = exchange_unsent(x);
	nghttp2_nv nv[2];
	char text[NUMBER_LEN];

	if (n > len)
		n = len;
	if (x->inserts.len > 0) {
		*flags |=
		    NGHTTP2_DATA_FLAG_NO_COPY; /* see put_shared_frame() */
		return (ssize_t)n;
	}
	if (n > 0)
		memcpy(buf, x->out.data + x->out_sent, n);
	x->out_sent += n;
	if (x->out_sent < x->out.len)
		return (ssize_t)n;
	/* After this error, the library resets the stream (RFC 9113, 8.1). */
	if (x->is_cut_short)
		return n > 0 ? (ssize_t)n
			     : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
	if (x->out_ended) {
		*flags |= NGHTTP2_DATA_FLAG_EOF;
		if (x->has_trailers) {
			*flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
			(void)nghttp2_submit_trailer(
			    session, stream, nv, put_trailers(x, nv, text));
		}
		return (ssize_t)n;
	}
	if (!x->is_drained) {
		x->is_drained = true;
		TAILQ_INSERT_TAIL(&h->drained, x, drained);
	}
	if (n > 0)
		return (ssize_t)n;
	x->is_deferred = true;
	return NGHTTP2_ERR_DEFERRED;
}

/* Append a DATA frame without copying its shared bytes. */
static int
put_shared_frame(nghttp2_session *session, nghttp2_frame *f,
    const uint8_t *head, size_t len, nghttp2_data_source *source, void *arg)
{
	struct conn *c = arg;

	(void)session;
	(void)f;
	mp_put_raw(&c->out, head, FRAME_HEAD_LEN);
	exchange_pull(source->ptr, len);
	return conn_output_len(c) < CONN_OUT_HIGH ? 0 : NGHTTP2_ERR_PAUSE;
}

/* Let the bodies of all responses take turns, frame by frame (RFC 9218). */
static void
interleave(struct http2 *h, int32_t stream)
{
	static const nghttp2_extpri incremental = {
	    .urgency = NGHTTP2_EXTPRI_DEFAULT_URGENCY, .inc = 1};

	(void)nghttp2_session_change_extpri_stream_priority(
	    h->session, stream, &incremental, 1);
}

static void
submit_response(struct http2 *h, struct exchange *x)
{
	bool has_body = strcmp(x->method, "HEAD") != 0 &&
			!(x->out_ended && x->out.len == 0);
	const nghttp2_data_provider body = {
	    .source = {.ptr = x}, .read_callback = read_body};
	const char *p = exchange_headers(x), *end = p + x->out_headers.len;
	nghttp2_nv nv[FIELDS_MAX];
	char status[NUMBER_LEN], text[NUMBER_LEN];
	size_t n = 0;

	nv[n++] = make_number_header(":status", x->status, 200, "200", status);
	if (x->type != NULL)
		nv[n++] = make_header("content-type", x->type, LITERALS);
	if (!x->is_grpc)
		nv[n++] =
		    make_header("cache-control", EXCHANGE_CACHING, LITERALS);
	while (p < end && n < FIELDS_MAX - 2) {
		const char *value = p + strlen(p) + 1;

		nv[n++] = make_header(p, value, NGHTTP2_NV_FLAG_NONE);
		p = value + strlen(value) + 1;
	}
	/* If the response has no body, put the gRPC status into the headers. */
	if (!has_body && x->has_trailers)
		n += put_trailers(x, nv + n, text);
	x->is_started = true;
	if (has_body)
		interleave(h, x->stream);
	(void)nghttp2_submit_response(
	    h->session, x->stream, nv, n, has_body ? &body : NULL);
}

static void
http2_ready(struct conn *c, struct exchange *x)
{
	struct http2 *h = c->state;

	if (x->status == 0)
		return;
	clear_drained(h, x);
	if (!x->is_started)
		submit_response(h, x);
	else if (x->is_deferred) {
		x->is_deferred = false;
		(void)nghttp2_session_resume_data(h->session, x->stream);
	}
	conn_mark_dirty(c);
}

/*
 * Reset a stream if the response is complete but the client is still sending
 * the request.  Submit the ping after the first GOAWAY only now, because the
 * library would let the ping overtake it.
 */
static int
on_frame_sent(nghttp2_session *session, const nghttp2_frame *f, void *arg)
{
	const struct http2 *h = ((struct conn *)arg)->state;
	struct exchange *x;

	if (f->hd.type == NGHTTP2_GOAWAY && h->goaway == GOAWAY_NOTICE)
		(void)nghttp2_submit_ping(session, NGHTTP2_FLAG_NONE, NULL);
	if ((f->hd.type != NGHTTP2_HEADERS && f->hd.type != NGHTTP2_DATA) ||
	    !(f->hd.flags & NGHTTP2_FLAG_END_STREAM))
		return 0;
	x = exchange_of(arg, f->hd.stream_id);
	if (x != NULL && !x->in_ended)
		(void)nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE,
		    f->hd.stream_id, NGHTTP2_NO_ERROR);
	return 0;
}

/* Resume the handlers whose output has been sent, so they can write more. */
static void
resume_handlers(struct http2 *h)
{
	struct exchange_list now = TAILQ_HEAD_INITIALIZER(now);
	struct exchange *x;

	TAILQ_CONCAT(&now, &h->drained, drained);
	while ((x = TAILQ_FIRST(&now)) != NULL) {
		TAILQ_REMOVE(&now, x, drained);
		x->is_drained = false;
		exchange_output_sent(x);
	}
}

/*
 * Fill the output buffer up to CONN_OUT_HIGH.  Return 0 or an error of the
 * library.
 */
static int
put_frames(struct conn *c)
{
	struct http2 *h = c->state;
	const uint8_t *p;
	ssize_t n = 0;

	while (conn_output_len(c) < CONN_OUT_HIGH &&
	       (n = nghttp2_session_mem_send(h->session, &p)) > 0)
		mp_put_raw(&c->out, p, (size_t)n);
	return n < 0 ? (int)n : 0;
}

static bool
http2_input(struct conn *c, const uint8_t *p, size_t len)
{
	struct http2 *h = c->state;
	ssize_t n = nghttp2_session_mem_recv(h->session, p, len);

	/* After this input, the library may have to acknowledge frames, or it
	 * may be able to send more data. */
	if (nghttp2_session_want_write(h->session) ||
	    !nghttp2_session_want_read(h->session))
		conn_mark_dirty(c);
	/* Free refused requests now, so the next ones reuse their memory. */
	return n == (ssize_t)len && (nghttp2_session_get_outbound_queue_size(
					 h->session) < EARLY_FRAMES_MIN ||
					put_frames(c) == 0);
}

/* Raise the limit of streams after a login.  Return 0 or an error. */
static int
raise_limit(struct conn *c)
{
	const nghttp2_settings_entry setting = {
	    NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, STREAMS_MAX};
	struct http2 *h = c->state;

	if (!h->is_limited || !c->has_login)
		return 0;
	h->is_limited = false;
	return nghttp2_submit_settings(
	    h->session, NGHTTP2_FLAG_NONE, &setting, 1);
}

static void
http2_output(struct conn *c)
{
	struct http2 *h = c->state;
	int ret = raise_limit(c);

	if (ret == 0)
		ret = adjust_window(h);
	if (ret == 0)
		ret = put_frames(c);
	/* Answer a pending ping after the response, not before.  A gRPC client
	 * sends no new ping while its last one is unanswered.  The response
	 * therefore does not trigger another ping. */
	if (ret == 0 && h->is_pinged && c->out.len > 0) {
		ret = ack_ping(h);
		if (ret == 0)
			ret = put_frames(c);
	}
	resume_handlers(h);
	if (ret < 0 || (!nghttp2_session_want_read(h->session) &&
			   !nghttp2_session_want_write(h->session)))
		c->is_closing = true;
}

/* ---- open and close ------------------------------------------------------ */

/*
 * Return true if request headers are incomplete.  No other request can begin
 * until these headers are complete.
 */
static bool
http2_has_partial_head(const struct conn *c)
{
	const struct http2 *h = c->state;

	return h->heading != NULL && !c->is_paused;
}

/* Return true if HTTP/2 flow control is holding back some output. */
static bool
http2_has_unsent(const struct conn *c)
{
	const struct http2 *h = c->state;
	const struct exchange *x;

	TAILQ_FOREACH (x, &h->open, open)
		if (exchange_unsent(x) > 0)
			return true;
	return false;
}

static bool
http2_is_idle(const struct conn *c)
{
	const struct http2 *h = c->state;

	return TAILQ_EMPTY(&h->open) || c->is_closing;
}

static bool
http2_drain(struct conn *c)
{
	struct http2 *h = c->state;
	uint64_t now = process_now(c->process);
	struct exchange *x;

	if (h->goaway == GOAWAY_NONE) {
		h->goaway = GOAWAY_NOTICE;
		h->notice_ns = now;
		(void)nghttp2_submit_shutdown_notice(h->session);
		conn_mark_dirty(c);
	} else if (now - h->notice_ns >= PROCESS_REACTION_NS)
		send_final_goaway(c);
	TAILQ_FOREACH (x, &h->open, open)
		exchange_drain(x);
	return h->goaway == GOAWAY_FINAL && TAILQ_EMPTY(&h->open);
}

static void
http2_close(struct conn *c)
{
	struct http2 *h = c->state;

	/*
	 * Close all open streams, because the library does not report them when
	 * a session is deleted.
	 */
	while (!TAILQ_EMPTY(&h->open))
		(void)on_stream_close(
		    h->session, TAILQ_FIRST(&h->open)->stream, 0, c);
	timer_stop(&h->ping_timer);
	nghttp2_session_del(h->session);
	free(h);
}

static int
open_session(struct conn *c, struct http2 *h)
{
	const nghttp2_settings_entry settings[] = {
	    {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
		h->is_limited ? STRANGER_STREAMS_MAX : STREAMS_MAX},
	    {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, STREAM_WINDOW},
	    {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, CONN_HEAD_MAX},
	    {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1}, /* see interleave() */
	};
	nghttp2_session_callbacks *cb;
	nghttp2_option *option;
	int ret;

	if (nghttp2_session_callbacks_new(&cb) != 0)
		return -ENOMEM;
	nghttp2_session_callbacks_set_on_begin_headers_callback(
	    cb, on_begin_headers);
	nghttp2_session_callbacks_set_on_header_callback(cb, on_header);
	nghttp2_session_callbacks_set_on_frame_recv_callback(cb, on_frame);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(cb, on_data);
	nghttp2_session_callbacks_set_on_stream_close_callback(
	    cb, on_stream_close);
	nghttp2_session_callbacks_set_on_frame_send_callback(cb, on_frame_sent);
	nghttp2_session_callbacks_set_send_data_callback(cb, put_shared_frame);
	ret = nghttp2_option_new(&option);
	if (ret == 0) {
		nghttp2_option_set_no_closed_streams(option, 1);
		/* etcdctl sends a whole URL as the header :authority.  The
		 * library would refuse this. */
		nghttp2_option_set_no_http_messaging(option, 1);
		nghttp2_option_set_no_auto_ping_ack(option, 1);
		nghttp2_option_set_no_auto_window_update(option, 1);
		/*
		 * Disable the library's rate limit on canceled calls.  If a
		 * client cancels many calls, the library sends a GOAWAY, which
		 * reports some requests as not processed.  But the library
		 * still delivers these requests to the gateway.  Clients retry
		 * those requests, so the gateway would execute them twice.
		 * GATEWAY_CALLS_MAX limits the load instead.
		 */
		nghttp2_option_set_stream_reset_rate_limit(
		    option, UINT64_MAX, 0);
		ret = nghttp2_session_server_new2(&h->session, cb, c, option);
		nghttp2_option_del(option);
	}
	nghttp2_session_callbacks_del(cb);
	if (ret == 0)
		ret = nghttp2_submit_settings(h->session, NGHTTP2_FLAG_NONE,
		    settings, sizeof(settings) / sizeof(settings[0]));
	if (ret == 0)
		ret = nghttp2_session_set_local_window_size(
		    h->session, NGHTTP2_FLAG_NONE, 0, CONNECTION_WINDOW);
	return ret == 0 ? 0 : -ENOMEM;
}

static int
http2_open(struct conn *c)
{
	struct http2 *h = calloc(1, sizeof(*h));

	if (h == NULL)
		return -ENOMEM;
	h->is_limited = c->needs_login;
	h->window = STREAM_WINDOW;
	TAILQ_INIT(&h->open);
	TAILQ_INIT(&h->drained);
	timer_init(&h->ping_timer, c->process, ping_timer_cb, c);
	if (open_session(c, h) < 0) {
		nghttp2_session_del(h->session);
		free(h);
		return -ENOMEM;
	}
	c->state = h;
	return 0;
}

const struct conn_protocol http2_protocol = {
    .open = http2_open,
    .input = http2_input,
    .output = http2_output,
    .has_partial_head = http2_has_partial_head,
    .has_unsent = http2_has_unsent,
    .is_idle = http2_is_idle,
    .drain = http2_drain,
    .close = http2_close,
};
