/*
 * producer_ids.h - issue the epochs of transactional producers.
 */
#ifndef RAFTD_KAFKA_TRANSACTIONS_PRODUCER_IDS_H
#define RAFTD_KAFKA_TRANSACTIONS_PRODUCER_IDS_H

#include "raftd/kafka/transactions/transaction_steps.h"

/*
 * Give the record its next epoch.  A new record, or one whose epochs are used
 * up, needs a new producer ID.  In that case, request the ID and return false.
 * The request then continues with `again`, which must check transaction.error.
 */
bool producer_next_epoch(struct request *, struct transaction_record *,
    void (*again)(struct request *));

#endif
