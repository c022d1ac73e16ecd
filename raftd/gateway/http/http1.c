/*
 * http1.c - HTTP/1.1 (RFC 9112), and the parts of HTTP/1.0 that curl uses.
 *
 * The requests of a connection are answered in order.  The next request can
 * arrive early, and waits in a buffer.  While the buffer is full, nothing is
 * read from the client.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "raftctl/lib/base/http_target.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/text/units.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/detect_http.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway/http/http1.h"
#include "raftd/gateway_common/blocked_conns.h"
#include "raftd/gateway_common/connection.h"

enum state {
	HEAD,	    /* waiting for request headers */
	BODY,	    /* reading the body; `left` bytes remain */
	CHUNK_SIZE, /* a line with the length of the next chunk */
	CHUNK_DATA, /* the bytes of a chunk, and a line end */
	TRAILER,    /* trailer lines, up to an empty one */
	RESPONSE,   /* the request is complete, the response is not */
};

struct http1 {
	enum state state;
	struct exchange *x; /* NULL in state HEAD */
	struct mp_buf in;   /* unprocessed input */
	uint64_t left;
	/* is_head: the method is HEAD.  is_old: the request uses HTTP/1.0.
	 * is_last: the connection closes after the response. */
	bool is_head, is_old, is_last;
	bool is_chunked; /* the response is chunked */
	/* only the end of the connection marks the end of the response */
	bool ends_by_close;
};

static exchange_ready_cb http1_ready;

static int
http1_open(struct conn *c)
{
	struct http1 *h = calloc(1, sizeof(*h));

	if (h == NULL)
		return -ENOMEM;
	mp_buf_init(&h->in);
	c->state = h;
	return 0;
}

static void
http1_close(struct conn *c)
{
	struct http1 *h = c->state;

	if (h->x != NULL)
		exchange_detach(h->x);
	mp_buf_release(&h->in);
	free(h);
}

/* ---- parse request headers ----------------------------------------------- */

static bool
is_token(char c)
{
	return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') ||
	       (c >= 'A' && c <= 'Z') ||
	       (c != '\0' && strchr("!#$%&'*+-.^_`|~", c) != NULL);
}

/* Parse METHOD SP TARGET SP HTTP/1.x. */
static int
read_request_line(const char *p, size_t len, struct http1_head *h)
{
	const char *end = p + len;
	size_t n = 0;

	while (p + n < end && is_token(p[n]))
		n++;
	if (n == 0 || n >= sizeof(h->method) || p + n == end || p[n] != ' ')
		return -EPROTO;
	memcpy(h->method, p, n);
	h->method[n] = '\0';
	h->target = p + n + 1;
	h->target_len = http_target_len(h->target, end);
	if (h->target_len == 0)
		return -EPROTO;
	h->is_old = end[-1] == '0';
	h->is_last = h->is_old;
	return 0;
}

static bool
is_word(const char *value, size_t len, const char *word)
{
	return len == strlen(word) && strncasecmp(value, word, len) == 0;
}

/* Parse the header Connection, a list such as "TE, close". */
static void
read_connection(const char *value, size_t len, struct http1_head *h)
{
	const char *end = value + len;
	size_t n;

	for (; value < end; value += n + 1) {
		while (value < end && (*value == ' ' || *value == '\t'))
			value++;
		for (n = 0; value + n < end && value[n] != ','; n++)
			;
		len = n;
		while (len > 0 &&
		       (value[len - 1] == ' ' || value[len - 1] == '\t'))
			len--;
		if (is_word(value, len, "close"))
			h->is_last = true;
		else if (is_word(value, len, "keep-alive"))
			h->is_last = false;
	}
}

/*
 * Parse a header that controls the connection or gives the length of the body.
 * Refuse an ambiguous length.  Otherwise, a proxy in front of the gateway could
 * disagree with the gateway about where each request ends (request smuggling).
 */
