/*
 * resolve_host.h - find the addresses of a host name with the system's
 * resolver.
 *
 * getaddrinfo(3) uses the same files and name servers as every other program on
 * the machine.  If a name server does not respond, getaddrinfo(3) tries the
 * next one.  This can take many seconds, so each lookup has a separate thread.
 */
#ifndef RAFTD_SERVER_PEERS_RESOLVE_HOST_H
#define RAFTD_SERVER_PEERS_RESOLVE_HOST_H

#include "raftd/server/os/net.h"

struct event_base;
struct lookup;

#define LOOKUP_SOCKS_MAX 16 /* addresses per name; the rest are ignored */

/* Resolver with the interface of getaddrinfo(3).  Tests replace it. */
struct addrinfo;
typedef int (*resolve_name)(const char *host, const char *port,
    const struct addrinfo *hints, struct addrinfo **);
/*
 * Callback that receives the addresses.  If there are no addresses, `cause`
 * contains the reason; otherwise `cause` is NULL.  The event thread calls this
 * function once, and then frees the lookup.
 */
typedef void (*resolve_cb)(
    const struct net_sock *, unsigned count, const char *cause, void *ctx);

/*
 * Start a lookup.  If the resolver is NULL, use getaddrinfo(3).  The callback
 * never runs before this function returns.  Return NULL if no memory, thread or
 * descriptor is left.
 */
struct lookup *resolve_start(struct event_base *, const struct net_addr *,
    resolve_name, resolve_cb, void *ctx);
/*
 * Cancel a lookup, so that its callback does not run.  The thread of the lookup
 * exits when the resolver returns.  The lookup can be NULL.
 */
void resolve_cancel(struct lookup *);

#endif
