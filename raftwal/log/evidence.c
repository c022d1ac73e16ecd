/*
 * evidence.c - find out whether a place without a valid batch is the end of the
 * log.
 */
#include "raftwal/log/evidence.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/log/scan.h"

static bool
is_zero(const uint8_t *block)
{
	return block[0] == 0 && memcmp(block, block + 1, BLOCK - 1) == 0;
}

static bool
head_at(const struct segment *g, uint64_t offset, const uint8_t *block,
    struct batch_head *h)
{
	return batch_head_read(block, g->nonce, h) &&
	       batch_len(h->sectors, h->records_len) <= g->size - offset;
}

static int
place_add(struct heads *heads, uint64_t offset, const struct batch_head *h)
{
	struct head_place *more;

	if (heads->count == heads->cap) {
		heads->cap = heads->cap == 0 ? 64 : heads->cap * 2;
		more = reallocarray(heads->place, heads->cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		heads->place = more;
	}
	heads->place[heads->count++] =
	    (struct head_place){offset, h->synced, *h};
	return 0;
}

/*
 * Read all batch heads between the scan's offset and the end of the segment,
 * and find the last nonzero byte.
 */
static int
heads_read(struct scan *s)
{
	const struct segment *g = &s->segments[s->at];
	struct heads *heads = &s->heads;

	heads->is_known = false;
	heads->segment = s->at;
	heads->from = heads->end = s->offset;
	heads->count = 0;
	for (uint64_t at = s->offset; at + BLOCK <= g->size; at += BLOCK) {
		struct batch_head h;
		uint8_t *p;
		int error = scan_bytes(s, s->at, at, BLOCK, &p);

		if (error == 0 && !is_zero(p)) {
			for (unsigned k = 0; k < BLOCK; k += SECTOR)
				if (!sector_is_zero(p + k))
					heads->end = at + k + SECTOR;
			if (head_at(g, at, p, &h))
				error = place_add(heads, at, &h);
		}
		if (error < 0)
			return error;
	}
	for (size_t i = heads->count; i-- > 1;)
		if (heads->place[i].synced > heads->place[i - 1].synced)
			heads->place[i - 1].synced = heads->place[i].synced;
	heads->is_known = true;
	return 0;
}

static void
heads_after(const struct scan *s, uint64_t from, struct evidence *e)
{
	const struct heads *heads = &s->heads;
	size_t lo = 0, hi = heads->count;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (heads->place[mid].offset < from)
			lo = mid + 1;
		else
			hi = mid;
	}
	/* Skip batches that the scan has passed already. */
	while (
	    lo < heads->count && heads->place[lo].head.sequence <= s->sequence)
		lo++;
	if (lo == heads->count)
		return;
	e->synced = heads->place[lo].synced;
	e->next_known = e->next_here = true;
	e->next_offset = heads->place[lo].offset;
	e->next = heads->place[lo].head;
}

/* Find out whether a segment contains any data. */
static int
is_written(struct scan *s, size_t segment, bool *out)
{
	struct segment *g = &s->segments[segment];

	*out = g->written;
	for (uint64_t at = SEGMENT_HEADER_LEN;
	     !*out && !g->blank && at + BLOCK <= g->size; at += BLOCK) {
		uint8_t *p;
		int error = scan_bytes(s, segment, at, BLOCK, &p);

		if (error < 0)
			return error;
		*out = !is_zero(p);
	}
	g->written = *out;
	g->blank = !*out;
	return 0;
}

static int
first_head(struct scan *s, size_t segment, struct batch_head *h, bool *found)
{
	const struct segment *g = &s->segments[segment];

	*found = false;
	for (uint64_t at = SEGMENT_HEADER_LEN; !*found && at + BLOCK <= g->size;
	     at += BLOCK) {
		uint8_t *p;
		int error = scan_bytes(s, segment, at, BLOCK, &p);

		if (error < 0)
			return error;
		*found = head_at(g, at, p, h) && h->sequence > s->sequence;
	}
	return 0;
}

/* Find the first batch head in the segments that follow segment s->at. */
static int
later_find(struct scan *s)
{
	struct heads *heads = &s->heads;
	bool found = false;
	int error = 0;

	if (heads->is_later_known && s->at + 1 >= heads->begin &&
	    (heads->found == s->count ||
		(heads->found > s->at && heads->later.sequence > s->sequence)))
		return 0;
	heads->is_later_known = false;
	heads->begin = heads->found = s->at + 1;
	while (error == 0 && heads->found < s->count) {
		error = is_written(s, heads->found, &found);
		if (error == 0 && found)
			error =
			    first_head(s, heads->found, &heads->later, &found);
		if (found)
			break;
		heads->found++;
	}
	heads->is_later_known = error == 0;
	return error;
}

int
evidence_end(struct scan *s, struct evidence *e)
{
	const struct heads *heads = &s->heads;
	int error = 0;

	memset(e, 0, sizeof(*e));
	e->is_cached = heads->is_known && heads->segment == s->at &&
		       heads->from <= s->offset;
	if (!e->is_cached)
		error = heads_read(s);
	e->end = heads->end > s->offset ? heads->end : s->offset;
	return error;
}

int
evidence_find(struct scan *s, uint64_t from, struct evidence *e)
{
	const struct heads *heads = &s->heads;
	int error = evidence_end(s, e);

	if (error < 0)
		return error;
	heads_after(s, from, e);
	for (size_t i = s->at + 1; i < s->count && !e->later_segment; i++) {
		e->is_cached |= s->segments[i].blank;
		error = is_written(s, i, &e->later_segment);
		if (error < 0)
			return error;
	}
	if (e->next_known || !e->later_segment)
		return 0;
	error = later_find(s);
	if (error == 0 && heads->found < s->count) {
		e->next_known = true;
		e->next = heads->later;
	}
	return error;
}

void
evidence_clear(struct scan *s)
{
	s->heads.is_known = s->heads.is_later_known = false;
	for (size_t i = 0; i < s->count; i++)
		s->segments[i].blank = false;
	scan_close_file(s);
}

void
evidence_release(struct scan *s)
{
	free(s->heads.place);
	memset(&s->heads, 0, sizeof(s->heads));
}
