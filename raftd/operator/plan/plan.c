/*
 * plan.c - the order in which the operator takes its steps.
 */
#include "raftd/operator/plan/plan.h"

#include <string.h>

#include "raftd/operator/plan/plan_internal.h"

#define START_AGAIN                                                       \
	"; to start again without any data, delete the resource and its " \
	"claims, and create it again"

static void
summarize(struct plan *p)
{
	const struct view *v = p->v;

	p->wanted = pod_bit((int)v->replicas) - 1;
	p->used = v->needed;
	p->is_calm = true;
	for (unsigned i = 0; i < v->groups; i++) {
		const struct group_view *g = &v->group[i];

		p->used |= g->voters | g->learners;
		p->hosts |= i > 0 ? g->voters | g->learners : 0;
		if (g->leader != NO_POD && !g->is_changing && !g->has_stranger)
			continue;
		/* A group that can settle by itself comes first. */
		if (p->unsettled == NULL ||
		    (p->is_calm && g->loss == LOSS_UNKNOWN))
			p->unsettled = g;
		p->is_calm &= g->loss != LOSS_UNKNOWN;
	}
	if (v->groups > 0) {
		p->servers = v->group[0].voters | v->group[0].learners;
		p->healthy = v->group[0].in_sync & v->responding & v->ready &
			     ~v->terminating;
	}
}

/* Return the phase of a step that starts or repairs a pod. */
static enum phase
get_phase(const struct plan *p)
{
	const struct view *v = p->v;

	if (!v->has_cluster_id)
		return PHASE_CREATING;
	if (v->groups > 0 && v->group[0].voters != p->wanted)
		return PHASE_RECONFIGURING;
	if (v->outdated != 0 || v->is_set_pending)
		return PHASE_UPDATING;
	return v->phase == PHASE_RUNNING || v->phase == PHASE_STOPPED
		   ? PHASE_DEGRADED
		   : v->phase;
}

static bool
plan_stop(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned alive = v->pods & ~v->terminating;

	if (v->is_paused) {
		p->phase = v->phase;
		return step_choose(
		    p, STEP_BLOCKED, "Paused", "spec.paused is true");
	}
	if (v->replicas > 0)
		return false;
	p->phase = PHASE_STOPPED;
	if (v->set_replicas == 0 && alive == 0)
		return step_choose(
		    p, STEP_DONE, "Stopped", "spec.replicas is 0");
	/*
	 * A new StatefulSet adopts and stops the pods that have none.  Before
	 * the cluster exists, it would also prevent the choice of founders.
	 */
	if (v->set_replicas == 0 && (v->has_set || !v->has_cluster_id))
		return step_choose(p, STEP_WAIT, "PodStopping",
		    "wait until pod %s-%d is deleted", v->name,
		    pods_last(alive));
	p->step->replicas = 0;
	return step_choose(p, STEP_SCALE, "Scale", "stop all pods");
}

static bool
plan_record(struct plan *p)
{
	return p->v->is_new_cluster &&
	       step_choose(
		   p, STEP_RECORD, "ClusterFormed", "record the cluster ID");
}

/*
 * Name the way out for a cluster that cannot form.  Only a person can know that
 * the volumes have no data.  The claims in `kept` have an ID.
 */
static void
advise_founder(struct plan *p, unsigned kept)
{
	const struct view *v = p->v;
	const unsigned empty = v->claims & ~kept & ~v->started,
		       doubtful = view_doubtful_claims(v) & ~v->blank_claims;
	const unsigned founders = view_founding_size(v);

	/* The pod may have data, so suggest no deletion. */
	if (founders != 0 && doubtful != 0) {
		step_append(p->step,
		    "; pod %s-%d must run and report an empty volume before a "
		    "cluster is founded: see raftkit-kubernetes(7)",
		    v->name, pods_last(doubtful));
		return;
	}
	if (founders == 0 && v->serving != 0 &&
	    (empty != 0 || v->is_majority_lost)) {
		if (step_advise_recovery(p))
			step_append(p->step, START_AGAIN);
		return;
	}
	if (founders > v->replicas)
		step_append(p->step,
		    "; the cluster was created with %u servers, and cannot "
		    "shrink before %u of them run",
		    founders, founders / 2 + 1);
	else if (v->blank_claims != 0)
		step_append(p->step,
		    "; the claim data-%s-%d is pending, see the events of its "
		    "pod",
		    v->name, pods_last(v->blank_claims));
	else if (empty != 0)
		step_append(p->step,
		    "; the new volume of pod %s-%d cannot found a cluster",
		    v->name, pods_last(empty));
	else if (pods_count(v->claims) < founders)
		step_append(p->step, "; only %u of %u founders have a claim",
		    pods_count(v->claims), founders);
	else
		return;
	step_append(p->step, START_AGAIN);
}

