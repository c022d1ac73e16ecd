/*
 * kafka_types.c - read and write the basic types of the Kafka protocol.
 */
#include "raftd/kafka/protocol/kafka_types.h"

#include <endian.h>
#include <string.h>

#define VARINT_MAX 10

/* ---- reading ------------------------------------------------------------- */

static const uint8_t *
read_raw(struct kt_reader *f, size_t len)
{
	const uint8_t *p = f->p;

	if (f->is_bad || (size_t)(f->end - p) < len) {
		f->is_bad = true;
		return NULL;
	}
	f->p += len;
	return p;
}

int8_t
kt_i8(struct kt_reader *f)
{
	const uint8_t *p = read_raw(f, 1);

	return p == NULL ? 0 : (int8_t)*p;
}

int16_t
kt_i16(struct kt_reader *f)
{
	const uint8_t *p = read_raw(f, 2);
	uint16_t n = 0;

	if (p != NULL)
		memcpy(&n, p, sizeof(n));
	return (int16_t)be16toh(n);
}

int32_t
kt_i32(struct kt_reader *f)
{
	const uint8_t *p = read_raw(f, 4);
	uint32_t n = 0;

	if (p != NULL)
		memcpy(&n, p, sizeof(n));
	return (int32_t)be32toh(n);
}

int64_t
kt_i64(struct kt_reader *f)
{
	const uint8_t *p = read_raw(f, 8);
	uint64_t n = 0;

	if (p != NULL)
		memcpy(&n, p, sizeof(n));
	return (int64_t)be64toh(n);
}

const uint8_t *
kt_uuid(struct kt_reader *f)
{
	static const uint8_t null[KT_UUID_LEN];
	const uint8_t *p = read_raw(f, KT_UUID_LEN);

	return p == NULL ? null : p;
}

uint64_t
kt_varint(struct kt_reader *f)
{
	uint64_t n = 0;
	uint8_t byte = 0x80;

	for (unsigned i = 0; i < VARINT_MAX && (byte & 0x80) != 0; i++) {
		byte = (uint8_t)kt_i8(f);
		n |= (uint64_t)(byte & 0x7f) << 7 * i;
	}
	f->is_bad |= (byte & 0x80) != 0;
	return f->is_bad ? 0 : n;
}

static struct mp_span
read_span(struct kt_reader *f, int64_t len)
{
	const uint8_t *p;

	if (len == -1 || f->is_bad)
		return mp_span(NULL, 0);
	if (len < 0) {
		f->is_bad = true;
		return mp_span(NULL, 0);
	}
	p = read_raw(f, (size_t)len);
	return mp_span(p, p == NULL ? 0 : (size_t)len);
}

struct mp_span
kt_text(struct kt_reader *f)
{
	return read_span(f, kt_i16(f));
}

struct mp_span
kt_bytes(struct kt_reader *f)
{
	return read_span(f, kt_i32(f));
}

static int32_t
check_count(struct kt_reader *f, int32_t n, size_t element_len_min)
{
	if (n < -1 ||
	    (n > 0 && (size_t)n > (size_t)(f->end - f->p) / element_len_min))
		f->is_bad = true;
	return f->is_bad ? 0 : n;
}

int32_t
kt_count(struct kt_reader *f, size_t element_len_min)
{
	return check_count(f, kt_i32(f), element_len_min);
}

/*
 * Read a length of up to 31 bits.  The stored number is the length plus one; 0
 * means null.
 */
static int32_t
read_compact_len(struct kt_reader *f)
{
	uint64_t n = kt_varint(f);

	f->is_bad |= n > INT32_MAX;
	return f->is_bad ? -1 : (int32_t)n - 1;
}

struct mp_span
kt_compact(struct kt_reader *f)
{
	return read_span(f, read_compact_len(f));
}

int32_t
kt_compact_count(struct kt_reader *f, size_t element_len_min)
{
	return check_count(f, read_compact_len(f), element_len_min);
}

void
kt_skip_tags(struct kt_reader *f)
{
	for (uint64_t n = kt_varint(f); n > 0 && !f->is_bad; n--) {
		(void)kt_varint(f);
		(void)read_raw(f, (size_t)kt_varint(f));
	}
}

bool
kt_done(const struct kt_reader *f)
{
	return !f->is_bad && f->p == f->end;
}

/* ---- writing ------------------------------------------------------------- */

void
kt_put_i8(struct mp_buf *b, int8_t n)
{
	mp_put_raw(b, &n, sizeof(n));
}

void
kt_put_i16(struct mp_buf *b, int16_t n)
{
	uint16_t be = htobe16((uint16_t)n);

	mp_put_raw(b, &be, sizeof(be));
}

void
kt_put_i32(struct mp_buf *b, int32_t n)
{
	uint32_t be = htobe32((uint32_t)n);

	mp_put_raw(b, &be, sizeof(be));
}

void
kt_put_i64(struct mp_buf *b, int64_t n)
{
	uint64_t be = htobe64((uint64_t)n);

	mp_put_raw(b, &be, sizeof(be));
}

void
kt_put_text(struct mp_buf *b, struct mp_span s)
{
	if (s.p == NULL) {
		kt_put_i16(b, -1);
		return;
	}
	if (s.len > INT16_MAX)
		s.len = INT16_MAX;
	kt_put_i16(b, (int16_t)s.len);
	mp_put_raw(b, s.p, s.len);
}

void
kt_put_str(struct mp_buf *b, const char *text)
{
	kt_put_text(b, mp_span(text, text == NULL ? 0 : strlen(text)));
}

void
kt_put_bytes(struct mp_buf *b, struct mp_span s)
{
	kt_put_i32(b, s.p == NULL ? -1 : (int32_t)s.len);
	mp_put_raw(b, s.p, s.len);
}

void
kt_put_varint(struct mp_buf *b, uint64_t n)
{
	uint8_t text[VARINT_MAX];
	size_t len = 0;

	while (n >= 0x80) {
		text[len++] = (uint8_t)(n | 0x80);
		n >>= 7;
	}
	text[len++] = (uint8_t)n;
	mp_put_raw(b, text, len);
}

void
kt_put_zigzag(struct mp_buf *b, int64_t n)
{
	kt_put_varint(b, (uint64_t)n << 1 ^ (n < 0 ? UINT64_MAX : 0));
}

void
kt_put_packed(struct mp_buf *b, struct mp_span s)
{
	kt_put_zigzag(b, s.p == NULL ? -1 : (int64_t)s.len);
	mp_put_raw(b, s.p, s.len);
}

void
kt_put_compact(struct mp_buf *b, struct mp_span s)
{
	kt_put_varint(b, s.p == NULL ? 0 : (uint64_t)s.len + 1);
	mp_put_raw(b, s.p, s.len);
}

void
kt_put_tags(struct mp_buf *b)
{
	kt_put_varint(b, 0);
}

void
kt_set_i32(struct mp_buf *b, size_t at, int32_t n)
{
	uint32_t be = htobe32((uint32_t)n);

	if (!b->failed)
		memcpy(b->data + at, &be, sizeof(be));
}

void
kt_set_i64(struct mp_buf *b, size_t at, int64_t n)
{
	uint64_t be = htobe64((uint64_t)n);

	if (!b->failed)
		memcpy(b->data + at, &be, sizeof(be));
}

/* ---- hash ---------------------------------------------------------------- */
