/*
 * inbound.c - accept and read the connections of other servers.
 *
 * With TLS, a server offers the ALPN protocol "raftkit-group:NUMBER" for each
 * group but the first, so that the process of that group runs the handshake.
 * If this process had to be started first, the response is the notification
 * "redial" without parameters, and the server connects again at once.
 */
#include <errno.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/os/clocks.h"
#include "raftd/server/os/log.h"
#include "raftd/server/peers/peer_internal.h"

/* Delay before accept(2) is retried when no descriptors are left. */
#define PEER_ACCEPT_RETRY_NS 100000000ull

static void inbound_read_cb(evutil_socket_t, short, void *);
static void inbound_write_cb(evutil_socket_t, short, void *);

void
inbound_free(struct inbound *in)
{
	struct peers *ps = in->peers;

	if (in->id == 0) {
		TAILQ_REMOVE(&ps->strangers, in, link);
		ps->strangers_count--;
	} else
		TAILQ_REMOVE(&ps->linked, in, link);
	chan_close(&in->chan);
	free(in);
}

void
inbound_end(struct inbound *in, const char *cause)
{
	struct peers *ps = in->peers;
	uint64_t id = in->id;
	struct link *p;
	char quoted[300];

	p = id != 0 ? find_link(ps, id) : NULL;
	if (p != NULL && p->inbound == in)
		link_set_inbound(p, NULL);
	inbound_free(in);
	if (id == 0)
		return;
	log_event(HOST_INFO, "event=link.gone peer=%llu cause=%s",
	    (unsigned long long)id, log_quote(quoted, sizeof(quoted), cause));
	host_peer_gone(ps->host, id, now());
	/* The other server has stopped or is restarting: try to connect now. */
	if (p != NULL && p->state == LINK_DOWN)
		p->redial_ns = 0;
}

/* Report a refused connection.  `hello` is NULL if none was received. */
static void
report_refusal(
    const struct inbound *in, const struct host_hello *hello, const char *why)
{
	struct peers *ps = in->peers;

	ps->stat.refused++;
	/* It is normal that a server lacks a replica of another group. */
	refusals_add(&ps->refusals, in->from, hello, why,
	    hello != NULL && hello->group != ps->opt.group);
}

static void
inbound_refuse(struct inbound *in, const struct host_hello *hello,
    uint64_t msgid, enum wire_status status, enum wire_reason reason,
    const char *why)
{
	struct wire_error e;
	struct mp_buf b;

	report_refusal(in, hello, why);
	(void)wire_fail(&e, status, reason, "%s", why);
	mp_buf_init(&b);
	frame_put_error(&b, msgid);
	/* Only a map has room for a reason.  All releases read both forms. */
	wire_put_error(&b, &e, reason != WIRE_REASON_NONE);
	mp_put_nil(&b);
	chan_queue(&in->chan, &b);
	in->closing = true;
	if (chan_flush(&in->chan) <= 0)
		inbound_free(in);
}

static void
inbound_accept(struct inbound *in, uint64_t msgid, const struct host_hello *h)
{
	struct peers *ps = in->peers;
	struct link *p = find_link(ps, h->id);
	struct inbound *old = p != NULL ? p->inbound : NULL;
	struct host_hello self;
	struct mp_buf b;
	bool is_same;

	TAILQ_REMOVE(&ps->strangers, in, link);
	ps->strangers_count--;
	refusals_clear(&ps->refusals, in->from, h);
	in->id = h->id;
	in->boot = h->boot;
	in->nonce = h->nonce;
	(void)snprintf(in->ip, sizeof(in->ip), "%.45s", h->ip);
	TAILQ_INSERT_TAIL(&ps->linked, in, link);
	chan_set_frame_max(&in->chan, ps->opt.frame_len_max);
	if (old != NULL) {
		/* Either the same process has reconnected, or the peer has
		 * restarted before its old connection was closed.  Call
		 * host_peer_gone() only after a restart. */
		is_same = old->boot == h->boot && old->nonce == h->nonce;
		inbound_free(old);
		if (!is_same)
			host_peer_gone(ps->host, h->id, now());
	}
	host_peer_linked(ps->host, h->id, now());
	p = find_link(ps, h->id);
	if (p != NULL) {
		link_set_inbound(p, in);
		if (p->state == LINK_DOWN)
			p->redial_ns = 0; /* retry now: the member is up */
	}
	host_hello_fill(ps->host, h->id, &self);
	mp_buf_init(&b);
	frame_put_ok(&b, msgid);
	host_hello_put(&b, &self);
	chan_queue(&in->chan, &b);
	if (chan_flush(&in->chan) < 0)
		inbound_end(in, "cannot send the answer to hello");
}

