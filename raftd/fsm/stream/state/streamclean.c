/*
 * streamclean.c - replace the oldest records of a compacted partition.
 *
 * The server does not parse records, so a client selects the records to keep.
 * This client is the cleaner in raftd-kafka.  It works in a "run":
 *
 *	stream.dirty	finds a partition that is worth cleaning
 *	stream.clean	begins a run, and fixes the range of offsets to replace
 *	stream.rewrite	appends a piece: surviving records with their offsets
 *	stream.replace	replaces the segments of the range with the pieces
 *
 * Readers see no piece before stream.replace, so a cleaner can fail at any
 * point.  A run is identified by the index of its first entry.  A later run
 * cancels it, and so does a change of the settings.  The log keeps the pieces
 * of a run, and they can be copied like any segment (streamcopy.h).
 *
 * A piece without data replaces an aborted record at the end of the range.
 *
 * An erasure urges the leader to compact each partition once.  Such a run
 * "erases": it removes all replaced records, even if a batch then grows.  Only
 * the leader knows about this, so after an election the runs begin again.
 *
 *   stream.dirty [topic, partition]
 *	Return the next "topic" and "partition", if any.  An empty topic starts
 *	the search.
 *   stream.clean [topic, partition]
 *	-> {"run", "start", "end", "dirty", "purge", "erases"}
 *	Records before "dirty" are compacted already, and tombstones before
 *	"purge" have expired.
 *   stream.rewrite [topic, partition, offset, data, {run, count, time}]
 *	The piece covers `count` offsets.  The pieces must be in order, and
 *	include the range's last record.
 *   stream.replace [topic, partition, {run, pieces, tombstones}]
 *	The options count the pieces, and their unexpired tombstones.
 */
#include <errno.h>
#include <stdlib.h>

#include "raftd/fsm/stream/state/streamstate.h"
#include "raftd/fsm/stream/state/streamtrim.h"

/*
 * A partition needs a run when its dirty records are as large as its clean
 * ones.  With fewer than DIRTY_BYTES, the run first waits for a pause in the
 * writes.  Runs never slow producers down, so a burst can outrun them.
 */
#define DIRTY_BYTES (16u * 1024)
#define DIRTY_PAUSE_MS 5000
/* A run adds no segment after this many dirty offsets, to limit its memory. */
#define RUN_OFFSETS (1u << 20)
/* A partition may hold back this much log, plus twice the size of the group. */
#define HELD_LOG (64u << 20)
/* Rate limit for runs that only remove tombstones. */
#define PURGE_BYTES_PER_MS 100

/* ---- when to clean ------------------------------------------------------- */

/* Return the size of the segments before segment i. */
static uint64_t
bytes_before(const struct stream_part *p, uint32_t i)
{
	return i < p->marks ? p->mark[i].sum - p->mark[0].sum : stream_bytes(p);
}

static uint64_t
offset_of(const struct stream_part *p, uint32_t i)
{
	return i < p->marks ? p->mark[i].offset : p->end;
}

/*
 * Return the number of segments that are old enough for a run, and contain no
 * records of open transactions.
 */
