/*
 * test_key_limits.c - the warning about a value that outgrows its limit.
 */
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

static unsigned warnings;

static void
count_warning(void *ctx, enum host_log_level level, const char *fields)
{
	(void)ctx;
	warnings += level == HOST_WARN &&
		    strstr(fields, "event=value_outgrown") != NULL;
}

START_TEST(test_append_warns_above_the_limit_and_after_each_doubling)
{
	static const unsigned expected[] = {0, 1, 1, 2, 2};

	start_server(false);
	server.host->opt.append_len_max = WIRE_VALUE_LEN_DEFAULT;
	server.host->opt.value_len_max = 4;
	server.host->env.log = count_warning;
	for (size_t i = 0; i < sizeof(expected) / sizeof(expected[0]); i++) {
		must(&anyone, "put", "['k','1234',{'append':t}]");
		ck_assert_uint_eq(warnings, expected[i]);
	}
	stop_server();
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("key_limits");
	TCase *t = tcase_create("key_limits");

	tcase_add_test(
	    t, test_append_warns_above_the_limit_and_after_each_doubling);
	suite_add_tcase(s, t);
	return run_suite(s);
}
