/*
 * spread_zones.h - find the move that returns a replica to a zone of its own.
 *
 * During the outage of a zone, rebuild-after puts its replicas into the other
 * zones.  The next outage could then take the majority of a group.
 *
 * Each move goes to a zone with fewer voters than remain in the zone that it
 * leaves, so the moves come to an end.  The function is pure.
 */
#ifndef RAFTCTL_LIB_PLACEMENT_SPREAD_ZONES_H
#define RAFTCTL_LIB_PLACEMENT_SPREAD_ZONES_H

#include "raftctl/lib/placement/plan.h"

/*
 * Find the first of the moves after which a group survives the loss of more
 * zones.  Use only servers of `targets`, and move no replica that a command may
 * have placed by name.  Return false if there are no such moves.
 */
bool spread_find_move(const struct plan *, const struct plan_group *,
    uint32_t targets, int *from, int *to);

#endif
