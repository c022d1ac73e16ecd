/*
 * table_report.h - collect the fixed tables of a process, and describe them.
 */
#ifndef RAFTD_HOST_REPORT_TABLE_REPORT_H
#define RAFTD_HOST_REPORT_TABLE_REPORT_H

#include "raftctl/lib/wire/fixed_tables.h"
#include "raftd/host/host.h"

#define TABLE_TEXT_MAX (FIXED_TABLE_NAME_MAX + FIXED_TABLE_REMEDY_MAX + 128)

/* List the tables of the state machine, of the host and of host_env. */
void host_tables(const struct host *, struct fixed_tables *);
/* Write the sentence for a table that is full or nearly full. */
void table_report_describe(
    const struct fixed_table *, char text[TABLE_TEXT_MAX]);
void table_report_put_metric(const struct host *, struct mp_buf *);

#endif
