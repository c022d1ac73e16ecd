/*
 * shared_connection.c - a connection that several clients of a load share.
 */
#include "loadgen/load/shared_connection.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/servers/tls_environment.h"
#include "raftctl/lib/wire/wire.h"

void
link_init(struct link *l, struct link_set *set, unsigned index)
{
	memset(l, 0, sizeof(*l));
	l->set = set;
	l->index = index;
	l->fd = -1;
	l->endpoint = index % set->count;
	frame_reader_init(&l->in, WIRE_ANSWER_LEN_MAX);
	mp_buf_init(&l->out);
}

static void
close_socket(struct link *l)
{
	if (l->tls != NULL)
		tls_close(l->tls);
	else if (l->fd >= 0)
		close(l->fd);
	l->tls = NULL;
	l->fd = -1;
	l->wants_write = false;
	frame_reader_release(&l->in);
	frame_reader_init(&l->in, WIRE_ANSWER_LEN_MAX);
	mp_buf_reset(&l->out);
	l->out_sent = 0;
}

/* NOTE: the spare stays allocated, because epoll may have reported it. */
static void
stop_spare(struct link *l)
{
	if (l->spare == NULL)
		return;
	close_socket(l->spare);
	mp_buf_release(&l->spare->out);
	l->spare->state = LINK_CLOSED;
	l->spare->owner = NULL;
}

void
link_release(struct link *l)
{
	stop_spare(l);
	free(l->spare);
	l->spare = NULL;
	close_socket(l);
	frame_reader_release(&l->in);
	mp_buf_release(&l->out);
}

/*
 * Close the connection, and schedule a connection to the next address.  If all
 * addresses have failed, pause first.
 */
static void
try_next_address(struct link *l, const char *why)
{
	struct link_set *set = l->set;
	bool was_up = l->state == LINK_UP;
	const char *refusal = l->tls != NULL ? tls_refusal(l->tls) : NULL;

	/* Make the next attempt look up the host name again, because the host
	 * may have new addresses. */
	if (!was_up)
		set->endpoints[l->endpoint].failed = true;
	if (refusal != NULL) {
		why = refusal;
		tls_environment_renew(set->tls);
	}
	(void)snprintf(l->why, sizeof(l->why), "%.64s: %.60s",
	    set->endpoints[l->endpoint].text, why);
	stop_spare(l);
	close_socket(l);
	l->state = LINK_CLOSED;
	l->endpoint = (l->endpoint + 1) % set->count;
	l->failures++;
	l->retry_ns =
	    set->now_cb() + (l->failures % set->count == 0 ? LINK_RETRY_NS : 0);
	if (was_up)
		set->down_cb(l, l->why);
}

void
link_fail(struct link *l, const char *why)
{
	if (l->state != LINK_CLOSED)
		try_next_address(l, why);
}

void
link_move(struct link *l, struct link_place to)
{
	stop_spare(l);
	close_socket(l);
	l->state = LINK_CLOSED;
	l->endpoint = to.endpoint;
	l->failures = to.pass * l->set->count;
	l->retry_ns = 0;
}

static int
set_events(struct link *l, int op, uint32_t events)
{
	struct epoll_event ev = {.events = events, .data.ptr = l};

	return epoll_ctl(l->set->epoll, op, l->fd, &ev) < 0 ? -errno : 0;
}

