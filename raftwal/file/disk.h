/*
 * disk.h - disk access through a table of operations.
 *
 * raftkit reads and writes all its files through this table.  The same log and
 * snapshot code therefore runs on a real directory, on the simulated disk, and
 * on the recorder of the crash tests.  Paths are relative to the disk's base
 * directory, use '/' as separator, and must not contain "..".
 *
 * Durability: data is durable after sync() of the file.  A file name is durable
 * after sync_dir() of its directory.  No other operation guarantees durability.
 *
 * Errors: functions return 0 (or a count) or -errno.  After a failed sync, the
 * kernel may have dropped the written pages.  Repeating the sync without
 * rewriting the data would then falsely report success.
 *
 * Threads: only one thread at a time may use a file.
 */
#ifndef RAFTWAL_FILE_DISK_H
#define RAFTWAL_FILE_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#define DISK_ALIGN 4096 /* alignment of offset, length and memory */
/* A large file is synced each time this many bytes have been written. */
#define DISK_PART_LEN (1u << 20)

struct disk_file; /* defined by the implementation */

enum disk_open_flags {
	DISK_READ = 0,
	DISK_WRITE = 1,	 /* read and write */
	DISK_CREATE = 2, /* with DISK_WRITE; -EEXIST if the file exists */
	/* Bypass the cache if the file system supports it.  Writes must be
	 * aligned to DISK_ALIGN. */
	DISK_DIRECT = 4,
	/* For a file that is read once from start to end.  While the file is
	 * open, disk_shorten() does not truncate it.  When the file is closed,
	 * its pages are dropped from the cache. */
	DISK_ONCE = 8,
	/* Fail with -EBUSY if the file is open with DISK_ONCE, if another
	 * process holds a shared flock(2) on it, or if it has a second name. */
	DISK_ALONE = 16,
};

struct disk {
	const struct disk_ops *ops;
	void *ctx;
	/* If true, a block of the log or the identity file counts as damaged
	 * when reading it fails with -EIO.  If false, the caller gets -EIO,
	 * because a retry may succeed. */
	bool eio_is_damage;
};

struct disk_ops {
	int (*open)(
	    void *ctx, const char *path, int flags, struct disk_file **);
	void (*close)(void *ctx, struct disk_file *);
	/* Read up to len bytes.  Return fewer only at the end of the file. */
	int64_t (*read)(void *ctx, struct disk_file *, void *buf, size_t len,
	    uint64_t offset);
	/* Write all bytes, or return an error. */
	int (*write)(void *ctx, struct disk_file *, const void *buf, size_t len,
	    uint64_t offset);
	int (*sync)(void *ctx, struct disk_file *); /* fdatasync */
	int (*size)(void *ctx, struct disk_file *, uint64_t *);
	/* Shorten or extend the file.  To extend it, write zeroes, so that the
	 * file has no holes. */
	int (*truncate)(void *ctx, struct disk_file *, uint64_t size);
	/*
	 * Extend the file like truncate(), but only reserve the space, without
	 * a write.  Each new sector reads as zeroes until it is written, also
	 * after a crash.  -EOPNOTSUPP: the file system cannot do that.  NULL if
	 * the disk never holds a log that is written.
	 */
	int (*allocate)(void *ctx, struct disk_file *, uint64_t size);
	int (*rename)(void *ctx, const char *from, const char *to);
	int (*unlink)(void *ctx, const char *path);
	/* Create a directory.  Return -EEXIST if it exists. */
	int (*mkdir)(void *ctx, const char *path);
	/* Make the names in a directory durable.  "." is the directory to
	 * which all paths are relative. */
	int (*sync_dir)(void *ctx, const char *path);
	/* Call fn for each name except "." and "..", in byte order. */
	int (*list)(void *ctx, const char *path,
	    int (*fn)(void *arg, const char *name), void *arg);
	/* Free the space of the zeroes at the end of a file.  Its size and its
	 * content stay the same.  The zeroes begin at the aligned offset `end`;
	 * if it is 0, search them.  This operation can be NULL. */
	int (*free_tail)(void *ctx, const char *path, uint64_t end);
};

/*
 * Open a real directory; create it if `create` is set.  With `lock`, also lock
 * the file LOCK in this directory.  -EWOULDBLOCK: another process still holds
 * the lock after a wait of KERNEL_WAIT_MS_MAX.  If root opens the directory of
 * another user, new files belong to that user: see owner.h.
 */
struct errtext;
[[nodiscard]] int disk_real_open(
    const char *dir, bool create, bool lock, struct disk *, struct errtext *);
/*
 * For tools: open and lock the directory of a stopped server.  If root runs the
 * tool, new files belong to the owner of the directory: see owner.h.
 */
[[nodiscard]] int disk_real_open_stopped(
    const char *dir, bool create, struct disk *, struct errtext *);
void disk_real_close(struct disk *);

/*
 * Return true if a write of len bytes at this offset reaches or crosses a
 * multiple of DISK_PART_LEN.  The caller then syncs the file.  This is better
 * than a single sync at the end of a large file, which would keep the disk busy
 * for hundreds of milliseconds, and delay every sync of a log on the same disk.
 */
static inline bool
disk_ends_part(uint64_t offset, size_t len)
{
	return offset / DISK_PART_LEN != (offset + len) / DISK_PART_LEN;
}
/*
 * Write to a large file, and sync the file if disk_ends_part() is true.  The
 * caller must sync the file once more after the last write.
 */
[[nodiscard]] int disk_write_part(struct disk *, struct disk_file *,
    const void *, size_t len, uint64_t offset);

/*
 * Create a directory and make its name durable.  If the directory exists, sync
 * its parent anyway: the process that created the directory may have crashed
 * before its own sync.
 */
[[nodiscard]] int disk_mkdir(struct disk *, const char *path);
/*
 * Remove a temporary file left over from a crash, and sync the directory.
 * Without the sync, another crash could leave the stale temporary file under
 * the final name.
 */
[[nodiscard]] int disk_unlink_tmp(
    struct disk *, const char *path, const char *dir);
/*
 * Replace the content of a small file atomically: write and sync a temporary
 * file, rename it, and sync the directory.  A crash leaves either the old or
 * the new content.
 */
[[nodiscard]] int disk_replace(
    struct disk *, const char *path, const void *, size_t len);
/*
 * Remove up to max bytes from the end of a file, and delete the file when it is
 * empty.  Deleting a large file in one step would delay other writes for tens
 * of milliseconds.  Set *left to the remaining size, or to 0 if the file does
 * not exist.  If another process is reading the file, unlink the file without
 * truncating it, because the reader would report missing bytes as damage.  Do
 * the same for a file with a hard link, which is somebody's copy.
 */
[[nodiscard]] int disk_shorten(
    struct disk *, const char *path, uint64_t max, uint64_t *left);
/*
 * Write the error text for a failed read of a file.  For -EIO, add advice on
 * how to repair a bad sector.  Return `error`.
 */
[[nodiscard]] int disk_read_failed(
    struct errtext *, int error, const char *path);
/* Return true if the file does not exist, and false after any other error. */
bool disk_is_missing(struct disk *, const char *path);
/* Read a whole file of at most len_max bytes.  The caller frees *data. */
[[nodiscard]] int disk_read_file(struct disk *, const char *path,
    size_t len_max, uint8_t **data, size_t *len);

#endif
