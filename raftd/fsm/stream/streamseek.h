/*
 * streamseek.h - which entries a scan needs next, so that the host can skip the
 * others.
 */
#ifndef RAFTD_FSM_STREAM_STREAMSEEK_H
#define RAFTD_FSM_STREAM_STREAMSEEK_H

#include "raftd/fsm/fsm.h"

struct stream_need {
	/* The scan needs the partition's appends, or its pieces and copies. */
	bool is_appends;
	struct mp_span topic;
	uint64_t partition;
	uint64_t bytes; /* room left in the reply */
};

/*
 * Advance s->index over a part of the log that has no records for the scan.
 * `entries` is the reply so far.
 */
struct stream_need streamseek(
    const struct fsm *, struct fsm_scan *s, const struct mp_buf *entries);

#endif
