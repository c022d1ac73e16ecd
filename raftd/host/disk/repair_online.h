/*
 * repair_online.h - repair damaged files that the server finds while it runs.
 * This header is private to raftd/host.
 */
#ifndef RAFTD_HOST_DISK_REPAIR_ONLINE_H
#define RAFTD_HOST_DISK_REPAIR_ONLINE_H

#include "raftd/host/snapshots/snapshots.h"

/*
 * Schedule the repair of log damage that was found at startup.  When the server
 * has all entries again, it takes a snapshot, and deletes the log entries that
 * the snapshot contains.
 */
void repair_plan(struct host *);
/*
 * Start to repair the log.  Call this when reading the log has revealed damage.
 */
void repair_log(struct host *);
/*
 * Request a check of archived entries that could not be read.  A stream group
 * needs these entries, because they contain the records of its streams.
 */
void repair_archived(struct host *, uint64_t from, uint64_t to);
void repair_turn(struct host *);
uint64_t repair_deadline(const struct host *);
/* Handle the result of a JOB_ROLL. */
void repair_roll_done(struct host *, const struct job *);
/*
 * Handle the deletion of old segments.  The log now begins with segment
 * `first`.
 */
void repair_compact_done(struct host *, uint64_t first);

#endif
