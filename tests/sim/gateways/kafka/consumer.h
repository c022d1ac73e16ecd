/*
 * consumer.h - read and delete the records of a partition.
 */
#ifndef TESTS_SIM_GATEWAYS_KAFKA_CONSUMER_H
#define TESTS_SIM_GATEWAYS_KAFKA_CONSUMER_H

#include "tests/sim/gateways/kafka/history.h"

#define CONSUMER_WAIT_MS 500 /* for new records */

struct position {
	unsigned partition;
	bool reads_committed;
	int64_t offset;
	int64_t high_watermark; /* of the last response */
	bool is_overtaken;	/* `offset` was refused, but not trimmed */
};

/* Write a Fetch for these positions, with a limit of `len` bytes. */
void consumer_put_fetch(struct kafka_client *, struct position *const at[],
    unsigned count, int32_t len);
/* Read the response up to its first partition. */
void consumer_begin_response(struct kafka_client *);
/* Read a partition of the response.  Return its error, and set its end. */
int consumer_read_partition(struct kafka_client *, unsigned partition,
    int64_t *end, struct mp_span *batches);

/* Fetch once, check the records and advance.  Return false after an error. */
bool consumer_fetch(
    struct kafka_client *, struct kafka_history *, struct position *);
/* Fetch partition `first`, and all other partitions that have its leader. */
void consumer_fetch_many(struct kafka_client *, struct kafka_history *,
    struct position all[], unsigned first);
/* Check the latest offset that ListOffsets returns. */
void consumer_list_end(
    struct kafka_client *, struct kafka_history *, unsigned partition);
void consumer_delete_records(struct kafka_client *, struct kafka_history *,
    unsigned partition, int64_t offset);
/* Give the topic conf.retention_ms.  Return false after an error. */
bool consumer_limit_retention(struct kafka_client *);

#endif
