/*
 * test_text_file.c - read text, base64 and JSON files as saved by various
 * editors.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/text/base64.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/base/text/utf8.h"
#include "tests/common/suite.h"

static struct errtext et;

/* ---- text --------------------------------------------------------------- */

#define SAVED(text) text, sizeof(text) - 1

static const struct {
	const char *saved;
	size_t len;
	enum text_kind kind;
	const char *want, *says; /* want NULL: refused with this */
} texts[] = {
    {SAVED("a\nb"), TEXT_PLAIN, "a\nb", NULL},
    {SAVED(""), TEXT_PLAIN, "", NULL},
    {SAVED("\ufeff\ufeffa"), TEXT_PLAIN, "a", NULL},
    {SAVED("\ufeffa\r\n\ufeff\u00e9\r\r\nc\r"), TEXT_PLAIN, "a\n\u00e9\nc",
	NULL},
    {SAVED("a\rb\r"), TEXT_PLAIN, NULL, "line 1: contains a carriage return"},
    {SAVED("\ncaf\351"), TEXT_PLAIN, NULL, "line 2: not UTF-8"},
    {SAVED("\377\376a\0"), TEXT_PLAIN, NULL, "UTF-16"},
    {SAVED("a\r\nbc\0"), TEXT_PLAIN, NULL, "line 2: contains a NUL"},
    {SAVED("# \351"), TEXT_PLAIN, NULL, "not UTF-8"},
    {SAVED("# \351\na ; \351"), TEXT_COMMENTED, "# \351\na ; \351", NULL},
    {SAVED("#\n\351 # a"), TEXT_COMMENTED, NULL, "line 2: not UTF-8"},
    {SAVED("# a\rb = c"), TEXT_COMMENTED, NULL, "carriage return"},
    {SAVED("\ufeff\351\rb\r\n"), TEXT_BYTES, "\351\rb\n", NULL},
    {SAVED("a\0"), TEXT_BYTES, NULL, "line 1: contains a NUL"},
};

START_TEST(test_text_is_converted_or_refused)
{
	char text[32];
	int error;

	memcpy(text, texts[_i].saved, texts[_i].len);
	error = text_clean(text, texts[_i].len, texts[_i].kind, 1, &et);
	if (texts[_i].want == NULL) {
		ck_assert_int_eq(error, -EBADMSG);
		ck_assert_ptr_nonnull(strstr(et.text, texts[_i].says));
		return;
	}
	ck_assert_int_eq(error, 0);
	ck_assert_str_eq(text, texts[_i].want);
}
END_TEST

/* Put the bytes at the limits of UTF-8 at each place in a word. */
START_TEST(test_utf8_is_what_jansson_accepts)
{
	static const uint8_t edges[] = {0x41, 0x7f, 0x80, 0x8f, 0x90, 0x9f,
	    0xa0, 0xbf, 0xc1, 0xc2, 0xdf, 0xe0, 0xed, 0xf0, 0xf4, 0xf5};
	unsigned wrong = 0;

	for (unsigned n = 0; n <= UINT16_MAX; n++) {
		const size_t at = n % 11, len = at + 1 + (n % 7);
		char text[] = "abcdefghijklmnopq";
		json_t *j;

		for (unsigned i = 0; i < 4; i++)
			text[at + i] = (char)edges[(n >> (4 * i)) & 15];
		j = json_stringn(text, len);
		wrong += utf8_is_valid(text, len) != (j != NULL);
		json_decref(j);
	}
	ck_assert_uint_eq(wrong, 0);
}
END_TEST

START_TEST(test_file_is_loaded_completely_or_refused)
{
	char path[] = "/tmp/test_text.XXXXXX", *text = NULL;
	int fd = mkstemp(path);
	char start[4];

	ck_assert_int_ge(fd, 0);
	for (int i = 0; i < 20000; i++)
		ck_assert_int_eq(write(fd, "line\r\n", 6), 6);
	(void)close(fd);
	ck_assert_int_eq(text_load(path, 200000, TEXT_PLAIN, &text, &et), 0);
	ck_assert_uint_eq(strlen(text), 100000);
	ck_assert_str_eq(text + 99995, "line\n");
	free(text);
	ck_assert_int_eq(
	    text_load(path, 119999, TEXT_PLAIN, &text, &et), -EFBIG);
	ck_assert_ptr_nonnull(strstr(et.text, path));
	ck_assert_str_eq(text_peek(start, sizeof(start), "%s", path), "lin");
	(void)unlink(path);
	ck_assert_str_eq(text_peek(start, sizeof(start), "%s", path), "");
	ck_assert_int_eq(text_load(path, 100, TEXT_PLAIN, &text, &et), -ENOENT);
	ck_assert_int_eq(text_load("/tmp", 100, TEXT_PLAIN, &text, &et), -EIO);
}
END_TEST

