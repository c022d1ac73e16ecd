/*
 * batch_records.c - read the records of a batch one by one.
 */
#include "raftd/kafka/protocol/batch_records.h"

#include "raftctl/lib/unpack/unpack.h"
#include "raftd/kafka/protocol/old_messages.h"

bool
batch_records_next(struct batch_records *b, struct batch_record *out)
{
	if (b->rest.p == b->rest.end || b->is_bad)
		return false;
	b->is_bad = !batch_parse_strict_record(&b->rest, b->first_time, out);
	if (b->append_time >= 0)
		out->time = b->append_time;
	return !b->is_bad;
}

void
batch_records_rewind(struct batch_records *b)
{
	b->rest = mp_cur_span(b->all);
	b->is_bad = false;
}

enum kafka_error
batch_records_open(
    struct batch_records *b, const struct batch *batch, size_t plain_max)
{
	uint32_t count = 0, next = 0;
	struct batch_record r;
	enum kafka_error error;

	*b = (struct batch_records){.all = batch->records,
	    .first_time = batch->first_time,
	    .append_time = -1,
	    .last_time = -1,
	    .least_time = INT64_MAX};
	mp_buf_init(&b->plain);
	if (batch->codec != CODEC_NONE) {
		error = messages_unpack(
		    batch->codec, batch->records, plain_max, &b->plain);
		if (error != KAFKA_NONE)
			return error;
		b->all = mp_span(b->plain.data, b->plain.len);
	}
	batch_records_rewind(b);
	for (; batch_records_next(b, &r); count++) {
		if (r.place < next)
			return KAFKA_INVALID_RECORD;
		next = (uint32_t)r.place + 1;
		if (r.content.len > b->len_max)
			b->len_max = r.content.len;
		if (r.time > b->last_time)
			b->last_time = r.time;
		if (r.time != -1 && r.time < b->least_time)
			b->least_time = r.time;
		b->has_null_key |= r.key.p == NULL;
	}
	if (b->is_bad || count != batch->count || next != batch->offsets)
		return KAFKA_INVALID_RECORD;
	if (batch->has_append_time)
		b->append_time = (int64_t)batch->time;
	batch_records_rewind(b);
	return KAFKA_NONE;
}

void
batch_records_close(struct batch_records *b)
{
	mp_buf_release(&b->plain);
}
