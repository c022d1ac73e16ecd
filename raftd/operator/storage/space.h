/*
 * space.h - find a group that refuses writes because it has no space.
 */
#ifndef RAFTD_OPERATOR_STORAGE_SPACE_H
#define RAFTD_OPERATOR_STORAGE_SPACE_H

#include "raftd/operator/cluster.h"

/* Query the leader of each group, and return the condition OutOfSpace. */
struct condition space_get_condition(const struct cluster *);

#endif
