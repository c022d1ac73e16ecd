/*
 * test_restart_delay.c - the delay before a child process is started again.
 */
#include <check.h>

#include "raftd/server/children/restart_delay.h"
#include "tests/common/suite.h"

#define MS UINT64_C(1000000)

static const struct restart_limits limits = {
    .min_ns = 100 * MS, .max_ns = 1000 * MS, .settled_ns = 3000 * MS};

/* Let the process run for `run_ns`.  Return the delay after its exit in ms. */
static uint64_t
exit_after(struct restart_delay *d, uint64_t run_ns)
{
	d->started_ns += 60000 * MS;
	return restart_delay_next(d, &limits, d->started_ns + run_ns) / MS;
}

START_TEST(test_delay_doubles_up_to_the_maximum)
{
	static const uint64_t want_ms[] = {100, 200, 400, 800, 1000, 1000};
	struct restart_delay d = {0};

	for (size_t i = 0; i < sizeof(want_ms) / sizeof(want_ms[0]); i++)
		ck_assert_uint_eq(exit_after(&d, 0), want_ms[i]);
}
END_TEST

START_TEST(test_long_run_resets_the_delay)
{
	struct restart_delay d = {0};

	ck_assert_uint_eq(exit_after(&d, 0), 100);
	ck_assert_uint_eq(exit_after(&d, limits.settled_ns), 200);
	ck_assert_uint_eq(exit_after(&d, limits.settled_ns + 1), 100);
	ck_assert_uint_eq(exit_after(&d, 0), 200);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("restart_delay");
	TCase *t = tcase_create("delay");

	tcase_add_test(t, test_delay_doubles_up_to_the_maximum);
	tcase_add_test(t, test_long_run_resets_the_delay);
	suite_add_tcase(s, t);
	return run_suite(s);
}
