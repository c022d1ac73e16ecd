/*
 * test_mp.c - check, read and write MessagePack.
 */
#include <check.h>
#include <errno.h>
#include <math.h>
#include <string.h>

#include "raftctl/lib/wire/mp.h"
#include "tests/common/suite.h"

#define SCAN(...)                               \
	mp_scan((const uint8_t[]){__VA_ARGS__}, \
	    sizeof((const uint8_t[]){__VA_ARGS__}))

/* Write a nested value that uses each kind of encoding. */
static void
put_everything(struct mp_buf *b)
{
	static uint8_t big[70000];

	mp_put_array(b, 24);
	mp_put_nil(b);
	mp_put_bool(b, true);
	mp_put_bool(b, false);
	mp_put_u64(b, 127);
	mp_put_u64(b, 255);
	mp_put_u64(b, 65535);
	mp_put_u64(b, UINT32_MAX);
	mp_put_u64(b, UINT64_MAX);
	mp_put_i64(b, -32);
	mp_put_i64(b, -128);
	mp_put_i64(b, INT16_MIN);
	mp_put_i64(b, INT32_MIN);
	mp_put_i64(b, INT64_MIN);
	mp_put_double(b, 1.5);
	mp_put_str(b, "");
	mp_put_strn(b, big, 31);
	mp_put_strn(b, big, 255);
	mp_put_strn(b, big, 65535);
	mp_put_strn(b, big, 65536);
	mp_put_bin(b, big, 200);
	mp_put_bin(b, big, 300);
	mp_put_bin(b, big, 70000);
	mp_put_map(b, 20);
	for (int i = 0; i < 20; i++) {
		mp_put_u64(b, (uint64_t)i);
		mp_put_array(b, 17);
		for (int j = 0; j < 17; j++)
			mp_put_array(b, 0);
	}
	mp_put_map(b, 0);
}

START_TEST(test_scan_accepts_packed_values)
{
	struct mp_buf b;

	mp_buf_init(&b);
	put_everything(&b);
	ck_assert(!b.failed);
	ck_assert_int_eq(mp_scan(b.data, b.len), 0);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_scan_in_pieces_gives_the_same_result)
{
	static const size_t steps[] = {1, 2, 3, 7, 4096};
	struct mp_buf b;
	struct mp_scan s;
	size_t len, got;
	int r;

	mp_buf_init(&b);
	put_everything(&b);
	mp_put_nil(&b); /* a further byte follows the value */
	for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
		mp_scan_init(&s, b.len, 0);
		r = 0;
		for (len = 0; r == 0; len += steps[i]) {
			if (len > b.len)
				len = b.len;
			r = mp_scan_feed(&s, b.data, len, &got);
			ck_assert(r == 0 || len >= b.len - 1);
		}
		ck_assert_int_eq(r, 1);
		ck_assert_uint_eq(got, b.len - 1);
	}
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_scan_refuses_truncated_values)
{
	struct mp_buf b;

	mp_buf_init(&b);
	put_everything(&b);
	for (size_t len = 0; len < b.len; len += len < 100 ? 1 : 997)
		ck_assert_int_eq(mp_scan(b.data, len), -EPROTO);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_scan_refuses_trailing_bytes)
{
	ck_assert_int_eq(SCAN(0xc0), 0);
	ck_assert_int_eq(SCAN(0xc0, 0xc0), -EPROTO);
}
END_TEST

START_TEST(test_scan_refuses_ext_and_the_reserved_byte)
{
	static const uint8_t bad[] = {
	    0xc1, 0xc7, 0xc8, 0xc9, 0xd4, 0xd5, 0xd6, 0xd7, 0xd8};
	uint8_t data[32] = {0};

	for (size_t i = 0; i < sizeof(bad); i++) {
		data[0] = 0x91;
		data[1] = bad[i];
		ck_assert_int_eq(mp_scan(data, sizeof(data)), -EPROTO);
	}
}
END_TEST

