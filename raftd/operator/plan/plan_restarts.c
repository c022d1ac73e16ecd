/*
 * plan_restarts.c - which pods the operator replaces, and which a drain may
 * evict.
 *
 * The current template can be bad, so a pod that is replaced may never return.
 * An outdated pod therefore stays as long as it may work and a group may need
 * it, even if it is down for the moment.
 */
#include "raftd/operator/plan/plan_internal.h"

#include "raftctl/lib/placement/tolerance.h"
#include "raftctl/lib/wire/feature_level.h"

#define SEE_FULL_STOP ", see \"A full stop\" in raftkit-kubernetes(7)"

/*
 * A drain can take another pod after the view was made.  The budget then
 * refuses the eviction of a ready pod.  While a pod stays unready, the budget
 * lets the drain take no other pod, so that pod can be deleted.  Its eviction
 * would be refused as long as a second pod is unready.
 */
bool
step_replace_pod(struct plan *p, int pod, const char *why)
{
	p->step->pod = pod;
	return step_choose(p,
	    p->v->ready & pod_bit(pod) ? STEP_EVICT_POD : STEP_DELETE_POD,
	    "ReplacePod", "replace pod %s-%d, which %s", p->v->name, pod, why);
}

static unsigned
get_outdated(const struct view *v)
{
	return v->is_set_pending ? 0 : v->outdated & ~v->terminating;
}

/*
 * Return true if pods have the current template or are about to get it, and
 * none of them is in `good`.  Ignore pods that cannot work with any template,
 * because they have no ID or were removed.
 */
static bool
is_template_suspect(const struct plan *p, unsigned good)
{
	const struct view *v = p->v;
	unsigned tried = 0;

	for (int i = 0; i < PODS_MAX && i < (int)v->set_replicas; i++)
		tried |= v->id[i] != 0 ? pod_bit(i) : 0;
	tried &= p->wanted & ~v->removed & ~v->deleted_claims;
	if (v->groups == 0 && v->last_voters != 0)
		tried &= v->last_voters;
	return (tried & ~get_outdated(v)) != 0 &&
	       (good & v->pods & ~v->outdated) == 0;
}

/* ---- pods that serve no group -------------------------------------------- */

/* A pod that has worked may recover, so it stays unless that is unlikely. */
bool
plan_replace_failing_pod(struct plan *p)
{
	const struct view *v = p->v;
	unsigned failing = get_outdated(v) & v->failing & ~v->responding;

	/* The kubelet reports a start with some delay. */
	for (unsigned i = 0; i < v->groups; i++)
		failing &= ~v->group[i].in_sync;
	failing &= ~v->proven | v->long_unready;
	if (is_template_suspect(p, v->started | v->responding))
		failing &= ~v->proven;
	return failing != 0 && step_replace_pod(p, pods_last(failing),
				   "is outdated and does not run");
}

/*
 * A pod can run without ever finding the others.  A new cluster that has never
 * had a leader has no majority to lose.  Any other cluster must have been
 * without a leader for some time, and the current template must have worked.
 */
bool
plan_replace_isolated_pod(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned isolated = get_outdated(v) & ~v->proven & ~v->young;
	const bool is_new = !v->has_cluster_id && v->proven == 0,
		   is_undone = v->budget == BUDGET_OPEN &&
			       (v->proven & v->responding & ~v->outdated) != 0;

	return isolated != 0 && !v->knows_leader && (is_new || is_undone) &&
	       step_replace_pod(
		   p, pods_last(isolated), "is outdated and finds no leader");
}

/* ---- clusters below the floor -------------------------------------------- */

/*
 * A server of this release does not work with a peer below the floor, so keep
 * the working pods.  The template still holds the cluster's real level.  A pod
 * that gets the new image by accident therefore exits and leaves its data
 * alone, until a person confirms the image and so gives up the way back.
 */
bool
plan_require_full_stop(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned old = v->below_floor & v->other_image & v->outdated &
			     ~v->terminating,
		       refusing =
			   v->misconfigured & ~v->outdated & ~v->terminating;

	if (v->is_majority_lost)
		return false;
	if (old != 0)
		return step_choose(p, STEP_BLOCKED, "FullStopNeeded",
		    "pod %s-%d does not allow feature level %d, which a "
		    "rolling "
		    "update of the image needs: make a backup, set replicas to "
		    "0, and start again with confirmedImage; or return to the "
		    "previous image" SEE_FULL_STOP,
		    v->name, pods_last(old), FSM_LEVEL_FLOOR);
	if (refusing == 0 || !v->is_held_low)
		return false;
	p->phase = PHASE_DEGRADED;
	return step_choose(p, STEP_BLOCKED, "LevelTooLow",
	    "pod %s-%d rejects its settings, which hold the feature level "
	    "below %d: set confirmedImage, and remove level-max from the "
	    "settings; or return to the previous image" SEE_FULL_STOP,
	    v->name, pods_last(refusing), FSM_LEVEL_FLOOR);
}

/* ---- pods that the groups can spare -------------------------------------- */

