/*
 * test_fetch.c - Fetch: idle partitions, wakeups, and the queue of reads.  The
 * test acts as raftd, and so decides the order of all events.
 */
#include <check.h>
#include <unistd.h>

#include "raftctl/lib/wire/shared_reads.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "raftd/server/rules/access.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define S(text) mp_span(text, sizeof(text) - 1)
#define LONG_MS 50000
#define TRIES_MAX 10000
#define CLIENTS 4
#define PARTS 3
#define END 5 /* of all partitions, at revision REV */
#define REV 100
#define VALUE_LEN (1u << 20)

/* The offsets of a partition of the topic "t". */
struct offsets {
	uint64_t number, stable, end;
};

static const struct offsets all_idle[PARTS] = {
    {0, END, END}, {1, END, END}, {2, END, END}};
static struct kafka kafka;
static uint64_t clock_ns;
static int sockets[CLIENTS];

static uint64_t
get_test_time(const struct process *d)
{
	(void)d;
	return clock_ns;
}

static void
let_timers_run(void)
{
	(void)usleep(1000);
	run_events();
}

/* ---- raftd --------------------------------------------------------------- */

static unsigned
count_reads(void)
{
	unsigned count = 0;

	for (unsigned i = 0; i < call_count; i++)
		count += strcmp(calls[i].method, "stream.read") == 0;
	return count;
}

/* Return the open long poll or refresh, or NULL. */
static struct seen_call *
find_changes(bool is_poll)
{
	for (unsigned i = 0; i < call_count; i++) {
		const struct mp_buf *b = &calls[i].params;
		struct mp_cur c = mp_cur(b->data, b->len);
		struct mp_map options;
		uint64_t wait;
		uint32_t count;

		if (strcmp(calls[i].method, "stream.changes") == 0 &&
		    mp_read_array(&c, &count) == 0 && mp_skip(&c) == 0 &&
		    mp_read_mapping(&c, &options) == 0 &&
		    mp_get_u64(&options, "wait", &wait) == 0 &&
		    (wait > 0) == is_poll)
			return &calls[i];
	}
	return NULL;
}

static void
report_changes(bool is_poll, uint64_t rev, bool is_complete,
    const struct offsets *list, unsigned count)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "rev", rev);
	mp_put_kv_bool(&b, "complete", is_complete);
	mp_put_str(&b, "partitions");
	mp_put_array(&b, count);
	for (unsigned i = 0; i < count; i++) {
		mp_put_array(&b, 5);
		mp_put_str(&b, "t");
		mp_put_u64(&b, list[i].number);
		mp_put_u64(&b, 0);
		mp_put_u64(&b, list[i].stable);
		mp_put_u64(&b, list[i].end);
	}
	answer(find_changes(is_poll), &b);
	run_events();
}

static void
fail_call(struct seen_call *s, enum wire_status status)
{
	const struct wire_error e = {.status = status};

	end_call(s, &(struct client_reply){.status = status, .error = &e});
	run_events();
}

/* Answer the oldest read.  If `end` is above END, return one record. */
static void
answer_read(uint64_t end)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "start", 0);
	mp_put_kv_u64(&b, "end", end);
	mp_put_str(&b, "entries");
	mp_put_array(&b, end > END);
	if (end > END) {
		mp_put_map(&b, 2);
		mp_put_kv_u64(&b, "offset", END);
		mp_put_str(&b, "values");
		mp_put_array(&b, 1);
		mp_put_str(&b, "value");
	}
	answer(find_call("stream.read"), &b);
	run_events();
}

static void
await_reads(unsigned count)
{
	for (int i = 0; i < TRIES_MAX && count_reads() < count; i++)
		let_timers_run();
	ck_assert_uint_eq(count_reads(), count);
}

/* Give raftd-kafka new access rules. */
static void
reload_rules(const char *file)
{
	const uint64_t version = kafka.rules.wanted + 1;
	struct errtext et = {""};
	struct access *rules;
	struct mp_buf b = {0};

	ck_assert_int_eq(access_parse(file, strlen(file), &rules, &et), 0);
	access_put_rules(&b, rules, version);
	rules_release(&kafka.rules);
	kafka.rules = (struct access_rules){.wanted = version};
	ck_assert(rules_read(&kafka.rules, mp_span(b.data, b.len)));
	mp_buf_release(&b);
	access_free(rules);
}

