/*
 * watchers.h - send each change to the clients that watch its key, as soon as
 * this server applies the change.
 *
 * A watcher is live, behind or muted.  For each new change, one search by key
 * and prefix length finds all live watchers that match.  The event is encoded
 * once, or twice if some watchers want the previous value, and all connections
 * share the encoded bytes.  A watcher is behind when it is new, or when its
 * client has not read for a while.  Such a watcher gets the changes from the
 * history, as fast as the client reads them.  A muted watcher gets no changes.
 *
 * Each turn has a budget of WATCH_WORK_MAX for the live watchers, and a quarter
 * of that for the watchers that are behind.  When the live watchers have used
 * up their budget, any large group of watchers of the same key falls behind, so
 * that it does not delay others.  When they have used twice their budget, the
 * remaining changes wait for the next turn.  The history keeps the changes that
 * were postponed, but only up to a limit.
 *
 * Invariants: Each watcher gets every matching change after its start revision,
 * exactly once and in order, revision by revision.  A live watcher has received
 * all changes up to revision max(pos, watchers.rev).  The events queued on one
 * connection are limited to WATCH_UNREAD_MAX bytes plus one event for each
 * watcher.  A revision that is too large to queue at once is sent in parts.
 *
 * A watcher is dropped if its events stay unread for WATCH_SLOW_NS, or if the
 * history no longer has its next change.  All watchers are dropped when this
 * server shuts down.  Watchers without the option `stale` are also dropped when
 * this server loses its leader.  If its guard no longer holds, a watcher is
 * dropped before the next pass.
 *
 * A dropped watcher's last event contains a revision.  The client has all
 * changes up to that revision, and can resume from there on any server.  This
 * does not apply if the watcher was dropped because the history no longer has
 * its next change.
 *
 * Memory: at most WATCHERS_MAX watchers and their keys.
 *
 * Threads: the event thread.
 *
 * Format: raftrpc(5).
 */
#ifndef RAFTD_HOST_REQUESTS_WATCH_WATCHERS_H
#define RAFTD_HOST_REQUESTS_WATCH_WATCHERS_H

#include "raftd/host/base/base.h"

#define WATCHERS_MAX 65536
#define WATCHERS_CLIENT_MAX 4096
/* A unit of work takes about a nanosecond.  Writes to sockets count, too. */
#define WATCH_WORK_MAX (UINT64_C(16) << 20)
#define WATCH_UNREAD_MAX (1u << 20)
/*
 * If all connections together have more unread bytes than this, a connection
 * may queue only 1/16 of its usual number of bytes.  A gateway has to buffer
 * the incomplete event of each connection.  It therefore gets no events while
 * its own connections have this much unread.
 */
#define WATCH_UNREAD_TOTAL_MAX (64u << 20)
/*
 * No more events are queued while all connections together have more unread
 * bytes than this.  At 1 GiB (SERVICE_OUTPUT_TOTAL_MAX), the server would close
 * even connections whose clients are reading.
 */
#define WATCH_UNREAD_STOP (768u << 20)
#define WATCH_SLOW_NS (10 * UINT64_C(1000000000))
/*
 * Postponed changes stay this long after their last use.  A gateway that lacks
 * memory cancels watches, and starts them again one by one.
 */
#define WATCH_HOLD_NS (60 * UINT64_C(1000000000))
/*
 * If the weight of the unsent changes (fsm_watch_ops.weight) exceeds this
 * limit, send them without waiting for the end of the turn.  The history always
 * keeps changes of twice this weight, so that live watchers miss no change.
 */
#define WATCH_PASS_WEIGHT (FSM_HISTORY_WEIGHT / 2)

struct watchers;

/* Return NULL if out of memory. */
struct watchers *watchers_new(void);
void watchers_free(struct watchers *);
uint32_t watchers_count(const struct host *);

/* Execute and answer a `watch`, `watch.cancel` or `watch.progress` request. */
void watchers_request(struct host *, struct request *);
void watchers_client_gone(struct host *, uint64_t client);
/* End the watches that `allows` refuses, see host_review_reads(). */
void watchers_review(struct host *, host_review_cb *allows, void *ctx);

/*
 * Return true if watchers_send_changes() must be called before the next entry
 * is applied.
 */
bool watchers_pass_is_due(const struct host *);
/*
 * Send the changes since the last call to the live watchers until the budget is
 * used up.  Each call is one "pass".
 */
void watchers_send_changes(struct host *);
/* Renew the hold on the history, if a reader at this revision needs it. */
void watchers_note_position(struct host *, uint64_t rev);
/*
 * Serve all watchers once per turn.  Return the time (mono_ns) by which this
 * function must be called again.
 */
uint64_t watchers_turn(struct host *);

#endif