static void
inbound_send_redial(struct inbound *in)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_notify(&b, PEER_REDIAL);
	mp_put_array(&b, 0);
	chan_queue(&in->chan, &b);
	(void)chan_flush(&in->chan);
}

/*
 * Start the process of another group, and ask the sender to connect again.  The
 * new socket then reaches that process before the TLS handshake.  This one
 * cannot move, because its handshake is complete.
 */
static bool
inbound_ask_to_redial(struct inbound *in, const struct host_hello *h)
{
	const struct peers_options *opt = &in->peers->opt;

	if (!opt->start_group(opt->pass_ctx, h))
		return false;
	inbound_send_redial(in);
	return true;
}

/*
 * Pass a connection to the process of another group.  Also pass the hello
 * request and any bytes that were read after it.
 */
static bool
inbound_pass(
    struct inbound *in, const struct frame *f, const struct host_hello *h)
{
	const struct frame_reader *r = &in->chan.reader;
	const struct peers_options *opt = &in->peers->opt;
	struct mp_buf b;
	bool taken;

	if (opt->pass == NULL)
		return false;
	if (in->chan.tls != NULL)
		return inbound_ask_to_redial(in, h);
	mp_buf_init(&b);
	frame_put_request(&b, (uint32_t)f->msgid, "hello");
	mp_put_raw(&b, f->params.p, f->params.len);
	mp_put_raw(&b, r->data + r->start, r->end - r->start);
	taken = !b.failed &&
		opt->pass(opt->pass_ctx, h, in->chan.fd, b.data, b.len);
	mp_buf_release(&b);
	return taken;
}

/*
 * Handle the first message of an inbound connection.  This function can free
 * `in`.  It therefore always returns -1, so that the caller does not use `in`
 * again.
 */
static int
inbound_hello(struct inbound *in, const struct frame *f)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct mp_span map;
	struct host_hello h;
	const char *why;
	enum wire_reason reason;
	char other[LINK_CAUSE_MAX];
	uint32_t count;

	if (f->type != FRAME_REQUEST || !mp_span_eq(f->method, "hello") ||
	    mp_read_array(&cur, &count) < 0 || count != 1 ||
	    mp_read_raw(&cur, &map) < 0 || host_hello_read(map, &h) < 0) {
		/* Use message ID 0, as for malformed input, because clients
		 * show errors with this ID to the user. */
		inbound_refuse(in, NULL, 0, WIRE_PROTOCOL_ERROR,
		    WIRE_REASON_NONE,
		    "this address is for other servers: clients must use an "
		    "address set with raftd --client");
		return -1;
	}
	if (h.group != in->peers->opt.group && inbound_pass(in, f, &h)) {
		inbound_free(in);
		return -1;
	}
	why = host_hello_check(in->peers->host, &h, now());
	/* A refusal would end the command that adds this server. */
	if (why == host_hello_undecided) {
		inbound_send_redial(in);
		inbound_free(in);
		return -1;
	}
	reason = host_hello_reason(why);
	if (reason == WIRE_REASON_OTHER_ID) {
		(void)snprintf(other, sizeof(other),
		    LINK_OTHER_ID "%llu, not to server %llu",
		    (unsigned long long)in->peers->opt.id,
		    (unsigned long long)h.to);
		why = other;
	}
	if (why != NULL) {
		inbound_refuse(in, &h, f->msgid, WIRE_DENIED, reason, why);
		return -1;
	}
	inbound_accept(in, f->msgid, &h);
	return -1;
}

