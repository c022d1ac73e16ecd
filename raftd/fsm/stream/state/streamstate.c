/*
 * streamstate.c - topics, partitions, and the segments of their records.
 */
#include "raftd/fsm/stream/state/streamstate.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "raftd/fsm/stream/state/streamgaps.h"
#include "raftd/fsm/stream/state/streamlag.h"
#include "raftd/fsm/stream/state/streammerge.h"
#include "raftd/fsm/stream/state/streamtrim.h"

/* ---- arrays ------------------------------------------------------------ */

int
stream_reserve(void *array, uint32_t count, uint32_t *cap, size_t size)
{
	uint32_t more = *cap == 0 ? 4 : *cap * 2;
	void *p, **at = array;

	if (count < *cap)
		return 0;
	p = reallocarray(*at, more, size);
	if (p == NULL)
		return -ENOMEM;
	*at = p;
	*cap = more;
	return 0;
}

/* ---- partitions by age -------------------------------------------------- */

/*
 * Compare two partitions by `age`, which is a log index.  The values are never
 * equal, because a log entry belongs to only one partition.
 */
static int
compare_age(const struct stream_part *a, const struct stream_part *b)
{
	return a->age < b->age ? -1 : 1;
}

/* clang-format off */
RB_GENERATE_INTERNAL(stream_ages, stream_part, by_age, compare_age,
    [[maybe_unused]] static)
/* clang-format on */

void
stream_add_age(struct fsm *f, struct stream_part *p)
{
	if (p->is_aged || p->marks == 0 || stream_is_exempt(f, p->topic) ||
	    p->topic->policy.cleanup == STREAM_CLEANUP_COMPACT)
		return;
	p->age = p->mark[0].last;
	p->is_aged = true;
	(void)RB_INSERT(stream_ages, &f->ages, p);
}

static void
remove_age(struct fsm *f, struct stream_part *p)
{
	if (p->is_aged)
		(void)RB_REMOVE(stream_ages, &f->ages, p);
	p->is_aged = false;
}

void
stream_reset_age(struct fsm *f, struct stream_part *p)
{
	remove_age(f, p);
	stream_add_age(f, p);
}

void
stream_exempt_topics(struct fsm *f)
{
	f->exempt_bytes = 0;
	for (uint32_t i = 0; i < f->topics; i++) {
		const struct stream_topic *t = f->topic[i];

		for (uint32_t k = 0; k < t->parts && stream_is_exempt(f, t);
		     k++) {
			remove_age(f, t->part[k]);
			f->exempt_bytes += stream_bytes(t->part[k]);
		}
	}
}

/*
 * Return the partition whose first segment ends at the lowest log index.  The
 * tree is sorted by `age`, a cached copy of this index.  Because the copy can
 * be too low, the search corrects each stale `age` that it finds.
 */
static struct stream_part *
oldest_part(struct fsm *f)
{
	struct stream_part *p;

	while ((p = RB_MIN(stream_ages, &f->ages)) != NULL &&
	       (p->marks == 0 || p->age != p->mark[0].last)) {
		remove_age(f, p);
		stream_add_age(f, p);
	}
	return p;
}

/* ---- the producers of a partition --------------------------------------- */

static int
compare_id(const struct stream_producer *a, const struct stream_producer *b)
{
	return a->id < b->id ? -1 : a->id > b->id;
}

static int
compare_stamp(const struct stream_producer *a, const struct stream_producer *b)
{
	if (a->stamp != b->stamp)
		return a->stamp < b->stamp ? -1 : 1;
	return compare_id(a, b);
}

/* clang-format off */
RB_GENERATE_INTERNAL(stream_producer_ids, stream_producer, by_id, compare_id,
    [[maybe_unused]] static)
RB_GENERATE_INTERNAL(stream_producer_stamps, stream_producer, by_stamp,
    compare_stamp, [[maybe_unused]] static)
/* clang-format on */

static struct stream_producer *
find_producer(const struct stream_part *p, uint64_t id)
{
	struct stream_producer *w = RB_ROOT(&p->producer_ids);

	while (w != NULL && w->id != id)
		w = id < w->id ? RB_LEFT(w, by_id) : RB_RIGHT(w, by_id);
	return w;
}

