/*
 * restored_cluster.h - start a cluster from the state of another cluster.
 *
 * A client remembers the last revision that it has seen, and continues after
 * it.  The client may have seen this revision in another cluster at the same
 * address.  Therefore a restored cluster must have a higher revision than any
 * earlier cluster that started from the same state.  The first new revision of
 * a restored cluster is the time of its start, in microseconds.
 *
 * If the data directories of the members are created one by one, their states
 * cannot contain the same start time.  Therefore each state is marked as
 * unstarted.  The first leader writes the start time to the log, before any
 * command.  All members increase their revision when they apply this entry
 * (feature_level.h).  Until then, all other commands are refused, and no lease
 * ends.
 *
 * After a recovery (raftkit-recover(5)), clients may remember revisions, lease
 * IDs and lock tokens that are missing from the surviving data.  Therefore
 * `raftwal recover` writes an entry that increases these numbers on each
 * server.
 */
#ifndef RAFTD_FSM_KV_STORE_RESTORED_CLUSTER_H
#define RAFTD_FSM_KV_STORE_RESTORED_CLUSTER_H

#include "raftd/fsm/kv/store/kvstore.h"

#define RESTORED_REV_MAX FSM_NUMBER_MAX

/*
 * Return the number by which the revision must increase if the cluster starts
 * at this time, in ms since 1970.
 */
uint64_t restored_revs(const struct fsm *, uint64_t start_ms);
/*
 * Mark the state as unstarted.  Call this before the state is written to a
 * file.
 */
void restored_mark_unstarted(struct fsm *);
/* Increase the revision, and mark the state as started. */
void restored_start(struct fsm *, uint64_t start_ms);
/*
 * Discard the history and increase revisions and IDs, because entries were
 * lost.
 */
void restored_recover(struct fsm *, uint64_t start_ms);

#endif
