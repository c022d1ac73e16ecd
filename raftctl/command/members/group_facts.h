/*
 * group_facts.h - collect what decides the failures that a group survives.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_GROUP_FACTS_H
#define RAFTCTL_COMMAND_MEMBERS_GROUP_FACTS_H

#include "raftctl/command/members/placement.h"
#include "raftctl/lib/placement/tolerance.h"

/*
 * Fill the facts from the leader's list of members, in its order.  The group
 * must have been located; NULL is group 1.  The facts point into the placement.
 */
void placement_get_facts(const struct placement *, const struct placed_group *,
    struct tolerance_facts *);

#endif