/* ---- base64 ------------------------------------------------------------- */

static const struct {
	const char *text, *want; /* NULL: refused */
} codes[] = {
    {"", ""},
    {"Zg==", "f"},
    {"Zg", "f"},
    {"Zm8=", "fo"},
    {"Zm9v", "foo"},
    {"Zm9v\nYmFy\r\n", "foobar"},
    {" Zm 9v", "foo"},
    {"_-8=", "\xff\xef"},
    {"/+8=", "\xff\xef"},
    {"Z", NULL},
    {"Zm9vY", NULL},
    {"Zh==", NULL}, /* has bits of an incomplete byte */
    {"Zm9", NULL},
    {"Zg=", NULL},
    {"Zg===", NULL},
    {"Zg==Zg==", NULL},
    {"Zm9v!", NULL},
};

START_TEST(test_base64_variants_are_decoded)
{
	const char *text = codes[_i].text, *want = codes[_i].want;
	uint8_t out[BASE64_ROOM(16)];
	size_t n = 99;
	int r = base64_decode(text, strlen(text), out, &n);

	ck_assert_int_eq(r, want != NULL ? 0 : -EINVAL);
	if (want == NULL)
		return;
	ck_assert_uint_eq(n, strlen(want));
	ck_assert_mem_eq(out, want, n);
}
END_TEST

/* ---- JSON objects ------------------------------------------------------- */

static const struct {
	const char *text;
	const char *want; /* LINE:OBJECT; for each, -: an error */
} files[] = {
    {"", ""},
    {"\n \r\n", ""},
    {"{\"a\":1}\n{\"b\":2}\n", "1:{\"a\":1};2:{\"b\":2};"},
    {"\xef\xbb\xbf{}\r\n\r\n{}", "1:{};3:{};"},
    {"\ufeff{}\n\ufeff{}", "1:{};2:{};"},
    {"{\n \"a\": {\"b\": [1, {}]}\n}\n{}\n",
	"1:{\n \"a\": {\"b\": [1, {}]}\n};4:{};"},
    {"[{\"a\":1},\n{},{}\n]\n", "1:{\"a\":1};2:{};2:{};"},
    {"[]", ""},
    {"{\"a\":\"}\\\"{\"}{}", "1:{\"a\":\"}\\\"{\"};1:{};"},
    /* Text that is not an object is returned, too; the parser refuses it. */
    {"{}\nnonsense {}\n{}\n", "1:{};2:nonsense {};3:{};"},
    {"{\"a\":\"cut\n{}\n", "1:{\"a\":\"cut;2:{};"},
    {"{\"a\":1\n{}\n", "1:{\"a\":1\n;2:{};"},
    {"{\"a\":1,\n{}\n", "1:{\"a\":1,\n;2:{};"},
    {"{\"a\":1", "1:{\"a\":1;"},
    {"[{}\n", "1:{};-"},
};

/* Split a text that arrives in pieces of this length into objects. */
static char *
split_all(const char *text, size_t len, size_t piece)
{
	struct jsonsplit s = {0};
	struct jsonsplit_object o;
	size_t at = 0, end = 0, used, size;
	char *all = NULL;
	FILE *f = open_memstream(&all, &size);
	int r;

	ck_assert_ptr_nonnull(f);
	for (;;) {
		r = jsonsplit_next(
		    &s, text + at, end - at, end == len, &o, &used, &et);
		if (r < 0) {
			(void)fprintf(f, "-");
			break;
		}
		at += used;
		if (r > 0)
			(void)fprintf(f, "%llu:%.*s;",
			    (unsigned long long)s.begin, (int)o.len, o.text);
		else if (end == len)
			break;
		else
			end = end + piece < len ? end + piece : len;
	}
	(void)fclose(f);
	return all;
}

