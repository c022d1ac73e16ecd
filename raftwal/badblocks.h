/*
 * badblocks.h - unreadable disk blocks in the files that a server reads when it
 * starts.
 *
 * A server does not start while a read of one of these files returns -EIO,
 * because the next read may succeed.  If the sector is permanently bad,
 * 'raftwal repair' overwrites it.  The disk then returns a readable block with
 * wrong bytes, and the next start treats it like any other damage.
 *
 * Overwriting destroys intact data if the read error is only temporary.  These
 * functions therefore refuse errors that do not look like bad sectors.
 */
#ifndef RAFTWAL_BADBLOCKS_H
#define RAFTWAL_BADBLOCKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/wire/errtext.h"
#include "raftwal/disk.h"

#define BADBLOCK_PATH_LEN 96
/* More unreadable blocks suggest an outage of the storage, not bad sectors. */
#define BADBLOCKS_MAX 8

struct badblock {
	char path[BADBLOCK_PATH_LEN];
	uint64_t offset, len;
};

struct badblocks {
	struct badblock *block; /* adjacent blocks are joined */
	size_t count, cap;
};

/*
 * Read the identity, the log and the snapshots, and list the unreadable blocks.
 * -EIO: a file has no readable block, or more than BADBLOCKS_MAX blocks are
 * unreadable.  With `force`, return -EIO only if no data can be read at all.
 */
int badblocks_find(
    struct disk *, bool force, struct badblocks *, struct errtext *);
/*
 * Overwrite the blocks with bytes that no checksum accepts, and sync.  Read
 * each block again first, and stop with -EIO if the block is readable.
 */
int badblocks_overwrite(
    struct disk *, const struct badblock *, struct errtext *);
void badblocks_release(struct badblocks *);

#endif
