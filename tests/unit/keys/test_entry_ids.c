/*
 * test_entry_ids.c - appends to topics whose entries were imported.
 */
#include <check.h>
#include <stdio.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/store/restored_cluster.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

#define ID_2 "0000000000000002-0000"
#define ID_500 "0000000000000500-0003"
#define ID_RESTORED "1800000000000000-0000"
#define RESTORED_MS 1800000000000 /* the time in ID_RESTORED */
#define DAY_MS (24 * 3600 * UINT64_C(1000))

static struct kvhelp h;

static enum wire_status
apply(const char *method, const char *params)
{
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, params);
	return kvhelp_apply(&h, method);
}

static void
set_level(uint32_t level)
{
	ck_assert_int_eq(kvhelp_rules(&h, level, WIRE_VALUE_LEN_MAX), WIRE_OK);
}

static void
setup(void)
{
	kvhelp_init(&h);
	/* The replicated time lags after outages. */
	h.stamp = RESTORED_MS - 300 * DAY_MS;
	set_level(FSM_LEVEL_BOUNDS - 1);
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}

static void
put(const char *key, const char *value)
{
	char params[128];

	(void)snprintf(params, sizeof(params), "['%s','%s']", key, value);
	ck_assert_int_eq(apply("put", params), WIRE_OK);
}

/* Append a value, and check that both the reply and the key contain `rev`. */
static void
assert_append(const char *topic, unsigned long long rev)
{
	struct tree_path path;
	char text[128];

	(void)snprintf(text, sizeof(text), "['%s',['new']]", topic);
	ck_assert_int_eq(apply("append", text), WIRE_OK);
	(void)snprintf(text, sizeof(text), "'rev':%llu,", rev);
	ck_assert_msg(strstr(kvtext_of(&h.reply), text) != NULL, "%s",
	    kvtext_of(&h.reply));
	(void)snprintf(text, sizeof(text), "%s/%016llu-0000", topic, rev);
	ck_assert(kvstore_find(h.f, mp_span(text, strlen(text)), &path));
}

START_TEST(test_lower_levels_keep_their_revisions)
{
	put("t/" ID_2, "old");
	assert_append("t", 2);
	ck_assert_uint_eq(h.f->keys, 1);
}
END_TEST

START_TEST(test_append_follows_entries_of_a_lower_level)
{
	put("t/" ID_500, "old");
	put("t/2026/" ID_RESTORED, "another topic");
	put("t/99999999999999999999x", "not an entry");
	put("s/" ID_RESTORED, "another topic");
	set_level(FSM_LEVEL_BOUNDS);
	assert_append("u", 5);
	assert_append("t", 501);
	assert_append("t", 502);
}
END_TEST

START_TEST(test_job_follows_failed_jobs_of_a_lower_level)
{
	put("jobs/q/failed/" ID_500, "old");
	set_level(FSM_LEVEL_BOUNDS);
	assert_append("jobs/q/open", 501);
}
END_TEST

START_TEST(test_id_of_a_deleted_entry_is_not_reused)
{
	set_level(FSM_LEVEL_BOUNDS);
	ck_assert_int_eq(
	    apply("txn",
		"[{'then':[{'put':{'key':'a','value':''}},{'txn':{"
		"'then':[{'put':{'key':'t/" ID_500 "','value':''}}],"
		"'else':[{'put':{'key':'t/" ID_RESTORED "','value':''}}]}}]}]"),
	    WIRE_OK);
	ck_assert_uint_eq(h.f->rev, 500);
	ck_assert_int_eq(apply("delete", "['t/" ID_500 "']"), WIRE_OK);
	assert_append("t", 502);
}
END_TEST

START_TEST(test_append_follows_the_position_of_a_reader)
{
	set_level(FSM_LEVEL_BOUNDS);
	put("note", ID_RESTORED);
	put("t" ID_RESTORED, "");
	put("t@reader", ID_500);
	assert_append("t", 501);
}
END_TEST

START_TEST(test_history_survives_a_jump)
{
	set_level(FSM_LEVEL_BOUNDS);
	put("a", "");
	put("t/" ID_RESTORED, "");
	put("b", "");
	ck_assert_uint_eq(h.f->rev, 1800000000000001);
	ck_assert_uint_eq(h.f->floor, 0);
}
END_TEST

START_TEST(test_huge_id_cannot_exhaust_the_revisions)
{
	h.stamp = INT64_MAX; /* a wrong clock */
	set_level(FSM_LEVEL_BOUNDS);
	put("t/9999999999999999-0000", "");
	ck_assert_int_eq(apply("append", "['t',[''],{'ttl':9}]"), WIRE_DATA);
	ck_assert_uint_eq(h.f->leases.count, 0);
	assert_append("u", 2);
}
END_TEST

