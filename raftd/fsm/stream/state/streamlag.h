/*
 * streamlag.h - how far a position is behind the end of its partition.
 *
 * A mark has only the time of its segment's last record, and a segment of a
 * quiet partition can cover months.  Each partition therefore also remembers
 * when its records arrived, in runs.  A run covers one second at first.  Runs
 * merge as they age, so the error of an estimate is a fraction of the age.
 *
 * The runs are not part of the replicated state.  For records from before the
 * snapshot that a server has loaded, the estimate comes from the marks.
 */
#ifndef RAFTD_FSM_STREAM_STATE_STREAMLAG_H
#define RAFTD_FSM_STREAM_STATE_STREAMLAG_H

#include "raftd/fsm/stream/state/streamstate.h"

/* Note that the records from the end of the partition on arrive now. */
void streamlag_note_arrival(const struct fsm *, struct stream_part *);

#endif
