/*
 * archive_owner.h - recognize the archive of another replica.
 *
 * An archive can be a symbolic link, which can point to the wrong directory.
 */
#ifndef RAFTWAL_ARCHIVE_ARCHIVE_OWNER_H
#define RAFTWAL_ARCHIVE_ARCHIVE_OWNER_H

#include <stdbool.h>
#include <stdint.h>

#include "raftwal/file/disk.h"

/*
 * Return true if another member or another group has written the oldest or the
 * newest archived segment.  A part that is unreadable does not count.
 */
bool archive_is_foreign(const struct disk *, uint64_t member, uint32_t group);
/* Return true if others have written both of these segments. */
bool archive_is_all_foreign(
    const struct disk *, uint64_t member, uint32_t group);

#endif
