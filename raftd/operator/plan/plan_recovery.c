/*
 * plan_recovery.c - steps and advice after a group has lost its majority.
 *
 * Only a person starts a recovery.  The operator notes in the claims which pods
 * may have data.  The script "pod" must reach all these pods, and the operator
 * keeps a noted claim until it has seen the replicas on that volume.
 */
#include "raftd/operator/plan/plan_internal.h"

#define SCRIPT "/usr/share/raftkit/kubernetes/pod"
#define SEE ", see \"Lost volumes\" in raftkit-kubernetes(7)"
#define SEE_GROUPS ", see \"Lost groups\" in raftkit-kubernetes(7)"

/* ---- the notes ----------------------------------------------------------- */

static bool
note_claim(struct plan *p, int pod, unsigned survivors)
{
	p->step->pod = pod;
	p->step->id = p->v->id[pod];
	p->step->survivors = survivors;
	return step_choose(p, STEP_WRITE_CLAIM, "WriteClaim",
	    "record that a recovery %s the volume of pod %s-%d",
	    survivors != 0 ? "may need" : "does not need", p->v->name, pod);
}

static bool
note_before_recovery(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned pods = v->survivors & v->claims & ~v->deleted_claims;

	if (!v->is_majority_lost && view_noted(v) == 0)
		return false;
	/* An empty pod would take any note for its ID. */
	for (int i = 0; i < PODS_MAX; i++)
		if ((pods & pod_bit(i)) && v->noted[i] != v->survivors &&
		    (v->id[i] != 0 || (v->serving & pod_bit(i))))
			return note_claim(p, i, v->survivors);
	return false;
}

bool
plan_note_survivors(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned noted = view_noted(v) & ~v->deleted_claims;
	unsigned spare;

	if (v->groups == 0)
		return note_before_recovery(p);
	if ((v->needed & ~noted) != 0)
		return note_claim(
		    p, pods_last(v->needed & ~noted), v->needed | p->servers);
	spare = noted & ~v->needed & (~p->servers | v->group[0].in_sync);
	/* The donor may never have known this server, and so not removed it. */
	if ((spare & v->former & ~p->used) != 0) {
		p->phase = PHASE_RECONFIGURING;
		return step_delete_claim(p, spare & v->former & ~p->used,
		    "the recovery has left out");
	}
	spare &= ~v->former;
	return spare != 0 && note_claim(p, pods_last(spare), 0);
}

/* ---- advice -------------------------------------------------------------- */

static void
append_numbers(struct plan *p, unsigned pods)
{
	for (int i = 0; i < PODS_MAX; i++)
		if (pods & pod_bit(i))
			step_append(p->step, " %d", i);
}

/*
 * Append the command that makes one plan, and carries it out on these pods.
 * After an interruption, `pod plan` fails, and the first plan must survive.
 */
static void
append_plan(struct plan *p, unsigned pods)
{
	step_append(p->step,
	    "'kubectl exec %s-%d -- " SCRIPT " plan >plan.new && "
	    "mv plan.new plan.json && for n in",
	    p->v->name, __builtin_ctz(pods));
	append_numbers(p, pods);
	step_append(p->step,
	    "; do kubectl exec -i %s-$n -- " SCRIPT
	    " recover - <plan.json; done'",
	    p->v->name);
}

bool
step_advise_recovery(struct plan *p)
{
	const struct view *v = p->v;
	const int silent = pods_last(v->survivors & ~v->serving);

	if (silent != NO_POD) {
		step_append(p->step,
		    "; pod %s-%d may have data, but does not respond: start "
		    "it, or delete its claim if its volume is lost",
		    v->name, silent);
	} else if (v->survivors != 0) {
		if (pods_count(v->survivors) == 1)
			step_append(p->step, "; only pod %s-%d has data",
			    v->name, pods_last(v->survivors));
		else
			step_append(p->step, "; %u pods have data",
			    pods_count(v->survivors));
		step_append(p->step,
		    ": if the other volumes are lost, keep that data with ");
		append_plan(p, v->survivors);
	}
	step_append(p->step, SEE);
	return silent == NO_POD;
}

/* Such a pod can be the donor of a group, so change nothing until it joins. */
bool
plan_wait_for_recovery(struct plan *p)
{
	const struct view *v = p->v;
	const int pod = pods_last(
	    v->former & view_noted(v) & p->servers & ~v->deleted_claims);

	if (pod == NO_POD)
		return false;
	p->phase = PHASE_DEGRADED;
	return step_choose(p, STEP_BLOCKED, "MajorityLost",
	    "pod %s-%d has not carried out the plan of the recovery: run "
	    "'kubectl exec -i %s-%d -- " SCRIPT " recover - <plan.json'" SEE,
	    v->name, pod, v->name, pod);
}

bool
step_keep_claim(struct plan *p)
{
	const struct view *v = p->v;
	const int pod = pods_last(v->needed);
	const struct last_replica *last = &v->last_replica[pod];

	p->phase = PHASE_DEGRADED;
	if (last->group == 0)
		return step_choose(p, STEP_BLOCKED, "LastReplica",
		    "the claim data-%s-%d is kept, because its pod does not "
		    "list its groups, and may have the last replica of one: "
		    "start the pod, or delete the claim and the pod" SEE_GROUPS,
		    v->name, pod);
	return step_choose(p, STEP_BLOCKED, "LastReplica",
	    "the claim data-%s-%d is kept, because it may have the last "
	    "replica of group %s (number %u): save that group, or give it up "
	    "by deleting the claim and its pod" SEE_GROUPS,
	    v->name, pod, last->name, last->group);
}

bool
step_report_loss(struct plan *p)
{
	const struct view *v = p->v;
	const struct group_view *first = p->unsettled;

	if (v->needed != 0)
		return step_keep_claim(p);
	p->phase = PHASE_DEGRADED;
	if (first->loss == LOSS_MAJORITY) {
		(void)step_choose(p, STEP_BLOCKED, "MajorityLost",
		    "group %s has lost its majority: keep its data with ",
		    first->name);
		append_plan(p, p->servers);
		step_append(p->step, SEE);
		return true;
	}
	(void)step_choose(p, STEP_BLOCKED, "GroupLost",
	    "no pod has a replica of group %s: restore it from a backup, or "
	    "give it up with 'kubectl exec %s-%d -- raftctl group rm "
	    "%s'" SEE_GROUPS,
	    first->name, v->name, pods_last(v->group[0].voters), first->name);
	for (const struct group_view *g = first + 1; g < v->group + v->groups;
	     g++)
		if (g->loss == LOSS_ALL)
			step_append(
			    p->step, "; group %s is lost, too", g->name);
	return true;
}
