/*
 * test_request_id_share.c - a single user cannot take all request IDs.
 */
#include <check.h>

#include "raftd/server/clients/request_id_share.h"
#include "tests/common/suite.h"

#define ALL 32000u
#define PER_FREE_ID 31
#define HOUR (3600 * UINT64_C(1000000000))

static struct shares *shares;

static void
setup(void)
{
	shares = shares_new();
	ck_assert_ptr_nonnull(shares);
}

static void
teardown(void)
{
	shares_free(shares);
}

/* Take as many of the remaining IDs as possible.  Return their number. */
static uint32_t
take_all(uint64_t who, uint32_t left, uint64_t now)
{
	uint32_t n = 0;

	while (shares_take_id(shares, who, left - n, now))
		n++;
	return n;
}

START_TEST(test_one_user_cannot_take_all_ids)
{
	uint32_t first = take_all(1, ALL, 0), second;

	ck_assert_uint_eq(first, ALL / 32 * 31);
	ck_assert(!shares_take_id(shares, 1, ALL - first, 0));
	second = take_all(2, ALL - first, 0);
	ck_assert_uint_ge(second, ALL / 33);
	ck_assert(shares_take_id(shares, 3, ALL - first - second, 0));
}
END_TEST

START_TEST(test_ids_of_a_user_expire_after_a_day)
{
	ck_assert_uint_eq(take_all(1, ALL, 5 * HOUR), ALL / 32 * 31);
	ck_assert(!shares_take_id(shares, 1, ALL / 32, 28 * HOUR));
	for (int i = 0; i < PER_FREE_ID; i++)
		ck_assert(shares_take_id(shares, 1, 1, 30 * HOUR));
	ck_assert(!shares_take_id(shares, 1, 1, 31 * HOUR));
	ck_assert(shares_take_id(shares, 1, 1, 1000 * HOUR));
}
END_TEST

START_TEST(test_stored_id_is_not_counted_again)
{
	for (unsigned i = 0; i < PER_FREE_ID; i++)
		ck_assert(shares_take_id(shares, 1, UINT32_MAX, 0));
	ck_assert(shares_take_id(shares, 1, 1, 0));
}
END_TEST

START_TEST(test_reserve_is_that_of_the_largest_user)
{
	const uint32_t left = ALL - take_all(1, ALL, 5 * HOUR);

	ck_assert(shares_take_id(shares, 2, left, 6 * HOUR));
	ck_assert_uint_eq(shares_reserved(shares, 6 * HOUR), left);
	ck_assert_uint_eq(shares_reserved(shares, 29 * HOUR), left);
	ck_assert_uint_eq(shares_reserved(shares, 30 * HOUR), 0);
}
END_TEST

START_TEST(test_number_of_tracked_users_is_limited)
{
	uint64_t who = 1;

	ck_assert_uint_eq(take_all(1, ALL, 0), ALL / 32 * 31);
	for (unsigned i = 0; i < 2 * SHARES_USERS_MAX; i++)
		ck_assert(shares_take_id(shares, ++who, 1, i + 1));
	/* The first user was forgotten, but not the last one. */
	ck_assert(shares_take_id(shares, 1, 1, HOUR));
	for (int i = 1; i < PER_FREE_ID; i++)
		ck_assert(shares_take_id(shares, who, 1, HOUR));
	ck_assert(!shares_take_id(shares, who, 1, HOUR));
}
END_TEST

/* Return true if this request uses an ID that is stored for a day. */
static bool
is_kept(uint32_t params, const char *one, const char *two)
{
	struct mp_span id;
	struct mp_buf b;
	struct frame f;
	bool kept;

	mp_buf_init(&b);
	frame_put_request(&b, 1, "put");
	mp_put_array(&b, params);
	for (uint32_t i = 1; i < params; i++)
		mp_put_str(&b, "key");
	mp_put_map(&b, (one != NULL) + (two != NULL));
	if (one != NULL)
		mp_put_kv_str(&b, one, "night");
	if (two != NULL)
		mp_put_kv_u64(&b, two, 7);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	kept = shares_get_id(&f, &id);
	ck_assert(!kept || mp_span_eq(id, "night"));
	mp_buf_release(&b);
	return kept;
}

START_TEST(test_only_ids_of_permanent_sessions_are_counted)
{
	ck_assert(is_kept(3, "session", "seq"));
	ck_assert(!is_kept(3, "session", "since"));
	ck_assert(!is_kept(3, NULL, "seq"));
	ck_assert(!is_kept(1, NULL, NULL));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("request_id_share");
	TCase *t = tcase_create("shares");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_one_user_cannot_take_all_ids);
	tcase_add_test(t, test_ids_of_a_user_expire_after_a_day);
	tcase_add_test(t, test_stored_id_is_not_counted_again);
	tcase_add_test(t, test_reserve_is_that_of_the_largest_user);
	tcase_add_test(t, test_number_of_tracked_users_is_limited);
	tcase_add_test(t, test_only_ids_of_permanent_sessions_are_counted);
	suite_add_tcase(s, t);
	return run_suite(s);
}