/* ---- clients ------------------------------------------------------------- */

/* Fetch the first partitions at the offset END, as read_committed. */
static void
send_fetch(int client, int32_t parts, int32_t wait_ms)
{
	struct mp_buf b = {0};

	kt_put_i32(&b, 0); /* length */
	kt_put_i16(&b, 1);
	kt_put_i16(&b, 4); /* version */
	kt_put_i32(&b, 0);
	kt_put_str(&b, "client");
	kt_put_i32(&b, -1); /* replica */
	kt_put_i32(&b, wait_ms);
	kt_put_i32(&b, 1); /* least and most bytes */
	kt_put_i32(&b, INT32_MAX);
	kt_put_i8(&b, 1);
	kt_put_i32(&b, 1);
	kt_put_str(&b, "t");
	kt_put_i32(&b, parts);
	for (int32_t i = 0; i < parts; i++) {
		kt_put_i32(&b, i % PARTS);
		kt_put_i64(&b, END);
		kt_put_i32(&b, 1);
	}
	kt_set_i32(&b, 0, (int32_t)b.len - 4);
	ck_assert_int_eq(write(sockets[client], b.data, b.len), b.len);
	mp_buf_release(&b);
	run_events();
}

/*
 * Describe the next response: the end of each partition, with "+" if it has
 * records, or "E" and its error.  Return "" if there is no response.
 */
static const char *
next_response(int client)
{
	static char text[100];
	uint8_t data[1024];
	const ssize_t len = read(sockets[client], data, sizeof(data));
	struct kt_reader r =
	    kt_reader(mp_span(data, len > 0 ? (size_t)len : 0));
	size_t at = 0;

	text[0] = '\0';
	(void)kt_i64(&r); /* length, correlation ID, throttle time, topics */
	(void)kt_i64(&r);
	(void)kt_text(&r);
	for (int32_t i = 0, count = kt_i32(&r); i < count; i++) {
		int16_t error;
		int64_t end;

		ck_assert_int_eq(kt_i32(&r), i);
		error = kt_i16(&r);
		end = kt_i64(&r);
		(void)kt_i64(&r); /* stable offset, aborted transactions */
		(void)kt_i32(&r);
		at += (size_t)snprintf(text + at, sizeof(text) - at, "%s%d%s ",
		    error != 0 ? "E" : "", error != 0 ? error : (int)end,
		    kt_bytes(&r).len > 0 ? "+" : "");
	}
	ck_assert(len <= 0 || kt_done(&r));
	return text;
}

static void
open_kafka(void)
{
	memset(&kafka, 0, sizeof(kafka));
	recorded_open(&kafka.process, &kafka_service);
	os_of(&kafka.process)->env.now_ns = get_test_time;
	clock_ns = TIMER_MS;
	timer_stop(kafka.cluster.timer);
	kafka.process.is_unix = false; /* root would have all rights */
	kafka.process.connections_max = CLIENTS;
	kafka.in_max = kafka.process.value_len_max = VALUE_LEN;
	kafka.client_output_max = 64 * (uint64_t)VALUE_LEN;
	kafka.cluster.is_ready = true;
	kafka.cluster.self = 1;
	kafka.cluster.groups = 1;
	kafka.cluster.streams[0] = (struct streams){
	    .group = 2, .name = "s", .has_replica = true, .leader = 1};
	ck_assert(partitions_add(&kafka, S("t"), S("0 0 3=2"), 1, 1));
	partitions_find(&kafka, S("t"))->is_created[0] = true;
	for (int i = 0; i < CLIENTS; i++)
		sockets[i] = recorded_connect();
}

static void
close_kafka(void)
{
	for (int i = 0; i < CLIENTS; i++)
		(void)close(sockets[i]);
	recorded_close();
	shared_reads_close(kafka.shared_reads);
}

/* ---- idle partitions ----------------------------------------------------- */

static void
fetch_idle(int client, int32_t wait_ms)
{
	send_fetch(client, PARTS, wait_ms);
	report_changes(false, REV, true, all_idle, PARTS);
	ck_assert_uint_eq(count_reads(), 0);
}