/* Return the producer with the longest idle time, or NULL. */
static struct stream_producer *
oldest_producer(struct stream_part *p)
{
	return RB_MIN(stream_producer_stamps, &p->producer_stamps);
}

struct stream_producer *
stream_producer_next(const struct stream_part *p, struct stream_producer *w)
{
	struct stream_producer_ids ids = p->producer_ids;

	return w == NULL ? RB_MIN(stream_producer_ids, &ids)
			 : RB_NEXT(stream_producer_ids, &ids, w);
}

struct stream_producer *
stream_producer_from(const struct stream_part *p, uint64_t id)
{
	struct stream_producer_ids ids = p->producer_ids;
	struct stream_producer key = {.id = id};

	return RB_NFIND(stream_producer_ids, &ids, &key);
}

struct stream_producer *
stream_producer_new(
    struct fsm *f, struct stream_part *p, uint64_t id, uint64_t stamp)
{
	struct stream_producer *w = malloc(sizeof(*w));

	if (w == NULL)
		return NULL;
	*w = (struct stream_producer){
	    .id = id, .stamp = stamp, .changed = f->images};
	f->stored_producers++;
	(void)RB_INSERT(stream_producer_ids, &p->producer_ids, w);
	(void)RB_INSERT(stream_producer_stamps, &p->producer_stamps, w);
	if (p->producers++ >= STREAM_PRODUCERS_OWN)
		f->shared_producers++;
	return w;
}

/*
 * Keep a copy of a producer for the image, before it changes.  Packing all
 * producers instead would stall the server when a client writes to each
 * partition.
 */
static void
preserve_producer(
    const struct fsm *f, struct stream_part *p, struct stream_producer *w)
{
	if (p->producer_chunk != NULL && w->changed != f->images)
		mp_put_raw(&p->producer_chunk->former, w, sizeof(*w));
	w->changed = f->images;
}

static void
drop_oldest_producer(struct fsm *f, struct stream_part *p)
{
	struct stream_producer *w = oldest_producer(p);

	preserve_producer(f, p, w);
	(void)RB_REMOVE(stream_producer_ids, &p->producer_ids, w);
	(void)RB_REMOVE(stream_producer_stamps, &p->producer_stamps, w);
	free(w);
	f->stored_producers--;
	if (--p->producers >= STREAM_PRODUCERS_OWN)
		f->shared_producers--;
}

/* ---- topics and partitions --------------------------------------------- */

int
stream_compare(struct mp_span a, const uint8_t *b, size_t len)
{
	int c = memcmp(a.p, b, a.len < len ? a.len : len);

	return c != 0 ? c : a.len < len ? -1 : a.len > len;
}

