/*
 * record_batch.c - record batches in the format of Kafka clients.
 */
#include "raftd/kafka/protocol/record_batch.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "raftd/kafka/protocol/kafka_types.h"
#include "raftwal/file/crc32c.h"

#define COMPRESSION_LAST 4 /* highest valid type: zstd */

enum kafka_error
batch_read_stored(struct mp_span s, struct batch *out)
{
	struct batch b;
	int ret = batch_parse_head(s, &b);

	if (ret == -ENOTSUP)
		return KAFKA_UNSUPPORTED_FORMAT;
	if (ret < 0 || s.len - BATCH_LENGTH_FROM > INT32_MAX ||
	    b.sum != crc32c(0, s.p + BATCH_SUM_FROM, s.len - BATCH_SUM_FROM))
		return KAFKA_CORRUPT_MESSAGE;
	if (b.codec > COMPRESSION_LAST)
		return KAFKA_UNSUPPORTED_COMPRESSION;
	if (b.count == 0 || b.count > INT32_MAX || b.offsets < b.count ||
	    b.offsets - 1 > INT32_MAX || b.is_control ||
	    b.producer < (b.is_transactional ? 0 : -1) ||
	    (b.producer >= 0 && (b.epoch < 0 || b.sequence < 0)))
		return KAFKA_INVALID_RECORD;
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
	kt_set_i32(b, at + 8, (int32_t)(len - BATCH_LENGTH_FROM));
	kt_set_i32(b, at + BATCH_SUM_AT,
	    (int32_t)crc32c(
		0, b->data + at + BATCH_SUM_FROM, len - BATCH_SUM_FROM));
}

void
batch_set_last_time(struct mp_buf *b, int64_t time, bool is_append_time)
{
	if (b->failed)
		return;
	b->data[BATCH_SUM_FROM] &= (uint8_t) ~(BATCH_MERGED_TIMES >> 8);
	b->data[BATCH_SUM_FROM + 1] &= (uint8_t)~BATCH_APPEND_TIME;
	if (is_append_time)
		b->data[BATCH_SUM_FROM + 1] |= BATCH_APPEND_TIME;
	kt_set_i64(b, BATCH_TIMES_AT + 8, time);
	seal(b, 0);
}

void
batch_set_codec(struct mp_buf *b, int codec)
{
	if (!b->failed)
		b->data[BATCH_SUM_FROM + 1] |= (uint8_t)codec;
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

void
batch_set_leader_epochs(struct mp_buf *b, int32_t epoch)
{
	const uint32_t big = htobe32((uint32_t)epoch);
	size_t at = BATCH_LENGTH_FROM; /* the epoch follows the length */
	uint32_t len;

	while (at + sizeof(big) <= b->len) {
		memcpy(&len, b->data + at - sizeof(len), sizeof(len));
		len = be32toh(len);
		/* raftd also stores data that is no batch. */
		if (len < sizeof(big) || len > b->len - at)
			return;
		memcpy(b->data + at, &big, sizeof(big));
		at += (size_t)len + BATCH_LENGTH_FROM;
	}
}

size_t
batch_fitting_len(struct mp_span s, size_t len_max, bool needs_one)
{
	struct kt_reader f = kt_reader(s);
	size_t len = 0, next;

	if (s.len <= len_max)
		return s.len;
	while (len < s.len) {
		(void)kt_i64(&f); /* offset */
		(void)kt_bytes(&f);
		/* raftd also stores data that is no batch. */
		next = f.is_bad ? s.len : (size_t)(f.p - s.p);
		if (next > len_max && (len > 0 || !needs_one))
			break;
		len = next;
	}
	return len;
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
	kt_put_i8(b, BATCH_FORMAT);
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
batch_add_attributes(struct batch_maker *m, uint16_t attributes)
{
	if (m->b->failed)
		return;
	m->b->data[m->at + BATCH_SUM_FROM] |= (uint8_t)(attributes >> 8);
	m->b->data[m->at + BATCH_SUM_FROM + 1] |= (uint8_t)attributes;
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
	kt_set_i32(b, m->at + BATCH_LAST_AT, (int32_t)m->last);
	kt_set_i64(b, m->at + BATCH_TIMES_AT, m->first_time);
	kt_set_i64(b, m->at + BATCH_TIMES_AT + 8, m->last_time);
	kt_set_i32(b, m->at + BATCH_COUNT_AT, (int32_t)m->count);
	seal(b, m->at);
}

void
batch_put_abort_marker(struct mp_buf *b, uint64_t offset, uint64_t time)
{
	/* key: version and type; value: version and coordinator epoch */
	static const uint8_t key[4], value[6];
	struct batch_maker m;

	batch_begin(&m, b, offset);
	batch_add_attributes(&m, BATCH_CONTROL | BATCH_TRANSACTION);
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
