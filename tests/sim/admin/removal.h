/*
 * removal.h - create groups, remove them, and create them again.
 */
#ifndef TESTS_SIM_ADMIN_REMOVAL_H
#define TESTS_SIM_ADMIN_REMOVAL_H

#include "tests/sim/admin/admin.h"

/* Create each doomed or missing group again.  Return false after an error. */
bool removal_renew_doomed(struct admin *);
/* Remove a key-value group, and use its successor at once. */
void removal_renew_any(struct admin *);
/* Remove the stream group, as the last step of a run without faults. */
void removal_run(struct admin *);

#endif
