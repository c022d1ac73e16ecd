/*
 * kafka_fields.c - read and write strings and lists in the encoding of a
 * request.
 */
#include "raftd/kafka/cluster/kafka_fields.h"

#include <string.h>

#include "raftd/kafka/cluster/kafka_request.h"

struct mp_span
field_text(struct request *r)
{
	struct mp_span s;

	if (!request_is_compact(r))
		return kt_text(&r->reader);
	/* Both encodings have the same limit for the length. */
	s = kt_compact(&r->reader);
	r->reader.is_bad |= s.len > INT16_MAX;
	return s;
}

struct mp_span
field_name(struct request *r)
{
	const struct mp_span s = field_text(r);

	return s.p != NULL ? s : mp_span("", 0);
}

struct mp_span
field_bytes(struct request *r)
{
	return request_is_compact(r) ? kt_compact(&r->reader)
				     : kt_bytes(&r->reader);
}

int32_t
field_count(struct request *r, size_t element_len_min)
{
	return request_is_compact(r) ? kt_compact_count(&r->reader, 1)
				     : kt_count(&r->reader, element_len_min);
}

int32_t
field_peek_count(const struct request *r)
{
	struct kt_reader f = r->reader;

	return request_is_compact(r) ? kt_compact_count(&f, 1)
				     : kt_count(&f, 1);
}

void
field_skip_numbers(struct request *r)
{
	for (int32_t n = field_count(r, 4); n > 0 && !r->reader.is_bad; n--)
		(void)kt_i32(&r->reader);
}

void
field_end(struct request *r)
{
	if (request_is_compact(r))
		kt_skip_tags(&r->reader);
}

bool
field_end_request(struct request *r)
{
	field_end(r);
	if (!kt_done(&r->reader))
		request_reject(r);
	return !r->is_done;
}

void
field_put_text(const struct request *r, struct mp_buf *b, struct mp_span s)
{
	if (request_is_compact(r))
		kt_put_compact(b, s);
	else
		kt_put_text(b, s);
}

void
field_put_str(const struct request *r, struct mp_buf *b, const char *text)
{
	field_put_text(r, b, mp_span(text, text == NULL ? 0 : strlen(text)));
}

void
field_put_bytes(const struct request *r, struct mp_buf *b, struct mp_span s)
{
	if (request_is_compact(r))
		kt_put_compact(b, s);
	else
		kt_put_bytes(b, s);
}

void
field_put_count(const struct request *r, struct mp_buf *b, uint32_t count)
{
	if (request_is_compact(r))
		kt_put_varint(b, (uint64_t)count + 1);
	else
		kt_put_i32(b, (int32_t)count);
}

void
field_put_list(const struct request *r, struct mp_buf *b, uint32_t count,
    const struct mp_buf *elements)
{
	field_put_count(r, b, count);
	mp_put_raw(b, elements->data, elements->len);
	b->failed |= elements->failed;
}

void
field_put_end(const struct request *r, struct mp_buf *b)
{
	if (request_is_compact(r))
		kt_put_tags(b);
}
