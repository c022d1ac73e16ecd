/*
 * peer.c - the connections between servers.
 */
#include "raftd/server/peers/peer.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <event2/util.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/clients/user_connections.h"
#include "raftd/server/os/clocks.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/output_queue.h"
#include "raftd/server/peers/link_report.h"
#include "raftd/server/peers/resolve_host.h"

/* Delay before accept(2) is retried when no descriptors are left. */
#define PEER_ACCEPT_RETRY_NS 100000000ull
/* Notification in place of the answer to hello, see inbound_ask_to_redial(). */
#define PEER_REDIAL "redial"

/* Socket of an outgoing or incoming connection. */
struct chan {
	int fd;		      /* -1: closed */
	struct tls_conn *tls; /* NULL: no TLS in this process */
	struct frame_reader reader;
	struct outq out;
	struct event read_ev, write_ev;
	bool is_writing;
	char start[2]; /* first bytes that were received */
};

enum link_state {
	LINK_DOWN, /* no connection attempt before redial_ns */
	/* this state and the next two time out at deadline_ns */
	LINK_RESOLVING,
	LINK_CONNECTING,
	LINK_HELLO,
	LINK_UP,
};

/* State of the name lookup for an address that contains a host name. */
struct named {
	struct link *link;
	struct lookup *lookup;	 /* NULL: no lookup in progress */
	struct net_sock last;	 /* last resolved address, if len > 0 */
	struct net_sock dialled; /* address of the last attempt */
	struct net_sock linked;	 /* address of the last successful link */
	unsigned answers;	 /* number of successful lookups */
	unsigned guesses;	 /* attempts with a cached address */
	bool is_new;		 /* `last` was resolved, but not tried yet */
	bool has_resolved;	 /* link_dial_back() gets the next attempt */
};

/* Our connection to a member. */
struct link {
	struct peers *peers;
	uint64_t id;
	struct net_addr address[2]; /* possible addresses, tried in turn */
	unsigned addresses;
	struct named named[2]; /* for addresses with a host name */
	struct net_addr addr;  /* address that was tried last */
	enum link_state state;
	struct chan chan;
	uint64_t redial_ns, deadline_ns, backoff_ns;
	/* The time for TLS and the hello is this multiple of handshake_ns().
	 * 0: not chosen yet. */
	unsigned hello_factor;
	uint64_t up_ns; /* time when the state became LINK_UP */
	unsigned attempts;
	struct link_report report;
	struct inbound *inbound; /* the member's connection to us, or NULL */
	size_t longest;		 /* longest message since the queue was empty */
	bool is_dirty;
	bool is_second;	    /* addr is address[1] */
	bool has_redialled; /* the last attempt has ended with PEER_REDIAL */
	/* If not NULL, the next tick connects again for this cause. */
	const char *redial_cause;
};

/* Incoming connection from another server. */
struct inbound {
	struct peers *peers;
	struct chan chan;
	uint64_t id; /* 0 until the handshake is complete */
	uint64_t boot, nonce;
	uint64_t deadline_ns;
	/* when the incomplete message began (0: none), and its time limit */
	uint64_t message_began_ns, message_limit_ns;
	char from[USERS_NAME_MAX]; /* origin of the connection; "" if unknown */
	char ip[INET6_ADDRSTRLEN]; /* the sender's own report, or "" */
	bool closing;		   /* refused: close after sending the error */
	bool has_named_group;	   /* before the TLS handshake */
	bool has_input, defers_acks; /* see peers_acknowledge() */
	TAILQ_ENTRY(inbound) link;
};
TAILQ_HEAD(inbound_list, inbound);

struct peers {
	struct event_base *base;
	struct host *host;
	struct peers_options opt;
	struct net_listener listener;
	struct event *accept_ev;
	struct net_sock from; /* local address of links, if has_from */
	bool has_from;
	struct link *peer[HOST_MEMBERS_MAX];
	unsigned count;
	struct inbound_list strangers, linked;
	unsigned strangers_count;
	struct refusals refusals;
	/* when to resume accepting; 0 if not paused */
	uint64_t accept_retry_ns;
	/* time limit of the messages that begin before raised_until_ns */
	uint64_t raised_limit_ns, raised_until_ns;
	bool is_set; /* members may have changed since the last tick */
	struct peers_stat stat;
};

static void link_read_cb(evutil_socket_t, short, void *);
static void link_write_cb(evutil_socket_t, short, void *);
static void inbound_read_cb(evutil_socket_t, short, void *);
static void inbound_write_cb(evutil_socket_t, short, void *);

