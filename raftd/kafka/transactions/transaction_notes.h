/*
 * transaction_notes.h - end transactions in the stream groups that this server
 * leads.
 *
 * The coordinator normally delivers the outcome of a transaction itself.  A
 * note (transaction_record.h) remains if the coordinator has failed, or has no
 * replica of the stream group.  The leader of that group then calls stream.end
 * and deletes the note.  After an error, the next poll finds the note again.
 */
#ifndef RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_NOTES_H
#define RAFTD_KAFKA_TRANSACTIONS_TRANSACTION_NOTES_H

#include "raftd/kafka/cluster/own_calls.h"

#define DELIVERIES_MAX 256 /* notes that are processed in parallel */

struct delivery {
	struct own_call
	    call; /* first member, so a callback can find the rest */
	uint32_t group;
	uint64_t number;
};

/* Process a note.  `name` is GROUP/NUMBER. */
void transaction_handle_note(
    struct kafka *, struct mp_span name, struct mp_span value);

#endif
