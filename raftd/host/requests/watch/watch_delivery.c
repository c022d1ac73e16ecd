/*
 * watch_delivery.c - send changes to watchers, with a budget for each turn.
 *
 * watchers.h describes the design.
 */
#include <stddef.h>
#include <string.h>

#include "raftd/host/requests/requests.h"
#include "raftd/host/requests/watch/watcher.h"

/* The work of each step.  A byte of an event counts as 1. */
#define WORK_SCAN 128
#define WORK_EVENT 256
/*
 * A connection's first event costs a TLS record, a system call and a packet.
 * Together they take up to 55 microseconds on a virtual machine.  With a lower
 * value, the turns of a crowd take so long that the peers see slow links.
 */
#define WORK_WRITE 65536
/* Watchers of one change that stay live when the budget is used up. */
#define CROWD_MAX 4
/* See skip_other_keys(). */
#define SKIP_GAP_MIN 16
#define SKIP_COST 4 /* of a record in the store, in scanned changes */
#define SKIP_SCANS_MAX 20000
/* After this many changes of a revision, a watcher searches the rest. */
#define SEARCH_AFTER 256
#define WORK_SEARCH (4 * WORK_SCAN)

/* ---- output -------------------------------------------------------------- */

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

void
watch_check_gateway(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	struct watcher probe = {.client = 0}, *w;
	size_t unread = 0;

	if (get_unread(h, 0) > WATCH_UNREAD_TOTAL_MAX)
		while ((w = RB_NFIND(watcher_tree, &ws->all, &probe)) != NULL) {
			unread += w->is_gateway ? get_unread(h, w->client) : 0;
			probe.client = w->client + 1;
		}
	ws->is_gateway_full = unread > WATCH_UNREAD_TOTAL_MAX;
}

bool
watch_has_room(struct host *h, const struct watcher *w, size_t unread_max)
{
	const uint64_t output_max = h->opt.client_output_max / 4 * 3;

	if (w->is_gateway && h->requests.watchers->is_gateway_full)
		return false;
	if (output_max != 0 && output_max < unread_max)
		unread_max = output_max;
	if (get_unread(h, 0) > WATCH_UNREAD_TOTAL_MAX)
		unread_max /= 16;
	return !is_full(h) && get_unread(h, w->client) <= unread_max;
}

static void
queue_event(
    struct host *h, const struct watcher *w, struct blob *event, bool more)
{
	const struct host_reply reply = {.type = REPLY_EVENT,
	    .value = {event, event->data, event->len},
	    .watch = w->id,
	    .more = more};

	h->requests.watchers->work +=
	    WORK_EVENT + event->len +
	    (get_unread(h, w->client) == 0 ? WORK_WRITE : 0);
	h->env.client_send(h->env.ctx, w->client, &reply);
}

static struct blob *
copy_to_blob(struct host *h, const struct mp_buf *b)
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

void
watcher_send_notice(struct host *h, const struct watcher *w, const char *type,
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
		queue_event(h, w, blob, false);
	blob_unref(blob);
}

/* ---- the pass ------------------------------------------------------------ */

void
watcher_set_state(
    struct watchers *ws, struct watcher *w, enum watcher_state state)
{
	if (w->state == WATCHER_BEHIND) {
		TAILQ_REMOVE(&ws->behind, w, wait);
		ws->behind_count--;
	} else if (w->pending != NULL)
		TAILQ_REMOVE(&ws->sending, w, wait);
	blob_unref(w->pending);
	w->pending = NULL;
	ws->owed_count -= w->is_owed;
	w->is_owed = false;
	w->state = state;
	interests_set_paused(&w->interest, state != WATCHER_LIVE);
	if (state == WATCHER_BEHIND) {
		TAILQ_INSERT_TAIL(&ws->behind, w, wait);
		ws->behind_count++;
	}
}

/* A change on its way to the live watchers. */
struct fanout {
	struct host *host;
	size_t at; /* in the history */
	uint64_t rev;
	unsigned watchers; /* that have matched so far */
	/* the encodings without and with the previous value, once needed */
	struct blob *form[2];
};

static struct blob *
get_form(struct fanout *c, bool prev)
{
	if (c->form[prev] == NULL)
		c->form[prev] = encode_event(c->host, c->at, prev);
	return c->form[prev];
}

/* Let a live watcher continue from the history, where the pass is now. */
static void
fall_behind(struct watchers *ws, struct watcher *w, uint64_t pos)
{
	watcher_set_state(ws, w, WATCHER_BEHIND);
	if (w->pos > pos)
		return;
	w->pos = pos;
	w->scanned = ws->scanned;
}

