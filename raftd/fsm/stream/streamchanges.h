/*
 * streamchanges.h - the long poll stream.changes, which reports the offsets of
 * the partitions that have changed.  See raftkit-internals(5).
 */
#ifndef RAFTD_FSM_STREAM_STREAMCHANGES_H
#define RAFTD_FSM_STREAM_STREAMCHANGES_H

#include "raftd/fsm/fsm.h"

/* Write the result for a client that knows the revision `rev`. */
void streamchanges_put(const struct fsm *, uint64_t rev, struct mp_buf *reply);

#endif
