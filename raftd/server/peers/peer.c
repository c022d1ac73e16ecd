/*
 * peer.c - the set of links: members, sending, and timeouts.
 */
#include "raftd/server/peers/peer.h"

#include <arpa/inet.h>
#include <errno.h>
#include <event2/event.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftd/server/os/log.h"
#include "raftd/server/peers/peer_internal.h"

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
	ps->accept_ev = event_new(ps->base, ps->listener.fd,
	    EV_READ | EV_PERSIST, inbound_accept_cb, ps);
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
		log_event(HOST_ERROR,
		    "event=peer.address peer=%llu "
		    "advice=\"check the address of this member, and the free "
		    "memory\"",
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

size_t
peers_unsent(struct peers *ps, uint64_t id)
{
	const struct link *p = find_link(ps, id);

	return p != NULL && p->state == LINK_UP ? net_get_unsent(p->chan.fd)
						: 0;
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
			link_fail_cause(p, "too many unsent bytes");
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
				link_fail_cause(p, p->redial_cause);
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
			link_fail_cause(p, LINK_NO_CONNECTION);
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
