/*
 * etcd_watch.c - watches for etcd clients.
 *
 * A call of Watch is a stream with any number of watches.  For each of them,
 * the gateway starts a watch in raftd.  Many watches share one connection to
 * raftd; such a connection is called a feed.  Each watch stores the last
 * revision whose events were all sent to its client.  After an interruption,
 * the watch resumes from this revision.  The client therefore does not notice
 * if raftd lost its leader, the connection broke, or the client itself was too
 * slow.
 *
 * Limits: FEED_WATCHES_MAX per connection and STREAM_WATCHES_MAX per call.  If
 * a client leaves more than STREAM_UNREAD_MAX bytes unread, its watches pause
 * until the client has read these bytes.  While the total output for all
 * clients is large, STREAM_UNREAD_MIN applies instead.
 */
#include <bsd/sys/tree.h>
#include <errno.h>
#include <event2/event.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "raftd/gateway/etcd_methods.h"
#include "raftd/gateway/etcd_watch.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"

#define FEED_WATCHES_MAX 4000 /* a little less than raftd's limit of 4096 */
#define FEED_SLOTS 1024
#define STREAM_WATCHES_MAX 20000
#define STREAM_UNREAD_MAX (4u << 20)
#define STREAM_UNREAD_MIN (64u << 10)
#define BATCH_LEN (64u << 10)	   /* bytes of past events per message */
#define FRAGMENT_LEN (1536u << 10) /* largest part of a message, as in etcd */
#define RETRY_MS 200
/*
 * Timeout for starting a watch in raftd.  It applies if the client requires
 * that the server has a leader.
 */
#define LEADER_MS 3000
/*
 * The gateway responds to a progress request only after it has sent all earlier
 * events.  Check this condition every PROGRESS_RETRY_MS, up to PROGRESS_TRIES
 * times.
 */
#define PROGRESS_RETRY_MS 50
#define PROGRESS_TRIES 100
#define PROGRESS_MS 60000 /* interval of progress notifications */

struct stream;

struct watch {
	/* NULL: the watch has ended, but raftd or a call still refers to it */
	struct stream *stream;
	struct feed *feed;
	int64_t id;
	uint64_t remote;   /* ID of raftd's watch; 0: none at the moment */
	uint64_t sent_rev; /* the client has all events up to this revision */
	bool has_sent_rev; /* false: the client wants only new events */
	struct mp_span key, end; /* range of keys; both point into `text` */
	size_t prefix_len;	 /* length of the prefix that raftd watches */
	bool is_single, has_end;
	bool prev, progress, no_put, no_delete;
	/* the client accepts the events of one revision in several messages */
	bool takes_fragments;
	bool is_starting, is_created, is_due;
	bool is_paused; /* the client must read its output first */
	/* drop the events of the current watch in raftd, and start a new one */
	bool is_restarting;
	bool is_catching_up; /* the watch is receiving past events */
	/* unsent events: of one revision, or of several past revisions */
	struct mp_buf events;
	RB_ENTRY(watch) same;
	TAILQ_ENTRY(watch) slot, due;
	uint8_t text[];
};
TAILQ_HEAD(watch_list, watch);
RB_HEAD(watch_tree, watch);

struct stream {
	struct exchange *x;
	/* callback that receives the responses instead of a client, or NULL */
	etcd_watch_cb *on_response;
	struct watch_tree watches; /* sorted by ID */
	unsigned count, paused;
	int64_t next_id;
	/* State of a progress request, which needs a response from each
	 * feed. */
	struct event *retry;
	unsigned open_calls, tries;
	uint64_t progress;
	/* false: a watch may not have sent all events up to revision
	 * `progress` */
	bool is_synced;
	/* the client has disconnected; the stream is freed after raftd's last
	 * response */
	bool is_closed;
};

struct feed {
	struct upstream *upstream;
	struct client *client;
	struct event *wake;
	unsigned count;
	struct watch_list slot[FEED_SLOTS]; /* hash table by `remote` */
	/* watches to be started or canceled in raftd; some can be paused */
	struct watch_list due;
	/* ID of a watch that raftd has but the gateway does not know.  The
	 * gateway will cancel it.  0: no such watch. */
	uint64_t stray;
	LIST_ENTRY(feed) link;
};

