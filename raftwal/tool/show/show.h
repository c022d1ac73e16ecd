/*
 * show.h - print records as text and as JSON, in the formats of raftwal(8).
 */
#ifndef RAFTWAL_TOOL_SHOW_SHOW_H
#define RAFTWAL_TOOL_SHOW_SHOW_H

#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/program/output/jsonwriter.h"
#include "raftwal/log/wal.h"

/*
 * Return the name of the record's kind: "entry", "noop", "config", "state", ...
 */
const char *show_kind(const struct record *);

/*
 * Write the member "op", which describes the operation of a record.  It is null
 * if the record is damaged and only its copy in the batch's head is left.
 */
void show_op(struct jsonwriter *, const struct record *);
/* Write the member "time_ms" for a result of record_clock_ms(). */
void show_time(struct jsonwriter *, uint64_t ms);
/* Write the members that 'raftwal dump' prints for a record. */
void show_record(struct jsonwriter *, const struct wal_place *,
    const struct record *, uint64_t time_ms);
/* Describe the operation in one short line without control characters. */
void show_op_line(const struct record *, char *buf, size_t size);
/*
 * Do the same for a terminal: begin with the kind of record unless it is a
 * command, keep UTF-8, and write other bytes like \xff.
 */
void show_op_for_terminal(const struct record *, char *buf, size_t size);

#endif
