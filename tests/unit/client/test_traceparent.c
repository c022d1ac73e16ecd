/*
 * test_traceparent.c - the rules of W3C Trace Context for `traceparent`.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/traceparent.h"
#include "tests/common/suite.h"

#define TRACE "4bf92f3577b34da6a3ce929d0e0e4736"
#define PARENT "00f067aa0ba902b7"
#define IDS "-" TRACE "-" PARENT "-"
#define VALID "00" IDS "01"

static const char *const sampled[] = {
    VALID,
    " \t" VALID "\t ",
    "00" IDS "03",
    "00" IDS "ff",
    "01" IDS "01",
    "fe" IDS "01-fields-of-the-future",
};

static const char *const ignored[] = {
    "00" IDS "00",
    "00" IDS "fe",
    "ff" IDS "01",
    VALID "-more",
    VALID "0",
    VALID "," VALID,
    "cc" IDS "01.more",
    "0" VALID,
    "00-00000000000000000000000000000000-" PARENT "-01",
    "00-" TRACE "-0000000000000000-01",
};

/* Parse a copy without a NUL, so that sanitizers notice a read past its end. */
static struct trace_context
parse_text(const char *text, size_t len)
{
	char *copy = malloc(len > 0 ? len : 1);
	struct trace_context c;

	ck_assert_ptr_nonnull(copy);
	memcpy(copy, text, len);
	c = traceparent_parse(mp_span(copy, len));
	free(copy);
	return c;
}

START_TEST(test_sampled_context_is_passed_on_as_version_0)
{
	struct trace_context c = parse_text(sampled[_i], strlen(sampled[_i])),
			     back;
	struct mp_span text;
	struct mp_buf b;
	struct mp_cur cur;

	ck_assert_uint_eq(c.trace[0], 0x4b);
	ck_assert_uint_eq(c.parent, 0x00f067aa0ba902b7);
	mp_buf_init(&b);
	traceparent_put(&b, &c);
	cur = mp_cur(b.data, b.len);
	ck_assert_int_eq(mp_read_bytes(&cur, &text), 0);
	ck_assert(mp_span_eq(text, VALID));
	cur = mp_cur(b.data, b.len);
	back = traceparent_read(&cur);
	ck_assert_mem_eq(&back, &c, sizeof(c));
	ck_assert_uint_eq(traceparent_read(&cur).parent, 0);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_invalid_or_unsampled_context_is_ignored)
{
	ck_assert_uint_eq(
	    parse_text(ignored[_i], strlen(ignored[_i])).parent, 0);
}
END_TEST

START_TEST(test_every_character_is_checked)
{
	for (size_t at = 0; at < strlen(VALID); at++) {
		char text[] = VALID;

		ck_assert_uint_eq(parse_text(text, at).parent, 0);
		/* The loop includes the NUL.  Capital digits are invalid. */
		for (size_t i = 0; i < sizeof("Bg _"); i++) {
			text[at] = "Bg _"[i];
			ck_assert_uint_eq(
			    parse_text(text, strlen(VALID)).parent, 0);
		}
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("traceparent");
	TCase *t = tcase_create("parse");

	tcase_add_loop_test(t, test_sampled_context_is_passed_on_as_version_0,
	    0, sizeof(sampled) / sizeof(sampled[0]));
	tcase_add_loop_test(t, test_invalid_or_unsampled_context_is_ignored, 0,
	    sizeof(ignored) / sizeof(ignored[0]));
	tcase_add_test(t, test_every_character_is_checked);
	suite_add_tcase(s, t);
	return run_suite(s);
}
