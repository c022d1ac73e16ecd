/*
 * call_queue.h - let calls wait while the gateway or raftd cannot keep up.
 *
 * If each call began as it was read, the backlog would wait in sockets.  The
 * gateway cannot measure that wait, so calls would complete after their
 * deadlines.  It therefore begins calls for only a few milliseconds per turn of
 * its loop, and only while raftd has room for them.  The remaining calls wait
 * here unparsed, so discarding a late call is cheap.  Users take turns, and so
 * do their connections.  The calls of a connection keep their order.
 *
 * A call that begins just before its deadline also wastes work.  If that has
 * just happened, its connection is strict: waiting calls fail shortly before
 * their deadlines, and new calls fail on arrival if the queue is long.  Such a
 * refusal costs a quarter of a served call, and a later one more than half.
 * A stall within the deadlines fails no call early.
 *
 * A call without a deadline cannot be late, so it waits here only for the
 * memory of a large body.  The rest of that body stays in the client until its
 * turn, see http/http2.h.
 */
#ifndef RAFTD_GATEWAY_GRPC_CALL_QUEUE_H
#define RAFTD_GATEWAY_GRPC_CALL_QUEUE_H

#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/shares/fair_queue.h"
#include "raftd/gateway_common/timer.h"

struct exchange;

struct call_queue {
	struct fair_queue calls;
	size_t conns;	  /* that have waiting calls */
	uint64_t turn_ns; /* of the first call in this turn; 0: none yet */
	struct timer timer;
};

void call_queue_init(struct call_queue *, struct process *);
/*
 * Run `begin` for a unary call whose message is complete: now, or at its turn
 * unless the call has ended or is late by then.
 */
void call_queue_add(struct exchange *, void (*begin)(struct exchange *));
/* Call this after a part of a large gRPC body, if more must follow. */
void call_queue_note_input(struct exchange *, size_t body_len);
/* Call this when a call ends.  If it still waits, it leaves the queue. */
void call_queue_leave(struct exchange *);

#endif