START_TEST(test_file_is_split_into_objects)
{
	size_t len = strlen(files[_i].text);
	char *all;

	for (size_t piece = 1; piece <= len + 1; piece++) {
		all = split_all(files[_i].text, len, piece);
		ck_assert_str_eq(all, files[_i].want);
		free(all);
	}
}
END_TEST

static bool
is_always_wrapper(const char *head, size_t len)
{
	(void)head;
	(void)len;
	return true;
}

static ssize_t
long_array(void *buf, size_t len, void *ctx)
{
	static const char head[] = "{\"h\":{\"a\":[]},\"k\":[";
	static const char item[] = "{\"]\":[1]},", tail[] = "{}],\"n\":[1]}";
	size_t *at = ctx, i = (*at)++;
	const char *text = i == 0 ? head : i < 1000 ? item : tail;

	if (i > 1000)
		return 0;
	ck_assert_uint_gt(len, sizeof(head));
	memcpy(buf, text, strlen(text) + 1);
	return (ssize_t)strlen(text);
}

START_TEST(test_wrapped_array_can_exceed_the_limit)
{
	size_t at = 0, count[JSONSPLIT_TAIL + 1] = {0};
	struct jsonreader r = {.fill = long_array,
	    .ctx = &at,
	    .len_max = 64,
	    .split.is_wrapper_cb = is_always_wrapper};
	struct jsonsplit_object o;
	int got;

	while ((got = jsonreader_next(&r, &o, &et)) > 0)
		count[o.part]++;
	ck_assert_int_eq(got, 0);
	ck_assert_uint_eq(count[JSONSPLIT_WHOLE], 0);
	ck_assert_uint_eq(count[JSONSPLIT_HEAD], 1);
	ck_assert_uint_eq(count[JSONSPLIT_ITEM], 1000);
	ck_assert_uint_eq(count[JSONSPLIT_TAIL], 1);
	jsonreader_release(&r);
}
END_TEST

struct source {
	size_t left;
};

/* Return {"a":"xxxx... without an end. */
static ssize_t
endless(void *buf, size_t len, void *ctx)
{
	struct source *s = ctx;

	memset(buf, 'x', len);
	if (s->left == 0)
		memcpy(buf, "{\"a\":\"", 6);
	s->left++;
	return (ssize_t)len;
}

START_TEST(test_endless_object_is_refused)
{
	struct source s = {0};
	struct jsonreader r = {
	    .fill = endless, .ctx = &s, .len_max = (size_t)1 << 20};
	struct jsonsplit_object o;

	ck_assert_int_eq(jsonreader_next(&r, &o, &et), -E2BIG);
	ck_assert_ptr_nonnull(strstr(et.text, "line 1: "));
	ck_assert_uint_lt(s.left, 10);
	jsonreader_release(&r);
}
END_TEST

START_TEST(test_error_names_line_and_reason)
{
	static const char latin[] = "{\n\"a\": \"caf\xe9\"}";

	ck_assert_ptr_null(jsontext_parse(latin, sizeof(latin) - 1, 7, 0, &et));
	ck_assert_ptr_nonnull(strstr(et.text, "line 8: not UTF-8"));
	ck_assert_ptr_null(jsontext_parse("{\0}", 3, 3, 0, &et));
	ck_assert_ptr_nonnull(strstr(et.text, "line 3: contains a NUL"));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("text_file");
	TCase *t = tcase_create("text");

	tcase_add_loop_test(t, test_text_is_converted_or_refused, 0,
	    sizeof(texts) / sizeof(texts[0]));
	tcase_add_test(t, test_utf8_is_what_jansson_accepts);
	tcase_add_test(t, test_file_is_loaded_completely_or_refused);
	tcase_add_loop_test(t, test_base64_variants_are_decoded, 0,
	    sizeof(codes) / sizeof(codes[0]));
	tcase_add_loop_test(t, test_file_is_split_into_objects, 0,
	    sizeof(files) / sizeof(files[0]));
	tcase_add_test(t, test_endless_object_is_refused);
	tcase_add_test(t, test_wrapped_array_can_exceed_the_limit);
	tcase_add_test(t, test_error_names_line_and_reason);
	suite_add_tcase(s, t);
	return run_suite(s);
}
