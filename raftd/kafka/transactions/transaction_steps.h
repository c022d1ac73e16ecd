/*
 * transaction_steps.h - read and change the record of a transactional ID
 * (transaction_record.h) on behalf of a request.
 *
 * Each step calls raftd, stores any error in transaction.error, and then
 * continues with the function `next`.  If another request has changed the
 * record meanwhile, the client gets an error that it retries.  Only
 * transaction_join() retries by itself, because parallel writes often conflict.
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
	/* arguments of the request; for Produce, of its first batch */
	int64_t producer;
	int16_t epoch;
	int32_t timeout_ms;
	bool commits;
	/* the version of the request knows TRANSACTION_ABORTABLE */
	bool knows_abortable;
	bool is_java; /* see transaction_timeout_error() */
	/* transaction version 2: the write itself can begin a transaction */
	bool is_implicit;
	/* number of the transaction that the write has joined; 0: none yet */
	uint64_t joined;
	/* For the retries of transaction_join(): the revision of the record in
	 * the last attempt, how many may still follow without a pause, and the
	 * last group that was checked. */
	uint64_t tried_rev;
	unsigned quick_tries;
	uint32_t checked_group;
	int64_t new_producer; /* see producer_ids.h; -1: none was issued */
	enum kafka_error error;
	struct transaction_record record;
	/* stream groups to add to the transaction */
	struct transaction_groups wanted;
	/* stream groups that have applied the end of the transaction */
	struct transaction_groups delivered;
	void (*next)(struct request *);
	void (*after_join)(struct request *); /* see transaction_join() */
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
 * Return the error for a write or a commit of transaction version 2 whose
 * transaction has timed out.  No error suits all clients.  franz-go recovers
 * only from TRANSACTION_ABORTABLE, which is fatal for Kafka Streams.  Java
 * therefore gets the error of a fenced producer, as from Kafka.
 */
enum kafka_error transaction_timeout_error(const struct transaction *);
/*
 * Return the error for a write whose transaction has ended after the write was
 * checked.  The cause may be a timeout.  If the producer was replaced instead,
 * it learns that when it aborts.
 */
enum kafka_error transaction_ended_error(const struct transaction *);

/* Return the loaded record.  If no transaction is open, begin one in it. */
struct transaction_record transaction_opened(const struct request *);
/*
 * Add transaction.wanted to a result of transaction_opened(), and store it if
 * it differs from the loaded record.
 */
void transaction_extend(struct request *, struct transaction_record *,
    void (*next)(struct request *));
/* Add the stream groups of the request's partitions to transaction.wanted. */
void transaction_want_parts(struct request *);

/*
 * Prepare the writes of Produce or TxnOffsetCommit.  Read the record, and add
 * transaction.wanted to the transaction.  If the step is repeated, the request
 * stays in the transaction that it joined first.
 */
void transaction_join(struct request *, void (*next)(struct request *));
/*
 * Check a write to a stream group after transaction_join().  All temporary
 * errors are reported as COORDINATOR_NOT_AVAILABLE.
 */
enum kafka_error transaction_check_write(const struct transaction *,
    int64_t producer, int16_t epoch, uint32_t group, uint64_t target);
/* Write the options that put a write into the transaction. */
#define TRANSACTION_OPTIONS 3
void transaction_put_options(struct mp_buf *, const struct transaction *);

#endif