/* Return true if these pods of a group can elect a leader and commit. */
static bool
can_work(const struct group_view *g, unsigned pods)
{
	struct tolerance_facts f = {.members = PODS_MAX};

	for (int i = 0; i < PODS_MAX; i++) {
		f.member[i].halves = g->voters & pod_bit(i) ? TOLERANCE_NEW : 0;
		f.member[i].works = g->voters & pods & pod_bit(i);
		for (int k = 0; k < PODS_MAX; k++)
			if (g->unreached[i] & pod_bit(k))
				f.links.age_ms[i][k] = TOLERANCE_NO_LINK;
	}
	return tolerance_survives(&f, 0);
}

static unsigned
get_survivors(const struct plan *p, const struct group_view *g, int pod)
{
	return g->voters & g->in_sync & p->healthy & ~pod_bit(pod);
}

/* Return the first group that would stop without a pod. */
static const struct group_view *
find_dependent_group(const struct plan *p, int pod)
{
	for (unsigned i = 0; i < p->v->groups; i++) {
		const struct group_view *g = &p->v->group[i];

		if ((g->voters & pod_bit(pod)) &&
		    !can_work(g, get_survivors(p, g, pod)))
			return g;
	}
	return NULL;
}

static bool
replace_spare_pod(struct plan *p, int pod, const char *why)
{
	if (p->v->budget == BUDGET_OPEN)
		return step_choose(p, STEP_WAIT, "DisruptionBudget",
		    "wait until the disruption budget protects all pods again");
	return step_replace_pod(p, pod, why);
}

bool
plan_replace_broken_pod(struct plan *p)
{
	const struct view *v = p->v;
	unsigned broken = get_outdated(v) & ~p->healthy;

	/* A stalled update must not collect each pod that restarts. */
	if (is_template_suspect(p, v->proven))
		broken &= ~v->proven;
	for (int i = 0; i < PODS_MAX && p->unsettled == NULL; i++)
		if ((broken & pod_bit(i)) && find_dependent_group(p, i) == NULL)
			return replace_spare_pod(
			    p, i, "is outdated and does not work");
	return false;
}

/* A pod that has just started may need some time for its connections. */
static bool
wait_for_link(struct plan *p, const struct group_view *g, unsigned survivors)
{
	unsigned ends = 0;

	for (int i = 0; i < PODS_MAX; i++)
		if ((survivors & pod_bit(i)) && (survivors & g->unreached[i]))
			ends |= pod_bit(i) | (survivors & g->unreached[i]);
	return step_wait_for_pods(p,
	    ends & p->v->young ? ends & p->v->young : ends,
	    "to reach the other members of group %s", g->name);
}

/* All servers are healthy now.  Replace the leader last. */
bool
plan_replace_working_pod(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned outdated = get_outdated(v),
		       followers = outdated & ~pod_bit(v->group[0].leader);
	const int pod = pods_last(followers != 0 ? followers : outdated);
	const struct group_view *g;

	if (pod == NO_POD)
		return false;
	g = find_dependent_group(p, pod);
	if (g == NULL)
		return replace_spare_pod(p, pod, "is outdated");
	if (pods_are_majority(get_survivors(p, g, pod), g->voters))
		return wait_for_link(p, g, get_survivors(p, g, pod));
	return step_choose(p, STEP_BLOCKED, "RestartRefused",
	    "pod %s-%d is outdated, but group %s has no majority without it: "
	    "use 3 replicas, or delete the pod and accept a short outage",
	    v->name, pod, g->name);
}

/* ---- advice -------------------------------------------------------------- */

/*
 * A blocked cluster can need the very change that the operator holds back.  But
 * a pod that has worked may only wait for the others, or for its restart.
 */
void
plan_advise_restart(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned failing = v->failing & ~v->outdated & ~v->terminating;
	unsigned held = v->outdated & ~v->terminating & ~p->healthy;

	if (p->step->kind != STEP_BLOCKED || p->phase != PHASE_DEGRADED ||
	    held == 0)
		return;
	if (v->groups == 0 || p->unsettled != NULL)
		held &= ~(v->proven & (v->started | v->responding));
	if (is_template_suspect(p, v->started | v->responding)) {
		held &= ~(v->started | v->responding) &
			(~v->proven | (v->failing & v->long_unready));
		if (failing != 0)
			step_append(p->step,
			    "; pod %s-%d does not run with the changed spec: "
			    "read its log and its events",
			    v->name, pods_last(failing));
	}
	if (held != 0)
		step_append(p->step,
		    "; pod %s-%d is outdated: delete it if it needs the "
		    "changed spec to work",
		    v->name, pods_last(held));
}

/* ---- drains -------------------------------------------------------------- */

/*
 * Unready pods can still work, for example with full disks.  Give them up only
 * if group 1 has had no leader for longer than any election takes.  Servers
 * that run but do not respond may only be out of the operator's reach.
 */
enum budget
plan_budget(const struct view *v)
{
	const unsigned silent = v->started & ~v->responding & ~v->terminating;

	if (v->is_paused)
		return v->budget;
	if (v->knows_leader || v->ready != 0 || v->replicas == 0 ||
	    pods_are_majority(
		silent, v->last_voters != 0 ? v->last_voters : v->pods))
		return BUDGET_PROTECTS;
	return v->budget == BUDGET_OPEN || v->is_doubt_old ? BUDGET_OPEN
							   : BUDGET_DOUBTS;
}
