/*
 * connection_limit.h - decide which client to drop when connections run out.
 *
 * user_counts.h has the rule.  Clients of the gateways expect that an idle
 * connection can end, so a new client that gets no place by that rule replaces
 * an idle one, of its own address or of one with more.  Clients that have yet
 * to log in replace each other as soon as they have a quarter of the
 * connections, because any host can open these.
 */
#ifndef RAFTD_GATEWAY_COMMON_CONNECTION_LIMIT_H
#define RAFTD_GATEWAY_COMMON_CONNECTION_LIMIT_H

struct process;

/* Return false if a new client from this origin must be refused. */
bool conn_make_room(struct process *, const char *origin);

#endif
