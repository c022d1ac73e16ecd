/*
 * fixed_tables.h - a list that says how full the tables of fixed size are.
 *
 * The owner of a table adds one row with fixed_tables_add().  raftd derives the
 * log events, the warnings and problems of its health, and a metric from these
 * rows.  raftkit-operations(7) lists the tables.
 *
 * A table that evicts old entries, or a queue that drains by itself, has no
 * row, because it can be full in a healthy cluster.
 */
#ifndef RAFTCTL_LIB_WIRE_FIXED_TABLES_H
#define RAFTCTL_LIB_WIRE_FIXED_TABLES_H

#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define FIXED_TABLES_MAX 16	    /* rows of one process of raftd */
#define FIXED_TABLE_NAME_MAX 32	    /* includes the NUL */
#define FIXED_TABLE_REMEDY_MAX 128  /* includes the NUL */
#define FIXED_TABLE_WARN_PERCENT 80 /* as in raftd/monitoring/alerts.yml */
/* Each warning and problem about a table begins with this text. */
#define FIXED_TABLE_TEXT "the table '"

struct fixed_table {
	char name[FIXED_TABLE_NAME_MAX];
	/* From `limit` on, requests can be refused.  A reserve for other
	 * clients lies above the limit, so `used` can be higher. */
	uint64_t used, limit;
	char remedy[FIXED_TABLE_REMEDY_MAX];
};

/* A list that is filled with zeroes is empty. */
struct fixed_tables {
	struct fixed_table row[FIXED_TABLES_MAX];
	unsigned count;
};

/*
 * Add a row.  The texts must need no escapes in JSON or in the log.  A limit of
 * 0 counts as 1.
 */
void fixed_tables_add(struct fixed_tables *, const char *name, uint64_t used,
    uint64_t limit, const char *remedy);

/* Return the percentage, rounded down.  From 100 on, the table is full. */
static inline uint64_t
fixed_table_percent(const struct fixed_table *t)
{
	return t->used * 100 / t->limit;
}

/* Write a list as [[name, used, limit, remedy], ...]. */
void fixed_tables_put(struct mp_buf *, const struct fixed_tables *);
/* Read such a list.  Return 0 or -EPROTO. */
int fixed_tables_read(struct mp_cur *, struct fixed_tables *);

#endif
