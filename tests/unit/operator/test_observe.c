/*
 * test_observe.c - the operator's view of a cluster of three pods.
 *
 * The test replaces kube.c and run_raftctl.c, and responds with documents.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/lib/wire/feature_level.h"
#include "raftd/operator/observe.h"
#include "raftd/operator/plan/plan.h"
#include "raftd/operator/run_raftctl.h"
#include "raftd/operator/storage/survivors.h"
#include "tests/common/suite.h"

#define PODS 3
#define ALL_PODS 7u
#define EMPTY "pod: the volume is empty: waiting for the operator\n"
/* Numbers of the outputs of raftctl.  A lower number is the status of a pod. */
enum { GROUPS = PODS, MEMBERS, PLAN, PLAN_OF_LAST_POD, OUTPUTS };

static struct cluster cluster;
static const struct view *const view = &cluster.view;
static struct step step;
static json_t *claims, *pods, *output[OUTPUTS];
static json_t *all_claims; /* NULL: the same as `claims` */
static const char *last_line[PODS];

/* Format and parse JSON that has ' in place of ". */
static __attribute__((format(printf, 1, 2))) json_t *
parse(const char *format, ...)
{
	char text[512];
	json_t *doc;
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	for (char *p = strchr(text, '\''); p != NULL; p = strchr(p, '\''))
		*p = '"';
	doc = json_loads(text, 0, NULL);
	ck_assert_msg(doc != NULL, "%s", text);
	return doc;
}

/* Change one record of a list. */
static void
patch(json_t *list, size_t index, const char *text)
{
	json_t *changes = parse("%s", text);

	doc_merge(json_array_get(list, index), changes);
	json_decref(changes);
}

/* ---- Kubernetes and the servers ------------------------------------------ */

int
kube_call(enum kube_verb verb, struct kube_target t, json_t *body, json_t **out,
    struct errtext *et)
{
	(void)body, (void)et;
	ck_assert_int_eq(verb, KUBE_GET);
	*out = json_pack("{s:O}", "items", t.kind == KUBE_POD ? pods : claims);
	return 0;
}

int
kube_find_outline(struct kube_target t, const char *const *paths,
    json_t **outline, json_t **whole, struct errtext *et)
{
	(void)paths, (void)whole, (void)et;
	ck_assert_int_eq(t.kind, KUBE_CLAIM);
	*outline = json_pack(
	    "{s:O}", "items", all_claims != NULL ? all_claims : claims);
	return 0;
}

int
kube_read_last_line(const json_t *pod, const char *container, char *line,
    size_t size, struct errtext *et)
{
	const char *text =
	    last_line[cluster_pod_of(&cluster, doc_text(pod, "metadata.name"))];

	ck_assert_str_eq(container, "raftd");
	if (text == NULL)
		return errtext(et, -EPERM, "forbidden");
	(void)snprintf(line, size, "%s", text);
	return 0;
}

void
raftctl_start(struct raftctl *r, const json_t *input, const char *format, ...)
{
	char words[1024];
	va_list ap;

	(void)input;
	va_start(ap, format);
	(void)vsnprintf(words, sizeof(words), format, ap);
	va_end(ap);
	if (strstr(words, " status") != NULL)
		r->out = cluster_pod_of(&cluster, words + strlen("-s "));
	else if (strstr(words, "recover plan") != NULL)
		r->out = strstr(words, "--all db-2") != NULL ? PLAN_OF_LAST_POD
							     : PLAN;
	else
		r->out = strstr(words, " members") != NULL ? MEMBERS : GROUPS;
}

int
raftctl_finish(struct raftctl *r, json_t **lines, struct errtext *et)
{
	(void)et;
	*lines = json_incref(output[r->out]);
	return 0;
}

static void
add_pod(int i)
{
	const char *role = i == 0 ? "leader" : "follower";

	(void)json_array_append_new(
	    claims, parse("{'metadata': {'name': 'data-db-%d',"
			  "'annotations': {'" NOTE_SERVER "': '%d'}}}",
			i, i + 1));
	(void)json_array_append_new(pods,
	    parse("{'metadata': {'name': 'db-%d',"
		  "'annotations': {'" NOTE_SERVER "': '%d'}},"
		  "'spec': {'nodeName': 'node'}, 'status': {"
		  "'containerStatuses': [{'name': 'raftd', 'started': true}],"
		  "'conditions': [{'type': 'Ready', 'status': 'True'}]}}",
		i, i + 1));
	output[i] = parse("[{'id': %d, 'role': '%s', 'cluster': 'ours',"
			  "'epoch': 1, 'term': 5, 'config': {'index': 9}}]",
	    i + 1, role);
	(void)json_array_append_new(output[MEMBERS],
	    parse(
		"{'id': %d, 'role': '%s', 'address': 'db-%d.db.test.svc:7001',"
		"'voter': true, 'in_sync': true, 'config_index': 9,"
		"'config_committed': true,"
		"'links': [{'id': 1}, {'id': 2}, {'id': 3}]}",
		i + 1, role, i));
}

/* Begin with a healthy cluster, whose leader is pod 0. */
static void
setup(void)
{
	cluster = (struct cluster){.name = "db", .space = "test", .uid = "uid"};
	cluster.resource =
	    parse("{'spec': {'replicas': 3}, 'status': {"
		  "'phase': 'Running', 'clusterId': 'ours', 'epoch': 1}}");
	cluster.set = parse("{'spec': {'replicas': 3}}");
	all_claims = NULL;
	memset(last_line, 0, sizeof(last_line));
	claims = json_array();
	pods = json_array();
	for (int i = GROUPS; i < OUTPUTS; i++)
		output[i] = json_array();
	for (int i = 0; i < PODS; i++)
		add_pod(i);
}

static void
outdate(int pod)
{
	patch(pods, (size_t)pod,
	    "{'metadata': {'annotations': {'" NOTE_HASH "': 'old'}}}");
}

static void
teardown(void)
{
	json_t *const docs[] = {claims, all_claims, pods, cluster.resource,
	    cluster.set, cluster.budget, cluster.leader, cluster.members,
	    cluster.groups};

	for (size_t i = 0; i < sizeof(docs) / sizeof(docs[0]); i++)
		json_decref(docs[i]);
	for (int i = 0; i < OUTPUTS; i++)
		json_decref(output[i]);
	for (int i = 0; i < PODS; i++) {
		json_decref(cluster.pod[i]);
		json_decref(cluster.claim[i]);
		json_decref(cluster.status[i]);
	}
	free(cluster.view.group);
}

