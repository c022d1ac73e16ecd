/*
 * http.c - a small HTTP server for the metrics and health pages.
 */
#include "raftd/server/monitor/http.h"

#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/http_target.h"

/* Delay before accepting again if no descriptors are left. */
#define HTTP_RETRY_MS 200

enum conn_state {
	CONN_FREE,
	CONN_READING, /* reading the request */
	CONN_WRITING, /* writing the response */
	/* discarding input: unread input would cause a TCP reset, and the
	 * client could lose the response */
	CONN_DRAINING
};

struct conn {
	struct http *http;
	enum conn_state state;
	/* sequence number; the oldest connection has the lowest */
	uint64_t number;
	int fd;
	struct event io, timer;
	char head[HTTP_HEAD_LEN_MAX];
	size_t len; /* bytes read, written or discarded */
	struct mp_buf out;
};

struct http {
	struct event_base *base;
	struct net_listener listener;
	struct event *accept, *retry;
	http_page_cb page;
	void *ctx;
	http_pass_cb pass; /* NULL if there are no other groups */
	void *pass_ctx;
	unsigned time_ms;
	struct http_stat stat;
	struct conn conn[HTTP_CONNECTIONS_MAX];
};

/* ---- requests ---------------------------------------------------------- */

static const char *
skip_word(const char *p, const char *end)
{
	while (p != end && *p > ' ' && *p < 0x7f)
		p++;
	return p;
}

/* Parse the first line: METHOD SP TARGET SP HTTP/1.x */
static int
parse_line(const char *p, const char *end, struct http_request *out)
{
	struct http_request r = {.path = ""};
	const char *target, *last = skip_word(p, end);
	size_t len = (size_t)(last - p);

	r.is_get = len == 3 && memcmp(p, "GET", 3) == 0;
	r.is_head = len == 4 && memcmp(p, "HEAD", 4) == 0;
	if (len == 0 || last == end || *last != ' ')
		return -EPROTO;
	target = last + 1;
	last = target + http_target_len(target, end);
	if (last == target)
		return -EPROTO;
	target += http_origin_len(target, (size_t)(last - target));
	for (len = 0; target + len < last && target[len] != '?'; len++)
		;
	if (len == 0)
		r.path[0] = '/';
	else if (len < sizeof(r.path))
		memcpy(r.path, target, len);
	target += len;
	if (target < last && (size_t)(last - target) <= sizeof(r.query))
		memcpy(r.query, target + 1, (size_t)(last - target) - 1);
	*out = r;
	return 1;
}

int
http_parse(const char *data, size_t len, struct http_request *out)
{
	const char *end = data + len, *eol = memchr(data, '\n', len), *p, *next;
	struct http_request r;

	/* Reject non-HTTP input immediately, because the client may never send
	 * a newline. */
	if (len > 0 && (*data < 'A' || *data > 'Z'))
		return -EPROTO;
	if (eol == NULL)
		return 0;
	if (parse_line(
		data, eol > data && eol[-1] == '\r' ? eol - 1 : eol, &r) < 0)
		return -EPROTO;
	/* Skip the header fields up to the empty line. */
	for (p = eol + 1; (next = memchr(p, '\n', (size_t)(end - p))) != NULL;
	     p = next + 1)
		if (next == p || (next == p + 1 && *p == '\r')) {
			*out = r;
			return 1;
		}
	return 0;
}

/* ---- connections ------------------------------------------------------- */

static void
conn_close(struct conn *c)
{
	if (c->state == CONN_FREE)
		return;
	(void)event_del(&c->io);
	(void)event_del(&c->timer);
	(void)close(c->fd);
	mp_buf_release(&c->out);
	c->state = CONN_FREE;
}

static void io_cb(evutil_socket_t fd, short what, void *arg);

/*
 * Change the state of the connection, and let the event loop wait until the
 * socket is readable (`what` is EV_READ) or writable (EV_WRITE).  On error,
 * close the connection and return false.
 */
static bool
conn_set_state(struct conn *c, enum conn_state state, short what)
{
	(void)event_del(&c->io);
	c->state = state;
	c->len = 0;
	if (event_assign(&c->io, c->http->base, c->fd, what | EV_PERSIST, io_cb,
		c) == 0 &&
	    event_add(&c->io, NULL) == 0)
		return true;
	conn_close(c);
	return false;
}