/*
 * Close the connection and return -1 if a message has been incomplete for too
 * long.  This needs no timer, because the sender's next message is input too.
 */
static int
inbound_check_incomplete(struct inbound *in)
{
	struct peers *ps = in->peers;
	uint64_t now_ns;

	if (in->id == 0 || in->chan.reader.start == in->chan.reader.end)
		return 0;
	now_ns = boot_ns();
	if (in->message_began_ns == 0) {
		in->message_began_ns = now_ns;
		in->message_limit_ns = now_ns < ps->raised_until_ns
					   ? ps->raised_limit_ns
					   : PEER_MESSAGE_NS;
	}
	if (now_ns - in->message_began_ns < in->message_limit_ns)
		return 0;
	ps->raised_limit_ns = 2 * in->message_limit_ns;
	ps->raised_until_ns = now_ns + PEER_RAISED_NS;
	inbound_end(in, "timeout: incomplete message");
	return -1;
}

/*
 * Handle the complete messages in the buffer.  Return 0 if `in` still exists.
 * Return -1 if `in` may have been freed; the caller must not use it again.
 */
static int
inbound_read_frames(struct inbound *in)
{
	struct frame f;
	int ret;

	while ((ret = frame_next(&in->chan.reader, &f)) > 0) {
		if (in->id == 0)
			return inbound_hello(in, &f);
		in->message_began_ns = 0;
		in->peers->stat.messages++;
		if (host_peer_message(in->peers->host, in->id, &f) < 0) {
			inbound_end(in, "malformed message");
			return -1;
		}
	}
	if (ret == 0)
		return inbound_check_incomplete(in);
	if (in->id == 0)
		inbound_refuse(in, NULL, 0, WIRE_PROTOCOL_ERROR,
		    WIRE_REASON_NONE,
		    link_identify_protocol(in->chan.start, true));
	else
		inbound_end(in, "malformed message");
	return -1;
}

static void
inbound_read_cb(evutil_socket_t fd, short what, void *arg)
{
	struct inbound *in = arg;
	struct link *p = find_link(in->peers, in->id);
	size_t room;
	int ret, i;

	(void)fd;
	(void)what;
	in->has_input = true;
	if (p != NULL && p->inbound == in)
		p->report.is_heard = true;
	for (i = 0; i < PEER_READS_MAX; i++) {
		ret = chan_read(&in->chan, &room);
		if (ret < 0) {
			inbound_end(
			    in, ret == -ECONNRESET ? "closed" : strerror(-ret));
			return;
		}
		if (ret == 0 || in->closing)
			return;
		if (inbound_read_frames(in) < 0 ||
		    !tls_expects_more(in->chan.tls, (size_t)ret, room))
			return;
	}
}

static void
inbound_write_cb(evutil_socket_t fd, short what, void *arg)
{
	struct inbound *in = arg;
	int ret;

	(void)fd;
	(void)what;
	ret = chan_flush(&in->chan);
	if (ret < 0 || (ret == 0 && in->closing))
		inbound_end(in, "cannot write");
}

/*
 * Add a connection that has not done its handshake yet (a stranger).  After an
 * error, close fd and return NULL.
 */
