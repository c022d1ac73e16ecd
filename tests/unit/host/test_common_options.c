/*
 * test_common_options.c - which options the host finds in the params.
 */
#include <check.h>

#include "raftd/host/dispatch/common_options.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvtext.h"

static const struct {
	const char *params;
	unsigned given, invalid;
} cases[] = {
    {"[]", 0, 0},
    {"[{'group':2},'k']", 0, 0},
    {"['k',{'group':n,'other':{'wait':1}}]", 0, 0},
    {"[['k'],'v',{1:2,'seq':[1],'session':'s'}]", COMMON_SESSION, 0},
    {"['k',{'read':'stale','max_stale':0}]", COMMON_READ | COMMON_MAX_STALE, 0},
    {"['k',{'max_stale':18446744073709551615}]", 0, 0},
    {"['k',{'group':'g','wait':0}]", COMMON_WAIT, COMMON_GROUP},
    {"['k',{'group':n,'group':1}]", 0, COMMON_GROUP},
    {"[{'group':1,'read':'stale','wait':t}]", COMMON_GROUP, 0},
};

START_TEST(test_option_is_given_missing_or_invalid)
{
	struct common_options o;
	struct mp_buf b = {0};

	kvtext_pack(&b, cases[_i].params);
	common_options_read(mp_span(b.data, b.len), &o);
	ck_assert_uint_eq(o.given, cases[_i].given);
	ck_assert_uint_eq(o.invalid, cases[_i].invalid);
	mp_buf_release(&b);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("common_options");
	TCase *t = tcase_create("common_options");

	tcase_add_loop_test(t, test_option_is_given_missing_or_invalid, 0,
	    sizeof(cases) / sizeof(cases[0]));
	suite_add_tcase(s, t);
	return run_suite(s);
}
