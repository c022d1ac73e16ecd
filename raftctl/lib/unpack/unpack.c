/*
 * unpack.c - decompress records from Kafka clients.
 */
#include "raftctl/lib/unpack/unpack.h"

#include <endian.h>
#include <errno.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>
#include <zlib.h>
#include <zstd.h>

#define STEP (1u << 16) /* output buffer growth per iteration */

struct unpacking {
	struct mp_buf *out;
	size_t len_max;
	bool is_too_large;
};

/* ---- gzip, Zstandard ----------------------------------------------------- */

static bool
reserve_output(struct unpacking *u)
{
	u->is_too_large |= u->out->len > u->len_max;
	return !u->is_too_large && mp_buf_reserve(u->out, STEP) != NULL;
}

static bool
unpack_gzip(struct unpacking *u, struct mp_span in)
{
	z_stream z = {.next_in = (z_const Bytef *)(uintptr_t)in.p,
	    .avail_in = (uInt)in.len};
	int ret = in.len > UINT32_MAX ? Z_DATA_ERROR
				      : inflateInit2(&z, MAX_WBITS + 16);

	if (ret != Z_OK)
		return false;
	while (ret == Z_OK && reserve_output(u)) {
		z.next_out = u->out->data + u->out->len;
		z.avail_out = STEP;
		ret = inflate(&z, Z_NO_FLUSH);
		u->out->len += STEP - z.avail_out;
		if (ret == Z_STREAM_END && z.avail_in >= 2 &&
		    memcmp(z.next_in, "\x1f\x8b", 2) == 0)
			ret = inflateReset(&z); /* another member follows */
	}
	(void)inflateEnd(&z);
	return ret == Z_STREAM_END;
}

static bool
unpack_zstd(struct unpacking *u, struct mp_span packed)
{
	ZSTD_inBuffer in = {packed.p, packed.len, 0};
	ZSTD_DStream *z = ZSTD_createDStream();
	size_t left = 1;

	while (z != NULL && (left != 0 || in.pos < in.size) &&
	       !ZSTD_isError(left) && reserve_output(u)) {
		ZSTD_outBuffer out = {u->out->data + u->out->len, STEP, 0};
		size_t before = in.pos;

		left = ZSTD_decompressStream(z, &out, &in);
		u->out->len += out.pos;
		if (out.pos == 0 && in.pos == before)
			break; /* the input is incomplete */
	}
	(void)ZSTD_freeDStream(z);
	return left == 0;
}

/* ---- snappy ------------------------------------------------------------- */

static bool
unpack_block(struct unpacking *u, struct mp_span block)
{
	const char *in = (const char *)block.p;
	size_t len;
	uint8_t *to;

	if (snappy_uncompressed_length(in, block.len, &len) != SNAPPY_OK)
		return false;
	u->is_too_large |= len > u->len_max - u->out->len;
	if (u->is_too_large || (to = mp_buf_reserve(u->out, len + 1)) == NULL ||
	    snappy_uncompress(in, block.len, (char *)to, &len) != SNAPPY_OK)
		return false;
	u->out->len += len;
	return true;
}

static bool
unpack_snappy(struct unpacking *u, struct mp_span packed)
{
	static const uint8_t java[] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};
	/* the header also contains two version numbers */
	size_t at = sizeof(java) + 8;
	uint32_t len;

	if (packed.len < sizeof(java) ||
	    memcmp(packed.p, java, sizeof(java)) != 0)
		return unpack_block(u, packed);
	while (packed.len >= at + sizeof(len)) {
		memcpy(&len, packed.p + at, sizeof(len));
		len = be32toh(len);
		at += sizeof(len);
		if (len > packed.len - at ||
		    !unpack_block(u, mp_span(packed.p + at, len)))
			return false;
		at += len;
	}
	return at == packed.len;
}

/* ---- LZ4 ---------------------------------------------------------------- */

/*
 * Copy the header of a frame and correct its checksum.  Old Kafka clients
 * wrongly include the four-byte magic number in the checksum.  Return the
 * length of the header, or 0 if it is invalid.
 */
static size_t
correct_header(struct mp_span packed, uint8_t head[LZ4F_HEADER_SIZE_MAX])
{
	size_t len = LZ4F_headerSize(packed.p, packed.len);

	if (LZ4F_isError(len) || len > packed.len || len > LZ4F_HEADER_SIZE_MAX)
		return 0;
	memcpy(head, packed.p, len);
	head[len - 1] = (uint8_t)(XXH32(head + 4, len - 5, 0) >> 8);
	return len;
}

static bool
unpack_frame(struct unpacking *u, LZ4F_dctx *z, struct mp_span packed)
{
	uint8_t head[LZ4F_HEADER_SIZE_MAX];
	size_t at = correct_header(packed, head), used = at, got, left;
	LZ4F_frameInfo_t info;

	if (at == 0 || LZ4F_isError(LZ4F_getFrameInfo(z, &info, head, &used)))
		return false;
	do {
		if (!reserve_output(u))
			return false;
		got = STEP;
		used = packed.len - at;
		left = LZ4F_decompress(z, u->out->data + u->out->len, &got,
		    packed.p + at, &used, NULL);
		if (LZ4F_isError(left) || (got == 0 && used == 0))
			return false; /* damaged or incomplete */
		u->out->len += got;
		at += used;
	} while (left != 0);
	return true;
}

static bool
unpack_lz4(struct unpacking *u, struct mp_span packed)
{
	LZ4F_dctx *z;
	bool is_done;

	if (LZ4F_isError(LZ4F_createDecompressionContext(&z, LZ4F_VERSION)))
		return false;
	is_done = unpack_frame(u, z, packed);
	(void)LZ4F_freeDecompressionContext(z);
	return is_done;
}

/* -------------------------------------------------------------------------- */

int
unpack(
    enum codec codec, struct mp_span packed, size_t len_max, struct mp_buf *out)
{
	static bool (*const with[])(struct unpacking *, struct mp_span) = {
	    [CODEC_GZIP] = unpack_gzip,
	    [CODEC_SNAPPY] = unpack_snappy,
	    [CODEC_LZ4] = unpack_lz4,
	    [CODEC_ZSTD] = unpack_zstd,
	};
	struct unpacking u = {.out = out, .len_max = len_max};
	bool is_done;

	if (codec <= CODEC_NONE || codec > CODEC_ZSTD)
		return -ENOTSUP;
	is_done = with[codec](&u, packed);
	if (out->failed)
		return -ENOMEM;
	if (u.is_too_large || out->len > len_max)
		return -EFBIG;
	return is_done ? 0 : -EBADMSG;
}

const struct unpack_module unpack_module = {unpack};
