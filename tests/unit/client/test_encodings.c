/*
 * test_encodings.c - the encodings of bytes as text that all programs share.
 */
#include <check.h>
#include <string.h>

#include "raftctl/lib/base/base64.h"
#include "raftctl/lib/base/jsontext.h"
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

int
main(void)
{
	Suite *s = suite_create("encodings");
	TCase *t = tcase_create("encodings");

	tcase_add_loop_test(
	    t, test_base64_matches_the_vectors, 0, COUNT(vectors));
	tcase_add_test(t, test_base64_of_all_bytes_is_decoded_again);
	suite_add_tcase(s, t);
	return run_suite(s);
}
