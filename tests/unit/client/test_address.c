/*
 * test_address.c - split addresses, and replace their wildcards.
 */
#include <check.h>
#include <string.h>

#include "raftctl/lib/base/text/address.h"
#include "tests/common/suite.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof((array)[0])))

static const struct {
	const char *text, *host;
	unsigned port;
} valid[] = {{"a:1", "a", 1}, {"unixbox:0", "unixbox", 0},
    {"[::1]:65535", "::1", 65535}, {"[fe80::1%lo]:080", "fe80::1%lo", 80},
    {"/a:1", "", 0}, {"unix:a", "", 0}};

static const char *const invalid[] = {"", "a", "a:", ":1", "a:65536", "a:+1",
    "a:1x", "::1:1", "[:1", "[]:1", "[::1]", "[::1]x:1", "http://a:1", "unix:"};

static const struct {
	const char *text, *peer, *result; /* NULL: the wildcard stays */
} replaced[] = {{"0.0.0.0:1", "a:2", "a:1"}, {"[::]:1", "[::1]:2", "[::1]:1"},
    {"[0::0]:1", "unixbox:2", "unixbox:1"}, {"b:1", "a:2", "b:1"},
    {"[::1]:1", "a:2", "[::1]:1"}, {"/b", "a:2", "/b"},
    {"[::]:1", "unix:/a", NULL}, {"[::]:1", "", NULL},
    {"[::]:1", "fourteen-bytes:2", NULL},
    {"[::]:1", "thirteen-long:2", "thirteen-long:1"}};

START_TEST(test_valid_address_is_split)
{
	struct address a;

	ck_assert_int_eq(address_parse(valid[_i].text, &a, NULL), 0);
	ck_assert_str_eq(a.host, valid[_i].host);
	ck_assert_uint_eq(a.port, valid[_i].port);
	ck_assert((a.path != NULL) == (a.host[0] == '\0'));
}
END_TEST

START_TEST(test_invalid_address_is_refused)
{
	struct address a;

	ck_assert_int_lt(address_parse(invalid[_i], &a, NULL), 0);
}
END_TEST

START_TEST(test_wildcard_gets_the_host_of_the_peer)
{
	const char *peer = replaced[_i].peer, *result = replaced[_i].result;
	char text[16];

	(void)snprintf(text, sizeof(text), "%s", replaced[_i].text);
	ck_assert(address_replace_wildcard(text, sizeof(text), peer,
		      strlen(peer)) == (result != NULL));
	ck_assert_str_eq(text, result != NULL ? result : replaced[_i].text);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("address");
	TCase *t = tcase_create("address");

	tcase_add_loop_test(t, test_valid_address_is_split, 0, COUNT(valid));
	tcase_add_loop_test(
	    t, test_invalid_address_is_refused, 0, COUNT(invalid));
	tcase_add_loop_test(
	    t, test_wildcard_gets_the_host_of_the_peer, 0, COUNT(replaced));
	suite_add_tcase(s, t);
	return run_suite(s);
}
