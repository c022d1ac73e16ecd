/*
 * watch.h - changes of keys, read from the history.
 *
 *	watch.next [key, {prefix: bool, since: rev, wait: ms, limit: n,
 *	    prev: bool, offset: n}]
 *	-> {"rev", "group", "events": [{"type": "put"|"delete"|"expire",
 *	    "rev", "group", "key", "value", "prev": record|nil, "create_rev",
 *	    "version", "lease"}]}
 *
 * The reply contains the changes after the revision `since`, in order and
 * without gaps.  All changes of a revision are in the same reply.  In the next
 * call, the client sets `since` to the "rev" of this reply.  Without `since`,
 * the reply has no events, only the current revision as a starting point.
 * With `offset`, a reply can end within a revision, see raftrpc(5).
 */
#ifndef RAFTD_FSM_KV_WATCH_H
#define RAFTD_FSM_KV_WATCH_H

#include "raftd/fsm/kv/store/kvstore.h"

/* See struct fsm_history_ops and struct fsm_watch_ops. */
enum wire_status watch_args(
    struct mp_span params, struct fsm_watch *, struct wire_error *err);
bool watch_event(const struct fsm *, size_t i, struct fsm_event *);
void watch_put_event(const struct fsm *, size_t i, bool prev, struct mp_buf *);
void watch_hold(struct fsm *, uint64_t rev);
uint64_t watch_floor(const struct fsm *);
uint64_t watch_oldest(const struct fsm *, bool needs_prev);
bool watch_resume(const struct fsm *, const struct fsm_watch *, uint64_t *rev);
bool watch_skip(
    const struct fsm *, const struct key_set *, uint32_t scans, uint64_t *rev);
enum wire_status watch_query(const struct fsm *, struct mp_span params,
    uint64_t *since, bool now, struct mp_buf *reply, struct wire_error *err);

#endif
