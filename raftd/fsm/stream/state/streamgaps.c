/*
 * streamgaps.c - store the gaps of a partition, or derive them from its marks.
 */
#include "raftd/fsm/stream/state/streamgaps.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

/* fsm_issued_max() returns a multiple of this number. */
constexpr uint64_t GAP_UNIT = 1000;

/*
 * Estimate the number of records in the segment `m` from its size and from the
 * previous segment.  The last three digits are known from the span.  No segment
 * has 0 bytes, because each entry counts ENTRY_EXTRA.
 */
static uint64_t
estimate_records(
    const struct stream_part *p, const struct stream_mark *m, uint64_t span)
{
	const uint64_t rest = span % GAP_UNIT;
	const uint64_t bytes =
	    (m + 1 < p->mark + p->marks ? m[1].sum : p->sum) - m->sum;
	uint64_t guess;

	if (m == p->mark || m->offset - m[-1].offset >= OFFSET_GAP_MIN)
		return rest;
	guess = bytes * (m->offset - m[-1].offset) / (m->sum - m[-1].sum);
	if (guess <= rest || guess >= OFFSET_GAP_MIN)
		return rest;
	return rest + (guess - rest + GAP_UNIT / 2) / GAP_UNIT * GAP_UNIT;
}

/*
 * Find the gap in a segment whose offsets reach up to `next`.  The result is
 * exact for a copy, and for the last recovery.  Only a loaded topic can have
 * entries that fill a gap.  An estimated gap precedes the records, so that no
 * reader of the segment seems to have passed them.
 */
static struct offset_gap
find_gap(const struct fsm *f, const struct stream_part *p,
    const struct stream_mark *m, uint64_t next)
{
	const uint64_t span = next - m->offset, last_gap = f->recovery.offsets;

	if (m->copy != 0 && m->records < OFFSET_GAP_MIN)
		return (struct offset_gap){m->offset + m->records, next};
	if (p->topic->restore == 0 && span > last_gap &&
	    span - last_gap < OFFSET_GAP_MIN)
		return (struct offset_gap){next - last_gap, next};
	return (struct offset_gap){
	    m->offset, next - MIN(span, estimate_records(p, m, span))};
}

static struct offset_gaps
derive_gaps(const struct fsm *f, const struct stream_part *p)
{
	struct offset_gaps gaps = {};

	if (p->end - p->start < OFFSET_GAP_MIN)
		return gaps;
	if (p->mark[0].offset > p->start)
		offset_gaps_add(&gaps, p->start, p->mark[0].offset);
	for (uint32_t i = 0; i < p->marks; i++) {
		const struct stream_mark *m = &p->mark[i];
		const uint64_t next = i + 1 < p->marks ? m[1].offset : p->end;
		struct offset_gap gap;

		if (next - m->offset < OFFSET_GAP_MIN)
			continue;
		gap = find_gap(f, p, m, next);
		offset_gaps_add(&gaps, gap.start, gap.end);
	}
	return gaps;
}

struct offset_gaps
streamgaps_find(const struct fsm *f, const struct stream_part *p)
{
	if (f->rules.level < FSM_LEVEL_GAPS)
		return derive_gaps(f, p);
	return p->gaps != nullptr ? *p->gaps : (struct offset_gaps){};
}

int
streamgaps_add(
    const struct fsm *f, struct stream_part *p, uint64_t start, uint64_t end)
{
	if (f->rules.level < FSM_LEVEL_GAPS || start >= end)
		return 0;
	if (p->gaps == nullptr)
		p->gaps = calloc(1, sizeof(*p->gaps));
	if (p->gaps == nullptr)
		return -ENOMEM;
	offset_gaps_add(p->gaps, start, end);
	return 0;
}

static int
store_derived(struct fsm *f, struct stream_part *p)
{
	const struct offset_gaps gaps = derive_gaps(f, p);

	for (uint32_t i = 0; i < gaps.count; i++)
		if (streamgaps_add(f, p, gaps.gap[i].start, gaps.gap[i].end) <
		    0)
			return -ENOMEM;
	if (gaps.count > 0)
		stream_update_digest(f, p);
	return 0;
}

int
streamgaps_store_all(struct fsm *f)
{
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			if (store_derived(f, f->topic[i]->part[k]) < 0)
				return -ENOMEM;
	return 0;
}

uint64_t
streamgaps_time(const struct fsm *f, uint64_t index, uint64_t wall_ms)
{
	const uint64_t saved_ms = stream_wall_time(f, index, f->time);

	return saved_ms < f->time && saved_ms < wall_ms
		   ? f->time + (wall_ms - saved_ms)
		   : wall_ms;
}

bool
streamgaps_is_unstarted(const struct fsm *f)
{
	return f->rules.value_max == STREAM_UNSTARTED_VALUE_MAX &&
	       f->recovery.offsets != 0;
}

void
streamgaps_start(struct fsm *f, uint64_t start_ms)
{
	const uint64_t now = streamgaps_time(f, f->applied - 1, start_ms);
	const uint64_t more = fsm_issued_max(f->time, now) - OFFSET_GAP_MIN;

	f->recovery.offsets += more;
	f->rev += more;
	f->floor = f->rev;
}
