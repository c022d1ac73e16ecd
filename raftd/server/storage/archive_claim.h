/*
 * archive_claim.h - keep two replicas from using one archive.
 *
 * An archive can be a symbolic link or a mount point.  A running replica locks
 * its directory.  The archive of a stopped one is recognized by its segments.
 */
#ifndef RAFTD_SERVER_STORAGE_ARCHIVE_CLAIM_H
#define RAFTD_SERVER_STORAGE_ARCHIVE_CLAIM_H

#include "raftd/server/conf/conf.h"
#include "raftwal/file/disk.h"

/* Return true for a mount point, even that of a bind mount. */
bool archive_is_mount_point(const char *path);

enum archive_use {
	ARCHIVE_TO_RUN,
	ARCHIVE_TO_ERASE /* requires that no other replica has files there */
};

/*
 * Lock the archive of a replica, or return -EBUSY if it belongs to another one.
 * In both cases, the caller closes *fd, which is -1 if there is no archive.
 */
int archive_claim(const struct conf *, struct disk *, enum archive_use, int *fd,
    struct errtext *);

#endif
