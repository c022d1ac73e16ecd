/*
 * compact.h - on a stopped server, delete the log entries that a snapshot
 * covers.
 *
 * The caller has verified the snapshot.  compact_run() writes a RECORD_START
 * (see raftwal(5)), then deletes the segments that no group needs.
 */
#ifndef RAFTWAL_REPAIR_COMPACT_H
#define RAFTWAL_REPAIR_COMPACT_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftwal/file/disk.h"
#include "raftwal/log/wal.h"

struct compact_snapshot {
	uint32_t group;
	uint64_t index, term;
	const char *path; /* relative to the data directory */
};

struct compact_result {
	uint64_t first; /* first index of the truncated log */
	/* number of segments that were deleted, or would be in a dry run */
	uint64_t segments;
};

/*
 * Parse a file name of the form GROUP-TERM-INDEX.snap; see raftsnap(5).  Return
 * false for any other name.
 */
bool compact_name_read(
    const char *name, uint32_t *group, uint64_t *term, uint64_t *index);

/*
 * Delete the entries that the snapshot covers.  If `write` is false, only
 * calculate the result.  The snapshot is synced before any segment is deleted.
 * -EBADMSG: the snapshot does not match the log, the group is damaged, or the
 * members at the snapshot's index are unknown.
 */
int compact_run(struct disk *, const struct wal_options *,
    const struct compact_snapshot *, bool write, struct compact_result *,
    struct errtext *);

#endif
