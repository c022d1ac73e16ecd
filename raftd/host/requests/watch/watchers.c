/*
 * watchers.c - start, check and end the watches of clients.
 *
 * The gateways use more than raftrpc(5) describes:
 *
 * - With the option `prev_optional`, a watch gets the changes of a snapshot's
 *   revision with a "prev" of nil, when it starts at that revision or its
 *   server installs the snapshot.  The option `checkpoints` has no effect.
 * - With a guard and `state`, the result also has the guard's "auth", and
 *   "denials".  That number rises when new access rules end a watch with a
 *   guard, and all other such watches then end with CONDITION.  Watches with
 *   the same two numbers thus keep their rights for equally long.
 * - An event has "prev_compacted" if it has a previous record, and its revision
 *   is that of the last history.compact.
 * - watch.cancel [id, true] ends only the changes and heartbeats of a watch,
 *   which still counts toward the limits.
 */
#include "raftd/host/requests/watch/watchers.h"

#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/wire/guard.h"
#include "raftd/host/group/group.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/requests/watch/watcher.h"

/* The cache of events is emptied if it was not used for this long. */
#define CACHE_IDLE_NS 1000000000u
/* Most parts of the budget for catching up.  Each must be worth a write. */
#define SHARES_MAX 16
#define HOLD_WEIGHT (2 * (uint64_t)FSM_HISTORY_WEIGHT)
/* interval at which slow clients and due heartbeats are checked */
#define CHECK_NS (20u * 1000 * 1000)
#define PROGRESS_MS_MIN 50
#define PROGRESS_MS_MAX 3600000

/* ---- start and end ----------------------------------------------------- */

struct watchers *
watchers_new(void)
{
	struct watchers *ws = calloc(1, sizeof(*ws));

	if (ws == NULL)
		return NULL;
	RB_INIT(&ws->all);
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

	watcher_set_state(ws, w, WATCHER_MUTED);
	RB_REMOVE(watcher_tree, &ws->all, w);
	if (left > 0)
		find_first(ws, w->client)->count = left;
	interests_remove(ws->interests, &w->interest);
	users_remove(w->taker);
	ws->stale_count -= w->stale;
	free(w);
}

uint32_t
host_client_watches(const struct host *h, uint64_t client)
{
	return count_watchers(h->requests.watchers, client);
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
	event_cache_reset(&ws->cache);
	free(ws);
}

void
watchers_client_gone(struct host *h, uint64_t client)
{
	struct watcher *w;

	while ((w = find_first(h->requests.watchers, client)) != NULL)
		remove_watcher(h->requests.watchers, w);
}

static uint64_t
get_sent_rev(const struct watchers *ws, const struct watcher *w)
{
	return w->state == WATCHER_LIVE && ws->rev > w->pos ? ws->rev : w->pos;
}

static void
end_watch(struct host *h, struct watcher *w, enum wire_status why)
{
	watcher_send_notice(h, w, "end", get_sent_rev(h->requests.watchers, w),
	    wire_status_info(why)->name);
	remove_watcher(h->requests.watchers, w);
}

static bool
may_continue(const struct watcher *w, host_review_cb *allows, void *ctx,
    struct mp_buf *b)
{
	const struct key_set *keys = interests_get_keys(&w->interest);

	mp_buf_reset(b);
	mp_put_array(b, 2);
	mp_put_bin(b, keys->key.p, keys->key.len);
	mp_put_map(b, 1);
	mp_put_kv_bool(b, "prefix", keys->prefix);
	return !b->failed && allows(w->client, mp_span("watch", 5),
				 mp_span(b->data, b->len), ctx);
}

