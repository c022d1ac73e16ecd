/*
 * history.h - what Kafka clients wrote and read, and the checks of it.
 *
 * A write is a record or a commit of an offset.  Its number is unique, and is
 * the value of the record or the committed offset.  Clients report each result
 * at once, so a violation ends the run when it becomes visible.
 *
 * check_records.c finds records that are lost, duplicated or reordered, offsets
 * with two records, aborted reads and torn transactions.  A consumer gets each
 * record, or an error if the record was deleted or has expired.
 * check_offsets.c finds committed offsets that are lost or move back, and
 * commits of an expelled member that land after its successor has read the
 * offset.
 *
 * A producer without KIP-890 keeps its epoch, so the servers cannot always tell
 * which transaction a stray request belongs to.  producer.c sets `is_adopted`
 * and `is_unchecked` in exactly these cases.
 */
#ifndef TESTS_SIM_GATEWAYS_KAFKA_HISTORY_H
#define TESTS_SIM_GATEWAYS_KAFKA_HISTORY_H

#include "tests/sim/gateways/kafka/requests.h"

struct kafka_transaction {
	bool is_commit_asked;
	bool is_committed; /* acknowledged, or one of its writes was read */
	bool is_unchecked; /* a stray EndTxn may end it at any time */
	uint32_t skipped; /* one of its records that a consumer skipped, or 0 */
};

struct kafka_write {
	unsigned partition;
	uint32_t transaction; /* 0: none */
	/* previous write of this kind with the same producer and epoch, or 0 */
	uint32_t previous;
	/* number of the next write when this one was acknowledged; 0: it was
	 * not */
	uint32_t acked_before;
	bool is_adopted; /* it may have become part of a later transaction */
	/* for a record: */
	int64_t offset; /* -1: unknown */
	uint64_t sent_ns;
	/* for a commit: */
	uint64_t rank; /* see rank_of() in member.c; 0 for a record */
	bool was_read;
};

/* One offset of a partition. */
struct log_slot {
	uint32_t record;	  /* 0: unknown */
	bool is_read, is_skipped; /* by a consumer with read_committed */
};

struct partition_history {
	struct log_slot *slot;
	size_t slot_cap;
	int64_t end;	 /* after the highest known offset */
	int64_t trimmed; /* highest offset in a DeleteRecords request */
	/* the last read of the committed offset by the highest rank */
	uint64_t reader_rank;
	uint32_t read_commit;
	int32_t owner_epoch; /* highest at which a heartbeat has gained it */
};

struct kafka_history {
	struct world *world;
	unsigned partitions;
	struct partition_history partition[SIM_PARTITIONS_MAX];
	/* Both arrays begin at index 1. */
	struct kafka_write *write;
	struct kafka_transaction *transaction;
	size_t write_cap, transaction_cap;
	uint32_t writes, transactions;
	SLIST_HEAD(, producer_epoch) epochs; /* owned by producer.c */
	/* the member that assigned the partitions, by generation */
	unsigned *assigner;
	size_t assigner_cap;
	uint32_t joins; /* requests for member IDs, plus their responses */
	unsigned stray_commits; /* outside of transactions */
	unsigned writers;	/* tasks that still write */
};

/* history.c */
struct kafka_history *history_new(struct world *);
void history_free(struct kafka_history *);
uint32_t history_add_write(struct kafka_history *, struct kafka_write);
uint32_t history_add_transaction(struct kafka_history *);
void history_acknowledge(struct kafka_history *, uint32_t write);

/* check_records.c */
void check_record_offset(struct kafka_history *, uint32_t record,
    unsigned partition, int64_t offset);
/* A client that reads only committed data has received this write. */
void check_committed_read(struct kafka_history *, uint32_t write);
/* Such a consumer has passed an offset without receiving a record. */
void check_skipped(struct kafka_history *, unsigned partition, int64_t offset);
/* A consumer was told that the records from `offset` to `start` are gone. */
void check_expired(
    struct kafka_history *, unsigned partition, int64_t offset, int64_t start);
void check_transaction_committed(struct kafka_history *, uint32_t transaction);
/* Check the order of all records, at the end of a run. */
void check_record_order(struct kafka_history *);

/* check_offsets.c */
struct offset_read {
	unsigned partition;
	/* at the start of the read: */
	uint32_t newest; /* the newest commit that has taken effect */
	uint64_t reader_rank;
	uint32_t read_commit;
};
struct offset_read check_begin_offset_read(
    struct kafka_history *, unsigned partition);
/* `rank` is that of the reader, or 0.  `offset` is -1 for none. */
void check_offset_read(struct kafka_history *, const struct offset_read *,
    uint64_t rank, int64_t offset);
/* A commit has succeeded that began when `newest` was the owner's epoch. */
void check_owner(struct kafka_history *, int32_t owned_since, int32_t newest);
void check_assignment(
    struct kafka_history *, int32_t generation, unsigned assigner);

#endif
