/*
 * observe.c - read a cluster's objects and members, and fill in its view.
 */
#include "raftd/operator/observe.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/wire/feature_level.h"
#include "raftd/operator/run_raftctl.h"

/* The script "pod" of each release prints this, and then nothing else. */
#define EMPTY_LINE "pod: the volume is empty: waiting for the operator\n"
#define YOUNG_SECONDS 120
#define SHORT_RUN_SECONDS 30 /* a server that exits sooner has not worked */
#define START_SECONDS 3	     /* a pod with a small volume has started by then */
#define DOUBT_SECONDS 60     /* longer than an election */
#define QUERY_MS 2000
#define DISTANT_QUERY_MS 6000

const char *const phase_names[PHASE_COUNT] = {
    [PHASE_CREATING] = "Creating",
    [PHASE_RUNNING] = "Running",
    [PHASE_RECONFIGURING] = "Reconfiguring",
    [PHASE_UPDATING] = "Updating",
    [PHASE_DEGRADED] = "Degraded",
    [PHASE_STOPPED] = "Stopped",
};

static void
add_if(unsigned *pods, int pod, bool condition)
{
	if (condition && pod != NO_POD)
		*pods |= pod_bit(pod);
}

/* ---- Kubernetes ---------------------------------------------------------- */

void
observe_resource(struct cluster *c)
{
	const json_t *members = doc_get(c->resource, "status.members");
	struct view *v = &c->view;

	v->name = c->name;
	v->replicas = (unsigned)doc_number(c->resource, "spec.replicas");
	v->is_paused = doc_flag(c->resource, "spec.paused");
	v->restores = doc_get(c->resource, "spec.restoreFrom") != NULL;
	v->has_cluster_id = !doc_is(c->resource, "status.clusterId", "");
	for (int i = 0; i < PHASE_COUNT; i++)
		if (doc_is(c->resource, "status.phase", phase_names[i]))
			v->phase = (enum phase)i;
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *m = json_array_get(members, i);

		add_if(&v->last_voters, cluster_pod_of(c, doc_text(m, "pod")),
		    !doc_is(m, "role", "learner"));
	}
}

/* Return the pod of an object that is named PREFIX and a pod, or NO_POD. */
static int
get_pod(const struct cluster *c, const char *prefix, const json_t *object)
{
	const char *name = doc_text(object, "metadata.name");

	return strncmp(name, prefix, strlen(prefix)) == 0
		   ? cluster_pod_of(c, name + strlen(prefix))
		   : NO_POD;
}

/* List the cluster's objects that are named PREFIX followed by a pod name. */
static int
list_objects(const struct cluster *c, enum kube_kind kind, const char *prefix,
    json_t *out[PODS_MAX], struct errtext *et)
{
	json_t *list, *item;
	char query[128];
	size_t i;
	int error;

	(void)snprintf(query, sizeof(query),
	    "?labelSelector=" LABEL_CLUSTER "%%3D%s", c->name);
	error = kube_call(
	    KUBE_GET, cluster_target(c, kind, query), NULL, &list, et);
	json_array_foreach(doc_get(list, "items"), i, item)
	{
		const int pod = get_pod(c, prefix, item);

		if (pod != NO_POD)
			out[pod] = json_incref(item);
	}
	json_decref(list);
	return error;
}

static bool
is_deleted(const json_t *object)
{
	return doc_get(object, "metadata.deletionTimestamp") != NULL;
}

static bool
is_older(int64_t time, int seconds)
{
	return (int64_t)(wall_ms() / 1000) >= time + seconds;
}

/* A claim that is pending can still name a volume or a snapshot with data. */
static bool
is_blank(const json_t *claim)
{
	return doc_is(claim, "status.phase", "Pending") &&
	       doc_is(claim, "spec.volumeName", "") &&
	       doc_get(claim, "spec.selector") == NULL &&
	       doc_get(claim, "spec.dataSource") == NULL &&
	       doc_get(claim, "spec.dataSourceRef") == NULL;
}

/* Kubernetes will delete a claim that an earlier resource has owned. */
static bool
is_orphan(const struct cluster *c, const json_t *claim)
{
	return doc_find(doc_get(claim, "metadata.ownerReferences"), "kind",
		   "RaftCluster") != NULL &&
	       !cluster_owns(c, claim);
}

