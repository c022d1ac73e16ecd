/*
 * watch_feed.c - start and cancel watches in raftd, and receive their events.
 *
 * Limits: FEED_WATCHES_MAX per connection.
 */
#include "raftd/gateway/watch/watch_internal.h"

#include <stdlib.h>

#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/watch/watch_feed.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"

#define FEED_WATCHES_MAX 4000 /* a little less than raftd's limit of 4096 */
/*
 * Timeout for starting a watch in raftd.  It applies if the client requires
 * that the server has a leader.
 */
#define LEADER_MS 3000
#define SLOTS_MIN 4 /* most addresses have few watches */

/* ---- sources and watches ------------------------------------------------- */

static struct source_list *
slot_of(struct feed *f, uint64_t remote)
{
	return &f->slot[remote & (f->slot_count - 1)];
}

/* Double the hash table.  Return false if out of memory. */
static bool
grow_slots(struct feed *f)
{
	struct source_list *old = f->slot;
	const unsigned old_count = f->slot_count;
	const unsigned count = old_count > 0 ? 2 * old_count : SLOTS_MIN;
	struct source_list *slot = calloc(count, sizeof(*slot));
	struct source *s;

	if (slot == NULL)
		return false;
	f->slot = slot;
	f->slot_count = count;
	for (unsigned i = 0; i < count; i++)
		TAILQ_INIT(&slot[i]);
	for (unsigned i = 0; i < old_count; i++)
		while ((s = TAILQ_FIRST(&old[i])) != NULL) {
			TAILQ_REMOVE(&old[i], s, slot);
			TAILQ_INSERT_TAIL(slot_of(f, s->remote), s, slot);
		}
	free(old);
	return true;
}

static void
add_source(struct source *s)
{
	if (s->feed->count > s->feed->slot_count)
		(void)grow_slots(s->feed);
	TAILQ_INSERT_TAIL(slot_of(s->feed, s->remote), s, slot);
}

static struct source *
find_source(struct feed *f, uint64_t remote)
{
	struct source *s;

	TAILQ_FOREACH (s, slot_of(f, remote), slot)
		if (s->remote == remote && !s->has_ended)
			return s;
	return NULL;
}

/* End a watch in raftd, or only its events if it `keeps` its place. */
static void
cancel_remote(struct feed *f, uint64_t remote, bool keeps)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 1 + keeps);
	mp_put_u64(&b, remote);
	if (keeps)
		mp_put_bool(&b, true);
	if (!b.failed)
		(void)caller_send(&f->caller,
		    &(struct upstream_call){"watch.cancel",
			mp_span(b.data, b.len), CLIENT_ONCE, GATEWAY_REQUEST_MS,
			.cb = process_ignore_reply});
	mp_buf_release(&b);
}

/*
 * Schedule wake_cb() to run in `ms` milliseconds.  Notification callbacks use
 * this timer because they must not call raftd directly.
 */
static void
schedule_wake(struct feed *f, unsigned ms)
{
	if (!timer_is_pending(f->wake) || ms == 0)
		(void)timer_start(f->wake, ms * TIMER_MS);
}

void
watch_set_due(struct watch *w, unsigned ms)
{
	if (!w->is_due)
		TAILQ_INSERT_TAIL(&w->feed->due, w, due);
	w->is_due = true;
	schedule_wake(w->feed, ms);
}

void
source_set_due(struct source *s, unsigned ms)
{
	if (!s->is_due)
		TAILQ_INSERT_TAIL(&s->feed->idle, s, due);
	s->is_due = true;
	schedule_wake(s->feed, ms);
}

static void
remove_source(struct source *s)
{
	TAILQ_REMOVE(slot_of(s->feed, s->remote), s, slot);
	s->feed->count--;
	source_free(s);
}

static void
clear_due(struct watch *w)
{
	if (w->is_due)
		TAILQ_REMOVE(&w->feed->due, w, due);
	w->is_due = false;
}

static void
watch_free(struct watch *w)
{
	clear_due(w);
	w->feed->count--;
	free(w);
}

static void
free_orphan(struct watch *w)
{
	gateway_of(w->feed->upstream->process)->orphaned_watches--;
	TAILQ_REMOVE(&w->feed->orphans, w, due);
	watch_free(w);
}

void
watch_end(struct watch *w)
{
	RB_REMOVE(watch_tree, &w->stream->watches, w);
	exchange_count(w->stream->x, USAGE_OPEN,
	    -(int64_t)watch_state_len(w->key.len + w->end.len));
	w->stream->count--;
	w->stream->paused -= w->is_paused;
	w->stream = NULL;
	watch_leave_sources(w);
	if (w->answer != NULL)
		w->answer->watch = NULL;
	if (w->is_starting) { /* on_watch_started() will free it */
		gateway_of(w->feed->upstream->process)->orphaned_watches++;
		clear_due(w);
		TAILQ_INSERT_TAIL(&w->feed->orphans, w, due);
		return;
	}
	watch_set_due(w, 0);
}

