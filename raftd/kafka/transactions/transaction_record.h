/*
 * transaction_record.h - the state of a transactional ID, as a record in the
 * first group of the cluster (own_keys.h):
 *
 *	PRODUCER EPOCH OLD_PRODUCER OLD_EPOCH TIMEOUT TIME STATE NUMBER GROUP...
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
 * (raftd/fsm/stream/streamtxn.h).  The record cannot change again until all its
 * notes are deleted.  A group therefore learns the outcome of a transaction
 * before it sees the next one.
 *
 * These functions make no calls to raftd.
 */
#ifndef RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_RECORD_H
#define RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_RECORD_H

#include "raftd/kafka/cluster/kafka_cluster.h"
#include "raftd/kafka/cluster/own_keys.h"

#define TRANSACTION_RECORDS REGISTRY_OURS "transactions/"
#define TRANSACTION_NOTES OWN_KEYS_PREFIX "transactions/"
#define TRANSACTION_ID_MAX 255

enum transaction_state {
	TRANSACTION_READY, /* no transaction in this epoch yet */
	TRANSACTION_OPEN,
	TRANSACTION_COMMITTED,
	TRANSACTION_ABORTED,
};

struct transaction_record {
	uint64_t rev; /* 0: the record does not exist */
	int64_t producer;
	int16_t epoch;
	/* values before the last recovery, to detect a retry; -1: none */
	int64_t old_producer;
	int16_t old_epoch;
	int32_t timeout_ms;
	int64_t time; /* of the last write, in seconds since 1970 */
	enum transaction_state state;
	/* revision of the record before the transaction began */
	uint64_t number;
	uint32_t group[CLUSTER_STREAMS_MAX];
	unsigned groups;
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

bool transaction_has_group(const struct transaction_record *, uint32_t group);
/* Add a group.  Ignore a duplicate, and any group beyond the limit. */
void transaction_add_group(struct transaction_record *, uint32_t group);
/* Abort the open transaction, and fence its producer. */
void transaction_fence(struct transaction_record *);

struct own_key transaction_note_key(uint32_t group, uint64_t number);
/* Read the value of a note.  Return false if it is invalid. */
bool transaction_read_note(
    struct mp_span value, struct mp_span *id, bool *commits);
/* Write the parameters of stream.end. */
void transaction_put_end(
    struct mp_buf *, struct mp_span id, uint64_t number, bool commits);

#endif
