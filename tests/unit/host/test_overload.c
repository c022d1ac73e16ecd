/*
 * test_overload.c - requests that wait for their turn in a single server.
 */
#include "raftd/host/dispatch/overload.h"
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

#define MS UINT64_C(1000000)
#define HEAVY 1
#define LIGHT 2
#define BURST 100
#define VALUE_LEN 100000
#define SCAN "[{'then':[{'range':{'prefix':`none/`}}]}]"

static struct {
	unsigned ok, overloaded, failed;
	unsigned heavy_before; /* successes of HEAVY before the last one */
	uint64_t msgid;
	bool has_left;
} seen[3];
static unsigned flags; /* of all requests */

static void
note_reply(void *ctx, uint64_t client, const struct host_reply *reply)
{
	(void)ctx;
	if (reply->type == REPLY_ERROR) {
		seen[client].overloaded +=
		    reply->error->reason == WIRE_REASON_OVERLOADED;
		seen[client].failed++;
		return;
	}
	ck_assert_uint_gt(reply->msgid, seen[client].msgid);
	seen[client].msgid = reply->msgid;
	seen[client].heavy_before = seen[HEAVY].ok;
	seen[client].ok++;
}

static uint64_t
get_user(void *ctx, uint64_t client)
{
	(void)ctx;
	return seen[client].has_left ? 0 : client;
}

static void
setup(void)
{
	struct host_options o = server_options("peer:1", 1);

	o.uncommitted_bytes_max = 64 << 20; /* the default */
	mem = mem_new();
	ck_assert_int_eq(server_open_as(&server, mem, &o, NULL), 0);
	ck_assert(becomes_leader(&server));
	memset(seen, 0, sizeof(seen));
	flags = 0;
	server.host->env.client_send = note_reply;
	server.host->env.client_user = get_user;
}

static void
pass(uint64_t client, struct mp_buf *b)
{
	struct frame f;

	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	host_client_request(server.host, client, &f, flags);
	mp_buf_release(b);
}

static void
send_call(
    uint64_t client, uint64_t msgid, const char *method, const char *params)
{
	struct mp_buf b = {0};

	frame_put_request(&b, msgid, method);
	kvtext_pack(&b, params);
	pass(client, &b);
}

static void
send_burst(unsigned count)
{
	static const uint8_t value[VALUE_LEN];

	for (unsigned i = 1; i <= count; i++) {
		struct mp_buf b = {0};

		frame_put_request(&b, i, "put");
		mp_put_array(&b, 2);
		mp_put_str(&b, "big");
		mp_put_bin(&b, value, sizeof(value));
		pass(HEAVY, &b);
	}
}

static void
cancel(uint64_t client, uint64_t msgid)
{
	struct mp_buf b = {0};

	frame_put_notify(&b, "cancel");
	mp_put_array(&b, 1);
	mp_put_u64(&b, msgid);
	pass(client, &b);
}

/* Run turns until no request is open. */
static void
finish(void)
{
	for (int i = 0; i < 1000 && server.host->requests.pool.open > 0; i++)
		turn(&server);
	ck_assert_uint_eq(server.host->requests.pool.open, 0);
}

START_TEST(test_small_write_passes_a_burst)
{
	send_burst(BURST);
	send_call(LIGHT, 1, "put", "['k','v']");
	ck_assert(host_client_waits(server.host, HEAVY));
	finish();
	ck_assert_uint_le(
	    seen[LIGHT].heavy_before, WINDOW_FIRST / VALUE_LEN + 1);
	ck_assert_uint_eq(seen[LIGHT].ok, 1);
	ck_assert_uint_eq(seen[HEAVY].ok, BURST);
}
END_TEST

START_TEST(test_small_write_passes_transactions_on_ranges)
{
	for (unsigned i = 1; i <= 1000; i++)
		send_call(HEAVY, i, "txn", SCAN);
	send_call(LIGHT, 1, "put", "['k','v']");
	finish();
	ck_assert_uint_le(seen[LIGHT].heavy_before, 40);
	ck_assert_uint_eq(seen[HEAVY].ok, 1000);
}
END_TEST

START_TEST(test_thousands_of_small_writes_do_not_wait)
{
	for (unsigned i = 1; i <= 4000; i++)
		send_call(LIGHT, i, "put", "['k','v']");
	ck_assert(!host_has_queue(server.host));
}
END_TEST

START_TEST(test_write_does_not_time_out_while_others_succeed)
{
	const uint64_t begun_ns = server.now_ns;

	server.host->opt.request_timeout_ns = 1200 * MS;
	send_burst(BURST);
	for (int i = 0; i < 100 && seen[HEAVY].ok < BURST; i++) {
		(void)host_turn(server.host, time_of(&server));
		server.now_ns += 300 * MS; /* the sync */
		turn(&server);
	}
	ck_assert_uint_gt(server.now_ns - begun_ns, 2000 * MS);
	ck_assert_uint_eq(seen[HEAVY].ok, BURST);
}
END_TEST

START_TEST(test_waiting_write_can_be_cancelled)
{
	send_burst(BURST);
	cancel(HEAVY, BURST);
	ck_assert_uint_eq(seen[HEAVY].overloaded, 1);
	finish();
	ck_assert_uint_eq(seen[HEAVY].ok, BURST - 1);
}
END_TEST

