/*
 * scan.c - read a whole log in order, and classify its parts.
 */
#include "raftwal/log/scan.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/file/bytes.h"
#include "raftwal/log/log_groups.h"

/*
 * Return values of the functions below, in addition to 0, errors and the values
 * that the visitor's callbacks return.
 */
enum {
	SEGMENT_DONE = -1000001,
	LOG_DONE = -1000002,
};

/* ---- problems ---------------------------------------------------------- */

static int
report_problem(struct scan *s, uint64_t offset, uint64_t len, const char *what,
    const struct record_copy *c, const char *detail)
{
	struct wal_problem p;

	if (s->visitor->problem == NULL)
		return 0;
	memset(&p, 0, sizeof(p));
	if (s->at < s->count)
		segment_path(s->segments[s->at].number, p.file);
	p.offset = offset;
	p.len = len;
	p.problem = what;
	if (c != NULL) {
		p.group = c->group;
		p.index = c->kind < RECORD_STATE ? c->index : 0;
		p.term = c->term;
	}
	(void)snprintf(p.detail, sizeof(p.detail), "%s", detail);
	return s->visitor->problem(s->ctx, &p);
}

static int
report_lost(struct scan *s, uint64_t last, bool state_lost)
{
	return s->visitor->lost_batches == NULL
		   ? 0
		   : s->visitor->lost_batches(s->ctx, last, state_lost);
}

/* ---- one batch --------------------------------------------------------- */

static int
deliver_record(struct scan *s, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	if (r->kind == RECORD_STATE)
		s->state = b->head->sequence;
	return s->visitor->record == NULL
		   ? 0
		   : s->visitor->record(s->ctx, r, pos, b, ok);
}

/*
 * Report a damaged record, and pass a substitute to the visitor.  The
 * substitute is built from c, the record's summary in the batch head.
 */
static int
deliver_copy(struct scan *s, const struct record_copy *c, uint64_t offset,
    const struct scan_batch *b)
{
	uint8_t number[8];
	const struct record r = record_from_copy(c, number);
	const int error = report_problem(s, offset, record_size(c->len),
	    "damaged", c, "the record has a wrong checksum");

	return error != 0 ? error
			  : deliver_record(s, &r, 0, b, r.payload != NULL);
}

/*
 * Pass each record of a batch to the visitor.  A damaged record does not affect
 * the others.
 */
static int
deliver_records(struct scan *s, const uint8_t *base, const struct scan_batch *b)
{
	const struct batch_head *h = b->head;
	uint64_t start = (uint64_t)h->sectors * SECTOR, at = 0;
	const uint8_t *records = base + start;

	for (uint32_t i = 0; i < h->count; i++) {
		size_t left = (size_t)(h->records_len - at), size;
		uint64_t offset = b->offset + start + at;
		struct record_copy c;
		struct record r;
		bool copied;
		int error;

		size = record_read(records + at, left, &r);
		if (size == 0 || !b->valid) {
			copied = batch_copy(base, h, i, &c);
			if (size != 0 && copied &&
			    c.crc != get_le32(records + at))
				size = 0;
			if (size == 0 && copied) {
				size = record_size(c.len);
				error = deliver_copy(s, &c, offset, b);
				if (error != 0)
					return error;
				if (size > left)
					return 0;
				at += size;
				continue;
			}
		}
		if (size == 0) {
			error = report_problem(s, offset, left, "damaged", NULL,
			    "both the records and their summaries in the batch "
			    "head are damaged");
			return error != 0 ? error
					  : report_lost(s, h->sequence, true);
		}
		error = deliver_record(
		    s, &r, pos_make(b->segment->number, offset), b, true);
		if (error != 0)
			return error;
		at += size;
	}
	return 0;
}

/*
 * Pass the batch at s->offset to the visitor, even if the batch is damaged.
 * Advance s->offset to the end of the batch.
 */
static int
deliver_batch(
    struct scan *s, const uint8_t *base, const struct batch_head *h, bool valid)
{
	struct scan_batch b = {.segment = &s->segments[s->at],
	    .offset = s->offset,
	    .len = batch_len(h->sectors, h->records_len),
	    .head = h,
	    .valid = valid};
	int error;

