/*
 * test_tick.c - the entries with which a quiet leader keeps its time.
 */
#include "raftd/host/group/group.h"
#include "tests/common/suite.h"
#include "tests/unit/host/quiethelp.h"

static void
start_with_lease(uint64_t ttl_ms)
{
	set_options(false);
	start_quiet();
	must(&anyone, "lease.grant",
	    format("[%llu,{'lease':7}]", (unsigned long long)ttl_ms));
}

static uint64_t
count_entries(uint64_t ms, uint64_t step_ms)
{
	const uint64_t before = server.host->log.last;

	pass_ms(ms, step_ms);
	return server.host->log.last - before;
}

static uint64_t
result_number(const char *key)
{
	struct mp_cur cur;
	struct mp_map m;
	struct frame f;
	uint64_t n;

	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	cur = mp_cur_span(f.result);
	ck_assert_int_eq(mp_read_mapping(&cur, &m), 0);
	ck_assert_int_eq(mp_get_u64(&m, key, &n), 0);
	return n;
}

/* Return by how much the lease is older than the server reports. */
static uint64_t
get_lost_ms(uint64_t granted_ns, uint64_t ttl_ms)
{
	uint64_t age, true_age;

	must(&anyone, "lease.show", "[7]");
	age = ttl_ms - result_number("remaining_ms");
	true_age = (server.now_ns - granted_ns) / MS_NS;
	ck_assert_uint_le(age, true_age + 300); /* turns of the grant */
	return true_age > age ? true_age - age : 0;
}

START_TEST(test_long_lease_causes_one_entry_per_hour)
{
	start_with_lease(30 * DAY_MS);
	ck_assert_uint_eq(count_entries(3 * HOUR_MS, MINUTE_MS), 3);
}
END_TEST

START_TEST(test_no_deadline_causes_no_entry)
{
	set_options(_i == 1);
	start_quiet();
	must(&anyone, "append", "[`t`,[`v`]]");
	ck_assert_uint_eq(count_entries(3 * DAY_MS, HOUR_MS), 0);
	host_stop(server.host);
	ck_assert_uint_eq(count_entries(1000, 1000), 0);
}
END_TEST

START_TEST(test_remaining_time_falls_between_entries)
{
	uint64_t granted_ns;

	start_with_lease(30 * DAY_MS);
	granted_ns = server.now_ns;
	ck_assert_uint_eq(count_entries(50 * MINUTE_MS, MINUTE_MS), 0);
	ck_assert_uint_lt(get_lost_ms(granted_ns, 30 * DAY_MS), 1000);
}
END_TEST

START_TEST(test_clean_stop_loses_no_time)
{
	uint64_t granted_ns;

	start_with_lease(30 * DAY_MS);
	granted_ns = server.now_ns;
	pass_ms(50 * MINUTE_MS, MINUTE_MS);
	host_stop(server.host);
	run_turns(2);
	ck_assert(host_drained(server.host));
	crash_and_start();
	ck_assert_uint_lt(get_lost_ms(granted_ns, 30 * DAY_MS), 10000);
}
END_TEST

START_TEST(test_crash_extends_a_lease_by_at_most_one_percent)
{
	const uint64_t ttl_ms = 10 * HOUR_MS;
	uint64_t granted_ns;

	start_with_lease(ttl_ms);
	granted_ns = server.now_ns;
	pass_ms(55 * MINUTE_MS, 10000);
	crash_and_start();
	ck_assert_uint_lt(get_lost_ms(granted_ns, ttl_ms), ttl_ms / 100);
	while (ask(&anyone, "lease.show", "[7]") == WIRE_OK &&
	       server.now_ns < granted_ns + 2 * ttl_ms * MS_NS)
		pass_ms(10000, 10000);
	ck_assert_uint_ge(server.now_ns, granted_ns + ttl_ms * MS_NS);
	ck_assert_uint_lt(
	    server.now_ns, granted_ns + (ttl_ms + ttl_ms / 100) * MS_NS);
}
END_TEST

START_TEST(test_new_link_causes_one_entry)
{
	start_with_lease(30 * DAY_MS);
	pass_ms(10 * MINUTE_MS, MINUTE_MS);
	ck_assert_ptr_nonnull(host_add_peer(server.host, 2));
	host_link_up(server.host, 2);
	ck_assert_uint_eq(count_entries(20000, 1000), 1);
}
END_TEST

START_TEST(test_daily_crashes_do_not_stop_retention)
{
	set_options(true);
	start_quiet();
	must(&anyone, "stream.create", "[`t`,[0],{'retention_ms':604800000}]");
	must(&anyone, "append", "[`t`,[`old record`]]");
	for (int day = 1; day <= 8; day++) {
		must(&anyone, "stream.read", "[`t`,0,0]");
		ck_assert(last_reply_has("old record"));
		pass_hours(day < 8 ? 23 : 15);
		crash_and_start();
	}
	(void)ask(&anyone, "stream.read", "[`t`,0,0]");
	ck_assert(!last_reply_has("old record"));
}
END_TEST

/* With many partitions, the next expiry is always near. */
START_TEST(test_near_expiry_causes_one_entry_per_minute)
{
	set_options(true);
	start_quiet();
	must(&anyone, "stream.create", "[`t`,[0],{'retention_ms':200000}]");
	must(&anyone, "append", "[`t`,[`old record`]]");
	ck_assert_uint_le(count_entries(202000, 1000), 4);
	(void)ask(&anyone, "stream.read", "[`t`,0,0]");
	ck_assert(!last_reply_has("old record"));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("tick");
	TCase *t = tcase_create("tick");

	tcase_add_checked_fixture(t, NULL, stop_server);
	tcase_add_test(t, test_long_lease_causes_one_entry_per_hour);
	tcase_add_loop_test(t, test_no_deadline_causes_no_entry, 0, 2);
	tcase_add_test(t, test_remaining_time_falls_between_entries);
	tcase_add_test(t, test_clean_stop_loses_no_time);
	tcase_add_test(t, test_crash_extends_a_lease_by_at_most_one_percent);
	tcase_add_test(t, test_new_link_causes_one_entry);
	tcase_add_test(t, test_daily_crashes_do_not_stop_retention);
	tcase_add_test(t, test_near_expiry_causes_one_entry_per_minute);
	suite_add_tcase(s, t);
	return run_suite(s);
}
