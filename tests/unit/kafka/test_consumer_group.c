/*
 * test_consumer_group.c - groups of Kafka consumers: generations, leaders, and
 * members that disappear.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/coordinator/group_record.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "tests/common/suite.h"

#define SESSION 10000
#define REBALANCE 60000

/* A request and the response to it. */
struct asked {
	bool is_done;
	enum kafka_error error;
	int32_t generation;
	char id[64], leader[64], assignment[64];
	unsigned members;
};

static struct consumer_groups *ms;
static struct mp_buf protocols;
static struct mp_buf stored; /* last record that store() wrote */
static uint64_t now;
static bool needs_id; /* JoinGroup has version 4 or later */

static struct mp_span
text(const char *s)
{
	return mp_span(s, strlen(s));
}

static void
copy(char *out, struct mp_span s)
{
	ck_assert_uint_lt(s.len, 64);
	memcpy(out, s.p, s.len);
	out[s.len] = '\0';
}

static void
on_joined(void *waiter, enum kafka_error error, const struct group *g,
    const struct member *m, struct mp_span leader)
{
	struct asked *a = waiter;

	ck_assert(!a->is_done);
	a->is_done = true;
	a->error = error;
	ck_assert((m != NULL) == (error == KAFKA_NONE));
	if (m == NULL)
		return;
	a->generation = g->generation;
	a->members = g->count;
	copy(a->id, consumer_groups_text(&m->id));
	copy(a->leader, leader);
}

static void
on_synced(void *waiter, enum kafka_error error, struct mp_span assignment)
{
	struct asked *a = waiter;

	ck_assert(!a->is_done);
	a->is_done = true;
	a->error = error;
	copy(a->assignment, assignment);
}

static const struct consumer_groups_events events = {on_joined, on_synced};

static void
setup(void)
{
	now = 1000000;
	needs_id = false;
	ms = consumer_groups_new(&events);
	mp_buf_init(&protocols);
	kt_put_str(&protocols, "range");
	kt_put_bytes(&protocols, text("topics"));
}

static void
teardown(void)
{
	consumer_groups_free(ms);
	mp_buf_release(&protocols);
	mp_buf_release(&stored);
}

static void
join_as(struct asked *a, const char *id, const char *instance, const char *new)
{
	const struct join j = {.group = text("g"),
	    .member = text(id),
	    .instance = text(instance),
	    .type = text("consumer"),
	    .new_id = text(new),
	    .needs_id = needs_id,
	    .protocols = mp_span(protocols.data, protocols.len),
	    .protocol_count = 1,
	    .session_ms = SESSION,
	    .rebalance_ms = REBALANCE};

	*a = (struct asked){.error = KAFKA_NONE};
	consumer_groups_join(ms, &j, a, now);
}

/* Join again as the member `id`, or as a new member that gets this ID. */
static void
join(struct asked *a, const char *id)
{
	const bool is_member =
	    consumer_groups_heartbeat(ms, text("g"), text(id), text(""), -1,
		now) != KAFKA_UNKNOWN_MEMBER;

	join_as(a, is_member ? id : "", "", id);
}

/* Store the group if it has changed, as the coordinator does. */
static void
store(void)
{
	const struct group *g = consumer_groups_begin_store(ms, text("g"));

	if (g == NULL)
		return;
	mp_buf_reset(&stored);
	group_record_put(&stored, g, 1000);
	consumer_groups_end_store(ms, text("g"), g->generation, STORE_DONE);
}

/* Replace the groups with those that a new coordinator would load. */
static void
change_coordinator(void)
{
	struct mp_cur c = mp_cur(stored.data, stored.len);
	struct mp_span record;

	consumer_groups_free(ms);
	ms = consumer_groups_new(&events);
	ck_assert_int_eq(mp_read_bytes(&c, &record), 0);
	group_record_restore(ms, text("g"), record, now);
}