	s->sequence = h->sequence;
	s->chain = h->check;
	s->chain_known = true;
	s->last_is_mark = h->count == 0;
	s->batches++;
	if (h->state > s->state)
		s->state = h->state;
	/* All earlier data is synced if h->synced has reached the previous
	 * batch.  The same is true if this batch is the first in its segment,
	 * because a segment is synced before the next one is used. */
	if (h->synced + 1 >= h->sequence || s->synced_segment != s->at) {
		s->synced_segment = s->at;
		s->synced_end = b.offset;
	}
	if (valid && !batch_frame_ok(base, h)) {
		error = report_problem(s, b.offset, b.len, "damaged", NULL,
		    "the padding or the foot of the batch was changed; nothing "
		    "is lost");
		if (error != 0)
			return error;
	}
	if (s->visitor->batch != NULL) {
		error = s->visitor->batch(s->ctx, &b);
		if (error != 0)
			return error;
	}
	error = deliver_records(s, base, &b);
	s->offset += b.len;
	return error;
}

static bool
fits_segment(
    const struct segment *g, uint64_t offset, const struct batch_head *h)
{
	return batch_len(h->sectors, h->records_len) <= g->size - offset;
}

/* ---- places without a valid batch -------------------------------------- */

/*
 * Recover the damaged head of the batch at s->offset.  The last sector of a
 * batch (the foot) is a copy of the first sector.  Search for this copy, and
 * decode it into *h.
 */
static int
foot_find(struct scan *s, uint64_t end, struct batch_head *h, bool *found)
{
	const struct segment *g = &s->segments[s->at];

	*found = false;
	for (uint64_t at = s->offset + BLOCK; at <= end; at += BLOCK) {
		uint8_t *p;
		int error = scan_bytes(s, s->at, at - BLOCK, BLOCK, &p);

		if (error < 0)
			return error;
		if (batch_head_read(p + BLOCK - SECTOR, g->nonce, h) &&
		    h->sequence == s->sequence + 1 &&
		    s->offset + batch_len(h->sectors, h->records_len) == at) {
			*found = true;
			return 0;
		}
	}
	return 0;
}

/*
 * Check whether a completely written batch might start at s->offset.  A
 * complete batch ends with a nonzero sector (the foot), which is also the last
 * sector of a block.  If every block ends with a sector of zeroes, no batch was
 * completed.  Nonzero bytes in other sectors prove nothing, because unused
 * space can be damaged, too.
 */
static int
foot_possible(struct scan *s, uint64_t end, bool *possible)
{
	*possible = false;
	for (uint64_t at = s->offset; at < end && !*possible; at += BLOCK) {
		uint8_t *p;
		int error = scan_bytes(s, s->at, at, BLOCK, &p);

		if (error < 0)
			return error;
		*possible = !sector_is_zero(p + BLOCK - SECTOR);
	}
	return 0;
}

static int
report_torn(struct scan *s, const struct evidence *e)
{
	s->end.torn_len = e->end - s->offset;
	return report_problem(s, s->offset, s->end.torn_len, "torn", NULL,
	    "an unfinished write; none of its data was acknowledged");
}

/*
 * Report batches that are lost and whose content is unknown.  Move the scan to
 * the position after these batches.
 */
static int
skip_lost(
    struct scan *s, const struct evidence *e, const char *what, const char *why)
{
	uint64_t last = s->sequence + 1, to = e->end;
	bool state_lost = true;
	int error;

	if (e->next_known) {
		last = e->next.sequence - 1;
		state_lost = e->next.state > s->sequence;
		to = e->next_here ? e->next_offset : to;
	}
	error = report_problem(s, s->offset, to - s->offset, what, NULL, why);
	if (error == 0)
		error = report_lost(s, last, state_lost);
	if (last > s->sequence)
		s->sequence = last;
	if (e->next_known && e->next.state > s->state)
		s->state = e->next.state;
	s->chain_known = false;
	s->last_is_mark = false;
	s->offset = (to + BLOCK - 1) / BLOCK * BLOCK;
	return error;
}

