/*
 * test_share.c - the rule for shares, and the definition of a user.
 */
#include <check.h>

#include "raftctl/lib/base/shares/share.h"
#include "tests/common/suite.h"

#define WHOLE 65536

static const struct {
	enum share share;
	uint64_t first, second;
} parts[] = {
    {SHARE_NEARLY_ALL, 63488, 1984},
    {SHARE_HALF, 32768, 16384},
    {SHARE_FIFTH, 13108, 10486},
    {SHARE_TINY, 256, 255},
};

static uint64_t
take_all(enum share share, uint64_t others)
{
	uint64_t own = 0;

	while (share_fits(share, own, others + own, WHOLE))
		own++;
	return own;
}

START_TEST(test_each_user_leaves_something_for_the_next)
{
	const enum share share = parts[_i].share;

	ck_assert_uint_eq(take_all(share, 0), parts[_i].first);
	ck_assert_uint_eq(share_of_one(share, WHOLE), parts[_i].first);
	ck_assert_uint_eq(take_all(share, parts[_i].first), parts[_i].second);
	ck_assert_uint_eq(take_all(share, WHOLE - 1), 1);
	ck_assert_uint_eq(take_all(share, WHOLE), 0);
	ck_assert_uint_eq(take_all(share, WHOLE + 1), 0);
}
END_TEST

START_TEST(test_user_is_name_and_address)
{
	const uint64_t user = share_user_id("cn:a", "10.0.0.1");

	ck_assert_uint_eq(user, share_user_id("cn:a", "10.0.0.1"));
	ck_assert_uint_ne(user, share_user_id("cn:b", "10.0.0.1"));
	ck_assert_uint_ne(user, share_user_id("cn:a", "10.0.0.2"));
	ck_assert_uint_ne(user, share_user_id("cn:a1", "0.0.0.1"));
	ck_assert_uint_ne(user, share_user_id("", "10.0.0.1"));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("share");
	TCase *t = tcase_create("share");

	tcase_add_loop_test(t, test_each_user_leaves_something_for_the_next, 0,
	    sizeof(parts) / sizeof(parts[0]));
	tcase_add_test(t, test_user_is_name_and_address);
	suite_add_tcase(s, t);
	return run_suite(s);
}
