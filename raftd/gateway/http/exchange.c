/*
 * exchange.c - an HTTP request and its response.
 */
#include "raftd/gateway/http/exchange.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "raftctl/lib/base/http_target.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/program/output/output.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/slow_down.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/shared_bytes.h"
#include "raftd/gateway_common/upstream.h"

/* Memory of a request, including that of its handler and of libnghttp2. */
#define STATE_LEN (sizeof(struct exchange) + EXCHANGE_STATE_MAX + 512)

#define NAME(text)                     \
	{                              \
		text, sizeof(text) - 1 \
	}
static const struct {
	const char *text;
	size_t len;
} header_name[HEADER_COUNT] = {
    [HEADER_ACCEPT] = NAME("accept"),
    [HEADER_CONTENT_ENCODING] = NAME("content-encoding"),
    [HEADER_CONTENT_RANGE] = NAME("content-range"),
    [HEADER_CONTENT_TYPE] = NAME("content-type"),
    [HEADER_IF_MATCH] = NAME("if-match"),
    [HEADER_IF_NONE_MATCH] = NAME("if-none-match"),
    [HEADER_LAST_EVENT_ID] = NAME("last-event-id"),
    [HEADER_GRPC_ENCODING] = NAME("grpc-encoding"),
    [HEADER_GRPC_TIMEOUT] = NAME("grpc-timeout"),
    [HEADER_HASLEADER] = NAME("hasleader"),
    [HEADER_SEC_FETCH_SITE] = NAME("sec-fetch-site"),
    [HEADER_HOST] = NAME("host"),
    [HEADER_FORWARDED_HOST] = NAME("x-forwarded-host"),
    [HEADER_ORIGIN] = NAME("origin"),
    [HEADER_SEC_FETCH_MODE] = NAME("sec-fetch-mode"),
    [HEADER_ACCEPT_LANGUAGE] = NAME("accept-language"),
    [HEADER_CONNECTION] = NAME("connection"),
    [HEADER_TOKEN] = NAME("token"),
    [HEADER_AUTHORIZATION] = NAME("authorization"),
};

/* ---- create and free ----------------------------------------------------- */

struct exchange *
exchange_new(struct gateway *g, struct conn *c, exchange_ready_cb *ready)
{
	/* Use malloc(), because it quickly reuses the most recently freed
	 * block.  calloc() does not. */
	struct exchange *x = malloc(sizeof(*x) + EXCHANGE_STATE_MAX);

	if (x == NULL)
		return NULL;
	*x = (struct exchange){.gateway = g,
	    .conn = c,
	    .ready = ready,
	    .refs = 1,
	    .wait_ms = EXCHANGE_WAIT_MS};
	if (c != NULL)
		x->upstream = c->upstream;
	mp_buf_init(&x->in);
	mp_buf_init(&x->auth.leases);
	mp_buf_init(&x->out_headers);
	mp_buf_init(&x->out);
	return x;
}

/* Allocate memory for a string of `len` bytes plus the terminating NUL. */
static char *
text_new(struct exchange *x, size_t len)
{
	char *p = x->text + x->text_len;

	if (len >= sizeof(x->text) - x->text_len) {
		x->heap_len += len + 1;
		return malloc(len + 1);
	}
	x->text_len += len + 1;
	return p;
}

static void
text_free(struct exchange *x, char *p)
{
	if ((uintptr_t)p - (uintptr_t)x->text >= sizeof(x->text))
		free(p);
}

void
exchange_ref(struct exchange *x)
{
	x->refs++;
}

void
exchange_count(struct exchange *x, enum usage_kind kind, int64_t bytes)
{
	struct gateway *g = x->gateway;
	size_t *const total[] = {[USAGE_INPUT] = &g->input_bytes,
	    [USAGE_CALLS] = &g->call_bytes,
	    [USAGE_OUTPUT] = &g->process.output_bytes,
	    [USAGE_OPEN] = &g->open_bytes};

	*total[kind] += (size_t)bytes;
	usage_add(x->conn, &x->usage, kind, bytes);
}

