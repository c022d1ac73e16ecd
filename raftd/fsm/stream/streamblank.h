/*
 * streamblank.h - overwrite dead records in the copy of their segment.
 *
 * A trim can end inside the first segment of a partition.  That segment stays,
 * and a copy (streamcopy.h) must have all of its entries at their full length.
 * For a cleaning, the leader therefore fills the trimmed records with zeros.
 * No read can ask for them, and the digest ignores them, so this needs no
 * feature level.  Other copies stay exact, because a read returns whole
 * batches, and loadgen before version 1.16 compares all of their values.
 *
 * A batch of Kafka is opaque.  Its trimmed records stay while it has live ones.
 *
 * An erasure also overwrites the batches of aborted transactions, which readers
 * of uncommitted records would otherwise get.  The entry becomes an append of
 * zeros with the option `aborted`, as raftsnap load writes it for a gap.
 *
 * Each replica checks the copies that it applies, because it cannot know which
 * the leader has filled, and a trim can overtake a copy.  streamtrim.h uses the
 * result.
 */
#ifndef RAFTD_FSM_STREAM_STREAMBLANK_H
#define RAFTD_FSM_STREAM_STREAMBLANK_H

#include "raftd/fsm/stream/state/streamstate.h"

/* Overwrite the trimmed records in the entries of the first segment. */
void streamblank_fill(const struct stream_part *, struct mp_buf *entries);
/*
 * Check a copy that the first segment is about to use.  The cursor is at the
 * first entry of the copy.
 */
void streamblank_check(struct fsm *, struct stream_part *, struct mp_cur);

/* Overwrite the aborted batches in the entries of a dirty segment. */
void streamblank_fill_aborted(const struct stream_part *,
    const struct stream_mark *, struct mp_buf *entries);
/* Note whether the copy that a segment is about to use has aborted records. */
void streamblank_check_aborted(
    struct fsm *, struct stream_mark *, bool has_aborted);

#endif
