/*
 * test_kvetcd.c - functions of the key-value store for etcd clients.
 *
 * These are large transactions, alarms, and the digest of the records.
 */
#include <check.h>
#include <stdio.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/alarm.h"
#include "raftd/fsm/kv/kvlist.h"
#include "raftd/fsm/kv/txn.h"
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

static const char *
query(const char *method, const char *params)
{
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, params);
	ck_assert_int_eq(kvhelp_query(&h, method), WIRE_OK);
	return kvtext_of(&h.reply);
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
	set_level(FSM_LEVEL_GATEWAYS - 1);
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}

/* Begin a transaction that has only this list. */
static void
begin_txn(const char *list, uint32_t count)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 1);
	mp_put_map(&h.params, 1);
	mp_put_str(&h.params, list);
	mp_put_array(&h.params, count);
}

/* Apply `count` puts of the keys 0 to keys - 1.  `more` adds to each put. */
static enum wire_status
apply_puts(uint32_t count, uint32_t keys, const char *more)
{
	char op[80];

	begin_txn("then", count);
	for (uint32_t i = 0; i < count; i++) {
		(void)snprintf(op, sizeof(op),
		    "{'put':{'key':'%u','value':''%s}}", i % keys, more);
		kvtext_pack(&h.params, op);
	}
	return kvhelp_apply(&h, "txn");
}

START_TEST(test_txn_read_refuses_a_write_in_any_branch)
{
	static const char *const writes[] = {
	    "[{'else':[{'put':{'key':'a','value':''}}]}]",
	    "[{'then':[{'txn':{'else':[{'del':{'prefix':''}}]}}]}]"};

	for (size_t i = 0; i < 2; i++) {
		mp_buf_reset(&h.params);
		kvtext_pack(&h.params, writes[i]);
		ck_assert_int_eq(kvhelp_query(&h, "txn.read"), WIRE_USAGE);
	}
	ck_assert_ptr_nonnull(
	    strstr(query("txn.read", "[{'then':[{'get':{'key':'a'}}]}]"),
		"'succeeded':t"));
}
END_TEST

START_TEST(test_long_lists_are_limited)
{
	const uint32_t max = TXN_LARGE_OPS_MAX;

	ck_assert_int_eq(apply_puts(TXN_OPS_MAX, max, ""), WIRE_OK);
	set_level(FSM_LEVEL_GATEWAYS);
	ck_assert_int_eq(apply_puts(max + 1, max + 1, ""), WIRE_TOO_LARGE);
	ck_assert_int_eq(apply_puts(max, max - 1, ""), WIRE_USAGE);
	ck_assert_uint_eq(h.f->keys, TXN_OPS_MAX);
	ck_assert_int_eq(apply_puts(max, max, ""), WIRE_OK);
	ck_assert_uint_eq(h.f->keys, max);
	ck_assert_int_eq(mp_scan(h.reply.data, h.reply.len), 0);
}
END_TEST

START_TEST(test_clients_can_read_every_result)
{
	set_level(FSM_LEVEL_GATEWAYS);
	ck_assert_int_eq(apply_puts(4300, 4300, ""), WIRE_OK);
	ck_assert_int_eq(apply_puts(4300, 4300, ",'prev':t"), WIRE_TOO_LARGE);
	ck_assert_int_eq(apply_puts(4200, 4200, ",'prev':t"), WIRE_OK);
	ck_assert_int_eq(mp_scan(h.reply.data, h.reply.len), 0);
}
END_TEST

START_TEST(test_long_txn_cannot_overfill_a_lease)
{
	const uint32_t max = LEASE_KEYS_MAX;

	set_level(FSM_LEVEL_GATEWAYS);
	ck_assert_int_eq(apply("lease.grant", "[9000,{'lease':7}]"), WIRE_OK);
	ck_assert_int_eq(apply_puts(max + 1, max + 1, ",'lease':7"), WIRE_BUSY);
	ck_assert_int_eq(apply_puts(max, max, ",'lease':7"), WIRE_OK);
}
END_TEST

