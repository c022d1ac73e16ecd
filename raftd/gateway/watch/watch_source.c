/*
 * watch_source.c - convert the events of a watch in raftd once, and pass them
 * to all watches of etcd clients that share it.
 *
 * Limits: If a client leaves more than STREAM_UNREAD_MAX bytes unread, its
 * watches pause until the client has read these bytes.  While the output for
 * its user or for all clients is large, STREAM_UNREAD_MIN applies instead.
 * Each watch may still send one response, so that none starves, unless
 * UNREAD_FACTOR_MAX times the limit is unread.  See also watch_turns.c.
 */
#include "raftd/gateway/watch/watch_internal.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/shared_bytes.h"

#define STREAM_UNREAD_MAX (4u << 20)
#define STREAM_UNREAD_MIN (64u << 10)
#define UNREAD_FACTOR_MAX 16
#define WATCH_USER_BYTES (32u << 20) /* a user with more output is large */
/* The most memory for one response.  The rest remains for other output. */
#define RESPONSE_BYTES_MAX (PROCESS_OUTPUT_MAX / 8 * 7)

/* ---- collected events ---------------------------------------------------- */

static void
count_events(struct source *s, size_t len)
{
	if (s->payer == NULL) {
		s->payer = TAILQ_FIRST(&s->members)->stream->x->conn->upstream;
		s->payer->refs++;
	}
	s->payer->usage.bytes[USAGE_OUTPUT] += len - s->counted_len;
	s->payer->process->output_bytes += len - s->counted_len;
	s->counted_len = len;
}

/* Remove the events from a source.  The caller must release the buffer. */
static struct mp_buf
take_events(struct source *s)
{
	const struct mp_buf events = s->events;

	if (s->payer != NULL)
		count_events(s, 0);
	upstream_release(s->payer);
	s->payer = NULL;
	mp_buf_init(&s->events);
	return events;
}

/* ---- members ------------------------------------------------------------- */

static int
compare_kinds(const struct source *a, const struct source *b)
{
	if (a->is_catching_up != b->is_catching_up)
		return a->is_catching_up ? 1 : -1;
	return mp_span_compare(mp_span(a->terms.data, a->terms.len),
	    mp_span(b->terms.data, b->terms.len));
}

static int
source_cmp(const struct source *a, const struct source *b)
{
	const int order = compare_kinds(a, b);

	if (order != 0)
		return order;
	return a->sent_rev < b->sent_rev ? -1 : a->sent_rev > b->sent_rev;
}

RB_GENERATE_INTERNAL(
    source_tree, source, node, source_cmp, [[maybe_unused]] static)

static struct source_tree *
tree_of(const struct source *s)
{
	return &gateway_of(s->feed->upstream->process)->watch_sources;
}

static void
unlist(struct source *s)
{
	if (s->is_listed)
		RB_REMOVE(source_tree, tree_of(s), s);
	s->is_listed = false;
}

static void
add_member(struct source *s, struct watch *w)
{
	w->source = s;
	watch_add_route(w);
	if (w->turn.is_held)
		TAILQ_INSERT_HEAD(&s->members, w, member);
	else
		TAILQ_INSERT_TAIL(&s->members, w, member);
	s->member_count++;
}

static void
remove_member(struct watch *w)
{
	struct source *s = w->source;
	struct mp_buf events;

	if (s->next_member == w)
		s->next_member = TAILQ_NEXT(w, member);
	TAILQ_REMOVE(&s->members, w, member);
	w->source = NULL;
	watch_remove_route(w);
	if (w->stream != NULL)
		w->stream->is_synced = false;
	if (--s->member_count > 0)
		return;
	events = take_events(s);
	mp_buf_release(&events);
	unlist(s);
	source_set_due(s, 0);
}

static void
give_up_own(struct watch *w)
{
	struct source *s = w->own;

	w->own = NULL;
	s->owner = NULL;
	s->feed->count += !s->is_counted;
	s->is_counted = true;
	source_set_due(s, 0);
}