bool
exchange_add_state(struct exchange *x, size_t len)
{
	const bool fits = usage_fits(
	    x->conn, (struct usage_limit){USAGE_OPEN, len,
			 x->gateway->open_bytes + len, GATEWAY_OPEN_MAX});

	if (fits)
		exchange_count(x, USAGE_OPEN, (int64_t)len);
	return fits;
}

void
exchange_free_input(struct exchange *x)
{
	exchange_count(x, USAGE_INPUT, -(int64_t)x->in.len);
	mp_buf_release(&x->in);
	mp_buf_init(&x->in);
	x->in_read = 0;
}

static void
finish_input(struct exchange *x)
{
	if (x->is_unfinished)
		TAILQ_REMOVE(&x->gateway->unfinished, x, unfinished);
	x->is_unfinished = false;
}

void
exchange_unref(struct exchange *x)
{
	if (--x->refs > 0)
		return;
	finish_input(x);
	if (x->handler != NULL && x->handler->release != NULL)
		x->handler->release(x);
	exchange_free_input(x);
	exchange_count(x, USAGE_OPEN, -(int64_t)x->open_len);
	exchange_count(x, USAGE_OUTPUT, -(int64_t)x->out.len);
	mp_buf_release(&x->auth.leases);
	mp_buf_release(&x->out_headers);
	mp_buf_release(&x->out);
	for (int i = 0; i < HEADER_COUNT; i++)
		if (x->header[i] != NULL)
			text_free(x, x->header[i]);
	text_free(x, x->path);
	free(x);
}

/* Remove a request from the list of guarded streams, if it is in this list. */
static void
forget_guarded_stream(struct exchange *x)
{
	if (x->auth.is_stream)
		TAILQ_REMOVE(&x->gateway->auth.streams, x, auth.link);
	x->auth.is_stream = false;
}

/*
 * Count the change of the shared bytes that the connection has to send.  The
 * user and the process count them in shared_bytes.c.
 */
static void
count_inserts(struct exchange *x, size_t len_before)
{
	if (x->conn != NULL)
		x->conn->usage.bytes[USAGE_OUTPUT] +=
		    x->inserts.len - len_before;
}

static void
free_inserts(struct exchange *x)
{
	const size_t len = x->inserts.len;

	inserts_release(&x->inserts);
	count_inserts(x, len);
}

void
exchange_free_output(struct exchange *x)
{
	free_inserts(x);
	exchange_count(x, USAGE_OUTPUT, -(int64_t)x->out.len);
	mp_buf_release(&x->out);
	x->out_sent = 0;
}

void
exchange_output_sent(struct exchange *x)
{
	enum { KEPT_LEN = 1024 }; /* for the next short message */

	if (x->out.cap > KEPT_LEN && exchange_unsent(x) == 0)
		exchange_free_output(x);
	if (x->handler != NULL && x->handler->resume != NULL)
		x->handler->resume(x);
}

void
exchange_detach(struct exchange *x)
{
	usage_end(x->conn, &x->usage);
	free_inserts(x);
	x->conn = NULL;
	if (x->open_call != NULL)
		upstream_abandon(&x->gateway->process, x->open_call, true);
	x->open_call = NULL;
	finish_input(x);
	forget_guarded_stream(x);
	if (x->handler != NULL && x->handler->close != NULL)
		x->handler->close(x);
	if (x->auth.has_login)
		upstream_release(x->upstream);
	exchange_unref(x);
}

/* ---- the request --------------------------------------------------------- */

/*
 * Store a header.  If a header is repeated, join its values with commas (RFC
 * 9110, 5.3).
 */
