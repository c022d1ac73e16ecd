/*
 * test_encodings.c - the encodings of bytes as text that all programs share.
 */
#include <check.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/base64.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/text/json_escape.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "tests/common/suite.h"

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

static void
check_json_string(json_t *j, const char *want)
{
	ck_assert(json_is_string(j));
	ck_assert_uint_eq(json_string_length(j), strlen(want));
	ck_assert_str_eq(json_string_value(j), want);
	json_decref(j);
}

/* ---- base64 ------------------------------------------------------------- */

/* All rows but the last are from RFC 4648, section 10. */
static const struct {
	const char *bytes, *base64;
} vectors[] = {
    {"", ""},
    {"f", "Zg=="},
    {"fo", "Zm8="},
    {"foo", "Zm9v"},
    {"foob", "Zm9vYg=="},
    {"fooba", "Zm9vYmE="},
    {"foobar", "Zm9vYmFy"},
    {"\xff\xef", "/+8="},
};

START_TEST(test_base64_matches_the_vectors)
{
	const uint8_t *bytes = (const uint8_t *)vectors[_i].bytes;
	const char *want = vectors[_i].base64;
	size_t len = strlen(vectors[_i].bytes);
	char text[16];

	memset(text, '#', sizeof(text));
	base64_encode(bytes, len, text);
	ck_assert_uint_eq(BASE64_LEN(len), strlen(want));
	ck_assert_mem_eq(text, want, strlen(want));
	ck_assert_int_eq(text[strlen(want)], '#');
	check_json_string(jsontext_base64(bytes, len), want);
}
END_TEST

START_TEST(test_base64_of_all_bytes_is_decoded_again)
{
	uint8_t bytes[256], back[BASE64_ROOM(BASE64_LEN(256))];
	char text[BASE64_LEN(256)];
	size_t back_len;

	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (uint8_t)i;
	for (size_t from = 0; from < sizeof(bytes); from++) {
		size_t len = sizeof(bytes) - from;

		base64_encode(bytes + from, len, text);
		ck_assert_int_eq(
		    base64_decode(text, BASE64_LEN(len), back, &back_len), 0);
		ck_assert_uint_eq(back_len, len);
		ck_assert_mem_eq(back, bytes + from, len);
	}
}
END_TEST

/* ---- hex ---------------------------------------------------------------- */

START_TEST(test_only_hex_value_accepts_capitals)
{
	for (int c = 0; c < 256; c++) {
		const char text[] = {(char)c, '\0'};
		int want = isxdigit(c) ? (int)strtol(text, NULL, 16) : -1;

		ck_assert_int_eq(hex_value(text[0]), want);
		ck_assert_int_eq(
		    hex_lower_value(text[0]), isupper(c) ? -1 : want);
	}
}
END_TEST

START_TEST(test_bytes_are_converted_to_hex_and_back)
{
	static const uint8_t bytes[] = {0x00, 0x1f, 0xa9, 0xff};
	uint8_t back[sizeof(bytes)];
	char text[2 * sizeof(bytes) + 1];

	memset(text, '#', sizeof(text));
	ck_assert_str_eq(hex_encode(bytes, 0, text), "");
	ck_assert_str_eq(hex_encode(bytes, sizeof(bytes), text), "001fa9ff");
	ck_assert(hex_decode(text, sizeof(back), back));
	ck_assert_mem_eq(back, bytes, sizeof(bytes));
	check_json_string(jsontext_hex(bytes, sizeof(bytes)), "001fa9ff");
	check_json_string(jsontext_hex(NULL, 0), "");
}
END_TEST

START_TEST(test_numbers_are_converted_to_hex_and_back)
{
	char text[] = "#################";
	uint64_t n = 0;

	hex_encode_u64(0x0123456789abcdef, text);
	ck_assert_str_eq(text, "0123456789abcdef#");
	ck_assert(hex_decode_u64(text, &n));
	ck_assert_uint_eq(n, 0x0123456789abcdef);
	ck_assert(hex_decode_u64("ffffffffffffffff", &n));
	ck_assert_uint_eq(n, UINT64_MAX);
}
END_TEST

static const char *const bad_hex[] = {"", "0", "00", "000000000000000",
    "000000000000000A", "g000000000000000", "0x00000000000000"};

