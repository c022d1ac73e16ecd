/*
 * watchers.c - send changes to the clients that watch them.
 */
#include "raftd/host/requests/watchers.h"

#include <assert.h>
#include <bsd/sys/tree.h>
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/guard.h"
#include "raftd/host/group/group.h"
#include "raftd/host/requests/checkpoint.h"
#include "raftd/host/requests/fair_share.h"
#include "raftd/host/requests/interests.h"
#include "raftd/host/requests/requests.h"

/* limit on the unread bytes of a watcher that is catching up */
#define CATCH_UNREAD_MAX (256u << 10)
#define CATCH_SCAN_MAX 20000 /* changes scanned in one turn */
/* See skip_other_keys(). */
#define SKIP_GAP_MIN 16
#define SKIP_COST 4 /* of a record in the store, in scanned changes */
/* interval at which slow clients and due heartbeats are checked */
#define CHECK_NS (20u * 1000 * 1000)
#define PROGRESS_MS_MIN 50
#define PROGRESS_MS_MAX 3600000

struct watcher {
	RB_ENTRY(watcher) node;
	TAILQ_ENTRY(watcher) wait; /* link in the list `behind` or `sending` */
	struct interested interest;
	struct share_user *taker; /* user who owns the watcher */
	uint64_t client, id;
	uint32_t count; /* of the client's watchers; valid in its first one */
	uint64_t pos;	/* all changes up to here were sent, see watchers.h */
	uint32_t part;	/* events of the next revision that were already sent */
	/* changes of other keys that were scanned in a row: now, and at the
	 * last attempt of skip_other_keys() */
	uint64_t gap, tried_gap;
	uint64_t progress_ns, progress_at;
	/* when the client began to read too slowly; 0: it is fast enough */
	uint64_t slow_since;
	struct blob *pending;
	bool live, synced, prev, needs_prev;
	bool stale; /* the watch continues without a leader */
	bool wants_checkpoints;
	bool missed_checkpoint; /* send a checkpoint when the watcher is live */
	/* oldest possible start revision if the requested one is too old,
	 * otherwise 0 */
	uint64_t too_old;
	bool has_auth; /* the watch has a guard with this field */
	uint64_t auth;
};
RB_HEAD(watcher_tree, watcher);
TAILQ_HEAD(watcher_list, watcher);

struct watchers {
	struct watcher_tree all; /* all watchers, ordered by client and ID */
	struct interests *interests;
	struct watcher_list behind, sending;
	struct fair_share takers;
	struct checkpoint checkpoint;
	uint32_t stale_count; /* number of watchers with the option `stale` */
	uint64_t next_id;
	uint64_t rev;	   /* revision of the last pass */
	uint64_t weight;   /* weight of all changes at the last pass */
	uint64_t auth_rev; /* fsm_guard_ops.auth_rev at the last pass */
	uint64_t look_ns;  /* when the next progress event is due */
};

static int
watcher_cmp(const struct watcher *a, const struct watcher *b)
{
	if (a->client != b->client)
		return a->client < b->client ? -1 : 1;
	return a->id < b->id ? -1 : a->id > b->id;
}

RB_GENERATE_INTERNAL(
    watcher_tree, watcher, node, watcher_cmp, __attribute__((unused)) static)

/* ---- start and end ----------------------------------------------------- */

struct watchers *
watchers_new(void)
{
	struct watchers *ws = calloc(1, sizeof(*ws));

	if (ws == NULL)
		return NULL;
	RB_INIT(&ws->all);
	share_init(&ws->takers, WATCHERS_MAX);
	ws->interests = interests_new();
	if (ws->interests == NULL) {
		free(ws);
		return NULL;
	}
	TAILQ_INIT(&ws->behind);
	TAILQ_INIT(&ws->sending);
	ws->look_ns = UINT64_MAX;
	return ws;
}

