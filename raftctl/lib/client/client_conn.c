/*
 * client_conn.c - one connection of a client: connect, read, write.
 */
#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/spare_socket.h"
#include "raftctl/lib/client/client_internal.h"
#include "raftctl/lib/client/servers/tls_environment.h"

#define SLOTS_MIN 16
#define REQUESTS_DEFAULT 4096 /* of the setting client-requests */
#define SHORT_READ_LEN 512
#define RESOLVE_POLL_NS (5 * 1000000)

static_assert(sizeof(struct wire_error) <= 1024, "kept in each client");

static void connect_expired_cb(struct deadline *);
static bool judge_spare(struct conn *, const struct frame *);
static bool read_input(struct conn *);
static void read_cb(evutil_socket_t, short, void *);
static void write_cb(evutil_socket_t, short, void *);

void
conn_init(struct conn *c, struct client *client, struct endpoint *endpoint)
{
	memset(c, 0, sizeof(*c));
	c->client = client;
	c->endpoint = endpoint;
	c->fd = -1;
	c->connect_limit.expired_cb = connect_expired_cb;
	frame_reader_init(&c->reader, client->set->frame_len_max);
	mp_buf_init(&c->out);
	TAILQ_INIT(&c->calls);
}

unsigned
conn_server(const struct conn *c)
{
	return (unsigned)(c - c->client->conns);
}

void
conn_close(struct conn *c)
{
	assert(TAILQ_EMPTY(&c->calls));
	if (c->state == CONN_CLOSED)
		return;
	if (c->has_responded && c->client->notify != NULL)
		c->client->notify(NULL, c->client->notify_ctx);
	deadline_cancel(&c->client->set->deadlines, &c->connect_limit);
	if (c->state == CONN_RESOLVING) {
		c->state = CONN_CLOSED;
		return;
	}
	link_note_closed(c);
	cluster_check_end(c, NULL);
	event_del(&c->on_read);
	event_del(&c->on_write);
	if (c->tls != NULL)
		tls_close(c->tls);
	else
		close(c->fd);
	c->tls = NULL;
	c->fd = -1;
	c->state = CONN_CLOSED;
	c->write_armed = c->is_in_handshake = false;
	c->answered = c->sent_error = c->has_responded = c->uses_tls = false;
	c->is_empty = c->is_asked_again = false;
	c->cluster[0] = '\0';
	c->out_sent = 0;
	c->out_total = c->written_total = 0;
	frame_reader_release(&c->reader);
	mp_buf_release(&c->out);
}

void
conn_release(struct conn *c)
{
	conn_close(c);
	free(c->slots);
	c->slots = NULL;
}

/* Return a short description of a socket error. */
static const char *
socket_error_text(int err, char *buf, size_t len)
{
	switch (err) {
	case ECONNREFUSED:
		return "refused";
	case ECONNRESET:
	case EPIPE:
		return "connection reset";
	case ETIMEDOUT:
		return "timed out";
	case 0:
		return "the server closed the connection";
	default:
		(void)snprintf(buf, len, "%s", strerror(err));
		buf[0] = (char)tolower((unsigned char)buf[0]);
		return buf;
	}
}

/* ---- slots: msgid to call --------------------------------------------- */

static int
slots_grow(struct conn *c)
{
	uint32_t count = c->slot_count == 0 ? SLOTS_MIN : c->slot_count * 2;
	struct call **slots, *call;

	slots = calloc(count, sizeof(struct call *));
	if (slots == NULL)
		return -ENOMEM;
	/* No two calls get the same slot: their msgids differ modulo the old
	 * slot count, so they also differ modulo the new count. */
	TAILQ_FOREACH (call, &c->calls, link)
		slots[call->msgid & (count - 1)] = call;
	free(c->slots);
	c->slots = slots;
	c->slot_count = count;
	return 0;
}

/*
 * Find a msgid whose slot is free, and assign it to the call.  At least half of
 * the slots are free, so the search is short.
 */