/* Fill in the view, and return the reason of the operator's next step. */
static const char *
observe(void)
{
	observe_resource(&cluster);
	ck_assert_int_eq(observe_claims(&cluster, NULL), 0);
	ck_assert_int_eq(observe_pods(&cluster, NULL), 0);
	ck_assert_int_eq(observe_founding(&cluster, NULL), 0);
	observe_servers(&cluster);
	survivors_observe(&cluster);
	plan_next_step(view, &step);
	return step.reason;
}

/* ---- the leader ---------------------------------------------------------- */

START_TEST(test_healthy_cluster_needs_no_step)
{
	ck_assert_str_eq(observe(), "Converged");
	ck_assert_int_eq(view->group[0].leader, 0);
	ck_assert_uint_eq(view->group[0].in_sync, ALL_PODS);
}
END_TEST

START_TEST(test_leader_of_another_cluster_blocks_all_steps)
{
	patch(output[0], 0, "{'cluster': 'other'}");
	ck_assert_str_eq(observe(), "OtherCluster");
	ck_assert_uint_eq(view->groups, 0);
}
END_TEST

START_TEST(test_recovered_cluster_is_recorded)
{
	patch(output[0], 0, "{'cluster': 'other', 'epoch': 2}");
	ck_assert_str_eq(observe(), "ClusterFormed");
}
END_TEST

static const struct {
	const char *status; /* of pod 1 */
	int leader;
} rivals[] = {
    {"{'role': 'leader', 'term': 4}", 0},
    {"{'role': 'leader', 'term': 6}", 1},
    {"{'role': 'leader', 'term': 6, 'cluster': 'other', 'epoch': 2}", 0},
};

START_TEST(test_newest_leader_of_the_recorded_cluster_is_asked_first)
{
	patch(output[1], 0, rivals[_i].status);
	(void)observe();
	ck_assert_int_eq(
	    cluster_pod_of(&cluster, cluster.endpoints), rivals[_i].leader);
}
END_TEST

/* ---- members, pods and claims -------------------------------------------- */

static const char *const unfit[] = {
    "{'in_sync': false}", "{'quarantined': true}", "{'link_error': 'refused'}"};

/* Without pod 2, the restart of pod 1 would leave no majority. */
START_TEST(test_unfit_member_delays_a_restart)
{
	outdate(1);
	patch(output[MEMBERS], 2, unfit[_i]);
	ck_assert_str_ne(observe(), "ReplacePod");
	ck_assert_uint_eq(view->outdated, pod_bit(1));
	ck_assert_uint_eq(view->group[0].in_sync, ALL_PODS & ~pod_bit(2));
}
END_TEST

#define ONLY_LEADER "{'links': [{'id': 1}]}"
#define ALSO(id) "{'links': [{'id': 1}, {'id': " #id "}]}"

static const struct {
	const char *row[2]; /* of pods 1 and 2 */
	int outdated;
	const char *reason;
} meshes[] = {
    {{ALSO(3), ALSO(2)}, 0, "ReplacePod"},
    {{ALSO(3), ONLY_LEADER}, 0, "PodDown"},
    {{ONLY_LEADER, ONLY_LEADER}, 2, "ReplacePod"},
    {{ONLY_LEADER, ALSO(2)}, 0, "PodDown"},
};

START_TEST(test_restart_needs_links_between_the_other_pods)
{
	outdate(meshes[_i].outdated);
	patch(output[MEMBERS], 1, meshes[_i].row[0]);
	patch(output[MEMBERS], 2, meshes[_i].row[1]);
	ck_assert_str_eq(observe(), meshes[_i].reason);
}
END_TEST

static const struct {
	const char *image; /* of pod 1; the template has "new" */
	int level_max;	   /* of its server */
	const char *reason;
} updates[] = {
    {"old", FSM_LEVEL_FLOOR, "ReplacePod"},
    {"old", FSM_LEVEL_FLOOR - 1, "FullStopNeeded"},
    {"old", 0, "FullStopNeeded"},
    {"new", FSM_LEVEL_FLOOR - 1, "ReplacePod"},
};

START_TEST(test_server_below_the_floor_keeps_its_image)
{
	json_t *changes = parse("{'spec': {'template': {'spec': {'containers':"
				"[{'name': 'raftd', 'image': 'new'}]}}}}");
	char text[128];

	doc_merge(cluster.set, changes);
	json_decref(changes);
	outdate(1);
	(void)snprintf(text, sizeof(text),
	    "{'spec': {'containers': [{'name': 'raftd', 'image': '%s'}]}}",
	    updates[_i].image);
	patch(pods, 1, text);
	doc_set(json_array_get(output[1], 0), "level_max",
	    json_integer(updates[_i].level_max));
	ck_assert_str_eq(observe(), updates[_i].reason);
}
END_TEST

static const struct {
	int level_max, exit_code;
	bool is_blamed;
} refusals[] = {
    {FSM_LEVEL_FLOOR - 1, 78, true},
    {FSM_LEVEL_FLOOR - 1, 74, false},
    {FSM_LEVEL_FLOOR, 78, false},
};

START_TEST(test_low_level_is_blamed_only_for_rejected_settings)
{
	json_t *changes = parse("{'spec': {'settings': {'level-max': %d}}}",
	    refusals[_i].level_max);
	char text[160];

	doc_merge(cluster.resource, changes);
	json_decref(changes);
	(void)snprintf(text, sizeof(text),
	    "{'status': {'containerStatuses': [{'name': 'raftd', 'started': "
	    "false, 'lastState': {'terminated': {'exitCode': %d}}}]}}",
	    refusals[_i].exit_code);
	patch(pods, 2, text);
	ck_assert_int_eq(
	    strcmp(observe(), "LevelTooLow") == 0, refusals[_i].is_blamed);
}
END_TEST

