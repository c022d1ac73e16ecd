/*
 * test_bbolt_file.c - check written bbolt files with the rules of bbolt.
 *
 * In tests/interop/etcd/test_etcd_snapshot.sh, etcd itself reads such a file.
 */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "raftd/gateway/etcd/bbolt_file.h"
#include "tests/common/suite.h"

#define PAGE 4096u
#define LARGE 100000u

enum { BRANCH = 1, LEAF = 2, FREE = 16 };

static uint8_t large[LARGE];

/*
 * Return item i.  The values become longer with i; the last of three items is
 * large.
 */
static void
get_item(const void *ctx, size_t i, struct bolt_item *it)
{
	const size_t *count = ctx;

	it->key_len =
	    (size_t)snprintf((char *)it->key, sizeof(it->key), "%08zu", i);
	it->value = mp_span(large, *count == 3 && i == 2 ? LARGE : i % 50);
}

static uint64_t
read_number(const uint8_t *p, size_t len)
{
	uint64_t n = 0;

	while (len-- > 0)
		n = n << 8 | p[len];
	return n;
}

/* Return the number of pages that a node uses. */
static uint64_t
count_pages(const uint8_t *page)
{
	return 1 + read_number(page + 12, 4);
}

static const uint8_t *
page_at(const struct mp_buf *file, uint64_t n)
{
	const uint8_t *page;

	ck_assert_uint_lt(n, file->len / PAGE);
	page = file->data + n * PAGE;
	ck_assert_uint_eq(read_number(page, 8), n);
	ck_assert_uint_le(n + count_pages(page), file->len / PAGE);
	return page;
}

/*
 * Check the items of a leaf that begins with item i.  Return the number of the
 * next item.
 */
static size_t
check_leaf(const uint8_t *page, const struct bolt_bucket *b, size_t i)
{
	size_t count = read_number(page + 10, 2);
	struct bolt_item it;

	ck_assert_uint_eq(read_number(page + 8, 2), LEAF);
	for (size_t n = 0; n < count; n++, i++) {
		const uint8_t *e = page + 16 + 16 * n, *key;

		b->item(b->ctx, i, &it);
		key = e + read_number(e + 4, 4);
		ck_assert_uint_eq(read_number(e, 4), 0);
		ck_assert_uint_eq(read_number(e + 8, 4), it.key_len);
		ck_assert_uint_eq(read_number(e + 12, 4), it.value.len);
		ck_assert(memcmp(key, it.key, it.key_len) == 0);
		ck_assert(key + it.key_len + it.value.len <=
			  page + count_pages(page) * PAGE);
	}
	return i;
}

/* Check a bucket, and return the number of its pages. */
static uint64_t
check_bucket(
    const struct mp_buf *file, uint64_t root, const struct bolt_bucket *b)
{
	const uint8_t *page = page_at(file, root), *leaf;
	uint64_t taken = count_pages(page);
	size_t i = 0, count = read_number(page + 10, 2);

	if (read_number(page + 8, 2) == LEAF) {
		ck_assert_uint_eq(check_leaf(page, b, 0), b->count);
		return taken;
	}
	ck_assert_uint_eq(read_number(page + 8, 2), BRANCH);
	for (size_t n = 0; n < count; n++) {
		const uint8_t *e = page + 16 + 16 * n;
		struct bolt_item it;

		b->item(b->ctx, i, &it);
		ck_assert_uint_eq(read_number(e + 4, 4), it.key_len);
		ck_assert(
		    memcmp(e + read_number(e, 4), it.key, it.key_len) == 0);
		leaf = page_at(file, read_number(e + 8, 8));
		taken += count_pages(leaf);
		i = check_leaf(leaf, b, i);
	}
	ck_assert_uint_eq(i, b->count);
	return taken;
}

START_TEST(test_file_contains_every_item_once)
{
	static const size_t counts[] = {0, 5000, 3};
	static const char *const names[] = {"empty", "many", "some"};
	struct bolt_bucket b[3];
	struct bolt *file;
	struct mp_buf out;
	uint64_t taken = 4;

	for (size_t i = 0; i < 3; i++)
		b[i] = (struct bolt_bucket){
		    names[i], counts[i], get_item, &counts[i]};
	ck_assert_int_eq(bolt_new(b, 3, &file), 0);
	mp_buf_init(&out);
	while (bolt_next(file, &out))
		;
	ck_assert_uint_eq(out.len, bolt_size(file));
	for (unsigned i = 0; i < 2; i++) {
		const uint8_t *meta = page_at(&out, i) + 16;

		ck_assert_uint_eq(read_number(meta, 4), 0xED0CDAED);
		ck_assert_uint_eq(read_number(meta + 16, 8), 3);
		ck_assert_uint_eq(read_number(meta + 40, 8), out.len / PAGE);
	}
	ck_assert_uint_eq(read_number(page_at(&out, 2) + 8, 2), FREE);
	for (size_t i = 0; i < 3; i++) {
		const uint8_t *e = page_at(&out, 3) + 16 + 16 * i;
		const uint8_t *name = e + read_number(e + 4, 4);

		ck_assert_uint_eq(read_number(e, 4), 1);
		ck_assert(memcmp(name, names[i], strlen(names[i])) == 0);
		taken += check_bucket(
		    &out, read_number(name + strlen(names[i]), 8), &b[i]);
	}
	ck_assert_uint_eq(taken, out.len / PAGE);
	mp_buf_release(&out);
	bolt_free(file);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("bbolt_file");
	TCase *t = tcase_create("bolt");

	tcase_add_test(t, test_file_contains_every_item_once);
	suite_add_tcase(s, t);
	return run_suite(s);
}
