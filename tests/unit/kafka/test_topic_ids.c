/*
 * test_topic_ids.c - requests that name a topic by its UUID.  The test acts as
 * raftd, and so sees each call that a lookup costs.
 */
#include <check.h>
#include <unistd.h>

#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define S(text) mp_span(text, sizeof(text) - 1)
#define TRIES_MAX 10000
#define FIRST_ID 10
#define REV 20 /* of the first list */
#define LATER_ID 30
/* from the length of a Fetch response to the error of its first partition */
#define ERROR_AT (4 + 4 + 1 + 4 + 2 + 4 + 1 + KT_UUID_LEN + 1 + 4)

static struct kafka kafka;
static int client;

static uint64_t
get_test_time(const struct process *d)
{
	(void)d;
	return TIMER_MS;
}

static struct seen_call *
await_call(const char *method)
{
	for (int i = 0; i < TRIES_MAX && find_call(method) == NULL; i++) {
		(void)usleep(1000);
		run_events();
	}
	ck_assert_ptr_nonnull(find_call(method));
	return find_call(method);
}

static void
fail_call(const char *method, enum wire_status status)
{
	const struct wire_error e = {.status = status};

	end_call(await_call(method),
	    &(struct client_reply){.status = status, .error = &e});
}

/* Answer `list` or `watch.next` with the topic "t", or with none if id is 0. */
static void
report_topic(const char *method, uint64_t rev, uint64_t id)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "rev", rev);
	mp_put_kv_bool(&b, "more", false);
	mp_put_str(&b, strcmp(method, "list") == 0 ? "records" : "events");
	mp_put_array(&b, id != 0);
	if (id != 0) {
		mp_put_map(&b, 2);
		mp_put_kv_str(&b, "key", OWN_KEYS_TOPICS "t");
		mp_put_kv_u64(&b, "create_rev", id);
	}
	answer(await_call(method), &b);
}

static void
cache_topic(uint64_t id)
{
	ck_assert(partitions_add(&kafka, S("t"), S("0 0 1=2"), id, id));
	partitions_find(&kafka, S("t"))->is_created[0] = true;
}

/* Send Fetch 15 for partition 0 of the topic "t" with this ID. */
static void
send_fetch(uint64_t id)
{
	static const uint8_t zeros[32];
	struct mp_buf b = {0};

	kt_put_i32(&b, 0); /* length */
	kt_put_i16(&b, 1);
	kt_put_i16(&b, 15);
	mp_put_raw(&b, zeros, 4 + 2 + 1);	  /* rest of the header */
	mp_put_raw(&b, zeros, 4 + 4 + 4 + 1 + 8); /* limits and session */
	kt_put_varint(&b, 1 + 1);
	topic_uuid_put(&b, S("t"), id);
	kt_put_varint(&b, 1 + 1);
	mp_put_raw(&b, zeros, 4 + 4 + 8 + 4 + 8 + 4);
	mp_put_raw(&b, "\0\0\1\1\0", 5); /* tags; nothing to forget; rack */
	kt_set_i32(&b, 0, (int32_t)b.len - 4);
	ck_assert_int_eq(write(client, b.data, b.len), b.len);
	mp_buf_release(&b);
	run_events();
}

static int
await_error(void)
{
	uint8_t data[256];
	ssize_t len = -1;

	for (int i = 0; i < TRIES_MAX && len < 0; i++) {
		(void)usleep(1000);
		run_events();
		len = read(client, data, sizeof(data));
	}
	ck_assert_int_gt(len, ERROR_AT + 1);
	return data[ERROR_AT] << 8 | data[ERROR_AT + 1];
}

/* Check that the partition is read with this ID, and end the request. */
static void
expect_read(uint64_t id)
{
	const struct mp_buf *b = &await_call("stream.read")->params;
	struct mp_cur c = mp_cur(b->data, b->len);
	struct mp_map options;
	uint64_t sent = 0;
	uint32_t count;

	ck_assert_int_eq(mp_read_array(&c, &count), 0);
	while (count-- > 1)
		ck_assert_int_eq(mp_skip(&c), 0);
	ck_assert_int_eq(mp_read_mapping(&c, &options), 0);
	ck_assert_int_eq(mp_get_u64(&options, "topic_id", &sent), 0);
	ck_assert_uint_eq(sent, id);
	fail_call("stream.read", WIRE_NO_LEADER);
	ck_assert_int_eq(await_error(), KAFKA_NOT_LEADER);
}

