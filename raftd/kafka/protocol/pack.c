/*
 * pack.c - compress the records of a batch.
 */
#include "raftd/kafka/protocol/pack.h"

#include <assert.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <zlib.h>
#include <zstd.h>

#include "raftd/kafka/protocol/record_batch.h"

#define THOROUGH_LEVEL 9 /* for gzip, LZ4 and Zstandard */

/* Each of these functions returns the number of bytes written, or 0. */

static size_t
pack_gzip(struct mp_buf *out, struct mp_span in, enum pack_effort effort)
{
	z_stream z = {.next_in = (z_const Bytef *)(uintptr_t)in.p,
	    .avail_in = (uInt)in.len};
	bool is_done;

	if (deflateInit2(&z,
		effort == PACK_THOROUGH ? THOROUGH_LEVEL
					: Z_DEFAULT_COMPRESSION,
		Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY) != Z_OK)
		return 0;
	z.avail_out = (uInt)deflateBound(&z, in.len);
	z.next_out = mp_buf_reserve(out, z.avail_out);
	is_done = z.next_out != NULL && deflate(&z, Z_FINISH) == Z_STREAM_END;
	(void)deflateEnd(&z);
	return is_done ? z.total_out : 0;
}

static size_t
pack_snappy(struct mp_buf *out, struct mp_span in, enum pack_effort effort)
{
	size_t len = snappy_max_compressed_length(in.len);
	char *to = (char *)mp_buf_reserve(out, len);

	(void)effort;
	if (to == NULL ||
	    snappy_compress((const char *)in.p, in.len, to, &len) != SNAPPY_OK)
		return 0;
	return len;
}

static size_t
pack_lz4(struct mp_buf *out, struct mp_span in, enum pack_effort effort)
{
	/* Java's consumer cannot read linked blocks. */
	const LZ4F_preferences_t options = {
	    .frameInfo.blockMode = LZ4F_blockIndependent,
	    .compressionLevel = effort == PACK_THOROUGH ? THOROUGH_LEVEL : 0};
	size_t len = LZ4F_compressFrameBound(in.len, &options);
	uint8_t *to = mp_buf_reserve(out, len);

	if (to == NULL)
		return 0;
	len = LZ4F_compressFrame(to, len, in.p, in.len, &options);
	return LZ4F_isError(len) ? 0 : len;
}

static size_t
pack_zstd(struct mp_buf *out, struct mp_span in, enum pack_effort effort)
{
	size_t len = ZSTD_compressBound(in.len);
	uint8_t *to = mp_buf_reserve(out, len);

	if (to == NULL)
		return 0;
	len = ZSTD_compress(to, len, in.p, in.len,
	    effort == PACK_THOROUGH ? THOROUGH_LEVEL : ZSTD_CLEVEL_DEFAULT);
	return ZSTD_isError(len) ? 0 : len;
}

void
pack_batch(struct mp_buf *out, struct mp_span batch, enum codec codec,
    enum pack_effort effort)
{
	static size_t (*const with[])(
	    struct mp_buf *, struct mp_span, enum pack_effort) = {
	    [CODEC_GZIP] = pack_gzip,
	    [CODEC_SNAPPY] = pack_snappy,
	    [CODEC_LZ4] = pack_lz4,
	    [CODEC_ZSTD] = pack_zstd,
	};
	size_t len;

	assert(codec > CODEC_NONE && codec <= CODEC_ZSTD);
	assert(batch.len > BATCH_HEAD_LEN);
	mp_put_raw(out, batch.p, BATCH_HEAD_LEN);
	len = with[codec](out,
	    mp_span(batch.p + BATCH_HEAD_LEN, batch.len - BATCH_HEAD_LEN),
	    effort);
	out->len += len;
	out->failed |= len == 0;
	batch_set_codec(out, codec);
}
