/*
 * test_blocks.c - the blocked clients and the access rules in the store.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>

#include "raftctl/lib/records/blocks.h"
#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/old_levels.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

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
	set_level(FSM_LEVEL_ERASURE - 1);
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}

static void
block(const char *client, unsigned ms, enum wire_status expected)
{
	char params[128];

	(void)snprintf(params, sizeof(params), "['%s',%u]", client, ms);
	ck_assert_int_eq(apply("clients.block", params), expected);
}

static bool
is_blocked(const char *who, const char *address)
{
	struct mp_span value;
	struct blocks list;

	(void)kv_ops.keys->blocks(h.f, &value);
	(void)blocks_read(value, &list);
	return blocks_find(&list, who, address) != NULL;
}

static void
tick_at(uint64_t stamp)
{
	h.stamp = stamp;
	ck_assert_int_eq(apply(FSM_TICK, "[]"), WIRE_OK);
}

START_TEST(test_each_block_ends_at_its_time)
{
	set_level(FSM_LEVEL_ERASURE);
	block("cn:late", 5000, WIRE_OK);
	block("cn:early", 2000, WIRE_OK);
	ck_assert_uint_eq(kv_ops.due(h.f), 3000);
	tick_at(2999);
	ck_assert(is_blocked("cn:early", ""));
	tick_at(3000);
	ck_assert(!is_blocked("cn:early", ""));
	ck_assert(is_blocked("cn:late", ""));
	ck_assert_uint_eq(kv_ops.due(h.f), 6000);
	tick_at(6000);
	ck_assert_uint_eq(h.f->keys, 0);
	ck_assert_uint_eq(kv_ops.keys->blocks(h.f, NULL), 0);
	ck_assert_uint_eq(kv_ops.due(h.f), UINT64_MAX);
}
END_TEST

START_TEST(test_second_block_replaces_the_first)
{
	set_level(FSM_LEVEL_ERASURE);
	block("cn:a", 9000, WIRE_OK);
	block("cn:a", 1000, WIRE_OK);
	tick_at(2000);
	ck_assert(!is_blocked("cn:a", ""));
}
END_TEST

START_TEST(test_lift_changes_only_its_client)
{
	set_level(FSM_LEVEL_ERASURE);
	block("cn:a", 1000, WIRE_OK);
	block("cn:ab", 1000, WIRE_OK);
	block("cn:a", 0, WIRE_OK);
	block("cn:a", 0, WIRE_ABSENT);
	ck_assert(!is_blocked("cn:a", ""));
	ck_assert(is_blocked("cn:ab", ""));
	ck_assert_uint_eq(h.f->rev, 3);
}
END_TEST

START_TEST(test_full_list_can_still_be_renewed_and_lifted)
{
	char client[16];

	set_level(FSM_LEVEL_ERASURE);
	for (unsigned i = 0; i <= BLOCKS_MAX; i++) {
		(void)snprintf(client, sizeof(client), "uid:%u", i);
		block(client, 1000, i < BLOCKS_MAX ? WIRE_OK : WIRE_USAGE);
	}
	block("uid:1", 5000, WIRE_OK);
	block("uid:2", 0, WIRE_OK);
	block(client, 1000, WIRE_OK);
}
END_TEST

START_TEST(test_invalid_block_changes_nothing)
{
	set_level(FSM_LEVEL_ERASURE);
	block("", 1000, WIRE_USAGE);
	block("cn:a", BLOCK_MS_MAX + 1, WIRE_USAGE);
	ck_assert_int_eq(apply("clients.block", "['cn:a','1m']"), WIRE_USAGE);
	ck_assert_uint_eq(h.f->rev, 0);
}
END_TEST

START_TEST(test_alarm_allows_a_block)
{
	set_level(FSM_LEVEL_ERASURE);
	ck_assert_int_eq(apply("alarm.activate", "[1]"), WIRE_OK);
	block("cn:a", 1000, WIRE_OK);
}
END_TEST

START_TEST(test_key_of_an_early_release_is_kept)
{
	ck_assert_int_eq(
	    apply("put", "['" REGISTRY_BLOCKS "','mine']"), WIRE_OK);
	set_level(FSM_LEVEL_ERASURE);
	block("cn:a", 1000, WIRE_DATA);
	tick_at(UINT32_MAX);
	ck_assert_uint_eq(h.f->rev, 1);
	ck_assert_int_eq(apply("delete", "['" REGISTRY_BLOCKS "']"), WIRE_OK);
	block("cn:a", 1000, WIRE_OK);
}
END_TEST

static void
check_rules(uint64_t version, const char *text)
{
	struct mp_span value;

	ck_assert_uint_eq(kv_ops.keys->access(h.f, &value), version);
	ck_assert(mp_span_eq(value, text));
}

START_TEST(test_version_of_rules_is_their_last_change)
{
	set_level(FSM_LEVEL_ACCESS - 1);
	ck_assert_int_eq(apply("access.set", "['a']"), WIRE_USAGE);
	check_rules(0, "");
	set_level(FSM_LEVEL_ACCESS);
	ck_assert_int_eq(apply("access.set", "['a',{'if_rev':0}]"), WIRE_OK);
	ck_assert_int_eq(apply("put", "['k','v']"), WIRE_OK);
	ck_assert_int_eq(apply("access.set", "['a']"), WIRE_OK);
	ck_assert_int_eq(
	    apply("access.set", "['b',{'if_rev':2}]"), WIRE_CONDITION);
	check_rules(1, "a");
	ck_assert_int_eq(apply("access.set", "['b',{'if_rev':1}]"), WIRE_OK);
	check_rules(3, "b");
	ck_assert_int_eq(apply("alarm.activate", "[1]"), WIRE_OK);
	ck_assert_int_eq(apply("access.set", "['c']"), WIRE_OK);
	check_rules(h.f->rev, "c");
}
END_TEST

START_TEST(test_client_has_one_spelling)
{
	static const char *const rows[][2] = {{"cn:a b", "cn:a b"},
	    {"login:x", "login:x"}, {"uid:007", "uid:7"},
	    {"10.0.0.1", "10.0.0.1"}, {"::FFFF:10.0.0.1", "10.0.0.1"},
	    {"fe80:0::0001%eth0", "fe80::1"}, {"cn:", NULL}, {"uid:x", NULL},
	    {"uid:4294967296", NULL}, {"raftd", NULL}, {"*", NULL},
	    {"10.0.0.1:7000", NULL}, {"10.0.0.0/8", NULL}, {"", NULL}};
	char client[BLOCK_CLIENT_MAX];

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const bool is_valid = block_spell_client(
		    mp_span(rows[i][0], strlen(rows[i][0])), client);

		ck_assert_pstr_eq(is_valid ? client : NULL, rows[i][1]);
	}
}
END_TEST

START_TEST(test_address_matches_in_each_form)
{
	set_level(FSM_LEVEL_ERASURE);
	block("10.0.0.1", 1000, WIRE_OK);
	ck_assert(is_blocked("cn:any", "::ffff:10.0.0.1"));
	ck_assert(!is_blocked("cn:10.0.0.1", "10.0.0.11"));
	ck_assert(!is_blocked("", ""));
}
END_TEST

START_TEST(test_new_block_closes_only_served_connections)
{
	uint8_t served = 0, marked = 0;

	ck_assert(block_check(&served, false, BLOCK_NAMED));
	ck_assert(block_check(&served, false, BLOCK_NEW_LIST));
	ck_assert(!block_check(&served, true, BLOCK_NEW_LIST));
	ck_assert(block_check(&marked, true, BLOCK_NAMED));
	ck_assert(block_check(&marked, true, BLOCK_NEW_LIST));
	ck_assert_uint_eq(marked, 1);
}
END_TEST

START_TEST(test_marked_connection_ends_unless_the_block_does)
{
	uint8_t steps = 0, lifted;

	ck_assert(block_check(&steps, true, BLOCK_NAMED));
	for (int i = 1; i < BLOCK_STEPS_MAX; i++)
		ck_assert(block_check(&steps, true, BLOCK_STEP));
	lifted = steps;
	ck_assert(!block_check(&steps, true, BLOCK_STEP));
	ck_assert(block_check(&lifted, false, BLOCK_STEP));
	ck_assert_uint_eq(lifted, 0);
}
END_TEST

START_TEST(test_damaged_list_is_empty)
{
	static const char *const values[] = {
	    "[['a',1],['b']]", "[['a',0]]", "[['',1]]", "{'a':1}"};
	struct blocks list;

	for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
		mp_buf_reset(&h.params);
		kvtext_pack(&h.params, values[i]);
		ck_assert_int_eq(
		    blocks_read(mp_span(h.params.data, h.params.len), &list),
		    -EBADMSG);
		ck_assert_uint_eq(list.count, 0);
	}
}
END_TEST

int
main(void)
{
	const TTest *const tests[] = {
	    test_each_block_ends_at_its_time,
	    test_second_block_replaces_the_first,
	    test_lift_changes_only_its_client,
	    test_full_list_can_still_be_renewed_and_lifted,
	    test_invalid_block_changes_nothing,
	    test_alarm_allows_a_block,
	    test_key_of_an_early_release_is_kept,
	    test_version_of_rules_is_their_last_change,
	    test_client_has_one_spelling,
	    test_address_matches_in_each_form,
	    test_new_block_closes_only_served_connections,
	    test_marked_connection_ends_unless_the_block_does,
	    test_damaged_list_is_empty,
	};
	Suite *s = suite_create("blocks");
	TCase *tc = tcase_create("blocks");

	tcase_add_checked_fixture(tc, setup, teardown);
	for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]); i++)
		tcase_add_test(tc, tests[i]);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