static void
sync_as(struct asked *a, const char *id, int32_t generation, const char *to,
    const char *part)
{
	struct mp_buf b;

	mp_buf_init(&b);
	if (to != NULL) {
		kt_put_str(&b, to);
		kt_put_bytes(&b, text(part));
	}
	*a = (struct asked){.error = KAFKA_NONE};
	consumer_groups_sync(ms, text("g"), text(id), text(""), generation,
	    mp_span(b.data, b.len), to != NULL, a, now);
	mp_buf_release(&b);
	store();
}

static enum kafka_error
send_heartbeat(const char *id, int32_t generation)
{
	return consumer_groups_heartbeat(
	    ms, text("g"), text(id), text(""), generation, now);
}

static void
pass_time(uint64_t ms_passed)
{
	now += ms_passed;
	consumer_groups_tick(ms, now);
	store();
}

/* Create a stable group of two members; a is the leader. */
static int32_t
start_group_of_two(void)
{
	struct asked a, b;

	join(&a, "a");
	join(&b, "b");
	ck_assert(!a.is_done && !b.is_done);
	pass_time(GROUPS_INITIAL_DELAY_MS);
	ck_assert(a.is_done && b.is_done);
	ck_assert_str_eq(a.leader, "a");
	ck_assert_str_eq(b.leader, "a");
	ck_assert_uint_eq(a.members, 2);
	sync_as(&b, "b", b.generation, NULL, NULL);
	ck_assert(!b.is_done);
	sync_as(&a, "a", 1, "b", "0-3");
	ck_assert(a.is_done && b.is_done);
	ck_assert_str_eq(a.assignment, "");
	ck_assert_str_eq(b.assignment, "0-3");
	return 1;
}

START_TEST(test_new_coordinator_keeps_members_and_assignments)
{
	int32_t generation = start_group_of_two();
	struct asked b;

	change_coordinator();
	/* A client may need its whole session to notice the change. */
	pass_time(SESSION + 10000 - 1);
	ck_assert_int_eq(send_heartbeat("b", generation), KAFKA_NONE);
	ck_assert_int_eq(send_heartbeat("c", generation), KAFKA_UNKNOWN_MEMBER);
	sync_as(&b, "b", generation, NULL, NULL);
	ck_assert_str_eq(b.assignment, "0-3");
	pass_time(2);
	ck_assert_int_eq(send_heartbeat("a", generation), KAFKA_UNKNOWN_MEMBER);
}
END_TEST

static enum kafka_error
join_error(const char *id, const char *instance)
{
	static struct asked a;

	join_as(&a, id, instance, "new");
	consumer_groups_remove_waiter(ms, &a);
	return a.error;
}

START_TEST(test_removed_member_cannot_join_with_its_id)
{
	int32_t generation = start_group_of_two();

	pass_time(SESSION);
	ck_assert_int_eq(send_heartbeat("a", generation), KAFKA_NONE);
	pass_time(1);
	ck_assert_int_eq(join_error("b", ""), KAFKA_UNKNOWN_MEMBER);
	ck_assert_int_eq(join_error("b", "static"), KAFKA_UNKNOWN_MEMBER);
	ck_assert_int_eq(join_error("a", "static"), KAFKA_UNKNOWN_MEMBER);
	pass_time(SESSION);
	ck_assert_int_eq(join_error("a", ""), KAFKA_UNKNOWN_MEMBER);
	change_coordinator();
	ck_assert_int_eq(join_error("a", ""), KAFKA_UNKNOWN_MEMBER);
}
END_TEST

START_TEST(test_pending_id_is_valid_once_and_for_one_session)
{
	needs_id = true;
	ck_assert_int_eq(join_error("", ""), KAFKA_MEMBER_ID_REQUIRED);
	pass_time(SESSION);
	ck_assert_ptr_null(consumer_groups_first(ms));
	ck_assert_int_eq(join_error("new", ""), KAFKA_UNKNOWN_MEMBER);
	ck_assert_int_eq(join_error("", ""), KAFKA_MEMBER_ID_REQUIRED);
	pass_time(SESSION - 1);
	ck_assert_int_eq(join_error("new", ""), KAFKA_NONE);
	ck_assert_int_eq(
	    consumer_groups_leave(ms, text("g"), text("new"), text(""), now),
	    KAFKA_NONE);
	ck_assert_int_eq(join_error("new", ""), KAFKA_UNKNOWN_MEMBER);
}
END_TEST