/* Start the process, and let a first request fill the index. */
static void
setup(void)
{
	memset(&kafka, 0, sizeof(kafka));
	recorded_open(&kafka.process, &kafka_service);
	os_of(&kafka.process)->env.now_ns = get_test_time;
	timer_stop(kafka.cluster.timer);
	kafka.process.connections_max = 1;
	kafka.in_max = kafka.process.value_len_max = 4096;
	kafka.cluster.is_ready = true;
	kafka.cluster.self = 1;
	kafka.cluster.groups = 1;
	kafka.cluster.streams[0] =
	    (struct streams){.group = 2, .has_replica = true, .leader = 1};
	client = recorded_connect();
	cache_topic(FIRST_ID);
	send_fetch(FIRST_ID);
	report_topic("list", REV, FIRST_ID);
	expect_read(FIRST_ID);
}

static void
teardown(void)
{
	(void)close(client);
	recorded_close();
}

START_TEST(test_uuid_never_changes)
{
	struct mp_buf b = {0};

	topic_uuid_put(&b, S("orders"), 0x0102);
	ck_assert_mem_eq(b.data,
	    "\0\0\0\0\0\0\1\2\xb9\x8f\xc1\xbe\x4e\xc4\xb2\x14", KT_UUID_LEN);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_old_uuids_need_no_lookup)
{
	const unsigned before = call_count;

	send_fetch(FIRST_ID - 1);
	ck_assert_int_eq(await_error(), KAFKA_UNKNOWN_TOPIC_ID);
	send_fetch(FIRST_ID);
	expect_read(FIRST_ID);
	ck_assert_uint_eq(call_count, before + 1);
}
END_TEST

START_TEST(test_new_topic_is_found_in_the_changes)
{
	cache_topic(LATER_ID);
	send_fetch(LATER_ID);
	report_topic("watch.next", LATER_ID, LATER_ID);
	expect_read(LATER_ID);
	send_fetch(FIRST_ID);
	ck_assert_int_eq(await_error(), KAFKA_UNKNOWN_TOPIC_ID);
}
END_TEST

START_TEST(test_topics_are_listed_if_their_changes_are_unavailable)
{
	cache_topic(LATER_ID);
	send_fetch(LATER_ID);
	fail_call("watch.next", _i == 0 ? WIRE_COMPACTED : WIRE_TOO_LARGE);
	report_topic("list", LATER_ID, LATER_ID);
	expect_read(LATER_ID);
}
END_TEST

START_TEST(test_cached_predecessor_is_read_again)
{
	send_fetch(LATER_ID);
	report_topic("watch.next", LATER_ID, LATER_ID);
	fail_call("get", WIRE_NO_LEADER);
	ck_assert_int_eq(await_error(), KAFKA_NOT_LEADER);
}
END_TEST

START_TEST(test_lagging_replica_is_awaited)
{
	cache_topic(LATER_ID);
	send_fetch(LATER_ID);
	report_topic("watch.next", REV, 0);
	report_topic("list", LATER_ID, 0); /* revision of the leader */
	report_topic("watch.next", LATER_ID - 1, 0);
	report_topic("watch.next", LATER_ID, LATER_ID);
	expect_read(LATER_ID);
}
END_TEST

START_TEST(test_only_the_leader_can_deny_a_future_uuid)
{
	send_fetch(LATER_ID);
	report_topic("watch.next", REV, 0);
	fail_call("list", WIRE_NO_LEADER);
	ck_assert_int_eq(await_error(), KAFKA_NOT_LEADER);
	send_fetch(LATER_ID);
	report_topic("watch.next", REV, 0);
	report_topic("list", REV, 0);
	ck_assert_int_eq(await_error(), KAFKA_UNKNOWN_TOPIC_ID);
}
END_TEST

START_TEST(test_failed_update_is_a_temporary_error)
{
	send_fetch(LATER_ID);
	fail_call("watch.next", WIRE_UNREACHABLE);
	ck_assert_int_eq(await_error(), KAFKA_NOT_LEADER);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("topic_ids");
	TCase *t = tcase_create("lookup");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_uuid_never_changes);
	tcase_add_test(t, test_old_uuids_need_no_lookup);
	tcase_add_test(t, test_new_topic_is_found_in_the_changes);
	tcase_add_loop_test(
	    t, test_topics_are_listed_if_their_changes_are_unavailable, 0, 2);
	tcase_add_test(t, test_cached_predecessor_is_read_again);
	tcase_add_test(t, test_lagging_replica_is_awaited);
	tcase_add_test(t, test_only_the_leader_can_deny_a_future_uuid);
	tcase_add_test(t, test_failed_update_is_a_temporary_error);
	suite_add_tcase(s, t);
	return run_suite(s);
}
