/*
 * plan.h - decide the operator's next step.
 *
 * The decision is a pure function of one view.  It needs no memory of earlier
 * steps, so the operator can be killed at any moment.
 *
 * Invariants: no step takes an in-sync majority away from a group, except that
 * zero replicas stop all pods.  That includes a majority which only waits for
 * the restart of a container.  No step deletes the claim of a member, or one
 * that may have the last replica of a group.
 * Founders are chosen only before the first pod exists.  No pod learns that it
 * is a founder while any claim may have the data of an earlier cluster.
 */
#ifndef RAFTD_OPERATOR_PLAN_PLAN_H
#define RAFTD_OPERATOR_PLAN_PLAN_H

#include "raftd/operator/plan/view.h"

#define PLAN_REPLICAS_MIN 3 /* of each group, if there are enough pods */

enum step_kind {
	STEP_DONE,	   /* the cluster matches the resource */
	STEP_WAIT,	   /* the cluster is expected to advance by itself */
	STEP_BLOCKED,	   /* a failure or a refusal needs a person */
	STEP_RECORD,	   /* store the cluster ID in the status */
	STEP_WRITE_CLAIM,  /* pod, id, founders, survivors: set a claim */
	STEP_CHECK_CLAIM,  /* the same, for a founder that has no data */
	STEP_DELETE_CLAIM, /* pod */
	STEP_SCALE,	   /* replicas: create or change the StatefulSet */
	STEP_INFORM_POD,   /* pod: copy the ID and founders from its claim */
	STEP_EVICT_POD,	   /* pod: it is ready, so ask the budget */
	STEP_DELETE_POD,   /* pod: only if it is unchanged, and so not ready */
	STEP_RECONCILE,	   /* group, voters, learners */
	STEP_MOVE,	   /* group, pod, to: move a replica */
	STEP_GROW,	   /* group, to: add a replica */
	STEP_BALANCE,	   /* spread the leaders of the groups */
};

struct step {
	enum step_kind kind;
	enum phase phase;
	const char *reason; /* one word, for events and conditions */
	char text[640];
	int pod, to;
	unsigned group; /* index in view.group */
	unsigned voters, learners, replicas, founders, survivors;
	uint64_t id;
	enum budget budget; /* with a step of any kind */
};

void plan_next_step(const struct view *, struct step *);
/* Append to the text of a step, as far as it has room. */
void step_append(struct step *, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
