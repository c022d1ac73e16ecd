/*
 * pass.c - read one RaftCluster, take one step, and report it.
 */
#include "raftd/operator/pass.h"

#include <errno.h>
#include <string.h>

#include "raftd/operator/act.h"
#include "raftd/operator/certificates.h"
#include "raftd/operator/objects.h"
#include "raftd/operator/observe.h"
#include "raftd/operator/report.h"

/* Update the objects that are not steps, and read everything else. */
static int
prepare(struct cluster *c, struct errtext *et)
{
	char address[ADDRESS_MAX];
	int error;

	observe_resource(c);
	if (c->view.replicas > PODS_MAX)
		return errtext(
		    et, -EINVAL, "spec.replicas must be at most %d", PODS_MAX);
	if (!cluster_address(c, 0, PEER_PORT, address))
		return errtext(et, -EINVAL,
		    "the name and the namespace are too long: the address of a "
		    "pod can have %d characters",
		    ADDRESS_MAX - 1);
	error = objects_find(c, KUBE_SET, c->name, &c->set, et);
	if (error == 0)
		error = observe_claims(c, et);
	if (error == 0 && !c->view.is_paused)
		error = objects_update(c, et);
	if (error == 0 && doc_flag(c->resource, "spec.tls.enabled"))
		error = certificates_update(c, et);
	if (error == 0)
		error = observe_pods(c, et);
	if (error == 0 && !c->view.is_paused)
		objects_update_client_service(c);
	if (error == 0)
		observe_servers(c);
	return error;
}

static void
block(struct step *s, const char *text)
{
	*s = (struct step){
	    .kind = STEP_BLOCKED, .phase = PHASE_DEGRADED, .reason = "Refused"};
	(void)snprintf(s->text, sizeof(s->text), "%s", text);
}

static void
add_cause(struct step *s, const struct errtext *cause)
{
	const size_t len = strlen(s->text);

	if (cause->text[0] != '\0')
		(void)snprintf(
		    s->text + len, sizeof(s->text) - len, "; %s", cause->text);
}

static enum pass_result
get_result(const struct step *s)
{
	switch (s->kind) {
	case STEP_DONE:
		return PASS_IDLE;
	case STEP_BLOCKED:
		return PASS_FAILED;
	case STEP_WAIT:
		return PASS_WAITS;
	default:
		return PASS_ACTED;
	}
}

enum pass_result
pass_run(json_t *templates, const char *space, const char *name)
{
	static struct cluster c;
	struct errtext et, failure;
	bool has_failed = false;
	struct step s;

	c = (struct cluster){
	    .templates = templates, .space = space, .name = name};
	if (kube_open(&et) < 0 ||
	    kube_find(
		cluster_target(&c, KUBE_CLUSTER, name), &c.resource, &et) < 0) {
		report_log(&c, "warn", "read.failed", et.text);
		return PASS_FAILED;
	}
	if (c.resource == NULL ||
	    doc_get(c.resource, "metadata.deletionTimestamp") != NULL)
		return PASS_IDLE;
	c.uid = doc_text(c.resource, "metadata.uid");
	if (prepare(&c, &et) < 0) {
		block(&s, et.text);
	} else {
		plan_next_step(&c.view, &s);
		has_failed = act(&c, &s, &failure) < 0;
		if (s.kind == STEP_BLOCKED) {
			add_cause(&s, &c.problem);
			add_cause(&s, &c.silence);
		}
	}
	if (s.kind == STEP_DONE && c.problem.text[0] != '\0')
		block(&s, c.problem.text);
	if (report_step(&c, &s, has_failed ? failure.text : NULL, &et) < 0) {
		report_log(&c, "warn", "status.failed", et.text);
		has_failed = true;
	}
	return has_failed ? PASS_FAILED : get_result(&s);
}
