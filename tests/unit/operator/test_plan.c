/*
 * test_plan.c - run the operator's decision through random schedules of user
 * changes and failures.
 *
 * SCHEDULE=N runs only that schedule, and prints its events.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/common/suite.h"
#include "tests/unit/pod_model.h"

#ifdef SANITIZED
#define SCHEDULES 3000
#else
#define SCHEDULES 100000
#endif
#define TURNS 80	/* with changes and failures */
#define CALM_TURNS 1000 /* to converge */

static bool prints;
static unsigned steps[STEP_BALANCE + 1], converged, lost;

static void
trace(const char *what, unsigned number)
{
	if (prints)
		printf("%s %u\n", what, number);
}

static void
trace_step(const struct model *m, const struct view *v, const struct step *s)
{
	if (!prints)
		return;
	printf("  pods %o started %o ready %o claims %o;", v->pods, v->started,
	    v->ready, v->claims);
	for (const struct model_group *g = m->group; g < m->group + m->groups;
	     g++)
		printf(" [voters %o/%o learners %o holders %o leader %d]",
		    g->voters, g->old_voters, g->learners, g->holders,
		    g->leader);
	printf("\n    %s (%u): %s\n", s->reason, s->group, s->text);
}

static void
change_resource(struct model *m)
{
	const unsigned choice = model_random(m, 10);

	if (choice < 6) {
		m->replicas = model_random(m, choice == 0 ? PODS_MAX + 1 : 6);
		trace("replicas", m->replicas);
	} else if (choice < 9) {
		m->image = model_random(m, 4);
		trace("image", m->image);
	} else {
		m->is_paused = !m->is_paused;
		trace("paused", m->is_paused);
	}
}

static void
fail_pod(struct model *m)
{
	const int i = (int)model_random(m, m->set_replicas + 1) % PODS_MAX;
	const unsigned choice = model_random(m, 12);
	struct model_pod *p = &m->pod[i];

	if (choice < 4) {
		trace("the machine fails or returns: pod", (unsigned)i);
		m->down ^= pod_bit(i);
		p->runs = false;
	} else if (choice < 6) {
		trace("crash: pod", (unsigned)i);
		p->runs = false;
	} else if (choice < 9) {
		trace("evicted: pod", (unsigned)i);
		p->is_terminating = p->exists;
	} else if (choice < 11) {
		trace("lost volume: pod", (unsigned)i);
		m->claim[i].is_deleted = m->claim[i].exists;
		p->is_terminating = p->exists;
	} else {
		trace("removed by hand: pod", (unsigned)i);
		model_remove_server(m, i);
	}
}

/*
 * Take one pass.  With `is_rough`, the resource and the cluster can change
 * after the view was taken, and the operator can be killed before or after its
 * step.
 */
static struct step
take_pass(struct model *m, bool is_rough)
{
	struct group_view groups[MODEL_GROUPS_MAX];
	const unsigned fate = is_rough ? model_random(m, 12) : 12;
	struct view v;
	struct step s;
	unsigned running = 0, safe;

	model_observe(m, &v, groups);
	plan_next_step(&v, &s);
	trace_step(m, &v, &s);
	/* No decision can consider a server that starts afterwards. */
	for (int i = 0; i < PODS_MAX; i++)
		running |= m->pod[i].runs ? pod_bit(i) : 0;
	if (fate == 0)
		return s;
	if (fate == 1)
		change_resource(m);
	if (fate <= 3)
		model_advance(m);
	safe = model_safe_groups(m, running);
	model_act(m, &s);
	steps[s.kind]++;
	safe &= ~model_safe_groups(m, ~0u);
	if (safe != 0 && v.replicas > 0 && m->violation == NULL)
		m->violation = "a step costs a group its majority";
	if (fate == 4)
		return s;
	m->phase = s.phase;
	m->has_cluster_id |= v.groups > 0;
	m->last_voters = v.groups > 0 ? groups[0].voters : m->last_voters;
	return s;
}

static const char *
check_result(const struct model *m)
{
	const unsigned wanted = pod_bit((int)m->replicas) - 1;

	if (m->set_replicas != m->replicas)
		return "the StatefulSet has another size";
	for (int i = 0; i < (int)m->replicas; i++)
		if (!m->pod[i].runs || m->pod[i].image != m->image)
			return "a pod is down or outdated";
	if (m->replicas > 0 && m->group[0].voters != wanted)
		return "group 1 has other voters";
	for (unsigned i = 0; i < m->groups && m->replicas > 0; i++) {
		const struct model_group *g = &m->group[i];

		if ((g->voters & ~(wanted & g->holders)) || g->learners ||
		    g->old_voters)
			return "a group has a wrong member";
		if (g->voters != wanted &&
		    pods_count(g->voters) < PLAN_REPLICAS_MIN)
			return "a group has too few replicas";
	}
	return NULL;
}

