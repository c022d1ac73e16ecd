/*
 * founding.h - found the cluster with `raftctl init`, and check that servers
 * without their volumes do not found it again.
 */
#ifndef TESTS_SIM_ADMIN_FOUNDING_H
#define TESTS_SIM_ADMIN_FOUNDING_H

#include "tests/sim/admin/admin.h"

/* Found the cluster, despite interruptions, crashes and broken links. */
void founding_run(struct admin *);
/* In a healthy cluster, run a majority without their volumes for a while. */
void founding_lose_volumes(struct admin *);

#endif
