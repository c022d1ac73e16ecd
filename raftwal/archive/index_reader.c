/*
 * index_reader.c - read only the entries with one key.
 */
#include "raftwal/archive/index_reader.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/archive/index_build.h"
#include "raftwal/archive/index_file.h"
#include "raftwal/archive/segment_file.h"
#include "raftwal/file/bytes.h"
#include "raftwal/log/scan.h"

#define AHEAD_LEN (32u << 10) /* smallest read while an index is built */
#define EXTENTS_MAX 512 /* per call, because each can need a disk access */
/* segments that may have only replaced entries before the wanted one */
#define SKIPPED_MAX 64
#define PART_LEN (256u << 10) /* see read_in_parts() */

/* Results of a search in one segment, in addition to -errno. */
enum {
	FOUND,
	LATER,	 /* the entry can only be in a later segment */
	BUILDING /* the index is not ready yet */
};

struct held_index {
	struct index_build build; /* build.index is NULL in a free slot */
	uint64_t nonce;
	uint64_t used; /* value of index_reader.calls */
	bool is_complete;
};

struct index_reader {
	struct archive_view archive;
	struct stream_log *log;
	uint32_t group;
	struct segment_file segment; /* open only during a call */
	struct held_index held[INDEX_HELD_MAX];
	/* Only one complete segment is indexed at a time.  Otherwise many
	 * readers could evict each other's unfinished work forever. */
	struct held_index *building;
	uint64_t calls;
	/* result of a search: all extents of the key up to entry `last` */
	struct index_extent extent[EXTENTS_MAX];
	int extents;
	uint64_t last;
};

struct index_reader *
index_reader_new(const struct disk *d, struct stream_log *log, uint32_t group)
{
	struct index_reader *r = calloc(1, sizeof(*r));

	if (r == NULL)
		return NULL;
	r->archive = (struct archive_view){.under = *d, .last = UINT64_MAX};
	r->segment.disk = archive_view_disk(&r->archive);
	r->segment.ahead_len = AHEAD_LEN;
	r->log = log;
	r->group = group;
	return r;
}

void
index_reader_free(struct index_reader *r)
{
	if (r == NULL)
		return;
	for (int i = 0; i < INDEX_HELD_MAX; i++)
		entry_index_free(r->held[i].build.index);
	segment_file_release(&r->segment);
	free(r);
}

/* ---- indexes in memory ------------------------------------------------- */

static void
drop_held(struct index_reader *r, struct held_index *h)
{
	if (h == NULL)
		return;
	entry_index_free(h->build.index);
	*h = (struct held_index){0};
	if (r->building == h)
		r->building = NULL;
}

static struct held_index *
find_held(struct index_reader *r, uint64_t segment)
{
	for (struct held_index *h = r->held; h < r->held + INDEX_HELD_MAX; h++)
		if (h->build.index != NULL &&
		    h->build.index->segment == segment)
			return h;
	return NULL;
}

/* Return a slot for the open segment.  Evict the least recently used ones. */
static struct held_index *
add_held(struct index_reader *r)
{
	for (;;) {
		struct held_index *unused = NULL, *oldest = NULL;
		size_t bytes = 0;

		for (int i = 0; i < INDEX_HELD_MAX; i++) {
			struct held_index *h = &r->held[i];

			if (h->build.index == NULL) {
				unused = h;
			} else if (h != r->building) {
				bytes += h->build.index->bytes;
				if (oldest == NULL || h->used < oldest->used)
					oldest = h;
			}
		}
		if (unused != NULL && bytes <= INDEX_HELD_BYTES_MAX) {
			unused->nonce = r->segment.nonce;
			unused->used = r->calls;
			return unused;
		}
		drop_held(r, oldest);
	}
}

int
index_reader_store(struct index_reader *r, struct entry_index *x)
{
	int error = segment_file_open(&r->segment, x->segment);

	drop_held(r, find_held(r, x->segment));
	if (error == 0)
		error =
		    index_file_write(&r->archive.under, x, r->segment.nonce);
	if (error < 0 && r->segment.file != NULL) {
		struct held_index *h = add_held(r);

		h->build.index = x;
		h->is_complete = true;
	} else {
		entry_index_free(x);
	}
	segment_file_close(&r->segment);
	return error;
}

