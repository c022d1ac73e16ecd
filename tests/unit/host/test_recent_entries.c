/*
 * test_recent_entries.c - compare the recent entries of a group with a plain
 * array.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/host/base/recent_entries.h"
#include "tests/common/suite.h"

#define ENTRY 16

static struct blob *
new_blob(size_t entries)
{
	struct blob *b = blob_new(entries * ENTRY);

	ck_assert_ptr_nonnull(b);
	for (size_t i = 0; i < entries * ENTRY; i++)
		b->data[i] = (uint8_t)(i / ENTRY);
	b->len = entries * ENTRY;
	return b;
}

static void
append(struct recent_entries *t, uint64_t index, struct blob *b, size_t at)
{
	ck_assert_int_eq(recent_append(t, index, b, at * ENTRY, ENTRY), 0);
}

START_TEST(test_adjacent_entries_are_returned_as_one_piece)
{
	struct recent_entries t;
	struct blob *b = new_blob(8), *c = new_blob(8);
	struct piece piece[4];
	unsigned count;
	size_t bytes;

	ck_assert_int_eq(recent_init(&t, 1), 0);
	for (uint64_t i = 1; i <= 4; i++)
		append(&t, i, b, i - 1);
	append(&t, 5, c, 0);
	append(&t, 6, c, 2); /* a gap in the blob */
	ck_assert_uint_eq(
	    recent_pieces(&t, 2, 6, 1000, piece, 4, &count, &bytes), 6);
	ck_assert_uint_eq(count, 3);
	ck_assert_uint_eq(bytes, 5 * ENTRY);
	ck_assert_ptr_eq(piece[0].p, b->data + ENTRY);
	ck_assert_uint_eq(piece[0].len, 3 * ENTRY);
	ck_assert_ptr_eq(piece[1].p, c->data);
	ck_assert_ptr_eq(piece[2].p, c->data + 2 * ENTRY);
	recent_release(&t);
	ck_assert_uint_eq(b->refs, 1);
	ck_assert_uint_eq(c->refs, 1);
	blob_unref(b);
	blob_unref(c);
}
END_TEST

START_TEST(test_pieces_keep_their_limits_but_have_one_entry)
{
	struct recent_entries t;
	struct blob *b = new_blob(8);
	struct piece piece[2];
	unsigned count;
	size_t bytes;

	ck_assert_int_eq(recent_init(&t, 1), 0);
	for (uint64_t i = 1; i <= 4; i++)
		append(&t, i, b, 2 * (i - 1)); /* none are adjacent */
	ck_assert_uint_eq(
	    recent_pieces(&t, 1, 4, 1, piece, 2, &count, &bytes), 1);
	ck_assert_uint_eq(bytes, ENTRY);
	ck_assert_uint_eq(
	    recent_pieces(&t, 1, 4, 1000, piece, 2, &count, &bytes), 2);
	ck_assert_uint_eq(count, 2);
	ck_assert_uint_eq(
	    recent_pieces(&t, 1, 4, 2 * ENTRY, piece, 2, &count, &bytes), 2);
	recent_release(&t);
	blob_unref(b);
}
END_TEST

START_TEST(test_a_replaced_suffix_is_dropped)
{
	struct recent_entries t;
	struct blob *b = new_blob(8), *c = new_blob(8);

	ck_assert_int_eq(recent_init(&t, 1), 0);
	for (uint64_t i = 1; i <= 6; i++)
		append(&t, i, b, i - 1);
	append(&t, 3, c, 0);
	ck_assert_uint_eq(t.last, 3);
	ck_assert_ptr_null(recent_at(&t, 4));
	ck_assert_ptr_eq(recent_at(&t, 3)->blob, c);
	ck_assert_uint_eq(recent_at(&t, 3)->total, 3 * ENTRY);
	ck_assert_uint_eq(t.bytes, 3 * ENTRY);
	ck_assert_uint_eq(b->refs, 3);
	recent_release(&t);
	blob_unref(b);
	blob_unref(c);
}
END_TEST

