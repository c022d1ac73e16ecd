/*
 * test_call_queue.c - etcd's calls that wait in the gateway.  The test acts as
 * raftd, and sets the clock.
 */
#include <check.h>
#include <event2/event.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/startup.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"
#include "tests/common/http2_client.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define CLIENTS 8
#define HEAVY_CALLS 30
#define BODY "\0\0\0\0\3\12\1k" /* a key, or the name of a lock */

static struct gateway gateway;
static int client[CLIENTS];
static unsigned sent[CLIENTS];
static uint64_t now_ms, ms_per_call;
static bool raftd_is_full;

static uint64_t
read_clock(const struct process *d)
{
	(void)d;
	return (now_ms + call_count * ms_per_call) * TIMER_MS;
}

static bool
is_full(const struct caller *c)
{
	(void)c;
	return raftd_is_full;
}

static void
setup(void)
{
	memset(&gateway, 0, sizeof(gateway));
	memset(sent, 0, sizeof(sent));
	now_ms = 1;
	ms_per_call = 0;
	raftd_is_full = true;
	recorded_open(&gateway.process, &gateway_service);
	os_of(&gateway.process)->env.now_ns = read_clock;
	os_of(&gateway.process)->env.is_full = is_full;
	gateway.process.connections_max = CLIENTS;
	gateway.in_max = gateway.process.value_len_max = 4096;
	gateway.auth.leader.valid_ns = UINT64_MAX;
	for (int i = 0; i < CLIENTS; i++)
		client[i] = recorded_connect();
}

static void
teardown(void)
{
	for (int i = 0; i < CLIENTS; i++)
		(void)close(client[i]);
	recorded_close();
}

/* Send a call.  An empty timeout means that it has no deadline. */
static void
send_call(int i, const char *path, const char *timeout)
{
	const char *const fields[] = {":method", "POST", ":path", path,
	    "content-type", "application/grpc",
	    *timeout != '\0' ? "grpc-timeout" : NULL, timeout, NULL};

	http2_use_stream(2 * sent[i]++ + 1);
	http2_send_head(client[i], fields, false);
	http2_send_data(client[i], mp_span(BODY, sizeof(BODY) - 1), true);
}

static void
send_put(int i, const char *timeout)
{
	send_call(i, "/etcdserverpb.KV/Put", timeout);
}

/* Begin so many calls of a client that further ones need room in raftd. */
static void
become_heavy(int i)
{
	const unsigned count = call_count;

	for (int n = 0; n < HEAVY_CALLS; n++)
		send_put(i, "");
	run_events();
	ck_assert_uint_eq(call_count - count, HEAVY_CALLS);
}

/* Let the queue check its calls, without waiting for its timer. */
static void
check_queue(void)
{
	run_events();
	timer_fire(&gateway.call_queue.timer);
	run_events();
}

static bool
has_timed_out(int i)
{
	return strstr(http2_read_response(client[i]),
		   "grpc-message: etcdserver: request timed out") != NULL;
}

START_TEST(test_only_a_heavy_client_with_deadlines_waits_for_room)
{
	become_heavy(0);
	send_put(0, "100S");
	send_put(0, "");
	send_put(1, "100S");
	send_call(0, "/v3lockpb.Lock/Lock", "100S");
	check_queue();
	ck_assert_uint_eq(call_count, HEAVY_CALLS + 3);
	ck_assert(timer_is_pending(&gateway.call_queue.timer));
	raftd_is_full = false;
	check_queue();
	ck_assert_uint_eq(call_count, HEAVY_CALLS + 4);
}
END_TEST

static bool
is_full_for_ada(const struct caller *c)
{
	return strstr(c->upstream->who, "ada") != NULL;
}

