/*
 * read_blocks.c - read the state from a stream of compressed blocks.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftctl/lib/wire/feature_level.h"
#include "raftwal/snapshot/snapshot_internal.h"

struct snap_reader {
	snap_get get;
	void *ctx;
	ZSTD_DCtx *zstd;
	XXH3_state_t *hash;
	uint8_t *header;
	struct snap_meta meta;
	uint8_t *packed, *plain; /* as large as the largest block so far */
	size_t packed_cap, plain_cap;
	size_t at, len; /* position and length in `plain` */
	struct snap_sum sum;
	bool ended; /* the footer was read */
	uint8_t footer[FOOTER_LEN];
	int error;
};

/* Read exactly `len` bytes.  Return -EBADMSG if the stream ends too early. */
static int
read_exactly(struct snap_reader *r, void *buf, size_t len)
{
	uint8_t *p = buf;

	while (len > 0) {
		int64_t n = r->get(r->ctx, p, len);

		if (n < 0)
			return (int)n;
		if (n == 0)
			return -EBADMSG;
		p += n;
		len -= (size_t)n;
		r->sum.file_len += (uint64_t)n;
	}
	return 0;
}

int
snap_check_level(uint32_t level, int error, struct errtext *et)
{
	if (level <= FSM_LEVEL_LAST || (error != -EBADMSG && error != -EPROTO))
		return error;
	return errtext(et, -EPROTO,
	    "the data has feature level %u, which is newer than this program: "
	    "use version 1.%u or later",
	    level, level);
}