/* Let one member join an empty group and expire.  Return its generation. */
static int32_t
join_and_expire(void)
{
	struct asked a;
	int32_t generation;

	join(&a, "a");
	pass_time(GROUPS_INITIAL_DELAY_MS);
	generation = a.generation;
	sync_as(&a, "a", generation, "a", "0");
	pass_time(SESSION + 1);
	pass_time(1);
	return generation;
}

START_TEST(test_generation_of_an_empty_group_does_not_go_back)
{
	ck_assert_int_eq(join_and_expire(), 1);
	ck_assert_int_eq(join_and_expire(), 2);
	change_coordinator();
	ck_assert_int_eq(join_and_expire(), 3);
	ck_assert_int_eq(consumer_groups_wanted_floor(ms), 3);
	consumer_groups_raise_floor(ms, 3);
	pass_time(1);
	ck_assert_uint_eq(stored.len, 2); /* an empty byte string */
	pass_time(1);
	ck_assert_ptr_null(consumer_groups_first(ms));
	ck_assert_int_eq(join_and_expire(), 4);
}
END_TEST

/* The floor cannot be stored while the first Raft group is full. */
START_TEST(test_empty_groups_leave_room_if_the_floor_does_not_rise)
{
	struct stored_group s = {.generation = 1};
	char id[16];

	for (int i = 0; i < GROUPS_MAX; i++) {
		(void)snprintf(id, sizeof(id), "g%d", i);
		s.id = text(id);
		ck_assert_ptr_nonnull(consumer_groups_restore(ms, &s));
		ck_assert_ptr_nonnull(consumer_groups_begin_store(ms, s.id));
		consumer_groups_end_store(ms, s.id, 1, STORE_DONE);
	}
	pass_time(1);
	ck_assert_int_eq(consumer_groups_wanted_floor(ms), 1);
	ck_assert_int_eq(join_error("", ""), KAFKA_NONE);
}
END_TEST

START_TEST(test_group_beyond_the_limit_is_refused)
{
	struct fixed_tables tables = {.count = 0};
	struct stored_group s = {.generation = 1};
	char id[16];

	for (int i = 0; i < GROUPS_MAX; i++) {
		(void)snprintf(id, sizeof(id), "g%d", i);
		s.id = text(id);
		ck_assert_ptr_nonnull(consumer_groups_restore(ms, &s));
	}
	ck_assert_int_eq(join_error("", ""), KAFKA_GROUP_MAX_SIZE);
	consumer_groups_add_tables(ms, &tables);
	ck_assert_uint_eq(fixed_table_percent(&tables.row[0]), 100);
	ck_assert_uint_gt(tables.row[1].used, GROUPS_MAX);
}
END_TEST

START_TEST(test_generation_that_was_not_stored_cannot_commit)
{
	struct asked a;

	join(&a, "a");
	pass_time(GROUPS_INITIAL_DELAY_MS);
	a.is_done = false;
	consumer_groups_sync(
	    ms, text("g"), text("a"), text(""), 1, text(""), 0, &a, now);
	ck_assert_ptr_nonnull(consumer_groups_begin_store(ms, text("g")));
	consumer_groups_end_store(ms, text("g"), 1, STORE_REFUSED);
	ck_assert_int_eq(consumer_groups_check_commit(
			     ms, text("g"), text("a"), text(""), 1, now),
	    KAFKA_COORDINATOR_NOT_AVAILABLE);
	store();
	ck_assert_int_eq(consumer_groups_check_commit(
			     ms, text("g"), text("a"), text(""), 1, now),
	    KAFKA_NONE);
}
END_TEST

START_TEST(test_assignments_wait_for_the_store)
{
	struct asked a;

	join(&a, "a");
	pass_time(GROUPS_INITIAL_DELAY_MS);
	a.is_done = false;
	consumer_groups_sync(
	    ms, text("g"), text("a"), text(""), 1, text(""), 0, &a, now);
	ck_assert_ptr_nonnull(consumer_groups_begin_store(ms, text("g")));
	ck_assert(!a.is_done);
	consumer_groups_end_store(ms, text("g"), 1, STORE_FAILED);
	ck_assert(a.is_done && a.error == KAFKA_NONE);
	/* The failed write is repeated. */
	ck_assert_ptr_nonnull(consumer_groups_begin_store(ms, text("g")));
}
END_TEST

