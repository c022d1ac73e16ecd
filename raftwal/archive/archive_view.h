/*
 * archive_view.h - read the log including its archived segments.
 *
 * A server with an archive does not delete log segments and snapshots that it
 * no longer needs.  Instead, it moves these files from wal/ to archive/wal/,
 * and from snap/ to archive/snap/, within its data directory.
 * archive_view_disk() presents each pair of directories as one.
 * archive_view_replay() reads committed entries from wal/ and archive/wal/,
 * even if the server has truncated its log many times.
 *
 * The server may be running.  Nothing is changed unless is_writable is set.
 */
#ifndef RAFTWAL_ARCHIVE_ARCHIVE_VIEW_H
#define RAFTWAL_ARCHIVE_ARCHIVE_VIEW_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftwal/file/disk.h"
#include "raftwal/log/wal.h"

#define ARCHIVE_VIEW_DIR "archive"

/*
 * State of the disk that archive_view_disk() returns.  The caller owns this
 * structure and the underlying disk, `under`.
 */
struct archive_view {
	struct disk under;
	bool archived_only; /* hide the files that are not archived */
	bool is_writable;   /* allow writes, to repair a stopped server */
	/* Range of visible segments.  Use 0 and UINT64_MAX to show all. */
	uint64_t first, last;
	/* Set by archive_view_replay() to the first entry that is not known to
	 * be committed.  open_index is 0 if there is no such entry. */
	uint64_t open_index, open_stamp;
	/* Make archive_view_replay() continue with these entries, after it has
	 * set open_index.  Damage among them is then an error, too. */
	bool includes_open;
};

/*
 * Return a disk that shows live and archived files in the same directories.
 * All changes fail with -EROFS unless is_writable is set.  If is_writable is
 * set, an existing file is changed where it is, and a new file is created
 * outside the archive.
 */
struct disk archive_view_disk(struct archive_view *);

/*
 * Set *index to the index of a group's first entry in a segment, or to 0 if
 * there is no entry.  Entries before this index are only in earlier segments.
 */
int archive_view_first(
    struct archive_view *, uint32_t group, uint64_t segment, uint64_t *index);

/*
 * Call cb for a group's entries in order and without gaps, starting at index
 * `from`.  Include only entries that are known to be committed.  If cb returns
 * a value other than 0, stop and return this value.  -ENOENT: the entries are
 * missing or no longer stored.  -EBADMSG: an entry is damaged; cb was called
 * for the entries before it.
 */
int archive_view_replay(struct archive_view *, uint32_t group, uint64_t from,
    wal_replay_cb cb, void *ctx, struct errtext *);

#endif