START_TEST(test_scan_limits_counts_by_the_remaining_bytes)
{
	struct mp_scan s;
	size_t got;
	static const uint8_t array[] = {0xdd, 0xff, 0xff, 0xff, 0xff};
	static const uint8_t map[] = {0xdf, 0x80, 0x00, 0x00, 0x00};
	static const uint8_t bin[] = {0xc6, 0xff, 0xff, 0xff, 0xff};

	ck_assert_int_eq(mp_scan(array, 5), -EPROTO);
	ck_assert_int_eq(mp_scan(map, 5), -EPROTO);
	ck_assert_int_eq(mp_scan(bin, 5), -EPROTO);
	mp_scan_init(&s, 1000, 0);
	ck_assert_int_eq(mp_scan_feed(&s, array, 5, &got), -E2BIG);
	mp_scan_init(&s, 1000, 0);
	ck_assert_int_eq(mp_scan_feed(&s, map, 5, &got), -E2BIG);
	mp_scan_init(&s, 1000, 0);
	ck_assert_int_eq(mp_scan_feed(&s, bin, 5, &got), -E2BIG);
}
END_TEST

START_TEST(test_scan_limits_depth)
{
	uint8_t data[64];

	memset(data, 0x91, sizeof(data));
	data[MP_DEPTH_MAX] = 0xc0;
	ck_assert_int_eq(mp_scan(data, MP_DEPTH_MAX + 1), 0);
	memset(data, 0x91, sizeof(data));
	data[MP_DEPTH_MAX + 1] = 0xc0;
	ck_assert_int_eq(mp_scan(data, MP_DEPTH_MAX + 2), -E2BIG);
	data[MP_DEPTH_MAX] = 0x90; /* an empty array is also a level */
	ck_assert_int_eq(mp_scan(data, MP_DEPTH_MAX + 1), -E2BIG);
	ck_assert_int_eq(mp_scan(data, sizeof(data)), -E2BIG);
}
END_TEST

START_TEST(test_scan_limits_objects)
{
	struct mp_scan s;
	struct mp_buf b;
	size_t got;

	mp_buf_init(&b);
	mp_put_array(&b, 10);
	for (int i = 0; i < 10; i++)
		mp_put_nil(&b);
	mp_scan_init(&s, SIZE_MAX, 11);
	ck_assert_int_eq(mp_scan_feed(&s, b.data, b.len, &got), 1);
	mp_scan_init(&s, SIZE_MAX, 10);
	ck_assert_int_eq(mp_scan_feed(&s, b.data, b.len, &got), -E2BIG);
	mp_buf_reset(&b);
	mp_put_array(&b, MP_OBJECTS_MAX);
	for (int i = 0; i < MP_OBJECTS_MAX; i++)
		mp_put_nil(&b);
	ck_assert_int_eq(mp_scan(b.data, b.len), -E2BIG);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_scan_limits_length)
{
	struct mp_scan s;
	size_t got;
	static const uint8_t head[] = {0xda, 0x03, 0xe8}; /* 1000 bytes */

	mp_scan_init(&s, 1003, 0);
	ck_assert_int_eq(mp_scan_feed(&s, head, 3, &got), 0);
	mp_scan_init(&s, 1002, 0);
	ck_assert_int_eq(mp_scan_feed(&s, head, 3, &got), -E2BIG);
	/* Bytes after the limit do not matter. */
	mp_scan_init(&s, 1, 0);
	ck_assert_int_eq(
	    mp_scan_feed(&s, (const uint8_t[]){0x91, 0xc1}, 2, &got), -E2BIG);
	/* Even the head of an integer must not exceed the limit. */
	mp_scan_init(&s, 2, 0);
	ck_assert_int_eq(
	    mp_scan_feed(&s, (const uint8_t[]){0xcd, 1}, 2, &got), -E2BIG);
}
END_TEST