/*
 * Let a member take over a source, so that its muted one frees its place.
 * It needs the same name, because raftd checks only the rights of that name.
 */
static void
find_heir(struct source *s)
{
	struct watch *w = TAILQ_FIRST(&s->members);

	if (w == NULL ||
	    strcmp(w->feed->upstream->who, s->feed->upstream->who) != 0)
		return;
	give_up_own(w);
	w->own = s;
	s->owner = w;
}

void
watch_leave_sources(struct watch *w)
{
	struct source *own = w->own;

	watch_leave_turns(w);
	if (w->source != NULL)
		remove_member(w);
	if (own == NULL)
		return;
	give_up_own(w);
	find_heir(own);
}

/*
 * Return the first or the next member, or NULL.  Members may leave in between,
 * because a response can end an internal stream.
 */
static struct watch *
next_member(struct source *s, bool is_first)
{
	struct watch *w = is_first ? TAILQ_FIRST(&s->members) : s->next_member;

	s->next_member = w != NULL ? TAILQ_NEXT(w, member) : NULL;
	return w;
}

#define FOR_EACH_MEMBER(w, s)                         \
	for ((w) = next_member(s, true); (w) != NULL; \
	     (w) = next_member(s, false))

static void
move_members(struct source *from, struct source *to)
{
	struct watch *w;

	while ((w = TAILQ_FIRST(&from->members)) != NULL) {
		remove_member(w);
		add_member(to, w);
		/* The new source may lag, but progress must not. */
		if (w->stream->reported_rev < watch_sent_rev(w))
			w->stream->reported_rev = watch_sent_rev(w);
	}
}

/*
 * Merge a source with one of the same terms, or list it for later ones.  The
 * smaller one moves.  A live source that is not as far can also take members,
 * because it sends one revision at a time, and they skip what they have.
 */
static void
share(struct source *s)
{
	struct source *other;

	if (s->is_listed || s->terms.len == 0 || s->member_count == 0)
		return;
	other = RB_INSERT(source_tree, tree_of(s), s);
	if (other == NULL) {
		s->is_listed = true;
		other = s->is_catching_up ? NULL
					  : RB_PREV(source_tree, tree_of(s), s);
		if (other != NULL && compare_kinds(other, s) == 0 &&
		    other->member_count >= s->member_count)
			move_members(s, other);
	} else if (other->member_count >= s->member_count) {
		move_members(s, other);
	} else {
		move_members(other, s);
		s->is_listed = RB_INSERT(source_tree, tree_of(s), s) == NULL;
	}
}

/*
 * Write all that decides which events a watch gets, and when it ends.  raftd
 * ends all watches with the same `auth` and `denials` together when a client
 * loses a right.  Without these two, the watch is not shared.
 */
static void
put_terms(struct mp_buf *b, const struct watch *w, const struct mp_map *reply)
{
	uint64_t auth, denials;

	if (mp_get_u64(reply, "auth", &auth) < 0 ||
	    mp_get_u64(reply, "denials", &denials) < 0)
		return;
	mp_put_bin(b, w->key.p, w->key.len);
	mp_put_bin(b, w->end.p, w->end.len);
	mp_put_u64(b, auth);
	mp_put_u64(b, denials);
	mp_put_str(b, w->feed->upstream->group);
	mp_put_bool(b, w->filter.prev);
	mp_put_bool(b, w->filter.no_put);
	mp_put_bool(b, w->filter.no_delete);
	mp_put_bool(b, watch_needs_leader(w));
	mp_put_bool(b, w->progress);
	mp_put_u64(b, w->progress_ms);
	if (b->failed)
		b->len = 0;
}