START_TEST(test_deposed_coordinator_sends_no_assignments)
{
	struct asked a;

	join(&a, "a");
	pass_time(GROUPS_INITIAL_DELAY_MS);
	a.is_done = false;
	consumer_groups_sync(
	    ms, text("g"), text("a"), text(""), 1, text(""), 0, &a, now);
	ck_assert_ptr_nonnull(consumer_groups_begin_store(ms, text("g")));
	consumer_groups_discard_assignments(ms, text("g"), 0, now);
	ck_assert(!a.is_done);
	consumer_groups_discard_assignments(ms, text("g"), 1, now);
	consumer_groups_end_store(ms, text("g"), 1, STORE_FAILED);
	ck_assert(a.is_done && a.error == KAFKA_NOT_COORDINATOR);
	ck_assert_ptr_null(consumer_groups_begin_store(ms, text("g")));
	ck_assert_int_eq(send_heartbeat("a", 1), KAFKA_REBALANCE_IN_PROGRESS);
}
END_TEST

START_TEST(test_unstored_successor_of_static_member_is_not_fenced)
{
	struct asked a;

	join_as(&a, "", "one", "old");
	pass_time(GROUPS_INITIAL_DELAY_MS);
	sync_as(&a, "old", 1, "old", "0");
	join_as(&a, "", "one", "new");
	change_coordinator();
	ck_assert_int_eq(consumer_groups_heartbeat(
			     ms, text("g"), text("new"), text("one"), 1, now),
	    KAFKA_UNKNOWN_MEMBER);
	join_as(&a, "", "one", "newer");
	ck_assert(a.is_done && a.error == KAFKA_NONE && a.generation == 1);
}
END_TEST

START_TEST(test_late_assignments_of_a_lost_generation_are_refused)
{
	const int32_t generation = start_group_of_two() + 1;
	struct asked a, b, c;

	join(&c, "c");
	join(&a, "a");
	join(&b, "b");
	ck_assert_int_eq(a.generation, generation);
	change_coordinator();
	join(&c, "d");
	join(&a, "a");
	join(&b, "b");
	ck_assert_int_eq(a.generation, generation);
	sync_as(&c, "d", generation, NULL, NULL);
	sync_as(&a, "a", generation, "c", "0-3");
	ck_assert_int_eq(a.error, KAFKA_REBALANCE_IN_PROGRESS);
	ck_assert(!c.is_done);
	sync_as(&a, "a", generation, "d", "0-3");
	ck_assert_str_eq(c.assignment, "0-3");
}
END_TEST

START_TEST(test_static_successor_gets_its_assignment_when_it_is_stored)
{
	struct asked a;

	join_as(&a, "", "one", "first");
	pass_time(GROUPS_INITIAL_DELAY_MS);
	sync_as(&a, "first", 1, "first", "0");
	join_as(&a, "", "one", "second");
	ck_assert_ptr_nonnull(consumer_groups_begin_store(ms, text("g")));
	join_as(&a, "", "one", "third");
	sync_as(&a, "third", 1, NULL, NULL);
	/* This write names the second member. */
	consumer_groups_end_store(ms, text("g"), 1, STORE_DONE);
	ck_assert(!a.is_done);
	ck_assert_ptr_nonnull(consumer_groups_begin_store(ms, text("g")));
	consumer_groups_discard_assignments(ms, text("g"), 1, now);
	consumer_groups_end_store(ms, text("g"), 1, STORE_FAILED);
	ck_assert(a.is_done && a.error == KAFKA_NOT_COORDINATOR);
	sync_as(&a, "third", 1, NULL, NULL);
	ck_assert_str_eq(a.assignment, "0");
}
END_TEST

