/*
 * slow_down.h - stop reading from the clients that have the most open calls.
 *
 * raftd lets writes wait for their turn, and meanwhile the gateway keeps them
 * in memory.  A connection pauses if it has more than a few small requests,
 * while its user's calls exceed their share.  Paused connections resume in
 * order.  Each can then complete at least one request.
 *
 * A gRPC call with a deadline pauses nothing, because it would age unseen in
 * the socket.  It waits in grpc/call_queue.h instead.
 */
#ifndef RAFTD_GATEWAY_HTTP_SLOW_DOWN_H
#define RAFTD_GATEWAY_HTTP_SLOW_DOWN_H

#include "raftd/gateway/gateway.h"

void slow_down_init(struct gateway *);
/* Return true if the user is within its share after others add `more`. */
bool slow_down_has_room(const struct conn *, size_t more);
/* Call this after a part of a body has arrived. */
void slow_down_note_input(struct exchange *);
/* Call this after a request has begun a call. */
void slow_down_note_call(struct exchange *);

#endif
