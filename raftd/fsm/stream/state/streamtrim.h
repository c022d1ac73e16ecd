/*
 * streamtrim.h - track the trimmed records that share a segment with live ones.
 *
 * They stay in the log until a copy overwrites them, see streamblank.h.  This
 * progress is not part of the state.  After loading a snapshot, a replica
 * assumes that all of them remain.
 */
#ifndef RAFTD_FSM_STREAM_STATE_STREAMTRIM_H
#define RAFTD_FSM_STREAM_STATE_STREAMTRIM_H

#include "raftd/fsm/stream/state/streamstate.h"

/* Return true if the first segment can have records before an offset. */
bool streamtrim_begins_before(const struct stream_part *, uint64_t offset);
/* Return the last entry of the log that has data of the first segment. */
uint64_t streamtrim_last_place(const struct stream_part *);
/* Note a trim after its segments were dropped.  `before` is the old start. */
void streamtrim_note(struct fsm *, struct stream_part *, uint64_t before);
/* Note the entry of a new piece, and whether it has no trimmed records. */
void streamtrim_note_piece(struct stream_part *, uint64_t index, bool is_whole);
/* Implement fsm_ops.trimmed. */
struct fsm_trimmed streamtrim_survey(const struct fsm *, uint64_t index);

#endif
