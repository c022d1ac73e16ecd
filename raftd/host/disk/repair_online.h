/*
 * repair_online.h - repair damaged files that the server finds while it runs.
 * This header is private to raftd/host.
 */
#ifndef RAFTD_HOST_DISK_REPAIR_ONLINE_H
#define RAFTD_HOST_DISK_REPAIR_ONLINE_H

#include "raftd/host/base/base.h"

void repair_turn(struct host *);
uint64_t repair_deadline(const struct host *);
/* Handle the result of a JOB_ROLL. */
void repair_roll_done(struct host *, const struct job *);
/* Handle the result of a JOB_SNAP_FIND_LOST. */
void repair_lost_snapshots(struct host *, struct job *);
/* Handle the result of a JOB_FIND_DELETED. */
void repair_search_done(struct host *, const struct job *);
/*
 * Handle the deletion of old segments.  The log now begins with segment
 * `first`.
 */
void repair_compact_done(struct host *, uint64_t first);

#endif