/* If a value is invalid for two reasons, the error is always the same. */
START_TEST(test_scan_checks_the_head_before_the_limits)
{
	/* The fifth object, with a limit of four. */
	static const uint8_t cut[] = {0x92, 0x92, 1, 1, 0xcd, 0, 0};
	static const uint8_t reserved[] = {0x92, 0x92, 1, 1, 0xc1};
	static const uint8_t many[] = {0xdd, 0, 2, 0, 1};
	uint8_t deep[MP_DEPTH_MAX + 1];
	struct mp_scan s;
	size_t got;

	mp_scan_init(&s, 100, 4);
	ck_assert_int_eq(mp_scan_feed(&s, cut, 6, &got), 0);
	ck_assert_int_eq(mp_scan_feed(&s, cut, 7, &got), -E2BIG);
	mp_scan_init(&s, 100, 4);
	ck_assert_int_eq(mp_scan_feed(&s, reserved, 5, &got), -EPROTO);
	/* More objects than allowed, and more than the number of bytes. */
	ck_assert_int_eq(mp_scan(many, sizeof(many)), -EPROTO);
	/* Too deep, and more objects than the number of bytes. */
	memset(deep, 0x91, sizeof(deep));
	deep[MP_DEPTH_MAX] = 0x9f;
	ck_assert_int_eq(mp_scan(deep, sizeof(deep)), -E2BIG);
}
END_TEST

START_TEST(test_scan_accepts_ext_on_request)
{
	/* The head, and the length of the whole value. */
	static const struct {
		uint8_t head[7];
		size_t head_len, len;
	} ext[] = {
	    {{0xd4, 5}, 2, 3},
	    {{0xd5, 5}, 2, 4},
	    {{0xd6, 5}, 2, 6},
	    {{0xd7, 5}, 2, 10},
	    {{0xd8, 5}, 2, 18},
	    {{0xc7, 3, 5}, 3, 6},
	    {{0xc8, 1, 0, 5}, 4, 260},
	    {{0xc9, 0, 1, 0, 0, 5}, 6, 65542},
	};
	static uint8_t data[70000];
	struct mp_scan s;
	size_t got;

	for (size_t i = 0; i < sizeof(ext) / sizeof(ext[0]); i++) {
		memset(data, 0xc1, sizeof(data));
		data[0] = 0x92;
		memcpy(data + 1, ext[i].head, ext[i].head_len);
		data[1 + ext[i].len] = 7;
		mp_scan_init(&s, sizeof(data), 0);
		s.takes_ext = true;
		for (size_t len = 0; len < ext[i].len + 2; len++)
			ck_assert_int_eq(mp_scan_feed(&s, data, len, &got), 0);
		ck_assert_int_eq(mp_scan_feed(&s, data, sizeof(data), &got), 1);
		ck_assert_uint_eq(got, ext[i].len + 2);
		ck_assert(s.has_ext && !s.has_float);
		mp_scan_init(&s, ext[i].len, 0);
		s.takes_ext = true;
		ck_assert_int_eq(
		    mp_scan_feed(&s, data, sizeof(data), &got), -E2BIG);
	}
	mp_scan_init(&s, sizeof(data), 0);
	s.takes_ext = true;
	ck_assert_int_eq(
	    mp_scan_feed(&s, (const uint8_t[]){0x91, 0xc1}, 2, &got), -EPROTO);
}
END_TEST

START_TEST(test_integers_are_read_in_any_width)
{
	static const uint8_t wide[] = {0xcf, 0, 0, 0, 0, 0, 0, 0, 7, /* u64 */
	    0xd3, 0, 0, 0, 0, 0, 0, 0, 7, /* i64, but not negative */
	    0xd0, 7, 0xd1, 0, 7, 0xd2, 0, 0, 0, 7, 0xcc, 7, 0xcd, 0, 7, 0xce, 0,
	    0, 0, 7, 7};
	static const uint8_t minus[] = {0xff, 0xd0, 0xff, 0xd1, 0xff, 0xff,
	    0xd2, 0xff, 0xff, 0xff, 0xff, 0xd3, 0xff, 0xff, 0xff, 0xff, 0xff,
	    0xff, 0xff, 0xff};
	struct mp_cur c = mp_cur(wide, sizeof(wide));
	uint64_t u;
	int64_t i;
	int n;

	for (n = 0; !mp_done(&c); n++) {
		ck_assert_int_eq(mp_peek(&c), MP_UINT);
		ck_assert_int_eq(mp_read_u64(&c, &u), 0);
		ck_assert_uint_eq(u, 7);
	}
	ck_assert_int_eq(n, 9);
	c = mp_cur(minus, sizeof(minus));
	for (n = 0; !mp_done(&c); n++) {
		u = 99;
		ck_assert_int_eq(mp_peek(&c), MP_INT);
		ck_assert_int_eq(mp_read_u64(&c, &u), -EPROTO);
		ck_assert_uint_eq(u, 99);
		ck_assert_int_eq(mp_read_i64(&c, &i), 0);
		ck_assert_int_eq(i, -1);
	}
	ck_assert_int_eq(n, 5);
}
END_TEST