static int
read_header(const char *name, size_t n, const char *value, size_t len,
    struct http1_head *h)
{
	char number[20];

	if (is_word(name, n, "content-length")) {
		if (len == 0 || len >= sizeof(number) || h->has_length)
			return -EPROTO;
		memcpy(number, value, len);
		number[len] = '\0';
		h->has_length = true;
		return units_u64(number, &h->length) < 0 ? -EPROTO : 0;
	}
	if (is_word(name, n, "transfer-encoding")) {
		if (h->is_chunked || !is_word(value, len, "chunked"))
			return -EPROTO;
		h->is_chunked = true;
	} else if (is_word(name, n, "connection"))
		read_connection(value, len, h);
	else if (is_word(name, n, "expect"))
		h->expects = true;
	return 0;
}

static int
read_header_line(const char *p, size_t len, struct http1_head *h,
    http1_header_cb *cb, void *ctx)
{
	size_t n = 0, from;

	while (n < len && is_token(p[n]))
		n++;
	if (n == 0 || n == len || p[n] != ':')
		return -EPROTO;
	for (from = n + 1; from < len && (p[from] == ' ' || p[from] == '\t');)
		from++;
	while (len > from && (p[len - 1] == ' ' || p[len - 1] == '\t'))
		len--;
	for (size_t i = from; i < len; i++)
		if ((uint8_t)p[i] < ' ' && p[i] != '\t')
			return -EPROTO;
	if (read_header(p, n, p + from, len - from, h) < 0)
		return -EPROTO;
	return cb(p, n, p + from, len - from, ctx);
}

int
http1_parse(const char *p, size_t len, struct http1_head *out,
    http1_header_cb *cb, void *ctx)
{
	struct http1_head h = {.length = 0};
	size_t at = 0, line;
	const char *eol;
	int ret;

	/* Wait for all headers, so that the callback never sees an incomplete
	 * set. */
	if (memmem(p, len, "\r\n\r\n", 4) == NULL &&
	    memmem(p, len, "\n\n", 2) == NULL)
		return 0;
	for (;;) {
		eol = memchr(p + at, '\n', len - at);
		if (eol == NULL)
			return -EPROTO;
		line = (size_t)(eol - p) - at;
		if (line > 0 && eol[-1] == '\r')
			line--;
		if (line == 0)
			break;
		ret = at == 0 ? read_request_line(p, line, &h)
			      : read_header_line(p + at, line, &h, cb, ctx);
		if (ret < 0)
			return ret;
		at = (size_t)(eol - p) + 1;
	}
	if (at == 0 || (h.is_chunked && h.has_length))
		return -EPROTO;
	h.len = (size_t)(eol - p) + 1;
	*out = h;
	return 1;
}

/* ---- input --------------------------------------------------------------- */

static void
drop_input(struct http1 *h, size_t len)
{
	h->in.len -= len;
	memmove(h->in.data, h->in.data + len, h->in.len);
}

static int
store_header(
    const char *name, size_t n, const char *value, size_t len, void *ctx)
{
	return exchange_store_header(ctx, name, n, value, len);
}

/*
 * Refuse a request and close the connection, because the start of the next
 * request is unknown.
 */
static bool
refuse_request(struct conn *c, struct exchange *x, enum wire_status status,
    const char *why)
{
	struct http1 *h = c->state;

	h->x = x;
	h->is_last = true;
	h->state = RESPONSE;
	exchange_refuse(x, status, "%s", why);
	return false;
}

/*
 * Process request headers.  Return 1 if they are complete, 0 if more input is
 * needed, or -1 to stop reading.
 */