/* Do the same if the revision is too much for one turn, and keep it. */
static void
postpone(struct watchers *ws, struct watcher *w, uint64_t pos)
{
	fall_behind(ws, w, pos);
	w->is_owed = true;
	ws->owed_count++;
	ws->owed_rev = pos + 1;
}

/*
 * Store this event as the pending event of a matching watcher.  If the watcher
 * already has a pending event, send the older event now.  The new event shows
 * that the older one is not the last of its revision.
 */
static void
add_event(void *ctx, struct interested *interested)
{
	struct fanout *c = ctx;
	struct watcher *w =
	    (struct watcher *)(void *)((char *)interested -
				       offsetof(struct watcher, interest));
	struct host *h = c->host;
	struct watchers *ws = h->requests.watchers;
	struct blob *event;

	if (w->pos >= c->rev)
		return;
	if (++c->watchers > CROWD_MAX && ws->work >= watch_budget(h)) {
		postpone(ws, w, c->rev - 1);
		return;
	}
	if (!watch_has_room(h, w, WATCH_UNREAD_MAX)) {
		if (w->pending != NULL)
			postpone(ws, w, c->rev - 1);
		else
			fall_behind(ws, w, c->rev - 1);
		return;
	}
	event = get_form(c, w->prev);
	if (event == NULL)
		return;
	if (w->pending != NULL)
		queue_event(h, w, w->pending, true);
	else
		TAILQ_INSERT_TAIL(&ws->sending, w, wait);
	blob_unref(w->pending);
	w->pending = blob_ref(event);
	w->held = ws->scanned + 1;
}

/* Send each watcher its pending event, which is the last of the revision. */
static void
end_revision(struct host *h, uint64_t rev)
{
	struct watchers *ws = h->requests.watchers;
	unsigned count = 0;
	struct watcher *w;

	while ((w = TAILQ_FIRST(&ws->sending)) != NULL) {
		if (is_full(h) ||
		    (++count > CROWD_MAX && ws->work >= watch_budget(h))) {
			postpone(ws, w, rev - 1);
			continue;
		}
		queue_event(h, w, w->pending, false);
		watcher_set_state(ws, w, WATCHER_LIVE);
		w->held = 0;
		w->pos = rev;
	}
	ws->rev = rev;
	ws->scanned = 0;
}

static void
add_change(struct host *h, const struct fsm_event *e, size_t i)
{
	struct watchers *ws = h->requests.watchers;
	struct fanout c = {.host = h, .at = i, .rev = e->rev};
	const unsigned passed = interests_mark_each(ws->interests, e->key,
	    (struct change_mark){e->rev, ws->scanned}, add_event, &c);

	ws->work += (uint64_t)WORK_SCAN * (1 + passed);
	ws->scanned++;
	blob_unref(c.form[0]);
	blob_unref(c.form[1]);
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
		if (w->state == WATCHER_LIVE)
			fall_behind(ws, w, ws->rev);
}

/* Return false if the budget has ended before the last change. */
static bool
scan_changes(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	size_t i = h->ops->history->since(h->fsm, ws->rev) + ws->scanned;
	struct fsm_event e, next;
	bool has_next = h->ops->history->event(h->fsm, i, &next);

	while (has_next && ws->work < 2 * watch_budget(h)) {
		e = next;
		add_change(h, &e, i);
		has_next = h->ops->history->event(h->fsm, ++i, &next);
		if (!has_next || next.rev != e.rev)
			end_revision(h, e.rev);
	}
	return !has_next;
}

void
watch_serve_live(struct host *h)
{
	struct watchers *ws = h->requests.watchers;
	const uint64_t rev = h->ops->rev(h->fsm);

	if (ws->takers.count == 0 || ws->rev < h->ops->history->floor(h->fsm)) {
		mark_all_behind(ws);
		ws->gap_rev = rev;
	} else if (!scan_changes(h))
		return;
	ws->rev = rev;
	ws->scanned = 0;
}

/* ---- catching up --------------------------------------------------------- */

