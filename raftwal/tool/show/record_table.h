/*
 * record_table.h - the table of records that `dump` and `tail` print on a
 * terminal.
 *
 * The table omits the place of a record in its file, so that the operation fits
 * into the line.  Text for a pipe keeps its released columns.
 */
#ifndef RAFTWAL_TOOL_SHOW_RECORD_TABLE_H
#define RAFTWAL_TOOL_SHOW_RECORD_TABLE_H

#include "raftwal/log/wal.h"
#include "raftwal/tool/waltool.h"

/*
 * If the output is text on a terminal, read the log from segment `first` on,
 * and set tool.table.  Leave it NULL otherwise, or if memory runs out.  Only
 * record_table_add() needs a table.
 */
void record_table_open(struct tool *, uint64_t first);
void record_table_add(
    const struct tool *, const struct wal_place *, const struct record *);
/* Print the rows that were added. */
void record_table_flush(const struct tool *);
void record_table_close(struct tool *);

#endif
