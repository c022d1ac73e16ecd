/*
 * test_http_target.c - find the target in the first line of an HTTP request.
 */
#include <check.h>
#include <string.h>

#include "raftctl/lib/base/http_target.h"
#include "tests/common/suite.h"

static const struct {
	const char *text; /* after the method and its space */
	size_t len;	  /* 0: refused */
} lines[] = {
    {"/ HTTP/1.1", 1},
    {"/a?b=c HTTP/1.0", 6},
    {"http://h/~! HTTP/1.9", 11},
    {"", 0},
    {"/", 0},
    {" HTTP/1.1", 0},
    {"/  HTTP/1.1", 0},
    {"/\tHTTP/1.1", 0},
    {"/a b HTTP/1.1", 0},
    {"/\x7f HTTP/1.1", 0},
    {"/\xc3\xa9 HTTP/1.1", 0},
    {"/ HTTP/1.", 0},
    {"/ HTTP/1./", 0},
    {"/ HTTP/1.:", 0},
    {"/ HTTP/1.10", 0},
    {"/ HTTP/2.0", 0},
    {"/ http/1.1", 0},
};

START_TEST(test_target_is_found_or_line_is_refused)
{
	const char *text = lines[_i].text;

	ck_assert_uint_eq(
	    http_target_len(text, text + strlen(text)), lines[_i].len);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("http_target");
	TCase *t = tcase_create("target");

	tcase_add_loop_test(t, test_target_is_found_or_line_is_refused, 0,
	    sizeof(lines) / sizeof(lines[0]));
	suite_add_tcase(s, t);
	return run_suite(s);
}
