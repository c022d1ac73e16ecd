/*
 * test_output.c - print MessagePack values as JSON, and parse and print units.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/output/output.h"
#include "tests/common/suite.h"

static struct mp_buf b;

static void
setup(void)
{
	mp_buf_init(&b);
}

static void
teardown(void)
{
	mp_buf_release(&b);
}

/* Check the JSON text of the packed value. */
static void
assert_json(enum output_encoding encoding, const char *want)
{
	json_t *j = output_json(mp_span(b.data, b.len), encoding);
	char *text;

	ck_assert_ptr_nonnull(j);
	text = json_dumps(j, JSON_COMPACT | JSON_ENCODE_ANY);
	ck_assert_str_eq(text, want);
	free(text);
	json_decref(j);
	mp_buf_reset(&b);
}

START_TEST(test_scalars_are_printed_as_json)
{
	mp_put_array(&b, 8);
	mp_put_nil(&b);
	mp_put_bool(&b, true);
	mp_put_bool(&b, false);
	mp_put_u64(&b, 9007199254740991u);
	mp_put_i64(&b, -1);
	mp_put_double(&b, 0.5);
	mp_put_str(&b, "a\"b\n");
	mp_put_map(&b, 0);
	assert_json(OUTPUT_AUTO,
	    "[null,true,false,9007199254740991,-1,0.5,\"a\\\"b\\n\",{}]");
}
END_TEST

START_TEST(test_large_integers_become_strings)
{
	mp_put_u64(&b, UINT64_MAX);
	assert_json(OUTPUT_AUTO, "\"18446744073709551615\"");
}
END_TEST

START_TEST(test_utf8_bytes_are_printed_as_text)
{
	mp_put_map(&b, 2);
	mp_put_kv_bin(&b, "key", "k\0\xc3\xa4", 4);
	mp_put_kv_bin(&b, "value", "", 0);
	assert_json(
	    OUTPUT_AUTO, "{\"key\":\"k\\u0000\xc3\xa4\",\"value\":\"\"}");
}
END_TEST

START_TEST(test_other_bytes_are_printed_as_base64)
{
	static const char *const want[] = {"{\"value_b64\":\"/w==\"}",
	    "{\"value_b64\":\"//4=\"}", "{\"value_b64\":\"//79\"}",
	    "{\"value_b64\":\"//79/A==\"}"};

	for (size_t len = 1; len <= 4; len++) {
		mp_put_map(&b, 1);
		mp_put_kv_bin(&b, "value", "\xff\xfe\xfd\xfc", len);
		assert_json(OUTPUT_AUTO, want[len - 1]);
	}
}
END_TEST

START_TEST(test_invalid_utf8_is_never_printed_as_text)
{
	static const char *const bad[] = {"\x80", "\xc0\x80", "\xc1\xbf",
	    "\xe0\x80\x80", "\xed\xa0\x80", "\xf0\x80\x80\x80",
	    "\xf4\x90\x80\x80", "\xf8\x88\x80\x80\x80", "a\xc3"};
	json_t *j;

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		mp_put_map(&b, 1);
		mp_put_kv_bin(&b, "value", bad[i], strlen(bad[i]));
		j = output_json(mp_span(b.data, b.len), OUTPUT_AUTO);
		ck_assert_ptr_nonnull(json_object_get(j, "value_b64"));
		ck_assert_ptr_null(json_object_get(j, "value"));
		json_decref(j);
		mp_buf_reset(&b);
	}
}
END_TEST

START_TEST(test_forced_encoding_applies_to_bytes_only)
{
	for (int i = 0; i < 2; i++) {
		mp_put_map(&b, 2);
		mp_put_kv_bin(&b, "key", "ab", 2);
		mp_put_kv_str(&b, "role", "leader");
		assert_json(i == 0 ? OUTPUT_BASE64 : OUTPUT_HEX,
		    i == 0 ? "{\"key_b64\":\"YWI=\",\"role\":\"leader\"}"
			   : "{\"key_hex\":\"6162\",\"role\":\"leader\"}");
	}
}
END_TEST