static int
save_header(struct exchange *x, enum header i, const char *value, size_t len)
{
	char *old = x->header[i], *all;
	size_t old_len = old != NULL ? strlen(old) : 0;
	size_t at = old != NULL ? old_len + 2 : 0;

	/* A repeated If-Match or If-None-Match would become a list, which is
	 * not supported. */
	if (old != NULL && (i == HEADER_IF_MATCH || i == HEADER_IF_NONE_MATCH))
		return -E2BIG;
	if (i >= HEADER_HOST && old != NULL)
		return 0;
	if (i >= HEADER_HOST && len > EXCHANGE_HEADER_MAX)
		len = EXCHANGE_HEADER_MAX;
	if (len + old_len > EXCHANGE_HEADER_MAX)
		return -E2BIG;
	len = strnlen(value, len);
	all = text_new(x, at + len);
	if (all == NULL)
		return -E2BIG;
	if (old != NULL) {
		memcpy(all, old, old_len);
		memcpy(all + old_len, ", ", 2);
		text_free(x, old);
	}
	memcpy(all + at, value, len);
	all[at + len] = '\0';
	x->header[i] = all;
	if (i == HEADER_CONTENT_TYPE)
		x->is_grpc = strncmp(all, "application/grpc", 16) == 0;
	return 0;
}

/* Use the host of a URL instead of the header Host (RFC 9112, 3.2.2). */
static int
replace_host(struct exchange *x, const char *url, size_t len)
{
	const char *host = (const char *)memchr(url, ':', len) + 3;

	text_free(x, x->header[HEADER_HOST]);
	x->header[HEADER_HOST] = NULL;
	return save_header(x, HEADER_HOST, host, len - (size_t)(host - url));
}

int
exchange_set_target(struct exchange *x, const char *target, size_t len)
{
	size_t origin_len, slash_len;
	char *mark;

	if (len >= EXCHANGE_PATH_MAX || x->path != NULL)
		return -E2BIG;
	len = strnlen(target, len);
	origin_len = http_origin_len(target, len);
	if (origin_len > 0 && replace_host(x, target, origin_len) < 0)
		return -E2BIG;
	target += origin_len;
	len -= origin_len;
	slash_len = origin_len > 0 && (len == 0 || *target == '?');
	x->path = text_new(x, slash_len + len);
	if (x->path == NULL)
		return -E2BIG;
	x->path[0] = '/';
	memcpy(x->path + slash_len, target, len);
	len += slash_len;
	x->path[len] = '\0';
	mark = memchr(x->path, '?', len);
	if (mark != NULL)
		*mark++ = '\0';
	x->query = mark != NULL ? mark : x->path + len;
	return 0;
}

/* Read the header traceparent.  A repeated header is invalid. */
static void
save_trace(struct exchange *x, const char *value, size_t len)
{
	x->trace =
	    traceparent_parse(mp_span(value, x->has_traceparent ? 0 : len));
	x->has_traceparent = true;
}

/*
 * Return the length of the prefix with which JSON clients of etcd send gRPC
 * metadata, or 0 if this header is no metadata that the gateway uses.
 */
static size_t
metadata_prefix_len(const char *name, size_t len)
{
	static const char prefix[] = "grpc-metadata-";
	static const char *const used[] = {
	    "hasleader", "token", "authorization", "traceparent"};
	const size_t at = sizeof(prefix) - 1;

	if (len <= at || strncasecmp(name, prefix, at) != 0)
		return 0;
	for (size_t i = 0; i < sizeof(used) / sizeof(used[0]); i++)
		if (len - at == strlen(used[i]) &&
		    strncasecmp(name + at, used[i], len - at) == 0)
			return at;
	return 0;
}

int
exchange_store_header(struct exchange *x, const char *name, size_t name_len,
    const char *value, size_t len)
{
	const size_t prefix_len = metadata_prefix_len(name, name_len);

	name += prefix_len;
	name_len -= prefix_len;
	for (int i = 0; i < HEADER_COUNT; i++)
		if (header_name[i].len == name_len &&
		    header_name[i].text[0] == (name[0] | 0x20) &&
		    strncasecmp(header_name[i].text, name, name_len) == 0)
			return save_header(x, (enum header)i, value, len);
	if (name_len == 11 && strncasecmp(name, "traceparent", name_len) == 0)
		save_trace(x, value, len);
	if (name_len != 10 || strncasecmp(name, "user-agent", name_len) != 0)
		return 0;
	if (x->conn->program[0] == '\0')
		load_set_program(x->conn->program, mp_span(value, len));
	/* All browsers name Gecko.  Some other programs also name Mozilla. */
	if (len > 8 && memcmp(value, "Mozilla/", 8) == 0)
		x->has_browser_agent |= memmem(value, len, "Gecko", 5) != NULL;
	return 0;
}