static int
slot_assign(struct conn *c, struct call *call)
{
	if (c->slots_used >= c->slot_count / 2 && slots_grow(c) < 0)
		return -ENOMEM;
	while (c->slots[c->next_msgid & (c->slot_count - 1)] != NULL ||
	       /* skip 0, which marks the response to a malformed request */
	       c->next_msgid == 0)
		c->next_msgid++;
	call->msgid = c->next_msgid++;
	c->slots[call->msgid & (c->slot_count - 1)] = call;
	c->slots_used++;
	return 0;
}

static struct call *
slot_find(const struct conn *c, uint64_t msgid)
{
	struct call *call;

	if (c->slot_count == 0)
		return NULL;
	call = c->slots[msgid & (c->slot_count - 1)];
	return call != NULL && call->msgid == msgid ? call : NULL;
}

bool
conn_is_full(const struct conn *c)
{
	return c->slots_used > 1 && c->slots_used + 1 >= c->requests_max;
}

/* Copy the unsent lent bytes into the output, because their call may end. */
static void
copy_lent_bytes(struct conn *c)
{
	uint8_t *at;

	c->lender = NULL;
	if (mp_buf_reserve(&c->out, c->lent.len) == NULL) {
		/* Nothing may follow the incomplete request. */
		c->out.failed = false;
		(void)shutdown(c->fd, SHUT_RDWR);
		return;
	}
	at = c->out.data + c->lent_at;
	memmove(at + c->lent.len, at, c->out.len - c->lent_at);
	memcpy(at, c->lent.p, c->lent.len);
	c->out.len += c->lent.len;
}

void
conn_remove_call(struct conn *c, struct call *call)
{
	if (c->lender == call)
		copy_lent_bytes(c);
	if (conn_is_full(c))
		client_schedule(c->client);
	c->slots[call->msgid & (c->slot_count - 1)] = NULL;
	c->slots_used--;
	TAILQ_REMOVE(&c->calls, call, link);
	call->conn = NULL;
}

/* ---- closing ---------------------------------------------------------- */

static void
conn_fail(struct conn *c, enum wire_status status, const char *why)
{
	const char *refusal = c->tls != NULL ? tls_refusal(c->tls) : NULL;
	bool answered = c->answered;

	if (race_is_spare(c)) {
		conn_close(c);
		return;
	}
	if (refusal != NULL)
		why = refusal;
	/* The certificates may be outdated, or the agent may be broken. */
	if (refusal != NULL || (c->uses_tls && c->tls == NULL))
		client_tls_renew(&c->client->set->tls);
	/* If the server has sent an error, report that error, because it is
	 * more precise than the argument `why`. */
	if (c->sent_error)
		status = c->client->last.status;
	else if (!c->is_blocked || refusal != NULL)
		client_set_error(
		    c->client, status, "%s: %s", c->endpoint->text, why);
	client_connection_lost(c->client, c, status);
	conn_close(c);
	if (!answered)
		client_server_failed(c->client, c);
	client_schedule(c->client);
}

void
conn_abandon(struct conn *c, const char *why)
{
	conn_fail(c, WIRE_UNREACHABLE, why);
}

/* ---- connecting ------------------------------------------------------- */

static void conn_resolve(struct conn *);

static void
set_connect_error(struct conn *c, int err)
{
	char buf[64];

	client_set_error(c->client, WIRE_UNREACHABLE,
	    "cannot connect to %s: %s", c->endpoint->text,
	    socket_error_text(err, buf, sizeof(buf)));
	if (err == ECONNREFUSED || err == ENOENT)
		c->client->last.reason = WIRE_REASON_NO_LISTENER;
	c->client->denied = err == EACCES ? c->client->denied + 1 : 0;
}

static void
connect_failed(struct conn *c, int err)
{
	if (!race_is_spare(c))
		set_connect_error(c, err);
	conn_close(c);
	client_server_failed(c->client, c);
}

static void
continue_check(struct conn *c)
{
	if (!race_is_spare(c) || !judge_spare(c, NULL))
		conn_close(c);
}