static struct inbound *
inbound_new(struct peers *ps, int fd, const char *from)
{
	struct inbound *in = calloc(1, sizeof(*in));

	if (in == NULL) {
		(void)close(fd);
		return NULL;
	}
	in->peers = ps;
	(void)snprintf(in->from, sizeof(in->from), "%s", from);
	if (chan_open(&in->chan, ps->base, fd, inbound_read_cb,
		inbound_write_cb, in) < 0) {
		(void)close(fd);
		free(in);
		return NULL;
	}
	in->deadline_ns = boot_ns() + PEER_HELLO_FACTOR_MAX * handshake_ns(ps);
	/* If there are too many strangers, close the oldest one, because real
	 * servers complete the handshake quickly. */
	if (ps->strangers_count == PEER_STRANGERS_MAX)
		inbound_free(TAILQ_FIRST(&ps->strangers));
	TAILQ_INSERT_TAIL(&ps->strangers, in, link);
	ps->strangers_count++;
	ps->stat.accepted++;
	return in;
}

/* Wait for input.  After an error, free `in` and return false. */
static bool
inbound_start_reading(struct inbound *in)
{
	if (event_add(&in->chan.read_ev, NULL) == 0)
		return true;
	inbound_free(in);
	return false;
}

static void
inbound_handshake_cb(enum tls_step step, void *ctx)
{
	struct inbound *in = ctx;

	if (step == TLS_REFUSED)
		report_refusal(in, NULL, tls_refusal(in->chan.tls));
	if (step == TLS_DONE)
		(void)inbound_start_reading(in);
	else
		inbound_free(in);
}

static bool
inbound_pass_socket_cb(const char *group, void *ctx)
{
	struct inbound *in = ctx;
	const struct peers_options *opt = &in->peers->opt;

	return opt->pass != NULL &&
	       opt->pass_socket(opt->pass_ctx, group, in->chan.fd);
}

static void
accept_connection(struct peers *ps, int fd, bool uses_tls)
{
	struct tls_waiter waiter = {
	    inbound_handshake_cb, inbound_pass_socket_cb, NULL};
	char from[USERS_NAME_MAX];
	struct inbound *in;

	net_name_user(fd, from);
	net_set_user_timeout(fd, handshake_ns(ps));
	waiter.ctx = in = inbound_new(ps, fd, from);
	if (in == NULL)
		return;
	if (!uses_tls)
		(void)inbound_start_reading(in);
	else if (chan_start_tls(&in->chan, ps, NULL, &waiter) < 0)
		inbound_free(in);
}

void
peers_add_tls_socket(struct peers *ps, int fd)
{
	if (ps->opt.tls != NULL)
		accept_connection(ps, fd, true);
	else
		(void)close(fd);
}

void
peers_add_connection(struct peers *ps, int fd, uint8_t *data, size_t len)
{
	struct inbound *in = inbound_new(ps, fd, "");

	if (in == NULL || !inbound_start_reading(in) || len == 0) {
		free(data);
		return;
	}
	in->chan.reader.data = data;
	in->chan.reader.end = in->chan.reader.cap = len;
	(void)inbound_read_frames(in);
}

static void
peers_pause_accepting(struct peers *ps, int err)
{
	log_once_per_minute(&ps->refusals.logged, HOST_ERROR,
	    "event=link.accept error=\"%s\" "
	    "advice=\"check the limits on open files and memory\"",
	    strerror(-err));
	(void)event_del(ps->accept_ev);
	ps->accept_retry_ns = boot_ns() + PEER_ACCEPT_RETRY_NS;
}

void
inbound_accept_cb(evutil_socket_t lfd, short what, void *arg)
{
	struct peers *ps = arg;
	int i, fd;

	(void)lfd;
	(void)what;
	for (i = 0; i < PEER_STRANGERS_MAX; i++) {
		fd = net_accept(&ps->listener);
		if (fd == -EAGAIN)
			return;
		if (fd == -EMFILE || fd == -ENFILE || fd == -ENOBUFS ||
		    fd == -ENOMEM) {
			peers_pause_accepting(ps, fd);
			return;
		}
		if (fd >= 0)
			accept_connection(ps, fd,
			    ps->opt.tls != NULL && !ps->listener.addr.is_unix);
	}
}
