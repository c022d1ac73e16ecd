/*
 * test_image_steps.c - an image packs the locks and the last revision in steps,
 * and still has the state of its beginning.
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
	apply("append", "['t',['1','2','3','4','5','6']]");
	apply("txn", "[{'then':[{'del':{'prefix':'t'}}]}]");
}

/* Pass a lock on, end one, join one, add one, and discard the history. */
static void
change_store(void)
{
	apply("lease.revoke", "[3]");
	apply("lease.revoke", "[8]");
	apply("lease.revoke", "[7]");
	apply("lock", "['m6',{'ttl':1000}]");
	apply("lock", "['m55',{'ttl':1000}]");
	kvstore_drop_history(h.f);
}

/* Read an image, and change the store before one step.  Return the steps. */
static unsigned
read_image(struct mp_buf *b, unsigned change_at)
{
	unsigned steps = 0;
	int more = 1;

	fill_store();
	mp_buf_reset(b);
	ck_assert_int_eq(kv_ops.image(h.f), 0);
	for (; more > 0 && steps < 1000; steps++) {
		if (steps == change_at)
			change_store();
		more = kv_ops.image_read(h.f, b, b->len + STEP_LEN);
	}
	ck_assert_int_eq(more, 0);
	kvhelp_release(&h);
	return steps;
}

START_TEST(test_changes_at_any_step_do_not_affect_the_image)
{
	struct mp_buf quiet = {0}, busy = {0};
	const unsigned steps = read_image(&quiet, UINT32_MAX);

	ck_assert_uint_gt(steps, LOCKS);
	for (unsigned i = 0; i < steps; i++) {
		(void)read_image(&busy, i);
		ck_assert_uint_eq(busy.len, quiet.len);
		ck_assert_mem_eq(busy.data, quiet.data, quiet.len);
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
