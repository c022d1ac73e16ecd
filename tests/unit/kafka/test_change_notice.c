/*
 * test_change_notice.c - raftd wakes its Kafka process once, and only for a
 * change that the process needs.
 */
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

#define NOTIFY "[{'notify':t}]"

static unsigned notices;

static void
count_notice(void *ctx, uint64_t client, const struct host_reply *reply)
{
	if (reply->type == REPLY_EVENT)
		notices++;
	else
		env_client_send(ctx, client, reply);
}

static void
setup(void)
{
	notices = 0;
	start_server(false);
	server.host->env.client_send = count_notice;
}

static unsigned
count_after_put(const struct sender *s, const char *key)
{
	must(s, "put", format("['%s','v']", key));
	turn(&server);
	return notices;
}

START_TEST(test_only_the_first_reserved_key_sends_a_notice)
{
	must(&gateway, "status", NOTIFY);
	ck_assert_uint_eq(count_after_put(&anyone, "key"), 0);
	ck_assert_uint_eq(count_after_put(&gateway, "raftkit/kafka/a"), 1);
	ck_assert_uint_eq(count_after_put(&gateway, "raftkit/kafka/b"), 1);
	must(&gateway, "status", NOTIFY);
	ck_assert_uint_eq(count_after_put(&gateway, "raftkit/topics/t"), 2);
}
END_TEST

START_TEST(test_other_requests_for_the_status_get_no_notice)
{
	must(&anyone, "status", NOTIFY);
	must(&gateway, "status", "[]");
	ck_assert_uint_eq(count_after_put(&gateway, "raftkit/kafka/a"), 0);
}
END_TEST

/* The server has not won its election yet. */
START_TEST(test_new_leader_sends_a_notice)
{
	struct host_options o = server_options("peer:1", 1);
	struct errtext et = {""};

	server_close(&server);
	ck_assert_int_eq(server_open_as(&server, mem, &o, &et), 0);
	server.host->env.client_send = count_notice;
	ck_assert_int_eq(submit(&gateway, "status", NOTIFY), WIRE_OK);
	ck_assert(becomes_leader(&server));
	ck_assert_uint_eq(notices, 1);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("change_notice");
	TCase *t = tcase_create("notices");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_add_test(t, test_only_the_first_reserved_key_sends_a_notice);
	tcase_add_test(t, test_other_requests_for_the_status_get_no_notice);
	tcase_add_test(t, test_new_leader_sends_a_notice);
	suite_add_tcase(s, t);
	return run_suite(s);
}