START_TEST(test_new_pod_gets_time_for_its_links)
{
	outdate(0);
	patch(output[MEMBERS], 1, ONLY_LEADER);
	patch(pods, 2,
	    "{'metadata': {'creationTimestamp': '2999-01-01T00:00:00Z'}}");
	ck_assert_str_eq(observe(), "PodStarting");
	ck_assert_str_eq(step.text,
	    "wait for pod db-2 to reach the other members of group 1");
}
END_TEST

START_TEST(test_server_with_another_id_does_not_count_as_responding)
{
	patch(output[2], 0, "{'id': 13}");
	(void)observe();
	ck_assert_uint_eq(view->responding, ALL_PODS & ~pod_bit(2));
}
END_TEST

static const char *const changes[] = {
    "{'joint': true}", "{'config_committed': false}", "{'config_index': 10}"};

START_TEST(test_removal_counts_only_after_its_change)
{
	patch(output[0], 0, "{'config': {'removed': [3]}}");
	patch(output[MEMBERS], 0, changes[_i]);
	(void)observe();
	ck_assert(view->group[0].is_changing);
	ck_assert_uint_eq(view->removed, 0);
}
END_TEST

START_TEST(test_id_of_a_removed_server_is_not_used_again)
{
	patch(output[0], 0, "{'config': {'removed': [3, 13]}}");
	ck_assert_int_eq(json_array_remove(output[MEMBERS], 2), 0);
	ck_assert_str_eq(observe(), "DeleteClaim");
	ck_assert_uint_eq(view->removed, pod_bit(2));
	ck_assert_uint_eq(view->unused_id[2], 23);
}
END_TEST

START_TEST(test_removed_server_keeps_its_volume_while_it_has_a_replica)
{
	(void)json_array_append_new(output[GROUPS],
	    json_pack("{s:s, s:i, s:o}", "name", "orders", "leader", 1,
		"members", json_deep_copy(output[MEMBERS])));
	patch(doc_get(json_array_get(output[GROUPS], 0), "members"), 0,
	    "{'server': 1}");
	patch(output[0], 0, "{'config': {'removed': [3]}}");
	ck_assert_int_eq(json_array_remove(output[MEMBERS], 2), 0);
	ck_assert_str_eq(observe(), "RemoveVoters");
}
END_TEST

/* The group has voters on the pods 0 and 1. */
static const struct {
	const char *group;
	int replicas;
	bool has_learner, is_down; /* on pod 2 */
	const char *reason;
} placements[] = {
    {"{'wanted': null}", 3, false, false, "AddReplica"},
    {"{'wanted': 2, 'moves': 0}", 3, false, false, "AddReplica"},
    {"{'wanted': 3, 'moves': 0}", 3, false, false, "CatchUp"},
    {"{'wanted': 2, 'moves': 1}", 3, false, false, "CatchUp"},
    {"{'wanted': 2, 'moves': 0}", 3, true, false, "PromoteReplica"},
    {"{'wanted': 3, 'moves': 1}", 3, true, false, "CatchUp"},
    {"{'wanted': 3, 'moves': 1}", 3, true, true, "PodDown"},
    {"{'wanted': 2, 'moves': 1}", 2, true, false, "RemoveLearner"},
    {"{'wanted': 3, 'moves': 1}", 2, true, false, "CatchUp"},
    {"{'wanted': 3, 'moves': 1}", 2, true, true, "RemoveLearner"},
    {"{'wanted': 3, 'moves': 0}", 2, false, true, "RemoveVoters"},
};

START_TEST(test_operator_does_not_compete_with_the_servers_for_a_group)
{
	json_t *members = json_deep_copy(output[MEMBERS]);

	patch(members, 0, "{'server': 1}");
	patch(members, 2, "{'voter': false}");
	if (!placements[_i].has_learner)
		ck_assert_int_eq(json_array_remove(members, 2), 0);
	(void)json_array_append_new(
	    output[GROUPS], json_pack("{s:s, s:i, s:o}", "name", "orders",
				"leader", 1, "members", members));
	patch(output[GROUPS], 0, placements[_i].group);
	doc_set(cluster.resource, "spec.replicas",
	    json_integer(placements[_i].replicas));
	if (placements[_i].is_down)
		ck_assert_int_eq(json_array_clear(output[2]), 0);
	ck_assert_str_eq(observe(), placements[_i].reason);
}
END_TEST

START_TEST(test_claim_of_an_earlier_resource_counts_as_deleted)
{
	patch(claims, 0,
	    "{'metadata': {'ownerReferences': [{'kind': 'RaftCluster', 'uid': "
	    "'uid'}]}}");
	patch(claims, 1,
	    "{'metadata': {'ownerReferences': [{'kind': 'RaftCluster', 'uid': "
	    "'old'}]}}");
	(void)observe();
	ck_assert_uint_eq(view->deleted_claims, pod_bit(1));
}
END_TEST

/* ---- restarts ------------------------------------------------------------ */

#define RUNNING "'state': {'running': {}}"
#define EXITED(start, end)                                               \
	"'state': {'terminated': {'startedAt': '2020-01-01T" start "Z'," \
	"'finishedAt': '2020-01-01T" end "Z'}}"
#define KILLED EXITED("00:00:00", "09:00:00")
#define CRASHED EXITED("09:00:00", "09:00:01")
#define BACKS_OFF(end)                                                 \
	"'state': {'waiting': {'reason': 'CrashLoopBackOff'}},"        \
	"'lastState': {'terminated': {'startedAt': '" NEVER_READY "'," \
	"'finishedAt': '" end "'}}"
#define NO_IMAGE "'state': {'waiting': {'reason': 'ImagePullBackOff'}}"
/* When the pod became unready. */
#define NEVER_READY "2020-01-01T00:00:00Z"
#define LONG_AGO "2020-01-01T09:00:00Z"
#define JUST_NOW "2999-01-01T00:00:00Z"

/* Report a pod that is neither started nor ready. */
static void
report_pod(int pod, const char *container, const char *unready_since)
{
	doc_set(json_array_get(pods, (size_t)pod), "status",
	    parse("{'startTime': '" NEVER_READY "', 'containerStatuses':"
		  "[{'name': 'raftd', 'started': false, %s}], 'conditions':"
		  "[{'type': 'Ready', 'status': 'False',"
		  "'lastTransitionTime': '%s'}]}",
		container, unready_since));
}

