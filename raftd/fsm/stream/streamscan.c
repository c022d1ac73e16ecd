/*
 * streamscan.c - read records from the log: select the entries, and extract
 * their records.
 *
 * A scan reads dirty segments, pieces (streamclean.c) or copies (streamcopy.h),
 * because these are in different ranges of the log.  A scan of pieces or copies
 * has the method STREAM_REWRITE, and jumps from entry to entry.  Only a scan of
 * copies has fsm_scan.segment.
 *
 * A result of stream.read ends after half of the request timeout, about 8,000
 * batches, or 130,000 values.  In a compacted topic, its "stamp" is the
 * replicated time from which retention counts.
 */
#include "raftd/fsm/stream/state/streamgaps.h"
#include "raftd/fsm/stream/streamcopy.h"
#include "raftd/fsm/stream/streammethods.h"
#include "raftd/fsm/stream/streamrestore.h"

/*
 * Maximum size of a reply in bytes, if the client sets no limit.  Only the
 * first entry of a reply may exceed the limit.
 */
#define BYTES_DEFAULT (1u << 20)
/* Highest limit that a client can set. */
#define BYTES_LIMIT (16u << 20)
/* Clients refuse a reply with too many objects, however short it is. */
#define OBJECTS_MAX (MP_OBJECTS_MAX - 1024)
#define ENTRY_OBJECTS 15 /* a map with up to seven fields */

static const struct stream_part *
find_scanned_part(const struct fsm *f, const struct fsm_scan *s)
{
	const struct stream_part *p =
	    stream_part(stream_topic(f, s->topic), s->partition);

	return p != NULL && p->born == s->born ? p : NULL;
}

static enum wire_status
no_offset(const struct stream_part *p, uint64_t offset, struct wire_error *err)
{
	return kvargs_fail(err, WIRE_ABSENT,
	    "offset %llu is not there: start=%llu end=%llu",
	    (unsigned long long)offset, (unsigned long long)p->start,
	    (unsigned long long)p->end);
}

/* Return the first segment from i on with a time stamp of at least `time`. */
static const struct stream_mark *
mark_by_time(const struct stream_part *p, uint32_t i, uint64_t time)
{
	for (; i < p->marks; i++)
		if (p->mark[i].time >= time)
			return &p->mark[i];
	return NULL;
}

/* Return the segment at which a search by time begins, or NULL. */
static const struct stream_mark *
first_searched_mark(const struct stream_part *p, const struct fsm_scan *s)
{
	const struct stream_mark *m = stream_mark(p, s->from);

	if (s->from >= p->end)
		return NULL;
	return mark_by_time(
	    p, m == NULL ? 0 : (uint32_t)(m - p->mark), s->time);
}

/*
 * Estimate the total size of the records at or after `offset`.  `m` describes
 * the segment that contains this offset.  The estimate assumes that all records
 * of the segment have equal sizes.
 */
static uint64_t
bytes_from(
    const struct stream_part *p, const struct stream_mark *m, uint64_t offset)
{
	bool is_last = m == &p->mark[p->marks - 1];
	uint64_t end = is_last ? p->end : m[1].offset;
	uint64_t sum = is_last ? p->sum : m[1].sum;
	uint64_t each = (sum - m->sum) / (end - m->offset);

	return p->sum - sum + (each + 1) * (end - offset);
}

/* Return the offset at which a scan stops. */
static uint64_t
scan_limit(const struct stream_part *p, const struct fsm_scan *s)
{
	return s->reads_uncommitted ? p->end : stream_stable(p);
}

/* Return true if the client wants to wait until there are more records. */
static bool
needs_more_records(
    const struct stream_part *p, const struct stream_args *a, uint64_t limit)
{
	const struct stream_mark *m = stream_mark(p, a->offset);

	if (a->wait == 0)
		return false;
	return a->offset >= limit || m == NULL ||
	       bytes_from(p, m, a->offset) < a->bytes_min;
}

static uint64_t
scan_key(const struct fsm_scan *s, uint64_t generation)
{
	struct fsm_digest name = digest_of(s->topic.p, s->topic.len);
	uint64_t n[] = {name.hi, name.lo, s->partition, s->born, generation};

	return digest_of_u64(n, sizeof(n) / sizeof(n[0])).lo;
}