static void
connect_expired_cb(struct deadline *d)
{
	struct conn *c =
	    (struct conn *)((char *)d - offsetof(struct conn, connect_limit));

	if (c->state == CONN_RESOLVING)
		conn_resolve(c);
	else if (c->check != NULL)
		continue_check(c);
	else if (c->state == CONN_OPEN || link_is_opening(c))
		client_server_silent(c->client, c);
	else
		connect_failed(c, ETIMEDOUT);
}

static void
put_hello(struct conn *c)
{
	c->hello_msgid = c->next_msgid++;
	frame_put_request(&c->out, c->hello_msgid, "hello");
	mp_put_array(&c->out, 1);
	mp_put_map(&c->out, 5 + (c->client->set->group != NULL) +
				(c->client->set->who != NULL) +
				(c->client->set->from[0] != '\0') +
				c->client->set->explain);
	if (c->client->set->explain)
		mp_put_kv_bool(&c->out, "explain", true);
	if (c->client->set->who != NULL)
		mp_put_kv_str(&c->out, "who", c->client->set->who);
	if (c->client->set->from[0] != '\0')
		mp_put_kv_str(&c->out, "from", c->client->set->from);
	if (c->client->set->group != NULL)
		mp_put_kv_str(&c->out, "group", c->client->set->group);
	mp_put_kv_bool(&c->out, WIRE_WAITING, true);
	mp_put_kv_str(&c->out, "errors", "map");
	mp_put_kv_u64(&c->out, "protocol", WIRE_PROTOCOL);
	mp_put_kv_str(&c->out, "client", "raftctl/" RAFTKIT_VERSION);
	mp_put_kv_str(&c->out, "program", program_invocation_short_name);
}

void
conn_send_hello(struct conn *c)
{
	size_t len = c->out.len;

	put_hello(c);
	c->out_total += c->out.len - len;
	client_schedule(c->client);
}

/* Append a request without params, and return its msgid. */
static uint32_t
put_plain_request(struct conn *c, const char *method)
{
	size_t len = c->out.len;

	frame_put_request(&c->out, c->next_msgid, method);
	mp_put_array(&c->out, 0);
	if (c->out.failed) {
		c->out.failed = false;
		c->out.len = len;
	}
	c->out_total += c->out.len - len;
	return c->next_msgid++;
}

static void
put_first_hello(struct conn *c)
{
	/* Group 1 must show its ID before it passes the connection on. */
	if (c->is_unproven && c->client->set->group != NULL)
		c->hello_msgid = put_plain_request(c, "hello");
	else
		conn_send_hello(c);
}

static void
queue_first_hello(struct conn *c)
{
	c->next_msgid = 1;
	c->leader_msgid = 0;
	c->requests_max = REQUESTS_DEFAULT;
	c->home_id[0] = '\0';
	c->is_unproven = cluster_needs_id(c);
	put_first_hello(c);
}

void
conn_ask_for_leader(struct conn *c)
{
	c->leader_msgid = put_plain_request(c, "hello");
}

uint32_t
conn_ask_for_members(struct conn *c)
{
	/* Send it later, because a failure would free the current input. */
	event_active(&c->on_write, EV_WRITE, 0);
	return put_plain_request(c, "members.local");
}

void
conn_ping(struct conn *c)
{
	c->ping_msgid = put_plain_request(c, "hello");
	c->pinged_ns = mono_ns();
}

static void
assign_events(struct conn *c)
{
	struct event_base *base = c->client->set->base;

	event_assign(
	    &c->on_read, base, c->fd, EV_READ | EV_PERSIST, read_cb, c);
	event_assign(&c->on_write, base, c->fd, EV_WRITE, write_cb, c);
}

static void
continue_handshake(struct conn *c)
{
	enum tls_step step = tls_handshake(c->tls);

	if (step == TLS_DONE) {
		c->is_in_handshake = false;
		(void)event_del(&c->on_write);
		race_note_progress(c);
		conn_flush(c);
	} else if (step == TLS_REFUSED ||
		   (step == TLS_NEEDS_WRITE &&
		       event_add(&c->on_write, NULL) < 0)) {
		conn_fail(c, WIRE_UNREACHABLE, "the TLS handshake has failed");
	}
}

