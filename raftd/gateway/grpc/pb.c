/*
 * pb.c - read and write Protocol Buffers, with limits.
 */
#include "raftd/gateway/grpc/pb.h"

#include <errno.h>
#include <string.h>

#define VARINT_MAX 10

enum wire {
	WIRE_VARINT = 0,
	WIRE_FIXED64 = 1,
	WIRE_BYTES = 2,
	WIRE_FIXED32 = 5,
};

const struct pb_rule *
pb_rule_of(const struct pb_schema *s, uint32_t number)
{
	for (const struct pb_rule *r = s->rule; r->name != NULL; r++)
		if (r->number == number)
			return r;
	return NULL;
}

/* ---- reading ------------------------------------------------------------- */

static int
read_varint(struct pb *m, uint64_t *out)
{
	uint64_t n = 0;

	for (unsigned i = 0; i < VARINT_MAX && m->p + i < m->end; i++) {
		n |= (uint64_t)(m->p[i] & 0x7f) << (7 * i);
		if (m->p[i] < 0x80) {
			m->p += i + 1;
			*out = n;
			return 0;
		}
	}
	return -EPROTO;
}

int
pb_next(struct pb *m, struct pb_field *out)
{
	struct pb_field f = {.number = 0};
	struct pb at = *m;
	uint64_t tag;
	size_t len;

	if (at.p == at.end)
		return 0;
	if (read_varint(&at, &tag) < 0 || tag >> 3 == 0 ||
	    tag >> 3 > UINT32_MAX >> 3)
		return -EPROTO;
	f.number = (uint32_t)(tag >> 3);
	switch ((enum wire)(tag & 7)) {
	case WIRE_VARINT:
		if (read_varint(&at, &f.n) < 0)
			return -EPROTO;
		break;
	case WIRE_BYTES:
		if (read_varint(&at, &f.n) < 0 ||
		    f.n > (uint64_t)(at.end - at.p))
			return -EPROTO;
		f.is_bytes = true;
		f.bytes = mp_span(at.p, (size_t)f.n);
		at.p += f.n;
		break;
	case WIRE_FIXED64:
	case WIRE_FIXED32:
		len = (tag & 7) == WIRE_FIXED64 ? 8 : 4;
		if ((size_t)(at.end - at.p) < len)
			return -EPROTO;
		memcpy(&f.n, at.p, len);
		at.p += len;
		break;
	default:
		return -EPROTO;
	}
	*m = at;
	*out = f;
	return 1;
}

int
pb_next_number(struct pb *m, uint64_t *out)
{
	if (m->p == m->end)
		return 0;
	return read_varint(m, out) < 0 ? -EPROTO : 1;
}

static int
check_packed(struct mp_span s)
{
	struct pb m = pb_of(s);
	uint64_t n;
	int ret;

	while ((ret = pb_next_number(&m, &n)) > 0)
		;
	return ret;
}

static int
check_message(struct mp_span s, const struct pb_schema *schema, unsigned depth)
{
	struct pb m = pb_of(s);
	const struct pb_rule *r;
	struct pb_field f;
	int ret;

	if (depth == PB_DEPTH_MAX)
		return -E2BIG;
	while ((ret = pb_next(&m, &f)) > 0) {
		r = pb_rule_of(schema, f.number);
		if (r == NULL)
			continue;
		if (r->type == PB_MESSAGE)
			ret = f.is_bytes ? check_message(
					       f.bytes, r->message, depth + 1)
					 : -EPROTO;
		else if (r->type == PB_BYTES || r->type == PB_TEXT)
			ret = f.is_bytes ? 0 : -EPROTO;
		else if (f.is_bytes)
			ret = r->is_repeated ? check_packed(f.bytes) : -EPROTO;
		if (ret < 0)
			return ret;
	}
	return ret;
}

int
pb_check(struct mp_span s, const struct pb_schema *schema)
{
	return check_message(s, schema, 0);
}

uint64_t
pb_u64(struct pb m, uint32_t number)
{
	struct pb_field f;
	uint64_t n = 0;

	while (pb_next(&m, &f) > 0)
		if (f.number == number && !f.is_bytes)
			n = f.n;
	return n;
}

struct mp_span
pb_bytes(struct pb m, uint32_t number)
{
	struct mp_span s = {(const uint8_t *)"", 0};
	struct pb_field f;

	while (pb_next(&m, &f) > 0)
		if (f.number == number && f.is_bytes)
			s = f.bytes;
	return s;
}

bool
pb_message(struct pb m, uint32_t number, struct pb *out)
{
	struct pb_field f;
	bool found = false;

	while (pb_next(&m, &f) > 0)
		if (f.number == number && f.is_bytes) {
			*out = pb_of(f.bytes);
			found = true;
		}
	return found;
}

void
pb_fields(struct pb m, struct pb_field *out, uint32_t count)
{
	struct pb_field f;

	for (uint32_t i = 0; i < count; i++)
		out[i] = (struct pb_field){
		    .number = i, .bytes = {(const uint8_t *)"", 0}};
	while (pb_next(&m, &f) > 0)
		if (f.number < count)
			out[f.number] = f;
}

/* ---- writing ------------------------------------------------------------- */

static size_t
encode_varint(uint8_t *out, uint64_t n)
{
	size_t len = 0;

	while (n >= 0x80) {
		out[len++] = (uint8_t)(n | 0x80);
		n >>= 7;
	}
	out[len++] = (uint8_t)n;
	return len;
}

static void
put_pair(struct mp_buf *b, uint32_t number, enum wire wire, uint64_t n)
{
	uint8_t *p = mp_buf_reserve(b, 2 * VARINT_MAX);
	size_t len;

	if (p == NULL)
		return;
	len = encode_varint(p, (uint64_t)number << 3 | wire);
	b->len += len + encode_varint(p + len, n);
}

void
pb_put_u64(struct mp_buf *b, uint32_t number, uint64_t n)
{
	if (n != 0)
		put_pair(b, number, WIRE_VARINT, n);
}

void
pb_put_item(struct mp_buf *b, uint32_t number, struct mp_span s)
{
	put_pair(b, number, WIRE_BYTES, s.len);
	mp_put_raw(b, s.p, s.len);
}

void
pb_put_bytes(struct mp_buf *b, uint32_t number, struct mp_span s)
{
	if (s.len > 0)
		pb_put_item(b, number, s);
}

void
pb_put_text(struct mp_buf *b, uint32_t number, const char *text)
{
	pb_put_bytes(b, number, mp_span(text, strlen(text)));
}

size_t
pb_begin(struct mp_buf *b, uint32_t number)
{
	put_pair(b, number, WIRE_BYTES, 0);
	return b->len;
}

/*
 * Write the length of a nested message.  pb_begin() has reserved one byte for
 * the length.  If the length needs more bytes, move the content.
 */
void
pb_end(struct mp_buf *b, size_t begun)
{
	uint8_t text[VARINT_MAX];
	size_t len, size;

	if (b->failed)
		return;
	size = b->len - begun;
	len = encode_varint(text, size);
	if (len > 1) {
		if (mp_buf_reserve(b, len - 1) == NULL)
			return;
		memmove(b->data + begun + len - 1, b->data + begun, size);
		b->len += len - 1;
	}
	memcpy(b->data + begun - 1, text, len);
}