static void
silence(int pod)
{
	ck_assert_int_eq(json_array_clear(output[pod]), 0);
}

/* Leave three servers that respond, but have never had a leader. */
static void
isolate_all(void)
{
	patch(output[0], 0, "{'role': 'candidate'}");
	for (int i = 0; i < PODS; i++)
		report_pod(i, RUNNING, NEVER_READY);
}

static void
forget_status(void)
{
	ck_assert_int_eq(json_object_del(cluster.resource, "status"), 0);
}

START_TEST(test_leader_is_found_while_its_kubelet_restarts)
{
	report_pod(0, RUNNING, JUST_NOW);
	(void)observe();
	ck_assert_uint_eq(view->responding, ALL_PODS);
	ck_assert_uint_eq(view->groups, 1);
}
END_TEST

static const struct {
	const char *container, *unready_since;
	bool is_replaced;
} stops[] = {
    {RUNNING, JUST_NOW, false},
    {RUNNING, NEVER_READY, false},
    {KILLED, JUST_NOW, false},
    {KILLED, LONG_AGO, false},
    {KILLED, NEVER_READY, false},
    {CRASHED, JUST_NOW, false},
    {CRASHED, LONG_AGO, true},
    {CRASHED, NEVER_READY, true},
    {NO_IMAGE, NEVER_READY, true},
    /* The server runs out of memory again and again, but not at once. */
    {BACKS_OFF(JUST_NOW), LONG_AGO, false},
    {BACKS_OFF(LONG_AGO), LONG_AGO, true},
    /* The kubelet has lost the container with its machine. */
    {"'state': {'terminated': {'exitCode': 137}}", LONG_AGO, false},
    {NO_IMAGE ", 'lastState': {'terminated': {'startedAt': '" NEVER_READY
	      "', 'finishedAt': '" LONG_AGO "'}}",
	NEVER_READY, false},
};

START_TEST(test_pod_without_a_leader_is_replaced_only_if_it_keeps_failing)
{
	for (int i = 0; i < PODS; i++)
		outdate(i);
	report_pod(0, stops[_i].container, stops[_i].unready_since);
	silence(0);
	ck_assert_str_eq(
	    observe(), stops[_i].is_replaced ? "ReplacePod" : "NoLeader");
	ck_assert(stops[_i].is_replaced
		      ? step.kind == STEP_DELETE_POD
		      : strstr(step.text, "is outdated: delete it") != NULL);
}
END_TEST

START_TEST(test_pod_that_has_worked_stays_while_the_new_template_crashes)
{
	outdate(0);
	outdate(1);
	report_pod(0, CRASHED, LONG_AGO);
	report_pod(2, CRASHED, NEVER_READY);
	silence(0);
	silence(2);
	ck_assert_str_eq(observe(), "NoLeader");
}
END_TEST

/* Pod 0 restarts, pod 1 waits for it, and pod 2 has the new template. */
START_TEST(test_advice_names_the_pod_that_crashes_with_the_new_template)
{
	outdate(0);
	outdate(1);
	report_pod(0, CRASHED, JUST_NOW);
	report_pod(2, CRASHED, NEVER_READY);
	silence(0);
	silence(2);
	ck_assert_str_eq(observe(), "NoLeader");
	ck_assert_ptr_null(strstr(step.text, "delete"));
	ck_assert_ptr_nonnull(strstr(step.text, "pod db-2 does not run"));
}
END_TEST

START_TEST(test_advice_spares_a_pod_that_only_waits_for_the_others)
{
	for (int i = 0; i < PODS; i++)
		outdate(i);
	report_pod(0, KILLED, LONG_AGO);
	silence(0);
	ck_assert_str_eq(observe(), "NoLeader");
	ck_assert_ptr_nonnull(strstr(step.text, "pod db-0 is outdated"));
}
END_TEST

/* Pod 1 is a learner here, so the group could spare it. */
START_TEST(test_stalled_update_keeps_a_pod_that_the_group_can_spare)
{
	outdate(0);
	outdate(1);
	report_pod(1, RUNNING, JUST_NOW);
	report_pod(2, CRASHED, NEVER_READY);
	silence(2);
	patch(output[MEMBERS], 1, "{'voter': false}");
	ck_assert_str_ne(observe(), "ReplacePod");
}
END_TEST

START_TEST(test_ready_pod_is_evicted)
{
	outdate(1);
	ck_assert_str_eq(observe(), "ReplacePod");
	ck_assert_int_eq(step.kind, STEP_EVICT_POD);
}
END_TEST

/* ---- the budget ---------------------------------------------------------- */

static void
doubt_for(int seconds)
{
	cluster.budget = parse("{'metadata': {'annotations': {'" NOTE_NO_LEADER
			       "': '%lld'}}}",
	    (long long)time(NULL) - seconds);
}

static const struct {
	int seconds;
	enum budget budget;
} doubts[] = {{-600, BUDGET_DOUBTS}, {61, BUDGET_OPEN}, {600, BUDGET_DOUBTS}};

START_TEST(test_budget_opens_only_after_a_minute_without_a_leader)
{
	isolate_all();
	doubt_for(doubts[_i].seconds);
	ck_assert_str_eq(observe(), "NoLeader");
	ck_assert_int_eq(step.budget, doubts[_i].budget);
}
END_TEST

START_TEST(test_budget_protects_unready_pods_that_name_a_leader)
{
	isolate_all();
	silence(0);
	patch(output[1], 0, "{'leader': 1}");
	doubt_for(61);
	(void)observe();
	ck_assert_int_eq(step.budget, BUDGET_PROTECTS);
}
END_TEST

START_TEST(test_budget_protects_servers_that_are_out_of_reach)
{
	isolate_all();
	for (int i = 0; i < 2; i++) {
		patch(pods, (size_t)i,
		    "{'status': {'containerStatuses':"
		    "[{'name': 'raftd', 'started': true}]}}");
		silence(i);
	}
	doubt_for(61);
	(void)observe();
	ck_assert_int_eq(step.budget, BUDGET_PROTECTS);
}
END_TEST