static const char *
status_text(int status)
{
	switch (status) {
	case 200:
		return "OK";
	case 400:
		return "Bad Request";
	case 404:
		return "Not Found";
	case 405:
		return "Method Not Allowed";
	case 431:
		return "Request Header Fields Too Large";
	case 503:
		return "Service Unavailable";
	default:
		return "Internal Server Error";
	}
}

static void
write_out(struct conn *c)
{
	ssize_t n;

	while (c->len < c->out.len) {
		n = write(c->fd, c->out.data + c->len, c->out.len - c->len);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && errno == EAGAIN)
			return;
		if (n < 0) {
			conn_close(c);
			return;
		}
		c->len += (size_t)n;
	}
	c->http->stat.answered++;
	mp_buf_reset(&c->out);
	(void)shutdown(c->fd, SHUT_WR);
	(void)conn_set_state(c, CONN_DRAINING, EV_READ);
}

static void
send_response(struct conn *c, struct http_answer *a, bool with_body)
{
	char head[320];
	int len;

	if (a->body.failed) {
		a->status = 500;
		mp_buf_release(&a->body);
		mp_buf_init(&a->body);
	}
	if (a->status != 200 && a->body.len == 0) {
		const char *text = status_text(a->status);

		a->type = "text/plain";
		mp_put_raw(&a->body, text, strlen(text));
		mp_put_raw(&a->body, "\n", 1);
	}
	len = snprintf(head, sizeof(head),
	    "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n"
	    "Cache-Control: no-store\r\n%sConnection: close\r\n\r\n",
	    a->status, status_text(a->status), a->type, a->body.len,
	    a->status == 405 ? "Allow: GET, HEAD\r\n" : "");
	mp_put_raw(&c->out, head, (size_t)len);
	if (with_body)
		mp_put_raw(&c->out, a->body.data, a->body.len);
	if (c->out.failed)
		conn_close(c);
	else if (conn_set_state(c, CONN_WRITING, EV_WRITE))
		write_out(c);
}

static bool
pass_request(struct conn *c, const struct http_request *r)
{
	struct http *h = c->http;

	if (h->pass == NULL ||
	    !h->pass(h->pass_ctx, r->path, c->fd, c->head, c->len))
		return false;
	conn_close(c);
	return true;
}

/* Handle the request if it is complete. */
static void
handle_request(struct conn *c)
{
	struct http_answer a = {.status = 200, .type = "text/plain"};
	struct http_request r = {.path = ""};
	int ret = http_parse(c->head, c->len, &r);

	if (ret == 0 && c->len < sizeof(c->head))
		return;
	if (ret > 0 && pass_request(c, &r))
		return;
	a.query = r.query;
	mp_buf_init(&a.body);
	if (ret <= 0)
		a.status = ret < 0 ? 400 : 431;
	else if (!r.is_get && !r.is_head)
		a.status = 405;
	else
		c->http->page(c->http->ctx, r.path, &a);
	send_response(c, &a, !r.is_head);
	mp_buf_release(&a.body);
}

static void
read_request(struct conn *c)
{
	ssize_t n = read(c->fd, c->head + c->len, sizeof(c->head) - c->len);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		conn_close(c);
		return;
	}
	c->len += (size_t)n;
	handle_request(c);
}

static void
drain_input(struct conn *c)
{
	char dropped[4096];
	ssize_t n = read(c->fd, dropped, sizeof(dropped));

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n > 0)
		c->len += (size_t)n;
	if (n <= 0 || c->len > HTTP_DRAIN_MAX)
		conn_close(c);
}

static void
io_cb(evutil_socket_t fd, short what, void *arg)
{
	struct conn *c = arg;

	(void)fd;
	(void)what;
	if (c->state == CONN_READING)
		read_request(c);
	else if (c->state == CONN_WRITING)
		write_out(c);
	else if (c->state == CONN_DRAINING)
		drain_input(c);
}

static void
timer_cb(evutil_socket_t fd, short what, void *arg)
{
	struct conn *c = arg;

	(void)fd;
	(void)what;
	if (c->state != CONN_DRAINING)
		c->http->stat.late++;
	conn_close(c);
}