/* Return 0 or -errno. */
static int
begin_tls(struct conn *c)
{
	struct client_set *set = c->client->set;
	const struct tls_target to = {
	    c->endpoint->host, cluster_needs_id(c) ? NULL : set->group};
	int r;

	event_del(&c->on_write);
	r = client_tls_begin(&set->tls, &c->fd, &to, &c->tls);
	assign_events(c);
	c->uses_tls = true;
	c->is_in_handshake = c->tls != NULL;
	return r;
}

static void
connect_done(struct conn *c)
{
	struct client_set *set = c->client->set;
	int r;

	deadline_cancel(&set->deadlines, &c->connect_limit);
	link_note_connected(c);
	if (set->tls.is_on && c->endpoint->port[0] != '\0' &&
	    (r = begin_tls(c)) < 0) {
		connect_failed(c, -r);
		return;
	}
	race_note_progress(c);
	c->state = CONN_OPEN;
	c->received_ns = mono_ns();
	link_begin_step(c);
	queue_first_hello(c);
	if (c->out.failed || event_add(&c->on_read, NULL) < 0)
		connect_failed(c, ENOMEM);
	else if (c->is_in_handshake || race_is_spare(c))
		/* The server waits for the first message. */
		event_active(&c->on_write, EV_WRITE, 0);
	client_schedule(c->client);
}

