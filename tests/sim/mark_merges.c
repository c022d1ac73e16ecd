/*
 * mark_merges.c - note that segments of a partition have merged.
 */
#include "tests/sim/mark_merges.h"

#include "raftd/fsm/stream/state/streamstate.h"
#include "tests/sim/marks.h"

/* Retention, trims and compactions change the first segment; merges do not. */
static void
mark_part(const struct stream_part *p, bool has_copied, struct seen_part *seen)
{
	struct seen_part now = {.count = p->marks, .wide = seen->wide};

	if (p->marks > 0)
		now.first = p->mark[0].index;
	if (p->marks > 1 && p->mark[p->marks - 2].is_wide)
		now.wide = p->mark[p->marks - 2].last;
	if (has_copied && now.first == seen->first && now.count < seen->count)
		mark(MARK_MERGE_COPIES);
	if (now.wide > seen->wide)
		mark(MARK_MERGE_WIDE);
	*seen = now;
}

void
mark_merges(const struct fsm *f, struct seen_segments *seen)
{
	unsigned n = 0;

	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts && n < TOPICS_PARTS;
		     k++)
			mark_part(f->topic[i]->part[k],
			    f->last_copy > seen->last_copy, &seen->part[n++]);
	seen->last_copy = f->last_copy;
}
