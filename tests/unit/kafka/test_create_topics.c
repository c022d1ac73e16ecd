/*
 * test_create_topics.c - create a topic whose name is in use.  The test acts as
 * raftd, and so decides the order of all events.
 */
#include <check.h>
#include <unistd.h>

#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define S(text) mp_span(text, sizeof(text) - 1)
#define TRIES_MAX 2000
#define REV 10
#define TIMEOUT_MS 30000

static struct kafka kafka;
static int client;
static uint64_t now_ns;
static bool has_note; /* an earlier topic "t" is being removed */

static uint64_t
read_test_clock(const struct process *d)
{
	(void)d;
	return now_ns;
}

static void
open_kafka(void)
{
	memset(&kafka, 0, sizeof(kafka));
	recorded_open(&kafka.process, &kafka_service);
	os_of(&kafka.process)->env.now_ns = read_test_clock;
	now_ns = 0;
	has_note = false;
	timer_stop(kafka.cluster.timer);
	kafka.process.connections_max = 1;
	kafka.in_max = kafka.process.value_len_max = 4096;
	kafka.cluster.is_ready = true;
	kafka.cluster.self = 1;
	kafka.cluster.groups = 1;
	kafka.cluster.streams[0] =
	    (struct streams){.group = 2, .has_replica = true, .leader = 1};
	client = recorded_connect();
}

static void
close_kafka(void)
{
	(void)close(client);
	recorded_close();
}

/* Send CreateTopics 0 for the topic "t". */
static void
send_create(int32_t parts)
{
	struct mp_buf b = {0};

	kt_put_i32(&b, 0); /* length */
	kt_put_i16(&b, 19);
	kt_put_i16(&b, 0); /* version */
	kt_put_i32(&b, 0);
	kt_put_str(&b, "client");
	kt_put_i32(&b, 1);
	kt_put_str(&b, "t");
	kt_put_i32(&b, parts);
	kt_put_i16(&b, -1); /* replicas */
	kt_put_i32(&b, 0);  /* assignments and settings */
	kt_put_i32(&b, 0);
	kt_put_i32(&b, TIMEOUT_MS); /* timeout */
	kt_set_i32(&b, 0, (int32_t)b.len - 4);
	ck_assert_int_eq(write(client, b.data, b.len), b.len);
	mp_buf_release(&b);
}

static bool
names_note(const struct seen_call *s)
{
	const struct mp_span key = S("removed/2/t");

	return memmem(s->params.data, s->params.len, key.p, key.len) != NULL;
}

/* Answer a call like a cluster that has no topic, and refuses transactions. */
static void
answer_nothing(struct seen_call *s)
{
	struct mp_buf b = {0};

	if (strcmp(s->method, "get") == 0 && has_note && names_note(s)) {
		mp_put_map(&b, 2);
		mp_put_kv_str(&b, "value", "");
		mp_put_kv_u64(&b, "mod_rev", REV);
	} else if (strcmp(s->method, "get") == 0) {
		mp_put_nil(&b);
	} else {
		mp_put_map(&b, 2);
		mp_put_kv_bool(&b, "succeeded", false);
		mp_put_kv_u64(&b, "rev", REV);
	}
	answer(s, &b);
}

/* Answer all other calls until the process calls this method. */
static struct seen_call *
answer_until(const char *method)
{
	for (int i = 0; i < TRIES_MAX && find_call(method) == NULL; i++) {
		for (unsigned n = call_count; n-- > 0;)
			if (calls[n].method[0] != '\0')
				answer_nothing(&calls[n]);
		(void)usleep(1000);
		run_events();
	}
	ck_assert_ptr_nonnull(find_call(method));
	return find_call(method);
}

START_TEST(test_creation_waits_for_its_own_note_until_its_timeout)
{
	uint8_t data[64];
	ssize_t len;

	has_note = true;
	send_create(1);
	for (int i = 0; i < 25; i++) {
		ck_assert(names_note(answer_until("watch.next")));
		now_ns += 1000 * TIMER_MS;
		answer_nothing(find_call("watch.next"));
	}
	(void)answer_until("watch.next");
	now_ns += TIMEOUT_MS * TIMER_MS;
	answer_nothing(answer_until("txn"));
	answer_nothing(answer_until("get"));
	run_events();
	ck_assert_ptr_null(find_call("get"));
	len = read(client, data, sizeof(data));
	ck_assert_int_gt(len, 0);
	ck_assert_int_eq(data[len - 1], KAFKA_TOPIC_EXISTS);
}
END_TEST

START_TEST(test_topic_of_another_client_gets_no_partitions)
{
	struct seen_call *wait;
	uint8_t data[64];
	ssize_t len;

	send_create(3);
	wait = answer_until("watch.next");
	ck_assert(partitions_add(&kafka, S("t"), S("0 0 1=2"), REV, REV));
	answer_nothing(wait);
	run_events();
	ck_assert_ptr_null(find_call("txn"));
	len = read(client, data, sizeof(data));
	ck_assert_int_gt(len, 0);
	ck_assert_int_eq(data[len - 1], KAFKA_TOPIC_EXISTS);
}
END_TEST

static bool
handles_note_after(uint64_t ms, struct mp_span name)
{
	now_ns += ms * TIMER_MS;
	return removal_handle_note(&kafka, name, S(""), REV);
}

/* Without its note, a new topic would get the records of the deleted one. */
START_TEST(test_note_is_dropped_only_if_its_group_stays_unknown)
{
	kafka.cluster.first_leader = 1;
	kafka.cluster.streams[0].leader = -1;
	for (int i = 0; i < 20; i++)
		ck_assert(!handles_note_after(1000, S("2/t")));
	ck_assert(!handles_note_after(0, S("3/t")));
	ck_assert(!handles_note_after(5000, S("3/t")));
	ck_assert_ptr_null(find_call("txn"));
	ck_assert(handles_note_after(1, S("3/t")));
	ck_assert_ptr_nonnull(find_call("txn"));
}
END_TEST

static bool
needs_defaults(struct mp_span record, uint64_t rev)
{
	const struct mp_span key = S(DEFAULTS_KEY);
	struct mp_buf b;

	ck_assert(partitions_add(&kafka, S("t"), record, rev, REV));
	if (!defaults_put_update(&b, &kafka, partitions_find(&kafka, S("t"))))
		return false;
	/* The write must fail if the defaults have changed again. */
	ck_assert_ptr_nonnull(memmem(b.data, b.len, key.p, key.len));
	mp_buf_release(&b);
	return true;
}

START_TEST(test_only_a_topic_without_a_value_gets_the_newest_default)
{
	ck_assert(!needs_defaults(S("604800000 0 1=2"), REV));
	defaults_read(&kafka, S("9 0"), 5);
	ck_assert(needs_defaults(S("604800000 00 1=2"), REV + 1));
	ck_assert(!needs_defaults(S("7 00 1=2"), REV + 2));
	defaults_read(&kafka, S("1 0"), 4); /* a stale read */
	ck_assert(!needs_defaults(
	    S("9 00 given=inherited:retention.ms; 1=2"), REV + 3));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("create_topics");
	TCase *t = tcase_create("races");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, open_kafka, close_kafka);
	tcase_add_test(
	    t, test_creation_waits_for_its_own_note_until_its_timeout);
	tcase_add_test(t, test_topic_of_another_client_gets_no_partitions);
	tcase_add_test(t, test_note_is_dropped_only_if_its_group_stays_unknown);
	tcase_add_test(
	    t, test_only_a_topic_without_a_value_gets_the_newest_default);
	suite_add_tcase(s, t);
	return run_suite(s);
}
