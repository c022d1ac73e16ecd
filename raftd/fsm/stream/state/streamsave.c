/*
 * streamsave.c - the saved form of the state of a stream group.
 *
 * The saved form begins with "raftst1\n" and the length of the rest (8 bytes,
 * little-endian).  The rest is MessagePack: numbers, byte strings, and arrays
 * for repeated items.  The items appear in the order in which put_state()
 * writes them.  A server packs them in steps, see streamimage.h.
 *
 * The policy of a topic and the runs of a partition are written only if they
 * exist.  Both begin with a number, at a position where an array would follow.
 * Generations and the indexes of positions are written from level 8 on, the
 * places of copies from level 9 on, the IDs of topics from level 11 on, and the
 * data for merges from level 12 on.  From level 13 on, a position can have an
 * epoch, which precedes its topic.  From level 17 on, a partition has its gaps.
 */
#include <endian.h>
#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/stream/state/streamform.h"
#include "raftd/fsm/stream/state/streamgaps.h"

#define MAGIC "raftst1\n"
#define MAGIC_LEN 8
#define HEAD_LEN (MAGIC_LEN + 8)
#define LEN_MAX (UINT64_C(4) << 30)

/* ---- save -------------------------------------------------------------- */

static void
put_marks(struct mp_buf *b, const struct fsm *f, const struct stream_mark *m,
    uint32_t count)
{
	mp_put_array(b, count);
	for (; count > 0; count--, m++) {
		PUT(b, m->offset, m->index, m->sum, m->time, m->stamp, m->last);
		if (f->rules.level >= FSM_LEVEL_COPIES)
			PUT(b, m->copy, m->records);
		if (f->rules.level >= FSM_LEVEL_MARKS)
			mp_put_u64(b, m->is_wide);
	}
}

static void
put_runs(struct mp_buf *b, const struct fsm *f, const struct stream_part *p)
{
	PUT(b, p->clean.pieces, p->clean.end, p->clean.log_bytes,
	    p->clean.tombstones_end, p->clean.tombstones_time, p->run.id,
	    p->run.next, p->run.end, p->run.purge, p->run.sum,
	    p->run.log_bytes);
	put_marks(b, f, p->run.piece, p->run.pieces);
}

static void
put_segments(struct mp_buf *b, const struct fsm *f, const struct stream_part *p)
{
	PUT(b, p->number, p->born, p->start, p->end, p->sum, p->opened,
	    p->since, p->chain);
	if (stream_has_runs(p))
		put_runs(b, f, p);
	put_marks(b, f, p->mark, p->marks);
	mp_put_array(b, p->skips);
	put_numbers(b, p->skip, p->skips);
	if (f->rules.level >= FSM_LEVEL_GAPS)
		offset_gaps_put(
		    b, p->gaps != NULL ? p->gaps : &(struct offset_gaps){});
}

static void
put_segment_chunk(struct mp_buf *b, struct stream_chunk *c)
{
	put_segments(b, c->image->fsm, c->object);
}

static void
put_saved_producer(struct mp_buf *b, const struct stream_producer *w)
{
	PUT(b, w->id, w->epoch, w->stamp, w->count);
	for (uint32_t k = 0; k < w->count; k++)
		PUT(b, w->batch[k].seq, w->batch[k].count, w->batch[k].offset);
}

static int
compare_former(const void *a, const void *b)
{
	const struct stream_producer *v = a, *w = b;

	return (v->id > w->id) - (v->id < w->id);
}

/* Merge the unchanged producers with the copies from preserve_producer(). */
static void
put_producer_chunk(struct mp_buf *b, struct stream_chunk *c)
{
	struct stream_producer *former = (void *)c->former.data, *w = NULL;
	const size_t count = c->former.len / sizeof(*former);
	size_t i = 0;

	if (count > 0)
		qsort(former, count, sizeof(*former), compare_former);
	while ((w = stream_producer_next(c->object, w)) != NULL) {
		while (i < count && former[i].id < w->id)
			put_saved_producer(b, &former[i++]);
		if (w->changed != c->image->fsm->images)
			put_saved_producer(b, w);
	}
	while (i < count)
		put_saved_producer(b, &former[i++]);
}

