/*
 * test_pattern.c - patterns have the syntax of RE2, and never backtrack.
 */
#include <check.h>
#include <string.h>

#include "raftd/kafka/protocol/pattern.h"
#include "tests/common/suite.h"

#define LEN_MAX 4096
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
};

/* Version 1.15 accepted these, although RE2 does not. */
static const struct example only_pcre2[] = {
    {"(?!_).*", "a", "_a"},
    {"(?=a).", "a", "b"},
    {".(?<=a)b", "ab", "bb"},
    {"a*+b", "aab", "aa"},
    {"(?x) a b", "ab", "a b"},
    {"(?<n>.)\\k<n>\\Z", "aa", "ab"},
    {"a{0,1001}", "aa", "b"},
    {"(a{1000}){9}|b", "b", "a"},
};

static const char *const invalid[] = {"(", ")", "[a", "[]", "[b-a]", "[a-\\d]",
    "[[:foo:]]", "\\p{Foo}", "\\p{L", "*", "a|+", "a**", "a{2,1}",
    "a{99999999999}", "\\", "\\1", "\\8", "\\x{110000}", "\\C", "(?P<>a)",
    "\377"};

static struct mp_span
text(const char *s)
{
	return mp_span(s, strlen(s));
}

static void
check_example(const struct example *e)
{
	struct pattern *p = pattern_new(text(e->pattern), LEN_MAX, NULL);
	size_t steps = 0;

	ck_assert_ptr_nonnull(p);
	ck_assert(pattern_matches(p, text(e->name), &steps));
	ck_assert(!pattern_matches(p, text(e->other), &steps));
	ck_assert(!pattern_has_given_up(p));
	pattern_free(p);
}

START_TEST(test_only_the_right_name_matches)
{
	check_example(&examples[_i]);
}
END_TEST

START_TEST(test_released_syntax_still_matches)
{
	check_example(&only_pcre2[_i]);
}
END_TEST

START_TEST(test_backtracking_gives_up_on_one_name)
{
	struct pattern *p =
	    pattern_new(text("(?!a)(x+x+)+[yz]"), LEN_MAX, NULL);
	char name[249];
	size_t steps = 0;

	memset(name, 'x', sizeof(name));
	ck_assert(!pattern_matches(p, mp_span(name, sizeof(name)), &steps));
	ck_assert(pattern_has_given_up(p));
	ck_assert(pattern_matches(p, text("xxy"), &steps));
	pattern_free(p);
}
END_TEST

START_TEST(test_invalid_pattern_is_refused)
{
	ck_assert_ptr_null(pattern_new(text(invalid[_i]), LEN_MAX, NULL));
}
END_TEST

START_TEST(test_longest_pattern_fits)
{
	char all[LEN_MAX + 1], why[PATTERN_WHY_MAX];
	struct pattern *p;

	memset(all, '|', sizeof(all));
	p = pattern_new(mp_span(all, LEN_MAX), LEN_MAX, why);
	ck_assert_ptr_nonnull(p);
	pattern_free(p);
	ck_assert_ptr_null(
	    pattern_new(mp_span(all, sizeof(all)), LEN_MAX, why));
	ck_assert_str_eq(
	    why, "the pattern is invalid after 4096 bytes: too long");
	memset(all, '(', sizeof(all));
	ck_assert_ptr_null(pattern_new(mp_span(all, LEN_MAX), LEN_MAX, why));
	ck_assert_ptr_nonnull(strstr(why, "too many nested groups"));
}
END_TEST

START_TEST(test_steps_grow_with_the_name)
{
	struct pattern *p = pattern_new(text("(x+x+)+[yz]"), LEN_MAX, NULL);
	char name[249];
	size_t steps = 0;

	memset(name, 'x', sizeof(name));
	ck_assert(!pattern_matches(p, mp_span(name, sizeof(name)), &steps));
	ck_assert_uint_gt(steps, sizeof(name));
	ck_assert_uint_lt(steps, 10 * sizeof(name));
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
	tcase_add_loop_test(
	    t, test_released_syntax_still_matches, 0, COUNT(only_pcre2));
	tcase_add_test(t, test_backtracking_gives_up_on_one_name);
	tcase_add_test(t, test_longest_pattern_fits);
	tcase_add_test(t, test_steps_grow_with_the_name);
	suite_add_tcase(s, t);
	return run_suite(s);
}
