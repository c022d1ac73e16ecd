/*
 * sorted_runs.c - find the keys of a watcher in a large revision.
 */
#include "raftd/host/requests/watch/sorted_runs.h"

/* Changes that each call checks, so that the runs soon overtake its caller. */
#define CHECKS_MAX 4

/* Return the key of a change, or a NULL span after the end of the revision. */
static struct mp_span
get_key(const struct host *h, struct revision r, size_t number)
{
	struct fsm_event e;

	return h->ops->history->event(h->fsm, r.first + number, &e) &&
		       e.rev == r.rev
		   ? e.key
		   : mp_span(NULL, 0);
}

static void
extend(struct sorted_runs *s, const struct host *h, struct revision r)
{
	size_t end = s->end[s->count - 1];
	struct mp_span last = get_key(h, r, end - 1), key;

	for (int i = 0; i < CHECKS_MAX && s->count < SORTED_RUNS_MAX;
	     i++, last = key) {
		key = get_key(h, r, end);
		if (key.p == NULL)
			return;
		if (mp_span_compare(key, last) < 0)
			s->count++;
		s->end[s->count - 1] = ++end;
	}
}

size_t
sorted_runs_skip(struct sorted_runs *s, const struct host *h, struct revision r,
    const struct key_set *keys, size_t at)
{
	const struct mp_span first = key_set_first(keys);
	struct mp_span key;
	size_t low = at + 1, high, run = 0;

	if (s->rev != r.rev) {
		s->rev = r.rev;
		s->count = s->end[0] = 1;
	}
	if (s->count < SORTED_RUNS_MAX)
		extend(s, h, r);
	if (s->end[s->count - 1] <= at)
		return low;
	key = get_key(h, r, at);
	if (key_set_contains(keys, key))
		return low;
	while (s->end[run] <= at)
		run++;
	high = s->end[run];
	if (mp_span_compare(key, first) >= 0)
		return high; /* the set ends before this key */
	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (mp_span_compare(get_key(h, r, middle), first) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}
