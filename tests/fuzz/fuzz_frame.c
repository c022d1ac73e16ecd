/*
 * fuzz_frame.c - parse arbitrary bytes as a stream of MessagePack-RPC messages.
 *
 * The result must not depend on the size of the pieces in which the stream
 * arrives.  If a parsed message is encoded again, it must have the same fields.
 */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/frame.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
encode_frame(struct mp_buf *b, const struct frame *f)
{
	switch (f->type) {
	case FRAME_REQUEST:
		mp_put_array(b, 4);
		mp_put_u64(b, FRAME_REQUEST);
		mp_put_u64(b, f->msgid);
		mp_put_raw(b, f->call.p, f->call.len);
		return;
	case FRAME_NOTIFY:
		mp_put_array(b, 3);
		mp_put_u64(b, FRAME_NOTIFY);
		mp_put_raw(b, f->call.p, f->call.len);
		return;
	case FRAME_RESPONSE:
		frame_put_error(b, f->msgid);
		mp_put_raw(b, f->error.p, f->error.len);
		mp_put_raw(b, f->result.p, f->result.len);
		return;
	}
	abort();
}

static bool
spans_equal(struct mp_span a, struct mp_span b)
{
	return a.len == b.len && (a.len == 0 || memcmp(a.p, b.p, a.len) == 0);
}

static void
check_frame(const struct frame *f)
{
	struct mp_cur params = mp_cur_span(f->params);
	struct mp_buf b;
	struct frame g;

	assert(f->type == FRAME_RESPONSE || mp_peek(&params) == MP_ARRAY);
	mp_buf_init(&b);
	encode_frame(&b, f);
	assert(!b.failed && mp_scan(b.data, b.len) == 0);
	assert(frame_parse(b.data, b.len, &g) == 0);
	assert(g.type == f->type && g.msgid == f->msgid);
	assert(spans_equal(g.method, f->method) &&
	       spans_equal(g.params, f->params));
	assert(
	    spans_equal(g.error, f->error) && spans_equal(g.result, f->result));
	mp_buf_release(&b);
}

/*
 * Parse the stream, append all messages to `all`, and return the last result.
 */
static int
parse_stream(const uint8_t *data, size_t size, size_t step,
    size_t frame_len_max, struct mp_buf *all)
{
	struct frame_reader r;
	struct frame f;
	size_t room, n;
	uint8_t *p;
	int ret = 0;

	frame_reader_init(&r, frame_len_max);
	while (size > 0 && ret == 0) {
		p = frame_room(&r, &room);
		assert(p != NULL && room > 0);
		n = size < step ? size : step;
		n = n < room ? n : room;
		memcpy(p, data, n);
		frame_filled(&r, n);
		data += n;
		size -= n;
		while ((ret = frame_next(&r, &f)) == 1) {
			check_frame(&f);
			encode_frame(all, &f);
		}
		assert(r.end - r.start <= frame_len_max || ret < 0);
		assert(r.cap <= frame_len_max + FRAME_READ_SIZE);
	}
	frame_reader_release(&r);
	return ret;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct mp_buf whole, pieces;
	size_t step, frame_len_max;
	int a, b;

	if (size < 2)
		return 0;
	step = 1 + data[0] % 32;
	frame_len_max = 16 + (size_t)data[1] * 8;
	data += 2;
	size -= 2;
	mp_buf_init(&whole);
	mp_buf_init(&pieces);
	a = parse_stream(data, size, size + 1, frame_len_max, &whole);
	b = parse_stream(data, size, step, frame_len_max, &pieces);
	assert(a == b && (a == 0 || a == -EPROTO || a == -E2BIG));
	assert(whole.len == pieces.len);
	assert(
	    whole.len == 0 || memcmp(whole.data, pieces.data, whole.len) == 0);
	mp_buf_release(&whole);
	mp_buf_release(&pieces);
	return 0;
}
