/*
 * plan_pods.c - steps for claims, pods and the size of the StatefulSet.
 */
#include "raftd/operator/plan_internal.h"

/* ---- starting ------------------------------------------------------------ */

static bool
write_claim(struct plan *p, int pod, uint64_t id, unsigned founders)
{
	p->step->pod = pod;
	p->step->id = id;
	p->step->founders = founders;
	return step_choose(p, STEP_WRITE_CLAIM, "WriteClaim",
	    "let the volume of pod %s-%d %s as server %llu", p->v->name, pod,
	    founders != 0 ? "found the cluster" : "join",
	    (unsigned long long)id);
}

static bool
scale(struct plan *p, unsigned pods)
{
	p->step->replicas = (unsigned)(pods_last(pods) + 1);
	return step_choose(p, STEP_SCALE, "Scale",
	    "scale the StatefulSet to %u pods", p->step->replicas);
}

/*
 * Create the claims of a new cluster.  Any other claim may have data, and so
 * may a missing one once the StatefulSet exists.
 */
bool
plan_found(struct plan *p)
{
	const struct view *v = p->v;
	unsigned founders;

	if (v->has_cluster_id || v->has_set)
		return false;
	if (v->deleted_claims != 0 || v->pods != 0)
		return step_choose(p, STEP_WAIT, "OldObjects",
		    "wait until the old pods and claims are deleted");
	if (v->claims != v->own_founders)
		return false;
	founders =
	    v->claims != 0 ? v->founders[pods_last(v->claims)] : v->replicas;
	for (int i = 0; i < (int)founders; i++)
		if (!(v->claims & pod_bit(i)))
			return write_claim(p, i, (uint64_t)i + 1, founders);
	return false;
}

/* Give an ID to each claim that needs one, and end the right to found. */
static bool
plan_claims(struct plan *p)
{
	const struct view *v = p->v;

	for (int i = 0; i < PODS_MAX; i++) {
		if (v->deleted_claims & pod_bit(i))
			continue;
		if (v->founders[i] != 0)
			return write_claim(p, i, v->id[i], 0);
		if (v->id[i] != 0 || p->unsettled == v->group)
			continue;
		if (p->servers & pod_bit(i))
			return write_claim(p, i, v->group[0].id[i], 0);
		/* A group can still have the replica of a removed server. */
		if ((p->wanted & ~p->used & pod_bit(i)) && p->unsettled == NULL)
			return write_claim(p, i, v->unused_id[i], 0);
	}
	return false;
}

bool
plan_start_pods(struct plan *p)
{
	const struct view *v = p->v;
	unsigned needed = p->used;

	if (v->groups > 0 && plan_claims(p))
		return true;
	if (v->groups > 0)
		needed |= p->wanted;
	/* Any volume may be needed to elect a missing leader. */
	if (v->groups == 0 || (p->unsettled && p->unsettled->voters == 0))
		needed |= v->claims & ~v->deleted_claims & ~v->removed;
	if (pods_last(needed) >= (int)v->set_replicas)
		return scale(p, needed);
	/* The claim of a pod cannot be replaced once the pod is scheduled. */
	for (int i = 0; i < PODS_MAX; i++) {
		if (v->id[i] == 0 || !(v->scheduled & pod_bit(i)) ||
		    ((v->informed | v->terminating) & pod_bit(i)))
			continue;
		p->step->pod = i;
		return step_choose(p, STEP_INFORM_POD, "InformPod",
		    "tell pod %s-%d that it is server %llu", v->name, i,
		    (unsigned long long)v->id[i]);
	}
	return false;
}

/* ---- stopping ------------------------------------------------------------ */

static bool
delete_pod(struct plan *p, unsigned pods, const char *why)
{
	p->step->pod = pods_last(pods);
	return step_choose(p, STEP_DELETE_POD, "ReplacePod",
	    "replace pod %s-%d, which %s", p->v->name, p->step->pod, why);
}

/* Delete the pods and claims that no group needs. */
bool
plan_release_pods(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned beyond = ~(pod_bit((int)v->set_replicas) - 1),
		       spent = (v->removed | v->deleted_claims) & p->wanted,
		       unused = (beyond | spent) & ~p->used,
		       claims = unused & v->claims & ~v->deleted_claims,
		       pods = unused & ~beyond & v->scheduled & ~v->terminating;

	if (p->unsettled != NULL)
		return false;
	if (pods_last(p->used | p->wanted) + 1 < (int)v->set_replicas) {
		p->phase = PHASE_RECONFIGURING;
		return scale(p, p->used | p->wanted);
	}
	if (claims != 0) {
		p->phase = PHASE_RECONFIGURING;
		p->step->pod = pods_last(claims);
		return step_choose(p, STEP_DELETE_CLAIM, "DeleteClaim",
		    "delete the volume of pod %s-%d, which is not a member",
		    v->name, p->step->pod);
	}
	return pods != 0 && delete_pod(p, pods, "needs a new volume");
}

/* Return the first group that has no in-sync majority without a pod. */
static const struct group_view *
find_dependent_group(const struct plan *p, int pod)
{
	for (unsigned i = 0; i < p->v->groups; i++) {
		const struct group_view *g = &p->v->group[i];

		if ((g->voters & pod_bit(pod)) &&
		    !pods_are_majority(
			g->in_sync & p->healthy & ~pod_bit(pod), g->voters))
			return g;
	}
	return NULL;
}

static unsigned
get_outdated(const struct view *v)
{
	return v->is_set_pending ? 0 : v->outdated & ~v->terminating;
}

bool
plan_replace_stopped_pod(struct plan *p)
{
	const struct view *v = p->v;
	unsigned stopped = get_outdated(v) & ~v->started;

	/* The kubelet reports a start with some delay. */
	for (unsigned i = 0; i < v->groups; i++)
		stopped &= ~v->group[i].in_sync;
	return stopped != 0 &&
	       delete_pod(p, stopped, "is outdated and does not run");
}

bool
plan_replace_broken_pod(struct plan *p)
{
	const unsigned broken = get_outdated(p->v) & ~p->healthy;

	for (int i = 0; i < PODS_MAX && p->unsettled == NULL; i++)
		if ((broken & pod_bit(i)) && find_dependent_group(p, i) == NULL)
			return delete_pod(
			    p, pod_bit(i), "is outdated and does not work");
	return false;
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
		return delete_pod(p, pod_bit(pod), "is outdated");
	return step_choose(p, STEP_BLOCKED, "RestartRefused",
	    "pod %s-%d is outdated, but group %s has no majority without it: "
	    "use 3 replicas, or delete the pod and accept a short outage",
	    v->name, pod, g->name);
}
