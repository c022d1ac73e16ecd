/*
 * call_queue.c - let calls wait while the gateway or raftd cannot keep up.
 */
#include "raftd/gateway/grpc/call_queue.h"

#include <sys/param.h>

#include "raftctl/lib/base/shares/share.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/deadline.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway/http/http2.h"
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
/* Beyond the user's share of this input, large bodies wait in the client. */
#define HOLD_BYTES (GATEWAY_INPUT_MAX / 4)

static bool
raftd_has_room(struct conn *c)
{
	const unsigned lane =
	    upstream_choose_lane(c->process, c->usage.bytes[USAGE_CALLS]);
	struct upstream *u;
	bool has_room;

	if (c->last_login[0] == '\0')
		return !upstream_is_full(c->upstream, lane);
	/* An unchecked call is probably from the same user as the last one. */
	u = upstream_get(c->process, c->last_login, c->upstream->from, "1");
	has_room = u == NULL || !upstream_is_full(u, lane);
	upstream_release(u);
	return has_room;
}

static bool
has_room(const struct exchange *x)
{
	if (x->conn->usage.bytes[USAGE_CALLS] < SMALL_BYTES && !x->is_held)
		return true;
	return slow_down_has_room(x->conn, 0) && raftd_has_room(x->conn);
}

/* Return true if a call has little time left, and less than it has waited. */
static bool
is_short_of_time(const struct exchange *x)
{
	const uint64_t waited_ns =
	    process_now(&x->gateway->process) - x->queued_ns;

	return deadline_left_ns(x) < MIN(waited_ns, RESERVE_NS_MAX);
}

static void
remove_call(struct exchange *x)
{
	deadline_close(x);
	fair_remove(x->place);
	if (--x->waited_on->waiting_calls == 0)
		x->gateway->call_queue.conns--;
	exchange_count(x, USAGE_INPUT, -GATEWAY_CALL_OVERHEAD);
}

/* Count the length of a body as a call while it arrives.  0 ends that. */
static void
reserve(struct exchange *x, size_t len)
{
	exchange_count(x, USAGE_CALLS, (int64_t)(len - x->reserved_len));
	x->reserved_len = len;
}

static void
become_strict(struct conn *c, const struct exchange *lost)
{
	const uint64_t now_ns = process_now(c->process);

	c->lost_after_ns = MAX(now_ns - lost->began_ns,
	    now_ns < c->strict_until_ns ? c->lost_after_ns : 0);
	c->strict_until_ns = now_ns + STRICT_NS;
}

void
call_queue_leave(struct exchange *x)
{
	const bool has_succeeded =
	    x->out_ended && x->status == 200 && x->grpc_status == GRPC_OK;

	reserve(x, 0);
	if (x->place != NULL)
		remove_call(x);
	else if (x->waited_on != NULL &&
		 (has_succeeded ? deadline_left_ns(x) == 0
				: is_short_of_time(x)))
		become_strict(x->waited_on, x);
	x->waited_on = NULL;
}

static void
refuse(void *exchange)
{
	static const struct wire_error late = {
	    .status = WIRE_BUSY, .reason = WIRE_REASON_OVERLOADED};

	call_queue_leave(exchange);
	exchange_fail(exchange, &late);
}

/* A call that expires although there is room shows that the gateway lags. */
static void
expire(void *exchange)
{
	struct exchange *x = exchange;

	if (has_room(x))
		become_strict(x->conn, x);
	refuse(x);
}

/*
 * Return true if a new call would wait for more than a quarter of its time.
 * The oldest call gives the pace, once it has waited long enough to tell.  A
 * turn that takes so long means that further calls are aging in the sockets.
 */
static bool
would_wait_long(const struct call_queue *q, const struct exchange *x)
{
	const struct conn *c = x->conn;
	const struct exchange *oldest =
	    c->waiting_calls > 0 ? fair_first_of(&q->calls, c->sender) : x;
	const uint64_t waited_ns = x->queued_ns - oldest->queued_ns;
	const uint64_t limit_ns = deadline_left_ns(x) / 4;

	/* The loss of a call says nothing about one with far more time. */
	if (deadline_left_ns(x) > 2 * c->lost_after_ns)
		return false;
	return x->queued_ns - q->turn_ns > limit_ns / 2 ||
	       (waited_ns > limit_ns / 2 &&
		   waited_ns / (c->begun_calls - oldest->begun_before + 1) *
			   c->waiting_calls >
		       limit_ns);
}

