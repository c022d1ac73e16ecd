/*
 * test_kvtxn.c - functions of the key-value store from feature level 2 on.
 *
 * These are transactions on ranges, sorted lists, compaction, and leases with
 * chosen IDs.
 */
#include <check.h>
#include <errno.h>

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

static enum wire_status
query(const char *method, const char *params)
{
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, params);
	return kvhelp_query(&h, method);
}

static void
apply_ok(const char *method, const char *params)
{
	ck_assert_int_eq(apply(method, params), WIRE_OK);
}

static void
setup(void)
{
	kvhelp_init(&h);
	ck_assert_int_eq(kvhelp_rules(&h, 2, WIRE_VALUE_LEN_MAX), WIRE_OK);
	h.f->rev = 1; /* as after a lock was taken */
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}

/* Check that the last answer contains the text. */
static void
assert_answer(const char *text)
{
	const char *answer = kvtext_of(&h.reply);

	ck_assert_msg(
	    strstr(answer, text) != NULL, "%s is not in %s", text, answer);
}

/* Check the keys that list returns, and their order. */
static void
assert_list(const char *params, const char *want)
{
	char keys[64] = "";
	size_t len = 0;
	const char *p;

	ck_assert_int_eq(query("list", params), WIRE_OK);
	for (p = kvtext_of(&h.reply); (p = strstr(p, "{'key':'")) != NULL;) {
		p += strlen("{'key':'");
		len += (size_t)snprintf(keys + len, sizeof(keys) - len, "%.*s",
		    (int)strcspn(p, "'"), p);
	}
	ck_assert_str_eq(keys, want);
}

/* ---- lists ------------------------------------------------------------- */

/*
 * a: 2, changed at 6; b: 3; c: 4, deleted at 7; d: 5
 */
static void
fill(void)
{
	apply_ok("put", "['a','3']");
	apply_ok("put", "['b','1']");
	apply_ok("put", "['c','1']");
	apply_ok("put", "['d','2']");
	apply_ok("put", "['a','4']");
	apply_ok("delete", "['c']");
}

START_TEST(test_list_can_be_sorted)
{
	fill();
	assert_list("['',{'sort':'key','reverse':t}]", "dba");
	assert_list("['',{'sort':'create_rev'}]", "abd");
	assert_list("['',{'sort':'create_rev','reverse':t}]", "dba");
	assert_list("['',{'sort':'mod_rev'}]", "bda");
	assert_list("['',{'sort':'version','reverse':t}]", "abd");
	assert_list("['',{'sort':'value'}]", "bda");
	assert_list("['',{'sort':'mod_rev','limit':1}]", "b");
	assert_answer("'more':t,'count':1,'total':3");
	assert_list("['',{'sort':'mod_rev','reverse':t,'limit':2}]", "ad");
	assert_list("['',{'sort':'mod_rev','limit':3}]", "bda");
	assert_answer("'more':f");
	assert_list("['',{'sort':'value','rev':6}]", "bcda");
	ck_assert_int_eq(query("list", "['',{'sort':'age'}]"), WIRE_USAGE);
	ck_assert_int_eq(
	    query("list", "['',{'sort':'value','after':'a'}]"), WIRE_USAGE);
}
END_TEST

START_TEST(test_list_can_be_filtered)
{
	fill();
	assert_list("['',{'min_mod_rev':5}]", "ad");
	assert_answer("'count':2,'total':3");
	assert_list("['',{'max_mod_rev':5}]", "bd");
	assert_list("['',{'min_create_rev':3,'max_create_rev':3}]", "b");
	assert_list("['',{'min_create_rev':3,'limit':1}]", "b");
	assert_answer("'more':t");
	assert_list("['',{'min_mod_rev':5,'count':t}]", "");
	assert_answer("'count':2,'total':3");
}
END_TEST

START_TEST(test_page_contains_the_total_count)
{
	fill();
	assert_list("['',{'limit':1}]", "a");
	assert_answer(
	    "{'rev':7,'current_rev':7,'group':1,'more':t,'count':1,'total':3,");
	assert_list("['',{'limit':1,'after':'b','rev':6}]", "c");
	assert_answer(
	    "{'rev':6,'current_rev':7,'group':1,'more':t,'count':1,'total':4,");
	assert_list("['',{'from':'b','to':'d','rev':5}]", "bc");
	assert_answer("'total':2");
	assert_list("['',{'count':t,'after':'a'}]", "");
	assert_answer("'count':2,'total':3");
}
END_TEST