START_TEST(test_no_pod_is_evicted_under_an_open_budget)
{
	cluster.budget =
	    parse("{'metadata': {'annotations': {'" NOTE_OPENED "': 'true'}},"
		  "'spec': {'unhealthyPodEvictionPolicy': 'AlwaysAllow'}}");
	outdate(1);
	ck_assert_str_eq(observe(), "DisruptionBudget");
	ck_assert_int_eq(step.budget, BUDGET_PROTECTS);
}
END_TEST

/* A webhook can give each budget this policy, and restore it after a patch. */
START_TEST(test_policy_of_the_platform_does_not_hold_up_an_update)
{
	cluster.budget =
	    parse("{'spec': {'unhealthyPodEvictionPolicy': 'AlwaysAllow'}}");
	outdate(1);
	ck_assert_str_eq(observe(), "ReplacePod");
	ck_assert_int_eq(step.budget, view->budget);
}
END_TEST

/* ---- stopping ------------------------------------------------------------ */

/* The pods have no StatefulSet while it gets a new template for claims. */
START_TEST(test_pods_without_a_set_are_stopped)
{
	doc_set(cluster.resource, "spec.replicas", json_integer(0));
	json_decref(cluster.set);
	cluster.set = NULL;
	ck_assert_str_eq(observe(), "Scale");
	ck_assert_uint_eq(step.replicas, 0);
}
END_TEST

/* A StatefulSet would prevent the choice of founders. */
START_TEST(test_stopped_new_resource_waits_for_old_pods)
{
	forget_status();
	doc_set(cluster.resource, "spec.replicas", json_integer(0));
	json_decref(cluster.set);
	cluster.set = NULL;
	ck_assert_str_eq(observe(), "PodStopping");
}
END_TEST

/* ---- mistakes in a new cluster ------------------------------------------- */

START_TEST(test_new_cluster_without_a_leader_gets_the_changed_template)
{
	forget_status();
	isolate_all();
	outdate(1);
	ck_assert_str_eq(observe(), "ReplacePod");
}
END_TEST

static const struct {
	const char *claim, *reason;
} leftovers[] = {
    {"{}", "DeleteClaim"},
    {"{'status': {'phase': 'Bound'}}", "Scale"},
    {"{'spec': {'volumeName': 'kept'}}", "Scale"},
    {"{'spec': {'dataSource': {'name': 'snapshot'}}}", "Scale"},
    {"{'metadata': {'annotations': {'" NOTE_SERVER "': '1'}}}", "Scale"},
};

START_TEST(test_earlier_founders_are_deleted_only_if_none_can_have_data)
{
	forget_status();
	json_decref(cluster.set);
	cluster.set = NULL;
	ck_assert_int_eq(json_array_clear(pods), 0);
	for (size_t i = 0; i < PODS; i++)
		patch(claims, i,
		    "{'status': {'phase': 'Pending'}, 'metadata':"
		    "{'annotations': {'" NOTE_SERVER "': '1 3 old'}}}");
	patch(claims, 0, leftovers[_i].claim);
	ck_assert_str_eq(observe(), leftovers[_i].reason);
}
END_TEST

static const struct {
	const char *note, *phase, *cause;
	int silent; /* number of pods without a server */
} mistakes[] = {
    {"1 1 uid", "Pending", "the claim data-db-0 is pending", 3},
    {"", "Bound", "2 pods have data", 1},
    {"", "Bound", "the new volume of pod db-0 cannot found a cluster", 3},
    {"1 5 uid", "Bound", "created with 5 servers, and cannot shrink before 3",
	3},
};

START_TEST(test_cluster_that_cannot_form_names_the_way_out)
{
	json_t *note = parse("{'" NOTE_SERVER "': '%s'}", mistakes[_i].note);

	forget_status();
	isolate_all();
	for (int i = 0; i < mistakes[_i].silent; i++)
		silence(i);
	doc_set(json_array_get(pods, 0), "metadata.annotations", note);
	doc_set(json_array_get(claims, 0), "metadata.annotations",
	    json_incref(note));
	last_line[0] = last_line[1] = last_line[2] = EMPTY;
	doc_set(json_array_get(claims, 0), "status.phase",
	    json_string(mistakes[_i].phase));
	ck_assert_str_eq(observe(), "NoLeader");
	ck_assert_msg(strstr(step.text, mistakes[_i].cause) != NULL &&
			  strstr(step.text, "the resource and its claims"),
	    "%s", step.text);
}
END_TEST

/* A claim that a person has created for a retained volume has no ID. */
START_TEST(test_only_kept_volume_is_recovered_before_any_deletion)
{
	const char *recover, *delete;

	forget_status();
	isolate_all();
	for (size_t i = 0; i < PODS; i++) {
		patch(pods, i, "{'metadata': {'annotations': null}}");
		patch(claims, i, "{'metadata': {'annotations': null}}");
	}
	silence(0);
	silence(1);
	last_line[0] = last_line[1] = EMPTY;
	ck_assert_str_eq(observe(), "NoLeader");
	recover = strstr(step.text,
	    "kubectl exec db-2 -- /usr/share/raftkit/kubernetes/pod plan");
	delete = strstr(step.text, "the resource and its claims");
	ck_assert_msg(strstr(step.text, "1 of 3 pods respond") != NULL &&
			  recover != NULL && delete != NULL && recover < delete,
	    "%s", step.text);
}
END_TEST

/* ---- recoveries ---------------------------------------------------------- */

static void
set_note(int pod, const char *note)
{
	json_t *notes = json_pack("{s:s}", NOTE_SERVER, note);

	doc_set(
	    json_array_get(pods, (size_t)pod), "metadata.annotations", notes);
	doc_set(json_array_get(claims, (size_t)pod), "metadata.annotations",
	    json_incref(notes));
}

static const struct {
	const char *line; /* of pod 1, which has no ID and does not respond */
	const char *note; /* of pod 2 */
	const char *reason, *text;
} outages[] = {
    {EMPTY, "3", "WriteClaim", "may need the volume of pod db-2"},
    {EMPTY, "3\nsurvivors 1 2", "WriteClaim", "may need the volume"},
    {EMPTY, "3\nsurvivors 2", "MajorityLost", "; only pod db-2 has data"},
    {"", "3", "MajorityLost", "; pod db-1 may have data, but does not"},
    {NULL, "3", "MajorityLost", "; pod db-1 may have data, but does not"},
};