static bool
has_encoded_body(const struct exchange *x)
{
	const char *coding = x->header[HEADER_CONTENT_ENCODING];

	return coding != NULL && coding[0] != '\0' &&
	       strcasecmp(coding, "identity") != 0 && !x->is_grpc &&
	       (strcmp(x->method, "PUT") == 0 ||
		   strcmp(x->method, "POST") == 0);
}

/*
 * Wait for the end of the body, because curl drops an earlier response over
 * HTTP/2.  RFC 9110, 12.5.3: name the codings that are accepted.
 */
static void
refuse_encoded_body(struct exchange *x)
{
	if (!x->in_ended)
		return;
	exchange_set_status(x, 415, NULL);
	exchange_add_header(x, "accept-encoding", "identity");
	exchange_refuse(x, WIRE_USAGE,
	    "cannot decode the body: send it without Content-Encoding");
}

/* Return true if the client could not read the trailers with the status. */
static bool
is_grpc_without_trailers(const struct exchange *x)
{
	return x->is_grpc &&
	       (x->stream == 0 || strncmp(x->header[HEADER_CONTENT_TYPE],
				      "application/grpc-web", 20) == 0);
}

static void
refuse_grpc_without_trailers(struct exchange *x)
{
	if (!x->in_ended)
		return;
	exchange_set_status(x, 415, NULL);
	exchange_refuse(x, WIRE_USAGE,
	    "gRPC needs HTTP/2, and gRPC-Web is not supported: send JSON to "
	    "/v3 instead");
}

static const struct handler *
choose_handler(struct exchange *x)
{
	static const struct handler encoded = {.input = refuse_encoded_body};
	static const struct handler no_trailers = {
	    .input = refuse_grpc_without_trailers};

	if (is_grpc_without_trailers(x)) {
		x->is_grpc = false; /* send errors as JSON */
		return &no_trailers;
	}
	return has_encoded_body(x) ? &encoded
				   : x->gateway->router->find_handler(x);
}

void
exchange_start(struct exchange *x)
{
	static const struct wire_error full = {.status = WIRE_UNREACHABLE,
	    .reason = WIRE_REASON_OVERLOADED,
	    .message = "too many open requests and watches"};

	x->began_ns = process_now(&x->gateway->process);
	x->gateway->requests++;
	if (!exchange_add_state(x, STATE_LEN + x->heap_len)) {
		exchange_fail(x, &full);
		/* Refusals would pile up if the client does not read them. */
		if (x->conn != NULL && x->conn->is_writing)
			conn_abort(x->conn);
		return;
	}
	x->open_len = STATE_LEN + x->heap_len;
	x->handler = choose_handler(x);
	if (x->handler == NULL) {
		exchange_refuse(x, x->is_grpc ? WIRE_METHOD : WIRE_ABSENT,
		    "not found: '%.64s'", x->path);
		return;
	}
	if (!x->handler->is_stream) {
		TAILQ_INSERT_TAIL(&x->gateway->unfinished, x, unfinished);
		x->is_unfinished = true;
	}
	exchange_ref(x);
	x->handler->input(x);
	exchange_unref(x);
}

/*
 * Refuse the oldest incomplete request of a large client, to free memory for
 * `len` bytes of faster ones.
 */
static void
refuse_oldest(struct gateway *g, size_t len)
{
	enum { SPARED_MAX = 64 }; /* bounds the search */
	const struct usage_limit input = {
	    USAGE_INPUT, 0, g->input_bytes + len, GATEWAY_INPUT_MAX};
	struct exchange *x = TAILQ_FIRST(&g->unfinished);

	for (int i = 0;
	     x != NULL && i < SPARED_MAX && usage_fits(x->conn, input); i++)
		x = TAILQ_NEXT(x, unfinished);
	if (x == NULL)
		return;
	finish_input(x);
	exchange_refuse(x, WIRE_BUSY, "too many incomplete requests");
}