/*
 * The count is correct for each revision, whether the store counts forward or
 * backward.
 */
START_TEST(test_total_is_correct_for_every_revision)
{
	uint64_t want[400];
	char params[64];
	uint32_t r = 1;

	for (int i = 0; i < 400; i++) {
		r = r * 1103515245 + 12345;
		(void)snprintf(params, sizeof(params), "['%s%u']",
		    r >> 20 & 1 ? "x" : "y", r >> 16 & 15);
		if ((r >> 24) % 3 == 0) {
			apply_ok("delete", params);
		} else {
			(void)strcpy(strchr(params, ']'), ",'']");
			apply_ok("put", params);
		}
		ck_assert_int_eq(query("list", "['x']"), WIRE_OK);
		ck_assert_int_eq(sscanf(strstr(kvtext_of(&h.reply), "'count'"),
				     "'count':%lu", &want[i]),
		    1);
		want[i] |= kv_ops.rev(h.f) << 32;
	}
	for (int i = 0; i < 400; i++) {
		(void)snprintf(
		    params, sizeof(params), "['x',{'rev':%lu}]", want[i] >> 32);
		ck_assert_int_eq(query("list", params), WIRE_OK);
		(void)snprintf(params, sizeof(params), "'total':%lu,",
		    want[i] & UINT32_MAX);
		assert_answer(params);
	}
}
END_TEST

/* ---- transactions ------------------------------------------------------ */

START_TEST(test_txn_deletes_ranges)
{
	fill();
	apply_ok("txn", "[{'then':[{'del':{'from':'b','to':'d'}}]}]");
	assert_answer("'results':[{'deleted':1}],'rev':8");
	apply_ok("txn", "[{'then':[{'del':{'prefix':'','prev':t}}]}]");
	assert_answer(
	    "[{'prev':[{'key':'a','value':'4','create_rev':2,'mod_rev':6,"
	    "'version':2,'lease':0,'group':1},{'key':'d',");
	assert_answer("'deleted':2}],'rev':9}");
	apply_ok("txn", "[{'then':[{'del':{'prefix':''}}]}]");
	assert_answer("'results':[{'deleted':0}],'rev':9");
}
END_TEST

START_TEST(test_range_delete_spares_internal_keys)
{
	apply_ok("put", "['raftkit/x','']");
	apply_ok("put", "['raft','']");
	apply_ok("txn", "[{'then':[{'del':{'prefix':'raft'}}]}]");
	assert_answer("'deleted':1");
	apply_ok("txn", "[{'then':[{'del':{'prefix':'raftkit/'}}]}]");
	assert_answer("'deleted':1");
}
END_TEST

START_TEST(test_too_large_range_is_not_deleted)
{
	char params[64];

	for (int i = 0; i <= WIRE_LIST_LIMIT_MAX; i++) {
		(void)snprintf(params, sizeof(params), "['%d','']", i);
		apply_ok("put", params);
	}
	ck_assert_int_eq(
	    apply("txn", "[{'then':[{'put':{'key':'x','value':''}},"
			 "{'del':{'to':'a','prev':t}}]}]"),
	    WIRE_TOO_LARGE);
	ck_assert_uint_eq(h.f->keys, WIRE_LIST_LIMIT_MAX + 1);
	apply_ok("txn", "[{'then':[{'del':{'to':'a'}}]}]");
	ck_assert_uint_eq(h.f->keys, 0);
}
END_TEST