static bool
plan_wait_for_leader(struct plan *p)
{
	const struct view *v = p->v;
	const unsigned alive = v->pods & ~v->terminating;
	unsigned kept = 0;

	if (v->groups > 0)
		return p->unsettled == v->group && step_wait_for_group(p);
	for (int i = 0; i < PODS_MAX; i++)
		kept |= v->id[i] != 0 ? pod_bit(i) : 0;
	if (v->forbidden_logs != 0) {
		p->phase = PHASE_DEGRADED;
		return step_choose(p, STEP_BLOCKED, "Refused",
		    "only the log of pod %s-%d shows whether its volume is "
		    "empty: apply the install.yaml of this release, which lets "
		    "the operator get pods/log",
		    v->name, pods_last(v->forbidden_logs));
	}
	if (!v->has_cluster_id && v->claims != 0 && (alive & ~v->young) == 0 &&
	    !v->is_majority_lost)
		return step_choose(p, STEP_WAIT, "PodStarting",
		    "wait until the pods have elected a leader");
	p->phase = PHASE_DEGRADED;
	if (v->is_other_cluster)
		return step_choose(p, STEP_BLOCKED, "OtherCluster",
		    "the leader belongs to another cluster than "
		    "status.clusterId: check the volumes");
	if (v->claims == 0)
		return step_choose(p, STEP_BLOCKED, "MajorityLost",
		    "all volumes are lost: see "
		    "raftkit-kubernetes(7)" START_AGAIN);
	if (v->last_voters != 0 &&
	    (v->is_majority_lost || !pods_are_majority(kept, v->last_voters))) {
		(void)step_choose(p, STEP_BLOCKED, "MajorityLost",
		    "only %u of %u voters still have their volumes",
		    pods_count((v->is_majority_lost ? v->survivors : kept) &
			       v->last_voters),
		    pods_count(v->last_voters));
		(void)step_advise_recovery(p);
		return true;
	}
	(void)step_choose(p, STEP_BLOCKED, "NoLeader",
	    "there is no leader: %u of %u pods respond", pods_count(v->serving),
	    v->set_replicas);
	if (!v->has_cluster_id)
		advise_founder(p, kept);
	return true;
}

static bool
plan_wait_for_health(struct plan *p)
{
	const struct view *v = p->v;
	unsigned behind = p->servers & ~p->healthy;

	if (p->unsettled != NULL)
		return step_wait_for_group(p);
	if (v->needed != 0)
		return step_keep_claim(p);
	for (unsigned i = 1; i < v->groups; i++)
		behind |= v->group[i].voters & ~v->group[i].in_sync;
	if (behind != 0)
		return step_wait_for_pods(p, behind, "to be ready and in sync");
	return v->is_set_pending &&
	       step_choose(p, STEP_WAIT, "SetPending",
		   "wait until Kubernetes has seen the changed StatefulSet");
}

void
plan_next_step(const struct view *v, struct step *step)
{
	/* Members change before pods go, and never during a restart. */
	static bool (*const order[])(struct plan *) = {
	    plan_stop,
	    plan_wait_for_claims,
	    plan_refuse_old_data,
	    plan_found,
	    plan_end_founding,
	    plan_record,
	    plan_note_survivors,
	    plan_replace_failing_pod,
	    plan_start_pods,
	    plan_replace_isolated_pod,
	    plan_require_full_stop,
	    plan_wait_for_leader,
	    plan_wait_for_recovery,
	    plan_release_pods,
	    plan_replace_broken_pod,
	    plan_add_servers,
	    plan_place_replicas,
	    plan_remove_servers,
	    plan_wait_for_health,
	    plan_replace_working_pod,
	    plan_balance,
	};
	struct plan p = {.v = v, .step = step};

	memset(step, 0, sizeof(*step));
	step->budget = plan_budget(v);
	summarize(&p);
	p.phase = get_phase(&p);
	for (size_t i = 0; i < sizeof(order) / sizeof(order[0]); i++)
		if (order[i](&p)) {
			plan_advise_restart(&p);
			return;
		}
	p.phase = PHASE_RUNNING;
	(void)step_choose(&p, STEP_DONE, "Converged", "%s", "");
}
