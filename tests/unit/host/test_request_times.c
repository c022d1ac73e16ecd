/*
 * test_request_times.c - where the time of a request was spent.
 *
 * The test controls the clock and the disk of a single server.
 */
#include <check.h>
#include <errno.h>

#include "raftd/host/requests/time_report.h"
#include "tests/common/suite.h"
#include "tests/crash/memserver.h"

#define MS UINT64_C(1000000)

static struct memdisk *mem;
static struct server server;
static struct trace_context trace; /* for send_request() */

static void
setup(void)
{
	struct errtext et = {""};

	trace.parent = 0;
	mem = mem_new();
	ck_assert_msg(server_open(&server, mem, &et) == 0, "%s", et.text);
	ck_assert(becomes_leader(&server));
	turn(&server); /* complete all writes */
}

static void
teardown(void)
{
	server_close(&server);
	mem_free(mem);
}

static void
send_request(const char *method, unsigned style)
{
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, method);
	mp_put_array(&b, method[0] == 'p' ? 2 : 1);
	mp_put_str(&b, "k");
	if (method[0] == 'p')
		mp_put_bin(&b, "v", 1);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	if (trace_is_sampled(&trace))
		host_client_traced(server.host, 1, &f, style, &trace);
	else
		host_client_request(server.host, 1, &f, style);
	mp_buf_release(&b);
}

static void
turn_after(uint64_t ms)
{
	server.now_ns += ms * MS;
	(void)host_turn(server.host, time_of(&server));
}

/* Complete all disk jobs, with this duration of the sync. */
static void
complete_jobs(uint64_t sync_ms)
{
	struct job *j;

	while ((j = STAILQ_FIRST(&server.jobs)) != NULL) {
		STAILQ_REMOVE_HEAD(&server.jobs, link);
		job_run(host_wal(server.host), &j, 1);
		j->sync_ns = sync_ms * MS;
		host_stored(server.host, j);
	}
}

/* Return the time of one part in ms, or -1 if it is missing. */
static int
part_ms(enum request_part part)
{
	for (unsigned i = 0; i < server.spent.count; i++)
		if (server.spent.time[i].part == part)
			return (int)(server.spent.time[i].ns / MS);
	return -1;
}

START_TEST(test_times_of_a_write_are_reported_by_part)
{
	const struct request_times *s = &server.spent;
	uint64_t before = server.replies;

	send_request("put", HOST_EXPLAIN);
	turn_after(3);
	ck_assert_uint_eq(server.replies, before);
	server.look_ns = 2 * MS; /* time to apply an entry */
	server.now_ns += 40 * MS;
	complete_jobs(30);
	turn_after(0);
	ck_assert_uint_eq(server.replies, before + 1);
	ck_assert_int_eq(part_ms(TIME_QUEUEING), 3);
	ck_assert_int_eq(part_ms(TIME_GATHERING), 0);
	ck_assert_int_eq(part_ms(TIME_LEADER_SYNC), 40);
	ck_assert_int_eq(part_ms(TIME_APPLYING), 4);
	ck_assert_uint_eq(request_times_total_ns(s), 47 * MS);
	ck_assert_str_eq(s->method, "put");
	ck_assert_uint_eq(s->stores, 1);
	ck_assert_uint_eq(s->store[0].server, 1);
	ck_assert_uint_eq(s->store[0].after_ns, 40 * MS);
	ck_assert_uint_eq(s->store[0].sync_ns, 30 * MS);
}
END_TEST

/* Check a span.  The times are relative to the start of the request. */
static void
check_span(unsigned i, const char *name, uint64_t parent, uint64_t from_ms,
    uint64_t to_ms)
{
	const struct span *s = &server.span[i];

	ck_assert_str_eq(s->name, name);
	ck_assert_uint_eq(s->context.parent, parent);
	ck_assert_uint_eq(s->start_ns - server.span[0].start_ns, from_ms * MS);
	ck_assert_uint_eq(s->end_ns - server.span[0].start_ns, to_ms * MS);
}

