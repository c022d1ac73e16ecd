/*
 * watch_responses.c - send the responses of a watch to an etcd client.
 */
#include "raftd/gateway/watch/watch_internal.h"

#include "raftd/gateway_common/connection.h"

#define FRAGMENT_LEN (1536u << 10) /* largest part of a message, as in etcd */

void
watch_send(struct stream *s, struct mp_buf *b)
{
	if (s->on_response == NULL) {
		rpc_send(s->x, b);
		return;
	}
	if (b->failed)
		rpc_end(s->x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
	else
		s->on_response(s->x, pb_of(mp_span(b->data, b->len)));
	mp_buf_release(b);
}

static void
begin_response(struct watch *w, struct mp_buf *b, uint64_t rev)
{
	rpc_begin(w->stream->x, b, rev);
	pb_put_u64(b, WATCHED_ID, (uint64_t)w->id);
}

void
watch_send_created(struct watch *w, uint64_t rev)
{
	struct mp_buf b;

	if (w->is_created)
		return;
	w->is_created = true;
	begin_response(w, &b, rev);
	pb_put_u64(&b, WATCHED_CREATED, true);
	watch_send(w->stream, &b);
}

void
watch_send_canceled(struct watch *w, uint64_t compacted, const char *reason)
{
	struct mp_buf b;

	begin_response(w, &b, 0);
	pb_put_u64(&b, WATCHED_CREATED, !w->is_created);
	pb_put_u64(&b, WATCHED_CANCELED, true);
	pb_put_u64(&b, WATCHED_COMPACTED, compacted);
	pb_put_text(&b, WATCHED_REASON, reason);
	watch_send(w->stream, &b);
}

void
watch_send_progress(struct watch *w, uint64_t rev)
{
	struct mp_buf b;

	w->reported_rev = rev;
	begin_response(w, &b, rev);
	watch_send(w->stream, &b);
}

/*
 * Remove and return the first events: as many as fit into a message, and at
 * least one.
 */
static struct mp_span
next_fragment(struct pb *events)
{
	const uint8_t *begun = events->p, *end = begun;
	struct pb_field f;

	while (pb_next(events, &f) > 0 &&
	       (end == begun || events->p - begun <= FRAGMENT_LEN))
		end = events->p;
	events->p = end;
	return mp_span(begun, (size_t)(end - begun));
}

void
watch_send_events(struct watch *w, uint64_t rev)
{
	struct mp_span part = mp_span(w->events.data, w->events.len);
	struct pb left = pb_of(part);
	struct mp_buf b;

	if (part.len == 0)
		return;
	w->reported_rev = w->events_rev;
	w->had_events = true;
	do {
		if (w->takes_fragments && !w->events.failed)
			part = next_fragment(&left);
		else
			left.p = left.end;
		begin_response(w, &b, rev);
		pb_put_u64(&b, WATCHED_IS_FRAGMENT, left.p < left.end);
		mp_put_raw(&b, part.p, part.len);
		b.failed |= w->events.failed;
		watch_send(w->stream, &b);
	} while (left.p < left.end);
	if (w->events.cap > CONN_OUT_HIGH)
		mp_buf_release(&w->events);
	mp_buf_reset(&w->events);
}
