/*
 * test_document.c - reading and merging the operator's JSON documents.
 */
#include <stdlib.h>
#include <string.h>

#include "raftd/operator/api/document.h"
#include "tests/common/suite.h"

/* Parse JSON that has ' in place of ". */
static json_t *
parse(const char *text)
{
	char *copy = strdup(text);
	json_t *doc;

	ck_assert_ptr_nonnull(copy);
	for (char *p = strchr(copy, '\''); p != NULL; p = strchr(p, '\''))
		*p = '"';
	doc = json_loads(copy, 0, NULL);
	ck_assert_msg(doc != NULL, "%s", copy);
	free(copy);
	return doc;
}

static const struct {
	const char *object, *patch, *result;
} merges[] = {
    {"{'a': {'b': 1, 'c': 2}}", "{'a': {'b': 3}}", "{'a': {'b': 3, 'c': 2}}"},
    {"{'a': 1, 'b': 2}", "{'a': null}", "{'b': 2}"},
    {"{'args': ['x', 'y']}", "{'args': ['z']}", "{'args': ['z']}"},
    {"{'l': [{'name': 'a', 'x': 1}]}",
	"{'l': [{'name': 'b'}, {'name': 'a', 'y': 2}]}",
	"{'l': [{'name': 'a', 'x': 1, 'y': 2}, {'name': 'b'}]}"},
    {"{'l': []}", "{'l': [{'name': 'a', 'x': 1}, {'name': 'a', 'x': 2}]}",
	"{'l': [{'name': 'a', 'x': 1}, {'name': 'a', 'x': 2}]}"},
    {"{'l': [{'key': 'a'}]}", "{'l': [{'key': 'b'}]}", "{'l': [{'key': 'b'}]}"},
};

START_TEST(test_merge_combines_objects_and_named_lists)
{
	json_t *object = parse(merges[_i].object);
	json_t *patch = parse(merges[_i].patch);
	json_t *result = parse(merges[_i].result);

	doc_merge(object, patch);
	ck_assert_int_eq(json_equal(object, result), 1);
	json_decref(object);
	json_decref(patch);
	json_decref(result);
}
END_TEST

START_TEST(test_defaults_of_the_server_are_not_a_difference)
{
	json_t *whole = parse("{'ports': [{'port': 1, 'protocol': 'TCP'}]}");
	json_t *same = parse("{'ports': [{'port': 1}]}");
	json_t *other = parse("{'ports': [{'port': 2}]}");

	ck_assert(doc_contains(whole, same));
	ck_assert(!doc_contains(whole, other));
	ck_assert(!doc_contains(NULL, same));
	json_decref(whole);
	json_decref(same);
	json_decref(other);
}
END_TEST

START_TEST(test_missing_and_mistyped_values_have_defaults)
{
	json_t *doc = parse("{'a': {'n': -1, 't': '1970-01-02T00:00:01Z'}}");

	ck_assert_int_eq(doc_time(doc, "a.t"), 86401);
	ck_assert_int_eq(doc_time(doc, "a.n"), 0);
	ck_assert_uint_eq(doc_number(doc, "a.n"), 0);
	ck_assert_str_eq(doc_text(doc, "a.t.deeper"), "");
	ck_assert_ptr_null(doc_get(NULL, "a.b"));
	json_decref(doc);
}
END_TEST

static const struct {
	const char *text;
	int64_t value;
} quantities[] = {{"1.5Gi", 1610612736}, {"1536Mi", 1610612736},
    {"4.1G", 4100000000}, {"4100M", 4100000000}, {"4.1Gi", 4402341479},
    {"4402341478400m", 4402341479}, {"2e9", 2000000000}, {"25E-1", 3},
    {"1E", 1000000000000000000}, {"9007199254740993", 9007199254740993},
    {"8Ei", INT64_MAX}, {"1e100", INT64_MAX}, {"1n", 1}, {"0", 0}, {"1GB", -1},
    {"1 ", -1}, {"1e", -1}, {"1e999", -1}, {"Gi", -1}, {"", -1}};

START_TEST(test_quantities_are_exact)
{
	ck_assert_int_eq(
	    doc_quantity(quantities[_i].text), quantities[_i].value);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("document");
	TCase *t = tcase_create("document");

	tcase_add_loop_test(t, test_merge_combines_objects_and_named_lists, 0,
	    sizeof(merges) / sizeof(merges[0]));
	tcase_add_test(t, test_defaults_of_the_server_are_not_a_difference);
	tcase_add_test(t, test_missing_and_mistyped_values_have_defaults);
	tcase_add_loop_test(t, test_quantities_are_exact, 0,
	    sizeof(quantities) / sizeof(quantities[0]));
	suite_add_tcase(s, t);
	return run_suite(s);
}
