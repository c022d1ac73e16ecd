/*
 * test_slab.c - the allocator for small pieces of memory, and the queue of
 * pointers.
 */
#include <check.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftd/fsm/kv/memory/ring.h"
#include "raftd/fsm/kv/memory/slab.h"
#include "tests/common/random.h"
#include "tests/common/suite.h"

#define PIECES 20000

static struct {
	uint8_t *p;
	size_t len;
	uint8_t byte;
} piece[PIECES];

static struct slab slab;
static uint64_t rng = 88172645463325252u;

static uint64_t
rand_u64(void)
{
	return random_xor(&rng);
}

static void
get_piece(size_t i, size_t len)
{
	piece[i].p = slab_get(&slab, len);
	ck_assert_ptr_nonnull(piece[i].p);
	piece[i].len = len;
	piece[i].byte = (uint8_t)rand_u64();
	memset(piece[i].p, piece[i].byte, len);
}

static void
put_piece(size_t i)
{
	size_t same = 0;

	while (same < piece[i].len && piece[i].p[same] == piece[i].byte)
		same++;
	ck_assert_uint_eq(same, piece[i].len);
	slab_put(&slab, piece[i].p, piece[i].len);
	piece[i].p = NULL;
}

START_TEST(test_pieces_do_not_overlap)
{
	slab_init(&slab);
	for (int i = 0; i < 60000; i++) {
		size_t at = rand_u64() % PIECES;

		if (piece[at].p != NULL)
			put_piece(at);
		else
			get_piece(at, 1 + rand_u64() % (SLAB_PIECE_MAX + 100));
	}
	for (size_t i = 0; i < PIECES; i++)
		if (piece[i].p != NULL)
			put_piece(i);
	ck_assert_uint_eq(slab.others, 0);
	ck_assert_uint_eq(slab.pages, slab.empties);
	slab_release(&slab);
}
END_TEST

static size_t
resident_bytes(void)
{
	FILE *f = fopen("/proc/self/statm", "r");
	unsigned long all, now;

	ck_assert_ptr_nonnull(f);
	ck_assert_int_eq(fscanf(f, "%lu %lu", &all, &now), 2);
	(void)fclose(f);
	return now * (size_t)sysconf(_SC_PAGESIZE);
}

/*
 * Freed pages can be used for pieces of another size, and return to the system,
 * whatever else was allocated in the meantime.
 */
START_TEST(test_empty_pages_are_reused)
{
	static void *others[PIECES / 100];
	size_t pages, before;

	slab_init(&slab);
	for (size_t i = 0; i < PIECES; i++) {
		get_piece(i, SLAB_PIECE_MAX);
		if (i % 100 == 0)
			others[i / 100] = malloc(100);
	}
	pages = slab.pages;
	before = resident_bytes();
	for (size_t i = 0; i < PIECES; i++)
		put_piece(i);
	ck_assert_uint_le(slab.pages, SLAB_REGION_PAGES);
	if (pages > 0) /* not with malloc() */
		ck_assert_uint_lt(
		    resident_bytes() + SLAB_REGION_PAGES * SLAB_PAGE_LEN,
		    before);
	for (size_t i = 0; i < PIECES; i++)
		get_piece(i, SLAB_PIECE_MAX / 2);
	ck_assert_uint_le(slab.pages, pages / 2 + SLAB_REGION_PAGES);
	for (size_t i = 0; i < PIECES; i++)
		put_piece(i);
	slab_release(&slab);
	for (size_t i = 0; i < PIECES / 100; i++)
		free(others[i]);
}
END_TEST

/*
 * Return a random pointer.  Most are close to the previous one; in some rounds
 * a few are too far for a distance of four bytes.
 */
static char *
random_pointer(const char *last, bool near)
{
	uintptr_t at = (uintptr_t)last;

	if (!near && rand_u64() % 1000 == 0)
		at = rand_u64() >> 17 | 1;
	return (char *)(at + rand_u64() % 100 * 2);
}