START_TEST(test_spans_have_the_times_of_the_parts)
{
	const struct span *span = server.span;

	trace = (struct trace_context){.trace = {1}, .parent = 9};
	send_request("put", 0);
	turn_after(3);
	server.look_ns = 2 * MS;
	server.now_ns += 40 * MS;
	complete_jobs(30);
	turn_after(0);
	ck_assert_uint_eq(server.spans, 6);
	check_span(0, "put", 9, 0, 49);
	check_span(1, "queue", span[0].id, 0, 3);
	check_span(2, "replication", span[0].id, 3, 43);
	check_span(3, "apply", span[0].id, 43, 47);
	check_span(4, "answer", span[0].id, 47, 49);
	check_span(5, "sync", span[2].id, 13, 43);
	ck_assert_uint_eq(span[0].index, host_applied(server.host));
}
END_TEST

/* New requests are gathered while the previous batch is being written. */
START_TEST(test_gathering_and_queueing_are_separate_parts)
{
	for (int i = 0; i < 4; i++)
		send_request("put", 0);
	turn_after(5);
	complete_jobs(1);
	turn_after(0);
	send_request("put", HOST_EXPLAIN);
	server.now_ns += MS / 4;
	turn_after(0);
	ck_assert(STAILQ_EMPTY(&server.jobs));
	turn_after(1);
	complete_jobs(1);
	turn_after(7);
	ck_assert_int_eq(part_ms(TIME_QUEUEING), 0);
	ck_assert_int_eq(part_ms(TIME_GATHERING), 1);
	ck_assert_int_eq(part_ms(TIME_LEADER_SYNC), 7);
}
END_TEST

START_TEST(test_times_of_a_read_are_reported_by_part)
{
	send_request("get", HOST_EXPLAIN);
	turn_after(6);
	ck_assert_int_eq(part_ms(TIME_QUEUEING), 6);
	ck_assert_int_eq(part_ms(TIME_CONFIRMING), 0);
	ck_assert_int_eq(part_ms(TIME_APPLYING), 0);
	ck_assert_uint_eq(server.spent.stores, 0);
}
END_TEST

START_TEST(test_slow_reads_take_turns)
{
	const uint64_t before = server.replies;

	for (int i = 0; i < 3; i++)
		send_request("get", 0);
	server.look_ns = 30 * MS;
	for (unsigned i = 1; i <= 3; i++) {
		const uint64_t next_ns =
		    host_turn(server.host, time_of(&server));

		ck_assert_uint_eq(server.replies, before + i);
		ck_assert(i == 3 || next_ns <= server.now_ns);
	}
}
END_TEST

/*
 * Reads in their order of arrival, and the order of the responses.  A read is
 * its connection, and g for `get`, k for `list` of one key, or s for a scan.
 * Connection 3 is a gateway.  Each read takes 30 ms, so a read of a kind that
 * its connection has not used yet is expected to be cheaper, and passes.
 */
static const struct {
	const char *reads, *order;
} turns[] = {
    {"1s1s1s2g", "0312"},
    {"1s1s1s2s2s4g", "053142"},
    {"1s1s1g1k", "0123"},
    {"3s3s3s3k3g", "03142"},
    {"3g3g3g3s", "0312"},
    {"3g3g3s3g3g", "02134"},
    {"3s3s2g", "021"},
};

static void
send_read(uint64_t client, char kind, uint64_t msgid)
{
	struct mp_buf b = {0};
	struct frame f;

	frame_put_request(&b, msgid, kind == 'g' ? "get" : "list");
	mp_put_array(&b, 2);
	mp_put_str(&b, "k");
	mp_put_map(&b, kind == 'g' ? 0 : 2);
	if (kind != 'g') {
		mp_put_kv_bin(&b, "from", "k", 1);
		mp_put_kv_bin(&b, "to", kind == 'k' ? "k\0" : "kz", 2);
	}
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	host_client_request(
	    server.host, client, &f, client == 3 ? HOST_GATEWAY : 0);
	mp_buf_release(&b);
}

