/*
 * segment_file.c - read the batches of one segment.
 */
#include "raftwal/archive/segment_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/file/bytes.h"
#include "raftwal/log/scan.h"

void
segment_file_close(struct segment_file *s)
{
	if (s->file != NULL)
		s->disk.ops->close(s->disk.ctx, s->file);
	s->file = NULL;
	s->number = 0;
	s->buf_len = 0;
}

void
segment_file_release(struct segment_file *s)
{
	segment_file_close(s);
	free(s->buf);
	s->buf = NULL;
	s->buf_cap = 0;
}

/*
 * Point *out to `len` bytes at `offset`.  If they are not in the buffer, read
 * at least `ahead_len` bytes.  Return 1, or 0 if the file is too short.
 */
static int
read_window(struct segment_file *s, uint64_t offset, size_t len,
    size_t ahead_len, uint8_t **out)
{
	size_t want = len < ahead_len ? ahead_len : len;
	uint8_t *more;
	int64_t n;

	if (offset < s->buf_offset ||
	    offset + len > s->buf_offset + s->buf_len) {
		s->buf_len = 0;
		if (want > s->buf_cap) {
			more = realloc(s->buf, want);
			if (more == NULL)
				return -ENOMEM;
			s->buf = more;
			s->buf_cap = want;
		}
		n = s->disk.ops->read(
		    s->disk.ctx, s->file, s->buf, want, offset);
		if (n < 0)
			return n == -EIO ? -EBADMSG : (int)n;
		s->buf_offset = offset;
		s->buf_len = (size_t)n;
	}
	*out = s->buf + (offset - s->buf_offset);
	return offset + len <= s->buf_offset + s->buf_len;
}

/* Read the nonce from the first `len` bytes of the header. */
static int
read_header(struct segment_file *s, size_t len)
{
	uint8_t block[SEGMENT_HEADER_LEN] = {0}, *p;
	struct segment_header h;
	unsigned copies;
	int error = read_window(s, 0, len, 0, &p);

	if (error <= 0)
		return error < 0 ? error : -EBADMSG;
	memcpy(block, p, len);
	error = segment_header_read(block, &h, &copies);
	if (error == 0)
		s->nonce = h.nonce;
	return error;
}

/* Read the nonce from either copy of the header, or from the first batch. */
static int
read_nonce(struct segment_file *s)
{
	int error = read_header(s, SECTOR);
	uint8_t *p;

	if (error == -EBADMSG)
		error = read_header(s, SEGMENT_HEADER_LEN);
	if (error != -EBADMSG)
		return error;
	error = read_window(s, SEGMENT_HEADER_LEN, BLOCK, 0, &p);
	if (error < 0)
		return error;
	if (error == 0 || !head_sector_ok(p))
		return -EBADMSG;
	s->nonce = get_le64(p + 8);
	return 0;
}

int
segment_file_open(struct segment_file *s, uint64_t number)
{
	char path[SEGMENT_PATH_LEN];
	int error;

	if (s->file != NULL && s->number == number) {
		/* Empty the buffer, because the file may have grown. */
		s->buf_len = 0;
		return 0;
	}
	segment_file_close(s);
	segment_path(number, path);
	error = s->disk.ops->open(s->disk.ctx, path, DISK_READ, &s->file);
	if (error < 0) {
		s->file = NULL;
		return error;
	}
	s->number = number;
	error = s->disk.ops->size(s->disk.ctx, s->file, &s->size);
	if (error == 0)
		error = read_nonce(s);
	if (error < 0)
		segment_file_close(s);
	return error;
}

int
segment_file_head(
    struct segment_file *s, uint64_t offset, struct batch_head *h, uint8_t **p)
{
	int found = read_window(s, offset, SECTOR, 0, p);

	return found > 0 ? batch_head_read(*p, s->nonce, h) : found;
}

int
segment_file_next(
    struct segment_file *s, uint64_t *offset, struct batch_head *h, uint8_t **p)
{
	for (; *offset + BLOCK <= s->size; *offset += BLOCK) {
		int found = read_window(s, *offset, BLOCK, s->ahead_len, p);
		uint64_t len;

		if (found <= 0)
			return found;
		if (sector_is_zero(*p))
			return 0;
		if (!batch_head_read(*p, s->nonce, h))
			continue;
		len = batch_len(h->sectors, h->records_len);
		if (len <= s->size - *offset)
			return read_window(
			    s, *offset, (size_t)len, s->ahead_len, p);
	}
	return 0;
}

size_t
segment_peek_record(const uint8_t *p, size_t left, struct record *r)
{
	if (left < RECORD_HEADER_LEN)
		return 0;
	r->len = get_le32(p + 4);
	if (r->len > RECORD_PAYLOAD_MAX || record_size(r->len) > left)
		return 0;
	r->group = get_le32(p + 8);
	r->kind = (enum record_kind)p[12];
	r->index = get_le64(p + 16);
	r->term = get_le64(p + 24);
	return record_size(r->len);
}
