/*
 * test_usage.c - the method keys.usage counts as store-max does, in bounded
 * pages, and reveals nothing outside its prefix.
 */
#include <stdarg.h>

#include "raftctl/lib/records/registry.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

static struct kvhelp h;

/* The sums over one page. */
struct page {
	uint32_t levels;
	uint64_t keys, bytes, leases, keyless_bytes;
	bool has_more;
};

static void
setup(void)
{
	kvhelp_init(&h);
	ck_assert_int_eq(kvhelp_rules(&h, FSM_LEVEL_LAST, 1000), WIRE_OK);
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}

static __attribute__((format(printf, 2, 3))) void
apply(const char *method, const char *fmt, ...)
{
	char text[WIRE_KEY_LEN_MAX + 100];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, text);
	ck_assert_msg(kvhelp_apply(&h, method) == WIRE_OK, "%s", h.err.message);
}

static enum wire_status
ask(const char *params)
{
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, params);
	return kvhelp_query(&h, "keys.usage");
}

static struct page
get_page(const char *params)
{
	struct page p = {0};
	uint64_t keys = 0, bytes = 0, leases = 0;
	uint32_t fields;
	struct mp_cur c;
	struct mp_map m;

	ck_assert_int_eq(ask(params), WIRE_OK);
	ck_assert_int_eq(mp_scan(h.reply.data, h.reply.len), 0);
	c = mp_cur(h.reply.data, h.reply.len);
	ck_assert(mp_read_mapping(&c, &m) == 0 &&
		  mp_get_u64(&m, "keyless_bytes", &p.keyless_bytes) == 0 &&
		  mp_get(&m, "after", &c) == 0);
	p.has_more = mp_read_nil(&c) < 0;
	ck_assert(
	    mp_get(&m, "levels", &c) == 0 && mp_read_array(&c, &p.levels) == 0);
	for (uint32_t i = 0; i < p.levels; i++) {
		ck_assert(mp_read_array(&c, &fields) == 0 && mp_skip(&c) == 0 &&
			  mp_read_u64(&c, &keys) == 0 &&
			  mp_read_u64(&c, &bytes) == 0 &&
			  mp_read_u64(&c, &leases) == 0);
		p.keys += keys;
		p.bytes += bytes;
		p.leases += leases;
	}
	return p;
}

static void
assert_complete(void)
{
	const struct page p = get_page("[``]");

	ck_assert_uint_eq(p.bytes + p.keyless_bytes, kv_ops.used(h.f));
}

START_TEST(test_the_parts_add_up_to_the_size_of_the_store)
{
	apply("lease.grant", "[1000,{'lease':100}]");
	assert_complete();
	apply("put", "[`a/1`,`value`,{'lease':100}]");
	apply("put", "[`b/1`,`value`,{'lease':100}]");
	apply("put", "[`c`,``,{'ttl':5000}]");
	apply("lock", "[`l`,{'ttl':5000}]");
	apply("append", "[`jobs/q/open`,[`x`,`y`]]");
	apply("append", "[`jobs/q/open`,[`z`],{'delay':9000}]");
	apply("job.take", "[`jobs/q/`,{'claim':'c','ttl':3000}]");
	assert_complete();
	apply("delete", "[`a/1`]");
	assert_complete();
	for (int second = 0; second < 10; second++) {
		h.stamp += 1000;
		apply("put", "[`d/%d`,`v`]", second);
		assert_complete();
	}
}
END_TEST

START_TEST(test_a_prefix_reveals_nothing_about_other_keys)
{
	struct page before, after;

	apply("lease.grant", "[1000,{'lease':100}]");
	apply("put", "[`b/1`,`v`,{'lease':100}]");
	apply("put", "[`b/2`,`v`,{'lease':100}]");
	before = get_page("[`b/`]");
	ck_assert_uint_eq(before.leases, 1);
	apply("put", "[`a`,`v`,{'lease':100}]");
	apply("put", "[`b0`,`v`,{'lease':100}]");
	apply("lease.grant", "[1000]");
	after = get_page("[`b/`,{'after':`0`}]");
	ck_assert_uint_eq(after.keys, 2);
	ck_assert_uint_eq(after.bytes, before.bytes);
	ck_assert_uint_eq(after.keyless_bytes, 0);
}
END_TEST

START_TEST(test_the_table_of_users_is_not_shown)
{
	apply("put", "[`" REGISTRY_AUTH "`,`secret`]");
	ck_assert_uint_eq(get_page("[``]").levels, 0);
	ck_assert_uint_eq(get_page("[`" REGISTRY_AUTH "`]").levels, 0);
}
END_TEST

START_TEST(test_a_page_is_bounded)
{
	struct page p;

	for (int i = 0; i < 17000; i++)
		apply("put", "[`a/%d`,``]", i);
	for (int i = 0; i < 300; i++)
		apply("put", "[`b/%04094d`,``]", i);
	p = get_page("[`a`]");
	ck_assert(p.has_more && p.levels == 1 && p.keys == 16384);
	p = get_page("[`a/`]");
	ck_assert(p.has_more && p.levels == 4096 && p.keys == 4096);
	p = get_page("[`b`]");
	ck_assert(p.has_more && p.keys == 256);
}
END_TEST

START_TEST(test_options_beyond_their_limits_are_refused)
{
	ck_assert_int_eq(
	    ask("[``,{'depth':64,'separator':`0123456789abcdef`}]"), WIRE_OK);
	ck_assert_int_eq(ask("[``,{'depth':65}]"), WIRE_USAGE);
	ck_assert_int_eq(ask("[``,{'separator':``}]"), WIRE_USAGE);
	ck_assert_int_eq(
	    ask("[``,{'separator':`0123456789abcdefg`}]"), WIRE_USAGE);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("usage");
	TCase *tc = tcase_create("usage");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 60);
	tcase_add_test(tc, test_the_parts_add_up_to_the_size_of_the_store);
	tcase_add_test(tc, test_a_prefix_reveals_nothing_about_other_keys);
	tcase_add_test(tc, test_the_table_of_users_is_not_shown);
	tcase_add_test(tc, test_a_page_is_bounded);
	tcase_add_test(tc, test_options_beyond_their_limits_are_refused);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