/* Send the event that a watcher holds.  Return false if out of memory. */
static bool
send_held(struct host *h, struct watcher *w, struct revision r, bool more)
{
	struct watchers *ws = h->requests.watchers;
	const struct event_name name = {r.rev, w->held, w->prev};
	struct blob *event = event_cache_find(&ws->cache, name);

	ws->cache.used_ns = h->now.mono_ns;
	if (event != NULL) {
		queue_event(h, w, event, more);
		return true;
	}
	event = encode_event(h, r.first + w->held - 1, w->prev);
	if (event == NULL)
		return false;
	if (ws->behind_count > 1)
		event_cache_add(&ws->cache, name, event);
	queue_event(h, w, event, more);
	blob_unref(event);
	return true;
}

/*
 * Try to advance w->pos over the changes of other keys, by reading the versions
 * of the watched keys instead of the history.  This pays only if they are few.
 * An attempt may therefore cost as much as the scan of this gap has cost, and
 * the next one follows when the gap has doubled.
 */
static void
skip_other_keys(struct host *h, struct watcher *w)
{
	const uint64_t scans = w->gap / SKIP_COST;

	if (w->gap < SKIP_GAP_MIN || w->gap < 2 * w->tried_gap ||
	    scans > SKIP_SCANS_MAX || w->pos < h->ops->history->floor(h->fsm))
		return;
	w->tried_gap = w->gap;
	h->requests.watchers->work += w->gap * WORK_SCAN;
	if (h->ops->watch->skip(h->fsm, interests_get_keys(&w->interest),
		(uint32_t)scans, &w->pos))
		w->gap = w->tried_gap = 0;
}

/*
 * Return true if the passes have found none of the watched keys in the rest of
 * this revision.  Otherwise each watcher of a few keys would scan all of it.
 */
static bool
is_rest_quiet(const struct watchers *ws, const struct watcher *w, uint64_t rev)
{
	const struct change_mark last = interests_get_mark(&w->interest);

	return last.rev == rev && last.number < w->scanned &&
	       rev > ws->gap_rev && rev <= ws->rev;
}

/* Pass over the next change, and over following ones of other keys. */
static void
pass_change(struct host *h, struct watcher *w, struct revision r)
{
	struct watchers *ws = h->requests.watchers;
	const size_t at = w->scanned++;

	if (at >= SEARCH_AFTER)
		w->scanned = sorted_runs_skip(
		    &ws->runs, h, r, interests_get_keys(&w->interest), at);
	if (w->scanned > at + 1)
		ws->work += WORK_SEARCH;
}

/*
 * Send the rest of a revision.  Return false if the client must read first, or
 * if the work has reached `until`.
 */
static bool
send_revision(
    struct host *h, struct watcher *w, struct revision r, uint64_t until)
{
	struct watchers *ws = h->requests.watchers;
	struct fsm_event e;

	while (w->pos < r.rev && !is_rest_quiet(ws, w, r.rev) &&
	       h->ops->history->event(h->fsm, r.first + w->scanned, &e) &&
	       e.rev == r.rev) {
		if (ws->work >= until)
			return false;
		ws->work += WORK_SCAN;
		if (!interests_match(&w->interest, e.key)) {
			pass_change(h, w, r);
			w->gap++;
			if (w->held == 0)
				skip_other_keys(h, w);
			continue;
		}
		w->gap = w->tried_gap = 0;
		if (w->held != 0 && (!watch_has_room(h, w, CATCH_UNREAD_MAX) ||
					!send_held(h, w, r, true)))
			return false;
		w->held = ++w->scanned;
	}
	return w->held == 0 || send_held(h, w, r, false);
}

void
watch_catch_up(struct host *h, struct watcher *w, uint64_t until)
{
	struct watchers *ws = h->requests.watchers;
	struct revision r = {.first = h->ops->history->since(h->fsm, w->pos)};
	struct fsm_event e;

	while (h->ops->history->event(h->fsm, r.first, &e)) {
		r.rev = e.rev;
		if (!send_revision(h, w, r, until))
			return;
		if (w->pos < r.rev && !is_rest_quiet(ws, w, r.rev)) {
			w->pos = r.rev;
			r.first += w->scanned;
		} else {
			w->pos = w->pos < r.rev ? r.rev : w->pos;
			r.first = h->ops->history->since(h->fsm, w->pos);
		}
		w->scanned = w->held = 0;
		if (!watch_has_room(h, w, CATCH_UNREAD_MAX))
			return;
	}
	if (h->ops->rev(h->fsm) < w->pos)
		return; /* the watch starts after this server's revision */
	w->pos = h->ops->rev(h->fsm);
	watcher_set_state(ws, w, WATCHER_LIVE);
	if (!w->synced)
		watcher_send_notice(h, w, "sync", w->pos, NULL);
	w->synced = true;
}
