/*
 * index_check.h - compare the index files of a stream group with its segments.
 */
#ifndef RAFTWAL_ARCHIVE_INDEX_CHECK_H
#define RAFTWAL_ARCHIVE_INDEX_CHECK_H

#include "raftwal/log/wal.h"

/*
 * Check each index file whose segment exists.  The disk must be an archive view
 * (archive_view.h).  The server may be running.
 *
 * A file with a wrong checksum is the problem "index": the server notices it,
 * and builds the file again.  A file that looks intact, but contradicts its
 * intact segment, is the problem "damaged"; *damaged counts these files.
 * Return 0, -errno, or a result of the callback other than 0.
 */
int index_check(
    const struct disk *, wal_problem_cb, void *ctx, uint64_t *damaged);

#endif