static enum wire_status
apply_scans(uint32_t count)
{
	begin_txn("if", count);
	while (count-- > 0)
		kvtext_pack(&h.params, "{'prefix':'t','version':2}");
	return kvhelp_apply(&h, "txn");
}

/* Append to the topic "t" until the store has at least `count` keys. */
static void
fill_topic(uint64_t count)
{
	while (h.f->keys < count) {
		mp_buf_reset(&h.params);
		mp_put_array(&h.params, 2);
		mp_put_str(&h.params, "t");
		mp_put_array(&h.params, KV_APPEND_VALUES_MAX);
		for (int i = 0; i < KV_APPEND_VALUES_MAX; i++)
			mp_put_str(&h.params, "");
		ck_assert_int_eq(kvhelp_apply(&h, "append"), WIRE_OK);
	}
}

START_TEST(test_large_scans_need_the_feature_level)
{
	uint32_t fitting;

	fill_topic(KVLIST_SCAN_MAX + 1);
	ck_assert_int_eq(apply_scans(1), WIRE_TOO_LARGE);
	set_level(FSM_LEVEL_GATEWAYS);
	ck_assert_int_eq(apply_scans(1), WIRE_OK);
	fitting = TXN_SCAN_MAX / (uint32_t)h.f->keys;
	for (uint32_t count = fitting; count <= fitting + 1; count++) {
		begin_txn("then", count);
		for (uint32_t i = 0; i < count; i++)
			kvtext_pack(&h.params,
			    "{'range':{'sort':'version','limit':1}}");
		ck_assert_int_eq(kvhelp_apply(&h, "txn"),
		    count == fitting ? WIRE_OK : WIRE_TOO_LARGE);
	}
}
END_TEST

/* Apply a transaction that repeats an operation. */
static enum wire_status
apply_repeated(uint32_t count, const char *op)
{
	begin_txn("then", count);
	while (count-- > 0)
		kvtext_pack(&h.params, op);
	return kvhelp_apply(&h, "txn");
}

START_TEST(test_small_scans_are_limited_in_total)
{
	const char *const compare =
	    "{'txn':{'if':[{'prefix':'t','exists':t}]}}";
	const char *const sort = "{'range':{'sort':'version','limit':1}}";
	const uint32_t fitting = TXN_SCAN_MAX / KVLIST_SCAN_MAX;

	fill_topic(KVLIST_SCAN_MAX);
	set_level(FSM_LEVEL_BOUNDS - 1);
	ck_assert_int_eq(apply_repeated(fitting + 1, compare), WIRE_OK);
	set_level(FSM_LEVEL_BOUNDS);
	ck_assert_int_eq(apply_repeated(fitting, compare), WIRE_OK);
	ck_assert_int_eq(apply_repeated(fitting + 1, compare), WIRE_TOO_LARGE);
	ck_assert_int_eq(apply_repeated(fitting + 1, sort), WIRE_TOO_LARGE);
	/* A comparison ends at the first key for which it is false. */
	ck_assert_int_eq(apply_repeated(fitting + 1,
			     "{'txn':{'if':[{'prefix':'t','exists':f}]}}"),
	    WIRE_OK);
	ck_assert_int_eq(apply_repeated(1, "{'del':{'prefix':'t'}}"), WIRE_OK);
	ck_assert_uint_eq(h.f->keys, 0);
	ck_assert_str_eq(query("list", "['',{'reverse':t}]"),
	    "{'rev':65,'current_rev':65,'group':1,'more':f,'count':0,'total':0,"
	    "'records':[]}");
}
END_TEST

START_TEST(test_long_values_count_as_work)
{
	static const char value[1 << 20];
	const char *const sort = "{'range':{'sort':'value','keys_only':t}}";
	const uint32_t count = TXN_SCAN_MAX / (sizeof(value) / TXN_SCAN_BYTES);

	set_level(FSM_LEVEL_BOUNDS);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 2);
	mp_put_str(&h.params, "a");
	mp_put_bin(&h.params, value, sizeof(value));
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	ck_assert_int_eq(apply_repeated(count - 1, sort), WIRE_OK);
	ck_assert_int_eq(apply_repeated(count, sort), WIRE_TOO_LARGE);
}
END_TEST

