/*
 * watch_feed.c - start watches in raftd, and convert their events for etcd
 * clients.
 *
 * Limits: FEED_WATCHES_MAX per connection.  If a client leaves more than
 * STREAM_UNREAD_MAX bytes unread, its watches pause until the client has read
 * these bytes.  While the total output for all clients is large,
 * STREAM_UNREAD_MIN applies instead.  Each watch may still send one response,
 * so that none starves, unless UNREAD_FACTOR_MAX times the limit is unread.
 */
#include "raftd/gateway/watch/watch_internal.h"

#include <stdlib.h>
#include <string.h>

#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/watch/watch_feed.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"

#define FEED_WATCHES_MAX 4000 /* a little less than raftd's limit of 4096 */
#define STREAM_UNREAD_MAX (4u << 20)
#define STREAM_UNREAD_MIN (64u << 10)
#define UNREAD_FACTOR_MAX 16
#define BATCH_LEN (64u << 10) /* bytes of past events per message */
#define RETRY_MS 200
/*
 * Timeout for starting a watch in raftd.  It applies if the client requires
 * that the server has a leader.
 */
#define LEADER_MS 3000

/* ---- a watch ------------------------------------------------------------- */

static struct watch_list *
slot_of(struct feed *f, uint64_t remote)
{
	return &f->slot[remote % FEED_SLOTS];
}

static struct watch *
find_watch(struct feed *f, uint64_t remote)
{
	struct watch *w;

	TAILQ_FOREACH (w, slot_of(f, remote), slot)
		if (w->remote == remote)
			return w;
	return NULL;
}

/*
 * Detach `w` from the corresponding watch in raftd.  The raftd watch has ended
 * or will be canceled.
 */
static void
detach_remote(struct watch *w)
{
	if (w->remote != 0)
		TAILQ_REMOVE(slot_of(w->feed, w->remote), w, slot);
	if (w->stream != NULL)
		w->stream->is_synced = false;
	w->remote = 0;
	w->is_restarting = false;
	mp_buf_reset(&w->events);
}

static void
cancel_remote(struct feed *f, uint64_t remote)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_u64(&b, remote);
	if (!b.failed)
		(void)caller_call(&f->caller, "watch.cancel",
		    mp_span(b.data, b.len), CLIENT_ONCE, GATEWAY_REQUEST_MS,
		    process_ignore_reply, NULL);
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
	detach_remote(w);
	clear_due(w);
	w->feed->count--;
	timer_free(w->checkpoint);
	mp_buf_release(&w->events);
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
watch_end(struct watch *w, bool has_ended)
{
	RB_REMOVE(watch_tree, &w->stream->watches, w);
	w->stream->count--;
	w->stream->paused -= w->is_paused;
	w->stream = NULL;
	if (w->answer != NULL)
		w->answer->watch = NULL;
	if (has_ended)
		detach_remote(w);
	if (w->is_starting) { /* on_watch_started() will free it */
		gateway_of(w->feed->upstream->process)->orphaned_watches++;
		clear_due(w);
		TAILQ_INSERT_TAIL(&w->feed->orphans, w, due);
		return;
	}
	if (w->remote != 0)
		watch_set_due(w, 0);
	else
		watch_free(w);
}

/* ---- start watches of raftd ---------------------------------------------- */

static bool
needs_leader(const struct watch *w)
{
	return require_leader_ends(w->stream->x);
}

/*
 * End the stream because the disk keeps changes out.  After "no leader", etcd's
 * clients would give up instead of resuming the watch at another server.
 */
static void
end_blocked(struct watch *w)
{
	rpc_end(w->stream->x, GRPC_UNAVAILABLE,
	    "the disk of this server is stalled or full");
}

static void
handle_refusal(struct watch *w, const struct client_reply *r)
{
	const char *message;

	if (!rpc_is_final(r->status)) {
		watch_set_due(w, RETRY_MS);
		/* Only the disk explains this code if the watch needs no
		 * leader, or if there is one after seconds of retries. */
		if (r->status == WIRE_NO_LEADER &&
		    (!needs_leader(w) || w->stream->x->gateway->leader != 0))
			end_blocked(w);
		else if (needs_leader(w) && r->status != WIRE_BUSY)
			require_leader_fail(w->stream->x);
		return;
	}
	(void)rpc_convert_error(r->error, &message);
	watch_send_canceled(w, 0, message);
	watch_end(w, true);
}

