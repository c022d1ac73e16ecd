/*
 * stream_log.h - read entries of a stream group, including old entries that the
 * server does not read at startup.
 *
 * The log of a stream group is the only copy of its records.  To keep startup
 * fast, wal/ contains only the segments that the server must read when it
 * starts.  Older segments are moved unchanged to archive/wal (archive_view.h).
 * Entries are read from both directories, by index and term.  Only two things
 * are cached in memory: the first index of some segments, and the positions
 * where recent reads ended.
 *
 * The identity file (identity.h) stores an index; all entries after this index
 * are kept.  An update of this index needs no free space, so it works on a full
 * disk.  The update is synced before a segment is deleted.
 *
 * Threads: only one thread may use a stream_log.  In a running raftd, this is
 * the storage thread.
 *
 * Errors: functions return 0 or -errno.
 */
#ifndef RAFTWAL_ARCHIVE_STREAM_LOG_H
#define RAFTWAL_ARCHIVE_STREAM_LOG_H

#include <stddef.h>
#include <stdint.h>

#include "raftwal/file/disk.h"

/*
 * Maximum number of bytes to search beyond the expected position of an entry.
 * The search is necessary because uncommitted entries from former leaders may
 * precede the entry.
 */
#define STREAM_LOG_SEEK_MAX (512u << 20)

struct stream_log;

/*
 * Open the log of a group.  The caller keeps ownership of the disk.  Return 0
 * or -ENOMEM.
 */
int stream_log_open(const struct disk *, uint32_t group, struct stream_log **);
void stream_log_close(struct stream_log *); /* NULL is allowed */

/*
 * Read entries [from..to] like wal_read().  The entries must be committed, and
 * must all have the given term.  -ENOENT: not found; -EBADMSG: damaged.
 */
int stream_log_read(struct stream_log *, uint64_t from, uint64_t to,
    uint64_t term, uint8_t *buf, size_t cap, size_t *len, uint64_t *last);

/*
 * Find the segment that contains entry `index`, or an earlier segment.  Set
 * *number to 0 if there are no segments.
 */
int stream_log_segment(struct stream_log *, uint64_t index, uint64_t *number);
/* Like stream_log_segment(), but use the cached list of segments. */
int stream_log_known_segment(
    struct stream_log *, uint64_t index, uint64_t *number);
/*
 * Set *first to the first entry of the segments that follow the one with entry
 * `index`, or to 0 if they have no entry.
 */
int stream_log_find_next(struct stream_log *, uint64_t index, uint64_t *first);
/* Add the newest segments to the cached list, without listing the others. */
int stream_log_extend(struct stream_log *);

/*
 * Look for missing segments in a log that must begin with entry *from, and that
 * has archived the entries up to *to.  Set [*from..*to] to a range that covers
 * their entries, or both to 0.  Set *count to the number of segments.  Only the
 * names and the first sectors of a few segments are read.  -ENOENT: as for 0,
 * but the archive's directory is missing, too.
 */
int stream_log_find_missing(
    struct stream_log *, uint64_t *from, uint64_t *to, uint64_t *count);

/*
 * Delete the oldest archived segment and its index file if the segment contains
 * no entry after `index`.  Return 1 if the next call may delete another
 * segment, otherwise 0.  The directories are listed only if the cached list is
 * used up or outdated.
 */
int stream_log_drop(struct stream_log *, uint64_t index);

#endif
