/*
 * route.h - start a client at the server that works for another client.
 *
 * An index is not enough for that: each set orders the servers of an srv: name
 * at random, and one host name can have the addresses of several servers.
 */
#ifndef RAFTCTL_LIB_CLIENT_ROUTE_H
#define RAFTCTL_LIB_CLIENT_ROUTE_H

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/servers/endpoint.h"

/* An endpoint with its addresses, and the one in use.  Zero means none. */
struct route {
	char text[ENDPOINT_TEXT_MAX];
	unsigned count, used;
	struct endpoint_addr addr[ENDPOINT_ADDRS_MAX];
};

/* Get the route to the current server of a client. */
void route_get(struct route *, const struct client *);
/* Return true if the route leads to the current server of a client. */
bool route_is_current(const struct route *, const struct client *);
/* Let the first client of a new set begin there, if it has that endpoint. */
void route_apply(const struct route *, struct client *);

#endif