static bool
is_piece(const struct stream_part *p, const struct stream_mark *m)
{
	return m < p->mark + p->clean.pieces;
}

/* Return true if a scan of copies can continue with the segment after `m`. */
static bool
has_next_copy(const struct stream_part *p, const struct stream_mark *m)
{
	return m + 1 < p->mark + p->marks && m[1].copy >= m->copy &&
	       is_piece(p, m + 1) == is_piece(p, m);
}

/* Begin a scan at the copied segment `m`. */
static void
begin_at_copy(const struct stream_part *p, const struct stream_mark *m,
    bool is_brief, struct fsm_scan *s)
{
	const struct stream_mark *last = m, *later;

	while (!is_brief && has_next_copy(p, last) &&
	       last[1].sum - m->sum < s->bytes_max)
		last++;
	s->method = STREAM_REWRITE;
	s->key = scan_key(s, m->copy);
	s->index = m->copy;
	s->last = last->copy;
	s->next = m->offset;
	s->segment = m->index;
	if (!s->is_search)
		return;
	/* If the matching records of `m` were trimmed, the scan may not reach
	 * the next match.  The result is then the start of its segment. */
	later = mark_by_time(p, (uint32_t)(last + 1 - p->mark), s->time);
	s->found = later != NULL ? later->offset : UINT64_MAX;
}

/* Skip a gap before the start, whose previous records have been removed. */
static uint64_t
skip_gap_before_start(
    const struct fsm *f, const struct stream_part *p, uint64_t offset)
{
	struct offset_gaps gaps;

	if (offset >= p->start)
		return offset;
	gaps = streamgaps_find(f, p);
	return offset_gaps_count(&gaps, offset, p->start) == 0 ? p->start
							       : offset;
}

/* Skip the gap that a recovery has left after a copied segment. */
static uint64_t
skip_gap_after_copy(const struct stream_part *p, uint64_t offset)
{
	const struct stream_mark *m = stream_mark(p, offset);

	if (m == NULL || m->copy == 0 || is_piece(p, m) ||
	    offset < m->offset + m->records || m + 1 == p->mark + p->marks)
		return offset;
	return m[1].offset;
}

/* Begin a scan at the piece `m`.  A search by time needs no entries. */
static void
begin_at_piece(const struct stream_part *p, const struct stream_mark *m,
    struct fsm_scan *s)
{
	const struct stream_mark *last = m;

	if (s->is_search) {
		s->found = m->offset > s->from ? m->offset : s->from;
		s->done = true;
		return;
	}
	while (last + 1 < p->mark + p->clean.pieces &&
	       last[1].sum - m->sum < s->bytes_max)
		last++;
	s->method = STREAM_REWRITE;
	s->key = scan_key(s, p->mark[0].index);
	s->index = m->index;
	s->next = s->from;
	s->last = last->index;
}

/*
 * Begin a scan at the dirty segment `m`.  A read of the newest records skips
 * the earlier entries of the segment, which may have left the memory.
 */
static void
begin_at_segment(const struct stream_part *p, const struct stream_mark *m,
    struct fsm_scan *s)
{
	s->key = scan_key(s, 0);
	s->index = m->index;
	s->next = m->offset;
	s->last = p->mark[p->marks - 1].last;
	if (!s->is_search && s->from >= p->end - p->last_count) {
		s->index = s->last;
		s->next = p->end - p->last_count;
	}
}

/*
 * End a search for the time 0 at the segment `m`, because every record matches.
 * Return false if only the log can show that the first offset is in no gap.
 */
static bool
find_in_state(const struct fsm *f, const struct stream_part *p,
    const struct stream_mark *m, struct fsm_scan *s)
{
	if (s->time != 0 || is_piece(p, m) ||
	    (s->from > m->offset && stream_may_have_gaps(f, p)))
		return false;
	s->found = m->offset > s->from ? m->offset : s->from;
	s->done = s->found < scan_limit(p, s);
	return true;
}