void
exchange_input(struct exchange *x, const void *p, size_t len)
{
	struct gateway *g = x->gateway;

	if (x->out_ended || x->handler == NULL)
		return; /* already refused: discard the rest */
	if (x->in_read > 0) {
		exchange_count(x, USAGE_INPUT, -(int64_t)x->in_read);
		x->in.len -= x->in_read;
		memmove(x->in.data, x->in.data + x->in_read, x->in.len);
		x->in_read = 0;
	}
	if (x->in.len + len > g->in_max) {
		finish_input(x);
		exchange_refuse(x, WIRE_TOO_LARGE,
		    "request body too long: limit %zu bytes "
		    "(setting value-max or gateway-request-max)",
		    g->in_max);
		return;
	}
	if (g->input_bytes + len > GATEWAY_INPUT_MAX)
		refuse_oldest(g, len);
	mp_put_raw(&x->in, p, len);
	if (x->in.failed) {
		x->in.failed = false;
		exchange_refuse(x, WIRE_BUSY, "out of memory");
		return;
	}
	exchange_count(x, USAGE_INPUT, (int64_t)len);
	if (x->conn != NULL)
		slow_down_note_input(x);
	if (x->handler->is_stream || x->handler->wants_parts)
		x->handler->input(x);
}

void
exchange_input_end(struct exchange *x)
{
	finish_input(x);
	x->in_ended = true;
	if (!x->out_ended && x->handler != NULL)
		x->handler->input(x);
}

void
exchange_half_close(struct exchange *x)
{
	struct process *d = &x->gateway->process;

	if (x->open_call != NULL &&
	    process_now(d) - x->conn->active_ns > WIRE_HALF_CLOSE_NS)
		upstream_abandon(d, x->open_call, false);
}

/* Spare a new request, because it may complete without waiting. */
void
exchange_drain(struct exchange *x)
{
	if (!x->out_ended && x->handler != NULL && x->handler->drain != NULL &&
	    process_now(&x->gateway->process) - x->began_ns >=
		PROCESS_REACTION_NS)
		x->handler->drain(x);
}

/* ---- the response -------------------------------------------------------- */

void
exchange_set_status(struct exchange *x, int status, const char *type)
{
	x->status = status;
	x->type = type;
}

void
exchange_add_header(struct exchange *x, const char *name, const char *fmt, ...)
{
	char value[256];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(value, sizeof(value), fmt, ap);
	va_end(ap);
	mp_put_raw(&x->out_headers, name, strlen(name) + 1);
	mp_put_raw(&x->out_headers, value, strlen(value) + 1);
}

void
exchange_disable_buffering(struct exchange *x)
{
	/* nginx needs this header */
	exchange_add_header(x, "x-accel-buffering", "no");
}

void
exchange_put(struct exchange *x, const void *p, size_t len)
{
	size_t before = x->out.len;

	if (x->conn == NULL)
		return;
	/* Discard output that was sent.  Otherwise the buffer would keep the
	 * whole output of a stream whose client always lags a little.  Do this
	 * only if the unsent part is at most as long as the sent part, so that
	 * memmove() costs no more than the sending did. */
	if (x->out_sent > 0 && x->out_sent >= x->out.len - x->out_sent) {
		x->out.len -= x->out_sent;
		memmove(x->out.data, x->out.data + x->out_sent, x->out.len);
		inserts_shift(&x->inserts, x->out_sent);
		x->out_sent = 0;
	}
	mp_put_raw(&x->out, p, len);
	exchange_count(x, USAGE_OUTPUT, (int64_t)(x->out.len - before));
}

void
exchange_put_shared(
    struct exchange *x, struct shared_bytes *b, struct mp_span bytes)
{
	const size_t copied = x->out.len, borrowed = x->inserts.len;
	struct shared_view *v = bytes.len >= BORROW_LEN_MIN
				    ? shared_view_get(b, x->conn->upstream)
				    : NULL;

	inserts_borrow(&x->inserts, &x->out, v, bytes);
	shared_view_unref(v);
	count_inserts(x, borrowed);
	x->conn->has_shared_output = true;
	exchange_count(x, USAGE_OUTPUT, (int64_t)(x->out.len - copied));
}