START_TEST(test_only_the_heavy_writer_must_yield)
{
	send_burst(OVERLOAD_BYTES_MAX / VALUE_LEN / 2);
	ck_assert(!host_client_must_yield(server.host, HEAVY, 0));
	send_burst(OVERLOAD_BYTES_MAX / VALUE_LEN);
	ck_assert(host_client_must_yield(server.host, HEAVY, 0));
	ck_assert(!host_client_must_yield(server.host, LIGHT, VALUE_LEN));
	ck_assert_uint_eq(host_pause(server.host), 0);
	host_client_gone(server.host, HEAVY);
	ck_assert(!host_has_queue(server.host));
}
END_TEST

static void
send_reads(void)
{
	for (unsigned i = 1; i <= BURST; i++)
		send_call(HEAVY, i, "list", "['']");
	server.look_ns = 30 * MS; /* one read per turn */
}

START_TEST(test_waiting_read_can_be_cancelled)
{
	send_reads();
	(void)host_turn(server.host, time_of(&server));
	for (unsigned i = 2; i <= BURST; i++)
		cancel(HEAVY, i);
	ck_assert_uint_eq(seen[HEAVY].ok, 1);
	ck_assert_uint_eq(seen[HEAVY].overloaded, BURST - 1);
	ck_assert(!host_has_queue(server.host));
}
END_TEST

START_TEST(test_reads_take_few_milliseconds_of_a_turn)
{
	send_reads();
	server.host->opt.heartbeat_ns = 1000 * MS;
	server.look_ns = MS;
	(void)host_turn(server.host, time_of(&server));
	ck_assert_uint_gt(seen[HEAVY].ok, 0);
	ck_assert_uint_le(seen[HEAVY].ok, 5);
}
END_TEST

/* The state is fresh when the reads arrive, but not when their turn comes. */
START_TEST(test_waiting_read_keeps_its_limit_of_age)
{
	uint64_t fresh_ns;

	send_call(LIGHT, 1, "list", "['']");
	finish();
	fresh_ns = server.host->dispatch.fresh_ns;
	for (unsigned i = 1; i <= 3; i++)
		send_call(
		    HEAVY, i, "list", "['',{'read':'stale','max_stale':500}]");
	server.look_ns = 30 * MS;
	(void)host_turn(server.host, time_of(&server));
	ck_assert_uint_eq(seen[HEAVY].ok, 1);
	ck_assert_uint_eq(server.host->dispatch.fresh_ns, fresh_ns);
	server.now_ns += 500 * MS;
	ck_assert_uint_le(
	    host_turn(server.host, time_of(&server)), server.now_ns);
	ck_assert_uint_eq(seen[HEAVY].ok, 1);
	finish();
	ck_assert_uint_eq(seen[HEAVY].ok, 3);
	ck_assert_uint_gt(server.host->dispatch.fresh_ns, fresh_ns);
}
END_TEST

static size_t unread;

static size_t
get_unread(void *ctx, uint64_t client)
{
	(void)ctx;
	return client == HEAVY ? unread : 0;
}

START_TEST(test_reads_of_a_slow_gateway_wait_in_the_queue)
{
	server.host->opt.client_output_max = 64 << 20;
	server.host->env.client_backlog = get_unread;
	unread = 3 << 20;
	flags = HOST_GATEWAY;
	for (unsigned i = 1; i <= BURST; i++)
		send_call(HEAVY, i, "list", "['']");
	turn(&server);
	send_call(LIGHT, 1, "list", "['']");
	turn(&server);
	ck_assert_uint_eq(seen[LIGHT].ok, 1);
	ck_assert_uint_eq(seen[HEAVY].ok, 0);
	ck_assert(host_client_waits(server.host, HEAVY));
	for (unsigned i = 2; i <= BURST; i++)
		cancel(HEAVY, i);
	ck_assert_uint_eq(seen[HEAVY].overloaded, BURST - 1);
	unread = 0;
	finish();
	ck_assert_uint_eq(seen[HEAVY].ok, 1);
}
END_TEST

/* The client leaves while its reads wait for their turn, or for the leader. */
START_TEST(test_reads_end_with_their_client)
{
	send_reads();
	if (_i == 0) {
		(void)host_turn(server.host, time_of(&server));
		host_client_gone(server.host, HEAVY);
	}
	seen[HEAVY].has_left = true;
	finish();
	ck_assert_uint_eq(seen[HEAVY].ok, _i == 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("overload");
	TCase *t = tcase_create("overload");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_small_write_passes_a_burst);
	tcase_add_test(t, test_small_write_passes_transactions_on_ranges);
	tcase_add_test(t, test_thousands_of_small_writes_do_not_wait);
	tcase_add_test(t, test_write_does_not_time_out_while_others_succeed);
	tcase_add_test(t, test_waiting_write_can_be_cancelled);
	tcase_add_test(t, test_only_the_heavy_writer_must_yield);
	tcase_add_test(t, test_waiting_read_can_be_cancelled);
	tcase_add_test(t, test_reads_take_few_milliseconds_of_a_turn);
	tcase_add_test(t, test_waiting_read_keeps_its_limit_of_age);
	tcase_add_test(t, test_reads_of_a_slow_gateway_wait_in_the_queue);
	tcase_add_loop_test(t, test_reads_end_with_their_client, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}
