/*
 * test_lost_groups.c - where a server sends its clients while it or another
 * server has no majority.  The test acts as raftd, and controls the time.
 */
#include <check.h>
#include <unistd.h>

#include "raftd/gateway_common/connection.h"
#include "raftd/kafka/api.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "raftd/kafka/send_away.h"
#include "raftd/kafka/topics/listed_replicas.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define TRIES_MAX 10000
#define SERVERS 3
#define SELF 2
#define LEADER 3 /* has no Kafka address */
#define ELECTION_MS 1000
#define LOST_MS (CLUSTER_LOST_ELECTIONS * ELECTION_MS)
#define FETCH 1
#define METADATA 3
#define API_VERSIONS 18

static struct kafka kafka;
static struct streams *const group = &kafka.cluster.streams[0];
static uint64_t now_ms;
static unsigned learner; /* a member of the stream group, or 0 */

static uint64_t
get_test_time(const struct process *d)
{
	(void)d;
	return now_ms * TIMER_MS;
}

static void
answer_status(uint64_t leader)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "id", SELF);
	mp_put_kv_str(&b, "cluster", "test");
	mp_put_kv_u64(&b, "leader", leader);
	ck_assert_ptr_nonnull(find_call("status"));
	answer(find_call("status"), &b);
}

/* Let both groups report this leader after a pause.  0 means no leader. */
static void
report_leader(uint64_t pause_ms, uint64_t leader)
{
	const struct wire_error e = {.status = WIRE_TIMEOUT};
	const unsigned first = call_count;

	now_ms += pause_ms;
	cluster_poll_servers(&kafka, true);
	/* Keep the servers and the groups of setup(). */
	for (unsigned i = first; i < call_count; i++)
		if (strcmp(calls[i].method, "status") != 0)
			end_call(
			    &calls[i], &(struct client_reply){
					   .status = e.status, .error = &e});
	answer_status(leader);
	cluster_poll_streams(&kafka, false);
	answer_status(leader);
}

/* Report the members of the stream group.  Only one can be out of sync. */
static void
report_members(unsigned behind)
{
	struct mp_buf b = {0};

	mp_put_array(&b, SERVERS);
	for (unsigned id = 1; id <= SERVERS; id++) {
		mp_put_map(&b, 5);
		mp_put_kv_u64(&b, "id", id);
		mp_put_kv_bool(&b, "can_lead", id != behind && id != learner);
		mp_put_kv_bool(&b, "in_sync", id != behind);
		mp_put_kv_bool(&b, "voter", id != learner);
		mp_put_kv_str(&b, "address", kafka.cluster.broker[id - 1].peer);
	}
	ck_assert_ptr_nonnull(find_call("members"));
	answer(find_call("members"), &b);
}

/* Send ApiVersions 0 or Metadata 1, and wait for the response. */
static void
exchange(int client, int16_t key)
{
	struct mp_buf b = {0};
	uint8_t data[4096];
	ssize_t len = -1;

	kt_put_i32(&b, 0); /* length */
	kt_put_i16(&b, key);
	kt_put_i16(&b, (int16_t)(key == METADATA));
	kt_put_i32(&b, 1); /* correlation */
	kt_put_i16(&b, 0); /* name of the client */
	if (key == METADATA)
		kt_put_i32(&b, 0); /* no topics */
	kt_set_i32(&b, 0, (int32_t)b.len - 4);
	ck_assert_int_eq(write(client, b.data, b.len), b.len);
	mp_buf_release(&b);
	for (int i = 0; i < TRIES_MAX && len < 0; i++) {
		(void)usleep(1000);
		run_events();
		if (find_call("status") != NULL)
			answer_status(0);
		len = read(client, data, sizeof(data));
	}
	ck_assert_int_gt(len, 0);
}

static bool
is_closed_after(uint64_t pause_ms)
{
	now_ms += pause_ms;
	send_clients_away(&kafka);
	return TAILQ_FIRST(&kafka.process.conns)->is_dead;
}

static void
setup(void)
{
	struct cluster *c = &kafka.cluster;

	memset(&kafka, 0, sizeof(kafka));
	now_ms = 1;
	learner = 0;
	recorded_open(&kafka.process, &kafka_service);
	os_of(&kafka.process)->env.now_ns = get_test_time;
	timer_stop(c->timer);
	kafka.process.connections_max = 1;
	kafka.in_max = kafka.process.value_len_max = 4096;
	kafka.election_ms = ELECTION_MS;
	c->is_ready = true;
	c->self = SELF;
	c->groups = 1;
	*group = (struct streams){.group = 2, .leader = -1};
	for (int32_t id = 1; id <= SERVERS; id++)
		c->broker[c->brokers++] = (struct broker){.node = id,
		    .address.port = id == LEADER ? 0 : 9092,
		    .is_up = true,
		    .peer = {(char)('0' + id)}};
}

START_TEST(test_replica_in_sync_replaces_a_leader_without_kafka)
{
	report_leader(0, LEADER);
	report_members(_i);
	ck_assert_int_eq(group->leader, _i == 1 ? SELF : 1);
}
END_TEST

