/*
 * watch_responses.c - send the responses of a stream to an etcd client, in
 * order.
 */
#include "raftd/gateway/watch/watch_internal.h"

#include <assert.h>
#include <stdlib.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/shared_bytes.h"

#define FRAGMENT_LEN (1536u << 10) /* largest part of a message, as in etcd */
/* The names and numbers of one record take at most this much in JSON. */
#define JSON_RECORD_LEN 128
#define HEAD_LEN 256 /* and so do the fields before the events */

/* Send a message now, and release it. */
static void
send_message(struct stream *s, struct mp_buf *b)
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

/* ---- responses that wait for a progress notification --------------------- */

static bool
must_hold(const struct stream *s, uint64_t rev)
{
	return s->hold_rev != 0 && rev > s->hold_rev;
}

/* Send or hold the events or the progress up to `rev`.  Release the message. */
static void
send_revision(struct stream *s, struct mp_buf *b, uint64_t rev)
{
	const size_t before = s->held.len;

	if (rev > s->reported_rev)
		s->reported_rev = rev;
	if (!must_hold(s, rev) || b->failed) {
		send_message(s, b);
		return;
	}
	mp_put_bin(&s->held, b->data, b->len);
	mp_buf_release(b);
	exchange_count(s->x, USAGE_OUTPUT, (int64_t)(s->held.len - before));
	if (s->held.failed)
		rpc_end(s->x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
}

/* Return the held responses.  The caller must release the buffer. */
static struct mp_buf
take_held(struct stream *s)
{
	const struct mp_buf held = s->held;

	exchange_count(s->x, USAGE_OUTPUT, -(int64_t)held.len);
	mp_buf_init(&s->held);
	s->hold_rev = 0;
	return held;
}

void
watch_release_held(struct stream *s)
{
	struct mp_buf held = take_held(s), b;
	struct mp_span message;
	struct mp_cur c;

	if (held.len > 0) {
		c = mp_cur(held.data, held.len);
		while (mp_read_bytes(&c, &message) == 0) {
			mp_buf_init(&b);
			mp_put_raw(&b, message.p, message.len);
			send_message(s, &b);
		}
	}
	mp_buf_release(&held);
}

void
watch_send_stream_progress(struct stream *s, uint64_t rev)
{
	struct mp_buf b;

	s->progress_rev = rev;
	s->progress_count++;
	rpc_begin(s->x, &b, rev);
	pb_put_u64(&b, WATCHED_ID, UINT64_MAX);
	send_revision(s, &b, rev);
}

/* ---- answers to requests ------------------------------------------------- */

struct answer *
watch_add_answer(struct stream *s)
{
	struct answer *a = calloc(1, sizeof(*a));

	if (a == NULL) {
		rpc_end(s->x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
		return NULL;
	}
	mp_buf_init(&a->message);
	STAILQ_INSERT_TAIL(&s->answers, a, link);
	s->answer_count++;
	return a;
}

/* Mark an answer as complete, and send the answers that are next in order. */
static void
complete_answer(struct stream *s, struct answer *a)
{
	a->is_ready = true;
	while ((a = STAILQ_FIRST(&s->answers)) != NULL && a->is_ready) {
		STAILQ_REMOVE_HEAD(&s->answers, link);
		s->answer_count--;
		/* No event of a watch may follow its end. */
		watch_release_held(s);
		send_message(s, &a->message);
		if (a->watch != NULL) {
			a->watch->answer = NULL;
			if (a->watch->own == NULL)
				watch_set_due(a->watch, 0);
		}
		free(a);
	}
}

void
watch_answer_refusal(struct stream *s, const char *reason)
{
	struct answer *a = watch_add_answer(s);

	if (a == NULL)
		return;
	rpc_begin(s->x, &a->message, 0);
	pb_put_u64(&a->message, WATCHED_ID, UINT64_MAX);
	pb_put_u64(&a->message, WATCHED_CREATED, true);
	pb_put_u64(&a->message, WATCHED_CANCELED, true);
	pb_put_text(&a->message, WATCHED_REASON, reason);
	complete_answer(s, a);
}

void
watch_send_created(struct watch *w, uint64_t rev)
{
	struct answer *a = w->answer;

	if (a == NULL || a->is_ready)
		return;
	begin_response(w, &a->message, rev);
	pb_put_u64(&a->message, WATCHED_CREATED, true);
	complete_answer(w->stream, a);
}

void
watch_answer_cancel(struct watch *w)
{
	struct answer *a;

	/* Do not wait for raftd, because the watch sends no event anyway. */
	watch_send_created(w, 0);
	a = watch_add_answer(w->stream);
	if (a == NULL)
		return;
	begin_response(w, &a->message, 0);
	pb_put_u64(&a->message, WATCHED_CANCELED, true);
	complete_answer(w->stream, a);
}

void
watch_send_canceled(struct watch *w, uint64_t compacted, const char *reason)
{
	struct answer *a = w->answer;
	struct mp_buf b;

	begin_response(w, &b, 0);
	pb_put_u64(&b, WATCHED_CREATED, a != NULL);
	pb_put_u64(&b, WATCHED_CANCELED, true);
	pb_put_u64(&b, WATCHED_COMPACTED, compacted);
	pb_put_text(&b, WATCHED_REASON, reason);
	if (a != NULL) {
		assert(!a->is_ready);
		a->message = b;
		complete_answer(w->stream, a);
		return;
	}
	watch_release_held(w->stream);
	send_message(w->stream, &b);
}

void
watch_discard_responses(struct stream *s)
{
	struct mp_buf held = take_held(s);
	struct answer *a;

	mp_buf_release(&held);
	while ((a = STAILQ_FIRST(&s->answers)) != NULL) {
		STAILQ_REMOVE_HEAD(&s->answers, link);
		mp_buf_release(&a->message);
		free(a);
	}
}

/* ---- events -------------------------------------------------------------- */

void
watch_send_progress(struct watch *w, uint64_t rev)
{
	struct mp_buf b;

	begin_response(w, &b, rev);
	send_revision(w->stream, &b, rev);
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

/* Divide a batch into fragments.  Return false if out of memory. */
static bool
split_batch(struct event_batch *batch)
{
	/* Two neighbors together are longer than FRAGMENT_LEN. */
	const size_t count_max = batch->whole.fields.len / FRAGMENT_LEN * 2 + 2;
	struct pb left = pb_of(batch->whole.fields);

	if (batch->fragment == NULL)
		batch->fragment = calloc(count_max, sizeof(*batch->fragment));
	if (batch->fragment == NULL || batch->fragment_count > 0)
		return batch->fragment != NULL;
	while (left.p < left.end) {
		assert(batch->fragment_count < count_max);
		batch->fragment[batch->fragment_count++] = (struct rpc_part){
		    .fields = next_fragment(&left), .grpc = batch->whole.grpc};
	}
	return true;
}

static void
send_part(struct watch *w, const struct event_batch *batch,
    struct rpc_part *part, bool is_fragment)
{
	struct stream *s = w->stream;
	struct mp_buf b;

	begin_response(w, &b, batch->rev);
	pb_put_u64(&b, WATCHED_IS_FRAGMENT, is_fragment);
	if (part->grpc == NULL || s->on_response != NULL ||
	    must_hold(s, batch->events_rev)) {
		mp_put_raw(&b, part->fields.p, part->fields.len);
		send_revision(s, &b, batch->events_rev);
		return;
	}
	if (s->reported_rev < batch->events_rev)
		s->reported_rev = batch->events_rev;
	rpc_send_with_part(s->x, &b, part);
}

static bool
needs_fragments(const struct watch *w, const struct event_batch *batch)
{
	return w->takes_fragments && batch->whole.fields.len > FRAGMENT_LEN;
}

size_t
watch_measure_events(const struct watch *w, struct event_batch *batch)
{
	const size_t len = batch->whole.fields.len;
	const struct rpc_part *part =
	    needs_fragments(w, batch) ? batch->fragment : &batch->whole;
	struct pb events = pb_of(batch->whole.fields);
	struct pb_field f;

	if (w->stream->on_response != NULL)
		return len;
	if (w->stream->x->is_grpc)
		return batch->whole.grpc == NULL ? HEAD_LEN + len : 0;
	if (part != NULL && part->json != NULL)
		return 0;
	if (batch->event_count == 0)
		while (pb_next(&events, &f) > 0)
			batch->event_count++;
	return HEAD_LEN + len / 3 * 4 +
	       batch->event_count * JSON_RECORD_LEN * (1 + w->filter.prev);
}

void
watch_send_events(struct watch *w, struct event_batch *batch)
{
	const bool splits = needs_fragments(w, batch);

	w->had_events = true;
	/* Holding would copy a long revision.  The progress can come later. */
	if (batch->whole.fields.len > FRAGMENT_LEN)
		watch_release_held(w->stream);
	if (batch->has_failed || (splits && !split_batch(batch)))
		rpc_end(w->stream->x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
	else if (!splits)
		send_part(w, batch, &batch->whole, false);
	else
		for (size_t i = 0; i < batch->fragment_count; i++)
			send_part(w, batch, &batch->fragment[i],
			    i + 1 < batch->fragment_count);
}

void
event_batch_release(struct event_batch *batch)
{
	shared_bytes_unref(batch->whole.grpc);
	shared_bytes_unref(batch->whole.json);
	for (size_t i = 0; i < batch->fragment_count; i++)
		shared_bytes_unref(batch->fragment[i].json);
	free(batch->fragment);
}
