/*
 * small_tables.h - key-value stores whose limits the clients of a run can
 * reach, see the knobs lease_limit, place_limit and step_keys.
 */
#ifndef TESTS_SIM_SMALL_TABLES_H
#define TESTS_SIM_SMALL_TABLES_H

#include "raftd/fsm/fsm.h"
#include "tests/sim/lock_model.h"
#include "tests/sim/swarm.h"

/* Give the limits of a run to its model, and to all new stores. */
void small_tables_set(const struct swarm *, struct lock_model *);
/* Return the state machine for keys, which has these limits. */
const struct fsm_ops *small_tables_ops(void);

#endif
