/*
 * transaction_expiry.h - abort transactions after their timeout, and delete the
 * records of unused transactional IDs.
 *
 * The leader of a stream group asks the group for overdue transactions.  If the
 * record (transaction_record.h) shows that such a transaction is still open,
 * the leader aborts it there.  Otherwise the leader ends it in the group, with
 * the outcome from the record.  An open transaction therefore cannot block
 * consumers permanently, even if its record was lost.
 */
#ifndef RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_EXPIRY_H
#define RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_EXPIRY_H

#include "raftd/kafka/cluster/own_calls.h"
#include "raftd/kafka/transactions/transaction_record.h"

struct transaction_expiry {
	/* search for overdue transactions */
	struct own_call call;
	uint64_t next_ns;
	unsigned at; /* index in the cluster's list of groups */
	uint8_t id[TRANSACTION_ID_MAX];
	size_t id_len;
	uint64_t number;
	/* search for unused IDs */
	struct own_call sweep_call;
	uint64_t sweep_ns;
	struct own_key after; /* last record that was checked */
};

/* Start the searches that are due.  Called regularly. */
void transaction_expiry_poll(struct kafka *);

#endif