static int
read_header(struct snap_reader *r, struct errtext *et)
{
	uint8_t fixed[HEADER_FIXED];
	size_t len = 0;
	int error = read_exactly(r, fixed, sizeof(fixed));

	if (error == 0)
		error = header_peek(fixed, &len);
	if (error < 0)
		return errtext(et, error, "%s",
		    error == -EBADMSG ? "not a snapshot" : strerror(-error));
	r->header = malloc(len);
	if (r->header == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	memcpy(r->header, fixed, sizeof(fixed));
	error = read_exactly(r, r->header + sizeof(fixed), len - sizeof(fixed));
	if (error == 0)
		error = header_read(r->header, len, &r->meta);
	if (error == -EPROTO) {
		(void)errtext(et, error,
		    "the format of the snapshot is newer than this program, "
		    "which supports formats up to %d",
		    SNAP_FORMAT);
		return snap_check_level(header_level(r->header), error, et);
	}
	if (error < 0)
		return errtext(et, error, "cannot read the header: %s",
		    error == -EBADMSG ? "wrong checksum" : strerror(-error));
	(void)XXH3_128bits_update(r->hash, r->header, len);
	return 0;
}

int
snap_reader_new(
    snap_get get, void *ctx, struct snap_reader **out, struct errtext *et)
{
	struct snap_reader *r = calloc(1, sizeof(*r));
	int error = -ENOMEM;

	if (r == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	r->get = get;
	r->ctx = ctx;
	r->hash = XXH3_createState();
	if (r->hash == NULL) {
		(void)errtext(et, error, "out of memory");
	} else {
		(void)XXH3_128bits_reset(r->hash);
		error = read_header(r, et);
	}
	if (error < 0)
		snap_reader_free(r);
	else
		*out = r;
	return error;
}

const struct snap_meta *
snap_reader_meta(const struct snap_reader *r)
{
	return &r->meta;
}

static int
reserve_buffer(uint8_t **buf, size_t *cap, size_t len)
{
	uint8_t *more;

	if (len <= *cap)
		return 0;
	more = malloc(len);
	if (more == NULL)
		return -ENOMEM;
	free(*buf);
	*buf = more;
	*cap = len;
	return 0;
}

/*
 * Allocate memory for a block.  This is not done in snap_reader_new(), because
 * some callers read only the header.
 */
static int
reserve_block(struct snap_reader *r, const struct block_head *h)
{
	int error = reserve_buffer(
	    &r->packed, &r->packed_cap, BLOCK_HEAD + h->packed_len);

	if (error == 0)
		error = reserve_buffer(&r->plain, &r->plain_cap, h->plain_len);
	if (error == 0 && r->zstd == NULL)
		r->zstd = ZSTD_createDCtx();
	return error < 0 || r->zstd == NULL ? -ENOMEM : 0;
}

/*
 * Read the next block.  If the footer comes next, read it and leave r->len at
 * 0.
 */
static int
next_block(struct snap_reader *r)
{
	uint8_t head[BLOCK_HEAD];
	struct block_head h;
	size_t n;
	int error = read_exactly(r, head, BLOCK_HEAD);

	r->at = r->len = 0;
	if (error < 0)
		return error;
	block_head_read(head, &h);
	if (h.packed_len == 0) {
		memcpy(r->footer, head, BLOCK_HEAD);
		r->ended = true;
		return read_exactly(
		    r, r->footer + BLOCK_HEAD, FOOTER_LEN - BLOCK_HEAD);
	}
	if (h.packed_len > ZSTD_COMPRESSBOUND(SNAP_BLOCK_LEN) ||
	    h.plain_len > SNAP_BLOCK_LEN || h.plain_len == 0 ||
	    h.number != (uint32_t)r->sum.blocks)
		return -EBADMSG;
	error = reserve_block(r, &h);
	if (error < 0)
		return error;
	memcpy(r->packed, head, BLOCK_HEAD);
	error = read_exactly(r, r->packed + BLOCK_HEAD, h.packed_len);
	if (error < 0)
		return error;
	if (!block_ok(r->packed, &h))
		return -EBADMSG;
	n = ZSTD_decompressDCtx(r->zstd, r->plain, h.plain_len,
	    r->packed + BLOCK_HEAD, h.packed_len);
	if (ZSTD_isError(n) || n != h.plain_len)
		return -EBADMSG;
	(void)XXH3_128bits_update(
	    r->hash, r->packed, BLOCK_HEAD + h.packed_len);
	r->sum.blocks++;
	r->sum.plain_len += n;
	r->len = n;
	return 0;
}

int64_t
snap_read_some(struct snap_reader *r, void *buf, size_t len)
{
	size_t n;

	if (r->error == 0 && r->at == r->len && !r->ended)
		r->error = next_block(r);
	if (r->error < 0)
		return r->error;
	n = r->len - r->at;
	n = n < len ? n : len;
	if (n > 0)
		memcpy(buf, r->plain + r->at, n);
	r->at += n;
	return (int64_t)n;
}

bool
snap_state_begins_with(struct snap_reader *r, const char *prefix)
{
	return snap_read_some(r, NULL, 0) == 0 && r->len >= strlen(prefix) &&
	       memcmp(r->plain, prefix, strlen(prefix)) == 0;
}

int
snap_read(void *reader, void *buf, size_t len)
{
	uint8_t *p = buf;

	while (len > 0) {
		int64_t n = snap_read_some(reader, p, len);

		if (n < 0)
			return (int)n;
		if (n == 0)
			return -EBADMSG;
		p += n;
		len -= (size_t)n;
	}
	return 0;
}

int
snap_reader_finish(
    struct snap_reader *r, struct snap_sum *out, struct errtext *et)
{
	XXH128_canonical_t id;
	struct snap_sum want;
	uint8_t more;
	int64_t n;

	while (r->error == 0 && !r->ended)
		r->error = next_block(r);
	if (r->error < 0)
		return errtext(et, r->error, "block %llu: %s",
		    (unsigned long long)r->sum.blocks,
		    r->error == -EBADMSG ? "damaged or truncated"
					 : strerror(-r->error));
	if (footer_read(r->footer, &want) < 0)
		return errtext(et, -EBADMSG, "the footer has a wrong checksum");
	XXH128_canonicalFromHash(&id, XXH3_128bits_digest(r->hash));
	memcpy(r->sum.id, id.digest, SNAP_ID_LEN);
	if (memcmp(want.id, r->sum.id, SNAP_ID_LEN) != 0 ||
	    want.blocks != r->sum.blocks ||
	    want.plain_len != r->sum.plain_len ||
	    want.file_len != r->sum.file_len)
		return errtext(et, -EBADMSG,
		    "the footer does not match the data before it");
	n = r->get(r->ctx, &more, 1);
	if (n != 0)
		return n < 0 ? (int)n
			     : errtext(et, -EBADMSG,
				   "extra bytes after the footer");
	if (out != NULL)
		*out = r->sum;
	return 0;
}

void
snap_reader_free(struct snap_reader *r)
{
	if (r == NULL)
		return;
	(void)ZSTD_freeDCtx(r->zstd);
	(void)XXH3_freeState(r->hash);
	free(r->header);
	free(r->packed);
	free(r->plain);
	free(r);
}