static unsigned
read_survivors(const char *note)
{
	const char *at = strstr(note, NOTE_SURVIVORS);
	unsigned pods = 0;

	for (; at != NULL && *at != '\0'; at++)
		add_if(&pods, *at - '0', *at >= '0' && *at < '0' + PODS_MAX);
	return pods;
}

int
observe_claims(struct cluster *c, struct errtext *et)
{
	const int error = list_objects(c, KUBE_CLAIM, "data-", c->claim, et);
	struct view *v = &c->view;

	for (int i = 0; i < PODS_MAX; i++) {
		const json_t *claim = c->claim[i];
		unsigned long founders;
		char *rest;

		v->id[i] =
		    strtoull(doc_annotation(claim, NOTE_SERVER), &rest, 10);
		founders = strtoul(rest, &rest, 10);
		v->founders[i] = founders <= PODS_MAX ? (unsigned)founders : 0;
		v->noted[i] = read_survivors(rest);
		add_if(&v->claims, i, claim != NULL);
		add_if(&v->deleted_claims, i,
		    is_deleted(claim) || is_orphan(c, claim));
		add_if(&v->blank_claims, i, is_blank(claim));
		add_if(&v->own_founders, i,
		    v->founders[i] != 0 && strstr(rest, c->uid) != NULL);
		add_if(&v->unchecked, i,
		    v->founders[i] != 0 &&
			doc_annotation(claim, NOTE_UNCHECKED)[0] != '\0');
	}
	/* The founders of two resources belong to two clusters. */
	if (v->own_founders != 0)
		v->unchecked |= view_founders(v) & ~v->own_founders;
	return error;
}

static const json_t *
get_container(const json_t *pod)
{
	return doc_find(
	    doc_get(pod, "status.containerStatuses"), "name", "raftd");
}

/*
 * The kubelet sets startTime together with the first value of the condition,
 * and changes the condition's time only when its value changes.
 */
static bool
has_been_ready(const json_t *pod, const json_t *ready)
{
	return doc_is(ready, "status", "True") ||
	       doc_time(ready, "lastTransitionTime") >
		   doc_time(pod, "status.startTime") + 1;
}

/* Judge by the container's runs, which a restart of the kubelet preserves. */
static bool
is_failing(const json_t *server, bool is_proven)
{
	const json_t *run = doc_get(server, "state.terminated");

	if (doc_flag(server, "started") ||
	    doc_get(server, "state.running") != NULL)
		return false;
	if (run == NULL)
		run = doc_get(server, "lastState.terminated");
	/* A container whose command cannot be executed has no start time. */
	if (doc_time(run, "startedAt") <= 0)
		return !is_proven;
	/* The kubelet waits this long only after several crashes in a row. */
	if (doc_is(server, "state.waiting.reason", "CrashLoopBackOff") &&
	    is_older(doc_time(run, "finishedAt"), YOUNG_SECONDS))
		return true;
	return doc_time(run, "finishedAt") <
	       doc_time(run, "startedAt") + SHORT_RUN_SECONDS;
}

static bool
is_misconfigured(const json_t *server)
{
	return !doc_flag(server, "started") &&
	       (doc_number(server, "state.terminated.exitCode") == EX_CONFIG ||
		   doc_number(server, "lastState.terminated.exitCode") ==
		       EX_CONFIG);
}

/* Return the server's container in the spec of a pod or of a template. */
static const json_t *
get_container_spec(const json_t *pod)
{
	return doc_find(doc_get(pod, "spec.containers"), "name", "raftd");
}

/* Return the level-max that the template gives to the servers, or 0. */
static uint64_t
get_level_max(const struct cluster *c)
{
	const json_t *server =
	    get_container_spec(doc_get(c->set, "spec.template"));
	const json_t *value =
	    doc_get(doc_find(doc_get(server, "env"), "name", "RAFT_LEVEL_MAX"),
		"value");

	if (value == NULL)
		value = doc_get(c->resource, "spec.settings.level-max");
	return json_is_string(value)
		   ? strtoull(json_string_value(value), NULL, 10)
		   : (uint64_t)json_integer_value(value);
}

