/*
 * test_registry.c - the records of the groups of a cluster.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/records/registry.h"
#include "tests/common/suite.h"

static struct mp_span
text(const char *s)
{
	return mp_span(s, strlen(s));
}

START_TEST(test_record_reads_back)
{
	struct registry_group in = {.id = 70000,
	    .name = "orders.eu-1",
	    .born = 1797764581355,
	    .member = {{1, "unix:/tmp/a b=c/1.peer"}, {7001, "[::1]:7000"}},
	    .count = 2};
	struct registry_group out;
	char value[REGISTRY_VALUE_MAX];
	size_t len = registry_print(&in, value);

	ck_assert_int_eq(registry_read(text("raftkit/groups/70000"),
			     mp_span(value, len), &out),
	    0);
	ck_assert_uint_eq(out.id, 70000);
	ck_assert(!out.removed);
	ck_assert_str_eq(out.name, "orders.eu-1");
	ck_assert_uint_eq(out.born, in.born);
	ck_assert_uint_eq(out.count, 2);
	ck_assert_uint_eq(out.member[1].id, 7001);
	ck_assert_str_eq(out.member[0].address, in.member[0].address);
	ck_assert_str_eq(out.member[1].address, "[::1]:7000");
}
END_TEST

/* Use the maximum number of members, each with the longest address. */
START_TEST(test_longest_record_fits)
{
	struct registry_group in = {
	    .id = 4294967295, .born = INT64_MAX, .count = REGISTRY_MEMBERS_MAX};
	struct registry_group out;
	char value[REGISTRY_VALUE_MAX];
	size_t len;

	memset(in.name, 'n', REGISTRY_NAME_MAX);
	for (unsigned i = 0; i < in.count; i++) {
		in.member[i].id = (uint64_t)INT64_MAX - i;
		memset(in.member[i].address, 'a', REGISTRY_ADDRESS_MAX - 1);
	}
	len = registry_print(&in, value);
	ck_assert_uint_lt(len, sizeof(value));
	ck_assert_int_eq(registry_read(text("raftkit/groups/4294967295"),
			     mp_span(value, len), &out),
	    0);
	ck_assert_uint_eq(out.count, REGISTRY_MEMBERS_MAX);
	ck_assert_uint_eq(out.member[15].id, (uint64_t)INT64_MAX - 15);
}
END_TEST

START_TEST(test_removed_group_reads_back)
{
	struct registry_group g = {
	    .id = 2, .name = "a", .born = 7, .removed = true, .count = 1};
	char value[REGISTRY_VALUE_MAX];

	ck_assert_uint_eq(registry_print(&g, value), 11);
	ck_assert_str_eq(value, "a 7 removed");
	ck_assert_int_eq(
	    registry_read(text("raftkit/groups/2"), text("b 8 removed\n"), &g),
	    0);
	ck_assert(g.removed);
	ck_assert_uint_eq(g.id, 2);
	ck_assert_uint_eq(g.born, 8);
	ck_assert_str_eq(g.name, "b");
}
END_TEST

static const struct {
	const char *key, *value;
} bad[] = {
    {"raftkit/groups", "7"},
    {"raftkit/groups/", "a 1 1=b"},
    {"raftkit/groups/1", "a 1 1=b"}, /* group 1 has no record */
    {"raftkit/groups/4294967296", "a 1 1=b"},
    {"raftkit/groups/2x", "a 1 1=b"},
    {"other/groups/22", "a 1 1=b"},
    {"raftkit/groups/2", ""},
    {"raftkit/groups/2", "a"},
    {"raftkit/groups/2", "a 1"},
    {"raftkit/groups/2", "a 1 "},
    {"raftkit/groups/2", "a 0 1=b"},
    {"raftkit/groups/2", "2a 1 1=b"},
    {"raftkit/groups/2", "a 1 =b"},
    {"raftkit/groups/2", "a 1 1="},
    {"raftkit/groups/2", "a 1 1=b,,2=c"},
    {"raftkit/groups/2", "a 1 1=b,0=c"},
    {"raftkit/groups/2", "removed"},
    {"raftkit/groups/2", "a 1 removed,"},
    {"raftkit/groups/2",
	"a 1 1=a,2=a,3=a,4=a,5=a,6=a,7=a,8=a,9=a,10=a,11=a,12=a,13=a,14=a,"
	"15=a,16=a,17=a"},
};

START_TEST(test_invalid_record_is_refused)
{
	struct registry_group g;

	ck_assert_int_eq(
	    registry_read(text(bad[_i].key), text(bad[_i].value), &g),
	    -EBADMSG);
}
END_TEST

START_TEST(test_group_names_are_checked)
{
	ck_assert(registry_is_name("a"));
	ck_assert(registry_is_name("Orders_2.eu-1"));
	ck_assert(!registry_is_name(""));
	ck_assert(!registry_is_name("2"));
	ck_assert(!registry_is_name("-a"));
	ck_assert(!registry_is_name("a b"));
	ck_assert(!registry_is_name("a/b"));
	ck_assert(!registry_is_name("an-even-longer-name-than-there-may"));
}
END_TEST

START_TEST(test_all_groups_of_a_page_are_read)
{
	static const char *const keys[] = {
	    "raftkit/groups/2", "raftkit/groups/note", "raftkit/groups/3"};
	struct registry_page p;
	struct registry_group g;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_map(&b, 2);
	mp_put_kv_bool(&b, "more", true);
	mp_put_str(&b, "records");
	mp_put_array(&b, 3);
	for (int i = 0; i < 3; i++) {
		mp_put_map(&b, 2);
		mp_put_kv_bin(&b, "key", keys[i], strlen(keys[i]));
		mp_put_kv_bin(&b, "value", "a 1 1=b", 7);
	}
	ck_assert_int_eq(registry_page(mp_span(b.data, b.len), &p), 0);
	ck_assert(p.more);
	ck_assert_int_eq(registry_next(&p, &g), 1);
	ck_assert_uint_eq(g.id, 2);
	ck_assert_int_eq(registry_next(&p, &g), 1);
	ck_assert_uint_eq(g.id, 3);
	ck_assert_int_eq(registry_next(&p, &g), 0);
	ck_assert(mp_span_eq(p.last, keys[2]));
	ck_assert_int_eq(registry_page(mp_span("\x90", 1), &p), -EBADMSG);
	mp_buf_release(&b);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("registry");
	TCase *t = tcase_create("registry");

	tcase_add_test(t, test_record_reads_back);
	tcase_add_test(t, test_longest_record_fits);
	tcase_add_test(t, test_removed_group_reads_back);
	tcase_add_loop_test(
	    t, test_invalid_record_is_refused, 0, sizeof(bad) / sizeof(bad[0]));
	tcase_add_test(t, test_group_names_are_checked);
	tcase_add_test(t, test_all_groups_of_a_page_are_read);
	suite_add_tcase(s, t);
	return run_suite(s);
}
