/*
 * test_rule_set.c - stored access rules, alone and together with a file.
 */
#include <check.h>
#include <errno.h>
#include <string.h>

#include "raftctl/lib/wire/guard.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/server/rules/rule_set.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvtext.h"

#define OWN_UID 7
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static struct rule_set set;
static struct access_verdict verdict;

static struct mp_span
span_of(const char *text)
{
	return mp_span(text, strlen(text));
}

static void
setup(void)
{
	ck_assert_int_eq(rule_set_init(&set, OWN_UID), 0);
}

static void
teardown(void)
{
	access_verdict_release(&verdict);
	rule_set_release(&set);
}

static void
store(uint64_t version, const char *text)
{
	ck_assert_int_eq(rule_set_adopt(&set, version, span_of(text), NULL), 0);
}

static void
load_file(const char *text)
{
	struct access *file;

	ck_assert_int_eq(access_parse(text, strlen(text), &file, NULL), 0);
	rule_set_replace_file(&set, file);
}

static int
visit_lease(
    const void *, uint64_t, bool (*visit)(void *, struct mp_span), void *arg)
{
	(void)visit(arg, span_of("a/b/key"));
	return 1;
}

static enum wire_status
ask(const char *who, const char *method, const char *params)
{
	const struct access_leases leases = {NULL, visit_lease};
	struct access_grants *g =
	    access_grants_new(rule_set_get(&set), who, 1, NULL);
	struct mp_buf b = {0};
	struct wire_error err;
	enum wire_status st;

	kvtext_pack(&b, params);
	access_verdict_release(&verdict);
	st = access_check(g, &kv_ops,
	    &(struct frame){
		.method = span_of(method), .params = mp_span(b.data, b.len)},
	    &leases, &verdict, &err);
	mp_buf_release(&b);
	access_grants_free(g);
	return st;
}

START_TEST(test_request_must_pass_both)
{
	ck_assert_ptr_null(rule_set_get(&set));
	store(5, "cn:a write * a/\ncn:a read * b/");
	ck_assert_int_eq(ask("cn:a", "put", "['a/x','v']"), WIRE_OK);
	load_file("cn:a write * a/b/\ncn:a write * b/\ncn:b admin");
	ck_assert_int_eq(ask("cn:a", "put", "['a/b/x','v']"), WIRE_OK);
	ck_assert_int_eq(ask("cn:a", "put", "['a/x','v']"), WIRE_DENIED);
	ck_assert_int_eq(ask("cn:a", "get", "['b/x']"), WIRE_OK);
	ck_assert_int_eq(ask("cn:a", "put", "['b/x','v']"), WIRE_DENIED);
	ck_assert_int_eq(ask("cn:b", "status", "[]"), WIRE_DENIED);
	ck_assert_int_eq(ask("uid:0", "compact", "[]"), WIRE_OK);
	store(6, "* admin");
	ck_assert_int_eq(ask("cn:a", "put", "['b/x','v']"), WIRE_OK);
	ck_assert_int_eq(ask("cn:a", "compact", "[]"), WIRE_DENIED);
	ck_assert(!access_admits_everybody(rule_set_get(&set)));
}
END_TEST

static const struct {
	const char *stored, *file;
	const char *inside[2], *outside[3];
} guards[] = {
    {"* write * a/\n* write * c/x\n* write * d", "* write * a/b/\n* write * c/",
	{"a/b/", "c/x"}, {"a/c", "c/y", "d"}},
    {"* write", "* write * a/", {"a/", "a/z"}, {"a", "a0", "b"}},
    {"* write * a/", "* admin", {"a/", "a/z"}, {"a", "a0", "b"}},
    {"* write * a\n* write * \xff", "* write * a/b\n* write * \xff\xff",
	{"a/b", "\xff\xff\xff"}, {"a/c", "b", "\xff"}},
};

START_TEST(test_guard_of_a_lease_has_the_keys_that_both_allow)
{
	struct guard_set keys;

	store(1, guards[_i].stored);
	load_file(guards[_i].file);
	ck_assert_int_eq(ask("cn:a", "lease.revoke", "[1]"), WIRE_OK);
	guard_unpack_set(mp_span(verdict.set.data, verdict.set.len), &keys);
	for (size_t i = 0; i < COUNT(guards[0].inside); i++)
		ck_assert(
		    guard_set_contains(&keys, span_of(guards[_i].inside[i])));
	for (size_t i = 0; i < COUNT(guards[0].outside); i++)
		ck_assert(
		    !guard_set_contains(&keys, span_of(guards[_i].outside[i])));
}
END_TEST

