/*
 * test_gather.c - when the leader writes the waiting requests.
 */
#include <check.h>

#include "raftd/host/dispatch/gather.h"
#include "tests/common/suite.h"

#define US UINT64_C(1000)
#define ROUND (400 * US) /* from a batch to its responses */

START_TEST(test_single_client_never_waits)
{
	struct gather ga = {0};

	for (uint64_t now = 10 * GATHER_NS; now < 20 * GATHER_NS; now += ROUND)
		ck_assert(gather_is_complete(&ga, 1, 0, now));
}
END_TEST

/* Two groups of clients alternate. */
START_TEST(test_alternating_clients_are_merged_into_one_batch)
{
	struct gather ga = {0};
	uint64_t now = 10 * GATHER_NS;

	ck_assert(gather_is_complete(&ga, 8, 0, now));
	ck_assert(gather_is_complete(&ga, 8, 8, now + 100 * US));
	now += ROUND;
	for (unsigned back = 1; back < 16; back++)
		ck_assert(
		    !gather_is_complete(&ga, back, 16 - back, now + back * US));
	ck_assert(gather_is_complete(&ga, 16, 0, now + 16 * US));
}
END_TEST

START_TEST(test_waiting_time_is_limited)
{
	struct gather ga = {0};
	uint64_t now = 10 * GATHER_NS;

	ck_assert(gather_is_complete(&ga, 16, 0, now));
	ck_assert(!gather_is_complete(&ga, 1, 0, now + GATHER_NS - 1));
	ck_assert_uint_eq(gather_deadline(&ga), now + GATHER_NS);
	ck_assert(gather_is_complete(&ga, 1, 0, now + GATHER_NS));
}
END_TEST

/*
 * After most clients left, the leader stops waiting for them within a few
 * rounds.
 */
START_TEST(test_departed_clients_are_forgotten)
{
	struct gather ga = {0};
	uint64_t now = 10 * GATHER_NS;
	int waited = 0;

	ck_assert(gather_is_complete(&ga, GATHER_WRITES_MAX, 1000, now));
	while (!gather_is_complete(&ga, 1, 0, now + ROUND)) {
		now = gather_deadline(&ga);
		ck_assert(gather_is_complete(&ga, 1, 0, now));
		ck_assert_int_lt(++waited, 32);
	}
	ck_assert_int_gt(waited, 0);
}
END_TEST

START_TEST(test_full_batch_does_not_wait)
{
	struct gather ga = {0};
	uint64_t now = 10 * GATHER_NS;

	ck_assert(gather_is_complete(&ga, 1000, 0, now));
	ck_assert(
	    !gather_is_complete(&ga, GATHER_WRITES_MAX - 1, 900, now + 1));
	ck_assert(gather_is_complete(&ga, GATHER_WRITES_MAX, 900, now + 2));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("gather");
	TCase *t = tcase_create("gather");

	tcase_add_test(t, test_single_client_never_waits);
	tcase_add_test(t, test_alternating_clients_are_merged_into_one_batch);
	tcase_add_test(t, test_waiting_time_is_limited);
	tcase_add_test(t, test_departed_clients_are_forgotten);
	tcase_add_test(t, test_full_batch_does_not_wait);
	suite_add_tcase(s, t);
	return run_suite(s);
}