/* ---- start watches of raftd ---------------------------------------------- */

/*
 * After "no leader", etcd's clients would give up instead of resuming the watch
 * at another server.
 */
void
watch_end_blocked(struct watch *w)
{
	rpc_end(w->stream->x, GRPC_UNAVAILABLE,
	    "the disk of this server is stalled or full");
}

static void
handle_refusal(struct watch *w, const struct client_reply *r)
{
	const char *message;

	if (!rpc_is_final(r->status)) {
		watch_set_due(w, WATCH_RETRY_MS);
		/* Only the disk explains this code if the watch needs no
		 * leader, or if there is one after seconds of retries. */
		if (r->status == WIRE_NO_LEADER &&
		    (!watch_needs_leader(w) ||
			w->stream->x->gateway->leader != 0))
			watch_end_blocked(w);
		else if (watch_needs_leader(w) && r->status != WIRE_BUSY)
			require_leader_fail(w->stream->x);
		return;
	}
	(void)rpc_convert_error(r->error, &message);
	watch_send_canceled(w, 0, message);
	if (w->stream != NULL)
		watch_end(w);
}

static void
on_watch_started(const struct client_reply *r, void *ctx)
{
	struct watch *w = ctx;
	const bool is_catching_up = w->has_sent_rev;
	uint64_t remote = 0, rev = 0;
	struct source *s;
	struct mp_map m;

	w->is_starting = false;
	if (r->status == WIRE_OK && reply_map(r, &m) == 0 &&
	    mp_get_u64(&m, "rev", &rev) == 0)
		(void)mp_get_u64(&m, "id", &remote);
	if (w->stream == NULL) {
		if (remote != 0)
			cancel_remote(w->feed, remote, false);
		free_orphan(w);
		return;
	}
	if (remote == 0) {
		watch_leave_turns(w);
		handle_refusal(w, r);
		return;
	}
	if (!w->has_sent_rev)
		w->sent_rev = rev;
	w->has_sent_rev = true;
	s = source_new(w->feed, remote, w, &m);
	if (s == NULL) {
		cancel_remote(w->feed, remote, false);
		watch_set_due(w, WATCH_RETRY_MS);
		return;
	}
	s->is_catching_up = is_catching_up;
	add_source(s);
	watch_send_created(w, rev);
}

void
watch_start_remote(struct watch *w)
{
	const struct auth_call_options watch = {.method = "watch",
	    .flags = CLIENT_READ,
	    .timeout_ms =
		watch_needs_leader(w) ? LEADER_MS : GATEWAY_REQUEST_MS,
	    .caller = &w->feed->caller,
	    .cb = on_watch_started,
	    .ctx = w};
	/* Send only the bounds that the prefix does not imply. */
	const bool has_from = !w->is_single && w->key.len > w->prefix_len;
	const bool has_to = w->has_end && w->end.len > w->prefix_len &&
			    w->end.len <= WIRE_KEY_LEN_MAX;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, w->key.p, w->is_single ? w->key.len : w->prefix_len);
	mp_put_map(&b, 4 + w->filter.prev + w->has_sent_rev + w->progress +
			   has_from + has_to);
	mp_put_kv_bool(&b, "state", true);
	mp_put_kv_bool(&b, "stale", !watch_needs_leader(w));
	mp_put_kv_bool(&b, "prefix", !w->is_single);
	if (has_from)
		mp_put_kv_bin(&b, "from", w->key.p, w->key.len);
	if (has_to)
		mp_put_kv_bin(&b, "to", w->end.p, w->end.len);
	mp_put_kv_bool(&b, "prev", w->filter.prev);
	if (w->filter.prev) /* put_event() decides for each event */
		mp_put_kv_bool(&b, "prev_optional", true);
	if (w->has_sent_rev)
		mp_put_kv_u64(&b, "since", watch_sent_rev(w));
	w->progress_ms = w->stream->x->gateway->progress_ms;
	if (w->progress)
		mp_put_kv_u64(&b, "progress", w->progress_ms);
	w->is_starting = auth_begin_call(w->stream->x, &watch, &b);
	if (!w->is_starting)
		watch_set_due(w, WATCH_RETRY_MS);
}

/* Start a watch again.  The sources that it has left may fill its feed. */
static void
start_again(struct watch *w)
{
	struct feed *f = w->feed->count > FEED_WATCHES_MAX
			     ? watch_feed_get(w->feed->upstream)
			     : NULL;

	if (f != NULL) {
		w->feed->count--;
		w->feed = f;
		f->count++;
	}
	watch_start_remote(w);
}

