/*
 * stream_restores.h - clients that restore and delete a third topic, and its
 * model (raftd/fsm/stream/streamrestore.h).
 *
 * Two restores with different numbers compete with each other and with ordinary
 * appends.  The model predicts the response to each command.  A restored batch
 * contains its own offset, so a read shows any duplicate or gap.
 */
#ifndef TESTS_SIM_STREAM_RESTORES_H
#define TESTS_SIM_STREAM_RESTORES_H

#include "tests/sim/kv_clients.h"

#define RESTORED_TOPIC "c"

struct stream_command;
struct topics;

/* Apply a committed command for RESTORED_TOPIC to the model. */
void stream_restore_apply(struct topics *, const struct stream_command *);
/* Turn the operation into the next step of a restore, or into a read. */
void stream_restore_create(struct sim *, struct op *, struct prng *);
/* Check a result, or an error that does not allow a retry. */
void stream_restore_response(
    struct sim *, struct op *, enum wire_status, struct mp_span result);

#endif
