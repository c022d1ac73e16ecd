/*
 * quiet_keys.h - prove that keys have not changed in revisions that the history
 * no longer has.
 *
 * A put leaves its revision in the tree until the key's deletion leaves the
 * history.  Two summaries (deletions.h) cover the deletions:
 *
 *  - `discarded` has those that have left this server's history.  Watches use
 *    it, because a later deletion is no reason to refuse a watch.
 *  - `deleted` has all, from FSM_LEVEL_ERASURE on.  Snapshots contain it,
 *    because it does not depend on the length of the history.
 *
 * Neither summary affects commands or the digest.
 */
#ifndef RAFTD_FSM_KV_QUIET_QUIET_KEYS_H
#define RAFTD_FSM_KV_QUIET_QUIET_KEYS_H

#include "raftd/fsm/kv/store/kvstore.h"

/* Call this before the live record at `path` is deleted. */
void quiet_note_deletion(struct fsm *, const struct tree_path *, uint64_t rev);
/* Call this before the tombstone at `path` leaves the tree. */
void quiet_note_discard(struct fsm *, const struct tree_path *);
/* Empty both summaries.  They then prove nothing up to revision `rev`. */
void quiet_forget(struct fsm *, uint64_t rev);
/*
 * Return true if it is certain that none of these keys changed after revision
 * `since`, up to revision `oldest`.  The history must have all later changes.
 * Read at most *scans versions, and subtract their number.  A proof reads only
 * the leaves at the ends of its range, and those with changes.
 */
bool quiet_between(const struct fsm *, const struct key_set *, uint64_t since,
    uint64_t oldest, uint64_t *scans);

#endif