START_TEST(test_scans_of_new_keys_count_as_work)
{
	const uint32_t half = 1500;
	char op[80];

	set_level(FSM_LEVEL_BOUNDS);
	begin_txn("then", 2 * half);
	for (uint32_t i = 0; i < half; i++) {
		(void)snprintf(
		    op, sizeof(op), "{'put':{'key':'%u','value':''}}", i);
		kvtext_pack(&h.params, op);
	}
	for (uint32_t i = 0; i < half; i++)
		kvtext_pack(&h.params, "{'range':{'sort':'version'}}");
	ck_assert_int_eq(kvhelp_apply(&h, "txn"), WIRE_TOO_LARGE);
	ck_assert_uint_eq(h.f->keys, 0);
}
END_TEST

START_TEST(test_holders_of_a_lock_count_as_work)
{
	const char *const compare = "{'txn':{'if':[{'lock':'l','token':1}]}}";
	const uint32_t holders = 1024, fitting = TXN_SCAN_MAX / holders;
	char params[64];

	for (uint32_t i = 1; i <= holders; i++) {
		ck_assert_int_eq(apply("lease.grant", "[1000]"), WIRE_OK);
		(void)snprintf(params, sizeof(params),
		    "['l',{'lease':%u,'slots':%u}]", i, holders);
		ck_assert_int_eq(apply("lock", params), WIRE_OK);
	}
	set_level(FSM_LEVEL_BOUNDS - 1);
	ck_assert_int_eq(apply_repeated(fitting + 1, compare), WIRE_OK);
	set_level(FSM_LEVEL_BOUNDS);
	ck_assert_int_eq(apply_repeated(fitting, compare), WIRE_OK);
	ck_assert_int_eq(apply_repeated(fitting + 1, compare), WIRE_TOO_LARGE);
}
END_TEST

static int
write_image(void *ctx, const void *data, size_t len)
{
	mp_put_raw(ctx, data, len);
	return 0;
}

static int
read_image(void *ctx, void *data, size_t len)
{
	struct mp_cur *c = ctx;

	ck_assert_uint_le(len, (size_t)(c->end - c->p));
	memcpy(data, c->p, len);
	c->p += len;
	return 0;
}

static void
save_and_load(void)
{
	struct mp_buf b;
	struct mp_cur c;

	mp_buf_init(&b);
	ck_assert_int_eq(kv_ops.save(h.f, write_image, &b), 0);
	kvstore_reset(h.f);
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(kv_ops.load(h.f, read_image, &c), 0);
	mp_buf_release(&b);
}

START_TEST(test_alarm_survives_a_snapshot)
{
	set_level(FSM_LEVEL_GATEWAYS);
	ck_assert_int_eq(apply("alarm.activate", "[171]"), WIRE_OK);
	ck_assert_int_eq(apply("alarm.activate", "[171]"), WIRE_OK);
	ck_assert_int_eq(apply("alarm.activate", "[3]"), WIRE_OK);
	save_and_load();
	ck_assert_str_eq(query("alarm.list", "[0]"),
	    "{'rev':2,'group':1,'members':[3,171]}");
	ck_assert_int_eq(
	    apply("txn", "[{'then':[{'del':{'prefix':''}}]}]"), WIRE_OK);
	ck_assert_int_eq(apply("alarm.deactivate", "[3]"), WIRE_OK);
	ck_assert_int_eq(apply("put", "['a','']"), WIRE_NOSPACE);
	ck_assert_int_eq(apply("lease.grant", "[1000]"), WIRE_NOSPACE);
	ck_assert_int_eq(apply("alarm.deactivate", "[171]"), WIRE_OK);
	ck_assert_int_eq(apply("put", "['a','']"), WIRE_OK);
}
END_TEST

