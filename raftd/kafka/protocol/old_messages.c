/*
 * old_messages.c - records for clients that do not support batches.
 */
#include "raftd/kafka/protocol/old_messages.h"

#include <errno.h>
#include <zlib.h>

#include "raftctl/lib/unpack/unpack.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "raftd/kafka/protocol/record_batch.h"

#define HEAD_LEN 12 /* size of the fields for offset and length */
#define SUM_LEN 4

static uint32_t
message_sum(const uint8_t *p, size_t len)
{
	return (uint32_t)crc32_z(0, p, len);
}

enum kafka_error
messages_unpack(
    int codec, struct mp_span packed, size_t len_max, struct mp_buf *out)
{
	switch (unpack(codec, packed, len_max, out)) {
	case 0:
		return KAFKA_NONE;
	case -ENOTSUP:
		return KAFKA_UNSUPPORTED_COMPRESSION;
	case -EFBIG:
		return KAFKA_MESSAGE_TOO_LARGE;
	case -ENOMEM:
		/* the client treats this error as temporary, and retries */
		return KAFKA_NOT_ENOUGH_REPLICAS;
	default:
		return KAFKA_CORRUPT_MESSAGE;
	}
}

/* ---- messages to batches ------------------------------------------------- */

static enum kafka_error add_list(
    struct batch_maker *, struct mp_span list, size_t len_max, bool is_packed);

static enum kafka_error
add_packed(struct batch_maker *m, enum codec codec, struct mp_span packed,
    size_t len_max)
{
	enum kafka_error error;
	struct mp_buf list;

	mp_buf_init(&list);
	error = messages_unpack(codec, packed, len_max, &list);
	if (error == KAFKA_NONE)
		error =
		    add_list(m, mp_span(list.data, list.len), len_max, true);
	mp_buf_release(&list);
	return error;
}

/*
 * Add a message to the batch.  If is_packed is true, the message was extracted
 * from a compressed message, and must not itself be compressed.
 */
static enum kafka_error
add_message(struct batch_maker *m, struct mp_span message, size_t len_max,
    bool is_packed)
{
	struct kt_reader f = kt_reader(message);
	uint32_t sum = (uint32_t)kt_i32(&f);
	struct mp_span key, value;
	int8_t format, attributes;
	int64_t time = -1;

	format = kt_i8(&f);
	attributes = kt_i8(&f);
	if (format == 1)
		time = kt_i64(&f);
	key = kt_bytes(&f);
	value = kt_bytes(&f);
	if (!kt_done(&f) || format < 0 || format > 1 ||
	    (is_packed && (attributes & CODEC_BITS) != 0) ||
	    sum != message_sum(message.p + SUM_LEN, message.len - SUM_LEN))
		return KAFKA_CORRUPT_MESSAGE;
	if ((attributes & CODEC_BITS) != 0)
		return add_packed(m, attributes & CODEC_BITS, value, len_max);
	batch_add(m, time, key, value);
	return m->b->len > len_max ? KAFKA_MESSAGE_TOO_LARGE : KAFKA_NONE;
}

static enum kafka_error
add_list(
    struct batch_maker *m, struct mp_span list, size_t len_max, bool is_packed)
{
	struct kt_reader f = kt_reader(list);
	enum kafka_error error = KAFKA_NONE;

	while (error == KAFKA_NONE && !kt_done(&f)) {
		(void)kt_i64(&f); /* offset: unknown to the producer */
		error = add_message(m, kt_bytes(&f), len_max, is_packed);
	}
	return error;
}

enum kafka_error
messages_to_batch(struct mp_span list, size_t len_max, struct mp_buf *b)
{
	enum kafka_error error;
	struct batch_maker m;

	batch_begin(&m, b, 0);
	error = add_list(&m, list, len_max, false);
	if (error == KAFKA_NONE && m.count == 0)
		error = KAFKA_CORRUPT_MESSAGE;
	if (error != KAFKA_NONE)
		m.count = 0;
	batch_end(&m);
	return b->failed ? KAFKA_NOT_ENOUGH_REPLICAS : error;
}

/* ---- batches to messages ------------------------------------------------- */

struct record {
	uint64_t offset;
	int64_t time;
	bool has_append_time;
	struct mp_span key, value;
};

