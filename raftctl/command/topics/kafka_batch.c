/*
 * kafka_batch.c - read the records of a Kafka client's batch.
 */
#include "raftctl/command/topics/kafka_batch.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/program/module.h"
#include "raftctl/lib/unpack/unpack.h"

#define HEAD_LEN 61
#define FORMAT 2
#define PLAIN_MAX (256u << 20) /* limit for a decompressed batch */

static uint32_t
read_be32(const uint8_t *p)
{
	uint32_t v;

	memcpy(&v, p, sizeof(v));
	return be32toh(v);
}

/* Read a zigzag-encoded varint (7 bits per byte). */
static bool
read_varint(struct mp_cur *c, int64_t *out)
{
	uint64_t v = 0;
	unsigned shift = 0;

	do {
		if (c->p == c->end || shift > 63)
			return false;
		v |= (uint64_t)(*c->p & 0x7f) << shift;
		shift += 7;
	} while ((*c->p++ & 0x80) != 0);
	*out = (int64_t)(v >> 1) ^ -(int64_t)(v & 1);
	return true;
}

/*
 * Read a length, followed by that many bytes.  The length -1 means null, which
 * is returned as an empty span.
 */
static bool
read_varbytes(struct mp_cur *c, struct mp_span *out)
{
	int64_t len;

	if (!read_varint(c, &len) || len < -1 || len > c->end - c->p)
		return false;
	*out = mp_span(c->p, len < 0 ? 0 : (size_t)len);
	c->p += out->len;
	return true;
}

/*
 * Read a record: length, attributes, timestamp delta, offset delta, key, value,
 * headers.
 */
static bool
read_kafka_record(
    struct mp_cur *c, int64_t *age, int64_t *place, struct mp_span *value)
{
	struct mp_span content, key;
	struct mp_cur r;

	if (!read_varbytes(c, &content) || content.len == 0)
		return false;
	r = mp_cur(content.p + 1, content.len - 1);
	return read_varint(&r, age) && read_varint(&r, place) &&
	       read_varbytes(&r, &key) && read_varbytes(&r, value);
}

/* Decompress the records.  If unpack.so is missing, return -ENOTSUP. */
static int
unpack_records(enum codec codec, struct mp_span packed, struct mp_buf *out)
{
	static const struct unpack_module *module;
	static bool is_loaded;

	if (!is_loaded)
		module = module_load("unpack.so", UNPACK_MODULE, NULL);
	is_loaded = true;
	return module == NULL ? -ENOTSUP
			      : module->unpack(codec, packed, PLAIN_MAX, out);
}

/*
 * Return true if there are `count` records, and each of them gets its own
 * offset below `offsets`.
 */
static bool
are_records_valid(struct mp_cur c, uint32_t count, uint64_t offsets)
{
	struct mp_span value;
	int64_t age, place, last = -1;

	for (uint32_t i = 0; i < count; i++, last = place)
		if (!read_kafka_record(&c, &age, &place, &value) ||
		    (count != offsets &&
			(place <= last || (uint64_t)place >= offsets)))
			return false;
	return true;
}

int
read_kafka_batch(
    struct mp_span data, uint64_t offsets, kafka_record_fn each, void *ctx)
{
	struct mp_span value;
	struct mp_buf plain;
	int64_t age = 0, place = 0;
	struct mp_cur c;
	uint64_t time;
	uint32_t count;
	int result = -1, codec;

	if (data.len < HEAD_LEN || data.p[16] != FORMAT ||
	    read_be32(data.p + 8) != data.len - 12)
		return -EBADMSG;
	codec = data.p[22] & CODEC_BITS;
	c = mp_cur(data.p + HEAD_LEN, data.len - HEAD_LEN);
	mp_buf_init(&plain);
	if (codec != CODEC_NONE) {
		result = unpack_records(
		    codec, mp_span(c.p, (size_t)(c.end - c.p)), &plain);
		c = mp_cur(plain.data, plain.len);
		result = result < 0 ? result : -1;
	}
	count = read_be32(data.p + 57);
	time = (uint64_t)read_be32(data.p + 27) << 32 | read_be32(data.p + 31);
	if (result == -1 && !are_records_valid(c, count, offsets))
		result = -EBADMSG;
	for (uint32_t i = 0; i < count && result == -1; i++) {
		(void)read_kafka_record(&c, &age, &place, &value);
		result = each(ctx, count == offsets ? i : (uint64_t)place,
		    (int64_t)(time + (uint64_t)age), value);
		result = result < 0 ? -1 : result;
	}
	mp_buf_release(&plain);
	return result;
}
