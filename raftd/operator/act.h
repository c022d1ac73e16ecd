/*
 * act.h - carry out a step of the plan.
 *
 * No step waits for more than a few seconds, so none follows an outdated
 * resource for long.  A later pass completes a change that needs more time.
 */
#ifndef RAFTD_OPERATOR_ACT_H
#define RAFTD_OPERATOR_ACT_H

#include "raftd/operator/cluster.h"
#include "raftd/operator/plan/plan.h"

/*
 * Return 0 or -errno.  If the policy for changes or the disruption budget
 * delays the step, change it to a STEP_WAIT.
 */
int act(struct cluster *, struct step *, struct errtext *);

#endif
