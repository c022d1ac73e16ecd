/*
 * test_store_memory.c - no request, image or load doubles the store.
 */
#include <check.h>
#include <errno.h>
#include <malloc.h>
#include <sys/param.h>

#include "raftd/fsm/kv/store/level.h"
#include "raftd/fsm/kv/txn.h"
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
start(uint32_t level)
{
	kvhelp_init(&h);
	ck_assert_int_eq(kvhelp_rules(&h, level, WIRE_VALUE_LEN_MAX), WIRE_OK);
}

static void
setup(void)
{
	start(FSM_LEVEL_LAST);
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

struct saved {
	struct mp_span rest;
	const struct fsm *into;
	size_t pages; /* of the slab, after the last record */
};

static int
read_saved(void *ctx, void *data, size_t len)
{
	struct saved *s = ctx;

	if (len > s->rest.len)
		return -EBADMSG;
	memcpy(data, s->rest.p, len);
	s->rest = mp_span(s->rest.p + len, s->rest.len - len);
	s->pages = MAX(s->pages, s->into->slab.pages);
	return 0;
}

/* A record moves when it gets its lease, which follows in the saved form. */
START_TEST(test_load_needs_the_memory_of_leased_records_once)
{
	struct fsm *into = kv_ops.new(1);
	struct saved s = {.into = into};
	struct mp_buf b = {0};

	fill(60000, 400, SHARED_LEASES);
	save(&b);
	s.rest = mp_span(b.data, b.len);
	ck_assert_int_eq(kvload(into, read_saved, &s), 0);
	ck_assert_uint_le(s.pages, h.f->slab.pages + SLAB_REGION_PAGES);
	ck_assert(kvstore_check(into));
	kv_ops.free(into);
	mp_buf_release(&b);
}
END_TEST

/* Store `count` values of 1 MiB. */
static void
fill_values(unsigned count)
{
	static uint8_t value[1 << 20];
	struct tree_path path;
	char key[16];

	for (unsigned i = 0; i < count; i++) {
		const struct mp_span k =
		    mp_span(key, (size_t)snprintf(key, sizeof(key), "k%u", i));

		(void)kvstore_find(h.f, k, &path);
		ck_assert_int_eq(
		    kvstore_put(h.f, h.f->rev + 1, &path, k,
			mp_span(value, sizeof(value)), false, NULL),
		    0);
	}
}

static enum wire_status
keep_values(unsigned count)
{
	char op[64];

	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 1);
	mp_put_map(&h.params, 1);
	mp_put_str(&h.params, "then");
	mp_put_array(&h.params, count);
	for (unsigned i = 0; i < count; i++) {
		(void)snprintf(op, sizeof(op),
		    "{'put':{'key':'k%u','keep_value':true}}", i);
		kvtext_pack(&h.params, op);
	}
	return kvhelp_apply(&h, "txn");
}

START_TEST(test_transaction_copies_at_most_64_mib_of_kept_values)
{
	kvhelp_release(&h);
	start(FSM_LEVEL_KEPT - 1);
	fill_values(65);
	ck_assert_int_eq(keep_values(65), WIRE_OK);
	ck_assert_int_eq(
	    kvhelp_rules(&h, FSM_LEVEL_KEPT, WIRE_VALUE_LEN_MAX), WIRE_OK);
	ck_assert_int_eq(keep_values(65), WIRE_TOO_LARGE);
	ck_assert_int_eq(keep_values(64), WIRE_OK);
}
END_TEST

static enum wire_status
poll_with_prev(const char *prefix, uint64_t since)
{
	char text[96];

	(void)snprintf(text, sizeof(text),
	    "['%s',{'prefix':true,'prev':true,'since':%llu}]", prefix,
	    (unsigned long long)since);
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, text);
	mp_buf_release(&h.reply);
	since = UINT64_MAX;
	return kv_ops.history->poll(h.f, mp_span(h.params.data, h.params.len),
	    &since, true, &h.reply, &h.err);
}

START_TEST(test_poll_does_not_pack_more_than_a_client_can_read)
{
	fill_values(1 + (WIRE_ANSWER_LEN_MAX >> 20));
	apply("put", "['k','earlier']");
	apply("txn", DELETE_ALL);
	ck_assert_int_eq(poll_with_prev("k", h.f->rev - 1), WIRE_TOO_LARGE);
	ck_assert_uint_eq(h.reply.cap, 0);
	ck_assert_int_eq(poll_with_prev("k", h.f->rev - 2), WIRE_OK);
	ck_assert_uint_lt(h.reply.len, 1000);
	ck_assert_int_eq(poll_with_prev("k2", h.f->rev - 1), WIRE_OK);
	ck_assert_uint_gt(h.reply.len, 11 << 20);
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
	tcase_add_test(t, test_load_needs_the_memory_of_leased_records_once);
	tcase_add_test(
	    t, test_transaction_copies_at_most_64_mib_of_kept_values);
	tcase_add_test(t, test_poll_does_not_pack_more_than_a_client_can_read);
	suite_add_tcase(s, t);
	return run_suite(s);
}
