/*
 * test_pattern.c - patterns have the syntax of RE2, and never backtrack.
 */
#include <check.h>
#include <string.h>

#include "raftd/kafka/protocol/pattern.h"
#include "tests/common/suite.h"

#define COUNT(array) ((int)(sizeof(array) / sizeof((array)[0])))

static const struct example {
	const char *pattern, *name, *other; /* only `name` matches */
} examples[] = {
    {"orders", "orders", "orders2"},
    {"a|ab|", "ab", "b"},
    {"(a|b|c)d", "ad", "a"},
    {"(a|)+b*?", "aab", "ba"},
    {"(a*)*", "", "b"},
    {"a?b+", "bb", "aab"},
    {"(ab){2}", "abab", "ababab"},
    {"a{2,}", "aaa", "a"},
    {"a{0,2}", "aa", "aaa"},
    {"(a|b){1,3}?", "aba", ""},
    {"a{0}b", "b", "ab"},
    {"a{,2}b{02}", "a{,2}b{02}", "abb"},
    {"^orders\\.[\\w-.]+$", "orders.eu-west.1", "orders.a,b"},
    {"[[:digit:]-a][\\pN-a]", "--", "AA"},
    {"[]a-c-]+", "]b-", "d"},
    {"[^]a]", "b", "]"},
    {"[:a:]", ":", "b"},
    {"[[:^alpha:]]\\D\\W", "1a-", "aa-"},
    {"\\s\\S", " \v", "\v\v"},
    {"\\x61\\x{62}\\143\\t\\_", "abc\t_", "abct_"},
    {"\\Q.*\\E+\\Q(", ".**(", "a("},
    {"(?P<one>a)(?<two>b)(?:c)", "abc", "ab"},
    {"(a(?i)b|c)d", "Cd", "CD"},
    {"(?i)a(?-i:b)[c]\\p{Ll}", "AbCD", "ABCD"},
    {"(?sU).", "\n", ""},
    {".", "\303\251", "\n"},
    {"(?i)\303\251\\p{Greek}\\P{^L}", "\303\211\316\261a", "\303\211aa"},
    {"a\\b.b\\Bc", "a-bc", "aabc"},
    {"(?m)a$\\s^b", "a\nb", "a b"},
    {"a?\\A^b$\\z\\n?", "b", "b\n"},
    {"[\\pL\\d]{1,2}", "a1", "a-"},
    {"a\\x{100}?\303\251?", "a", "b"},
    /* extensions of PCRE2 */
    {"(?<n>a)(?'m'b)(?<n>c)\\Z", "abc", "ab"},
    {"a(?#one)b", "ab", "aoneb"},
    {"(?x) a [ ] \\  b # one\n c", "a  bc", "abc"},
    {"[(?<n>]+", "<n>", ":"},
    {"[][:alpha:](?<n>]+", "<>", ":"},
    {"\\Q(?<n>\\Z\\E", "(?<n>\\Z", "(?:\\z"},
    {"\\(?<n>\\\\Z", "<n>\\Z", ":\\z"},
};

static const char *const invalid[] = {"(", ")", "[a", "[]", "[b-a]", "[a-\\d]",
    "[[:foo:]]", "\\p{Foo}", "\\p{L", "*", "a|+", "a**", "a{2,1}", "\\", "\\1",
    "\\8", "\\x{110000}", "(?P<>a)", "\377", "(?#a", "a{1001}",
    /* These need backtracking. */
    "(?!_).*", "(?=a).", ".(?<=a)b", ".(?<!a)b", "a*+b", "(?>a)",
    "(?<n>.)\\k<n>"};

static struct pattern *
compile(const char *text, enum pattern_names names, char why[PATTERN_WHY_MAX])
{
	return pattern_new(text, strlen(text), names, why);
}

static bool
is_ascii(const char *s)
{
	while (*s != '\0' && (unsigned char)*s < 0x80)
		s++;
	return *s == '\0';
}

