/*
 * net.h - addresses and sockets: unix:/path, /path, host:port, [::1]:port.
 *
 * All descriptors that these functions create are non-blocking and
 * close-on-exec.
 */
#ifndef RAFTD_SERVER_OS_NET_H
#define RAFTD_SERVER_OS_NET_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <sys/un.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/base/listener_address.h"
#include "raftctl/lib/base/shares/user_counts.h"
#include "raftd/host/host.h"

#define NET_BACKLOG 1024 /* connections that may wait for net_accept() */

struct net_addr {
	char text[HOST_ADDR_MAX]; /* original text */
	bool is_unix;
	char path[sizeof(((struct sockaddr_un *)NULL)->sun_path)];
	/* host name or IP address, without brackets */
	char host[HOST_ADDR_MAX];
	uint16_t port;
};

/* Socket address of any supported kind. */
struct net_sock {
	union {
		struct sockaddr sa;
		struct sockaddr_in in4;
		struct sockaddr_in6 in6;
		struct sockaddr_un un;
	};
	socklen_t len;
};

/* Parse an address.  Return 0, or -EINVAL with a reason. */
int net_addr_parse(const char *text, struct net_addr *, struct errtext *);
/*
 * Return true if data that is sent to this address stays on this machine: a
 * Unix socket, 127/8, ::1 or "localhost".
 */
bool net_addr_is_local(const struct net_addr *);
/*
 * Convert a parsed address to a socket address, without using the resolver.
 * Return 0, or -EADDRNOTAVAIL if the host is a name.
 */
int net_addr_numeric(const struct net_addr *, struct net_sock *);
/* Return true for the hosts 0.0.0.0 and [::]. */
bool net_sock_is_wildcard(const struct net_sock *);
bool net_sock_is_loopback(const struct net_sock *);
/* Format the IP address of a socket.  Set `ip` to "" if it has none. */
void net_sock_ip(const struct net_sock *, char ip[INET6_ADDRSTRLEN]);
/* Like net_sock_ip(), for the local end of a connection. */
void net_get_own_ip(int fd, char ip[INET6_ADDRSTRLEN]);

struct net_listener {
	int fd;		       /* readable while a client waits */
	unsigned socket_count; /* only for TCP, see tcp_listener.h */
	int socket[LISTENER_SOCKETS_MAX];
	struct net_addr addr; /* port 0 is replaced with the actual port */
	dev_t dev;	      /* dev and ino identify our Unix socket file */
	ino_t ino;
	struct spare_listener *spare; /* see unix_listener.h; usually NULL */
};

/* The IP addresses and ports of the other listeners of a setting. */
struct net_others {
	const struct net_sock *sock;
	unsigned count;
};

/*
 * Bind and listen.  Call this function only at startup, because it can wait for
 * the resolver.  If the file of a Unix socket exists but no server listens
 * there, replace the file.  If the address is in use, wait for a while, see
 * raftctl/lib/base/wait_for_kernel.h.  Return 0, -EADDRINUSE if the address is
 * still in use after this wait, -EHOSTUNREACH if the host name has no address,
 * or another -errno.
 */
int net_listen(
    const struct net_addr *, struct net_listener *, struct errtext *);
/*
 * Do the same, but leave their addresses to the other listeners: a name skips
 * them, and [::] excludes IPv4 if one of them has IPv4 at the same port.
 */
int net_listen_among(const struct net_addr *, const struct net_others *,
    struct net_listener *, struct errtext *);
/*
 * Close the listener.  Also remove the file of its Unix socket, unless another
 * server has replaced the file.
 */
void net_listener_close(struct net_listener *);

/* Accept a connection.  Return its descriptor or -errno. */
int net_accept(const struct net_listener *);
/*
 * Set `name` to "uid:NUMBER" for a Unix socket, or to the client's IP address
 * for a TCP socket.  If the user is unknown, set it to "".
 */
void net_name_user(int fd, char name[USERS_NAME_MAX]);

/*
 * Start connecting to the address `to`.  If `from` is not NULL, first bind the
 * socket to that address.  Return the descriptor or -errno.  Set *done to true
 * if the connection is complete, and to false if it is in progress.
 */
int net_dial(
    const struct net_sock *to, const struct net_sock *from, bool *done);
/* Return the result of a connection attempt: 0 or -errno. */
int net_get_dial_result(int fd);
/*
 * Have the kernel close a TCP connection if the other side does not acknowledge
 * data within this time.
 */
void net_set_user_timeout(int fd, uint64_t ns);
/* Return the bytes that a TCP socket has accepted and not sent yet. */
size_t net_get_unsent(int fd);
/*
 * Set TCP_QUICKACK, see tcp(7).  Turning it on sends a pending acknowledgement.
 * Return false for a Unix socket.
 */
bool net_set_quick_acks(int fd, bool is_on);

/*
 * Raise the limit of open descriptors to the allowed maximum.  Return the new
 * limit.
 */
uint64_t net_raise_descriptor_limit(void);
/* Create two connected, nonblocking stream sockets.  Return 0 or -errno. */
int net_socket_pair(int pair[2]);

#endif
