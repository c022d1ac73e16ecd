/*
 * snapshot_list.h - verify all snapshots of a data directory.
 *
 * The server may be running: a file that it deletes meanwhile is not listed.
 */
#ifndef RAFTWAL_TOOL_REPLICA_SNAPSHOT_LIST_H
#define RAFTWAL_TOOL_REPLICA_SNAPSHOT_LIST_H

#include <stdbool.h>
#include <stddef.h>

#include "raftctl/lib/base/errtext.h"
#include "raftwal/directory/identity.h"
#include "raftwal/snapshot/snapshot.h"

struct listed_snapshot {
	struct snap_file file;
	/* The checksums are right, and so are the name and the cluster. */
	bool is_valid;
};

struct snapshot_list {
	struct listed_snapshot *snapshot;
	size_t count, cap;
};

/*
 * Read each snapshot completely.  Without an identity, accept the snapshots of
 * all clusters.  Return 0 or -errno; release the list in both cases.
 */
int snapshot_list_read(struct disk *, const struct identity *,
    struct snapshot_list *, struct errtext *);
void snapshot_list_release(struct snapshot_list *);

/* Return the newest valid snapshot with an index in [from..to], or NULL. */
const struct snap_file *snapshot_list_find(
    const struct snapshot_list *, uint64_t from, uint64_t to);

#endif
