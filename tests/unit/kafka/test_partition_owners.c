/*
 * test_partition_owners.c - consumer groups with server-side assignment.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftd/kafka/coordinator/group_heartbeat.h"
#include "raftd/kafka/coordinator/group_record.h"
#include "raftd/kafka/coordinator/partition_owners.h"
#include "raftd/kafka/coordinator/topic_pattern.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "tests/common/suite.h"

#define SESSION 45000
#define REBALANCE 20000
#define RECORD_MAX (1 << 20) /* the default of --value-max */

static const struct consumer_groups_events no_events;
static struct consumer_groups *groups;
static struct topic_catalog catalog;
static struct mp_buf stored;
static const char *assignor, *group_name;
static uint64_t now;

static struct mp_span
text(const char *s)
{
	return mp_span(s, strlen(s));
}

static void
set_topic(const char *name, uint64_t id, unsigned partitions)
{
	char record[32];

	(void)snprintf(record, sizeof(record), "0 0 %u=2", partitions);
	ck_assert(catalog_set(&catalog, text(name), id, text(record)));
	if (id > catalog.rev)
		catalog.rev = id;
}

static void
open_groups(void)
{
	groups = consumer_groups_new(&no_events);
	consumer_groups_use_catalog(groups, &catalog);
}

static void
setup(void)
{
	now = 1000000;
	assignor = "";
	group_name = "g";
	catalog.is_ready = true;
	set_topic("t", 1, 6);
	open_groups();
}

static void
teardown(void)
{
	consumer_groups_free(groups);
	catalog_reset(&catalog);
	mp_buf_release(&stored);
}

static const struct group *
group(void)
{
	return consumer_groups_find(groups, text("g"));
}

static const struct member *
member(const char *id)
{
	return consumer_groups_member(group(), text(id));
}

static void
store(enum store_result result)
{
	const struct group *g = consumer_groups_begin_store(groups, text("g"));

	if (g == NULL)
		return;
	if (result == STORE_DONE) {
		mp_buf_reset(&stored);
		group_record_put(&stored, g, RECORD_MAX);
	}
	consumer_groups_end_store(groups, text("g"), g->generation, result);
}

static void
change_coordinator(void)
{
	struct mp_cur c = mp_cur(stored.data, stored.len);
	struct mp_span record;

	consumer_groups_free(groups);
	open_groups();
	ck_assert_int_eq(mp_read_bytes(&c, &record), 0);
	group_record_restore(groups, text("g"), record, now);
}

static void
pass_time(uint64_t ms)
{
	now += ms;
	consumer_groups_tick(groups, now);
	store(STORE_DONE);
}

/* Send a heartbeat.  A report says that no revoked partition is left. */
static enum kafka_error
send_heartbeat(
    struct mp_span id, int32_t epoch, struct mp_span pattern, bool reports)
{
	struct join j = {.group = text(group_name),
	    .member = id,
	    .type = text(GROUPS_CONSUMER),
	    .protocol_count = 1,
	    .session_ms = SESSION,
	    .rebalance_ms = REBALANCE,
	    .is_kip848 = true,
	    .pattern = pattern};
	enum kafka_error error;
	struct mp_buf protocols;
	const char *why;

	mp_buf_init(&protocols);
	kt_put_str(&protocols, assignor);
	kt_put_bytes(&protocols, mp_span("\0\0\0\0\0\0", 6));
	j.protocols = consumer_groups_text(&protocols);
	error = group_heartbeat(groups, &j, epoch,
	    reports ? text("\1") : mp_span(NULL, 0), now, &why);
	mp_buf_release(&protocols);
	return error;
}

static void
join(const char *id, const char *pattern)
{
	ck_assert_int_eq(
	    send_heartbeat(text(id), EPOCH_JOIN, text(pattern), true),
	    KAFKA_NONE);
}

static void
beat(const struct member *m, bool reports)
{
	if (send_heartbeat(consumer_groups_text(&m->id), m->epoch,
		consumer_groups_text(&m->pattern), reports) != KAFKA_NONE)
		ck_abort_msg("a heartbeat has failed");
}

/* Let all members give up and take their partitions. */
static void
settle(void)
{
	const struct member *m;

	for (int round = 0; round < 2; round++)
		TAILQ_FOREACH (m, &group()->members, link)
			beat(m, true);
	store(STORE_DONE);
	ck_assert_str_eq(owners_state_name(group()), "Stable");
}