static int
chain_check(struct scan *s, const struct batch_head *h)
{
	int error;

	if (!s->chain_known || h->chain == s->chain)
		return 0;
	error =
	    report_problem(s, s->offset, batch_len(h->sectors, h->records_len),
		"chain", NULL, "the batch does not continue the previous one");
	return error != 0 ? error : report_lost(s, s->sequence, true);
}

static int
read_damaged(struct scan *s, const struct evidence *e, struct batch_head *h,
    bool known, bool proven)
{
	const char *why =
	    proven ? "sectors of a synced batch are missing or were changed"
		   : "a batch was changed after it had been written";
	bool from_foot = !known;
	uint8_t *base, head[SECTOR];
	uint64_t len;
	int error;

	if (!known) {
		error = foot_find(s,
		    e->next_here ? e->next_offset
				 : (e->end + BLOCK - 1) / BLOCK * BLOCK,
		    h, &known);
		if (error < 0)
			return error;
	}
	if (!known)
		return skip_lost(s, e, "damaged", why);
	len = batch_len(h->sectors, h->records_len);
	error = scan_bytes(s, s->at, s->offset, (size_t)len, &base);
	if (error < 0)
		return error;
	error = report_problem(s, s->offset, len, "damaged", NULL, why);
	if (error != 0)
		return error;
	/* In the scan's buffer, temporarily replace the damaged head with the
	 * foot while the records are delivered. */
	memcpy(head, base, SECTOR);
	if (from_foot)
		memcpy(base, base + len - SECTOR, SECTOR);
	error = chain_check(s, h);
	if (error == 0)
		error = deliver_batch(s, base, h, false);
	memcpy(base, head, SECTOR);
	return error;
}

/*
 * Return true if later batches prove that the batch at the scan's offset was
 * synced.
 */
static bool
is_proven(const struct scan *s, const struct evidence *e)
{
	return e->synced > s->sequence || e->later_segment;
}

static int
find_evidence(struct scan *s, uint64_t from, struct evidence *e)
{
	int error = evidence_end(s, e);

	if (error == 0 && e->end != s->offset)
		error = evidence_find(s, from, e);
	/* Search again without the cache, because a running server may have
	 * written more data since the cache was filled. */
	if (error == 0 && s->live && e->is_cached &&
	    (e->end == s->offset || !is_proven(s, e))) {
		evidence_clear(s);
		error = evidence_find(s, from, e);
	}
	return error;
}

/*
 * Handle an invalid or missing batch at s->offset.  Return 0 if the scan can
 * continue with a later batch.
 */
static int
handle_invalid(
    struct scan *s, struct batch_head *h, bool known, enum batch_state state)
{
	const struct segment *g = &s->segments[s->at];
	struct evidence e;
	struct batch_head other;
	uint64_t from = s->offset;
	bool proven, stale, missing, finished = true;
	uint8_t *p;
	int error;

	if (known)
		from += batch_len(h->sectors, h->records_len);
	error = find_evidence(s, from, &e);
	if (error < 0)
		return error;
	if (e.end == s->offset)
		return SEGMENT_DONE;
	proven = is_proven(s, &e);
	if (!proven && !known)
		error = foot_possible(s, e.end, &finished);
	if (error < 0)
		return error;
	error = scan_bytes(s, s->at, s->offset, BLOCK, &p);
	if (error < 0)
		return error;
	missing =
	    sector_is_zero(p) || !finished || (known && state == BATCH_TORN);
	stale = g->copies > 0 && get_le64(p + 8) != g->nonce &&
		head_sector_ok(p) &&
		batch_head_read(p, get_le64(p + 8), &other);
	if (!proven && (missing || stale || s->follow)) {
		error = report_torn(s, &e);
		return error != 0 ? error : LOG_DONE;
	}
	return read_damaged(s, &e, h, known, proven);
}

/*
 * Handle a segment that is truncated, is missing, or has neither header nor
 * data.  Whole batches may have been lost there.  The sequence number of the
 * next batch shows whether any batch is lost.
 */
