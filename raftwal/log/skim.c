/*
 * skim.c - list the records of a segment without reading their payloads.
 */
#include "raftwal/log/skim.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "raftwal/file/bytes.h"
#include "raftwal/log/log_groups.h"

/* A run of small batches is read ahead: a call costs more than the bytes. */
#define SMALL_BATCH_LEN (2 * BLOCK)
#define READ_AHEAD_LEN (16 * BLOCK)

struct skim {
	struct disk *disk;
	struct disk_file *file;
	const struct scan_visitor *visitor;
	void *ctx;
	struct batch_head head;
	struct scan_batch batch;
	uint8_t *buf; /* has `len` bytes of the file, from `offset` on */
	size_t len, cap;
	uint64_t offset;
	uint64_t run_len; /* of the small batches before this one */
};

/* Make `len` bytes of the batch readable.  Try to read `ahead` bytes. */
static int
read_batch(struct skim *k, size_t len, size_t ahead, const uint8_t **base)
{
	const uint64_t at = k->batch.offset;
	int64_t n;

	if (at + len > k->offset + k->len) {
		if (ahead < len)
			ahead = len;
		if (ahead > k->cap) {
			free(k->buf);
			k->buf = malloc(k->cap = ahead);
		}
		if (k->buf == NULL)
			return -ENOMEM;
		n = k->disk->ops->read(
		    k->disk->ctx, k->file, k->buf, ahead, at);
		if (n < (int64_t)len)
			return n < 0 ? (int)n : -EBADMSG;
		k->offset = at;
		k->len = (size_t)n;
	}
	*base = k->buf + (at - k->offset);
	return 0;
}

static int
report_records(struct skim *k)
{
	const struct batch_head *h = &k->head;
	const size_t end = (size_t)h->sectors * SECTOR + h->records_len;
	size_t at = (size_t)h->sectors * SECTOR;
	const uint8_t *base = NULL;
	int error = read_batch(k, at, 0, &base);

	if (error == 0 && !batch_head_is_whole(base, h))
		error = -EBADMSG;
	for (uint32_t i = 0; i < h->count && error == 0; i++) {
		const struct record_copy c = batch_copy_unchecked(base, i);
		const size_t size = record_size(c.len);
		uint8_t number[8];
		struct record r = record_from_copy(&c, number);

		if (size > end - at)
			return -EBADMSG;
		if (r.kind == RECORD_COMMAND && c.len <= SKIM_COMMAND_LEN_MAX) {
			error = read_batch(k, end, 0, &base);
			if (error == 0 && record_read(base + at, size, &r) == 0)
				error = -EBADMSG;
		}
		if (error == 0)
			error = k->visitor->record(k->ctx, &r,
			    pos_make(
				k->batch.segment->number, k->batch.offset + at),
			    &k->batch, true);
		at += size;
	}
	return error;
}

/* Read the next head.  Return 1 at the end of the segment's batches. */
static int
read_head(struct skim *k)
{
	const struct segment *g = k->batch.segment;
	const uint64_t previous = k->head.sequence;
	const uint8_t *base = NULL;
	int error;

	k->run_len =
	    k->batch.len <= SMALL_BATCH_LEN ? k->run_len + k->batch.len : 0;
	k->batch.offset += k->batch.len;
	if (k->batch.offset + BLOCK > g->size)
		return 1;
	error = read_batch(k, BLOCK, MIN(k->run_len, READ_AHEAD_LEN), &base);
	if (error < 0)
		return error;
	if (sector_is_zero(base))
		return 1;
	if (!batch_head_read(base, g->nonce, &k->head) ||
	    (previous != 0 && k->head.sequence != previous + 1))
		return -EBADMSG;
	k->batch.len = batch_len(k->head.sectors, k->head.records_len);
	return k->batch.len > g->size - k->batch.offset ? -EBADMSG : 0;
}

static int
open_segment(struct skim *k, const struct segment *g)
{
	char path[SEGMENT_PATH_LEN];

	if (k->file != NULL)
		k->disk->ops->close(k->disk->ctx, k->file);
	k->file = NULL;
	k->offset = k->len = k->run_len = 0;
	k->batch = (struct scan_batch){.segment = g,
	    .offset = SEGMENT_HEADER_LEN,
	    .head = &k->head,
	    .valid = true};
	if (g->copies == 0 || g->truncated)
		return -EBADMSG;
	segment_path(g->number, path);
	return k->disk->ops->open(k->disk->ctx, path, DISK_READ, &k->file);
}

int
skim_segment(
    const struct scan *s, size_t index, const struct scan_visitor *v, void *ctx)
{
	struct skim k = {.disk = s->disk, .visitor = v, .ctx = ctx};
	int error = open_segment(&k, &s->segments[index]), end = 0;

	while (error == 0 && (end = read_head(&k)) == 0)
		error = report_records(&k);
	/* Only the last segment is empty, and no batch is missing before the
	 * next segment. */
	if (error == 0 && end > 0 && index + 1 < s->count) {
		error = k.batch.offset == SEGMENT_HEADER_LEN
			    ? -EBADMSG
			    : open_segment(&k, &s->segments[index + 1]);
		if (error == 0)
			end = read_head(&k);
	}
	if (k.file != NULL)
		k.disk->ops->close(k.disk->ctx, k.file);
	free(k.buf);
	return error == 0 && end < 0 ? end : error;
}