struct source *
source_new(struct feed *f, uint64_t remote, struct watch *owner,
    const struct mp_map *reply)
{
	/* raftd applies the bounds, except for an end longer than any key. */
	const size_t end_len =
	    owner != NULL && owner->end.len > WIRE_KEY_LEN_MAX ? owner->end.len
							       : 0;
	struct source *s = calloc(1, sizeof(*s) + end_len);

	if (s == NULL)
		return NULL;
	s->feed = f;
	s->remote = remote;
	TAILQ_INIT(&s->members);
	mp_buf_init(&s->events);
	mp_buf_init(&s->terms);
	s->is_counted = owner == NULL;
	f->count += s->is_counted;
	if (owner == NULL)
		return s;
	s->owner = owner;
	s->filter = owner->filter;
	s->end_len = end_len;
	memcpy(s->end, owner->end.p, end_len);
	s->sent_rev = watch_sent_rev(owner);
	put_terms(&s->terms, owner, reply);
	if (!owner->turn.is_held)
		watch_leave_turns(owner);
	owner->own = s;
	add_member(s, owner);
	return s;
}

void
source_free(struct source *s)
{
	mp_buf_release(&s->terms);
	free(s);
}

/* ---- interruptions ------------------------------------------------------- */

/* Start a new watch in raftd, where the client has stopped. */
static void
restart_watch(struct watch *w, unsigned ms)
{
	watch_leave_sources(w);
	watch_set_due(w, ms);
}

void
source_restart_watches(struct source *s)
{
	struct watch *w;

	FOR_EACH_MEMBER (w, s)
		restart_watch(w, 0);
	if (s->owner != NULL)
		restart_watch(s->owner, 0);
}

static void
cancel_compacted(struct watch *w, uint64_t rev)
{
	watch_send_canceled(w, rev + 1, "");
	if (w->stream != NULL)
		watch_end(w);
}

/* End the watches that lack changes up to `rev`, which cannot be sent. */
static void
end_compacted(struct source *s, uint64_t rev)
{
	struct watch *w;

	FOR_EACH_MEMBER (w, s)
		if (watch_sent_rev(w) < rev && !watch_awaits_turn(w))
			cancel_compacted(w, rev);
	source_restart_watches(s);
}

static bool
has_code(const struct mp_map *notice, const char *code)
{
	struct mp_span text;

	return mp_get_bytes(notice, "code", &text, SIZE_MAX) == 0 &&
	       mp_span_eq(text, code);
}

static void
handle_end(struct watch *w, const struct mp_map *m)
{
	bool is_blocked = false;

	(void)mp_opt_bool(m, "blocked", &is_blocked);
	/* Each change of the users ends the watch with CONDITION. */
	restart_watch(w, has_code(m, "CONDITION") ? 0 : WATCH_RETRY_MS);
	if (watch_awaits_turn(w))
		return;
	if (is_blocked)
		watch_end_blocked(w);
	else if (has_code(m, "NO_LEADER") && watch_needs_leader(w))
		require_leader_fail(w->stream->x);
}

/* ---- slow clients -------------------------------------------------------- */

/* Return true if the unread output exceeds `factor` times its limit. */
static bool
exceeds_unread(const struct stream *s, size_t factor)
{
	const struct exchange *x = s->x;
	bool is_short =
	    x->gateway->process.output_bytes > PROCESS_OUTPUT_MAX / 2 ||
	    usage_of_user(x->conn, USAGE_OUTPUT) > WATCH_USER_BYTES;

	return exchange_unsent(x) + s->held.len >
	       factor * (is_short ? STREAM_UNREAD_MIN : STREAM_UNREAD_MAX);
}

bool
watch_has_much_unread(const struct stream *s)
{
	return exceeds_unread(s, 1);
}

/* Pause a watch.  When it resumes, it gets the events from the history. */
static void
pause_watch(struct watch *w)
{
	w->is_paused = true;
	w->stream->paused++;
	watch_leave_sources(w);
}

/* ---- events -------------------------------------------------------------- */

/*
 * Collect an event, unless the source filters it.  Return false if the clients
 * want its previous record, and the server no longer has that record.
 */
