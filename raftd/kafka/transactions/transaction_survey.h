/*
 * transaction_survey.h - the steps that ListTransactions and
 * DescribeTransactions share.
 *
 * Both requests read the first group through its leader.  Kafka distinguishes a
 * transaction whose outcome is decided from one that has ended in all its
 * partitions.  Here, the first kind still has notes (transaction_record.h).
 */
#ifndef RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_SURVEY_H
#define RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_SURVEY_H

#include "raftd/kafka/cluster/key_walk.h"
#include "raftd/kafka/transactions/transaction_record.h"

/* Kafka's states.  No transaction has one of the last two. */
enum survey_state {
	SURVEY_EMPTY,
	SURVEY_ONGOING,
	SURVEY_PREPARE_COMMIT,
	SURVEY_PREPARE_ABORT,
	SURVEY_COMPLETE_COMMIT,
	SURVEY_COMPLETE_ABORT,
	SURVEY_PREPARE_FENCE,
	SURVEY_DEAD,
	SURVEY_STATES
};

extern const char *const survey_state_names[SURVEY_STATES];

/* The state of a request begins with this structure, which starts zeroed. */
struct survey {
	struct key_walk walk;
	/* sorted numbers of the transactions that have notes, as uint64_t */
	struct mp_buf ending;
};

/* Call key_walk_start() with an error that makes the client retry. */
void survey_walk(struct request *, const char *prefix, key_walk_cb *,
    void (*next)(struct request *));
/* Read the notes as survey_walk() does.  survey_state() needs them. */
void survey_read_notes(struct request *, void (*next)(struct request *));
enum survey_state survey_state(
    const struct survey *, const struct transaction_record *);
/* Return true if a transaction in this state can make consumers wait. */
bool survey_is_running(enum survey_state);
void survey_release(struct survey *);

#endif
