/*
 * recovery.h - recover from a lost majority.
 */
#ifndef TESTS_SIM_ADMIN_RECOVERY_H
#define TESTS_SIM_ADMIN_RECOVERY_H

#include "tests/sim/admin/admin.h"

/* Destroy a majority of the machines, if a minority has all data. */
void recovery_lose_majority(struct admin *);
/* Follow "Several servers remain" in raftkit-recovery(7). */
void recovery_run(struct admin *);

#endif