/* Return the first watcher of a client, or NULL. */
static struct watcher *
find_first(struct watchers *ws, uint64_t client)
{
	struct watcher probe = {.client = client};
	struct watcher *w = RB_NFIND(watcher_tree, &ws->all, &probe);

	return w != NULL && w->client == client ? w : NULL;
}

static uint32_t
count_watchers(struct watchers *ws, uint64_t client)
{
	const struct watcher *first = find_first(ws, client);

	return first != NULL ? first->count : 0;
}

static void
remove_watcher(struct watchers *ws, struct watcher *w)
{
	const uint32_t left = count_watchers(ws, w->client) - 1;

	if (!w->live)
		TAILQ_REMOVE(&ws->behind, w, wait);
	else if (w->pending != NULL)
		TAILQ_REMOVE(&ws->sending, w, wait);
	blob_unref(w->pending);
	RB_REMOVE(watcher_tree, &ws->all, w);
	if (left > 0)
		find_first(ws, w->client)->count = left;
	interests_remove(ws->interests, &w->interest);
	share_give(&ws->takers, w->taker);
	ws->stale_count -= w->stale;
	free(w);
}

uint32_t
watchers_count(const struct host *h)
{
	return h->requests.watchers->takers.count;
}

void
watchers_free(struct watchers *ws)
{
	struct watcher *w;

	if (ws == NULL)
		return;
	while ((w = RB_MIN(watcher_tree, &ws->all)) != NULL)
		remove_watcher(ws, w);
	interests_free(ws->interests);
	free(ws);
}

void
watchers_client_gone(struct host *h, uint64_t client)
{
	struct watcher *w;

	while ((w = find_first(h->requests.watchers, client)) != NULL)
		remove_watcher(h->requests.watchers, w);
}

/* ---- output ------------------------------------------------------------ */

static size_t
get_unread(struct host *h, uint64_t client)
{
	return h->env.client_backlog != NULL
		   ? h->env.client_backlog(h->env.ctx, client)
		   : 0;
}

/*
 * Return true if clients have so much unread output that no more events may be
 * queued.
 */
static bool
is_full(struct host *h)
{
	return get_unread(h, 0) > WATCH_UNREAD_STOP;
}

/* Return true if more events may be queued to this connection. */
static bool
has_room(struct host *h, uint64_t client, size_t max)
{
	if (get_unread(h, 0) > WATCH_UNREAD_TOTAL_MAX)
		max /= 16;
	return !is_full(h) && get_unread(h, client) <= max;
}

/*
 * Return true if the next event of the same revision may be queued.  One
 * revision can have more events than a connection may queue.
 */
static bool
has_room_for_next(struct host *h, uint64_t client)
{
	size_t max = h->opt.client_output_max;

	return max == 0 || has_room(h, client, max / 4 * 3);
}

static void
send_event(
    struct host *h, const struct watcher *w, struct blob *event, bool more)
{
	const struct host_reply reply = {.type = REPLY_EVENT,
	    .value = {event, event->data, event->len},
	    .watch = w->id,
	    .more = more};

	h->env.client_send(h->env.ctx, w->client, &reply);
}

/* Copy the content of b to a shared blob.  Stop the host if out of memory. */
static struct blob *
copy_to_blob(struct host *h, struct mp_buf *b)
{
	struct blob *blob = b->failed ? NULL : blob_new(b->len);

	if (blob == NULL) {
		host_fail(h, 71, "out of memory");
		return NULL;
	}
	memcpy(blob->data, b->data, b->len);
	blob->len = b->len;
	return blob;
}

static struct blob *
encode_event(struct host *h, size_t i, bool prev)
{
	mp_buf_reset(&h->requests.reply);
	h->ops->watch->put_event(h->fsm, i, prev, &h->requests.reply);
	return copy_to_blob(h, &h->requests.reply);
}

/*
 * Send an event about the watch itself.  `code` is the reason why the watch
 * ends, or NULL if the watch continues.
 */
