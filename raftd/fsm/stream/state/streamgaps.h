/*
 * streamgaps.h - the offsets that a partition has skipped.
 *
 * After a recovery, a restore or `raftsnap load`, clients may remember offsets
 * whose records are lost.  The partition skips them.  A gap has no records, so
 * counts omit it, and a reader that passes it has lost nothing.
 *
 * From FSM_LEVEL_GAPS on, a partition stores its gaps, and keeps them when
 * retention removes their segments.  Below that level, they are derived from
 * the marks, and the entry that raises the level stores the result.
 *
 * If the members of a restored cluster are created one by one, their states
 * cannot contain the same start time.  raftsnap then leaves the smallest gap,
 * and marks the state as unstarted.  The first leader widens the gap, as it
 * raises the revision of keys (raftd/fsm/kv/store/restored_cluster.h).
 */
#ifndef RAFTD_FSM_STREAM_STATE_STREAMGAPS_H
#define RAFTD_FSM_STREAM_STATE_STREAMGAPS_H

#include "raftd/fsm/stream/state/streamstate.h"

/*
 * After a recovery, this value_max marks a state as unstarted.  Streams do not
 * use the limit, each level saves it, and each leader replaces it.
 */
constexpr uint32_t STREAM_UNSTARTED_VALUE_MAX = 1;

/* Return the gaps of a partition, without the one of stream_gap(). */
struct offset_gaps streamgaps_find(
    const struct fsm *, const struct stream_part *);
/* Store a gap after the others, if the level allows.  Return 0 or -ENOMEM. */
int streamgaps_add(
    const struct fsm *, struct stream_part *, uint64_t start, uint64_t end);
/* Store the derived gaps when the level has risen.  Return 0 or -ENOMEM. */
int streamgaps_store_all(struct fsm *);

/*
 * Return the time for fsm_issued_max() that corresponds to a wall-clock time.
 * If a clock was set back before the entry `index`, the replicated time is
 * ahead, and would hide the age of a backup.
 */
uint64_t streamgaps_time(const struct fsm *, uint64_t index, uint64_t wall_ms);
bool streamgaps_is_unstarted(const struct fsm *);
/* Widen the gap of an unstarted state, as if it was restored at start_ms. */
void streamgaps_start(struct fsm *, uint64_t start_ms);

#endif