START_TEST(test_group_accepts_partitions_until_it_is_lost)
{
	report_leader(0, SELF);
	report_members(0);
	report_leader(0, 0);
	report_leader(LOST_MS - 1, 0);
	ck_assert(cluster_accepts_partitions(&kafka, group));
	report_leader(1, 0);
	ck_assert(!cluster_accepts_partitions(&kafka, group));
}
END_TEST

/* The note has no member IDs, so the first status names an unknown leader. */
START_TEST(test_new_group_accepts_partitions_before_its_members_are_known)
{
	cluster_read_note(&kafka, mp_span("2", 1), mp_span("1 1,2,3", 7));
	report_leader(0, 1);
	ck_assert(cluster_accepts_partitions(&kafka, group));
}
END_TEST

/* Return the listed replicas, with one decimal digit for each server. */
static int
listed(unsigned factor)
{
	struct listed_replicas list;
	int digits = 0;

	replicas_choose(&list, group, factor);
	for (unsigned i = 0; i < list.count; i++)
		digits = 10 * digits + list.node[i];
	return digits;
}

START_TEST(test_replica_that_is_behind_is_listed_last)
{
	report_leader(0, SELF);
	report_members(1);
	ck_assert_int_eq(listed(1), 2);
	ck_assert_int_eq(listed(2), 23);
	ck_assert_int_eq(listed(4), 231);
	ck_assert_int_eq(listed(0), 231);
}
END_TEST

START_TEST(test_learner_is_not_listed_by_any_server)
{
	struct mp_span note;
	struct mp_cur c;
	uint32_t count;

	learner = 1;
	report_leader(0, SELF);
	report_members(0);
	ck_assert_int_eq(listed(3), 23);
	/* Read the leader's note as a server without a replica does. */
	ck_assert_ptr_nonnull(find_call("put"));
	c = mp_cur(find_call("put")->params.data, find_call("put")->params.len);
	ck_assert_int_eq(mp_read_array(&c, &count), 0);
	ck_assert_int_eq(mp_skip(&c), 0);
	ck_assert_int_eq(mp_read_bytes(&c, &note), 0);
	group->has_replica = false;
	cluster_read_note(&kafka, mp_span("2", 1), note);
	ck_assert_uint_eq(group->replicas, SERVERS);
	ck_assert_int_eq(listed(3), 23);
}
END_TEST

START_TEST(test_servers_name_the_same_controller)
{
	for (int32_t self = 1; self <= SELF; self++) {
		kafka.cluster.self = self;
		kafka.cluster.first_leader = SELF;
		ck_assert_int_eq(cluster_controller(&kafka), SELF);
		kafka.cluster.first_leader = LEADER;
		ck_assert_int_eq(cluster_controller(&kafka), 1);
		kafka.cluster.first_leader = -1;
		ck_assert_int_eq(cluster_controller(&kafka), self);
	}
}
END_TEST

/* Report the servers after a pause.  A negative time means no contact. */
static bool
is_listed_after(uint64_t pause_ms, int contact_ms)
{
	struct mp_buf b = {0};

	now_ms += pause_ms;
	cluster_poll_servers(&kafka, true);
	mp_put_array(&b, 1);
	mp_put_map(&b, 6);
	mp_put_kv_u64(&b, "id", 1);
	mp_put_kv_str(&b, "address", "1");
	mp_put_kv_str(&b, "kafka", "one:9092");
	mp_put_kv_str(&b, "role", "voter");
	mp_put_kv_bool(&b, "voter", true);
	if (contact_ms < 0)
		mp_put_kv_nil(&b, "contact_ms");
	else
		mp_put_kv_u64(&b, "contact_ms", (uint64_t)contact_ms);
	answer(find_call("members"), &b);
	return cluster_is_usable(&kafka, cluster_broker(&kafka, 1));
}

START_TEST(test_server_is_listed_for_five_seconds_after_its_last_contact)
{
	ck_assert(!is_listed_after(0, -1));
	ck_assert(is_listed_after(1000, 1000));
	ck_assert(is_listed_after(1000, -1));
	ck_assert(is_listed_after(2999, -1));
	ck_assert(!is_listed_after(1, -1));
	ck_assert(is_listed_after(1000, 4999));
	ck_assert(!is_listed_after(1, 5000));
}
END_TEST

static bool
is_refused(int16_t key)
{
	struct request r = {.kafka = &kafka, .api = api_table};

	while (r.api->key != key)
		r.api++;
	return send_away_refuses(&r);
}

START_TEST(test_server_without_a_replica_only_names_other_servers)
{
	struct cluster *c = &kafka.cluster;

	c->first_leader = 1;
	ck_assert(!is_refused(FETCH));
	now_ms += 60000;
	group->failures = CLUSTER_FAILURES;
	group->replicas = 1;
	group->replica[0].node = 1;
	ck_assert(is_refused(FETCH));
	ck_assert(!is_refused(METADATA));
	/* The only replica is down, so the client needs its next address. */
	c->first_leader = LEADER;
	c->broker[0].is_up = false;
	ck_assert(is_refused(METADATA));
	ck_assert(!is_refused(API_VERSIONS));
}
END_TEST

