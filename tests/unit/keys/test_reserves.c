/*
 * test_reserves.c - a long queue and keys with a time to live leave room for
 * other locks, from feature level 16 on.
 */
#include <check.h>
#include <errno.h>

#include "raftctl/lib/wire/fixed_tables.h"
#include "raftctl/lib/wire/old_levels.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

/* Lower limits for the tests of leases, which would otherwise take seconds. */
#define LEASES 100
#define RESERVE 10

static struct kvhelp h;

static void
raise_level(uint64_t level)
{
	ck_assert_int_eq(kvhelp_rules(&h, level, WIRE_VALUE_LEN_MAX), WIRE_OK);
}

static void
setup(void)
{
	kvhelp_init(&h);
	raise_level(FSM_LEVEL_YEARS);
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}

static void
lower_lease_limits(void)
{
	h.f->leases.limit = LEASES;
	h.f->leases.reserve = RESERVE;
}

static enum wire_status
apply(const char *method, const char *params)
{
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, params);
	return kvhelp_apply(&h, method);
}

/*
 * Repeat a command until it gets BUSY, and return the number of successes.  A
 * "#" in the parameters becomes a different number each time.
 */
static unsigned
fill(const char *method, const char *params)
{
	const int head = (int)strcspn(params, "#");
	enum wire_status st = WIRE_OK;
	char text[128];
	unsigned n;

	for (n = 0; n <= LEASE_COUNT_MAX && st == WIRE_OK; n++) {
		(void)snprintf(text, sizeof(text), "%.*s%u%s", head, params,
		    (unsigned)h.index + 1000000,
		    params + head + (params[head] == '#'));
		st = apply(method, params[head] == '#' ? text : params);
	}
	ck_assert_int_eq(st, WIRE_BUSY);
	return n - 1;
}

static int
write_image(void *ctx, const void *data, size_t len)
{
	mp_put_raw(ctx, data, len);
	return 0;
}

static int
read_image(void *ctx, void *data, size_t len)
{
	struct mp_span *rest = ctx;

	if (len > rest->len)
		return -EBADMSG;
	memcpy(data, rest->p, len);
	*rest = mp_span(rest->p + len, rest->len - len);
	return 0;
}

/* Replace the state by its saved form. */
static void
reload(void)
{
	const struct fsm_digest before = kv_ops.digest(h.f);
	struct fsm *copy = kv_ops.new(1);
	struct mp_span rest;
	struct mp_buf image;

	copy->leases.limit = h.f->leases.limit;
	copy->leases.reserve = h.f->leases.reserve;
	mp_buf_init(&image);
	ck_assert_int_eq(kv_ops.save(h.f, write_image, &image), 0);
	kv_ops.free(h.f);
	h.f = copy;
	rest = mp_span(image.data, image.len);
	ck_assert_int_eq(kv_ops.load(copy, read_image, &rest), 0);
	ck_assert_uint_eq(kv_ops.digest(copy).lo, before.lo);
	mp_buf_release(&image);
}

START_TEST(test_waiters_leave_room_for_other_locks)
{
	ck_assert_uint_eq(fill("lock", "['a',{'ttl':9}]"), 16384);
	ck_assert_uint_eq(fill("lock", "['b',{'ttl':9}]"), 0);
	reload();
	raise_level(FSM_LEVEL_ERASURE);
	ck_assert_uint_eq(fill("lock", "['a',{'ttl':9}]"), 0);
	ck_assert_uint_eq(fill("lock", "['b',{'ttl':9}]"), 8192);
	ck_assert_uint_eq(fill("lock", "['c',{'ttl':9}]"), 4096);
	ck_assert_uint_eq(fill("lock", "['d#',{'ttl':9}]"), 4096);
	reload();
}
END_TEST