static bool
put_event(struct source *s, const struct mp_map *m, bool is_put, uint64_t rev)
{
	struct mp_span key, value = {NULL, 0}, record;
	uint64_t create = 0, version = 0, lease = 0;
	struct mp_buf *b = &s->events;
	struct mp_cur prev;
	size_t begun, kv;
	bool has_prev;

	if (mp_get_bytes(m, "key", &key, SIZE_MAX) < 0 ||
	    (s->end_len > 0 &&
		mp_span_compare(key, mp_span(s->end, s->end_len)) >= 0) ||
	    (is_put ? s->filter.no_put : s->filter.no_delete))
		return true;
	(void)mp_opt_bytes(m, "value", &value, SIZE_MAX);
	(void)mp_opt_u64(m, "create_rev", &create);
	(void)mp_opt_u64(m, "version", &version);
	(void)mp_opt_u64(m, "lease", &lease);
	has_prev = s->filter.prev && mp_get(m, "prev", &prev) == 0 &&
		   mp_peek(&prev) == MP_MAP && mp_read_raw(&prev, &record) == 0;
	if (s->filter.prev && !has_prev && (!is_put || version > 1))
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
	s->events_rev = rev;
	return true;
}

/* Send the events to a member, or interrupt its watch. */
static void
send_news(struct watch *w, struct event_batch *b)
{
	const size_t len = b->whole.fields.len,
		     more = watch_measure_events(w, b);
	const bool is_slow =
	    !w->turn.is_held && exceeds_unread(w->stream, UNREAD_FACTOR_MAX);

	if (len + more > RESPONSE_BYTES_MAX) {
		cancel_compacted(w, b->events_rev);
	} else if (is_slow && len < WATCH_BATCH_LEN) {
		pause_watch(w);
	} else if (is_slow || !watch_fits(w, len, more)) {
		watch_wait(w, &b->waiting, len + more);
	} else {
		w->sent_rev = b->rev;
		watch_send_events(w, b);
		if (w->stream != NULL && watch_has_much_unread(w->stream))
			pause_watch(w);
	}
}

static void
send_to_member(struct watch *w, struct event_batch *b)
{
	const bool has_news = b->whole.fields.len > 0 || b->has_failed;

	if (!has_news || b->events_rev <= watch_sent_rev(w)) {
		if (w->sent_rev < b->rev)
			w->sent_rev = b->rev;
	} else if (watch_awaits_turn(w)) {
		restart_watch(w, 0);
	} else {
		send_news(w, b);
	}
}

/*
 * Send and release events.  They are all events up to `rev`, and the last one
 * has `events_rev`.
 */
static void
send_events(
    struct source *s, struct mp_buf *events, uint64_t events_rev, uint64_t rev)
{
	struct event_batch b = {
	    .whole = {.fields = mp_span(events->data, events->len)},
	    .rev = rev,
	    .events_rev = events_rev,
	    .has_failed = events->failed};
	struct watch *w;

	if (events->len >= (s->member_count > 1 ? 1 : WATCH_BATCH_LEN)) {
		b.whole.grpc =
		    shared_bytes_new(s->feed->upstream->process, events);
		b.has_failed = b.whole.grpc == NULL;
		b.whole.fields =
		    b.has_failed
			? mp_span("", 0)
			: mp_span(b.whole.grpc->bytes.data, b.whole.fields.len);
	}
	unlist(s);
	if (s->sent_rev < rev)
		s->sent_rev = rev;
	FOR_EACH_MEMBER (w, s)
		send_to_member(w, &b);
	event_batch_release(&b);
	mp_buf_release(events);
}

/*
 * Send what precedes a long revision.  Sources that have started at different
 * revisions can then merge, instead of each collecting it.
 */
static void
send_earlier(struct source *s)
{
	struct mp_buf events = take_events(s);

	mp_put_raw(&s->events, events.data + s->earlier_len,
	    events.len - s->earlier_len);
	events.len = s->earlier_len;
	s->earlier_len = 0;
	send_events(s, &events, s->earlier_rev, s->open_rev - 1);
}

