/*
 * watch_turns.c - let watches wait while memory is short.
 *
 * When the gateway has much output, a source needs a turn to collect a long
 * revision, see grpc/output_turns.h.  Its first member holds that turn.  A
 * watch also waits if its response would exceed the limit of all output.  After
 * a wait, it gets the revision from the history.
 */
#include "raftd/gateway/watch/watch_internal.h"

#include "raftd/gateway/gateway.h"

/* While the gateway has less output, no source needs a turn. */
#define FREE_BYTES (PROCESS_OUTPUT_MAX / 4)
/* Two of these must be shorter than WATCH_HOLD_NS in raftd. */
#define STALL_NS (15000 * TIMER_MS)

bool
watch_fits(const struct watch *w, size_t counted, size_t more)
{
	const struct exchange *x = w->stream->x;

	return usage_fits(x->conn,
	    (struct usage_limit){USAGE_OUTPUT, counted + more,
		x->gateway->process.output_bytes + more, PROCESS_OUTPUT_MAX});
}

bool
source_may_collect(struct source *s)
{
	struct watch *first = TAILQ_FIRST(&s->members);
	struct gateway *g = first->stream->x->gateway;

	return watch_fits(first, s->events.len, 0) &&
	       (s->events.len < WATCH_BATCH_LEN ||
		   g->process.output_bytes <= FREE_BYTES ||
		   turn_take(&g->watch_turns, &first->turn));
}

/* End the streams that have read nothing for STALL_NS. */
static void
end_stalled(struct gateway *g)
{
	struct stream *s, *next;
	struct exchange *x;

	if (process_now(&g->process) - g->swept_ns < STALL_NS)
		return;
	g->swept_ns = process_now(&g->process);
	for (s = LIST_FIRST(&g->watch_streams); s != NULL; s = next) {
		next = LIST_NEXT(s, link);
		x = s->x;
		if (exchange_unsent(x) < WATCH_BATCH_LEN ||
		    exchange_unsent(x) != s->swept_unsent) {
			s->swept_unsent = exchange_unsent(x);
			continue;
		}
		rpc_end(x, GRPC_UNAVAILABLE, "the client reads nothing");
		exchange_free_output(x);
		exchange_end_with_error(x);
		etcd_watch_close(x);
	}
}

static void
leave_ring(struct watch *w)
{
	w->next_waiting->prev_waiting = w->prev_waiting;
	w->prev_waiting->next_waiting = w->next_waiting;
	w->next_waiting = NULL;
}

void
watch_leave_turns(struct watch *w)
{
	turn_leave(&w->turn);
	if (w->next_waiting != NULL)
		leave_ring(w);
}

/* Start a watch, and those in its ring that can share its source again. */
static void
on_offer(struct turn *t)
{
	struct watch *w = (struct watch *)t, *next;

	if (watch_has_much_unread(w->stream))
		return;
	if (!watch_fits(w, 0, w->wanted) || !turn_accept(t)) {
		end_stalled(t->x->gateway);
		return;
	}
	watch_set_due(w, 0);
	for (struct watch *other = w->next_waiting; other != w; other = next) {
		next = other->next_waiting;
		if (!watch_has_much_unread(other->stream) &&
		    watch_fits(other, 0, other->wanted)) {
			watch_leave_turns(other);
			watch_set_due(other, 0);
		}
	}
	leave_ring(w);
}

void
watch_wait(struct watch *w, struct watch **ring, size_t wanted)
{
	struct exchange *x = w->stream->x;

	watch_leave_sources(w);
	if (*ring == NULL || (*ring)->next_waiting == NULL)
		*ring = w->prev_waiting = w;
	w->next_waiting = *ring;
	w->prev_waiting = (*ring)->prev_waiting;
	w->next_waiting->prev_waiting = w->prev_waiting->next_waiting = w;
	w->wanted = wanted;
	turn_wait(&x->gateway->watch_turns, &w->turn, x, on_offer);
}