static uint64_t
handshake_ns(const struct peers *ps)
{
	if (ps->opt.election_ns < PEER_HANDSHAKE_MIN_NS)
		return PEER_HANDSHAKE_MIN_NS;
	if (ps->opt.election_ns > PEER_HANDSHAKE_MAX_NS)
		return PEER_HANDSHAKE_MAX_NS;
	return ps->opt.election_ns;
}

/* ---- sockets ----------------------------------------------------------- */

static int
chan_open(struct chan *w, struct event_base *base, int fd,
    event_callback_fn read_cb, event_callback_fn write_cb, void *arg)
{
	w->fd = fd;
	w->tls = NULL;
	w->is_writing = false;
	memset(w->start, 0, sizeof(w->start));
	frame_reader_init(&w->reader, PEER_HELLO_LEN_MAX);
	outq_init(&w->out);
	/* This cannot fail, because the event base has a backend. */
	if (event_assign(&w->read_ev, base, fd, EV_READ | EV_PERSIST, read_cb,
		arg) < 0 ||
	    event_assign(&w->write_ev, base, fd, EV_WRITE | EV_PERSIST,
		write_cb, arg) < 0)
		return -EINVAL;
	return 0;
}

/* Release everything except the socket. */
static void
chan_release(struct chan *w)
{
	(void)event_del(&w->read_ev);
	(void)event_del(&w->write_ev);
	frame_reader_release(&w->reader);
	outq_release(&w->out);
	w->fd = -1;
	w->tls = NULL;
}

static void
chan_close(struct chan *w)
{
	struct tls_conn *tls = w->tls;
	int fd = w->fd;

	if (fd < 0)
		return;
	chan_release(w);
	if (tls != NULL)
		tls_close(tls);
	else
		(void)close(fd);
}

/* Start the TLS handshake.  Return 0 or -errno. */
static int
chan_start_tls(struct chan *w, const struct peers *ps,
    const struct tls_target *to, const struct tls_waiter *waiter)
{
	(void)event_del(&w->write_ev);
	w->is_writing = false;
	w->tls = tls_conn_new(ps->opt.tls, w->fd, to);
	return w->tls != NULL ? tls_start(w->tls, ps->base, waiter) : -ENOMEM;
}

/*
 * Write the queued bytes.  Return 0 if all were written, 1 if some must wait
 * until the socket is writable, or -errno.
 */
static int
chan_flush(struct chan *w)
{
	int ret = outq_flush(&w->out, w->fd, w->tls);

	if (ret > 0 && !w->is_writing) {
		if (event_add(&w->write_ev, NULL) < 0)
			return -ENOMEM;
		w->is_writing = true;
	} else if (ret == 0 && w->is_writing) {
		(void)event_del(&w->write_ev);
		w->is_writing = false;
	}
	return ret;
}

static void
chan_set_frame_max(struct chan *w, size_t frame_len_max)
{
	w->reader.frame_len_max = frame_len_max;
	mp_scan_init(&w->reader.scan, frame_len_max, 0);
}

/*
 * Read into the buffer.  Return the number of bytes, 0 if there are no bytes
 * now, or -errno.  At the end of the stream, return -ECONNRESET.
 */
static int
chan_read(struct chan *w, size_t *room)
{
	uint8_t *p = frame_room(&w->reader, room);
	ssize_t n;

	if (p == NULL)
		return -ENOMEM;
	if (*room > (1 << 20))
		*room = 1 << 20;
	n = w->tls != NULL ? tls_read(w->tls, p, *room) : read(w->fd, p, *room);
	if (n > 0) {
		if (w->start[0] == 0)
			memcpy(w->start, p, n > 1 ? 2 : 1);
		frame_filled(&w->reader, (size_t)n);
		return (int)n;
	}
	if (n == 0)
		return -ECONNRESET;
	return errno == EAGAIN || errno == EINTR ? 0 : -errno;
}

static void
chan_queue(struct chan *w, struct mp_buf *b)
{
	if (b->failed)
		w->out.failed = true;
	else
		outq_copy(&w->out, b->data, b->len);
	mp_buf_release(b);
}

/* ---- links: connections to other servers ------------------------------- */

static void
link_set_inbound(struct link *p, struct inbound *in)
{
	p->inbound = in;
	link_report_inbound(&p->report, in != NULL);
}

static struct link *
find_link(struct peers *ps, uint64_t id)
{
	unsigned i;

	for (i = 0; i < ps->count; i++)
		if (ps->peer[i]->id == id)
			return ps->peer[i];
	return NULL;
}