static int
read_head(struct conn *c)
{
	struct http1 *h = c->state;
	const char *p = (const char *)h->in.data;
	struct http1_head head;
	struct exchange *x;
	int ret;

	/* Skip empty lines: old clients send one after a body. */
	while (h->in.len > 0 && (*p == '\r' || *p == '\n')) {
		drop_input(h, 1);
	}
	if (h->in.len == 0)
		return 0;
	x = exchange_new(gateway_of(c->process), c, http1_ready);
	if (x == NULL)
		return -1;
	ret = http1_parse(p, h->in.len, &head, store_header, x);
	if (ret > 0 && head.len > CONN_HEAD_MAX)
		ret = -E2BIG;
	if (ret == 0 && h->in.len < CONN_HEAD_MAX) {
		exchange_unref(x);
		return 0;
	}
	if (ret > 0 && exchange_set_target(x, head.target, head.target_len) < 0)
		ret = -E2BIG;
	if (ret == 0 || ret == -E2BIG) {
		(void)refuse_request(
		    c, x, WIRE_TOO_LARGE, "request header too long");
		return -1;
	}
	if (ret < 0) {
		(void)refuse_request(
		    c, x, WIRE_USAGE, "malformed HTTP request");
		return -1;
	}
	memcpy(x->method, head.method, sizeof(head.method));
	h->x = x;
	h->is_head = strcmp(head.method, "HEAD") == 0;
	h->is_old = x->needs_length = head.is_old;
	h->is_last = head.is_last;
	h->left = head.length;
	h->state = head.is_chunked ? CHUNK_SIZE : BODY;
	drop_input(h, head.len);
	exchange_start(x);
	if (head.expects && !x->out_ended && h->in.len == 0) {
		static const char go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";

		mp_put_raw(&c->out, go_on, sizeof(go_on) - 1);
		conn_mark_dirty(c);
	}
	return 1;
}

/*
 * Return the first line of `in`, or NULL if that line is incomplete.  *len
 * excludes the line terminator, and *used includes it.
 */
static const char *
find_line(const struct mp_buf *in, size_t *len, size_t *used)
{
	const uint8_t *eol =
	    in->len == 0 ? NULL : memchr(in->data, '\n', in->len);

	if (eol == NULL)
		return NULL;
	*len = (size_t)(eol - in->data);
	*used = *len + 1;
	if (*len > 0 && eol[-1] == '\r')
		--*len;
	return (const char *)in->data;
}

/*
 * Parse the line that gives the size of a chunk.  Return 1 on success, 0 if
 * more input is needed, or -1 if the line is invalid.
 */
static int
read_chunk_line(struct http1 *h)
{
	size_t len, used, i;
	const char *line = find_line(&h->in, &len, &used);
	uint64_t n = 0;

	if (line == NULL)
		return h->in.len > EXCHANGE_HEADER_MAX ? -1 : 0;
	for (i = 0; i < len && i < 8; i++) {
		int digit = hex_value(line[i]);

		if (digit < 0)
			break;
		n = n << 4 | (uint64_t)digit;
	}
	if (i == 0 || (i < len && line[i] != ';'))
		return -1;
	drop_input(h, used);
	h->left = n;
	h->state = n == 0 ? TRAILER : CHUNK_DATA;
	return 1;
}

static int
read_trailer(struct http1 *h)
{
	size_t len, used;

	if (find_line(&h->in, &len, &used) == NULL)
		return h->in.len > EXCHANGE_HEADER_MAX ? -1 : 0;
	drop_input(h, used);
	if (len > 0)
		return 1;
	h->state = RESPONSE;
	exchange_input_end(h->x);
	return 1;
}

static int
read_body_bytes(struct http1 *h)
{
	size_t n = h->in.len < h->left ? h->in.len : (size_t)h->left;

	if (n > 0) {
		exchange_input(h->x, h->in.data, n);
		drop_input(h, n);
		h->left -= n;
	}
	if (h->left > 0)
		return 0;
	if (h->state == BODY) {
		h->state = RESPONSE;
		exchange_input_end(h->x);
		return 1;
	}
	if (h->in.len < 2)
		return 0;
	if (memcmp(h->in.data, "\r\n", 2) != 0)
		return -1;
	drop_input(h, 2);
	h->state = CHUNK_SIZE;
	return 1;
}