/* Return the first letter of each owner; a capital if it must give it up. */
static const char *
owners_of(const char *topic)
{
	static char all[64];
	const struct owned_topic *t =
	    owners_find_topic(group()->owners, text(topic));

	memset(all, 0, sizeof(all));
	for (uint32_t i = 0; t != NULL && i < t->count; i++) {
		const struct owned_partition *p = &t->partition[i];

		all[i] = (char)(p->owner == NULL ? '-'
				: p->is_revoked	 ? p->owner->id.data[0] - 32
						 : p->owner->id.data[0]);
	}
	return all;
}

static unsigned
count_partitions(const struct member *m, bool is_target)
{
	const struct owners *o = group()->owners;
	unsigned count = 0;

	for (uint32_t i = 0; i < o->topics; i++)
		count += owners_count_listed(o->topic[i], m, is_target);
	return count;
}

static unsigned
count_moves(void)
{
	const struct owners *o = group()->owners;
	unsigned count = 0;

	for (uint32_t i = 0; i < o->topics; i++)
		for (uint32_t n = 0; n < o->topic[i]->count; n++)
			count += o->topic[i]->partition[n].owner !=
				 o->topic[i]->partition[n].target;
	return count;
}

START_TEST(test_uniform_moves_as_few_partitions_as_possible)
{
	set_topic("t", 1, 20);
	join("a", "t");
	join("b", "t");
	settle();
	join("c", "t");
	ck_assert_uint_eq(count_moves(), 6);
	settle();
	change_coordinator();
	pass_time(1);
	ck_assert_uint_eq(count_moves(), 0);
}
END_TEST

START_TEST(test_uniform_follows_different_subscriptions)
{
	set_topic("u", 2, 3);
	join("a", "t|u");
	join("b", "u");
	join("c", "t");
	settle();
	ck_assert_str_eq(owners_of("u"), "bbb");
	ck_assert_uint_eq(count_partitions(member("a"), false), 3);
	ck_assert_uint_eq(count_partitions(member("c"), false), 3);
}
END_TEST

START_TEST(test_range_gives_the_same_partitions_of_each_topic)
{
	assignor = "range";
	set_topic("t", 1, 7);
	set_topic("u", 2, 7);
	join("c", "t|u");
	join("a", "t|u");
	join("b", "t|u");
	settle();
	ck_assert_str_eq(owners_of("t"), "aaabbcc");
	ck_assert_str_eq(owners_of("u"), "aaabbcc");
}
END_TEST

START_TEST(test_member_is_removed_only_if_it_keeps_a_revoked_partition)
{
	join("a", "t");
	pass_time(REBALANCE + 1);
	join("b", "t");
	beat(member("a"), false);
	pass_time(REBALANCE);
	beat(member("b"), true);
	ck_assert_str_eq(owners_of("t"), "aaaAAA");
	if (_i == 1)
		beat(member("a"), true);
	pass_time(1);
	beat(member("b"), true);
	ck_assert_str_eq(owners_of("t"), _i == 1 ? "aaabbb" : "bbbbbb");
}
END_TEST

START_TEST(test_new_coordinator_continues_a_handover)
{
	join("a", "t");
	join("b", "t");
	beat(member("a"), false);
	store(STORE_DONE);
	change_coordinator();
	pass_time(SESSION + GROUPS_RESTORE_MS);
	beat(member("b"), true);
	ck_assert_str_eq(owners_of("t"), "aaaAAA");
	settle();
	ck_assert_str_eq(owners_of("t"), "aaabbb");
	pass_time(SESSION);
	beat(member("b"), true);
	pass_time(1);
	ck_assert_ptr_null(member("a"));
}
END_TEST

START_TEST(test_change_is_released_only_after_its_write)
{
	const struct owners *o;
	const struct member *a;

	join("a", "t");
	o = group()->owners;
	a = member("a");
	store(STORE_FAILED);
	ck_assert_uint_gt(a->changed, o->released);
	/* Consumers must be able to read from a full disk, but not commit. */
	store(STORE_REFUSED);
	ck_assert(a->changed <= o->released && a->changed > o->stored);
	store(STORE_DONE);
	join("b", "t");
	ck_assert_uint_le(a->changed, o->stored);
	beat(a, false);
	ck_assert_uint_gt(a->changed, o->released);
	store(STORE_DONE);
	beat(a, false);
	ck_assert_uint_le(a->changed, o->stored);
	beat(a, true);
	ck_assert_uint_gt(a->changed, o->released);
}
END_TEST

