/*
 * reply.c - encode answers and events as frames of MessagePack-RPC.
 */
#include "raftd/host/requests/reply.h"

#include "raftctl/lib/wire/frame.h"

unsigned
reply_pack(const struct host_reply *r, struct mp_buf *b,
    struct piece piece[REPLY_PIECES_MAX])
{
	static const uint8_t is_more[] = {0xc2, 0xc3}; /* false, true */
	unsigned count = 1;

	mp_buf_reset(b);
	switch (r->type) {
	case REPLY_RESULT:
		frame_put_ok(b, r->msgid);
		piece[count++] = r->value;
		for (unsigned i = 0; i < r->rest_count; i++)
			piece[count++] = r->rest[i];
		break;
	case REPLY_ERROR:
		frame_put_error(b, r->msgid);
		wire_put_error(b, r->error, r->errors_as_map);
		mp_put_nil(b);
		break;
	case REPLY_EVENT: /* [id, event, more]; watches share the event */
		frame_put_notify(b, "watch.event");
		mp_put_array(b, 3);
		mp_put_u64(b, r->watch);
		piece[count++] = r->value;
		piece[count++] = (struct piece){NULL, &is_more[r->more], 1};
		break;
	}
	piece[0] = (struct piece){NULL, b->data, b->len};
	return b->failed ? 0 : count;
}

bool
reply_fits(struct mp_span result)
{
	const uint32_t objects_max = MP_OBJECTS_MAX - REPLY_HEAD_OBJECTS;
	struct mp_scan scan;
	size_t len;

	/* Each object takes at least one byte. */
	if (result.len <= objects_max)
		return true;
	mp_scan_init(
	    &scan, WIRE_ANSWER_LEN_MAX - REPLY_HEAD_LEN_MAX, objects_max);
	return mp_scan_feed(&scan, result.p, result.len, &len) == 1;
}