uint32_t
stream_topic_search(const struct fsm *f, struct mp_span name)
{
	uint32_t low = 0, high = f->topics;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;
		const struct stream_topic *t = f->topic[mid];

		if (stream_compare(name, t->name, t->len) > 0)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

struct stream_topic *
stream_topic(const struct fsm *f, struct mp_span name)
{
	uint32_t i = stream_topic_search(f, name);

	return i < f->topics && f->topic[i]->len == name.len &&
		       memcmp(f->topic[i]->name, name.p, name.len) == 0
		   ? f->topic[i]
		   : NULL;
}

static uint32_t
part_search(const struct stream_topic *t, uint64_t number)
{
	uint32_t low = 0, high = t->parts;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (t->part[mid]->number < number)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

struct stream_part *
stream_part(const struct stream_topic *t, uint64_t number)
{
	uint32_t i = t == NULL ? 0 : part_search(t, number);

	return t != NULL && i < t->parts && t->part[i]->number == number
		   ? t->part[i]
		   : NULL;
}

enum wire_status
stream_no_partition(
    struct mp_span topic, uint64_t partition, struct wire_error *err)
{
	return kvargs_fail(err, WIRE_ABSENT,
	    "there is no partition %llu of topic '%.*s'",
	    (unsigned long long)partition,
	    (int)(topic.len < 128 ? topic.len : 128), (const char *)topic.p);
}

struct stream_topic *
stream_topic_new(struct fsm *f, struct mp_span name)
{
	uint32_t i = stream_topic_search(f, name);
	struct stream_topic *t;

	if (stream_reserve(
		&f->topic, f->topics, &f->topics_cap, sizeof(*f->topic)) < 0)
		return NULL;
	t = calloc(1, sizeof(*t) + name.len);
	if (t == NULL)
		return NULL;
	t->len = (uint32_t)name.len;
	memcpy(t->name, name.p, name.len);
	memmove(f->topic + i + 1, f->topic + i,
	    (f->topics - i) * sizeof(*f->topic));
	f->topic[i] = t;
	f->topics++;
	return t;
}

struct stream_part *
stream_part_new(struct fsm *f, struct stream_topic *t, uint32_t number)
{
	uint32_t i = part_search(t, number);
	struct stream_part *p = calloc(1, sizeof(*p)), **part;

	part = reallocarray(t->part, t->parts + 1, sizeof(*part));
	if (part != NULL)
		t->part = part;
	if (p == NULL || part == NULL) {
		free(p);
		return NULL;
	}
	p->topic = t;
	p->number = number;
	p->born = f->applied;
	TAILQ_INIT(&p->txns.holds);
	memmove(part + i + 1, part + i, (t->parts - i) * sizeof(*part));
	part[i] = p;
	t->parts++;
	f->parts++;
	return p;
}

static void
part_free(struct fsm *f, struct stream_part *p)
{
	streamimage_pack(p->chunk);
	streamimage_pack(p->producer_chunk);
	if (p->marks > 0 || p->run.pieces > 0)
		stream_note_deleted(f, f->applied);
	while (p->producers > 0)
		drop_oldest_producer(f, p);
	free(p->mark_array);
	free(p->run.piece);
	free(p->skip);
	free(p->gaps);
	free(p->arrivals);
	free(p);
}

void
stream_topic_free(struct fsm *f, struct stream_topic *t)
{
	uint32_t i = stream_topic_search(f, mp_span(t->name, t->len));

	assert(i < f->topics && f->topic[i] == t);
	f->topics--;
	memmove(f->topic + i, f->topic + i + 1,
	    (f->topics - i) * sizeof(*f->topic));
	for (i = 0; i < t->parts; i++) {
		digest_sub(&f->sum, t->part[i]->digest);
		stream_count_bytes(f, t, -stream_bytes(t->part[i]));
		remove_age(f, t->part[i]);
		streamtxn_release_part(f, t->part[i]);
		part_free(f, t->part[i]);
	}
	f->parts -= t->parts;
	free(t->part);
	free(t);
	/* Invalidate f->change, because it may point to the freed topic. */
	f->floor = f->rev;
}

/* ---- changes ----------------------------------------------------------- */

/* Combine a digest with the state of the compaction. */
static struct fsm_digest
cleaning_digest(const struct stream_part *p, struct fsm_digest d)
{
	const struct stream_policy *t = &p->topic->policy;
	uint64_t n[] = {d.hi, d.lo, t->version, t->cleanup, t->lag_ms,
	    t->tombstone_ms, p->clean.pieces, p->clean.end, p->clean.log_bytes,
	    p->clean.tombstones_end, p->clean.tombstones_time, p->run.id,
	    p->run.next, p->run.end, p->run.purge, p->run.sum, p->run.pieces,
	    t->lag_max_ms};

	return digest_of_u64(
	    n, sizeof(n) / sizeof(n[0]) - (t->lag_max_ms == 0));
}

static struct fsm_digest
restore_digest(const struct stream_topic *t, struct fsm_digest d)
{
	uint64_t n[] = {d.hi, d.lo, t->restore, t->is_hidden};

	return digest_of_u64(n, sizeof(n) / sizeof(n[0]));
}

static struct fsm_digest
gap_digest(struct offset_gap gap, struct fsm_digest d)
{
	uint64_t n[] = {d.hi, d.lo, gap.start, gap.end};

	return digest_of_u64(n, sizeof(n) / sizeof(n[0]));
}

static struct fsm_digest
part_digest(const struct stream_part *p)
{
	struct fsm_digest name = digest_of(p->topic->name, p->topic->len);
	uint64_t n[] = {name.hi, name.lo, p->number, p->born, p->start, p->end,
	    p->sum, p->chain, p->marks, p->marks > 0 ? p->mark[0].index : 0,
	    p->skips, p->producers, p->topic->retention.bytes,
	    p->topic->retention.ms + p->topic->retention.has_ms};

	return digest_of_u64(n, sizeof(n) / sizeof(n[0]));
}

void
stream_update_digest(struct fsm *f, struct stream_part *p)
{
	assert(p->chunk == NULL); /* packed before the change */
	digest_sub(&f->sum, p->digest);
	p->digest = part_digest(p);
	if (stream_has_policy(p->topic) || stream_has_runs(p))
		p->digest = cleaning_digest(p, p->digest);
	if (p->topic->restore != 0)
		p->digest = restore_digest(p->topic, p->digest);
	for (uint32_t i = 0; p->gaps != NULL && i < p->gaps->count; i++)
		p->digest = gap_digest(p->gaps->gap[i], p->digest);
	if (p->topic->is_adopted)
		p->digest =
		    digest_of_u64((uint64_t[]){p->digest.hi, p->digest.lo}, 2);
	digest_add(&f->sum, p->digest);
}

void
stream_changed(struct fsm *f, struct stream_part *p)
{
	stream_update_digest(f, p);
	f->change[f->rev % CHANGES] = p;
	f->rev++;
	if (f->rev - f->floor > CHANGES)
		f->floor = f->rev - CHANGES;
}

/* ---- segments ---------------------------------------------------------- */

static int
begin_segment(struct fsm *f, struct stream_part *p)
{
	streammerge_closed(f, p);
	if (p->gone + p->marks == p->marks_cap) {
		if (p->gone > p->marks) {
			memmove(p->mark_array, p->mark,
			    p->marks * sizeof(*p->mark));
			p->gone = 0;
		} else if (stream_reserve(&p->mark_array, p->marks_cap,
			       &p->marks_cap, sizeof(*p->mark_array)) < 0) {
			return -ENOMEM;
		}
		p->mark = p->mark_array + p->gone;
	}
	p->mark[p->marks++] = (struct stream_mark){
	    .offset = p->end, .index = f->applied, .sum = p->sum};
	p->opened = f->log_bytes;
	p->since = f->time;
	return 0;
}

static bool
is_segment_full(
    const struct fsm *f, const struct stream_part *p, uint64_t bytes)
{
	uint64_t ms = stream_keep_ms(f, p);
	const uint64_t lag_ms = stream_lag_max_ms(p->topic);

	return p->marks == p->clean.pieces ||
	       stream_is_sealed(f, &p->mark[p->marks - 1]) ||
	       (!f->old.large_batches_join && bytes > SEGMENT_BATCH_MAX) ||
	       (p->run.id != 0 && p->end == p->run.end) ||
	       p->sum - p->mark[p->marks - 1].sum >= SEGMENT_BYTES ||
	       f->log_bytes - p->opened >= SEGMENT_LOG ||
	       (lag_ms != 0 &&
		   f->time - p->since > lag_ms / SEGMENTS_PER_AGE) ||
	       (ms != 0 && f->time - p->since > ms / SEGMENTS_PER_AGE);
}

uint64_t
stream_gap(const struct fsm *f, const struct stream_part *p)
{
	/* A partition that was created after the recovery has a gap, too,
	 * because the lost entries may have created the same partition. */
	bool has_new_records = p->opened >= f->recovery.log_bytes;

	if (has_new_records || f->recovery.offsets >= FSM_NUMBER_MAX - p->end)
		return 0;
	return f->recovery.offsets;
}

void
stream_recover(struct fsm *f, uint64_t start_ms)
{
	uint64_t skipped = fsm_issued_max(f->time, start_ms);

	/* Add the new gap to the gap of the previous recovery, because a
	 * partition without an append since then must skip both gaps. */
	f->recovery.offsets += skipped;
	f->recovery.log_bytes = f->log_bytes;
	/* Producer numbers have only 32 bits, so skip only a part of the
	 * remaining numbers. */
	if (f->producers < UINT32_MAX)
		f->producers += (UINT32_MAX - f->producers) / 256;
	/* The deletion of a topic may be lost, so its ID is valid again. */
	streamids_reset(f);
	f->rev += skipped;
	f->floor = f->rev;
}

static int
add_after_gap(struct fsm *f, struct stream_part *p, uint64_t gap,
    uint64_t count, uint64_t bytes, uint64_t time, uint64_t *offset)
{
	uint64_t n[] = {0, f->applied, count, bytes, time}, ms;
	struct stream_mark *m;

	streamimage_pack(p->chunk);
	if (streamgaps_add(f, p, p->end, p->end + gap) < 0)
		return -ENOMEM;
	p->end += gap;
	if ((gap != 0 || is_segment_full(f, p, bytes)) &&
	    begin_segment(f, p) < 0)
		return -ENOMEM;
	m = &p->mark[p->marks - 1];
	streamlag_note_arrival(f, p);
	*offset = p->end;
	p->end += count;
	p->last_count = count;
	p->sum += bytes;
	stream_count_bytes(f, p->topic, bytes);
	n[0] = p->chain; /* includes a merge in begin_segment() */
	p->chain = digest_of_u64(n, sizeof(n) / sizeof(n[0])).lo;
	if (time > m->time)
		m->time = time;
	m->stamp = f->time;
	m->last = f->applied;
	stream_add_age(f, p);
	ms = stream_keep_ms(f, p);
	if (ms != 0 && p->mark[0].stamp + ms < f->due)
		f->due = p->mark[0].stamp + ms;
	if (p->topic->policy.cleanup != STREAM_CLEANUP_DELETE)
		streamclean_set_due(f, p);
	return 0;
}

int
stream_add_records(struct fsm *f, struct stream_part *p, uint64_t count,
    uint64_t bytes, uint64_t time, uint64_t *offset)
{
	return add_after_gap(
	    f, p, stream_gap(f, p), count, bytes, time, offset);
}

int
stream_add_gap(struct fsm *f, struct stream_part *p, uint64_t gap,
    uint64_t bytes, uint64_t time, uint64_t *offset)
{
	const int error = add_after_gap(
	    f, p, stream_gap(f, p) + gap - 1, 1, bytes, time, offset);

	return error < 0 ? error : streamgaps_add(f, p, *offset, p->end);
}

int
stream_skip_entry(struct stream_part *p, uint64_t index)
{
	streamimage_pack(p->chunk);
	/* Without a dirty segment, no scan will reach this entry. */
	if (p->marks == p->clean.pieces)
		return 0;
	if (stream_reserve(
		&p->skip, p->skips, &p->skips_cap, sizeof(*p->skip)) < 0)
		return -ENOMEM;
	p->skip[p->skips++] = index;
	return 0;
}

bool
stream_is_skipped(const struct stream_part *p, uint64_t index)
{
	uint32_t low = 0, high = p->skips;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (p->skip[mid] < index)
			low = mid + 1;
		else
			high = mid;
	}
	return low < p->skips && p->skip[low] == index;
}

const struct stream_mark *
stream_mark(const struct stream_part *p, uint64_t offset)
{
	uint32_t low = 0, high = p->marks;

	while (high - low > 1) {
		uint32_t mid = low + (high - low) / 2;

		if (p->mark[mid].offset <= offset)
			low = mid;
		else
			high = mid;
	}
	return p->marks > 0 && p->mark[0].offset <= offset ? &p->mark[low]
							   : NULL;
}

const struct stream_mark *
stream_mark_at(const struct stream_part *p, uint64_t index)
{
	uint32_t low = p->clean.pieces, high = p->marks;

	while (high - low > 1) {
		uint32_t mid = low + (high - low) / 2;

		if (p->mark[mid].index <= index)
			low = mid;
		else
			high = mid;
	}
	return &p->mark[low];
}

/* ---- retention --------------------------------------------------------- */

static uint64_t
first_segment_bytes(const struct stream_part *p)
{
	return (p->marks > 1 ? p->mark[1].sum : p->sum) - p->mark[0].sum;
}

/* Forget the skipped and aborted entries before the first dirty segment. */
static void
drop_unused_skips(struct fsm *f, struct stream_part *p)
{
	uint32_t skips = 0, dirty = p->clean.pieces;

	streamtxn_drop_aborted(
	    f, p, p->marks > dirty ? p->mark[dirty].offset : p->end);
	while (skips < p->skips &&
	       (p->marks == dirty || p->skip[skips] < p->mark[dirty].index))
		skips++;
	if (skips > 0) {
		stream_note_deleted(f, p->skip[skips - 1]);
		p->skips -= skips;
		memmove(p->skip, p->skip + skips, p->skips * sizeof(*p->skip));
	}
}

/* Remove the first segment of a partition. */
static void
drop_first_segment(struct fsm *f, struct stream_part *p)
{
	uint64_t start;

	streamimage_pack(p->chunk);
	stream_note_deleted(
	    f, p->mark->copy != 0 ? p->mark->copy : p->mark->last);
	stream_count_bytes(f, p->topic, -first_segment_bytes(p));
	p->gone++;
	p->mark++;
	p->marks--;
	start = p->marks > 0 ? p->mark[0].offset : p->end;
	if (start > p->start)
		p->start = start;
	if (p->clean.pieces > 0 && --p->clean.pieces == 0)
		stream_reset_age(f, p);
	drop_unused_skips(f, p);
}

/*
 * Remove the segments of a partition that are too old.  If the next segment of
 * the partition expires before f->due, set f->due to that time.
 */
static void
drop_old_segments(struct fsm *f, struct stream_part *p)
{
	uint64_t ms = stream_keep_ms(f, p);
	uint32_t before = p->marks;

	if (ms == 0)
		return;
	while (p->marks > 0 && p->mark[0].stamp + ms <= f->time)
		drop_first_segment(f, p);
	if (p->marks > 0 && p->mark[0].stamp + ms < f->due)
		f->due = p->mark[0].stamp + ms;
	if (p->marks != before)
		stream_changed(f, p);
}

static void
drop_all_old_segments(struct fsm *f)
{
	f->due = UINT64_MAX;
	streamtxn_set_due(f);
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++) {
			drop_old_segments(f, f->topic[i]->part[k]);
			if (f->topic[i]->policy.cleanup !=
			    STREAM_CLEANUP_DELETE)
				streamclean_set_due(f, f->topic[i]->part[k]);
		}
}