/* ---- searching --------------------------------------------------------- */

/* Set r->last if the run has the first entry of the query. */
static int
search_run(struct index_reader *r, const struct index_run *run,
    const struct index_query *q)
{
	if (run->term < q->term ||
	    (run->term == q->term && run->last < q->from))
		return LATER;
	if (run->term > q->term || run->first > q->from)
		return -ENOENT;
	r->last = run->last < q->to ? run->last : q->to;
	return FOUND;
}

static int
search_memory(struct index_reader *r, const struct entry_index *x,
    const struct index_query *q)
{
	const struct index_extent *e;
	size_t count = entry_index_find(x, q->key, q->from, &e);
	int result = LATER;

	for (uint32_t i = 0; i < x->runs && result == LATER; i++)
		result = search_run(r, &x->run[i], q);
	r->extents = 0;
	for (size_t i = 0; result == FOUND && i < count && i < EXTENTS_MAX &&
			   e[i].first <= r->last;
	     i++)
		r->extent[r->extents++] = e[i];
	return result;
}

/* Search the index file.  Return -EBADMSG if the file is of no use. */
static int
search_file(struct index_reader *r, const struct index_query *q)
{
	struct index_file f;
	struct index_run run;
	int result = LATER;

	if (index_file_open_for(&f, &r->segment) < 0)
		return -EBADMSG;
	for (uint32_t i = 0; i < f.runs && result == LATER; i++)
		result = index_file_run(&f, i, &run) < 0
			     ? -EBADMSG
			     : search_run(r, &run, q);
	if (result == FOUND) {
		r->extents = index_file_find(
		    &f, q->key, q->from, r->last, r->extent, EXTENTS_MAX);
		if (r->extents < 0)
			result = -EBADMSG;
	}
	index_file_close(&f);
	return result;
}

/* ---- building ---------------------------------------------------------- */

/*
 * Return the sequence number of the first batch after the open segment.  Return
 * 0 if the segment is unfinished: the next one is missing, or has no batch yet.
 */
static uint64_t
next_sequence(const struct index_reader *r)
{
	const struct disk *d = &r->segment.disk;
	char path[SEGMENT_PATH_LEN];
	struct batch_head h;
	struct disk_file *f;
	uint8_t head[SECTOR];
	int64_t n;

	segment_path(r->segment.number + 1, path);
	if (d->ops->open(d->ctx, path, DISK_READ, &f) < 0)
		return 0;
	n = d->ops->read(d->ctx, f, head, SECTOR, SEGMENT_HEADER_LEN);
	d->ops->close(d->ctx, f);
	return n == SECTOR && batch_head_read(head, get_le64(head + 8), &h)
		   ? h.sequence
		   : 0;
}

/*
 * Do one step for the segment r->building.  Return BUILDING, an error, or FOUND
 * if its index is complete.  *has_file says whether the file was written.
 */
static int
build_complete(struct index_reader *r, bool *has_file)
{
	struct held_index *h = r->building;
	uint64_t until = h->build.offset + INDEX_STEP_LEN;
	int more = segment_file_open(&r->segment, h->build.index->segment);

	if (more == 0)
		more = r->segment.nonce == h->nonce ? 1 : -ESTALE;
	while (more > 0 && h->build.offset < until)
		more = index_build_step(&h->build, &r->segment);
	if (more > 0)
		return BUILDING;
	if (more < 0) {
		drop_held(r, h);
		return more;
	}
	r->building = NULL;
	h->is_complete = true;
	/* Lost sectors can look like the end of the segment. */
	*has_file =
	    !h->build.has_damage && h->build.sequence + 1 == next_sequence(r) &&
	    index_file_write(&r->archive.under, h->build.index, h->nonce) == 0;
	return FOUND;
}