/* Return true if the kernel may use huge pages for this address. */
static bool
is_advised_huge(const void *p)
{
	FILE *f = fopen("/proc/self/smaps", "r");
	bool is_inside = false, is_huge = false;
	char line[4096], *end;

	ck_assert_ptr_nonnull(f);
	while (fgets(line, sizeof(line), f) != NULL) {
		uintptr_t from = strtoul(line, &end, 16);

		if (*end == '-')
			is_inside = from <= (uintptr_t)p &&
				    (uintptr_t)p < strtoul(end + 1, NULL, 16);
		else if (is_inside && strncmp(line, "VmFlags:", 8) == 0)
			is_huge = strstr(line, " hg") != NULL;
	}
	(void)fclose(f);
	return is_huge;
}

/* The blocks fill two regions and a part of the third. */
START_TEST(test_only_a_load_waits_for_huge_pages)
{
	slab_init(&slab);
	slab.is_loading = _i;
	for (size_t i = 0; i < PIECES; i++)
		get_piece(i, SLAB_PIECE_MAX);
	if (slab.others == 0 &&
	    access("/sys/kernel/mm/transparent_hugepage", F_OK) == 0) {
		ck_assert(!is_advised_huge(piece[0].p));
		ck_assert(is_advised_huge(piece[PIECES / 2].p));
		ck_assert_int_eq(is_advised_huge(piece[PIECES - 1].p), _i);
	}
	for (size_t i = 0; i < PIECES; i++)
		put_piece(i);
	slab_release(&slab);
}
END_TEST

START_TEST(test_queue_keeps_its_order)
{
	static char *model[PIECES * 10];
	char *p = (char *)((uintptr_t)1 << 40);
	size_t first = 0, end = 0;
	struct ring r;

	ring_init(&r);
	for (int i = 0; i < 100000; i++) {
		/* The queue grows for a while, then shrinks. */
		if (rand_u64() % 8 < (i / 25000 % 2 == 0 ? 5u : 3u) &&
		    end < PIECES * 10) {
			p = random_pointer(p, i / 10000 % 2 == 0);
			ck_assert_int_eq(ring_reserve(&r, p), 0);
			ring_push(&r, p);
			model[end++] = p;
		} else if (first < end) {
			ck_assert_ptr_eq(ring_at(&r, 0), model[first]);
			ring_pop(&r);
			first++;
		}
		ck_assert_uint_eq(r.count, end - first);
		if (first < end)
			ck_assert_ptr_eq(
			    ring_at(&r, r.count - 1), model[end - 1]);
	}
	ck_assert_uint_gt(first, 5 * RING_BLOCK);
	ring_release(&r);
}
END_TEST

/*
 * Test the limits of the short distances: two bytes for even distances upwards,
 * four bytes for both directions.
 */
START_TEST(test_queue_keeps_pointers_at_any_distance)
{
	static const int64_t distance[] = {0, 2 * UINT16_MAX,
	    2 * UINT16_MAX + 2, 1, -2, INT32_MAX, INT32_MIN,
	    INT32_MAX + INT64_C(1), INT32_MIN - INT64_C(1)};
	enum { COUNT = sizeof(distance) / sizeof(distance[0]) };
	char *base = (char *)((uintptr_t)1 << 40);
	struct ring r;

	for (size_t from = 1; from < COUNT; from++) {
		ring_init(&r);
		for (size_t i = 0; i < COUNT; i = i == 0 ? from : i + 1) {
			ck_assert_int_eq(
			    ring_reserve(&r, base + distance[i]), 0);
			ring_push(&r, base + distance[i]);
		}
		for (size_t i = 0; i < r.count; i++)
			ck_assert_ptr_eq(ring_at(&r, i),
			    base + distance[i == 0 ? 0 : from + i - 1]);
		ring_release(&r);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("slab");
	TCase *tc = tcase_create("slab");

	tcase_set_timeout(tc, 60);
	tcase_add_test(tc, test_pieces_do_not_overlap);
	tcase_add_test(tc, test_empty_pages_are_reused);
	tcase_add_loop_test(tc, test_only_a_load_waits_for_huge_pages, 0, 2);
	tcase_add_test(tc, test_queue_keeps_its_order);
	tcase_add_test(tc, test_queue_keeps_pointers_at_any_distance);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