static void
link_fail_for(
    struct link *p, bool is_refused, enum wire_reason reason, const char *cause)
{
	struct peers *ps = p->peers;
	bool was_up = p->state == LINK_UP;
	uint64_t t = boot_ns();

	/* Connect again immediately if the link has worked for some time. */
	if (was_up && t - p->up_ns >= ps->opt.election_ns)
		p->backoff_ns = 0;
	link_report_failure(&p->report, p->is_second, &p->addr,
	    &p->named[p->is_second].dialled, reason, cause);
	if (!was_up)
		host_link_failed(ps->host, p->id, is_refused, reason, cause);
	chan_close(&p->chan);
	p->state = LINK_DOWN;
	p->has_redialled = false;
	p->redial_ns = t + p->backoff_ns;
	p->backoff_ns =
	    p->backoff_ns == 0 ? PEER_BACKOFF_MIN_NS : p->backoff_ns * 2;
	if (p->backoff_ns > ps->opt.election_ns / 4)
		p->backoff_ns = ps->opt.election_ns / 4;
	if (was_up)
		host_link_down(ps->host, p->id);
}

static void
link_fail(struct link *p, const char *cause)
{
	link_fail_for(p, false, WIRE_REASON_NONE, cause);
}

static void
link_fail_errno(struct link *p, int err)
{
	const char *refusal =
	    p->chan.tls != NULL ? tls_refusal(p->chan.tls) : NULL;
	char why[TLS_REASON_MAX];

	/* Copy the reason, because link_fail() frees the connection. */
	if (refusal != NULL && snprintf(why, sizeof(why), "%s", refusal) > 0)
		link_fail(p, why);
	else
		link_fail(p, err == -ECONNRESET ? LINK_CLOSED : strerror(-err));
}

static void
link_fail_resolve(struct link *p, const char *why)
{
	char cause[LINK_CAUSE_MAX];

	(void)snprintf(cause, sizeof(cause), "cannot resolve '%s': %.100s",
	    p->addr.host, why);
	link_fail(p, cause);
}

static bool
link_uses_tls(const struct link *p)
{
	return p->peers->opt.tls != NULL && !p->addr.is_unix;
}

/* Send the queued hello request, and wait for the answer. */
static void
link_flush_hello(struct link *p)
{
	int ret = chan_flush(&p->chan);
	size_t room;

	if (ret >= 0 && event_add(&p->chan.read_ev, NULL) < 0)
		ret = -ENOMEM;
	if (ret >= 0)
		return;
	if (p->chan.tls != NULL) /* a refusal may be waiting */
		(void)chan_read(&p->chan, &room);
	link_fail_errno(p, ret);
}

static void
link_handshake_cb(enum tls_step step, void *ctx)
{
	if (step == TLS_DONE)
		link_flush_hello(ctx);
	else
		link_fail_errno(ctx, -ECONNRESET);
}

static void
link_start_tls(struct link *p)
{
	const struct tls_waiter waiter = {link_handshake_cb, NULL, p};
	const uint32_t group = p->peers->opt.group;
	char text[12];
	const struct tls_target to = {
	    p->addr.host, group != HOST_GROUP_DEFAULT ? text : NULL};
	int ret;

	(void)snprintf(text, sizeof(text), "%u", group);
	ret = chan_start_tls(&p->chan, p->peers, &to, &waiter);
	if (ret < 0)
		link_fail_errno(p, ret);
}

static void
link_send_hello(struct link *p)
{
	struct peers *ps = p->peers;
	struct host_hello h;
	struct mp_buf b;

	host_hello_fill(ps->host, p->id, &h);
	h.seeks = p->is_second;
	/* The receiver cannot read this from its socket: behind a TLS relay,
	 * the process of a group gets only a local socket. */
	net_get_own_ip(p->chan.fd, h.ip);
	p->state = LINK_HELLO;
	if (p->hello_factor == 0)
		p->hello_factor = link_uses_tls(p) ? 2 : 1;
	p->deadline_ns = boot_ns() + p->hello_factor * handshake_ns(ps);
	mp_buf_init(&b);
	frame_put_request(&b, 0, "hello");
	mp_put_array(&b, 1);
	host_hello_put(&b, &h);
	chan_queue(&p->chan, &b);
	if (link_uses_tls(p))
		link_start_tls(p);
	else
		link_flush_hello(p);
}