static uint32_t
count_old_segments(const struct fsm *f, const struct stream_part *p)
{
	uint32_t low = p->clean.pieces, high = p->marks;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (p->mark[mid].stamp + p->topic->policy.lag_ms <= f->time &&
		    offset_of(p, mid + 1) <= stream_stable(p))
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

/* Return the time from which tombstones are worth a run, or UINT64_MAX. */
static uint64_t
purge_time(const struct stream_part *p)
{
	uint64_t ms = p->topic->policy.tombstone_ms;
	uint64_t pause = bytes_before(p, p->clean.pieces) / PURGE_BYTES_PER_MS;

	if (p->clean.tombstones_end == 0)
		return UINT64_MAX;
	return p->clean.tombstones_time + (ms > pause ? ms : pause);
}

/*
 * Return the time at which the oldest dirty record needs a run because of
 * lag_max_ms, or UINT64_MAX.  A stamp is the time of the last record of its
 * segment.  The first record can be older by two of the SEGMENTS_PER_AGE
 * periods, if segments have merged.
 */
static uint64_t
overdue_time(const struct stream_part *p)
{
	const uint64_t ms = stream_lag_max_ms(p->topic);

	if (ms == 0 || p->marks == p->clean.pieces)
		return UINT64_MAX;
	return p->mark[p->clean.pieces].stamp + ms -
	       2 * (ms / SEGMENTS_PER_AGE + 1);
}

static bool
is_urged(const struct stream_part *p)
{
	return p->topic->policy.cleanup != STREAM_CLEANUP_DELETE &&
	       p->urged_end > p->erased_end && p->urged_end > p->start;
}

/* Return true if a run can take an urged partition further. */
static bool
can_erase(const struct fsm *f, const struct stream_part *p)
{
	const uint32_t old = count_old_segments(f, p);

	return is_urged(p) && f->time < f->urged_until && old > 0 &&
	       offset_of(p, old) > p->erased_end;
}

static bool
is_worth_cleaning(const struct fsm *f, const struct stream_part *p)
{
	uint32_t old = count_old_segments(f, p);
	uint64_t clean = bytes_before(p, p->clean.pieces);
	uint64_t dirty = bytes_before(p, old) - clean;

	if (old == 0)
		return false;
	if (can_erase(f, p))
		return true;
	/* The limit depends on the whole group.  Otherwise the runs of many
	 * partitions could trigger each other endlessly. */
	if (f->log_bytes - p->clean.log_bytes > HELD_LOG + 2 * f->bytes ||
	    purge_time(p) <= f->time ||
	    (old > p->clean.pieces && overdue_time(p) <= f->time))
		return true;
	return dirty >= clean &&
	       (dirty >= DIRTY_BYTES ||
		   p->mark[old - 1].stamp + DIRTY_PAUSE_MS <= f->time);
}

static void
wake_at(struct fsm *f, uint64_t time)
{
	if (time > f->time && time < f->due)
		f->due = time;
}

void
streamclean_set_due(struct fsm *f, const struct stream_part *p)
{
	uint32_t old = count_old_segments(f, p);

	wake_at(f, purge_time(p));
	wake_at(f, overdue_time(p));
	if (old > p->clean.pieces)
		wake_at(f, p->mark[old - 1].stamp + DIRTY_PAUSE_MS);
	if (old < p->marks)
		wake_at(f, p->mark[old].stamp + p->topic->policy.lag_ms);
}

static const struct stream_part *
find_dirty(const struct fsm *f, const struct stream_args *a)
{
	const struct stream_topic *named = stream_topic(f, a->topic), *t;

	for (uint32_t i = stream_topic_search(f, a->topic); i < f->topics;
	     i++) {
		t = f->topic[i];
		if (t->policy.cleanup == STREAM_CLEANUP_DELETE)
			continue;
		for (uint32_t k = 0; k < t->parts; k++)
			if ((t != named || t->part[k]->number > a->partition) &&
			    is_worth_cleaning(f, t->part[k]))
				return t->part[k];
	}
	return NULL;
}

void
streamclean_query(
    const struct fsm *f, const struct stream_args *a, struct mp_buf *b)
{
	const struct stream_part *p = find_dirty(f, a);

	mp_put_map(b, p != NULL ? 3 : 1);
	mp_put_kv_u64(b, "group", f->group);
	if (p == NULL)
		return;
	mp_put_kv_bin(b, "topic", p->topic->name, p->topic->len);
	mp_put_kv_u64(b, "partition", p->number);
}

/* Name an urged partition.  One that can have a run comes first. */
static void
describe_wait(
    const struct fsm *f, const struct stream_part *p, struct fsm_compaction *c)
{
	const uint32_t old = count_old_segments(f, p);
	const uint64_t lag_ms = p->topic->policy.lag_ms;

	if (can_erase(f, p))
		c->waits = "cleaner";
	else if (c->waits != NULL)
		return;
	else if (old < p->marks && p->mark[old].stamp + lag_ms > f->time)
		c->waits = "lag";
	else
		c->waits = "transaction";
	c->topic = mp_span(p->topic->name, p->topic->len);
	c->partition = p->number;
	c->lag_ms = lag_ms;
}

struct fsm_compaction
streamclean_urge(struct fsm *f, uint64_t index, uint64_t until_ms)
{
	const bool is_new = index > f->urged_index;
	struct fsm_compaction c = {.waits = NULL};

	if (is_new)
		f->urged_index = index;
	if (index != 0)
		f->urged_until = until_ms;
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++) {
			struct stream_part *p = f->topic[i]->part[k];

			if (is_new)
				p->urged_end = p->end;
			c.has_aborted |= p->txns.aborts > 0;
			c.has_compacted |=
			    p->marks > 0 &&
			    p->topic->policy.cleanup != STREAM_CLEANUP_DELETE;
			c.progress += p->erased_end;
			if (!is_urged(p))
				continue;
			c.progress += p->run.pieces;
			describe_wait(f, p, &c);
		}
	return c;
}

/* ---- runs ---------------------------------------------------------------- */

