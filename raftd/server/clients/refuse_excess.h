/*
 * refuse_excess.h - refuse the requests that an overloaded server cannot queue,
 * before their parameters are parsed.
 *
 * If a client cancels a queued write, its later writes would probably time out,
 * too.  Parsing them would slow down the server.  For a second, that connection
 * can therefore queue only one write, which is enough to keep its turn.
 *
 * With one read per turn, large writes would arrive no faster than the host
 * completes them.  The excess would age in the socket, where it cannot be
 * refused.  The service therefore reads more from a client that cancels.
 */
#ifndef RAFTD_SERVER_CLIENTS_REFUSE_EXCESS_H
#define RAFTD_SERVER_CLIENTS_REFUSE_EXCESS_H

#include "raftd/server/clients/connections/connection.h"

/* Limit the connection's queue if this error refuses a queued write. */
void excess_note_error(struct conn *, const struct host_reply *);
/* Refuse a message and return true if it has no room and cannot wait. */
bool excess_refuse(struct conn *, const struct frame *);
/* Return true if this event may read again.  The counts are of this event. */
bool excess_may_read_on(struct conn *, unsigned reads, uint64_t requests);

#endif
