/*
 * fetch_list.h - the partitions of a Fetch: read their list from the request,
 * and write it to the response.
 *
 * A Fetch can name thousands of partitions, of which few have new records.  An
 * entry of the list is therefore small.  It gets a struct part only if its
 * partition must be looked up or read.
 */
#ifndef RAFTD_KAFKA_RECORDS_FETCH_LIST_H
#define RAFTD_KAFKA_RECORDS_FETCH_LIST_H

#include "raftd/kafka/records/wait_for_records.h"

struct part;

struct fetch_entry {
	/* Must be first.  Until the entry has a part, waiter.end is the offset
	 * of the client. */
	struct waiter waiter;
	struct part *part; /* NULL: none yet */
	/* offsets of an idle partition, as in struct part */
	int64_t start, stable, written;
	int32_t number;
	uint32_t bytes_max;
};

/* Adjacent entries of one topic. */
struct fetch_topic {
	struct mp_span name; /* belongs to the request; NULL: not known yet */
	const uint8_t *uuid; /* NULL: the request has the name */
	uint32_t first, end; /* range of indexes in fetch_list.entry */
};

struct fetch_list {
	struct fetch_entry *entry;
	struct fetch_topic *topic;
	uint32_t entries, topics;
	/* The stream groups of the entries without a part, as bits for their
	 * indexes in cluster.streams. */
	uint64_t groups;
};

/*
 * Read the list.  Add a part for each partition that needs
 * partitions_look_up().  The other partitions are led by this server, and the
 * client may read them.  Return false if the request is invalid, or if out of
 * memory.  Call fetch_list_release() in any case.
 */
bool fetch_list_read(struct fetch_list *, struct request *);
/*
 * Let the idle entries wait for records, and add a part for each other entry.
 * If `has_ends` is false, the groups were not refreshed, and no entry is idle.
 */
void fetch_list_find_idle(struct fetch_list *, bool has_ends);
/* Return the part of an entry.  A new part is due.  No other part moves. */
struct part *fetch_list_part(const struct fetch_list *, struct fetch_entry *);
/*
 * Write all partitions to the response, and cancel their waits.  Omit the
 * batches beyond `bytes_max`, except for the first batch of the response.  The
 * records that are sent move from their parts to the response.
 */
void fetch_list_put(struct fetch_list *, struct request *, size_t bytes_max);
/* Cancel all waits, and free the list. */
void fetch_list_release(struct fetch_list *);

#endif