void
exchange_pull(struct exchange *x, size_t len)
{
	struct conn *c = x->conn;
	const size_t borrowed = x->inserts.len;

	c->has_shared_output |= borrowed > 0;
	inserts_pull(
	    &c->inserts, &c->out, &x->inserts, &x->out, &x->out_sent, len);
	count_inserts(x, borrowed);
}

bool
exchange_may_grow(const struct exchange *x, size_t len)
{
	return usage_fits(x->conn,
	    (struct usage_limit){USAGE_OUTPUT, len,
		x->gateway->process.output_bytes + len, PROCESS_OUTPUT_MAX});
}

void
exchange_put_buf(
    struct exchange *x, const void *prefix, size_t len, struct mp_buf *b)
{
	/* Usually this is the only message, and the buffer for output is still
	 * empty.  In this case, use the buffer of the message instead of
	 * copying the message. */
	if (x->conn != NULL && x->out.data == NULL &&
	    mp_buf_reserve(b, len) != NULL) {
		memmove(b->data + len, b->data, b->len);
		memcpy(b->data, prefix, len);
		b->len += len;
		x->out = *b;
		mp_buf_init(b);
		exchange_count(x, USAGE_OUTPUT, (int64_t)x->out.len);
		return;
	}
	exchange_put(x, prefix, len);
	exchange_put(x, b->data, b->len);
	mp_buf_release(b);
}

void
exchange_flush(struct exchange *x)
{
	if (x->conn == NULL)
		return;
	if (x->out.failed) /* out of memory: a part of the output is missing */
		conn_abort(x->conn);
	else
		x->ready(x->conn, x);
}

void
exchange_end(struct exchange *x)
{
	x->out_ended = true;
	exchange_flush(x);
}

void
exchange_end_with_error(struct exchange *x)
{
	x->is_cut_short = x->is_started;
	exchange_end(x);
}

int
exchange_http_status(enum wire_status status)
{
	switch (status) {
	case WIRE_OK:
		return 200;
	case WIRE_ABSENT:
		return 404;
	case WIRE_CONDITION:
		return 412;
	case WIRE_USAGE:
	case WIRE_DATA:
		return 400;
	case WIRE_TOO_LARGE:
		return 413;
	case WIRE_COMPACTED:
		return 410;
	case WIRE_DENIED:
		return 403;
	case WIRE_METHOD:
		return 405;
	case WIRE_PROTOCOL_ERROR:
		return 502;
	case WIRE_UNKNOWN:
	case WIRE_SESSION:
	case WIRE_TIMEOUT:
		return 504;
	case WIRE_NOSPACE:
		return 507;
	case WIRE_NO_LEADER:
	case WIRE_NO_QUORUM:
	case WIRE_UNREACHABLE:
	case WIRE_BUSY:
	case WIRE_STOPPING:
	case WIRE_NOT_APPLIED:
		return 503;
	case WIRE_BUG:
	case WIRE_STATUS_COUNT:
		break;
	}
	return 500;
}

const char *
exchange_status_text(int status)
{
	static const struct {
		int status;
		const char *text;
	} row[] = {{200, "OK"}, {201, "Created"}, {204, "No Content"},
	    {304, "Not Modified"}, {400, "Bad Request"}, {401, "Unauthorized"},
	    {403, "Forbidden"}, {404, "Not Found"}, {405, "Method Not Allowed"},
	    {409, "Conflict"}, {410, "Gone"}, {412, "Precondition Failed"},
	    {413, "Content Too Large"}, {415, "Unsupported Media Type"},
	    {429, "Too Many Requests"}, {501, "Not Implemented"},
	    {502, "Bad Gateway"}, {503, "Service Unavailable"},
	    {504, "Gateway Timeout"}, {507, "Insufficient Storage"}};

	for (size_t i = 0; i < sizeof(row) / sizeof(row[0]); i++)
		if (row[i].status == status)
			return row[i].text;
	return "Internal Server Error";
}

