/*
 * test_activity.c - the record of the last hour for the status page.
 */
#include <check.h>
#include <string.h>

#include "raftd/server/monitor/activity.h"
#include "raftd/server/monitor/activity_curves.h"
#include "tests/common/suite.h"

static struct activity a;
static uint64_t total[ACTIVITY_TOTALS];

static void
setup(void)
{
	memset(&a, 0, sizeof(a));
	memset(total, 0, sizeof(total));
}

static uint64_t
ns_of(uint64_t second)
{
	return (1000 + second) * ACTIVITY_SAMPLE_NS;
}

static void
sample(uint64_t second, uint64_t leader, uint64_t writes)
{
	total[ACTIVITY_WRITES] += writes;
	activity_add(&a, ns_of(second), leader, total);
}

static struct activity_slot
slot(unsigned index)
{
	double seconds;

	return *activity_slot(&a, index, &seconds);
}

START_TEST(test_sample_is_due_each_second_and_for_a_new_leader)
{
	sample(0, 1, 0);
	ck_assert(!activity_is_due(&a, ns_of(1) - 1, 1));
	ck_assert(activity_is_due(&a, ns_of(1), 1));
	ck_assert(activity_is_due(&a, ns_of(0), 2));
}
END_TEST

START_TEST(test_only_the_last_hour_is_kept)
{
	/* In each second, write as often as the number of its slot. */
	for (uint64_t s = 0; s < 5000; s++)
		sample(s, 1, s / 10);
	ck_assert_uint_eq(activity_slots(&a), ACTIVITY_SLOTS);
	for (unsigned i = 0; i < ACTIVITY_SLOTS; i++)
		ck_assert_uint_eq(
		    slot(i).grown[ACTIVITY_WRITES], 10 * (140 + i));
	ck_assert(a.rate[ACTIVITY_WRITES] == 499);
}
END_TEST

START_TEST(test_long_gap_clears_all_slots)
{
	for (uint64_t s = 0; s < 3600; s++)
		sample(s, 1, 1);
	sample(1000000, 1, 0);
	for (unsigned i = 0; i < ACTIVITY_SLOTS; i++)
		ck_assert_uint_eq(slot(i).grown[ACTIVITY_WRITES], 0);
}
END_TEST

START_TEST(test_time_without_a_leader_is_split_between_slots)
{
	sample(0, 0, 0);
	sample(2, 3, 0);
	ck_assert_uint_eq(a.lost_leader, 0);
	sample(7, 0, 0);
	sample(24, 2, 0);
	ck_assert_uint_eq(slot(0).leaderless_ns, (2 + 3) * ACTIVITY_SAMPLE_NS);
	ck_assert_uint_eq(slot(1).leaderless_ns, ACTIVITY_SLOT_NS);
	ck_assert_uint_eq(slot(2).leaderless_ns, 4 * ACTIVITY_SAMPLE_NS);
	ck_assert_uint_eq(a.lost_leader, 3);
	ck_assert_uint_eq(a.found_ns - a.lost_ns, 17 * ACTIVITY_SAMPLE_NS);
}
END_TEST

START_TEST(test_curve_shows_a_steady_rate_as_a_flat_line)
{
	struct mp_buf b;

	/* The last slot is incomplete. */
	for (uint64_t s = 0; s < 4003; s++)
		sample(s, 1, 50);
	mp_buf_init(&b);
	curves_put(&b, &a);
	mp_put_raw(&b, "", 1);
	ck_assert_ptr_nonnull(strstr((char *)b.data, "peak 50 per s"));
	ck_assert_ptr_nonnull(strstr((char *)b.data, "M0 40H0V0H360V40Z"));
	ck_assert_ptr_nonnull(strstr((char *)b.data, "60 min ago"));
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_curve_does_not_fall_while_the_leader_is_missing)
{
	struct mp_buf b;

	/* The last slot covers _i seconds. */
	for (uint64_t s = 0; s <= 30 + (uint64_t)_i; s++)
		sample(s, s < 10, 0);
	mp_buf_init(&b);
	curves_put(&b, &a);
	mp_put_raw(&b, "", 1);
	ck_assert_ptr_nonnull(strstr((char *)b.data, "M0 40H1V0H4V40Z"));
	ck_assert_ptr_nonnull(strstr((char *)b.data, " s, incl. startup"));
	ck_assert_ptr_null(strstr((char *)b.data, "Last hour"));
	mp_buf_release(&b);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("activity");
	TCase *tc = tcase_create("activity");

	tcase_add_checked_fixture(tc, setup, NULL);
	tcase_add_test(tc, test_sample_is_due_each_second_and_for_a_new_leader);
	tcase_add_test(tc, test_only_the_last_hour_is_kept);
	tcase_add_test(tc, test_long_gap_clears_all_slots);
	tcase_add_test(tc, test_time_without_a_leader_is_split_between_slots);
	tcase_add_test(tc, test_curve_shows_a_steady_rate_as_a_flat_line);
	tcase_add_loop_test(
	    tc, test_curve_does_not_fall_while_the_leader_is_missing, 0, 10);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