static void
observe_pod(struct cluster *c, int i)
{
	const json_t *pod = c->pod[i],
		     *template = doc_get(c->set, "spec.template");
	const json_t *server = get_container(pod);
	const json_t *ready =
	    doc_find(doc_get(pod, "status.conditions"), "type", "Ready");
	struct view *v = &c->view;

	add_if(&v->pods, i, true);
	add_if(&v->terminating, i, is_deleted(pod));
	add_if(&v->scheduled, i, !doc_is(pod, "spec.nodeName", ""));
	add_if(&v->started, i, doc_flag(server, "started"));
	add_if(&v->ready, i, doc_is(ready, "status", "True"));
	add_if(&v->young, i,
	    !is_older(
		doc_time(pod, is_deleted(pod) ? "metadata.deletionTimestamp"
					      : "metadata.creationTimestamp"),
		YOUNG_SECONDS));
	add_if(&v->proven, i, has_been_ready(pod, ready));
	add_if(&v->long_unready, i,
	    !(v->ready & pod_bit(i)) &&
		is_older(doc_time(ready, "lastTransitionTime"), YOUNG_SECONDS));
	add_if(&v->failing, i, is_failing(server, v->proven & pod_bit(i)));
	add_if(&v->outdated, i,
	    c->set != NULL && strcmp(doc_annotation(pod, NOTE_HASH),
				  doc_annotation(template, NOTE_HASH)) != 0);
	add_if(&v->other_image, i,
	    !doc_is(get_container_spec(pod), "image",
		doc_text(get_container_spec(template), "image")));
	add_if(&v->misconfigured, i, is_misconfigured(server));
	add_if(&v->informed, i,
	    strcmp(doc_annotation(pod, NOTE_SERVER),
		doc_annotation(c->claim[i], NOTE_SERVER)) == 0);
}

/* Ignore a note that no pass has followed up, for example during a pause. */
static void
observe_budget(struct cluster *c)
{
	const int64_t now = (int64_t)(wall_ms() / 1000),
		      since = strtoll(
			  doc_annotation(c->budget, NOTE_NO_LEADER), NULL, 10);
	struct view *v = &c->view;

	/* The policy itself can also come from a webhook of the platform. */
	if (doc_annotation(c->budget, NOTE_OPENED)[0] != '\0')
		v->budget = BUDGET_OPEN;
	else if (since > now - 3 * DOUBT_SECONDS)
		v->budget = BUDGET_DOUBTS;
	v->is_doubt_old =
	    v->budget == BUDGET_DOUBTS && since <= now - DOUBT_SECONDS;
}

int
observe_pods(struct cluster *c, struct errtext *et)
{
	const int error = list_objects(c, KUBE_POD, "", c->pod, et);
	const uint64_t replicas = doc_number(c->set, "spec.replicas"),
		       level_max = get_level_max(c);
	struct view *v = &c->view;

	v->has_set = c->set != NULL;
	v->set_replicas =
	    replicas <= PODS_MAX ? (unsigned)replicas : PODS_MAX + 1;
	v->is_set_pending = doc_number(c->set, "metadata.generation") >
			    doc_number(c->set, "status.observedGeneration");
	v->is_held_low = level_max != 0 && level_max < FSM_LEVEL_FLOOR;
	for (int i = 0; i < PODS_MAX; i++)
		if (c->pod[i] != NULL)
			observe_pod(c, i);
	observe_budget(c);
	return error;
}

/* ---- a new cluster ------------------------------------------------------- */

/*
 * A provisioner names a volume after the UID of its claim.  The volume is then
 * empty, unless the provisioner reuses directories.
 *
 * NOTE: an operator that cannot read logs relies on this.  It misses the data
 * in a reused directory if the server also starts slowly.
 */
static bool
has_new_volume(const json_t *claim)
{
	const char *uid = doc_text(claim, "metadata.uid");

	return uid[0] != '\0' &&
	       strstr(doc_text(claim, "spec.volumeName"), uid) != NULL &&
	       doc_get(claim, "spec.dataSource") == NULL &&
	       doc_get(claim, "spec.dataSourceRef") == NULL;
}

/* Return the status of the container that runs the script "pod", or NULL. */
static const json_t *
get_running_script(const json_t *pod)
{
	const json_t *container = doc_find(
	    doc_get(pod, "status.initContainerStatuses"), "name", "restore");

	if (doc_get(container, "state.running") == NULL)
		container = get_container(pod);
	return doc_get(container, "state.running") != NULL ? container : NULL;
}

/* Without an ID from the operator, only old data starts a server. */
static bool
waits_for_id(const json_t *container)
{
	return !doc_flag(container, "started") &&
	       is_older(doc_time(container, "state.running.startedAt"),
		   START_SECONDS);
}