void
stream_retain(struct fsm *f, struct stream_part *p)
{
	uint64_t bytes_max;

	if (f->time >= f->due)
		drop_all_old_segments(f);
	bytes_max = p != NULL ? p->topic->retention.bytes : 0;
	if (bytes_max != 0 && p->marks > 0 &&
	    stream_bytes(p) - first_segment_bytes(p) >= bytes_max) {
		while (stream_bytes(p) - first_segment_bytes(p) >= bytes_max)
			drop_first_segment(f, p);
		stream_changed(f, p);
	}
	while (f->retention.bytes != 0 &&
	       stream_limited_bytes(f) > f->retention.bytes) {
		p = oldest_part(f);
		if (p == NULL) /* only compacted topics have records */
			return;
		if (stream_limited_bytes(f) - first_segment_bytes(p) <
		    f->retention.bytes)
			return;
		drop_first_segment(f, p);
		stream_changed(f, p);
	}
}

/* Remove the segments that end at or before an offset. */
static void
drop_segments_before(struct fsm *f, struct stream_part *p, uint64_t offset)
{
	while (p->marks > 0 &&
	       (p->marks > 1 ? p->mark[1].offset : p->end) <= offset)
		drop_first_segment(f, p);
}

void
stream_segments_replaced(struct fsm *f, struct stream_part *p)
{
	drop_unused_skips(f, p);
	drop_segments_before(f, p, p->start);
	stream_reset_age(f, p);
	drop_old_segments(f, p);
	streamclean_set_due(f, p);
	stream_changed(f, p);
}

