/*
 * watch_progress.c - respond to the progress requests of etcd clients.
 */
#include "raftd/gateway/watch/watch_internal.h"

#include <stdlib.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"

/*
 * The gateway responds to a progress request only after it has sent all earlier
 * events.  Check this condition every PROGRESS_RETRY_MS, up to PROGRESS_TRIES
 * times.
 */
#define PROGRESS_RETRY_MS 50
#define PROGRESS_TRIES 100
#define FEW_WATCHES 2 /* see watch_request_progress() */

struct progress_call {
	struct stream *stream;
	LIST_ENTRY(progress_call) link; /* in feed.asking */
};

void
watch_add_route(struct watch *w)
{
	struct route *r;

	LIST_FOREACH (r, &w->stream->routes, link)
		if (r->feed == w->source->feed)
			break;
	if (r == NULL) {
		r = calloc(1, sizeof(*r));
		if (r == NULL)
			return;
		r->feed = w->source->feed;
		LIST_INSERT_HEAD(&w->stream->routes, r, link);
	}
	r->count++;
	w->route = r;
}

void
watch_remove_route(struct watch *w)
{
	struct route *r = w->route;

	w->route = NULL;
	if (r == NULL || --r->count > 0)
		return;
	LIST_REMOVE(r, link);
	free(r);
}

static bool
has_all_routes(const struct stream *s)
{
	const struct route *r;
	unsigned count = 0;

	LIST_FOREACH (r, &s->routes, link)
		count += r->count;
	return count == s->count;
}

static void
stream_free(struct stream *s)
{
	if (s->is_closed && s->open_calls == 0)
		free(s);
}

/*
 * Schedule a retry of the progress request, because a watch is lagging or was
 * interrupted.
 */
static void
retry_progress(struct stream *s)
{
	if (s->open_calls == 0)
		watch_release_held(s);
	if (s->tries++ < PROGRESS_TRIES && s->retry != NULL)
		(void)timer_start(s->retry, PROGRESS_RETRY_MS * TIMER_MS);
}

static void try_progress(struct stream *);

/* Handle the replies of all feeds. */
static void
report_progress(struct stream *s)
{
	const uint64_t rev = s->hold_rev != 0 ? s->hold_rev : s->reported_rev;

	if (s->is_synced && s->progress >= rev) {
		watch_send_stream_progress(
		    s, s->hold_rev != 0 ? s->hold_rev : s->progress);
		watch_release_held(s);
	} else if (s->is_synced && s->hold_rev == 0 &&
		   s->tries++ < PROGRESS_TRIES) {
		/* One feed has sent newer events after another one replied.
		 * With constant writes, this could happen each time. */
		s->hold_rev = rev;
		try_progress(s);
	} else if (!s->is_synced && !s->names_watches) {
		s->names_watches = true;
		try_progress(s);
	} else {
		retry_progress(s);
	}
}

/* Free a call, and return its stream. */
static struct stream *
end_call(struct progress_call *c)
{
	struct stream *s = c->stream;

	LIST_REMOVE(c, link);
	free(c);
	s->open_calls--;
	return s;
}

void
watch_forget_progress_calls(struct feed *f)
{
	struct progress_call *c, *next;

	for (c = LIST_FIRST(&f->asking); c != NULL; c = next) {
		next = LIST_NEXT(c, link);
		stream_free(end_call(c));
	}
}

static void
on_progress(const struct client_reply *r, void *ctx)
{
	struct stream *s = end_call(ctx);
	struct mp_map m;
	uint64_t rev;
	bool synced;

	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_u64(&m, "rev", &rev) < 0 ||
	    mp_get_bool(&m, "synced", &synced) < 0 || !synced)
		s->is_synced = false;
	else if (rev < s->progress)
		s->progress = rev;
	if (s->open_calls == 0 && !s->is_closed)
		report_progress(s);
	stream_free(s);
}

static void
put_watches(struct mp_buf *b, struct stream *s, const struct route *r)
{
	struct watch *w;

	mp_put_array(b, r->count);
	RB_FOREACH (w, watch_tree, &s->watches)
		if (w->route == r)
			mp_put_u64(b, w->source->remote);
}

static void
query_progress(struct stream *s, const struct route *r)
{
	struct progress_call *c = malloc(sizeof(*c));
	struct feed *f = r->feed;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, s->names_watches);
	if (s->names_watches)
		put_watches(&b, s, r);
	if (c == NULL || b.failed ||
	    caller_send(&f->caller,
		&(struct upstream_call){"watch.progress",
		    mp_span(b.data, b.len), CLIENT_ONCE | CLIENT_READ,
		    GATEWAY_REQUEST_MS, on_progress, .ctx = c}) != 0) {
		s->is_synced = false;
		free(c);
	} else {
		c->stream = s;
		LIST_INSERT_HEAD(&f->asking, c, link);
		s->open_calls++;
	}
	mp_buf_release(&b);
}

/*
 * Ask raftd for the progress of all watches.  If an earlier query is still
 * pending, retry later, because the reply to that query may be outdated.
 */
static void
try_progress(struct stream *s)
{
	struct feed *f = watch_feed_get(s->x->upstream);
	const struct route *r;

	if (f == NULL || s->open_calls > 0 || s->answer_count > 0 ||
	    !has_all_routes(s)) {
		retry_progress(s);
		return;
	}
	s->is_synced = true;
	s->progress = UINT64_MAX;
	if (RB_EMPTY(&s->watches))
		query_progress(s, &(struct route){.feed = f});
	LIST_FOREACH (r, &s->routes, link)
		query_progress(s, r);
	if (s->open_calls == 0)
		retry_progress(s);
}

static void
progress_retry_cb(void *arg)
{
	try_progress(arg);
}

/*
 * Asking about whole feeds costs the same for any number of watches.  Name the
 * watches if they are few, or after a watch of a feed has lagged, because that
 * watch may belong to another stream.
 */
void
watch_request_progress(struct stream *s)
{
	if (s->retry == NULL)
		s->retry =
		    timer_new(&s->x->gateway->process, progress_retry_cb, s);
	s->tries = 0;
	s->names_watches = s->count <= FEW_WATCHES;
	try_progress(s);
}

void
watch_stream_close(struct stream *s)
{
	timer_free(s->retry);
	watch_discard_responses(s);
	s->is_closed = true;
	stream_free(s);
}
