/*
 * archive.h - keep old log segments and snapshots of a server, up to a size
 * limit.
 *
 * Segments that the log no longer needs go to archive/wal.  Superseded
 * snapshots go to archive/snap.  To read the archive, use
 * raftwal/archive/archive_view.h.
 *
 * Files are moved, not copied, so the archive costs only disk space.  If the
 * disk is full, archived files are deleted before any other files, starting
 * with the oldest segment.  A snapshot is deleted when the log entries that
 * follow it have been deleted.
 *
 * If the archive is on another file system, files are copied: a segment in one
 * call, a snapshot in steps.  In this case, archived files are deleted only to
 * make room for newer archived files.
 *
 * Threads: only one thread at a time may use an archive.  In a running raftd,
 * this is the storage thread.
 *
 * Errors: functions return 0 or -errno.
 */
#ifndef RAFTWAL_SNAPSHOT_ARCHIVE_H
#define RAFTWAL_SNAPSHOT_ARCHIVE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftwal/file/disk.h"
#include "raftwal/snapshot/snapshot.h"

struct archive {
	struct disk disk; /* the data directory */
	uint32_t group;
	uint64_t limit;	  /* maximum size in bytes */
	uint64_t bytes;	  /* current size */
	bool deleting;	  /* a file is being deleted */
	bool is_other_fs; /* the archive is on another file system */
	bool keeps_all;	  /* never delete files to free space */
	/* snapshot that is being copied to another file system, or "" */
	char copying[SNAP_PATH_LEN];
	uint64_t copied;
	uint64_t first_segment, first_index; /* see archive_keep_empty() */
};

/* Create the archive directories, and add up the sizes of the files in them. */
int archive_open(
    struct archive *, const struct disk *, uint32_t group, uint64_t limit);

/*
 * Move a file wal/NAME or snap/NAME to the archive, and sync the source and
 * destination directories.  This is a callback of struct wal_keeper.
 */
int archive_take(void *archive, const char *path, uint64_t end);
/*
 * Move a snapshot to the archive in steps, because snapshots can be large.
 * Return 1 if the caller must repeat the call, and 0 if the file has moved.
 */
int archive_take_step(struct archive *, const char *path);
/*
 * If the archive has no files, let the two functions above delete the segments
 * and snapshots before these.  Otherwise each erasure would fill the archive
 * with the data that it removes, and could never succeed.
 */
void archive_keep_empty(struct archive *, uint64_t segment, uint64_t index);

/*
 * Delete the oldest files if the archive exceeds its limit.  Each call does one
 * small step.  Return 1 if more steps are necessary, otherwise 0.
 */
int archive_trim(struct archive *);

/*
 * Free space on a full disk: delete the oldest quarter of the archive, but at
 * most 64 MiB.  This leaves space for the next writes, including snapshots.
 * Return false if the archive is empty or on another disk.  This is a callback
 * of struct wal_keeper.
 */
bool archive_yield(void *archive);

#endif
