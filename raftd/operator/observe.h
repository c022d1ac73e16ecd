/*
 * observe.h - read a cluster's objects and members, and fill in its view.
 *
 * No read uses a cache, so each pass sees the effects of all earlier steps.
 */
#ifndef RAFTD_OPERATOR_OBSERVE_H
#define RAFTD_OPERATOR_OBSERVE_H

#include "raftd/operator/cluster.h"

extern const char *const phase_names[PHASE_COUNT];

/* Call these functions in this order. */
void observe_resource(struct cluster *);
int observe_claims(struct cluster *, struct errtext *);
int observe_pods(struct cluster *, struct errtext *);
/* Find out if the volumes allow a new cluster, unless there is a cluster. */
int observe_founding(struct cluster *, struct errtext *);
void observe_servers(struct cluster *);

/* Return true if a pod without an ID has found its volume empty. */
bool observe_is_empty(const struct cluster *, int pod);

/* Return the safety mode for changes.  The leader must run in that mode. */
const char *observe_mode(const struct cluster *);
/* Return the members of a group, by its index in the view. */
json_t *observe_members(const struct cluster *, unsigned group);

#endif