static void
send_notice(struct host *h, const struct watcher *w, const char *type,
    uint64_t rev, const char *code)
{
	const bool is_blocked = code != NULL && h->requests.blockage != NULL;
	struct mp_buf *b = &h->requests.reply;
	struct blob *blob;

	mp_buf_reset(b);
	mp_put_map(b, (code != NULL ? 10 : 9) + is_blocked);
	mp_put_kv_str(b, "type", type);
	mp_put_kv_u64(b, "rev", rev);
	mp_put_kv_u64(b, "group", h->group_id);
	mp_put_kv_nil(b, "key");
	mp_put_kv_nil(b, "value");
	mp_put_kv_nil(b, "prev");
	mp_put_kv_u64(b, "create_rev", 0);
	mp_put_kv_u64(b, "version", 0);
	mp_put_kv_u64(b, "lease", 0);
	if (code != NULL)
		mp_put_kv_str(b, "code", code);
	if (is_blocked)
		mp_put_kv_bool(b, "blocked", true);
	blob = copy_to_blob(h, b);
	if (blob != NULL)
		send_event(h, w, blob, false);
	blob_unref(blob);
}

static uint64_t
get_sent_rev(const struct watchers *ws, const struct watcher *w)
{
	return w->live && ws->rev > w->pos ? ws->rev : w->pos;
}

static void
end_watch(struct host *h, struct watcher *w, enum wire_status why)
{
	send_notice(h, w, "end", get_sent_rev(h->requests.watchers, w),
	    wire_status_info(why)->name);
	remove_watcher(h->requests.watchers, w);
}

void
watchers_review(struct host *h, host_review_cb *allows, void *ctx)
{
	struct watcher *w, *next;
	const struct key_set *keys;
	struct mp_buf b;

	mp_buf_init(&b);
	RB_FOREACH_SAFE (w, watcher_tree, &h->requests.watchers->all, next) {
		keys = interests_get_keys(&w->interest);
		mp_buf_reset(&b);
		mp_put_array(&b, 2);
		mp_put_bin(&b, keys->key.p, keys->key.len);
		mp_put_map(&b, 1);
		mp_put_kv_bool(&b, "prefix", keys->prefix);
		if (b.failed || !allows(w->client, mp_span("watch", 5),
				    mp_span(b.data, b.len), ctx))
			end_watch(h, w, b.failed ? WIRE_BUSY : WIRE_DENIED);
	}
	mp_buf_release(&b);
}

/* ---- requests ---------------------------------------------------------- */

static void
set_start(struct host *h, struct watcher *w, const struct fsm_watch *want)
{
	w->pos = want->since;
	if (!h->ops->watch->resume(h->fsm, want, &w->too_old))
		return;
	w->pos = w->too_old;
	w->too_old = 0;
}

/*
 * Create a watcher.  Return 0, -EBUSY if the user already has its share of all
 * watchers, or -ENOMEM.
 */
