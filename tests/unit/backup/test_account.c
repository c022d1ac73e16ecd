/*
 * test_account.c - credentials, region and endpoint from the environment and
 * from the files of Amazon's tools.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftsnap/bucket/account.h"

#define KEYS "aws_access_key_id = key\naws_secret_access_key = secret\n"

static char home[32];
static struct account account;
static struct errtext et;

static void
setup(void)
{
	(void)snprintf(home, sizeof(home), "/tmp/account.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(home));
	ck_assert_int_eq(chdir(home), 0);
	ck_assert_int_eq(mkdir(".aws", 0700), 0);
	(void)clearenv();
	(void)setenv("HOME", home, 1);
	memset(&account, 0, sizeof(account));
}

static void
teardown(void)
{
	account_release(&account);
	(void)unlink(".aws/credentials");
	(void)unlink(".aws/config");
	(void)rmdir(".aws");
	ck_assert_int_eq(chdir("/"), 0);
	ck_assert_int_eq(rmdir(home), 0);
}

static void
write_file(const char *path, const char *text)
{
	FILE *f = fopen(path, "w");

	ck_assert_ptr_nonnull(f);
	(void)fputs(text, f);
	ck_assert_int_eq(fclose(f), 0);
}

static void
assert_account(const char *key, const char *region, const char *endpoint)
{
	account_release(&account);
	ck_assert_msg(account_load(&account, &et) == 0, "%s", et.text);
	ck_assert_pstr_eq(account.signer.key, key);
	ck_assert_pstr_eq(account.signer.secret, key != NULL ? "secret" : NULL);
	ck_assert_str_eq(account.signer.region, region);
	ck_assert_str_eq(account.endpoint, endpoint);
}

static void
assert_error(const char *text)
{
	ck_assert_int_lt(account_load(&account, &et), 0);
	ck_assert_msg(strstr(et.text, text) != NULL, "%s", et.text);
}

START_TEST(test_missing_keys_have_a_reason)
{
	assert_account(NULL, "us-east-1", "");
	ck_assert_ptr_nonnull(strstr(account.why_no_key.text, "cannot open"));
	write_file(".aws/credentials", "[other]\n" KEYS);
	assert_account(NULL, "us-east-1", "");
	ck_assert_ptr_nonnull(strstr(account.why_no_key.text, "'default'"));
}
END_TEST

START_TEST(test_keys_in_the_environment_hide_the_files)
{
	write_file(".aws/credentials", "invalid");
	write_file(".aws/config", "[default]\nregion = eu-west-1\n");
	(void)setenv("AWS_ACCESS_KEY_ID", "mine", 1);
	(void)setenv("AWS_SECRET_ACCESS_KEY", "secret", 1);
	assert_account("mine", "us-east-1", "");
}
END_TEST

START_TEST(test_profile_joins_both_files)
{
	write_file(".aws/credentials",
	    "[default]\naws_session_token = other\n[a b]\n" KEYS);
	write_file(".aws/config",
	    "[default]\nregion = first\n"
	    "[profile  a b]\nregion = second\nendpoint_url = http://h:1\n"
	    "aws_access_key_id = ignored\n"
	    "[a b]\nregion = third\n[profilea b]\nregion = fourth\n");
	assert_account(NULL, "first", "");
	(void)setenv("AWS_PROFILE", "a b", 1);
	(void)setenv("AWS_SESSION_TOKEN", "of another key", 1);
	assert_account("key", "second", "http://h:1");
	ck_assert_ptr_null(account.signer.token);
	(void)setenv("AWS_DEFAULT_REGION", "mine", 1);
	(void)setenv("AWS_ENDPOINT_URL", "http://mine", 1);
	assert_account("key", "mine", "http://mine");
}
END_TEST

START_TEST(test_services_select_the_endpoint_for_s3)
{
	write_file(".aws/config",
	    "[services own]\ns3 =\n  endpoint_url = http://s3\n"
	    "sts =\n  endpoint_url = http://sts\n"
	    "[default]\n" KEYS "services = own\nendpoint_url = http://all\n"
	    "s3 =\n  region = nested\n");
	assert_account("key", "us-east-1", "http://s3");
}
END_TEST

START_TEST(test_files_are_read_as_editors_save_them)
{
	char text[4096];

	(void)snprintf(text, sizeof(text),
	    "\xef\xbb\xbf# keys\r\n\r\n[ default ] ; note\r\n"
	    "  AWS_ACCESS_KEY_ID=key # note\r\n"
	    "  aws_secret_access_key:\tsecret \r\n"
	    "  aws_session_token = %03000d#=",
	    0);
	write_file(".aws/config", text);
	(void)setenv("AWS_CONFIG_FILE", "/dev/null", 1);
	(void)setenv("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/config", 1);
	assert_account("key", "us-east-1", "");
	ck_assert_uint_eq(strlen(account.signer.token), 3002);
}
END_TEST

START_TEST(test_errors_name_their_cause)
{
	write_file(".aws/credentials", "[default]\n\nhidden\n");
	assert_error("/.aws/credentials:3: expected");
	ck_assert_ptr_null(strstr(et.text, "hidden"));
	write_file(".aws/credentials", "[default]\naws_access_key_id = k\n");
	assert_error("has no aws_secret_access_key");
	write_file(".aws/credentials", "\xff\xfe[");
	assert_error("UTF-16");
	write_file(".aws/credentials", "[default]\n" KEYS);
	write_file(".aws/config", "[default]\nservices = typo\n");
	assert_error("no section [services typo]");
	(void)setenv("AWS_PROFILE", "typo", 1);
	assert_error("profile 'typo'");
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("account");
	TCase *tc = tcase_create("account");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_missing_keys_have_a_reason);
	tcase_add_test(tc, test_keys_in_the_environment_hide_the_files);
	tcase_add_test(tc, test_profile_joins_both_files);
	tcase_add_test(tc, test_services_select_the_endpoint_for_s3);
	tcase_add_test(tc, test_files_are_read_as_editors_save_them);
	tcase_add_test(tc, test_errors_name_their_cause);
	suite_add_tcase(s, tc);
	srunner_run_all(sr, CK_NORMAL);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed > 0;
}
