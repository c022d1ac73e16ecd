/*
 * wait_for_records.h - find the idle partitions of a Fetch, and wait for their
 * next records.
 *
 * A partition is idle if the consumer has reached its end.  A copy of the
 * offsets (partition_ends.h) shows this without a call for each partition.
 * While parts wait, one long poll per stream group updates the copy.
 *
 * The copy can be outdated.  It therefore answers a request only after a
 * refresh that began after the request.  The result is then as recent as a read
 * from this server.  If raftd does not report its changes, the partitions are
 * read at intervals instead.
 */
#ifndef RAFTD_KAFKA_RECORDS_WAIT_FOR_RECORDS_H
#define RAFTD_KAFKA_RECORDS_WAIT_FOR_RECORDS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftctl/lib/wire/mp.h"

/*
 * The option `max_stale` of local reads.  A replica that has restarted can lack
 * records that it has acknowledged.  With any such limit, raftd first catches
 * up with the leader, or refuses to report changes.
 */
#define LOCAL_STALE_MS UINT32_MAX

struct kafka;
struct request;
struct tail;
struct tails;

/* A request that waits for one partition. */
struct waiter {
	struct request *request;
	struct tail *tail; /* NULL: it does not wait */
	LIST_ENTRY(waiter) link;
	int64_t end;	     /* the end that the request knows */
	uint8_t group_index; /* in cluster.streams */
};

/* A request that waits for the refresh of one group. */
struct refresh {
	struct request *request;
	TAILQ_ENTRY(refresh) link;
	uint64_t number; /* 0: it does not wait */
	uint8_t group_index;
};

struct tails *tails_new(struct kafka *); /* NULL if out of memory */
/* Forget the ends of a deleted group.  Return false while they are in use. */
bool tails_release(struct tails *, unsigned group_index);
/* the caller must first cancel all waits; the argument can be NULL */
void tails_free(struct tails *);

/*
 * Refresh the copy of a group, and then call fetch_refreshed(), even if the
 * refresh fails.  Return false if it cannot begin.
 */
bool tails_refresh(struct refresh *);
void tails_cancel_refresh(struct refresh *); /* also if it does not wait */

/*
 * Wait until the partition no longer ends at waiter.end, and then call
 * fetch_continue().  Return false if it already has later records, or if out of
 * memory.  In both cases, the caller must read the partition again.
 */
bool tail_wait(struct waiter *, struct mp_span topic, uint32_t number);
/*
 * Like tail_wait(), but wait only if the copy shows that the partition ends at
 * waiter.end.  The group must have been refreshed, and the client must have the
 * right to read the partition.  `hash` is the kt_hash() of the topic.
 */
bool tail_wait_if_idle(
    struct waiter *, struct mp_span topic, uint32_t hash, uint32_t number);
/* Start the long polls for all waiters.  Call this before a request pauses. */
void tails_poll(struct tails *);
void tail_cancel(struct waiter *); /* also if it does not wait */

/* In fetch.c.  Both only schedule the work, and change no other wait. */
void fetch_refreshed(struct request *);
void fetch_continue(struct waiter *);

#endif