START_TEST(test_write_can_be_retried_after_an_alarm)
{
	const char *const early = "['a','',{'session':'early','seq':1}]";
	const char *const late = "['b','',{'session':'late','seq':1}]";

	set_level(FSM_LEVEL_BOUNDS - 1);
	ck_assert_int_eq(apply("alarm.activate", "[1]"), WIRE_OK);
	ck_assert_int_eq(apply("put", early), WIRE_NOSPACE);
	ck_assert_int_eq(apply("alarm.deactivate", "[1]"), WIRE_OK);
	ck_assert_int_eq(apply("put", early), WIRE_NOSPACE);
	set_level(FSM_LEVEL_BOUNDS);
	save_and_load();
	ck_assert_int_eq(apply("alarm.activate", "[1]"), WIRE_OK);
	ck_assert_int_eq(apply("put", late), WIRE_NOSPACE);
	ck_assert_int_eq(apply("alarm.deactivate", "[1]"), WIRE_OK);
	ck_assert_int_eq(apply("put", late), WIRE_OK);
	ck_assert_int_eq(apply("put", early), WIRE_OK);
	ck_assert_uint_eq(h.f->keys, 2);
}
END_TEST

START_TEST(test_number_of_alarms_is_limited)
{
	char params[16];

	set_level(FSM_LEVEL_GATEWAYS);
	for (unsigned i = 0; i <= ALARMS_MAX; i++) {
		(void)snprintf(params, sizeof(params), "[%u]", i);
		ck_assert_int_eq(apply("alarm.activate", params),
		    i < ALARMS_MAX ? WIRE_OK : WIRE_USAGE);
	}
}
END_TEST

static void
get_hash(unsigned rev, char text[64])
{
	char params[16];

	(void)snprintf(params, sizeof(params), "[%u]", rev);
	(void)snprintf(
	    text, 64, "%s", strstr(query("keys.hash", params), "'digest'"));
}

START_TEST(test_hash_of_a_revision_never_changes)
{
	static const char *const writes[][2] = {{"put", "['a','1']"},
	    {"put", "['b','2',{'ttl':5000}]"}, {"put", "['b','3']"},
	    {"delete", "['a']"}, {"put", "['a','1']"}};
	char then[5][64], now[64];

	for (unsigned i = 0; i < 5; i++) {
		ck_assert_int_eq(apply(writes[i][0], writes[i][1]), WIRE_OK);
		get_hash(0, then[i]);
		ck_assert(i == 0 || strcmp(then[i], then[i - 1]) != 0);
	}
	ck_assert_int_eq(apply("lease.grant", "[1000]"), WIRE_OK);
	for (unsigned i = 0; i < 5; i++) {
		get_hash(i + 1, now);
		ck_assert_str_eq(now, then[i]);
	}
}
END_TEST

START_TEST(test_event_reports_a_compacted_previous_record)
{
	for (int i = 0; i < 3; i++)
		ck_assert_int_eq(apply("put", "['a','']"), WIRE_OK);
	ck_assert_int_eq(apply("history.compact", "[2]"), WIRE_OK);
	for (size_t i = 1; i < 3; i++) {
		mp_buf_reset(&h.reply);
		kv_ops.watch->put_event(h.f, i, true, &h.reply);
		ck_assert_int_eq(
		    strstr(kvtext_of(&h.reply), "'prev_compacted'") != NULL,
		    i == 1);
	}
}
END_TEST

int
main(void)
{
	const TTest *const tests[] = {
	    test_long_lists_are_limited,
	    test_clients_can_read_every_result,
	    test_long_txn_cannot_overfill_a_lease,
	    test_txn_read_refuses_a_write_in_any_branch,
	    test_large_scans_need_the_feature_level,
	    test_small_scans_are_limited_in_total,
	    test_long_values_count_as_work,
	    test_scans_of_new_keys_count_as_work,
	    test_holders_of_a_lock_count_as_work,
	    test_alarm_survives_a_snapshot,
	    test_write_can_be_retried_after_an_alarm,
	    test_number_of_alarms_is_limited,
	    test_hash_of_a_revision_never_changes,
	    test_event_reports_a_compacted_previous_record,
	};
	Suite *s = suite_create("kvetcd");
	TCase *tc = tcase_create("level 5");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 120);
	for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]); i++)
		tcase_add_test(tc, tests[i]);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
