/*
 * test_event_loop.c - the loop of libraftkit behaves like that of libevent, and
 * libevent's is created only with enough descriptors.
 */
#include <check.h>
#include <stdbool.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "raftctl/lib/public/poll_loop.h"
#include "tests/common/suite.h"

/* Call libevent in the first run of a test, and poll_loop.c in the second. */
#define CALL(name, ...) (uses_poll ? poll_##name : (name))(__VA_ARGS__)
#define EVENT_COUNT 20

static const struct timeval now = {0, 0}, soon = {0, 20000}, late = {3600, 0};
static bool uses_poll;
static struct event_base *base;
static struct event events[EVENT_COUNT];
static char called[EVENT_COUNT + 1]; /* "a" for events[0], and so on */
static int ends[2];

static void
record_cb(int fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	ck_assert_uint_lt(strlen(called), EVENT_COUNT);
	called[strlen(called)] = (char)('a' + ((struct event *)ctx - events));
}

static void
assign(int i, int fd, short what, event_callback_fn cb)
{
	CALL(event_assign, &events[i], base, fd, what, cb, &events[i]);
}

static void
begin(int run)
{
	uses_poll = run == 1;
	base = uses_poll ? poll_event_loop_new() : event_loop_new();
	ck_assert_int_eq(pipe(ends), 0);
	for (int i = 0; i < EVENT_COUNT; i++)
		assign(i, -1, 0, record_cb);
}

static void
end(void)
{
	CALL(event_base_free, base);
	(void)close(ends[0]);
	(void)close(ends[1]);
}

static const char *
run(int flags)
{
	memset(called, 0, sizeof(called));
	ck_assert_int_ge(CALL(event_base_loop, base, flags), 0);
	return called;
}

START_TEST(test_timers_expire_in_order)
{
	begin(_i);
	CALL(event_add, &events[2], &now);
	CALL(event_add, &events[2], &late);
	CALL(event_add, &events[1], &now);
	CALL(event_add, &events[0], &soon);
	CALL(event_base_loopexit, base, &soon);
	ck_assert_str_eq(run(0), "ba");
	ck_assert(CALL(event_base_got_exit, base));
	ck_assert(!CALL(event_pending, &events[0], EV_TIMEOUT, NULL));
	ck_assert(CALL(event_pending, &events[2], EV_TIMEOUT, NULL));
	CALL(event_del, &events[2]);
	ck_assert_int_eq(CALL(event_base_loop, base, 0), 1);
	end();
}
END_TEST

START_TEST(test_only_persistent_events_repeat)
{
	begin(_i);
	for (int i = 0; i < EVENT_COUNT; i++) {
		assign(i, ends[0], i == 3 ? EV_READ | EV_PERSIST : EV_READ,
		    record_cb);
		CALL(event_add, &events[i], NULL);
	}
	ck_assert_str_eq(run(EVLOOP_ONCE | EVLOOP_NONBLOCK), "");
	(void)close(ends[1]); /* gives POLLHUP without POLLIN */
	ends[1] = -1;
	ck_assert_uint_eq(strlen(run(EVLOOP_ONCE)), EVENT_COUNT);
	ck_assert_str_eq(run(EVLOOP_ONCE), "d");
	end();
}
END_TEST

static void
interfere_cb(int fd, short what, void *ctx)
{
	record_cb(fd, what, ctx);
	CALL(event_del, &events[1]);
	CALL(event_add, &events[2], &late);
	CALL(event_active, &events[4], EV_WRITE, 0);
	CALL(event_base_loopbreak, base);
}

START_TEST(test_callback_changes_active_events)
{
	begin(_i);
	assign(0, -1, 0, interfere_cb);
	for (int i = 0; i < 4; i++)
		CALL(event_active, &events[i], EV_TIMEOUT, 0);
	ck_assert_str_eq(run(0), "a");
	ck_assert_str_eq(run(EVLOOP_ONCE), "de");
	end();
}
END_TEST

START_TEST(test_libevent_leaves_descriptors_for_other_threads)
{
	struct rlimit old, limit;
	int fds[256], count = 0;

	ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &old), 0);
	limit = (struct rlimit){256, old.rlim_max};
	ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
	while (count < 256 && (fds[count] = dup(STDERR_FILENO)) >= 0)
		count++;
	for (int i = 0; i < 8 && count > 0; i++)
		(void)close(fds[--count]);
	base = event_loop_new();
	while (count > 0)
		(void)close(fds[--count]);
	ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &old), 0);
	ck_assert_ptr_null(base);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("event_loop");
	TCase *tc = tcase_create("event_loop");

	tcase_add_loop_test(tc, test_timers_expire_in_order, 0, 2);
	tcase_add_loop_test(tc, test_only_persistent_events_repeat, 0, 2);
	tcase_add_loop_test(tc, test_callback_changes_active_events, 0, 2);
	tcase_add_test(tc, test_libevent_leaves_descriptors_for_other_threads);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