START_TEST(test_damaged_bytes_return_null)
{
	static const uint8_t bad[][3] = {
	    {0xc1, 0, 0}, {0x92, 1, 0xc1}, {0x81, 1, 1}, {0x81, 0xa1, 'k'}};

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ck_assert_ptr_null(
		    output_json(mp_span(bad[i], 3), OUTPUT_AUTO));
	ck_assert_ptr_null(output_json(mp_span(NULL, 0), OUTPUT_AUTO));
}
END_TEST

START_TEST(test_error_contains_all_keys)
{
	struct wire_error e = {
	    WIRE_NO_LEADER, "none \xff", "", "", WIRE_REASON_NONE};
	json_t *j = output_error(&e);
	char *text = json_dumps(j, JSON_COMPACT);

	ck_assert_str_eq(text, "{\"code\":\"NO_LEADER\",\"exit\":69,"
			       "\"retry\":true,\"message\":\"none ?\","
			       "\"cause\":null,\"reason\":null}");
	free(text);
	json_decref(j);
}
END_TEST

START_TEST(test_formats_and_encodings_are_found_by_name)
{
	enum output_format f = OUTPUT_DEFAULT;
	enum output_encoding e = OUTPUT_AUTO;

	ck_assert_int_eq(output_format_by_name("fields", &f), 0);
	ck_assert_int_eq(f, OUTPUT_FIELDS);
	ck_assert_int_eq(output_format_by_name("yaml", &f), -EINVAL);
	ck_assert_int_eq(f, OUTPUT_FIELDS);
	ck_assert_int_eq(output_encoding_by_name("hex", &e), 0);
	ck_assert_int_eq(e, OUTPUT_HEX);
	ck_assert_int_eq(output_encoding_by_name("", &e), -EINVAL);
}
END_TEST

static const struct output_column columns[] = {
    {"A", "a"}, {"B", "b"}, {"C", "c"}, {0}};
static FILE *captured;
static int saved_stdout;

static void
begin_capture(struct output_table *t, enum output_format format)
{
	captured = tmpfile();
	ck_assert_ptr_nonnull(captured);
	ck_assert(output_flush());
	saved_stdout = dup(STDOUT_FILENO);
	ck_assert_int_ge(dup2(fileno(captured), STDOUT_FILENO), 0);
	output_begin(t, format, columns);
}

/* Check the output since the previous call. */
static void
assert_printed(const char *end, size_t len)
{
	static char text[16 * OUTPUT_ROWS_MAX];

	ck_assert(output_flush());
	ck_assert_int_eq(pread(STDOUT_FILENO, text, sizeof(text), 0), len);
	text[len] = '\0';
	ck_assert_str_eq(text + len - strlen(end), end);
	ck_assert_int_eq(ftruncate(STDOUT_FILENO, 0), 0);
	ck_assert_int_eq(lseek(STDOUT_FILENO, 0, SEEK_SET), 0);
}

static void
end_capture(void)
{
	ck_assert_int_ge(dup2(saved_stdout, STDOUT_FILENO), 0);
	(void)close(saved_stdout);
	(void)fclose(captured);
}

static void
add_rows(struct output_table *t, const char *a, size_t count)
{
	while (count-- > 0)
		output_record(t, json_pack("{s:s, s:i}", "a", a, "c", 1));
}

START_TEST(test_long_table_is_printed_in_parts)
{
	struct output_table t;

	begin_capture(&t, OUTPUT_TEXT);
	add_rows(&t, "x", OUTPUT_ROWS_MAX - 1);
	assert_printed("", 0);
	add_rows(&t, "xxx", 1);
	assert_printed("x    1\nxxx  1\n", (size_t)7 * (OUTPUT_ROWS_MAX + 1));
	/* A column keeps its width, and the titles are not repeated. */
	add_rows(&t, "x", OUTPUT_ROWS_MAX);
	assert_printed("x    1\n", (size_t)7 * OUTPUT_ROWS_MAX);
	output_record(&t, json_pack("{s:s, s:i}", "a", "wide", "b", 2));
	output_end(&t);
	assert_printed("A     B  C\nwide  2  -\n", 22);
	end_capture();
}
END_TEST

