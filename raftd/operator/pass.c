/*
 * pass.c - read one RaftCluster, take one step, and report it.
 */
#include "raftd/operator/pass.h"

#include <errno.h>
#include <string.h>

#include "raftd/operator/act.h"
#include "raftd/operator/objects.h"
#include "raftd/operator/observe.h"
#include "raftd/operator/report.h"
#include "raftd/operator/security/certificates.h"
#include "raftd/operator/security/rules.h"
#include "raftd/operator/storage/backups.h"
#include "raftd/operator/storage/deletion.h"
#include "raftd/operator/storage/survivors.h"
#include "raftd/operator/storage/volumes.h"

/*
 * Limits for the documents that a pass reads.  The StatefulSet, the CronJob and
 * each pod repeat parts of the resource.  WORKERS_MAX passes must fit into the
 * memory limit in controller.yaml.
 */
#define RESOURCE_BYTES_MAX (1 << 20)
#define OBJECTS_BYTES_MAX (16 << 20)

/* The parts of a resource that suffice to report on it and to delete it. */
static const char *const outline_paths[] = {"metadata.name",
    "metadata.namespace", "metadata.uid", "metadata.generation",
    "metadata.resourceVersion", "metadata.deletionTimestamp",
    "metadata.finalizers", "spec.paused", "spec.storage.keepOnDeletion",
    "spec.backup.schedule", "status", NULL};

/* Read the resource.  After -EFBIG, c->resource can be its outline. */
static int
read_resource(struct cluster *c, struct errtext *et)
{
	json_t *outline;
	int error = kube_open(et);

	if (error < 0)
		return error;
	kube_retry_reads();
	kube_limit_memory(RESOURCE_BYTES_MAX);
	error = kube_find_outline(cluster_target(c, KUBE_CLUSTER, c->name),
	    outline_paths, &outline, &c->resource, et);
	kube_limit_memory(OBJECTS_BYTES_MAX);
	if (c->resource == NULL)
		c->resource = outline;
	else
		json_decref(outline);
	return error;
}

/* Update the objects that are not steps, and read everything else. */
static int
prepare(struct cluster *c, struct errtext *et)
{
	char address[ADDRESS_MAX];
	int error;

	if (c->view.replicas > PODS_MAX)
		return errtext(
		    et, -EINVAL, "spec.replicas must be at most %d", PODS_MAX);
	if (!cluster_address(c, 0, PEER_PORT, address))
		return errtext(et, -EINVAL,
		    "the name and the namespace are too long: the address of a "
		    "pod can have %d characters",
		    ADDRESS_MAX - 1);
	error = objects_find(c, KUBE_SET, c->name, &c->set, et);
	if (error == 0 && !c->view.is_paused)
		error = objects_update(c, et);
	if (error == 0 && !c->view.is_paused)
		volumes_update(c);
	if (error == 0)
		backups_update(c);
	if (error == 0 && doc_flag(c->resource, "spec.tls.enabled"))
		error = certificates_update(c, et);
	if (error == 0)
		error = observe_pods(c, et);
	if (error == 0 && !c->view.is_paused)
		objects_update_client_service(c);
	if (error == 0)
		error = observe_founding(c, et);
	return error;
}

/*
 * Withdraw Ready before the servers are queried, because the query of a server
 * that is gone takes seconds.  Return true if that is the step of this pass.
 */
static bool
withdraw_ready(const struct cluster *c, struct report *r)
{
	const struct view *v = &c->view;
	const json_t *ready = doc_condition(c->resource, "Ready");
	const unsigned down =
	    (pod_bit((int)v->replicas) - 1) & (~v->ready | v->terminating);

	if (down == 0 || ready == NULL ||
	    doc_number(ready, "observedGeneration") !=
		doc_number(c->resource, "metadata.generation"))
		return false;
	r->step = (struct step){.kind = STEP_WAIT,
	    .phase = PHASE_DEGRADED,
	    .reason = "PodStarting"};
	step_append(
	    &r->step, "pod %s-%d is not ready", c->name, __builtin_ctz(down));
	return true;
}

/* Report that no step can be taken.  Only a refusal changes the phase. */
static void
stop(const struct cluster *c, struct report *r, enum report_kind kind,
    const char *text)
{
	r->kind = kind;
	r->step = (struct step){.kind = STEP_BLOCKED, .phase = c->view.phase};
	(void)snprintf(r->step.text, sizeof(r->step.text), "%s", text);
}

/* Report an error outside of the step.  It can be the API server's fault. */
static void
stop_after_error(const struct cluster *c, struct report *r, const char *text)
{
	const struct kube_failures *f = kube_get_failures();

	if (f->read.text[0] != '\0')
		stop(c, r, REPORT_UNKNOWN, f->read.text);
	else
		stop(c, r, f->has_write ? REPORT_FAILED : REPORT_REFUSED, text);
}