static void
put_part(struct mp_buf *b, const struct fsm *f, struct stream_part *p,
    struct stream_image *im)
{
	struct stream_producer *w = NULL;

	if (im != NULL)
		streamimage_defer(im, put_segment_chunk, p, &p->chunk);
	else
		put_segments(b, f, p);
	mp_put_array(b, p->producers);
	if (im != NULL)
		streamimage_defer(
		    im, put_producer_chunk, p, &p->producer_chunk);
	else
		while ((w = stream_producer_next(p, w)) != NULL)
			put_saved_producer(b, w);
}

void
streamsave_put_reader(
    struct mp_buf *b, const struct fsm *f, const struct stream_reader *r)
{
	const bool has_fences = f->rules.level >= FSM_LEVEL_FENCES;

	mp_put_bin(b, r->name, r->len);
	mp_put_u64(b, r->stamp);
	if (has_fences)
		mp_put_u64(b, r->generation);
	if (r->keep_ms != 0)
		mp_put_u64(b, r->keep_ms);
	if (r->members != NULL)
		mp_put_bin(b, r->members, r->members_len);
	else if (r->is_standalone)
		mp_put_bin(b, "", 0);
	mp_put_array(b, r->positions);
	for (uint32_t i = 0; i < r->positions; i++) {
		const struct stream_position *p = r->position[i];

		if (p->epoch != STREAM_NO_EPOCH)
			mp_put_u64(b, (uint64_t)p->epoch);
		mp_put_bin(b, p->data, p->topic_len);
		PUT(b, p->partition, p->offset);
		mp_put_bin(b, p->data + p->topic_len, p->metadata_len);
		if (has_fences)
			mp_put_u64(b, p->index);
	}
}

static void
put_reader_chunk(struct mp_buf *b, struct stream_chunk *c)
{
	streamsave_put_reader(b, c->image->fsm, c->object);
}

/*
 * Write the state, but leave its length open.  Unless `im` is NULL, `b` is the
 * data of this image, and the large objects are deferred.
 */
static void
put_state(struct mp_buf *b, const struct fsm *f, struct stream_image *im)
{
	const uint8_t head[HEAD_LEN] = MAGIC;

	mp_put_raw(b, head, sizeof(head));
	PUT(b, f->group, f->rules.level, f->rules.value_max, f->applied,
	    f->time, f->rev, f->log_bytes, f->retention.ms, f->retention.has_ms,
	    f->retention.bytes, f->due, f->producers, f->purged);
	mp_put_array(b, f->terms);
	for (uint32_t i = 0; i < f->terms; i++)
		PUT(b, f->term[i].first, f->term[i].term);
	if (f->rules.level >= FSM_LEVEL_CLOCK) {
		mp_put_array(b, f->clocks);
		for (uint32_t i = 0; i < f->clocks; i++)
			PUT(b, f->clock[i].index, f->clock[i].ahead);
	}
	mp_put_array(b, f->topics);
	for (uint32_t i = 0; i < f->topics; i++) {
		const struct stream_topic *t = f->topic[i];

		mp_put_bin(b, t->name, t->len);
		PUT(b, t->retention.ms, t->retention.has_ms,
		    t->retention.bytes);
		if (stream_has_policy(t))
			PUT(b, t->policy.version, t->policy.cleanup,
			    t->policy.lag_ms, t->policy.tombstone_ms);
		if (stream_has_policy(t) && f->rules.level >= FSM_LEVEL_TIMERS)
			mp_put_u64(b, t->policy.lag_max_ms);
		if (stream_has_policy(t) && f->rules.level >= FSM_LEVEL_EXEMPT)
			mp_put_u64(b, t->is_adopted);
		if (t->restore != 0)
			PUT(b, t->restore, t->is_hidden);
		mp_put_array(b, t->parts);
		for (uint32_t k = 0; k < t->parts; k++)
			put_part(b, f, t->part[k], im);
	}
	if (f->rules.level >= FSM_LEVEL_FENCES)
		PUT(b, f->generation, f->claim);
	if (f->rules.level >= FSM_LEVEL_COPIES)
		mp_put_u64(b, f->sealed);
	if (f->rules.level >= FSM_LEVEL_IDENTITY)
		streamids_save(b, f);
	if (f->rules.level >= FSM_LEVEL_MARKS)
		PUT(b, f->span.first, f->span.middle, f->span.log_bytes);
	mp_put_array(b, f->readers);
	for (uint32_t i = 0; i < f->readers; i++)
		if (im != NULL)
			streamimage_defer(im, put_reader_chunk, f->reader[i],
			    &f->reader[i]->chunk);
		else
			streamsave_put_reader(b, f, f->reader[i]);
	/* NOTE: the sessions, the transactions and the topic IDs above are not
	 * deferred, so many of them delay other requests. */
	sessions_pack(&f->sessions, b);
	if (f->recovery.offsets != 0)
		PUT(b, f->recovery.offsets, f->recovery.log_bytes);
	streamtxn_save(b, f);
}

