/*
 * etcd_watch.c - create and cancel the watches of etcd clients.
 *
 * watch_internal.h describes the design.
 */
#include "raftd/gateway/watch/watch_internal.h"

#include <stdlib.h>
#include <string.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/connection.h"

#define STREAM_WATCHES_MAX 20000 /* per call */
/*
 * Limit for the answers that wait for their turn, and for those that a slow
 * client has not read.  Further requests wait in the input.
 */
#define STREAM_ANSWERS_MAX (2 * STREAM_WATCHES_MAX)

/* ---- requests ------------------------------------------------------------ */

static struct stream *
stream_of(struct exchange *x)
{
	struct rpc *r = rpc_of(x);
	struct stream *s = r->stream;

	if (s != NULL)
		return s;
	s = calloc(1, sizeof(*s));
	if (s == NULL) {
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
		return NULL;
	}
	s->x = x;
	RB_INIT(&s->watches);
	STAILQ_INIT(&s->answers);
	mp_buf_init(&s->held);
	LIST_INSERT_HEAD(&x->gateway->watch_streams, s, link);
	r->stream = s;
	return s;
}

static struct watch *
find_watch_by_id(struct stream *s, int64_t id)
{
	struct watch probe = {.id = id};

	return RB_FIND(watch_tree, &s->watches, &probe);
}

/* Return the length of the longest common prefix of all keys in the range. */
static size_t
common_prefix(const struct watch *w)
{
	const struct mp_span key = w->key, end = w->end;
	size_t n = 0;

	if (w->has_end) {
		while (n < key.len && n < end.len && key.p[n] == end.p[n])
			n++;
		/* The range excludes its end.  For example, all keys from "abc"
		 * to "ac" begin with "ab". */
		if (n == key.len || end.len != n + 1 ||
		    end.p[n] != key.p[n] + 1)
			return n;
		n++;
	}
	while (n < key.len && key.p[n] == 0xff)
		n++;
	return n;
}

static void
set_filter(struct watch *w, uint64_t filter)
{
	w->filter.no_put |= filter == FILTER_NO_PUT;
	w->filter.no_delete |= filter == FILTER_NO_DELETE;
}

static void
read_filters(struct watch *w, struct pb m)
{
	struct pb_field f;
	struct pb packed;
	uint64_t n;

	while (pb_next(&m, &f) > 0) {
		if (f.number != CREATE_FILTERS)
			continue;
		packed = pb_of(f.bytes);
		if (!f.is_bytes)
			set_filter(w, f.n);
		else
			while (pb_next_number(&packed, &n) > 0)
				set_filter(w, n);
	}
}

/*
 * Return the first key of the range.  An empty key means the smallest possible
 * key.
 */
static struct mp_span
first_key(struct pb m)
{
	struct mp_span key = pb_bytes(m, CREATE_KEY);

	return key.len > 0 ? key : mp_span("", 1);
}

static bool
is_empty_range(struct pb m)
{
	struct mp_span end = pb_bytes(m, CREATE_END);

	return end.len > 0 && !(end.len == 1 && end.p[0] == 0) &&
	       mp_span_compare(first_key(m), end) >= 0;
}

static struct watch *
watch_new(struct stream *s, struct pb m, int64_t id)
{
	struct mp_span key = first_key(m);
	struct mp_span end = pb_bytes(m, CREATE_END);
	struct feed *f = watch_feed_get(s->x->upstream);
	int64_t start = (int64_t)pb_u64(m, CREATE_START);
	struct watch *w;

	/* A longer end compares with each key as its beginning does. */
	if (end.len > WIRE_KEY_LEN_MAX)
		end.len = WIRE_KEY_LEN_MAX + 1;
	w = calloc(1, sizeof(*w) + key.len + end.len + 1);
	if (w == NULL || f == NULL ||
	    !exchange_add_state(s->x, watch_state_len(key.len + end.len))) {
		free(w);
		return NULL;
	}
	memcpy(w->text, key.p, key.len);
	if (end.len > 0)
		memcpy(w->text + key.len, end.p, end.len);
	w->key = mp_span(w->text, key.len);
	w->end = mp_span(w->text + key.len, end.len);
	w->is_single = end.len == 0;
	w->has_end = !(end.len == 1 && end.p[0] == 0);
	w->prefix_len = common_prefix(w);
	w->has_sent_rev = start != 0;
	w->sent_rev = start > 0 ? (uint64_t)start - 1 : 0;
	w->progress_count = s->progress_count;
	w->filter.prev = pb_u64(m, CREATE_PREV) != 0;
	w->progress = pb_u64(m, CREATE_PROGRESS) != 0;
	w->takes_fragments = pb_u64(m, CREATE_FRAGMENTS) != 0;
	read_filters(w, m);
	w->id = id;
	w->stream = s;
	w->feed = f;
	f->count++;
	s->count++;
	s->is_synced = false;
	RB_INSERT(watch_tree, &s->watches, w);
	return w;
}