enum wire_status
streamscan_begin(const struct fsm *f, struct mp_span method,
    struct mp_span params, bool over, struct fsm_scan *s,
    struct wire_error *err)
{
	const struct stream_mark *m;
	const struct stream_part *p;
	struct mp_span late;
	struct stream_args a;
	enum wire_status st = streammethods_read(method, params, NULL, &a, err);

	if (st != WIRE_OK)
		return st;
	*s = (struct fsm_scan){.method = a.method,
	    .topic = a.topic,
	    .partition = a.partition,
	    .time = a.offset,
	    .is_search = a.method == STREAM_FIND,
	    .reads_uncommitted = a.uncommitted != 0,
	    .shared = a.shared,
	    .bytes_max = BYTES_DEFAULT};
	if ((a.given & STREAM_HAS_BYTES) != 0)
		s->bytes_max =
		    a.bytes_max < BYTES_LIMIT ? a.bytes_max : BYTES_LIMIT;
	p = stream_part(stream_topic(f, a.topic), a.partition);
	if (p == NULL)
		return stream_no_partition(a.topic, a.partition, err);
	if (streamids_is_late(f, &a, &late))
		return streamids_refuse(late, err);
	if (p->topic->is_hidden)
		return streamrestore_refuse(a.topic, WIRE_CONDITION, err);
	s->born = p->born;
	s->found = p->end;
	if (a.method == STREAM_FIND) {
		s->from = a.from > p->start ? a.from : p->start;
		m = first_searched_mark(p, s);
		if (m != NULL && find_in_state(f, p, m, s))
			return WIRE_OK;
	} else {
		a.offset = skip_gap_before_start(f, p, a.offset);
		if (a.offset < p->start || a.offset > p->end + stream_gap(f, p))
			return no_offset(p, a.offset, err);
		/* There may be a gap before the first mark.  Begin after the
		 * gap. */
		if (p->marks > 0 && a.offset < p->mark[0].offset)
			a.offset = p->mark[0].offset;
		/* There may also be a gap after the last piece. */
		if (p->clean.pieces > 0 && p->clean.pieces < p->marks &&
		    a.offset >= p->clean.end &&
		    a.offset < p->mark[p->clean.pieces].offset)
			a.offset = p->mark[p->clean.pieces].offset;
		a.offset = skip_gap_after_copy(p, a.offset);
		s->from = a.offset;
		s->waits = !over && needs_more_records(p, &a, scan_limit(p, s));
		s->wait_ms = a.wait;
		m = a.offset < scan_limit(p, s) && !s->waits
			? stream_mark(p, a.offset)
			: NULL;
	}
	if (m != NULL && m->copy != 0 &&
	    (a.method == STREAM_READ || !is_piece(p, m))) {
		begin_at_copy(p, m, a.brief != 0, s);
		return WIRE_OK;
	}
	if (m != NULL && is_piece(p, m))
		begin_at_piece(p, m, s);
	else if (m != NULL)
		begin_at_segment(p, m, s);
	/* The next segment can be far away in the log.  After a recovery, the
	 * offset can be in a gap, and then needs the next segment. */
	if (m != NULL && a.brief != 0) {
		if (stream_may_have_gaps(f, p) && s->method == STREAM_READ &&
		    m + 1 < p->mark + p->marks)
			m++;
		s->last = m->last;
	}
	return WIRE_OK;
}

/*
 * Return true if the entry belongs to this topic.  This check must be fast,
 * because most entries belong to other topics.
 */
static bool
is_for_topic(const struct fsm_scan *s, const struct fsm_command *c)
{
	struct mp_cur cur = mp_cur_span(c->params);
	struct mp_span topic;
	uint32_t count;

	return (mp_span_eq(c->method, "append") ||
		   mp_span_eq(c->method, "stream.append")) &&
	       mp_read_array(&cur, &count) == 0 &&
	       mp_read_bytes(&cur, &topic) == 0 && topic.len == s->topic.len &&
	       memcmp(topic.p, s->topic.p, topic.len) == 0;
}