static int
set_saved_len(struct mp_buf *b)
{
	uint64_t len;

	if (b->failed)
		return -ENOMEM;
	len = htole64(b->len - HEAD_LEN);
	memcpy(b->data + MAGIC_LEN, &len, sizeof(len));
	return 0;
}

int
streamsave_begin(struct fsm *f)
{
	if (f->image != NULL)
		return -EBUSY;
	f->image = streamimage_new(f, 2 * (size_t)f->parts + f->readers);
	if (f->image == NULL)
		return -ENOMEM;
	f->images++;
	put_state(&f->image->data, f, f->image);
	streamimage_end_items(f->image);
	return 0;
}

int
streamsave_read(struct fsm *f, struct mp_buf *b, size_t want)
{
	bool has_more;

	if (!streamimage_pack_next(f->image, want))
		return 1;
	if (set_saved_len(&f->image->data) < 0)
		return -ENOMEM;
	has_more = streamimage_read(f->image, b, want);
	return b->failed ? -ENOMEM : has_more;
}

void
streamsave_end(struct fsm *f)
{
	streamimage_free(f->image);
	f->image = NULL;
}

int
streamsave_all(
    struct fsm *f, int (*write)(void *, const void *, size_t), void *ctx)
{
	struct mp_buf b;
	int error;

	mp_buf_init(&b);
	put_state(&b, f, NULL);
	error = set_saved_len(&b);
	if (error == 0)
		error = write(ctx, b.data, b.len);
	mp_buf_release(&b);
	return error;
}

/* ---- load -------------------------------------------------------------- */

static void *
new_array(struct stream_input *input, uint32_t n, size_t size)
{
	void *p = n == 0 ? NULL : calloc(n, size);

	if (n > 0 && p == NULL)
		(void)set_input_error(input, -ENOMEM);
	return p;
}

/* Read a number that the saved form has only from level 9 on. */
static uint64_t
get_copy_number(struct stream_input *input, const struct fsm *f)
{
	return f->rules.level >= FSM_LEVEL_COPIES ? get_number(input) : 0;
}

/* `before` is the previous mark of the same list, or NULL. */
static void
get_copy(struct stream_input *input, const struct fsm *f, struct stream_mark *m,
    const struct stream_mark *before)
{
	uint64_t records, wide = 0;

	m->copy = get_copy_number(input, f);
	m->records = records = get_copy_number(input, f);
	if (f->rules.level >= FSM_LEVEL_MARKS)
		wide = get_number(input);
	m->is_wide = wide != 0;
	if (m->records != records || wide > 1 ||
	    (m->is_wide && (m->copy != 0 || m->last == m->index)))
		(void)set_input_error(input, -EBADMSG);
	if (m->copy != 0 && (m->copy <= m->last || m->records == 0 ||
				(before != NULL && before->copy == 0)))
		(void)set_input_error(input, -EBADMSG);
}

