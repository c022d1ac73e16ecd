/*
 * test_jsonwriter.c - write JSON text without a tree, exactly like jansson.
 */
#include <check.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/program/output/jsonwriter.h"
#include "raftctl/lib/program/output/output.h"
#include "tests/common/random.h"
#include "tests/common/suite.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static struct mp_buf b;
static struct jsonwriter w;
static uint64_t seed;

static void
teardown(void)
{
	mp_buf_release(&b);
	mp_buf_release(&w.text);
	w = (struct jsonwriter){};
}

static uint64_t
below(uint64_t n)
{
	return random_split(&seed) % n;
}

static void
assert_text(const char *want)
{
	mp_put_raw(&w.text, "", 1);
	ck_assert(!w.text.failed);
	ck_assert_str_eq((const char *)w.text.data, want);
	mp_buf_reset(&w.text);
}

/* Both ways must give the same text, or both must refuse the value. */
static void
assert_like_jansson(struct mp_span value)
{
	struct mp_cur c = mp_cur_span(value);
	json_t *tree = output_json(value, w.encoding);
	char *want =
	    json_dumps(tree, JSON_COMPACT | JSON_ENCODE_ANY |
				 JSON_REAL_PRECISION((size_t)w.real_digits));

	ck_assert_int_eq(
	    jsonwriter_value(&w, NULL, &c), tree != NULL ? 0 : -EPROTO);
	ck_assert(tree == NULL || mp_done(&c));
	assert_text(tree != NULL ? want : "");
	free(want);
	json_decref(tree);
}

static void
assert_bytes_like_jansson(const void *p, size_t len)
{
	mp_buf_reset(&b);
	mp_put_map(&b, 1);
	mp_put_kv_bin(&b, "value", p, len);
	assert_like_jansson(mp_span(b.data, b.len));
}

/* The writer examines eight bytes at a time. */
START_TEST(test_each_byte_at_each_position)
{
	uint8_t text[19];

	for (unsigned byte = 0; byte < 256; byte++)
		for (size_t at = 0; at < sizeof(text); at++) {
			memset(text, 'a', sizeof(text));
			text[at] = (uint8_t)byte;
			assert_bytes_like_jansson(text, sizeof(text));
		}
}
END_TEST

START_TEST(test_each_beginning_of_a_character)
{
	for (unsigned first = 0x80; first < 256; first++)
		for (unsigned second = 0x7f; second <= 0xc0; second++) {
			const uint8_t text[] = {
			    (uint8_t)first, (uint8_t)second, 0xbf, 0x80};

			for (size_t len = 2; len <= sizeof(text); len++)
				assert_bytes_like_jansson(text, len);
		}
}
END_TEST

static void
put_random_bytes(void)
{
	static const char *const pieces[] = {"a", "/", "12345678", "\"", "\\",
	    "\n", "\x1f", "\x7f", "{", "\xc3\xa4", "\xe2\x80\xa8",
	    "\xf4\x8f\xbf\xbf"};
	struct mp_buf text = {};

	for (uint64_t n = below(12); n > 0; n--) {
		const char *piece = pieces[below(COUNT(pieces))];
		const uint8_t byte = (uint8_t)below(256);

		if (below(16) == 0)
			mp_put_raw(&text, &byte, 1);
		else
			mp_put_raw(&text, piece, strlen(piece));
	}
	(below(2) == 0 ? mp_put_bin : mp_put_strn)(&b, text.data, text.len);
	mp_buf_release(&text);
}

static void
put_random_number(void)
{
	static const double reals[] = {0.0, -0.0, 1, 0.1, 1e6, 1e-5, 1e21,
	    -2.2250738585072014e-308, 5e-324, INFINITY, NAN};
	const uint64_t bits = random_split(&seed);
	const uint64_t near_limit = (UINT64_C(1) << below(64)) + below(3) - 1;
	const uint64_t n = below(2) == 0 ? near_limit : bits >> below(64);
	double any;

	memcpy(&any, &bits, sizeof(any));
	if (below(3) == 0)
		mp_put_u64(&b, n);
	else if (below(2) == 0)
		mp_put_i64(&b, (int64_t)-n);
	else
		mp_put_double(
		    &b, below(2) == 0 ? any : reals[below(COUNT(reals))]);
}