static int
watcher_new(struct host *h, const struct request *r,
    const struct fsm_watch *want, struct watcher **out)
{
	struct watchers *ws = h->requests.watchers;
	struct watcher *w = calloc(1, sizeof(*w));
	uint64_t ms = want->progress_ms;
	struct guard g = {0};
	int error;

	if (w == NULL)
		return -ENOMEM;
	error =
	    share_take(&ws->takers, host_client_user(h, r->client), &w->taker);
	if (error < 0) {
		free(w);
		return error;
	}
	if (!interests_add(ws->interests, &w->interest, &want->keys)) {
		share_give(&ws->takers, w->taker);
		free(w);
		return -ENOMEM;
	}
	w->client = r->client;
	w->id = ++ws->next_id;
	if (want->since == UINT64_MAX)
		w->pos = h->ops->rev(h->fsm);
	else
		set_start(h, w, want);
	(void)guard_read(r->guard, &g);
	w->has_auth = g.has_auth;
	w->auth = g.auth;
	w->prev = want->prev;
	w->needs_prev = want->needs_prev;
	w->stale = want->stale;
	ws->stale_count += w->stale;
	w->wants_checkpoints = want->checkpoints;
	w->missed_checkpoint = want->checkpoints && w->pos < ws->checkpoint.rev;
	if (ms > PROGRESS_MS_MAX)
		ms = PROGRESS_MS_MAX;
	if (ms > 0 && ms < PROGRESS_MS_MIN)
		ms = PROGRESS_MS_MIN;
	w->progress_ns = ms * 1000000;
	w->progress_at = h->now.mono_ns + w->progress_ns;
	if (ms > 0 && w->progress_at < ws->look_ns)
		ws->look_ns = w->progress_at;
	TAILQ_INSERT_TAIL(&ws->behind, w, wait);
	RB_INSERT(watcher_tree, &ws->all, w);
	find_first(ws, w->client)->count++;
	*out = w;
	return 0;
}

/*
 * Return true if this server has had no leader for two election timeouts.
 * Clients should then connect to another server, which may have newer events.
 */
static bool
has_lost_leader(const struct host *h)
{
	return h->now.mono_ns - h->requests.leader_seen_ns >
	       2 * h->opt.election_ns;
}

static void
cancel_watch(struct host *h, struct request *r)
{
	struct mp_cur cur = mp_cur_span(r->params);
	struct watcher probe = {.client = r->client}, *w;
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count != 1 ||
	    mp_read_u64(&cur, &probe.id) < 0) {
		answer_error(h, r, WIRE_USAGE,
		    "invalid parameters: watch.cancel requires the ID of a "
		    "watch");
		return;
	}
	w = RB_FIND(watcher_tree, &h->requests.watchers->all, &probe);
	if (w != NULL)
		remove_watcher(h->requests.watchers, w);
	mp_put_bool(answer_begin(h), w != NULL);
	answer_ok(h, r);
}

/* The combined progress of a set of watches of one client. */
struct progress {
	uint64_t rev; /* every watch has all changes up to this revision */
	bool synced;  /* every watch is live */
};

static void
add_progress(
    const struct watchers *ws, const struct watcher *w, struct progress *p)
{
	uint64_t rev = get_sent_rev(ws, w);

	p->synced = p->synced && w->live;
	if (rev < p->rev)
		p->rev = rev;
}

/*
 * Answer a request for the progress of watches.  Events and answers are sent in
 * the order in which they are created.  The client therefore gets all events up
 * to the reported revision before it gets the answer.
 */
static void
answer_progress(struct host *h, struct request *r)
{
	struct watchers *ws = h->requests.watchers;
	struct watcher probe = {.client = r->client}, *w;
	struct progress p = {h->ops->rev(h->fsm), true};
	struct mp_cur ids = mp_cur_span(r->params);
	uint32_t params, count = 0;
	struct mp_buf *b;

	if (mp_read_array(&ids, &params) < 0 || params > 1 ||
	    (params == 1 && mp_read_array(&ids, &count) < 0)) {
		answer_error(h, r, WIRE_USAGE,
		    "invalid parameters: watch.progress accepts only an array "
		    "of IDs");
		return;
	}
	for (uint32_t i = 0; i < count; i++) {
		if (mp_read_u64(&ids, &probe.id) < 0) {
			answer_error(h, r, WIRE_USAGE,
			    "invalid parameters: the ID of a watch must be a "
			    "number");
			return;
		}
		w = RB_FIND(watcher_tree, &ws->all, &probe);
		if (w != NULL)
			add_progress(ws, w, &p);
	}
	w = params == 0 ? find_first(ws, r->client) : NULL;
	for (; w != NULL && w->client == r->client;
	     w = RB_NEXT(watcher_tree, &ws->all, w))
		add_progress(ws, w, &p);
	b = answer_begin(h);
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "rev", p.rev);
	mp_put_kv_bool(b, "synced", p.synced);
	mp_put_kv_u64(b, "group", h->group_id);
	answer_ok(h, r);
}

