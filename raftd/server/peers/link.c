/*
 * link.c - open and keep the connection to another server.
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

static void link_read_cb(evutil_socket_t, short, void *);
static void link_write_cb(evutil_socket_t, short, void *);

void
link_set_inbound(struct link *p, struct inbound *in)
{
	p->inbound = in;
	link_report_inbound(&p->report, in != NULL);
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

void
link_fail_cause(struct link *p, const char *cause)
{
	link_fail_for(p, false, WIRE_REASON_NONE, cause);
}

void
link_fail_errno(struct link *p, int err)
{
	const char *refusal =
	    p->chan.tls != NULL ? tls_refusal(p->chan.tls) : NULL;
	char why[TLS_REASON_MAX];

	/* Copy the reason, because link_fail_cause() frees the connection. */
	if (refusal != NULL && snprintf(why, sizeof(why), "%s", refusal) > 0)
		link_fail_cause(p, why);
	else
		link_fail_cause(
		    p, err == -ECONNRESET ? LINK_CLOSED : strerror(-err));
}

static void
link_fail_resolve(struct link *p, const char *why)
{
	char cause[LINK_CAUSE_MAX];

	(void)snprintf(cause, sizeof(cause), "cannot resolve '%s': %.100s",
	    p->addr.host, why);
	link_fail_cause(p, cause);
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
		link_fail_cause(p, "cannot start the resolver");
}

void
link_resolve_timeout(struct link *p)
{
	if (!link_dial_known(p))
		link_fail_resolve(p, "the resolver does not respond");
}

void
link_hello_timeout(struct link *p)
{
	if (p->hello_factor < PEER_HELLO_FACTOR_MAX)
		p->hello_factor *= 2;
	link_fail_cause(p, LINK_NO_HELLO);
}

void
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
			link_fail_cause(p, LINK_CLOSED);
		else
			link_redial(p);
		return;
	}
	if (f->type != FRAME_RESPONSE) {
		link_fail_cause(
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
		link_fail_cause(p, is_for_client(f->result)
				       ? LINK_CLIENT_PORT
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
		link_fail_cause(p, "protocol error");
	else if (ret < 0)
		link_fail_cause(
		    p, link_identify_protocol(p->chan.start, false));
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

void
link_free(struct link *p)
{
	for (unsigned i = 0; i < 2; i++)
		resolve_cancel(p->named[i].lookup);
	chan_close(&p->chan);
	free(p);
}