/* Help to finish the index that another query has begun. */
static int
build_other(struct index_reader *r)
{
	struct held_index *h = r->building;
	bool has_file = false;

	(void)build_complete(r, &has_file);
	if (has_file)
		drop_held(r, h);
	return BUILDING;
}

/*
 * Index the unfinished segment only as far as the query needs it, because later
 * batches may not be durable.
 */
static int
build_unfinished(
    struct index_reader *r, struct held_index *h, const struct index_query *q)
{
	const struct entry_index *x = h->build.index;
	uint64_t until = h->build.offset + INDEX_STEP_LEN;
	int more = 1, result;

	while (
	    more > 0 && h->build.offset < until &&
	    (entry_index_last(x) < q->to || x->run[x->runs - 1].term < q->term))
		more = index_build_step(&h->build, &r->segment);
	if (more < 0) {
		drop_held(r, h);
		return more;
	}
	result = search_memory(r, x, q);
	return result == LATER && h->build.offset >= until ? BUILDING : result;
}

/* Search the index in memory, and build it as far as necessary. */
static int
search_held(
    struct index_reader *r, struct held_index *h, const struct index_query *q)
{
	bool has_file = false;
	int result;

	h->used = r->calls;
	if (!h->is_complete) {
		if (h != r->building && next_sequence(r) == 0)
			return build_unfinished(r, h, q);
		if (r->building != NULL && r->building != h)
			return build_other(r);
		r->building = h;
		result = build_complete(r, &has_file);
		if (result != FOUND)
			return result;
	}
	result = search_memory(r, h->build.index, q);
	if (has_file)
		drop_held(r, h);
	return result;
}

/* Begin to build the index of the open segment. */
static struct held_index *
begin_build(struct index_reader *r)
{
	struct held_index *h = add_held(r);

	return index_build_init(&h->build, r->group, r->segment.number) == 0
		   ? h
		   : NULL;
}

static int
search_segment(
    struct index_reader *r, uint64_t number, const struct index_query *q)
{
	struct held_index *h = find_held(r, number);
	int result = segment_file_open(&r->segment, number);

	if (result < 0)
		return result;
	if (h != NULL && h->nonce == r->segment.nonce)
		return search_held(r, h, q);
	drop_held(r, h);
	result = search_file(r, q);
	if (result != -EBADMSG)
		return result;
	h = begin_build(r);
	return h == NULL ? -ENOMEM : search_held(r, h, q);
}

/* Search the segment that has the entry according to the cached list. */
static int
search_known(struct index_reader *r, const struct index_query *q)
{
	uint64_t known;
	int error = stream_log_known_segment(r->log, q->from, &known);

	if (error < 0)
		return error;
	return known == 0 ? -ENOENT : search_segment(r, known, q);
}

static int
search_log(struct index_reader *r, const struct index_query *q)
{
	uint64_t number;
	int result = search_known(r, q);

	if (result == LATER && stream_log_extend(r->log) == 0)
		result = search_known(r, q);
	if (result == FOUND || result == BUILDING)
		return result;
	/* The list of segments may be out of date. */
	result = stream_log_segment(r->log, q->from, &number);
	if (result < 0 || number == 0)
		return result < 0 ? result : -ENOENT;
	result = LATER;
	for (int i = 0; i < SKIPPED_MAX && result == LATER; i++)
		result = search_segment(r, number + (uint64_t)i, q);
	if (result != LATER && result != -ENOENT)
		return result;
	/* The segment may have grown since its index file was written. */
	if (find_held(r, number) == NULL &&
	    segment_file_open(&r->segment, number) == 0)
		(void)begin_build(r);
	return -ENOENT;
}

/* ---- reading ----------------------------------------------------------- */

/*
 * Check the entries of an extent at `p`, which is in the free part of the
 * buffer.  Append the wanted ones to the result.
 */