/*
 * Process the buffered input as far as possible.  Return false to stop reading.
 */
static bool
process_buffer(struct conn *c)
{
	struct http1 *h = c->state;
	int ret = 1;

	while (ret > 0 && h->state != RESPONSE)
		switch (h->state) {
		case HEAD:
			ret = read_head(c);
			break;
		case BODY:
		case CHUNK_DATA:
			ret = read_body_bytes(h);
			break;
		case CHUNK_SIZE:
			ret = read_chunk_line(h);
			break;
		case TRAILER:
			ret = read_trailer(h);
			break;
		case RESPONSE:
			break;
		}
	/* h->x is NULL if memory ran out.  No response is possible without an
	 * exchange, so just close the connection. */
	if (ret < 0 && h->state != RESPONSE && h->x != NULL)
		return refuse_request(
		    c, h->x, WIRE_USAGE, "malformed request body");
	return ret >= 0;
}

static bool
http1_input(struct conn *c, const uint8_t *p, size_t len)
{
	struct http1 *h = c->state;

	mp_put_raw(&h->in, p, len);
	if (h->in.failed)
		return false;
	if (!process_buffer(c))
		return false;
	/*
	 * Stop reading while many further requests are waiting in the buffer.
	 */
	if (h->state == RESPONSE && h->in.len > CONN_HEAD_MAX)
		(void)conn_set_reading(c, false);
	return true;
}

/* ---- output -------------------------------------------------------------- */

static void
put_head(struct conn *c, struct exchange *x)
{
	struct http1 *h = c->state;
	bool has_body = x->status != 204 && x->status != 304;
	const char *p, *end;

	x->is_started = true;
	if (!x->in_ended && h->state != RESPONSE)
		h->is_last = true; /* the rest of the request is not read */
	if (c->process->is_draining || conn_ends_blocked(c))
		h->is_last = true;
	mp_put_fmt(&c->out,
	    "HTTP/1.1 %d %s\r\ncache-control: " EXCHANGE_CACHING "\r\n",
	    x->status, exchange_status_text(x->status));
	if (has_body && x->type != NULL)
		mp_put_fmt(&c->out, "Content-Type: %s\r\n", x->type);
	p = exchange_headers(x);
	for (end = p + x->out_headers.len; p < end;) {
		const char *value = p + strlen(p) + 1;

		mp_put_fmt(&c->out, "%s: %s\r\n", p, value);
		p = value + strlen(value) + 1;
	}
	h->is_chunked = has_body && !x->out_ended && !h->is_old;
	if (has_body && x->out_ended)
		mp_put_fmt(
		    &c->out, "Content-Length: %zu\r\n", exchange_unsent(x));
	else if (h->is_chunked)
		mp_put_fmt(&c->out, "Transfer-Encoding: chunked\r\n");
	else if (x->announced_len > 0)
		mp_put_fmt(&c->out, "Content-Length: %llu\r\n",
		    (unsigned long long)x->announced_len);
	else if (has_body)
		h->is_last = h->ends_by_close = true;
	if (h->ends_by_close && !h->is_head)
		conn_set_reset(c, true);
	/* Confirm keep-alive to an HTTP/1.0 client, because the client waits
	 * for this header.  With HTTP/1.0, is_last is false only if the client
	 * has requested keep-alive. */
	mp_put_fmt(&c->out, "%s\r\n",
	    h->is_last	? "Connection: close\r\n"
	    : h->is_old ? "Connection: keep-alive\r\n"
			: "");
}

/*
 * Return the length of the next part of the body.  Each message of a JSON
 * stream is a line, and gets its own chunk, as in etcd.  lua-resty-etcd can
 * lose an event that shares a chunk with another message.
 */
