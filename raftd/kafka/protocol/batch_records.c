/*
 * batch_records.c - read the records of a batch one by one.
 */
#include "raftd/kafka/protocol/batch_records.h"

#include "raftctl/lib/unpack/unpack.h"
#include "raftd/kafka/protocol/old_messages.h"

/* Java's consumer refuses a longer encoding of a 32-bit number. */
#define VARINT32_LEN_MAX 5

static int32_t
read_number(struct kt_reader *r)
{
	const uint8_t *from = r->p;
	int64_t n = kt_zigzag(r);

	r->is_bad |= n < 0 || n > INT32_MAX || r->p - from > VARINT32_LEN_MAX;
	return r->is_bad ? 0 : (int32_t)n;
}

static struct mp_span
read_field(struct kt_reader *r)
{
	const uint8_t *from = r->p;
	struct mp_span s = kt_packed(r);

	r->is_bad |= (size_t)(r->p - from) - s.len > VARINT32_LEN_MAX;
	return s;
}

static void
skip_headers(struct kt_reader *r)
{
	for (int32_t n = read_number(r); n > 0 && !r->is_bad; n--) {
		if (read_field(r).p == NULL) /* the name must not be null */
			r->is_bad = true;
		(void)read_field(r);
	}
}

bool
batch_records_next(struct batch_records *b, struct batch_record *out)
{
	struct kt_reader r;

	if (b->rest.p == b->rest.end)
		return false;
	r = kt_reader(read_field(&b->rest));
	(void)kt_i8(&r); /* attributes */
	out->time =
	    (int64_t)((uint64_t)b->first_time + (uint64_t)kt_zigzag(&r));
	out->place = (uint32_t)read_number(&r);
	out->content = mp_span(r.p, (size_t)(r.end - r.p));
	out->key = read_field(&r);
	out->value = read_field(&r);
	skip_headers(&r);
	b->rest.is_bad |= !kt_done(&r);
	return !b->rest.is_bad;
}

void
batch_records_rewind(struct batch_records *b)
{
	b->rest = kt_reader(b->all);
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
	    .last_time = -1};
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
		next = r.place + 1;
		if (r.content.len > b->len_max)
			b->len_max = r.content.len;
		if (r.time > b->last_time)
			b->last_time = r.time;
		b->has_null_key |= r.key.p == NULL;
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
