/*
 * report.h - the status and events of a RaftCluster, and the operator's log.
 */
#ifndef RAFTD_OPERATOR_REPORT_H
#define RAFTD_OPERATOR_REPORT_H

#include "raftd/operator/cluster.h"
#include "raftd/operator/plan/plan.h"

enum report_kind {
	REPORT_STEP,	/* the step was taken */
	REPORT_REFUSED, /* a retry will probably fail, too */
	REPORT_FAILED,	/* a retry can succeed */
	REPORT_UNKNOWN, /* a read has failed */
};

struct report {
	enum report_kind kind;
	struct step step;
	struct errtext failure; /* of the step, or "" */
	/* If false, the status keeps the last known pods and members. */
	bool is_observed;
	bool has_queried; /* the servers, with or without an answer */
};

/* Print a line on standard error.  The cluster can be NULL. */
void report_log(const struct cluster *, const char *level, const char *event,
    const char *text);
void report_event(const struct cluster *, bool is_warning, const char *reason,
    const char *text);
/*
 * Write the status if it has changed, and send an event if the step is new.  A
 * resource that has replaced this one gets neither.
 */
int report_status(
    const struct cluster *, const struct report *, struct errtext *);

#endif
