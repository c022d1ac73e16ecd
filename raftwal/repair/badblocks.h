/*
 * badblocks.h - unreadable disk blocks in the files that a server reads when it
 * starts.
 *
 * If reading one of these files fails with -EIO, the server refuses to start.
 * It does not treat the block as damaged, because a later read may succeed.  If
 * the sector is permanently bad, 'raftwal repair' overwrites it.  The block is
 * then readable but contains wrong bytes.  At its next start, the server treats
 * these bytes like any other damage.
 *
 * Overwriting destroys intact data if the read error is only temporary.  These
 * functions therefore refuse to overwrite blocks unless the errors look like
 * bad sectors.
 */
#ifndef RAFTWAL_REPAIR_BADBLOCKS_H
#define RAFTWAL_REPAIR_BADBLOCKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftwal/file/disk.h"

#define BADBLOCK_PATH_LEN 96
/* Above this number of unreadable blocks, assume a storage outage. */
#define BADBLOCKS_MAX 8

struct badblock {
	char path[BADBLOCK_PATH_LEN];
	uint64_t offset, len;
};

struct badblocks {
	struct badblock *block; /* adjacent blocks are merged into one item */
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
 * Overwrite the blocks with bytes that fail every checksum, and sync.  Before
 * overwriting a block, try to read it again.  If the block has become readable,
 * do not overwrite it, and return -EIO.
 */
int badblocks_overwrite(
    struct disk *, const struct badblock *, struct errtext *);
void badblocks_release(struct badblocks *);

#endif