void
watchers_review(struct host *h, host_review_cb *allows, void *ctx)
{
	struct watchers *ws = h->requests.watchers;
	struct watcher *w, *next;
	bool has_denied_guard = false;
	struct mp_buf b;

	mp_buf_init(&b);
	RB_FOREACH_SAFE (w, watcher_tree, &ws->all, next) {
		if (may_continue(w, allows, ctx, &b))
			continue;
		has_denied_guard |= w->has_auth;
		end_watch(h, w, b.failed ? WIRE_BUSY : WIRE_DENIED);
	}
	mp_buf_release(&b);
	if (!has_denied_guard)
		return;
	/* A gateway may serve that client from the watch of another one. */
	ws->denials++;
	RB_FOREACH_SAFE (w, watcher_tree, &ws->all, next)
		if (w->has_auth)
			end_watch(h, w, WIRE_CONDITION); /* it asks again */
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
	error = users_take(&ws->takers, host_client_user(h, r->client),
	    WATCHERS_MAX, &w->taker);
	if (error < 0) {
		free(w);
		return error;
	}
	if (!interests_add(ws->interests, &w->interest, &want->keys)) {
		users_remove(w->taker);
		free(w);
		return -ENOMEM;
	}
	w->client = r->client;
	w->is_gateway = r->is_gateway;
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
	/* A compaction may have changed `prev_compacted` of cached events. */
	if (want->prev)
		event_cache_reset(&ws->cache);
	if (ms > PROGRESS_MS_MAX)
		ms = PROGRESS_MS_MAX;
	if (ms > 0 && ms < PROGRESS_MS_MIN)
		ms = PROGRESS_MS_MIN;
	w->progress_ns = ms * 1000000;
	w->progress_at = h->now.mono_ns + w->progress_ns;
	if (ms > 0 && w->progress_at < ws->look_ns)
		ws->look_ns = w->progress_at;
	watcher_set_state(ws, w, WATCHER_BEHIND);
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
	bool keeps = false;
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count < 1 || count > 2 ||
	    mp_read_u64(&cur, &probe.id) < 0 ||
	    (count == 2 && mp_read_bool(&cur, &keeps) < 0)) {
		answer_error(h, r, WIRE_USAGE,
		    "invalid parameters: watch.cancel requires the ID of a "
		    "watch, and accepts a bool");
		return;
	}
	w = RB_FIND(watcher_tree, &h->requests.watchers->all, &probe);
	if (w != NULL && keeps) {
		w->pos = get_sent_rev(h->requests.watchers, w);
		w->progress_ns = 0;
		watcher_set_state(h->requests.watchers, w, WATCHER_MUTED);
	} else if (w != NULL)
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

	if (w->state == WATCHER_MUTED)
		return;
	p->synced = p->synced && w->state == WATCHER_LIVE;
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
	/* Usually all watchers have all changes, so none needs a look. */
	const bool is_known = ws->behind_count == 0 && ws->rev == p.rev;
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
		w = is_known ? NULL : RB_FIND(watcher_tree, &ws->all, &probe);
		if (w != NULL)
			add_progress(ws, w, &p);
	}
	w = params == 0 && !is_known ? find_first(ws, r->client) : NULL;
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
		mp_put_map(b, 3 + 2 * w->has_auth);
		mp_put_kv_u64(b, "rev", h->ops->rev(h->fsm));
		mp_put_kv_u64(b, "group", h->group_id);
		if (w->has_auth) {
			mp_put_kv_u64(b, "auth", w->auth);
			mp_put_kv_u64(
			    b, "denials", h->requests.watchers->denials);
		}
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

/* ---- the turn ---------------------------------------------------------- */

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

/*
 * Keep the changes that are owed to watchers, even if one revision exceeds the
 * history.  A hold ends after HOLD_WEIGHT of newer changes.
 */
static void
hold_history(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	const uint64_t weight = h->ops->watch->weight(h->fsm);
	const bool has_backlog = ws->rev != h->ops->rev(h->fsm);

	if (has_backlog && ws->owed_rev <= ws->last_held_rev)
		ws->owed_rev = ws->rev + 1;
	if (ws->owed_count > 0 || has_backlog)
		ws->needed_ns = h->now.mono_ns;
	if (h->now.mono_ns - ws->needed_ns >= WATCH_HOLD_NS)
		ws->owed_rev = ws->held_rev = 0;
	else if (ws->held_rev == 0 || weight - ws->held_weight > HOLD_WEIGHT) {
		ws->held_rev =
		    ws->owed_rev > ws->last_held_rev ? ws->owed_rev : 0;
		ws->held_weight = weight;
	}
	if (ws->held_rev != 0)
		ws->last_held_rev = ws->held_rev;
	h->ops->watch->hold(h->fsm, ws->held_rev);
}

void
watchers_note_position(struct host *h, uint64_t rev)
{
	if (rev < h->requests.watchers->held_rev)
		h->requests.watchers->needed_ns = h->now.mono_ns;
}

