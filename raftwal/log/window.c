/*
 * window.c - list the segments of a log, and read parts of them into a buffer.
 */
#include "raftwal/log/scan.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftwal/file/bytes.h"
#include "raftwal/log/log_groups.h"

#define WINDOW_LEN (1024u * 1024) /* bytes per read */

void
segment_path(uint64_t number, char path[SEGMENT_PATH_LEN])
{
	(void)snprintf(
	    path, SEGMENT_PATH_LEN, "wal/%016" PRIx64 ".wal", number);
}

bool
segment_name_parse(const char *name, uint64_t *number)
{
	uint64_t n = 0;

	if (strlen(name) != 20 || strcmp(name + 16, ".wal") != 0)
		return false;
	if (!hex_decode_u64(name, &n))
		return false;
	if (n == 0 || n >= UINT64_C(1) << (64 - POS_OFFSET_BITS))
		return false;
	*number = n;
	return true;
}

static int
segment_add(void *arg, const char *name)
{
	struct scan *s = arg;
	struct segment *more;
	uint64_t number;

	if (!segment_name_parse(name, &number))
		return 0;
	if (s->count == SEGMENTS_MAX)
		return -E2BIG;
	if (s->count == s->cap) {
		s->cap = s->cap == 0 ? 16 : s->cap * 2;
		more = reallocarray(s->segments, s->cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		s->segments = more;
	}
	memset(&s->segments[s->count], 0, sizeof(*s->segments));
	s->segments[s->count++].number = number;
	return 0;
}

void
scan_close_file(struct scan *s)
{
	if (s->file != NULL)
		s->disk->ops->close(s->disk->ctx, s->file);
	s->file = NULL;
	s->buf_len = 0;
}

static int
file_open(struct scan *s, size_t segment)
{
	char path[SEGMENT_PATH_LEN];
	int error;

	if (s->file != NULL && s->file_segment == segment)
		return 0;
	scan_close_file(s);
	segment_path(s->segments[segment].number, path);
	s->file_segment = segment;
	error = s->disk->ops->open(s->disk->ctx, path, DISK_READ, &s->file);
	if (error < 0)
		s->file = NULL;
	return error;
}

/*
 * Read the blocks one by one.  Fill unreadable blocks with bytes that fail
 * every checksum.
 */
static int
window_fill_by_block(struct scan *s, size_t len)
{
	for (size_t at = 0; at < len; at += BLOCK) {
		size_t want = len - at < BLOCK ? len - at : BLOCK;
		int64_t n = s->disk->ops->read(s->disk->ctx, s->file,
		    s->buf + at, want, s->buf_offset + at);

		if (n == -EIO) {
			memset(s->buf + at, 0xff, want);
			continue;
		}
		if (n < 0)
			return (int)n;
		memset(s->buf + at + n, 0, want - (size_t)n);
	}
	return 0;
}

static int
window_fill(struct scan *s, uint64_t offset, size_t len)
{
	int64_t n;

	s->buf_len = 0;
	if (len > s->buf_cap) {
		uint8_t *more = aligned_alloc(BLOCK, len);

		if (more == NULL)
			return -ENOMEM;
		free(s->buf);
		s->buf = more;
		s->buf_cap = len;
	}
	s->buf_offset = offset;
	n = s->disk->ops->read(s->disk->ctx, s->file, s->buf, len, offset);
	if (n == -EIO && s->disk->eio_is_damage) {
		int error = window_fill_by_block(s, len);

		if (error < 0)
			return error;
	} else if (n < 0) {
		return (int)n;
	} else {
		memset(s->buf + n, 0, len - (size_t)n);
	}
	s->buf_len = len;
	return 0;
}

int
scan_bytes(
    struct scan *s, size_t segment, uint64_t offset, size_t len, uint8_t **out)
{
	uint64_t size = s->segments[segment].size, left;
	size_t want = len;
	int error;

	assert(offset % BLOCK == 0);
	assert(offset <= size && len <= size - offset);
	error = file_open(s, segment);
	if (error < 0)
		return error;
	if (s->buf_len == 0 || offset < s->buf_offset ||
	    offset + len > s->buf_offset + s->buf_len) {
		left = size - offset;
		if (want < WINDOW_LEN)
			want = left < WINDOW_LEN ? (size_t)left : WINDOW_LEN;
		want = (want + BLOCK - 1) / BLOCK * BLOCK;
		error = window_fill(s, offset, want);
		if (error < 0)
			return error;
	}
	*out = s->buf + (offset - s->buf_offset);
	return 0;
}

int
scan_read_failed(const struct scan *s, int error, struct errtext *et)
{
	char path[SEGMENT_PATH_LEN] = "wal";

	if (s->file_segment < s->count)
		segment_path(s->segments[s->file_segment].number, path);
	return disk_read_failed(et, error, path);
}

static int
segment_load(struct scan *s, size_t i, struct errtext *et)
{
	struct segment *g = &s->segments[i];
	struct segment_header h;
	char path[SEGMENT_PATH_LEN];
	uint8_t *p;
	int error;

	segment_path(g->number, path);
	error = file_open(s, i);
	if (error == 0)
		error = s->disk->ops->size(s->disk->ctx, s->file, &g->size);
	if (error < 0)
		return disk_read_failed(et, error, path);
	if (g->size < BLOCK) {
		g->truncated = true;
		g->size = 0;
		return 0;
	}
	g->size -= g->size % BLOCK;
	/* Read only the header and the head of the first batch.  The scan reads
	 * the rest. */
	error = window_fill(s, 0, g->size < 2 * BLOCK ? BLOCK : 2 * BLOCK);
	if (error == 0)
		error = scan_bytes(s, i, 0, BLOCK, &p);
	if (error < 0)
		return disk_read_failed(et, error, path);
	error = segment_header_read(p, &h, &g->copies);
	if (error == -EPROTO)
		return errtext(et, -EBADMSG, "'%s': unknown format", path);
	if (error == 0 && h.number != g->number)
		g->copies = 0; /* the header belongs to another segment */
	for (unsigned k = SECTOR; k < BLOCK - SECTOR; k += SECTOR)
		g->changed |= !sector_is_zero(p + k);
	g->begun = g->size >= 2 * BLOCK && !sector_is_zero(p + BLOCK);
	if (g->copies > 0) {
		g->nonce = h.nonce;
		g->truncated = g->size < h.size;
		return 0;
	}
	/* The header is unusable, so read the nonce from the first batch, which
	 * is at a known offset. */
	if (g->size >= 2 * BLOCK) {
		error = scan_bytes(s, i, BLOCK, BLOCK, &p);
		if (error < 0)
			return disk_read_failed(et, error, path);
		if (head_sector_ok(p))
			g->nonce = get_le64(p + 8);
	}
	return 0;
}

int
scan_init(struct scan *s, struct disk *disk, struct errtext *et)
{
	int error;

	memset(s, 0, sizeof(*s));
	s->disk = disk;
	error = disk->ops->list(disk->ctx, "wal", segment_add, s);
	if (error < 0) {
		errtext(et, error, "cannot list 'wal': %s", strerror(-error));
		goto fail;
	}
	for (size_t i = 0; i < s->count; i++) {
		error = segment_load(s, i, et);
		if (error < 0)
			goto fail;
	}
	return 0;
fail:
	scan_release(s);
	return error;
}

bool
scan_first_deleted(const struct scan *s)
{
	return s->count > 0 && s->segments[0].number > 1;
}

void
scan_release(struct scan *s)
{
	scan_close_file(s);
	evidence_release(s);
	free(s->segments);
	free(s->buf);
	memset(s, 0, sizeof(*s));
}