static void
answer_started(
    struct host *h, struct request *r, const struct watcher *w, bool state)
{
	struct mp_buf *b = answer_begin(h);

	if (state) {
		mp_put_map(b, 3);
		mp_put_kv_u64(b, "rev", h->ops->rev(h->fsm));
		mp_put_kv_u64(b, "group", h->group_id);
		mp_put_str(b, "id");
	}
	mp_put_u64(b, w->id);
	answer_ok(h, r);
}

void
watchers_request(struct host *h, struct request *r)
{
	struct watchers *ws = h->requests.watchers;
	struct wire_error err = {0};
	struct fsm_watch want;
	struct watcher *w;
	int error;

	/* A client must send these requests itself, because peers do not
	 * forward them.  Refuse a notification, because without an answer the
	 * client would not get the ID of the watch. */
	if (r->client == 0 || r->is_notify) {
		answer_error(h, r, WIRE_USAGE,
		    "watch methods must be called as requests, not as "
		    "notifications");
		return;
	}
	if (r->kind == REQUEST_UNSUBSCRIBE) {
		cancel_watch(h, r);
		return;
	}
	if (r->kind == REQUEST_PROGRESS) {
		answer_progress(h, r);
		return;
	}
	if (h->ops->watch == NULL) {
		(void)wire_fail(&err, WIRE_METHOD, WIRE_REASON_NO_KEYS,
		    "%s has no keys", h->ops->noun);
		answer_failed(h, r, &err);
		return;
	}
	if (h->ops->watch->args(r->params, &want, &err) != WIRE_OK) {
		answer_failed(h, r, &err);
		return;
	}
	if (!want.stale && has_lost_leader(h)) {
		answer_error(
		    h, r, WIRE_NO_LEADER, "%s", group_explain_no_leader(h));
		return;
	}
	if (h->requests.blockage != NULL) {
		answer_error(h, r, WIRE_NO_LEADER, "%s", h->requests.blockage);
		return;
	}
	if (count_watchers(ws, r->client) == WATCHERS_CLIENT_MAX) {
		answer_error(h, r, WIRE_BUSY, "too many watches");
		return;
	}
	error = watcher_new(h, r, &want, &w);
	if (error < 0) {
		answer_error(h, r, WIRE_BUSY,
		    error == -EBUSY
			? "this user has too many watches: the server reserves "
			  "its remaining capacity for other users"
			: "out of memory");
		return;
	}
	answer_started(h, r, w, want.state);
}

/* ---- the pass ---------------------------------------------------------- */

/*
 * The two encodings of an event, with and without the previous value.  Each is
 * created when a watcher needs it.
 */
struct forms {
	struct host *host;
	size_t at;
	uint64_t rev;
	struct blob *form[2];
};

static struct blob *
get_form(struct forms *f, bool prev)
{
	if (f->form[prev] == NULL)
		f->form[prev] = encode_event(f->host, f->at, prev);
	return f->form[prev];
}

static void
fall_behind(struct watchers *ws, struct watcher *w, uint64_t pos)
{
	w->live = false;
	if (w->pos < pos)
		w->pos = pos;
	TAILQ_INSERT_TAIL(&ws->behind, w, wait);
}

/*
 * Store this event as the pending event of a matching watcher.  If the watcher
 * already has a pending event, send the older event now.  The new event shows
 * that the older one is not the last of its revision.
 */