void
watchers_send_changes(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	const uint64_t weight = h->ops->watch->weight(h->fsm);

	/* A long poll reads such a revision with many requests. */
	if (weight - ws->weight > FSM_HISTORY_WEIGHT &&
	    !TAILQ_EMPTY(&h->requests.queue[REQUEST_WATCHING])) {
		ws->owed_rev = ws->rev + 1;
		ws->needed_ns = h->now.mono_ns;
	}
	ws->weight = weight;
	if (h->ops->rev(h->fsm) == ws->rev)
		return;
	check_guards(h);
	watch_serve_live(h);
	hold_history(h);
}

/* Pass over discarded changes, if none of them was of the watched keys. */
static void
skip_discarded(struct host *h, struct watcher *w)
{
	const struct fsm_watch want = {
	    .keys = *interests_get_keys(&w->interest),
	    .prev = w->prev,
	    .needs_prev = w->needs_prev,
	    .since = w->pos};
	uint64_t rev;

	if (w->held == 0 && h->ops->watch->resume(h->fsm, &want, &rev)) {
		w->pos = rev;
		w->scanned = 0;
	}
}

/* Check a watcher that lags.  Return true if it can get events now. */
static bool
check_behind(struct host *h, struct watcher *w)
{
	uint64_t oldest = h->ops->watch->floor(h->fsm, w->needs_prev);

	if (w->pos < oldest && w->too_old == 0)
		skip_discarded(h, w);
	if (w->pos < oldest || w->too_old != 0) {
		watcher_send_notice(h, w, "compacted",
		    w->too_old != 0 ? w->too_old : oldest,
		    wire_status_info(WIRE_COMPACTED)->name);
		remove_watcher(h->requests.watchers, w);
		return false;
	}
	if (watch_has_room(h, w, CATCH_UNREAD_MAX)) {
		w->slow_since = 0;
		return true;
	}
	if (w->slow_since == 0)
		w->slow_since = h->now.mono_ns;
	if (h->now.mono_ns - w->slow_since >= WATCH_SLOW_NS)
		end_watch(h, w, WIRE_BUSY);
	return false;
}

/*
 * Send old events to the watchers that are behind, and begin the budget of the
 * next turn.  Return true if there may be more to do immediately.
 */
static bool
serve_behind(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	uint32_t left = ws->behind_count;
	const uint32_t shares = left < SHARES_MAX ? left : SHARES_MAX;
	/* This work can fill each turn for minutes.  With longer turns, the
	 * peers would see slow links, and the leader would hand over. */
	const uint64_t budget = watch_budget(h) / 4;
	struct watcher *w, *next = TAILQ_FIRST(&ws->behind);
	bool more;

	for (ws->work = 0; left > 0 && ws->work < budget; left--) {
		w = next;
		next = TAILQ_NEXT(w, wait);
		if (!check_behind(h, w))
			continue;
		watchers_note_position(h, w->pos);
		/* Move the watcher to the end, so that each one is served in
		 * turn, even if they share a connection. */
		TAILQ_REMOVE(&ws->behind, w, wait);
		TAILQ_INSERT_TAIL(&ws->behind, w, wait);
		watch_catch_up(h, w, ws->work + budget / shares + 1);
	}
	more = ws->work > 0 && ws->behind_count > 0;
	ws->work = 0;
	return more;
}

static void
end_all(struct host *h, enum wire_status why, bool keeps_stale)
{
	struct watcher *w, *next;

	RB_FOREACH_SAFE (w, watcher_tree, &h->requests.watchers->all, next)
		if (!keeps_stale || !w->stale)
			end_watch(h, w, why);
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
			if (w->state == WATCHER_LIVE && w->pending == NULL &&
			    watch_has_room(h, w, CATCH_UNREAD_MAX))
				watcher_send_notice(h, w, "progress",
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
	watch_check_gateway(h);
	watchers_send_changes(h);
	if (h->stopping || h->group.is_ended)
		end_all(h, WIRE_STOPPING, false);
	else if (h->requests.blockage != NULL)
		end_all(h, WIRE_NO_LEADER, false);
	else if (ws->takers.count > ws->stale_count && has_lost_leader(h))
		end_all(h, WIRE_NO_LEADER, true);
	more = serve_behind(h);
	hold_history(h);
	if (now - ws->cache.used_ns >= CACHE_IDLE_NS)
		event_cache_reset(&ws->cache);
	if (now >= ws->look_ns)
		ws->look_ns = send_progress(h);
	if (more || ws->rev != h->ops->rev(h->fsm))
		return now;
	if ((ws->behind_count > 0 || ws->cache.bytes > 0) &&
	    now + CHECK_NS < ws->look_ns)
		return now + CHECK_NS;
	return ws->look_ns;
}