/*
 * Read record i of a batch.  Skip its headers, because the old message format
 * has no headers.  In a batch without gaps, ignore the offset in the record,
 * because earlier releases stored it without a check.
 */
static bool
read_record(struct mp_cur *f, const struct batch *batch, uint64_t first,
    uint32_t i, struct record *out)
{
	struct batch_record r;

	if (!batch_parse_record(f, batch->first_time, &r))
		return false;
	out->time = batch_record_time(batch, &r);
	out->has_append_time =
	    batch->has_append_time || batch->has_merged_times;
	out->offset =
	    first + (batch->count == batch->offsets ? i : (uint64_t)r.place);
	out->key = r.key;
	out->value = r.value;
	return true;
}

static void
put_message(struct mp_buf *b, const struct record *r, int8_t format)
{
	size_t at = b->len;

	kt_put_i64(b, (int64_t)r->offset);
	kt_put_i32(b, 0); /* length */
	kt_put_i32(b, 0); /* checksum */
	kt_put_i8(b, format);
	/* The attribute is the same as in a batch. */
	kt_put_i8(b, format > 0 && r->has_append_time ? BATCH_APPEND_TIME : 0);
	if (format > 0)
		kt_put_i64(b, r->time);
	kt_put_bytes(b, r->key);
	kt_put_bytes(b, r->value);
	if (b->failed)
		return;
	kt_set_i32(b, at + HEAD_LEN - 4, (int32_t)(b->len - at - HEAD_LEN));
	kt_set_i32(b, at + HEAD_LEN,
	    (int32_t)message_sum(b->data + at + HEAD_LEN + SUM_LEN,
		b->len - at - HEAD_LEN - SUM_LEN));
}

static enum kafka_error
put_messages(struct mp_buf *b, const struct batch *batch, uint64_t offset,
    struct messages_wanted *wanted)
{
	struct mp_cur f = mp_cur_span(batch->records);
	struct record r;
	size_t at;

	for (uint32_t i = 0; i < batch->count && !wanted->is_full; i++) {
		if (!read_record(&f, batch, offset, i, &r))
			return KAFKA_CORRUPT_MESSAGE;
		if (r.offset < wanted->from)
			continue;
		at = b->len;
		put_message(b, &r, wanted->format);
		if (at > 0 && b->len > wanted->len_max) {
			b->len = at;
			wanted->is_full = true;
		}
	}
	return KAFKA_NONE;
}

/*
 * Read a stored batch.  If its records are compressed, decompress them into
 * `plain`.
 */
static enum kafka_error
open_batch(struct mp_span stored, struct batch *batch, struct mp_buf *plain)
{
	enum kafka_error error = batch_read_stored(stored, batch);

	if (error != KAFKA_NONE || batch->codec == CODEC_NONE)
		return error;
	error = messages_unpack(
	    batch->codec, batch->records, MESSAGES_UNPACKED_MAX, plain);
	batch->records = mp_span(plain->data, plain->len);
	return error;
}

enum kafka_error
messages_from_batch(struct mp_buf *b, struct mp_span stored, uint64_t offset,
    struct messages_wanted *wanted)
{
	enum kafka_error error;
	struct mp_buf plain;
	struct batch batch;

	mp_buf_init(&plain);
	error = open_batch(stored, &batch, &plain);
	if (error == KAFKA_NONE)
		error = put_messages(b, &batch, offset, wanted);
	mp_buf_release(&plain);
	return error;
}

int
messages_find_time(
    struct mp_span stored, uint64_t base, uint64_t *offset, int64_t *time)
{
	struct record r = {.offset = 0};
	struct mp_buf plain;
	struct batch batch;
	struct mp_cur f;
	int ret = -ENOENT;

	mp_buf_init(&plain);
	if (open_batch(stored, &batch, &plain) != KAFKA_NONE) {
		mp_buf_release(&plain);
		return -EBADMSG;
	}
	f = mp_cur_span(batch.records);
	for (uint32_t i = 0; i < batch.count && ret == -ENOENT; i++)
		if (!read_record(&f, &batch, base, i, &r))
			ret = -EBADMSG;
		else if (r.offset >= *offset && r.time >= *time)
			ret = 0;
	if (ret == 0) {
		*offset = r.offset;
		*time = r.time;
	}
	mp_buf_release(&plain);
	return ret;
}
