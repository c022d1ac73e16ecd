/*
 * snapshot_view.c - present a snapshot file with another feature level.
 */
#include "raftwal/snapshot/snapshot_view.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftwal/snapshot/snapshot_internal.h"

struct builder {
	struct snap_view *view;
	struct snap_stream file;
	struct mp_buf raw; /* the bytes of the file since the last reset */
	uint8_t *plain;	   /* the same block after decompression */
	XXH3_state_t *hash;
};

struct snap_view *
snap_view_new(const struct snap_sum *source, const struct snap_label *label)
{
	struct snap_view *v = calloc(1, sizeof(*v));

	if (v == NULL)
		return NULL;
	v->source = *source;
	v->label = *label;
	mp_buf_init(&v->head);
	mp_buf_init(&v->tail);
	return v;
}

void
snap_view_free(void *view)
{
	struct snap_view *v = view;

	if (v == NULL)
		return;
	mp_buf_release(&v->head);
	mp_buf_release(&v->tail);
	free(v);
}

/* Return the number of common bytes of two ranges. */
static size_t
overlap(uint64_t a, uint64_t a_len, uint64_t b, uint64_t b_len)
{
	const uint64_t begin = a > b ? a : b;
	const uint64_t end = a + a_len < b + b_len ? a + a_len : b + b_len;

	return end > begin ? (size_t)(end - begin) : 0;
}

/* ---- building ------------------------------------------------------------ */

static int64_t
get_cb(void *ctx, void *buf, size_t len)
{
	struct builder *b = ctx;
	const int64_t n = snap_stream_get(&b->file, buf, len);

	if (n > 0)
		mp_put_raw(&b->raw, buf, (size_t)n);
	return b->raw.failed ? -ENOMEM : n;
}

static int
add_header(struct builder *b, struct snap_meta meta)
{
	struct snap_view *v = b->view;
	const size_t len = header_len(meta.config_len);
	uint8_t *p = mp_buf_reserve(&v->head, len);

	if (p == NULL)
		return -ENOMEM;
	meta.level = v->label.level;
	memcpy(meta.digest, v->label.digest, sizeof(meta.digest));
	header_put(p, &meta);
	v->head.len += len;
	(void)XXH3_128bits_update(b->hash, p, len);
	return 0;
}

/* Replace the bytes at an offset of the state, if this block has any. */
static bool
patch_block(struct builder *b, size_t len, uint64_t offset, const uint8_t *new)
{
	const uint64_t begin = b->view->sum.plain_len;
	const uint64_t from = offset > begin ? offset : begin;
	const size_t count = overlap(begin, len, offset, SNAP_LABEL_LEN);

	if (count > 0)
		memcpy(b->plain + (from - begin), new + (from - offset), count);
	return count > 0;
}

static int
pack_block(struct builder *b, size_t len, struct mp_buf *out)
{
	const size_t cap = ZSTD_compressBound(len);
	uint8_t *p = mp_buf_reserve(out, BLOCK_HEAD + cap);
	size_t n;

	if (p == NULL)
		return -ENOMEM;
	n = ZSTD_compress(p + BLOCK_HEAD, cap, b->plain, len, 1);
	if (ZSTD_isError(n))
		return -ENOMEM;
	block_seal(
	    p, (uint32_t)n, (uint32_t)len, (uint32_t)b->view->sum.blocks);
	out->len += BLOCK_HEAD + n;
	(void)XXH3_128bits_update(b->hash, p, BLOCK_HEAD + n);
	return 0;
}