static int
handle_gap(struct scan *s, uint64_t from, const char *what, const char *why)
{
	char whole[128];
	struct evidence e;
	int error = evidence_find(s, from, &e);

	if (error < 0)
		return error;
	(void)snprintf(whole, sizeof(whole), "%s; nothing is lost", why);
	if (e.next_known && e.next.sequence == s->sequence + 1)
		return report_problem(s, s->offset, 0, what, NULL, whole);
	e.end = s->offset;
	return skip_lost(s, &e, what, why);
}

/*
 * Return true for a segment that has lost all of its data.  An unused segment
 * looks different: it has a header and is the last segment.
 */
static bool
is_wiped(const struct scan *s)
{
	return s->segments[s->at].copies == 0 &&
	       s->offset == SEGMENT_HEADER_LEN && s->at + 1 < s->count;
}

/* ---- the whole log ----------------------------------------------------- */

static int
read_batch(struct scan *s)
{
	const struct segment *g = &s->segments[s->at];
	enum batch_state state = BATCH_CHANGED;
	struct batch_head h;
	uint8_t *p;
	bool known;
	int error;

	if (g->size < s->offset + BLOCK)
		return SEGMENT_DONE;
	error = scan_bytes(s, s->at, s->offset, BLOCK, &p);
	if (error < 0)
		return error;
	known = batch_head_read(p, g->nonce, &h) &&
		h.sequence == s->sequence + 1 && fits_segment(g, s->offset, &h);
	if (known) {
		error = scan_bytes(s, s->at, s->offset,
		    (size_t)batch_len(h.sectors, h.records_len), &p);
		if (error < 0)
			return error;
		state = batch_check(p, &h);
	}
	if (!known || state != BATCH_VALID)
		return handle_invalid(s, &h, known, state);
	error = chain_check(s, &h);
	return error != 0 ? error : deliver_batch(s, p, &h, true);
}

static void
set_end(struct scan *s)
{
	s->end.segment = s->at;
	s->end.offset = s->offset;
	s->end.sequence = s->sequence;
	s->end.state = s->state;
	s->end.chain = s->chain;
	s->end.last_is_mark = s->last_is_mark;
	s->end.batches = s->batches;
	s->end.synced_end =
	    s->synced_segment == s->at && s->synced_end < s->offset
		? s->synced_end
		: s->offset;
}

/*
 * Find the first sequence number of a log whose first segments were deleted.
 * If the head of the first batch is damaged, use the copy of the head at the
 * end of that batch.
 */
static int
sequence_begin(struct scan *s)
{
	const struct segment *g = &s->segments[s->at];
	struct batch_head h;
	uint8_t *p;
	int error;

	s->chain_known = false;
	for (uint64_t at = s->offset; at + BLOCK <= g->size; at += BLOCK) {
		uint64_t end = at + BLOCK - s->offset;
		bool head;

		error = scan_bytes(s, s->at, at, BLOCK, &p);
		if (error < 0)
			return error;
		head = batch_head_read(p, g->nonce, &h);
		/* Both the head and the foot of the first batch are damaged, so
		 * this head belongs to a later batch. */
		if (head && at > s->offset)
			return 0;
		if (head ||
		    (batch_head_read(p + BLOCK - SECTOR, g->nonce, &h) &&
			batch_len(h.sectors, h.records_len) == end)) {
			s->sequence = h.sequence - 1;
			s->state = h.state;
			return 0;
		}
	}
	return 0;
}

static int
segment_begin(struct scan *s)
{
	const struct segment *g = &s->segments[s->at];
	int error = 0;

	s->offset = SEGMENT_HEADER_LEN;
	if (g->copies < 2 || g->changed)
		error = report_problem(s, 0, BLOCK, "damaged", NULL,
		    g->copies == 0
			? "both copies of the segment's header were changed"
			: "the segment's header was changed; nothing is lost");
	if (error == 0 && s->at > 0 &&
	    g->number != s->segments[s->at - 1].number + 1)
		error = handle_gap(
		    s, s->offset, "missing", "the previous segment is missing");
	if (error == 0 && s->at == 0 && g->number > 1)
		error = sequence_begin(s);
	return error;
}

/*
 * Read batches until the segment or the log ends.  read_batch() may return 0
 * without advancing, but only if it has found the next valid batch.  The next
 * call reads that batch, so the loop always makes progress.
 */
