/*
 * backpressure.h - slow down the clients that send more than the host can do.
 *
 * The service stops reading from such a client, and refuses nothing while the
 * client merely waits.  It keeps reading, and refuses new requests, in two
 * cases.  If the host is stalled, a client could not distinguish unread
 * requests from lost ones.  If a client cancels requests, the socket would hide
 * further cancellations, and the host would work for nobody.
 */
#ifndef RAFTD_SERVER_CLIENTS_BACKPRESSURE_H
#define RAFTD_SERVER_CLIENTS_BACKPRESSURE_H

#include "raftd/server/clients/connections/connection.h"

/* Return true if the host has no room for more requests of this client. */
bool backpressure_lacks_room(const struct conn *);
/* Return true if requests without room are refused, and do not wait. */
bool backpressure_refuses(const struct conn *);
/* Pause the connection if it must wait for room.  Return true in that case. */
bool backpressure_pause(struct conn *);
/*
 * Send WIRE_WAITING to the clients whose requests wait for their turn.  Return
 * the time for the next call.
 */
uint64_t backpressure_notify(struct service *);

#endif
