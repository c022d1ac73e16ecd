/*
 * repair_archive.h - rebuild the archived segments of a stopped stream group
 * that cannot be restored in place.
 */
#ifndef RAFTWAL_TOOL_REPLICA_REPAIR_ARCHIVE_H
#define RAFTWAL_TOOL_REPLICA_REPAIR_ARCHIVE_H

#include "raftwal/repair/repair.h"

/*
 * Repair the log with repair_run(), and rebuild the archived segments that are
 * still damaged or missing.  Each of them is a step "rebuild" or "leave".  A
 * dry run fetches the same entries, so that it predicts the result.  The disk
 * must be the plain directory, not an archive view.
 */
int repair_with_archive(struct disk *, const struct repair_options *,
    struct repair_result *, struct errtext *);

#endif