static void
add_cause(struct step *s, const struct errtext *cause)
{
	const size_t len = strlen(s->text);

	if (cause->text[0] != '\0')
		(void)snprintf(
		    s->text + len, sizeof(s->text) - len, "; %s", cause->text);
}

/* Return true if only the operator misses the leader: ready pods have one. */
static bool
is_out_of_reach(const struct cluster *c, const struct step *s)
{
	const struct view *v = &c->view;

	return v->groups == 0 && c->silence.text[0] != '\0' &&
	       s->kind == STEP_BLOCKED && strcmp(s->reason, "NoLeader") == 0 &&
	       pods_count(v->ready & ~v->terminating & v->last_voters) >
		   pods_count(v->last_voters) / 2;
}

/*
 * Store the rules, and only then issue new certificates, which would have all
 * rights in a cluster without rules.  Return the result of rules_update().
 */
static int
update_rights(struct cluster *c, struct errtext *et)
{
	int result;

	if (c->view.is_paused)
		return 0;
	result = rules_update(c, et);
	certificates_update_clients(c, result == 1);
	return result;
}

static void
take_step(struct cluster *c, struct report *r)
{
	struct step *s = &r->step;
	struct errtext et, rules_failure = {};
	int error, rules_error;

	observe_servers(c);
	r->has_queried = true;
	survivors_observe(c);
	plan_next_step(&c->view, s);
	error = act(c, s, &et);
	/* This can take seconds, so it must not age the view of the step. */
	rules_error = update_rights(c, &rules_failure);
	r->is_observed = !is_out_of_reach(c, s);
	if (!r->is_observed) {
		stop(c, r, REPORT_UNKNOWN, "cannot query the ready pods");
		add_cause(s, &c->silence);
	} else if (error < 0) {
		r->kind = error == -EPERM || error == -EFBIG ? REPORT_REFUSED
							     : REPORT_FAILED;
		r->failure = et;
	} else if (s->kind == STEP_BLOCKED) {
		add_cause(s, &rules_failure);
		add_cause(s, &c->problem);
		add_cause(s, &c->silence);
	} else if (s->kind == STEP_DONE && rules_error < 0) {
		stop(c, r,
		    rules_error == -EPERM ? REPORT_REFUSED : REPORT_FAILED,
		    rules_failure.text);
	} else if (s->kind == STEP_DONE && c->problem.text[0] != '\0') {
		stop_after_error(c, r, c->problem.text);
	} else if (s->kind == STEP_DONE && c->pending.text[0] != '\0') {
		*s = (struct step){.kind = STEP_WAIT,
		    .phase = PHASE_UPDATING,
		    .reason = "VolumesChanging"};
		(void)snprintf(s->text, sizeof(s->text), "%s", c->pending.text);
	}
}

static enum pass_result
get_result(const struct report *r)
{
	if (r->kind != REPORT_STEP)
		return r->kind == REPORT_REFUSED ? PASS_REFUSED : PASS_FAILED;
	switch (r->step.kind) {
	case STEP_DONE:
		return PASS_IDLE;
	case STEP_BLOCKED:
		return PASS_BLOCKED;
	case STEP_WAIT:
		return PASS_WAITS;
	default:
		return PASS_ACTED;
	}
}

static enum pass_result
finish_deletion(struct cluster *c)
{
	struct errtext et;

	if (deletion_finish(c, &et) == 0)
		return PASS_IDLE;
	report_log(c, "warn", "deletion.failed", et.text);
	return PASS_FAILED;
}

static enum pass_result
run(struct cluster *c)
{
	struct report r = {.kind = REPORT_STEP};
	struct errtext et;
	const int error = read_resource(c, &et);
	bool has_claims;

	if (error < 0 && c->resource == NULL) {
		report_log(c, "warn", "read.failed", et.text);
		return PASS_FAILED;
	}
	if (!doc_is(c->resource, "metadata.uid", c->uid))
		return PASS_IDLE;
	if (doc_get(c->resource, "metadata.deletionTimestamp") != NULL)
		return finish_deletion(c);
	observe_resource(c);
	has_claims = observe_claims(c, &et) == 0;
	if (has_claims)
		deletion_prepare(c);
	if (error < 0 || !has_claims || prepare(c, &et) < 0)
		stop_after_error(c, &r, et.text);
	else if (!withdraw_ready(c, &r))
		take_step(c, &r);
	if (report_status(c, &r, &et) < 0) {
		report_log(c, "warn", "status.failed", et.text);
		return PASS_FAILED;
	}
	return get_result(&r);
}

struct pass_outcome
pass_run(
    json_t *templates, const char *space, const char *name, const char *uid)
{
	static struct cluster c;
	struct pass_outcome outcome;

	c = (struct cluster){
	    .templates = templates, .space = space, .name = name, .uid = uid};
	outcome.result = run(&c);
	outcome.retry_after_ms = kube_get_retry_after_ms();
	return outcome;
}
