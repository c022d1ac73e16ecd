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

#define TURN_NS (4 * TIMER_MS) /* the time per turn for calls that are read */
/* The time per turn for waiting calls.  It is short, so reading keeps up. */
#define SERVE_NS TIMER_MS
#define CHECK_NS TIMER_MS /* while raftd has no room */
/* A connection with fewer bytes of begun calls never waits for room. */
#define SMALL_BYTES (32u << 10)
#define RESERVE_NS_MAX (500 * TIMER_MS)
#define STRICT_NS (1000 * TIMER_MS) /* after a call has run out of time */

/* The calls of one connection.  It exists only while it has some. */
struct waiting_calls {
	struct conn *conn;
	struct exchange_list calls;
	size_t bytes;
	TAILQ_ENTRY(waiting_calls) link;
};

static size_t
get_bytes(const struct exchange *x)
{
	return x->in.len + GATEWAY_CALL_OVERHEAD;
}

/* Return true if a call has little time left, and less than it has waited. */
static bool
is_short_of_time(const struct exchange *x)
{
	const uint64_t waited_ns =
	    process_now(&x->gateway->process) - x->queued_ns;

	return deadline_left_ns(x) < MIN(waited_ns, RESERVE_NS_MAX);
}

static bool
raftd_has_room(struct conn *c)
{
	const size_t bytes = c->usage.bytes[USAGE_CALLS];
	const unsigned lane = upstream_choose_lane(c->process, bytes);
	struct upstream *u;
	bool has_room;

	if (bytes - (c->waiting_calls != NULL ? c->waiting_calls->bytes : 0) <
	    SMALL_BYTES)
		return true;
	if (c->last_login[0] == '\0')
		return !upstream_is_full(c->upstream, lane);
	/* An unchecked call is probably from the same user as the last one. */
	u = upstream_get_from(
	    c->process, c->last_login, c->upstream->from, "1");
	has_room = u == NULL || !upstream_is_full(u, lane);
	upstream_release(u);
	return has_room;
}

static void
remove_call(struct exchange *x)
{
	struct call_queue *q = &x->gateway->call_queue;
	struct waiting_calls *w = x->waits_in;

	deadline_close(x);
	x->waits_in = NULL;
	TAILQ_REMOVE(&w->calls, x, waiting);
	w->bytes -= get_bytes(x);
	exchange_count(x, USAGE_CALLS, -(int64_t)get_bytes(x));
	if (!TAILQ_EMPTY(&w->calls))
		return;
	TAILQ_REMOVE(&q->conns, w, link);
	q->conn_count--;
	w->conn->waiting_calls = NULL;
	free(w);
}

static void
become_strict(struct conn *c)
{
	c->strict_until_ns = process_now(c->process) + STRICT_NS;
}

void
call_queue_leave(struct exchange *x)
{
	const bool has_succeeded =
	    x->out_ended && x->status == 200 && x->grpc_status == GRPC_OK;

	if (x->waits_in != NULL)
		remove_call(x);
	else if (x->waited_on != NULL && !has_succeeded && is_short_of_time(x))
		become_strict(x->waited_on);
}

static void
fail_late(void *exchange)
{
	static const struct wire_error late = {
	    .status = WIRE_BUSY, .reason = WIRE_REASON_OVERLOADED};

	call_queue_leave(exchange);
	exchange_fail(exchange, &late);
}

/* Return false if out of memory. */
static bool
add_call(struct call_queue *q, struct exchange *x)
{
	struct waiting_calls *w = x->conn->waiting_calls;

	if (!deadline_start(x, fail_late))
		return false;
	if (w == NULL) {
		w = x->conn->waiting_calls = calloc(1, sizeof(*w));
		if (w == NULL) {
			deadline_close(x);
			return false;
		}
		w->conn = x->conn;
		TAILQ_INIT(&w->calls);
		TAILQ_INSERT_TAIL(&q->conns, w, link);
		q->conn_count++;
	}
	x->waits_in = w;
	x->queued_ns = process_now(q->timer.process);
	TAILQ_INSERT_TAIL(&w->calls, x, waiting);
	w->bytes += get_bytes(x);
	exchange_count(x, USAGE_CALLS, (int64_t)get_bytes(x));
	slow_down_note_call(x->conn);
	return true;
}

/* Give the next connection its turn.  Return false if it must keep waiting. */
static bool
serve_next(struct call_queue *q)
{
	struct waiting_calls *w = TAILQ_FIRST(&q->conns);
	struct exchange *x = TAILQ_FIRST(&w->calls);
	struct conn *c = w->conn;
	const bool is_late =
	    process_now(c->process) < c->strict_until_ns && is_short_of_time(x);

	if (is_late)
		become_strict(c);
	/* A call that is dropped does not use up the turn. */
	if (is_late || x->out_ended || c->is_dead) {
		fail_late(x);
		return true;
	}
	TAILQ_REMOVE(&q->conns, w, link);
	TAILQ_INSERT_TAIL(&q->conns, w, link);
	if (!raftd_has_room(c))
		return false;
	remove_call(x);
	x->waited_on = c;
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
	/* The unary methods with close() wait in queues of their own. */
	if (deadline_left_ns(x) == UINT64_MAX ||
	    rpc_of(x)->method->close != NULL ||
	    (x->conn->waiting_calls == NULL && turn_has_time(q) &&
		raftd_has_room(x->conn)) ||
	    !add_call(q, x))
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
