/*
 * transaction_steps.h - read and change the record of a transactional ID
 * (transaction_record.h) on behalf of a request.
 *
 * Each step calls raftd, stores any error in transaction.error, and then
 * continues with the function `next`.  A step never retries.  If another
 * request has changed the record meanwhile, the client gets an error that it
 * retries.
 *
 * The coordinator of a transactional ID is chosen like that of a consumer group
 * (coordinator.h).  Any server could change the record safely.  But a server
 * that was cut off could execute an old EndTxn during the next transaction.
 * The coordinator therefore confirms that it still leads its stream group.
 */
#ifndef RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_STEPS_H
#define RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_STEPS_H

#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/transactions/transaction_record.h"

/* The state of a request with a transactional ID. */
struct transaction {
	struct mp_span id; /* points into the request */
	/* arguments of the request; Produce has them in its batches instead */
	int64_t producer;
	int16_t epoch;
	int32_t timeout_ms;
	bool commits;
	int64_t new_producer; /* for InitProducerId; -1: none was issued */
	enum kafka_error error;
	struct transaction_record record;
	/* stream groups to add to the transaction; only `group` is used */
	struct transaction_record wanted;
	/* stream groups that have applied the end of the transaction */
	struct transaction_record delivered;
	void (*next)(struct request *);
};

/*
 * Create r->transaction, which is freed with the request.  If memory runs out,
 * reject the request and return false.
 */
bool transaction_new(struct request *, struct mp_span id);

/*
 * Read the record for a request to the coordinator.  Also check that this
 * server is the coordinator, and that the client may use the ID.
 */
void transaction_load(struct request *, void (*next)(struct request *));
/*
 * Replace the record.  If this ends a transaction, also end it in the stream
 * groups that have a replica on this server.
 */
void transaction_store(struct request *, const struct transaction_record *,
    void (*next)(struct request *));
/* Check that the loaded record belongs to this producer and epoch. */
enum kafka_error transaction_check_producer(
    const struct transaction *, int64_t producer, int16_t epoch);

/*
 * Add transaction.wanted to the loaded record.  If no transaction is open,
 * begin one.
 */
void transaction_extend(struct request *, void (*next)(struct request *));
/* Add the stream groups of the request's partitions to transaction.wanted. */
void transaction_want_parts(struct request *);

/*
 * Prepare the writes of Produce or TxnOffsetCommit.  Read the record, and add
 * transaction.wanted to an open transaction.
 */
void transaction_join(struct request *, void (*next)(struct request *));
/*
 * Check a write to a stream group after transaction_join().  All temporary
 * errors are reported as COORDINATOR_NOT_AVAILABLE.
 */
enum kafka_error transaction_check_write(const struct transaction *,
    int64_t producer, int16_t epoch, uint32_t group);
/* Write the options that put a write into the transaction. */
#define TRANSACTION_OPTIONS 3
void transaction_put_options(struct mp_buf *, const struct transaction *);

#endif
