/*
 * test_erase_restart.c - what a start knows of earlier deletions, and which
 * history it has after a cleaning.
 */
#define MEM_FILES_MAX 2048

#include "raftd/host/disk/search_deletions.h"
#include "tests/common/suite.h"
#include "tests/unit/host/cleanhelp.h"

/* ---- deletions ----------------------------------------------------------- */

/* A restore and an upgrade leave a snapshot, but no plan. */
static void
start_without_plan(void)
{
	must(&anyone, "snapshot", "[]");
	run_turns(TURNS);
	mem_find(mem, "erase")->used = false;
	crash_and_start();
}

START_TEST(test_topic_that_no_plan_knows_is_erased)
{
	start_streams();
	append_kept(1500);
	delete_secret_topic();
	append_kept(_i == 0 ? 20 : 1500);
	start_without_plan();
	if (_i == 2)
		crash_and_start();
	pass_hours(RECORD_HOURS);
	ck_assert(!log_has_secret());
}
END_TEST

/* A crash or a full disk can prevent the saving of the plan. */
START_TEST(test_plan_from_before_the_snapshot_hides_no_deletion)
{
	uint8_t *plan;
	size_t len;

	start_streams();
	append_kept(20);
	must(&anyone, "snapshot", "[]");
	run_turns(TURNS);
	ck_assert_int_eq(
	    disk_read_file(&server.disk, "erase", 100, &plan, &len), 0);
	delete_secret_topic();
	must(&anyone, "snapshot", "[]");
	run_turns(TURNS);
	ck_assert_int_eq(disk_replace(&server.disk, "erase", plan, len), 0);
	free(plan);
	crash_and_start();
	pass_hours(RECORD_HOURS);
	ck_assert(!log_has_secret());
}
END_TEST

START_TEST(test_current_plan_causes_no_second_cleaning)
{
	start_streams();
	must(&anyone, "append", "[`t`,[`" SECRET "`,`kept`]]");
	must(&anyone, "stream.trim", "[`t`,0,1]");
	pass_hours(RECORD_HOURS);
	append_kept(1500);
	run_turns(TURNS);
	crash_and_start();
	ck_assert_uint_eq(server.host->records.erase.plan.new_ms, 0);
}
END_TEST

START_TEST(test_group_without_deletions_copies_nothing)
{
	start_streams();
	append_kept(3000);
	start_without_plan();
	pass_hours(RECORD_HOURS);
	crash_and_start();
	pass_hours(RECORD_HOURS);
	ck_assert_uint_eq(copied, 0);
	ck_assert_uint_eq(server.host->records.erase.plan.new_ms, 0);
}
END_TEST

START_TEST(test_result_of_the_search_is_saved)
{
	start_streams();
	append_kept(20);
	start_without_plan();
	pass_ms(1000, 100);
	ck_assert_uint_eq(server.host->records.erase.plan.new_ms, 0);
	ck_assert_ptr_nonnull(mem_find(mem, "erase"));
}
END_TEST

START_TEST(test_deletion_during_the_search_is_erased)
{
	start_streams();
	append_kept(3000);
	deletions_search_begin(server.host, server.host->applied);
	delete_secret_topic();
	ck_assert_uint_ne(server.host->records.erase.plan.new_ms, 0);
	pass_hours(RECORD_HOURS);
	ck_assert(!log_has_secret());
}
END_TEST

/* ---- history ------------------------------------------------------------- */

static uint64_t
get_rev(void)
{
	return server.host->ops->rev(server.host->fsm);
}

static bool
has_revision(uint64_t rev)
{
	return ask(&anyone, "get",
		   format("[`k`,{'rev':%llu}]", (unsigned long long)rev)) ==
	       WIRE_OK;
}

static void
start_keys(void)
{
	set_options(false);
	options.history_ns = DAY_MS * MS_NS;
	options.snapshot_bytes = 8u << 20;
	start_quiet();
}

/*
 * The first cleaning ends at hour 48.  After a pause in the changes, the second
 * one begins twelve hours later.  Without a pause, it begins at once.
 */
START_TEST(test_history_survives_each_restart)
{
	uint64_t rev[5 * 24];

	start_keys();
	must(&anyone, "put", "[`k`,`v`]");
	for (int hour = 0; hour < 5 * 24; hour++) {
		if (_i == 0 || hour == 0 || hour >= 36)
			must(&anyone, "put", "[`k`,`v`]");
		rev[hour] = get_rev();
		pass_hours(1);
		crash_and_start();
		ck_assert_msg(has_revision(rev[hour < 22 ? 0 : hour - 22]),
		    "hour %d", hour);
	}
}
END_TEST

