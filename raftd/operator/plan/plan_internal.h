/*
 * plan_internal.h - the parts of the decision.
 *
 * Each plan_*() function returns true if it has chosen the step.
 */
#ifndef RAFTD_OPERATOR_PLAN_PLAN_INTERNAL_H
#define RAFTD_OPERATOR_PLAN_PLAN_INTERNAL_H

#include "raftd/operator/plan/plan.h"

struct plan {
	const struct view *v;
	struct step *step;
	enum phase phase; /* for the step that is chosen next */
	unsigned wanted;  /* pods that the resource asks for */
	unsigned servers; /* members of group 1 */
	unsigned used;	  /* members of groups with a leader, and view.needed */
	unsigned hosts;	  /* members of such a group other than group 1 */
	unsigned healthy; /* servers that are ready and in sync */
	/* the first group that has no leader or is changing, or NULL */
	const struct group_view *unsettled;
	/* Each such group has a loss, so waiting would not help. */
	bool is_calm;
};

/* Set the step, and return true. */
bool step_choose(struct plan *, enum step_kind, const char *reason,
    const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Wait until these pods work.  The format names the purpose. */
bool step_wait_for_pods(struct plan *, unsigned pods, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Wait until p->unsettled has a leader and a stable configuration. */
bool step_wait_for_group(struct plan *);

/* Return the pod with the highest number, or NO_POD. */
int pods_last(unsigned pods);
bool pods_are_majority(unsigned pods, unsigned voters);

/* Delete the last one of these claims. */
bool step_delete_claim(struct plan *, unsigned claims, const char *why);
bool plan_wait_for_claims(struct plan *);
bool plan_refuse_old_data(struct plan *);
bool plan_found(struct plan *);
bool plan_end_founding(struct plan *);
bool plan_start_pods(struct plan *);
bool plan_release_pods(struct plan *);

/* Remove a pod, so that the StatefulSet creates it again. */
bool step_replace_pod(struct plan *, int pod, const char *why);
bool plan_replace_failing_pod(struct plan *);
bool plan_replace_isolated_pod(struct plan *);
bool plan_require_full_stop(struct plan *);
bool plan_replace_broken_pod(struct plan *);
bool plan_replace_working_pod(struct plan *);
/* Add to the text of a blocked step which pod a person should look at. */
void plan_advise_restart(struct plan *);
enum budget plan_budget(const struct view *);

bool plan_note_survivors(struct plan *);
bool plan_wait_for_recovery(struct plan *);
/* Say why the claim of a pod in view.needed stays. */
bool step_keep_claim(struct plan *);
/* Name the remedy for p->unsettled, which has a loss. */
bool step_report_loss(struct plan *);
/*
 * Add to a step how to recover group 1.  Return false if a pod that may have
 * data does not respond.
 */
bool step_advise_recovery(struct plan *);

bool plan_add_servers(struct plan *);
bool plan_place_replicas(struct plan *);
bool plan_remove_servers(struct plan *);
bool plan_balance(struct plan *);

#endif