static int
add_block(struct builder *b, size_t len)
{
	struct snap_view *v = b->view;
	const uint64_t end = v->source.plain_len - v->label.omitted_len;
	bool is_first, is_last;
	int error = 0;

	len = overlap(v->sum.plain_len, len, 0, end);
	if (len == 0)
		return 0;
	is_first = patch_block(b, len, 0, v->label.first);
	is_last = patch_block(b, len, end - SNAP_LABEL_LEN, v->label.last);
	if (is_first || is_last) {
		error = pack_block(b, len, is_first ? &v->head : &v->tail);
	} else {
		if (v->middle_len == 0)
			v->middle_offset = b->file.offset - b->raw.len;
		v->middle_len += b->raw.len;
		(void)XXH3_128bits_update(b->hash, b->raw.data, b->raw.len);
	}
	v->sum.blocks++;
	v->sum.plain_len += len;
	return error;
}

static int
add_footer(struct builder *b)
{
	struct snap_view *v = b->view;
	uint8_t footer[FOOTER_LEN];
	XXH128_canonical_t id;

	XXH128_canonicalFromHash(&id, XXH3_128bits_digest(b->hash));
	memcpy(v->sum.id, id.digest, SNAP_ID_LEN);
	v->sum.file_len =
	    v->head.len + v->middle_len + v->tail.len + FOOTER_LEN;
	footer_put(footer, &v->sum);
	mp_put_raw(&v->tail, footer, sizeof(footer));
	return v->tail.failed ? -ENOMEM : 0;
}

static int
convert(struct builder *b, struct snap_reader *r)
{
	int error = add_header(b, *snap_reader_meta(r));
	struct snap_sum sum;

	while (error == 0) {
		int64_t n;

		/* A buffer of this size gets exactly one block. */
		mp_buf_reset(&b->raw);
		n = snap_read_some(r, b->plain, SNAP_BLOCK_LEN);
		if (n == 0)
			break;
		error = n < 0 ? (int)n : add_block(b, (size_t)n);
	}
	/* New checksums must not hide damage. */
	if (error == 0)
		error = snap_reader_finish(r, &sum, NULL);
	if (error == 0 && memcmp(sum.id, b->view->source.id, SNAP_ID_LEN) != 0)
		error = -EBADMSG;
	return error < 0 ? error : add_footer(b);
}

int
snap_view_build(struct snap_view *v, struct disk *d, const char *path)
{
	struct builder b = {.view = v, .file = {.disk = d}};
	struct snap_reader *r = NULL;
	int error = d->ops->open(d->ctx, path, DISK_READ, &b.file.file);

	if (error < 0)
		return error;
	mp_buf_init(&b.raw);
	b.plain = malloc(SNAP_BLOCK_LEN);
	b.hash = XXH3_createState();
	error = b.plain != NULL && b.hash != NULL
		    ? snap_reader_new(get_cb, &b, &r, NULL)
		    : -ENOMEM;
	if (error == 0) {
		(void)XXH3_128bits_reset(b.hash);
		error = convert(&b, r);
	}
	snap_reader_free(r);
	(void)XXH3_freeState(b.hash);
	free(b.plain);
	mp_buf_release(&b.raw);
	d->ops->close(d->ctx, b.file.file);
	return error;
}

/* ---- reading ------------------------------------------------------------- */

size_t
snap_view_locate(const struct snap_view *v, uint64_t offset, size_t len,
    uint64_t *file_offset)
{
	*file_offset = v->middle_offset +
		       (offset > v->head.len ? offset - v->head.len : 0);
	return overlap(offset, len, v->head.len, v->middle_len);
}

void
snap_view_put(const struct snap_view *v, uint64_t offset, size_t len,
    struct mp_span middle, struct mp_buf *out)
{
	const uint64_t tail_offset = v->head.len + v->middle_len;
	const size_t head_len = overlap(offset, len, 0, v->head.len);
	const size_t tail_len = overlap(offset, len, tail_offset, v->tail.len);

	if (head_len > 0)
		mp_put_raw(out, v->head.data + offset, head_len);
	mp_put_raw(out, middle.p, middle.len);
	if (tail_len > 0)
		mp_put_raw(out,
		    v->tail.data +
			(offset > tail_offset ? offset - tail_offset : 0),
		    tail_len);
}