/* Return 1 if a log reports an empty volume, 0, or -errno. */
static int
read_report(const json_t *pod, const json_t *container, struct errtext *et)
{
	char line[sizeof(EMPTY_LINE) + 1];
	const int error = kube_read_last_line(
	    pod, doc_text(container, "name"), line, sizeof(line), et);

	return error < 0 ? error : strcmp(line, EMPTY_LINE) == 0;
}

bool
observe_is_empty(const struct cluster *c, int i)
{
	const json_t *container = get_running_script(c->pod[i]);
	struct errtext et;
	int report;

	if (container == NULL || c->view.id[i] != 0)
		return false;
	report = read_report(c->pod[i], container, &et);
	return report >= 0
		   ? report == 1
		   : has_new_volume(c->claim[i]) && waits_for_id(container);
}

/* Only a pod can look into a volume, and it reports the result in its log. */
static void
observe_volume(struct cluster *c, int i)
{
	const json_t *container = get_running_script(c->pod[i]);
	struct view *v = &c->view;
	struct errtext et;
	int error;

	if (container == NULL)
		return;
	error = read_report(c->pod[i], container, &et);
	if (error >= 0) {
		add_if(&v->empty_claims, i, error == 1);
	} else if (doc_annotation(c->claim[i], NOTE_UNCHECKED)[0] != '\0' &&
		   has_new_volume(c->claim[i])) {
		add_if(&v->empty_claims, i, waits_for_id(container));
	} else {
		add_if(&v->forbidden_logs, i, error == -EPERM);
		cluster_note_problem(c, &et);
	}
}

/* Compare the claims of the view with all claims that have their names. */
static int
compare_claims(struct cluster *c, struct errtext *et)
{
	static const char *const paths[] = {"items.metadata.name",
	    "items.metadata.uid", "items.metadata.deletionTimestamp",
	    ("items.metadata.labels." LABEL_CLUSTER), NULL};
	struct view *v = &c->view;
	json_t *list, *item;
	size_t i;
	const int error = kube_find_outline(
	    cluster_target(c, KUBE_CLAIM, ""), paths, &list, NULL, et);

	v->changing_claims = v->claims;
	json_array_foreach(doc_get(list, "items"), i, item)
	{
		const int pod = get_pod(c, "data-", item);

		if (pod == NO_POD)
			continue;
		if (c->claim[pod] != NULL &&
		    doc_is(item, "metadata.uid",
			doc_text(c->claim[pod], "metadata.uid")))
			v->changing_claims &= ~pod_bit(pod);
		else if (is_deleted(item) || cluster_has_label(c, item))
			v->changing_claims |= pod_bit(pod);
		else
			v->unlabelled_claims |= pod_bit(pod);
	}
	json_decref(list);
	return error;
}

int
observe_founding(struct cluster *c, struct errtext *et)
{
	struct view *v = &c->view;
	const unsigned doubtful = view_doubtful_claims(v);

	if (!view_may_found(v))
		return 0;
	for (int i = 0; i < PODS_MAX; i++)
		if (doubtful & pod_bit(i))
			observe_volume(c, i);
	return compare_claims(c, et);
}

/* ---- servers ------------------------------------------------------------- */

/*
 * Rank a server as the source of the member list; 0 means unusable.  Prefer the
 * recorded cluster.  A cluster with another ID counts only if an administrator
 * has created it with `raftwal recover`, which raises the epoch.
 */
static int
rank_leader(const struct cluster *c, const json_t *status)
{
	if (!doc_is(status, "role", "leader"))
		return 0;
	if (doc_is(
		c->resource, "status.clusterId", doc_text(status, "cluster")))
		return 2;
	return !c->view.has_cluster_id ||
	       doc_number(status, "epoch") >
		   doc_number(c->resource, "status.epoch");
}

static bool
is_better_leader(const struct cluster *c, const json_t *status)
{
	const int rank = rank_leader(c, status),
		  best = rank_leader(c, c->leader);

	return rank > best ||
	       (rank > 0 && rank == best &&
		   doc_number(status, "term") > doc_number(c->leader, "term"));
}

static void
append_endpoint(struct cluster *c, int pod)
{
	const size_t len = strlen(c->endpoints);
	char address[ADDRESS_MAX];

	(void)cluster_address(c, pod, CLIENT_PORT, address);
	(void)snprintf(c->endpoints + len, sizeof(c->endpoints) - len, "%s%s",
	    len > 0 ? "," : "", address);
}

/*
 * Return the pods that may have a server.  A kubelet that restarts reports its
 * running containers as not started.  Skip a new pod until it has started,
 * because its query would delay each pass.
 */