START_TEST(test_catalog_that_lags_takes_no_partition)
{
	set_topic("u", 9, 2);
	join("a", "t|u");
	store(STORE_DONE);
	change_coordinator();
	set_topic("u", _i == 0 ? 0 : 5, 1);
	catalog.rev = 8;
	beat(member("a"), true);
	ck_assert_str_eq(owners_of("u"), "aa");
	catalog.rev = 10;
	set_topic("u", _i == 0 ? 0 : 10, 1);
	settle();
	ck_assert_str_eq(owners_of("u"), _i == 0 ? "" : "a");
}
END_TEST

START_TEST(test_new_coordinator_without_topics_keeps_a_revocation)
{
	join("a", "t");
	join("b", "t");
	store(STORE_DONE);
	beat(member("a"), false);
	store(STORE_DONE);
	change_coordinator();
	catalog.is_ready = false;
	beat(member("a"), false);
	ck_assert_str_eq(owners_of("t"), "aaaAAA");
}
END_TEST

static bool
may_commit(const char *name, uint64_t id)
{
	const struct member *m = member(name);

	return owners_may_commit(group(), m, m->epoch, text("t"), id, 0);
}

START_TEST(test_new_topic_is_assigned_after_all_have_left_the_old_one)
{
	set_topic("u", 2, 2);
	assignor = "range";
	join("a", "t|u");
	join("b", "t|u");
	settle();
	ck_assert(may_commit("a", 1) && !may_commit("a", 3));
	set_topic("t", 3, 4);
	beat(member("a"), false);
	store(STORE_DONE);
	if (_i == 1)
		change_coordinator();
	beat(member("b"), false);
	ck_assert_str_eq(owners_of("t"), "AAABBB");
	ck_assert(!may_commit("a", 3));
	beat(member("a"), true);
	beat(member("a"), true);
	ck_assert_str_eq(owners_of("t"), "---BBB");
	ck_assert_str_eq(owners_of("u"), "ab");
	ck_assert_int_eq(owners_progress(group(), member("a")), MEMBER_WAITS);
	beat(member("b"), true);
	settle();
	ck_assert_str_eq(owners_of("t"), "aabb");
	ck_assert(may_commit("a", 3));
	ck_assert_int_eq(owners_progress(group(), member("a")), MEMBER_SETTLED);
}
END_TEST

static bool
starts_at_zero(const char *topic)
{
	return owners_starts_at_zero(group(), text(topic));
}

START_TEST(test_only_a_successor_starts_at_offset_zero)
{
	join("a", "t|u");
	settle();
	set_topic("t", 0, 0);
	catalog.rev = 2;
	settle();
	if (_i == 1)
		change_coordinator();
	set_topic("t", 3, 2);
	set_topic("u", 4, 2);
	settle();
	if (_i == 2)
		change_coordinator();
	ck_assert_str_eq(owners_of("t"), "aa");
	ck_assert(starts_at_zero("t") && !starts_at_zero("u"));
}
END_TEST

START_TEST(test_names_without_a_successor_are_limited)
{
	char name[16];

	join("a", "t.*");
	settle();
	set_topic("t", 2, 1);
	for (unsigned i = 0; i < 2 * OWNERS_DELETIONS_MAX; i++) {
		(void)snprintf(name, sizeof(name), "t%u", i);
		set_topic(name, 3 + i, 1);
		settle();
		set_topic(name, 0, 0);
		settle();
	}
	ck_assert_uint_eq(group()->owners->topics, 1 + OWNERS_DELETIONS_MAX);
	ck_assert(starts_at_zero("t") && starts_at_zero(name));
}
END_TEST

START_TEST(test_member_that_has_stopped_does_not_delay_a_new_topic)
{
	join("a", "t");
	join("b", "t");
	settle();
	TAILQ_FIRST(&group()->members)->is_away = true;
	set_topic("t", 3, 2);
	beat(member("b"), true);
	beat(member("b"), true);
	ck_assert_str_eq(owners_of("t"), "-b");
}
END_TEST

