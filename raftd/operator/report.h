/*
 * report.h - the status and events of a RaftCluster, and the operator's log.
 */
#ifndef RAFTD_OPERATOR_REPORT_H
#define RAFTD_OPERATOR_REPORT_H

#include "raftd/operator/cluster.h"
#include "raftd/operator/plan.h"

/* Print a line on standard error.  The cluster can be NULL. */
void report_log(const struct cluster *, const char *level, const char *event,
    const char *text);
void report_event(const struct cluster *, bool is_warning, const char *reason,
    const char *text);
/*
 * Write the status if it has changed, and send an event if the step is new.
 * `failure` is the reason why the step has failed, or NULL.
 */
int report_step(const struct cluster *, const struct step *,
    const char *failure, struct errtext *);

#endif
