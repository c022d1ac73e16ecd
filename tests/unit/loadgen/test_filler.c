/*
 * test_filler.c - generated values do not compress, and can be verified.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "loadgen/load/filler.h"
#include "tests/common/suite.h"

#define VALUES 1000
#define LEN 250 /* not a multiple of a word */

static uint8_t all[VALUES][LEN];

START_TEST(test_values_do_not_compress)
{
	size_t room = ZSTD_compressBound(sizeof(all)), len;
	void *packed = malloc(room);

	ck_assert_ptr_nonnull(packed);
	for (unsigned i = 0; i < VALUES; i++)
		filler_put(all[i], LEN, i);
	len = ZSTD_compress(packed, room, all, sizeof(all), 19);
	free(packed);
	ck_assert(!ZSTD_isError(len));
	ck_assert_uint_ge(len, sizeof(all));
}
END_TEST

START_TEST(test_changed_byte_is_detected)
{
	uint8_t v[LEN];

	filler_put(v, LEN, 7);
	for (unsigned from = 0; from < 20; from++)
		ck_assert(filler_matches(v, from, LEN, 7));
	ck_assert(!filler_matches(v, 0, LEN, 8));
	for (unsigned i = 3; i < LEN; i++) {
		v[i] ^= 1;
		ck_assert(!filler_matches(v, 3, LEN, 7));
		v[i] ^= 1;
	}
	v[2] ^= 1;
	ck_assert(filler_matches(v, 3, LEN, 7));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("filler");
	TCase *tc = tcase_create("filler");

	tcase_add_test(tc, test_values_do_not_compress);
	tcase_add_test(tc, test_changed_byte_is_detected);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