static int
take_extent(const struct index_reader *r, const struct index_extent *e,
    const uint8_t *p, const struct index_query *q, struct index_result *out)
{
	size_t at = 0, begin = 0, size;
	struct record record;

	for (uint64_t i = e->first; i - e->first < e->count && i <= r->last;
	     i++, at += size) {
		size = record_read(p + at, e->len - at, &record);
		if (size == 0 || !record_is_entry(record.kind) ||
		    record.group != r->group || record.index != i ||
		    (i >= q->from && record.term != q->term))
			return -EBADMSG;
		if (i < q->from)
			begin = at + size;
	}
	if (p + begin != out->buf + out->len)
		memmove(out->buf + out->len, p + begin, at - begin);
	out->len += at - begin;
	return 0;
}

/*
 * Return the number of extents, beginning with extent `first`, that one read of
 * at most `room` bytes gets.  A quarter of the read may be unwanted bytes.
 */
static int
count_neighbours(const struct index_reader *r, int first, size_t room)
{
	const struct index_extent *e = &r->extent[first];
	uint64_t wanted = 0, end = e->offset;
	int n;

	for (n = 0; first + n < r->extents && e[n].offset >= end; n++) {
		end = (uint64_t)e[n].offset + e[n].len;
		wanted += e[n].len;
		if (end - e->offset > room ||
		    end - e->offset > wanted + wanted / 3)
			break;
	}
	return n;
}

/*
 * Linux takes a single read of a newly opened file for a random access, and
 * caches it in small pages.  For consecutive reads, it uses large pages, which
 * halves the processor time of this read and saves a third of each later one.
 */
static int
read_in_parts(struct segment_file *s, uint8_t *p, size_t len, uint64_t offset)
{
	for (size_t at = 0, part; at < len; at += part) {
		int64_t n;

		part = len - at < PART_LEN ? len - at : PART_LEN;
		n = s->disk.ops->read(
		    s->disk.ctx, s->file, p + at, part, offset + at);
		if (n != (int64_t)part)
			return n < 0 && n != -EIO ? (int)n : -EBADMSG;
	}
	return 0;
}

/* Read `count` extents together, and advance *next after each one. */
static int
read_neighbours(struct index_reader *r, int *next, int count,
    const struct index_query *q, struct index_result *out)
{
	const struct index_extent *e = &r->extent[*next];
	size_t len =
	    (size_t)(e[count - 1].offset - e->offset) + e[count - 1].len;
	uint8_t *p = out->buf + out->len;
	const int error = read_in_parts(&r->segment, p, len, e->offset);

	if (error < 0)
		return error;
	for (int i = 0; i < count; i++, ++*next)
		if (take_extent(
			r, &e[i], p + (e[i].offset - e->offset), q, out) < 0)
			return -EBADMSG;
	return 0;
}

static int
read_extents(struct index_reader *r, const struct index_query *q,
    struct index_result *out)
{
	const struct index_extent *e = r->extent;
	int next = 0, error = 0, count;

	while (next < r->extents && error == 0 &&
	       (count = count_neighbours(r, next, out->cap - out->len)) > 0)
		error = read_neighbours(r, &next, count, q, out);
	if (next == 0 && r->extents > 0) {
		out->len = e->len;
		return error < 0 ? error : -EMSGSIZE;
	}
	/* The next call reports an error after the first extent. */
	out->last = r->last;
	if (next < r->extents)
		out->last = e[next].first - 1;
	else if (next == EXTENTS_MAX &&
		 e[next - 1].first + e[next - 1].count <= r->last)
		out->last = e[next - 1].first + e[next - 1].count - 1;
	return 0;
}

int
index_reader_read(struct index_reader *r, const struct index_query *q,
    struct index_result *out)
{
	int result;

	r->calls++;
	out->len = 0;
	out->last = q->from - 1;
	result = search_log(r, q);
	if (result == FOUND) {
		result = read_extents(r, q, out);
		/* The positions may be out of date, so build the index again.
		 * If the segment is damaged, the new index lacks the entry. */
		if (result == -EBADMSG) {
			drop_held(r, find_held(r, r->segment.number));
			(void)begin_build(r);
		}
	}
	segment_file_close(&r->segment);
	return result == BUILDING ? 0 : result;
}