START_TEST(test_integer_out_of_range_is_refused)
{
	struct mp_buf b;
	struct mp_cur c;
	int64_t i = 5;
	double d;

	mp_buf_init(&b);
	mp_put_u64(&b, (uint64_t)INT64_MAX + 1);
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(mp_read_i64(&c, &i), -EPROTO);
	ck_assert_int_eq(i, 5);
	ck_assert_int_eq(mp_read_double(&c, &d), 0);
	ck_assert(fabs(d - 9223372036854775808.0) < 1);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_doubles_are_read_from_both_widths_and_integers)
{
	static const uint8_t data[] = {
	    0xca, 0x3f, 0xc0, 0, 0, 0xcb, 0x3f, 0xf8, 0, 0, 0, 0, 0, 0, 0xff};
	struct mp_cur c = mp_cur(data, sizeof(data));
	double d;

	ck_assert_int_eq(mp_read_double(&c, &d), 0);
	ck_assert(fabs(d - 1.5) < 1e-9);
	ck_assert_int_eq(mp_read_double(&c, &d), 0);
	ck_assert(fabs(d - 1.5) < 1e-9);
	ck_assert_int_eq(mp_read_double(&c, &d), 0);
	ck_assert(fabs(d + 1) < 1e-9);
	ck_assert(mp_done(&c));
	ck_assert_int_eq(mp_read_double(&c, &d), -EPROTO);
}
END_TEST

START_TEST(test_bytes_are_read_from_str_and_bin)
{
	struct mp_buf b;
	struct mp_cur c;
	struct mp_span s;

	mp_buf_init(&b);
	mp_put_str(&b, "key");
	mp_put_bin(&b, "key", 3);
	mp_put_u64(&b, 1);
	c = mp_cur(b.data, b.len);
	for (int i = 0; i < 2; i++) {
		ck_assert_int_eq(mp_read_bytes(&c, &s), 0);
		ck_assert(mp_span_eq(s, "key"));
		ck_assert(!mp_span_eq(s, "ke"));
		ck_assert(!mp_span_eq(s, "kez"));
	}
	ck_assert_int_eq(mp_read_bytes(&c, &s), -EPROTO);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_cursor_stays_inside_invalid_bytes)
{
	static const uint8_t bad[][6] = {
	    {0xdd, 0xff, 0xff, 0xff, 0xff, 0xc0},
	    {0xdf, 0xff, 0xff, 0xff, 0xff, 0xc0},
	    {0xc6, 0xff, 0xff, 0xff, 0xff, 0xc0},
	    {0xdb, 0, 0, 0, 2, 0xc0},
	    {0xcf, 1, 1, 1, 1, 1},
	    {0xc1, 1, 1, 1, 1, 1},
	    {0x96, 0x96, 0x96, 0x96, 0x96, 0x96},
	};
	struct mp_cur c;
	struct mp_span s;
	struct mp_map m;

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		c = mp_cur(bad[i], 6);
		ck_assert_int_eq(mp_skip(&c), -EPROTO);
		ck_assert_int_eq(mp_read_raw(&c, &s), -EPROTO);
		ck_assert_int_eq(mp_read_mapping(&c, &m), -EPROTO);
		ck_assert_ptr_eq(c.p, bad[i]);
	}
	c = mp_cur(NULL, 0);
	ck_assert_int_eq(mp_skip(&c), -EPROTO);
	ck_assert_int_eq(mp_peek(&c), MP_INVALID);
}
END_TEST

