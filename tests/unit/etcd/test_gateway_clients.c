/*
 * test_gateway_clients.c - timeouts for slow clients of the gateway, and the
 * limit of requests that wait for a slow raftd.
 */
#include <check.h>
#include <event2/event.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway/startup.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/os/os_process.h"
#include "raftd/gateway_common/upstream.h"
#include "tests/common/suite.h"

#define PREFACE "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
#define SETTINGS "\0\0\0\4\0\0\0\0\0"
/* Initial window of streams: 0 bytes. */
#define NO_WINDOW "\0\0\6\4\0\0\0\0\0\0\4\0\0\0\0"
/* GET /version, with complete or incomplete headers. */
#define FIELDS "\x82\x86\4\x08/version"
#define REQUEST "\0\0\x0c\1\5\0\0\0\1" FIELDS
#define HALF_HEAD "\0\0\x0c\1\1\0\0\0\1" FIELDS

static struct gateway gateway;
static int client, accepted; /* the two ends of the connection */

static void
run_events(void)
{
	for (int i = 0; i < 10; i++)
		(void)event_base_loop(
		    os_of(&gateway.process)->base, EVLOOP_NONBLOCK);
}

static void
setup(void)
{
	int pair[2];

	memset(&gateway, 0, sizeof(gateway));
	ck_assert(os_process_open(&gateway.process, &gateway_service));
	gateway.process.is_unix = true;
	/* No request is forwarded. */
	(void)strcpy(os_of(&gateway.process)->socket, "/nowhere");
	gateway.process.connections_max = 4;
	gateway.txn_ops_max = GATEWAY_TXN_OPS;
	gateway.in_max = 4096;
	gateway.auth.leader.valid_ns = UINT64_MAX;
	ck_assert_int_eq(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
	sockets_add(&gateway.process, pair[0]);
	client = pair[1];
	accepted = pair[0];
}

static void
teardown(void)
{
	(void)close(client);
	os_process_close(&gateway.process);
}

static void
send_bytes(const char *bytes, size_t len)
{
	ck_assert_int_eq(write(client, bytes, len), (ssize_t)len);
	run_events();
}

/* Simulate that this much time has passed for the connection. */
static void
pass_time(uint64_t ns)
{
	struct conn *c = TAILQ_FIRST(&gateway.process.conns);

	c->active_ns -= ns;
	c->head_ns -= ns;
	conn_tick(&gateway.process);
	run_events();
}

START_TEST(test_connection_that_reads_no_answer_is_closed)
{
	const char hello[] = PREFACE NO_WINDOW REQUEST;

	send_bytes(hello, sizeof(hello) - 1);
	pass_time(CONN_STALL_NS / 2);
	ck_assert_uint_eq(gateway.process.connections, 1);
	ck_assert_uint_gt(gateway.process.output_bytes, 0);
	pass_time(CONN_STALL_NS);
	ck_assert_uint_eq(gateway.process.connections, 0);
	ck_assert_uint_eq(gateway.process.output_bytes, 0);
}
END_TEST

START_TEST(test_connection_with_incomplete_header_is_closed)
{
	const char hello[] = PREFACE SETTINGS HALF_HEAD;

	send_bytes(hello, sizeof(hello) - 1);
	pass_time(CONN_HEAD_NS / 2);
	ck_assert_uint_eq(gateway.process.connections, 1);
	pass_time(CONN_HEAD_NS);
	ck_assert_uint_eq(gateway.process.connections, 0);
	ck_assert_int_lt(send(client, "x", 1, MSG_NOSIGNAL), 0);
}
END_TEST

START_TEST(test_open_requests_are_limited)
{
	const char hello[] = PREFACE NO_WINDOW REQUEST;
	const char request[] = "GET /version HTTP/1.1\r\nhost: x\r\n\r\n";
	char text[4096] = "";

	if (_i == 0) {
		send_bytes(hello, sizeof(hello) - 1);
		ck_assert_uint_gt(gateway.open_bytes, sizeof(struct exchange));
		pass_time(2 * CONN_STALL_NS);
		ck_assert_uint_eq(gateway.open_bytes, 0);
		return;
	}
	gateway.open_bytes = GATEWAY_OPEN_MAX / 2 * (size_t)(1 + _i);
	send_bytes(request, sizeof(request) - 1);
	ck_assert_int_gt(read(client, text, sizeof(text) - 1), 0);
	/* A small client has the reserve. */
	ck_assert_ptr_nonnull(strstr(text, _i == 1 ? "200 OK" : "503"));
}
END_TEST

START_TEST(test_idle_connection_stays_open)
{
	const char hello[] = PREFACE SETTINGS REQUEST;

	send_bytes(hello, sizeof(hello) - 1);
	pass_time(2 * CONN_STALL_NS);
	ck_assert_uint_eq(gateway.process.connections, 1);
}
END_TEST

START_TEST(test_response_waits_for_room_in_the_socket)
{
	const char request[] = "GET /version HTTP/1.1\r\nhost: x\r\n\r\n";
	char text[4096] = "";

	for (int i = 0; i < 100000 && write(accepted, text, sizeof(text)) > 0;
	     i++)
		continue;
	send_bytes(request, sizeof(request) - 1);
	while (read(client, text, sizeof(text)) > 0)
		continue;
	run_events();
	ck_assert_int_gt(read(client, text, sizeof(text)), 0);
	ck_assert_mem_eq(text, "HTTP/1.1 200", 12);
}
END_TEST

/* ---- raftd is slow ------------------------------------------------------- */

static void
ignore_reply(const struct client_reply *r, void *ctx)
{
	(void)r;
	(void)ctx;
}

static struct caller *
start_request(void)
{
	send_bytes("GET /v1/kv/", 11); /* the first byte assigns an upstream */
	return &TAILQ_FIRST(&gateway.process.conns)->upstream->lane[0];
}

static void
add_waiting_calls(struct caller *c, size_t count)
{
	while (upstream_pending(c->upstream) < count)
		ck_assert_int_eq(
		    upstream_call(c->upstream, "status", mp_span(NULL, 0),
			CLIENT_READ, GATEWAY_REQUEST_MS, ignore_reply, NULL),
		    0);
}

/* Send the rest of the request, and return the response received so far. */
static const char *
answer(void)
{
	static char text[4096];
	ssize_t n;

	send_bytes("a HTTP/1.1\r\nhost: x\r\n\r\n", 24);
	n = read(client, text, sizeof(text) - 1);
	text[n > 0 ? n : 0] = '\0';
	return text;
}

static void
ignore_ready(struct conn *c, struct exchange *x)
{
	(void)c;
	(void)x;
}

START_TEST(test_request_below_the_limits_is_accepted)
{
	struct exchange *x;

	add_waiting_calls(start_request(), GATEWAY_CALLS_MAX - 1);
	gateway.call_bytes = GATEWAY_CALL_BYTES_MAX - 1;
	x = exchange_new(
	    &gateway, TAILQ_FIRST(&gateway.process.conns), ignore_ready);
	ck_assert(exchange_check_limits(x));
	exchange_detach(x);
}
END_TEST

START_TEST(test_request_over_the_call_limit_is_refused)
{
	const char *text;

	add_waiting_calls(start_request(), GATEWAY_CALLS_MAX);
	text = answer();
	ck_assert_ptr_nonnull(strstr(text, " 503 "));
	ck_assert_ptr_nonnull(strstr(text, "too many requests are"));
}
END_TEST

START_TEST(test_request_over_the_byte_limit_is_refused)
{
	(void)start_request();
	gateway.call_bytes = GATEWAY_CALL_BYTES_MAX;
	usage_add(TAILQ_FIRST(&gateway.process.conns), NULL, USAGE_CALLS,
	    GATEWAY_CALL_BYTES_MAX);
	ck_assert_ptr_nonnull(strstr(answer(), "too many requests are"));
}
END_TEST

START_TEST(test_bytes_of_other_clients_refuse_no_small_request)
{
	(void)start_request();
	gateway.call_bytes = GATEWAY_CALL_BYTES_MAX;
	ck_assert_str_eq(answer(), "");
	ck_assert(!TAILQ_FIRST(&gateway.process.conns)->is_paused);
}
END_TEST

START_TEST(test_request_too_large_for_raftd_is_refused)
{
	static char body[WIRE_OVERHEAD_MAX + 1000];
	static const char head[] = "PUT /v1/kv/a HTTP/1.1\r\nhost: x\r\n"
				   "content-length: 66536\r\n\r\n";
	char text[4096] = "";

	ck_assert_uint_eq(sizeof(body), 66536);
	gateway.process.value_len_max = 1000;
	gateway.txn_ops_max = GATEWAY_TXN_OPS;
	gateway.in_max = sizeof(body);
	send_bytes(head, sizeof(head) - 1);
	send_bytes(body, sizeof(body));
	ck_assert_int_gt(read(client, text, sizeof(text) - 1), 0);
	ck_assert_ptr_nonnull(strstr(text, " 413 "));
	ck_assert_uint_eq(gateway.call_bytes, 0);
}
END_TEST

/*
 * The client requires a leader, so the request to raftd has a timeout of 3
 * seconds.  The watch keeps its place until then, although the client has
 * disconnected.
 */
START_TEST(test_abandoned_watch_counts_until_it_ends)
{
	static const char text[] =
	    "POST /v3/watch HTTP/1.1\r\nhost: x\r\nhasleader: true\r\n"
	    "content-length: 33\r\n\r\n"
	    "{\"create_request\":{\"key\":\"YQ==\"}}";

	send_bytes(text, sizeof(text) - 1);
	ck_assert_uint_eq(gateway.orphaned_watches, 0);
	conn_abort(TAILQ_FIRST(&gateway.process.conns));
	run_events();
	ck_assert_uint_eq(gateway.orphaned_watches, 1);
	while (gateway.orphaned_watches != 0)
		(void)event_base_loop(
		    os_of(&gateway.process)->base, EVLOOP_ONCE);
}
END_TEST

START_TEST(test_abandoned_watches_count_as_calls)
{
	(void)start_request();
	gateway.orphaned_watches = GATEWAY_CALLS_MAX;
	ck_assert_ptr_nonnull(strstr(answer(), "too many requests are"));
}
END_TEST

START_TEST(test_abandoned_call_counts_until_it_ends)
{
	static const struct handler handler = {.input = NULL};
	struct exchange *x;
	struct mp_buf b;

	(void)start_request();
	x = exchange_new(
	    &gateway, TAILQ_FIRST(&gateway.process.conns), ignore_ready);
	x->handler = &handler;
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_str(&b, "key");
	x->auth.is_public = true;
	auth_call(x, "get", &b, CLIENT_READ, 10, NULL);
	ck_assert_uint_eq(gateway.call_bytes, 5 + GATEWAY_CALL_OVERHEAD);
	exchange_detach(x);
	ck_assert_uint_eq(gateway.call_bytes, 5 + GATEWAY_CALL_OVERHEAD);
	while (gateway.call_bytes != 0)
		(void)event_base_loop(
		    os_of(&gateway.process)->base, EVLOOP_ONCE);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("gateway_clients");
	TCase *tc = tcase_create("slow clients");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_connection_that_reads_no_answer_is_closed);
	tcase_add_test(tc, test_connection_with_incomplete_header_is_closed);
	tcase_add_loop_test(tc, test_open_requests_are_limited, 0, 3);
	tcase_add_test(tc, test_idle_connection_stays_open);
	tcase_add_test(tc, test_response_waits_for_room_in_the_socket);
	suite_add_tcase(s, tc);
	tc = tcase_create("a slow raftd");
	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_request_below_the_limits_is_accepted);
	tcase_add_test(tc, test_request_over_the_call_limit_is_refused);
	tcase_add_test(tc, test_request_over_the_byte_limit_is_refused);
	tcase_add_test(tc, test_bytes_of_other_clients_refuse_no_small_request);
	tcase_add_test(tc, test_request_too_large_for_raftd_is_refused);
	tcase_add_test(tc, test_abandoned_call_counts_until_it_ends);
	tcase_add_test(tc, test_abandoned_watch_counts_until_it_ends);
	tcase_add_test(tc, test_abandoned_watches_count_as_calls);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