/*
 * Read marks whose offsets and sums are less than `end` and `sum`.  The order
 * by index begins again after the first `pieces` marks.
 */
static struct stream_mark *
get_marks(struct stream_input *input, const struct fsm *f, uint32_t *count,
    uint64_t end, uint64_t sum, uint32_t pieces)
{
	uint32_t n = get_count(input, UINT32_MAX / 2);
	struct stream_mark *mark = new_array(input, n, sizeof(*mark));
	const struct stream_mark *before = NULL;

	for (*count = 0; input->error == 0 && *count < n; ++*count) {
		struct stream_mark *m = &mark[*count];

		m->offset = get_number(input);
		m->index = get_number(input);
		m->sum = get_number(input);
		m->time = get_number(input);
		m->stamp = get_number(input);
		m->last = get_number(input);
		get_copy(input, f, m, *count != pieces ? before : NULL);
		if (m->offset >= end || m->sum >= sum || m->last < m->index ||
		    (before != NULL &&
			(m->offset <= before->offset || m->sum <= before->sum ||
			    (m->index <= before->last && *count != pieces))))
			(void)set_input_error(input, -EBADMSG);
		before = m;
	}
	return mark;
}

static void
get_runs(struct stream_input *input, const struct fsm *f, struct stream_part *p)
{
	struct stream_run *r = &p->run;
	uint64_t pieces = get_number(input);

	p->clean.pieces = (uint32_t)pieces;
	p->clean.end = get_number(input);
	p->clean.log_bytes = get_number(input);
	p->clean.tombstones_end = get_number(input);
	p->clean.tombstones_time = get_number(input);
	r->id = get_number(input);
	r->next = get_number(input);
	r->end = get_number(input);
	r->purge = get_number(input);
	r->sum = get_number(input);
	r->log_bytes = get_number(input);
	r->piece = get_marks(input, f, &r->pieces, r->next, r->sum, 0);
	r->pieces_cap = r->pieces;
	if (pieces > UINT32_MAX || p->clean.end > p->end || r->next > r->end ||
	    r->end > p->end)
		(void)set_input_error(input, -EBADMSG);
}

static void
get_producers(struct stream_input *input, struct fsm *f, struct stream_part *p)
{
	const uint32_t n = get_count(input, STREAM_PRODUCERS_MAX);
	struct stream_producer *w = NULL;

	while (input->error == 0 && p->producers < n) {
		const uint64_t id = get_number(input);
		const uint64_t epoch = get_number(input);
		const uint64_t stamp = get_number(input);
		const uint64_t batches = get_number(input);

		if (batches == 0 || batches > STREAM_BATCHES ||
		    (w != NULL && id <= w->id)) {
			(void)set_input_error(input, -EBADMSG);
			return;
		}
		w = stream_producer_new(f, p, id, stamp);
		if (w == NULL) {
			(void)set_input_error(input, -ENOMEM);
			return;
		}
		w->epoch = epoch;
		for (; input->error == 0 && w->count < batches; w->count++) {
			w->batch[w->count].seq = get_number(input);
			w->batch[w->count].count = get_number(input);
			w->batch[w->count].offset = get_number(input);
		}
	}
}

static void
get_gaps(struct stream_input *input, const struct fsm *f, struct stream_part *p)
{
	struct offset_gaps g = {};

	if (offset_gaps_read(&input->c, &g) < 0 ||
	    (g.count > 0 && g.gap[g.count - 1].end > p->end))
		(void)set_input_error(input, -EBADMSG);
	for (uint32_t i = 0; i < g.count; i++)
		if (streamgaps_add(f, p, g.gap[i].start, g.gap[i].end) < 0)
			(void)set_input_error(input, -ENOMEM);
}