START_TEST(test_revision_does_not_jump_far_ahead_of_the_time)
{
	set_level(FSM_LEVEL_BOUNDS);
	put("cards/4111111111111111-1226", "");
	put("t@reader", "4111111111111111-1226");
	ck_assert_uint_eq(h.f->rev, 2);
	ck_assert_int_eq(apply("append", "['cards',['']]"), WIRE_DATA);
	assert_append("t", 3);
}
END_TEST

START_TEST(test_entries_after_the_longest_jump_can_be_moved)
{
	unsigned long long highest = (h.stamp + 365 * DAY_MS) * 1000;
	char key[32];

	set_level(FSM_LEVEL_BOUNDS);
	(void)snprintf(key, sizeof(key), "t/%016llu-0000", highest + 1);
	put(key, "");
	ck_assert_uint_eq(h.f->rev, 1);
	h.stamp++;
	assert_append("t", highest + 2);
}
END_TEST

START_TEST(test_entry_before_many_other_keys_is_not_replaced)
{
	char key[16];

	put("t/0000000000000303-0000", "old");
	for (int i = 1; i <= 300; i++) {
		(void)snprintf(key, sizeof(key), "t/%d", i);
		put(key, "");
	}
	set_level(FSM_LEVEL_BOUNDS);
	assert_append("t", 302);
	ck_assert_int_eq(apply("append", "['t',['']]"), WIRE_DATA);
}
END_TEST

/* ---- leads ------------------------------------------------------------- */

START_TEST(test_no_key_moves_the_revision)
{
	set_level(FSM_LEVEL_TIMERS);
	put("t/" ID_RESTORED, "");
	put("s@reader", ID_RESTORED);
	ck_assert_int_eq(apply("txn", "[{'then':[{'put':{'key':'r/" ID_500
				      "','value':''}}]}]"),
	    WIRE_OK);
	assert_append("t", 1800000000000003);
	ck_assert_ptr_nonnull(strstr(kvtext_of(&h.reply), "'mod_rev':4}"));
	assert_append("s", 1800000000000001);
	assert_append("r", 503);
	assert_append("t/2026", 7);
	ck_assert_ptr_null(strstr(kvtext_of(&h.reply), "mod_rev"));
	ck_assert_uint_eq(h.f->rev, 7);
}
END_TEST

START_TEST(test_lead_outlives_the_entries)
{
	set_level(FSM_LEVEL_TIMERS);
	ck_assert_int_eq(
	    apply("txn", "[{'then':[{'put':{'key':'t/" ID_2 "','value':''}},"
			 "{'put':{'key':'t/" ID_500 "','value':''}}]}]"),
	    WIRE_OK);
	ck_assert_int_eq(apply("delete", "['t/" ID_500 "']"), WIRE_OK);
	assert_append("t", 502);
	put("s/" ID_500, "");
	ck_assert_int_eq(apply("delete", "['s/" ID_500 "']"), WIRE_OK);
	assert_append("s", 502);
}
END_TEST

START_TEST(test_lead_outlives_the_position_of_a_reader)
{
	set_level(FSM_LEVEL_TIMERS);
	put("a@b@first", ID_500);
	put("a@b@second", ID_2);
	assert_append("a@b", 501);
	ck_assert_int_eq(
	    apply("delete", "[['a@b@first','a@b/0000000000000501-0000']]"),
	    WIRE_OK);
	assert_append("a@b", 503);
}
END_TEST

START_TEST(test_reader_cannot_stop_the_appends)
{
	set_level(FSM_LEVEL_TIMERS);
	put("t@reader", "9999999999999999-0000");
	assert_append("t", 2);
}
END_TEST

START_TEST(test_huge_id_stops_only_its_topic_until_it_is_deleted)
{
	set_level(FSM_LEVEL_TIMERS);
	put("t/9999999999999999-0000", "");
	ck_assert_int_eq(apply("append", "['t',['']]"), WIRE_DATA);
	assert_append("u", 2);
	ck_assert_int_eq(
	    apply("delete", "['t/9999999999999999-0000']"), WIRE_OK);
	assert_append("t", 4);
}
END_TEST

START_TEST(test_queue_has_one_lead)
{
	set_level(FSM_LEVEL_TIMERS);
	put("jobs/q/attempts/" ID_500, "{}");
	put("jobs/q/failed/" ID_500, "old");
	ck_assert_int_eq(
	    apply("delete", "['jobs/q/failed/" ID_500 "']"), WIRE_OK);
	ck_assert_uint_eq(h.f->keys, 1);
	assert_append("jobs/q/open", 503);
}
END_TEST

