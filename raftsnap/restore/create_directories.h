/*
 * create_directories.h - create the data directories of a new cluster.
 */
#ifndef RAFTSNAP_RESTORE_CREATE_DIRECTORIES_H
#define RAFTSNAP_RESTORE_CREATE_DIRECTORIES_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/records/registry.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/state/state.h"
#include "raftwal/snapshot/snapshot.h"

/*
 * Check that a directory is empty or does not exist.  Ignore lost+found and
 * LOCK.  Return 0 or -errno.
 */
int directories_check(const char *dir);
/*
 * The data directories of the new members.  If `below` is set, each member gets
 * the directory `dir`/ID.  Otherwise there is only one member, and its
 * directory is `dir`.  Either all directories are created or none.  If `count`
 * is 0, nothing is written.  Each function returns an exit status, and prints
 * the error if it fails.
 */
struct new_directories;
int directories_open(const char *dir, const uint64_t *ids, unsigned count,
    bool below, struct new_directories **);
/*
 * Write a group other than group 1.  has[i] is true if the member ids[i] gets a
 * replica of the group.
 */
int directories_write_group(struct new_directories *, const struct state *,
    const struct registry_group *, const bool *has);
/* The directory of a group other than group 1, on one member. */
struct new_replica {
	char path[4096 + 32];
	uint64_t id;
	struct disk disk;
};
/*
 * Create and open the directories of a group, as for directories_write_group().
 * Even after an error, the caller must close the disks of *count replicas.
 */
int directories_open_replicas(struct new_directories *,
    const struct registry_group *, const bool *has,
    struct new_replica[TOOL_MEMBERS_MAX], unsigned *count);
/*
 * Complete the replica of a stream group.  `base` describes the snapshot before
 * its log, and `last` the newest one.
 */
int directories_finish_stream(struct new_directories *, struct new_replica *,
    const struct snap_meta *base, const struct snap_meta *last);
/*
 * Write group 1.  Call this after writing all other groups, because a server
 * can start as soon as group 1 exists.
 */
int directories_write(struct new_directories *, const struct state *);
/*
 * Print a report for each new directory.  If `status` is an error, remove the
 * directories instead.
 */
void directories_close(struct new_directories *, int status);

#endif