START_TEST(test_connections_take_turns_to_read)
{
	const char *reads = turns[_i].reads;
	const size_t count = strlen(reads) / 2;
	char order[8] = "";
	struct frame f;

	for (size_t i = 0; i < count; i++)
		send_read((uint64_t)(reads[2 * i] - '0'), reads[2 * i + 1], i);
	server.look_ns = 30 * MS; /* one read per turn */
	for (size_t i = 0; i < count; i++) {
		(void)host_turn(server.host, time_of(&server));
		ck_assert_int_eq(
		    frame_parse(server.reply.data, server.reply.len, &f), 0);
		order[i] = (char)('0' + f.msgid);
	}
	ck_assert_str_eq(order, turns[_i].order);
}
END_TEST

/*
 * Without a request for an explanation, the server only logs slow requests, and
 * only some of them if there are many.
 */
START_TEST(test_only_some_slow_requests_are_logged)
{
	unsigned logged = 0;

	host_set_slow(server.host, 100 * MS);
	send_request("get", 0);
	turn_after(100);
	ck_assert_uint_eq(server.spent.count, 0);
	for (int i = 0; i < 8; i++) {
		send_request("get", 0);
		turn_after(101);
		logged += server.spent.count > 0 && server.spent.is_slow;
	}
	ck_assert_uint_eq(logged, 4);
	send_request("get", 0);
	turn_after(1000);
	ck_assert(server.spent.is_slow);
	host_set_slow(server.host, 0);
	send_request("get", 0);
	turn_after(1000);
	ck_assert_uint_eq(server.spent.count, 0);
}
END_TEST

START_TEST(test_request_times_read_back)
{
	struct request_times s = {.count = 0}, back;
	struct mp_buf b;

	for (int p = 0; p < TIME_PARTS; p++)
		request_times_add(
		    &s, (enum request_part)p, 3, (uint64_t)p << 40);
	s.store[s.stores++] = (struct request_store){1, 2, 3, 4};
	mp_buf_init(&b);
	request_times_put(&b, &s);
	ck_assert_int_eq(request_times_read(mp_span(b.data, b.len), &back), 0);
	ck_assert_uint_eq(back.count, TIME_PARTS);
	ck_assert_uint_eq(
	    request_times_total_ns(&back), request_times_total_ns(&s));
	for (int p = 0; p < TIME_PARTS; p++)
		ck_assert_int_eq(back.time[p].part, p);
	ck_assert_uint_eq(back.store[0].took_ns, 3);
	for (size_t len = 0; len < b.len; len++)
		ck_assert_int_eq(
		    request_times_read(mp_span(b.data, len), &back), -EPROTO);
	/* Add more times than the array can hold. */
	for (int i = 0; i < 2 * REQUEST_TIMES_MAX; i++)
		request_times_add(&s, TIME_NETWORK, 1, 1);
	ck_assert_uint_eq(s.count, REQUEST_TIMES_MAX);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_read_that_never_gets_its_turn_is_refused_as_busy)
{
	const uint64_t before = server.replies;
	struct wire_error err;
	struct frame f;

	for (int i = 0; i < 3; i++)
		send_request("get", 0);
	server.look_ns = 30 * MS;
	(void)host_turn(server.host, time_of(&server));
	ck_assert_uint_eq(server.replies, before + 1);
	server.now_ns += server_options("", 1).request_timeout_ns;
	(void)host_turn(server.host, time_of(&server));
	ck_assert_uint_eq(server.replies, before + 3);
	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	wire_read_error(f.error, &err);
	ck_assert_int_eq(err.status, WIRE_BUSY);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("request_times");
	TCase *t = tcase_create("explain");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_times_of_a_write_are_reported_by_part);
	tcase_add_test(t, test_spans_have_the_times_of_the_parts);
	tcase_add_test(t, test_gathering_and_queueing_are_separate_parts);
	tcase_add_test(t, test_times_of_a_read_are_reported_by_part);
	tcase_add_test(t, test_slow_reads_take_turns);
	tcase_add_loop_test(t, test_connections_take_turns_to_read, 0,
	    sizeof(turns) / sizeof(turns[0]));
	tcase_add_test(t, test_only_some_slow_requests_are_logged);
	tcase_add_test(t, test_request_times_read_back);
	tcase_add_test(
	    t, test_read_that_never_gets_its_turn_is_refused_as_busy);
	suite_add_tcase(s, t);
	return run_suite(s);
}