START_TEST(test_silent_pod_is_empty_only_if_it_says_so)
{
	doc_set(cluster.resource, "status.members",
	    parse("[{'pod': 'db-0'}, {'pod': 'db-1'}, {'pod': 'db-2'}]"));
	isolate_all();
	for (int i = 0; i < 2; i++) {
		silence(i);
		set_note(i, "");
	}
	set_note(2, outages[_i].note);
	last_line[0] = EMPTY;
	last_line[1] = outages[_i].line;
	ck_assert_str_eq(observe(), outages[_i].reason);
	ck_assert_msg(
	    strstr(step.text, outages[_i].text) != NULL, "%s", step.text);
}
END_TEST

#define GROUP_2(state, born)                                                  \
	"[{'groups': [{'group': 1}, {'group': 2, 'name': 'g', 'born': " #born \
	", 'state': '" state "', 'servers': [2]}]}]"

static void
set_output(int number, const char *text)
{
	json_decref(output[number]);
	output[number] = parse("%s", text);
}

static const struct {
	const char *own, *members; /* plans; own is NULL if the pod is silent */
	const char *reason;
} outsiders[] = {
    {GROUP_2("recover", 7), GROUP_2("majority", 7), "DeleteClaim"},
    {GROUP_2("removed", 7), "[{'groups': []}]", "DeleteClaim"},
    {GROUP_2("recover", 7), GROUP_2("lost", 7), "LastReplica"},
    {GROUP_2("recover", 7), GROUP_2("recover", 7), "LastReplica"},
    {GROUP_2("recover", 7), GROUP_2("majority", 8), "LastReplica"},
    {GROUP_2("recover", 7), "[{'groups': []}]", "LastReplica"},
    {GROUP_2("recover", 7), "[]", "LastReplica"},
    {"[]", GROUP_2("majority", 7), "LastReplica"},
    {NULL, GROUP_2("majority", 7), "LastReplica"},
};

/* A recovery has left out pod 2. */
START_TEST(test_claim_stays_unless_the_members_have_all_its_groups)
{
	ck_assert_int_eq(json_array_remove(output[MEMBERS], 2), 0);
	patch(output[0], 0, "{'config': {'removed': [3]}}");
	patch(output[2], 0, "{'cluster': 'former', 'last': 20}");
	set_note(2, "3\nsurvivors 0 1 2");
	set_output(PLAN, outsiders[_i].members);
	if (outsiders[_i].own != NULL)
		set_output(PLAN_OF_LAST_POD, outsiders[_i].own);
	else
		silence(2);
	ck_assert_str_eq(observe(), outsiders[_i].reason);
}
END_TEST

static const struct {
	const char *plan;
	bool is_silent; /* pod 2 */
	const char *reason, *text;
} losses[] = {
    {GROUP_2("lost", 7), false, "GroupLost", "raftctl group rm g'"},
    {GROUP_2("recover", 7), false, "MajorityLost", "for n in 0 1 2; do"},
    {GROUP_2("lost", 7), true, "NoLeader", "group g"},
    {GROUP_2("majority", 7), false, "NoLeader", "group g"},
    {GROUP_2("blocked", 7), false, "NoLeader", "group g"},
    {"[]", false, "NoLeader", "group g"},
};

START_TEST(test_group_counts_as_lost_only_if_all_members_respond)
{
	set_output(GROUPS, "[{'group': 2, 'name': 'g'}]");
	set_output(PLAN, losses[_i].plan);
	if (losses[_i].is_silent)
		silence(2);
	ck_assert_str_eq(observe(), losses[_i].reason);
	ck_assert_msg(
	    strstr(step.text, losses[_i].text) != NULL, "%s", step.text);
}
END_TEST

static const struct {
	const char *plan, *reason;
} removals[] = {
    {GROUP_2("majority", 7), "NoLeader"},
    {"[]", "NoLeader"},
    {GROUP_2("lost", 7), "WriteClaim"},
};

/* A removed server exits, so its pod can never show that it has no replica. */
START_TEST(test_election_does_not_keep_the_claim_of_a_removed_server)
{
	doc_set(cluster.resource, "spec.replicas", json_integer(2));
	ck_assert_int_eq(json_array_remove(output[MEMBERS], 2), 0);
	patch(output[0], 0, "{'config': {'removed': [3]}}");
	silence(2);
	set_output(GROUPS, "[{'group': 2, 'name': 'g'}]");
	set_output(PLAN, removals[_i].plan);
	ck_assert_str_eq(observe(), removals[_i].reason);
}
END_TEST

static const struct {
	const char
	    *status; /* of pod 2; NULL: the StatefulSet has no such pod */
	const char *note, *reason;
} strangers[] = {
    {"{'cluster': 'former', 'last': 20}", "3", "WriteClaim"},
    {"{'cluster': 'other', 'last': 0}", "3\nsurvivors 0 1 2", "LastReplica"},
    {NULL, "3", "GroupLost"},
};

/* The donor of a recovery has never known pod 2, and so has not removed it. */
START_TEST(test_claim_of_an_unknown_server_stays_while_a_group_is_lost)
{
	doc_set(cluster.resource, "spec.replicas", json_integer(2));
	ck_assert_int_eq(json_array_remove(output[MEMBERS], 2), 0);
	set_note(2, strangers[_i].note);
	if (strangers[_i].status != NULL) {
		patch(output[2], 0, strangers[_i].status);
	} else {
		doc_set(cluster.set, "spec.replicas", json_integer(2));
		ck_assert_int_eq(json_array_remove(pods, 2), 0);
	}
	set_output(GROUPS, "[{'group': 2, 'name': 'g'}]");
	set_output(PLAN, GROUP_2("lost", 7));
	set_output(PLAN_OF_LAST_POD, GROUP_2("recover", 7));
	ck_assert_str_eq(observe(), strangers[_i].reason);
	ck_assert(step.kind != STEP_WRITE_CLAIM || step.survivors != 0);
}
END_TEST

/* ---- old volumes --------------------------------------------------------- */

