/*
 * streamchanges.h - the long polls that report which partitions have changed:
 * stream.changes, see streamchanges.c, and stream.wait, see raftrpc(5).
 */
#ifndef RAFTD_FSM_STREAM_STREAMCHANGES_H
#define RAFTD_FSM_STREAM_STREAMCHANGES_H

#include "raftd/fsm/fsm.h"

/* Answer a wait for changes, see fsm_history_ops.poll. */
enum wire_status streamchanges_poll(const struct fsm *, struct mp_span params,
    uint64_t *since, bool now, struct mp_buf *reply, struct wire_error *);

#endif
