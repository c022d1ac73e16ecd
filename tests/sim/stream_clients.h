/*
 * stream_clients.h - operations of the clients of a stream group.  They append
 * records, with and without sequence numbers, read, trim, and commit positions.
 *
 * kv_clients.c sends the requests as it does for keys.  This file encodes them
 * and checks the responses (stream_model.h).  With the knob compound_ppm, it
 * passes some operations to stream_txn_clients.c and stream_cleaners.c.
 */
#ifndef TESTS_SIM_STREAM_CLIENTS_H
#define TESTS_SIM_STREAM_CLIENTS_H

#include "tests/sim/kv_clients.h"

void streams_sim_init(struct sim *);
void streams_sim_free(struct stream_clients *);

/* Choose a new operation. *seq is the last number in its client's session. */
void streams_sim_next(struct sim *, struct op *, struct prng *, uint64_t *seq);
/* Encode the request of an operation. */
void streams_sim_encode(struct sim *, const struct op *, struct mp_buf *);
void streams_sim_result(struct sim *, struct op *, struct mp_span result);
/* Handle an error that does not allow a retry. */
void streams_sim_error(struct sim *, struct op *, const struct wire_error *);
/* Handle a result or such an error, if the operation has op->command. */
void streams_sim_response(
    struct sim *, struct op *, enum wire_status, struct mp_span result);
/* Return true if the operation can be sent again, even without a session. */
bool streams_sim_is_repeatable(const struct op *);
/* Called when the operation is complete, successful or not. */
void streams_sim_finished(struct sim *, const struct op *);

/* Return the operation with this number in a client's session, or 0. */
uint64_t streams_sim_op(const struct sim *, unsigned client, uint64_t seq);

/* For stream_txn_clients.c and stream_cleaners.c: */

/* Begin a command with this number of params, of which name is the first. */
void streams_sim_begin(
    struct mp_buf *, const char *method, const char *name, uint32_t params);
/* Add the options of a numbered batch: STREAM_PRODUCER_PAIRS pairs. */
#define STREAM_PRODUCER_PAIRS 3
void streams_sim_put_producer(struct mp_buf *, const struct op *);
/* Write the list of positions for stream.commit.  Offset 2^64-1 deletes. */
void streams_sim_put_position(
    struct mp_buf *, const struct op *, uint64_t topic_id, uint64_t epoch);

/* Return the hash of the next position in a list; 0 if it is invalid. */
uint64_t streams_sim_read_position(struct mp_cur *);
/* The same for the committed position in a result of stream.positions. */
uint64_t streams_sim_committed(const struct mp_map *);

#endif