START_TEST(test_members_that_start_together_share_a_generation)
{
	ck_assert_int_eq(send_heartbeat("a", start_group_of_two()), KAFKA_NONE);
	ck_assert_int_eq(send_heartbeat("b", 1), KAFKA_NONE);
	ck_assert_int_eq(send_heartbeat("b", 2), KAFKA_ILLEGAL_GENERATION);
	ck_assert_int_eq(send_heartbeat("c", 1), KAFKA_UNKNOWN_MEMBER);
}
END_TEST

START_TEST(test_new_member_makes_all_members_rejoin)
{
	int32_t generation = start_group_of_two();
	struct asked a, b, c;

	join(&c, "c");
	ck_assert_int_eq(
	    send_heartbeat("a", generation), KAFKA_REBALANCE_IN_PROGRESS);
	join(&a, "a");
	ck_assert(!a.is_done && !c.is_done);
	join(&b, "b");
	ck_assert(a.is_done && b.is_done && c.is_done);
	ck_assert_int_eq(c.generation, generation + 1);
	ck_assert_uint_eq(c.members, 3);
	ck_assert_str_eq(c.leader, "a");
	ck_assert_int_eq(
	    send_heartbeat("b", generation), KAFKA_ILLEGAL_GENERATION);
}
END_TEST

START_TEST(test_silent_member_is_removed)
{
	int32_t generation = start_group_of_two();
	struct asked a;

	pass_time(SESSION / 2);
	ck_assert_int_eq(send_heartbeat("a", generation), KAFKA_NONE);
	pass_time(SESSION / 2 + 1);
	ck_assert_int_eq(send_heartbeat("b", generation), KAFKA_UNKNOWN_MEMBER);
	ck_assert_int_eq(
	    send_heartbeat("a", generation), KAFKA_REBALANCE_IN_PROGRESS);
	join(&a, "a");
	ck_assert(a.is_done);
	ck_assert_uint_eq(a.members, 1);
}
END_TEST

START_TEST(test_member_that_waits_for_its_assignment_stays)
{
	struct asked a, b;

	join(&a, "a");
	join(&b, "b");
	pass_time(GROUPS_INITIAL_DELAY_MS);
	sync_as(&b, "b", 1, NULL, NULL);
	for (int i = 0; i < 4; i++) {
		pass_time(SESSION / 2);
		ck_assert_int_eq(send_heartbeat("a", 1), KAFKA_NONE);
	}
	sync_as(&a, "a", 1, "b", "0-3");
	ck_assert_str_eq(b.assignment, "0-3");
	pass_time(SESSION / 2);
	ck_assert_int_eq(send_heartbeat("b", 1), KAFKA_NONE);
}
END_TEST

START_TEST(test_rebalance_timeout_ends_the_wait_for_members)
{
	struct asked c;

	(void)start_group_of_two();
	join(&c, "c");
	for (int i = 0; i < 10; i++) {
		pass_time(REBALANCE / 10);
		(void)send_heartbeat("a", 1);
		(void)send_heartbeat("b", 1);
	}
	ck_assert(c.is_done);
	ck_assert_uint_eq(c.members, 1);
	ck_assert_str_eq(c.leader, "c");
}
END_TEST

START_TEST(test_leader_without_assignments_is_removed)
{
	struct asked a, b;

	join(&a, "a");
	join(&b, "b");
	pass_time(GROUPS_INITIAL_DELAY_MS);
	sync_as(&b, "b", 1, NULL, NULL);
	for (int i = 0; i < 10; i++) {
		ck_assert_int_eq(send_heartbeat("a", 1), KAFKA_NONE);
		pass_time(REBALANCE / 10);
	}
	ck_assert(b.is_done);
	ck_assert_int_eq(b.error, KAFKA_REBALANCE_IN_PROGRESS);
	ck_assert_int_eq(send_heartbeat("a", 1), KAFKA_UNKNOWN_MEMBER);
}
END_TEST

