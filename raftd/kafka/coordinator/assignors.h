/*
 * assignors.h - choose the target of each partition (partition_owners.h).
 *
 * "uniform" gives the members equal numbers of partitions, as far as their
 * subscriptions allow, and moves as few partitions as possible.  "range" gives
 * each subscriber of a topic a range of its partitions.  A member thus gets the
 * same partitions of all topics with the same size and subscribers.
 */
#ifndef RAFTD_KAFKA_COORDINATOR_ASSIGNORS_H
#define RAFTD_KAFKA_COORDINATOR_ASSIGNORS_H

#include "raftd/kafka/coordinator/consumer_group.h"

#define ASSIGNOR_UNIFORM "uniform"
#define ASSIGNOR_RANGE "range"

/* Return the assignor that most members ask for; the default is "uniform". */
const char *assignors_choose(const struct group *);
/*
 * Set the targets.  Return false if out of memory, or if the limit of work was
 * reached.  Another call then continues.
 */
bool assignors_run(struct group *);

#endif
