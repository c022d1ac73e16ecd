/*
 * txn_clients.h - the operations txn, incr and list of the clients.
 *
 * They use the keys of the other operations, and some counters.  Values in
 * comparisons and filters are close to the current ones, so that both results
 * are frequent.  kv_clients.c sends the requests.  This file creates them and
 * checks the responses (model.h).
 */
#ifndef TESTS_SIM_TXN_CLIENTS_H
#define TESTS_SIM_TXN_CLIENTS_H

#include "tests/sim/kv_clients.h"

/* Write op->command for OP_TXN, OP_INCR or OP_LIST. */
void txns_sim_create(struct sim *, struct op *, struct prng *);
/*
 * Check a result, or an error that does not allow a retry.  Return the outcome.
 */
enum op_outcome txns_sim_response(
    struct sim *, struct op *, enum wire_status, struct mp_span result);

#endif
