/*
 * unix_listener.h - listen on a Unix socket, even if its disk is full.
 *
 * If there is no space for the file, the listener uses a spare socket
 * (raftctl/lib/base/spare_socket.h), and tries to create the file each second.
 * Its descriptor then is an epoll(7) set, which the owner polls like a socket.
 * The spare socket remains, because clients may be waiting in its backlog.
 */
#ifndef RAFTD_SERVER_OS_UNIX_LISTENER_H
#define RAFTD_SERVER_OS_UNIX_LISTENER_H

#include "raftd/server/os/net.h"

#define UNIX_RETRY_S 1

/* Do the work of net_listen(), net_accept() and the like for a Unix socket. */
int unix_listener_open(
    const struct net_addr *, struct net_listener *, struct errtext *);
void unix_listener_release(struct net_listener *);
/* Accept with a spare socket.  -ECONNABORTED: the event had no new client. */
int unix_listener_accept(const struct net_listener *);

/* Set the mode of the file, which is 0600 at first. */
int unix_listener_set_mode(struct net_listener *, mode_t, struct errtext *);
/*
 * Return true if the descriptor of a listener is a socket, which another
 * process can use.  If not, try to replace it with the socket of a new file.
 */
bool unix_listener_make_plain(struct net_listener *);

#endif