void
stream_trim_to(struct fsm *f, struct stream_part *p, uint64_t offset)
{
	const uint64_t before = p->start;

	if (offset <= before)
		return;
	streamimage_pack(p->chunk);
	p->start = offset;
	drop_segments_before(f, p, offset);
	streamtrim_note(f, p, before);
	stream_changed(f, p);
}

/* Return the size of the correction in element i of fsm.clock, in ms. */
static uint64_t
get_clock_step(const struct fsm *f, uint32_t i)
{
	const uint64_t step = f->clock[i].ahead - f->clock[i - 1].ahead;

	return step <= INT64_MAX ? step : -step;
}

static void
drop_smallest_clock_step(struct fsm *f)
{
	uint32_t least = 1;

	for (uint32_t i = 2; i < f->clocks; i++)
		if (get_clock_step(f, i) < get_clock_step(f, least))
			least = i;
	f->clocks--;
	memmove(f->clock + least, f->clock + least + 1,
	    (f->clocks - least) * sizeof(f->clock[0]));
}

void
stream_add_clock(struct fsm *f, uint64_t index, uint64_t ahead)
{
	if (f->clocks == CLOCKS_MAX)
		drop_smallest_clock_step(f);
	f->clock[f->clocks++] = (struct stream_clock){index, ahead};
}

