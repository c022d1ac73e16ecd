/*
 * connection_limit.h - decide which client to drop when connections run out.
 *
 * A new connection has no name yet, so this rule knows users by their origin:
 * the IP address, or the account on a Unix socket.
 *
 * At the limit, the origin with the most connections loses one to a new client
 * whose origin has at least two fewer.  An idle connection goes first.  Any
 * other new client replaces only an idle connection, of its own origin or a
 * larger one.  Clients that have yet to log in replace each other as soon as
 * they have a quarter of the connections.
 */
#ifndef RAFTD_GATEWAY_COMMON_CONNECTION_LIMIT_H
#define RAFTD_GATEWAY_COMMON_CONNECTION_LIMIT_H

#include <stdbool.h>

struct process;

/* Return false if a new client from this origin must be refused. */
bool conn_make_room(struct process *, const char *origin);

#endif
