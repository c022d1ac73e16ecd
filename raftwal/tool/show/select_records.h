/*
 * select_records.h - the options that select the records which `dump`, `tail`
 * and `export` print.
 */
#ifndef RAFTWAL_TOOL_SHOW_SELECT_RECORDS_H
#define RAFTWAL_TOOL_SHOW_SELECT_RECORDS_H

#include <stdbool.h>

#include "raftwal/log/record.h"
#include "raftwal/repair/walk.h"
#include "raftwal/tool/waltool.h"

/* Return true if a record matches --type, --from and --to. */
bool select_matches(const struct tool *, const struct record *);
/*
 * Warn of options that match no record, or have no effect.  They are no errors,
 * because released scripts may have them.  Set `only_entries` for a command
 * that prints no other records.
 */
void select_check_options(const struct tool *, bool only_entries);
/*
 * Return the segments that hold the last `count` selected records, or all of
 * them if `count` is UINT64_MAX.  After damage or an error, return the whole
 * log, so that the walk handles the problem.
 */
struct walk_range select_segments(struct tool *, uint64_t count);

#endif
