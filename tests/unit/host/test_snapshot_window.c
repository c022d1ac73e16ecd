/*
 * test_snapshot_window.c - run the window of a snapshot on models of links.
 */
#include <check.h>
#include <sys/param.h>

#include "raftd/host/snapshots/snapshot_window.h"
#include "tests/common/suite.h"

#define MS UINT64_C(1000000)
#define ELECTION (500 * MS)
#define MOST (8u << 20)
#define MEGABIT 125000 /* bytes per second */

/* Run round trips on a link with a queue.  Return the longest one. */
static uint64_t
run(struct snap_window *w, uint64_t rate, uint64_t empty_ns, unsigned trips)
{
	uint64_t longest_ns = 0;

	while (trips-- > 0) {
		const uint64_t ns = MAX(empty_ns, w->len * 1000 * MS / rate);

		longest_ns = MAX(longest_ns, ns);
		window_add_acked(w, w->len);
		window_add_trip(w, ns);
	}
	return longest_ns;
}

START_TEST(test_long_link_gets_the_largest_window)
{
	struct snap_window w;

	window_init(&w, MOST, ELECTION);
	(void)run(&w, 1000 * MEGABIT, 80 * MS, 10);
	ck_assert_uint_eq(w.len, MOST);
}
END_TEST

START_TEST(test_narrow_link_keeps_heartbeats_quick)
{
	struct snap_window w;

	window_init(&w, MOST, ELECTION);
	ck_assert_uint_lt(run(&w, MEGABIT, MS, 10000), ELECTION * 3 / 5);
}
END_TEST

START_TEST(test_unused_window_does_not_grow)
{
	struct snap_window w;
	uint64_t first;

	window_init(&w, MOST, ELECTION);
	first = w.len;
	for (int i = 0; i < 100; i++)
		window_add_trip(&w, MS);
	ck_assert_uint_eq(w.len, first);
}
END_TEST

START_TEST(test_window_follows_changes_of_the_link)
{
	struct snap_window w;

	window_init(&w, MOST, ELECTION);
	(void)run(&w, 1000 * MEGABIT, MS, 100);
	(void)run(&w, MEGABIT, MS, 1);
	ck_assert_uint_lt(run(&w, MEGABIT, MS, 100), ELECTION / 2);
	(void)run(&w, 1000 * MEGABIT, 400 * MS, 100);
	ck_assert_uint_eq(w.len, MOST);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("snapshot_window");
	TCase *t = tcase_create("all");

	tcase_add_test(t, test_long_link_gets_the_largest_window);
	tcase_add_test(t, test_narrow_link_keeps_heartbeats_quick);
	tcase_add_test(t, test_unused_window_does_not_grow);
	tcase_add_test(t, test_window_follows_changes_of_the_link);
	suite_add_tcase(s, t);
	return run_suite(s);
}