static void
link_dial_sock(struct link *p, const struct net_sock *to)
{
	struct peers *ps = p->peers;
	const struct net_sock *from = NULL;
	bool done;
	int fd;

	if (ps->has_from && to->sa.sa_family == AF_INET)
		from = &ps->from;
	fd = net_dial(to, from, &done);
	if (fd >= 0) {
		net_set_user_timeout(fd, handshake_ns(ps));
		if (chan_open(&p->chan, ps->base, fd, link_read_cb,
			link_write_cb, p) < 0) {
			(void)close(fd);
			p->chan.fd = -1;
			fd = -ENOMEM;
		}
	}
	if (fd < 0) {
		link_fail_errno(p, fd);
		return;
	}
	p->state = LINK_CONNECTING;
	if (done)
		link_send_hello(p);
	else if (event_add(&p->chan.write_ev, NULL) < 0)
		link_fail_errno(p, -ENOMEM);
	else
		p->chan.is_writing = true;
}

static void
link_dial_named(struct link *p, const struct net_sock *to)
{
	struct named *n = &p->named[p->is_second];

	n->dialled = *to;
	n->is_new = false;
	p->deadline_ns = boot_ns() + handshake_ns(p->peers);
	link_dial_sock(p, &n->dialled);
}

/*
 * Connect without the resolver.  Alternate between two addresses: the last one
 * that worked, and the last one that the resolver returned.  Return false if no
 * address is known.
 */
static bool
link_dial_known(struct link *p)
{
	struct named *n = &p->named[p->is_second];

	if (n->last.len == 0)
		return false;
	link_dial_named(p,
	    n->linked.len > 0 && n->guesses++ % 2 == 0 ? &n->linked : &n->last);
	return true;
}

static void
resolved_cb(
    const struct net_sock *found, unsigned count, const char *cause, void *ctx)
{
	struct named *n = ctx;
	struct link *p = n->link;

	n->lookup = NULL;
	if (count > 0) {
		/* Rotate through the resolved addresses, one per lookup. */
		n->last = found[n->answers++ % count];
		/* Use this address for the next attempt.  Do not do so if the
		 * link is up, because the address could be stale by the time
		 * the link fails. */
		n->is_new = p->state != LINK_UP;
	}
	if (p->state == LINK_DOWN && count > 0)
		p->redial_ns = 0;
	if (p->state != LINK_RESOLVING || n != &p->named[p->is_second])
		return;
	if (count > 0)
		link_dial_named(p, &n->last);
	else if (!link_dial_known(p))
		link_fail_resolve(p, cause);
}

/*
 * In every second attempt, try the IP address from which the member is
 * connected to this server.  A DNS cache can still have the member's previous
 * address.  Return false if this attempt needs the resolver.
 */
static bool
link_dial_back(struct link *p)
{
	struct named *n = &p->named[p->is_second];
	struct net_addr addr = p->addr;
	struct net_sock to;

	n->has_resolved = !n->has_resolved;
	if (n->has_resolved || p->inbound == NULL)
		return false;
	memcpy(addr.host, p->inbound->ip, sizeof(p->inbound->ip));
	if (net_addr_numeric(&addr, &to) < 0)
		return false;
	link_dial_named(p, &to);
	return true;
}

/*
 * Resolve the host name of a link.  Do this for each attempt, because a member
 * can have a different address after a restart.  If the resolver does not
 * respond soon, link_resolve_timeout() tries a known address.  A late result
 * from the resolver is used for the next attempt.
 */
static void
link_resolve(struct link *p)
{
	struct named *n = &p->named[p->is_second];
	struct peers *ps = p->peers;

	if (n->is_new) {
		link_dial_named(p, &n->last);
		return;
	}
	p->state = LINK_RESOLVING;
	p->deadline_ns = boot_ns() + handshake_ns(ps) / 4;
	if (n->lookup == NULL)
		n->lookup = resolve_start(
		    ps->base, &p->addr, ps->opt.resolve, resolved_cb, n);
	if (n->lookup == NULL)
		link_fail(p, "cannot start the resolver");
}

static void
link_resolve_timeout(struct link *p)
{
	if (!link_dial_known(p))
		link_fail_resolve(p, "the resolver does not respond");
}

static void
link_hello_timeout(struct link *p)
{
	if (p->hello_factor < PEER_HELLO_FACTOR_MAX)
		p->hello_factor *= 2;
	link_fail(p, LINK_NO_HELLO);
}

static void
link_dial(struct link *p, uint64_t now_ns)
{
	struct net_sock to;

	p->peers->stat.dials++;
	p->is_second = p->attempts % p->addresses == 1;
	p->addr = p->address[p->is_second];
	p->attempts++;
	p->deadline_ns = now_ns + handshake_ns(p->peers);
	if (net_addr_numeric(&p->addr, &to) == 0)
		link_dial_sock(p, &to);
	else if (!link_dial_back(p))
		link_resolve(p);
}