/* Count an entry of the reply.  Return false if the entry does not fit. */
static bool
reserve_entry(struct fsm_scan *s, const struct fsm_command *c,
    const struct stream_args *a, const struct mp_buf *entries)
{
	uint32_t objects = s->objects + ENTRY_OBJECTS + a->list_count;

	if (s->count > 0 && (entries->len + c->params.len > s->bytes_max ||
				objects > OBJECTS_MAX))
		return false;
	s->objects = objects;
	s->count++;
	return true;
}

/* Count bytes of the reply that are not in its buffer. */
static void
count_omitted(struct fsm_scan *s, size_t len)
{
	s->bytes_max -= len < s->bytes_max ? len : s->bytes_max;
}

static void
put_or_share(struct fsm_scan *s, struct mp_buf *b, struct mp_span data)
{
	if (s->share_cb != NULL && s->share_cb(data, s->share_ctx))
		count_omitted(s, data.len);
	else
		mp_put_raw(b, data.p, data.len);
}

/* Write the place of data instead of the data, or return false. */
static bool
put_place(
    struct fsm_scan *s, struct mp_buf *b, const char *key, struct mp_span data)
{
	uint64_t place[FSM_PLACE_NUMBERS];

	if (s->place_cb == NULL || !s->place_cb(data, place, s->share_ctx))
		return false;
	mp_put_str(b, key);
	mp_put_array(b, FSM_PLACE_NUMBERS);
	for (unsigned i = 0; i < FSM_PLACE_NUMBERS; i++)
		mp_put_u64(b, place[i]);
	s->objects += FSM_PLACE_NUMBERS;
	count_omitted(s, data.len);
	return true;
}

/*
 * Write an entry of the reply.  In a compacted topic, add the time from which
 * the retention of its segment counts.  An entry of an aborted transaction has
 * no data, and only tells the reader which offsets to skip.
 */
static void
put_entry(struct fsm_scan *s, struct mp_buf *b, const struct stream_part *p,
    const struct stream_mark *mark, const struct stream_args *a,
    uint64_t offset, uint64_t time, bool is_aborted)
{
	bool has_stamp = p->topic->policy.cleanup != STREAM_CLEANUP_DELETE;
	bool is_compacted = a->method == STREAM_REWRITE || a->compacted != 0;

	mp_put_map(b, 4 + has_stamp + is_compacted + is_aborted);
	if (is_aborted)
		mp_put_kv_bool(b, "aborted", true);
	if (has_stamp)
		mp_put_kv_u64(b, "stamp", mark->stamp);
	if (is_compacted)
		mp_put_kv_bool(b, "compacted", true);
	mp_put_kv_u64(b, "offset", offset);
	mp_put_kv_u64(b, "count", a->count);
	mp_put_kv_u64(b, "time", time);
	if (a->method == STREAM_APPEND_VALUES) {
		if (put_place(s, b, "values_at", a->raw))
			return;
		mp_put_str(b, "values");
		put_or_share(s, b, a->raw);
	} else if (is_aborted || a->data.len == 0) {
		mp_put_kv_bin(b, "data", "", 0);
	} else if (!put_place(s, b, "data_at", a->data)) {
		mp_put_str(b, "data");
		mp_put_bin_head(b, a->data.len);
		put_or_share(s, b, a->data);
	}
}

/*
 * Process a log entry that contains records of the partition `p`.  Return false
 * if the entry does not fit into the reply.
 */
static bool
take_records(const struct fsm *f, struct fsm_scan *s,
    const struct fsm_command *c, const struct stream_args *a,
    const struct stream_part *p, struct mp_buf *entries)
{
	const struct stream_mark *mark = stream_mark_at(p, c->index);
	uint64_t time = (a->given & STREAM_HAS_TIME) != 0
			    ? a->time
			    : stream_wall_time(f, c->index, c->stamp);
	uint64_t offset;
	bool is_aborted;

	if (s->next < mark->offset)
		s->next = mark->offset; /* after a gap */
	offset = s->next;
	/* Do not use scan_limit(), which a trim during the scan can raise. */
	if (offset >= (s->reads_uncommitted ? p->end : stream_first_held(p)))
		return false;
	if (offset + a->count <= s->from) {
		s->next += a->count;
		return true;
	}
	if (s->is_search) {
		s->next += a->count;
		if (time < s->time)
			return true;
		s->found = offset > s->from ? offset : s->from;
		s->done = true;
		return true;
	}
	if (!reserve_entry(s, c, a, entries)) {
		s->done = true;
		return false;
	}
	s->next += a->count;
	is_aborted = a->transaction != 0 && !s->reads_uncommitted &&
		     streamtxn_is_aborted(p, a, offset);
	is_aborted |= a->aborted != 0;
	put_entry(s, entries, p, mark, a, offset, time, is_aborted);
	if (is_aborted) /* count the omitted data, to limit the work */
		count_omitted(s, a->data.len);
	s->done = entries->len >= s->bytes_max;
	return true;
}

