/*
 * test_lone_read.c - a read is answered before the turn, unless other requests
 * could share that turn.
 */
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

static void
setup(void)
{
	start_server(false);
	must(&anyone, "put", "['k','first']");
	server.replies = 0;
}

static void
queue_request(const char *method, const char *params)
{
	ck_assert_int_eq(submit(&anyone, method, params), WIRE_OK);
}

static bool
advance(void)
{
	return host_advance_lone_read(server.host, time_of(&server));
}

START_TEST(test_lone_read_is_answered_once_before_the_turn)
{
	queue_request("get", "['k']");
	ck_assert(advance());
	ck_assert_uint_eq(server.replies, 1);
	ck_assert(last_reply_has("first"));
	ck_assert(!advance());
	turn(&server);
	ck_assert_uint_eq(server.replies, 1);
}
END_TEST

START_TEST(test_two_reads_wait_for_the_turn)
{
	queue_request("get", "['k']");
	queue_request("get", "['k']");
	ck_assert(!advance());
	await_replies(2);
}
END_TEST

START_TEST(test_read_during_a_write_waits_for_the_turn)
{
	queue_request("put", "['k','second']");
	ck_assert(!advance());
	(void)host_turn(server.host, time_of(&server));
	queue_request("get", "['k']");
	ck_assert(!advance());
	await_replies(2);
}
END_TEST

START_TEST(test_removed_group_refuses_a_lone_read)
{
	queue_request("get", "['k']");
	server.host->group.is_ended = true;
	ck_assert(!advance());
	await_replies(1);
	ck_assert_int_eq(last_status(), WIRE_STOPPING);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("lone_read");
	TCase *t = tcase_create("lone_read");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_lone_read_is_answered_once_before_the_turn);
	tcase_add_test(t, test_two_reads_wait_for_the_turn);
	tcase_add_test(t, test_read_during_a_write_waits_for_the_turn);
	tcase_add_test(t, test_removed_group_refuses_a_lone_read);
	suite_add_tcase(s, t);
	return run_suite(s);
}
