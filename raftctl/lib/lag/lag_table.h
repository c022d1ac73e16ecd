/*
 * lag_table.h - the readers that the metrics show: a bounded number of them,
 * those that are closest to a loss first.
 *
 * An entry is the lag of one reader in those partitions of one topic that are
 * in one group.  raftd-kafka sends a table to its raftd, in this form:
 *
 *	[omitted, [[group, topic, reader, is_named, is_gone, records, lost,
 *	    age_ms, percent], ...]]
 */
#ifndef RAFTCTL_LIB_LAG_LAG_TABLE_H
#define RAFTCTL_LIB_LAG_LAG_TABLE_H

#include "raftctl/lib/lag/reader_lag.h"

constexpr size_t LAG_TABLE_MAX = 500; /* entries of an encoded table */
/* Long names reduce that number, so that a page of metrics stays below 1 MB. */
constexpr size_t LAG_TABLE_LEN_MAX = 48 * 1024;

struct lag_table {
	struct lag_entry *entry[2 * LAG_TABLE_MAX];
	size_t count;
	uint64_t added;
};

/* An entry of an encoded table. */
struct lag_series {
	struct mp_span group, topic, reader;
	struct lag lag;
	bool is_named, is_gone;
};

/* Add the known lag of a row to a zeroed table.  This is a row_cb. */
void lag_table_add(const struct lag_row *, void *table);
/*
 * Encode the table, and empty it.  name_cb returns the name of a group.  If it
 * is NULL, the names are empty.
 */
void lag_table_move(struct lag_table *, struct mp_buf *,
    const char *(*name_cb)(uint32_t group, void *ctx), void *ctx);
void lag_table_release(struct lag_table *);

/* Return the entries of an encoded table.  An invalid one has none. */
struct mp_cur lag_table_open(struct mp_span, uint64_t *omitted);
/* Read an entry.  Return false after the last one. */
bool lag_table_next(struct mp_cur *, struct lag_series *);

#endif