START_TEST(test_pattern_search_keeps_its_budget)
{
	struct topic_pattern *p = topic_pattern_new(text(".*x.*7"));
	int64_t budget = 5;
	char name[200];

	for (int i = 0; i < 100; i++) {
		(void)snprintf(name, sizeof(name), "%060d", i);
		memset(name, 'x', 50);
		set_topic(name, 2, 1);
	}
	ck_assert(!topic_pattern_search(p, &catalog, &budget));
	ck_assert_int_le(budget, 0);
	budget = INT32_MAX;
	ck_assert(topic_pattern_search(p, &catalog, &budget));
	ck_assert(
	    topic_pattern_has(p, 1 + 97) && !topic_pattern_has(p, 1 + 98));
	topic_pattern_free(p);
}
END_TEST

static void
add_names(unsigned count, size_t len)
{
	char name[250];

	memset(name, 'x', len);
	for (unsigned i = 0; i < count; i++) {
		(void)snprintf(name + len - 4, 5, "%04u", i % 10000);
		set_topic(name, 2, 1);
	}
}

/* The pattern is short, but takes many steps for each character. */
START_TEST(test_pattern_pays_for_the_characters_of_a_repeat)
{
	struct topic_pattern *p = topic_pattern_new(text("(.*){100}"));
	int64_t budget = GROUPS_TICK_BUDGET;

	add_names(100, 249);
	ck_assert(!topic_pattern_search(p, &catalog, &budget));
	topic_pattern_free(p);
}
END_TEST

/* The pattern is small when compiled, but takes long to parse. */
START_TEST(test_pattern_pays_for_its_compilation)
{
	struct topic_pattern *p = topic_pattern_new(text("(x{1000}){0}"));
	int64_t budget = 20;

	add_names(10, 5);
	ck_assert(topic_pattern_search(p, &catalog, &budget));
	ck_assert_int_lt(budget, 0);
	budget = 1;
	ck_assert(topic_pattern_search(p, &catalog, &budget));
	ck_assert_int_eq(budget, 1);
	topic_pattern_free(p);
}
END_TEST

START_TEST(test_groups_share_the_budget_of_a_tick)
{
	static const char *const name[] = {"g", "h", "i", "j"};
	unsigned done = 0;

	for (unsigned i = 0; i < 4; i++) {
		group_name = name[i];
		join("a", "t");
	}
	add_names(GROUPS_TICK_BUDGET * 3 / 4, 10);
	for (unsigned ticks = 1; ticks <= 4; ticks++) {
		pass_time(1);
		done = 0;
		for (const struct group *g = consumer_groups_first(groups);
		     g != NULL; g = TAILQ_NEXT(g, link))
			done += g->owners->version == catalog.version;
		ck_assert_uint_le(done * 3, ticks * 4);
	}
	ck_assert_uint_eq(done, 4);
}
END_TEST

START_TEST(test_subscription_beyond_the_limit_harms_no_other_member)
{
	char name[16];

	join("a", "t");
	for (unsigned i = 0; i <= OWNERS_PARTITIONS_MAX / 10000; i++) {
		(void)snprintf(name, sizeof(name), "big%u", i);
		set_topic(name, 2 + i, 10000);
	}
	ck_assert_int_eq(
	    send_heartbeat(text("b"), EPOCH_JOIN, text(".*"), true),
	    KAFKA_GROUP_MAX_SIZE);
	settle();
	ck_assert_uint_eq(group()->owners->partitions, 6);
	ck_assert_str_eq(owners_of("t"), "aaaaaa");
}
END_TEST

/* Each member joins after its predecessor is stored. */
START_TEST(test_joins_in_a_row_rarely_wait)
{
	unsigned delayed = 0;
	char name[16];

	for (unsigned i = 1; i <= GROUPS_MEMBERS_MAX; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		join(name, "t");
		store(STORE_DONE);
		delayed += group()->is_unstored;
		for (int n = 0; n < 5 && group()->is_unstored; n++)
			pass_time(100);
		ck_assert(!group()->is_unstored);
	}
	ck_assert_uint_le(delayed, 10);
}
END_TEST

