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

#include "raftd/kafka/cluster/kafka_request.h"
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

/* Process one key of survey_walk().  `name` is the rest after the prefix. */
typedef void survey_cb(
    struct request *, struct mp_span name, struct mp_span value, uint64_t rev);

/* The state of a request begins with this structure, which starts zeroed. */
struct survey {
	/* sorted numbers of the transactions that have notes, as uint64_t */
	struct mp_buf ending;
	/* the current walk: */
	const char *prefix;
	survey_cb *visit;
};

/*
 * Visit all keys with a prefix in the first group, and then continue with
 * next().  Stop early if r->error is set, and set it if a call fails.
 */
void survey_walk(struct request *, const char *prefix, survey_cb *,
    void (*next)(struct request *));
/* Read the notes as survey_walk() does.  survey_state() needs them. */
void survey_read_notes(struct request *, void (*next)(struct request *));
enum survey_state survey_state(
    const struct survey *, const struct transaction_record *);
/* Return true if a transaction in this state can make consumers wait. */
bool survey_is_running(enum survey_state);
void survey_release(struct survey *);

#endif