static unsigned
get_running(const struct cluster *c)
{
	const struct view *v = &c->view;
	unsigned running = 0;

	for (int i = 0; i < PODS_MAX; i++)
		add_if(&running, i,
		    doc_get(get_container(c->pod[i]), "state.running") != NULL);
	return v->started | (running & (v->proven | ~v->young));
}

/* Query all pods in parallel, by the names that their clients use. */
static void
query_pods(struct cluster *c, unsigned limit_ms)
{
	const unsigned running = get_running(c);
	struct raftctl query[PODS_MAX];
	struct view *v = &c->view;
	char address[ADDRESS_MAX];
	int leader = NO_POD;

	for (int i = 0; i < PODS_MAX; i++)
		if ((running & pod_bit(i)) &&
		    cluster_address(c, i, CLIENT_PORT, address))
			raftctl_start(&query[i], NULL, "-s %s -t %ums status",
			    address, limit_ms);
	for (int i = 0; i < PODS_MAX; i++) {
		json_t *lines = NULL, *status;

		if (running & pod_bit(i))
			(void)raftctl_finish(&query[i], &lines, &c->silence);
		status = json_array_get(lines, 0);
		json_decref(c->status[i]);
		c->status[i] = json_incref(status);
		add_if(&v->serving, i, status != NULL);
		add_if(&v->responding, i,
		    status != NULL && doc_number(status, "id") == v->id[i]);
		add_if(&v->below_floor, i,
		    status != NULL &&
			doc_number(status, "level_max") < FSM_LEVEL_FLOOR);
		v->knows_leader |= doc_number(status, "leader") != 0 ||
				   doc_is(status, "role", "leader");
		if (is_better_leader(c, status)) {
			json_decref(c->leader);
			c->leader = json_incref(status);
			leader = i;
		}
		v->is_other_cluster |= doc_is(status, "role", "leader") &&
				       rank_leader(c, status) == 0;
		json_decref(lines);
	}
	/* If no pod responds, they may only be out of the operator's reach. */
	if (v->serving != 0)
		c->silence.text[0] = '\0';
	if (leader == NO_POD)
		return;
	append_endpoint(c, leader);
	for (int i = 0; i < PODS_MAX; i++)
		if (i != leader && (v->responding & pod_bit(i)))
			append_endpoint(c, i);
}

/*
 * Query the pods, and measure the link.  Pods that are ready but all silent may
 * be too distant for the usual limit.
 */
static void
query_distant_pods(struct cluster *c)
{
	const struct view *v = &c->view;
	uint64_t begun_ms = mono_ms();
	bool is_distant;

	query_pods(c, QUERY_MS);
	is_distant = v->responding == 0 && (v->ready & v->started) != 0 &&
		     c->leader == NULL;
	if (is_distant) {
		begun_ms = mono_ms();
		query_pods(c, DISTANT_QUERY_MS);
	}
	/* Otherwise, the time is that of a pod that does not respond. */
	if ((is_distant || v->responding == get_running(c)) &&
	    mono_ms() - begun_ms > QUERY_MS / 2)
		c->link_ms = (unsigned)(mono_ms() - begun_ms);
}

/*
 * Read the groups first.  That read is linearizable, so a deposed leader cannot
 * respond with old members afterwards.
 */
static bool
query_members(struct cluster *c)
{
	struct raftctl r;

	if (c->leader == NULL)
		return false;
	/* After the time limit, all further groups would seem leaderless. */
	raftctl_start(&r, NULL, "-s %s -t 30s group ls", c->endpoints);
	if (raftctl_finish(&r, &c->groups, &c->silence) != 0)
		return false;
	raftctl_start(&r, NULL, "-s %s -t %ums members", c->endpoints,
	    QUERY_MS + 2 * c->link_ms);
	return raftctl_finish(&r, &c->members, &c->silence) == 0;
}

json_t *
observe_members(const struct cluster *c, unsigned group)
{
	return group == 0
		   ? c->members
		   : doc_get(json_array_get(c->groups, group - 1), "members");
}

/* Return the pods of the other members that a member's links do not name. */
static unsigned
find_unreached(const struct cluster *c, const json_t *members, const json_t *m)
{
	const json_t *links = doc_get(m, "links"), *other, *link;
	unsigned pods = 0;
	size_t i, k;

	json_array_foreach(members, i, other)
	{
		bool is_reached = other == m;

		json_array_foreach(links, k, link)
		{
			is_reached |=
			    doc_number(link, "id") == doc_number(other, "id");
		}
		add_if(&pods, cluster_pod_of(c, doc_text(other, "address")),
		    !is_reached);
	}
	return pods;
}

