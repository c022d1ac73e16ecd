/*
 * transaction_record.h - the state of a transactional ID, as a record in the
 * first group of the cluster (own_keys.h):
 *
 *	PRODUCER EPOCH OLD_PRODUCER OLD_EPOCH TIMEOUT TIME STATE NUMBER GROUP...
 *	[+TARGET,TARGET,...]
 *
 * This record alone decides the outcome of a transaction.  Each write of the
 * record is conditional on the revision that was read, so no server keeps any
 * state of transactions in memory.
 *
 * While the transaction is open, the record lists the stream groups that it may
 * write to.  The write that commits or aborts it also puts a note for each of
 * these groups:
 *
 *	raftkit/kafka/transactions/GROUP/NUMBER	"commit ID" or "abort ID"
 *
 * A note is deleted after stream.end has succeeded in its group
 * (raftd/fsm/stream/state/streamtxn.h).  The record cannot change again until
 * all its notes are deleted.  A group therefore learns the outcome of a
 * transaction before it sees the next one.
 *
 * An open transaction also lists its targets: the partitions and consumer
 * groups that the client has added.  A write is checked against this list, and
 * then names the number of the transaction.  The list only grows, and the
 * stream group refuses the number once the transaction has ended.  The check
 * therefore still holds when the write is applied.  Without a list, every
 * target is allowed.
 *
 * These functions make no calls to raftd.
 */
#ifndef RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_RECORD_H
#define RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_RECORD_H

#include "raftd/kafka/cluster/kafka_cluster.h"
#include "raftd/kafka/cluster/own_keys.h"

#define TRANSACTION_RECORDS REGISTRY_OURS "transactions/"
#define TRANSACTION_ID_MAX 255
/* Each write reads the list of targets, so a longer list is dropped. */
#define TRANSACTION_TARGETS_MAX 1024

enum transaction_state {
	TRANSACTION_READY, /* no transaction in this epoch yet */
	TRANSACTION_OPEN,
	TRANSACTION_COMMITTED,
	TRANSACTION_ABORTED,
};

/* A set of stream groups. */
struct transaction_groups {
	uint32_t group[CLUSTER_STREAMS_MAX];
	unsigned count;
};

struct transaction_record {
	uint64_t rev; /* 0: the record does not exist */
	int64_t producer;
	int16_t epoch;
	/* Values before the producer raised its epoch, to detect a retry; -1:
	 * none.  After a timeout, only old_epoch is set. */
	int64_t old_producer;
	int16_t old_epoch;
	int32_t timeout_ms;
	/* seconds since 1970: the start of an open transaction, or else the
	 * last write */
	int64_t time;
	enum transaction_state state;
	/* revision of the record before the transaction began */
	uint64_t number;
	struct transaction_groups groups;
	bool lists_targets;
	uint64_t target[TRANSACTION_TARGETS_MAX]; /* sorted */
	unsigned targets;
};

/* Parse a record.  Return false if it is invalid. */
bool transaction_parse(
    struct mp_span text, uint64_t rev, struct transaction_record *);
/* Write the parameters of the `get` for a record. */
void transaction_put_get(struct mp_buf *, struct mp_span id);
/* Read the reply of that `get`.  Return false after an error. */
bool transaction_read(const struct client_reply *, struct transaction_record *);
/*
 * Write the parameters of the `txn` that replaces the record `from` with `to`.
 * If `to` is NULL, delete the record.  `now_ms` is the time since 1970.
 */
void transaction_put_write(struct mp_buf *, struct mp_span id,
    const struct transaction_record *from, const struct transaction_record *to,
    uint64_t now_ms);

bool transaction_has_group(const struct transaction_groups *, uint32_t group);
/* Add a group.  Ignore a duplicate, and any group beyond the limit. */
void transaction_add_group(struct transaction_groups *, uint32_t group);

/* Return the target for a partition, or for the offsets of a consumer group. */
uint64_t transaction_partition_target(struct mp_span topic, uint16_t number);
uint64_t transaction_offsets_target(struct mp_span consumers);
bool transaction_has_target(const struct transaction_record *, uint64_t target);
/*
 * Return true if the record lists the partitions of its open transaction.  With
 * transaction version 2, the client does not announce them.
 */
bool transaction_lists_partitions(const struct transaction_record *);
/* Add a target.  Drop the list if the record could exceed len_max bytes. */
void transaction_add_target(
    struct transaction_record *, uint64_t target, size_t len_max);

/* Begin the next transaction, unless one is open. */
void transaction_begin(struct transaction_record *);
/* Abort the open transaction after its timeout, and raise the epoch. */
void transaction_fence(struct transaction_record *);
/* Return true if the producer's transaction was aborted at its timeout. */
bool transaction_has_timed_out(
    const struct transaction_record *, int64_t producer, int16_t epoch);

/* Read the value of a note.  Return false if it is invalid. */
bool transaction_read_note(
    struct mp_span value, struct mp_span *id, bool *commits);
/* Write the parameters of stream.end. */
void transaction_put_end(
    struct mp_buf *, struct mp_span id, uint64_t number, bool commits);

#endif
