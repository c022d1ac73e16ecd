/*
 * test_restored_cluster.c - the numbers at which a restored cluster starts.
 */
#include <check.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/store/restored_cluster.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"

#define SECOND_MS UINT64_C(1000)
#define DAY_MS (24 * 3600 * SECOND_MS)
#define NOW_MS UINT64_C(1798761600000)	    /* 2027-01-01 */
#define NOW_REV UINT64_C(12623040000000)    /* the example in the manual */
#define LAST_MS UINT64_C(2671833600000)	    /* 2054-09-01 */
#define DIGITS_15 UINT64_C(100000000000000) /* lowest such number */
#define REVS_A_SECOND UINT64_C(100000)
#define FASTEST_A_SECOND UINT64_C(1000000) /* for any counter */

struct backup {
	uint32_t level;
	uint64_t time, rev, lease;
};

/* A backup of a cluster that was never restored. */
static const struct backup first = {FSM_LEVEL_TIMERS, NOW_MS - DAY_MS, 70, 9};

/*
 * Start a cluster from a backup, and return a backup of the new cluster.  Like
 * a real one, it continues the replicated time of the old cluster.
 */
static struct backup
restore(struct backup b, uint64_t start_ms)
{
	struct kvhelp h;

	kvhelp_init(&h);
	h.stamp = b.time;
	ck_assert_int_eq(kvhelp_rules(&h, b.level, 0), WIRE_OK);
	kvstore_advance(h.f, b.rev, b.lease);
	restored_mark_unstarted(h.f);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_u64(&h.params, b.level);
	mp_put_u64(&h.params, 0);
	mp_put_u64(&h.params, start_ms);
	ck_assert_int_eq(kvhelp_apply(&h, FSM_RULES), WIRE_OK);
	b.rev = h.f->rev;
	b.lease = h.f->leases.last_id;
	ck_assert_uint_eq(h.f->locks.changes, b.lease);
	ck_assert_uint_eq(h.f->locks.last_order, b.lease);
	kvhelp_release(&h);
	return b;
}

START_TEST(test_revisions_have_14_digits_for_decades)
{
	struct backup b = first;

	ck_assert_uint_eq(restore(b, NOW_MS).rev, NOW_REV);
	ck_assert_uint_lt(restore(b, LAST_MS).rev, DIGITS_15);
	for (uint64_t ms = NOW_MS; ms < LAST_MS; ms += 365 * DAY_MS) {
		b = restore(b, ms);
		b.time = ms;
	}
	ck_assert_uint_lt(b.rev, DIGITS_15);
	ck_assert_uint_lt(b.lease, FSM_NUMBER_MAX / 2);
}
END_TEST

START_TEST(test_backup_without_a_time_follows_the_schedule)
{
	struct backup b = first;

	b.time = 0;
	ck_assert_uint_eq(restore(b, NOW_MS).rev, NOW_REV);
}
END_TEST

START_TEST(test_any_backup_starts_above_all_earlier_clusters)
{
	const struct backup second = restore(first, NOW_MS);
	const struct backup third = restore(second, NOW_MS + SECOND_MS);

	ck_assert_uint_ge(third.rev, second.rev + REVS_A_SECOND);
	ck_assert_uint_ge(restore(first, NOW_MS + 2 * SECOND_MS).rev,
	    third.rev + REVS_A_SECOND);
}
END_TEST

/* Leases use no revisions, so their IDs can grow faster. */
START_TEST(test_lease_ids_do_not_depend_on_the_schedule)
{
	const struct backup second = restore(first, NOW_MS);

	ck_assert_uint_ge(restore(first, NOW_MS + SECOND_MS).lease,
	    second.lease + FASTEST_A_SECOND);
	ck_assert_uint_ge(restore(second, NOW_MS + SECOND_MS).lease,
	    second.lease + FASTEST_A_SECOND);
}
END_TEST

START_TEST(test_revisions_grow_despite_a_wrong_clock)
{
	const struct backup ahead = restore(first, NOW_MS + 3650 * DAY_MS);

	ck_assert_uint_ge(restore(first, 1).rev, first.rev + 1000000000);
	ck_assert_uint_gt(restore(ahead, NOW_MS).rev, ahead.rev);
}
END_TEST

/* The cluster of such a backup may have stayed faster than the schedule. */
START_TEST(test_backup_above_the_schedule_allows_for_full_load)
{
	struct backup b = first;

	b.rev = NOW_REV + 5;
	ck_assert_uint_eq(restore(b, NOW_MS).rev,
	    b.rev + 1000000000 + 24 * 3600 * FASTEST_A_SECOND);
	b.time = 0;
	ck_assert_uint_lt(restore(b, NOW_MS).rev, DIGITS_15);
	ck_assert_uint_gt(
	    restore(b, NOW_MS).rev, restore(b, NOW_MS - SECOND_MS).rev);
}
END_TEST

/* Earlier releases can start such a cluster, or have restored this backup. */
START_TEST(test_backup_of_a_lower_level_starts_at_the_microseconds)
{
	struct backup b = first;

	b.level = FSM_LEVEL_TIMERS - 1;
	b = restore(b, NOW_MS);
	ck_assert_uint_eq(b.rev, NOW_MS * 1000);
	ck_assert_uint_eq(b.lease, first.lease + b.rev - first.rev);
}
END_TEST

START_TEST(test_long_revisions_continue)
{
	struct backup b = first;

	b.rev = (NOW_MS - 30 * DAY_MS) * 1000;
	ck_assert_uint_eq(restore(b, NOW_MS).rev, NOW_MS * 1000);
	b.rev = (NOW_MS + 30 * DAY_MS) * 1000;
	ck_assert_uint_gt(restore(b, NOW_MS).rev, b.rev + DAY_MS * 1000);
}
END_TEST

static void
apply_former_rev(struct kvhelp *h, uint64_t former_rev, uint64_t start_ms)
{
	mp_buf_reset(&h->params);
	mp_put_array(&h->params, 5);
	mp_put_u64(&h->params, FSM_LEVEL_CLUSTER);
	mp_put_u64(&h->params, 0);
	mp_put_u64(&h->params, start_ms);
	mp_put_bool(&h->params, false);
	mp_put_u64(&h->params, former_rev);
	ck_assert_int_eq(kvhelp_apply(h, FSM_RULES), WIRE_OK);
}

START_TEST(test_successor_of_a_group_jumps_once)
{
	struct kvhelp h;

	kvhelp_init(&h);
	h.stamp = NOW_MS;
	apply_former_rev(&h, 70, NOW_MS);
	ck_assert_uint_eq(h.f->rev, NOW_REV);
	ck_assert_uint_eq(h.f->leases.last_id, NOW_MS * 1000);
	apply_former_rev(&h, 70, NOW_MS + SECOND_MS);
	ck_assert_uint_eq(h.f->rev, NOW_REV);
	kvhelp_release(&h);
}
END_TEST

int
main(void)
{
	const TTest *const tests[] = {
	    test_revisions_have_14_digits_for_decades,
	    test_backup_without_a_time_follows_the_schedule,
	    test_any_backup_starts_above_all_earlier_clusters,
	    test_lease_ids_do_not_depend_on_the_schedule,
	    test_revisions_grow_despite_a_wrong_clock,
	    test_backup_above_the_schedule_allows_for_full_load,
	    test_backup_of_a_lower_level_starts_at_the_microseconds,
	    test_long_revisions_continue,
	    test_successor_of_a_group_jumps_once,
	};
	Suite *s = suite_create("restored_cluster");
	TCase *tc = tcase_create("start");

	for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]); i++)
		tcase_add_test(tc, tests[i]);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
