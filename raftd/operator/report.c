/*
 * report.c - the status and events of a RaftCluster, and the operator's log.
 */
#include "raftd/operator/report.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/wire/feature_level.h"
#include "raftd/operator/observe.h"
#include "raftd/operator/storage/backups.h"
#include "raftd/operator/storage/space.h"

#define STATUS_ATTEMPTS_MAX 3
#define REFUSAL_SECONDS 60 /* until a refusal counts as a stall */

/* ---- the log and events -------------------------------------------------- */

void
report_log(const struct cluster *c, const char *level, const char *event,
    const char *text)
{
	json_t *string = jsontext_string(text);
	char *quoted = json_dumps(string, JSON_ENCODE_ANY), now[DOC_TIME_MAX];

	doc_now(now, true);
	if (c != NULL)
		fprintf(stderr,
		    "ts=%s level=%s event=%s cluster=%s/%s text=%s\n", now,
		    level, event, c->space, c->name, quoted);
	else
		fprintf(stderr, "ts=%s level=%s event=%s text=%s\n", now, level,
		    event, quoted);
	free(quoted);
	json_decref(string);
}

void
report_event(const struct cluster *c, bool is_warning, const char *reason,
    const char *text)
{
	char now[DOC_TIME_MAX];
	struct errtext et;
	json_t *event;

	doc_now(now, false);
	event = json_pack("{s:s, s:s, s:o, s:i, s:s, s:s}", "type",
	    is_warning ? "Warning" : "Normal", "reason", reason, "message",
	    jsontext_string(text), "count", 1, "firstTimestamp", now,
	    "lastTimestamp", now);
	doc_set(event, "metadata.generateName", json_sprintf("%s.", c->name));
	doc_set(event, "source.component", json_string("raftd-operator"));
	doc_set(event, "involvedObject",
	    json_pack("{s:s, s:s, s:s, s:s, s:s}", "apiVersion",
		"raftkit.io/v1", "kind", "RaftCluster", "namespace", c->space,
		"name", c->name, "uid", c->uid));
	if (kube_call(KUBE_CREATE, cluster_target(c, KUBE_EVENT, ""), event,
		NULL, &et) < 0)
		report_log(c, "warn", "event.failed", et.text);
}

/* ---- members ------------------------------------------------------------- */

static json_t *
describe_member(const struct cluster *c, const json_t *m)
{
	const int pod = cluster_pod_of(c, doc_text(m, "address"));
	const bool in_sync =
	    pod != NO_POD && (c->view.group[0].in_sync & pod_bit(pod));

	/* The lag of a working member changes too often to be stored. */
	return json_pack("{s:I, s:o*, s:s, s:b, s:I}", "id",
	    (json_int_t)doc_number(m, "id"), "pod",
	    pod != NO_POD ? json_sprintf("%s-%d", c->name, pod) : NULL, "role",
	    doc_text(m, "role"), "inSync", in_sync, "lag",
	    (json_int_t)(in_sync ? 0 : doc_number(m, "lag_entries")));
}

/*
 * A new leader can have applied only a part of its log.  It has served a read
 * since its status, so a leader of this release has reached the floor.
 */
static void
raise_level(const json_t *leader, json_t *status)
{
	uint64_t level = doc_number(leader, "level");

	if (level < FSM_LEVEL_FLOOR &&
	    doc_number(leader, "level_known") > FSM_LEVEL_FLOOR)
		level = FSM_LEVEL_FLOOR;
	if (level > doc_number(status, "level"))
		doc_set(status, "level", json_integer((json_int_t)level));
}

static void
set_members(const struct cluster *c, json_t *status)
{
	const struct group_view *g = &c->view.group[0];
	const json_t *first = json_array_get(c->members, 0), *m;
	json_t *members = json_array();
	size_t i;

	json_array_foreach(c->members, i, m)
	{
		(void)json_array_append_new(members, describe_member(c, m));
	}
	doc_set(status, "members", members);
	doc_set(status, "voters", json_integer(pods_count(g->voters)));
	doc_set(
	    status, "inSync", json_integer(pods_count(g->voters & g->in_sync)));
	if (g->leader != NO_POD)
		doc_set(status, "leader",
		    json_sprintf("%s-%d", c->name, g->leader));
	doc_set(status, "jointState",
	    json_string(doc_flag(first, "joint")	      ? "Joint"
			: doc_flag(first, "config_committed") ? "Stable"
							      : "Committing"));
	/* With an ID in the status, the old data would count as restored. */
	if (view_old_claims(&c->view) != 0)
		return;
	doc_set(
	    status, "clusterId", json_incref(doc_get(c->leader, "cluster")));
	doc_set(status, "epoch", json_incref(doc_get(c->leader, "epoch")));
	raise_level(c->leader, status);
}

/* Keep the last known members, because they show if the majority is lost. */
static void
set_no_leader(json_t *status)
{
	json_t *m;
	size_t i;

	json_array_foreach(doc_get(status, "members"), i, m)
	{
		if (doc_is(m, "role", "leader"))
			doc_set(m, "role", json_string("follower"));
		doc_set(m, "inSync", json_false());
	}
	doc_set(status, "inSync", json_integer(0));
}