/* Ten members join in each tick.  Count the joins stored without delay. */
START_TEST(test_only_a_large_group_delays_its_writes)
{
	unsigned writes = 0;
	char name[16];

	for (unsigned i = 1; i <= GROUPS_MEMBERS_MAX; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		join(name, "t");
		store(STORE_DONE);
		writes += !group()->is_unstored;
		if (i < GROUPS_MEMBERS_PER_PAUSE)
			ck_assert_uint_eq(writes, i);
		if (i % 10 == 0)
			pass_time(100);
	}
	ck_assert_uint_lt(writes, GROUPS_MEMBERS_PER_PAUSE + 80);
	for (int i = 0; i < 5; i++)
		pass_time(100);
	ck_assert(!group()->is_unstored);
}
END_TEST

static double
lap_ms(void)
{
	static clock_t last;
	const clock_t before = last;

	last = clock();
	return (double)(last - before) * 1000 / CLOCKS_PER_SEC;
}

/* Set RAFTKIT_TIMES to see the processor times. */
START_TEST(test_largest_group)
{
	const struct member *m;
	double joins, beats, load;
	char name[40];

	assignor = _i == 0 ? "uniform" : "range";
	for (unsigned i = 0; i < 10; i++) {
		(void)snprintf(name, sizeof(name), "big%u", i);
		set_topic(name, 2 + i, 1000);
	}
	(void)lap_ms();
	for (unsigned i = 0; i < GROUPS_MEMBERS_MAX; i++) {
		(void)snprintf(name, sizeof(name), "%022u", i);
		join(name, "big.*");
	}
	joins = lap_ms() / GROUPS_MEMBERS_MAX;
	settle();
	beats = lap_ms() / GROUPS_MEMBERS_MAX / 2;
	change_coordinator();
	pass_time(1);
	load = lap_ms();
	ck_assert_uint_eq(group()->count, GROUPS_MEMBERS_MAX);
	ck_assert_uint_eq(count_moves(), 0);
	TAILQ_FOREACH (m, &group()->members, link)
		if (count_partitions(m, false) != 10)
			ck_abort_msg("the assignment is not balanced");
	ck_assert_int_eq(send_heartbeat(text("x"), EPOCH_JOIN, text("t"), true),
	    KAFKA_GROUP_MAX_SIZE);
	if (getenv("RAFTKIT_TIMES") != NULL)
		printf("%s: join %.3f ms, heartbeat %.3f ms, restore %.1f ms, "
		       "record %zu bytes\n",
		    assignor, joins, beats, load, stored.len);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("partition_owners");
	TCase *t = tcase_create("partition_owners");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 120);
	tcase_add_test(t, test_uniform_moves_as_few_partitions_as_possible);
	tcase_add_test(t, test_uniform_follows_different_subscriptions);
	tcase_add_test(t, test_range_gives_the_same_partitions_of_each_topic);
	tcase_add_loop_test(t,
	    test_member_is_removed_only_if_it_keeps_a_revoked_partition, 0, 2);
	tcase_add_test(t, test_new_coordinator_continues_a_handover);
	tcase_add_test(t, test_change_is_released_only_after_its_write);
	tcase_add_loop_test(t, test_catalog_that_lags_takes_no_partition, 0, 2);
	tcase_add_test(
	    t, test_new_coordinator_without_topics_keeps_a_revocation);
	tcase_add_loop_test(t,
	    test_new_topic_is_assigned_after_all_have_left_the_old_one, 0, 2);
	tcase_add_test(
	    t, test_member_that_has_stopped_does_not_delay_a_new_topic);
	tcase_add_loop_test(
	    t, test_only_a_successor_starts_at_offset_zero, 0, 3);
	tcase_add_test(t, test_names_without_a_successor_are_limited);
	tcase_add_test(t, test_pattern_search_keeps_its_budget);
	tcase_add_test(t, test_pattern_pays_for_its_compilation);
	tcase_add_test(t, test_pattern_pays_for_the_characters_of_a_repeat);
	tcase_add_test(t, test_groups_share_the_budget_of_a_tick);
	tcase_add_test(
	    t, test_subscription_beyond_the_limit_harms_no_other_member);
	tcase_add_test(t, test_joins_in_a_row_rarely_wait);
	tcase_add_test(t, test_only_a_large_group_delays_its_writes);
	tcase_add_loop_test(t, test_largest_group, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}