static void
add_event(void *ctx, struct interested *interested)
{
	struct forms *f = ctx;
	struct watcher *w =
	    (struct watcher *)(void *)((char *)interested -
				       offsetof(struct watcher, interest));
	struct watchers *ws = f->host->requests.watchers;
	struct host *h = f->host;
	struct blob *event;

	if (!w->live || w->pos >= f->rev)
		return;
	event = get_form(f, w->prev);
	if (event == NULL)
		return;
	if (w->pending != NULL) {
		send_event(h, w, w->pending, true);
		blob_unref(w->pending);
		w->pending = NULL;
		w->part++;
		if (!has_room_for_next(h, w->client)) {
			TAILQ_REMOVE(&ws->sending, w, wait);
			fall_behind(ws, w, f->rev - 1);
			return;
		}
	} else if (!has_room(h, w->client, WATCH_UNREAD_MAX)) {
		fall_behind(ws, w, f->rev - 1);
		return;
	} else {
		TAILQ_INSERT_TAIL(&ws->sending, w, wait);
	}
	w->pending = blob_ref(event);
}

/*
 * Send each watcher its pending event, which is the last one of the revision.
 * If too much output is unread, mark these watchers as lagging instead.
 */
static void
end_revision(struct host *h, uint64_t rev)
{
	struct watchers *ws = h->requests.watchers;
	struct watcher *w;

	while ((w = TAILQ_FIRST(&ws->sending)) != NULL) {
		bool waits = is_full(h);

		TAILQ_REMOVE(&ws->sending, w, wait);
		if (!waits)
			send_event(h, w, w->pending, false);
		blob_unref(w->pending);
		w->pending = NULL;
		if (waits) {
			fall_behind(ws, w, rev - 1);
			continue;
		}
		w->part = 0;
		w->pos = rev;
	}
}

static void
add_change(struct host *h, const struct fsm_event *e, size_t i)
{
	struct forms f = {.host = h, .at = i, .rev = e->rev};

	interests_each(h->requests.watchers->interests, e->key, add_event, &f);
	blob_unref(f.form[0]);
	blob_unref(f.form[1]);
}

/*
 * Mark all live watchers as lagging.  Call this when the history no longer has
 * all changes after ws->rev, the last revision sent to them.  Such a gap
 * appears when a snapshot replaces the state.
 */
static void
mark_all_behind(struct watchers *ws)
{
	struct watcher *w;

	RB_FOREACH (w, watcher_tree, &ws->all)
		if (w->live)
			fall_behind(ws, w, ws->rev);
}

/* End the watches whose guard no longer holds. */
static void
check_guards(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	struct watcher *w, *next;

	if (h->ops->guards == NULL ||
	    h->ops->guards->auth_rev(h->fsm) == ws->auth_rev)
		return;
	ws->auth_rev = h->ops->guards->auth_rev(h->fsm);
	RB_FOREACH_SAFE (w, watcher_tree, &ws->all, next)
		if (w->has_auth && !guard_auth_holds(w->auth, ws->auth_rev,
				       h->ops->rev(h->fsm)))
			end_watch(h, w, WIRE_CONDITION);
}

bool
watchers_pass_is_due(const struct host *h)
{
	return h->ops->watch != NULL &&
	       h->ops->watch->weight(h->fsm) - h->requests.watchers->weight >
		   WATCH_PASS_WEIGHT;
}

void
watchers_send_changes(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	uint64_t rev = h->ops->rev(h->fsm), in_hand = 0;
	struct fsm_event e;
	size_t i;

	ws->weight = h->ops->watch->weight(h->fsm);
	if (rev == ws->rev)
		return;
	check_guards(h);
	if (ws->takers.count > 0 && ws->rev < h->ops->history->floor(h->fsm))
		mark_all_behind(ws);
	i = ws->takers.count > 0 ? h->ops->history->since(h->fsm, ws->rev)
				 : SIZE_MAX;
	for (; ws->takers.count > 0 && h->ops->history->event(h->fsm, i, &e);
	     i++) {
		if (e.rev != in_hand && in_hand != 0)
			end_revision(h, in_hand);
		in_hand = e.rev;
		add_change(h, &e, i);
	}
	end_revision(h, in_hand);
	ws->rev = rev;
}