static void
put_random_value(unsigned depth)
{
	static const char *const names[] = {"", "key", "a\"\t", "\xc3\xa4{"};
	const uint32_t count = (uint32_t)below(COUNT(names) + 1);
	const uint64_t kind = below(depth > 0 ? 10 : 6);

	if (kind == 0) {
		mp_put_nil(&b);
	} else if (kind == 1) {
		mp_put_bool(&b, below(2) == 0);
	} else if (kind < 4) {
		put_random_number();
	} else if (kind < 6) {
		put_random_bytes();
	} else {
		(kind == 6 ? mp_put_array : mp_put_map)(&b, count);
		for (uint32_t i = 0; i < count; i++) {
			if (kind != 6)
				mp_put_str(&b, names[i]);
			put_random_value(depth - 1);
		}
	}
}

START_TEST(test_random_values_and_their_beginnings)
{
	for (int i = 0; i < 20000; i++) {
		w.encoding = (enum output_encoding)below(3);
		w.real_digits = below(2) == 0 ? 6 : 0;
		mp_buf_reset(&b);
		put_random_value(4);
		assert_like_jansson(mp_span(b.data, b.len));
		assert_like_jansson(mp_span(b.data, below(b.len)));
	}
}
END_TEST

static bool
replace_cb(
    struct jsonwriter *to, struct mp_span name, struct mp_cur *value, void *ctx)
{
	if (!mp_span_eq(name, "lease"))
		return false;
	jsonwriter_string(to, "lease", ctx);
	return mp_skip(value) == 0;
}

START_TEST(test_members_join_an_open_object)
{
	char replacement[] = "{";
	struct mp_cur c;

	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "lease", 1);
	mp_put_kv_bin(&b, "key", "\xff", 1);
	c = mp_cur(b.data, b.len - 1);
	jsonwriter_begin(&w, NULL);
	ck_assert_int_eq(jsonwriter_members(&w, &c, NULL, NULL), -EPROTO);
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(
	    jsonwriter_members(&w, &c, replace_cb, replacement), 0);
	jsonwriter_begin(&w, "ids");
	jsonwriter_id(&w, "none", 0);
	jsonwriter_id(&w, "one", 7);
	jsonwriter_raw(&w, "}");
	jsonwriter_bytes(&w, "value", mp_span("ab", 2), OUTPUT_HEX);
	jsonwriter_bool(&w, "last", true);
	assert_text("{\"lease\":\"{\",\"key_b64\":\"/w==\","
		    "\"ids\":{\"none\":null,\"one\":\"7\"},"
		    "\"value_hex\":\"6162\",\"last\":true");
}
END_TEST

START_TEST(test_verbatim_accepts_any_value)
{
	struct mp_cur c;

	mp_put_map(&b, 3);
	mp_put_kv_bin(&b, "\xc3\xa4\"", "\xff", 1);
	mp_put_u64(&b, 1);
	mp_put_double(&b, NAN);
	mp_put_str(&b, "list");
	mp_put_array(&b, 3);
	mp_put_u64(&b, UINT64_C(1) << 53);
	mp_put_u64(&b, (UINT64_C(1) << 53) + 1);
	mp_put_str(&b, "a");
	w.is_verbatim = true;
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(jsonwriter_value(&w, NULL, &c), 0);
	assert_text("{\"\?\?\\\"\":{\"b64\":\"/w==\"},\"\":null,"
		    "\"list\":[9007199254740992,\"9007199254740993\",\"a\"]}");
	w.encoding = OUTPUT_HEX;
	c = mp_cur(b.data + b.len - 2, 2);
	ck_assert_int_eq(jsonwriter_value(&w, NULL, &c), 0);
	assert_text("{\"hex\":\"61\"}");
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("jsonwriter");
	TCase *t = tcase_create("jsonwriter");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, NULL, teardown);
	tcase_add_test(t, test_each_byte_at_each_position);
	tcase_add_test(t, test_each_beginning_of_a_character);
	tcase_add_test(t, test_random_values_and_their_beginnings);
	tcase_add_test(t, test_members_join_an_open_object);
	tcase_add_test(t, test_verbatim_accepts_any_value);
	suite_add_tcase(s, t);
	return run_suite(s);
}
