/*
 * test_call_queue.c - etcd's calls that wait in the gateway.  The test acts as
 * raftd, and sets the clock.
 */
#include <check.h>
#include <event2/event.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/startup.h"
#include "tests/common/http2_client.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define CLIENTS 8
#define PUT_BODY "\0\0\0\0\3\12\1k"

static struct gateway gateway;
static int client[CLIENTS];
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
	now_ms = 1;
	ms_per_call = 0;
	raftd_is_full = true;
	recorded_open(&gateway.process, &gateway_service);
	os_of(&gateway.process)->env.now_ns = read_clock;
	os_of(&gateway.process)->env.is_full = is_full;
	gateway.process.connections_max = CLIENTS;
	gateway.in_max = gateway.process.value_len_max = 4096;
	gateway.auth.leader.valid_ns = UINT64_MAX;
	gateway.level = FSM_LEVEL_LAST;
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

/* An empty timeout means that the call has no deadline. */
static void
send_put(int fd, const char *timeout)
{
	const char *const fields[] = {":method", "POST", ":path",
	    "/etcdserverpb.KV/Put", "content-type", "application/grpc",
	    "grpc-timeout", timeout, NULL};

	http2_send_head(fd, fields, false);
	http2_send_data(fd, mp_span(PUT_BODY, sizeof(PUT_BODY) - 1), true);
}

/* Let the queue check its calls, without waiting for its timer. */
static void
check_queue(void)
{
	run_events();
	ck_assert(timer_is_pending(&gateway.call_queue.timer));
	timer_fire(&gateway.call_queue.timer);
	run_events();
}

START_TEST(test_only_a_call_with_a_deadline_waits_for_room)
{
	send_put(client[0], "1S");
	send_put(client[1], "");
	check_queue();
	ck_assert_uint_eq(call_count, 1);
	ck_assert_uint_eq(calls[0].call.timeout_ms, 7000);
	now_ms += 100;
	raftd_is_full = false;
	check_queue();
	ck_assert_uint_eq(call_count, 2);
	ck_assert_uint_eq(calls[1].call.timeout_ms, 901);
}
END_TEST

static const struct {
	const char *timeout;
	uint64_t late_ms;
} limits[] = {{"100m", 51}, {"1S", 501}, {"5S", 4501}};

START_TEST(test_late_call_fails_without_reaching_raftd)
{
	send_put(client[0], limits[_i].timeout);
	run_events();
	now_ms += limits[_i].late_ms - 1;
	check_queue();
	now_ms++;
	raftd_is_full = false;
	check_queue();
	ck_assert_ptr_nonnull(strstr(http2_read_response(client[0]),
	    "grpc-message: etcdserver: request timed out"));
	ck_assert_uint_eq(call_count, 0);
	ck_assert_uint_eq(gateway.call_bytes, 0);
}
END_TEST

START_TEST(test_call_leaves_the_queue_with_its_client)
{
	send_put(client[0], "1S");
	check_queue();
	ck_assert_uint_gt(gateway.call_bytes, 0);
	ck_assert_int_eq(shutdown(client[0], SHUT_RDWR), 0);
	run_events();
	ck_assert_uint_eq(gateway.call_queue.conn_count, 0);
	ck_assert_uint_eq(gateway.call_bytes, 0);
	ck_assert_uint_eq(call_count, 0);
}
END_TEST

/* Beginning a call takes no time, or more than half a turn. */
START_TEST(test_busy_gateway_reads_between_its_calls)
{
	raftd_is_full = false;
	ms_per_call = _i ? 3 : 0;
	for (int i = 0; i < CLIENTS; i++)
		send_put(client[i], "1S");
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
	tcase_add_test(t, test_only_a_call_with_a_deadline_waits_for_room);
	tcase_add_loop_test(t, test_late_call_fails_without_reaching_raftd, 0,
	    sizeof(limits) / sizeof(limits[0]));
	tcase_add_test(t, test_call_leaves_the_queue_with_its_client);
	tcase_add_loop_test(t, test_busy_gateway_reads_between_its_calls, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}
