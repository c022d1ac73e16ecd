/*
 * index_build.c - build the index of a segment.
 */
#include "raftwal/archive/index_build.h"

#include <errno.h>
#include <stdlib.h>

#include "raftwal/archive/segment_file.h"
#include "raftwal/log/last_batch.h"

/* ---- while the segment is written -------------------------------------- */

struct index_writer {
	uint32_t group;
	uint64_t segment;	   /* of the last batch; 0: no batch yet */
	struct entry_index *index; /* NULL: this segment gets no index */
};

struct index_writer *
index_writer_new(uint32_t group)
{
	struct index_writer *w = calloc(1, sizeof(*w));

	if (w != NULL)
		w->group = group;
	return w;
}

void
index_writer_free(struct index_writer *w)
{
	if (w != NULL)
		entry_index_free(w->index);
	free(w);
}

/* Add the records of one piece of a batch, and advance b->records. */
static int
add_piece(
    struct index_writer *w, const struct iovec *piece, struct last_batch *b)
{
	const uint8_t *p = piece->iov_base;
	struct record r;
	int error = 0;

	for (size_t at = 0, size; at < piece->iov_len && error == 0;
	     at += size, b->records += size) {
		size = record_decode(p + at, &r);
		if (!record_is_entry(r.kind) || r.group != w->group)
			continue;
		error = entry_index_add(w->index, &r, b->records);
		w->index->anchor =
		    (struct index_anchor){(uint32_t)b->offset, b->check};
	}
	return error;
}

struct entry_index *
index_writer_add(struct index_writer *w, const struct wal *wal,
    const struct iovec *iov, int count)
{
	struct last_batch batch = wal_last_batch(wal, iov, count);
	uint64_t segment = wal_last_segment(wal);
	struct entry_index *complete = NULL;

	if (segment != w->segment) {
		complete = w->index;
		/* After a start, the segment may already have entries. */
		w->index = w->segment != 0 ? entry_index_new(segment) : NULL;
		w->segment = segment;
	}
	for (int i = 0; i < count && w->index != NULL; i++)
		if (add_piece(w, &iov[i], &batch) < 0) {
			entry_index_free(w->index);
			w->index = NULL;
		}
	return complete;
}

/* ---- from the file ----------------------------------------------------- */

int
index_build_init(struct index_build *b, uint32_t group, uint64_t segment)
{
	*b = (struct index_build){.index = entry_index_new(segment),
	    .group = group,
	    .offset = SEGMENT_HEADER_LEN};
	return b->index == NULL ? -ENOMEM : 0;
}

int
index_build_step(struct index_build *b, struct segment_file *s)
{
	uint64_t offset = b->offset;
	struct batch_head h;
	struct record r;
	size_t at, end, size;
	uint8_t *p;
	int error = segment_file_next(s, &offset, &h, &p);

	b->has_damage |= offset != b->offset;
	if (error <= 0)
		return error;
	at = (size_t)h.sectors * SECTOR;
	for (end = at + h.records_len; at < end; at += size) {
		size = record_read(p + at, end - at, &r);
		if (size == 0) {
			b->has_damage = true;
			size = segment_peek_record(p + at, end - at, &r);
			if (size == 0)
				break;
		} else if (record_is_entry(r.kind)) {
			if (b->group == INDEX_FIRST_GROUP)
				b->group = r.group;
			if (r.group != b->group)
				continue;
			error = entry_index_add(b->index, &r, offset + at);
			if (error < 0)
				return error;
			b->index->anchor =
			    (struct index_anchor){(uint32_t)offset, h.check};
		}
	}
	b->sequence = h.sequence;
	b->offset = offset + batch_len(h.sectors, h.records_len);
	return 1;
}
