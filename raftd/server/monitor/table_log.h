/*
 * table_log.h - log when a fixed table becomes nearly full, full, or has room
 * again.
 *
 * A table leaves a state only when it is well below the threshold of that
 * state.  One that stays near a threshold is therefore logged once.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_MONITOR_TABLE_LOG_H
#define RAFTD_SERVER_MONITOR_TABLE_LOG_H

#include "raftctl/lib/wire/fixed_tables.h"

enum table_state { TABLE_OK, TABLE_LOW, TABLE_FULL };

/* A struct that is filled with zeroes has logged nothing. */
struct table_log {
	struct logged_table {
		char name[FIXED_TABLE_NAME_MAX]; /* "": unused */
		enum table_state state;
	} table[FIXED_TABLES_MAX];
};

/* Log the tables whose state has changed since the last call. */
void table_log_update(struct table_log *, const struct fixed_tables *);

#endif