static void
conn_connect(struct conn *c)
{
	const struct endpoint_addr *a =
	    server_address(c->client->set, conn_server(c));
	int on = 1, r;

	if (a->len == 0) {
		client_server_removed(c->client, c);
		return;
	}
	c->fd = socket(
	    a->sa.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (c->fd < 0) {
		connect_failed(c, errno);
		return;
	}
	if (a->sa.ss_family != AF_UNIX)
		(void)setsockopt(
		    c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	assign_events(c);
	c->state = CONN_CONNECTING;
	c->dialed_ns = mono_ns();
	link_begin_step(c);
	race_note_dialed(c);
	r = connect_or_use_spare(
	    c->fd, (const struct sockaddr *)&a->sa, a->len);
	if (r == 0) {
		connect_done(c);
		return;
	}
	if (r != -EINPROGRESS) {
		connect_failed(c, -r);
		return;
	}
	event_add(&c->on_write, NULL);
}

void
conn_poll_resolver(struct conn *c)
{
	client_set_deadline(
	    c->client->set, &c->connect_limit, mono_ns() + RESOLVE_POLL_NS);
}

static void
conn_resolve(struct conn *c)
{
	uint64_t now = mono_ns();
	struct errtext et;
	int r = endpoint_look_up(c->endpoint, &et);

	if (r == -EINPROGRESS && now < c->resolve_ns) {
		c->state = CONN_RESOLVING;
		conn_poll_resolver(c);
		return;
	}
	c->state = CONN_CLOSED;
	if (r == 0) {
		conn_connect(c);
		return;
	}
	if (race_is_spare(c))
		return;
	if (r == -EINPROGRESS)
		(void)errtext(
		    &et, r, "cannot resolve '%s' in time", c->endpoint->host);
	client_set_error(c->client, WIRE_UNREACHABLE, "%s", et.text);
	client_server_failed(c->client, c);
}

void
conn_open(struct conn *c)
{
	assert(c->state == CONN_CLOSED);
	c->opened_ns = mono_ns();
	c->resolve_ns = c->opened_ns + c->client->set->connect_ns;
	conn_resolve(c);
}

/* ---- output ----------------------------------------------------------- */

bool
conn_send(struct conn *c, struct call *call)
{
	size_t len = c->out.len;

	if (len - c->out_sent > CLIENT_OUT_MAX || conn_is_full(c) ||
	    (call->lent.len > 0 && c->lender != NULL) ||
	    slot_assign(c, call) < 0)
		return false;
	if (trace_is_sampled(&call->trace) && c->accepts_traces) {
		frame_put_notify(&c->out, TRACE_METHOD);
		mp_put_array(&c->out, 1);
		traceparent_put(&c->out, &call->trace);
	}
	/*
	 * Pack the start of the request.  client_call() has already packed the
	 * method and the params.
	 */
	mp_put_array(&c->out, 4);
	mp_put_u64(&c->out, FRAME_REQUEST);
	mp_put_u64(&c->out, call->msgid);
	if (call->seq != 0)
		session_put_call(&c->out, call);
	else
		mp_put_raw(&c->out, call->data, call->len);
	call->conn = c;
	TAILQ_INSERT_TAIL(&c->calls, call, link);
	if (c->out.failed) {
		c->out.failed = false;
		c->out.len = len;
		conn_remove_call(c, call);
		return false;
	}
	if (call->lent.len > 0) {
		c->lender = call;
		c->lent = call->lent;
		c->lent_at = c->out.len - (call->len - call->lent_at);
	}
	c->out_total += c->out.len - len + call->lent.len;
	call->out_end = c->out_total;
	return true;
}

static void
put_cancel(struct conn *c, const struct call *call, bool only_queued)
{
	size_t len = c->out.len;

	frame_put_notify(&c->out, "cancel");
	mp_put_array(&c->out, 1 + only_queued);
	mp_put_u64(&c->out, call->msgid);
	if (only_queued)
		mp_put_bool(&c->out, true);
	if (c->out.failed) {
		c->out.failed = false;
		c->out.len = len;
	}
	c->out_total += c->out.len - len;
}

void
conn_cancel(struct conn *c, const struct call *call)
{
	put_cancel(c, call, false);
	conn_flush(c);
}

void
conn_cancel_later(struct conn *c, const struct call *call, bool only_queued)
{
	put_cancel(c, call, only_queued);
	if (!c->write_armed)
		event_active(&c->on_write, EV_WRITE, 0);
}

/*
 * Handle a server that no longer accepts data.  First read the server's last
 * message, which may contain the reason.
 */
static void
conn_write_failed(struct conn *c, int err)
{
	char buf[64];

	c->write_armed = true; /* prevents further writes */
	if (read_input(c))
		conn_fail(c, WIRE_UNREACHABLE,
		    socket_error_text(err, buf, sizeof(buf)));
}

static bool
is_at_lent_bytes(const struct conn *c)
{
	return c->lender != NULL && c->out_sent == c->lent_at;
}

/* Return the next contiguous bytes of the output. */
static struct mp_span
get_unsent(const struct conn *c)
{
	const size_t end = c->lender != NULL ? c->lent_at : c->out.len;

	return is_at_lent_bytes(c)
		   ? c->lent
		   : mp_span(c->out.data + c->out_sent, end - c->out_sent);
}

static void
count_sent(struct conn *c, size_t len)
{
	c->written_total += len;
	if (!is_at_lent_bytes(c))
		c->out_sent += len;
	else if (len < c->lent.len)
		c->lent = mp_span(c->lent.p + len, c->lent.len - len);
	else
		c->lender = NULL;
}

void
conn_flush(struct conn *c)
{
	ssize_t n;

	if (c->state != CONN_OPEN || c->write_armed || c->is_in_handshake)
		return;
	while (c->out_sent < c->out.len || c->lender != NULL) {
		const struct mp_span s = get_unsent(c);

		n = c->tls != NULL ? tls_write(c->tls, s.p, s.len)
				   : send(c->fd, s.p, s.len, MSG_NOSIGNAL);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) {
			c->write_armed = true;
			event_add(&c->on_write, NULL);
			break;
		}
		if (n < 0) {
			conn_write_failed(c, errno);
			return;
		}
		count_sent(c, (size_t)n);
	}
	if (c->out_sent == c->out.len && c->lender == NULL) {
		if (c->out.cap > CLIENT_OUT_MAX)
			mp_buf_release(&c->out);
		mp_buf_reset(&c->out);
		c->out_sent = 0;
	} else if (c->out_sent > c->out.len / 2) {
		memmove(c->out.data, c->out.data + c->out_sent,
		    c->out.len - c->out_sent);
		c->out.len -= c->out_sent;
		c->lent_at -= c->lender != NULL ? c->out_sent : 0;
		c->out_sent = 0;
	}
}

static void
write_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct conn *c = ctx;
	socklen_t len = sizeof(int);
	int err = 0;

	(void)what;
	if (c->state == CONN_CONNECTING) {
		if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &len) < 0)
			err = errno;
		if (err != 0)
			connect_failed(c, err);
		else
			connect_done(c);
		return;
	}
	if (c->is_in_handshake) {
		continue_handshake(c);
		return;
	}
	c->write_armed = false;
	/* the output has room for queued calls again */
	client_schedule(c->client);
	conn_flush(c);
}

