/*
 * erase_deleted.h - remove deleted data from the files of a replica in a
 * limited time.  This header is private to raftd/host.
 *
 * Growth of the log causes snapshots and cuts, but a quiet log never grows
 * enough.  Each replica therefore cleans its files after a deletion:
 *
 *  1. One period after the deletion, it begins a new segment and takes a
 *     snapshot.  All deleted data is then in older files.  If sessions store
 *     replies with values, it first asks for a tick, at which they expire.
 *  2. Another period later, it deletes these files.  Until then, they serve
 *     slow followers and a recovery to an earlier time, as after any snapshot.
 *     If only one snapshot would remain, it first takes a second one.
 *
 * Deletions after step 1 wait for the next cleaning.  The period is
 * host_options.clean_ms, or the time for which the history is kept.
 *
 * In a stream group, step 2 moves the base (retain_log.h) to the first snapshot
 * after the last segment with deleted records.  The replica reports this index,
 * and the leader copies the live records before it (copy_forward.h).  Copies
 * are expensive, so step 2 waits for seven periods.  If all topics have the
 * same retention, the base has usually passed that segment by then.  Step 2
 * waits longer if there is much to copy.  One small deletion per week would
 * otherwise rewrite all permanent records each week, and so would the next
 * incremental backup.
 *
 * An administrator can order both steps at once, see erase_report.h.  That
 * skips all of these waits, but not those for room, backups and repairs.
 *
 * The times are those of the wall clock, so that they need no entries, and pass
 * while the server is down.  A wrong clock only changes when dead data goes.
 *
 * A start finds the deletions after the newest snapshot by applying the log.
 * The file "erase" has the older ones and the times, see raftwal(5).
 */
#ifndef RAFTD_HOST_DISK_ERASE_DELETED_H
#define RAFTD_HOST_DISK_ERASE_DELETED_H

#include "raftd/host/base/base.h"

/* Read the plan.  Call this at startup, after the snapshots were loaded. */
void erase_open(struct host *);
/* Call this after snapshot_turn(). */
void erase_turn(struct host *);
uint64_t erase_deadline(const struct host *);
bool erase_is_enabled(const struct host *);
/* Return true if the last measurement shows room for the first step. */
bool erase_has_room(const struct host *);
/* Return the wall-clock time at which the current or next step is due. */
uint64_t erase_due_ms(const struct host *);
/*
 * Erase all deletions up to an entry without waiting for a period, if it is
 * applied.  A repeated call only checks that nothing was missed.
 */
void erase_order(struct host *, uint64_t index);
bool erase_owns_job(const struct job *);
void erase_job_done(struct host *, struct job *);
/* Handle the result of any JOB_COMPACT. */
void erase_compact_done(struct host *, const struct job *);

#endif