START_TEST(test_idle_partitions_are_not_read)
{
	fetch_idle(0, 0);
	ck_assert_str_eq(next_response(0), "5 5 5 ");
}
END_TEST

START_TEST(test_each_fetch_refreshes_the_offsets)
{
	fetch_idle(0, 0);
	send_fetch(1, PARTS, 0);
	ck_assert_str_eq(next_response(1), "");
	report_changes(false, REV + 1, false, &(struct offsets){1, 6, 6}, 1);
	answer_read(6);
	ck_assert_str_eq(next_response(1), "5 6+ 5 ");
}
END_TEST

START_TEST(test_earlier_refresh_does_not_count)
{
	send_fetch(0, PARTS, 0);
	send_fetch(1, PARTS, 0);
	report_changes(false, REV, true, all_idle, PARTS);
	ck_assert_str_eq(next_response(0), "5 5 5 ");
	ck_assert_str_eq(next_response(1), "");
	report_changes(false, REV + 1, false, &(struct offsets){2, 6, 6}, 1);
	answer_read(6);
	ck_assert_str_eq(next_response(1), "5 5 6+ ");
}
END_TEST

START_TEST(test_partitions_are_read_if_the_refresh_fails)
{
	fetch_idle(0, 0);
	send_fetch(1, PARTS, 0);
	fail_call(find_changes(false), WIRE_NO_LEADER);
	ck_assert_uint_eq(count_reads(), PARTS);
}
END_TEST

static bool
limits_age(const struct seen_call *s)
{
	return memmem(s->params.data, s->params.len, "max_stale", 9) != NULL;
}

/* Without a limit, a replica that has restarted would report earlier ends. */
START_TEST(test_local_calls_limit_the_age_of_the_state)
{
	send_fetch(0, PARTS, 0);
	ck_assert(limits_age(find_changes(false)));
	fail_call(find_changes(false), WIRE_BUSY);
	ck_assert(limits_age(find_call("stream.read")));
}
END_TEST

START_TEST(test_former_leader_refuses_idle_partitions)
{
	fetch_idle(0, 0);
	kafka.cluster.streams[0].leader = 2;
	send_fetch(1, PARTS, 0);
	ck_assert_ptr_null(find_changes(false));
	fail_call(find_call("get"), WIRE_NO_LEADER);
	ck_assert_str_eq(next_response(1), "E6 E6 E6 ");
}
END_TEST

START_TEST(test_idle_partitions_need_the_right)
{
	reload_rules("* read * t/\n");
	fetch_idle(0, 0);
	reload_rules("* read * other/\n");
	send_fetch(1, PARTS, 0);
	ck_assert_ptr_null(find_changes(false));
	fail_call(find_call("access.denied"), WIRE_BUSY);
	ck_assert_str_eq(next_response(1), "E29 E29 E29 ");
}
END_TEST

START_TEST(test_raftd_checks_the_rights_after_a_reload)
{
	reload_rules("* read * t/\n");
	send_fetch(0, PARTS, 0);
	reload_rules("* read * other/\n");
	report_changes(false, REV, true, all_idle, PARTS);
	ck_assert_uint_eq(count_reads(), PARTS);
}
END_TEST

/* ---- wakeups ------------------------------------------------------------- */

START_TEST(test_only_the_changed_partition_is_read)
{
	fetch_idle(0, LONG_MS);
	report_changes(true, REV + 1, false, &(struct offsets){1, 6, 6}, 1);
	ck_assert_uint_eq(count_reads(), 1);
	answer_read(6);
	ck_assert_str_eq(next_response(0), "5 6+ 5 ");
}
END_TEST

START_TEST(test_transaction_wakes_only_at_its_end)
{
	fetch_idle(0, LONG_MS);
	report_changes(true, REV + 1, false, &(struct offsets){1, END, 6}, 1);
	ck_assert_uint_eq(count_reads(), 0);
	report_changes(true, REV + 2, false, &(struct offsets){1, 6, 6}, 1);
	ck_assert_uint_eq(count_reads(), 1);
}
END_TEST