/* The connection's last call had the token of ada, or of another user. */
START_TEST(test_call_waits_for_the_room_of_its_user)
{
	struct conn *c = TAILQ_FIRST(&gateway.process.conns);
	struct upstream *u;

	become_heavy(0);
	(void)snprintf(c->last_login, sizeof(c->last_login), "user:%s",
	    _i ? "ada" : "bob");
	u = upstream_get(c->process, c->last_login, c->upstream->from, "1");
	ck_assert_ptr_nonnull(upstream_lane(
	    u, upstream_choose_lane(c->process, c->usage.bytes[USAGE_CALLS])));
	os_of(c->process)->env.is_full = is_full_for_ada;
	send_put(0, "100S");
	check_queue();
	ck_assert_uint_eq(call_count, HEAVY_CALLS + !_i);
	upstream_release(u);
}
END_TEST

START_TEST(test_stall_within_the_deadline_fails_no_call)
{
	become_heavy(0);
	send_put(0, "100S");
	run_events();
	now_ms += 99900;
	check_queue();
	raftd_is_full = false;
	check_queue();
	ck_assert_uint_eq(call_count, HEAVY_CALLS + 1);
	ck_assert_uint_eq(calls[HEAVY_CALLS].call.timeout_ms, 101);
	ck_assert(!has_timed_out(0));
}
END_TEST

static void
cancel_put(int i, unsigned number)
{
	http2_use_stream(2 * number + 1);
	http2_cancel(client[i]);
	run_events();
}

/* A call of a heavy client runs out of time, and then another call is due. */
static const struct {
	bool has_begun; /* the lost call */
	int next_client;
	unsigned next_left_ms;
	bool fails;
} losses[] = {{true, 0, 499, true}, {true, 0, 500, false},
    {false, 0, 499, false}, {true, 1, 499, false}};

START_TEST(test_calls_fail_early_only_after_a_wasted_one)
{
	const int next = losses[_i].next_client;
	unsigned count;

	become_heavy(0);
	become_heavy(1);
	send_put(0, "99S");
	run_events();
	raftd_is_full = !losses[_i].has_begun;
	check_queue();
	raftd_is_full = true;
	send_put(next, "100S");
	run_events();
	now_ms += 100000 - losses[_i].next_left_ms;
	cancel_put(0, HEAVY_CALLS);
	count = call_count;
	raftd_is_full = false;
	check_queue();
	ck_assert_uint_eq(call_count - count, !losses[_i].fails);
	ck_assert_int_eq(has_timed_out(next), losses[_i].fails);
}
END_TEST

/* A call is lost or not, another one has waited, and then a third arrives. */
static const struct {
	const char *timeout;
	bool has_lost_call, fails;
} arrivals[] = {{"1S", true, true}, {"197S", true, true}, {"198S", true, false},
    {"1H", true, false}, {"1S", false, false}};

START_TEST(test_long_queue_refuses_calls_only_after_a_wasted_one)
{
	become_heavy(0);
	send_put(0, "99S");
	run_events();
	raftd_is_full = !arrivals[_i].has_lost_call;
	check_queue();
	raftd_is_full = true;
	send_put(0, "1H");
	run_events();
	now_ms += 98900;
	cancel_put(0, HEAVY_CALLS);
	send_put(0, arrivals[_i].timeout);
	run_events();
	ck_assert_int_eq(has_timed_out(0), arrivals[_i].fails);
}
END_TEST

/* Only a call without a deadline may stay in the socket. */
START_TEST(test_calls_beyond_the_share_wait_unless_they_have_no_deadline)
{
	struct conn *c = TAILQ_FIRST(&gateway.process.conns);

	raftd_is_full = false;
	become_heavy(0);
	become_heavy(0);
	gateway.call_bytes += GATEWAY_CALL_BYTES_MAX / 2;
	send_put(0, _i ? "100S" : "");
	check_queue();
	ck_assert_int_eq(c->is_paused, !_i);
	ck_assert_uint_eq(gateway.call_queue.calls.count, _i);
}
END_TEST

START_TEST(test_full_queue_refuses_all_but_the_first_call_of_a_client)
{
	become_heavy(0);
	gateway.call_queue.calls.count = GATEWAY_CALLS_MAX;
	send_put(0, "100S");
	send_put(0, "100S");
	run_events();
	ck_assert(has_timed_out(0));
	raftd_is_full = false;
	check_queue();
	ck_assert_uint_eq(call_count, HEAVY_CALLS + 1);
}
END_TEST