START_TEST(test_txn_put_can_keep_the_lease_or_the_value)
{
	apply_ok("lease.grant", "[9000]");
	apply_ok("put", "['k','v',{'lease':1}]");
	apply_ok("txn",
	    "[{'then':[{'put':{'key':'k','value':'w','keep_lease':t,"
	    "'prev':t}}]}]");
	assert_answer(
	    "[{'key':'k','value':n,'create_rev':2,'mod_rev':3,'version':2,"
	    "'lease':1,'group':1,'prev':{'key':'k','value':'v',"
	    "'create_rev':2,'mod_rev':2,'version':1,'lease':1,'group':1}}]");
	apply_ok("txn", "[{'then':[{'put':{'key':'k','keep_value':t}},"
			"{'get':{'key':'k'}}]}]");
	assert_answer(
	    "{'key':'k','value':'w','create_rev':2,'mod_rev':4,'version':3,"
	    "'lease':0,");
	apply_ok("txn", "[{'then':[{'put':{'key':'l','value':'','prev':t}}]}]");
	assert_answer("'prev':n}");
	ck_assert_int_eq(
	    apply("txn", "[{'then':[{'put':{'key':'m','value':''}},"
			 "{'put':{'key':'x','keep_value':t}}]}]"),
	    WIRE_CONDITION);
	ck_assert_uint_eq(kv_ops.rev(h.f), 5);
}
END_TEST

START_TEST(test_txn_compares_ranges_and_leases)
{
	static const struct {
		const char *comparison;
		bool holds;
	} cases[] = {
	    {"'key':'a','lease':0", true},
	    {"'key':'l','lease':1", true},
	    {"'key':'l','op':'!=','lease':1", false},
	    {"'key':'x','lease':0", true},
	    {"'prefix':'','op':'>','create_rev':1", true},
	    {"'prefix':'','op':'<','mod_rev':6", false},
	    {"'from':'b','to':'l','op':'<','mod_rev':6", true},
	    {"'from':'x','version':0", true},
	    {"'from':'x','exists':f", true},
	    {"'from':'x','value':''", false},
	};
	char params[160];

	fill();
	apply_ok("lease.grant", "[9000]");
	apply_ok("put", "['l','',{'lease':1}]");
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		(void)snprintf(params, sizeof(params), "[{'if':[{%s}]}]",
		    cases[i].comparison);
		apply_ok("txn", params);
		assert_answer(
		    cases[i].holds ? "'succeeded':t" : "'succeeded':f");
	}
}
END_TEST

static void
put_thousand(size_t value_len)
{
	static uint8_t value[8192];
	char key[16];

	for (int i = 0; i < 1000; i++) {
		(void)snprintf(key, sizeof(key), "k%03d", i);
		mp_buf_reset(&h.params);
		mp_put_array(&h.params, 2);
		mp_put_str(&h.params, key);
		mp_put_bin(&h.params, value, value_len);
		ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	}
}

/*
 * Servers of other releases store records differently, but must make the same
 * decision.  A record counts as 47 bytes plus its key and value.
 */
START_TEST(test_range_delete_limit_is_the_same_in_all_releases)
{
	static const char del[] =
	    "[{'then':[{'del':{'prefix':'k','prev':t}}]}]";
	size_t fits = TXN_RANGE_BYTES_MAX / 1000 - 47 - 4;

	put_thousand(fits + 1);
	ck_assert_int_eq(apply("txn", del), WIRE_TOO_LARGE);
	put_thousand(fits);
	ck_assert_int_eq(apply("txn", del), WIRE_OK);
}
END_TEST

START_TEST(test_txn_range_accepts_list_options)
{
	fill();
	apply_ok("txn",
	    "[{'then':[{'range':{'sort':'mod_rev','limit':1,"
	    "'keys_only':t}},{'range':{'prefix':'a','count':t}}]}]");
	assert_answer(
	    "[{'records':[{'key':'b','value':n,'create_rev':3,'mod_rev':3,"
	    "'version':1,'lease':0,'group':1}],'more':t,'total':3},"
	    "{'records':[],'more':f,'total':1}]");
}
END_TEST

/* Conditions are checked against the state before the whole transaction. */
START_TEST(test_txns_can_be_nested)
{
	apply_ok("txn", "[{'then':[{'put':{'key':'a','value':'1'}},"
			"{'txn':{'if':[{'key':'a','exists':t}],"
			"'then':[{'put':{'key':'b','value':''}}],"
			"'else':[{'put':{'key':'c','value':''}},"
			"{'txn':{'then':[{'get':{'key':'a'}}]}}]}},"
			"{'get':{'key':'c'}}]}]");
	assert_answer(",{'succeeded':f,'results':[{'key':'c',");
	assert_answer(",{'succeeded':t,'results':[{'key':'a','value':'1',");
	assert_answer("]}]},{'key':'c',");
	assert_answer("}],'rev':2}");
	ck_assert_uint_eq(h.f->keys, 2);
	ck_assert_int_eq(apply("txn", "[{'then':[{'txn':{'then':[{'txn':{"
				      "'then':[{'txn':{'then':[{'txn':{}}]}}]"
				      "}}]}}]}]"),
	    WIRE_TOO_LARGE);
}
END_TEST

