/*
 * watch_turns.c - let watches wait while memory is short.
 */
#include "raftd/gateway/watch/watch_turns.h"

#include <stdlib.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/watch/watch_internal.h"
#include "raftd/gateway_common/connection.h"

/* While the gateway has less output, no source needs a turn. */
#define FREE_BYTES (PROCESS_OUTPUT_MAX / 4)
/*
 * Above that, a large user gets the next turn only this long after the last
 * one.  Its clients can usually read their responses in this time.
 */
#define PERIOD_NS (1000 * TIMER_MS)
/* Two of these must be shorter than WATCH_HOLD_NS in raftd. */
#define STALL_NS (15000 * TIMER_MS)
#define CHECK_NS (10 * TIMER_MS)
#define CHECKS_MAX 512 /* of waiting watches, at a time */

/* Watches that have left one source.  They can share a source again. */
struct waiting_watches {
	struct watch_list watches; /* linked by `member` */
	size_t wanted;		   /* bytes that must be free for the turn */
	struct fair_node *place;
};

static struct watch_turns *
turns_of(const struct watch *w)
{
	return &gateway_of(w->feed->upstream->process)->watch_turns;
}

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
	struct watch_turns *t = turns_of(first);
	const bool needs_turn = s->events.len >= WATCH_BATCH_LEN &&
				t->timer.process->output_bytes > FREE_BYTES;

	if (needs_turn && t->holder == NULL && t->waiting.count == 0)
		t->holder = first;
	if (t->holder != NULL && t->holder->source == s)
		return watch_fits(t->holder, s->events.len, 0);
	return !needs_turn && watch_fits(first, s->events.len, 0);
}

/* ---- the queue ----------------------------------------------------------- */

void
watch_leave_turns(struct watch *w)
{
	struct watch_turns *t = turns_of(w);

	if (w->waits_in != NULL)
		TAILQ_REMOVE(&w->waits_in->watches, w, member);
	w->waits_in = NULL;
	if (t->holder != w)
		return;
	t->holder = NULL;
	timer_fire(&t->timer);
}

/* Queue the watches for the user of `w`.  Return false if out of memory. */
static bool
enqueue(struct waiting_watches *q, const struct watch *w)
{
	const struct conn *c = w->stream->x->conn;

	return fair_add(&turns_of(w)->waiting, c->sender,
	    (struct fair_item){.request = q, .place = &q->place, .cost = 1});
}

static struct waiting_watches *
waiting_watches_new(const struct watch *w)
{
	struct waiting_watches *q = calloc(1, sizeof(*q));

	if (q == NULL || !enqueue(q, w)) {
		free(q);
		return NULL;
	}
	TAILQ_INIT(&q->watches);
	return q;
}

void
watch_wait(struct watch *w, struct waiting_watches **others, size_t wanted)
{
	watch_leave_sources(w);
	if (*others == NULL && (*others = waiting_watches_new(w)) == NULL) {
		watch_set_due(w, WATCH_RETRY_MS);
		return;
	}
	w->waits_in = *others;
	TAILQ_INSERT_TAIL(&w->waits_in->watches, w, member);
	if (w->waits_in->wanted < wanted)
		w->waits_in->wanted = wanted;
	timer_start_if_idle(&turns_of(w)->timer, 0);
}

/* ---- turns --------------------------------------------------------------- */

/* End the streams that have read nothing since the last call. */
static void
end_stalled(struct watch_turns *t)
{
	struct stream *s, *next;
	struct exchange *x;

	for (s = LIST_FIRST(&t->streams); s != NULL; s = next) {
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

static bool
has_room(const struct watch *w, size_t wanted)
{
	const struct exchange *x = w->stream->x;
	const struct process *d = &x->gateway->process;

	return watch_fits(w, 0, wanted) &&
	       (d->output_bytes <= FREE_BYTES ||
		   usage_of_user(x->conn, USAGE_OUTPUT) <= WATCH_USER_BYTES ||
		   process_now(d) - turns_of(w)->given_ns >= PERIOD_NS);
}

/* The result of a search for the next turn. */
struct search {
	struct watch *found;
	unsigned checks;
	bool lacks_room; /* a watch waits although its client has read */
};

/* Start the watches that can continue, and queue or free the rest. */
static void
start_watches(struct waiting_watches *q, struct search *search)
{
	struct watch *w, *next;

	for (w = TAILQ_FIRST(&q->watches); w != NULL; w = next) {
		next = TAILQ_NEXT(w, member);
		search->checks++;
		if (watch_has_much_unread(w->stream))
			continue;
		if (!has_room(w, q->wanted)) {
			search->lacks_room = true;
			continue;
		}
		watch_leave_turns(w);
		watch_set_due(w, 0);
		if (search->found == NULL)
			search->found = w;
	}
	while ((w = TAILQ_FIRST(&q->watches)) != NULL && !enqueue(q, w)) {
		watch_leave_turns(w);
		watch_set_due(w, WATCH_RETRY_MS);
	}
	if (w == NULL)
		free(q);
}

static void
give_turn(struct watch_turns *t)
{
	const uint64_t now = process_now(t->timer.process);
	struct search search = {};
	struct waiting_watches *q;

	for (size_t left = t->waiting.count;
	     left > 0 && search.found == NULL && search.checks < CHECKS_MAX;
	     left--) {
		q = fair_peek(&t->waiting);
		fair_take(&t->waiting);
		start_watches(q, &search);
	}
	t->holder = search.found;
	if (t->holder != NULL)
		t->given_ns = now;
	if (search.lacks_room && now - t->swept_ns >= STALL_NS) {
		t->swept_ns = now;
		end_stalled(t);
	}
}

static void
check_cb(void *arg)
{
	struct watch_turns *t = arg;
	const struct watch *w = t->holder;

	/* A watch loses the turn if raftd has refused to start it. */
	if (w == NULL || (w->source == NULL && !w->is_starting))
		give_turn(t);
	if (t->waiting.count > 0)
		(void)timer_start(&t->timer, CHECK_NS);
}

void
watch_turns_init(struct watch_turns *t, struct process *d)
{
	timer_init(&t->timer, d, check_cb, t);
}

void
watch_turns_release(struct watch_turns *t)
{
	struct waiting_watches *q;

	timer_stop(&t->timer);
	while ((q = fair_peek(&t->waiting)) != NULL) {
		fair_take(&t->waiting);
		free(q);
	}
}