/* ---- catching up ------------------------------------------------------- */

/* Send one event from the history to one watcher. */
static bool
send_old_event(struct host *h, struct watcher *w, size_t i, bool more)
{
	struct blob *event = encode_event(h, i, w->prev);

	if (event == NULL)
		return false;
	send_event(h, w, event, more);
	blob_unref(event);
	return true;
}

/*
 * Try to advance w->pos over the changes of other keys, by reading the versions
 * of the watched keys instead of the history.  This pays only if they are few.
 * An attempt may therefore cost as much as the scan of this gap has cost, and
 * the next one follows when the gap has doubled.
 */
static bool
skip_other_keys(struct host *h, struct watcher *w, uint32_t *scan)
{
	const uint64_t scans = w->gap / SKIP_COST;

	if (w->gap < SKIP_GAP_MIN || w->gap < 2 * w->tried_gap ||
	    scans > CATCH_SCAN_MAX)
		return false;
	w->tried_gap = w->gap;
	*scan -= w->gap < *scan ? (uint32_t)w->gap : *scan;
	if (!h->ops->watch->skip(h->fsm, interests_get_keys(&w->interest),
		(uint32_t)scans, &w->pos))
		return false;
	w->gap = w->tried_gap = 0;
	return true;
}

/*
 * Send complete revisions until no revision is left, or until enough bytes are
 * queued.  If a revision is too large, the remainder is sent after the client
 * has read the first part.
 */
static void
catch_up(struct host *h, struct watcher *w, uint32_t *scan)
{
	size_t i = h->ops->history->since(h->fsm, w->pos), held = 0;
	uint32_t had = w->part;
	struct fsm_event e;
	uint64_t rev;
	bool holds;

	while (h->ops->history->event(h->fsm, i, &e)) {
		/* Hold back each event until the scan shows whether it is the
		 * last of its revision. */
		rev = e.rev;
		holds = false;
		do {
			*scan -= *scan > 0;
			w->gap++;
			if (!interests_match(&w->interest, e.key))
				continue;
			w->gap = w->tried_gap = 0;
			if (had > 0) {
				had--;
				continue;
			}
			if (holds) {
				if (!send_old_event(h, w, held, true))
					return;
				w->part++;
				if (!has_room_for_next(h, w->client))
					return;
			}
			holds = true;
			held = i;
		} while (
		    h->ops->history->event(h->fsm, ++i, &e) && e.rev == rev);
		if (holds && !send_old_event(h, w, held, false))
			return;
		w->part = 0;
		w->pos = rev;
		if (skip_other_keys(h, w, scan))
			i = h->ops->history->since(h->fsm, w->pos);
		if (*scan == 0 || !has_room(h, w->client, CATCH_UNREAD_MAX))
			return;
	}
	if (h->ops->rev(h->fsm) < w->pos)
		return; /* the watch starts after this server's revision */
	w->pos = h->ops->rev(h->fsm);
	TAILQ_REMOVE(&h->requests.watchers->behind, w, wait);
	w->live = true;
	if (!w->synced)
		send_notice(h, w, "sync", w->pos, NULL);
	w->synced = true;
	if (w->missed_checkpoint)
		send_notice(h, w, "checkpoint", w->pos, NULL);
	w->missed_checkpoint = false;
}

/* Check a watcher that lags.  Return false if it was dropped. */
static bool
check_behind(struct host *h, struct watcher *w)
{
	uint64_t oldest = h->ops->watch->floor(h->fsm, w->needs_prev);

	if (w->pos < oldest || w->too_old != 0) {
		send_notice(h, w, "compacted",
		    w->too_old != 0 ? w->too_old : oldest,
		    wire_status_info(WIRE_COMPACTED)->name);
		remove_watcher(h->requests.watchers, w);
		return false;
	}
	if (has_room(h, w->client, CATCH_UNREAD_MAX)) {
		w->slow_since = 0;
		return true;
	}
	if (w->slow_since == 0)
		w->slow_since = h->now.mono_ns;
	if (h->now.mono_ns - w->slow_since < WATCH_SLOW_NS)
		return true;
	end_watch(h, w, WIRE_BUSY);
	return false;
}