/* ---- input ------------------------------------------------------------ */

/*
 * Check the response to the `hello` request.  Return false if the server does
 * not serve our group.  No calls have been sent on this connection yet.
 */
static bool
check_group_response(struct conn *c, const struct frame *f)
{
	struct client_set *set = c->client->set;
	struct wire_error e = {.status = WIRE_USAGE};
	struct mp_cur result = mp_cur_span(f->result);
	struct mp_map m;
	uint64_t group;

	if (set->group == NULL)
		return true;
	if (f->error.len != 1 || f->error.p[0] != 0xc0) {
		wire_read_error(f->error, &e);
	} else if (mp_read_mapping(&result, &m) == 0 &&
		   mp_get_u64(&m, "group", &group) == 0) {
		set->group_id = (uint32_t)group;
		c->client->search.refuser = NULL;
		return true;
	} else
		(void)snprintf(e.message, sizeof(e.message),
		    "cannot select a group: this server supports only group 1");
	c->sent_error = true;
	if (!search_note_refusal(c, &e))
		client_refused(c->client, c, &e);
	return false;
}

/*
 * Record whether the server can report the timings of calls, whether it
 * accepts traces, and its limit of open calls.  Its response to the `hello`
 * request has a field for each.
 */
static void
read_support(struct conn *c, const struct frame *f)
{
	struct mp_cur result = mp_cur_span(f->result);
	struct mp_map m;

	c->explains = c->accepts_traces = false;
	c->requests_max = UINT64_MAX;
	if (mp_read_mapping(&result, &m) < 0)
		return;
	if (c->client->set->explain)
		(void)mp_opt_bool(&m, "explain", &c->explains);
	(void)mp_opt_bool(&m, TRACE_METHOD, &c->accepts_traces);
	(void)mp_opt_u64(&m, "requests", &c->requests_max);
}

static void
handle_response(struct conn *c, const struct frame *f)
{
	struct wire_error e;
	struct call *call;

	if (f->msgid == c->hello_msgid && !check_group_response(c, f))
		return;
	if (f->msgid == c->hello_msgid)
		read_support(c, f);
	if (f->msgid == c->hello_msgid && c->is_blocked) {
		c->is_blocked = false;
		deadline_cancel(&c->client->set->deadlines, &c->connect_limit);
		client_schedule(c->client);
	}
	call = slot_find(c, f->msgid);
	if (!c->has_responded && (call != NULL || f->msgid == c->hello_msgid)) {
		c->has_responded = true;
		c->responded_ns = mono_ns();
		deadline_cancel(&c->client->set->deadlines, &c->connect_limit);
		client_server_greeted(c->client, c);
		client_schedule(c->client);
	}
	if (call != NULL) {
		c->answered = true;
		c->client->failed = 0;
		c->client->rounds = 0;
		call_handle_response(call, f);
		return;
	}
	if (f->msgid == c->ping_msgid && f->msgid != 0)
		link_note_pong(c);
	if (f->msgid == c->leader_msgid && f->msgid != 0)
		leader_handle_hello(c->client, c, f->result);
	if (f->msgid != c->hello_msgid && f->msgid != 0)
		return; /* unknown msgid */
	if (f->msgid == c->hello_msgid)
		session_hello(c->client, f->result);
	if (f->msgid == c->hello_msgid)
		cluster_remember(c, f->result);
	if (f->error.len == 1 && f->error.p[0] == 0xc0)
		return;
	/* This error is the response to the `hello` request or, if the msgid is
	 * 0, to a malformed request.  After a failed `hello`, the server still
	 * responds to each call.  After a malformed request, the server
	 * disconnects. */
	wire_read_error(f->error, &e);
	c->sent_error = f->msgid == 0;
	client_set_error(c->client, e.status, "%s: %s: %s", c->endpoint->text,
	    wire_status_info(e.status)->name, e.message);
}