START_TEST(test_polls_continue_beside_a_busy_partition)
{
	fetch_idle(0, LONG_MS);
	for (uint64_t n = 1; n <= 5; n++) {
		for (int i = 0; i < TRIES_MAX && find_changes(true) == NULL;
		     i++)
			let_timers_run();
		report_changes(true, REV + n, false,
		    &(struct offsets){n < 5 ? PARTS : 0, END + n, END + n}, 1);
	}
	ck_assert_uint_eq(count_reads(), 1);
}
END_TEST

START_TEST(test_deleted_partitions_wake)
{
	fetch_idle(0, LONG_MS);
	report_changes(true, REV + 1, true, all_idle, 1);
	ck_assert_uint_eq(count_reads(), PARTS - 1);
}
END_TEST

START_TEST(test_partitions_are_read_if_the_poll_fails)
{
	fetch_idle(0, LONG_MS);
	fail_call(find_changes(true), WIRE_UNREACHABLE);
	await_reads(PARTS);
}
END_TEST

/* The group has restarted, and the poll is from before the restart. */
START_TEST(test_changes_after_a_gap_are_not_applied)
{
	fetch_idle(0, LONG_MS);
	send_fetch(1, PARTS, 0);
	report_changes(false, REV - 10, true, all_idle, PARTS);
	report_changes(true, REV + 1, false, NULL, 0);
	await_reads(PARTS);
}
END_TEST

START_TEST(test_new_records_do_not_delay_a_complete_response)
{
	fetch_idle(0, LONG_MS);
	report_changes(
	    true, REV + 2, false, (struct offsets[]){{0, 6, 6}, {1, 6, 6}}, 2);
	answer_read(6);
	report_changes(true, REV + 3, false, &(struct offsets){2, 6, 6}, 1);
	answer_read(6);
	ck_assert_str_eq(next_response(0), "6+ 6+ 5 ");
}
END_TEST

/* ---- the queue of reads -------------------------------------------------- */

static void
fill_the_queue(void)
{
	kafka.client_output_max = 5 * (uint64_t)VALUE_LEN; /* two reads */
	for (int i = 0; i < CLIENTS; i++)
		send_fetch(i, 1, 0);
	ck_assert_uint_eq(count_reads(), 2);
}

START_TEST(test_reads_start_in_order)
{
	fill_the_queue();
	for (int i = 0; i < CLIENTS; i++) {
		ck_assert_uint_le(count_reads(), 2);
		answer_read(6);
		ck_assert_str_eq(next_response(i), "6+ ");
	}
}
END_TEST

START_TEST(test_disconnected_clients_free_their_places)
{
	fill_the_queue();
	for (int i = 0; i < CLIENTS - 1; i++) {
		(void)close(sockets[i]);
		sockets[i] = -1;
	}
	run_events();
	ck_assert_uint_eq(count_reads(), 2);
	answer_read(6);
	answer_read(6);
	ck_assert_uint_eq(count_reads(), 1);
	answer_read(6);
	ck_assert_str_eq(next_response(CLIENTS - 1), "6+ ");
}
END_TEST

/* The limit of the memory, and the reserve of usage.h. */
#define ALL_MEMORY (PROCESS_OUTPUT_MAX / 2 * 3)

/* Pretend that the first client has a huge response to read. */
static void
fill_the_memory(size_t len)
{
	struct conn *c = TAILQ_FIRST(&kafka.process.conns);

	c->is_writing = true;
	c->output_counted = kafka.process.output_bytes = len;
}

START_TEST(test_small_client_reads_while_memory_is_full)
{
	fill_the_memory(PROCESS_OUTPUT_MAX);
	send_fetch(1, 1, 0);
	await_reads(1);
	ck_assert_uint_eq(kafka.process.connections, CLIENTS);
}
END_TEST

START_TEST(test_partitions_of_a_request_count_as_input)
{
	send_fetch(1, 1, 0);
	await_reads(1);
	ck_assert_uint_gt(kafka.input_bytes, sizeof(struct part));
	answer_read(0);
	ck_assert_str_ne(next_response(1), "");
	ck_assert_uint_eq(kafka.input_bytes, 0);
}
END_TEST

START_TEST(test_stalled_client_makes_room)
{
	fill_the_memory(ALL_MEMORY);
	send_fetch(1, 1, 0);
	clock_ns += 1000 * TIMER_MS;
	for (int i = 0; i < 30; i++)
		let_timers_run();
	ck_assert_uint_eq(count_reads(), 0);
	clock_ns += 3000 * TIMER_MS;
	await_reads(1);
	ck_assert_uint_eq(kafka.process.connections, CLIENTS - 1);
}
END_TEST