static int
read_batches(struct scan *s)
{
	int error = 0;

	while (error == 0) {
		error = read_batch(s);
		if (error == 0)
			set_end(s);
	}
	return error;
}

/*
 * Read the end of a segment again, because a running server may have written
 * more to this segment, and then to the next one.  A segment is complete once
 * the next segment contains data, so check the next segment first.
 */
static int
read_more_batches(struct scan *s)
{
	struct segment *next =
	    s->at + 1 < s->count ? &s->segments[s->at + 1] : NULL;
	uint8_t *p;
	int error;

	if (next == NULL)
		return s->follow ? LOG_DONE : SEGMENT_DONE;
	if (next->size >= 2 * BLOCK) {
		error = scan_bytes(s, s->at + 1, SEGMENT_HEADER_LEN, BLOCK, &p);
		if (error < 0)
			return error;
		next->begun = !sector_is_zero(p);
		evidence_clear(s);
	}
	error = read_batches(s);
	return error == SEGMENT_DONE && s->follow && !next->begun ? LOG_DONE
								  : error;
}

/*
 * Return true if the next segment already contained data before the scan read
 * the current segment.
 */
static bool
next_begun(const struct scan *s)
{
	return s->at + 1 < s->count && s->segments[s->at + 1].begun;
}

static int
segment_scan(struct scan *s, bool from_start)
{
	bool final = !s->live || next_begun(s);
	int error = from_start ? segment_begin(s) : 0;

	if (error == 0)
		error = read_batches(s);
	if (error == SEGMENT_DONE && !final)
		error = read_more_batches(s);
	if (error != SEGMENT_DONE)
		return error;
	if (s->segments[s->at].truncated)
		error = handle_gap(s, s->segments[s->at].size, "damaged",
		    "the file was truncated");
	else if (is_wiped(s))
		error = handle_gap(s, s->segments[s->at].size, "damaged",
		    "the segment has neither a header nor a batch");
	else
		return 0;
	if (error == 0)
		set_end(s);
	return error;
}

static int
segments_scan(struct scan *s, bool from_start, struct errtext *et)
{
	int error = 0;

	for (; s->at < s->count && error == 0; s->at++) {
		error = segment_scan(s, from_start);
		from_start = true;
		if (error == LOG_DONE) {
			set_end(s);
			return 0;
		}
	}
	if (error < 0 && error != -ENOMEM)
		scan_read_failed(s, error, et);
	return error;
}

int
scan_run(
    struct scan *s, const struct scan_visitor *v, void *ctx, struct errtext *et)
{
	s->visitor = v;
	s->ctx = ctx;
	s->at = 0;
	s->offset = SEGMENT_HEADER_LEN;
	s->sequence = 0;
	s->state = 0;
	s->chain = 0;
	s->chain_known = true;
	s->last_is_mark = false;
	s->batches = 0;
	s->synced_segment = SIZE_MAX;
	evidence_clear(s);
	memset(&s->end, 0, sizeof(s->end));
	s->end.offset = SEGMENT_HEADER_LEN;
	return segments_scan(s, true, et);
}

int
scan_more(
    struct scan *s, const struct scan_visitor *v, void *ctx, struct errtext *et)
{
	struct scan fresh;
	uint64_t number = 0;
	size_t at = 0;
	int error;

	error = scan_init(&fresh, s->disk, et);
	if (error < 0)
		return error;
	if (s->count > 0)
		number = s->segments[s->end.segment].number;
	while (number != 0 && at < fresh.count &&
	       fresh.segments[at].number < number)
		at++;
	fresh.visitor = v;
	fresh.ctx = ctx;
	fresh.live = s->live;
	fresh.follow = s->follow;
	fresh.end = s->end;
	fresh.end.segment = at;
	fresh.at = at;
	fresh.offset = s->end.offset;
	fresh.sequence = s->end.sequence;
	fresh.state = s->end.state;
	fresh.chain = s->end.chain;
	fresh.chain_known = s->end.sequence > 0;
	fresh.batches = s->end.batches;
	fresh.synced_segment = SIZE_MAX;
	scan_release(s);
	*s = fresh;
	return segments_scan(s, false, et);
}
