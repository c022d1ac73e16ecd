/*
 * call_queue.c - let calls wait while the gateway or raftd cannot keep up.
 */
#include "raftd/gateway/grpc/call_queue.h"

#include <stdlib.h>
#include <sys/param.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/deadline.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway/http/slow_down.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"

/* A call leaves raftd as much time as it has waited, but at most this much. */
#define RESERVE_NS_MAX (500 * TIMER_MS)
#define TURN_NS (4 * TIMER_MS) /* the time per turn for calls that are read */
/* The time per turn for waiting calls.  It is short, so reading keeps up. */
#define SERVE_NS TIMER_MS
#define CHECK_NS TIMER_MS /* while raftd has no room */

/* The calls of one connection.  It exists only while it has some. */
struct waiting_calls {
	struct conn *conn;
	struct exchange_list calls;
	TAILQ_ENTRY(waiting_calls) link;
};

static size_t
get_bytes(const struct exchange *x)
{
	return x->in.len + GATEWAY_CALL_OVERHEAD;
}

static bool
is_late(const struct exchange *x)
{
	const uint64_t waited_ns =
	    process_now(&x->gateway->process) - x->queued_ns;

	return deadline_left_ns(x) < MIN(waited_ns, RESERVE_NS_MAX);
}

/* `more` are the bytes that the usage of the connection does not include. */
static bool
raftd_has_room(const struct exchange *x, size_t more)
{
	return !upstream_is_full(
	    x->upstream, upstream_choose_lane(&x->gateway->process,
			     x->conn->usage.bytes[USAGE_CALLS] + more));
}

/* Return false if out of memory. */
static bool
enter(struct call_queue *q, struct exchange *x)
{
	struct waiting_calls *w = x->conn->waiting_calls;

	if (w == NULL) {
		if ((w = x->conn->waiting_calls = malloc(sizeof(*w))) == NULL)
			return false;
		w->conn = x->conn;
		TAILQ_INIT(&w->calls);
		TAILQ_INSERT_TAIL(&q->conns, w, link);
		q->conn_count++;
	}
	x->waits_in = w;
	x->queued_ns = process_now(q->timer.process);
	TAILQ_INSERT_TAIL(&w->calls, x, waiting);
	exchange_count(x, USAGE_CALLS, (int64_t)get_bytes(x));
	slow_down_note_call(x->conn);
	return true;
}

void
call_queue_leave(struct exchange *x)
{
	struct call_queue *q = &x->gateway->call_queue;
	struct waiting_calls *w = x->waits_in;

	if (w == NULL)
		return;
	x->waits_in = NULL;
	TAILQ_REMOVE(&w->calls, x, waiting);
	exchange_count(x, USAGE_CALLS, -(int64_t)get_bytes(x));
	if (!TAILQ_EMPTY(&w->calls))
		return;
	TAILQ_REMOVE(&q->conns, w, link);
	q->conn_count--;
	w->conn->waiting_calls = NULL;
	free(w);
}

/* Give the next connection its turn.  Return false if it must keep waiting. */
static bool
serve_next(struct call_queue *q)
{
	static const struct wire_error late = {
	    .status = WIRE_BUSY, .reason = WIRE_REASON_OVERLOADED};
	struct waiting_calls *w = TAILQ_FIRST(&q->conns);
	struct exchange *x = TAILQ_FIRST(&w->calls);

	/* A late call does not use up the turn. */
	if (x->out_ended || is_late(x)) {
		call_queue_leave(x);
		exchange_fail(x, &late);
		return true;
	}
	TAILQ_REMOVE(&q->conns, w, link);
	TAILQ_INSERT_TAIL(&q->conns, w, link);
	if (!raftd_has_room(x, 0))
		return false;
	call_queue_leave(x);
	rpc_of(x)->on_turn(x);
	return true;
}

static void
turn_cb(void *arg)
{
	struct call_queue *q = arg;
	const struct process *d = q->timer.process;
	const uint64_t until_ns = process_now(d) + SERVE_NS;
	size_t skips = 0;

	while (skips < q->conn_count && process_now(d) < until_ns)
		skips = serve_next(q) ? 0 : skips + 1;
	/* Unlike a fired timer, this one lets the process read first. */
	if (q->conn_count > 0 &&
	    !timer_start(&q->timer, skips < q->conn_count ? 0 : CHECK_NS))
		timer_fire(&q->timer);
	q->until_ns = 0;
}

static bool
turn_has_time(struct call_queue *q)
{
	const uint64_t now_ns = process_now(q->timer.process);

	if (q->until_ns == 0) {
		q->until_ns = now_ns + TURN_NS;
		timer_fire(&q->timer);
	}
	return now_ns < q->until_ns;
}

void
call_queue_add(struct exchange *x, void (*begin)(struct exchange *))
{
	struct call_queue *q = &x->gateway->call_queue;

	rpc_of(x)->on_turn = begin;
	if (deadline_left_ns(x) == UINT64_MAX ||
	    (x->conn->waiting_calls == NULL && turn_has_time(q) &&
		raftd_has_room(x, get_bytes(x))) ||
	    !enter(q, x))
		begin(x);
}

void
call_queue_init(struct call_queue *q, struct process *d)
{
	TAILQ_INIT(&q->conns);
	timer_init(&q->timer, d, turn_cb, q);
}

void
call_queue_release(struct call_queue *q)
{
	timer_stop(&q->timer);
}