/* Leave three unchecked founders, whose pods wait with empty volumes. */
static void
begin_founding(void)
{
	forget_status();
	for (int i = 0; i < PODS; i++) {
		json_t *claim = json_array_get(claims, (size_t)i);

		doc_set(claim, "metadata.uid", json_sprintf("u%d", i));
		doc_set(claim, "metadata.annotations",
		    parse("{'" NOTE_SERVER "': '%d 3 uid', '" NOTE_UNCHECKED
			  "': 'true'}",
			i + 1));
		patch(pods, (size_t)i, "{'metadata': {'annotations': null}}");
		report_pod(i, RUNNING, NEVER_READY);
		silence(i);
		last_line[i] = EMPTY;
	}
}

#define NEW_VOLUME "{'spec': {'volumeName': 'pvc-u2'}}"

static const struct {
	const char *claim, *line; /* of pod 2 */
	bool is_empty;
} volumes[] = {
    {"{}", EMPTY, true},
    {"{}", "", false},
    {"{}", "event=start\n", false},
    {"{}", NULL, false},
    {NEW_VOLUME, "event=start\n", false},
    {NEW_VOLUME, NULL, true},
    {"{'spec': {'volumeName': 'pvc-u1'}}", NULL, false},
    {"{'spec': {'volumeName': 'pvc-u2', 'dataSource': {}}}", NULL, false},
    {"{'spec': {'volumeName': 'pvc-u2'}, 'metadata': {'annotations': null}}",
	NULL, false},
    /* This founder was checked for another cluster. */
    {"{'metadata': {'annotations': {'" NOTE_SERVER
     "': '3 3 old', '" NOTE_UNCHECKED "': null}}}",
	"", false},
};

START_TEST(test_founders_wait_until_each_volume_is_known_to_be_empty)
{
	begin_founding();
	patch(claims, 2, volumes[_i].claim);
	last_line[2] = volumes[_i].line;
	(void)observe();
	ck_assert_int_eq(
	    step.kind, volumes[_i].is_empty ? STEP_CHECK_CLAIM : STEP_BLOCKED);
}
END_TEST

static const char *const unsettled_containers[] = {NO_IMAGE,
    "'state': {'running': {'startedAt': '" JUST_NOW "'}}",
    RUNNING ", 'started': true"};

START_TEST(test_name_of_a_volume_counts_only_if_no_server_starts)
{
	begin_founding();
	patch(claims, 2, NEW_VOLUME);
	report_pod(2, unsettled_containers[_i], NEVER_READY);
	last_line[2] = NULL;
	ck_assert_str_eq(observe(), "NoLeader");
	ck_assert_ptr_nonnull(strstr(step.text, "pod db-2 must run"));
	ck_assert_ptr_null(strstr(step.text, "delete"));
}
END_TEST

START_TEST(test_missing_right_to_read_a_log_is_named)
{
	begin_founding();
	last_line[2] = NULL;
	ck_assert_str_eq(observe(), "Refused");
	ck_assert_ptr_nonnull(strstr(step.text, "apply the install.yaml"));
	ck_assert_ptr_null(strstr(step.text, "delete"));
}
END_TEST

static const struct {
	const char *since; /* the other pods wait */
	int pending;	   /* number of claims without a volume */
	bool founds;
} delays[] = {
    {LONG_AGO, 1, true},
    {JUST_NOW, 1, false},
    {LONG_AGO, 2, false},
    {LONG_AGO, 3, false},
};

START_TEST(test_only_a_waiting_majority_begins_without_a_pending_claim)
{
	begin_founding();
	for (int i = 0; i < PODS; i++) {
		report_pod(i, RUNNING, delays[_i].since);
		if (i < PODS - delays[_i].pending)
			continue;
		patch(claims, (size_t)i, "{'status': {'phase': 'Pending'}}");
		patch(pods, (size_t)i, "{'spec': null, 'status': null}");
	}
	(void)observe();
	ck_assert_int_eq(
	    step.kind, delays[_i].founds ? STEP_CHECK_CLAIM : STEP_BLOCKED);
	ck_assert_int_ne(step.pod, 2);
}
END_TEST

/* Without a startup probe, a container that waits counts as started. */
START_TEST(test_only_a_server_ends_the_founding)
{
	begin_founding();
	patch(pods, 2,
	    "{'status': {'containerStatuses':"
	    "[{'name': 'raftd', 'started': true}]}}");
	last_line[2] = "";
	if (_i == 1)
		(void)json_array_append_new(output[2], parse("{'id': 13}"));
	ck_assert_str_eq(observe(), _i == 1 ? "WriteClaim" : "NoLeader");
	ck_assert_uint_eq(step.id, 0);
	ck_assert_uint_eq(step.founders, 0);
}
END_TEST

static const struct {
	const char *metadata, *reason;
} newcomers[] = {
    {"{'name': 'data-db-7'}", "ForeignClaim"},
    {"{'name': 'data-db-7', 'labels': {'" LABEL_CLUSTER "': 'other'}}",
	"ForeignClaim"},
    {"{'name': 'data-db-7', 'labels': {'" LABEL_CLUSTER "': 'db'}}",
	"ClaimChanging"},
    {"{'name': 'data-db-7', 'deletionTimestamp': 'x'}", "ClaimChanging"},
    {"{'name': 'data-db-7-0'}", "WriteClaim"},
};

START_TEST(test_claim_outside_the_view_prevents_founders)
{
	begin_founding();
	json_decref(cluster.set);
	cluster.set = NULL;
	ck_assert_int_eq(json_array_clear(pods), 0);
	ck_assert_int_eq(json_array_clear(claims), 0);
	all_claims = parse("[{'metadata': %s}]", newcomers[_i].metadata);
	ck_assert_str_eq(observe(), newcomers[_i].reason);
}
END_TEST

/* The pod was listed after its claim, and already has the next volume. */
START_TEST(test_pod_does_not_get_the_right_of_a_replaced_claim)
{
	begin_founding();
	for (size_t i = 0; i < PODS; i++)
		patch(claims, i,
		    "{'metadata': {'labels': {'" LABEL_CLUSTER "': 'db'},"
		    "'annotations': {'" NOTE_UNCHECKED "': null}}}");
	all_claims = json_deep_copy(claims);
	if (_i == 1)
		patch(all_claims, 0, "{'metadata': {'uid': 'next'}}");
	ck_assert_str_eq(observe(), _i == 1 ? "ClaimChanging" : "InformPod");
}
END_TEST

