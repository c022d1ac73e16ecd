/*
 * writers.h - clients that write while leaders fail, and a check that no
 * acknowledged write is lost.
 *
 * Each writer is a thread with its own client.  The writer puts new keys, one
 * at a time, and records which puts were acknowledged.  writers_check() reads
 * all keys again.
 */
#ifndef LOADGEN_LOAD_WRITERS_H
#define LOADGEN_LOAD_WRITERS_H

#include <stdint.h>

#include "raftctl/lib/base/errtext.h"

#define WRITERS_MAX 256
#define WRITERS_PROBE_MS 100
#define WRITERS_READ_MS 30000 /* time limit for writers_check() */

struct writers;

struct writers_count {
	uint64_t acknowledged, unknown, errors, lost;
};

/*
 * Start the writers.  `name` has up to 8 characters and is part of each key, so
 * that different sets of writers do not share keys.  put_ms is the time limit
 * for a put.  `flags` are the flags of client.h for each put.  The caller must
 * keep the strings and `stop` valid until writers_free().
 *
 * With CLIENT_SESSION, there is one additional writer.  This writer tries
 * another server after WRITERS_PROBE_MS without a response.  It measures the
 * outage of the cluster.  The other writers cannot measure this outage, because
 * they wait longer and may all be connected to an isolated server.
 */
int writers_new(const char *endpoints, const char *name, unsigned count,
    uint32_t value_size, uint32_t put_ms, unsigned flags,
    const volatile int *stop, struct writers **, struct errtext *);
/*
 * Set the mark that writers_await() uses.  The mark is a time on
 * CLOCK_MONOTONIC.
 */
void writers_mark(struct writers *, uint64_t t_ns);
/*
 * Wait until every writer has completed a put that began after the mark.  Set
 * *first_ns and *all_ns to the times when the first and the last writer
 * completed such a put.  Return 0, -ETIMEDOUT, or -EINTR after a signal.
 */
int writers_await(struct writers *, uint32_t timeout_ms, uint64_t *first_ns,
    uint64_t *all_ns);
/* Start to measure the longest time without an acknowledged put. */
void writers_gap_begin(struct writers *);
/*
 * Return the longest time without an acknowledged put since
 * writers_gap_begin().
 */
uint64_t writers_gap_ns(struct writers *);
/* Stop the threads. */
void writers_end(struct writers *);
/*
 * Read all keys again, and count the acknowledged puts that are lost.  The
 * caller must have called writers_end().  Return 0, or -EIO with the reason if
 * the keys could not be read.
 */
int writers_check(struct writers *, struct writers_count *, struct errtext *);
void writers_free(struct writers *);

#endif
