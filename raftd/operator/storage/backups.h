/*
 * backups.h - the CronJob of a RaftCluster, and the state of its backups.
 *
 * The status of a CronJob shows no failures, so the state comes from its jobs.
 */
#ifndef RAFTD_OPERATOR_STORAGE_BACKUPS_H
#define RAFTD_OPERATOR_STORAGE_BACKUPS_H

#include "raftd/operator/cluster.h"

/*
 * Read the CronJob and its jobs.  Unless the cluster is paused, update the
 * CronJob, and delete each job of an old template that blocks the next run.
 * A failed change becomes the cluster's problem.
 */
void backups_update(struct cluster *);
/* Return the condition BackedUp. */
struct condition backups_get_condition(const struct cluster *);

#endif
