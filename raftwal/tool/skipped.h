/*
 * skipped.h - name the parts of a data directory that a command has not read.
 */
#ifndef RAFTWAL_TOOL_SKIPPED_H
#define RAFTWAL_TOOL_SKIPPED_H

#include "raftwal/repair/directory_info.h"
#include "raftwal/tool/waltool.h"

/*
 * Add to the array "skipped" in the verdict of `check` and `repair`.  Unless
 * the output is JSON, also print a warning for each part.
 */
void skipped_add_files(const struct tool *, bool skips_index, json_t *list);
/*
 * Warn about the entries of a group that wal_open() does not deliver: those
 * after damage, the old entries of a stream group, and selected entries that a
 * snapshot has replaced.  Return true if there are any.
 */
bool skipped_warn_entries(const struct tool *, const char *dir,
    const struct facts *, const struct wal_group *);

#endif