static void
release_idle_sources(struct feed *f)
{
	struct source *s;

	while ((s = TAILQ_FIRST(&f->idle)) != NULL) {
		TAILQ_REMOVE(&f->idle, s, due);
		s->is_due = false;
		if (s->member_count > 0)
			continue;
		if (!s->has_ended)
			cancel_remote(f, s->remote, s->owner != NULL);
		if (s->owner == NULL)
			remove_source(s);
		else
			mp_buf_release(&s->events);
	}
}

static void
wake_cb(void *arg)
{
	struct watch_list now = TAILQ_HEAD_INITIALIZER(now);
	struct feed *f = arg;
	struct watch *w;

	release_idle_sources(f);
	TAILQ_CONCAT(&now, &f->due, due);
	while ((w = TAILQ_FIRST(&now)) != NULL) {
		TAILQ_REMOVE(&now, w, due);
		w->is_due = false;
		if (w->stream == NULL)
			watch_free(w);
		else if (w->own == NULL && !w->is_starting && !w->is_paused &&
			 !watch_awaits_turn(w) && !w->stream->x->out_ended)
			start_again(w);
		else if (w->own == NULL && !w->is_starting)
			watch_leave_turns(w);
	}
}

/* ---- events from raftd --------------------------------------------------- */

/* Handle the loss of the connection, which has ended its watches in raftd. */
static void
restart_all(struct feed *f)
{
	struct source *s;

	for (unsigned i = 0; i < f->slot_count; i++)
		TAILQ_FOREACH (s, &f->slot[i], slot) {
			s->has_ended = true;
			source_restart_watches(s);
		}
}

/*
 * Cancel a watch that only raftd knows, by treating it as one whose client has
 * left.  A slow raftd can start many watches whose calls have timed out.
 * They count toward its limit, and may send only their first notice.
 *
 * NOTE: a watch for a future revision has no first notice.  Such a stray counts
 * toward the limit until the store reaches that revision.
 */
static void
cancel_stray(struct feed *f, uint64_t remote)
{
	struct source *s = source_new(f, remote, NULL, NULL);

	if (s == NULL)
		return;
	add_source(s);
	source_set_due(s, WATCH_RETRY_MS);
}

static void
on_notification(const struct frame *frame, void *ctx)
{
	struct feed *f = ctx;
	struct mp_cur c, event;
	struct source *s;
	uint64_t remote;
	uint32_t count;
	bool more;

	if (frame == NULL) {
		restart_all(f);
		return;
	}
	c = mp_cur_span(frame->params);
	if (!mp_span_eq(frame->method, "watch.event") ||
	    mp_read_array(&c, &count) < 0 || count < 3 ||
	    mp_read_u64(&c, &remote) < 0)
		return;
	event = c;
	s = find_source(f, remote);
	if (s == NULL)
		cancel_stray(f, remote);
	else if (mp_skip(&c) == 0 && mp_read_bool(&c, &more) == 0)
		source_handle_event(s, event, more);
}

/* ---- feeds --------------------------------------------------------------- */

static struct feed *
feed_new(struct upstream *u)
{
	struct feed *f = calloc(1, sizeof(*f));

	if (f == NULL)
		return NULL;
	f->upstream = u;
	f->wake = timer_new(u->process, wake_cb, f);
	if (f->wake == NULL || !grow_slots(f) ||
	    !caller_open(&f->caller, u, on_notification, f)) {
		timer_free(f->wake);
		free(f->slot);
		free(f);
		return NULL;
	}
	TAILQ_INIT(&f->due);
	TAILQ_INIT(&f->idle);
	TAILQ_INIT(&f->orphans);
	LIST_INSERT_HEAD(&u->feeds, f, link);
	return f;
}

struct feed *
watch_feed_get(struct upstream *u)
{
	struct feed *f;

	LIST_FOREACH (f, &u->feeds, link)
		if (f->count < FEED_WATCHES_MAX)
			return f;
	return feed_new(u);
}

void
etcd_watch_free_feeds(struct upstream *u)
{
	struct source *s;
	struct watch *w;
	struct feed *f;

	while ((f = LIST_FIRST(&u->feeds)) != NULL) {
		LIST_REMOVE(f, link);
		caller_close(&f->caller);
		/* All remaining watches and streams have lost their clients. */
		while ((w = TAILQ_FIRST(&f->due)) != NULL)
			watch_free(w);
		while ((w = TAILQ_FIRST(&f->orphans)) != NULL)
			free_orphan(w);
		while ((s = TAILQ_FIRST(&f->idle)) != NULL) {
			TAILQ_REMOVE(&f->idle, s, due);
			remove_source(s);
		}
		watch_forget_progress_calls(f);
		timer_free(f->wake);
		free(f->slot);
		free(f);
	}
}

bool
etcd_watch_is_used(const struct upstream *u)
{
	const struct feed *f;

	LIST_FOREACH (f, &u->feeds, link)
		if (f->count > 0 || !LIST_EMPTY(&f->asking))
			return true;
	return false;
}
