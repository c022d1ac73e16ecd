/*
 * act.c - carry out a step of the plan.
 */
#include "raftd/operator/act.h"

#include <errno.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/operator/manifests.h"
#include "raftd/operator/objects.h"
#include "raftd/operator/observe.h"
#include "raftd/operator/report.h"
#include "raftd/operator/run_raftctl.h"

#define CHANGE_MS 3000
#define GROUP_QUERY_MS 300
#define CHANGE_REQUESTS 6 /* how often a change takes cluster.link_ms */

/* ---- Kubernetes ---------------------------------------------------------- */

/* Return a patch that sets NOTE_SERVER.  Take ownership of the value. */
static json_t *
make_note(json_t *value)
{
	return json_pack(
	    "{s:{s:{s:o}}}", "metadata", "annotations", NOTE_SERVER, value);
}

/* Return the value of NOTE_SERVER for the claim of a step, or a JSON null. */
static json_t *
describe_claim(const struct cluster *c, const struct step *s)
{
	const unsigned long long id = s->id;
	char pods[2 * PODS_MAX + 1] = "", *end = pods;

	if (s->founders != 0)
		return json_sprintf("%llu %u %s", id, s->founders, c->uid);
	if (s->survivors == 0)
		return id != 0 ? json_sprintf("%llu", id) : json_null();
	for (int i = 0; i < PODS_MAX; i++)
		if (s->survivors & pod_bit(i)) {
			*end++ = ' ';
			*end++ = (char)('0' + i);
		}
	return json_sprintf("%llu" NOTE_SURVIVORS "%s", id, pods);
}

static int
write_claim(const struct cluster *c, const struct step *s, struct errtext *et)
{
	json_t *note = make_note(describe_claim(c, s));
	json_t *notes = doc_get(note, "metadata.annotations"), *claim;

	(void)json_object_set_new(notes, NOTE_UNCHECKED,
	    s->founders != 0 && s->kind != STEP_CHECK_CLAIM
		? json_string("true")
		: json_null());
	if (c->claim[s->pod] != NULL)
		return kube_patch(KUBE_CLAIM, c->claim[s->pod], note, et);
	claim = manifest_claim(c, s->pod);
	doc_merge(claim, note);
	json_decref(note);
	return kube_call(
	    KUBE_CREATE, cluster_target(c, KUBE_CLAIM, ""), claim, NULL, et);
}

static int
scale(struct cluster *c, unsigned replicas, struct errtext *et)
{
	if (c->set == NULL)
		return objects_apply(
		    c, KUBE_SET, manifest_set(c, replicas), &c->set, et);
	return kube_patch(KUBE_SET, c->set,
	    json_pack("{s:{s:i}}", "spec", "replicas", (int)replicas), et);
}

/* Delete a pod only if it has not changed since it was observed. */
static int
delete_pod(const struct cluster *c, const json_t *pod, struct errtext *et)
{
	const int error = kube_call(KUBE_DELETE,
	    cluster_target(c, KUBE_POD, doc_text(pod, "metadata.name")),
	    json_pack("{s:{s:s, s:s}}", "preconditions", "uid",
		doc_text(pod, "metadata.uid"), "resourceVersion",
		doc_text(pod, "metadata.resourceVersion")),
	    NULL, et);

	return error == -ENOENT ? 0 : error;
}

/* Check one of the matchExpressions of a selector. */
static bool
matches(const json_t *term, const json_t *labels)
{
	const json_t *label = json_object_get(labels, doc_text(term, "key")),
		     *value;
	bool is_listed = false;
	size_t i;

	if (doc_is(term, "operator", "Exists"))
		return label != NULL;
	if (doc_is(term, "operator", "DoesNotExist"))
		return label == NULL;
	json_array_foreach(doc_get(term, "values"), i, value)
	{
		is_listed |= json_equal(value, label) != 0;
	}
	return is_listed == doc_is(term, "operator", "In");
}

/* An empty selector selects all pods, and a missing one selects none. */
static bool
selects(const json_t *selector, const json_t *pod)
{
	const json_t *labels = doc_get(pod, "metadata.labels"), *item;
	bool is_selected = selector != NULL;
	const char *key;
	size_t i;

	json_object_foreach(doc_get(selector, "matchLabels"), key, item)
	{
		is_selected &=
		    json_equal(item, json_object_get(labels, key)) != 0;
	}
	json_array_foreach(doc_get(selector, "matchExpressions"), i, item)
	{
		is_selected &= matches(item, labels);
	}
	return is_selected;
}

/* Return 0 if the budgets cannot be read. */
static unsigned
count_budgets(const struct cluster *c, const json_t *pod)
{
	json_t *list, *budget;
	struct errtext et;
	unsigned count = 0;
	size_t i;

	(void)kube_call(
	    KUBE_GET, cluster_target(c, KUBE_BUDGET, ""), NULL, &list, &et);
	json_array_foreach(doc_get(list, "items"), i, budget)
	{
		count += selects(doc_get(budget, "spec.selector"), pod);
	}
	json_decref(list);
	return count;
}