static void
create_watch(struct stream *s, struct pb m)
{
	int64_t id = (int64_t)pb_u64(m, CREATE_ID);
	struct watch *w;

	if (!exchange_check_limits(s->x))
		return;
	if (is_empty_range(m)) {
		watch_answer_refusal(s, "mvcc: watcher range is empty");
		return;
	}
	if (id != 0 && find_watch_by_id(s, id) != NULL) {
		watch_answer_refusal(
		    s, "mvcc: duplicate watch ID provided on the WatchStream");
		return;
	}
	while (id == 0 && find_watch_by_id(s, s->next_id) != NULL)
		s->next_id++;
	if (id == 0)
		id = s->next_id++;
	if (pb_bytes(m, CREATE_KEY).len > WIRE_KEY_LEN_MAX ||
	    s->count == STREAM_WATCHES_MAX ||
	    (w = watch_new(s, m, id)) == NULL) {
		watch_answer_refusal(s, "etcdserver: too many requests");
		return;
	}
	w->answer = watch_add_answer(s);
	if (w->answer == NULL) {
		watch_end(w);
		return;
	}
	w->answer->watch = w;
	watch_start_remote(w);
}

static void
cancel_watch(struct stream *s, int64_t id)
{
	struct watch *w = find_watch_by_id(s, id);

	if (w == NULL)
		return;
	watch_answer_cancel(w);
	watch_end(w);
}

/* Take further requests only if their answers have room. */
static void
update_flow(struct stream *s)
{
	rpc_of(s->x)->is_input_paused =
	    s->answer_count >= STREAM_ANSWERS_MAX ||
	    (s->requests >= STREAM_ANSWERS_MAX && watch_has_much_unread(s));
}

/* ---- methods ------------------------------------------------------------- */

void
etcd_watch(struct exchange *x, struct pb m)
{
	struct stream *s = stream_of(x);
	struct pb part;

	if (s == NULL)
		return;
	if (pb_message(m, WATCH_CREATE, &part))
		create_watch(s, part);
	else if (pb_message(m, WATCH_CANCEL, &part))
		cancel_watch(s, (int64_t)pb_u64(part, CANCEL_ID));
	else if (pb_message(m, WATCH_PROGRESS, &part))
		watch_request_progress(s);
	s->requests++;
	update_flow(s);
}

void
etcd_watch_refuse(struct exchange *x, const char *reason)
{
	struct stream *s = stream_of(x);

	if (s == NULL)
		return;
	watch_answer_refusal(s, reason);
	s->requests++;
	update_flow(s);
}

void
etcd_watch_internal(struct exchange *x, struct mp_span key, struct mp_span end,
    uint64_t start, etcd_watch_cb *on_response)
{
	struct stream *s = stream_of(x);
	struct mp_buf b;

	if (s == NULL)
		return;
	s->on_response = on_response;
	mp_buf_init(&b);
	pb_put_bytes(&b, CREATE_KEY, key);
	pb_put_bytes(&b, CREATE_END, end);
	pb_put_u64(&b, CREATE_START, start);
	if (b.failed)
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
	else
		create_watch(s, pb_of(mp_span(b.data, b.len)));
	mp_buf_release(&b);
}

static void
resume_watches(struct stream *s)
{
	struct watch *w;

	s->paused = 0;
	RB_FOREACH (w, watch_tree, &s->watches)
		if (w->is_paused) {
			w->is_paused = false;
			watch_set_due(w, 0);
		}
}

void
etcd_watch_resume(struct exchange *x)
{
	struct stream *s = rpc_of(x)->stream;

	if (s == NULL)
		return;
	s->swept_unsent = 0;
	if (s->paused > 0)
		resume_watches(s);
	s->requests = 0;
	if (rpc_of(x)->is_input_paused) {
		update_flow(s);
		x->handler->input(x);
	}
}

void
etcd_watch_close(struct exchange *x)
{
	struct stream *s = rpc_of(x)->stream;

	if (s == NULL)
		return;
	rpc_of(x)->stream = NULL;
	LIST_REMOVE(s, link);
	while (!RB_EMPTY(&s->watches))
		watch_end(RB_ROOT(&s->watches));
	watch_stream_close(s);
}
