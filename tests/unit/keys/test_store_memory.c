/*
 * test_store_memory.c - deletions, images and loads store no key a second time.
 */
#include <check.h>
#include <errno.h>
#include <malloc.h>
#include <sys/param.h>

#include "raftd/fsm/kv/store/level.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

#define KEYS 2000
#define KEY_LEN 4000
#define STORE_LEN (KEYS * KEY_LEN)
#define TTL_MS 1000
#define DELETE_ALL "[{'then':[{'del':{'prefix':'k'}}]}]"

enum leasing { NO_LEASE, OWN_LEASES, SHARED_LEASES, LEASINGS };

static struct kvhelp h;

static void
setup(void)
{
	kvhelp_init(&h);
	ck_assert_int_eq(
	    kvhelp_rules(&h, FSM_LEVEL_LAST, WIRE_VALUE_LEN_MAX), WIRE_OK);
}

static void
teardown(void)
{
	kvhelp_release(&h);
}

static void
apply(const char *method, const char *params)
{
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, params);
	ck_assert_int_eq(kvhelp_apply(&h, method), WIRE_OK);
}

/* Return the bytes in use, apart from the slab's few small records. */
static size_t
heap_bytes(void)
{
	const struct mallinfo2 m = mallinfo2();

	return m.uordblks + m.hblkhd;
}

/* Store keys in a scattered order.  A shared lease gets 500 of them. */
static void
fill(uint32_t count, size_t key_len, enum leasing leasing)
{
	uint8_t bytes[KEY_LEN] = "k";
	const struct mp_span key = mp_span(bytes, key_len);
	struct lease *l = NULL;
	struct tree_path path;
	bool full;

	for (uint32_t i = 0; i < count; i++) {
		const uint32_t number = htobe32(i * 2654435761u);

		memcpy(bytes + 1, &number, sizeof(number));
		if (leasing == OWN_LEASES ||
		    (leasing == SHARED_LEASES && i % 500 == 0))
			l = lease_grant(h.f, TTL_MS, LEASE_FOR_KEY, &full);
		(void)kvstore_find(h.f, key, &path);
		if (kvstore_put(h.f, h.f->rev + 1, &path, key, mp_span("", 0),
			false, l) < 0)
			abort();
	}
	kvstore_drop_history(h.f);
}

static void
read_image(struct mp_buf *b)
{
	ck_assert_int_eq(kvsave_read(h.f, b, SIZE_MAX), 0);
	kvsave_end(h.f);
}

static void
save(struct mp_buf *b)
{
	ck_assert_int_eq(kvsave_begin(h.f), 0);
	read_image(b);
}

/* Check that the open image has these bytes, and release them. */
static void
assert_image(struct mp_buf *expected)
{
	struct mp_buf b = {0};

	read_image(&b);
	ck_assert_uint_eq(b.len, expected->len);
	ck_assert(memcmp(b.data, expected->data, b.len) == 0);
	ck_assert(kvstore_check(h.f));
	mp_buf_release(&b);
	mp_buf_release(expected);
}

static void
assert_no_records(void)
{
	ck_assert_uint_eq(h.f->slab.others, 0);
	ck_assert_uint_eq(h.f->slab.empties, h.f->slab.pages);
}

/* Run a command that removes all keys while an image is open. */
static void
remove_during_image(const char *method, const char *params)
{
	struct mp_buf expected = {0};
	size_t before;

	save(&expected);
	ck_assert_int_eq(kvsave_begin(h.f), 0);
	before = heap_bytes();
	apply(method, params);
	ck_assert_uint_eq(h.f->keys, 0);
	ck_assert_uint_le(heap_bytes(), before + STORE_LEN / 20);
	ck_assert_uint_le(h.f->history.bytes, STORE_LEN + STORE_LEN / 20);
	kvstore_drop_history(h.f);
	ck_assert_uint_le(heap_bytes(), before + STORE_LEN / 20);
	assert_image(&expected);
	assert_no_records();
}

START_TEST(test_deletion_during_an_image_copies_no_key)
{
	fill(KEYS, KEY_LEN, (enum leasing)_i);
	remove_during_image("txn", DELETE_ALL);
}
END_TEST

START_TEST(test_expiry_during_an_image_copies_no_key)
{
	fill(KEYS, KEY_LEN, (enum leasing)_i);
	h.stamp += TTL_MS;
	remove_during_image(FSM_TICK, "[]");
}
END_TEST

START_TEST(test_image_of_a_deletion_has_each_key_once)
{
	struct mp_buf expected = {0};
	size_t before;

	fill(KEYS + 100, KEY_LEN, NO_LEASE);
	apply("txn", DELETE_ALL);
	save(&expected);
	ck_assert_int_eq(kvsave_begin(h.f), 0);
	before = heap_bytes();
	kvstore_drop_history(h.f);
	ck_assert_uint_le(heap_bytes(), before + STORE_LEN / 20);
	assert_image(&expected);
	assert_no_records();
}
END_TEST

/* The image begins before or after the deletion, and ends before or after the
 * history. */
START_TEST(test_unread_image_leaves_no_records)
{
	fill(100, KEY_LEN, SHARED_LEASES);
	if (_i / 2 == 0)
		ck_assert_int_eq(kvsave_begin(h.f), 0);
	apply("txn", DELETE_ALL);
	if (_i / 2 == 1)
		ck_assert_int_eq(kvsave_begin(h.f), 0);
	if (_i % 2 == 0)
		kvstore_drop_history(h.f);
	kvsave_end(h.f);
	ck_assert(kvstore_check(h.f));
	kvstore_drop_history(h.f);
	assert_no_records();
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("store_memory");
	TCase *t = tcase_create("store_memory");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_loop_test(
	    t, test_deletion_during_an_image_copies_no_key, NO_LEASE, LEASINGS);
	tcase_add_loop_test(
	    t, test_expiry_during_an_image_copies_no_key, OWN_LEASES, LEASINGS);
	tcase_add_test(t, test_image_of_a_deletion_has_each_key_once);
	tcase_add_loop_test(t, test_unread_image_leaves_no_records, 0, 4);
	suite_add_tcase(s, t);
	return run_suite(s);
}
