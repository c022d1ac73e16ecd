/*
 * net.c - addresses and sockets.
 */
#include "raftd/server/os/net.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "raftctl/lib/base/spare_socket.h"
#include "raftctl/lib/base/text/address.h"
#include "raftctl/lib/base/wait_for_kernel.h"
#include "raftd/server/os/tcp_listener.h"
#include "raftd/server/os/unix_listener.h"

/*
 * If a client sends no data for this time, the kernel checks whether the client
 * still exists.  This check is needed because a machine can disappear without
 * closing its connections.
 */
#define NET_KEEPALIVE_S 60
/* never raise the limit of open descriptors above this */
#define NET_DESCRIPTORS_MAX 1048576

int
net_addr_parse(const char *text, struct net_addr *out, struct errtext *et)
{
	struct net_addr a = {0};
	struct address parts;

	if (strlen(text) >= sizeof(a.text))
		return errtext(et, -EINVAL, "address is longer than %zu bytes",
		    sizeof(a.text) - 1);
	memcpy(a.text, text, strlen(text) + 1);
	if (address_parse(text, &parts, et) < 0)
		return -EINVAL;
	a.is_unix = parts.path != NULL;
	if (a.is_unix)
		memcpy(a.path, parts.path, strlen(parts.path) + 1);
	memcpy(a.host, parts.host, strlen(parts.host) + 1);
	a.port = parts.port;
	*out = a;
	return 0;
}

static void
sock_unix(const struct net_addr *a, struct net_sock *s)
{
	memset(s, 0, sizeof(*s));
	s->un.sun_family = AF_UNIX;
	memcpy(s->un.sun_path, a->path, sizeof(s->un.sun_path));
	s->len = sizeof(s->un);
}

int
net_addr_numeric(const struct net_addr *a, struct net_sock *out)
{
	struct net_sock s;

	memset(&s, 0, sizeof(s));
	if (a->is_unix) {
		sock_unix(a, &s);
	} else if (inet_pton(AF_INET, a->host, &s.in4.sin_addr) == 1) {
		s.in4.sin_family = AF_INET;
		s.in4.sin_port = htons(a->port);
		s.len = sizeof(s.in4);
	} else if (inet_pton(AF_INET6, a->host, &s.in6.sin6_addr) == 1) {
		s.in6.sin6_family = AF_INET6;
		s.in6.sin6_port = htons(a->port);
		s.len = sizeof(s.in6);
	} else
		return -EADDRNOTAVAIL;
	*out = s;
	return 0;
}

bool
net_addr_is_local(const struct net_addr *a)
{
	struct net_sock s;

	if (a->is_unix || strcmp(a->host, "localhost") == 0)
		return true;
	return net_addr_numeric(a, &s) == 0 && net_sock_is_loopback(&s);
}

void
net_get_own_ip(int fd, char ip[INET6_ADDRSTRLEN])
{
	struct net_sock s = {.len = sizeof(s.un)};

	ip[0] = '\0';
	if (getsockname(fd, &s.sa, &s.len) == 0)
		net_sock_ip(&s, ip);
}

bool
net_sock_is_wildcard(const struct net_sock *s)
{
	if (s->sa.sa_family == AF_INET)
		return s->in4.sin_addr.s_addr == INADDR_ANY;
	return s->sa.sa_family == AF_INET6 &&
	       IN6_IS_ADDR_UNSPECIFIED(&s->in6.sin6_addr);
}

bool
net_sock_is_loopback(const struct net_sock *s)
{
	if (s->sa.sa_family == AF_INET)
		return (ntohl(s->in4.sin_addr.s_addr) >> 24) == 127;
	return s->sa.sa_family == AF_INET6 &&
	       IN6_IS_ADDR_LOOPBACK(&s->in6.sin6_addr);
}

void
net_sock_ip(const struct net_sock *s, char ip[INET6_ADDRSTRLEN])
{
	ip[0] = '\0';
	if (s->sa.sa_family == AF_INET)
		(void)inet_ntop(
		    AF_INET, &s->in4.sin_addr, ip, INET6_ADDRSTRLEN);
	else if (s->sa.sa_family == AF_INET6)
		(void)inet_ntop(
		    AF_INET6, &s->in6.sin6_addr, ip, INET6_ADDRSTRLEN);
}

