/*
 * test_tree.c - compare the ordered map of records with a sorted array.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/kv/memory/tree.h"
#include "tests/common/random.h"
#include "tests/common/suite.h"

#define RECORDS_MAX 20000

static struct record *model[RECORDS_MAX];
static size_t model_count;
static uint64_t rng;

static uint64_t
rand_u64(void)
{
	return random_xor(&rng);
}

static struct record *
record_new(const uint8_t *key, size_t len)
{
	const struct record_info info = {
	    .create_rev = 1, .mod_rev = 1, .version = 1, .key_len = len};
	struct record *r = malloc(record_size_for(&info));

	ck_assert_ptr_nonnull(r);
	record_init(r, &info);
	memcpy(record_bytes(r), key, len);
	return r;
}

/*
 * Return the position of a key in the model, or the position for inserting it.
 */
static size_t
model_find(const uint8_t *key, size_t len, bool *found)
{
	size_t lo = 0, hi = model_count, mid;
	int c;

	*found = false;
	while (lo < hi) {
		mid = (lo + hi) / 2;
		c = tree_compare(record_key(model[mid]),
		    record_key_len(model[mid]), key, len);
		if (c == 0) {
			*found = true;
			return mid;
		}
		if (c < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

enum shape { SHORT_BINARY, LONG_SHARED, NUMBERS, NESTED, SHAPES };

static size_t
make_key(enum shape shape, uint64_t n, uint8_t *key)
{
	size_t i, len;

	switch (shape) {
	case SHORT_BINARY: /* few bytes, many zeros and 0xff */
		len = 1 + n % 5;
		for (i = 0; i < len; i++, n /= 7)
			key[i] = (uint8_t) "\0\0\0\xff\x01\x7f\x80"[n % 7];
		return len;
	case LONG_SHARED: /* 300 equal bytes, then different ones */
		memset(key, 'p', 300);
		return 300 + (size_t)snprintf((char *)key + 300, 32, "%llu",
				 (unsigned long long)n);
	case NUMBERS:
		return (size_t)snprintf(
		    (char *)key, 32, "user:%08llu", (unsigned long long)n);
	default: /* each key is a prefix of others */
		len = 1 + n % 40;
		memset(key, 0, len);
		key[len - 1] = (uint8_t)(n / 40 % 3);
		return len;
	}
}

static void
step(struct tree *t, enum shape shape, uint64_t space, unsigned insert_of_8)
{
	uint8_t key[512];
	size_t len = make_key(shape, rand_u64() % space, key), at;
	struct tree_path path;
	struct record *r;
	bool found;

	at = model_find(key, len, &found);
	tree_find(t, key, len, &path);
	ck_assert_int_eq(path.found, found);
	if (rand_u64() % 8 >= insert_of_8) {
		if (!found)
			return;
		r = tree_record(t, &path);
		ck_assert_ptr_eq(r, model[at]);
		tree_remove(t, &path);
		free(r);
		model_count--;
		memmove(model + at, model + at + 1,
		    (model_count - at) * sizeof(model[0]));
		return;
	}
	if (!found && model_count == RECORDS_MAX)
		return;
	r = record_new(key, len);
	r->flags |= rand_u64() % 4 == 0 ? RECORD_TOMBSTONE : 0;
	if (found) {
		tree_replace(t, &path, r);
		free(model[at]);
	} else {
		ck_assert_int_eq(tree_insert(t, &path, r), 0);
		memmove(model + at + 1, model + at,
		    (model_count - at) * sizeof(model[0]));
		model_count++;
	}
	model[at] = r;
}

static void
compare_all(const struct tree *t)
{
	struct tree_pos pos = tree_seek(t, NULL, 0), lives = pos;
	uint64_t live = 0;
	size_t i;

	ck_assert(tree_check(t));
	ck_assert_uint_eq(t->count, model_count);
	for (i = 0; i < model_count; i++) {
		ck_assert_uint_eq(tree_rank(t, record_key(model[i]),
				      record_key_len(model[i])),
		    live);
		if (record_is_live(model[i])) {
			live++;
			ck_assert_ptr_eq(tree_next_live(&lives), model[i]);
		}
		ck_assert_ptr_eq(tree_next(&pos), model[i]);
	}
	ck_assert_uint_eq(
	    tree_rank(t, (const uint8_t *)"\xff\xff\xff\xff\xff\xff", 6), live);
	ck_assert_ptr_null(tree_next(&pos));
	ck_assert_ptr_null(tree_next_live(&lives));
	pos = lives = tree_end(t);
	for (i = model_count; i > 0; i--) {
		ck_assert_ptr_eq(tree_prev(&pos), model[i - 1]);
		if (record_is_live(model[i - 1]))
			ck_assert_ptr_eq(tree_prev_live(&lives), model[i - 1]);
	}
	ck_assert_ptr_null(tree_prev(&pos));
	ck_assert_ptr_null(tree_prev_live(&lives));
}

static void
compare_seek(const struct tree *t, enum shape shape, uint64_t space)
{
	static const uint8_t ones[] = {255, 255, 255, 255, 255, 255, 255};
	uint8_t key[512];
	size_t len = make_key(shape, rand_u64() % space, key), at;
	struct tree_pos pos = tree_seek(t, key, len), back = pos;
	const struct mp_span keys[] = {
	    {key, len}, {key, 0}, {ones, sizeof(ones)}};
	bool found;

	tree_prefetch(t, keys, sizeof(keys) / sizeof(keys[0]));
	at = model_find(key, len, &found);
	ck_assert_ptr_eq(tree_next(&pos), at < model_count ? model[at] : NULL);
	ck_assert_ptr_eq(tree_prev(&back), at > 0 ? model[at - 1] : NULL);
}

static void
free_tree(struct tree *t)
{
	while (model_count > 0)
		free(model[--model_count]);
	tree_release(t);
}

START_TEST(test_random_changes_match_a_sorted_array)
{
	enum shape shape = (enum shape)_i;
	uint64_t space = shape == NESTED ? 120 : 6000;
	struct tree t;
	unsigned i;

	rng = 88172645463325252u + (uint64_t)_i;
	tree_init(&t);
	for (i = 0; i < 60000; i++) {
		/* Grow, then shrink, then keep the size. */
		step(&t, shape, space, i < 20000 ? 7 : i < 40000 ? 1 : 4);
		compare_seek(&t, shape, space);
		if (i % 1000 == 0)
			compare_all(&t);
	}
	compare_all(&t);
	free_tree(&t);
}
END_TEST

START_TEST(test_walks_skip_long_runs_of_tombstones)
{
	const size_t gap = 100 + 1500 * (size_t)_i;
	struct tree_path path;
	uint8_t key[32];
	struct tree t;

	tree_init(&t);
	for (model_count = 0; model_count < 6000; model_count++) {
		size_t len = make_key(NUMBERS, model_count, key);
		struct record *r = record_new(key, len);

		r->flags |= (model_count + 1) % gap != 0 ? RECORD_TOMBSTONE : 0;
		tree_find(&t, key, len, &path);
		ck_assert_int_eq(tree_insert(&t, &path, r), 0);
		model[model_count] = r;
	}
	compare_all(&t);
	free_tree(&t);
}
END_TEST

/* Each key has its own allocation, so a sanitizer detects reads outside it. */
START_TEST(test_keys_that_differ_in_one_byte_are_ordered)
{
	size_t len = (size_t)_i;
	uint8_t *key = malloc(len);
	struct tree_path path;
	struct tree t;

	ck_assert_ptr_nonnull(key);
	for (size_t at = 0; at < len; at++) {
		memset(key, 'k', len);
		tree_init(&t);
		for (unsigned byte = 0; byte < 256; byte++) {
			key[at] = (uint8_t)byte;
			tree_find(&t, key, len, &path);
			ck_assert(!path.found);
			model[model_count++] = record_new(key, len);
			ck_assert_int_eq(
			    tree_insert(&t, &path, model[byte]), 0);
		}
		compare_all(&t);
		free_tree(&t);
	}
	free(key);
}
END_TEST

static void
insert_number(struct tree *t, uint64_t n)
{
	struct tree_path path;
	uint8_t key[64];
	size_t len = make_key(NUMBERS, n, key);

	tree_find(t, key, len, &path);
	ck_assert(!path.found);
	model[model_count] = record_new(key, len);
	ck_assert_int_eq(tree_insert(t, &path, model[model_count++]), 0);
}

START_TEST(test_ascending_keys_fill_their_leaves)
{
	struct tree t;
	uint64_t i;

	tree_init(&t);
	for (i = 0; i < RECORDS_MAX; i++)
		insert_number(&t, i);
	compare_all(&t);
	ck_assert_uint_lt(t.nodes, RECORDS_MAX / TREE_FANOUT + 10);
	free_tree(&t);
}
END_TEST

START_TEST(test_descending_keys_are_ordered)
{
	struct tree t;
	uint64_t i;

	tree_init(&t);
	for (i = RECORDS_MAX; i > 0; i--)
		insert_number(&t, i);
	ck_assert(tree_check(&t));
	ck_assert_uint_eq(t.count, RECORDS_MAX);
	free_tree(&t);
}
END_TEST

/* If one of a hundred keys remains, it must not use a whole leaf. */
START_TEST(test_sparse_leaves_are_merged)
{
	struct tree_path path;
	struct tree t;
	uint8_t key[64];
	uint64_t i;
	size_t len;

	tree_init(&t);
	for (i = 0; i < RECORDS_MAX; i++)
		insert_number(&t, i);
	for (i = 0; i < RECORDS_MAX; i++) {
		if (i % 100 == 0)
			continue;
		len = make_key(NUMBERS, i, key);
		tree_find(&t, key, len, &path);
		ck_assert(path.found);
		tree_remove(&t, &path);
	}
	ck_assert(tree_check(&t));
	ck_assert_uint_eq(t.count, RECORDS_MAX / 100);
	ck_assert_uint_lt(t.nodes, 4 * RECORDS_MAX / 100 / (TREE_FANOUT / 4));
	free_tree(&t);
}
END_TEST

START_TEST(test_empty_tree_has_no_records)
{
	struct tree_pos pos;
	struct tree t;

	tree_init(&t);
	pos = tree_seek(&t, NULL, 0);
	ck_assert_ptr_null(tree_next(&pos));
	pos = tree_end(&t);
	ck_assert_ptr_null(tree_prev(&pos));
	insert_number(&t, 1);
	ck_assert(tree_check(&t));
	free_tree(&t);
	ck_assert(tree_check(&t));
}
END_TEST

START_TEST(test_common_length_ends_at_the_first_difference)
{
	uint8_t a[26] = {0}, b[sizeof(a)] = {0};

	for (size_t at = sizeof(a); at-- > 0;) {
		b[at] = (uint8_t)(1 << at % 8);
		for (size_t len = 0; len <= sizeof(a); len++)
			ck_assert_uint_eq(tree_common_len(mp_span(a, len),
					      mp_span(b, sizeof(b))),
			    len < at ? len : at);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("tree");
	TCase *tc = tcase_create("tree");

	tcase_set_timeout(tc, 60);
	tcase_add_loop_test(
	    tc, test_random_changes_match_a_sorted_array, 0, SHAPES);
	tcase_add_loop_test(tc, test_walks_skip_long_runs_of_tombstones, 0, 5);
	tcase_add_loop_test(
	    tc, test_keys_that_differ_in_one_byte_are_ordered, 1, 12);
	tcase_add_test(tc, test_ascending_keys_fill_their_leaves);
	tcase_add_test(tc, test_descending_keys_are_ordered);
	tcase_add_test(tc, test_sparse_leaves_are_merged);
	tcase_add_test(tc, test_empty_tree_has_no_records);
	tcase_add_test(tc, test_common_length_ends_at_the_first_difference);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
