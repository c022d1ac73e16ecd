/*
 * discover.h - find servers through DNS.
 *
 * An entry "srv:NAME" in a list of addresses means all servers in the SRV
 * records of NAME (RFC 2782), each as "host.:port".  A program queries the SRV
 * records once, when it begins to use the list.  Like all other host names, the
 * host names in the records are resolved later, when the program connects.
 */
#ifndef RAFTCTL_LIB_CLIENT_SERVERS_DISCOVER_H
#define RAFTCTL_LIB_CLIENT_SERVERS_DISCOVER_H

#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/client/servers/endpoint.h"

/*
 * Replace each srv: entry of a list by the servers in its SRV records.  Set
 * *out to the new list, which the caller frees.  If there are no srv: entries,
 * set *out to NULL.  Servers are sorted by priority.  Servers of the same
 * priority are in random order, according to their weights.  Wait at most
 * limit_ms.  Skip an entry whose lookup fails.  Return 0, -ENOMEM, or
 * -EHOSTUNREACH with the reason if no address remains.
 */
int discover(
    const char *endpoints, uint32_t limit_ms, char **out, struct errtext *);

/*
 * Resolve a host name using this machine's hosts file and DNS servers, and
 * return the number of addresses.  After half a second without a response, try
 * the next DNS server.  Return 0 if the host has no address, or if no response
 * arrives within limit_ms.  Any thread may call this.
 */
unsigned discover_host(const char *host, const char *port, uint32_t limit_ms,
    struct endpoint_addr[ENDPOINT_ADDRS_MAX]);

#endif
