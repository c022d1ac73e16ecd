/*
 * test_range_stream.c - the memory and the turns of etcd's RangeStream.  The
 * test acts as raftd, and as a client that grants no more flow control credit.
 */
#include <check.h>
#include <unistd.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway/startup.h"
#include "raftd/gateway_common/connection.h"
#include "tests/common/http2_client.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define BODY "\0\0\0\0\6\12\1a\22\1z" /* the keys from a to z */
#define PAGE_LEN (1u << 20)
#define STALLED_STREAMS 50 /* more than the share of a user */

static struct gateway gateway;
static int client;
static unsigned stream_count;
static uint64_t now_ns;

static uint64_t
read_clock(const struct process *)
{
	return now_ns;
}

static bool
is_always_full(const struct caller *)
{
	return true;
}

static void
setup(void)
{
	gateway = (struct gateway){};
	stream_count = 0;
	now_ns = 1;
	recorded_open(&gateway.process, &gateway_service);
	os_of(&gateway.process)->env.now_ns = read_clock;
	gateway.process.connections_max = 4;
	gateway.in_max = gateway.process.value_len_max = 4096;
	gateway.auth.leader.valid_ns = UINT64_MAX;
	client = recorded_connect();
}

static void
teardown(void)
{
	(void)close(client);
	recorded_close();
}

/* Open a stream.  Without a timeout, it has no deadline. */
static void
open_stream(const char *timeout)
{
	const char *const fields[] = {":method", "POST", ":path",
	    "/etcdserverpb.KV/RangeStream", "content-type", "application/grpc",
	    timeout != nullptr ? "grpc-timeout" : nullptr, timeout, nullptr};

	http2_use_stream(2 * stream_count++ + 1);
	http2_send_head(client, fields, false);
	http2_send_data(client, mp_span(BODY, sizeof(BODY) - 1), true);
	run_events();
}

/* Respond to the oldest open call with a page of one key. */
static void
send_page(size_t value_len, bool more)
{
	static uint8_t value[PAGE_LEN];
	struct mp_buf b = {};

	mp_put_map(&b, 4);
	mp_put_kv_u64(&b, "rev", 5);
	mp_put_kv_bool(&b, "more", more);
	mp_put_kv_u64(&b, "count", 1);
	mp_put_str(&b, "records");
	mp_put_array(&b, 1);
	mp_put_map(&b, 5);
	mp_put_kv_bin(&b, "key", "k", 1);
	mp_put_kv_bin(&b, "value", value, value_len);
	mp_put_kv_u64(&b, "create_rev", 1);
	mp_put_kv_u64(&b, "mod_rev", 1);
	mp_put_kv_u64(&b, "version", 1);
	answer(find_call("list"), &b);
	run_events();
}

START_TEST(test_unread_output_stops_the_reading_of_pages)
{
	open_stream(nullptr);
	send_page(100, true);
	ck_assert_uint_eq(call_count, 2);
	send_page(PAGE_LEN, true);
	ck_assert_uint_eq(call_count, 2);
	ck_assert_uint_gt(gateway.process.output_bytes, PAGE_LEN);
	http2_cancel(client);
	run_events();
	ck_assert_uint_lt(gateway.process.output_bytes, 1000);
}
END_TEST

/* The unread part is the last one, or an earlier one. */
START_TEST(test_unread_part_is_discarded_without_a_deadline)
{
	struct timer *timer;

	open_stream(nullptr);
	send_page(PAGE_LEN, _i == 1);
	timer = rpc_of(TAILQ_FIRST(&gateway.auth.streams))->deadline;
	ck_assert(timer != nullptr && timer_is_pending(timer));
	timer_fire(timer);
	run_events();
	ck_assert_uint_lt(gateway.process.output_bytes, 1000);
	ck_assert_uint_eq(call_count, 1);
}
END_TEST

START_TEST(test_streams_beyond_the_share_wait_and_stalled_ones_hold_no_turn)
{
	const unsigned turn_count = gateway.range_turns.free;

	for (int i = 0; i < STALLED_STREAMS; i++)
		open_stream(nullptr);
	for (int i = 0; i < 2 * STALLED_STREAMS && find_call("list") != nullptr;
	     i++)
		send_page(PAGE_LEN, true);
	ck_assert_uint_lt(gateway.process.output_bytes, 40 * PAGE_LEN);
	ck_assert_uint_gt(gateway.range_turns.waiting.count, 10);
	ck_assert_uint_eq(gateway.range_turns.free, turn_count);
}
END_TEST

START_TEST(test_stream_with_a_deadline_waits_for_room_in_raftd)
{
	os_of(&gateway.process)->env.is_full = is_always_full;
	for (int i = 0; i < STALLED_STREAMS; i++)
		open_stream("100S");
	ck_assert_uint_gt(gateway.call_queue.calls.count, 0);
	ck_assert_uint_eq(
	    call_count + gateway.call_queue.calls.count, STALLED_STREAMS);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("range_stream");
	TCase *t = tcase_create("limits");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_unread_output_stops_the_reading_of_pages);
	tcase_add_loop_test(
	    t, test_unread_part_is_discarded_without_a_deadline, 0, 2);
	tcase_add_test(t,
	    test_streams_beyond_the_share_wait_and_stalled_ones_hold_no_turn);
	tcase_add_test(t, test_stream_with_a_deadline_waits_for_room_in_raftd);
	suite_add_tcase(s, t);
	return run_suite(s);
}