/* Process the entry of a piece, like take_records(). */
static bool
take_survivors(struct fsm_scan *s, const struct fsm_command *c,
    const struct stream_args *a, const struct stream_part *p,
    const struct stream_mark *m, struct mp_buf *entries)
{
	if (!reserve_entry(s, c, a, entries))
		return false;
	put_entry(s, entries, p, m, a, a->offset, a->time, a->data.len == 0);
	s->next = a->offset + a->count;
	return true;
}

/* Process a log entry in a scan of pieces, like streamscan_take(). */
static bool
take_piece(const struct fsm *f, struct fsm_scan *s, const struct fsm_command *c,
    struct mp_buf *entries)
{
	const struct stream_part *p = find_scanned_part(f, s);
	const struct stream_mark *m;
	struct stream_args a;

	if (p == NULL)
		return false;
	/* Stop if the next piece was removed or replaced. */
	m = stream_mark(p, s->next);
	s->is_late =
	    m == NULL || m >= p->mark + p->clean.pieces || m->index > s->last;
	if (s->is_late)
		return false;
	if (c->index == m->index && streammethods_read(c->method, c->params,
					NULL, &a, NULL) == WIRE_OK) {
		if (!take_survivors(s, c, &a, p, m++, entries))
			return false;
	}
	s->index =
	    is_piece(p, m) && m->index > c->index ? m->index : c->index + 1;
	return is_piece(p, m) && s->index <= s->last;
}

/*
 * Process the segment `m`, whose entries are at or after the cursor in its
 * copy.  Return false if the scan ends in this segment.
 */
static bool
take_segment(const struct fsm *f, struct fsm_scan *s, struct mp_cur *cur,
    const struct stream_part *p, const struct stream_mark *m,
    struct mp_buf *entries)
{
	struct stream_original o;

	s->next = m->offset;
	while (streamcopy_next(cur, &o)) {
		if (o.entry.index < m->index)
			continue;
		if (is_piece(p, m))
			return take_survivors(
			    s, &o.entry, &o.args, p, m, entries);
		if (!take_records(f, s, &o.entry, &o.args, p, entries) ||
		    s->done)
			return false;
		if (o.entry.index == m->last)
			return true;
	}
	return false;
}

/* Process a log entry in a scan of copies, like streamscan_take(). */
static bool
take_copy(const struct fsm *f, struct fsm_scan *s, const struct fsm_command *c,
    struct mp_buf *entries)
{
	const struct stream_part *p = find_scanned_part(f, s);
	const struct stream_mark *m;
	struct mp_cur cur;

	if (p == NULL)
		return false;
	/* Stop if the next segment was removed, replaced or copied again. */
	m = stream_mark(p, s->next);
	s->is_late = m == NULL || m->index != s->segment || m->copy > s->last;
	if (s->is_late)
		return false;
	if (c->index == m->copy && streamcopy_open(c, &cur))
		for (; m->copy == c->index; m++) {
			if (!take_segment(f, s, &cur, p, m, entries) ||
			    !has_next_copy(p, m) || m[1].copy > s->last)
				return false;
			s->next = m[1].offset;
			s->segment = m[1].index;
		}
	s->index = m->copy;
	return m->copy > c->index;
}