START_TEST(test_restart_brings_back_nothing_erased)
{
	uint64_t rev;

	start_keys();
	must(&anyone, "put", "[`k`,`" SECRET "`]");
	rev = get_rev();
	must(&anyone, "put", "[`k`,`new`]");
	pass_hours(25);
	crash_and_start();
	ck_assert(has_revision(rev));
	/* The cleaning that has begun covers the deletion. */
	ck_assert_uint_eq(server.host->records.erase.plan.new_ms, 0);
	pass_hours(25);
	crash_and_start();
	ck_assert(!has_revision(rev));
	ck_assert(!log_has_secret());
}
END_TEST

START_TEST(test_second_replay_forgets_no_deletion)
{
	uint64_t rev;

	start_keys();
	must(&anyone, "put", "[`k`,`old`]");
	rev = get_rev();
	must(&anyone, "put", "[`k`,`v`]");
	pass_hours(25);
	must(&anyone, "put", "[`s`,`" SECRET "`]");
	must(&anyone, "delete", "[`s`]");
	crash_and_start();
	ck_assert(has_revision(rev));
	ck_assert_uint_gt(server.host->records.erase.plan.new_last,
	    server.host->records.held[0].file.index);
	pass_hours(4 * 24);
	ck_assert(!log_has_secret());
}
END_TEST

START_TEST(test_start_does_not_repeat_a_long_log)
{
	static char params[31000];
	uint64_t rev;

	start_keys();
	must(&anyone, "snapshot", "[]");
	must(&anyone, "put", "[`k`,`v`]");
	rev = get_rev();
	(void)snprintf(params, sizeof(params), "[`k`,`%030000d`]", 0);
	for (int i = 0; i < 40; i++)
		must(&anyone, "put", params);
	must(&anyone, "snapshot", "[]");
	crash_and_start();
	ck_assert(has_revision(rev));
	options.snapshot_bytes = 1u << 20;
	crash_and_start();
	ck_assert(!has_revision(rev));
}
END_TEST

START_TEST(test_start_keeps_a_first_snapshot_that_no_cleaning_took)
{
	uint64_t rev;

	start_keys();
	must(&anyone, "put", "[`k`,`v`]");
	rev = get_rev();
	must(&anyone, "put", "[`k`,`w`]");
	must(&anyone, "snapshot", "[]");
	crash_and_start();
	ck_assert(!has_revision(rev));
}
END_TEST

START_TEST(test_start_needs_no_older_snapshot)
{
	struct mem_file *f;
	const char *path;

	start_keys();
	for (int i = 0; i < 2; i++) {
		must(&anyone, "put", format("[`k`,`value%d`]", i));
		must(&anyone, "snapshot", "[]");
	}
	path = server.host->records.held[1].file.path;
	f = &mem->file[mem_find(mem, path)->file];
	f->data[f->size / 2] ^= 1;
	crash_and_start();
	must(&anyone, "get", "[`k`]");
	ck_assert(last_reply_has("value1"));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("erase_restart");
	TCase *t = tcase_create("erase_restart");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, NULL, stop_server);
	tcase_add_loop_test(t, test_topic_that_no_plan_knows_is_erased, 0, 3);
	tcase_add_test(t, test_plan_from_before_the_snapshot_hides_no_deletion);
	tcase_add_test(t, test_current_plan_causes_no_second_cleaning);
	tcase_add_test(t, test_group_without_deletions_copies_nothing);
	tcase_add_test(t, test_result_of_the_search_is_saved);
	tcase_add_test(t, test_deletion_during_the_search_is_erased);
	tcase_add_loop_test(t, test_history_survives_each_restart, 0, 2);
	tcase_add_test(t, test_restart_brings_back_nothing_erased);
	tcase_add_test(t, test_second_replay_forgets_no_deletion);
	tcase_add_test(t, test_start_does_not_repeat_a_long_log);
	tcase_add_test(
	    t, test_start_keeps_a_first_snapshot_that_no_cleaning_took);
	tcase_add_test(t, test_start_needs_no_older_snapshot);
	suite_add_tcase(s, t);
	return run_suite(s);
}