static void
get_partition(struct stream_input *input, struct fsm *f, struct stream_topic *t)
{
	uint64_t n = get_number(input);
	struct stream_part *p;
	uint32_t skips;

	if (n > STREAM_PARTITION_MAX || f->parts == STREAM_PARTS_MAX ||
	    (t->parts > 0 && n <= t->part[t->parts - 1]->number))
		(void)set_input_error(input, -EBADMSG);
	if (input->error != 0)
		return;
	p = stream_part_new(f, t, (uint32_t)n);
	if (p == NULL) {
		(void)set_input_error(input, -ENOMEM);
		return;
	}
	p->born = get_number(input);
	p->start = get_number(input);
	p->end = get_number(input);
	p->sum = get_number(input);
	p->opened = get_number(input);
	p->since = get_number(input);
	p->chain = get_number(input);
	if (mp_peek(&input->c) != MP_ARRAY)
		get_runs(input, f, p);
	p->mark_array = p->mark =
	    get_marks(input, f, &p->marks, p->end, p->sum, p->clean.pieces);
	p->marks_cap = p->marks;
	if (p->clean.pieces > p->marks) {
		p->clean.pieces = 0;
		(void)set_input_error(input, -EBADMSG);
	}
	skips = get_count(input, UINT32_MAX / 2);
	p->skip = new_array(input, skips, sizeof(*p->skip));
	p->skips_cap = p->skip != NULL ? skips : 0;
	for (; input->error == 0 && p->skips < skips; p->skips++) {
		p->skip[p->skips] = get_number(input);
		if (p->skips > 0 && p->skip[p->skips] <= p->skip[p->skips - 1])
			(void)set_input_error(input, -EBADMSG);
	}
	if (f->rules.level >= FSM_LEVEL_GAPS)
		get_gaps(input, f, p);
	get_producers(input, f, p);
	if (p->start > p->end || (p->marks == 0) != (p->start == p->end))
		(void)set_input_error(input, -EBADMSG);
	stream_count_bytes(f, p->topic, stream_bytes(p));
	stream_add_age(f, p);
	stream_update_digest(f, p);
}

static void
get_topic(struct stream_input *input, struct fsm *f)
{
	struct mp_span name = get_bytes(input, STREAM_TOPIC_LEN_MAX);
	struct stream_topic *t;
	uint32_t parts;

	if (name.len == 0 || stream_topic_search(f, name) != f->topics ||
	    stream_topic(f, name) != NULL)
		(void)set_input_error(input, -EBADMSG);
	if (input->error != 0)
		return;
	t = stream_topic_new(f, name);
	if (t == NULL) {
		(void)set_input_error(input, -ENOMEM);
		return;
	}
	t->retention.ms = get_number(input);
	t->retention.has_ms = get_number(input) != 0;
	t->retention.bytes = get_number(input);
	if (mp_peek(&input->c) != MP_ARRAY) {
		t->policy.version = get_number(input);
		t->policy.cleanup = get_number(input);
		t->policy.lag_ms = get_number(input);
		t->policy.tombstone_ms = get_number(input);
		if (f->rules.level >= FSM_LEVEL_TIMERS)
			t->policy.lag_max_ms = get_number(input);
		if (f->rules.level >= FSM_LEVEL_EXEMPT)
			t->is_adopted = get_number(input) != 0;
		if (t->policy.cleanup > STREAM_CLEANUP_BOTH)
			(void)set_input_error(input, -EBADMSG);
	}
	if (mp_peek(&input->c) != MP_ARRAY) {
		t->restore = get_number(input);
		t->is_hidden = get_number(input) != 0;
		if (t->restore == 0)
			(void)set_input_error(input, -EBADMSG);
	}
	parts = get_count(input, STREAM_PARTS_MAX);
	if (parts == 0)
		(void)set_input_error(input, -EBADMSG);
	for (uint32_t i = 0; i < parts && input->error == 0; i++)
		get_partition(input, f, t);
}

