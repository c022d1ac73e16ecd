/*
 * output_turns.c - collect large responses in turns while memory is short.
 */
#include "raftd/gateway/grpc/output_turns.h"

#include <sys/param.h>

#include "raftctl/lib/base/shares/share.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway_common/connection.h"

#define SHARED_BYTES (160u << 20) /* a single user gets a fifth of this */
#define SMALL_BYTES (1u << 20)	  /* a user with less always has room */
/*
 * Finished responses can use up a share, too.  The output then grows by only
 * about this much per period, in which clients can usually read it.  A longer
 * wait could block a client that wants to read another response first.
 */
#define PERIOD_BYTES (2u << 20)
#define PERIOD_NS (1000 * TIMER_MS)
#define CHECK_NS (10 * TIMER_MS)
#define OFFERS_MAX 512 /* per check */

bool
output_fits_share(const struct conn *c)
{
	const size_t own = usage_of_user(c, USAGE_OUTPUT);

	return own < SMALL_BYTES || share_fits(SHARE_FIFTH, own,
					c->process->output_bytes, SHARED_BYTES);
}

static bool
may_grow(struct output_turns *q)
{
	const struct process *d = q->timer.process;

	if (process_now(d) >= q->period_end_ns) {
		q->period_end_ns = process_now(d) + PERIOD_NS;
		q->output_max = d->output_bytes + PERIOD_BYTES;
	}
	return d->output_bytes < q->output_max;
}

bool
turn_take(struct output_turns *q, struct turn *t)
{
	if (!t->is_held && q->free > 0 && q->waiting.count == 0) {
		*t = (struct turn){.turns = q, .is_held = true};
		q->free--;
	}
	return t->is_held;
}

static bool
enqueue(struct turn *t)
{
	if (fair_add(&t->turns->waiting, t->x->conn->sender,
		(struct fair_item){
		    .request = t, .place = &t->place, .cost = 1}))
		return true;
	rpc_end(t->x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
	return false;
}

void
turn_wait(struct output_turns *q, struct turn *t, struct exchange *x,
    void (*on_offer)(struct turn *))
{
	*t = (struct turn){.x = x, .on_offer = on_offer, .turns = q};
	if (enqueue(t))
		timer_start_if_idle(&q->timer, 0);
}

bool
turn_accept(struct turn *t)
{
	if (!output_fits_share(t->x->conn) && !may_grow(t->turns))
		return false;
	fair_remove(t->place);
	t->is_held = true;
	t->turns->free--;
	return true;
}

void
turn_leave(struct turn *t)
{
	if (t->place != NULL)
		fair_remove(t->place);
	if (!t->is_held)
		return;
	t->is_held = false;
	t->turns->free++;
	timer_fire(&t->turns->timer);
}

/* Offer the free turns.  Whoever declines goes to the end of the queue. */
static void
offer_cb(void *arg)
{
	struct output_turns *q = arg;
	size_t left = MIN(q->waiting.count, OFFERS_MAX);
	struct turn *t;

	while (
	    left-- > 0 && q->free > 0 && (t = fair_take(&q->waiting)) != NULL)
		if (!t->x->out_ended && enqueue(t))
			t->on_offer(t);
	if (q->free > 0 && q->waiting.count > 0)
		(void)timer_start(&q->timer, CHECK_NS);
}

void
output_turns_init(struct output_turns *q, struct process *d, unsigned count)
{
	q->free = count;
	timer_init(&q->timer, d, offer_cb, q);
}
