/*
 * streamchanges.h - the long poll stream.changes, which reports the offsets of
 * the partitions that have changed.  See raftkit-streams(7).
 */
#ifndef RAFTD_FSM_STREAM_STREAMCHANGES_H
#define RAFTD_FSM_STREAM_STREAMCHANGES_H

#include "raftd/fsm/fsm.h"

/* Implement fsm_ops.watch.  The revision in the params replaces `since`. */
enum wire_status streamchanges_watch(const struct fsm *, struct mp_span params,
    uint64_t *since, bool now, struct mp_buf *reply, struct wire_error *);

#endif
