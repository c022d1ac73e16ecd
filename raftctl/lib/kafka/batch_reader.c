/*
 * batch_reader.c - read Kafka's record batches, message format 2.
 */
#include "raftctl/lib/kafka/batch_reader.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

/* Java's consumer refuses a longer encoding of a 32-bit number. */
#define VARINT32_LEN_MAX 5

/* ---- header -------------------------------------------------------------- */

static uint16_t
read_be16(const uint8_t *p)
{
	return (uint16_t)(p[0] << 8 | p[1]);
}

static uint32_t
read_be32(const uint8_t *p)
{
	uint32_t v;

	memcpy(&v, p, sizeof(v));
	return be32toh(v);
}

static int64_t
read_be64(const uint8_t *p)
{
	return (int64_t)((uint64_t)read_be32(p) << 32 | read_be32(p + 4));
}

int
batch_parse_head(struct mp_span s, struct batch *out)
{
	uint16_t attributes;
	int64_t time;

	/* Older formats have other headers, but the version is at the same
	 * position. */
	if (s.len > BATCH_FORMAT_AT &&
	    (int8_t)s.p[BATCH_FORMAT_AT] < BATCH_FORMAT)
		return -ENOTSUP;
	if (s.len < BATCH_HEAD_LEN || s.p[BATCH_FORMAT_AT] != BATCH_FORMAT ||
	    read_be32(s.p + 8) != s.len - BATCH_LENGTH_FROM)
		return -EBADMSG;
	attributes = read_be16(s.p + BATCH_SUM_FROM);
	time = read_be64(s.p + BATCH_TIMES_AT + 8);
	*out = (struct batch){.sum = read_be32(s.p + BATCH_SUM_AT),
	    .count = read_be32(s.p + BATCH_COUNT_AT),
	    .offsets = read_be32(s.p + BATCH_LAST_AT) + 1,
	    .time = time > 0 ? (uint64_t)time : 0,
	    .first_time = read_be64(s.p + BATCH_TIMES_AT),
	    .codec = attributes & BATCH_COMPRESSION,
	    .records = mp_span(s.p + BATCH_HEAD_LEN, s.len - BATCH_HEAD_LEN),
	    .producer = read_be64(s.p + BATCH_PRODUCER_AT),
	    .epoch = (int16_t)read_be16(s.p + BATCH_PRODUCER_AT + 8),
	    .sequence = (int32_t)read_be32(s.p + BATCH_PRODUCER_AT + 10),
	    .is_transactional = (attributes & BATCH_TRANSACTION) != 0,
	    .is_control = (attributes & BATCH_CONTROL) != 0,
	    .has_merged_times = (attributes & BATCH_MERGED_TIMES) != 0,
	    .has_append_time = (attributes & BATCH_APPEND_TIME) != 0};
	return 0;
}

/* ---- records ------------------------------------------------------------- */

/* Read a zigzag-encoded varint (7 bits per byte). */
static inline bool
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

/* Read a length, a count or an offset. */
static inline bool
read_number(struct mp_cur *c, bool is_strict, int64_t *out)
{
	const uint8_t *from = c->p;

	return read_varint(c, out) &&
	       (!is_strict || c->p - from <= VARINT32_LEN_MAX);
}

/* Read a length, followed by that many bytes.  The length -1 means null. */
static inline bool
read_varbytes(struct mp_cur *c, bool is_strict, struct mp_span *out)
{
	int64_t len;

	if (!read_number(c, is_strict, &len) || len < -1 || len > c->end - c->p)
		return false;
	*out = len < 0 ? mp_span(NULL, 0) : mp_span(c->p, (size_t)len);
	c->p += out->len;
	return true;
}

/* Read a record, but do not check its headers. */
static inline bool
read_record(struct mp_cur *c, int64_t first_time, bool is_strict,
    struct batch_record *out)
{
	struct mp_span record;
	struct mp_cur r;
	int64_t age;

	if (!read_varbytes(c, is_strict, &record) || record.len == 0)
		return false;
	r = mp_cur(record.p + 1, record.len - 1); /* skip the attributes */
	if (!read_varint(&r, &age) || !read_number(&r, is_strict, &out->place))
		return false;
	out->time = (int64_t)((uint64_t)first_time + (uint64_t)age);
	out->content = mp_span(r.p, (size_t)(r.end - r.p));
	if (!read_varbytes(&r, is_strict, &out->key) ||
	    !read_varbytes(&r, is_strict, &out->value))
		return false;
	out->headers = mp_span(r.p, (size_t)(r.end - r.p));
	return true;
}

static inline bool
read_header(struct mp_cur *c, bool is_strict, struct batch_header *out)
{
	return read_varbytes(c, is_strict, &out->name) && out->name.p != NULL &&
	       read_varbytes(c, is_strict, &out->value);
}

static bool
are_headers_valid(struct mp_cur c)
{
	struct batch_header h;
	int64_t count;

	if (!read_number(&c, true, &count) || count < 0 || count > INT32_MAX)
		return false;
	for (; count > 0; count--)
		if (!read_header(&c, true, &h))
			return false;
	return c.p == c.end;
}

bool
batch_parse_record(
    struct mp_cur *c, int64_t first_time, struct batch_record *out)
{
	return read_record(c, first_time, false, out);
}

bool
batch_parse_strict_record(
    struct mp_cur *c, int64_t first_time, struct batch_record *out)
{
	return read_record(c, first_time, true, out) && out->place >= 0 &&
	       out->place <= INT32_MAX &&
	       are_headers_valid(mp_cur_span(out->headers));
}

uint32_t
batch_count_headers(const struct batch_record *r, struct mp_cur *first)
{
	struct mp_cur c = mp_cur_span(r->headers);
	struct batch_header h;
	int64_t claimed = 0;
	uint32_t count = 0;

	(void)read_varint(&c, &claimed);
	*first = c;
	while (count < claimed && read_header(&c, false, &h))
		count++;
	return count;
}

struct batch_header
batch_next_header(struct mp_cur *c)
{
	struct batch_header h = {};

	(void)read_header(c, false, &h);
	return h;
}
