/*
 * scan_hints.c - where earlier scans ended.
 */
#include "raftd/host/records/reads/scan_hints.h"

#include <string.h>

static struct scan_hint *
hint_at(struct scan_hints *t, uint64_t key, uint64_t offset)
{
	return &t->by_offset[(key ^ offset * UINT64_C(0x9e3779b97f4a7c15)) >>
				 32 &
			     (HINTS_BY_OFFSET - 1)];
}

/* Return the place of a partition in its set, or else the oldest place. */
static unsigned
find_way(const struct scan_hint *set, uint64_t key)
{
	unsigned way = 0;

	while (way < HINTS_WAYS - 1 && set[way].key != key)
		way++;
	return way;
}

void
hints_store(struct scan_hints *t, const struct fsm_scan *s)
{
	struct scan_hint *set = t->by_key[s->key % HINTS_SETS];

	memmove(set + 1, set, find_way(set, s->key) * sizeof(*set));
	set[0] = (struct scan_hint){s->key, s->next, s->index};
	*hint_at(t, s->key, s->next) = set[0];
}

static bool
is_for_scan(const struct scan_hint *h, const struct fsm_scan *s)
{
	return h->key == s->key && h->offset == s->from && h->index >= s->index;
}

bool
hints_use(struct scan_hints *t, struct fsm_scan *s)
{
	const struct scan_hint *set = t->by_key[s->key % HINTS_SETS];
	const struct scan_hint *last = &set[find_way(set, s->key)];
	struct scan_hint *h = hint_at(t, s->key, s->from);

	/* Keep the position for the other readers of the partition. */
	if (is_for_scan(last, s))
		*h = *last;
	if (!is_for_scan(h, s))
		return false;
	s->index = h->index;
	s->next = h->offset;
	return true;
}
