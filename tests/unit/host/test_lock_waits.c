/*
 * test_lock_waits.c - a change of a lock wakes the requests that it concerns,
 * and no others.  In these tests, lease N has the place with the order N.
 */
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

#define WAITERS 4000

static struct fsm_ops ops;
static struct fsm_wait_ops waits;
static unsigned checks;

static enum wire_status
count_check(const struct fsm *f, struct mp_span params, bool now,
    struct mp_buf *reply, struct wire_error *err)
{
	checks++;
	return kv_ops.waits->answer(f, params, now, reply, err);
}

static void
setup(void)
{
	start_server(false);
	ops = kv_ops;
	waits = *kv_ops.waits;
	waits.answer = count_check;
	ops.waits = &waits;
	server.host->ops = &ops;
}

static void
add_places(const char *name, unsigned count, bool is_shared)
{
	const uint64_t before = server.replies;

	for (unsigned i = 0; i < count; i++)
		submit(&anyone, "lock",
		    format("['%s',{'ttl':600000,'shared':%c}]", name,
			is_shared ? 't' : 'f'));
	await_replies(before + count);
	ck_assert_int_eq(last_status(), WIRE_OK);
}

static void
wait_for_places(unsigned first, unsigned count)
{
	for (unsigned i = first; i < first + count; i++)
		submit(&anyone, "lock.wait",
		    format("['m',{'lease':%u,'order':%u,'wait':60000}]", i, i));
	turn(&server);
	checks = 0;
}

/* Send a command that must end this number of waits. */
static void
wake(unsigned count, const char *method, const char *params)
{
	const uint64_t before = server.replies;

	submit(&anyone, method, params);
	await_replies(before + 1 + count);
	ck_assert_int_eq(last_status(), WIRE_OK);
}

static uint64_t
position_of(unsigned lease)
{
	uint64_t position = 0;
	struct mp_cur c;
	struct mp_map m;
	struct frame f;

	must(&anyone, "lock", format("['m',{'lease':%u}]", lease));
	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	c = mp_cur_span(f.result);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get_u64(&m, "position", &position), 0);
	return position;
}

START_TEST(test_change_checks_only_its_own_waiter)
{
	add_places("m", 1 + WAITERS, false);
	wait_for_places(2, WAITERS);
	add_places("other", 1, false);
	wake(0, "unlock", format("['other',{'lease':%u}]", WAITERS + 2));
	ck_assert_uint_eq(checks, 0);
	wake(1, "unlock", "['m',{'lease':1}]");
	ck_assert(last_reply_has("held\xc3"));
	wake(1, "lease.revoke", "[100]");
	ck_assert(last_reply_has("held\xc2"));
	ck_assert_uint_eq(checks, 2);
}
END_TEST

START_TEST(test_more_changes_than_events_wake_all_waiters)
{
	add_places("m", 1, false);
	add_places("m", WAITERS, true);
	wait_for_places(2, WAITERS);
	wake(WAITERS, "unlock", "['m',{'lease':1}]");
	ck_assert_ptr_null(waits.changed(server.host->fsm, WAITERS + 3));
}
END_TEST

/* A follower can get the request before it has applied the place. */
START_TEST(test_wait_can_precede_its_place)
{
	add_places("m", 1, false);
	wait_for_places(2, 2);
	add_places("m", 1, false);
	wake(1, "lock", "['other',{'ttl':600000}]");
	ck_assert(last_reply_has("waiting\xc2"));
	wake(1, "unlock", "['m',{'lease':1}]");
	ck_assert(last_reply_has("held\xc3"));
}
END_TEST

START_TEST(test_observer_wakes_when_the_lock_is_taken_or_freed)
{
	submit(&anyone, "lock.wait", "['m',{'changed':0,'wait':60000}]");
	turn(&server);
	wake(1, "lock", "['m',{'ttl':600000}]");
	submit(&anyone, "lock.wait", "['m',{'since':1,'wait':60000}]");
	turn(&server);
	wake(1, "unlock", "['m',{'lease':1}]");
}
END_TEST

START_TEST(test_position_counts_the_waiters_ahead)
{
	add_places("m", 6, false);
	ck_assert_uint_eq(position_of(6), 4);
	wake(0, "unlock", "['m',{'lease':1}]");
	add_places("m", 1, false);
	ck_assert_uint_eq(position_of(7), 4);
	wake(0, "unlock", "['m',{'lease':5}]");
	ck_assert_uint_eq(position_of(6), 2);
	ck_assert_uint_eq(position_of(4), 1);
	ck_assert_uint_eq(position_of(2), 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("lock_waits");
	TCase *t = tcase_create("lock_waits");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_change_checks_only_its_own_waiter);
	tcase_add_test(t, test_more_changes_than_events_wake_all_waiters);
	tcase_add_test(t, test_wait_can_precede_its_place);
	tcase_add_test(t, test_observer_wakes_when_the_lock_is_taken_or_freed);
	tcase_add_test(t, test_position_counts_the_waiters_ahead);
	suite_add_tcase(s, t);
	return run_suite(s);
}
