/*
 * test_unpack.c - decompress data of Kafka clients.
 *
 * gzip 1.12 and the Go libraries snappy, go-xerial-snappy and lz4 of Debian 12
 * wrote these bytes.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "raftctl/lib/unpack/unpack.h"
#include "tests/common/hex.h"
#include "tests/common/suite.h"

#define LEN_MAX 1000

static const char plain[] = "seven seven seven seven seven eight";
static const struct {
	enum codec codec;
	const char *bytes;
} packed[] = {
    {CODEC_GZIP, "1f8b08000000000000032b4e2d4bcd5328c641a666a66794000009246ee92"
		 "3000000"},
    {CODEC_SNAPPY, "2314736576656e205e0600106569676874"},
    {CODEC_SNAPPY, "82534e415050590000000001000000010000001123"
		   "14736576656e205e0600106569676874"},
    {CODEC_LZ4, "04224d186470b91a00000068736576656e200600000c00d06e207365"
		"76656e206569676874000000003bfd0c0e"},
    {CODEC_LZ4, "04224d187c702300000000000000d51a00000068736576656e200600000c00"
		"d06e20736576656e20656967687427394500000000003bfd0c0e"},
};

static struct mp_buf in, out;

static void
setup(void)
{
	mp_buf_init(&in);
	mp_buf_init(&out);
}

static void
teardown(void)
{
	mp_buf_release(&in);
	mp_buf_release(&out);
}

static int
unpack_in(enum codec codec, size_t len, size_t len_max)
{
	mp_buf_reset(&out);
	return unpack(codec, mp_span(in.data, len), len_max, &out);
}

START_TEST(test_data_of_other_programs_is_decompressed)
{
	size_t len = sizeof(plain) - 1;

	for (size_t i = 0; i < sizeof(packed) / sizeof(packed[0]); i++) {
		hex_set(&in, packed[i].bytes);
		ck_assert_int_eq(unpack_in(packed[i].codec, in.len, len), 0);
		ck_assert_uint_eq(out.len, len);
		ck_assert_mem_eq(out.data, plain, len);
		ck_assert_int_eq(
		    unpack_in(packed[i].codec, in.len, len - 1), -EFBIG);
	}
	mp_buf_reset(&in);
	in.len = ZSTD_compress(mp_buf_reserve(&in, 200), 200, plain, len, 1);
	ck_assert_int_eq(unpack_in(CODEC_ZSTD, in.len, len), 0);
	ck_assert_mem_eq(out.data, plain, len);
	ck_assert_int_eq(unpack_in(CODEC_ZSTD, in.len, len - 1), -EFBIG);
	ck_assert_int_eq(unpack_in(5, in.len, len), -ENOTSUP);
}
END_TEST

/* Damaged data must not cause reads or writes outside of the buffers. */
START_TEST(test_damaged_data_is_decompressed_safely)
{
	enum codec codec;

	for (size_t i = 0; i < sizeof(packed) / sizeof(packed[0]); i++) {
		codec = packed[i].codec;
		hex_set(&in, packed[i].bytes);
		for (size_t n = 0; n < in.len; n++)
			ck_assert(
			    unpack_in(codec, n, LEN_MAX) != 0 || out.len == 0);
		for (size_t bit = 0; bit < in.len * 8; bit++) {
			in.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
			(void)unpack_in(codec, in.len, LEN_MAX);
			ck_assert(!out.failed);
			in.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
		}
	}
}
END_TEST

START_TEST(test_concatenated_streams_are_decompressed)
{
	size_t len = sizeof(plain) - 1;
	uint8_t one[128];
	size_t one_len;

	hex_set(&in, packed[0].bytes);
	memcpy(one, in.data, in.len);
	mp_put_raw(&in, one, in.len);
	ck_assert_int_eq(unpack_in(CODEC_GZIP, in.len, LEN_MAX), 0);
	ck_assert_uint_eq(out.len, 2 * len);
	one_len = ZSTD_compress(one, sizeof(one), plain, len, 1);
	mp_buf_reset(&in);
	mp_put_raw(&in, one, one_len);
	mp_put_raw(&in, one, one_len);
	ck_assert_int_eq(unpack_in(CODEC_ZSTD, in.len, LEN_MAX), 0);
	ck_assert_uint_eq(out.len, 2 * len);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("unpack");
	TCase *t = tcase_create("unpack");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_data_of_other_programs_is_decompressed);
	tcase_add_test(t, test_damaged_data_is_decompressed_safely);
	tcase_add_test(t, test_concatenated_streams_are_decompressed);
	suite_add_tcase(s, t);
	return run_suite(s);
}
