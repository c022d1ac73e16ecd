/*
 * test_paused_entry.c - no client sees an entry that is partly applied.
 */
#include "raftd/fsm/kv/store/paused_entry.h"
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

#define APPENDS (8 * PAUSED_STEP_KEYS / 256) /* of 256 keys each */

static uint64_t replies; /* before the deletion */

static void
short_turn(void)
{
	(void)host_turn(server.host, time_of(&server));
}

static void
setup(void)
{
	char values[256 * 3 + 1] = "";

	start_server(false);
	for (int i = 0; i < 256; i++)
		memcpy(values + 3 * i, "'',", 3);
	values[256 * 3 - 1] = '\0';
	must(&anyone, "put", "['d/first','v']");
	for (int i = 0; i < APPENDS; i++)
		must(&anyone, "append", format("['d/topic',[%s]]", values));
}

/* Begin a deletion, and stop after some of its steps. */
static void
begin_deletion(void)
{
	replies = server.replies;
	(void)submit(&anyone, "txn", "[{'then':[{'del':{'prefix':'d/'}}]}]");
	for (int i = 0; i < TURNS && !host_has_paused_entry(server.host); i++)
		turn(&server);
	short_turn();
	ck_assert(host_has_paused_entry(server.host));
}

/* Check that the server answers nothing, and asks for each next turn. */
static void
run_until_last_step(void)
{
	const uint64_t before = server.replies;

	for (int i = 0; i < TURNS && host_has_paused_entry(server.host); i++) {
		const struct host_time now = time_of(&server);

		ck_assert_uint_eq(server.replies, before);
		ck_assert_ptr_null(server.snapshot);
		if (host_turn(server.host, now) > now.mono_ns)
			break;
	}
	ck_assert(!host_has_paused_entry(server.host));
}

START_TEST(test_stale_read_waits_for_the_whole_entry)
{
	begin_deletion();
	(void)submit(&anyone, "list", "['d/',{'read':'stale'}]");
	run_until_last_step();
	await_replies(replies + 2);
	ck_assert(last_reply_has("records"));
	ck_assert(!last_reply_has("d/"));
}
END_TEST

START_TEST(test_long_poll_waits_for_the_whole_entry)
{
	(void)submit(&anyone, "watch.next",
	    format("['d/first',{'since':%llu,'wait':60000}]",
		(unsigned long long)host_rev(server.host)));
	begin_deletion();
	run_until_last_step();
	await_replies(replies + 2);
	ck_assert(last_reply_has("d/first"));
}
END_TEST

START_TEST(test_snapshot_begins_after_the_entry)
{
	begin_deletion();
	(void)submit(&anyone, "snapshot", "[]");
	run_until_last_step();
	await_replies(replies + 2);
	ck_assert_int_eq(last_status(), WIRE_OK);
}
END_TEST

START_TEST(test_status_is_answered_between_steps)
{
	begin_deletion();
	(void)submit(&anyone, "status", "[]");
	short_turn();
	ck_assert(host_has_paused_entry(server.host));
	ck_assert_uint_eq(server.replies, replies + 1);
	ck_assert(last_reply_has("digest"));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("paused_entry");
	TCase *t = tcase_create("paused_entry");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_add_test(t, test_stale_read_waits_for_the_whole_entry);
	tcase_add_test(t, test_long_poll_waits_for_the_whole_entry);
	tcase_add_test(t, test_snapshot_begins_after_the_entry);
	tcase_add_test(t, test_status_is_answered_between_steps);
	suite_add_tcase(s, t);
	return run_suite(s);
}