/*
 * Kubernetes fails each eviction of a pod that has several budgets.  That stops
 * drains, too, so a deletion cannot race with one.
 */
static int
evict_pod(const struct cluster *c, const json_t *pod, struct errtext *et)
{
	const int error = kube_evict(pod, et);

	return error == -EIO && count_budgets(c, pod) > 1
		   ? delete_pod(c, pod, et)
		   : error;
}

static int
replace_pod(const struct cluster *c, struct step *s, struct errtext *et)
{
	const int error = s->kind == STEP_EVICT_POD
			      ? evict_pod(c, c->pod[s->pod], et)
			      : delete_pod(c, c->pod[s->pod], et);

	if (error == -EBUSY && s->kind == STEP_EVICT_POD) {
		s->reason = "DisruptionBudget";
		step_append(s, ": wait until the disruption budget allows it");
	} else if (error == -EAGAIN) {
		s->reason = "PodChanged";
		step_append(s, ": check the pod again, because it has changed");
	} else {
		if (error == 0)
			report_log(c, "info", "step", s->text);
		return error;
	}
	s->kind = STEP_WAIT;
	return 0;
}

/* The applied budget has none of these fields, so it does not undo them. */
static void
update_budget(struct cluster *c, enum budget wanted)
{
	const bool opens = wanted == BUDGET_OPEN;
	const char *text =
	    opens ? "let drains evict the pods, because there is no leader"
		  : "protect the pods from drains again";
	struct errtext et;

	if (c->budget == NULL || wanted == c->view.budget)
		return;
	if (kube_patch(KUBE_BUDGET, c->budget,
		json_pack("{s:{s:{s:s?, s:o?}}, s:{s:s?}}", "metadata",
		    "annotations", NOTE_OPENED, opens ? "true" : NULL,
		    NOTE_NO_LEADER,
		    wanted == BUDGET_DOUBTS
			? json_sprintf(
			      "%llu", (unsigned long long)(wall_ms() / 1000))
			: NULL,
		    "spec", "unhealthyPodEvictionPolicy",
		    opens ? "AlwaysAllow" : NULL),
		&et) < 0) {
		cluster_note_problem(c, &et);
	} else if (opens || c->view.budget == BUDGET_OPEN) {
		report_log(c, "info", "budget", text);
		report_event(c, opens, "DisruptionBudget", text);
	}
}

/* ---- members ------------------------------------------------------------- */

/*
 * Return the time limit of a command that first asks each group for its
 * members, `rounds` times.  A short limit lets a changed resource take effect.
 */
static unsigned
get_limit_ms(const struct cluster *c, unsigned rounds)
{
	return CHANGE_MS + rounds * (c->view.groups - 1) * GROUP_QUERY_MS +
	       (CHANGE_REQUESTS + 2 * rounds) * c->link_ms;
}

static json_t *
declare_member(const struct cluster *c, const struct step *s, int pod)
{
	const uint64_t id = c->view.group[s->group].id[pod];
	char own[ADDRESS_MAX];
	const char *address = own;
	const json_t *m;
	size_t i;

	(void)cluster_address(c, pod, PEER_PORT, own);
	/* A member of an adopted cluster can still have a shorter name. */
	json_array_foreach(observe_members(c, s->group), i, m)
	{
		if (doc_number(m, "id") == id)
			address = doc_text(m, "address");
	}
	return json_pack("{s:I, s:s, s:s}", "id",
	    (json_int_t)(id != 0 ? id : c->view.id[pod]), "address", address,
	    "role", s->voters & pod_bit(pod) ? "voter" : "learner");
}

static json_t *
declare_policy(const struct cluster *c)
{
	const json_t *spec = doc_get(c->resource, "spec.reconfigPolicy");
	json_t *policy = json_pack("{s:s, s:I, s:O*}", "mode", observe_mode(c),
	    "cooldown_ms",
	    (json_int_t)cluster_duration_ms(c, "spec.reconfigPolicy.cooldown"),
	    "catch_up_entries", doc_get(spec, "catchUpEntries"));

	if (doc_get(spec, "rate") != NULL)
		doc_set(policy, "rate",
		    json_pack("{s:O, s:I}", "changes",
			doc_get(spec, "rate.changes"), "window_ms",
			(json_int_t)cluster_duration_ms(
			    c, "spec.reconfigPolicy.rate.window")));
	return policy;
}

static json_t *
declare(const struct cluster *c, const struct step *s)
{
	json_t *members = json_array();

	for (int pod = 0; pod < PODS_MAX; pod++)
		if ((s->voters | s->learners) & pod_bit(pod))
			(void)json_array_append_new(
			    members, declare_member(c, s, pod));
	return json_pack("{s:o, s:o*}", "members", members, "policy",
	    s->group == 0 ? declare_policy(c) : NULL);
}

