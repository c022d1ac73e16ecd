/*
 * streamcollect.h - collect the oldest segments from the log, and build the
 * entries that copy them (streamcopy.h).
 *
 * A collection wants all segments that need an entry before some index.  The
 * caller reads the log once, in order, and passes each entry to the collection.
 * The state can change meanwhile.  These functions never change the state.
 *
 * If there is room, a collection also takes some optional segments, which a
 * survey does not count (see streammerge.h for the terms):
 *
 * - Newer copies that can merge with a wanted segment.  Otherwise they would
 *   always be in different copies.
 * - Small segments that begin in the range of a wanted wide one.  Otherwise
 *   each of the next rounds would read this range again.
 */
#ifndef RAFTD_FSM_STREAM_STREAMCOLLECT_H
#define RAFTD_FSM_STREAM_STREAMCOLLECT_H

#include "raftd/fsm/fsm.h"

struct fsm_survey collect_survey(const struct fsm *, uint64_t before);
/* Return the size of all records, in constant time. */
uint64_t collect_record_bytes(const struct fsm *);
/* Return the size of all entries so far, except for copies and records. */
uint64_t collect_dead_bytes(const struct fsm *);
/* Return the size of the pieces of all unfinished compactions. */
uint64_t collect_run_bytes(const struct fsm *);
/* Return the index of the last valid copy that this process has applied. */
uint64_t collect_last_copy(const struct fsm *);
/* Write the method and parameters of stream.seal. */
void collect_put_seal(struct mp_buf *, uint64_t before);

/* Return NULL if out of memory. */
struct collection *collect_new(
    const struct fsm *, uint64_t before, bool has_room);
void collect_free(struct collection *);
/* Fill dead records with zeros, see fsm_copy_ops.blank and streamblank.h. */
void collect_blank(struct collection *, uint64_t erased);
/*
 * Raise *from to the next entry that the collection wants, and set *to to the
 * last one.  Return false if it wants no entry at or after *from.
 */
bool collect_range(struct collection *, uint64_t *from, uint64_t *to);
void collect_entry(
    struct collection *, const struct fsm *, const struct fsm_command *);
/*
 * Return true if the collection has all entries of the segments that still need
 * an entry before the index.  Call this before the first copy is written.
 */
bool collect_is_complete(
    const struct collection *, const struct fsm *, uint64_t before);
/*
 * After the last entry, write the method and parameters of the next copy.
 * Return 1, or 0 if no segment is left or the feature level has risen.  Return
 * -ENOMEM, or -EBADMSG if a segment is incomplete.
 */
int collect_put_copy(struct collection *, const struct fsm *, struct mp_buf *);
/* Return the segments of the last copy to the collection. */
void collect_take_back(struct collection *);

#endif