START_TEST(test_short_or_invalid_hex_is_refused)
{
	uint8_t bytes[8];
	uint64_t n = 7;

	ck_assert(!hex_decode(bad_hex[_i], sizeof(bytes), bytes));
	ck_assert(!hex_decode_u64(bad_hex[_i], &n));
	ck_assert_uint_eq(n, 7);
}
END_TEST

/* ---- escape sequences of JSON ------------------------------------------- */

static const struct {
	const char *text; /* after the backslash */
	int result;
	const char *bytes, *rest; /* NULL after an error */
} escapes[] = {
    {"\"x", 1, "\"", "x"},
    {"\\", 1, "\\", ""},
    {"/", 1, "/", ""},
    {"b", 1, "\b", ""},
    {"f", 1, "\f", ""},
    {"n", 1, "\n", ""},
    {"r", 1, "\r", ""},
    {"t", 1, "\t", ""},
    {"u00000", 1, "\0", "0"},
    {"u007f", 1, "\x7f", ""},
    {"u0080", 2, "\xc2\x80", ""},
    {"u07FF", 2, "\xdf\xbf", ""},
    {"u0800", 3, "\xe0\xa0\x80", ""},
    {"ud7ff", 3, "\xed\x9f\xbf", ""},
    {"ue000", 3, "\xee\x80\x80", ""},
    {"uffff", 3, "\xef\xbf\xbf", ""},
    {"ud800\\udc00x", 4, "\xf0\x90\x80\x80", "x"},
    {"uDBFF\\uDFFF", 4, "\xf4\x8f\xbf\xbf", ""},
    {"", JSON_ESCAPE_MISSING, NULL, NULL},
    {"a", JSON_ESCAPE_UNKNOWN, NULL, NULL},
    {"U0041", JSON_ESCAPE_UNKNOWN, NULL, NULL},
    {"u004", JSON_ESCAPE_DIGITS, NULL, NULL},
    {"u004g", JSON_ESCAPE_DIGITS, NULL, NULL},
    {"ud800", JSON_ESCAPE_UNPAIRED, NULL, NULL},
    {"ud800\\udc0", JSON_ESCAPE_UNPAIRED, NULL, NULL},
    {"ud800\\udc0g", JSON_ESCAPE_UNPAIRED, NULL, NULL},
    {"ud800\\udbff", JSON_ESCAPE_UNPAIRED, NULL, NULL},
    {"ud800\\ue000", JSON_ESCAPE_UNPAIRED, NULL, NULL},
    {"ud800/udc00", JSON_ESCAPE_UNPAIRED, NULL, NULL},
    {"udc00\\udc00", JSON_ESCAPE_UNPAIRED, NULL, NULL},
};

START_TEST(test_escape_is_decoded_or_refused)
{
	const char *p = escapes[_i].text;
	char out[4];
	int n = json_escape_decode(&p, p + strlen(p), out);

	ck_assert_int_eq(n, escapes[_i].result);
	if (n > 0) {
		ck_assert_mem_eq(out, escapes[_i].bytes, (size_t)n);
		ck_assert_str_eq(p, escapes[_i].rest);
	}
}
END_TEST

START_TEST(test_escape_is_not_read_past_the_end)
{
	static const char text[] = "ud83d\\ude00";
	char out[4];

	for (size_t len = 0; len < strlen(text); len++) {
		const char *p = text;

		ck_assert_int_lt(json_escape_decode(&p, text + len, out), 0);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("encodings");
	TCase *t = tcase_create("encodings");

	tcase_add_loop_test(
	    t, test_base64_matches_the_vectors, 0, COUNT(vectors));
	tcase_add_test(t, test_base64_of_all_bytes_is_decoded_again);
	tcase_add_test(t, test_only_hex_value_accepts_capitals);
	tcase_add_test(t, test_bytes_are_converted_to_hex_and_back);
	tcase_add_test(t, test_numbers_are_converted_to_hex_and_back);
	tcase_add_loop_test(
	    t, test_short_or_invalid_hex_is_refused, 0, COUNT(bad_hex));
	tcase_add_loop_test(
	    t, test_escape_is_decoded_or_refused, 0, COUNT(escapes));
	tcase_add_test(t, test_escape_is_not_read_past_the_end);
	suite_add_tcase(s, t);
	return run_suite(s);
}