static void
link_set_up(struct link *p)
{
	p->state = LINK_UP;
	p->up_ns = boot_ns();
	p->hello_factor = 0;
	p->has_redialled = false;
	p->named[p->is_second].linked = p->named[p->is_second].dialled;
	p->named[0].is_new = p->named[1].is_new = false;
	p->named[0].has_resolved = p->named[1].has_resolved = false;
	p->peers->stat.links++;
	link_report_up(&p->report, &p->addr);
	host_link_up(p->peers->host, p->id);
}

static void
link_send_refusal(struct link *p, const char *why)
{
	struct mp_buf b;

	mp_buf_init(&b);
	host_hello_put_removed(p->peers->host, why, &b);
	/* This message fits into the socket buffer, because only the hello
	 * request was sent before it. */
	chan_queue(&p->chan, &b);
	if (chan_flush(&p->chan) < 0)
		log_event(HOST_DEBUG, "event=link.untold peer=%llu",
		    (unsigned long long)p->id);
}

/* Return true if `result` is the answer to the hello request of a client. */
static bool
is_for_client(struct mp_span result)
{
	struct mp_cur cur = mp_cur_span(result);
	struct mp_map m;
	uint64_t protocol;

	return mp_read_mapping(&cur, &m) == 0 &&
	       mp_get_u64(&m, "protocol", &protocol) == 0;
}

/* Repeat the attempt at the same address, without reporting a failure. */
static void
link_redial(struct link *p)
{
	chan_close(&p->chan);
	p->state = LINK_DOWN;
	p->redial_ns = 0;
	p->has_redialled = true;
	if (p->attempts > 0)
		p->attempts--;
}

static void
link_check_answer(struct link *p, const struct frame *f)
{
	struct mp_cur error = mp_cur_span(f->error);
	struct wire_error e;
	struct host_hello h;
	const char *why;
	char cause[LINK_CAUSE_MAX];

	if (f->type == FRAME_NOTIFY && mp_span_eq(f->method, PEER_REDIAL)) {
		if (p->has_redialled)
			link_fail(p, LINK_CLOSED);
		else
			link_redial(p);
		return;
	}
	if (f->type != FRAME_RESPONSE) {
		link_fail(
		    p, "the peer sent an unexpected message in the handshake");
		return;
	}
	if (mp_read_nil(&error) < 0) {
		wire_read_error(f->error, &e);
		(void)snprintf(cause, sizeof(cause), "refused: %s", e.message);
		p->backoff_ns = p->peers->opt.election_ns / 4;
		link_fail_for(p, true, e.reason, cause);
		return;
	}
	if (host_hello_read(f->result, &h) < 0) {
		link_fail(p, is_for_client(f->result) ? LINK_CLIENT_PORT
						      : "malformed hello");
		return;
	}
	why = h.id != p->id ? "another server uses this address"
			    : host_hello_check(p->peers->host, &h, now());
	if (why != NULL) {
		link_send_refusal(p, why);
		p->backoff_ns = p->peers->opt.election_ns / 4;
		link_fail_for(p, false, host_hello_reason(why), why);
		return;
	}
	link_set_up(p);
}

static void
link_read_cb(evutil_socket_t fd, short what, void *arg)
{
	struct link *p = arg;
	struct frame f;
	size_t room;
	int ret;

	(void)fd;
	(void)what;
	ret = chan_read(&p->chan, &room);
	if (ret < 0) {
		link_fail_errno(p, ret);
		return;
	}
	if (ret == 0)
		return;
	ret = frame_next(&p->chan.reader, &f);
	if (ret == 0)
		return;
	/* The accepting side sends only one message: the answer to the hello
	 * request. */
	if (p->state != LINK_HELLO)
		link_fail(p, "protocol error");
	else if (ret < 0)
		link_fail(p, link_identify_protocol(p->chan.start, false));
	else
		link_check_answer(p, &f);
}

static void
link_write_cb(evutil_socket_t fd, short what, void *arg)
{
	struct link *p = arg;
	int ret;

	(void)what;
	if (p->state == LINK_CONNECTING) {
		ret = net_get_dial_result(fd);
		if (ret < 0)
			link_fail_errno(p, ret);
		else
			link_send_hello(p);
		return;
	}
	ret = chan_flush(&p->chan);
	if (ret < 0)
		link_fail_errno(p, ret);
}

static void
link_free(struct link *p)
{
	for (unsigned i = 0; i < 2; i++)
		resolve_cancel(p->named[i].lookup);
	chan_close(&p->chan);
	free(p);
}