START_TEST(test_job_follows_kept_results_from_level_17_on)
{
	set_level(FSM_LEVEL_FLOOR);
	put("jobs/old/done/" ID_500, "{}");
	assert_append("jobs/old/open", 2);
	set_level(FSM_LEVEL_RESULTS);
	put("jobs/q/done/" ID_500, "{}");
	assert_append("jobs/q/open", 501);
}
END_TEST

/* A client cannot delete the leads that its keys leave behind. */
START_TEST(test_keys_leave_a_limited_number_of_leads)
{
	char key[64];

	set_level(FSM_LEVEL_TIMERS);
	for (unsigned i = 0; i < 10002; i++) {
		(void)snprintf(key, sizeof(key), "u/%u/" ID_RESTORED, i);
		put(key, "");
	}
	ck_assert_uint_eq(h.f->keys, 10002 + 10000);
	/* Existing leads still grow, and appends and queues get new ones. */
	put("u/0/1900000000000000-0000", "");
	put("jobs/q/open/" ID_RESTORED, "");
	assert_append("u/10001", 1800000000000001);
	ck_assert_int_eq(apply("delete", "[['u/0/1900000000000000-0000',"
					 "'jobs/q/open/" ID_RESTORED "',"
					 "'u/10001/1800000000000001-0000']]"),
	    WIRE_OK);
	assert_append("u/0", 1900000000000004);
	assert_append("jobs/q/open", 1800000000000004);
	assert_append("u/10001", 1800000000000005);
}
END_TEST

START_TEST(test_entries_of_a_lower_level_give_a_lead)
{
	put("t/" ID_500, "old");
	set_level(FSM_LEVEL_TIMERS);
	assert_append("t", 501);
	ck_assert_int_eq(
	    apply("delete", "[['t/" ID_500 "','t/0000000000000501-0000']]"),
	    WIRE_OK);
	assert_append("t", 503);
	ck_assert_uint_eq(h.f->rev, 4);
}
END_TEST

START_TEST(test_transaction_can_delete_the_lead_of_its_entry)
{
	set_level(FSM_LEVEL_TIMERS);
	put("t/" ID_2, "");
	ck_assert_int_eq(
	    apply("txn", "[{'then':[{'del':{'key':'raftkit/ids/t'}},"
			 "{'put':{'key':'t/" ID_500 "','value':''}}]}]"),
	    WIRE_OK);
	ck_assert_uint_eq(h.f->keys, 2);
	assert_append("t", 501);
}
END_TEST

/* Readers may have seen entries that the restore has lost. */
START_TEST(test_ids_grow_with_a_restore)
{
	set_level(FSM_LEVEL_TIMERS);
	put("t/" ID_RESTORED, "");
	restored_recover(h.f, RESTORED_MS);
	ck_assert_uint_gt(h.f->rev, 1000000000);
	assert_append("t", 1800000000000000 + h.f->rev);
}
END_TEST

int
main(void)
{
	const TTest *const tests[] = {
	    test_lower_levels_keep_their_revisions,
	    test_append_follows_entries_of_a_lower_level,
	    test_job_follows_failed_jobs_of_a_lower_level,
	    test_id_of_a_deleted_entry_is_not_reused,
	    test_append_follows_the_position_of_a_reader,
	    test_history_survives_a_jump,
	    test_huge_id_cannot_exhaust_the_revisions,
	    test_revision_does_not_jump_far_ahead_of_the_time,
	    test_entries_after_the_longest_jump_can_be_moved,
	    test_entry_before_many_other_keys_is_not_replaced,
	    test_no_key_moves_the_revision,
	    test_lead_outlives_the_entries,
	    test_lead_outlives_the_position_of_a_reader,
	    test_reader_cannot_stop_the_appends,
	    test_huge_id_stops_only_its_topic_until_it_is_deleted,
	    test_queue_has_one_lead,
	    test_job_follows_kept_results_from_level_17_on,
	    test_keys_leave_a_limited_number_of_leads,
	    test_entries_of_a_lower_level_give_a_lead,
	    test_transaction_can_delete_the_lead_of_its_entry,
	    test_ids_grow_with_a_restore,
	};
	Suite *s = suite_create("entry_ids");
	TCase *tc = tcase_create("import");

	tcase_add_checked_fixture(tc, setup, teardown);
	for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]); i++)
		tcase_add_test(tc, tests[i]);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
