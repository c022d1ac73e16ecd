/*
 * test_snapshot_timing.c - when the log is large enough for another snapshot.
 */
#include <check.h>

#include "raftd/host/snapshots/snapshot_timing.h"
#include "tests/common/suite.h"

#define MS UINT64_C(1000000)

START_TEST(test_snapshot_without_a_limit_is_never_due)
{
	struct pace p = {.server = 4};

	ck_assert(!snapshot_is_due(&p, 0, 0));
	ck_assert(!snapshot_is_due(&p, UINT64_MAX, UINT64_MAX));
}
END_TEST

START_TEST(test_first_snapshot_is_due_at_the_limit)
{
	struct pace p = {.limit = 800, .server = 4};

	ck_assert(!snapshot_is_due(&p, 799, 5 * MS));
	ck_assert(snapshot_is_due(&p, 800, 5 * MS));
}
END_TEST

START_TEST(test_servers_start_their_snapshots_at_different_sizes)
{
	struct pace p = {.limit = 800};

	for (uint64_t id = 1; id <= 3; id++) {
		p.server = id;
		ck_assert(!snapshot_is_due(&p, 800 + 100 * id - 1, 5 * MS));
		ck_assert(snapshot_is_due(&p, 800 + 100 * id, 5 * MS));
	}
}
END_TEST

START_TEST(test_large_state_needs_an_equally_large_log)
{
	struct pace p = {.limit = 800, .last = 8000, .server = 4};

	ck_assert(!snapshot_is_due(&p, 7999, 5 * MS));
	ck_assert(snapshot_is_due(&p, 8000, 5 * MS));
}
END_TEST

START_TEST(test_next_snapshot_is_delayed_unless_the_log_is_long)
{
	struct pace p = {.limit = 800,
	    .server = 4,
	    .began_ns = 100 * MS,
	    .ended_ns = 110 * MS};

	ck_assert(!snapshot_is_due(&p, 2399, 110 * MS));
	ck_assert(!snapshot_is_due(&p, 2399, 310 * MS - 1));
	ck_assert(snapshot_is_due(&p, 800, 310 * MS));
	ck_assert(snapshot_is_due(&p, 2400, 110 * MS));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("snapshot_timing");
	TCase *t = tcase_create("pace");

	tcase_add_test(t, test_snapshot_without_a_limit_is_never_due);
	tcase_add_test(t, test_first_snapshot_is_due_at_the_limit);
	tcase_add_test(
	    t, test_servers_start_their_snapshots_at_different_sizes);
	tcase_add_test(t, test_large_state_needs_an_equally_large_log);
	tcase_add_test(t, test_next_snapshot_is_delayed_unless_the_log_is_long);
	suite_add_tcase(s, t);
	return run_suite(s);
}
