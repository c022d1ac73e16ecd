/*
 * members.h - changes of servers.
 */
#ifndef TESTS_SIM_ADMIN_MEMBERS_H
#define TESTS_SIM_ADMIN_MEMBERS_H

#include "tests/sim/admin/admin.h"

/*
 * Set up a new machine as a wanted member, at this address or with 0 at any.
 * Return its node.
 */
unsigned members_add_machine(struct admin *, unsigned address);
/*
 * Run the commands that give the cluster the wanted servers.  Return false if
 * one fails or continues, or if a group has no leader.
 */
bool members_converge(struct admin *);
/* Return true if `wait ready` succeeds in all groups that are not doomed. */
bool members_are_ready(struct admin *);

#endif