START_TEST(test_table_keeps_only_the_visible_part_of_a_cell)
{
	struct output_table t;
	char text[1001] = "";

	for (size_t i = 0; i + 1 < sizeof(text); i++)
		text[i] = "\xc3\xa4"[i % 2];
	begin_capture(&t, OUTPUT_TEXT);
	output_record(&t, json_pack("{s:s}", "a", text));
	ck_assert_uint_le(
	    json_string_length(json_object_get(json_array_get(t.rows, 0), "a")),
	    256);
	output_end(&t);
	assert_printed("\xc3\xa4\n", 2 + 254 + 1);
	end_capture();
}
END_TEST

START_TEST(test_raw_rows_are_printed_immediately)
{
	struct output_table t;

	begin_capture(&t, OUTPUT_RAW);
	add_rows(&t, "x", 1);
	assert_printed("x\t-\t1\n", 6);
	output_end(&t);
	assert_printed("", 0);
	end_capture();
}
END_TEST

START_TEST(test_sizes_and_numbers_are_parsed)
{
	uint64_t v;

	ck_assert_int_eq(units_size("64K", &v), 0);
	ck_assert_uint_eq(v, 65536);
	ck_assert_int_eq(units_size("1G", &v), 0);
	ck_assert_uint_eq(v, 1u << 30);
	ck_assert_int_eq(units_size("12B", &v), 0);
	ck_assert_uint_eq(v, 12);
	ck_assert_int_eq(units_size("2T", &v), 0);
	ck_assert_uint_eq(v, 2ull << 40);
	ck_assert_int_eq(units_size("12", &v), 0);
	ck_assert_uint_eq(v, 12);
	ck_assert_int_eq(units_size("12k", &v), 0);
	ck_assert_uint_eq(v, 12 << 10);
	ck_assert_int_eq(units_size("2GB", &v), 0);
	ck_assert_uint_eq(v, UINT64_C(2) << 30);
	ck_assert_int_eq(units_size("3mb", &v), 0);
	ck_assert_uint_eq(v, 3 << 20);
	ck_assert_int_eq(units_size("12kbit", &v), -EINVAL);
	ck_assert_int_eq(units_size("100Mb", &v), -EINVAL);
	ck_assert_int_eq(units_size("1Gib", &v), -EINVAL);
	ck_assert_int_eq(units_size("30m", &v), -EINVAL);
	ck_assert_int_eq(units_u64("18446744073709551615", &v), 0);
	ck_assert_uint_eq(v, UINT64_MAX);
	ck_assert_int_eq(units_u64("18446744073709551616", &v), -EINVAL);
	ck_assert_int_eq(units_u64("+1", &v), -EINVAL);
	ck_assert_int_eq(units_u64(" 1", &v), -EINVAL);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("output");
	TCase *t = tcase_create("output");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_scalars_are_printed_as_json);
	tcase_add_test(t, test_large_integers_become_strings);
	tcase_add_test(t, test_utf8_bytes_are_printed_as_text);
	tcase_add_test(t, test_other_bytes_are_printed_as_base64);
	tcase_add_test(t, test_invalid_utf8_is_never_printed_as_text);
	tcase_add_test(t, test_forced_encoding_applies_to_bytes_only);
	tcase_add_test(t, test_damaged_bytes_return_null);
	tcase_add_test(t, test_error_contains_all_keys);
	tcase_add_test(t, test_formats_and_encodings_are_found_by_name);
	tcase_add_test(t, test_long_table_is_printed_in_parts);
	tcase_add_test(t, test_table_keeps_only_the_visible_part_of_a_cell);
	tcase_add_test(t, test_raw_rows_are_printed_immediately);
	tcase_add_test(t, test_sizes_and_numbers_are_parsed);
	suite_add_tcase(s, t);
	return run_suite(s);
}
