/*
 * merge_rows.h - join the rows of a survey that belong to one reader.
 *
 * A named reader of a Kafka topic stores positions in each group of the topic,
 * so a survey reports a row from each of them.
 */
#ifndef RAFTCTL_COMMAND_READERS_MERGE_ROWS_H
#define RAFTCTL_COMMAND_READERS_MERGE_ROWS_H

#include "raftctl/lib/lag/reader_lag.h"

struct kept_rows {
	struct kept_row *row;
	size_t count, cap;
	bool lacks_memory; /* rows are missing */
};

/* Add a copy of a row to a zeroed list. */
void kept_rows_add(struct kept_rows *, const struct lag_row *);
/*
 * Run the callback for each topic and reader, in the order of their names, with
 * the positions in the order of their partitions.  This releases the rows.
 */
void kept_rows_merge(
    struct kept_rows *, void (*cb)(const struct lag_row *, void *), void *ctx);

#endif