static void
check_example(const struct example *e, enum pattern_names names)
{
	char why[PATTERN_WHY_MAX];
	struct pattern *p = compile(e->pattern, names, why);

	ck_assert_msg(p != NULL, "%s", why);
	ck_assert(pattern_matches(p, e->name, strlen(e->name)));
	ck_assert(!pattern_matches(p, e->other, strlen(e->other)));
	pattern_free(p);
}

START_TEST(test_only_the_right_name_matches)
{
	check_example(&examples[_i], PATTERN_UTF8);
	if (is_ascii(examples[_i].name))
		check_example(&examples[_i], PATTERN_ASCII);
}
END_TEST

START_TEST(test_invalid_pattern_is_refused)
{
	char why[PATTERN_WHY_MAX];

	ck_assert_ptr_null(compile(invalid[_i], PATTERN_ASCII, why));
	ck_assert_ptr_nonnull(strstr(why, "syntax of RE2"));
	ck_assert_ptr_null(compile(invalid[_i], PATTERN_UTF8, why));
}
END_TEST

/* Return true if a pattern of `count` copies of the part is accepted. */
static bool
accepts(const char *part, size_t count, enum pattern_names names)
{
	char all[2 * PATTERN_LEN_MAX], why[PATTERN_WHY_MAX], *end = all;
	struct pattern *p;

	for (size_t i = 0; i < count; i++)
		end = stpcpy(end, part);
	p = compile(all, names, why);
	pattern_free(p);
	return p != NULL;
}

START_TEST(test_patterns_have_limits)
{
	ck_assert(accepts("|", PATTERN_LEN_MAX, PATTERN_ASCII));
	ck_assert(accepts(".", PATTERN_LEN_MAX, PATTERN_ASCII));
	ck_assert(!accepts("|", PATTERN_LEN_MAX + 1, PATTERN_ASCII));
	/* work of the parser */
	ck_assert(accepts("a{1000}", 8, PATTERN_ASCII));
	ck_assert(!accepts("(\\d{0,1000}){0}", 13, PATTERN_ASCII));
	ck_assert(accepts("\\x{1000}", 100, PATTERN_UTF8));
	ck_assert(accepts("\\pL|", 40, PATTERN_UTF8));
	ck_assert(!accepts("\\pL|", 50, PATTERN_UTF8));
	/* instructions */
	ck_assert(!accepts("(.*){1000}", 4, PATTERN_ASCII));
	ck_assert(
	    !accepts("(abcdefghijklmnopqrstuvwxyz){1000}", 1, PATTERN_ASCII));
	ck_assert(accepts("\\pL{1,249}", 1, PATTERN_ASCII));
	ck_assert(!accepts("\\pL{1,249}", 1, PATTERN_UTF8));
}
END_TEST

/* A matcher that backtracks would never finish this test. */
START_TEST(test_steps_grow_with_the_name)
{
	char name[249], why[PATTERN_WHY_MAX];
	struct pattern *p = compile("(x+x+)+[yz]", PATTERN_ASCII, why);

	memset(name, 'x', sizeof(name));
	ck_assert(!pattern_matches(p, name, sizeof(name)));
	ck_assert_uint_gt(pattern_match_steps(p, sizeof(name)), sizeof(name));
	ck_assert_uint_lt(
	    pattern_match_steps(p, sizeof(name)), 20 * sizeof(name));
	pattern_free(p);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("pattern");
	TCase *t = tcase_create("pattern");

	tcase_add_loop_test(
	    t, test_only_the_right_name_matches, 0, COUNT(examples));
	tcase_add_loop_test(
	    t, test_invalid_pattern_is_refused, 0, COUNT(invalid));
	tcase_add_test(t, test_patterns_have_limits);
	tcase_add_test(t, test_steps_grow_with_the_name);
	suite_add_tcase(s, t);
	return run_suite(s);
}