/* ---- inbound: connections of other servers ----------------------------- */

static void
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

/*
 * Close a connection from another server.  If the handshake was complete, also
 * report to the host that the other server has disconnected.
 */
static void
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
 * would need a relay for as long as it lasts.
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

/* Pass the plaintext of a TLS connection, for a sender of an older release. */
static bool
inbound_relay(
    struct inbound *in, const struct host_hello *h, const struct mp_buf *read)
{
	const struct peers_options *opt = &in->peers->opt;
	struct tls_conn *tls = in->chan.tls;
	int pair[2];
	bool taken;

	if (net_socket_pair(pair) < 0)
		return false;
	taken = opt->pass(opt->pass_ctx, h, pair[1], read->data, read->len);
	(void)close(pair[1]);
	if (!taken) {
		(void)close(pair[0]);
		return false;
	}
	chan_release(&in->chan);
	tls_relay(tls, pair[0]);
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
	if (in->has_named_group)
		return inbound_ask_to_redial(in, h);
	mp_buf_init(&b);
	frame_put_request(&b, (uint32_t)f->msgid, "hello");
	mp_put_raw(&b, f->params.p, f->params.len);
	mp_put_raw(&b, r->data + r->start, r->end - r->start);
	taken = !b.failed &&
		(in->chan.tls != NULL ? inbound_relay(in, h, &b)
				      : opt->pass(opt->pass_ctx, h, in->chan.fd,
					    b.data, b.len));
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
	size_t room;
	int ret, i;

	(void)fd;
	(void)what;
	in->has_input = true;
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

	in->has_named_group = true;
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

	users_name_of_socket(fd, from);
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
	    "event=link.accept error=\"%s\"", strerror(-err));
	(void)event_del(ps->accept_ev);
	ps->accept_retry_ns = boot_ns() + PEER_ACCEPT_RETRY_NS;
}

static void
accept_cb(evutil_socket_t lfd, short what, void *arg)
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

/* ---- all links --------------------------------------------------------- */

int
peers_new(struct event_base *base, const struct peers_options *opt,
    struct net_listener *listener, struct peers **out)
{
	struct peers *ps = calloc(1, sizeof(*ps));
	struct net_sock self;

	if (ps == NULL) {
		net_listener_close(listener);
		return -ENOMEM;
	}
	ps->base = base;
	ps->opt = *opt;
	ps->listener = *listener;
	refusals_init(&ps->refusals, opt->group, opt->election_ns);
	TAILQ_INIT(&ps->strangers);
	TAILQ_INIT(&ps->linked);
	/* Servers on one machine can have different 127.x addresses.  In this
	 * case, connect from this server's own address, so that packet filters
	 * can match the server in both directions. */
	if (!listener->addr.is_unix &&
	    net_addr_numeric(&listener->addr, &self) == 0 &&
	    self.sa.sa_family == AF_INET &&
	    ntohl(self.in4.sin_addr.s_addr) >> 24 == 127) {
		self.in4.sin_port = 0;
		ps->from = self;
		ps->has_from = true;
	}
	*out = ps;
	return 0;
}

int
peers_start(struct peers *ps, struct host *host)
{
	ps->host = host;
	if (ps->listener.fd < 0)
		return 0;
	ps->accept_ev = event_new(
	    ps->base, ps->listener.fd, EV_READ | EV_PERSIST, accept_cb, ps);
	if (ps->accept_ev == NULL || event_add(ps->accept_ev, NULL) < 0)
		return -ENOMEM;
	return 0;
}

void
peers_free(struct peers *ps)
{
	struct inbound *in;
	unsigned i;

	if (ps == NULL)
		return;
	if (ps->accept_ev != NULL)
		event_free(ps->accept_ev);
	net_listener_close(&ps->listener);
	while ((in = TAILQ_FIRST(&ps->strangers)) != NULL)
		inbound_free(in);
	while ((in = TAILQ_FIRST(&ps->linked)) != NULL)
		inbound_free(in);
	for (i = 0; i < ps->count; i++)
		link_free(ps->peer[i]);
	free(ps);
}

void
peers_set_backlog_max(struct peers *ps, size_t backlog_bytes_max)
{
	ps->opt.backlog_bytes_max = backlog_bytes_max;
}

static const struct host_member *
member_by_id(const struct host_member *m, unsigned count, uint64_t id)
{
	unsigned i;

	for (i = 0; i < count; i++)
		if (m[i].id == id)
			return &m[i];
	return NULL;
}

/*
 * Set the addresses of a link.  Return 0, or -EINVAL if the first address is
 * invalid.  After an error, the link is unchanged.
 */
