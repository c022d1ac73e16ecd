/*
 * wishes.h - changes of replicas, which the servers finish by themselves.
 */
#ifndef TESTS_SIM_ADMIN_WISHES_H
#define TESTS_SIM_ADMIN_WISHES_H

#include "tests/sim/admin/admin.h"

/* Run a few commands, without waiting for those that are interrupted. */
void wishes_make(struct admin *);
/* Move the replica of a group away from a node, if there is room for it. */
bool wishes_move(struct admin *, uint32_t group, unsigned from);
/* Let a leader lose the entry that adds a replica. */
void wishes_lose_addition(struct admin *);
/* Destroy a machine, and check that rebuild-after moves its replicas. */
void wishes_await_rebuild(struct admin *);

#endif