/* Read a number that the saved form has only from level 8 on. */
static uint64_t
get_fence(struct stream_input *input, const struct fsm *f)
{
	return f->rules.level >= FSM_LEVEL_FENCES ? get_number(input) : 0;
}

static struct stream_position *
get_position(struct stream_input *input, const struct fsm *f)
{
	struct listed_position saved = {.epoch = STREAM_NO_EPOCH};
	struct stream_position *p;

	if (mp_peek(&input->c) == MP_UINT)
		saved.epoch = (int32_t)get_number_to(input, INT32_MAX);
	saved.topic = get_bytes(input, STREAM_TOPIC_LEN_MAX);
	saved.partition = get_number(input);
	saved.offset = get_number(input);
	saved.metadata = get_bytes(input, STREAM_METADATA_MAX);
	if (input->error != 0)
		return NULL;
	p = stream_position_new(&saved);
	if (p == NULL)
		(void)set_input_error(input, -ENOMEM);
	else
		p->index = get_fence(input, f);
	return p;
}

struct stream_reader *
streamsave_get_reader(struct stream_input *input, const struct fsm *f)
{
	struct mp_span name = get_bytes(input, STREAM_TOPIC_LEN_MAX);
	struct stream_reader *r = stream_reader_new(name);
	uint32_t n;

	if (r == NULL) {
		(void)set_input_error(input, -ENOMEM);
		return NULL;
	}
	r->stamp = get_number(input);
	r->generation = get_fence(input, f);
	if (f->rules.level >= FSM_LEVEL_KEEP && mp_peek(&input->c) == MP_UINT)
		r->keep_ms = get_number(input);
	r->is_standalone =
	    f->rules.level >= FSM_LEVEL_YEARS && mp_peek(&input->c) != MP_ARRAY;
	if (mp_peek(&input->c) != MP_ARRAY &&
	    stream_reader_copy_members(
		r, get_bytes(input, WIRE_VALUE_LEN_MAX)) < 0)
		(void)set_input_error(input, -ENOMEM);
	n = get_count(input, STREAM_POSITIONS_MAX);
	r->position = new_array(input, n, sizeof(*r->position));
	while (input->error == 0 && r->positions < n) {
		r->position[r->positions] = get_position(input, f);
		r->positions += r->position[r->positions] != NULL;
	}
	if (name.len == 0)
		(void)set_input_error(input, -EBADMSG);
	if (input->error == 0)
		return r;
	stream_reader_free(r);
	return NULL;
}

static void
get_reader(struct stream_input *input, struct fsm *f)
{
	struct stream_reader *r = streamsave_get_reader(input, f);

	if (r == NULL)
		return;
	if (stream_reader_search(f, mp_span(r->name, r->len)) != f->readers)
		(void)set_input_error(input, -EBADMSG);
	if (input->error == 0 && stream_reader_add(f, r) < 0)
		(void)set_input_error(input, -ENOMEM);
	if (input->error != 0)
		stream_reader_free(r);
}

static void
get_clocks(struct stream_input *input, struct fsm *f)
{
	uint32_t n = get_count(input, CLOCKS_MAX);

	for (; input->error == 0 && f->clocks < n; f->clocks++) {
		struct stream_clock *c = &f->clock[f->clocks];

		c->index = get_number(input);
		c->ahead = get_number(input);
		if (f->clocks > 0 && c->index <= c[-1].index)
			(void)set_input_error(input, -EBADMSG);
	}
}

static void
get_span(struct stream_input *input, struct fsm *f)
{
	struct stream_span *s = &f->span;

	s->first = get_number(input);
	s->middle = get_number(input);
	s->log_bytes = get_number(input);
	if (s->first > s->middle || s->middle > f->applied ||
	    s->log_bytes > f->log_bytes)
		(void)set_input_error(input, -EBADMSG);
}

