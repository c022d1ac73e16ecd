/*
 * strangers.h - servers that bring a history which is not the cluster's.
 */
#ifndef TESTS_SIM_ADMIN_STRANGERS_H
#define TESTS_SIM_ADMIN_STRANGERS_H

#include "tests/sim/admin/admin.h"

/* Copy the directory of a server, change the cluster, and restore the copy. */
void strangers_restore_old_copy(struct admin *);
/* Add a server at the address of a dead server of a second cluster. */
void strangers_survive_as_copy(struct admin *);
void strangers_meet_neighbour(struct admin *);

#endif