/* Do not quote raftctl's reason, because its numbers change in each pass. */
static void
postpone(struct step *s, const json_t *line)
{
	s->kind = STEP_WAIT;
	s->reason = doc_is(line, "phase", "cooldown")	  ? "Cooldown"
		    : doc_is(line, "phase", "rate-limit") ? "RateLimit"
		    : doc_is(line, "phase", "catch-up")	  ? "CatchUp"
							  : "MembersChanging";
	step_append(s, ": wait for %s", doc_text(line, "phase"));
}

/* Send an event for each phase of a change that reconcile has completed. */
static void
report_phases(const struct cluster *c, const json_t *lines)
{
	char text[256];
	const json_t *line;
	size_t i;

	json_array_foreach(lines, i, line)
	{
		if (!doc_is(line, "step", "done") ||
		    doc_is(line, "phase", "converged"))
			continue;
		(void)snprintf(text, sizeof(text), "%s: %s",
		    doc_text(line, "phase"), doc_text(line, "reason"));
		report_event(c, false, "Reconcile", text);
	}
}

/* Try a dry run first, so that reconcile never waits with this declaration. */
static int
reconcile(const struct cluster *c, struct step *s, struct errtext *et)
{
	const struct group_view *g = &c->view.group[s->group];
	const unsigned leaving =
	    (g->voters | g->learners) & ~(s->voters | s->learners);
	/* reconcile checks that no group needs a server that leaves. */
	const unsigned limit_ms =
	    get_limit_ms(c, s->group == 0 ? pods_count(leaving) : 0);
	json_t *declaration = declare(c, s), *lines;
	struct raftctl r;
	int status;

	raftctl_start(&r, declaration, "-s %s -g %s -t %ums reconcile -n -",
	    c->endpoints, g->name, limit_ms);
	status = raftctl_finish(&r, &lines, et);
	if (status == 0 && doc_is(json_array_get(lines, 0), "step", "wait")) {
		postpone(s, json_array_get(lines, 0));
	} else if (status == 0) {
		json_decref(lines);
		report_log(c, "info", "step", s->text);
		raftctl_start(&r, declaration,
		    "-s %s -g %s -t %ums reconcile -", c->endpoints, g->name,
		    limit_ms);
		status = raftctl_finish(&r, &lines, et);
		if (s->group == 0)
			report_phases(c, lines);
	}
	json_decref(lines);
	json_decref(declaration);
	return status == 0 ? 0 : -EIO;
}

/* After a timeout, the new replica is a learner and continues to catch up. */
static int
change_groups(const struct cluster *c, const struct step *s, struct errtext *et)
{
	const char *group = c->view.group[s->group].name;
	const unsigned long long from = c->view.group[0].id[s->pod],
				 to = c->view.group[0].id[s->to];
	const unsigned limit_ms = get_limit_ms(c, 1);
	struct raftctl r;
	int status;

	if (s->kind == STEP_MOVE)
		raftctl_start(&r, NULL, "-s %s -t %ums group move %s %llu %llu",
		    c->endpoints, limit_ms, group, from, to);
	else if (s->kind == STEP_GROW)
		raftctl_start(&r, NULL, "-s %s -t %ums group grow %s %llu",
		    c->endpoints, limit_ms, group, to);
	else
		raftctl_start(&r, NULL, "-s %s -t %ums group balance",
		    c->endpoints, limit_ms);
	status = raftctl_finish(&r, NULL, et);
	return status == 0 || status == RAFTCTL_TIMED_OUT ? 0 : -EIO;
}

int
act(struct cluster *c, struct step *s, struct errtext *et)
{
	update_budget(c, s->budget);
	/* These steps can become a wait, and log themselves otherwise. */
	if (s->kind == STEP_EVICT_POD || s->kind == STEP_DELETE_POD)
		return replace_pod(c, s, et);
	if (s->kind == STEP_RECONCILE)
		return reconcile(c, s, et);
	if (s->kind > STEP_BLOCKED)
		report_log(c, "info", "step", s->text);
	switch (s->kind) {
	case STEP_WRITE_CLAIM:
	case STEP_CHECK_CLAIM:
		return write_claim(c, s, et);
	case STEP_DELETE_CLAIM:
		return kube_delete(KUBE_CLAIM, c->claim[s->pod], et);
	case STEP_SCALE:
		return scale(c, s->replicas, et);
	case STEP_INFORM_POD:
		return kube_patch(KUBE_POD, c->pod[s->pod],
		    make_note(json_string(
			doc_annotation(c->claim[s->pod], NOTE_SERVER))),
		    et);
	case STEP_MOVE:
	case STEP_GROW:
	case STEP_BALANCE:
		return change_groups(c, s, et);
	default:
		return 0;
	}
}