START_TEST(test_trim_keeps_needed_entries)
{
	struct recent_entries t;
	struct blob *b = new_blob(8);

	ck_assert_int_eq(recent_init(&t, 1), 0);
	for (uint64_t i = 1; i <= 8; i++)
		append(&t, i, b, i - 1);
	recent_trim(&t, 0, 5);
	ck_assert_uint_eq(t.first, 6);
	ck_assert_uint_eq(t.base_bytes, 5 * ENTRY);
	ck_assert_uint_eq(recent_at(&t, 8)->total, 8 * ENTRY);
	recent_trim(&t, 2 * ENTRY, 8);
	ck_assert_uint_eq(t.first, 7);
	recent_trim(&t, 0, 100);
	ck_assert_uint_eq(t.first, 9);
	ck_assert_uint_eq(t.last, 8);
	append(&t, 9, b, 0);
	ck_assert_uint_eq(recent_at(&t, 9)->total, 9 * ENTRY);
	recent_release(&t);
	blob_unref(b);
}
END_TEST

/*
 * Each blob has a single entry, so the memory that cannot be freed is what
 * matters.
 */
START_TEST(test_trim_counts_the_memory_that_entries_hold)
{
	size_t each = RECENT_SLACK / 4, most = 0;
	struct recent_entries t;

	ck_assert_int_eq(recent_init(&t, 1), 0);
	for (uint64_t i = 1; i <= 100; i++) {
		struct blob *b = blob_new(each);

		ck_assert_ptr_nonnull(b);
		append(&t, i, b, 0);
		blob_unref(b);
		ck_assert_uint_eq(t.pinned, (t.last - t.first + 1) * each);
		recent_trim(&t, each, i - 1);
		if (t.pinned > most)
			most = t.pinned;
	}
	ck_assert_uint_eq(most, RECENT_SLACK + 2 * each);
	recent_reset(&t, 101);
	ck_assert_uint_eq(t.pinned, 0);
	recent_release(&t);
}
END_TEST

START_TEST(test_random_changes_match_an_array)
{
	static uint64_t model[4096]; /* number of the append */
	struct recent_entries t;
	struct blob *b = new_blob(4096);
	uint64_t first = 1, last = 0;
	unsigned seed = 7;

	ck_assert_int_eq(recent_init(&t, 1), 0);
	for (unsigned n = 0; n < 200000 && last < 4000; n++) {
		unsigned what = (unsigned)rand_r(&seed) % 16;
		uint64_t at = last + 1;

		if (what == 0 && last >= first)
			at = first +
			     (uint64_t)rand_r(&seed) % (last - first + 1);
		if (what == 1) {
			uint64_t keep = first + (uint64_t)rand_r(&seed) %
						    (last - first + 2);

			recent_trim(&t, 0, keep - 1);
			first = keep;
			continue;
		}
		append(&t, at, b, n % 4096);
		last = at;
		model[at] = n % 4096;
		ck_assert_uint_eq(t.first, first);
		ck_assert_uint_eq(t.last, last);
	}
	for (uint64_t i = first; i <= last; i++)
		ck_assert_uint_eq(recent_at(&t, i)->offset, model[i] * ENTRY);
	ck_assert_uint_eq(b->refs, 1 + last - first + 1);
	recent_release(&t);
	ck_assert_uint_eq(b->refs, 1);
	blob_unref(b);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("recent_entries");
	TCase *t = tcase_create("tail");

	tcase_add_test(t, test_adjacent_entries_are_returned_as_one_piece);
	tcase_add_test(t, test_pieces_keep_their_limits_but_have_one_entry);
	tcase_add_test(t, test_a_replaced_suffix_is_dropped);
	tcase_add_test(t, test_trim_keeps_needed_entries);
	tcase_add_test(t, test_trim_counts_the_memory_that_entries_hold);
	tcase_add_test(t, test_random_changes_match_an_array);
	suite_add_tcase(s, t);
	return run_suite(s);
}
