/*
 * restored_cluster.h - start a cluster from the state of another cluster.
 *
 * A client remembers the last revision that it has seen, and continues after
 * it.  The client may have seen this revision in another cluster at the same
 * address.  Therefore a restored cluster must have a higher revision than any
 * earlier cluster that started from the same state.  The first revision of a
 * restored cluster therefore comes from a schedule, which depends only on the
 * time.  A cluster that is slower than the schedule never overtakes it, so the
 * next cluster starts higher, whichever backup it comes from.
 * raftkit-backup(7) states the limits.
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
 *
 * Clients also remember the numbers of a removed group.  A new group with its
 * name therefore starts as if it were restored from an empty state with the old
 * group's revision.
 */
#ifndef RAFTD_FSM_KV_STORE_RESTORED_CLUSTER_H
#define RAFTD_FSM_KV_STORE_RESTORED_CLUSTER_H

#include "raftd/fsm/kv/store/kvstore.h"

#define RESTORED_REV_MAX FSM_NUMBER_MAX

/* The amounts by which the counters of a state must increase. */
struct restored_jump {
	uint64_t revs;
	uint64_t ids;  /* for leases and locks */
	bool is_ahead; /* the state has overtaken the schedule */
};

/* Plan the start of a cluster at this time, in ms since 1970. */
struct restored_jump restored_plan_jump(const struct fsm *, uint64_t start_ms);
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
/*
 * Continue above a removed group, which had at least this revision.  Do nothing
 * if the state has a revision, because several leaders can write the entry.
 */
void restored_succeed(struct fsm *, uint64_t former_rev, uint64_t start_ms);

#endif