/*
 * A recovery must raise the recorded epoch, see rank_leader().  But a server
 * that has joined after the last recovery counts from 0.
 */
static void
lower_epoch(const struct cluster *c, json_t *status)
{
	for (int i = 0; i < PODS_MAX; i++)
		if (c->status[i] != NULL &&
		    doc_is(status, "clusterId",
			doc_text(c->status[i], "cluster")) &&
		    doc_number(c->status[i], "epoch") <
			doc_number(status, "epoch"))
			doc_set(status, "epoch",
			    json_incref(doc_get(c->status[i], "epoch")));
}

/* ---- conditions ---------------------------------------------------------- */

static void
add_value(const struct cluster *c, json_t *status, const char *type,
    const char *value, const char *reason, const char *text)
{
	const json_t *old =
	    doc_find(doc_get(c->resource, "status.conditions"), "type", type);
	char now[DOC_TIME_MAX];

	doc_now(now, false);
	(void)json_array_append_new(doc_get(status, "conditions"),
	    json_pack("{s:s, s:s, s:s, s:o, s:s, s:O}", "type", type, "status",
		value, "reason", reason, "message", jsontext_string(text),
		"lastTransitionTime",
		doc_is(old, "status", value)
		    ? doc_text(old, "lastTransitionTime")
		    : now,
		"observedGeneration", doc_get(status, "observedGeneration")));
}

static void
add_condition(const struct cluster *c, json_t *status, const char *type,
    bool is_true, const char *reason, const char *text)
{
	add_value(c, status, type, is_true ? "True" : "False", reason, text);
}

/* A pass that only withdraws Ready leaves the queries to the next one. */
static void
add_space(const struct cluster *c, json_t *status, const struct report *r,
    const char *reason, const char *text)
{
	const json_t *old = doc_find(
	    doc_get(c->resource, "status.conditions"), "type", "OutOfSpace");

	if (r->has_queried) {
		const struct condition space = space_get_condition(c);

		add_value(c, status, "OutOfSpace", space.status, space.reason,
		    space.message.text);
	} else if (r->kind == REPORT_STEP && old != NULL) {
		add_value(c, status, "OutOfSpace", doc_text(old, "status"),
		    doc_text(old, "reason"), doc_text(old, "message"));
	} else {
		add_value(c, status, "OutOfSpace", "Unknown", reason, text);
	}
}

static bool
can_end_by_itself(const char *reason)
{
	return strcmp(reason, "NoLeader") == 0 ||
	       strcmp(reason, "PodDown") == 0;
}

/*
 * Return true during the first seconds of a refusal.  A new quota, a new role
 * and an election in etcd cause refusals that look permanent, but pass.
 */
static bool
is_refusal_new(const struct cluster *c)
{
	const json_t *old = doc_find(
	    doc_get(c->resource, "status.conditions"), "type", "Stalled");

	if (!doc_is(old, "status", "Unknown"))
		return !doc_is(old, "status", "True");
	return (int64_t)(wall_ms() / 1000) <
	       doc_time(old, "lastTransitionTime") + REFUSAL_SECONDS;
}

/*
 * Flux waits while Reconciling is true, and gives up at once if Stalled is.  A
 * missing leader or pod often returns without help, so it does not stall.
 */
static void
add_conditions(const struct cluster *c, json_t *status, const struct report *r,
    const char *reason, const char *text)
{
	const struct condition backup = backups_get_condition(c);
	const enum step_kind step = r->step.kind;
	const bool is_taken = r->kind == REPORT_STEP;
	const bool rests =
	    is_taken && (step == STEP_DONE || strcmp(reason, "Paused") == 0);
	const bool may_stall = r->kind == REPORT_REFUSED && is_refusal_new(c);
	const bool is_stalled = (r->kind == REPORT_REFUSED && !may_stall) ||
				(is_taken && step == STEP_BLOCKED && !rests &&
				    !can_end_by_itself(reason));

	if (r->kind == REPORT_UNKNOWN)
		add_value(c, status, "Ready", "Unknown", reason, text);
	else
		add_condition(c, status, "Ready",
		    is_taken && step == STEP_DONE &&
			r->step.phase == PHASE_RUNNING,
		    reason, text);
	if (r->kind == REPORT_UNKNOWN || r->kind == REPORT_FAILED)
		add_value(c, status, "Progressing", "Unknown", reason, text);
	else
		add_condition(c, status, "Progressing",
		    is_taken && step != STEP_DONE && step != STEP_BLOCKED,
		    reason, text);
	add_value(c, status, "BackedUp", backup.status, backup.reason,
	    backup.message.text);
	add_condition(
	    c, status, "Reconciling", !rests && !is_stalled, reason, text);
	if (may_stall)
		add_value(c, status, "Stalled", "Unknown", reason, text);
	else
		add_condition(c, status, "Stalled", is_stalled, reason, text);
	add_space(c, status, r, reason, text);
}

/* ---- the status ---------------------------------------------------------- */

