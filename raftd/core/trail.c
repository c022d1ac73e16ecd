/*
 * trail.c - runs of (index, term).
 *
 * A log has few terms, so the runs are stored in an array with binary search.
 * Most lookups are for the last run, so it is checked first.
 */
#include "raftd/core/trail.h"

#include <assert.h>
#include <stddef.h>

void
trail_init(struct trail *t, struct raft_run *run, uint32_t cap,
    uint64_t prev_index, uint64_t prev_term)
{
	t->prev_index = prev_index;
	t->prev_term = prev_term;
	t->last = prev_index;
	t->run = run;
	t->count = 0;
	t->cap = cap;
}

/*
 * Return the position in t->run[] of the run (a range of entries with the same
 * term) that contains `index`.  `index` must be in (prev_index, last].
 */
static uint32_t
run_of(const struct trail *t, uint64_t index)
{
	uint32_t low = 0, high = t->count - 1, mid;

	if (index >= t->run[high].first)
		return high;
	/* run[low].first <= index < run[high].first */
	while (high - low > 1) {
		mid = low + (high - low) / 2;
		if (t->run[mid].first <= index)
			low = mid;
		else
			high = mid;
	}
	return low;
}

uint64_t
trail_term(const struct trail *t, uint64_t index)
{
	if (index == t->prev_index)
		return t->prev_term;
	if (index < t->prev_index || index > t->last)
		return 0;
	return t->run[run_of(t, index)].term;
}

uint64_t
trail_last_term(const struct trail *t)
{
	return t->count > 0 ? t->run[t->count - 1].term : t->prev_term;
}

bool
trail_room(const struct trail *t, uint32_t n)
{
	return t->cap - t->count >= n;
}

void
trail_append(struct trail *t, uint64_t last, uint64_t term)
{
	assert(last > t->last);
	assert(term >= trail_last_term(t));
	if (t->count == 0 || t->run[t->count - 1].term != term) {
		assert(t->count < t->cap);
		t->run[t->count].first = t->last + 1;
		t->run[t->count].term = term;
		t->count++;
	}
	t->last = last;
}

void
trail_truncate(struct trail *t, uint64_t last)
{
	assert(last >= t->prev_index);
	if (last >= t->last)
		return;
	t->count = last == t->prev_index ? 0 : run_of(t, last) + 1;
	t->last = last;
}

void
trail_compact(struct trail *t, uint64_t prev_index)
{
	uint64_t term = trail_term(t, prev_index);
	uint32_t at, i;

	assert(prev_index >= t->prev_index && prev_index <= t->last);
	if (prev_index == t->prev_index)
		return;
	at = prev_index == t->last ? t->count : run_of(t, prev_index + 1);
	for (i = at; i < t->count; i++)
		t->run[i - at] = t->run[i];
	t->count -= at;
	if (t->count > 0)
		t->run[0].first = prev_index + 1;
	t->prev_index = prev_index;
	t->prev_term = term;
}

uint64_t
trail_floor(const struct trail *t, uint64_t index, uint64_t term)
{
	uint32_t at;

	if (index > t->last)
		index = t->last;
	if (index <= t->prev_index)
		return t->prev_index;
	at = run_of(t, index);
	if (t->run[at].term <= term)
		return index;
	/* Find the last run whose term is at most `term`.  It ends just before
	 * the next run begins. */
	while (at > 0 && t->run[at - 1].term > term)
		at--;
	return t->run[at].first - 1;
}

uint32_t
trail_slice(const struct trail *t, uint64_t first, uint64_t last,
    struct raft_run *run, uint32_t max, uint64_t *covered)
{
	uint32_t at, n = 0;

	*covered = first - 1;
	if (first <= t->prev_index || first > last || last > t->last)
		return 0;
	for (at = run_of(t, first); at < t->count && n < max; at++, n++) {
		if (t->run[at].first > last)
			break;
		if (run != NULL) {
			run[n].term = t->run[at].term;
			run[n].first = n == 0 ? first : t->run[at].first;
		}
		*covered =
		    at + 1 < t->count ? t->run[at + 1].first - 1 : t->last;
		if (*covered > last)
			*covered = last;
	}
	return n;
}

const char *
trail_check(const struct trail *t)
{
	uint64_t term = t->prev_term;
	uint32_t i;

	if (t->count > t->cap)
		return "the log has more runs of equal terms than the array "
		       "can hold";
	if ((t->count == 0) != (t->last == t->prev_index))
		return "the log is empty but has runs of equal terms, or the "
		       "reverse";
	if (t->count > 0 && t->run[0].first != t->prev_index + 1)
		return "the first run of equal terms does not begin at the "
		       "start of the log";
	for (i = 0; i < t->count; i++) {
		if (t->run[i].first > t->last)
			return "a run of equal terms begins after the end of "
			       "the log";
		if (i > 0 && t->run[i].first <= t->run[i - 1].first)
			return "the first indexes of the runs of equal terms "
			       "do not ascend";
		if (i > 0 ? t->run[i].term <= term : t->run[i].term < term)
			return "the terms in the log do not ascend";
		term = t->run[i].term;
	}
	return NULL;
}