static void
get_state(struct stream_input *input, struct fsm *f)
{
	uint64_t level, value_max, group = get_number(input);
	uint32_t n;

	level = get_number(input);
	value_max = get_number(input);
	if (group != f->group || level == 0 || level > FSM_LEVEL_LAST ||
	    value_max == 0 || value_max > WIRE_VALUE_LEN_MAX)
		(void)set_input_error(input, -EBADMSG);
	stream_set_rules(f, (struct fsm_rules){.level = (uint32_t)level,
				.value_max = (uint32_t)value_max});
	f->applied = get_number(input);
	f->time = get_number(input);
	f->rev = f->floor = get_number(input);
	f->log_bytes = get_number(input);
	f->retention.ms = get_number(input);
	f->retention.has_ms = get_number(input) != 0;
	f->retention.bytes = get_number(input);
	f->due = get_number(input);
	f->producers = get_number(input);
	f->purged = get_number(input);
	n = get_count(input, TERMS_MAX);
	f->term = new_array(input, n, sizeof(*f->term));
	f->terms_cap = f->term != NULL ? n : 0;
	for (; input->error == 0 && f->terms < n; f->terms++) {
		struct fsm_term *t = &f->term[f->terms];

		t->first = get_number(input);
		t->term = get_number(input);
		if (f->terms > 0 &&
		    (t->first <= t[-1].first || t->term <= t[-1].term))
			(void)set_input_error(input, -EBADMSG);
	}
	if (level >= FSM_LEVEL_CLOCK)
		get_clocks(input, f);
	n = get_count(input, STREAM_PARTS_MAX);
	for (uint32_t i = 0; i < n && input->error == 0; i++)
		get_topic(input, f);
	f->generation = get_fence(input, f);
	f->claim = get_fence(input, f);
	f->sealed = get_copy_number(input, f);
	if (level >= FSM_LEVEL_IDENTITY)
		streamids_load(input, f);
	if (level >= FSM_LEVEL_MARKS)
		get_span(input, f);
	n = get_count(input, STREAM_READERS_MAX);
	for (uint32_t i = 0; i < n && input->error == 0; i++)
		get_reader(input, f);
	/* Hash them now, because loading does not block the server. */
	(void)stream_readers_digest(f);
	if (sessions_unpack(&f->sessions, &input->c) < 0)
		(void)set_input_error(input, -EBADMSG);
	/* Numbers follow only if the cluster was recovered. */
	if (!mp_done(&input->c) && mp_peek(&input->c) != MP_ARRAY) {
		f->recovery.offsets = get_number(input);
		f->recovery.log_bytes = get_number(input);
	}
	if (!mp_done(&input->c))
		streamtxn_load(input, f);
	if (input->error == 0 && !mp_done(&input->c))
		(void)set_input_error(input, -EBADMSG);
}

int
stream_load(struct fsm *f, int (*read)(void *, void *, size_t), void *ctx)
{
	uint8_t head[HEAD_LEN], *data = NULL;
	struct stream_input input = {.error = 0};
	uint64_t len, have = 0, part;
	int error = read(ctx, head, sizeof(head));

	if (error < 0)
		return error;
	memcpy(&len, head + MAGIC_LEN, sizeof(len));
	len = le64toh(len);
	if (memcmp(head, MAGIC, MAGIC_LEN) != 0 || len > LEN_MAX)
		return -EBADMSG;
	/* Allocate memory only as data arrives, because the length in the
	 * header may be wrong. */
	while (error == 0 && have < len) {
		uint8_t *more;

		part = have < (1u << 20) ? 1u << 20 : have;
		if (part > len - have)
			part = len - have;
		more = realloc(data, have + part);
		if (more == NULL) {
			error = -ENOMEM;
			break;
		}
		data = more;
		error = read(ctx, data + have, part);
		have += part;
	}
	if (error == 0) {
		input.c = mp_cur(data, len);
		get_state(&input, f);
		error = input.error;
	}
	free(data);
	return error;
}
