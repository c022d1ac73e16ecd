/*
 * removal.h - the last step of a run: remove the stream group, and create a
 * key-value group in its place.
 */
#ifndef TESTS_SIM_ADMIN_REMOVAL_H
#define TESTS_SIM_ADMIN_REMOVAL_H

#include "tests/sim/admin/admin.h"

/* The cluster must be healthy, and the faults must have ended. */
void removal_run(struct admin *);

#endif
