/*
 * test_lease_batch.c - lease.renew with an array of leases.
 */
#include <check.h>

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
set_level(uint64_t level)
{
	ck_assert_int_eq(kvhelp_rules(&h, level, WIRE_VALUE_LEN_MAX), WIRE_OK);
}

/* Create leases 1, 2 and 3 at feature level 4. */
static void
setup(void)
{
	kvhelp_init(&h);
	set_level(4);
	ck_assert_int_eq(apply("lease.grant", "[1000]"), WIRE_OK);
	ck_assert_int_eq(apply("lease.grant", "[2000]"), WIRE_OK);
	ck_assert_int_eq(apply("lease.grant", "[3000]"), WIRE_OK);
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}

START_TEST(test_batch_renews_only_its_live_leases)
{
	uint64_t due = lease_find(h.f, 2)->due;

	set_level(FSM_LEVEL_GATEWAYS);
	h.stamp += 1500;
	ck_assert_int_eq(apply("lease.renew", "[[3,1,9,3]]"), WIRE_OK);
	ck_assert_ptr_nonnull(strstr(kvtext_of(&h.reply), "[3000,0,0,3000]"));
	ck_assert_ptr_null(lease_find(h.f, 1));
	ck_assert_uint_eq(lease_find(h.f, 2)->due, due);
	ck_assert_uint_eq(lease_find(h.f, 3)->due, h.f->time + 3000);
}
END_TEST

START_TEST(test_invalid_batch_is_refused)
{
	set_level(FSM_LEVEL_GATEWAYS);
	ck_assert_int_eq(apply("lease.renew", "[[]]"), WIRE_USAGE);
	ck_assert_int_eq(apply("lease.renew", "[[1,'a']]"), WIRE_USAGE);
	ck_assert_int_eq(
	    apply("lease.renew", "[[1],{'session':'s','seq':1}]"), WIRE_USAGE);
	ck_assert_int_eq(apply("lease.revoke", "[[1]]"), WIRE_USAGE);
	for (uint32_t count = 1000; count <= 1001; count++) {
		mp_buf_reset(&h.params);
		mp_put_array(&h.params, 1);
		mp_put_array(&h.params, count);
		for (uint32_t i = 0; i < count; i++)
			mp_put_u64(&h.params, i);
		ck_assert_int_eq(kvhelp_apply(&h, "lease.renew"),
		    count == 1000 ? WIRE_OK : WIRE_TOO_LARGE);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("lease_batch");
	TCase *t = tcase_create("lease_batch");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_batch_renews_only_its_live_leases);
	tcase_add_test(t, test_invalid_batch_is_refused);
	suite_add_tcase(s, t);
	return run_suite(s);
}
