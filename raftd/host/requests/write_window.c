/*
 * write_window.c - how many bytes of writes a server may have in progress.
 */
#include "raftd/host/requests/write_window.h"

#include <sys/param.h>

#include "raftd/host/requests/request.h"

#define KEY_OVERHEAD 128 /* even a key without a value takes time */
/* A range can have many keys, so a short request can take long to apply. */
#define RANGE_OVERHEAD (WINDOW_MIN / 4)
/*
 * The largest growth after one measurement.  A write can be quick by chance, for
 * example if those before it were nearly done.  The second limit applies for
 * WINDOW_KEEP_NS after a write has missed the target, so that the size settles.
 */
#define GROWTH_PERCENT 400
#define CAREFUL_PERCENT 125

void
window_reset(struct write_window *w, uint64_t term)
{
	*w = (struct write_window){
	    .term = term, .size = WINDOW_FIRST, .progress_ns = w->progress_ns};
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
	if (w->size > WINDOW_FIRST && now_ns > w->confirmed_ns + WINDOW_KEEP_NS)
		w->size = WINDOW_FIRST;
	/* Round up, because large writes must overlap to fill a link. */
	return w->open < WINDOW_MIN || w->open + window_cost(r) / 3 <= w->size;
}

void
window_begin_write(struct write_window *w, struct request *r)
{
	w->open += window_cost(r);
	w->newest = r->id;
	r->is_in_window = true;
	r->window_term = w->term;
}

void
window_end_turn(struct write_window *w, struct window_clock now)
{
	if (w->timed.id == 0) {
		w->timed.id = w->newest;
		w->timed.open = w->open;
		w->timed.begun = now;
	}
	w->newest = 0;
}

/*
 * Allow twice the time of a lone write, because a write usually waits for the
 * sync of the previous batch.  Allow less for a large write, whose time is
 * mostly that of its own transfer.  Use the shorter of two lone writes, because
 * one can be slow by chance.
 */
static uint64_t
update_target(struct write_window *w, uint64_t cost, struct window_clock now)
{
	const uint64_t applied = now.applied - w->timed.begun.applied;
	const bool was_alone = MAX(w->timed.open, applied) <= cost + WINDOW_MIN;
	const uint64_t suitable_ns = was_alone && cost > WINDOW_MIN
					 ? w->latency_ns / 5 * 7
					 : 2 * w->latency_ns;

	w->lone_target_ns = MIN(
	    was_alone ? w->last_suitable_ns : w->lone_target_ns, suitable_ns);
	if (was_alone)
		w->last_suitable_ns = suitable_ns;
	return MAX(w->lone_target_ns, WINDOW_TARGET_NS);
}

static void
resize(struct write_window *w, uint64_t cost, struct window_clock now)
{
	uint64_t target_ns, percent, size;

	w->latency_ns = MAX(now.ns, w->timed.begun.ns + 1) - w->timed.begun.ns;
	target_ns = update_target(w, cost, now);
	percent = MIN(100 * target_ns / w->latency_ns,
	    now.ns < w->careful_until_ns ? CAREFUL_PERCENT : GROWTH_PERCENT);
	if (percent < 100)
		w->careful_until_ns = now.ns + WINDOW_KEEP_NS;
	size = MIN(w->timed.open * percent / 100, WINDOW_MAX);
	/* A few fast writes do not prove that the window is too large. */
	if (percent < 100 || size > w->size)
		w->size = size;
	if (size >= w->size / 2)
		w->confirmed_ns = now.ns;
}

void
window_end_write(struct write_window *w, const struct request *r,
    bool was_applied, struct window_clock now)
{
	if (r->window_term != w->term)
		return;
	w->open -= window_cost(r);
	if (was_applied)
		w->progress_ns = now.ns;
	if (r->id == w->newest)
		w->newest = 0;
	if (r->id != w->timed.id)
		return;
	w->timed.id = 0;
	if (was_applied)
		resize(w, window_cost(r), now);
}
