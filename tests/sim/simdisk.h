/*
 * simdisk.h - a disk in memory that can lose unsynced data.
 *
 * A file consists of sectors of 512 bytes with two versions: the current one,
 * which reads return, and the durable one, which remains after a power failure.
 * Long runs of zeroes use no memory, and only pages written since the last sync
 * are stored twice.  A preallocated log therefore uses only as much memory as
 * was written to it.  File names also have two versions.  They differ by the
 * operations since the last sync_dir() of their directory.
 *
 * simdisk_crash() with power loss keeps, for each unsynced sector, the old or
 * the new version.  The size of a file is the old or the new one.  Of the
 * operations on names it keeps a prefix or any subset, in order.  A rename is
 * atomic.  Without power loss (the process died, the kernel did not) nothing is
 * lost, and nothing becomes durable either.
 *
 * A frozen disk returns -EIO for every operation and does not change.  It
 * simulates the death of a server during a storage job. simdisk_freeze_after(n)
 * lets n more changes succeed and freezes the disk during the next one, which
 * may be executed in part.
 *
 * The nemesis plans the faults.  They are counted when they take effect.
 */
#ifndef TESTS_SIM_SIMDISK_H
#define TESTS_SIM_SIMDISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftwal/file/disk.h"
#include "tests/sim/prng.h"

#define SIMDISK_SECTOR 512
#define SIMDISK_PAGE 4096
#define SIMDISK_FILES_MAX 4096
#define SIMDISK_PATH_MAX 64
#define SIMDISK_OPS_MAX 1024 /* unsynced operations on names */

struct simdisk;

struct simdisk_stat {
	uint64_t writes, syncs, sync_dirs, reads;
	/* calls with a path: for the identity, and for all other names */
	uint64_t identity_calls, name_calls;
	uint64_t bytes_written;
	uint64_t sectors_lost; /* reverted by crashes */
	uint64_t sectors_kept; /* unsynced, but kept */
	uint64_t names_lost;
	uint64_t faults; /* that took effect */
	uint64_t reads_failed;
};

/* A file system of finite size, which several disks share. */
struct simdisk_volume {
	uint64_t size; /* 0: there is none */
	uint64_t (*free_cb)(void *ctx);
	void *ctx;
};

struct simdisk *simdisk_new(uint64_t seed, unsigned number);
void simdisk_free(struct simdisk *);
/* Return the interface for the code under test. */
struct disk *simdisk_disk(struct simdisk *);

/*
 * Close all files, because the server died, and unfreeze the disk.  With power,
 * unsynced data may be lost.
 */
void simdisk_crash(struct simdisk *, bool power);
void simdisk_freeze(struct simdisk *);
void simdisk_freeze_after(struct simdisk *, unsigned n);
void simdisk_cancel_freeze(struct simdisk *); /* cancel a planned freeze */
bool simdisk_frozen(const struct simdisk *);
/* Return true if written data or a change of names is not durable yet. */
bool simdisk_dirty(const struct simdisk *);

/* Return a new disk with a copy of the durable data. */
struct simdisk *simdisk_clone(
    const struct simdisk *, uint64_t seed, unsigned number);
/* Delete everything on the disk. */
void simdisk_wipe(struct simdisk *);

/* ---- faults ------------------------------------------------------------ */

/*
 * Let `after` more writes, syncs or reads succeed, and the next one fail with
 * -EIO. After a failed sync the pages stay readable but do not become durable,
 * as on Linux.
 */
void simdisk_fail_write(struct simdisk *, unsigned after);
void simdisk_fail_sync(struct simdisk *, unsigned after);
void simdisk_fail_read(struct simdisk *, unsigned after);
/* Cancel all planned failures and the limit of space. */
void simdisk_heal(struct simdisk *);
/* Let files grow by this many bytes before -ENOSPC; UINT64_MAX: no limit. */
void simdisk_limit_space(struct simdisk *, uint64_t bytes);
/* Also limit the files to the free space of a volume. */
void simdisk_set_volume(struct simdisk *, struct simdisk_volume);
uint64_t simdisk_volume_size(const struct simdisk *);
/* Return the sum of the sizes of the files. */
uint64_t simdisk_used_space(const struct simdisk *);
/* Return by how many bytes files can grow, at most a gigabyte. */
uint64_t simdisk_free_space(const struct simdisk *);
/*
 * Flip one bit of the durable data in a file whose path begins with prefix.
 * Set path and *offset to the place.  Return false if no such file has data.
 */
bool simdisk_flip_bit(struct simdisk *, const char *prefix, char *path,
    size_t size, uint64_t *offset);

void simdisk_stat(const struct simdisk *, struct simdisk_stat *);
/* Return the memory that the file data uses. */
size_t simdisk_memory(const struct simdisk *);
/* Return a hash of all durable data and names. */
uint64_t simdisk_hash(const struct simdisk *);

#endif
