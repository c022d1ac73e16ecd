/*
 * large_ranges.c - limit the memory of the ranges that have several pages.
 */
#include "raftd/gateway/etcd/large_ranges.h"

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/deadline.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway_common/connection.h"

/* With two, raftd reads one page while the gateway converts another. */
#define TURNS_MAX 2
/* A single user gets an eighth of this, and many users together get all. */
#define SHARED_BYTES (PROCESS_OUTPUT_MAX / 2)
#define USER_WEIGHT 7
#define SMALL_BYTES (1u << 20) /* a user with less always has room */
/*
 * Finished responses can use up a share, too.  The output then grows by only
 * about this much per period.  A longer wait could block a client that wants to
 * read another response first.
 */
#define PERIOD_BYTES (2u << 20)
#define PERIOD_NS (1000 * TIMER_MS)
#define CHECK_NS (5 * TIMER_MS)

static bool
has_room(const struct exchange *x)
{
	const size_t own = usage_of_user(x->conn, USAGE_OUTPUT);

	return own < SMALL_BYTES ||
	       x->gateway->process.output_bytes + USER_WEIGHT * own <
		   SHARED_BYTES;
}

static bool
may_grow(struct large_ranges *l)
{
	const struct process *d = l->timer.process;

	if (process_now(d) >= l->period_end_ns) {
		l->period_end_ns = process_now(d) + PERIOD_NS;
		l->output_max = d->output_bytes + PERIOD_BYTES;
	}
	return d->output_bytes < l->output_max;
}

static void
begin_turn(struct exchange *x)
{
	x->gateway->large_ranges.turns++;
	rpc_of(x)->has_turn = true;
}

static void
give_turns_cb(void *arg)
{
	struct large_ranges *l = arg;
	struct exchange *x;

	while (l->turns < TURNS_MAX && (x = fair_peek(&l->waiting)) != NULL) {
		if (!x->out_ended && !has_room(x) && !may_grow(l)) {
			(void)timer_start(&l->timer, CHECK_NS);
			return;
		}
		fair_take(&l->waiting);
		if (x->out_ended)
			continue;
		begin_turn(x);
		rpc_of(x)->on_turn(x);
	}
}

bool
large_ranges_admit(struct exchange *x, void (*restart)(struct exchange *))
{
	struct large_ranges *l = &x->gateway->large_ranges;
	struct rpc *r = rpc_of(x);
	const struct fair_item item = {
	    .request = x, .place = &r->place, .cost = 1};

	if (r->has_turn || has_room(x))
		return true;
	if (l->turns < TURNS_MAX && fair_peek(&l->waiting) == NULL) {
		begin_turn(x);
		return true;
	}
	r->on_turn = restart;
	if (deadline_enforce(x) &&
	    !fair_add(&l->waiting, x->conn->sender, item))
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
	return false;
}

void
large_ranges_leave(struct exchange *x)
{
	struct large_ranges *l = &x->gateway->large_ranges;
	struct rpc *r = rpc_of(x);

	if (r->place != NULL)
		fair_remove(r->place);
	if (!r->has_turn)
		return;
	r->has_turn = false;
	l->turns--;
	timer_fire(&l->timer);
}

void
large_ranges_init(struct large_ranges *l, struct process *d)
{
	timer_init(&l->timer, d, give_turns_cb, l);
}

void
large_ranges_release(struct large_ranges *l)
{
	timer_stop(&l->timer);
}
