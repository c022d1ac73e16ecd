/*
 * survivors.h - find out which pods have data that a recovery needs.
 *
 * A pod counts as empty only if it says so, or has never had a volume.
 * `raftctl recover plan` finds the replicas of the groups.
 */
#ifndef RAFTD_OPERATOR_STORAGE_SURVIVORS_H
#define RAFTD_OPERATOR_STORAGE_SURVIVORS_H

#include "raftd/operator/cluster.h"

/* Complete the view.  Call observe_servers() first. */
void survivors_observe(struct cluster *);

#endif
