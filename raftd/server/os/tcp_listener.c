/*
 * tcp_listener.c - listen on all addresses of a host.
 */
#include "raftd/server/os/tcp_listener.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

/* A listener while its sockets are opened. */
struct opening {
	struct net_listener listener;
	struct net_sock bound[LISTENER_SOCKETS_MAX];
	const struct net_others *others;
};

/* ---- the choice of addresses --------------------------------------------- */

static uint16_t
get_port(const struct net_sock *s)
{
	return ntohs(
	    s->sa.sa_family == AF_INET ? s->in4.sin_port : s->in6.sin6_port);
}

static void
set_port(struct net_sock *s, uint16_t port)
{
	if (s->sa.sa_family == AF_INET)
		s->in4.sin_port = htons(port);
	else
		s->in6.sin6_port = htons(port);
}

/* Return true if the socket at `a` gets the connections to `b`. */
static bool
covers(const struct net_sock *a, const struct net_sock *b)
{
	if (a->sa.sa_family != b->sa.sa_family || get_port(a) == 0 ||
	    get_port(a) != get_port(b))
		return false;
	if (net_sock_is_wildcard(a))
		return true;
	if (a->sa.sa_family == AF_INET)
		return a->in4.sin_addr.s_addr == b->in4.sin_addr.s_addr;
	return IN6_ARE_ADDR_EQUAL(&a->in6.sin6_addr, &b->in6.sin6_addr) &&
	       a->in6.sin6_scope_id == b->in6.sin6_scope_id;
}

static bool
is_covered(const struct net_sock *s, const struct net_sock *list, unsigned n)
{
	for (unsigned i = 0; i < n; i++)
		if (covers(&list[i], s))
			return true;
	return false;
}

static bool
has_ipv4(const struct net_others *others, uint16_t port)
{
	for (unsigned i = 0; i < others->count && port != 0; i++)
		if (others->sock[i].sa.sa_family == AF_INET &&
		    get_port(&others->sock[i]) == port)
			return true;
	return false;
}

/*
 * Return true if the listener needs a socket at this address.  "localhost"
 * needs no TLS, so it must stay local even if /etc/hosts says otherwise.
 */
static bool
is_wanted(const struct opening *o, const struct net_sock *s)
{
	const struct net_listener *l = &o->listener;

	if (net_addr_is_local(&l->addr) && !net_sock_is_loopback(s))
		return false;
	/* The resolver turns the host "*" into both wildcards. */
	if (l->socket_count > 0 && net_sock_is_wildcard(s))
		return false;
	return !is_covered(s, o->bound, l->socket_count);
}

/* ---- the sockets --------------------------------------------------------- */