START_TEST(test_separate_elections_do_not_add_up)
{
	for (int i = 0; i < 3; i++) {
		report_leader(LOST_MS, 0);
		report_leader(LOST_MS - 1, 0);
		ck_assert(cluster_leads(&kafka, group));
		ck_assert(!kafka.cluster.is_cut_off);
		report_leader(LOST_MS, SELF);
		report_members(0);
	}
}
END_TEST

START_TEST(test_slow_client_gets_its_metadata)
{
	const int client = recorded_connect();

	report_leader(0, 0);
	report_leader(LOST_MS, 0);
	ck_assert(kafka.cluster.is_cut_off);
	exchange(client, API_VERSIONS);
	ck_assert(!is_closed_after(1000));
	exchange(client, METADATA);
	ck_assert(!is_closed_after(1));
	ck_assert(is_closed_after(1000));
	(void)close(client);
}
END_TEST

static void
skip_listening(struct process *d)
{
	(void)d;
}

static bool
accepts_clients_after_poll(void)
{
	timer_fire(kafka.cluster.timer);
	run_events();
	return kafka.process.is_open;
}

START_TEST(test_clients_are_accepted_once_the_groups_are_known)
{
	os_of(&kafka.process)->env.listen = skip_listening;
	kafka.process.is_open = false;
	group->has_replica = true;
	ck_assert(!accepts_clients_after_poll());
	kafka.cluster.is_read = true;
	ck_assert(accepts_clients_after_poll());
}
END_TEST

/* ---- sleep --------------------------------------------------------------- */

/* Run the next poll without waiting, and answer its calls for the status. */
static void
poll_once(uint64_t leader)
{
	kafka.cluster.timer->cb(&kafka);
	timer_stop(kafka.cluster.timer);
	while (find_call("status") != NULL)
		answer_status(leader);
}

/* Return true if the process sleeps after some polls. */
static bool
falls_asleep(uint64_t leader)
{
	for (int i = 0; i < 31 && !kafka.cluster.is_asleep; i++)
		poll_once(leader);
	return kafka.cluster.is_asleep;
}

START_TEST(test_process_sleeps_until_a_notice)
{
	unsigned before;

	report_leader(0, SELF);
	report_members(0);
	ck_assert(falls_asleep(SELF));
	before = call_count;
	poll_once(SELF);
	ck_assert_uint_eq(call_count, before);
	kafka_service.on_notice(NULL, &kafka.process);
	run_events();
	ck_assert_ptr_nonnull(find_call("status"));
	ck_assert(!falls_asleep(0));
}
END_TEST

/* Answer the list of notes with one key. */
static void
report_note(const char *key)
{
	struct mp_buf b = {0};
	struct seen_call *s = calls;

	while (s < calls + call_count &&
	       (s->call.ctx != &kafka.cluster.notes || s->method[0] == '\0'))
		s++;
	ck_assert(s < calls + call_count);
	mp_put_map(&b, 1);
	mp_put_str(&b, "records");
	mp_put_array(&b, 1);
	mp_put_map(&b, 3);
	mp_put_kv_str(&b, "key", key);
	mp_put_kv_str(&b, "value", "");
	mp_put_kv_u64(&b, "mod_rev", 1);
	answer(s, &b);
}

START_TEST(test_only_an_unfinished_note_prevents_sleep)
{
	report_leader(0, SELF);
	report_members(0);
	for (int i = 0; i < 31 && !kafka.cluster.is_asleep; i++) {
		poll_once(SELF);
		report_note(_i ? OWN_KEYS_REMOVED "9/t" : OWN_KEYS_REMOVALS);
	}
	ck_assert(kafka.cluster.is_asleep == !_i);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("lost groups");
	TCase *t = tcase_create("directions");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, recorded_close);
	tcase_add_loop_test(t,
	    test_replica_in_sync_replaces_a_leader_without_kafka, 0, SERVERS);
	tcase_add_test(t, test_group_accepts_partitions_until_it_is_lost);
	tcase_add_test(
	    t, test_new_group_accepts_partitions_before_its_members_are_known);
	tcase_add_test(t, test_replica_that_is_behind_is_listed_last);
	tcase_add_test(t, test_learner_is_not_listed_by_any_server);
	tcase_add_test(t, test_servers_name_the_same_controller);
	tcase_add_test(
	    t, test_server_without_a_replica_only_names_other_servers);
	tcase_add_test(
	    t, test_server_is_listed_for_five_seconds_after_its_last_contact);
	tcase_add_test(t, test_separate_elections_do_not_add_up);
	tcase_add_test(t, test_slow_client_gets_its_metadata);
	tcase_add_test(t, test_clients_are_accepted_once_the_groups_are_known);
	tcase_add_test(t, test_process_sleeps_until_a_notice);
	tcase_add_loop_test(
	    t, test_only_an_unfinished_note_prevents_sleep, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}
