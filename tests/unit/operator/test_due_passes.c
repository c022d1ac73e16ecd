/*
 * test_due_passes.c - when the operator starts the next pass of a cluster.
 *
 * The test replaces pass.c and report.c.
 */
#include <sys/wait.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/operator/pass.h"
#include "raftd/operator/report.h"
#include "raftd/operator/workers.h"
#include "tests/common/suite.h"

static enum pass_result result;

struct pass_outcome
pass_run(
    json_t *templates, const char *space, const char *name, const char *uid)
{
	(void)templates, (void)space, (void)name, (void)uid;
	return (struct pass_outcome){.result = result};
}

void
report_log(const struct cluster *c, const char *level, const char *event,
    const char *text)
{
	(void)c, (void)level;
	ck_abort_msg("%s: %s", event, text);
}

/* Take a turn, and wait for its pass.  Return false if it has started none. */
static bool
runs_pass(void)
{
	siginfo_t info;

	workers_run(NULL);
	return waitid(P_ALL, 0, &info, WEXITED | WNOWAIT) == 0;
}

static void
note_budget(const char *space, const char *version)
{
	json_t *budgets = json_pack("[{s:{s:s, s:s, s:s}}]", "metadata",
	    "namespace", space, "name", "db", "resourceVersion", version);

	workers_note_budgets(budgets);
	json_decref(budgets);
}

static const struct {
	const char *space, *version; /* of the budget, after the first pass */
	enum pass_result result;
	bool is_due;
} cases[] = {
    {"test", "8", PASS_IDLE, true},
    {"other", "8", PASS_IDLE, false},
    {"test", "7", PASS_IDLE, false},
    {"test", "8", PASS_FAILED, false},
};

START_TEST(test_changed_budget_ends_the_pause_of_an_idle_cluster)
{
	json_t *resources = json_pack("[{s:{s:s, s:s, s:s}}]", "metadata",
	    "namespace", "test", "name", "db", "uid", "uid");
	const uint64_t begun_ms = mono_ms();

	result = cases[_i].result;
	workers_add_page(resources);
	json_decref(resources);
	note_budget("test", "7");
	ck_assert(runs_pass());
	note_budget(cases[_i].space, cases[_i].version);
	/* After a stall of the machine, the regular pass can be due. */
	if (cases[_i].is_due)
		ck_assert(runs_pass());
	else
		ck_assert(!runs_pass() || mono_ms() >= begun_ms + 2000);
	workers_stop();
	workers_begin_list();
	workers_end_list();
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("due_passes");
	TCase *t = tcase_create("due_passes");

	tcase_set_timeout(t, 60);
	tcase_add_loop_test(t,
	    test_changed_budget_ends_the_pause_of_an_idle_cluster, 0,
	    sizeof(cases) / sizeof(cases[0]));
	suite_add_tcase(s, t);
	return run_suite(s);
}
