/*
 * stream_log.c - read entries of a stream group, including old entries that the
 * server does not read at startup.
 */
#include "raftwal/archive/stream_log.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/archive/archive_view.h"
#include "raftwal/archive/index_file.h"
#include "raftwal/archive/segment_file.h"
#include "raftwal/log/scan.h"
#include "raftwal/log/segment_format.h"

#define WINDOW_LEN (1u << 20) /* bytes per read */
/* number of recent reads whose end position is cached */
#define PLACES 64
/* Maximum number of later segments to search for an intact copy of an entry. */
#define AGAIN_MAX 64
#define HEAD_COPIES 13 /* summaries in the first sector of a batch */

struct kept_segment {
	uint64_t number;
	uint64_t first; /* index of the first entry; 0: unknown or none */
	bool empty;	/* the segment contains no entry */
};

/*
 * A position at which a read can continue: entry `index` is in this batch or a
 * later one.
 */
struct place {
	uint64_t index, number, offset;
};

struct stream_log {
	struct archive_view archive;
	struct disk disk; /* result of archive_view_disk() */
	uint32_t group;
	struct kept_segment *segment; /* in ascending order */
	size_t count, cap;
	struct place place[PLACES];
	unsigned place_next;
	struct segment_file file;
	bool has_no_stray_index; /* each index file has its segment */
};

/* ---- segments ---------------------------------------------------------- */

