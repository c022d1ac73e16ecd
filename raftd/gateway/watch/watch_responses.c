/*
 * watch_responses.c - send the responses of a stream to an etcd client, in
 * order.
 */
#include "raftd/gateway/watch/watch_internal.h"

#include <assert.h>
#include <stdlib.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/connection.h"

#define FRAGMENT_LEN (1536u << 10) /* largest part of a message, as in etcd */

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

/* Send or hold the events or the progress up to `rev`.  Release the message. */
static void
send_revision(struct stream *s, struct mp_buf *b, uint64_t rev)
{
	const size_t before = s->held.len;

	if (rev > s->reported_rev)
		s->reported_rev = rev;
	if (s->hold_rev == 0 || rev <= s->hold_rev || b->failed) {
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
	struct watch *w;

	/* A watch that restarts must not need history before this revision. */
	RB_FOREACH (w, watch_tree, &s->watches)
		if (w->sent_rev < rev)
			w->sent_rev = rev;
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
			if (a->watch->remote == 0)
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

/* Return true for a JSON client that has not asked for progress. */
static bool
expects_only_events(const struct watch *w)
{
	return !w->progress && !w->stream->x->is_grpc;
}

void
watch_send_progress(struct watch *w, uint64_t rev)
{
	struct mp_buf b;

	w->reported_rev = rev;
	begin_response(w, &b, rev);
	/* APISIX fails on a response without the list. */
	if (expects_only_events(w))
		pb_put_item(&b, WATCHED_NO_EVENTS, mp_span("", 0));
	send_revision(w->stream, &b, rev);
}

static void
checkpoint_cb(void *arg)
{
	struct watch *w = arg;

	if (w->stream != NULL)
		watch_send_checkpoint(w, w->sent_rev);
}

/*
 * lua-resty-etcd, the client of APISIX, loses an event if a proxy puts it into
 * one chunk with a later response without events.  Therefore, such a response
 * waits until the proxy has had ample time to pass the event on.
 */
void
watch_send_checkpoint(struct watch *w, uint64_t rev)
{
	struct process *p = &w->stream->x->gateway->process;
	const uint64_t now_ns = process_now(p);

	if (rev <= w->reported_rev)
		return;
	if (now_ns >= w->quiet_ns) {
		watch_send_progress(w, rev);
		return;
	}
	if (w->checkpoint == NULL)
		w->checkpoint = timer_new(p, checkpoint_cb, w);
	if (w->checkpoint != NULL)
		(void)timer_start(w->checkpoint, w->quiet_ns - now_ns);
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
	if (expects_only_events(w)) {
		/* APISIX reads all keys again if a header repeats `rev`. */
		w->reported_rev = rev;
		w->quiet_ns = process_now(&w->stream->x->gateway->process) +
			      WATCH_QUIET_NS;
	}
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
		send_revision(w->stream, &b, w->events_rev);
	} while (left.p < left.end);
	if (w->events.cap > CONN_OUT_HIGH)
		mp_buf_release(&w->events);
	mp_buf_reset(&w->events);
}
