/*
 * test_observe.c - the operator's view of a cluster of three pods.
 *
 * The test replaces kube.c and run_raftctl.c, and responds with documents.
 */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/operator/observe.h"
#include "raftd/operator/plan.h"
#include "raftd/operator/run_raftctl.h"
#include "tests/common/suite.h"

#define PODS 3
#define ALL_PODS 7u
/* Numbers of the outputs of raftctl.  A lower number is the status of a pod. */
enum { GROUPS = PODS, MEMBERS, OUTPUTS };

static struct cluster cluster;
static const struct view *const view = &cluster.view;
static json_t *claims, *pods, *output[OUTPUTS];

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
		"'config_committed': true}",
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
	claims = json_array();
	pods = json_array();
	output[GROUPS] = json_array();
	output[MEMBERS] = json_array();
	for (int i = 0; i < PODS; i++)
		add_pod(i);
}

static void
teardown(void)
{
	json_t *const docs[] = {claims, pods, cluster.resource, cluster.set,
	    cluster.leader, cluster.members, cluster.groups};

	for (size_t i = 0; i < sizeof(docs) / sizeof(docs[0]); i++)
		json_decref(docs[i]);
	for (int i = 0; i < OUTPUTS; i++)
		json_decref(output[i]);
	for (int i = 0; i < PODS; i++) {
		json_decref(cluster.pod[i]);
		json_decref(cluster.claim[i]);
	}
	free(cluster.view.group);
}

/* Fill in the view, and return the reason of the operator's next step. */
static const char *
observe(void)
{
	static struct step step;

	observe_resource(&cluster);
	ck_assert_int_eq(observe_claims(&cluster, NULL), 0);
	ck_assert_int_eq(observe_pods(&cluster, NULL), 0);
	observe_servers(&cluster);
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
	patch(
	    pods, 1, "{'metadata': {'annotations': {'" NOTE_HASH "': 'old'}}}");
	patch(output[MEMBERS], 2, unfit[_i]);
	ck_assert_str_ne(observe(), "ReplacePod");
	ck_assert_uint_eq(view->outdated, pod_bit(1));
	ck_assert_uint_eq(view->group[0].in_sync, ALL_PODS & ~pod_bit(2));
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
	tcase_add_test(
	    t, test_server_with_another_id_does_not_count_as_responding);
	tcase_add_loop_test(t, test_removal_counts_only_after_its_change, 0,
	    sizeof(changes) / sizeof(changes[0]));
	tcase_add_test(t, test_id_of_a_removed_server_is_not_used_again);
	tcase_add_test(
	    t, test_removed_server_keeps_its_volume_while_it_has_a_replica);
	tcase_add_test(t, test_claim_of_an_earlier_resource_counts_as_deleted);
	suite_add_tcase(s, t);
	return run_suite(s);
}
