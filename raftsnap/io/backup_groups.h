/*
 * backup_groups.h - read a backup, which has several groups in one file.
 */
#ifndef RAFTSNAP_IO_BACKUP_GROUPS_H
#define RAFTSNAP_IO_BACKUP_GROUPS_H

#include <stddef.h>

#include "raftctl/lib/wire/mp.h"
#include "raftsnap/io/read_source.h"
#include "raftwal/snapshot/snapshot.h"

/*
 * A callback that reads one group from a backup, and returns an exit status.
 * It reads a snapshot with snaptool_get(), and a stream group as described in
 * stream_backup.h.
 */
typedef int (*backup_each)(void *ctx, struct tool_input *, struct snap_sum *);
/*
 * Run the callback on each group of a backup, then check that the backup is
 * complete.  Return an exit status.
 */
int backup_walk(struct tool_input *, backup_each, void *ctx);
/*
 * In a backup, skip to the group that --group selects.  Without this option,
 * skip to the first group.  Return an exit status.
 */
int backup_find_group(struct tool_input *);
/*
 * Go to the next entry of the backup, or read the whole content
 * of the current entry.  Return an exit status.
 */
int backup_next_part(struct tool_input *);
int backup_read_content(struct tool_input *, size_t len_max, struct mp_buf *);
/* Print an error that occurred in a backup, and return the exit status. */
int backup_fail(const struct tool_input *, int error);

#endif