static int
link_set_addresses(struct link *p, const struct host_member *m)
{
	struct net_addr address[2];
	struct errtext et;
	unsigned addresses = 1;

	if (net_addr_parse(m->address, &address[0], &et) < 0)
		return -EINVAL;
	if (m->other[0] != '\0' &&
	    net_addr_parse(m->other, &address[1], &et) == 0)
		addresses = 2;
	for (unsigned i = 0; i < 2; i++) {
		if (i < addresses &&
		    strcmp(p->address[i].text, address[i].text) == 0)
			continue;
		resolve_cancel(p->named[i].lookup);
		p->named[i] = (struct named){.link = p};
	}
	memcpy(p->address, address, addresses * sizeof(address[0]));
	p->addresses = addresses;
	return 0;
}

static void
add_link(struct peers *ps, const struct host_member *m)
{
	struct inbound *in;
	struct link *p;

	if (ps->count == HOST_MEMBERS_MAX)
		return;
	p = calloc(1, sizeof(*p));
	if (p == NULL || link_set_addresses(p, m) < 0) {
		log_event(HOST_ERROR, "event=peer.address peer=%llu",
		    (unsigned long long)m->id);
		free(p);
		return;
	}
	p->peers = ps;
	p->id = m->id;
	link_report_init(&p->report, ps->opt.group, m->id);
	p->addr = p->address[0];
	p->chan.fd = -1;
	TAILQ_FOREACH (in, &ps->linked, link)
		if (in->id == m->id)
			link_set_inbound(p, in);
	ps->peer[ps->count++] = p;
}

static bool
has_address(const struct link *p, const char *address)
{
	for (unsigned i = 0; i < p->addresses; i++)
		if (strcmp(p->address[i].text, address) == 0)
			return true;
	return false;
}

/*
 * Change the addresses of a member.  Keep an established link if the member
 * still has the address that the link uses.
 */
static void
link_change_addresses(struct link *p, const struct host_member *m)
{
	bool is_same = has_address(p, m->address) &&
		       (m->other[0] != '\0' ? has_address(p, m->other)
					    : p->addresses == 1);

	if (link_set_addresses(p, m) < 0)
		return;
	if (p->state == LINK_UP ? !has_address(p, p->addr.text) : !is_same) {
		p->redial_cause = "the peer's address has changed";
		p->attempts = 0;
	}
}

void
peers_set_members(struct peers *ps, const struct host_member *m, unsigned count)
{
	const struct host_member *found;
	struct link *p;
	unsigned i, kept = 0;

	/* Do not call host_link_down() for removed members: the host has
	 * already removed them. */
	for (i = 0; i < ps->count; i++) {
		p = ps->peer[i];
		found = member_by_id(m, count, p->id);
		if (found != NULL) {
			link_change_addresses(p, found);
			ps->peer[kept++] = p;
			continue;
		}
		/* Flush the remaining messages, such as the answer to a
		 * membership change that the removed member requested. */
		if (p->state == LINK_UP)
			(void)outq_flush(&p->chan.out, p->chan.fd, p->chan.tls);
		link_free(p);
	}
	ps->count = kept;
	ps->is_set = true;
	for (i = 0; i < count; i++)
		if (m[i].id != ps->opt.id && find_link(ps, m[i].id) == NULL)
			add_link(ps, &m[i]);
}

void
peers_send(
    struct peers *ps, uint64_t id, const struct piece *piece, unsigned count)
{
	struct link *p = find_link(ps, id);
	size_t len = 0;

	if (p == NULL || p->state != LINK_UP)
		return;
	for (unsigned i = 0; i < count; i++)
		len += piece[i].len;
	if (p->chan.out.bytes == 0)
		p->longest = 0;
	if (len > p->longest)
		p->longest = len;
	outq_add(&p->chan.out, piece, count);
	p->is_dirty = true;
}

size_t
peers_backlog(struct peers *ps, uint64_t id)
{
	const struct link *p = find_link(ps, id);

	if (p == NULL || p->state != LINK_UP)
		return SIZE_MAX;
	return p->chan.out.bytes;
}

void
peers_reset(struct peers *ps)
{
	/* Without this, the kernel would send its queue after close(2). */
	static const struct linger discard = {.l_onoff = 1};

	for (unsigned i = 0; i < ps->count; i++) {
		struct link *p = ps->peer[i];

		if (p->state != LINK_UP)
			continue;
		(void)setsockopt(p->chan.fd, SOL_SOCKET, SO_LINGER, &discard,
		    sizeof(discard));
		p->redial_cause = "the link is too slow for its queue";
	}
}