START_TEST(test_group_ends_when_its_last_member_leaves)
{
	int32_t generation = start_group_of_two();

	ck_assert_int_eq(consumer_groups_check_commit(
			     ms, text("g"), text(""), text(""), -1, now),
	    KAFKA_UNKNOWN_MEMBER);
	ck_assert_int_eq(consumer_groups_check_commit(ms, text("g"), text("a"),
			     text(""), generation, now),
	    KAFKA_NONE);
	ck_assert_int_eq(
	    consumer_groups_leave(ms, text("g"), text("a"), text(""), now),
	    KAFKA_NONE);
	ck_assert_int_eq(
	    consumer_groups_leave(ms, text("g"), text("a"), text(""), now),
	    KAFKA_UNKNOWN_MEMBER);
	ck_assert_int_eq(
	    consumer_groups_leave(ms, text("g"), text("b"), text(""), now),
	    KAFKA_NONE);
	ck_assert_ptr_null(consumer_groups_find(ms, text("g")));
	ck_assert_int_eq(consumer_groups_check_commit(
			     ms, text("g"), text(""), text(""), -1, now),
	    KAFKA_NONE);
}
END_TEST

START_TEST(test_restarted_static_member_keeps_its_assignment)
{
	struct asked a, b, again;

	join_as(&a, "", "one", "a1");
	join_as(&b, "", "two", "b1");
	pass_time(GROUPS_INITIAL_DELAY_MS);
	ck_assert_str_eq(a.id, "a1");
	sync_as(&a, "a1", 1, "a1", "0-3");
	join_as(&again, "", "one", "a2");
	ck_assert(again.is_done);
	ck_assert_int_eq(again.error, KAFKA_NONE);
	ck_assert_str_eq(again.id, "a2");
	ck_assert_int_eq(again.generation, 1);
	ck_assert_str_ne(again.leader, "a2"); /* needs no new assignment */
	sync_as(&again, "a2", 1, NULL, NULL);
	ck_assert_str_eq(again.assignment, "0-3");
	ck_assert_int_eq(send_heartbeat("b1", 1), KAFKA_NONE);
	ck_assert_int_eq(consumer_groups_heartbeat(
			     ms, text("g"), text("a1"), text("one"), 1, now),
	    KAFKA_FENCED_INSTANCE);
}
END_TEST

/* Let a consumer send the topic that it wants and its current partitions. */
static void
set_subscription(const char *topic, const char *had)
{
	struct mp_buf b;

	mp_buf_init(&b);
	kt_put_i16(&b, 1);
	kt_put_i32(&b, 1);
	kt_put_str(&b, topic);
	kt_put_bytes(&b, text(had));
	mp_buf_reset(&protocols);
	kt_put_str(&protocols, "range");
	kt_put_bytes(&protocols, mp_span(b.data, b.len));
	mp_buf_release(&b);
}

START_TEST(test_static_member_rebalances_only_if_its_topic_changes)
{
	struct asked a, again;

	set_subscription("one", "0-3");
	join_as(&a, "", "one", "a1");
	pass_time(GROUPS_INITIAL_DELAY_MS);
	sync_as(&a, "a1", 1, "a1", "0-3");
	set_subscription("one", "");
	join_as(&again, "", "one", "a2");
	ck_assert_int_eq(again.generation, 1);
	set_subscription("other", "");
	join_as(&again, "", "one", "a3");
	ck_assert_int_eq(again.generation, 2);
}
END_TEST

START_TEST(test_member_with_another_protocol_is_refused)
{
	struct asked c;

	(void)start_group_of_two();
	mp_buf_reset(&protocols);
	kt_put_str(&protocols, "other");
	kt_put_bytes(&protocols, text(""));
	join(&c, "c");
	ck_assert(c.is_done);
	ck_assert_int_eq(c.error, KAFKA_INCONSISTENT_PROTOCOL);
}
END_TEST

static bool
is_same_group(const void *ctx, struct mp_span group)
{
	return mp_span_eq(group, ctx);
}

START_TEST(test_members_are_dismissed_when_the_coordinator_moves)
{
	int32_t generation = start_group_of_two();
	struct asked c;

	join(&c, "c");
	consumer_groups_remove_moved(ms, is_same_group, "g");
	ck_assert(!c.is_done);
	consumer_groups_remove_moved(ms, is_same_group, "other");
	ck_assert(c.is_done);
	ck_assert_int_eq(c.error, KAFKA_NOT_COORDINATOR);
	ck_assert_int_eq(send_heartbeat("a", generation), KAFKA_UNKNOWN_MEMBER);
}
END_TEST

