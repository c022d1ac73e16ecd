/*
 * record_batch.c - record batches in the format of Kafka clients.
 */
#include "raftd/kafka/protocol/record_batch.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "raftd/kafka/protocol/kafka_types.h"
#include "raftwal/file/crc32c.h"

#define FORMAT 2
#define LENGTH_FROM 12 /* the length field counts from this byte */
#define SUM_AT 17
#define SUM_FROM 21
#define LAST_AT 23
#define TIMES_AT 27
#define COUNT_AT 57
#define COMPRESSION 0x07
#define COMPRESSION_LAST 4 /* highest valid type: zstd */
#define APPEND_TIME 0x08   /* the times are those of the server */
#define CONTROL 0x20
#define TRANSACTION 0x10

enum kafka_error
batch_read_stored(struct mp_span s, struct batch *out)
{
	struct kt_reader f = kt_reader(s);
	struct batch b;
	int32_t len, last;
	int16_t attributes;
	uint32_t sum;
	int64_t time;
	int8_t format;

	(void)kt_i64(&f); /* offset */
	len = kt_i32(&f);
	(void)kt_i32(&f); /* epoch of the leader */
	format = kt_i8(&f);
	/* Older formats have other headers, but the version is at the same
	 * position. */
	if (!f.is_bad && format < FORMAT)
		return KAFKA_UNSUPPORTED_FORMAT;
	sum = (uint32_t)kt_i32(&f);
	attributes = kt_i16(&f);
	last = kt_i32(&f);
	b.first_time = kt_i64(&f);
	time = kt_i64(&f);
	b.producer = kt_i64(&f);
	b.epoch = kt_i16(&f);
	b.sequence = kt_i32(&f);
	b.count = (uint32_t)kt_i32(&f);
	b.is_transactional = (attributes & TRANSACTION) != 0;
	b.has_append_time = (attributes & APPEND_TIME) != 0;
	if (f.is_bad || format != FORMAT || len < 0 ||
	    (size_t)len != s.len - LENGTH_FROM ||
	    sum != crc32c(0, s.p + SUM_FROM, s.len - SUM_FROM))
		return KAFKA_CORRUPT_MESSAGE;
	if ((attributes & COMPRESSION) > COMPRESSION_LAST)
		return KAFKA_UNSUPPORTED_COMPRESSION;
	if (b.count == 0 || b.count > INT32_MAX || last < 0 ||
	    (uint32_t)last < b.count - 1 || (attributes & CONTROL) != 0 ||
	    b.producer < (b.is_transactional ? 0 : -1) ||
	    (b.producer >= 0 && (b.epoch < 0 || b.sequence < 0)))
		return KAFKA_INVALID_RECORD;
	b.time = time > 0 ? (uint64_t)time : 0;
	b.offsets = (uint32_t)last + 1;
	b.codec = attributes & COMPRESSION;
	b.records = mp_span(f.p, (size_t)(f.end - f.p));
	*out = b;
	return KAFKA_NONE;
}

enum kafka_error
batch_read(struct mp_span s, struct batch *out)
{
	enum kafka_error error = batch_read_stored(s, out);

	return error == KAFKA_NONE && out->offsets != out->count
		   ? KAFKA_INVALID_RECORD
		   : error;
}

/* Set the length and checksum of the batch from position `at` to the end. */
static void
seal(struct mp_buf *b, size_t at)
{
	size_t len = b->len - at;

	if (b->failed)
		return;
	kt_set_i32(b, at + 8, (int32_t)(len - LENGTH_FROM));
	kt_set_i32(b, at + SUM_AT,
	    (int32_t)crc32c(0, b->data + at + SUM_FROM, len - SUM_FROM));
}

void
batch_set_last_time(struct mp_buf *b, int64_t time)
{
	if (!b->failed)
		b->data[SUM_FROM + 1] &= (uint8_t)~APPEND_TIME;
	kt_set_i64(b, TIMES_AT + 8, time);
	seal(b, 0);
}

void
batch_set_codec(struct mp_buf *b, int codec)
{
	if (!b->failed)
		b->data[SUM_FROM + 1] |= (uint8_t)codec;
	seal(b, 0);
}

void
batch_put_stored(struct mp_buf *b, struct mp_span batch, uint64_t offset)
{
	uint64_t first = htobe64(offset);
	size_t at = b->len;

	mp_put_raw(b, batch.p, batch.len);
	if (!b->failed && batch.len >= sizeof(first))
		memcpy(b->data + at, &first, sizeof(first));
}