/* A failed read changes neither the cursor nor the output. */
START_TEST(test_truncated_value_or_wrong_type_is_refused)
{
	static const struct {
		size_t len;
		uint8_t data[6];
	} bad[] = {
	    {0, {0}},
	    {2, {0xcd, 1}},
	    {2, {0xd1, 1}},
	    {4, {0xca, 1, 1, 1}},
	    {3, {0xa3, 'a', 'b'}},
	    {4, {0xd9, 3, 'a', 'b'}},
	    {4, {0xc4, 3, 'a', 'b'}},
	    {2, {0xdc, 0}},
	    {4, {0xdf, 0, 0, 0}},
	    {6, {0xc7, 1, 1, 1, 1, 1}},
	    {1, {0xc1}},
	};
	static const uint8_t good[] = {0xc0, 0xc3, 5, 0xff, 0xa0, 0x90, 0x80};
	struct mp_cur c;
	struct mp_span s = {NULL, 77};
	uint32_t n = 77;
	uint64_t u = 77;
	int64_t i = 77;
	double d = 77;
	bool is = true;

	for (size_t k = 0; k < sizeof(bad) / sizeof(bad[0]); k++) {
		c = mp_cur(bad[k].data, bad[k].len);
		ck_assert_int_eq(mp_peek(&c), MP_INVALID);
		ck_assert_int_eq(mp_read_nil(&c), -EPROTO);
		ck_assert_int_eq(mp_read_bool(&c, &is), -EPROTO);
		ck_assert_int_eq(mp_read_u64(&c, &u), -EPROTO);
		ck_assert_int_eq(mp_read_i64(&c, &i), -EPROTO);
		ck_assert_int_eq(mp_read_double(&c, &d), -EPROTO);
		ck_assert_int_eq(mp_read_bytes(&c, &s), -EPROTO);
		ck_assert_int_eq(mp_read_array(&c, &n), -EPROTO);
		ck_assert_int_eq(mp_read_map(&c, &n), -EPROTO);
		ck_assert_int_eq(mp_skip(&c), -EPROTO);
		ck_assert_ptr_eq(c.p, bad[k].data);
	}
	for (size_t k = 0; k < sizeof(good); k++) {
		c = mp_cur(good + k, 1);
		ck_assert_int_eq(mp_read_nil(&c), k == 0 ? 0 : -EPROTO);
		c = mp_cur(good + k, 1);
		ck_assert_int_eq(mp_read_bool(&c, &is), k == 1 ? 0 : -EPROTO);
		c = mp_cur(good + k, 1);
		if (k != 2)
			ck_assert_int_eq(mp_read_u64(&c, &u), -EPROTO);
		if (k != 2 && k != 3) {
			ck_assert_int_eq(mp_read_i64(&c, &i), -EPROTO);
			ck_assert_int_eq(mp_read_double(&c, &d), -EPROTO);
		}
		if (k != 4)
			ck_assert_int_eq(mp_read_bytes(&c, &s), -EPROTO);
		if (k != 5)
			ck_assert_int_eq(mp_read_array(&c, &n), -EPROTO);
		if (k != 6)
			ck_assert_int_eq(mp_read_map(&c, &n), -EPROTO);
		ck_assert_ptr_eq(c.p, good + k);
	}
	ck_assert(is && u == 77 && i == 77 && n == 77);
	ck_assert(s.len == 77 && fabs(d - 77) < 1e-9);
}
END_TEST

START_TEST(test_read_raw_returns_the_bytes_of_the_value)
{
	struct mp_buf b;
	struct mp_cur c;
	struct mp_span s;

	mp_buf_init(&b);
	put_everything(&b);
	mp_put_u64(&b, 5);
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(mp_read_raw(&c, &s), 0);
	ck_assert_ptr_eq(s.p, b.data);
	ck_assert_uint_eq(s.len, b.len - 1);
	ck_assert_int_eq(mp_read_raw(&c, &s), 0);
	ck_assert_uint_eq(s.len, 1);
	ck_assert(mp_done(&c));
	mp_buf_release(&b);
}
END_TEST

static void
read_test_map(struct mp_buf *b, struct mp_map *m)
{
	struct mp_cur c;

	mp_put_map(b, 7);
	mp_put_kv_u64(b, "term", 7);
	mp_put_bin(b, "data", 4); /* key as bin */
	mp_put_bin(b, "\0\1", 2);
	mp_put_u64(b, 5); /* other keys are ignored */
	mp_put_array(b, 0);
	mp_put_kv_bool(b, "yes", true);
	mp_put_kv_nil(b, "none");
	mp_put_kv_str(b, "twice", "a");
	mp_put_kv_str(b, "twice", "b");
	c = mp_cur(b->data, b->len);
	ck_assert_int_eq(mp_read_mapping(&c, m), 0);
	ck_assert(mp_done(&c));
}

