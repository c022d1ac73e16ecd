/*
 * write_window.c - how many bytes of writes a server may have in progress.
 */
#include "raftd/host/requests/write_window.h"

#include <sys/param.h>

#include "raftd/host/requests/request.h"

#define KEY_OVERHEAD 128 /* even a key without a value takes time */
/* A range can have many keys, so a short request can take long to apply. */
#define RANGE_OVERHEAD (WINDOW_MIN / 4)
#define SMALL_COST (WINDOW_MIN / 16)
#define LAG_WAIT_NS (3 * WINDOW_TARGET_NS) /* a pause that clients can bear */
/* With a larger window, the network card is fast enough for all followers. */
#define LAG_SIZE_MAX 2000000
/* The time of a few bytes says little about that of many more. */
#define GROWTH_PERCENT 400

void
window_reset(struct write_window *w, uint64_t term)
{
	*w = (struct write_window){.term = term,
	    .size = WINDOW_FIRST,
	    .idle_since_ns = UINT64_MAX,
	    .trip = w->trip, /* the disks stay the same */
	    .last_percent = GROWTH_PERCENT,
	    .progress_ns = w->progress_ns};
}

uint64_t
window_cost(const struct request *r)
{
	return r->len + (uint64_t)MAX(r->touches, 1) * KEY_OVERHEAD +
	       (r->has_range ? RANGE_OVERHEAD : 0);
}

bool
window_has_room(
    struct write_window *w, const struct request *r, uint64_t now_ns)
{
	/* The link may have become slower since the last large burst. */
	if (w->size > WINDOW_FIRST && now_ns > w->confirmed_ns + WINDOW_KEEP_NS)
		w->size = WINDOW_FIRST;
	/* A small write need not wait until a large one has made room. */
	if (window_cost(r) <= SMALL_COST && w->small_open < WINDOW_MIN)
		return true;
	return w->open < MAX(w->size, WINDOW_MIN) && now_ns >= w->lag_until_ns;
}

void
window_note_unsent(struct write_window *w, uint64_t bytes, uint64_t now_ns)
{
	if (bytes > 0)
		w->idle_since_ns = UINT64_MAX;
	else if (w->idle_since_ns == UINT64_MAX)
		w->idle_since_ns = now_ns;
	/* A follower lags if it lacks more than the writes in progress. */
	if (w->size >= LAG_SIZE_MAX || bytes <= w->open + WINDOW_MIN / 4) {
		/* Remember only a wait that has not helped. */
		if (now_ns < w->lag_until_ns)
			w->lag_until_ns = 0;
	} else if (w->lag_until_ns == 0 ||
		   now_ns >= w->lag_until_ns + WINDOW_KEEP_NS) {
		w->lag_until_ns = now_ns + LAG_WAIT_NS;
	}
}

void
window_begin_write(struct write_window *w, struct request *r)
{
	const uint64_t cost = window_cost(r);

	w->open += cost;
	w->small_open += cost <= SMALL_COST ? cost : 0;
	w->newest = r->id;
	r->is_in_window = true;
	r->window_term = w->term;
}

void
window_end_turn(
    struct write_window *w, uint64_t link_ns, struct window_clock now)
{
	w->link_ns = link_ns;
	if (w->timed.id == 0) {
		w->timed.id = w->newest;
		w->timed.open = w->open;
		w->timed.begun = now;
	}
	w->newest = 0;
}

/*
 * Keep the shorter of two typical times, because one write can be slow by
 * chance.  Any other write can only lower the time.
 */
static void
note_time(struct window_time *t, uint64_t ns, bool is_typical)
{
	t->ns = MIN(is_typical ? t->last_ns : t->ns, ns);
	if (is_typical)
		t->last_ns = ns;
}

/* Return the share of the timed bytes that would have met the target. */
static uint64_t
get_percent(const struct write_window *w)
{
	/* In a busy group no write is alone, so only link_ns is known. */
	const uint64_t trip_ns =
	    MIN(MAX(w->link_ns, w->trip.ns), w->latency_ns);
	const uint64_t target_ns =
	    MAX(WINDOW_TARGET_NS + 2 * trip_ns, w->lone.ns / 5 * 7);

	return MIN(GROWTH_PERCENT,
	    100 * (target_ns - trip_ns) / (w->latency_ns - trip_ns + 1));
}

/* Return true if the transfer was at most half of a lone write's time. */
static bool
shows_trip(const struct write_window *w, uint64_t cost, uint64_t now_ns)
{
	/* Without this, large writes on a slow disk would never overlap. */
	return cost > WINDOW_MIN &&
	       w->idle_since_ns < now_ns - w->latency_ns / 2;
}

static void
resize(struct write_window *w, uint64_t cost, struct window_clock now)
{
	/* The writes of other servers were ahead of the timed one, too. */
	const uint64_t bytes =
	    MAX(w->timed.open, now.applied - w->timed.begun.applied);
	const bool was_alone = bytes <= cost + WINDOW_MIN;
	const uint64_t last_percent = w->last_percent;
	uint64_t size;

	w->latency_ns = MAX(now.ns, w->timed.begun.ns + 1) - w->timed.begun.ns;
	note_time(&w->trip, w->latency_ns,
	    bytes <= SMALL_COST || (was_alone && shows_trip(w, cost, now.ns)));
	note_time(&w->lone, w->latency_ns, was_alone && cost <= WINDOW_MIN);
	w->last_percent = get_percent(w);
	if (w->last_percent < 100) {
		/* A smaller window would not have helped a lone write. */
		if (!was_alone)
			w->size = w->timed.open * w->last_percent / 100;
		return;
	}
	/* One write can be quick by chance, so two must agree. */
	size = w->timed.open * MIN(w->last_percent, last_percent) / 100;
	/* A few quick writes neither shrink a large window nor confirm it. */
	w->size = MIN(MAX(w->size, size), WINDOW_MAX);
	if (size >= w->size / 2)
		w->confirmed_ns = now.ns;
}

void
window_end_write(struct write_window *w, const struct request *r,
    bool was_applied, struct window_clock now)
{
	const uint64_t cost = window_cost(r);

	if (r->window_term != w->term)
		return;
	w->open -= cost;
	w->small_open -= cost <= SMALL_COST ? cost : 0;
	if (was_applied)
		w->progress_ns = now.ns;
	if (r->id == w->newest) /* its end can no longer be timed */
		w->newest = 0;
	if (r->id != w->timed.id)
		return;
	w->timed.id = 0;
	/* The time of a refusal or a timeout says nothing about the group. */
	if (was_applied)
		resize(w, cost, now);
}