static void
add_call(struct call_queue *q, struct exchange *x)
{
	const struct usage_limit input = {
	    USAGE_INPUT, 0, x->gateway->input_bytes, GATEWAY_INPUT_MAX};
	const struct fair_item item = {
	    .request = x, .place = &x->place, .cost = 1};
	struct conn *c = x->conn;

	x->queued_ns = process_now(c->process);
	if (x->queued_ns < c->strict_until_ns && would_wait_long(q, x)) {
		become_strict(c, x);
		refuse(x);
		return;
	}
	if ((c->waiting_calls > 0 &&
		(!usage_fits(c, input) ||
		    !share_fits(SHARE_HALF, c->waiting_calls, q->calls.count,
			GATEWAY_CALLS_MAX))) ||
	    !fair_add(&q->calls, c->sender, item)) {
		refuse(x);
		return;
	}
	x->waited_on = c;
	x->begun_before = c->begun_calls;
	if (c->waiting_calls++ == 0)
		q->conns++;
	exchange_count(x, USAGE_INPUT, GATEWAY_CALL_OVERHEAD);
	if (!deadline_start(x, EXCHANGE_WAIT_MS * TIMER_MS, expire))
		refuse(x);
}

/* Give the next connection its turn.  Return false if it must keep waiting. */
static bool
serve_next(struct call_queue *q)
{
	struct exchange *x = fair_peek(&q->calls);
	struct conn *c = x->conn;
	const bool is_late =
	    process_now(c->process) < c->strict_until_ns && is_short_of_time(x);

	if (is_late)
		become_strict(c, x);
	/* A call that is dropped does not use up the turn. */
	if (is_late || x->out_ended || c->is_dead) {
		refuse(x);
		return true;
	}
	fair_end_turn(&q->calls);
	if (!has_room(x))
		return false;
	c->begun_calls++;
	remove_call(x);
	if (x->is_held) {
		reserve(x, x->body_len);
		http2_release_body(x, x->body_len);
	} else {
		rpc_of(x)->on_turn(x);
	}
	return true;
}

static void
turn_cb(void *arg)
{
	struct call_queue *q = arg;
	const struct process *d = q->timer.process;
	const uint64_t until_ns = process_now(d) + SERVE_NS;
	size_t skips = 0;

	while (skips < q->conns && process_now(d) < until_ns)
		skips = serve_next(q) ? 0 : skips + 1;
	/* Unlike a fired timer, this one lets the process read first. */
	if (q->conns > 0 &&
	    !timer_start(&q->timer, skips < q->conns ? 0 : CHECK_NS))
		timer_fire(&q->timer);
	q->turn_ns = 0;
}

static bool
turn_has_time(struct call_queue *q)
{
	const uint64_t now_ns = process_now(q->timer.process);

	if (q->turn_ns == 0) {
		q->turn_ns = now_ns;
		timer_fire(&q->timer);
	}
	return now_ns - q->turn_ns < TURN_NS;
}

void
call_queue_add(struct exchange *x, void (*begin)(struct exchange *))
{
	struct call_queue *q = &x->gateway->call_queue;
	const bool had_turn = x->reserved_len > 0;

	reserve(x, 0);
	rpc_of(x)->on_turn = begin;
	if (x->place != NULL)
		return;
	/* The unary methods with close() wait in queues of their own. */
	if (had_turn || rpc_of(x)->method->close != NULL ||
	    deadline_left_ns(x) == UINT64_MAX ||
	    (turn_has_time(q) && x->conn->waiting_calls == 0 && has_room(x)))
		begin(x);
	else
		add_call(q, x);
}

void
call_queue_note_input(struct exchange *x, size_t body_len)
{
	struct call_queue *q = &x->gateway->call_queue;

	if (x->is_paced ||
	    (share_fits(SHARE_HALF, usage_of_user(x->conn, USAGE_INPUT),
		 x->gateway->input_bytes, HOLD_BYTES) &&
		!http2_has_paced_body(x->conn)))
		return;
	x->body_len = body_len;
	http2_hold_body(x);
	(void)turn_has_time(q); /* starts the queue's timer */
	add_call(q, x);
}

void
call_queue_init(struct call_queue *q, struct process *d)
{
	timer_init(&q->timer, d, turn_cb, q);
}
