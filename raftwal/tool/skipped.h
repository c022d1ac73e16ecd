/*
 * skipped.h - name the parts of a data directory that a command has not read.
 */
#ifndef RAFTWAL_TOOL_SKIPPED_H
#define RAFTWAL_TOOL_SKIPPED_H

#include "raftwal/repair/directory_info.h"
#include "raftwal/tool/waltool.h"

/* Warn if `dir` contains the directories of other groups. */
void skipped_warn_groups(const struct tool *, const char *dir);
/*
 * Return the array "skipped" for the verdict of `check` and `repair`.  Unless
 * the output is JSON, also print a warning for each element.
 */
json_t *skipped_files(const struct tool *, bool skips_index);
/*
 * Warn about the stored entries of a group that wal_open() does not deliver:
 * those after damage, and the old entries of a stream group.
 */
void skipped_warn_entries(const struct tool *, const char *dir,
    const struct facts *, const struct wal_group *);

#endif