bool
streamscan_take(const struct fsm *f, struct fsm_scan *s,
    const struct fsm_command *c, struct mp_buf *entries)
{
	const struct stream_part *p;
	struct stream_args a;
	bool taken = true;

	if (s->segment != 0)
		return take_copy(f, s, c, entries);
	if (s->method == STREAM_REWRITE)
		return take_piece(f, s, c, entries);
	if (is_for_topic(s, c) &&
	    streammethods_read(c->method, c->params, NULL, &a, NULL) ==
		WIRE_OK &&
	    a.partition == s->partition) {
		p = find_scanned_part(f, s);
		/* Stop if the segment was removed, because its part of p->skip
		 * was removed too.  Without p->skip, an append that added no
		 * records looks like any other append. */
		s->is_late =
		    p != NULL && (p->marks == p->clean.pieces ||
				     c->index < p->mark[p->clean.pieces].index);
		if (p == NULL || s->is_late)
			return false;
		if (!stream_is_skipped(p, c->index))
			taken = take_records(f, s, c, &a, p, entries);
	}
	if (taken)
		s->index = c->index + 1;
	return taken && !s->done;
}

enum wire_status
streamscan_end(const struct fsm *f, const struct fsm_scan *s,
    const struct mp_buf *entries, struct mp_buf *b, struct wire_error *err)
{
	const struct stream_part *p = find_scanned_part(f, s);
	uint64_t now = stream_wall_time(f, f->applied, f->time);

	if (p == NULL)
		return stream_no_partition(s->topic, s->partition, err);
	/* The records still exist at another place.  This status makes the host
	 * begin the scan again. */
	if (s->is_late && s->count == 0 &&
	    (stream_has_runs(p) || s->segment != 0) &&
	    (s->is_search || s->from >= p->start))
		return kvargs_fail(err, WIRE_COMPACTED,
		    "the records were compacted during the scan");
	if (s->is_late && s->is_search)
		return kvargs_fail(err, WIRE_BUSY,
		    "the oldest records were deleted during the search; try "
		    "again");
	if (s->is_late && s->count == 0)
		return no_offset(p, s->from, err);
	if (s->is_search) {
		bool is_found =
		    s->done || (s->segment != 0 && s->found < scan_limit(p, s));

		mp_put_map(b, 3);
		mp_put_kv_u64(b, "group", f->group);
		mp_put_kv_u64(
		    b, "offset", is_found ? s->found : scan_limit(p, s));
		mp_put_kv_u64(b, "time", now);
		return WIRE_OK;
	}
	mp_put_map(b, stream_stable(p) < p->end ? 9 : 7);
	mp_put_kv_u64(b, "group", f->group);
	mp_put_kv_u64(b, "born", p->born);
	mp_put_kv_u64(b, "skipped", f->recovery.offsets);
	mp_put_kv_u64(b, "start", p->start);
	mp_put_kv_u64(b, "end", scan_limit(p, s));
	if (stream_stable(p) < p->end) {
		mp_put_kv_u64(b, "stable", stream_stable(p));
		mp_put_kv_u64(b, "written", p->end);
	}
	mp_put_kv_u64(b, "time", now);
	mp_put_str(b, "entries");
	mp_put_array(b, s->count);
	mp_put_raw(b, entries->data, entries->len);
	return WIRE_OK;
}

/* ---- seeking ------------------------------------------------------------- */

/*
 * Skip the log between two segments.  If the scan is before the first segment,
 * its records may have been removed.  The scan then stays where it is, so that
 * streamscan_take() notices the removal.
 */
static void
seek_segment(const struct stream_part *p, struct fsm_scan *s)
{
	const struct stream_mark *m;

	if (p->marks == p->clean.pieces)
		return;
	m = stream_mark_at(p, s->index);
	if (s->index > m->last && m + 1 < p->mark + p->marks)
		s->index = m[1].index;
}

struct fsm_need
streamscan_seek(
    const struct fsm *f, struct fsm_scan *s, const struct mp_buf *entries)
{
	const struct stream_part *p =
	    stream_part(stream_topic(f, s->topic), s->partition);
	struct fsm_need need = {.is_appends = s->method != STREAM_REWRITE,
	    .topic = s->topic,
	    .partition = s->partition};

	if (entries->len < s->bytes_max)
		need.bytes = s->bytes_max - entries->len;
	/* A scan of pieces or copies jumps in streamscan_take(). */
	if (need.is_appends && p != NULL && p->born == s->born)
		seek_segment(p, s);
	return need;
}
