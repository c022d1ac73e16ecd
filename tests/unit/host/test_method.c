/*
 * test_method.c - compare the table of methods with the manual page.
 */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "raftd/fsm/kv/kv.h"
#include "raftd/host/dispatch/method.h"
#include "tests/common/suite.h"

#define PAGE "man/raftrpc.5"

/*
 * Find a method in a line of the page: `.Ss NAME` or `.It Li "NAME
 * [parameters]"`.
 */
static bool
page_line(const char *line, char *name, size_t size)
{
	size_t len;

	if (strncmp(line, ".Ss ", 4) == 0) {
		line += 4;
		len = strcspn(line, "\n");
	} else if (strncmp(line, ".It Li \"", 8) == 0) {
		line += 8;
		len = strcspn(line, " \"");
		if (strncmp(line + len, " [", 2) != 0)
			return false;
	} else {
		return false;
	}
	ck_assert_uint_lt(len, size);
	memcpy(name, line, len);
	name[len] = '\0';
	/* Other headings begin with a capital letter. */
	return name[0] >= 'a' && name[0] <= 'z';
}

START_TEST(test_manual_page_lists_exactly_the_methods)
{
	FILE *f = fopen(PAGE, "re");
	bool here = false, seen[64] = {false};
	const struct fsm_method *m;
	char line[512], name[64];
	size_t i;

	ck_assert_msg(f != NULL, "run from the top of the tree: " PAGE);
	while (fgets(line, sizeof(line), f) != NULL) {
		if (strncmp(line, ".Sh ", 4) == 0)
			here = strcmp(line, ".Sh METHODS\n") == 0;
		if (!here || !page_line(line, name, sizeof(name)))
			continue;
		m = method_find(&kv_ops, mp_span(name, strlen(name)));
		ck_assert_msg(m != NULL, "%s: %s is missing", PAGE, name);
		for (i = 0; method_at(&kv_ops, i) != NULL; i++)
			seen[i] |= method_at(&kv_ops, i) == m;
	}
	(void)fclose(f);
	for (i = 0; method_at(&kv_ops, i) != NULL; i++)
		ck_assert_msg(
		    seen[i], "%s lacks %s", PAGE, method_at(&kv_ops, i)->name);
	ck_assert_uint_ge(i, 30);
}
END_TEST

/*
 * Count the elements of a list that is separated by commas outside of brackets.
 */
static unsigned
count_elements(const char *list)
{
	unsigned n = *list != '\0';
	int depth = 0;

	for (; *list != '\0'; list++) {
		depth += *list == '[' || *list == '{';
		depth -= *list == ']' || *list == '}';
		n += *list == ',' && depth == 0;
	}
	return n;
}

/*
 * Check that each word is a type, or the name of an option followed by a colon.
 */
static void
check_types(const struct fsm_method *m)
{
	static const char known[] = " bytes string integer boolean map array ";
	char word[64];
	size_t len;

	for (const char *p = m->types; *p != '\0'; p += len) {
		len = strspn(p, " ,|{}");
		if (len > 0)
			continue;
		len = strcspn(p, " ,|{}");
		if (p[len - 1] == ':')
			continue;
		(void)snprintf(word, sizeof(word), " %.*s ", (int)len, p);
		ck_assert_msg(strstr(known, word) != NULL,
		    "%s: unknown type %s", m->name, word);
	}
}

/* Check that each option in "...; options prev, lease" has a type. */
static void
check_options(const struct fsm_method *m)
{
	const char *p = strstr(m->help, "option");
	char typed[64];
	size_t len;

	if (p == NULL)
		return;
	for (p += strcspn(p, " "); *p != '\0'; p += len) {
		p += strspn(p, " ,");
		len = strcspn(p, " ,");
		if (len == 0 || strncmp(p, "or ", 3) == 0)
			continue;
		(void)snprintf(typed, sizeof(typed), "%.*s: ", (int)len, p);
		ck_assert_msg(strstr(m->types, typed) != NULL,
		    "%s: %s has no type", m->name, typed);
	}
}

START_TEST(test_every_parameter_has_a_type)
{
	const struct fsm_method *m;

	for (size_t i = 0; (m = method_at(&kv_ops, i)) != NULL; i++) {
		ck_assert_msg(
		    count_elements(m->params) == count_elements(m->types),
		    "%s: (%s) and (%s)", m->name, m->params, m->types);
		check_types(m);
		check_options(m);
	}
}
END_TEST

START_TEST(test_member_change_lists_every_parameter)
{
	static const char *const names[] = {"op", "id", "with", "ids",
	    "learners", "address", "learner", "name", "zone", "priority",
	    "dry_run", "mode", "until"};
	static const char name[] = "member.change";
	const struct fsm_method *m =
	    method_find(&kv_ops, mp_span(name, strlen(name)));
	char typed[64];

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		(void)snprintf(typed, sizeof(typed), "%s: ", names[i]);
		ck_assert_msg(strstr(m->params, names[i]) != NULL &&
				  strstr(m->types, typed) != NULL,
		    "member.change lacks %s", names[i]);
	}
}
END_TEST

START_TEST(test_method_names_are_unique)
{
	const struct fsm_method *m;

	for (size_t i = 0; (m = method_at(&kv_ops, i)) != NULL; i++) {
		ck_assert_ptr_eq(
		    method_find(&kv_ops, mp_span(m->name, strlen(m->name))), m);
		ck_assert(
		    (method_own(m) == NULL) == (m->kind != FSM_NO_METHOD));
	}
	ck_assert_ptr_null(method_find(&kv_ops, mp_span("pu", 2)));
	ck_assert_ptr_null(method_find(&kv_ops, mp_span("putt", 4)));
}
END_TEST

START_TEST(test_discover_prints_the_table)
{
	struct mp_span s = {NULL, 0};
	struct mp_map map;
	struct mp_buf b;
	struct mp_cur c;
	uint32_t count;

	mp_buf_init(&b);
	method_put_list(&kv_ops, &b);
	ck_assert(!b.failed);
	ck_assert_int_eq(mp_scan(b.data, b.len), 0);
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(mp_read_array(&c, &count), 0);
	ck_assert_ptr_nonnull(method_at(&kv_ops, count - 1));
	ck_assert_ptr_null(method_at(&kv_ops, count));
	for (uint32_t i = 0; i < count; i++) {
		ck_assert_int_eq(mp_read_mapping(&c, &map), 0);
		ck_assert_int_eq(mp_get_bytes(&map, "name", &s, 64), 0);
		ck_assert(mp_span_eq(s, method_at(&kv_ops, i)->name));
		ck_assert_int_eq(mp_get_bytes(&map, "params", &s, 512), 0);
		ck_assert_int_eq(mp_get_bytes(&map, "types", &s, 512), 0);
		ck_assert(mp_span_eq(s, method_at(&kv_ops, i)->types));
		ck_assert_int_eq(mp_get_bytes(&map, "help", &s, 512), 0);
	}
	ck_assert(mp_done(&c));
	mp_buf_release(&b);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("method");
	TCase *t = tcase_create("method");

	tcase_add_test(t, test_manual_page_lists_exactly_the_methods);
	tcase_add_test(t, test_every_parameter_has_a_type);
	tcase_add_test(t, test_member_change_lists_every_parameter);
	tcase_add_test(t, test_method_names_are_unique);
	tcase_add_test(t, test_discover_prints_the_table);
	suite_add_tcase(s, t);
	return run_suite(s);
}