/* Write the header.  batch_end() sets the fields that are still unknown. */
void
batch_begin(struct batch_maker *m, struct mp_buf *b, uint64_t offset)
{
	*m = (struct batch_maker){.b = b, .at = b->len};
	mp_buf_init(&m->record);
	kt_put_i64(b, (int64_t)offset);
	kt_put_i32(b, 0); /* length */
	kt_put_i32(b, -1);
	kt_put_i8(b, FORMAT);
	kt_put_i32(b, 0); /* checksum */
	kt_put_i16(b, 0);
	kt_put_i32(b, 0); /* last record */
	kt_put_i64(b, 0); /* times */
	kt_put_i64(b, 0);
	kt_put_i64(b, -1); /* no producer */
	kt_put_i16(b, -1);
	kt_put_i32(b, -1);
	kt_put_i32(b, 0); /* number of records */
}

void
batch_set_first_time(struct batch_maker *m, int64_t time)
{
	m->first_time = time;
	m->has_first_time = true;
}

/* Write the fields before the key to m->record. */
static void
begin_record(struct batch_maker *m, int64_t time, uint32_t place)
{
	struct mp_buf *r = &m->record;

	if (!m->has_first_time)
		m->first_time = time;
	m->has_first_time = true;
	if (m->count++ == 0 || time > m->last_time)
		m->last_time = time;
	m->last = place;
	m->b->failed |= r->failed;
	mp_buf_reset(r);
	kt_put_i8(r, 0); /* attributes */
	kt_put_zigzag(r, (int64_t)((uint64_t)time - (uint64_t)m->first_time));
	kt_put_zigzag(r, place);
}

void
batch_add(struct batch_maker *m, int64_t time, struct mp_span key,
    struct mp_span value)
{
	struct mp_buf *r = &m->record;

	begin_record(m, time, m->count);
	kt_put_packed(r, key);
	kt_put_packed(r, value);
	kt_put_zigzag(r, 0); /* no headers */
	kt_put_packed(m->b, mp_span(r->data, r->len));
}

void
batch_add_encoded(
    struct batch_maker *m, int64_t time, uint32_t place, struct mp_span content)
{
	struct mp_buf *r = &m->record;

	begin_record(m, time, place);
	mp_put_raw(r, content.p, content.len);
	kt_put_packed(m->b, mp_span(r->data, r->len));
}

void
batch_end(struct batch_maker *m)
{
	struct mp_buf *b = m->b;

	b->failed |= m->record.failed;
	mp_buf_release(&m->record);
	if (b->failed)
		return;
	if (m->count == 0) {
		b->len = m->at;
		return;
	}
	kt_set_i32(b, m->at + LAST_AT, (int32_t)m->last);
	kt_set_i64(b, m->at + TIMES_AT, m->first_time);
	kt_set_i64(b, m->at + TIMES_AT + 8, m->last_time);
	kt_set_i32(b, m->at + COUNT_AT, (int32_t)m->count);
	seal(b, m->at);
}

void
batch_put_abort_marker(struct mp_buf *b, uint64_t offset, uint64_t time)
{
	/* key: version and type; value: version and coordinator epoch */
	static const uint8_t key[4], value[6];
	struct batch_maker m;

	batch_begin(&m, b, offset);
	if (!b->failed)
		b->data[m.at + SUM_FROM + 1] = CONTROL | TRANSACTION;
	batch_add(&m, (int64_t)time, mp_span(key, sizeof(key)),
	    mp_span(value, sizeof(value)));
	batch_end(&m);
}

int
batch_put_values(
    struct mp_buf *b, struct mp_cur values, uint64_t offset, uint64_t time)
{
	struct mp_span value;
	struct batch_maker m;
	uint32_t count;
	int ret = 0;

	if (mp_read_array(&values, &count) < 0 || count == 0)
		return -EPROTO;
	batch_begin(&m, b, offset);
	while (count-- > 0 && ret == 0) {
		ret = mp_read_bytes(&values, &value);
		if (ret == 0)
			batch_add(&m, (int64_t)time, mp_span(NULL, 0), value);
	}
	if (ret < 0)
		m.count = 0;
	batch_end(&m);
	return ret;
}
