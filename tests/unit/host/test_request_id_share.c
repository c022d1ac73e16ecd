/*
 * test_request_id_share.c - a single user cannot take all request IDs.
 */
#include "raftd/fsm/session.h"
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

#define ALL 32000u
#define PER_FREE_ID 31

static uint32_t ids_left;

static uint32_t
get_ids_left(const struct fsm *, struct mp_span)
{
	return ids_left;
}

static void
setup(void)
{
	static struct fsm_ops ops;

	start_server(false);
	ops = *server.host->ops;
	ops.ids_left = get_ids_left;
	server.host->ops = &ops;
}

static void
wait_hours(unsigned hours)
{
	server.now_ns += hours * UINT64_C(3600000) * MS_NS;
	turn(&server);
}

static bool
take(uint64_t who, uint32_t left)
{
	struct wire_error err;

	ids_left = left;
	return shares_take_id(server.host, &(struct request){.client = who},
		   mp_span("id", 2), &err) == WIRE_OK;
}

/* Take as many of the remaining IDs as possible.  Return their number. */
static uint32_t
take_all(uint64_t who, uint32_t left)
{
	uint32_t n = 0;

	while (take(who, left - n))
		n++;
	return n;
}

START_TEST(test_one_user_cannot_take_all_ids)
{
	uint32_t first = take_all(1, ALL), second;

	ck_assert_uint_eq(first, ALL / 32 * 31);
	ck_assert(!take(1, ALL - first));
	second = take_all(2, ALL - first);
	ck_assert_uint_ge(second, ALL / 33);
	ck_assert(take(3, ALL - first - second));
}
END_TEST

START_TEST(test_ids_of_a_user_expire_after_a_day)
{
	ck_assert_uint_eq(take_all(1, ALL), ALL / 32 * 31);
	wait_hours(23);
	ck_assert(!take(1, ALL / 32));
	wait_hours(2);
	for (int i = 0; i < PER_FREE_ID; i++)
		ck_assert(take(1, 1));
	wait_hours(1);
	ck_assert(!take(1, 1));
	wait_hours(1000);
	ck_assert(take(1, 1));
}
END_TEST

START_TEST(test_stored_id_is_not_counted_again)
{
	for (unsigned i = 0; i < PER_FREE_ID; i++)
		ck_assert(take(1, UINT32_MAX));
	ck_assert(take(1, 1));
}
END_TEST

START_TEST(test_reserve_is_that_of_the_largest_user)
{
	const uint32_t left = ALL - take_all(1, ALL);

	wait_hours(1);
	ck_assert(take(2, left));
	ck_assert_uint_eq(shares_reserved_ids(server.host), left);
	wait_hours(22);
	ck_assert_uint_eq(shares_reserved_ids(server.host), left);
	wait_hours(2);
	ck_assert_uint_eq(shares_reserved_ids(server.host), 0);
}
END_TEST

START_TEST(test_number_of_counted_ids_is_limited)
{
	const struct user_counts *us = &server.host->requests.shares.ids.users;
	uint64_t who = 1;

	ck_assert_uint_eq(take_all(1, ALL), ALL / 32 * 31);
	/* As many failed requests as the table has IDs free no share. */
	for (unsigned i = 0; i < SESSION_COUNT_MAX; i++)
		(void)take(++who, 1);
	ck_assert(!take(1, ALL / 32));
	for (unsigned i = 0; i < SESSION_COUNT_MAX; i++)
		(void)take(++who, 1);
	ck_assert_uint_eq(us->count, 2 * (uint64_t)SESSION_COUNT_MAX);
	/* The first user was forgotten, but not the last one. */
	ck_assert(take(1, 1));
	for (int i = 1; i < PER_FREE_ID; i++)
		ck_assert(take(who, 1));
	ck_assert(!take(who, 1));
}
END_TEST

/* Return true if this put is refused while no ID is free. */
static bool
is_counted(const struct sender *s, const char *options)
{
	ids_left = 0;
	return ask(s, "put", format("['k','v',{%s}]", options)) == WIRE_BUSY &&
	       last_reply_has("too many request IDs");
}

START_TEST(test_only_ids_of_permanent_sessions_are_counted)
{
	set_rules("cn:a admin\n");
	ck_assert(is_counted(&limited, "'session':'night','seq':7"));
	ck_assert(!is_counted(&limited, "'session':'n','seq':7,'since':7"));
	ck_assert(!is_counted(&limited, "'seq':7"));
	ck_assert(!is_counted(&limited, ""));
}
END_TEST

START_TEST(test_ids_are_not_counted_without_access_rules)
{
	ck_assert(!is_counted(&anyone, "'session':'night','seq':7"));
	ck_assert_int_eq(refusal.status, WIRE_OK);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("request_id_share");
	TCase *t = tcase_create("shares");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_add_test(t, test_one_user_cannot_take_all_ids);
	tcase_add_test(t, test_ids_of_a_user_expire_after_a_day);
	tcase_add_test(t, test_stored_id_is_not_counted_again);
	tcase_add_test(t, test_reserve_is_that_of_the_largest_user);
	tcase_add_test(t, test_number_of_counted_ids_is_limited);
	tcase_add_test(t, test_only_ids_of_permanent_sessions_are_counted);
	tcase_add_test(t, test_ids_are_not_counted_without_access_rules);
	suite_add_tcase(s, t);
	return run_suite(s);
}
