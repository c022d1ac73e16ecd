/*
 * test_map_fields.c - read the values of several keys of a map.
 */
#include <check.h>
#include <errno.h>

#include "raftd/gateway/grpc/map_fields.h"
#include "tests/common/suite.h"

enum { REV, KEY, LEASE, COUNT };
static const struct mp_span keys[COUNT] = {[REV] = FIELD_KEY("rev"),
    [KEY] = FIELD_KEY("key"),
    [LEASE] = FIELD_KEY("lease")};
static struct mp_cur v[COUNT];

#define PICK(bytes) map_fields(mp_cur(bytes, sizeof(bytes) - 1), keys, v, COUNT)

START_TEST(test_keys_are_found_in_any_order)
{
	struct mp_span key;
	uint64_t rev, lease = 7;

	/*
	 * {"key": "a", 5: [1], "more": true, "rev": 9}
	 */
	ck_assert_int_eq(
	    PICK("\x84\xa3key\xa1\x61\x05\x91\x01\xa4more\xc3\xa3rev\x09"), 0);
	ck_assert_int_eq(mp_read_u64(&v[REV], &rev), 0);
	ck_assert_uint_eq(rev, 9);
	ck_assert_int_eq(mp_read_bytes(&v[KEY], &key), 0);
	ck_assert(mp_span_eq(key, "a"));
	/* A missing key keeps the default, or causes an error if it is
	 * required. */
	ck_assert_int_eq(field_opt_u64(v[LEASE], &lease), 0);
	ck_assert_uint_eq(lease, 7);
	ck_assert_int_eq(mp_read_u64(&v[LEASE], &lease), -EPROTO);
}
END_TEST

START_TEST(test_nil_counts_as_missing)
{
	struct mp_span key = {NULL, 0};
	uint64_t lease = 7;

	ck_assert_int_eq(PICK("\x82\xa5lease\xc0\xa3key\xc0"), 0);
	ck_assert_int_eq(field_opt_u64(v[LEASE], &lease), 0);
	ck_assert_uint_eq(lease, 7);
	ck_assert_int_eq(field_opt_bytes(v[KEY], &key), 0);
	ck_assert_ptr_null(key.p);
	ck_assert_int_eq(PICK("\x81\xa5lease\xa1x"), 0);
	ck_assert_int_eq(field_opt_u64(v[LEASE], &lease), -EPROTO);
}
END_TEST

START_TEST(test_invalid_map_is_refused)
{
	ck_assert_int_eq(PICK(""), -EPROTO);
	ck_assert_int_eq(PICK("\x91\x01"), -EPROTO);
	ck_assert_int_eq(PICK("\x82\xa3rev\x01"), -EPROTO);
	ck_assert_int_eq(PICK("\x81\xa3rev"), -EPROTO);
	/* A requested key must not occur twice; other keys may. */
	ck_assert_int_eq(PICK("\x82\xa3rev\x01\xa3rev\x01"), -EPROTO);
	ck_assert_int_eq(PICK("\x82\xa3now\x01\xa3now\x01"), 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("map_fields");
	TCase *t = tcase_create("pick");

	tcase_add_test(t, test_keys_are_found_in_any_order);
	tcase_add_test(t, test_nil_counts_as_missing);
	tcase_add_test(t, test_invalid_map_is_refused);
	suite_add_tcase(s, t);
	return run_suite(s);
}