START_TEST(test_txn_puts_a_key_at_most_once)
{
	static const struct {
		const char *ops;
		enum wire_status status;
	} cases[] = {
#define PUT(k) "{'put':{'key':'" k "','value':''}}"
	    {PUT("a") "," PUT("a"), WIRE_USAGE},
	    {PUT("a") ",{'del':{'key':'a'}}", WIRE_USAGE},
	    {"{'del':{'from':'a','to':'c'}}," PUT("b"), WIRE_USAGE},
	    {"{'del':{'from':'a','to':'b'}}," PUT("b"), WIRE_OK},
	    {"{'del':{'key':'b'}},{'del':{'key':'b'}}", WIRE_OK},
	    {"{'del':{'key':'b'}},{'del':{'prefix':''}}", WIRE_OK},
	    {PUT("a") ",{'txn':{'then':[" PUT("a") "]}}", WIRE_USAGE},
	    {PUT("a") ",{'txn':{'else':[" PUT("a") "]}}", WIRE_OK},
	    {"{'txn':{'then':[" PUT("a") "],'else':[" PUT("a") "]}}", WIRE_OK},
	    {"{'del':{'prefix':'b'}},{'txn':{'then':[" PUT("b") "]}}",
		WIRE_USAGE},
#undef PUT
	};
	char params[256];

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		uint64_t rev = kv_ops.rev(h.f);

		(void)snprintf(
		    params, sizeof(params), "[{'then':[%s]}]", cases[i].ops);
		ck_assert_int_eq(apply("txn", params), cases[i].status);
		if (cases[i].status == WIRE_OK)
			continue;
		ck_assert_ptr_nonnull(
		    strstr(h.err.message, "a key is written twice"));
		ck_assert_uint_eq(kv_ops.rev(h.f), rev);
	}
}
END_TEST

/* ---- snapshots --------------------------------------------------------- */

static int
image_write(void *ctx, const void *data, size_t len)
{
	mp_put_raw(ctx, data, len);
	return 0;
}

static int
image_read(void *ctx, void *data, size_t len)
{
	struct mp_span *s = ctx;

	if (len > s->len)
		return -ENODATA;
	memcpy(data, s->p, len);
	s->p += len;
	s->len -= len;
	return 0;
}

/*
 * Leases with chosen IDs that are granted later may have IDs between the
 * existing ones.
 */
START_TEST(test_snapshot_contains_the_leases_of_its_start)
{
	struct fsm_digest then;
	struct fsm *f = kv_ops.new(1);
	struct mp_buf image;
	struct mp_span in;

	apply_ok("lease.grant", "[9000,{'lease':5}]");
	apply_ok("lease.grant", "[9000,{'lease':8}]");
	apply_ok("put", "['k','',{'lease':8}]");
	mp_buf_init(&image);
	then = kv_ops.digest(h.f);
	ck_assert_int_eq(kv_ops.image(h.f), 0);
	apply_ok("lease.grant", "[9000,{'lease':2}]");
	apply_ok("lease.grant", "[9000,{'lease':6}]");
	apply_ok("lease.revoke", "[5]");
	apply_ok("lease.grant", "[7000,{'lease':5}]");
	while (kv_ops.image_read(h.f, &image, image.len + 16) > 0)
		;
	kv_ops.image_end(h.f);
	in = mp_span(image.data, image.len);
	ck_assert_int_eq(kv_ops.load(f, image_read, &in), 0);
	ck_assert_uint_eq(kv_ops.digest(f).lo, then.lo);
	ck_assert_uint_eq(f->leases.count, 2);
	kv_ops.free(f);
	mp_buf_release(&image);
}
END_TEST

/* ---- leases ------------------------------------------------------------ */