START_TEST(test_store_reports_the_room_for_grants)
{
	uint32_t reserve;

	lower_lease_limits();
	ck_assert_uint_eq(kv_ops.keys->grants_left(h.f, &reserve), LEASES);
	ck_assert_uint_eq(reserve, 0);
	raise_level(FSM_LEVEL_ERASURE);
	ck_assert_uint_eq(
	    kv_ops.keys->grants_left(h.f, &reserve), LEASES + RESERVE);
	ck_assert_uint_eq(reserve, RESERVE);
	(void)fill("lock", "['a#',{'ttl':9000}]");
	ck_assert_uint_eq(kv_ops.keys->grants_left(h.f, &reserve), 0);
}
END_TEST

START_TEST(test_one_lock_gets_as_many_places_as_before)
{
	raise_level(FSM_LEVEL_ERASURE);
	ck_assert_uint_eq(fill("lock", "['a',{'ttl':9}]"), 16384);
}
END_TEST

START_TEST(test_leases_have_no_reserve_below_the_level)
{
	lower_lease_limits();
	ck_assert_uint_eq(fill("put", "['k#','v',{'ttl':9}]"), LEASES);
	ck_assert_uint_eq(fill("lease.grant", "[9]"), 0);
	ck_assert_uint_eq(fill("lease.grant", "[9,{'lease':#}]"), 0);
	ck_assert_uint_eq(fill("lock", "['a',{'ttl':9}]"), 0);
	reload();
}
END_TEST

START_TEST(test_keys_and_grants_leave_room_for_locks)
{
	lower_lease_limits();
	raise_level(FSM_LEVEL_ERASURE);
	ck_assert_uint_eq(fill("put", "['k#','v',{'ttl':9}]"), LEASES);
	ck_assert_uint_eq(
	    fill("lease.grant", _i == 0 ? "[9]" : "[9,{'lease':#}]"), RESERVE);
	ck_assert_uint_eq(fill("lock", "['a',{'ttl':9}]"), RESERVE);
	reload();
}
END_TEST

START_TEST(test_table_is_full_when_keys_are_refused)
{
	struct fixed_tables list = {.count = 0};

	lower_lease_limits();
	raise_level(FSM_LEVEL_ERASURE);
	ck_assert_uint_eq(fill("put", "['k#','v',{'ttl':9}]"), LEASES);
	kv_ops.add_tables(h.f, &list);
	ck_assert_str_eq(list.row[0].name, "leases");
	ck_assert_uint_eq(fixed_table_percent(&list.row[0]), 100);
}
END_TEST

START_TEST(test_no_key_gets_a_lease_while_the_reserve_is_in_use)
{
	lower_lease_limits();
	raise_level(FSM_LEVEL_ERASURE);
	ck_assert_uint_eq(fill("put", "['k#','v',{'ttl':9}]"), LEASES);
	ck_assert_int_eq(apply("lease.grant", "[9]"), WIRE_OK);
	ck_assert_uint_eq(fill("put", "['k#','v',{'ttl':9}]"), 0);
	ck_assert_uint_eq(fill("append", "['t',['v'],{'ttl':9}]"), 0);
	ck_assert_uint_eq(
	    fill("txn", "[{'then':[{'put':{'key':'k','value':'v','ttl':9}}]}]"),
	    0);
	/* etcd's mutex attaches its key to the granted lease. */
	ck_assert_int_eq(
	    apply("txn",
		"[{'then':[{'put':{'key':'m','value':'','lease':101}}]}]"),
	    WIRE_OK);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("reserves");
	TCase *t = tcase_create("reserves");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_store_reports_the_room_for_grants);
	tcase_add_test(t, test_waiters_leave_room_for_other_locks);
	tcase_add_test(t, test_one_lock_gets_as_many_places_as_before);
	tcase_add_test(t, test_leases_have_no_reserve_below_the_level);
	tcase_add_loop_test(t, test_keys_and_grants_leave_room_for_locks, 0, 2);
	tcase_add_test(t, test_table_is_full_when_keys_are_refused);
	tcase_add_test(t, test_no_key_gets_a_lease_while_the_reserve_is_in_use);
	suite_add_tcase(s, t);
	return run_suite(s);
}
