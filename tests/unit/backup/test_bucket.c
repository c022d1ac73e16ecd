/*
 * test_bucket.c - the URLs of requests to buckets.
 *
 * tests/cli/backup/test_s3.sh checks the signatures with a mock store.
 */
#include <check.h>
#include <stdio.h>

#include "raftsnap/bucket/bucket.h"

static void
assert_url(const char *name, const char *endpoint, const char *region,
    const char *want, const char *host)
{
	static struct bucket_url u;
	char url[512];

	ck_assert(bucket_url(name, endpoint, region, &u));
	(void)snprintf(url, sizeof(url), "%.200s%.200s", u.origin, u.path);
	ck_assert_str_eq(url, want);
	ck_assert_str_eq(u.host, host);
}

START_TEST(test_region_selects_the_domain)
{
	assert_url("s3://b/a b", "", "us-east-1",
	    "https://b.s3.us-east-1.amazonaws.com/a%20b",
	    "b.s3.us-east-1.amazonaws.com");
	assert_url("s3://b/k", "", "cn-north-1",
	    "https://b.s3.cn-north-1.amazonaws.com.cn/k",
	    "b.s3.cn-north-1.amazonaws.com.cn");
	assert_url("s3://b/k", "", "eusc-de-east-1",
	    "https://b.s3.eusc-de-east-1.amazonaws.eu/k",
	    "b.s3.eusc-de-east-1.amazonaws.eu");
	/* A certificate does not cover bucket names with a dot. */
	assert_url("s3://b.c/k/", "", "cn-north-1",
	    "https://s3.cn-north-1.amazonaws.com.cn/b.c/k/",
	    "s3.cn-north-1.amazonaws.com.cn");
	assert_url("s3://b/soap", "", "us-east-1",
	    "https://s3.us-east-1.amazonaws.com/b/soap",
	    "s3.us-east-1.amazonaws.com");
}
END_TEST

START_TEST(test_names_of_other_stores_go_into_the_path)
{
	static struct bucket_url u;

	assert_url("s3://T:a_b/k", "http://h", "x", "http://h/T%3Aa_b/k", "h");
	assert_url("s3://Old_name/k", "", "us-east-1",
	    "https://s3.us-east-1.amazonaws.com/Old_name/k",
	    "s3.us-east-1.amazonaws.com");
	ck_assert(!bucket_url("s3://a b/k", "http://h", "x", &u));
	ck_assert(!bucket_url("s3://a@b/k", "", "x", &u));
}
END_TEST

START_TEST(test_endpoint_accepts_all_notations)
{
	assert_url(
	    "s3://b/k", "http://h:9000", "x", "http://h:9000/b/k", "h:9000");
	assert_url(
	    "s3://b/k", "http://h:9000//", "x", "http://h:9000/b/k", "h:9000");
	assert_url(
	    "s3://b/k", "https://h/base/", "x", "https://h/base/b/k", "h");
	assert_url("s3://b/k", "h:9000", "x", "h:9000/b/k", "h:9000");
	assert_url("s3://b/k", "http://u@[::1]:9/", "x", "http://u@[::1]:9/b/k",
	    "[::1]:9");
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("bucket");
	TCase *tc = tcase_create("bucket");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_test(tc, test_region_selects_the_domain);
	tcase_add_test(tc, test_names_of_other_stores_go_into_the_path);
	tcase_add_test(tc, test_endpoint_accepts_all_notations);
	suite_add_tcase(s, tc);
	srunner_run_all(sr, CK_NORMAL);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed > 0;
}