static int
watch_cmp(const struct watch *a, const struct watch *b)
{
	return a->id < b->id ? -1 : a->id > b->id;
}

RB_GENERATE_INTERNAL(
    watch_tree, watch, same, watch_cmp, __attribute__((unused)) static)

/* ---- responses to the client --------------------------------------------- */

static void
send_response(struct stream *s, struct mp_buf *b)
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

static void
send_created(struct watch *w, uint64_t rev)
{
	struct mp_buf b;

	if (w->is_created)
		return;
	w->is_created = true;
	begin_response(w, &b, rev);
	pb_put_u64(&b, WATCHED_CREATED, true);
	send_response(w->stream, &b);
}

static void
send_canceled(struct watch *w, uint64_t compacted, const char *reason)
{
	struct mp_buf b;

	begin_response(w, &b, 0);
	pb_put_u64(&b, WATCHED_CREATED, !w->is_created);
	pb_put_u64(&b, WATCHED_CANCELED, true);
	pb_put_u64(&b, WATCHED_COMPACTED, compacted);
	pb_put_text(&b, WATCHED_REASON, reason);
	send_response(w->stream, &b);
}

static void
send_progress(struct watch *w, uint64_t rev)
{
	struct mp_buf b;

	begin_response(w, &b, rev);
	send_response(w->stream, &b);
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

static void
send_events(struct watch *w, uint64_t rev)
{
	struct mp_span part = mp_span(w->events.data, w->events.len);
	struct pb left = pb_of(part);
	struct mp_buf b;

	if (part.len == 0)
		return;
	send_created(w, rev - 1);
	do {
		if (w->takes_fragments && !w->events.failed)
			part = next_fragment(&left);
		else
			left.p = left.end;
		begin_response(w, &b, rev);
		pb_put_u64(&b, WATCHED_IS_FRAGMENT, left.p < left.end);
		mp_put_raw(&b, part.p, part.len);
		b.failed |= w->events.failed;
		send_response(w->stream, &b);
	} while (left.p < left.end);
	if (w->events.cap > CONN_OUT_HIGH)
		mp_buf_release(&w->events);
	mp_buf_reset(&w->events);
}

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
		(void)client_call(f->client, "watch.cancel",
		    mp_span(b.data, b.len), CLIENT_ONCE, GATEWAY_REQUEST_MS,
		    gateway_ignore_reply, NULL);
	mp_buf_release(&b);
}

/*
 * Schedule wake_cb() to run in `ms` milliseconds.  Notification callbacks use
 * this timer because they must not call raftd directly.
 */
static void
schedule_wake(struct feed *f, unsigned ms)
{
	const struct timeval tv = {0, ms * 1000};

	if (!evtimer_pending(f->wake, NULL) || ms == 0)
		(void)event_add(f->wake, &tv);
}

static void
set_due(struct watch *w, unsigned ms)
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
	mp_buf_release(&w->events);
	free(w);
}

/*
 * Remove a watch from its stream.  has_ended is true if the corresponding watch
 * in raftd has already ended.  Otherwise that watch will be canceled soon.
 */
static void
watch_end(struct watch *w, bool has_ended)
{
	RB_REMOVE(watch_tree, &w->stream->watches, w);
	w->stream->count--;
	w->stream->paused -= w->is_paused;
	w->stream = NULL;
	if (has_ended)
		detach_remote(w);
	if (w->is_starting) { /* on_watch_started() will free it */
		gateway_of(w->feed->upstream->process)->orphaned_watches++;
		return;
	}
	if (w->remote != 0)
		set_due(w, 0);
	else
		watch_free(w);
}

/* ---- start watches of raftd ---------------------------------------------- */

/*
 * Return true if the call must fail when there is no leader.  The client
 * enables this behavior with a request header.  Return false for a unary call,
 * because etcd checks the header of a unary call only when the call starts.
 */