static void
on_watch_started(const struct client_reply *r, void *ctx)
{
	struct watch *w = ctx;
	uint64_t remote = 0, rev = 0;
	struct mp_map m;

	w->is_starting = false;
	if (r->status == WIRE_OK && reply_map(r, &m) == 0 &&
	    mp_get_u64(&m, "rev", &rev) == 0)
		(void)mp_get_u64(&m, "id", &remote);
	if (w->stream == NULL) {
		if (remote != 0)
			cancel_remote(w->feed, remote);
		free_orphan(w);
		return;
	}
	if (remote == 0) {
		handle_refusal(w, r);
		return;
	}
	w->remote = remote;
	w->is_catching_up = w->has_sent_rev;
	TAILQ_INSERT_TAIL(slot_of(w->feed, remote), w, slot);
	if (!w->has_sent_rev)
		w->sent_rev = w->reported_rev = rev;
	w->has_sent_rev = true;
	watch_send_created(w, rev);
}

void
watch_start_remote(struct watch *w)
{
	const struct auth_call_options watch = {.method = "watch",
	    .flags = CLIENT_READ,
	    .timeout_ms = needs_leader(w) ? LEADER_MS : GATEWAY_REQUEST_MS,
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
	mp_put_map(&b,
	    5 + w->prev + w->has_sent_rev + w->progress + has_from + has_to);
	mp_put_kv_bool(&b, "state", true);
	mp_put_kv_bool(&b, "stale", !needs_leader(w));
	mp_put_kv_bool(&b, "checkpoints", w->stream->on_response == NULL);
	mp_put_kv_bool(&b, "prefix", !w->is_single);
	if (has_from)
		mp_put_kv_bin(&b, "from", w->key.p, w->key.len);
	if (has_to)
		mp_put_kv_bin(&b, "to", w->end.p, w->end.len);
	mp_put_kv_bool(&b, "prev", w->prev);
	if (w->prev) /* put_event() decides for each event */
		mp_put_kv_bool(&b, "prev_optional", true);
	if (w->has_sent_rev)
		mp_put_kv_u64(&b, "since", w->sent_rev);
	w->progress_ms = w->stream->x->gateway->progress_ms;
	if (w->progress)
		mp_put_kv_u64(&b, "progress", w->progress_ms);
	w->is_starting = auth_begin_call(w->stream->x, &watch, &b);
	if (!w->is_starting)
		watch_set_due(w, RETRY_MS);
}

/* Return true if the watch waits for the answers to earlier requests. */
static bool
awaits_turn(const struct watch *w)
{
	return w->answer != NULL && w->answer->is_ready;
}

static void
wake_cb(void *arg)
{
	struct watch_list now = TAILQ_HEAD_INITIALIZER(now);
	struct feed *f = arg;
	struct watch *w;

	TAILQ_CONCAT(&now, &f->due, due);
	while ((w = TAILQ_FIRST(&now)) != NULL) {
		TAILQ_REMOVE(&now, w, due);
		w->is_due = false;
		if (w->remote != 0 && (w->stream == NULL || w->is_restarting)) {
			cancel_remote(f, w->remote);
			detach_remote(w);
		}
		if (w->stream == NULL && !w->is_starting)
			watch_free(w);
		else if (w->stream != NULL && w->remote == 0 &&
			 !w->is_starting && !w->is_paused && !awaits_turn(w) &&
			 !w->stream->x->out_ended)
			watch_start_remote(w);
	}
}

/* ---- events from raftd --------------------------------------------------- */

/* raftd applies the bounds, except for an end that is longer than any key. */
static bool
is_in_range(const struct watch *w, struct mp_span key)
{
	return w->end.len <= WIRE_KEY_LEN_MAX ||
	       mp_span_compare(key, w->end) < 0;
}

/*
 * Collect an event, unless the watch filters it.  Return false if the client
 * wants its previous record, and the server no longer has that record.
 */
static bool
put_event(struct watch *w, const struct mp_map *m, bool is_put, uint64_t rev)
{
	struct mp_span key, value = {NULL, 0}, record;
	uint64_t create = 0, version = 0, lease = 0;
	struct mp_buf *b = &w->events;
	struct mp_cur prev;
	size_t begun, kv;
	bool has_prev;

	if (mp_get_bytes(m, "key", &key, SIZE_MAX) < 0 ||
	    !is_in_range(w, key) || (is_put ? w->no_put : w->no_delete))
		return true;
	(void)mp_opt_bytes(m, "value", &value, SIZE_MAX);
	(void)mp_opt_u64(m, "create_rev", &create);
	(void)mp_opt_u64(m, "version", &version);
	(void)mp_opt_u64(m, "lease", &lease);
	has_prev = w->prev && mp_get(m, "prev", &prev) == 0 &&
		   mp_peek(&prev) == MP_MAP && mp_read_raw(&prev, &record) == 0;
	if (w->prev && !has_prev && (!is_put || version > 1))
		return false;
	begun = pb_begin(b, WATCHED_EVENTS);
	pb_put_u64(b, EVENT_TYPE, is_put ? EVENT_PUT : EVENT_DELETE);
	kv = pb_begin(b, EVENT_KV);
	pb_put_bytes(b, KV_KEY, key);
	pb_put_u64(b, KV_CREATE, create);
	pb_put_u64(b, KV_MOD, rev);
	pb_put_u64(b, KV_VERSION, version);
	pb_put_bytes(b, KV_VALUE, value);
	pb_put_u64(b, KV_LEASE, lease);
	pb_end(b, kv);
	if (has_prev)
		(void)rpc_put_record(b, EVENT_PREV, record);
	pb_end(b, begun);
	w->events_rev = rev;
	return true;
}

/* Drop the events of the current watch in raftd, and start a new watch. */
static void
restart_watch(struct watch *w)
{
	w->is_restarting = true;
	w->stream->is_synced = false;
	watch_set_due(w, 0);
}

/* Send a progress notification if the interval had no events, like etcd. */
static void
handle_progress(struct watch *w, uint64_t rev)
{
	if (!w->had_events)
		watch_send_progress(w, rev);
	w->had_events = false;
	if (w->progress_ms != w->stream->x->gateway->progress_ms)
		restart_watch(w); /* the setting was reloaded */
}

static void
handle_end(struct watch *w, const struct mp_map *m)
{
	struct mp_span code = {NULL, 0};
	bool is_blocked = false;

	(void)mp_opt_bytes(m, "code", &code, SIZE_MAX);
	(void)mp_opt_bool(m, "blocked", &is_blocked);
	detach_remote(w);
	/* Each change of the users ends the watch with CONDITION. */
	watch_set_due(w, mp_span_eq(code, "CONDITION") ? 0 : RETRY_MS);
	if (is_blocked)
		end_blocked(w);
	else if (mp_span_eq(code, "NO_LEADER") && needs_leader(w))
		require_leader_fail(w->stream->x);
}

static void
handle_event(struct watch *w, struct mp_cur event, bool more)
{
	struct mp_span type;
	struct mp_map m;
	uint64_t rev;
	bool is_put;

	if (mp_read_mapping(&event, &m) < 0 ||
	    mp_get_u64(&m, "rev", &rev) < 0 ||
	    mp_get_bytes(&m, "type", &type, 16) < 0)
		return;
	/* The notice "sync" alone causes no response. */
	if (awaits_turn(w) && !mp_span_eq(type, "sync")) {
		restart_watch(w);
		return;
	}
	if (mp_span_eq(type, "compacted")) {
		watch_send_canceled(w, rev + 1, "");
		watch_end(w, true);
		return;
	}
	is_put = mp_span_eq(type, "put");
	if (!is_put && !mp_span_eq(type, "delete") &&
	    !mp_span_eq(type, "expire")) {
		w->is_catching_up = false; /* the event is not a change */
	} else if (!put_event(w, &m, is_put, rev)) {
		watch_send_canceled(w, rev + 1, "");
		watch_end(w, false);
		return;
	}
	/* Collect the events of a revision, and send them together.  If the
	 * watch is interrupted before all events of the revision have arrived,
	 * raftd sends these events again. */
	if (more || (w->is_catching_up && w->events.len < BATCH_LEN))
		return;
	/* raftd can end a watch within a revision.  Its notice then names an
	 * earlier revision, and handle_end() drops the collected events. */
	if (w->events.len == 0 || w->events_rev <= rev) {
		if (rev > w->sent_rev)
			w->sent_rev = rev;
		watch_send_events(w, rev);
	}
	if (mp_span_eq(type, "end"))
		handle_end(w, &m);
	else if (mp_span_eq(type, "progress"))
		handle_progress(w, rev);
	else if (mp_span_eq(type, "checkpoint"))
		watch_send_checkpoint(w, rev);
}

static void
detach_all(struct feed *f)
{
	struct watch *w;

	for (unsigned i = 0; i < FEED_SLOTS; i++)
		while ((w = TAILQ_FIRST(&f->slot[i])) != NULL) {
			detach_remote(w);
			watch_set_due(w, 0);
		}
}

/* Return true if the unread output exceeds `factor` times its limit. */
static bool
exceeds_unread(const struct stream *s, size_t factor)
{
	const struct exchange *x = s->x;
	bool is_short =
	    x->gateway->process.output_bytes > PROCESS_OUTPUT_MAX / 2;

	return x->out.len - x->out_sent + s->held.len >
	       factor * (is_short ? STREAM_UNREAD_MIN : STREAM_UNREAD_MAX);
}

bool
watch_has_much_unread(const struct stream *s)
{
	return exceeds_unread(s, 1);
}

/*
 * Pause a watch.  Drop its events in the meantime: raftd sends them again when
 * the watch resumes.
 */
static void
pause_watch(struct watch *w)
{
	w->is_paused = true;
	w->stream->paused++;
	restart_watch(w);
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
	struct watch *w = calloc(1, sizeof(*w));

	if (w == NULL)
		return;
	w->feed = f;
	w->remote = remote;
	f->count++;
	TAILQ_INSERT_TAIL(slot_of(f, remote), w, slot);
	watch_set_due(w, RETRY_MS);
}

static void
on_notification(const struct frame *frame, void *ctx)
{
	struct feed *f = ctx;
	struct mp_cur c, event;
	struct watch *w;
	uint64_t remote;
	uint32_t count;
	bool more;

	if (frame == NULL) {
		detach_all(f);
		return;
	}
	c = mp_cur_span(frame->params);
	if (!mp_span_eq(frame->method, "watch.event") ||
	    mp_read_array(&c, &count) < 0 || count < 3 ||
	    mp_read_u64(&c, &remote) < 0)
		return;
	event = c;
	w = find_watch(f, remote);
	if (w == NULL) {
		cancel_stray(f, remote);
		return;
	}
	if (w->stream == NULL || w->is_restarting || mp_skip(&c) < 0 ||
	    mp_read_bool(&c, &more) < 0)
		return;
	if (exceeds_unread(w->stream, UNREAD_FACTOR_MAX)) {
		pause_watch(w);
		return;
	}
	handle_event(w, event, more);
	if (!more && (w = find_watch(f, remote)) != NULL && w->stream != NULL &&
	    watch_has_much_unread(w->stream))
		pause_watch(w);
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
	if (f->wake == NULL ||
	    !caller_open(&f->caller, u, on_notification, f)) {
		timer_free(f->wake);
		free(f);
		return NULL;
	}
	for (unsigned i = 0; i < FEED_SLOTS; i++)
		TAILQ_INIT(&f->slot[i]);
	TAILQ_INIT(&f->due);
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
		for (struct stream *s = LIST_FIRST(&f->asking), *next;
		     s != NULL; s = next) {
			next = LIST_NEXT(s, asking);
			free(s);
		}
		timer_free(f->wake);
		free(f);
	}
}

bool
etcd_watch_is_used(const struct upstream *u)
{
	const struct feed *f;

	LIST_FOREACH (f, &u->feeds, link)
		if (f->count > 0)
			return true;
	return false;
}
