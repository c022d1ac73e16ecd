/*
 * streamlag.c - the query stream.lag, and the arrival times of records.
 *
 *   stream.lag [time, [[topic, [partition, offset, ...]], ...]]
 *
 * Measure the lag of up to 4096 offsets at this time, which should be the
 * present.  "topics" has a list for each topic, with [lag, skipped, lost,
 * age_ms, percent] for each offset, or nil if the group lacks the partition.
 * The last number is the share of a retention limit, see raftkit-streams(7).
 */
#include "raftd/fsm/stream/state/streamlag.h"

#include <stdlib.h>
#include <sys/param.h>

#include "raftd/fsm/stream/state/streamgaps.h"
#include "raftd/fsm/stream/streammethods.h"

constexpr uint64_t RUN_MS = 1000;
/* From a second to a week, each run is half as long again as the next. */
constexpr uint32_t RUNS_MAX = 32;
/* A segment covers at most this fraction of an age limit. */
constexpr uint64_t AGE_PARTS = SEGMENTS_PER_AGE / 2;
constexpr uint32_t SLICES = 1024;
constexpr uint64_t SAMPLES_MAX = 16384; /* marks that a query adds up */

/* The records from an offset up to the next run, and their replicated times. */
struct run {
	uint64_t offset, first, last;
};

struct stream_arrivals {
	uint64_t count;
	struct run run[];
};

/* The records that count for the size limit of the group, by log index. */
struct size_curve {
	uint64_t first, width;	/* of the slices; width 0: not computed yet */
	uint64_t after[SLICES]; /* bytes of the segments that end later */
};

/* Return amount * part / whole, but at most `amount`. */
static uint64_t
scale(uint64_t amount, uint64_t part, uint64_t whole)
{
	if (part >= whole)
		return amount;
	return (uint64_t)((double)amount * (double)part / (double)whole);
}

/* ---- arrival times ------------------------------------------------------- */

/* Remove a run of deleted records, or merge the two that lose the least. */
static void
remove_run(const struct fsm *f, const struct stream_part *p)
{
	struct run *run = p->arrivals->run;
	uint32_t gone = 0;
	double least = 0;

	for (uint32_t i = 1; i < RUNS_MAX && run[1].offset > p->start; i++) {
		const double error = (double)(run[i].last - run[i - 1].first) /
				     (double)(f->time - run[i].last + RUN_MS);

		if (gone == 0 || error < least) {
			gone = i;
			least = error;
		}
	}
	if (gone > 0)
		run[gone - 1].last = run[gone].last;
	p->arrivals->count--;
	memmove(run + gone, run + gone + 1,
	    (p->arrivals->count - gone) * sizeof(*run));
}

void
streamlag_note_arrival(const struct fsm *f, struct stream_part *p)
{
	struct stream_arrivals *a = p->arrivals;
	const uint64_t count = a != nullptr ? a->count : 0;

	if (count > 0 && f->time - a->run[count - 1].first < RUN_MS) {
		a->run[count - 1].last = f->time;
		return;
	}
	if (count == RUNS_MAX) {
		remove_run(f, p);
	} else {
		a = realloc(
		    p->arrivals, sizeof(*a) + (count + 1) * sizeof(a->run[0]));
		if (a == nullptr) /* the estimates only get worse */
			return;
		a->count = count;
		p->arrivals = a;
	}
	a->run[a->count++] = (struct run){p->end, f->time, f->time};
}

static uint64_t
segment_end(const struct stream_part *p, const struct stream_mark *m)
{
	return m + 1 < p->mark + p->marks ? m[1].offset : p->end;
}

static uint64_t
bytes_before(const struct stream_part *p, const struct stream_mark *m)
{
	return m < p->mark + p->marks ? m->sum : p->sum;
}

/* Return the earliest time that the age limit allows for a segment's start. */
static uint64_t
earliest_start(const struct stream_mark *m, uint64_t keep_ms)
{
	return keep_ms != 0 ? m->stamp - MIN(m->stamp, keep_ms / AGE_PARTS) : 0;
}

/* Return the run that contains an offset of the segment `m`, and its end. */
static struct run
find_run(const struct fsm *f, const struct stream_part *p,
    const struct stream_mark *m, uint64_t offset, uint64_t *end)
{
	const struct stream_arrivals *a = p->arrivals;
	uint64_t first = m > p->mark ? m[-1].stamp : m->stamp;

	*end = p->end;
	for (uint64_t i = a != nullptr ? a->count : 0; i-- > 0;) {
		if (a->run[i].offset <= offset)
			return a->run[i];
		*end = a->run[i].offset;
	}
	*end = segment_end(p, m);
	if (*end == p->end && p->marks > p->clean.pieces)
		first = p->since;
	first = MAX(first, earliest_start(m, stream_keep_ms(f, p)));
	return (struct run){m->offset, MIN(first, m->stamp), m->stamp};
}

/* Estimate when a record arrived.  Assume a steady rate within its run. */
static uint64_t
estimate_arrival(const struct fsm *f, const struct stream_part *p,
    const struct stream_mark *m, const struct offset_gaps *gaps,
    uint64_t offset)
{
	uint64_t end;
	const struct run r = find_run(f, p, m, offset, &end);
	const uint64_t time =
	    r.first + scale(r.last - r.first,
			  offset_gaps_count(gaps, r.offset, offset),
			  offset_gaps_count(gaps, r.offset, end - 1));

	return MIN(time, m->stamp);
}

/* ---- size limits --------------------------------------------------------- */

