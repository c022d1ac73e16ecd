/*
 * test_image_steps.c - an image is packed in steps, and still has the state of
 * its beginning.
 */
#include <check.h>

#include "raftd/fsm/kv/store/level.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

#define LOCKS 8
#define STEP_LEN 16

static struct kvhelp h;

static void
apply(const char *method, const char *params)
{
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, params);
	ck_assert_int_eq(kvhelp_apply(&h, method), WIRE_OK);
}

static void
fill_store(void)
{
	char text[64];

	kvhelp_init(&h);
	ck_assert_int_eq(
	    kvhelp_rules(&h, FSM_LEVEL_LAST, WIRE_VALUE_LEN_MAX), WIRE_OK);
	for (unsigned i = 0; i < LOCKS; i++) {
		(void)snprintf(text, sizeof(text), "['m%u',{'ttl':1000}]", i);
		apply("lock", text);
		apply("lock", text);
	}
	apply("lease.grant", "[1000,{'lease':100}]");
	for (unsigned key = 'a'; key <= 'f'; key++) {
		(void)snprintf(text, sizeof(text), "['%c','1',{%s}]", key,
		    key % 3 == 0   ? "'lease':100"
		    : key % 3 == 1 ? "'ttl':1000"
				   : "");
		apply("put", text);
	}
	apply("append", "['t',['1','2','3','4','5','6']]");
	apply("txn", "[{'then':[{'del':{'prefix':'t'}}]}]");
}

/*
 * Replace, delete and restore keys with and without leases.  Pass a lock on,
 * end one, join one, and add one.
 */
static void
change_store(void)
{
	apply("put", "['a','2']");
	apply("put", "['b','2',{'lease':100}]");
	apply("txn", "[{'then':[{'del':{'from':'a','to':'f'}}]}]");
	apply("put", "['c','3']");
	apply("put", "['e','3']");
	apply("lease.revoke", "[3]");
	apply("lease.revoke", "[8]");
	apply("lease.revoke", "[7]");
	apply("lock", "['m6',{'ttl':1000}]");
	apply("lock", "['m55',{'ttl':1000}]");
}

/*
 * Read an image.  Change the store before one step, and discard the history
 * before another.  Return the number of steps.
 */
static unsigned
read_image(struct mp_buf *b, unsigned change_at, unsigned drop_at)
{
	unsigned steps = 0;
	int more = 1;

	fill_store();
	mp_buf_reset(b);
	ck_assert_int_eq(kv_ops.image(h.f), 0);
	for (; more > 0 && steps < 1000; steps++) {
		if (steps == change_at)
			change_store();
		if (steps == drop_at)
			kvstore_drop_history(h.f);
		more = kv_ops.image_read(h.f, b, b->len + STEP_LEN);
	}
	ck_assert_int_eq(more, 0);
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
	return steps;
}

START_TEST(test_changes_at_any_step_do_not_affect_the_image)
{
	struct mp_buf quiet = {0}, busy = {0};
	const unsigned steps = read_image(&quiet, UINT32_MAX, UINT32_MAX);

	ck_assert_uint_gt(steps, LOCKS);
	for (unsigned i = 0; i < steps; i++) {
		for (unsigned drop_at = i; drop_at <= steps; drop_at++) {
			(void)read_image(&busy, i, drop_at);
			ck_assert_uint_eq(busy.len, quiet.len);
			ck_assert_mem_eq(busy.data, quiet.data, quiet.len);
		}
	}
	mp_buf_release(&quiet);
	mp_buf_release(&busy);
}
END_TEST

START_TEST(test_locks_stay_unpacked_until_an_image_is_read_or_ended)
{
	const struct lock *l;

	fill_store();
	l = lock_find(h.f, mp_span("m6", 2));
	ck_assert_int_eq(kv_ops.image(h.f), 0);
	ck_assert_ptr_nonnull(l->saved);
	kv_ops.image_end(h.f);
	ck_assert_ptr_null(l->saved);
	kvhelp_release(&h);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("image_steps");
	TCase *t = tcase_create("image_steps");

	tcase_add_test(t, test_changes_at_any_step_do_not_affect_the_image);
	tcase_add_test(
	    t, test_locks_stay_unpacked_until_an_image_is_read_or_ended);
	suite_add_tcase(s, t);
	return run_suite(s);
}
