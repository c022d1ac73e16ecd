/*
 * test_request_bodies.c - the gateway executes no request whose body differs
 * from the announced length.
 */
#include <check.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/startup.h"
#include "tests/common/http2_client.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define S(text)                                           \
	{                                                 \
		(const uint8_t *)(text), sizeof(text) - 1 \
	}
#define COUNT(array) (sizeof(array) / sizeof(*(array)))

static struct gateway gateway;
static int client;

static void
setup(void)
{
	memset(&gateway, 0, sizeof(gateway));
	recorded_open(&gateway.process, &gateway_service);
	gateway.process.connections_max = 1;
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

/* Each upload has 6 bytes in two frames. */
static const struct {
	const char *length, *second_length;
	bool is_valid;
} uploads[] = {{"6", NULL, true}, {NULL, NULL, true}, {"7", NULL, false},
    {"5", NULL, false}, {"3", NULL, false}, {"0", NULL, false},
    {"", NULL, false}, {"6x", NULL, false}, {"9", "6", false}};

START_TEST(test_http2_body_must_have_its_length)
{
	const char *first = uploads[_i].length;
	const char *second = uploads[_i].second_length;
	const char *const fields[] = {":method", "PUT", ":path", "/v1/kv/a",
	    first != NULL ? "content-length" : NULL, first,
	    second != NULL ? "content-length" : NULL, second, NULL};

	http2_send_head(client, fields, false);
	http2_send_data(client, mp_span("abc", 3), false);
	http2_send_data(client, mp_span("def", 3), true);
	run_events();
	ck_assert_int_eq(find_call("put") != NULL, uploads[_i].is_valid);
	ck_assert_int_eq(
	    strstr(http2_read_response(client), ":status: 400") == NULL,
	    uploads[_i].is_valid);
}
END_TEST

START_TEST(test_http2_request_without_its_body_is_refused)
{
	const char *const fields[] = {
	    ":method", "PUT", ":path", "/v1/kv/a", "content-length", "1", NULL};

	http2_send_head(client, fields, true);
	run_events();
	ck_assert_ptr_null(find_call("put"));
	ck_assert_ptr_nonnull(
	    strstr(http2_read_response(client), ":status: 400"));
}
END_TEST

/* Only the first body is complete. */
static const char *const http1_bodies[] = {"Content-Length: 3\r\n\r\nabc",
    "Content-Length: 4\r\n\r\nabc",
    "Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n",
    "Transfer-Encoding: chunked\r\n\r\n1\r\nabc\r\n0\r\n\r\n"};

START_TEST(test_http1_body_must_have_its_length)
{
	ck_assert_int_gt(
	    dprintf(client, "PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\n%s",
		http1_bodies[_i]),
	    0);
	ck_assert_int_eq(shutdown(client, SHUT_WR), 0);
	run_events();
	ck_assert_int_eq(find_call("put") != NULL, _i == 0);
}
END_TEST

static void
send_grpc(const char *path, struct mp_span body)
{
	const char *const fields[] = {":method", "POST", ":path", path,
	    "content-type", "application/grpc", NULL};

	http2_send_head(client, fields, false);
	http2_send_data(client, body, true);
	run_events();
}

START_TEST(test_complete_grpc_message_is_executed)
{
	send_grpc("/etcdserverpb.KV/Put",
	    (struct mp_span)S("\0\0\0\0\6\12\1k\22\1v"));
	ck_assert_uint_eq(call_count, 1);
}
END_TEST

static const struct {
	const char *path;
	struct mp_span body;
} bad_calls[] = {
    {"/etcdserverpb.KV/Put", S("\0\0\0\0\6\12\1k")},
    {"/etcdserverpb.KV/Put", S("\0\0\0\0\3\12\1k\22\1v")},
    {"/etcdserverpb.Lease/LeaseKeepAlive", S("\0\0\0\0\2\10")},
    {"/etcdserverpb.Watch/Watch", S("\0\0")},
    {"/etcdserverpb.Maintenance/Snapshot", S("")},
};

START_TEST(test_grpc_message_must_have_its_length)
{
	send_grpc(bad_calls[_i].path, bad_calls[_i].body);
	ck_assert_uint_eq(call_count, 0);
	ck_assert_ptr_nonnull(
	    strstr(http2_read_response(client), "grpc-status: 13"));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("request_bodies");
	TCase *t = tcase_create("lengths");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(
	    t, test_http2_body_must_have_its_length, 0, COUNT(uploads));
	tcase_add_test(t, test_http2_request_without_its_body_is_refused);
	tcase_add_loop_test(
	    t, test_http1_body_must_have_its_length, 0, COUNT(http1_bodies));
	tcase_add_test(t, test_complete_grpc_message_is_executed);
	tcase_add_loop_test(
	    t, test_grpc_message_must_have_its_length, 0, COUNT(bad_calls));
	suite_add_tcase(s, t);
	return run_suite(s);
}