static bool
needs_leader(const struct watch *w)
{
	const struct exchange *x = w->stream->x;

	return x->header[HEADER_HASLEADER] != NULL &&
	       rpc_of(x)->method->is_stream;
}

static void
end_without_leader(struct watch *w)
{
	rpc_end(w->stream->x, GRPC_UNAVAILABLE, "etcdserver: no leader");
}

static void
handle_refusal(struct watch *w, const struct client_reply *r)
{
	const char *message;

	if (!rpc_is_final(r->status)) {
		set_due(w, RETRY_MS);
		if (needs_leader(w) && r->status != WIRE_BUSY)
			end_without_leader(w);
		return;
	}
	(void)rpc_convert_error(r->error, &message);
	send_canceled(w, 0, message);
	watch_end(w, true);
}

static void
on_watch_started(const struct client_reply *r, void *ctx)
{
	struct mp_cur c = mp_cur_span(r->result);
	struct watch *w = ctx;
	uint64_t remote = 0;

	w->is_starting = false;
	if (r->status == WIRE_OK)
		(void)mp_read_u64(&c, &remote);
	if (w->stream == NULL) {
		gateway_of(w->feed->upstream->process)->orphaned_watches--;
		if (remote != 0)
			cancel_remote(w->feed, remote);
		watch_free(w);
		return;
	}
	if (remote == 0) {
		handle_refusal(w, r);
		return;
	}
	w->remote = remote;
	w->is_catching_up = w->has_sent_rev;
	TAILQ_INSERT_TAIL(slot_of(w->feed, remote), w, slot);
	/* A watch without a start revision gets its "created" response later,
	 * when raftd reports the first revision. */
	if (w->has_sent_rev)
		send_created(w, 0);
}

static void
start_remote(struct watch *w)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, w->key.p, w->is_single ? w->key.len : w->prefix_len);
	mp_put_map(&b, 2 + w->has_sent_rev + w->progress);
	mp_put_kv_bool(&b, "prefix", !w->is_single);
	mp_put_kv_bool(&b, "prev", w->prev);
	if (w->has_sent_rev)
		mp_put_kv_u64(&b, "since", w->sent_rev);
	if (w->progress)
		mp_put_kv_u64(&b, "progress", PROGRESS_MS);
	w->is_starting =
	    !b.failed &&
	    client_call(w->feed->client, "watch", mp_span(b.data, b.len),
		CLIENT_READ, needs_leader(w) ? LEADER_MS : GATEWAY_REQUEST_MS,
		on_watch_started, w) == 0;
	mp_buf_release(&b);
	if (!w->is_starting)
		set_due(w, RETRY_MS);
}

static void
wake_cb(evutil_socket_t fd, short what, void *arg)
{
	struct watch_list now = TAILQ_HEAD_INITIALIZER(now);
	struct feed *f = arg;
	struct watch *w;

	(void)fd;
	(void)what;
	if (f->stray != 0)
		cancel_remote(f, f->stray);
	f->stray = 0;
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
			 !w->is_starting && !w->is_paused &&
			 !w->stream->x->out_ended)
			start_remote(w);
	}
}

/* ---- events from raftd --------------------------------------------------- */

