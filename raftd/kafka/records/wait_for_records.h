/*
 * wait_for_records.h - wait for new records at the end of partitions.
 *
 * For each partition there is only one long poll, even if many consumers wait.
 */
#ifndef RAFTD_KAFKA_RECORDS_WAIT_FOR_RECORDS_H
#define RAFTD_KAFKA_RECORDS_WAIT_FOR_RECORDS_H

#include <stdbool.h>

struct kafka;
struct part;
struct tails;

struct tails *tails_new(struct kafka *); /* NULL if out of memory */
/* the caller must first cancel all waiting parts; the argument can be NULL */
void tails_free(struct tails *);

/*
 * Wait until the partition has records after p->end, and then call
 * fetch_continue().  Return false if the partition already has such records, or
 * if out of memory.  In both cases, the caller must read the partition again.
 */
bool tail_wait(struct part *);
void tail_cancel(struct part *); /* does nothing if the part does not wait */

/* In fetch.c: continue after new records have arrived. */
void fetch_continue(struct part *);

#endif
