/*
 * founding.h - found the cluster with `raftctl init`, and check that servers
 * without their volumes found neither the cluster nor a new group again.
 */
#ifndef TESTS_SIM_ADMIN_FOUNDING_H
#define TESTS_SIM_ADMIN_FOUNDING_H

#include "tests/sim/admin/admin.h"

/* Found the cluster, despite interruptions, crashes and broken links. */
void founding_run(struct admin *);
/* In a healthy cluster, run a majority without their volumes for a while. */
void founding_lose_volumes(struct admin *);
/* Write to a new group that is cut off from group 1, and delete its files. */
void founding_lose_young_group(struct admin *);

#endif