/* Continue the race as in race_judge().  Return false if the spare has lost. */
static bool
judge_spare(struct conn *c, const struct frame *f)
{
	const enum race_verdict verdict = race_judge(c, f);
	struct mp_buf greeting;

	if (verdict != RACE_WON)
		return verdict == RACE_OPEN;
	if (c->check == NULL) {
		handle_response(c, f);
		return true;
	}
	cluster_check_end(c, &greeting);
	handle_response(c, &(struct frame){.type = FRAME_RESPONSE,
			       .msgid = c->hello_msgid,
			       .error = mp_span("\xc0", 1),
			       .result = mp_span(greeting.data, greeting.len)});
	mp_buf_release(&greeting);
	return true;
}

/*
 * Check the cluster of the server that has sent a message.  Return 1 if the
 * message needs further handling, 0 if not, or -EPERM to refuse the server.
 */
static int
check_sender(struct conn *c, const struct frame *f, struct errtext *why)
{
	const struct call *call;

	if (f->type != FRAME_RESPONSE || f->msgid == 0)
		return 1;
	if (c->is_empty && f->error.len == 1 && f->error.p[0] == 0xc0 &&
	    (call = slot_find(c, f->msgid)) != NULL &&
	    (call->flags & CLIENT_IN_CLUSTER) != 0)
		return errtext(why, -EPERM, CLIENT_EMPTY_SERVER);
	if (c->is_unproven && cluster_check_id(c, f->result, why) < 0)
		return -EPERM;
	if (!c->is_unproven || c->client->set->group == NULL) {
		c->is_unproven = false;
		return f->msgid == c->hello_msgid &&
			       cluster_check_greeting(c, f->result, why) < 0
			   ? -EPERM
			   : 1;
	}
	c->is_unproven = false;
	conn_send_hello(c);
	/* Send it later, because a failure would free the current input. */
	event_active(&c->on_write, EV_WRITE, 0);
	return 0;
}

/*
 * Return true if the server has refused `hello` because of a block.  Then ask
 * again; the server delays its responses.  Send no calls meanwhile, because a
 * timeout or the end of the connection would leave their outcome unknown.
 */
static bool
awaits_block(struct conn *c, const struct frame *f)
{
	struct wire_error e;

	if (f->type != FRAME_RESPONSE || f->msgid != c->hello_msgid ||
	    (f->error.len == 1 && f->error.p[0] == 0xc0) || race_is_spare(c))
		return false;
	wire_read_error(f->error, &e);
	if (e.status != WIRE_BUSY || e.reason != WIRE_REASON_BLOCKED)
		return false;
	c->is_blocked = true;
	c->client->last = e;
	link_begin_step(c);
	put_first_hello(c);
	/* Send it later, because a failure would free the current input. */
	event_active(&c->on_write, EV_WRITE, 0);
	return true;
}

/*
 * Process all complete messages that were received.  Return 0, or a negative
 * error if the connection can no longer be used.  -EPERM sets `why`.
 */
static int
handle_frames(struct conn *c, struct errtext *why)
{
	struct frame f;
	int r;

	while ((r = frame_next(&c->reader, &f)) == 1)
		if (awaits_block(c, &f)) {
			continue;
		} else if ((r = check_sender(c, &f, why)) <= 0) {
			if (r < 0)
				return r;
		} else if (race_is_spare(c)) {
			if (!judge_spare(c, &f))
				return -ECANCELED;
		} else if (f.type == FRAME_RESPONSE) {
			handle_response(c, &f);
		} else if (f.type == FRAME_NOTIFY &&
			   mp_span_eq(f.method, WIRE_WAITING)) {
			call_handle_waiting(c, f.params);
		} else if (f.type == FRAME_NOTIFY &&
			   c->client->notify != NULL) {
			c->client->notify(&f, c->client->notify_ctx);
		}
	return r;
}

