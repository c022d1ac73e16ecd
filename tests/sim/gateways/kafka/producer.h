/*
 * producer.h - an idempotent or transactional Kafka producer.
 */
#ifndef TESTS_SIM_GATEWAYS_KAFKA_PRODUCER_H
#define TESTS_SIM_GATEWAYS_KAFKA_PRODUCER_H

#include "tests/sim/gateways/kafka/history.h"

/* A transaction writes to targets: partitions, and the group's offsets. */
#define TARGET_OFFSETS SIM_PARTITIONS_MAX
#define TARGETS (SIM_PARTITIONS_MAX + 1)

/* The state of one epoch.  It exists until the end of the run. */
struct producer_epoch {
	SLIST_ENTRY(producer_epoch) entry;
	int64_t producer;
	int16_t epoch;
	int32_t sequence[SIM_PARTITIONS_MAX];
	bool has_gap; /* the producer has given up a batch */
	uint32_t last_write[TARGETS];
	/* requests without a response that the servers may still handle */
	unsigned stray_writes[TARGETS], stray_adds[TARGETS];
	unsigned stray_blind_ends; /* see end_once() */
};

struct producer {
	struct kafka_client *client;
	struct kafka_history *history;
	const char *id;		      /* transactional ID, or NULL */
	struct producer_epoch *epoch; /* NULL before the first epoch */
	bool is_broken;		      /* it needs a new epoch */
	bool uses_kip890;
	/* the open transaction: */
	uint32_t transaction;
	bool is_added[TARGETS];
	unsigned adding_connection; /* connection of the last added target */
};

/* Get an epoch if necessary.  Return false after an error. */
bool producer_prepare(struct producer *);
/* Send a few batches.  Return true if all were acknowledged. */
bool producer_send(struct producer *, unsigned partition);

/* Send a request with one record and no producer ID to partition 0. */
bool producer_send_plain(struct kafka_client *, int node, uint32_t number);
/* Send such a request as an idempotent producer, with the epoch 0. */
bool producer_send_one(struct kafka_client *, int node, uint32_t number,
    int64_t producer, int32_t sequence);

void producer_begin(struct producer *);
/* Add a target to the transaction if necessary.  Return false on failure. */
bool producer_add(struct producer *, unsigned target);
/* Record a write to a target, in the open transaction if there is one. */
uint32_t producer_add_write(
    struct producer *, unsigned target, struct kafka_write);
/* Write the transactional ID, the producer ID and the epoch. */
void producer_put_identity(struct producer *);
void producer_end(struct producer *, bool commits);
void producer_free_epochs(struct kafka_history *);

#endif
