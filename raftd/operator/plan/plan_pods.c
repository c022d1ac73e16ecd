/*
 * plan_pods.c - steps for claims, pods and the size of the StatefulSet.
 */
#include "raftd/operator/plan/plan_internal.h"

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

bool
step_delete_claim(struct plan *p, unsigned claims, const char *why)
{
	p->step->pod = pods_last(claims);
	return step_choose(p, STEP_DELETE_CLAIM, "DeleteClaim",
	    "delete the volume of pod %s-%d, which %s", p->v->name,
	    p->step->pod, why);
}

static bool
scale(struct plan *p, unsigned pods)
{
	p->step->replicas = (unsigned)(pods_last(pods) + 1);
	return step_choose(p, STEP_SCALE, "Scale",
	    "scale the StatefulSet to %u pods", p->step->replicas);
}

/* Found no cluster while the view lacks a claim that its pods would use. */
bool
plan_wait_for_claims(struct plan *p)
{
	const struct view *v = p->v;

	if (v->unlabelled_claims != 0) {
		p->phase = PHASE_DEGRADED;
		return step_choose(p, STEP_BLOCKED, "ForeignClaim",
		    "the claim data-%s-%d may have data: give it the label "
		    "raftkit.io/cluster=%s to use it, or delete it",
		    v->name, pods_last(v->unlabelled_claims), v->name);
	}
	return v->changing_claims != 0 &&
	       step_choose(p, STEP_WAIT, "ClaimChanging",
		   "wait until the claim data-%s-%d is created or deleted",
		   v->name, pods_last(v->changing_claims));
}

/* Refuse to pass off the data of an earlier cluster as a restored backup. */
bool
plan_refuse_old_data(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned old = view_old_claims(v);

	if (old == 0)
		return false;
	p->phase = PHASE_DEGRADED;
	return step_choose(p, STEP_BLOCKED, "Refused",
	    "the claim data-%s-%d has the data of an earlier cluster: remove "
	    "spec.restoreFrom to continue with it, or to restore the backup, "
	    "delete the resource and its claims, and create it again",
	    v->name, pods_last(old));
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
	/* An earlier resource can have had a wrong class, or a wrong size. */
	if (v->claims != v->own_founders)
		return v->claims == (v->blank_claims & view_founders(v)) &&
		       step_delete_claim(p, v->claims, "has never started");
	founders =
	    v->claims != 0 ? v->founders[pods_last(v->claims)] : v->replicas;
	for (int i = 0; i < (int)founders; i++)
		if (!(v->claims & pod_bit(i)))
			return write_claim(p, i, (uint64_t)i + 1, founders);
	return false;
}

/*
 * End the right to found once a cluster exists.  A server that runs on a
 * doubtful claim belongs to an earlier cluster, whose leader knows the IDs.
 */
bool
plan_end_founding(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned survivors =
	    v->has_cluster_id ? 0 : view_doubtful_claims(v) & v->serving;
	const int pod = pods_last(view_founders(v) & ~v->deleted_claims);

	if (pod == NO_POD || (!v->has_cluster_id && survivors == 0))
		return false;
	if (survivors == 0 && !(v->unchecked & pod_bit(pod)))
		return write_claim(p, pod, v->id[pod], 0);
	p->step->pod = pod;
	return step_choose(p, STEP_WRITE_CLAIM, "WriteClaim",
	    "let pod %s-%d found no cluster, because a volume has data",
	    v->name, pod);
}

/*
 * Record that the founders are empty.  That must be complete before the first
 * one starts, because its data then looks like that of an earlier cluster.
 */
static bool
plan_check_founders(struct plan *p)
{
	const struct view *v = p->v;
	const int pod =
	    pods_last(v->unchecked & v->empty_claims & ~v->deleted_claims);

	if (pod == NO_POD || view_doubtful_claims(v) != 0)
		return false;
	p->step->pod = pod;
	p->step->id = v->id[pod];
	p->step->founders = v->founders[pod];
	return step_choose(p, STEP_CHECK_CLAIM, "WriteClaim",
	    "record that the volume of pod %s-%d is empty", v->name, pod);
}

/* Give an ID to each claim that needs one. */
static bool
plan_claims(struct plan *p)
{
	const struct view *v = p->v;

	for (int i = 0; i < PODS_MAX; i++) {
		if (v->deleted_claims & pod_bit(i))
			continue;
		if (v->id[i] != 0 || p->unsettled == v->group)
			continue;
		if (p->servers & pod_bit(i))
			return write_claim(p, i, v->group[0].id[i], 0);
		/* A group can still have the replica of a removed server. */
		if ((p->wanted & ~p->used & pod_bit(i)) && p->is_calm)
			return write_claim(p, i, v->unused_id[i], 0);
	}
	return false;
}

/* The claim of a pod cannot be replaced once the pod is scheduled. */
static bool
plan_inform_pod(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned held =
	    view_doubtful_claims(v) != 0 ? ~0u : v->deleted_claims;
	/* A pass lists the claims before the pods.  If it sees a deleted claim,
	 * the pod may already use a new claim, which gets another ID. */
	const unsigned replaced = v->deleted_claims & ~p->used;
	const unsigned pods = v->scheduled & v->claims & ~v->informed &
			      ~v->terminating & ~replaced &
			      ~(view_founders(v) & held);

	if (pods == 0)
		return false;
	p->step->pod = __builtin_ctz(pods);
	if (v->id[p->step->pod] == 0)
		return step_choose(p, STEP_INFORM_POD, "InformPod",
		    "tell pod %s-%d to wait for an ID", v->name, p->step->pod);
	return step_choose(p, STEP_INFORM_POD, "InformPod",
	    "tell pod %s-%d that it is server %llu", v->name, p->step->pod,
	    (unsigned long long)v->id[p->step->pod]);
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
	if (v->groups == 0 || (!p->is_calm && p->unsettled->voters == 0))
		needed |= v->claims & ~v->deleted_claims & ~v->removed;
	if (pods_last(needed) >= (int)v->set_replicas)
		return scale(p, needed);
	return plan_check_founders(p) || plan_inform_pod(p);
}

/* ---- stopping ------------------------------------------------------------ */

/* Delete the pods and claims that no group needs. */
bool
plan_release_pods(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned beyond = ~(pod_bit((int)v->set_replicas) - 1),
		       spent = (v->removed | v->deleted_claims) & p->wanted,
		       unused = (beyond | spent) & ~p->used,
		       pods = unused & ~beyond & v->scheduled & ~v->terminating;
	unsigned claims = unused & v->claims & ~v->deleted_claims;

	if (!p->is_calm)
		return false;
	/* Any volume may have a lost group, so delete only to make room. */
	if (p->unsettled != NULL)
		claims &= spent;
	if (pods_last(p->used | p->wanted) + 1 < (int)v->set_replicas) {
		p->phase = PHASE_RECONFIGURING;
		return scale(p, p->used | p->wanted);
	}
	if (claims != 0) {
		p->phase = PHASE_RECONFIGURING;
		return step_delete_claim(p, claims, "is not a member");
	}
	return pods != 0 &&
	       step_replace_pod(p, pods_last(pods), "needs a new volume");
}
