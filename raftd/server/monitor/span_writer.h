/*
 * span_writer.h - write the spans of traced requests to the trace file.
 *
 * The event thread copies spans into a queue of fixed size.  A thread empties
 * the queue at most ten times a second, which also limits the rate of writes.
 * The spans of one call of span_writer_add() become one line (otlp.h).  The
 * line is dropped if the queue is full or the write fails.  Dropped lines and
 * rotations of the file are counted and logged.
 *
 * Threads: the event thread calls all functions, and never waits for the disk.
 *
 * Documentation: raftkit-tracing(7).
 */
#ifndef RAFTD_SERVER_MONITOR_SPAN_WRITER_H
#define RAFTD_SERVER_MONITOR_SPAN_WRITER_H

#include <stdint.h>

#include "raftd/host/requests/span.h"

struct event_base;
struct span_writer;

struct span_writer_options {
	const char *path;
	uint64_t size_max; /* of the file, see line_file.h */
	const char *name;  /* of the server */
	uint32_t group;
};

struct span_writer_stat {
	uint64_t written, dropped; /* lines */
	uint64_t rotations;
};

/* Start the thread.  Return 0 or -errno. */
int span_writer_new(struct event_base *, const struct span_writer_options *,
    struct span_writer **);
/* Write the queued spans, but wait at most a second for them. */
void span_writer_free(struct span_writer *);
/* Implementation of host_env.spans. */
void span_writer_add(struct span_writer *, const struct span *, unsigned count);
struct span_writer_stat span_writer_stat(struct span_writer *);

#endif