START_TEST(test_client_can_choose_the_id_of_a_lease)
{
	apply_ok("lease.grant", "[9000,{'lease':3}]");
	assert_answer("'lease':3,'ttl_ms':9000,'remaining_ms':9000}");
	apply_ok("lease.grant", "[9000,{'lease':1}]");
	apply_ok("lease.grant", "[9000,{'lease':9223372036854775807}]");
	ck_assert_int_eq(
	    apply("lease.grant", "[9000,{'lease':3}]"), WIRE_CONDITION);
	ck_assert_int_eq(
	    apply("lease.grant", "[9000,{'lease':0}]"), WIRE_USAGE);
	/* Automatic IDs skip the chosen ones. */
	apply_ok("lease.grant", "[9000]");
	assert_answer("'lease':2,");
	apply_ok("lease.grant", "[9000]");
	assert_answer("'lease':4,");
	apply_ok("lease.revoke", "[3]");
	apply_ok("lease.grant", "[9000,{'lease':3}]");
	ck_assert_int_eq(query("lease.list", "[3]"), WIRE_OK);
	assert_answer("'leases':[{'lease':4,");
}
END_TEST

/* ---- compaction -------------------------------------------------------- */

START_TEST(test_compacted_revisions_cannot_be_read)
{
	fill();
	ck_assert_int_eq(apply("history.compact", "[8]"), WIRE_USAGE);
	apply_ok("history.compact", "[5]");
	assert_answer("{'rev':7,'group':1,'duplicate':f,'compacted':5}");
	ck_assert_int_eq(apply("history.compact", "[5]"), WIRE_COMPACTED);
	ck_assert_int_eq(query("get", "['a',{'rev':4}]"), WIRE_COMPACTED);
	ck_assert_int_eq(query("list", "['',{'rev':4}]"), WIRE_COMPACTED);
	assert_list("['',{'rev':5}]", "abcd");
}
END_TEST

/* A watch still gets the changes of the compacted revision itself. */
START_TEST(test_watch_can_start_at_the_compacted_revision)
{
	struct fsm_watch want = {.keys.prefix = true, .since = 4};
	uint64_t rev;

	fill();
	apply_ok("history.compact", "[5]");
	ck_assert(kv_ops.watch->resume(h.f, &want, &rev));
	ck_assert_uint_eq(rev, 4);
	want.since = 3;
	ck_assert(!kv_ops.watch->resume(h.f, &want, &rev));
	ck_assert_uint_eq(rev, 4);
	/* b was changed at revision 3, a at 6, and c was deleted. */
	want.keys.prefix = false;
	want.keys.key = mp_span("b", 1);
	ck_assert(kv_ops.watch->resume(h.f, &want, &rev));
	want.since = 2;
	ck_assert(!kv_ops.watch->resume(h.f, &want, &rev));
	want.since = 3;
	want.keys.key = mp_span("a", 1);
	ck_assert(!kv_ops.watch->resume(h.f, &want, &rev));
	want.keys.key = mp_span("c", 1);
	ck_assert(!kv_ops.watch->resume(h.f, &want, &rev));
}
END_TEST

START_TEST(test_snapshot_contains_the_compacted_revision)
{
	struct fsm *f = kv_ops.new(1);
	struct mp_buf image;
	struct mp_span in;

	fill();
	apply_ok("lease.grant", "[9000,{'lease':77}]");
	apply_ok("put", "['l','',{'lease':77}]");
	apply_ok("history.compact", "[6]");
	mp_buf_init(&image);
	ck_assert_int_eq(kv_ops.save(h.f, image_write, &image), 0);
	in = mp_span(image.data, image.len);
	ck_assert_int_eq(kv_ops.load(f, image_read, &in), 0);
	ck_assert_uint_eq(f->compacted, 6);
	ck_assert_uint_eq(kv_ops.digest(f).lo, kv_ops.digest(h.f).lo);
	f->compacted = 5;
	ck_assert_uint_ne(kv_ops.digest(f).lo, kv_ops.digest(h.f).lo);
	kv_ops.free(f);
	mp_buf_release(&image);
}
END_TEST

/* ---- history ----------------------------------------------------------- */

/*
 * Apply an entry with n changes of a value of 1000 bytes, ms milliseconds
 * later.
 */
