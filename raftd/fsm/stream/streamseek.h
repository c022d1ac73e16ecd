/*
 * streamseek.h - which entries a scan needs next, so that the host can skip the
 * others.
 */
#ifndef RAFTD_FSM_STREAM_STREAMSEEK_H
#define RAFTD_FSM_STREAM_STREAMSEEK_H

#include "raftd/fsm/fsm.h"

/*
 * Advance s->index over a part of the log that has no records for the scan.
 * `entries` is the reply so far.
 */
struct fsm_need streamseek(
    const struct fsm *, struct fsm_scan *s, const struct mp_buf *entries);

#endif
