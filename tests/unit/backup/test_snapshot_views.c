/*
 * test_snapshot_views.c - a client gets a snapshot at a level that it can read.
 */
#include <check.h>

#include "raftctl/lib/base/hex.h"
#include "raftd/host/snapshots/state.h"
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

static void
setup(void)
{
	start_server(FSM_LEVEL_LAST, false);
	must(&anyone, "put", "[`k`,`v`]");
	must(&anyone, "snapshot", "[]");
}

static bool
last_reply_names(const struct snap_sum *sum)
{
	char hash[2 * SNAP_ID_LEN + 1];

	(void)hex_encode(sum->id, SNAP_ID_LEN, hash);
	return last_reply_has(hash);
}

/* Return the level of the file or view in the last reply, or 0. */
static uint32_t
offered_level(void)
{
	const struct host *h = server.host;

	for (unsigned i = 0; i < SNAP_HELD_MAX * SNAP_LABELS; i++) {
		const struct snap_view *v = h->snap->view[i];

		if (v != NULL && last_reply_names(&v->sum))
			return v->label.level;
	}
	return last_reply_names(&h->records.held[0].sum) ? host_level(h) : 0;
}

static const struct {
	const char *params;
	bool is_before_years;
	uint32_t level;
} choices[] = {
    {"[]", false, FSM_LEVEL_LAST},
    {"[]", true, FSM_LEVEL_LAST},
    {"[{'newest':false}]", false, FSM_LEVEL_YEARS},
    {"[{'newest':false}]", true, FSM_LEVEL_TIMERS},
    {"[{'newest':true,'level':16}]", false, FSM_LEVEL_LAST},
    {"[{'newest':true,'level':99}]", false, FSM_LEVEL_LAST},
    {"[{'level':0}]", false, FSM_LEVEL_LAST},
};

START_TEST(test_options_choose_the_level)
{
	const struct sender client = {
	    .who = "", .is_before_years = choices[_i].is_before_years};

	must(&client, "snapshot", choices[_i].params);
	ck_assert_uint_eq(offered_level(), choices[_i].level);
}
END_TEST

START_TEST(test_client_does_not_get_the_view_that_another_one_awaits)
{
	const uint64_t before = server.replies;

	(void)submit(&anyone, "snapshot", "[{'newest':true,'level':15}]");
	(void)submit(&anyone, "snapshot", "[{'newest':true,'level':13}]");
	await_replies(before + 2);
	ck_assert_uint_eq(offered_level(), FSM_LEVEL_TIMERS);
	must(&anyone, "snapshot", "[{'newest':true,'level':15}]");
	ck_assert_uint_eq(offered_level(), FSM_LEVEL_YEARS);
}
END_TEST

START_TEST(test_level_must_be_a_number)
{
	ck_assert_int_eq(
	    ask(&anyone, "snapshot", "[{'level':true}]"), WIRE_USAGE);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("snapshot_views");
	TCase *tc = tcase_create("snapshot_views");

	tcase_add_checked_fixture(tc, setup, stop_server);
	tcase_set_timeout(tc, 120);
	tcase_add_loop_test(tc, test_options_choose_the_level, 0,
	    sizeof(choices) / sizeof(choices[0]));
	tcase_add_test(
	    tc, test_client_does_not_get_the_view_that_another_one_awaits);
	tcase_add_test(tc, test_level_must_be_a_number);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
