/*
 * test_call_headers.c - the headers of etcd's calls: deadlines, metadata,
 * encodings and traces.  The test acts as raftd.
 */
#include <check.h>
#include <stdio.h>
#include <unistd.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway/startup.h"
#include "tests/common/http2_client.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define S(text) mp_span(text, sizeof(text) - 1)
#define COUNT(array) (sizeof(array) / sizeof(*(array)))
#define CLIENTS 2
#define PUT "/etcdserverpb.KV/Put"
#define PUT_BODY S("\0\0\0\0\3\12\1k")
#define LOCK_BODY S("\0\0\0\0\5\12\1l\20\7") /* the name "l", the lease 7 */
#define TRACEPARENT "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01"

static struct gateway gateway;
static int client[CLIENTS];

static uint64_t
stopped_clock(const struct process *d)
{
	(void)d;
	return 1;
}

static void
setup(void)
{
	memset(&gateway, 0, sizeof(gateway));
	recorded_open(&gateway.process, &gateway_service);
	os_of(&gateway.process)->env.now_ns = stopped_clock;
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

/* Send a call with one more header, unless `name` is NULL. */
static void
send_call(int fd, const char *path, const char *name, const char *value,
    struct mp_span body)
{
	const char *const fields[] = {":method", "POST", ":path", path,
	    "content-type", "application/grpc", name, value, NULL};

	http2_send_head(fd, fields, false);
	http2_send_data(fd, body, true);
}

static void
expect_response(int fd, const char *text)
{
	const char *response;

	run_events();
	response = http2_read_response(fd);
	ck_assert_msg(strstr(response, text) != NULL, "%s", response);
}

/* ---- deadlines ----------------------------------------------------------- */

static const struct {
	const char *text;
	uint32_t ms; /* for the call to raftd; 0: the header is invalid */
} timeouts[] = {{"2S", 2001}, {"30m", 31}, {"4000u", 5}, {"1n", 1},
    {"1M", 7000}, {"99999999H", 7000}, {"99999999999999999999999n", 7000},
    {"", 7000}, {"5", 0}, {"5s", 0}, {"S", 0}, {"-1S", 0}, {"1SS", 0}};

START_TEST(test_timeout_limits_the_call_or_is_refused)
{
	send_call(client[0], PUT, "grpc-timeout", timeouts[_i].text, PUT_BODY);
	run_events();
	ck_assert_uint_eq(call_count, timeouts[_i].ms > 0);
	if (call_count > 0)
		ck_assert_uint_eq(calls[0].call.timeout_ms, timeouts[_i].ms);
	else
		expect_response(client[0], "grpc-status: 13\n");
}
END_TEST

static const char *const long_calls[] = {"/etcdserverpb.Watch/Watch",
    "/etcdserverpb.Maintenance/Snapshot",
    "/etcdserverpb.Maintenance/Defragment", "/v3electionpb.Election/Observe",
    "/v3electionpb.Election/Campaign"};

START_TEST(test_deadline_ends_a_long_call)
{
	send_call(
	    client[0], long_calls[_i], "grpc-timeout", "0n", S("\0\0\0\0\0"));
	expect_response(client[0], "grpc-status: 4\n");
}
END_TEST

/* Respond to the write of a key that is the first in its queue. */
static void
answer_entry(struct seen_call *s, uint64_t created, uint64_t version)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "rev", created + version - 1);
	mp_put_str(&b, "results");
	mp_put_array(&b, 2);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "create_rev", created);
	mp_put_kv_u64(&b, "version", version);
	mp_put_map(&b, 1);
	mp_put_str(&b, "records");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "create_rev", created);
	answer(s, &b);
}

/*
 * Two calls reach their deadlines before their writes are applied.  The second
 * one deletes the key, unless a third call has written it in between, whose
 * client can hold the lock.
 */
START_TEST(test_repeated_lock_leaves_no_key_after_its_deadline)
{
	const bool has_third_call = _i == 1;

	for (int i = 0; i < CLIENTS; i++) {
		send_call(client[i], "/v3lockpb.Lock/Lock", "grpc-timeout",
		    "0n", LOCK_BODY);
		expect_response(client[i], "grpc-status: 4\n");
	}
	ck_assert_uint_eq(call_count, 2);
	answer_entry(&calls[0], 5, 1);
	ck_assert_uint_eq(call_count, 3);
	answer_entry(&calls[1], 5, has_third_call ? 3 : 2);
	ck_assert_uint_eq(call_count, has_third_call ? 3 : 4);
	for (unsigned i = 2; i < call_count; i++)
		ck_assert_ptr_nonnull(memmem(
		    calls[i].params.data, calls[i].params.len, "\243del", 4));
}
END_TEST