/* Let all failures end, and return what is wrong afterwards, or NULL. */
static const char *
converge(struct model *m)
{
	trace("calm with replicas", m->replicas);
	m->down = 0;
	m->is_paused = false;
	m->image += m->image == MODEL_BAD_IMAGE ? 9 : 0;
	for (int turn = 0; turn < CALM_TURNS && m->violation == NULL; turn++) {
		const struct step s = take_pass(m, false);

		if (s.kind == STEP_DONE && check_result(m) == NULL) {
			converged++;
			return NULL;
		}
		/* The message asks a person to accept a short outage. */
		if (m->replicas < 3 && strcmp(s.reason, "RestartRefused") == 0)
			for (int i = 0; i < (int)m->replicas; i++)
				m->pod[i].is_terminating |=
				    m->pod[i].image != m->image;
		if (s.kind == STEP_BLOCKED && s.phase == PHASE_DEGRADED &&
		    !model_can_recover(m)) {
			lost++;
			return NULL;
		}
		model_advance(m);
	}
	return m->violation != NULL ? m->violation : "it does not converge";
}

static const char *
run_schedule(uint64_t number)
{
	struct model m = {.random = number, .image = 1};
	/* Some schedules are mostly changes, and some are mostly failures. */
	const unsigned changes = 8 + model_random(&m, 40),
		       failures = 6 + model_random(&m, 60);

	m.replicas = 1 + model_random(&m, 5);
	trace("replicas", m.replicas);
	for (int turn = 0; turn < TURNS && m.violation == NULL; turn++) {
		if (model_random(&m, changes) == 0)
			change_resource(&m);
		if (model_random(&m, failures) == 0)
			fail_pod(&m);
		if (model_random(&m, 12) == 0)
			model_create_group(&m);
		(void)take_pass(&m, true);
		if (model_random(&m, 4) != 0)
			model_advance(&m);
	}
	return m.violation != NULL ? m.violation : converge(&m);
}

START_TEST(test_random_schedules_are_safe_and_converge)
{
	const char *only = getenv("SCHEDULE"), *wrong;

	prints = only != NULL;
	if (prints) {
		wrong = run_schedule(strtoull(only, NULL, 10));
		ck_assert_msg(wrong == NULL, "%s", wrong);
		return;
	}
	for (unsigned i = 0; i < SCHEDULES; i++) {
		wrong = run_schedule(i);
		ck_assert_msg(wrong == NULL, "SCHEDULE=%u: %s", i, wrong);
	}
	printf("%u schedules converge, and %u lose the volumes of a majority\n",
	    converged, lost);
	ck_assert_uint_gt(converged, SCHEDULES * 3 / 4);
	ck_assert_uint_gt(lost, SCHEDULES / 100);
	for (int kind = 0; kind <= STEP_BALANCE; kind++)
		ck_assert_uint_gt(steps[kind], SCHEDULES / 100);
}
END_TEST

/* Return the step for a cluster that grows by pod 3, an old learner. */
static struct step
plan_with_learner(unsigned responding, unsigned terminating)
{
	struct group_view g = {.voters = 07, .learners = 010, .in_sync = 07};
	const struct view v = {.name = "c",
	    .replicas = 4,
	    .has_cluster_id = true,
	    .has_set = true,
	    .set_replicas = 4,
	    .claims = 017,
	    .id = {1, 2, 3, 4},
	    .pods = 017,
	    .terminating = terminating,
	    .scheduled = 017,
	    .started = 017,
	    .ready = 07,
	    .informed = 017,
	    .responding = responding,
	    .group = &g,
	    .groups = 1};
	struct step s;

	plan_next_step(&v, &s);
	return s;
}

START_TEST(test_long_catch_up_is_progress)
{
	ck_assert_int_eq(plan_with_learner(017, 0).kind, STEP_WAIT);
	ck_assert_int_eq(plan_with_learner(07, 0).kind, STEP_BLOCKED);
}
END_TEST

/* The pod of a dead node stays until a person deletes the node or the pod. */
START_TEST(test_pod_that_does_not_terminate_blocks)
{
	ck_assert_int_eq(plan_with_learner(07, 010).kind, STEP_BLOCKED);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("plan");
	TCase *t = tcase_create("plan");

	tcase_set_timeout(t, 200);
	tcase_add_test(t, test_random_schedules_are_safe_and_converge);
	tcase_add_test(t, test_long_catch_up_is_progress);
	tcase_add_test(t, test_pod_that_does_not_terminate_blocks);
	suite_add_tcase(s, t);
	return run_suite(s);
}