void
peers_acknowledge(struct peers *ps, bool defer_next)
{
	struct inbound *in;

	TAILQ_FOREACH (in, &ps->linked, link) {
		if (!in->has_input)
			continue;
		in->has_input = false;
		if (in->defers_acks)
			(void)net_set_quick_acks(in->chan.fd, true);
		in->defers_acks =
		    defer_next && net_set_quick_acks(in->chan.fd, false);
	}
}

void
peers_flush(struct peers *ps)
{
	struct link *p;
	unsigned i;
	int ret;

	for (i = 0; i < ps->count; i++) {
		p = ps->peer[i];
		if (!p->is_dirty)
			continue;
		p->is_dirty = false;
		if (p->state != LINK_UP)
			continue;
		/* Do not try to write while waiting for the write event. */
		ret = p->chan.is_writing ? 1 : chan_flush(&p->chan);
		if (ret < 0 || p->chan.out.failed)
			link_fail_errno(p, ret < 0 ? ret : -ENOMEM);
		else if (p->chan.out.bytes > p->longest &&
			 p->chan.out.bytes - p->longest >
			     ps->opt.backlog_bytes_max)
			link_fail(p, "too many unsent bytes");
	}
}

uint64_t
peers_tick(struct peers *ps, struct host_time t)
{
	uint64_t next = UINT64_MAX, due;
	struct inbound *in, *following;
	struct link *p;
	unsigned i;

	if (ps->accept_retry_ns != 0 && t.mono_ns >= ps->accept_retry_ns) {
		ps->accept_retry_ns = 0;
		(void)event_add(ps->accept_ev, NULL);
	}
	if (ps->accept_retry_ns != 0)
		next = ps->accept_retry_ns;
	for (i = 0; i < ps->count; i++) {
		p = ps->peer[i];
		if (p->redial_cause != NULL) {
			if (p->state != LINK_DOWN)
				link_fail(p, p->redial_cause);
			p->redial_cause = NULL;
			p->redial_ns = 0;
		}
		if (p->state == LINK_DOWN && t.mono_ns >= p->redial_ns)
			link_dial(p, t.mono_ns);
		else if (p->state == LINK_RESOLVING &&
			 t.mono_ns >= p->deadline_ns)
			link_resolve_timeout(p);
		else if (p->state == LINK_CONNECTING &&
			 t.mono_ns >= p->deadline_ns)
			link_fail(p, LINK_NO_CONNECTION);
		else if (p->state == LINK_HELLO && t.mono_ns >= p->deadline_ns)
			link_hello_timeout(p);
		due = p->state == LINK_DOWN ? p->redial_ns
		      : p->state == LINK_UP ? UINT64_MAX
					    : p->deadline_ns;
		if (due < next)
			next = due;
	}
	/* Disconnect former members.  When they connect again, they get an
	 * error with the reason. */
	for (in = TAILQ_FIRST(&ps->linked); in != NULL && ps->is_set;
	     in = following) {
		following = TAILQ_NEXT(in, link);
		if (find_link(ps, in->id) == NULL)
			inbound_end(
			    in, "the other server is no longer a member");
	}
	ps->is_set = false;
	/* Strangers are sorted by arrival, and therefore by deadline. */
	for (in = TAILQ_FIRST(&ps->strangers); in != NULL; in = following) {
		following = TAILQ_NEXT(in, link);
		if (in->deadline_ns > t.mono_ns) {
			if (in->deadline_ns < next)
				next = in->deadline_ns;
			break;
		}
		inbound_free(in);
	}
	return next;
}

void
peers_stat(const struct peers *ps, struct peers_stat *out)
{
	*out = ps->stat;
}

const struct net_listener *
peers_listener(const struct peers *ps)
{
	return &ps->listener;
}

void
peers_put_links(const struct peers *ps, struct mp_buf *b)
{
	uint32_t count = 0;

	for (unsigned i = 0; i < ps->count; i++)
		count +=
		    ps->peer[i]->state == LINK_UP ? 1 : ps->peer[i]->addresses;
	mp_put_str(b, "links");
	mp_put_array(b, count);
	for (unsigned i = 0; i < ps->count; i++) {
		const struct link *p = ps->peer[i];

		if (p->state == LINK_UP)
			link_report_put(&p->report, p->is_second, &p->addr, b);
		else
			for (unsigned a = 0; a < p->addresses; a++)
				link_report_put(
				    &p->report, a == 1, &p->address[a], b);
	}
	mp_put_str(b, "refused");
	refusals_put(&ps->refusals, b);
}