START_TEST(test_unknown_rules_admit_only_the_local_administrators)
{
	store(RULES_UNKNOWN, "");
	ck_assert_int_eq(ask("cn:a", "get", "['k']"), WIRE_NO_LEADER);
	ck_assert_int_eq(ask("", "access.set", "['* admin']"), WIRE_NO_LEADER);
	ck_assert_int_eq(ask("uid:8", "snapshot", "[]"), WIRE_NO_LEADER);
	ck_assert_int_eq(ask("cn:a", "status", "[]"), WIRE_OK);
	ck_assert_int_eq(ask("cn:a", "init", "[[]]"), WIRE_OK);
	ck_assert_int_eq(ask("uid:0", "get", "['k']"), WIRE_OK);
	ck_assert_int_eq(ask("uid:7", "get", "['k']"), WIRE_OK);
	load_file("cn:a read");
	ck_assert_int_eq(ask("cn:a", "get", "['k']"), WIRE_NO_LEADER);
	ck_assert_int_eq(ask("cn:a", "init", "[[]]"), WIRE_DENIED);
	ck_assert_int_eq(ask("uid:7", "get", "['k']"), WIRE_DENIED);
	store(0, "");
	ck_assert_int_eq(ask("cn:a", "get", "['k']"), WIRE_OK);
}
END_TEST

START_TEST(test_invalid_stored_text_allows_nothing)
{
	store(1, "* admin");
	ck_assert_int_eq(
	    rule_set_adopt(&set, 2, span_of("* admin\n* own"), NULL), -EINVAL);
	ck_assert_int_eq(ask("cn:a", "get", "['k']"), WIRE_NO_LEADER);
	store(3, "");
	ck_assert_int_eq(ask("cn:a", "get", "['k']"), WIRE_DENIED);
}
END_TEST

START_TEST(test_only_a_change_has_a_new_version)
{
	store(0, "");
	ck_assert_uint_eq(set.version, 0);
	store(4, "* read");
	store(4, "* read");
	ck_assert_uint_eq(set.version, 1);
	load_file("* read");
	ck_assert_uint_eq(set.version, 2);
}
END_TEST

static const struct {
	const char *who, *text;
	const char *error; /* NULL: the text is accepted */
} texts[] = {
    {"cn:a", "# rules\ncn:a admin\ncn:b write * caf\u00e9/", NULL},
    {"cn:a", "cn:a admin 1", NULL},
    {"", "* admin", NULL},
    {"uid:0", "cn:a read", NULL},
    {"uid:0", "uid:0 write", "'uid:0 admin'"},
    {"cn:a", "cn:a admin orders", "'cn:a admin'"},
    {"cn:a", "cn:a write\ncn:b admin", "'cn:a admin'"},
    {"", "cn:a admin", "'* admin'"},
    {"uid:0", "# nothing\n", "no rule"},
    {"uid:0", "\ncn:a write * a/ b/", "line 2: 'a/ b/' is one key prefix"},
    {"uid:0", "cn:a write * a/,b/", "one key prefix"},
    {"uid:0", "cn:a,cn:b write", "one name"},
    {"uid:0", "cn:a write * a/*", "no wildcard"},
    {"uid:0", "cn:a write * \"a/\"", "quotes"},
    {"uid:0", "cn:a write * \u201ca/\u201d", "quotes"},
    {"uid:0", "cn:a write * a/\u00a0", "invisible"},
    {"uid:0", "cn:a\u200e write", "invisible"},
    {"uid:0", "cn:a write * a/\r\n", "invisible"},
    {"uid:0", "user:no-such-user read", "no such user"},
    {"uid:0", "cn:a read 0", "no such group"},
    {"uid:0", "cn:a own", "invalid right"},
};

START_TEST(test_text_is_checked_before_it_is_stored)
{
	struct wire_error err = {0};
	const enum wire_status st =
	    rule_set_check_text(span_of(texts[_i].text), texts[_i].who, &err);

	ck_assert_int_eq(st, texts[_i].error != NULL ? WIRE_DATA : WIRE_OK);
	if (st != WIRE_OK)
		ck_assert_msg(strstr(err.message, texts[_i].error) != NULL,
		    "%s", err.message);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("rule_set");
	TCase *t = tcase_create("rule_set");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_request_must_pass_both);
	tcase_add_loop_test(t,
	    test_guard_of_a_lease_has_the_keys_that_both_allow, 0,
	    COUNT(guards));
	tcase_add_test(
	    t, test_unknown_rules_admit_only_the_local_administrators);
	tcase_add_test(t, test_invalid_stored_text_allows_nothing);
	tcase_add_test(t, test_only_a_change_has_a_new_version);
	tcase_add_loop_test(
	    t, test_text_is_checked_before_it_is_stored, 0, COUNT(texts));
	suite_add_tcase(s, t);
	return run_suite(s);
}