uint64_t
stream_wall_time(const struct fsm *f, uint64_t index, uint64_t stamp)
{
	uint32_t i = f->clocks;

	while (i > 0 && f->clock[i - 1].index > index)
		i--;
	return i > 0 ? stamp + f->clock[i - 1].ahead : stamp;
}

/* ---- batches of producers ---------------------------------------------- */

#define SEQS ((uint64_t)INT32_MAX + 1)

const char *
stream_check_batch(
    const struct stream_part *p, const struct stream_args *a, uint64_t *offset)
{
	const struct stream_producer *w = find_producer(p, a->producer);
	const struct stream_batch *last;

	if (w == NULL)
		return a->seq == 0 || a->resume != 0 ? NULL : "producer";
	if (a->epoch < w->epoch)
		return "epoch";
	if (a->epoch > w->epoch)
		return a->seq == 0 ? NULL : "sequence";
	for (uint32_t k = 0; k < w->count; k++)
		if (w->batch[k].seq == a->seq &&
		    w->batch[k].count == a->count) {
			*offset = w->batch[k].offset;
			return "";
		}
	last = &w->batch[w->count - 1];
	return (last->seq + last->count) % SEQS == a->seq ? NULL : "sequence";
}

/* Remove the producers that were idle too long.  Return false if none was. */
static bool
drop_idle_producers(struct fsm *f, struct stream_part *p)
{
	const uint32_t before = p->producers;

	while (p->producers > 0 &&
	       oldest_producer(p)->stamp + STREAM_IDLE_MS <= f->time)
		drop_oldest_producer(f, p);
	return p->producers < before;
}

