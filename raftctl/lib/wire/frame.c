/*
 * frame.c - read MessagePack-RPC messages from a byte stream, and write their
 * envelopes.
 */
#include "raftctl/lib/wire/frame.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/*
 * A buffer that has grown beyond this size is freed as soon as it is empty.
 */
#define FRAME_CAP_KEEP_MAX (1024 * 1024)

void
frame_reader_init(struct frame_reader *r, size_t frame_len_max)
{
	memset(r, 0, sizeof(*r));
	r->frame_len_max = frame_len_max;
	mp_scan_init(&r->scan, frame_len_max, 0);
}

static void
begin_scan(struct frame_reader *r)
{
	mp_scan_init(&r->scan, r->frame_len_max, 0);
	r->scan.takes_ext = r->is_lenient;
}

void
frame_reader_lenient(struct frame_reader *r)
{
	r->is_lenient = true;
	begin_scan(r);
}

void
frame_reader_release(struct frame_reader *r)
{
	free(r->data);
	frame_reader_init(r, r->frame_len_max);
}

uint8_t *
frame_room(struct frame_reader *r, size_t *room)
{
	return frame_room_for(r, FRAME_READ_SIZE, room);
}

uint8_t *
frame_room_for(struct frame_reader *r, size_t wanted, size_t *room)
{
	size_t cap_max, cap;
	uint8_t *p;

	/* The buffer must hold a whole message plus FRAME_READ_SIZE bytes,
	 * because one read(2) can return both the end of a message and the
	 * beginning of the next message. */
	if (__builtin_add_overflow(
		r->frame_len_max, (size_t)FRAME_READ_SIZE, &cap_max))
		cap_max = SIZE_MAX;
	if (r->start == r->end) {
		r->start = r->end = 0;
		if (r->cap > FRAME_CAP_KEEP_MAX) {
			free(r->data);
			r->data = NULL;
			r->cap = 0;
		}
	}
	/* Move an incomplete message to the start of the buffer.  This happens
	 * at most once per message. */
	if (r->start > 0 && r->cap - r->end < wanted) {
		memmove(r->data, r->data + r->start, r->end - r->start);
		r->end -= r->start;
		r->start = 0;
	}
	if (r->cap - r->end < wanted && r->cap < cap_max) {
		cap = r->cap < wanted ? r->end + wanted : r->cap * 2;
		if (cap > cap_max)
			cap = cap_max;
		p = realloc(r->data, cap);
		if (p == NULL)
			return NULL;
		r->data = p;
		r->cap = cap;
	}
	if (r->cap == r->end)
		return NULL;
	*room = r->cap - r->end;
	return r->data + r->end;
}

void
frame_filled(struct frame_reader *r, size_t len)
{
	assert(len <= r->cap - r->end);
	r->end += len;
}

int
frame_next(struct frame_reader *r, struct frame *f)
{
	uint8_t *p;
	size_t avail = r->end - r->start, len = 0;
	int ret;

	if (avail == 0)
		return 0;
	p = r->data + r->start;
	/* Each message is an array.  Refuse any other value at its first byte,
	 * instead of waiting for its end. */
	if ((p[0] & 0xf0) != 0x90 && p[0] != 0xdc && p[0] != 0xdd)
		return -EPROTO;
	ret = mp_scan_feed(&r->scan, p, avail, &len);
	if (ret <= 0)
		return ret;
	if (r->is_lenient && r->scan.has_float)
		mp_whole_floats(p, len);
	ret = frame_parse_scanned(p, len, f);
	if (ret < 0)
		return ret;
	f->has_ext = r->scan.has_ext;
	r->start += len;
	begin_scan(r);
	return 1;
}

/*
 * Read the last value of a message.  If mp_scan_feed() has already checked the
 * message, the value consists of all remaining bytes.  Otherwise, find the end
 * of the value.
 */
static int
read_last(struct mp_cur *c, bool scanned, struct mp_span *s)
{
	if (!scanned)
		return mp_read_raw(c, s);
	if (mp_done(c))
		return -EPROTO;
	*s = mp_span(c->p, (size_t)(c->end - c->p));
	c->p = c->end;
	return 0;
}

/*
 * Read the fields `method` and `params`, which come last in a request or
 * notification.
 */
static int
parse_call(struct mp_cur *c, bool scanned, struct frame *f)
{
	const uint8_t *p = c->p;

	if (mp_read_bytes(c, &f->method) < 0 || mp_peek(c) != MP_ARRAY ||
	    read_last(c, scanned, &f->params) < 0)
		return -EPROTO;
	f->call = mp_span(p, (size_t)(c->p - p));
	return 0;
}

static int
parse_message(const uint8_t *data, size_t len, bool scanned, struct frame *out)
{
	struct mp_cur c = mp_cur(data, len);
	struct frame f = {0};
	uint64_t type;
	uint32_t count;

	if (mp_read_array(&c, &count) < 0 || mp_read_u64(&c, &type) < 0)
		return -EPROTO;
	if (type == FRAME_REQUEST && count == 4) {
		if (mp_read_u64(&c, &f.msgid) < 0 ||
		    parse_call(&c, scanned, &f) < 0)
			return -EPROTO;
	} else if (type == FRAME_RESPONSE && count == 4) {
		if (mp_read_u64(&c, &f.msgid) < 0 ||
		    mp_read_raw(&c, &f.error) < 0 ||
		    read_last(&c, scanned, &f.result) < 0)
			return -EPROTO;
	} else if (type == FRAME_NOTIFY && count == 3) {
		if (parse_call(&c, scanned, &f) < 0)
			return -EPROTO;
	} else
		return -EPROTO;
	if (!mp_done(&c))
		return -EPROTO;
	f.type = (enum frame_type)type;
	*out = f;
	return 0;
}

int
frame_parse(const uint8_t *data, size_t len, struct frame *out)
{
	return parse_message(data, len, false, out);
}

int
frame_parse_scanned(const uint8_t *data, size_t len, struct frame *out)
{
	return parse_message(data, len, true, out);
}

void
frame_put_request(struct mp_buf *b, uint32_t msgid, const char *method)
{
	mp_put_array(b, 4);
	mp_put_u64(b, FRAME_REQUEST);
	mp_put_u64(b, msgid);
	mp_put_str(b, method);
}

void
frame_put_notify(struct mp_buf *b, const char *method)
{
	mp_put_array(b, 3);
	mp_put_u64(b, FRAME_NOTIFY);
	mp_put_str(b, method);
}

void
frame_put_ok(struct mp_buf *b, uint64_t msgid)
{
	mp_put_array(b, 4);
	mp_put_u64(b, FRAME_RESPONSE);
	mp_put_u64(b, msgid);
	mp_put_nil(b);
}

void
frame_put_error(struct mp_buf *b, uint64_t msgid)
{
	mp_put_array(b, 4);
	mp_put_u64(b, FRAME_RESPONSE);
	mp_put_u64(b, msgid);
}
