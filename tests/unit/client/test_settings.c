/*
 * test_settings.c - settings of clients, from files and environment variables.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/client/servers/settings.h"
#include "tests/common/suite.h"

static char dir[32], name[64];

static void
setup(void)
{
	(void)snprintf(dir, sizeof(dir), "/tmp/rkset.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(name, sizeof(name), "%s/client.conf", dir);
	(void)setenv("RAFT_CLIENT_CONFIG", name, 1);
	(void)unsetenv("RAFT_ENDPOINTS");
	(void)unsetenv("RAFT_GROUP");
	(void)unsetenv("RAFT_TLS_CA");
}

static void
teardown(void)
{
	settings_reset();
	(void)unlink(name);
	(void)rmdir(dir);
}

static int
parse_text(const char *t, struct errtext *et)
{
	FILE *f = fopen(name, "w");

	ck_assert_ptr_nonnull(f);
	(void)fputs(t, f);
	ck_assert_int_eq(fclose(f), 0);
	return settings_read(et);
}

START_TEST(test_file_applies_where_a_variable_is_missing)
{
	FILE *f = fopen(name, "w");
	struct errtext et = {""};
	char path[128];

	ck_assert_ptr_nonnull(f);
	(void)fputs("\xef\xbb\xbf# ours\r\n\r\nendpoints = a:1, b:2 # two\r\n"
		    "\tgroup=orders\r\ntls-ca = ca.pem\r\ntls-key = /k;y",
	    f);
	ck_assert_int_eq(fclose(f), 0);
	ck_assert_msg(settings_read(&et) == 0, "%s", et.text);
	ck_assert_str_eq(settings_get("RAFT_ENDPOINTS"), "a:1, b:2");
	ck_assert_str_eq(settings_get("RAFT_GROUP"), "orders");
	(void)snprintf(path, sizeof(path), "%s/ca.pem", dir);
	ck_assert_str_eq(settings_get("RAFT_TLS_CA"), path);
	ck_assert_str_eq(settings_get("RAFT_TLS_KEY"), "/k;y");
	ck_assert_ptr_null(settings_get("RAFT_OUTPUT"));
	/* An environment variable overrides the file, even if it is empty. */
	(void)setenv("RAFT_ENDPOINTS", "c:3", 1);
	(void)setenv("RAFT_GROUP", "", 1);
	ck_assert_str_eq(settings_get("RAFT_ENDPOINTS"), "c:3");
	ck_assert_str_eq(settings_get("RAFT_GROUP"), "");
}
END_TEST

START_TEST(test_later_file_overrides_an_earlier_one)
{
	struct settings s = {};

	ck_assert_int_eq(parse_text("group = a\nendpoints = /s\n", NULL), 0);
	ck_assert_int_eq(settings_load(&s, NULL), 0);
	ck_assert_int_eq(parse_text("group = b\n", NULL), 0);
	ck_assert_int_eq(settings_load(&s, NULL), 0);
	ck_assert_str_eq(settings_value(&s, "RAFT_GROUP"), "b");
	ck_assert_str_eq(settings_value(&s, "RAFT_ENDPOINTS"), "/s");
	settings_release(&s);
}
END_TEST

START_TEST(test_quotes_are_removed_unless_a_file_has_them)
{
	const char *text = "group = \"a\" # b\ntls-ca = 'ca'\n";
	char path[128];

	ck_assert_int_eq(parse_text(text, NULL), 0);
	ck_assert_str_eq(settings_get("RAFT_GROUP"), "a");
	(void)snprintf(path, sizeof(path), "%s/ca", dir);
	ck_assert_str_eq(settings_get("RAFT_TLS_CA"), path);
	(void)snprintf(path, sizeof(path), "%s/'ca'", dir);
	ck_assert_int_eq(symlink(".", path), 0);
	ck_assert_int_eq(parse_text(text, NULL), 0);
	ck_assert_int_eq(unlink(path), 0);
	ck_assert_str_eq(settings_get("RAFT_TLS_CA"), path);
}
END_TEST

START_TEST(test_configured_file_must_exist)
{
	struct errtext et = {""};

	ck_assert_int_eq(settings_read(&et), -ENOENT);
	ck_assert_ptr_nonnull(strstr(et.text, name));
	(void)setenv("RAFT_CLIENT_CONFIG", "", 1);
	ck_assert_int_eq(settings_read(&et), 0);
	ck_assert_ptr_null(settings_get("RAFT_ENDPOINTS"));
}
END_TEST

static const struct {
	const char *text, *why;
} bad[] = {
    {"endpoints\n", "line 1: 'endpoints' must have the form NAME = VALUE"},
    {"\n\nendpoint = a:1\n", "line 3: unknown setting 'endpoint'"},
    {"endpoints = a\n", "line 1: 'a' has no port"},
    {"endpoints = a:1,,b:2\n", "line 1: an address is empty"},
    {"endpoints =\n", "line 1: 'endpoints' has no value"},
    {"endpoints = # none\n", "line 1: 'endpoints' has no value"},
    {"group = 0\n", "line 1: '0' is not a valid group"},
    {"output = yaml\n", "line 1: 'output' must be text, json, raw or fields"},
    {"timeout = 5\n", "line 1: 'timeout' must be a time"},
    {"group = a\ngroup = b\n", "line 2: 'group' is set twice"},
    {"[servers]\n", "line 1: '[servers]' must have the form NAME = VALUE"},
};

START_TEST(test_error_names_the_line)
{
	struct errtext et = {""};

	ck_assert_int_eq(parse_text(bad[_i].text, &et), -EINVAL);
	ck_assert_msg(strstr(et.text, bad[_i].why) != NULL, "%s", et.text);
	ck_assert_ptr_nonnull(strstr(et.text, name));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("settings");
	TCase *tc = tcase_create("settings");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_file_applies_where_a_variable_is_missing);
	tcase_add_test(tc, test_later_file_overrides_an_earlier_one);
	tcase_add_test(tc, test_quotes_are_removed_unless_a_file_has_them);
	tcase_add_test(tc, test_configured_file_must_exist);
	tcase_add_loop_test(
	    tc, test_error_names_the_line, 0, sizeof(bad) / sizeof(bad[0]));
	suite_add_tcase(s, tc);
	return run_suite(s);
}