/*
 * Other services that may listen at an address, and the first bytes they send.
 */
struct other_service {
	const char *start, *why;
	enum wire_status status;
};
static const struct other_service other_services[] = {
    {"\x15\x03",
	"the server requires TLS: set RAFT_TLS_CA, RAFT_TLS_CERT and "
	"RAFT_TLS_KEY",
	WIRE_UNREACHABLE},
    {"HTTP/", "this is an HTTP server: use raftd's --client address instead",
	WIRE_PROTOCOL_ERROR},
    {"", "this is not a raftd server", WIRE_PROTOCOL_ERROR},
};

static const struct other_service *
identify_service(const uint8_t start[5])
{
	const struct other_service *s = other_services;

	while (memcmp(s->start, start, strlen(s->start)) != 0)
		s++;
	return s;
}

static void
fail_unreadable(struct conn *c, int error, const uint8_t start[5])
{
	const struct other_service *s = identify_service(start);

	if (error == -E2BIG)
		conn_fail(c, WIRE_PROTOCOL_ERROR, "the response is too large");
	else
		conn_fail(c, s->status, s->why);
}

/* Close the connection if the input is a refusal that an agent reports. */
static bool
is_refused_by_agent(struct conn *c, const uint8_t *data, size_t len)
{
	char why[TLS_REASON_MAX];

	if (!c->uses_tls || c->tls != NULL || c->has_responded ||
	    c->reader.end > c->reader.start || data[0] != TLS_REFUSAL_MARK)
		return false;
	(void)snprintf(why, sizeof(why), "%.*s", (int)len - 1, data + 1);
	conn_fail(c, WIRE_UNREACHABLE, why);
	return true;
}

/*
 * Return how much to read.  A gateway has thousands of connections that receive
 * little.  With TLS, a short read would leave input that causes no event.
 */
static size_t
get_read_len(const struct conn *c)
{
	return c->reads_much || c->uses_tls ? FRAME_READ_SIZE : SHORT_READ_LEN;
}

/*
 * Read and process the available input.  Return false if the connection was
 * closed.
 */
static bool
read_input(struct conn *c)
{
	uint8_t *p, start[5] = {0};
	struct errtext why;
	char buf[64];
	size_t room;
	ssize_t n;
	int r;

	for (int i = 0; i < CLIENT_READS_MAX; i++) {
		p = frame_room_for(&c->reader, get_read_len(c), &room);
		if (p == NULL) {
			conn_fail(c, WIRE_UNREACHABLE, "out of memory");
			return false;
		}
		n = c->tls != NULL ? tls_read(c->tls, p, room)
				   : read(c->fd, p, room);
		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			return true;
		if (n <= 0) {
			conn_fail(c, WIRE_UNREACHABLE,
			    socket_error_text(
				n < 0 ? errno : 0, buf, sizeof(buf)));
			return false;
		}
		if (is_refused_by_agent(c, p, (size_t)n))
			return false;
		c->received_ns = mono_ns();
		c->reads_much |= (size_t)n == room;
		if (!c->has_responded)
			memcpy(start, p, n < 5 ? (size_t)n : 5);
		frame_filled(&c->reader, (size_t)n);
		r = handle_frames(c, &why);
		if (r == -EPERM)
			conn_abandon(c, why.text);
		else if (r < 0)
			fail_unreadable(c, r, start);
		if (r < 0)
			return false;
		/* A large event can reach thousands of a gateway's clients. */
		if (c->client->notify != NULL &&
		    c->reader.start == c->reader.end &&
		    c->reader.cap > 2 * FRAME_READ_SIZE)
			frame_reader_release(&c->reader);
		if (!tls_expects_more(c->tls, (size_t)n, room))
			return true;
	}
	return true;
}

static void
read_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct conn *c = ctx;

	(void)fd;
	(void)what;
	if (c->is_in_handshake)
		continue_handshake(c);
	else
		(void)read_input(c);
}
