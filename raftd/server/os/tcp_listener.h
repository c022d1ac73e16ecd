/*
 * tcp_listener.h - listen on all addresses of a host.
 *
 * A listener has one socket for each address that belongs to this machine.  If
 * there are several, its descriptor is an epoll(7) set, which the owner polls
 * like a socket.  0.0.0.0 never includes IPv6, because a firewall may filter
 * only IPv4.
 */
#ifndef RAFTD_SERVER_OS_TCP_LISTENER_H
#define RAFTD_SERVER_OS_TCP_LISTENER_H

#include "raftd/server/os/net.h"

struct addrinfo;

/* Return the addresses of a listener's host, or -EHOSTUNREACH. */
int tcp_listener_resolve(
    const struct net_addr *, struct addrinfo **, struct errtext *);
/* Do the work of net_listen_among() for the resolved addresses. */
int tcp_listener_open(const struct net_addr *, const struct addrinfo *,
    const struct net_others *, struct net_listener *, struct errtext *);
/* Close all sockets, and the descriptor. */
void tcp_listener_close(struct net_listener *);
/* Return a socket that may have a new client, or -EAGAIN. */
int tcp_listener_find_ready(const struct net_listener *);

#endif
