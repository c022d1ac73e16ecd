/*
 * manifests.h - the Kubernetes objects that a RaftCluster needs.
 *
 * objects.json has their fixed parts.  In its strings, @KEY@ is replaced by a
 * value such as the name of the resource.  The caller owns each result.
 */
#ifndef RAFTD_OPERATOR_MANIFESTS_H
#define RAFTD_OPERATOR_MANIFESTS_H

#include "raftd/operator/cluster.h"

/* Return an object of objects.json, with the labels and the owner. */
json_t *manifest_object(const struct cluster *, const char *key);
json_t *manifest_set(const struct cluster *, unsigned replicas);
json_t *manifest_claim(const struct cluster *, int pod);
/* Return the CronJob for backups, even if the resource asks for none. */
json_t *manifest_cron_job(const struct cluster *);

#endif
