/*
 * streammerge.h - merge small segments.
 *
 * A segment of a quiet partition closes long before it is full: when the log
 * has grown by SEGMENT_LOG, or when the leader copies it.  Without merges, the
 * number of marks would grow with the age of the partition.
 *
 * Neighbours merge when one entry copies both (streamcopy.h), because a read
 * then finds them in one place.  A segment also merges with its predecessor
 * when it closes.  The result is called wide.  It covers at most MERGE_SPAN of
 * the log, because a read must search the index of each file in its range.  It
 * is small, so that one round can copy a wide segment of each partition.
 *
 * Retention and compaction handle a segment as a whole.  The age and the size
 * of a merged segment are therefore small parts of the limits that apply.  The
 * first segment never merges, so it keeps the time of the oldest records.
 */
#ifndef RAFTD_FSM_STREAM_STATE_STREAMMERGE_H
#define RAFTD_FSM_STREAM_STATE_STREAMMERGE_H

#include "raftd/fsm/stream/state/streamstate.h"

#define MERGE_SPAN (UINT64_C(1) << 30)
/* limit for the size of a wide segment, times the number of partitions */
#define MERGE_WIDE_BYTES (8u << 20)

/*
 * Return true if the limits allow one segment for the dirty marks first..last.
 * The caller has checked first..last - 1.  Their places are not checked.
 */
bool streammerge_is_allowed(const struct fsm *, const struct stream_part *,
    const struct stream_mark *first, const struct stream_mark *last);
/* Update fsm.span.  Call this after the log has grown. */
void streammerge_advance(struct fsm *);
/* Try to merge the last segment.  The caller then begins a new one. */
void streammerge_closed(const struct fsm *, struct stream_part *);
/* Merge the marks from..to - 1 that are in the same copy. */
void streammerge_copied(
    const struct fsm *, struct stream_part *, uint32_t from, uint32_t to);
/* Merge the segments that the old rule no_merges has left. */
void streammerge_all(struct fsm *);

#endif