static int
compare_spans(struct mp_span a, struct mp_span b)
{
	int order = memcmp(a.p, b.p, a.len < b.len ? a.len : b.len);

	return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

static bool
is_in_range(const struct watch *w, struct mp_span key)
{
	return w->is_single ||
	       (compare_spans(key, w->key) >= 0 &&
		   (!w->has_end || compare_spans(key, w->end) < 0));
}

static void
put_event(struct watch *w, const struct mp_map *m, bool is_put, uint64_t rev)
{
	struct mp_span key, value = {NULL, 0}, record;
	uint64_t create = 0, version = 0, lease = 0;
	struct mp_buf *b = &w->events;
	struct mp_cur prev;
	size_t begun, kv;

	if (mp_get_bytes(m, "key", &key, SIZE_MAX) < 0 ||
	    !is_in_range(w, key) || (is_put ? w->no_put : w->no_delete))
		return;
	(void)mp_opt_bytes(m, "value", &value, SIZE_MAX);
	(void)mp_opt_u64(m, "create_rev", &create);
	(void)mp_opt_u64(m, "version", &version);
	(void)mp_opt_u64(m, "lease", &lease);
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
	/* etcd cannot return a previous value that it has compacted. */
	if (w->prev && mp_get(m, "prev_compacted", &prev) < 0 &&
	    mp_get(m, "prev", &prev) == 0 && mp_read_raw(&prev, &record) == 0)
		(void)rpc_put_record(b, EVENT_PREV, record);
	pb_end(b, begun);
}

static void
handle_end(struct watch *w, const struct mp_map *m)
{
	struct mp_span code = {NULL, 0};

	(void)mp_opt_bytes(m, "code", &code, SIZE_MAX);
	detach_remote(w);
	set_due(w, RETRY_MS);
	if (mp_span_eq(code, "NO_LEADER") && needs_leader(w))
		end_without_leader(w);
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
	if (mp_span_eq(type, "compacted")) {
		send_created(w, 0);
		send_canceled(w, rev + 1, "");
		watch_end(w, true);
		return;
	}
	is_put = mp_span_eq(type, "put");
	if (is_put || mp_span_eq(type, "delete") || mp_span_eq(type, "expire"))
		put_event(w, &m, is_put, rev);
	else
		w->is_catching_up = false; /* the event is "sync" or "end" */
	/* Collect the events of a revision, and send them together.  If the
	 * watch is interrupted before all events of the revision have arrived,
	 * raftd sends these events again. */
	if (more || (w->is_catching_up && w->events.len < BATCH_LEN))
		return;
	if (!w->has_sent_rev || rev > w->sent_rev)
		w->sent_rev = rev;
	w->has_sent_rev = true;
	send_events(w, rev);
	if (mp_span_eq(type, "end"))
		handle_end(w, &m);
	else if (mp_span_eq(type, "sync"))
		send_created(w, rev);
	else if (mp_span_eq(type, "progress"))
		send_progress(w, rev);
}

static void
detach_all(struct feed *f)
{
	struct watch *w;

	f->stray = 0;
	for (unsigned i = 0; i < FEED_SLOTS; i++)
		while ((w = TAILQ_FIRST(&f->slot[i])) != NULL) {
			detach_remote(w);
			set_due(w, 0);
		}
}

static bool
has_much_unread(const struct exchange *x)
{
	bool is_short =
	    x->gateway->process.output_bytes > PROCESS_OUTPUT_MAX / 2;

	return x->out.len - x->out_sent >
	       (is_short ? STREAM_UNREAD_MIN : STREAM_UNREAD_MAX);
}

/*
 * Pause a watch.  Drop its events in the meantime: raftd sends them again when
 * the watch resumes.
 */
static void
pause_watch(struct watch *w)
{
	w->is_paused = w->is_restarting = true;
	w->stream->paused++;
	w->stream->is_synced = false;
	set_due(w, 0);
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
		/*
		 * This watch is unknown here.  For example, raftd may have
		 * started it after our call timed out.
		 */
		f->stray = remote;
		schedule_wake(f, RETRY_MS);
		return;
	}
	if (w->stream == NULL || w->is_restarting || mp_skip(&c) < 0 ||
	    mp_read_bool(&c, &more) < 0)
		return;
	handle_event(w, event, more);
	if (!more && (w = find_watch(f, remote)) != NULL && w->stream != NULL &&
	    has_much_unread(w->stream->x))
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
	f->client = client_new(u->set, 0);
	f->wake = evtimer_new(u->process->base, wake_cb, f);
	if (f->client == NULL || f->wake == NULL) {
		if (f->client != NULL)
			client_free(f->client);
		if (f->wake != NULL)
			event_free(f->wake);
		free(f);
		return NULL;
	}
	for (unsigned i = 0; i < FEED_SLOTS; i++)
		TAILQ_INIT(&f->slot[i]);
	TAILQ_INIT(&f->due);
	client_on_notify(f->client, on_notification, f);
	LIST_INSERT_HEAD(&u->feeds, f, link);
	return f;
}