START_TEST(test_disconnected_client_gets_no_answer)
{
	struct asked a;

	join(&a, "a");
	consumer_groups_remove_waiter(ms, &a);
	pass_time(GROUPS_INITIAL_DELAY_MS);
	ck_assert(!a.is_done);
	ck_assert_ptr_null(consumer_groups_find(ms, text("g")));
}
END_TEST

/* The limit includes the stored assignments of all groups. */
START_TEST(test_assignments_over_the_memory_limit_are_refused)
{
	struct mp_span large = {calloc(1, GROUPS_BYTES_MAX), GROUPS_BYTES_MAX};
	struct asked a, b;

	ck_assert_ptr_nonnull(large.p);
	join(&a, "a");
	consumer_groups_tick(ms, now += GROUPS_INITIAL_DELAY_MS);
	ck_assert_int_eq(a.error, KAFKA_NONE);
	b = (struct asked){.error = KAFKA_NONE};
	consumer_groups_sync(ms, text("g"), text(a.id), text(""), a.generation,
	    large, 0, &b, now);
	ck_assert_int_eq(b.error, KAFKA_GROUP_MAX_SIZE);
	free((void *)(uintptr_t)large.p);
}
END_TEST

START_TEST(test_disconnected_members_are_all_removed)
{
	struct asked a, b;

	join(&a, "a");
	join(&b, "b");
	consumer_groups_remove_waiter(ms, &a);
	consumer_groups_remove_waiter(ms, &b);
	pass_time(10 * SESSION);
	ck_assert_ptr_null(consumer_groups_find(ms, text("g")));
	join(&a, "a");
	pass_time(GROUPS_INITIAL_DELAY_MS);
	ck_assert_uint_eq(a.members, 1);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("consumer_group");
	TCase *t = tcase_create("members");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_members_that_start_together_share_a_generation);
	tcase_add_test(t, test_new_member_makes_all_members_rejoin);
	tcase_add_test(t, test_silent_member_is_removed);
	tcase_add_test(t, test_member_that_waits_for_its_assignment_stays);
	tcase_add_test(t, test_rebalance_timeout_ends_the_wait_for_members);
	tcase_add_test(t, test_leader_without_assignments_is_removed);
	tcase_add_test(t, test_group_ends_when_its_last_member_leaves);
	tcase_add_test(t, test_restarted_static_member_keeps_its_assignment);
	tcase_add_test(
	    t, test_static_member_rebalances_only_if_its_topic_changes);
	tcase_add_test(t, test_member_with_another_protocol_is_refused);
	tcase_add_test(
	    t, test_members_are_dismissed_when_the_coordinator_moves);
	tcase_add_test(t, test_disconnected_client_gets_no_answer);
	tcase_add_test(t, test_assignments_over_the_memory_limit_are_refused);
	tcase_add_test(t, test_disconnected_members_are_all_removed);
	tcase_add_test(t, test_new_coordinator_keeps_members_and_assignments);
	tcase_add_test(t, test_assignments_wait_for_the_store);
	tcase_add_test(t, test_deposed_coordinator_sends_no_assignments);
	tcase_add_test(
	    t, test_unstored_successor_of_static_member_is_not_fenced);
	tcase_add_test(
	    t, test_static_successor_gets_its_assignment_when_it_is_stored);
	tcase_add_test(
	    t, test_late_assignments_of_a_lost_generation_are_refused);
	tcase_add_test(t, test_removed_member_cannot_join_with_its_id);
	tcase_add_test(t, test_pending_id_is_valid_once_and_for_one_session);
	tcase_add_test(t, test_generation_of_an_empty_group_does_not_go_back);
	tcase_add_test(
	    t, test_empty_groups_leave_room_if_the_floor_does_not_rise);
	tcase_add_test(t, test_group_beyond_the_limit_is_refused);
	tcase_add_test(t, test_generation_that_was_not_stored_cannot_commit);
	suite_add_tcase(s, t);
	return run_suite(s);
}