START_TEST(test_fetch_without_a_turn_is_empty)
{
	const char *response = "";

	kafka.process.output_bytes = ALL_MEMORY;
	send_fetch(0, 1, 0);
	clock_ns += 11000 * TIMER_MS;
	for (int i = 0; i < TRIES_MAX && *response == '\0'; i++) {
		let_timers_run();
		response = next_response(0);
	}
	ck_assert_str_eq(response, "-1 ");
	ck_assert_uint_eq(count_reads(), 0);
}
END_TEST

START_TEST(test_large_response_is_dropped_beyond_the_memory_limit)
{
	kafka.process.output_bytes = 2 * (size_t)PROCESS_OUTPUT_MAX;
	fetch_idle(0, 0);
	ck_assert_str_eq(next_response(0), "5 5 5 ");
	send_fetch(1, 1000, 0);
	report_changes(false, REV, false, NULL, 0);
	ck_assert_uint_eq(kafka.process.connections, CLIENTS - 1);
}
END_TEST

/* ---- shared buffers ------------------------------------------------------ */

static bool
asks_for_places(const struct seen_call *s)
{
	return memmem(s->params.data, s->params.len, "shared", 6) != NULL;
}

/* raftd has taken back the buffer that its reply names. */
START_TEST(test_read_is_repeated_without_shared_buffers)
{
	const int fd = shared_reads_create();
	struct mp_buf b = {0};

	kafka.shared_reads = shared_reads_open(fd, false);
	(void)close(fd);
	send_fetch(0, 1, 0);
	ck_assert(asks_for_places(find_call("stream.read")));
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "start", 0);
	mp_put_kv_u64(&b, "end", 6);
	mp_put_str(&b, "entries");
	mp_put_array(&b, 1);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "offset", END);
	mp_put_str(&b, "data_at");
	mp_put_array(&b, 3);
	for (int i = 0; i < 3; i++)
		mp_put_u64(&b, 1);
	answer(find_call("stream.read"), &b);
	run_events();
	ck_assert_str_eq(next_response(0), "");
	ck_assert(!asks_for_places(find_call("stream.read")));
	answer_read(6);
	ck_assert_str_eq(next_response(0), "6+ ");
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("fetch");
	TCase *t = tcase_create("fetch");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, open_kafka, close_kafka);
	tcase_add_test(t, test_idle_partitions_are_not_read);
	tcase_add_test(t, test_each_fetch_refreshes_the_offsets);
	tcase_add_test(t, test_earlier_refresh_does_not_count);
	tcase_add_test(t, test_partitions_are_read_if_the_refresh_fails);
	tcase_add_test(t, test_local_calls_limit_the_age_of_the_state);
	tcase_add_test(t, test_former_leader_refuses_idle_partitions);
	tcase_add_test(t, test_idle_partitions_need_the_right);
	tcase_add_test(t, test_raftd_checks_the_rights_after_a_reload);
	tcase_add_test(t, test_only_the_changed_partition_is_read);
	tcase_add_test(t, test_transaction_wakes_only_at_its_end);
	tcase_add_test(t, test_polls_continue_beside_a_busy_partition);
	tcase_add_test(t, test_deleted_partitions_wake);
	tcase_add_test(t, test_partitions_are_read_if_the_poll_fails);
	tcase_add_test(t, test_changes_after_a_gap_are_not_applied);
	tcase_add_test(t, test_new_records_do_not_delay_a_complete_response);
	tcase_add_test(t, test_reads_start_in_order);
	tcase_add_test(t, test_disconnected_clients_free_their_places);
	tcase_add_test(t, test_small_client_reads_while_memory_is_full);
	tcase_add_test(t, test_stalled_client_makes_room);
	tcase_add_test(t, test_partitions_of_a_request_count_as_input);
	tcase_add_test(t, test_fetch_without_a_turn_is_empty);
	tcase_add_test(
	    t, test_large_response_is_dropped_beyond_the_memory_limit);
	tcase_add_test(t, test_read_is_repeated_without_shared_buffers);
	suite_add_tcase(s, t);
	return run_suite(s);
}