static struct feed *
feed_get(struct upstream *u)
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
		client_free(f->client);
		/* All remaining watches have lost their clients. */
		while ((w = TAILQ_FIRST(&f->due)) != NULL)
			watch_free(w);
		event_free(f->wake);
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
common_prefix(struct mp_span key, struct mp_span end)
{
	size_t n = 0, len = key.len;

	while (n < key.len && n < end.len && key.p[n] == end.p[n])
		n++;
	/* To watch a prefix, a client computes the end of the range: it removes
	 * trailing 0xff bytes from the prefix and increments the last remaining
	 * byte. */
	while (len > 0 && key.p[len - 1] == 0xff)
		len--;
	if (len > 0 && end.len == len && n == len - 1 &&
	    end.p[n] == key.p[n] + 1)
		return key.len;
	return n;
}

static void
set_filter(struct watch *w, uint64_t filter)
{
	w->no_put |= filter == FILTER_NO_PUT;
	w->no_delete |= filter == FILTER_NO_DELETE;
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
	       compare_spans(first_key(m), end) >= 0;
}

static struct watch *
watch_new(struct stream *s, struct pb m, int64_t id)
{
	struct mp_span key = first_key(m);
	struct mp_span end = pb_bytes(m, CREATE_END);
	struct feed *f = feed_get(s->x->conn->upstream);
	int64_t start = (int64_t)pb_u64(m, CREATE_START);
	struct watch *w = calloc(1, sizeof(*w) + key.len + end.len + 1);

	if (w == NULL || f == NULL) {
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
	w->prefix_len = w->has_end ? common_prefix(key, end) : 0;
	w->has_sent_rev = start != 0;
	w->sent_rev = start > 0 ? (uint64_t)start - 1 : 0;
	w->prev = pb_u64(m, CREATE_PREV) != 0;
	w->progress = pb_u64(m, CREATE_PROGRESS) != 0;
	w->takes_fragments = pb_u64(m, CREATE_FRAGMENTS) != 0;
	read_filters(w, m);
	mp_buf_init(&w->events);
	w->id = id;
	w->stream = s;
	w->feed = f;
	f->count++;
	s->count++;
	s->is_synced = false;
	RB_INSERT(watch_tree, &s->watches, w);
	return w;
}

/*
 * Refuse to create a watch.  The response reports that the watch was created
 * and immediately canceled.
 */
static void
refuse_create(struct stream *s, const char *why)
{
	struct mp_buf b;

	rpc_begin(s->x, &b, 0);
	pb_put_u64(&b, WATCHED_ID, UINT64_MAX);
	pb_put_u64(&b, WATCHED_CREATED, true);
	pb_put_u64(&b, WATCHED_CANCELED, true);
	pb_put_text(&b, WATCHED_REASON, why);
	send_response(s, &b);
}

static void
create_watch(struct stream *s, struct pb m)
{
	int64_t id = (int64_t)pb_u64(m, CREATE_ID);
	struct watch *w;

	if (!exchange_check_limits(s->x))
		return;
	if (is_empty_range(m)) {
		refuse_create(s, "mvcc: watcher range is empty");
		return;
	}
	if (id != 0 && find_watch_by_id(s, id) != NULL) {
		refuse_create(s, "mvcc: duplicate watch ID provided on the "
				 "WatchStream");
		return;
	}
	while (id == 0 && find_watch_by_id(s, s->next_id) != NULL)
		s->next_id++;
	if (id == 0)
		id = s->next_id++;
	if (pb_bytes(m, CREATE_KEY).len > WIRE_KEY_LEN_MAX ||
	    s->count == STREAM_WATCHES_MAX ||
	    (w = watch_new(s, m, id)) == NULL) {
		refuse_create(s, "etcdserver: too many requests");
		return;
	}
	start_remote(w);
}

static void
cancel_watch(struct stream *s, int64_t id)
{
	struct watch *w = find_watch_by_id(s, id);

	if (w == NULL)
		return;
	w->is_created = true; /* the client already knows the ID of the watch */
	send_canceled(w, 0, "");
	watch_end(w, false);
}

/* ---- progress on request ------------------------------------------------- */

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
	const struct timeval tv = {0, PROGRESS_RETRY_MS * 1000};

	if (s->tries++ < PROGRESS_TRIES && s->retry != NULL)
		(void)event_add(s->retry, &tv);
}