START_TEST(test_map_is_read_by_key)
{
	struct mp_buf b;
	struct mp_map m;
	struct mp_span s;
	uint64_t u = 0;
	bool yes = false;

	mp_buf_init(&b);
	read_test_map(&b, &m);
	ck_assert_int_eq(mp_get_u64(&m, "term", &u), 0);
	ck_assert_uint_eq(u, 7);
	ck_assert_int_eq(mp_get_bool(&m, "yes", &yes), 0);
	ck_assert(yes);
	ck_assert_int_eq(mp_get_bytes(&m, "data", &s, 2), 0);
	ck_assert_uint_eq(s.len, 2);
	ck_assert_int_eq(mp_get_bytes(&m, "data", &s, 1), -E2BIG);
	ck_assert_int_eq(mp_get_bytes(&m, "term", &s, 9), -EPROTO);
	ck_assert_int_eq(mp_get_u64(&m, "data", &u), -EPROTO);
	ck_assert_int_eq(mp_get_u64(&m, "missing", &u), -ENOENT);
	ck_assert_int_eq(mp_get_bytes(&m, "twice", &s, 9), -EPROTO);
	ck_assert_uint_eq(u, 7);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_optional_keys_keep_their_default)
{
	struct mp_buf b;
	struct mp_map m;
	struct mp_span s = {NULL, 0};
	uint64_t u = 42;
	bool yes = false;

	mp_buf_init(&b);
	read_test_map(&b, &m);
	ck_assert_int_eq(mp_opt_u64(&m, "missing", &u), 0);
	ck_assert_int_eq(mp_opt_u64(&m, "none", &u), 0);
	ck_assert_uint_eq(u, 42);
	ck_assert_int_eq(mp_opt_u64(&m, "term", &u), 0);
	ck_assert_uint_eq(u, 7);
	ck_assert_int_eq(mp_opt_u64(&m, "yes", &u), -EPROTO);
	ck_assert_int_eq(mp_opt_bool(&m, "yes", &yes), 0);
	ck_assert(yes);
	ck_assert_int_eq(mp_opt_bool(&m, "term", &yes), -EPROTO);
	ck_assert_int_eq(mp_opt_bytes(&m, "missing", &s, 1), 0);
	ck_assert_ptr_null(s.p);
	ck_assert_int_eq(mp_opt_bytes(&m, "data", &s, 1), -E2BIG);
	ck_assert_int_eq(mp_opt_bytes(&m, "twice", &s, 1), -EPROTO);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_tree_is_built_only_from_valid_bytes)
{
	static const uint8_t bomb[] = {0xdd, 0xff, 0xff, 0xff, 0xff};
	msgpack_zone zone;
	msgpack_object o;
	struct mp_buf b;

	ck_assert(msgpack_zone_init(&zone, 2048));
	mp_buf_init(&b);
	put_everything(&b);
	ck_assert_int_eq(mp_tree(b.data, b.len, &zone, &o), 0);
	ck_assert_int_eq(o.type, MSGPACK_OBJECT_ARRAY);
	ck_assert_uint_eq(o.via.array.size, 24);
	ck_assert_int_eq(mp_tree(bomb, sizeof(bomb), &zone, &o), -EPROTO);
	msgpack_zone_destroy(&zone);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_formatted_text_is_not_truncated)
{
	char text[3000];
	struct mp_buf b;

	memset(text, 'x', sizeof(text));
	text[sizeof(text) - 1] = '\0';
	mp_buf_init(&b);
	mp_put_fmt(&b, "%s %d", "a", 1);
	ck_assert_uint_eq(b.len, 3);
	ck_assert(memcmp(b.data, "a 1", 3) == 0);
	mp_put_fmt(&b, "%s%d", text, 5);
	ck_assert_uint_eq(b.len, 3 + sizeof(text));
	ck_assert(memcmp(b.data + 3, text, sizeof(text) - 1) == 0);
	ck_assert_int_eq(b.data[b.len - 1], '5');
	ck_assert(!b.failed);
	mp_buf_release(&b);
}
END_TEST

