/*
 * streammerge.c - merge small segments.
 */
#include "raftd/fsm/stream/state/streammerge.h"

#include <stdlib.h>

/* A merge moves a deletion by at most this fraction of a limit. */
#define LIMIT_PARTS 32
/* Old marks that one merge replaces, in case their span is underestimated. */
#define OLD_MARKS_MAX 16

/* ---- limits -------------------------------------------------------------- */

/* Return the lower of `most` and a share of a limit.  Limit 0 means none. */
static uint64_t
lower_to_share(uint64_t most, uint64_t limit, uint64_t shares)
{
	return limit != 0 && limit / shares < most ? limit / shares : most;
}

static uint64_t
get_bytes_max(const struct fsm *f, const struct stream_part *p)
{
	const uint64_t most = lower_to_share(
	    SEGMENT_BYTES, p->topic->retention.bytes, LIMIT_PARTS);

	return lower_to_share(
	    most, f->retention.bytes, (uint64_t)LIMIT_PARTS * f->parts);
}

static uint64_t
get_span_max(const struct fsm *f)
{
	return lower_to_share(MERGE_SPAN, f->retention.bytes, LIMIT_PARTS);
}

/* Return true if two segments end in the same fraction of a time limit. */
static bool
is_same_period(
    const struct stream_mark *a, const struct stream_mark *b, uint64_t ms)
{
	const uint64_t period = ms / LIMIT_PARTS + 1;

	return ms == 0 || a->stamp / period == b->stamp / period;
}

/* Return true if `last` would neither delay a compaction nor cross its end. */
static bool
suits_compaction(const struct stream_part *p, const struct stream_mark *first,
    const struct stream_mark *last, uint64_t end)
{
	return is_same_period(first, last, p->topic->policy.lag_ms) &&
	       is_same_period(first, last, stream_lag_max_ms(p->topic)) &&
	       end <= stream_stable(p) &&
	       (p->run.id == 0 || last->offset != p->run.end);
}

static uint64_t
count_bytes(const struct stream_part *p, const struct stream_mark *first,
    const struct stream_mark *last)
{
	return (last + 1 < p->mark + p->marks ? last[1].sum : p->sum) -
	       first->sum;
}

bool
streammerge_is_allowed(const struct fsm *f, const struct stream_part *p,
    const struct stream_mark *first, const struct stream_mark *last)
{
	const bool is_end = last + 1 == p->mark + p->marks;
	/* A recovery leaves at least this gap before a mark. */
	const uint64_t gap_min = fsm_issued_max(0, 0);

	return !f->old.no_merges && first != p->mark &&
	       first >= p->mark + p->clean.pieces &&
	       count_bytes(p, first, last) <= get_bytes_max(f, p) &&
	       last->offset - first->offset < gap_min &&
	       is_same_period(first, last, stream_keep_ms(f, p)) &&
	       (p->topic->policy.cleanup == STREAM_CLEANUP_DELETE ||
		   suits_compaction(
		       p, first, last, is_end ? p->end : last[1].offset));
}

/* ---- merging ------------------------------------------------------------- */

static bool
may_merge(const struct fsm *f, const struct stream_part *p,
    const struct stream_mark *into, const struct stream_mark *m)
{
	return m->copy == into->copy && streammerge_is_allowed(f, p, into, m) &&
	       (m->copy != 0 ||
		   count_bytes(p, into, m) <= MERGE_WIDE_BYTES / f->parts);
}

static void
merge_marks(struct stream_part *p, struct stream_mark *into,
    const struct stream_mark *next)
{
	uint64_t n[] = {p->chain, into->index, next->index, into->copy};

	p->chain = digest_of_u64(n, sizeof(n) / sizeof(n[0])).lo;
	if (next->time > into->time)
		into->time = next->time;
	into->stamp = next->stamp;
	into->last = next->last;
	into->records += next->records;
	into->has_aborted |= next->has_aborted;
	into->is_wide = into->copy == 0;
}

/* Return the unused part of a mostly empty array of marks to the system. */
static void
shrink_marks(struct stream_part *p)
{
	struct stream_mark *smaller;

	if (p->marks >= p->marks_cap / 4)
		return;
	memmove(p->mark_array, p->mark, p->marks * sizeof(*p->mark));
	p->gone = 0;
	smaller =
	    reallocarray(p->mark_array, 2 * (size_t)p->marks, sizeof(*smaller));
	if (smaller != NULL) {
		p->mark_array = smaller;
		p->marks_cap = 2 * p->marks;
	}
	p->mark = p->mark_array;
}

/*
 * Merge neighbours among the marks from..to - 1.  Segments without a copy must
 * be closed, and within `entries` of the log.
 */
static void
merge_range(const struct fsm *f, struct stream_part *p, uint32_t from,
    uint32_t to, uint64_t entries)
{
	struct stream_mark *into = &p->mark[from];
	uint32_t count = 1, kept;

	for (uint32_t i = from + 1; i < to; i++) {
		const struct stream_mark *m = &p->mark[i];
		const bool is_near = i + 1 < p->marks &&
				     count < OLD_MARKS_MAX &&
				     m->last - into->index <= entries;

		if ((m->copy != 0 || is_near) && may_merge(f, p, into, m)) {
			merge_marks(p, into, m);
			count++;
		} else {
			*++into = *m;
			count = 1;
		}
	}
	kept = (uint32_t)(into + 1 - p->mark);
	if (kept >= to)
		return;
	memmove(into + 1, p->mark + to, (p->marks - to) * sizeof(*into));
	p->marks -= to - kept;
	shrink_marks(p);
}

void
streammerge_advance(struct fsm *f)
{
	if (f->old.no_merges ||
	    f->log_bytes - f->span.log_bytes < get_span_max(f) / 2)
		return;
	f->span = (struct stream_span){.first = f->span.middle,
	    .middle = f->applied,
	    .log_bytes = f->log_bytes};
}

void
streammerge_closed(const struct fsm *f, struct stream_part *p)
{
	struct stream_mark *into;

	if (p->marks < 2)
		return;
	into = &p->mark[p->marks - 2];
	if (into->index < f->span.first || stream_is_sealed(f, into) ||
	    !may_merge(f, p, into, into + 1))
		return;
	merge_marks(p, into, into + 1);
	p->marks--;
}

void
streammerge_copied(
    const struct fsm *f, struct stream_part *p, uint32_t from, uint32_t to)
{
	merge_range(f, p, from, to, 0);
}

void
streammerge_all(struct fsm *f)
{
	/* Marks have no positions in bytes, so assume entries of equal size. */
	const uint64_t entries =
	    get_span_max(f) / (f->log_bytes / f->applied + 1);

	f->span = (struct stream_span){f->applied, f->applied, f->log_bytes};
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++) {
			struct stream_part *p = f->topic[i]->part[k];

			if (p->marks == 0)
				continue;
			merge_range(f, p, 0, p->marks, entries);
			stream_update_digest(f, p);
		}
}