static int
socket_new(int family)
{
	int fd, one = 1;

	fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return -errno;
	if (family != AF_UNIX)
		(void)setsockopt(
		    fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
	return fd;
}

int
net_listen_among(const struct net_addr *a, const struct net_others *others,
    struct net_listener *out, struct errtext *et)
{
	struct addrinfo *list = NULL;
	unsigned waited_ms = 0;
	int ret = a->is_unix ? 0 : tcp_listener_resolve(a, &list, et);

	if (ret < 0)
		return ret;
	do
		ret = a->is_unix ? unix_listener_open(a, out, et)
				 : tcp_listener_open(a, list, others, out, et);
	while (ret == -EADDRINUSE && wait_for_kernel(&waited_ms));
	if (list != NULL)
		freeaddrinfo(list);
	return ret;
}

int
net_listen(
    const struct net_addr *a, struct net_listener *out, struct errtext *et)
{
	return net_listen_among(a, &(struct net_others){}, out, et);
}

void
net_listener_close(struct net_listener *l)
{
	if (l->fd < 0)
		return;
	if (!l->addr.is_unix) {
		tcp_listener_close(l);
		return;
	}
	unix_listener_release(l);
	(void)close(l->fd);
	l->fd = -1;
}

int
net_accept(const struct net_listener *l)
{
	int fd, one = 1, idle = NET_KEEPALIVE_S, every = NET_KEEPALIVE_S / 6;

	if (l->spare != NULL)
		return unix_listener_accept(l);
	const int ready = l->addr.is_unix ? l->fd : tcp_listener_find_ready(l);

	if (ready < 0)
		return ready;
	do
		fd = accept4(ready, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	while (fd < 0 && errno == EINTR);
	if (fd < 0)
		return -errno;
	if (!l->addr.is_unix) {
		(void)setsockopt(
		    fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
		(void)setsockopt(
		    fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof(one));
		(void)setsockopt(
		    fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
		(void)setsockopt(
		    fd, IPPROTO_TCP, TCP_KEEPINTVL, &every, sizeof(every));
	}
	return fd;
}

int
net_dial(const struct net_sock *to, const struct net_sock *from, bool *done)
{
	int fd, one = 1, err;

	fd = socket_new(to->sa.sa_family);
	if (fd < 0)
		return fd;
	if (from != NULL) {
		(void)setsockopt(
		    fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &one, sizeof(one));
		/* Ignore errors, because the source address matters only to
		 * packet filters. */
		(void)bind(fd, &from->sa, from->len);
	}
	err = connect_or_use_spare(fd, &to->sa, to->len);
	*done = err != -EINPROGRESS;
	if (err == 0 || !*done)
		return fd;
	(void)close(fd);
	return err;
}

int
net_get_dial_result(int fd)
{
	socklen_t len = sizeof(int);
	int err = 0;

	if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &len) < 0)
		return -errno;
	return -err;
}

void
net_set_user_timeout(int fd, uint64_t ns)
{
	unsigned ms = (unsigned)(ns / 1000000);

	/* Unix sockets do not support this option and do not need it. */
	(void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof(ms));
}

size_t
net_get_unsent(int fd)
{
	int bytes;

	return ioctl(fd, SIOCOUTQNSD, &bytes) == 0 ? (size_t)bytes : 0;
}

bool
net_set_quick_acks(int fd, bool is_on)
{
	const int on = is_on;

	return setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &on, sizeof(on)) == 0;
}

uint64_t
net_raise_descriptor_limit(void)
{
	struct rlimit r;

	if (getrlimit(RLIMIT_NOFILE, &r) < 0)
		return 1024;
	if (r.rlim_cur < r.rlim_max) {
		r.rlim_cur = r.rlim_max < NET_DESCRIPTORS_MAX
				 ? r.rlim_max
				 : NET_DESCRIPTORS_MAX;
		(void)setrlimit(RLIMIT_NOFILE, &r);
		(void)getrlimit(RLIMIT_NOFILE, &r);
	}
	return r.rlim_cur < NET_DESCRIPTORS_MAX ? r.rlim_cur
						: NET_DESCRIPTORS_MAX;
}

int
net_socket_pair(int pair[2])
{
	const int type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;

	return socketpair(AF_UNIX, type, 0, pair) == 0 ? 0 : -errno;
}

void
net_name_user(int fd, char name[USERS_NAME_MAX])
{
	union {
		struct sockaddr sa;
		struct sockaddr_in in4;
		struct sockaddr_in6 in6;
		struct sockaddr_storage any;
	} peer;
	socklen_t len = sizeof(peer), cred_len;
	struct ucred cred;

	name[0] = '\0';
	if (getpeername(fd, &peer.sa, &len) < 0)
		return;
	cred_len = sizeof(cred);
	if (peer.sa.sa_family == AF_INET)
		(void)inet_ntop(
		    AF_INET, &peer.in4.sin_addr, name, USERS_NAME_MAX);
	else if (peer.sa.sa_family == AF_INET6)
		(void)inet_ntop(
		    AF_INET6, &peer.in6.sin6_addr, name, USERS_NAME_MAX);
	else if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &cred_len) == 0)
		(void)snprintf(
		    name, USERS_NAME_MAX, "uid:%lu", (unsigned long)cred.uid);
}