static bool
has_room_for_producer(const struct fsm *f, const struct stream_part *p)
{
	return p->producers < STREAM_PRODUCERS_OWN ||
	       (!f->old.few_producers && p->producers < STREAM_PRODUCERS_MAX &&
		   f->shared_producers < STREAM_PRODUCERS_SHARED);
}

static void
purge_producers(struct fsm *f, struct stream_part *p)
{
	if ((!f->old.idle_producers_stay ||
		p->producers > STREAM_PRODUCERS_OWN) &&
	    drop_idle_producers(f, p)) {
		streamimage_pack(p->chunk);
		stream_update_digest(f, p);
	}
}

void
stream_producers_purge(struct fsm *f)
{
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			purge_producers(f, f->topic[i]->part[k]);
}

int
stream_store_batch(struct fsm *f, struct stream_part *p,
    const struct stream_args *a, uint64_t offset)
{
	struct stream_producer *w = find_producer(p, a->producer);

	if (w == NULL) {
		if (!has_room_for_producer(f, p) && !drop_idle_producers(f, p))
			drop_oldest_producer(f, p);
		w = stream_producer_new(f, p, a->producer, f->time);
		if (w == NULL)
			return -ENOMEM;
	}
	preserve_producer(f, p, w);
	if (w->stamp != f->time) {
		(void)RB_REMOVE(stream_producer_stamps, &p->producer_stamps, w);
		w->stamp = f->time;
		(void)RB_INSERT(stream_producer_stamps, &p->producer_stamps, w);
	}
	if (w->epoch != a->epoch)
		w->count = 0;
	w->epoch = a->epoch;
	if (w->count == STREAM_BATCHES) {
		w->count--;
		memmove(w->batch, w->batch + 1, w->count * sizeof(w->batch[0]));
	}
	w->batch[w->count++] = (struct stream_batch){a->seq, a->count, offset};
	return 0;
}
