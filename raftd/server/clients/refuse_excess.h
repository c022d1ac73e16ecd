/*
 * refuse_excess.h - refuse the requests that an overloaded server cannot queue,
 * before their parameters are parsed.
 *
 * A queue helps only a client that waits.  If a write has waited in vain, the
 * next ones on its connection would wait as long, and parsing them would take
 * the time that the others need.  For a second, that connection can therefore
 * queue only one write, which is enough to keep its turn.
 *
 * With one read per turn, large writes would arrive no faster than the host
 * completes them.  The excess would age in the socket, where it cannot be
 * refused.  The service therefore reads more from a client that cancels.
 */
#ifndef RAFTD_SERVER_CLIENTS_REFUSE_EXCESS_H
#define RAFTD_SERVER_CLIENTS_REFUSE_EXCESS_H

#include "raftd/server/clients/connection.h"

/* Note an error of the host, which can show that a write has waited in vain. */
void excess_note_error(struct conn *, const struct host_reply *);
/* Refuse a message and return true if it has no room and cannot wait. */
bool excess_refuse(struct conn *, const struct frame *);
/* Return true if more may be read after so many reads and requests. */
bool excess_may_read_on(struct conn *, unsigned reads, uint64_t requests);

#endif
