/*
 * restore_stream.h - write the replicas of a stream group.
 */
#ifndef RAFTSNAP_RESTORE_RESTORE_STREAM_H
#define RAFTSNAP_RESTORE_RESTORE_STREAM_H

#include <stdbool.h>

#include "raftctl/lib/records/registry.h"
#include "raftsnap/restore/create_directories.h"
#include "raftsnap/state/stream_backup.h"

/*
 * Read the log of a stream group from the backup, and write it to the members
 * for which has[i] is true.  The caller has put the new cluster ID and members
 * into the backup's `meta`.  With `is_separate`, other runs write the other
 * members, and must get the same state.  Return an exit status.
 */
int restore_stream(struct new_directories *, struct stream_backup *,
    const struct registry_group *, const bool *has, bool is_separate);

#endif