static void
observe_group(const struct cluster *c, unsigned index)
{
	const json_t *row = json_array_get(c->groups, index - 1), *m;
	struct group_view *g = &c->view.group[index];
	size_t i;

	(void)snprintf(g->name, sizeof(g->name), "%s",
	    index == 0 ? "1" : doc_text(row, "name"));
	g->leader = NO_POD;
	g->is_changing = doc_flag(row, "changing");
	g->has_moves = doc_number(row, "moves") > 0;
	g->wanted = (unsigned)doc_number(row, "wanted");
	json_array_foreach(observe_members(c, index), i, m)
	{
		const int pod = cluster_pod_of(c, doc_text(m, "address"));

		if (pod == NO_POD || g->id[pod] != 0) {
			g->has_stranger = true;
			continue;
		}
		g->id[pod] = doc_number(m, "id");
		g->unreached[pod] =
		    find_unreached(c, observe_members(c, index), m);
		add_if(doc_flag(m, "voter") ? &g->voters : &g->learners, pod,
		    true);
		add_if(&g->in_sync, pod,
		    doc_flag(m, "in_sync") && !doc_flag(m, "quarantined") &&
			doc_is(m, "link_error", ""));
		/* `group ls` names no leader if it is on a removed server. */
		if (index == 0
			? doc_is(m, "role", "leader")
			: doc_number(m, "server") == doc_number(row, "leader"))
			g->leader = pod;
	}
}

static bool
was_removed(const struct cluster *c, int pod, uint64_t id)
{
	const json_t *removed = doc_get(c->leader, "config.removed");

	for (size_t i = 0; i < json_array_size(removed); i++)
		if ((uint64_t)json_integer_value(json_array_get(removed, i)) ==
		    id)
			return true;
	return id != 0 && id != c->view.group[0].id[pod] &&
	       id <= doc_number(c->leader, "config.removed_floor");
}

/* The list of removed IDs is valid only for a committed configuration. */
static void
observe_configuration(struct cluster *c)
{
	const json_t *m = json_array_get(c->members, 0);
	const uint64_t floor = doc_number(c->leader, "config.removed_floor");
	struct view *v = &c->view;

	v->group[0].is_changing = doc_flag(m, "joint") ||
				  !doc_flag(m, "config_committed") ||
				  doc_number(m, "config_index") !=
				      doc_number(c->leader, "config.index");
	v->is_cooling =
	    json_is_integer(doc_get(m, "config_age_ms")) &&
	    doc_number(m, "config_age_ms") <
		cluster_duration_ms(c, "spec.reconfigPolicy.cooldown");
	for (int i = 0; i < PODS_MAX && !v->group[0].is_changing; i++) {
		add_if(&v->removed, i, was_removed(c, i, v->id[i]));
		v->unused_id[i] = floor / ID_STEP * ID_STEP + (uint64_t)i + 1;
		while (was_removed(c, i, v->unused_id[i]))
			v->unused_id[i] += ID_STEP;
	}
}

const char *
observe_mode(const struct cluster *c)
{
	const char *mode = doc_text(c->resource, "spec.safetyMode");
	const json_t *option;
	size_t i;

	json_array_foreach(doc_get(c->leader, "unsafe"), i, option)
	{
		if (json_is_string(option) &&
		    strstr(mode, json_string_value(option)) != NULL)
			return mode;
	}
	return "safe";
}

void
observe_servers(struct cluster *c)
{
	struct view *v = &c->view;

	query_distant_pods(c);
	if (!query_members(c)) {
		json_decref(c->leader);
		c->leader = NULL;
		return;
	}
	v->groups = 1 + (unsigned)json_array_size(c->groups);
	v->group = calloc(v->groups, sizeof(*v->group));
	if (v->group == NULL)
		abort();
	for (unsigned i = 0; i < v->groups; i++)
		observe_group(c, i);
	observe_configuration(c);
	for (size_t i = 0; i < json_array_size(c->members); i++)
		if (*doc_text(json_array_get(c->members, i), "zone") != '\0')
			v->has_zones = true;
	v->votes_early = strcmp(observe_mode(c), "unsafe-early-vote") == 0;
	v->is_new_cluster = rank_leader(c, c->leader) == 1;
}