/* The first three clients are one user, and the fourth is another. */
START_TEST(test_users_take_turns)
{
	struct conn *c = TAILQ_FIRST(&gateway.process.conns);

	for (int i = 0; i < 3; i++)
		c = TAILQ_NEXT(c, link);
	c->has_who = true;
	c->upstream = upstream_of_new_client(c->process, "cn:other", "");
	for (int i = 0; i < 4; i++) {
		become_heavy(i);
		for (int n = 0; n < 6; n++)
			send_put(i, i < 3 ? "5S" : "6S");
		run_events();
	}
	raftd_is_full = false;
	check_queue();
	for (int n = 0; n < 12; n += 2)
		ck_assert_uint_eq(
		    calls[4 * HEAVY_CALLS + n].call.timeout_ms +
			calls[4 * HEAVY_CALLS + n + 1].call.timeout_ms,
		    5001 + 6001);
}
END_TEST

START_TEST(test_call_behind_another_ends_at_its_deadline)
{
	size_t bytes;

	become_heavy(0);
	send_put(0, "100S");
	run_events();
	bytes = gateway.input_bytes;
	send_put(0, "1m");
	run_events();
	for (int ms = 0; ms < 10000 && gateway.input_bytes > bytes; ms++) {
		(void)usleep(1000);
		run_events();
	}
	ck_assert(has_timed_out(0));
	ck_assert_uint_eq(gateway.input_bytes, bytes);
	ck_assert_uint_eq(call_count, HEAVY_CALLS);
}
END_TEST

START_TEST(test_call_leaves_the_queue_with_its_client)
{
	size_t bytes;

	become_heavy(0);
	bytes = gateway.input_bytes;
	send_put(0, "100S");
	run_events();
	ck_assert_uint_gt(gateway.input_bytes, bytes);
	ck_assert_int_eq(shutdown(client[0], SHUT_RDWR), 0);
	run_events();
	ck_assert_uint_eq(gateway.call_queue.conns, 0);
	ck_assert_uint_eq(gateway.call_queue.calls.count, 0);
	ck_assert_uint_eq(gateway.input_bytes, bytes);
	ck_assert_uint_eq(call_count, HEAVY_CALLS);
}
END_TEST

/* Beginning a call takes no time, or more than half a turn. */
START_TEST(test_busy_gateway_reads_between_its_calls)
{
	raftd_is_full = false;
	ms_per_call = _i ? 3 : 0;
	for (int i = 0; i < CLIENTS; i++)
		send_put(i, "100S");
	(void)event_base_loop(os_of(&gateway.process)->base, EVLOOP_ONCE);
	ck_assert_uint_eq(call_count, _i ? 3 : CLIENTS);
	run_events();
	ck_assert_uint_eq(call_count, CLIENTS);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("call_queue");
	TCase *t = tcase_create("call_queue");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(
	    t, test_only_a_heavy_client_with_deadlines_waits_for_room);
	tcase_add_loop_test(t, test_call_waits_for_the_room_of_its_user, 0, 2);
	tcase_add_test(t, test_stall_within_the_deadline_fails_no_call);
	tcase_add_loop_test(t, test_calls_fail_early_only_after_a_wasted_one, 0,
	    sizeof(losses) / sizeof(losses[0]));
	tcase_add_loop_test(t,
	    test_long_queue_refuses_calls_only_after_a_wasted_one, 0,
	    sizeof(arrivals) / sizeof(arrivals[0]));
	tcase_add_loop_test(t,
	    test_calls_beyond_the_share_wait_unless_they_have_no_deadline, 0,
	    2);
	tcase_add_test(
	    t, test_full_queue_refuses_all_but_the_first_call_of_a_client);
	tcase_add_test(t, test_users_take_turns);
	tcase_add_test(t, test_call_behind_another_ends_at_its_deadline);
	tcase_add_test(t, test_call_leaves_the_queue_with_its_client);
	tcase_add_loop_test(t, test_busy_gateway_reads_between_its_calls, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}