static void
cancel_run(struct fsm *f, struct stream_part *p)
{
	/* Either the pieces or the segments that they replace are dead. */
	if (p->run.pieces > 0)
		stream_note_deleted(f, f->applied);
	streamimage_pack(p->chunk);
	free(p->run.piece);
	p->run = (struct stream_run){.id = 0};
}

static void
put_done(const struct fsm *f, struct mp_buf *b, uint32_t more)
{
	if (b == NULL)
		return;
	mp_put_map(b, 3 + more);
	mp_put_kv_u64(b, "rev", f->rev);
	mp_put_kv_u64(b, "group", f->group);
	mp_put_kv_bool(b, "succeeded", true);
}

static enum wire_status
begin_run(struct fsm *f, struct stream_part *p, struct mp_buf *reply,
    struct wire_error *err)
{
	uint32_t old = count_old_segments(f, p), n = p->clean.pieces;
	uint64_t dirty = offset_of(p, n);

	if (p->topic->policy.cleanup == STREAM_CLEANUP_DELETE || old == 0)
		return kvargs_fail(err, WIRE_CONDITION,
		    "the partition has no records to compact");
	while (n < old && offset_of(p, n) - dirty < RUN_OFFSETS)
		n++;
	cancel_run(f, p);
	p->run = (struct stream_run){.id = f->applied,
	    .next = p->start,
	    .end = offset_of(p, n),
	    .log_bytes = f->log_bytes,
	    .erases = reply != NULL && can_erase(f, p)};
	if (p->clean.tombstones_time + p->topic->policy.tombstone_ms <= f->time)
		p->run.purge = p->clean.tombstones_end;
	stream_update_digest(f, p);
	put_done(f, reply, 6 + p->run.erases);
	if (reply == NULL)
		return WIRE_OK;
	mp_put_kv_u64(reply, "run", p->run.id);
	mp_put_kv_u64(reply, "start", p->start);
	mp_put_kv_u64(reply, "dirty",
	    p->clean.pieces > 0 && p->clean.end > p->start ? p->clean.end
							   : p->start);
	mp_put_kv_u64(reply, "end", p->run.end);
	mp_put_kv_u64(reply, "purge", p->run.purge);
	mp_put_kv_u64(reply, "retention_ms", p->topic->retention.ms);
	if (p->run.erases)
		mp_put_kv_bool(reply, "erases", true);
	return WIRE_OK;
}

static enum wire_status
add_piece(const struct fsm *f, struct stream_part *p,
    const struct fsm_command *c, const struct stream_args *a,
    struct wire_error *err)
{
	struct stream_run *r = &p->run;
	uint64_t end = a->offset + a->count;
	const struct stream_mark *source;

	/* Only the first piece may begin with records that were trimmed. */
	if (a->offset >= r->end || end > r->end || end <= r->next ||
	    (a->offset < r->next && r->pieces > 0))
		return kvargs_fail(err, WIRE_CONDITION,
		    "the piece is not between the offsets %llu and %llu",
		    (unsigned long long)r->next, (unsigned long long)r->end);
	if (stream_reserve(
		&r->piece, r->pieces, &r->pieces_cap, sizeof(*r->piece)) < 0)
		return kvargs_no_memory(err);
	streamtrim_note_piece(p, c->index, a->offset >= r->next);
	/* The piece expires together with its newest original record. */
	source = stream_mark(p, end - 1);
	r->piece[r->pieces++] = (struct stream_mark){.offset = r->next,
	    .index = c->index,
	    .sum = r->sum,
	    .time = a->time,
	    .stamp = source != NULL ? source->stamp : 0,
	    .last = c->index};
	r->next = end;
	/* Count only the data, because the other parameters are longer than
	 * those of an append.  An unchanged batch must not grow. */
	r->sum += ENTRY_EXTRA +
		  (f->old.pieces_count_params ? c->params.len : a->data.len);
	return WIRE_OK;
}

/* Replace the first `old` segments with the pieces.  Return 0 or -ENOMEM. */
static int
install_pieces(struct fsm *f, struct stream_part *p, uint32_t old)
{
	const struct stream_run *r = &p->run;
	uint32_t marks = r->pieces + p->marks - old;
	uint64_t from = old < p->marks ? p->mark[old].sum : p->sum;
	struct stream_mark *m = calloc(marks, sizeof(*m));

	if (m == NULL)
		return -ENOMEM;
	for (uint32_t i = 0; i < r->pieces; i++)
		m[i] = r->piece[i];
	for (uint32_t i = r->pieces; i < marks; i++) {
		m[i] = p->mark[old + i - r->pieces];
		m[i].sum = m[i].sum - from + r->sum;
	}
	stream_count_bytes(f, p->topic, -stream_bytes(p));
	free(p->mark_array);
	p->mark = p->mark_array = m;
	p->marks = p->marks_cap = marks;
	p->gone = 0;
	p->sum = p->sum - from + r->sum;
	stream_count_bytes(f, p->topic, stream_bytes(p));
	p->clean.pieces = r->pieces;
	p->clean.end = r->next;
	p->clean.log_bytes = r->log_bytes;
	return 0;
}