/* Send the collected events, which are all events up to `rev`. */
static void
send_to_members(struct source *s, uint64_t rev)
{
	struct mp_buf events = take_events(s);

	send_events(s, &events, s->events_rev, rev);
	if (!TAILQ_EMPTY(&s->members))
		turn_leave(&TAILQ_FIRST(&s->members)->turn);
}

/* Keep the collected events for a later response, if the memory allows it. */
static void
keep_events(struct source *s)
{
	/* The final length is unknown.  Doubling limits the attempts. */
	const size_t wanted = MIN(2 * s->events.len, RESPONSE_BYTES_MAX);
	struct watch *w, *waiting = NULL;

	count_events(s, s->events.len);
	if (s->events.len > RESPONSE_BYTES_MAX)
		end_compacted(s, s->open_rev);
	else if (!source_may_collect(s))
		FOR_EACH_MEMBER (w, s)
			watch_wait(w, &waiting, wanted);
}

/* Send a progress notification if the interval had no events, like etcd. */
static void
handle_progress(struct watch *w, uint64_t rev)
{
	if (!w->had_events && rev >= watch_sent_rev(w) &&
	    !watch_awaits_turn(w) && !watch_has_much_unread(w->stream))
		watch_send_progress(w, rev);
	w->had_events = false;
	if (w->stream != NULL &&
	    w->progress_ms != w->stream->x->gateway->progress_ms)
		restart_watch(w, 0); /* the setting was reloaded */
}

static void
handle_change(struct source *s, const struct mp_map *m, bool is_put,
    uint64_t rev, bool more)
{
	if (s->open_rev != rev) {
		s->open_rev = rev;
		s->earlier_rev = s->events_rev;
		s->earlier_len = s->events.len;
	}
	if (!put_event(s, m, is_put, rev)) {
		end_compacted(s, rev);
		return;
	}
	/* Collect the events of a revision, and send them together.  If the
	 * watch is interrupted before all events of the revision have arrived,
	 * raftd sends these events again. */
	if (!more && (!s->is_catching_up || s->events.len >= WATCH_BATCH_LEN))
		send_to_members(s, rev);
	else if (s->events.len >= WATCH_BATCH_LEN && s->sent_rev + 1 < rev)
		send_earlier(s);
	if (s->events.len > 0)
		keep_events(s);
}

static void
handle_notice(
    struct source *s, const struct mp_map *m, struct mp_span type, uint64_t rev)
{
	struct watch *w;

	if (mp_span_eq(type, "compacted")) {
		s->has_ended = true;
		end_compacted(s, rev);
		return;
	}
	unlist(s);
	s->is_catching_up = false;
	/* raftd can end a watch within a revision.  Its notice then names an
	 * earlier revision, and the collected events are dropped. */
	if (s->events.len == 0 || s->events_rev <= rev)
		send_to_members(s, rev);
	if (mp_span_eq(type, "progress"))
		FOR_EACH_MEMBER (w, s)
			handle_progress(w, rev);
	if (!mp_span_eq(type, "end"))
		return;
	s->has_ended = true;
	FOR_EACH_MEMBER (w, s)
		handle_end(w, m);
	/* After CONDITION, the source that serves the owner ends as well, and
	 * its notice has the revision at which to resume. */
	if (s->owner != NULL && !has_code(m, "CONDITION"))
		handle_end(s->owner, m);
}

void
source_handle_event(struct source *s, struct mp_cur event, bool more)
{
	struct mp_span type;
	struct mp_map m;
	uint64_t rev;
	bool is_put;

	if (mp_read_mapping(&event, &m) < 0 ||
	    mp_get_u64(&m, "rev", &rev) < 0 ||
	    mp_get_bytes(&m, "type", &type, 16) < 0)
		return;
	is_put = mp_span_eq(type, "put");
	if (!is_put && !mp_span_eq(type, "delete") &&
	    !mp_span_eq(type, "expire"))
		handle_notice(s, &m, type, rev);
	else if (s->member_count > 0)
		handle_change(s, &m, is_put, rev, more);
	/* Only the first event shows that raftd accepts the start revision. */
	share(s);
}
