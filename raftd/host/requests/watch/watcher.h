/*
 * watcher.h - the state that watchers.c and watch_delivery.c share.
 *
 * watchers.h describes the design.
 */
#ifndef RAFTD_HOST_REQUESTS_WATCH_WATCHER_H
#define RAFTD_HOST_REQUESTS_WATCH_WATCHER_H

#include <bsd/sys/tree.h>

#include "raftctl/lib/base/shares/user_counts.h"
#include "raftd/host/requests/interests.h"
#include "raftd/host/requests/watch/change_notice.h"
#include "raftd/host/requests/watch/event_cache.h"
#include "raftd/host/requests/watch/sorted_runs.h"
#include "raftd/host/requests/watch/watchers.h"

/* limit on the unread bytes of a watcher that is catching up */
#define CATCH_UNREAD_MAX (256u << 10)

enum watcher_state {
	WATCHER_MUTED, /* gets no changes, see watch.cancel in raftrpc(5) */
	WATCHER_BEHIND,
	WATCHER_LIVE
};

struct watcher {
	RB_ENTRY(watcher) node;
	TAILQ_ENTRY(watcher) wait;  /* link in the list `behind` or `sending` */
	struct interested interest; /* paused unless the watcher is live */
	struct user_count *taker;   /* user who owns the watcher */
	uint64_t client, id;
	uint32_t count; /* the client's watchers; set only in the first one */
	enum watcher_state state;
	uint64_t pos; /* all changes up to here were sent, see watchers.h */
	/* number of changes of the next revision scanned during catch-up */
	size_t scanned;
	/* An event must say whether more events of its revision follow, so it
	 * is held until that is known.  This is the position of the held event
	 * in its revision, from 1; 0: no event is held. */
	size_t held;
	struct blob *pending; /* the held event of a live watcher */
	/* `gap` counts the changes of other keys that were scanned in a row.
	 * `tried_gap` is its value at the last attempt of skip_other_keys(). */
	uint64_t gap, tried_gap;
	uint64_t progress_ns, progress_at;
	/* when the client began to read too slowly; 0: it is fast enough */
	uint64_t slow_since;
	bool synced, prev, needs_prev, is_gateway;
	bool stale;   /* the watch continues without a leader */
	bool is_owed; /* the watcher lags because the budget ran out */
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
	struct user_counts takers;
	struct event_cache cache;
	struct sorted_runs runs;
	struct change_notice notice;
	uint32_t behind_count, owed_count;
	uint32_t stale_count; /* number of watchers with the option `stale` */
	bool is_gateway_full;
	uint64_t next_id;
	uint64_t rev;	/* the passes have sent the changes up to here */
	size_t scanned; /* number of scanned changes of the next revision */
	/* newest revision at which a watcher was postponed */
	uint64_t owed_rev;
	uint64_t held_rev, last_held_rev, held_weight; /* see hold_history() */
	uint64_t needed_ns; /* when a watcher last needed the held changes */
	uint64_t gap_rev;   /* the passes have missed changes up to here */
	uint64_t work;	    /* work done in this turn, see WATCH_WORK_MAX */
	uint64_t weight;    /* weight of all changes at the last pass */
	uint64_t auth_rev;  /* fsm_guard_ops.auth_rev at the last pass */
	uint64_t denials;   /* how often new rules have ended guarded watches */
	uint64_t look_ns;   /* when the next progress event is due */
};

static inline int
watcher_cmp(const struct watcher *a, const struct watcher *b)
{
	if (a->client != b->client)
		return a->client < b->client ? -1 : 1;
	return a->id < b->id ? -1 : a->id > b->id;
}

RB_GENERATE_INTERNAL(
    watcher_tree, watcher, node, watcher_cmp, [[maybe_unused]] static)

static inline uint64_t
watch_budget(const struct host *h)
{
	return h->opt.watch_work_max != 0 ? h->opt.watch_work_max
					  : WATCH_WORK_MAX;
}

/* ---- watch_delivery.c ---------------------------------------------------- */

/* Change the state, and drop a pending event. */
void watcher_set_state(struct watchers *, struct watcher *, enum watcher_state);
/*
 * Send an event about the watch itself.  `code` is the reason why the watch
 * ends, or NULL if the watch continues.
 */
void watcher_send_notice(struct host *, const struct watcher *,
    const char *type, uint64_t rev, const char *code);
/* Update watchers.is_gateway_full, see WATCH_UNREAD_TOTAL_MAX. */
void watch_check_gateway(struct host *);
/* Return true if more events may be queued to the watcher's connection. */
bool watch_has_room(struct host *, const struct watcher *, size_t unread_max);
/* Send new changes to the live watchers until the budget is used up. */
void watch_serve_live(struct host *);
/*
 * Send old changes to a lagging watcher.  Stop when it has caught up, when its
 * connection has no room, or when watchers.work reaches `until`.
 */
void watch_catch_up(struct host *, struct watcher *, uint64_t until);

#endif