/*
 * Return true if the run has all its pieces.  The last piece must end with the
 * last record of the range, so that a reader always reaches the end.  Only a
 * recovery or a load can leave a gap after that record.
 */
static bool
is_complete(const struct fsm *f, const struct stream_part *p, uint64_t pieces)
{
	return pieces == p->run.pieces &&
	       (p->run.next == p->run.end ||
		   (stream_may_have_gaps(f, p) && p->run.end < p->end));
}

static enum wire_status
end_run(struct fsm *f, struct stream_part *p, const struct stream_args *a,
    struct wire_error *err)
{
	uint32_t old = 0;

	if (!is_complete(f, p, a->pieces))
		return kvargs_fail(
		    err, WIRE_CONDITION, "the run lacks some of its pieces");
	while (old < p->marks && p->mark[old].offset < p->run.end)
		old++;
	/* Retention or stream.trim may have removed the whole range. */
	if (old > 0 && install_pieces(f, p, old) < 0)
		return kvargs_no_memory(err);
	if (p->clean.tombstones_end == p->run.purge) {
		p->clean.tombstones_end = a->tombstones != 0 ? p->run.end : 0;
		p->clean.tombstones_time = f->time;
	}
	if (p->run.erases)
		p->erased_end = p->run.end;
	cancel_run(f, p);
	stream_segments_replaced(f, p);
	return WIRE_OK;
}

/* ---- settings ------------------------------------------------------------ */

void
stream_set_settings(struct stream_topic *t, const struct stream_args *a)
{
	t->retention = stream_retention_of(a);
	t->policy = (struct stream_policy){.version = a->version,
	    .cleanup = a->cleanup,
	    .lag_ms = a->lag_ms,
	    .lag_max_ms = a->lag_max_ms,
	    .tombstone_ms = a->tombstone_ms};
}

static enum wire_status
configure(struct fsm *f, const struct stream_args *a, struct wire_error *err)
{
	struct stream_topic *t = stream_topic(f, a->topic);
	uint64_t bytes = 0;

	if (t == NULL)
		return stream_no_partition(a->topic, 0, err);
	if (a->version < t->policy.version)
		return kvargs_fail(err, WIRE_CONDITION,
		    "the topic has newer settings: version %llu",
		    (unsigned long long)t->policy.version);
	for (uint32_t i = 0; i < t->parts; i++)
		bytes += stream_bytes(t->part[i]);
	stream_count_bytes(f, t, -bytes);
	t->is_adopted |= f->rules.level >= FSM_LEVEL_EXEMPT && !t->is_hidden &&
			 !t->retention.has_ms;
	stream_set_settings(t, a);
	t->is_hidden = false; /* see streamrestore_check() */
	stream_count_bytes(f, t, bytes);
	/* Update the order by age first, because retention uses it. */
	for (uint32_t i = 0; i < t->parts; i++) {
		cancel_run(f, t->part[i]);
		stream_reset_age(f, t->part[i]);
		stream_changed(f, t->part[i]);
	}
	f->due = 0; /* check all partitions */
	for (uint32_t i = 0; i < t->parts; i++)
		stream_retain(f, t->part[i]);
	return WIRE_OK;
}

enum wire_status
streamclean_apply(struct fsm *f, const struct fsm_command *c,
    const struct stream_args *a, struct mp_buf *reply, struct wire_error *err)
{
	struct stream_part *p =
	    stream_part(stream_topic(f, a->topic), a->partition);
	enum wire_status st;

	if (a->method == STREAM_CONFIGURE) {
		st = configure(f, a, err);
	} else if (p == NULL) {
		return stream_no_partition(a->topic, a->partition, err);
	} else if (a->method == STREAM_CLEAN) {
		return begin_run(f, p, reply, err);
	} else if (p->run.id == 0 || a->run != p->run.id) {
		return kvargs_fail(err, WIRE_CONDITION,
		    "run %llu has ended or was cancelled",
		    (unsigned long long)a->run);
	} else {
		streamimage_pack(p->chunk);
		st = a->method == STREAM_REWRITE ? add_piece(f, p, c, a, err)
						 : end_run(f, p, a, err);
		stream_update_digest(f, p);
	}
	if (st == WIRE_OK)
		put_done(f, reply, 0);
	return st;
}
