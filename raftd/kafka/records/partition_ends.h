/*
 * partition_ends.h - a copy of the offsets of all partitions in a stream group.
 *
 * The replies of stream.changes update the copy.  It always equals the state of
 * the local replica at the revision `rev`, and knows nothing about leaders.
 * These functions make no calls to raftd; wait_for_records.h does.
 */
#ifndef RAFTD_KAFKA_RECORDS_PARTITION_ENDS_H
#define RAFTD_KAFKA_RECORDS_PARTITION_ENDS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftctl/lib/wire/mp.h"

#define ENDS_UNKNOWN UINT64_MAX /* as a revision: there is no valid copy */
#define ENDS_BUCKETS 16384	/* a group has at most this many partitions */

struct waiter;

/* The end of one partition. */
struct tail {
	SLIST_ENTRY(tail) link;
	LIST_HEAD(, waiter) waiting; /* belongs to wait_for_records.c */
	/* `stable` is the first offset of an open transaction, or `end`.  All
	 * are -1 if the copy does not have the partition. */
	int64_t start, stable, end;
	uint32_t number;
	bool is_listed; /* in the complete reply that is being applied */
	uint8_t topic_len;
	uint8_t topic[];
};

struct partition_ends {
	uint64_t rev;
	SLIST_HEAD(tail_list, tail) bucket[ENDS_BUCKETS];
};

typedef void ends_cb(struct tail *, void *ctx);

struct partition_ends *ends_new(void);	 /* NULL if out of memory */
void ends_free(struct partition_ends *); /* accepts NULL */

/* Return a partition, or NULL.  `hash` is the kt_hash() of the topic. */
struct tail *ends_find(const struct partition_ends *, struct mp_span topic,
    uint32_t hash, uint32_t number);
/*
 * Return a partition.  If it is missing, add it with unknown offsets.  Return
 * NULL if out of memory, or if the name is too long.
 */
struct tail *ends_get(
    struct partition_ends *, struct mp_span topic, uint32_t number);
/* Free a partition if its offsets are unknown and it has no waiter. */
void ends_drop_if_unused(struct partition_ends *, struct tail *);

/*
 * Apply the result of stream.changes for the revision `since`.  Call changed()
 * for each partition that is listed or was deleted; the callback must not add
 * or drop partitions.  After an error, set `rev` to ENDS_UNKNOWN and return
 * false.
 */
bool ends_update(struct partition_ends *, uint64_t since, struct mp_span result,
    ends_cb *changed, void *ctx);
/* Remove all offsets, and call changed() for each partition. */
void ends_reset(struct partition_ends *, ends_cb *changed, void *ctx);

#endif
