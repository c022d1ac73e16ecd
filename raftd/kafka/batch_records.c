/*
 * batch_records.c - read the records of a batch one by one.
 */
#include "raftd/kafka/batch_records.h"

#include "raftctl/unpack/unpack.h"
#include "raftd/kafka/old_messages.h"

bool
batch_records_next(struct batch_records *b, struct batch_record *out)
{
	struct kt_reader r;
	int64_t place;

	if (b->rest.p == b->rest.end)
		return false;
	r = kt_reader(kt_packed(&b->rest));
	(void)kt_i8(&r); /* attributes */
	out->time =
	    (int64_t)((uint64_t)b->first_time + (uint64_t)kt_zigzag(&r));
	place = kt_zigzag(&r);
	out->place = (uint32_t)place;
	out->content = mp_span(r.p, (size_t)(r.end - r.p));
	out->key = kt_packed(&r);
	out->value = kt_packed(&r);
	b->rest.is_bad |= r.is_bad || place < 0 || place > INT32_MAX;
	return !b->rest.is_bad;
}

void
batch_records_rewind(struct batch_records *b)
{
	b->rest = kt_reader(b->all);
}

enum kafka_error
batch_records_open(struct batch_records *b, const struct batch *batch)
{
	uint32_t count = 0, next = 0;
	struct batch_record r;
	enum kafka_error error;

	*b = (struct batch_records){
	    .all = batch->records, .first_time = batch->first_time};
	mp_buf_init(&b->plain);
	if (batch->codec != CODEC_NONE) {
		error = messages_unpack(batch->codec, batch->records,
		    MESSAGES_UNPACKED_MAX, &b->plain);
		if (error != KAFKA_NONE)
			return error;
		b->all = mp_span(b->plain.data, b->plain.len);
	}
	batch_records_rewind(b);
	for (; batch_records_next(b, &r); count++) {
		if (r.place < next)
			return KAFKA_INVALID_RECORD;
		next = r.place + 1;
		if (r.content.len > b->len_max)
			b->len_max = r.content.len;
	}
	if (b->rest.is_bad || count != batch->count || next != batch->offsets)
		return KAFKA_INVALID_RECORD;
	batch_records_rewind(b);
	return KAFKA_NONE;
}

void
batch_records_close(struct batch_records *b)
{
	mp_buf_release(&b->plain);
}