static size_t
measure_part(const struct http1 *h, const struct exchange *x)
{
	const uint8_t *p = x->out.data + x->out_sent, *newline = NULL;
	size_t n = x->out.len - x->out_sent;

	if (n > CONN_OUT_HIGH)
		n = CONN_OUT_HIGH;
	if (h->is_chunked && x->type != NULL &&
	    strcmp(x->type, "application/json") == 0)
		newline = memchr(p, '\n', n);
	/* An insert contains no end of a line. */
	if (newline != NULL)
		n = (size_t)(newline - p) + 1;
	n += inserts_len_before(&x->inserts, x->out_sent + n);
	return n < CONN_OUT_HIGH ? n : CONN_OUT_HIGH;
}

static void
put_body(struct conn *c, struct exchange *x)
{
	struct http1 *h = c->state;

	for (size_t n, len = 0; exchange_unsent(x) > 0 && len < CONN_OUT_HIGH;
	     len += n) {
		n = measure_part(h, x);
		if (h->is_chunked)
			mp_put_fmt(&c->out, "%zx\r\n", n);
		exchange_pull(x, n);
		if (h->is_chunked)
			mp_put_raw(&c->out, "\r\n", 2);
	}
}

/* Write the next part of the body.  Return true if the body has ended. */
static bool
continue_body(struct conn *c, struct exchange *x)
{
	struct http1 *h = c->state;

	put_body(c, x);
	if (exchange_unsent(x) > 0)
		return false;
	if (!x->out_ended) {
		exchange_output_sent(x);
		return false;
	}
	/* RFC 9112, 8: a body without its last chunk is incomplete. */
	if (x->is_cut_short)
		h->is_last = true;
	else if (h->is_chunked)
		mp_put_fmt(&c->out, "0\r\n\r\n");
	else if (h->ends_by_close)
		conn_set_reset(c, false);
	return true;
}

static void
http1_output(struct conn *c)
{
	struct http1 *h = c->state;
	struct exchange *x = h->x;

	if (x == NULL || x->status == 0)
		return;
	if (!x->is_started)
		put_head(c, x);
	if (!h->is_head && !continue_body(c, x))
		return;
	h->x = NULL;
	exchange_detach(x);
	if (h->is_last || h->state != RESPONSE) {
		c->is_closing = c->is_input_ended = true;
		(void)conn_set_reading(c, false);
		return;
	}
	h->state = HEAD;
	h->is_head = false;
	if (!c->is_input_ended)
		(void)conn_set_reading(c, true);
	if (!process_buffer(c))
		c->is_closing = c->is_input_ended = true;
}

static void
http1_ready(struct conn *c, struct exchange *x)
{
	(void)x;
	conn_mark_dirty(c);
}

static bool
http1_has_partial_head(const struct conn *c)
{
	const struct http1 *h = c->state;

	return h->state == HEAD && h->in.len > 0 && !c->is_paused;
}

/*
 * Return true if a client that has half-closed the connection may still be
 * reading the response.  Some clients half-close after their last request.  If
 * the response is an endless stream, assume that the client has disconnected.
 */
static bool
http1_may_still_read(const struct conn *c)
{
	const struct http1 *h = c->state;

	if (h->x == NULL)
		return c->out.len > 0;
	exchange_half_close(h->x);
	return h->state == RESPONSE && !h->x->is_endless;
}

static bool
http1_is_idle(const struct conn *c)
{
	const struct http1 *h = c->state;

	return h->x == NULL;
}

/* The next response ends the connection, see put_head(). */
static bool
http1_drain(struct conn *c)
{
	struct http1 *h = c->state;

	if (h->x != NULL)
		exchange_drain(h->x);
	return h->x == NULL && h->in.len == 0;
}

const struct conn_protocol http1_protocol = {
    .open = http1_open,
    .input = http1_input,
    .output = http1_output,
    .has_partial_head = http1_has_partial_head,
    .is_idle = http1_is_idle,
    .may_still_read = http1_may_still_read,
    .drain = http1_drain,
    .close = http1_close,
};
