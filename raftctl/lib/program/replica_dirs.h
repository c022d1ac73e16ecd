/*
 * replica_dirs.h - list the replicas in the data directory of a server.
 *
 * `raftctl recover plan` and `raftwal recover` must see the same replicas.
 * raftctl/lib/records/registry.h describes the file that names a replica.
 */
#ifndef RAFTCTL_LIB_PROGRAM_REPLICA_DIRS_H
#define RAFTCTL_LIB_PROGRAM_REPLICA_DIRS_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/records/registry.h"

struct replica_dir {
	uint32_t group;
	struct registry_note note; /* the name is "" if the note is missing */
	char path[PATH_MAX];
};

struct replica_dirs {
	struct replica_dir *dir; /* sorted by the number of the group */
	size_t count;
};

/*
 * List the replicas of all groups but group 1.  Skip a directory without data,
 * and a replica that the server has begun to delete.  Return 0 or -errno.
 */
int replica_dirs_read(const char *top, struct replica_dirs *, struct errtext *);
void replica_dirs_release(struct replica_dirs *);
/*
 * Return true if a replica belongs to this group.  An unknown name, which is
 * "", matches any name and creation time, as it does for a server.
 */
bool replica_dir_is_of(const struct replica_dir *, uint32_t group,
    const char *name, uint64_t born);

#endif
