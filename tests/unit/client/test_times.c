/*
 * test_times.c - the syntax of durations and of points in time.
 */
#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/base/text/point_in_time.h"
#include "raftctl/lib/base/text/units.h"
#include "tests/common/suite.h"

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))
#define NOW UINT64_C(1800000000000)

struct example {
	const char *text;
	uint64_t ms;
};

START_TEST(test_durations_add_their_parts)
{
	static const struct example good[] = {{"250ms", 250}, {"5s", 5000},
	    {"90m", 5400000}, {"1h30m", 5400000}, {"1d", 86400000}, {"0s", 0},
	    {"1h0m05s", 3605000}, {"1m1ms", 60001}, {"2000us", 2},
	    {"1.5h", 5400000}, {"10min", 600000}, {"1w", 604800000},
	    {"1min0.250000000000s", 60250}, {"1d2h3m4s5ms", 93784005},
	    {"9223372036854775807ms", INT64_MAX},
	    {"18446744073709551615ms", INT64_MAX},
	    {"1s9223372036854775807ms", INT64_MAX}};
	uint64_t v;

	for (size_t i = 0; i < COUNT(good); i++) {
		ck_assert_int_eq(units_duration_ms(good[i].text, &v), 0);
		ck_assert_uint_eq(v, good[i].ms);
	}
	ck_assert_int_eq(units_duration_ns("1ms500us", &v), 0);
	ck_assert_uint_eq(v, 1500000);
}
END_TEST

START_TEST(test_invalid_durations_are_refused)
{
	static const char *const bad[] = {"", "5", "s", "ms", "5 s", "5S",
	    "-5s", "5.s", ".5s", "1.2.3s", "0.5ms", "1.0000000001s", "1m1min",
	    "5ss", "0x5s", "1h30", "1h 30m", "1h-5m", "1h1h", "30m1h",
	    "1500us"};
	static const char *const large[] = {"99999999999999999999s",
	    "18446744073709551615m", "1s18446744073709551615ms"};
	uint64_t v = 77;

	for (size_t i = 0; i < COUNT(bad); i++)
		ck_assert_msg(
		    units_duration_ms(bad[i], &v) == -EINVAL, "%s", bad[i]);
	for (size_t i = 0; i < COUNT(large); i++)
		ck_assert_msg(
		    units_duration_ms(large[i], &v) == -ERANGE, "%s", large[i]);
	ck_assert_int_eq(units_duration_ns("300000d", &v), -ERANGE);
	ck_assert_uint_eq(v, 77);
}
END_TEST

START_TEST(test_times_are_local_unless_they_have_a_zone)
{
	static const struct example good[] = {{"2023-11-14", 1699916400000},
	    {"2023-11-14Z", 1699920000000}, {"2023-11-14T23:13", 1699999980000},
	    {"2023-11-14 23:13:20", 1700000000000},
	    {"2023-11-14T22:13Z", 1699999980000},
	    {"\n2023-11-14\n22:13Z", 1699999980000},
	    {"2023-11-1422:13Z", 1699999980000},
	    {"2023-11-14T22:13:20.123456Z", 1700000000123},
	    {"2023-11-14T23:43+01:30", 1699999980000},
	    {"2023-11-14T20:13:20-0200", 1700000000000},
	    {"2023-11-14T23:13:20,500000000+01:00", 1700000000500},
	    {"2023-11-14 20:13:20 -0200", 1700000000000},
	    {"2023-11-14 20:13:20-02", 1700000000000},
	    {"2023-11-14 22:13:20 UTC", 1700000000000},
	    {"2023-11-14t22:13:20z", 1700000000000},
	    {"2023-7-1T2:00", 1688169600000}, /* summer time */
	    {"2024-02-29Z", 1709164800000}, {"1970-01-01", 0},
	    {"@1700000000.25", 1700000000250}, {"1h30m", NOW - 5400000},
	    {"99999d", 0}};
	struct point_in_time p;

	ck_assert_int_eq(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
	for (size_t i = 0; i < COUNT(good); i++)
		ck_assert_msg(point_in_time_parse(good[i].text, &p) == 0 &&
				  point_in_time_ms(&p, NOW) == good[i].ms,
		    "%s", good[i].text);
	ck_assert_int_eq(unsetenv("TZ"), 0);
}
END_TEST

START_TEST(test_invalid_times_are_refused)
{
	static const char *const bad[] = {"", "10", "now", "@", "@-1", "@1x",
	    "@99999999999999999999", "26-12-21", "2026-12", "2026-02-29",
	    "2026-04-31T10:30", "2026-13-01", "2026-12-21T", "2026-12-21T10",
	    "2026-12-21T24:00", "2026-12-21T10:60",
	    "2026-12-21T10:30:", "2026-12-21T10:30.5", "2026-12-21-01:00",
	    "2026-12-21T10:30Zx", "2026-12-21 10:30 CST", "2026-12-21T10:30+1",
	    "2026-12-21T10:30+130", "2026-12-21T10:30+-1:00",
	    "2026-12-21T10:30+01:60", "2026-12-21T10:30-24:00"};
	struct point_in_time p;

	for (size_t i = 0; i < COUNT(bad); i++)
		ck_assert_msg(
		    point_in_time_parse(bad[i], &p) == -EINVAL, "%s", bad[i]);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("times");
	TCase *t = tcase_create("times");

	tcase_add_test(t, test_durations_add_their_parts);
	tcase_add_test(t, test_invalid_durations_are_refused);
	tcase_add_test(t, test_times_are_local_unless_they_have_a_zone);
	tcase_add_test(t, test_invalid_times_are_refused);
	suite_add_tcase(s, t);
	return run_suite(s);
}