START_TEST(test_recorded_cluster_without_a_leader_has_no_founders)
{
	patch(claims, 2,
	    "{'metadata': {'annotations': {'" NOTE_SERVER "': '3 3 uid'}}}");
	silence(0);
	ck_assert_str_eq(observe(), "WriteClaim");
	ck_assert_uint_eq(step.id, 3);
	ck_assert_uint_eq(step.founders, 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("observe");
	TCase *t = tcase_create("observe");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_healthy_cluster_needs_no_step);
	tcase_add_test(t, test_leader_of_another_cluster_blocks_all_steps);
	tcase_add_test(t, test_recovered_cluster_is_recorded);
	tcase_add_loop_test(t,
	    test_newest_leader_of_the_recorded_cluster_is_asked_first, 0,
	    sizeof(rivals) / sizeof(rivals[0]));
	tcase_add_loop_test(t, test_unfit_member_delays_a_restart, 0,
	    sizeof(unfit) / sizeof(unfit[0]));
	tcase_add_loop_test(t, test_restart_needs_links_between_the_other_pods,
	    0, sizeof(meshes) / sizeof(meshes[0]));
	tcase_add_loop_test(t, test_server_below_the_floor_keeps_its_image, 0,
	    sizeof(updates) / sizeof(updates[0]));
	tcase_add_loop_test(t,
	    test_low_level_is_blamed_only_for_rejected_settings, 0,
	    sizeof(refusals) / sizeof(refusals[0]));
	tcase_add_test(t, test_new_pod_gets_time_for_its_links);
	tcase_add_test(
	    t, test_server_with_another_id_does_not_count_as_responding);
	tcase_add_loop_test(t, test_removal_counts_only_after_its_change, 0,
	    sizeof(changes) / sizeof(changes[0]));
	tcase_add_test(t, test_id_of_a_removed_server_is_not_used_again);
	tcase_add_test(
	    t, test_removed_server_keeps_its_volume_while_it_has_a_replica);
	tcase_add_test(t, test_claim_of_an_earlier_resource_counts_as_deleted);
	tcase_add_test(t, test_leader_is_found_while_its_kubelet_restarts);
	tcase_add_loop_test(t,
	    test_pod_without_a_leader_is_replaced_only_if_it_keeps_failing, 0,
	    sizeof(stops) / sizeof(stops[0]));
	tcase_add_test(
	    t, test_pod_that_has_worked_stays_while_the_new_template_crashes);
	tcase_add_test(
	    t, test_stalled_update_keeps_a_pod_that_the_group_can_spare);
	tcase_add_test(t, test_ready_pod_is_evicted);
	tcase_add_loop_test(t,
	    test_budget_opens_only_after_a_minute_without_a_leader, 0,
	    sizeof(doubts) / sizeof(doubts[0]));
	tcase_add_test(t, test_budget_protects_unready_pods_that_name_a_leader);
	tcase_add_test(t, test_budget_protects_servers_that_are_out_of_reach);
	tcase_add_test(t, test_no_pod_is_evicted_under_an_open_budget);
	tcase_add_test(
	    t, test_policy_of_the_platform_does_not_hold_up_an_update);
	tcase_add_test(t, test_pods_without_a_set_are_stopped);
	tcase_add_test(t, test_stopped_new_resource_waits_for_old_pods);
	tcase_add_test(
	    t, test_new_cluster_without_a_leader_gets_the_changed_template);
	tcase_add_loop_test(t,
	    test_earlier_founders_are_deleted_only_if_none_can_have_data, 0,
	    sizeof(leftovers) / sizeof(leftovers[0]));
	tcase_add_loop_test(t, test_cluster_that_cannot_form_names_the_way_out,
	    0, sizeof(mistakes) / sizeof(mistakes[0]));
	tcase_add_test(
	    t, test_only_kept_volume_is_recovered_before_any_deletion);
	tcase_add_test(
	    t, test_advice_names_the_pod_that_crashes_with_the_new_template);
	tcase_add_test(
	    t, test_advice_spares_a_pod_that_only_waits_for_the_others);
	tcase_add_loop_test(t,
	    test_founders_wait_until_each_volume_is_known_to_be_empty, 0,
	    sizeof(volumes) / sizeof(volumes[0]));
	tcase_add_loop_test(t, test_claim_outside_the_view_prevents_founders, 0,
	    sizeof(newcomers) / sizeof(newcomers[0]));
	tcase_add_loop_test(
	    t, test_pod_does_not_get_the_right_of_a_replaced_claim, 0, 2);
	tcase_add_test(
	    t, test_recorded_cluster_without_a_leader_has_no_founders);
	tcase_add_loop_test(t,
	    test_name_of_a_volume_counts_only_if_no_server_starts, 0,
	    sizeof(unsettled_containers) / sizeof(unsettled_containers[0]));
	tcase_add_test(t, test_missing_right_to_read_a_log_is_named);
	tcase_add_loop_test(t,
	    test_only_a_waiting_majority_begins_without_a_pending_claim, 0,
	    sizeof(delays) / sizeof(delays[0]));
	tcase_add_loop_test(t,
	    test_operator_does_not_compete_with_the_servers_for_a_group, 0,
	    sizeof(placements) / sizeof(placements[0]));
	tcase_add_loop_test(t, test_only_a_server_ends_the_founding, 0, 2);
	tcase_add_loop_test(t, test_silent_pod_is_empty_only_if_it_says_so, 0,
	    sizeof(outages) / sizeof(outages[0]));
	tcase_add_loop_test(t,
	    test_claim_stays_unless_the_members_have_all_its_groups, 0,
	    sizeof(outsiders) / sizeof(outsiders[0]));
	tcase_add_loop_test(t,
	    test_group_counts_as_lost_only_if_all_members_respond, 0,
	    sizeof(losses) / sizeof(losses[0]));
	tcase_add_loop_test(t,
	    test_election_does_not_keep_the_claim_of_a_removed_server, 0,
	    sizeof(removals) / sizeof(removals[0]));
	tcase_add_loop_test(t,
	    test_claim_of_an_unknown_server_stays_while_a_group_is_lost, 0,
	    sizeof(strangers) / sizeof(strangers[0]));
	suite_add_tcase(s, t);
	return run_suite(s);
}
