/*
 * test_entry_positions.c - compare the table of log positions with a plain
 * array.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/log/entry_positions.h"
#include "tests/common/random.h"
#include "tests/common/suite.h"

#define PLACES_MAX 30000

static uint64_t model[PLACES_MAX];
static size_t model_count;
static uint64_t rng = 88172645463325252u;

static uint64_t
rand_u64(void)
{
	return random_xor(&rng);
}

/*
 * Return a random distance between two entries.  Most are short; some are
 * exactly at the limit of the short form, just above it, or a whole segment.
 */
static uint64_t
random_distance(void)
{
	switch (rand_u64() % 40) {
	case 0:
		return UINT16_MAX;
	case 1:
		return UINT16_MAX + 1;
	case 2:
		return UINT64_C(1) << 28;
	default:
		return 1 + rand_u64() % 500;
	}
}

static void
compare_all(struct positions *p)
{
	for (size_t i = 0; i < model_count; i++)
		ck_assert_uint_eq(positions_get(p, i), model[i]);
	for (size_t i = model_count; i > 0; i--)
		ck_assert_uint_eq(positions_get(p, i - 1), model[i - 1]);
}

/*
 * Store a batch: reserve space for all entries first, so that storing them
 * allocates no memory.
 */
static void
put_batch(struct positions *p, size_t from, size_t n, uint64_t *at)
{
	size_t cap, mark_cap;

	for (size_t k = 0; k < n; k++)
		ck_assert_int_eq(positions_reserve(p, from + k, k + 1), 0);
	cap = p->cap;
	mark_cap = p->mark_cap;
	for (size_t k = 0; k < n; k++) {
		*at += random_distance();
		ck_assert_int_eq(positions_reserve(p, from + k, 1), 0);
		positions_put(p, from + k, *at);
		model[from + k] = *at;
	}
	model_count = from + n;
	ck_assert_uint_eq(p->cap, cap);
	ck_assert_uint_eq(p->mark_cap, mark_cap);
}

START_TEST(test_random_changes_match_an_array)
{
	struct positions p = {0};
	uint64_t at = 8;

	for (int round = 0; round < 3000; round++) {
		size_t from = model_count, n = 1 + rand_u64() % 100, gone;

		/* A new leader replaces some entries. */
		if (rand_u64() % 8 == 0)
			from -= rand_u64() % (model_count + 1);
		if (from + n <= PLACES_MAX)
			put_batch(&p, from, n, &at);
		/* A snapshot replaces some or all entries. */
		if (rand_u64() % 100 == 0 || model_count + 100 > PLACES_MAX) {
			gone = rand_u64() % (model_count + 1);
			model_count -= gone;
			if (model_count > 0)
				positions_drop(&p, gone, model_count);
			memmove(model, model + gone,
			    model_count * sizeof(model[0]));
		}
		if (round % 50 == 0)
			compare_all(&p);
	}
	compare_all(&p);
	positions_release(&p);
}
END_TEST

/* The table uses two bytes per entry and few marks. */
START_TEST(test_close_entries_need_little_memory)
{
	struct positions p = {0};

	for (size_t i = 0; i < PLACES_MAX; i++) {
		ck_assert_int_eq(positions_reserve(&p, i, 1), 0);
		positions_put(&p, i, i * 20);
	}
	ck_assert_uint_le(p.marks, PLACES_MAX / POSITIONS_ROW + 1);
	positions_release(&p);
}
END_TEST

/*
 * After most entries are dropped, the rest keeps its positions, and new ones
 * fit.
 */
START_TEST(test_dropped_entries_free_their_memory)
{
	enum { MANY = 300000, FEW = 100000 };
	struct positions p = {0};

	for (size_t i = 0; i < MANY; i++) {
		ck_assert_int_eq(positions_reserve(&p, i, 1), 0);
		positions_put(&p, i, i * 20);
	}
	positions_tighten(&p, MANY);
	ck_assert_uint_ge(p.cap, MANY);
	positions_drop(&p, MANY - FEW, FEW);
	positions_tighten(&p, FEW);
	ck_assert_uint_ge(p.cap, FEW);
	ck_assert_uint_lt(p.cap, 2 * FEW);
	for (size_t i = FEW; i < MANY; i++) {
		ck_assert_int_eq(positions_reserve(&p, i, 1), 0);
		positions_put(&p, i, (MANY - FEW + i) * 20);
	}
	for (size_t i = 0; i < MANY; i++)
		ck_assert_uint_eq(positions_get(&p, i), (MANY - FEW + i) * 20);
	positions_release(&p);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("entry_positions");
	TCase *tc = tcase_create("places");

	tcase_set_timeout(tc, 60);
	tcase_add_test(tc, test_random_changes_match_an_array);
	tcase_add_test(tc, test_close_entries_need_little_memory);
	tcase_add_test(tc, test_dropped_entries_free_their_memory);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
