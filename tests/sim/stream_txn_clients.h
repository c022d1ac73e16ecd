/*
 * stream_txn_clients.h - transactions of the clients of a stream group.
 *
 * Several clients share an owner, and do not wait for each other.  Some also
 * use an earlier number on purpose.  Writes and ends therefore arrive late,
 * early and repeatedly.  The same holds for the generations of readers,
 * and for the IDs of topics.  stream_clients.c calls these functions.
 */
#ifndef TESTS_SIM_STREAM_TXN_CLIENTS_H
#define TESTS_SIM_STREAM_TXN_CLIENTS_H

#include "tests/sim/kv_clients.h"
#include "tests/sim/stream_model.h"

struct stream_owners {
	uint64_t ended[TOPICS_OWNERS]; /* the next number is the current one */
	uint64_t generation;	       /* grows with each stream.fence */
	uint64_t topic_id;	       /* grows with each stream.reset */
};

/* Choose op->stream_op, and write op->command. */
void stream_txns_create(
    struct sim *, struct stream_owners *, struct op *, struct prng *);
/* Check a result, or an error that does not allow a retry. */
void stream_txns_response(
    struct sim *, struct op *, enum wire_status, struct mp_span result);

#endif