static void
add_to_curve(struct size_curve *c, const struct stream_part *p, uint64_t step)
{
	for (uint64_t i = 0; i < p->marks; i += step) {
		const uint64_t end = MIN(i + step, p->marks);
		const uint64_t slice =
		    (p->mark[(i + end) / 2].last - c->first) / c->width;

		if (slice > 0 && slice < SLICES)
			c->after[slice - 1] +=
			    bytes_before(p, p->mark + end) - p->mark[i].sum;
	}
}

static void
compute_curve(const struct fsm *f, struct size_curve *c)
{
	uint64_t marks = 0;

	*c = (struct size_curve){.first = f->applied};
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++) {
			const struct stream_part *p = f->topic[i]->part[k];

			if (p->is_aged && p->marks > 0) {
				c->first = MIN(c->first, p->mark[0].last);
				marks += p->marks;
			}
		}
	c->width = (f->applied - c->first) / SLICES + 1;
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			if (!stream_is_exempt(f, f->topic[i]))
				add_to_curve(c, f->topic[i]->part[k],
				    marks / SAMPLES_MAX + 1);
	for (uint32_t i = SLICES - 1; i > 0; i--)
		c->after[i - 1] += c->after[i];
}

/* Estimate the bytes that the group's size limit deletes after a segment. */
static uint64_t
count_newer(
    const struct fsm *f, struct size_curve *c, const struct stream_mark *m)
{
	if (c->width == 0)
		compute_curve(f, c);
	return c->after[(MAX(m->last, c->first) - c->first) / c->width];
}

/* ---- stream.lag ---------------------------------------------------------- */

struct query {
	const struct fsm *f;
	uint64_t now; /* replicated time */
	struct size_curve curve;
};

static uint64_t
percent_of(uint64_t used, uint64_t limit)
{
	return limit != 0 ? scale(100, used, limit) : 0;
}

/*
 * Return how much of the tightest retention limit the records from `offset` on
 * have used up.  The first of them is in the segment `m`, and arrived at
 * `time`.
 */
static uint64_t
measure_retention(struct query *q, const struct stream_part *p,
    const struct stream_mark *m, const struct offset_gaps *gaps,
    uint64_t offset, uint64_t time)
{
	const struct fsm *f = q->f;
	const uint64_t keep_ms = stream_keep_ms(f, p);
	const uint64_t next = bytes_before(p, m + 1), later = p->sum - next;
	const uint64_t rest = scale(next - m->sum,
	    offset_gaps_count(gaps, offset, segment_end(p, m)),
	    offset_gaps_count(gaps, m->offset, segment_end(p, m)));
	const uint64_t by_age =
	    percent_of(q->now - MAX(time, earliest_start(m, keep_ms)), keep_ms);
	const uint64_t by_size =
	    percent_of(rest + later, p->topic->retention.bytes);
	uint64_t by_group = 0;

	if (f->retention.bytes != 0 && p->is_aged) {
		const uint64_t newer = count_newer(f, &q->curve, m);

		by_group =
		    percent_of(rest + MAX(later, newer), f->retention.bytes);
	}
	return MAX(by_age, MAX(by_size, by_group));
}

static void
put_lag(struct query *q, const struct stream_part *p, uint64_t position,
    struct mp_buf *b)
{
	const uint64_t lag = p->end - MIN(p->end, position);
	uint64_t lost = 0, left = 0, age_ms = 0, percent = 0;
	struct offset_gaps gaps;

	if (lag > 0) {
		gaps = streamgaps_find(q->f, p);
		lost = offset_gaps_count(&gaps, position, p->start);
		left =
		    offset_gaps_count(&gaps, MAX(position, p->start), p->end);
	}
	if (left > 0) {
		const uint64_t offset =
		    offset_gaps_back(&gaps, p->start, p->end, left);
		const struct stream_mark *m =
		    stream_mark(p, MAX(offset, p->mark[0].offset));
		const uint64_t time =
		    estimate_arrival(q->f, p, m, &gaps, offset);

		age_ms = q->now - time;
		percent = measure_retention(q, p, m, &gaps, offset, time);
	}
	mp_put_array(b, 5);
	mp_put_u64(b, lag);
	mp_put_u64(b, lag - lost - left);
	mp_put_u64(b, lost);
	mp_put_u64(b, age_ms);
	mp_put_u64(b, lost > 0 ? 100 : percent);
}

void
stream_query_lag(
    const struct fsm *f, const struct stream_args *a, struct mp_buf *b)
{
	/* The replicated time of an idle group stands still. */
	const uint64_t then = stream_wall_time(f, f->applied, f->time);
	const uint64_t wall = MIN(a->offset, FSM_NUMBER_MAX);
	struct query q = {.f = f, .now = f->time + (wall - MIN(wall, then))};
	struct mp_cur c = a->list;

	mp_put_map(b, 1);
	mp_put_str(b, "topics");
	mp_put_array(b, a->list_count);
	for (uint32_t i = 0; i < a->list_count; i++) {
		struct listed_offsets l = streamargs_next_offsets(&c);
		const struct stream_topic *t = stream_topic(f, l.topic);

		mp_put_array(b, l.count);
		for (; l.count > 0; l.count--) {
			uint64_t number = 0, position = 0;
			const struct stream_part *p;

			(void)mp_read_u64(&l.pairs, &number);
			(void)mp_read_u64(&l.pairs, &position);
			p = stream_part(t, number);
			if (p != nullptr)
				put_lag(&q, p, position, b);
			else
				mp_put_nil(b);
		}
	}
}