static void
on_progress(const struct client_reply *r, void *ctx)
{
	struct stream *s = ctx;
	struct mp_map m;
	struct mp_buf b;
	uint64_t rev;
	bool synced;

	s->open_calls--;
	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_u64(&m, "rev", &rev) < 0 ||
	    mp_get_bool(&m, "synced", &synced) < 0 || !synced)
		s->is_synced = false;
	else if (rev < s->progress)
		s->progress = rev;
	if (s->open_calls == 0 && !s->is_closed && s->is_synced) {
		rpc_begin(s->x, &b, s->progress);
		pb_put_u64(&b, WATCHED_ID, UINT64_MAX);
		send_response(s, &b);
	} else if (s->open_calls == 0 && !s->is_closed)
		retry_progress(s);
	stream_free(s);
}

static void
query_progress(struct stream *s, struct feed *f)
{
	struct mp_buf b;
	struct watch *w;
	uint32_t count = 0;

	RB_FOREACH (w, watch_tree, &s->watches)
		count += w->feed == f;
	if (count == 0 && !RB_EMPTY(&s->watches))
		return;
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_array(&b, count);
	RB_FOREACH (w, watch_tree, &s->watches)
		if (w->feed == f)
			mp_put_u64(&b, w->remote);
	if (!b.failed && client_call(f->client, "watch.progress",
			     mp_span(b.data, b.len), CLIENT_ONCE | CLIENT_READ,
			     GATEWAY_REQUEST_MS, on_progress, s) == 0)
		s->open_calls++;
	else
		s->is_synced = false;
	mp_buf_release(&b);
}

static bool
is_active(const struct watch *w)
{
	return w->remote != 0 && !w->is_restarting && w->is_created;
}

/*
 * Ask raftd for the progress of all watches.  If an earlier query is still
 * pending, retry later, because the reply to that query may be outdated.
 */
static void
try_progress(struct stream *s)
{
	struct feed *f = feed_get(s->x->conn->upstream);
	struct watch *w;

	if (f == NULL || s->open_calls > 0) {
		retry_progress(s);
		return;
	}
	RB_FOREACH (w, watch_tree, &s->watches)
		if (!is_active(w)) {
			retry_progress(s);
			return;
		}
	s->is_synced = true;
	s->progress = UINT64_MAX;
	if (RB_EMPTY(&s->watches))
		query_progress(s, f);
	else
		LIST_FOREACH (f, &s->x->conn->upstream->feeds, link)
			query_progress(s, f);
	if (s->open_calls == 0)
		retry_progress(s);
}

static void
progress_retry_cb(evutil_socket_t fd, short what, void *arg)
{
	(void)fd;
	(void)what;
	try_progress(arg);
}

static void
request_progress(struct stream *s)
{
	if (s->retry == NULL)
		s->retry = evtimer_new(
		    s->x->gateway->process.base, progress_retry_cb, s);
	s->tries = 0;
	try_progress(s);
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
		request_progress(s);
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

void
etcd_watch_resume(struct exchange *x)
{
	struct stream *s = rpc_of(x)->stream;
	struct watch *w;

	if (s == NULL || s->paused == 0)
		return;
	s->paused = 0;
	RB_FOREACH (w, watch_tree, &s->watches)
		if (w->is_paused) {
			w->is_paused = false;
			set_due(w, 0);
		}
}

void
etcd_watch_close(struct exchange *x)
{
	struct stream *s = rpc_of(x)->stream;

	if (s == NULL)
		return;
	rpc_of(x)->stream = NULL;
	while (!RB_EMPTY(&s->watches))
		watch_end(RB_ROOT(&s->watches), false);
	if (s->retry != NULL)
		event_free(s->retry);
	s->is_closed = true;
	stream_free(s);
}