/* ---- encodings ----------------------------------------------------------- */

START_TEST(test_compressed_message_is_refused)
{
	static const char *const codings[] = {"gzip", "identity", NULL};

	send_call(client[0], PUT, codings[_i] != NULL ? "grpc-encoding" : NULL,
	    codings[_i], S("\1\0\0\0\3\12\1k"));
	expect_response(client[0],
	    _i == 0 ? "grpc-accept-encoding: identity\ngrpc-status: 12\n"
		    : "grpc-status: 13\n");
	ck_assert_uint_eq(call_count, 0);
}
END_TEST

START_TEST(test_grpc_web_is_not_executed)
{
	const char *const fields[] = {":method", "POST", ":path", PUT,
	    "content-type", "application/grpc-web+proto", NULL};

	http2_send_head(client[0], fields, false);
	http2_send_data(client[0], PUT_BODY, true);
	expect_response(client[0], ":status: 415\n");
	ck_assert_uint_eq(call_count, 0);
}
END_TEST

START_TEST(test_grpc_over_http1_is_not_executed)
{
	static const char request[] =
	    "POST " PUT " HTTP/1.1\r\nHost: x\r\n"
	    "Content-Type: application/grpc\r\nContent-Length: 8\r\n\r\n"
	    "\0\0\0\0\3\12\1k";
	char response[13] = "";

	ck_assert_int_gt(write(client[0], request, sizeof(request) - 1), 0);
	run_events();
	ck_assert_uint_eq(call_count, 0);
	ck_assert_int_gt(read(client[0], response, sizeof(response) - 1), 0);
	ck_assert_str_eq(response, "HTTP/1.1 415");
}
END_TEST

/* ---- metadata and traces ------------------------------------------------- */

START_TEST(test_prefix_of_metadata_applies_only_to_metadata)
{
	struct exchange *x = exchange_new(&gateway, NULL, NULL);

	ck_assert_int_eq(
	    exchange_store_header(x, "Grpc-Metadata-Token", 19, "t", 1), 0);
	ck_assert_int_eq(
	    exchange_store_header(x, "Grpc-Metadata-Host", 18, "h", 1), 0);
	ck_assert_pstr_eq(x->header[HEADER_TOKEN], "t");
	ck_assert_ptr_null(x->header[HEADER_HOST]);
	exchange_unref(x);
}
END_TEST

START_TEST(test_health_page_is_not_traced)
{
	const char *const fields[] = {":method", "GET", ":path", "/health",
	    "traceparent", TRACEPARENT, NULL};

	http2_send_head(client[0], fields, true);
	run_events();
	ck_assert_uint_eq(call_count, 1);
	ck_assert(!trace_is_sampled(calls[0].call.trace));
}
END_TEST

START_TEST(test_batch_of_renewals_is_traced_if_any_stream_is)
{
	for (int i = 0; i < CLIENTS; i++)
		send_call(client[i], "/etcdserverpb.Lease/LeaseKeepAlive",
		    i == _i ? "traceparent" : NULL, TRACEPARENT,
		    S("\0\0\0\0\2\10\7"));
	run_events();
	ck_assert_uint_eq(call_count, 1);
	ck_assert(trace_is_sampled(calls[0].call.trace));
	for (unsigned i = 0; i < call_count; i++)
		end_call(&calls[i],
		    &(struct client_reply){.status = WIRE_ABSENT,
			.error = &(struct wire_error){.status = WIRE_ABSENT}});
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("call_headers");
	TCase *t = tcase_create("headers");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(
	    t, test_timeout_limits_the_call_or_is_refused, 0, COUNT(timeouts));
	tcase_add_loop_test(
	    t, test_deadline_ends_a_long_call, 0, COUNT(long_calls));
	tcase_add_loop_test(
	    t, test_repeated_lock_leaves_no_key_after_its_deadline, 0, 2);
	tcase_add_loop_test(t, test_compressed_message_is_refused, 0, 3);
	tcase_add_test(t, test_grpc_web_is_not_executed);
	tcase_add_test(t, test_grpc_over_http1_is_not_executed);
	tcase_add_test(t, test_prefix_of_metadata_applies_only_to_metadata);
	tcase_add_test(t, test_health_page_is_not_traced);
	tcase_add_loop_test(
	    t, test_batch_of_renewals_is_traced_if_any_stream_is, 0, CLIENTS);
	suite_add_tcase(s, t);
	return run_suite(s);
}