/*
 * Send old events to lagging watchers.  Return true if there is more to do
 * immediately.
 */
static bool
serve_behind(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	struct watcher *last = TAILQ_LAST(&ws->behind, watcher_list), *w;
	uint32_t scan = CATCH_SCAN_MAX;
	bool more = last != NULL;

	while (more && scan > 0) {
		w = TAILQ_FIRST(&ws->behind);
		more = w != last;
		/* Move the watcher to the end, so that each one is served in
		 * turn. */
		TAILQ_REMOVE(&ws->behind, w, wait);
		TAILQ_INSERT_TAIL(&ws->behind, w, wait);
		if (check_behind(h, w) && w->slow_since == 0)
			catch_up(h, w, &scan);
	}
	return scan == 0;
}

/* ---- the turn ---------------------------------------------------------- */

static void
end_all(struct host *h, enum wire_status why, bool keeps_stale)
{
	struct watcher *w, *next;

	RB_FOREACH_SAFE (w, watcher_tree, &h->requests.watchers->all, next)
		if (!keeps_stale || !w->stale)
			end_watch(h, w, why);
}

static void
send_checkpoints(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	struct watcher *w;

	RB_FOREACH (w, watcher_tree, &ws->all) {
		if (!w->wants_checkpoints)
			continue;
		/* A full connection delays the checkpoint like an event. */
		if (w->live && !has_room(h, w->client, WATCH_UNREAD_MAX))
			fall_behind(ws, w, ws->rev);
		w->missed_checkpoint = !w->live;
		if (!w->missed_checkpoint)
			send_notice(
			    h, w, "checkpoint", get_sent_rev(ws, w), NULL);
	}
}

/*
 * Send the progress events that are due.  Return the time of the next check.
 * Each check visits all watchers, so checks are at least CHECK_NS apart.
 */
static uint64_t
send_progress(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	uint64_t now = h->now.mono_ns, next = UINT64_MAX;
	struct watcher *w;

	RB_FOREACH (w, watcher_tree, &ws->all) {
		if (w->progress_ns == 0)
			continue;
		if (now >= w->progress_at) {
			w->progress_at = now + w->progress_ns;
			if (w->live && has_room(h, w->client, CATCH_UNREAD_MAX))
				send_notice(h, w, "progress",
				    get_sent_rev(ws, w), NULL);
		}
		if (w->progress_at < next)
			next = w->progress_at;
	}
	return next > now + CHECK_NS ? next : now + CHECK_NS;
}

uint64_t
watchers_turn(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	uint64_t now = h->now.mono_ns;
	bool more;

	if (h->ops->watch == NULL)
		return UINT64_MAX;
	watchers_send_changes(h);
	if (checkpoint_advance(&ws->checkpoint, h))
		send_checkpoints(h);
	if (ws->takers.count == 0)
		return UINT64_MAX;
	if (h->stopping || h->group.is_ended)
		end_all(h, WIRE_STOPPING, false);
	else if (h->requests.blockage != NULL)
		end_all(h, WIRE_NO_LEADER, false);
	else if (ws->takers.count > ws->stale_count && has_lost_leader(h))
		end_all(h, WIRE_NO_LEADER, true);
	more = serve_behind(h);
	if (now >= ws->look_ns)
		ws->look_ns = send_progress(h);
	if (more)
		return now;
	if (!TAILQ_EMPTY(&ws->behind) && now + CHECK_NS < ws->look_ns)
		return now + CHECK_NS;
	return ws->look_ns;
}