/* ---- accepting --------------------------------------------------------- */

/* Return an unused connection.  If all are in use, close the oldest one. */
static struct conn *
get_free_conn(struct http *h)
{
	struct conn *oldest = &h->conn[0], *c;

	for (c = h->conn; c < h->conn + HTTP_CONNECTIONS_MAX; c++) {
		if (c->state == CONN_FREE)
			return c;
		if (c->number < oldest->number)
			oldest = c;
	}
	h->stat.crowded++;
	conn_close(oldest);
	return oldest;
}

/* Add a connection.  On error, close it and return NULL. */
static struct conn *
conn_open(struct http *h, int fd)
{
	struct timeval tv = {h->time_ms / 1000, h->time_ms % 1000 * 1000};
	struct conn *c = get_free_conn(h);

	c->http = h;
	c->fd = fd;
	c->number = ++h->stat.accepted;
	c->len = 0;
	c->state = CONN_READING;
	mp_buf_init(&c->out);
	if (event_assign(&c->io, h->base, fd, EV_READ | EV_PERSIST, io_cb, c) <
		0 ||
	    evtimer_assign(&c->timer, h->base, timer_cb, c) < 0 ||
	    event_add(&c->io, NULL) < 0 || event_add(&c->timer, &tv) < 0) {
		conn_close(c);
		return NULL;
	}
	return c;
}

void
http_add_connection(struct http *h, int fd, const void *p, size_t len)
{
	struct conn *c = conn_open(h, fd);

	if (c == NULL || len == 0 || len > sizeof(c->head))
		return;
	memcpy(c->head, p, len);
	c->len = len;
	handle_request(c);
}

void
http_set_pass(struct http *h, http_pass_cb pass, void *ctx)
{
	h->pass = pass;
	h->pass_ctx = ctx;
}

static void
accept_cb(evutil_socket_t listener, short what, void *arg)
{
	struct timeval tv = {0, HTTP_RETRY_MS * 1000};
	struct http *h = arg;
	int fd = 0;

	(void)listener;
	(void)what;
	for (int i = 0; i < HTTP_CONNECTIONS_MAX && fd >= 0; i++) {
		fd = net_accept(&h->listener);
		if (fd >= 0)
			(void)conn_open(h, fd);
	}
	if (fd >= 0 || fd == -EAGAIN || fd == -ECONNABORTED)
		return;
	/* No descriptor is left for the next client.  Stop accepting for a
	 * while, because otherwise the event would fire continuously. */
	if (event_add(h->retry, &tv) == 0)
		(void)event_del(h->accept);
}

static void
retry_cb(evutil_socket_t fd, short what, void *arg)
{
	struct http *h = arg;

	(void)fd;
	(void)what;
	(void)event_add(h->accept, NULL);
}

int
http_new(struct event_base *base, struct net_listener *listener,
    http_page_cb page, void *ctx, struct http **out)
{
	struct http *h = calloc(1, sizeof(*h));

	if (h == NULL) {
		net_listener_close(listener);
		return -ENOMEM;
	}
	h->base = base;
	h->listener = *listener;
	listener->fd = -1;
	h->page = page;
	h->ctx = ctx;
	h->time_ms = HTTP_TIME_MS;
	if (h->listener.fd < 0) {
		*out = h;
		return 0;
	}
	h->accept =
	    event_new(base, h->listener.fd, EV_READ | EV_PERSIST, accept_cb, h);
	h->retry = evtimer_new(base, retry_cb, h);
	if (h->accept == NULL || h->retry == NULL ||
	    event_add(h->accept, NULL) < 0) {
		http_free(h);
		return -ENOMEM;
	}
	*out = h;
	return 0;
}

void
http_free(struct http *h)
{
	if (h == NULL)
		return;
	for (int i = 0; i < HTTP_CONNECTIONS_MAX; i++)
		conn_close(&h->conn[i]);
	if (h->accept != NULL)
		event_free(h->accept);
	if (h->retry != NULL)
		event_free(h->retry);
	net_listener_close(&h->listener);
	free(h);
}

void
http_stat(const struct http *h, struct http_stat *out)
{
	*out = h->stat;
}

void
http_set_time_limit(struct http *h, unsigned ms)
{
	h->time_ms = ms;
}
