/*
 * test_fair_queue.c - the order in which users and connections are served.
 */
#include <check.h>
#include <string.h>

#include "raftctl/lib/base/shares/fair_queue.h"
#include "tests/common/suite.h"

#define REQUESTS 2000

static struct fair_queue queue;
static struct fair_node *places[REQUESTS];
static unsigned added;

static void
setup(void)
{
	added = 0;
}

static void
teardown(void)
{
	fair_release(&queue);
	for (unsigned i = 0; i < added; i++)
		ck_assert_ptr_null(places[i]);
}

/* Return the number of the new request.  It has as many bytes as it costs. */
static unsigned
add(uint64_t user, uint64_t connection, uint64_t cost)
{
	const struct fair_item item = {
	    &places[added], &places[added], added, cost, cost};

	ck_assert(
	    fair_add(&queue, (struct fair_sender){user, connection}, item));
	return added++;
}

static unsigned
take(void)
{
	struct fair_node **place = fair_peek(&queue);

	ck_assert_ptr_nonnull(place);
	ck_assert_ptr_eq(fair_take(&queue), place);
	ck_assert_ptr_null(*place);
	return (unsigned)(place - places);
}

/* A request is its user, its connection and its cost. */
static const struct {
	const char *requests, *order;
} orders[] = {
    {"111 111 111", "012"},
    {"119 111 115", "012"},
    {"111 111 111 221 221", "03142"},
    {"111 111 121 121", "0213"},
    {"111 121 131 141 251 251", "041523"},
    {"119 229 339 441", "3012"},
    {"119 129 131", "201"},
    {"113 221 221 221 221", "12034"},
};

START_TEST(test_users_and_connections_take_turns)
{
	const char *p = orders[_i].requests;
	char order[10] = "";

	for (size_t i = 0; i < strlen(p); i += 4)
		(void)add((uint64_t)p[i], (uint64_t)p[i + 1],
		    (uint64_t)(p[i + 2] - '0'));
	for (unsigned i = 0; i < added; i++)
		order[i] = (char)('0' + take());
	ck_assert_str_eq(order, orders[_i].order);
	ck_assert_ptr_null(fair_peek(&queue));
}
END_TEST

START_TEST(test_stream_of_new_users_starves_no_large_request)
{
	const unsigned large = add(0, 0, 1000);
	unsigned passed = 0;

	for (; passed < REQUESTS - 1; passed++) {
		(void)add(passed + 1, 0, 1);
		if (take() == large)
			break;
	}
	ck_assert_uint_eq(passed, 999);
}
END_TEST

START_TEST(test_removed_request_is_not_served)
{
	const struct fair_sender sender = {1, 1};

	for (int i = 0; i < 3; i++)
		(void)add(1, 1, 10);
	ck_assert_ptr_eq(fair_find(&queue, sender, 1), &places[1]);
	ck_assert_ptr_null(fair_find(&queue, (struct fair_sender){1, 2}, 1));
	fair_remove(places[1]);
	fair_remove(places[0]);
	ck_assert(fair_exceeds_share(&queue, sender, 1000, 10));
	ck_assert(!fair_exceeds_share(&queue, sender, 1000, 11));
	ck_assert_uint_eq(queue.count, 1);
	ck_assert_ptr_eq(fair_first_of(&queue, sender), &places[2]);
	ck_assert_uint_eq(take(), 2);
	ck_assert(!fair_exceeds_share(&queue, sender, 1000, 1));
	ck_assert_ptr_null(fair_take(&queue));
}
END_TEST

static bool
exceeds(uint64_t user, uint64_t connection, size_t len)
{
	return fair_exceeds_share(
	    &queue, (struct fair_sender){user, connection}, len, 900);
}

START_TEST(test_only_the_largest_connection_exceeds_its_share)
{
	ck_assert(!exceeds(1, 1, 5000));
	(void)add(1, 1, 880);
	(void)add(1, 2, 10);
	ck_assert(!exceeds(1, 1, 5000));
	(void)add(2, 3, 10);
	ck_assert(exceeds(1, 1, 0));
	ck_assert(!exceeds(1, 2, 0));
	ck_assert(!exceeds(1, 4, 50));
	ck_assert(exceeds(1, 4, 200));
	ck_assert(!exceeds(2, 3, 200));
	ck_assert(!exceeds(3, 5, 200));
	/* The reserve has an end, however many users arrive. */
	for (uint64_t user = 3; user < 1000; user++)
		if (!exceeds(user, user, 10))
			(void)add(user, user, 10);
	ck_assert_uint_eq(queue.count, 3 + (1340 - 900) / 10);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("fair_queue");
	TCase *t = tcase_create("fair_queue");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(t, test_users_and_connections_take_turns, 0,
	    sizeof(orders) / sizeof(orders[0]));
	tcase_add_test(t, test_stream_of_new_users_starves_no_large_request);
	tcase_add_test(t, test_removed_request_is_not_served);
	tcase_add_test(t, test_only_the_largest_connection_exceeds_its_share);
	suite_add_tcase(s, t);
	return run_suite(s);
}