static int
add_segment(struct stream_log *k, uint64_t number)
{
	struct kept_segment *more;
	size_t cap;

	if (k->count == k->cap) {
		cap = k->cap == 0 ? 64 : k->cap * 2;
		more = reallocarray(k->segment, cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		k->segment = more;
		k->cap = cap;
	}
	k->segment[k->count++] = (struct kept_segment){.number = number};
	return 0;
}

static int
add_name(void *arg, const char *name)
{
	uint64_t number;

	return segment_name_parse(name, &number) ? add_segment(arg, number) : 0;
}

/* Return 0 if a segment exists, otherwise -ENOENT or another error. */
static int
probe_segment(const struct stream_log *k, uint64_t number)
{
	char path[SEGMENT_PATH_LEN];
	struct disk_file *f;
	int error;

	segment_path(number, path);
	error = k->disk.ops->open(k->disk.ctx, path, DISK_READ, &f);
	if (error == 0)
		k->disk.ops->close(k->disk.ctx, f);
	return error;
}

/* List all segments.  Keep the cached data for segments that still exist. */
static int
list_segments(struct stream_log *k)
{
	struct kept_segment *before = k->segment;
	size_t count = k->count, at = 0;
	int error;

	k->segment = NULL;
	k->count = k->cap = 0;
	error = k->disk.ops->list(k->disk.ctx, "wal", add_name, k);
	for (size_t i = 0; i < k->count; i++) {
		while (at < count && before[at].number < k->segment[i].number)
			at++;
		if (at < count && before[at].number == k->segment[i].number &&
		    !before[at].empty)
			k->segment[i] = before[at];
	}
	free(before);
	return error == -ENOENT ? 0 : error;
}

static bool
is_entry(const struct stream_log *k, const struct record *r)
{
	return record_is_entry(r->kind) && r->group == k->group;
}

/*
 * Return the index of the open segment's first entry if the first sector of its
 * first batch names this entry.  Otherwise return 0.
 */
static uint64_t
first_entry_of_head(struct stream_log *k)
{
	struct record_copy c;
	struct batch_head h;
	uint8_t *p;

	if (segment_file_head(&k->file, SEGMENT_HEADER_LEN, &h, &p) <= 0)
		return 0;
	for (uint32_t i = 0; i < h.count && i < HEAD_COPIES; i++)
		if (batch_copy(p, &h, i, &c) && c.group == k->group &&
		    record_is_entry((enum record_kind)c.kind))
			return c.index;
	return 0;
}

/* Find the first entry of a segment, and set s->first or s->empty. */
static int
find_first_entry(struct stream_log *k, struct kept_segment *s)
{
	uint64_t offset = SEGMENT_HEADER_LEN;
	struct batch_head h;
	struct record r;
	uint8_t *p;
	int error;

	if (s->first != 0 || s->empty)
		return 0;
	error = segment_file_open(&k->file, s->number);
	/* Treat an unreadable segment like one without entries. */
	s->empty = error == -EBADMSG;
	if (error < 0)
		return s->empty ? 0 : error;
	s->first = first_entry_of_head(k);
	if (s->first != 0)
		return 0;
	while ((error = segment_file_next(&k->file, &offset, &h, &p)) > 0) {
		size_t at = 0, size;

		p += (size_t)h.sectors * SECTOR;
		for (uint32_t i = 0; i < h.count; i++, at += size) {
			size =
			    segment_peek_record(p + at, h.records_len - at, &r);
			if (size == 0)
				break;
			if (is_entry(k, &r) &&
			    record_read(p + at, size, &r) == size) {
				s->first = r.index;
				return 0;
			}
		}
		offset += batch_len(h.sectors, h.records_len);
	}
	s->empty = error == 0;
	return error;
}

/*
 * Use a binary search to find the last segment whose first entry has an index
 * <= `index`.  All valid entries at or above `index` are in that segment or in
 * later ones; archive_view.c explains why.
 */
static int
find_segment(struct stream_log *k, uint64_t index, size_t *found)
{
	size_t low = 0, high = k->count;
	int error = 0;

	while (high - low > 1 && error == 0) {
		size_t mid = low + (high - low) / 2, look = mid;

		/* A segment without entries has no index to compare.  Use the
		 * nearest earlier segment with entries. */
		while ((error = find_first_entry(k, &k->segment[look])) == 0 &&
		       k->segment[look].empty && look > low + 1)
			look--;
		if (error == 0 && !k->segment[look].empty &&
		    k->segment[look].first <= index)
			low = look;
		else
			high = look;
	}
	*found = low;
	return error;
}

/* ---- reading ----------------------------------------------------------- */

struct reading {
	uint64_t next, to, term;
	uint8_t *buf;
	size_t cap, len;
	size_t wanted; /* size of the first entry if it does not fit */
	bool full;
	bool again; /* the first entry is damaged; search for another copy */
};

/*
 * Copy the requested entries from a batch to rd->buf.  Return -EBADMSG if the
 * next expected entry is damaged.  The entry also counts as damaged if a later
 * entry of the same term appears first.
 */
static int
copy_entries(const struct stream_log *k, struct reading *rd, const uint8_t *p,
    const struct batch_head *h)
{
	struct record r;
	size_t at = 0, size;

	p += (size_t)h->sectors * SECTOR;
	for (uint32_t i = 0; i < h->count && rd->next <= rd->to;
	     i++, at += size) {
		bool seeks = rd->again && rd->len == 0;

		size = segment_peek_record(p + at, h->records_len - at, &r);
		if (size == 0)
			return 0;
		if (!is_entry(k, &r) || r.index < rd->next ||
		    r.term != rd->term)
			continue;
		if (r.index > rd->next) {
			if (!seeks && record_read(p + at, size, &r) == size)
				return -EBADMSG;
			continue;
		}
		if (size > rd->cap - rd->len) {
			rd->wanted = rd->len == 0 ? size : 0;
			rd->full = true;
			return 0;
		}
		if (record_read(p + at, size, &r) != size) {
			if (seeks)
				continue;
			return -EBADMSG;
		}
		memcpy(rd->buf + rd->len, p + at, size);
		rd->len += size;
		rd->next++;
	}
	return 0;
}

/*
 * Find the position at which to start reading entry `index`: either the
 * position where an earlier read ended, or the start of a segment.
 */
static int
find_start(struct stream_log *k, uint64_t index, size_t *i, uint64_t *offset)
{
	*offset = SEGMENT_HEADER_LEN;
	for (unsigned n = 0; n < PLACES; n++) {
		const struct place *p = &k->place[n];

		if (p->index != index || p->number == 0)
			continue;
		for (*i = 0; *i < k->count; (*i)++)
			if (k->segment[*i].number == p->number) {
				*offset = p->offset;
				return 0;
			}
	}
	return find_segment(k, index, i);
}

static void
store_place(
    struct stream_log *k, uint64_t index, uint64_t number, uint64_t offset)
{
	unsigned n = 0;

	while (n < PLACES && k->place[n].index != index)
		n++;
	if (n == PLACES)
		n = k->place_next++ % PLACES;
	k->place[n] = (struct place){index, number, offset};
}

/*
 * Read entries, beginning at `offset` in segment i.  Stop when all entries are
 * read, the buffer is full, or segment `end` is reached.
 */
static int
read_segments(struct stream_log *k, struct reading *rd, size_t i, size_t end,
    uint64_t offset)
{
	uint64_t passed = 0, first = rd->next;
	struct batch_head h;
	uint8_t *p;
	int error = 0;

	for (; i < end; i++, offset = SEGMENT_HEADER_LEN) {
		error = segment_file_open(&k->file, k->segment[i].number);
		if (error == -EBADMSG) {
			error = 0;
			continue;
		}
		while (error == 0 && (error = segment_file_next(
					  &k->file, &offset, &h, &p)) > 0) {
			error = copy_entries(k, rd, p, &h);
			if (error < 0)
				return error;
			if (rd->full || rd->next > rd->to) {
				store_place(
				    k, rd->next, k->file.number, offset);
				return 0;
			}
			offset += batch_len(h.sectors, h.records_len);
			passed += batch_len(h.sectors, h.records_len);
			if (passed > STREAM_LOG_SEEK_MAX)
				return rd->next > first ? 0 : -ENOENT;
		}
		if (error < 0)
			return error;
	}
	return rd->next > first ? 0 : -ENOENT;
}

/*
 * Search for another copy of a damaged entry.  If the damage occurred before
 * the segment was archived, a leader has resent the lost entries.  The new copy
 * is later in the same segment, or in a later one.
 */
static int
read_again(struct stream_log *k, struct reading *rd, size_t i)
{
	size_t found = i;
	int error;

	rd->again = true;
	error = read_segments(k, rd, i, i + 1, SEGMENT_HEADER_LEN);
	if (error != -ENOENT || rd->full)
		return error;
	error = 0;
	for (size_t n = i + 1; n < k->count && n <= i + AGAIN_MAX && error == 0;
	     n++) {
		error = find_first_entry(k, &k->segment[n]);
		if (error == 0 && !k->segment[n].empty &&
		    k->segment[n].first <= rd->next)
			found = n;
	}
	if (error < 0 || found == i)
		return error < 0 ? error : -EBADMSG;
	return read_segments(k, rd, found, k->count, SEGMENT_HEADER_LEN);
}

int
stream_log_read(struct stream_log *k, uint64_t from, uint64_t to, uint64_t term,
    uint8_t *buf, size_t cap, size_t *len, uint64_t *last)
{
	struct reading rd = {
	    .next = from, .to = to, .term = term, .buf = buf, .cap = cap};
	uint64_t offset;
	size_t i;
	int error = -ENOENT;

	/*
	 * The server may move and create segments during a read.  If an entry
	 * is not found, the second attempt lists the segments again.  The third
	 * attempt also discards all cached data about the segments, because
	 * some segments may have been rebuilt; see rebuild_segment.h.
	 */
	for (int tries = 0; tries < 3 && rd.next == from &&
			    (error == -ENOENT || error == -EBADMSG);
	     tries++) {
		if (tries > 0 || k->count == 0) {
			segment_file_close(&k->file);
			memset(k->place, 0, sizeof(k->place));
			if (tries == 2)
				k->count = 0;
			error = list_segments(k);
			if (error < 0)
				return error;
		}
		error =
		    k->count == 0 ? -ENOENT : find_start(k, from, &i, &offset);
		if (error == 0)
			error = read_segments(k, &rd, i, k->count, offset);
		if (error == -EBADMSG && tries == 1)
			error = read_again(k, &rd, i);
	}
	/* Return the entries that were read, even after an error.  The next
	 * call reports the error. */
	if (rd.next > from) {
		*len = rd.len;
		*last = rd.next - 1;
		return 0;
	}
	if (error == 0 && rd.full) {
		*len = rd.wanted;
		return -EMSGSIZE;
	}
	/* The entry was in a segment that has been deleted. */
	if (error == -EBADMSG && find_first_entry(k, &k->segment[0]) == 0 &&
	    k->segment[0].first > from)
		return -ENOENT;
	return error == 0 ? -ENOENT : error;
}

int
stream_log_known_segment(struct stream_log *k, uint64_t index, uint64_t *number)
{
	size_t i = 0;
	int error = find_segment(k, index, &i);

	*number = error == 0 && k->count > 0 ? k->segment[i].number : 0;
	return error;
}

int
stream_log_extend(struct stream_log *k)
{
	int error = k->count > 0 ? 0 : -ENOENT;

	/* The last segments may have received their first entries. */
	for (size_t i = k->count; i > 0 && k->segment[i - 1].first == 0; i--)
		k->segment[i - 1].empty = false;
	segment_file_close(&k->file);
	while (error == 0) {
		const uint64_t next = k->segment[k->count - 1].number + 1;

		error = probe_segment(k, next);
		if (error == 0)
			error = add_segment(k, next);
	}
	return error == -ENOENT ? 0 : error;
}

int
stream_log_segment(struct stream_log *k, uint64_t index, uint64_t *number)
{
	int error = list_segments(k);

	*number = 0;
	return error < 0 ? error : stream_log_known_segment(k, index, number);
}

/* ---- missing segments -------------------------------------------------- */

/* Set *index to the first entry from segment i on, if there is one. */
static int
find_entry_after(struct stream_log *k, size_t i, uint64_t *index)
{
	int error = 0;

	while (i < k->count &&
	       (error = find_first_entry(k, &k->segment[i])) == 0 &&
	       k->segment[i].empty)
		i++;
	if (error == 0 && i < k->count)
		*index = k->segment[i].first;
	return error;
}

int
stream_log_find_next(struct stream_log *k, uint64_t index, uint64_t *first)
{
	size_t at = 0;
	int error = list_segments(k);

	*first = 0;
	if (error == 0)
		error = find_entry_after(k, 0, first);
	/* The segment may have been deleted already. */
	if (error == 0 && *first <= index) {
		*first = 0;
		error = find_segment(k, index, &at);
		if (error == 0)
			error = find_entry_after(k, at + 1, first);
	}
	segment_file_close(&k->file);
	return error;
}

/* Like stream_log_find_missing(), but use the cached list. */
static int
find_missing(struct stream_log *k, uint64_t *from, uint64_t *to)
{
	uint64_t first = *to + 1, after = *to + 1;
	size_t low = 0, high = 0; /* segments that follow a gap */
	int error = 0;

	for (size_t i = 1; i < k->count; i++)
		if (k->segment[i].number != k->segment[i - 1].number + 1) {
			low = low == 0 ? i : low;
			high = i;
		}
	if (k->count > 0 && k->segment[0].number == 1)
		first = 1;
	else
		error = find_entry_after(k, 0, &first);
	if (error == 0 && high != 0)
		error = find_entry_after(k, high, &after);
	else
		after = first;
	/* A gap before the first entry is about to be deleted anyway. */
	if (after <= *from && first <= *from) {
		*from = *to = 0;
		return error;
	}
	if (error == 0 && first <= *from)
		error = find_first_entry(k, &k->segment[low - 1]);
	if (first <= *from && k->segment[low - 1].first > *from)
		*from = k->segment[low - 1].first;
	*to = after - 1 > *from ? after - 1 : *from;
	return error;
}

static int
ignore_name(void *arg, const char *name)
{
	(void)arg, (void)name;
	return 0;
}

int
stream_log_find_missing(
    struct stream_log *k, uint64_t *from, uint64_t *to, uint64_t *count)
{
	const struct disk *d = &k->archive.under;
	int error = list_segments(k);

	if (error == 0)
		error = find_missing(k, from, to);
	*count = k->count;
	segment_file_close(&k->file);
	if (error == 0 && *to == 0)
		return 0;
	k->count = 0; /* a rebuild can change what is cached */
	if (error < 0)
		return error == -ENOENT ? -EAGAIN : error;
	return d->ops->list(d->ctx, ARCHIVE_VIEW_DIR "/wal", ignore_name, NULL);
}

/* ---- deletion ---------------------------------------------------------- */

/* Advance *i to the next segment with entries, or to the end of the list. */
static int
find_next_with_entries(struct stream_log *k, size_t *i)
{
	int error = 0;

	while (++*i < k->count &&
	       (error = find_first_entry(k, &k->segment[*i])) == 0 &&
	       k->segment[*i].empty)
		;
	return error;
}

/*
 * Return 1 if the first listed segment has no entry after `index`, otherwise 0.
 * Return -ENOENT if only segments that are not listed can show that.
 */
static int
is_first_unneeded(struct stream_log *k, uint64_t index)
{
	size_t next = 0;
	int error = find_next_with_entries(k, &next);

	if (error < 0 || next >= k->count)
		return error < 0 ? error : -ENOENT;
	if (k->segment[next].first <= index + 1)
		return 1;
	/* A later segment may have replaced the entries of the next one. */
	error = find_segment(k, index + 1, &next);
	return error < 0 ? error : next > 0;
}

/* Return false if a repair may have added a segment around the first one. */
static bool
is_start_listed(struct stream_log *k)
{
	return k->count > 1 &&
	       k->segment[1].number == k->segment[0].number + 1 &&
	       probe_segment(k, k->segment[0].number - 1) == -ENOENT;
}

/* Delete the index of the segment that was just deleted. */
static void
drop_index(struct stream_log *k, uint64_t number)
{
	const struct disk *d = &k->archive.under;
	char path[INDEX_PATH_LEN];
	int error;

	/* The first call after a start, a new listing or an error also deletes
	 * the indexes that a crash or an older release has left behind. */
	index_file_path(number, path);
	error = k->has_no_stray_index
		    ? d->ops->unlink(d->ctx, path)
		    : index_file_trim(d, number + 1, UINT64_MAX);
	k->has_no_stray_index = error == 0 || error == -ENOENT;
}

/* Like stream_log_drop(), but use the cached list.  -ENOENT: it is outdated. */
static int
drop_listed(struct stream_log *k, uint64_t index)
{
	const struct disk_ops *ops = k->archive.under.ops;
	void *ctx = k->archive.under.ctx;
	char path[SEGMENT_PATH_LEN],
	    old[SEGMENT_PATH_LEN + sizeof(ARCHIVE_VIEW_DIR)];
	uint64_t number;
	int error = is_first_unneeded(k, index);

	if (error <= 0)
		return error;
	number = k->segment[0].number;
	segment_path(number, path);
	(void)snprintf(old, sizeof(old), ARCHIVE_VIEW_DIR "/%s", path);
	segment_file_close(&k->file);
	error = ops->unlink(ctx, old);
	if (error == 0)
		error = ops->sync_dir(ctx, ARCHIVE_VIEW_DIR "/wal");
	if (error < 0)
		return error;
	memmove(k->segment, k->segment + 1, --k->count * sizeof(*k->segment));
	drop_index(k, number);
	return is_first_unneeded(k, index) != 0;
}

int
stream_log_drop(struct stream_log *k, uint64_t index)
{
	int result = is_start_listed(k) ? drop_listed(k, index) : -ENOENT;

	/* One listing serves for all the segments that it has found. */
	if (result != -ENOENT)
		return result;
	k->has_no_stray_index = false;
	result = list_segments(k);
	if (result == 0)
		result = drop_listed(k, index);
	/* -ENOENT: the segment is still in wal/, and must not be deleted. */
	return result == -ENOENT ? 0 : result;
}

/* ---- open and close ---------------------------------------------------- */

int
stream_log_open(
    const struct disk *disk, uint32_t group, struct stream_log **out)
{
	struct stream_log *k = calloc(1, sizeof(*k));

	if (k == NULL)
		return -ENOMEM;
	k->archive = (struct archive_view){.under = *disk, .last = UINT64_MAX};
	k->disk = archive_view_disk(&k->archive);
	k->file.disk = k->disk;
	k->file.ahead_len = WINDOW_LEN;
	k->group = group;
	*out = k;
	return 0;
}

void
stream_log_close(struct stream_log *k)
{
	if (k == NULL)
		return;
	segment_file_release(&k->file);
	free(k->segment);
	free(k);
}