static int
start_connect(struct link *l, struct endpoint *e)
{
	/* A host name can have several IP addresses.  Use the next IP address
	 * in each pass through the list of endpoints. */
	const struct endpoint_addr *a =
	    endpoint_address(e, l->failures / l->set->count);
	int one = 1;

	l->fd = socket(
	    a->sa.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (l->fd < 0)
		return -errno;
	if (a->sa.ss_family != AF_UNIX)
		(void)setsockopt(
		    l->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
	if (connect(l->fd, (const struct sockaddr *)&a->sa, a->len) < 0 &&
	    errno != EINPROGRESS)
		return -errno;
	return set_events(l, EPOLL_CTL_ADD, EPOLLIN | EPOLLOUT);
}

static uint64_t
connect_limit_ns(const struct link *l)
{
	const unsigned rounds = l->timeouts / l->set->count;

	return (uint64_t)LINK_CONNECT_NS
	       << (rounds < LINK_DOUBLINGS_MAX ? rounds : LINK_DOUBLINGS_MAX);
}

static void
connect_next(struct link *l)
{
	struct endpoint *e = &l->set->endpoints[l->endpoint];
	struct errtext et;
	int r = endpoint_look_up(e, &et);

	if (r == -EINPROGRESS)
		/* the lookup is still running; the next tick tries again */
		return;
	if (r < 0) {
		try_next_address(l, et.text);
		return;
	}
	l->state = LINK_CONNECTING;
	l->dialed_ns = l->set->now_cb();
	l->retry_ns = l->dialed_ns + connect_limit_ns(l);
	l->race_ns = l->dialed_ns + LINK_RACE_NS;
	r = start_connect(l, e);
	if (r < 0)
		try_next_address(l, strerror(-r));
}

static void
check_attempt(struct link *l, uint64_t now_ns)
{
	if (l->state == LINK_UP || now_ns < l->retry_ns)
		return;
	if (l->state == LINK_CLOSED) {
		connect_next(l);
		return;
	}
	l->timeouts++;
	try_next_address(l, "no response");
}

/* A server that accepts other links is not late, but has many to accept. */
static bool
is_late(const struct link *l, uint64_t now_ns)
{
	return l->state != LINK_UP && l->state != LINK_CLOSED &&
	       now_ns >= l->race_ns &&
	       now_ns >= l->set->heard_ns[l->endpoint] + LINK_RACE_NS;
}

static void
start_spare(struct link *l)
{
	l->race_ns = UINT64_MAX;
	if (l->spare == NULL && (l->spare = malloc(sizeof(*l))) == NULL)
		return;
	link_init(l->spare, l->set, l->endpoint + 1);
	l->spare->failures = l->failures - l->failures % l->set->count;
	l->spare->owner = l;
}

void
link_tick(struct link *l, uint64_t now_ns)
{
	check_attempt(l, now_ns);
	if (l->set->count > 1 && is_late(l, now_ns))
		start_spare(l);
	/* The spare tries each other address once. */
	if (l->spare != NULL && l->spare->owner != NULL &&
	    l->spare->endpoint != l->endpoint)
		check_attempt(l->spare, now_ns);
}

/* Give the link the idle connection of its spare.  Return 0 or -errno. */
static int
adopt_spare(struct link *l)
{
	l->set->endpoints[l->endpoint].failed = true;
	close_socket(l);
	l->endpoint = l->spare->endpoint;
	l->fd = l->spare->fd;
	l->tls = l->spare->tls;
	l->spare->fd = -1;
	l->spare->tls = NULL;
	return set_events(l, EPOLL_CTL_MOD, EPOLLIN);
}

static void
set_link_up(struct link *l)
{
	int r;

	if (l->owner != NULL) {
		l = l->owner;
		if ((r = adopt_spare(l)) < 0) {
			try_next_address(l, strerror(-r));
			return;
		}
	}
	stop_spare(l);
	l->set->heard_ns[l->endpoint] = l->set->now_cb();
	l->state = LINK_UP;
	l->failures = l->timeouts = 0;
	l->set->up_cb(l);
}

/* Select the group, and name the program for raftctl clients. */
static void
put_hello(struct link *l)
{
	frame_put_request(&l->out, LINK_MSGID_HELLO, "hello");
	mp_put_array(&l->out, 1);
	mp_put_map(&l->out, 1 + (l->set->group != NULL));
	mp_put_kv_str(&l->out, "client", "loadgen");
	if (l->set->group != NULL)
		mp_put_kv_str(&l->out, "group", l->set->group);
}

/* Begin to use a connection that can carry requests. */
static void
check_server(struct link *l)
{
	int r = set_events(l, EPOLL_CTL_MOD, EPOLLIN);

	if (r < 0) {
		try_next_address(l, strerror(-r));
		return;
	}
	put_hello(l);
	/* Only a response shows that the server accepts our certificate, or
	 * that it is in our cluster, or a better choice than the others. */
	if (!l->set->leader_only && l->set->tls == NULL &&
	    l->set->group == NULL && l->set->count == 1 &&
	    (l->set->cluster == NULL || l->set->cluster[0] == '\0')) {
		set_link_up(l);
		return;
	}
	l->state = LINK_CHECKING;
	frame_put_request(&l->out, LINK_MSGID_STATUS, "status");
	mp_put_array(&l->out, 0);
	link_flush(l);
}

static void
continue_handshake(struct link *l)
{
	enum tls_step step = tls_handshake(l->tls);

	if (step == TLS_DONE) {
		l->set->heard_ns[l->endpoint] = l->set->now_cb();
		check_server(l);
	} else if (step == TLS_REFUSED ||
		   set_events(l, EPOLL_CTL_MOD,
		       step == TLS_NEEDS_READ ? EPOLLIN : EPOLLOUT) < 0)
		try_next_address(l, "the TLS handshake has failed");
}

static void
finish_connect(struct link *l)
{
	const struct endpoint *e = &l->set->endpoints[l->endpoint];
	const struct tls_target to = {e->host, l->set->group};
	socklen_t len = sizeof(int);
	int err = 0;

	if (getsockopt(l->fd, SOL_SOCKET, SO_ERROR, &err, &len) < 0)
		err = errno;
	if (err != 0) {
		try_next_address(l, strerror(err));
		return;
	}
	l->retry_ns += LINK_CHECK_TRIPS * (l->set->now_cb() - l->dialed_ns);
	if (l->set->tls == NULL || e->port[0] == '\0') {
		check_server(l);
		return;
	}
	l->state = LINK_HANDSHAKE;
	l->tls = tls_conn_new(l->set->tls, l->fd, &to);
	if (l->tls != NULL)
		continue_handshake(l);
	else
		try_next_address(l, "out of memory");
}

/* Check the response to "hello". */
static void
check_group(struct link *l, const struct frame *f)
{
	struct wire_error e;

	if (f->error.len != 1 || f->error.p[0] != 0xc0) {
		wire_read_error(f->error, &e);
		try_next_address(l, e.message);
	}
}

/* Check the server's role in the response to "status". */
static void
check_role(struct link *l, const struct frame *f)
{
	struct mp_cur c = mp_cur_span(f->result);
	struct mp_span role;
	struct mp_map m;

	if (!l->set->leader_only ||
	    (mp_read_mapping(&c, &m) == 0 &&
		mp_get_bytes(&m, "role", &role, 64) == 0 &&
		mp_span_eq(role, "leader")))
		set_link_up(l);
	else
		try_next_address(l, "the server is not the leader");
}

static void
read_responses(struct link *l, uint64_t now_ns)
{
	struct frame f;
	int r;

	while ((r = frame_next(&l->in, &f)) == 1) {
		if (f.type != FRAME_RESPONSE)
			continue; /* ignore notifications */
		if (f.msgid == LINK_MSGID_HELLO && l->set->cluster != NULL &&
		    !client_stay_in_cluster(l->set->cluster, f.result)) {
			try_next_address(
			    l, "the server belongs to another cluster");
		} else if (l->state == LINK_CHECKING) {
			if (f.msgid == LINK_MSGID_HELLO &&
			    l->set->group != NULL)
				check_group(l, &f);
			else if (f.msgid == LINK_MSGID_STATUS)
				check_role(l, &f);
		} else {
			l->set->answer_cb(l, &f, now_ns);
		}
		if (l->fd < 0)
			return;
	}
	if (r < 0)
		try_next_address(l, "invalid response");
}

static void
read_input(struct link *l)
{
	size_t room;
	uint8_t *p;
	ssize_t n;
	unsigned i;

	for (i = 0; i < LINK_READS_MAX && l->fd >= 0; i++) {
		p = frame_room(&l->in, &room);
		if (p == NULL) {
			try_next_address(l, "a response is too long");
			return;
		}
		n = l->tls != NULL ? tls_read(l->tls, p, room)
				   : recv(l->fd, p, room, 0);
		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			return;
		if (n <= 0) {
			try_next_address(
			    l, n == 0 ? "connection closed" : strerror(errno));
			return;
		}
		frame_filled(&l->in, (size_t)n);
		read_responses(l, l->set->now_cb());
		if (!tls_expects_more(l->tls, (size_t)n, room))
			return;
	}
}

void
link_event(struct link *l, uint32_t events)
{
	if (l->state == LINK_CONNECTING &&
	    (events & (EPOLLOUT | EPOLLERR | EPOLLHUP)) != 0) {
		finish_connect(l);
		return;
	}
	if (l->state == LINK_HANDSHAKE) {
		continue_handshake(l);
		return;
	}
	if (l->fd >= 0 && (events & (EPOLLIN | EPOLLERR | EPOLLHUP)) != 0)
		read_input(l);
	if (l->fd >= 0 && (events & EPOLLOUT) != 0) {
		if (set_events(l, EPOLL_CTL_MOD, EPOLLIN) < 0) {
			try_next_address(l, strerror(errno));
			return;
		}
		l->wants_write = false;
		link_flush(l);
	}
}

/*
 * Close a connection on which a write has failed.  Read first, because the
 * server may have answered earlier requests before it closed the connection.
 */
static void
fail_after_reading(struct link *l, int err)
{
	read_input(l);
	link_fail(l, strerror(err));
}

void
link_flush(struct link *l)
{
	ssize_t n;

	if (l->out.failed) {
		try_next_address(l, "out of memory");
		return;
	}
	if (l->fd < 0 || l->wants_write || l->state == LINK_HANDSHAKE)
		return;
	while (l->out_sent < l->out.len) {
		const uint8_t *data = l->out.data + l->out_sent;
		size_t len = l->out.len - l->out_sent;

		n = l->tls != NULL ? tls_write(l->tls, data, len)
				   : send(l->fd, data, len, MSG_NOSIGNAL);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && errno == EAGAIN) {
			l->wants_write = true;
			if (set_events(l, EPOLL_CTL_MOD, EPOLLIN | EPOLLOUT) <
			    0)
				try_next_address(l, strerror(errno));
			return;
		}
		if (n < 0) {
			fail_after_reading(l, errno);
			return;
		}
		l->out_sent += (size_t)n;
		l->sent += (size_t)n;
	}
	mp_buf_reset(&l->out);
	l->out_sent = 0;
}

uint64_t
link_end(const struct link *l)
{
	return l->sent + (l->out.len - l->out_sent);
}

bool
link_has_sent(const struct link *l, uint64_t end)
{
	return l->sent >= end;
}