/* Return a listening socket or -errno.  Store the actual port in *s. */
static int
open_socket(struct net_sock *s, bool is_ipv6_only)
{
	const int on = 1;
	const int fd = socket(
	    s->sa.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		return -errno;
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (is_ipv6_only)
		(void)setsockopt(
		    fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
	if (bind(fd, &s->sa, s->len) == 0 && listen(fd, NET_BACKLOG) == 0 &&
	    getsockname(fd, &s->sa, &s->len) == 0)
		return fd;
	const int error = -errno;

	(void)close(fd);
	return error;
}

static int
add_socket(struct opening *o, struct net_sock *s)
{
	struct net_listener *l = &o->listener;
	const int fd = open_socket(s, s->sa.sa_family == AF_INET6 &&
					  net_sock_is_wildcard(s) &&
					  has_ipv4(o->others, get_port(s)));

	if (fd < 0)
		return fd;
	if (l->socket_count == LISTENER_SOCKETS_MAX) {
		(void)close(fd);
		return -E2BIG;
	}
	o->bound[l->socket_count] = *s;
	l->socket[l->socket_count++] = fd;
	l->addr.port = get_port(s);
	return 0;
}

/* EINVAL: an address for multicast, or a link-local one without its link. */
static bool
is_foreign_address(int error)
{
	return error == -EADDRNOTAVAIL || error == -EAFNOSUPPORT ||
	       error == -EINVAL;
}

/*
 * Fail if another program has one of the addresses, because some clients would
 * reach that program.
 */
static int
add_sockets(struct opening *o, const struct addrinfo *list)
{
	int cause = -EADDRNOTAVAIL;

	for (const struct addrinfo *ai = list; ai != NULL; ai = ai->ai_next) {
		struct net_sock s = {.len = ai->ai_addrlen};

		if (s.len > sizeof(s.in6))
			continue;
		memcpy(&s.in6, ai->ai_addr, s.len);
		set_port(&s, o->listener.addr.port);
		if (!is_wanted(o, &s))
			continue;
		if (is_covered(&s, o->others->sock, o->others->count)) {
			cause = -EADDRINUSE;
			continue;
		}
		const int error = add_socket(o, &s);

		if (error < 0 && !is_foreign_address(error))
			return error;
		if (error < 0)
			cause = error;
	}
	return o->listener.socket_count > 0 ? 0 : cause;
}

static int
set_descriptor(struct net_listener *l)
{
	if (l->socket_count == 1) {
		l->fd = l->socket[0];
		return 0;
	}
	l->fd = epoll_create1(EPOLL_CLOEXEC);
	if (l->fd < 0)
		return -errno;
	for (unsigned i = 0; i < l->socket_count; i++) {
		struct epoll_event e = {
		    .events = EPOLLIN, .data.fd = l->socket[i]};

		if (epoll_ctl(l->fd, EPOLL_CTL_ADD, l->socket[i], &e) < 0)
			return -errno;
	}
	return 0;
}

/* Replace port 0 in the text by the port that the kernel has chosen. */
static void
print_port(struct net_addr *a)
{
	char *port = strrchr(a->text, ':') + 1;
	const size_t room = sizeof(a->text) - (size_t)(port - a->text);

	if (room >= sizeof("65535"))
		(void)snprintf(port, room, "%u", a->port);
}

/* ---- the listener -------------------------------------------------------- */

int
tcp_listener_resolve(
    const struct net_addr *a, struct addrinfo **list, struct errtext *et)
{
	const struct addrinfo hints = {
	    .ai_socktype = SOCK_STREAM,
	    .ai_flags = AI_NUMERICSERV | AI_PASSIVE,
	};
	const int error = getaddrinfo(a->host, "0", &hints, list);

	if (error != 0)
		return errtext(et, -EHOSTUNREACH, "cannot resolve '%s': %s",
		    a->host, gai_strerror(error));
	return 0;
}

int
tcp_listener_open(const struct net_addr *a, const struct addrinfo *list,
    const struct net_others *others, struct net_listener *out,
    struct errtext *et)
{
	struct opening o = {
	    .listener = {.fd = -1, .addr = *a}, .others = others};
	int error = add_sockets(&o, list);

	if (error == 0)
		error = set_descriptor(&o.listener);
	if (error == 0) {
		if (a->port == 0)
			print_port(&o.listener.addr);
		*out = o.listener;
		return 0;
	}
	tcp_listener_close(&o.listener);
	if (error == -E2BIG)
		return errtext(et, error,
		    "cannot listen on '%s': the name has more than %d "
		    "addresses on this machine",
		    a->text, LISTENER_SOCKETS_MAX);
	return errtext(
	    et, error, "cannot listen on '%s': %s", a->text, strerror(-error));
}

void
tcp_listener_close(struct net_listener *l)
{
	if (l->fd >= 0 && l->socket_count > 1)
		(void)close(l->fd);
	for (unsigned i = 0; i < l->socket_count; i++)
		(void)close(l->socket[i]);
	l->socket_count = 0;
	l->fd = -1;
}

/* The kernel reports the ready sockets in turn, so that none starves. */
int
tcp_listener_find_ready(const struct net_listener *l)
{
	struct epoll_event e;

	if (l->socket_count == 1)
		return l->fd;
	return epoll_wait(l->fd, &e, 1, 0) == 1 ? e.data.fd : -EAGAIN;
}
