/*
 * test_large_replies.c - an error replaces a reply that clients would refuse.
 */
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

static struct fsm_ops ops;
static uint32_t objects; /* in the frame of the next result */

static enum wire_status
put_result(struct mp_buf *reply)
{
	const uint32_t count = objects - REPLY_HEAD_OBJECTS - 1;

	mp_put_array(reply, count);
	for (uint32_t i = 0; i < count; i++)
		mp_put_nil(reply);
	return WIRE_OK;
}

static enum wire_status
large_query(struct fsm *f, struct mp_span method, struct mp_span params,
    struct mp_buf *reply, struct wire_error *err)
{
	(void)f;
	(void)method;
	(void)params;
	(void)err;
	return put_result(reply);
}

static enum wire_status
large_apply(struct fsm *f, const struct fsm_command *c, struct mp_buf *reply,
    struct wire_error *err)
{
	const enum wire_status status = kv_ops.apply(f, c, NULL, err);

	return reply != NULL ? put_result(reply) : status;
}

static void
setup(void)
{
	start_server(false);
	ops = kv_ops;
	ops.query = large_query;
	ops.apply = large_apply;
	server.host->ops = &ops;
}

START_TEST(test_read_fails_only_above_the_limit_of_clients)
{
	objects = MP_OBJECTS_MAX;
	must(&anyone, "get", "['k']");
	ck_assert_int_eq(mp_scan(server.reply.data, server.reply.len), 0);
	objects++;
	ck_assert_int_eq(ask(&anyone, "get", "['k']"), WIRE_TOO_LARGE);
}
END_TEST

START_TEST(test_applied_write_is_not_reported_as_refused)
{
	objects = MP_OBJECTS_MAX + 1;
	ck_assert_int_eq(ask(&anyone, "put", "['k','v']"), WIRE_UNKNOWN);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("large_replies");
	TCase *t = tcase_create("large_replies");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_add_test(t, test_read_fails_only_above_the_limit_of_clients);
	tcase_add_test(t, test_applied_write_is_not_reported_as_refused);
	suite_add_tcase(s, t);
	return run_suite(s);
}
