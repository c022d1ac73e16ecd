/*
 * save_groups.h - save several groups in one file.
 */
#ifndef RAFTSNAP_SAVE_SAVE_GROUPS_H
#define RAFTSNAP_SAVE_SAVE_GROUPS_H

#include "raftsnap/io/output.h"
#include "raftsnap/state/image.h"
#include "raftwal/snapshot/snapshot.h"

/*
 * Save all groups of a data directory, or if `dir` is NULL, of the cluster at
 * --endpoints.  Obey --no-streams.  Return an exit status.
 */
int backup_save(struct tool_output *, const char *dir);
/*
 * Run a callback on the records of group 1 whose keys begin with REGISTRY_OURS,
 * and get the revision.  Return 0 or -errno, like the callback.
 */
int backup_read_registry(struct snap_reader *,
    int (*each)(void *ctx, const struct image_record *), void *ctx,
    uint64_t *rev);
/* Warn if a snapshot has a higher revision than a restore assumes. */
void backup_check_revision(const struct snap_meta *);

#endif