void
exchange_fail_json(struct exchange *x, const struct wire_error *e)
{
	json_t *j = output_error(e);
	char *text = json_dumps(j, JSON_COMPACT);

	json_decref(j);
	if (!x->is_started) {
		exchange_set_status(x,
		    x->status == 401 || x->status == 415
			? x->status
			: exchange_http_status(e->status),
		    "application/json");
		if (wire_status_info(e->status)->retry)
			exchange_add_header(x, "retry-after", "1");
	}
	/* Omit the error if it could complete the announced length. */
	if (text != NULL && !(x->is_started && x->announced_len > 0)) {
		exchange_put(x, text, strlen(text));
		exchange_put(x, "\n", 1);
	}
	free(text);
	exchange_end_with_error(x);
}

void
exchange_fail(struct exchange *x, const struct wire_error *e)
{
	if (x->conn == NULL || x->out_ended)
		return;
	if (x->handler != NULL && x->handler->fail != NULL)
		x->handler->fail(x, e);
	else if (x->is_grpc)
		x->gateway->router->fail_grpc(x, e);
	else
		exchange_fail_json(x, e);
}

void
exchange_refuse(
    struct exchange *x, enum wire_status status, const char *fmt, ...)
{
	struct wire_error e = {.status = status};
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(e.message, sizeof(e.message), fmt, ap);
	va_end(ap);
	exchange_fail(x, &e);
}

/* ---- calls to raftd ------------------------------------------------------ */

void
exchange_resume(struct exchange *x)
{
	if (x->conn != NULL && x->handler->is_stream && x->reply == NULL)
		x->handler->input(x);
	exchange_unref(x);
}

bool
exchange_check_limits(struct exchange *x)
{
	static const struct wire_error overloaded = {.status = WIRE_UNREACHABLE,
	    .reason = WIRE_REASON_OVERLOADED,
	    .message = "too many requests are waiting for a response from "
		       "raftd: the server is overloaded"};
	const struct gateway *g = x->gateway;
	const struct usage_limit bytes = {
	    USAGE_CALLS, x->in.len, g->call_bytes + 1, GATEWAY_CALL_BYTES_MAX};
	size_t calls;

	if (x->is_accepted)
		return true;
	calls =
	    upstream_pending(x->upstream) + g->orphaned_watches + g->waiting;
	x->is_accepted =
	    calls < GATEWAY_CALLS_MAX && usage_fits(x->conn, bytes);
	if (!x->is_accepted)
		exchange_fail(x, &overloaded);
	return x->is_accepted;
}

/* Serve as the value of x->reply during a wait. */
static void
ignore_reply(struct exchange *x, const struct client_reply *r)
{
	(void)x;
	(void)r;
}

bool
exchange_begin_wait(struct exchange *x)
{
	if (x->conn == NULL || !exchange_check_limits(x))
		return false;
	exchange_ref(x);
	x->reply = ignore_reply;
	x->call_len = x->in.len + GATEWAY_CALL_OVERHEAD;
	exchange_count(x, USAGE_CALLS, (int64_t)x->call_len);
	x->gateway->waiting++;
	return true;
}

bool
exchange_end_wait(struct exchange *x)
{
	x->reply = NULL;
	exchange_count(x, USAGE_CALLS, -(int64_t)x->call_len);
	x->gateway->waiting--;
	return x->conn != NULL && !x->out_ended;
}

/* ---- text ---------------------------------------------------------------- */

int
exchange_decode(char *text, size_t len)
{
	size_t to = 0;

	for (size_t i = 0; i < len; i++) {
		if (text[i] != '%') {
			text[to++] = text[i];
			continue;
		}
		if (len - i < 3 || hex_value(text[i + 1]) < 0 ||
		    hex_value(text[i + 2]) < 0)
			return -EINVAL;
		text[to++] = (char)(hex_value(text[i + 1]) << 4 |
				    hex_value(text[i + 2]));
		i += 2;
	}
	text[to] = '\0';
	return (int)to;
}

const char *
exchange_headers(const struct exchange *x)
{
	return x->out_headers.len > 0 ? (const char *)x->out_headers.data : "";
}
