/*
 * call_queue.h - let calls wait while the gateway or raftd cannot keep up.
 *
 * If each call began as it was read, the backlog would wait in sockets.  The
 * gateway cannot measure that wait, so calls would complete after their
 * deadlines.  It therefore begins calls for only a few milliseconds per turn of
 * its loop, and only while raftd has room for them.  The remaining calls wait
 * here unparsed, so discarding a late call is cheap.  Connections take turns,
 * and the calls of a connection keep their order.
 *
 * A call that begins just before its deadline also wastes work.  If that has
 * just happened on a connection, its waiting calls fail shortly before their
 * deadlines.  A stall alone fails no call early.  A call without a deadline
 * never waits here, because it cannot be late.
 */
#ifndef RAFTD_GATEWAY_GRPC_CALL_QUEUE_H
#define RAFTD_GATEWAY_GRPC_CALL_QUEUE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftd/gateway_common/timer.h"

struct exchange;
struct waiting_calls;

struct call_queue {
	TAILQ_HEAD(, waiting_calls) conns;
	size_t conn_count;
	uint64_t until_ns; /* new calls can begin until then; 0: no turn yet */
	struct timer timer;
};

void call_queue_init(struct call_queue *, struct process *);
void call_queue_release(struct call_queue *);
/*
 * Run `begin` for a unary call whose message is complete: now, or at its turn
 * unless the call has ended or is late by then.
 */
void call_queue_add(struct exchange *, void (*begin)(struct exchange *));
/* Call this when a call ends.  If it still waits, it leaves the queue. */
void call_queue_leave(struct exchange *);

#endif