static void
put_values(unsigned n, uint64_t ms)
{
	static char value[1001];

	memset(value, 'v', 1000);
	h.stamp += ms;
	while (n-- > 0) {
		mp_buf_reset(&h.params);
		mp_put_array(&h.params, 2);
		mp_put_str(&h.params, "big");
		mp_put_str(&h.params, value);
		ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	}
}

START_TEST(test_history_is_kept_for_the_configured_time)
{
	struct kv_stat s;
	uint64_t rev;

	kv_ops.watch->keep(h.f, 64u << 20, 60000);
	for (int i = 0; i < 50; i++)
		put_values(1000, 1000);
	/* 50 MB of history, all of it recent. */
	kv_stat(h.f, &s);
	ck_assert_uint_eq(s.history_revs, kv_ops.rev(h.f));
	/* These changes exceed the size limit. */
	put_values(30000, 0);
	kv_stat(h.f, &s);
	ck_assert_uint_lt(s.history_bytes, (64u << 20) + 4096);
	ck_assert_uint_gt(s.history_bytes, 63u << 20);
	/* Each entry deletes some old revisions, except for the minimum that is
	 * always kept. */
	put_values(100, 120000);
	kv_stat(h.f, &s);
	ck_assert_uint_lt(s.history_bytes, KV_HISTORY_BYTES_MAX + 4096);
	ck_assert_uint_gt(s.history_bytes, KV_HISTORY_BYTES_MAX - 4096);
	/* The same happens to compacted revisions. */
	put_values(20000, 1);
	kv_stat(h.f, &s);
	ck_assert_uint_gt(s.history_bytes, 20u << 20);
	rev = kv_ops.rev(h.f);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 1);
	mp_put_u64(&h.params, rev);
	ck_assert_int_eq(kvhelp_apply(&h, "history.compact"), WIRE_OK);
	put_values(100, 1);
	kv_stat(h.f, &s);
	ck_assert_uint_lt(s.history_bytes, KV_HISTORY_BYTES_MAX + 4096);
}
END_TEST

START_TEST(test_lower_history_limit_takes_effect_in_steps)
{
	struct kv_stat s;

	kv_ops.watch->keep(h.f, 64u << 20, 60000);
	put_values(40000, 0);
	kv_ops.watch->keep(h.f, 32u << 20, 60000);
	put_values(1, 0);
	kv_stat(h.f, &s);
	ck_assert_uint_gt(s.history_bytes, 38u << 20);
	put_values(50, 0);
	kv_stat(h.f, &s);
	ck_assert_uint_lt(s.history_bytes, (32u << 20) + 4096);
	/* A higher limit takes effect immediately. */
	kv_ops.watch->keep(h.f, 64u << 20, 60000);
	put_values(10000, 0);
	kv_stat(h.f, &s);
	ck_assert_uint_gt(s.history_bytes, 40u << 20);
}
END_TEST

int
main(void)
{
	const TTest *const tests[] = {
	    test_list_can_be_sorted,
	    test_list_can_be_filtered,
	    test_page_contains_the_total_count,
	    test_total_is_correct_for_every_revision,
	    test_txn_deletes_ranges,
	    test_range_delete_spares_internal_keys,
	    test_too_large_range_is_not_deleted,
	    test_txn_put_can_keep_the_lease_or_the_value,
	    test_txn_compares_ranges_and_leases,
	    test_range_delete_limit_is_the_same_in_all_releases,
	    test_txn_range_accepts_list_options,
	    test_txns_can_be_nested,
	    test_txn_puts_a_key_at_most_once,
	    test_snapshot_contains_the_leases_of_its_start,
	    test_client_can_choose_the_id_of_a_lease,
	    test_compacted_revisions_cannot_be_read,
	    test_watch_can_start_at_the_compacted_revision,
	    test_snapshot_contains_the_compacted_revision,
	    test_history_is_kept_for_the_configured_time,
	    test_lower_history_limit_takes_effect_in_steps,
	};
	Suite *s = suite_create("kvtxn");
	TCase *tc = tcase_create("level 2");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 60);
	for (size_t i = 0; i < sizeof(tests) / sizeof(tests[0]); i++)
		tcase_add_test(tc, tests[i]);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