/* Check the first bytes and the length of a packed value. */
static void
check_packed(struct mp_buf *b, uint64_t first_bytes, size_t len)
{
	uint64_t got = 0;

	ck_assert(!b->failed);
	ck_assert_uint_eq(b->len, len);
	for (size_t i = 0; i < 5 && i < len; i++)
		got = got << 8 | b->data[i];
	ck_assert_msg(got == first_bytes, "%llx is not %llx",
	    (unsigned long long)got, (unsigned long long)first_bytes);
	mp_buf_reset(b);
}

START_TEST(test_integers_are_packed_in_the_fewest_bytes)
{
	static const struct {
		int64_t value;
		uint64_t first_bytes;
		size_t len;
	} numbers[] = {
	    {0, 0x00, 1},
	    {127, 0x7f, 1},
	    {128, 0xcc80, 2},
	    {255, 0xccff, 2},
	    {256, 0xcd0100, 3},
	    {65535, 0xcdffff, 3},
	    {65536, 0xce00010000, 5},
	    {UINT32_MAX, 0xceffffffff, 5},
	    {(int64_t)UINT32_MAX + 1, 0xcf00000001, 9},
	    {INT64_MAX, 0xcf7fffffff, 9},
	    {-1, 0xff, 1},
	    {-32, 0xe0, 1},
	    {-33, 0xd0df, 2},
	    {-128, 0xd080, 2},
	    {-129, 0xd1ff7f, 3},
	    {-32768, 0xd18000, 3},
	    {-32769, 0xd2ffff7fff, 5},
	    {INT32_MIN, 0xd280000000, 5},
	    {(int64_t)INT32_MIN - 1, 0xd3ffffffff, 9},
	};
	struct mp_buf b;

	mp_buf_init(&b);
	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
		mp_put_i64(&b, numbers[i].value);
		check_packed(&b, numbers[i].first_bytes, numbers[i].len);
		if (numbers[i].value < 0)
			continue;
		mp_put_u64(&b, (uint64_t)numbers[i].value);
		check_packed(&b, numbers[i].first_bytes, numbers[i].len);
	}
	mp_put_u64(&b, 0x8182838485868788);
	ck_assert(
	    memcmp(b.data, "\xcf\x81\x82\x83\x84\x85\x86\x87\x88", 9) == 0);
	check_packed(&b, 0xcf81828384, 9);
	mp_put_nil(&b);
	check_packed(&b, 0xc0, 1);
	mp_put_bool(&b, false);
	check_packed(&b, 0xc2, 1);
	mp_put_bool(&b, true);
	check_packed(&b, 0xc3, 1);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_lengths_and_counts_are_packed_in_the_fewest_bytes)
{
	/* The heads of a str, bin, array and map of this length. */
	static const struct {
		uint32_t count;
		size_t head_len[4];
		uint64_t head[4];
	} sizes[] = {
	    {0, {1, 2, 1, 1}, {0xa0, 0xc400, 0x90, 0x80}},
	    {15, {1, 2, 1, 1}, {0xaf, 0xc40f, 0x9f, 0x8f}},
	    {16, {1, 2, 3, 3}, {0xb0, 0xc410, 0xdc0010, 0xde0010}},
	    {31, {1, 2, 3, 3}, {0xbf, 0xc41f, 0xdc001f, 0xde001f}},
	    {32, {2, 2, 3, 3}, {0xd920, 0xc420, 0xdc0020, 0xde0020}},
	    {255, {2, 2, 3, 3}, {0xd9ff, 0xc4ff, 0xdc00ff, 0xde00ff}},
	    {256, {3, 3, 3, 3}, {0xda0100, 0xc50100, 0xdc0100, 0xde0100}},
	    {65535, {3, 3, 3, 3}, {0xdaffff, 0xc5ffff, 0xdcffff, 0xdeffff}},
	    {65536, {5, 5, 5, 5},
		{0xdb00010000, 0xc600010000, 0xdd00010000, 0xdf00010000}},
	};
	static uint8_t bytes[65536];
	struct mp_buf b;

	memset(bytes, 0xee, sizeof(bytes));
	mp_buf_init(&b);
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		for (int type = 0; type < 4; type++) {
			size_t len = sizes[i].head_len[type];
			uint64_t head = sizes[i].head[type];

			if (type == 0)
				mp_put_strn(&b, bytes, sizes[i].count);
			else if (type == 1)
				mp_put_bin(&b, bytes, sizes[i].count);
			else if (type == 2)
				mp_put_array(&b, sizes[i].count);
			else
				mp_put_map(&b, sizes[i].count);
			if (type < 2) {
				ck_assert_uint_eq(b.len, len + sizes[i].count);
				ck_assert(memcmp(b.data + len, bytes,
					      sizes[i].count) == 0);
				b.len = len;
			}
			check_packed(&b, head, len);
		}
	}
	mp_put_str(&b, "four");
	check_packed(&b, 0xa4666f7572, 5);
	mp_put_strn(&b, NULL, 0);
	check_packed(&b, 0xa0, 1);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_reserve_returns_enough_space)
{
	struct mp_buf b;

	mp_buf_init(&b);
	ck_assert_ptr_nonnull(mp_buf_reserve(&b, 0));
	for (size_t len = 1; len < 100000; len = len * 3 + 1) {
		uint8_t *p = mp_buf_reserve(&b, len);

		ck_assert_ptr_eq(p, b.data + b.len);
		ck_assert_uint_ge(b.cap - b.len, len);
		memset(p, (int)len, len);
		b.len += len;
		ck_assert_ptr_eq(
		    mp_buf_reserve(&b, b.cap - b.len), b.data + b.len);
	}
	ck_assert_int_eq(b.data[0], 1);
	ck_assert_int_eq(b.data[1], 4);
	ck_assert_ptr_null(mp_buf_reserve(&b, SIZE_MAX - b.len));
	ck_assert_ptr_null(mp_buf_reserve(&b, 0));
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_buffer_remembers_its_failure)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_nil(&b);
	ck_assert_ptr_null(mp_buf_reserve(&b, SIZE_MAX));
	ck_assert(b.failed);
	mp_put_nil(&b);
	ck_assert_uint_eq(b.len, 1);
	mp_buf_reset(&b);
	mp_put_bin(&b, "", (size_t)UINT32_MAX + 1);
	ck_assert(b.failed);
	mp_buf_release(&b);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("mp");
	TCase *t = tcase_create("mp");

	tcase_add_test(t, test_scan_accepts_packed_values);
	tcase_add_test(t, test_scan_in_pieces_gives_the_same_result);
	tcase_add_test(t, test_scan_refuses_truncated_values);
	tcase_add_test(t, test_scan_refuses_trailing_bytes);
	tcase_add_test(t, test_scan_refuses_ext_and_the_reserved_byte);
	tcase_add_test(t, test_scan_limits_counts_by_the_remaining_bytes);
	tcase_add_test(t, test_scan_limits_depth);
	tcase_add_test(t, test_scan_limits_objects);
	tcase_add_test(t, test_scan_limits_length);
	tcase_add_test(t, test_scan_checks_the_head_before_the_limits);
	tcase_add_test(t, test_scan_accepts_ext_on_request);
	tcase_add_test(t, test_integers_are_read_in_any_width);
	tcase_add_test(t, test_integer_out_of_range_is_refused);
	tcase_add_test(t, test_doubles_are_read_from_both_widths_and_integers);
	tcase_add_test(t, test_bytes_are_read_from_str_and_bin);
	tcase_add_test(t, test_cursor_stays_inside_invalid_bytes);
	tcase_add_test(t, test_truncated_value_or_wrong_type_is_refused);
	tcase_add_test(t, test_read_raw_returns_the_bytes_of_the_value);
	tcase_add_test(t, test_map_is_read_by_key);
	tcase_add_test(t, test_optional_keys_keep_their_default);
	tcase_add_test(t, test_tree_is_built_only_from_valid_bytes);
	tcase_add_test(t, test_formatted_text_is_not_truncated);
	tcase_add_test(t, test_integers_are_packed_in_the_fewest_bytes);
	tcase_add_test(
	    t, test_lengths_and_counts_are_packed_in_the_fewest_bytes);
	tcase_add_test(t, test_reserve_returns_enough_space);
	tcase_add_test(t, test_buffer_remembers_its_failure);
	suite_add_tcase(s, t);
	return run_suite(s);
}