static void
set_observations(const struct cluster *c, json_t *status)
{
	(void)json_object_del(status, "leader");
	if (c->view.has_set)
		doc_set(
		    status, "replicas", json_integer(pods_count(c->view.pods)));
	if (c->view.groups > 0)
		set_members(c, status);
	else
		set_no_leader(status);
	if (c->view.is_majority_lost)
		lower_epoch(c, status);
}

static json_t *
make_status(const struct cluster *c, const struct report *r, const char *reason,
    const char *text)
{
	const enum phase phase =
	    r->kind == REPORT_REFUSED ? PHASE_DEGRADED : r->step.phase;
	json_t *status = json_object();

	doc_merge(status, doc_get(c->resource, "status"));
	doc_set(status, "observedGeneration",
	    json_incref(doc_get(c->resource, "metadata.generation")));
	doc_set(status, "phase", json_string(phase_names[phase]));
	doc_set(status, "step", jsontext_string(text));
	doc_set(status, "selector", json_sprintf(LABEL_CLUSTER "=%s", c->name));
	if (r->is_observed)
		set_observations(c, status);
	doc_set(status, "conditions", json_array());
	add_conditions(c, status, r, reason, text);
	return status;
}

/* The server ignores a UID here, but refuses any other resourceVersion. */
static int
apply_status(const struct cluster *c, const json_t *resource, json_t *status,
    struct errtext *et)
{
	char path[80];

	(void)snprintf(path, sizeof(path), "%s/status", c->name);
	return kube_call(KUBE_APPLY, cluster_target(c, KUBE_CLUSTER, path),
	    json_pack("{s:s, s:s, s:{s:s, s:s}, s:O}", "apiVersion",
		"raftkit.io/v1", "kind", "RaftCluster", "metadata", "name",
		c->name, "resourceVersion",
		doc_text(resource, "metadata.resourceVersion"), "status",
		status),
	    NULL, et);
}

static bool
has_same_status(const json_t *a, const json_t *b)
{
	const json_t *x = doc_get(a, "status"), *y = doc_get(b, "status");

	return x == y || json_equal(x, y) == 1;
}

/*
 * Write the status, also after a change of the spec or the metadata.  Return
 * -ENOENT if the resource was deleted or replaced.
 */
static int
write_status(const struct cluster *c, json_t *status, struct errtext *et)
{
	static const char *const paths[] = {
	    "metadata.uid", "metadata.resourceVersion", "status", NULL};
	int error = apply_status(c, c->resource, status, et);

	for (int i = 1; i < STATUS_ATTEMPTS_MAX && error == -EAGAIN; i++) {
		json_t *now;

		error =
		    kube_find_outline(cluster_target(c, KUBE_CLUSTER, c->name),
			paths, &now, NULL, et);
		if (error == 0 && !doc_is(now, "metadata.uid", c->uid))
			error = -ENOENT;
		else if (error == 0 && !has_same_status(now, c->resource))
			error = errtext(et, -ESTALE,
			    "another program has changed the status");
		else if (error == 0)
			error = apply_status(c, now, status, et);
		json_decref(now);
	}
	return error;
}

static void
announce(const struct cluster *c, const struct report *r, const char *reason,
    const char *text)
{
	const bool has_failed = r->kind != REPORT_STEP;
	const bool is_warning = has_failed || r->step.phase == PHASE_DEGRADED;

	if (text[0] == '\0')
		text = "the cluster matches the resource";
	report_event(c, is_warning, reason, text);
	if (has_failed || r->step.kind <= STEP_BLOCKED)
		report_log(c, is_warning ? "warn" : "info", "state", text);
}

/* Report once that the cluster has run out of space. */
static void
announce_space(const struct cluster *c, const json_t *status)
{
	const json_t *space =
	    doc_find(doc_get(status, "conditions"), "type", "OutOfSpace");

	if (!doc_is(space, "status", "True") ||
	    doc_condition(c->resource, "OutOfSpace") != NULL)
		return;
	report_event(c, true, "OutOfSpace", doc_text(space, "message"));
	report_log(c, "warn", "space", doc_text(space, "message"));
}

int
report_status(
    const struct cluster *c, const struct report *r, struct errtext *et)
{
	static const char *const reasons[] = {[REPORT_REFUSED] = "Refused",
	    [REPORT_FAILED] = "StepFailed",
	    [REPORT_UNKNOWN] = "ReadFailed"};
	const char *reason =
	    r->kind == REPORT_STEP ? r->step.reason : reasons[r->kind];
	char text[sizeof(r->step.text) + sizeof(r->failure.text) + 16];
	json_t *status;
	int error = 0;

	(void)snprintf(text, sizeof(text), "%s%s%s", r->step.text,
	    r->failure.text[0] != '\0' ? ": failed: " : "", r->failure.text);
	status = make_status(c, r, reason, text);
	if (json_equal(status, doc_get(c->resource, "status")) != 1)
		error = write_status(c, status, et);
	if (error == 0 &&
	    !doc_is(c->resource, "status.step", doc_text(status, "step")))
		announce(c, r, reason, text);
	if (error == 0)
		announce_space(c, status);
	json_decref(status);
	return error == -ENOENT ? 0 : error;
}
