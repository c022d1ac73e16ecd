/*
 * test_eviction.c - which connection makes room for a new client.
 */
#include <check.h>

#include "raftctl/lib/base/shares/user_counts.h"
#include "tests/common/suite.h"

static struct user_counts users;
static struct conn {
	struct user_count *user;
	uint64_t used_ns;
	bool is_idle;
} conns[8];
static unsigned count;

static void
add(const char *address, uint64_t used_ns, bool is_idle)
{
	conns[count++] = (struct conn){
	    users_add_connection(&users, address), used_ns, is_idle};
}

static void
teardown(void)
{
	while (count > 0)
		users_remove(conns[--count].user);
	ck_assert_uint_eq(users.count, 0);
	ck_assert_ptr_null(users_largest(&users));
}

static void *
choose(const char *address)
{
	const struct user_count *loser = eviction_find_loser(&users, address);
	struct eviction_candidate least = {};

	for (struct conn *c = conns; c < conns + count; c++)
		if (c->user == loser)
			eviction_keep_less_used(
			    &least, c, c->used_ns, c->is_idle);
	return least.conn;
}

START_TEST(test_only_a_user_with_two_more_loses_one)
{
	ck_assert_ptr_null(choose("a"));
	add("a", 1, true);
	ck_assert_ptr_null(choose("b"));
	add("a", 2, true);
	ck_assert_ptr_eq(choose("b"), &conns[0]);
	ck_assert_ptr_null(choose("a"));
	add("b", 0, true);
	ck_assert_ptr_null(choose("b"));
	ck_assert_ptr_eq(choose("c"), &conns[0]);
}
END_TEST

START_TEST(test_idle_connection_goes_before_an_older_one)
{
	add("a", 2, false);
	add("a", 1, false);
	ck_assert_ptr_eq(choose("b"), &conns[1]);
	add("a", 4, true);
	add("a", 3, true);
	add("a", 0, false);
	ck_assert_ptr_eq(choose("b"), &conns[3]);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("eviction");
	TCase *t = tcase_create("eviction");

	tcase_add_checked_fixture(t, NULL, teardown);
	tcase_add_test(t, test_only_a_user_with_two_more_loses_one);
	tcase_add_test(t, test_idle_connection_goes_before_an_older_one);
	suite_add_tcase(s, t);
	return run_suite(s);
}
