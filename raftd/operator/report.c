/*
 * report.c - the status and events of a RaftCluster, and the operator's log.
 */
#include "raftd/operator/report.h"

#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/jsontext.h"
#include "raftd/operator/observe.h"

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
	doc_set(
	    status, "clusterId", json_incref(doc_get(c->leader, "cluster")));
	doc_set(status, "epoch", json_incref(doc_get(c->leader, "epoch")));
	/* A new leader can have applied only a part of its log. */
	if (doc_number(c->leader, "level") > doc_number(status, "level"))
		doc_set(
		    status, "level", json_incref(doc_get(c->leader, "level")));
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

/* ---- conditions ---------------------------------------------------------- */

static void
add_condition(const struct cluster *c, json_t *status, const char *type,
    bool is_true, const char *reason, const char *text)
{
	const json_t *old =
	    doc_find(doc_get(c->resource, "status.conditions"), "type", type);
	const char *value = is_true ? "True" : "False";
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
add_backed_up(const struct cluster *c, json_t *status)
{
	const json_t *job = doc_get(c->cron_job, "status");
	const int64_t good = doc_time(job, "lastSuccessfulTime");
	const bool has_failed = doc_time(job, "lastScheduleTime") > good &&
				json_array_size(doc_get(job, "active")) == 0;
	char text[80];

	(void)snprintf(text, sizeof(text), "the last backup ended at %s",
	    doc_text(job, "lastSuccessfulTime"));
	if (doc_get(c->resource, "spec.backup") == NULL)
		add_condition(c, status, "BackedUp", false, "NoSchedule",
		    "spec.backup is not set");
	else if (has_failed)
		add_condition(c, status, "BackedUp", false, "BackupFailed",
		    "the last backup has failed: see the log of its job");
	else if (good == 0)
		add_condition(c, status, "BackedUp", false, "NoBackupYet",
		    "no backup has ended yet");
	else
		add_condition(c, status, "BackedUp", true, "BackupMade", text);
}

/* ---- the status ---------------------------------------------------------- */

static json_t *
make_status(const struct cluster *c, const struct step *s, const char *reason,
    const char *text)
{
	json_t *status = json_object();

	doc_merge(status, doc_get(c->resource, "status"));
	(void)json_object_del(status, "leader");
	doc_set(status, "observedGeneration",
	    json_incref(doc_get(c->resource, "metadata.generation")));
	doc_set(status, "phase", json_string(phase_names[s->phase]));
	doc_set(status, "step", jsontext_string(text));
	if (c->view.has_set)
		doc_set(
		    status, "replicas", json_integer(pods_count(c->view.pods)));
	doc_set(status, "selector", json_sprintf(LABEL_CLUSTER "=%s", c->name));
	if (c->view.groups > 0)
		set_members(c, status);
	else
		set_no_leader(status);
	doc_set(status, "conditions", json_array());
	add_condition(c, status, "Ready",
	    s->kind == STEP_DONE && s->phase == PHASE_RUNNING, reason, text);
	add_condition(c, status, "Progressing",
	    s->kind != STEP_DONE && s->kind != STEP_BLOCKED, reason, text);
	add_backed_up(c, status);
	return status;
}

int
report_step(const struct cluster *c, const struct step *s, const char *failure,
    struct errtext *et)
{
	const bool is_warning = failure != NULL || s->phase == PHASE_DEGRADED;
	const char *reason = failure != NULL ? "StepFailed" : s->reason;
	char text[sizeof(s->text) + sizeof(et->text) + 16], path[80];
	json_t *status;

	(void)snprintf(text, sizeof(text), "%s%s%s", s->text,
	    failure != NULL ? ": failed: " : "",
	    failure != NULL ? failure : "");
	status = make_status(c, s, reason, text);
	if (!doc_is(c->resource, "status.step", doc_text(status, "step"))) {
		const char *said =
		    text[0] != '\0' ? text : "the cluster matches the resource";

		report_event(c, is_warning, reason, said);
		if (s->kind <= STEP_BLOCKED || failure != NULL)
			report_log(
			    c, is_warning ? "warn" : "info", "state", said);
	}
	if (json_equal(status, doc_get(c->resource, "status")) == 1) {
		json_decref(status);
		return 0;
	}
	(void)snprintf(path, sizeof(path), "%s/status", c->name);
	return kube_call(KUBE_APPLY, cluster_target(c, KUBE_CLUSTER, path),
	    json_pack("{s:s, s:s, s:{s:s, s:s}, s:o}", "apiVersion",
		"raftkit.io/v1", "kind", "RaftCluster", "metadata", "name",
		c->name, "uid", c->uid, "status", status),
	    NULL, et);
}
