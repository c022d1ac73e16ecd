/*
 * test_gateway_metrics.c - the page /metrics of the gateway, built from the
 * status of raftd and of a process.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "raftd/gateway/curl/etcd_metrics.h"
#include "raftd/gateway/curl/process_usage.h"
#include "raftd/gateway/grpc/call_times.h"
#include "raftd/gateway/method_table.h"
#include "tests/common/suite.h"

static const struct process_usage unknown = {-1, -1, -1, -1, -1};
static struct mp_buf status, page;
static struct calls calls;

static void
setup(void)
{
	mp_buf_init(&status);
	mp_buf_init(&page);
	method_table_init_calls(&calls);
}

static void
teardown(void)
{
	mp_buf_release(&status);
	mp_buf_release(&page);
}

static int
make_page(const struct process_usage *p)
{
	int ret =
	    metrics_put(&page, mp_span(status.data, status.len), &calls, p);

	mp_put_raw(&page, "", 1);
	return ret;
}

/* Return true if the page contains this line. */
static bool
has(const char *line)
{
	const char *at = (const char *)page.data;
	size_t len = strlen(line);

	for (; (at = strstr(at, line)) != NULL; at++)
		if (at[-1] == '\n' && at[len] == '\n')
			return true;
	return false;
}

static bool
mentions(const char *name)
{
	return strstr((const char *)page.data, name) != NULL;
}

START_TEST(test_metrics_missing_in_the_status_are_omitted)
{
	mp_put_map(&status, 4);
	mp_put_kv_str(&status, "role", "follower");
	mp_put_kv_nil(&status, "leader");
	mp_put_kv_u64(&status, "commit", 7);
	mp_put_kv_nil(&status, "store_max");
	ck_assert_int_eq(make_page(&unknown), 0);
	ck_assert(has("etcd_server_has_leader 0"));
	ck_assert(has("etcd_server_is_leader 0"));
	ck_assert(has("etcd_server_proposals_committed_total 7"));
	ck_assert(!mentions("leader_changes"));
	ck_assert(!mentions("quota"));
	ck_assert(!mentions("proposals_failed"));
	ck_assert(!mentions("fsync"));
	ck_assert(!mentions("process_"));
}
END_TEST

START_TEST(test_sync_times_use_the_buckets_of_etcd)
{
	mp_put_map(&status, 3);
	mp_put_kv_str(&status, "role", "leader");
	mp_put_kv_u64(&status, "leader", 3);
	mp_put_str(&status, "fsyncs");
	mp_put_map(&status, 2);
	mp_put_str(&status, "total_ms");
	mp_put_double(&status, 1500);
	mp_put_str(&status, "counts");
	mp_put_array(&status, 18);
	for (uint64_t i = 1; i <= 18; i++)
		mp_put_u64(&status, i);
	ck_assert_int_eq(make_page(&unknown), 0);
#define SYNC "etcd_disk_wal_fsync_duration_seconds"
	ck_assert(has(SYNC "_bucket{le=\"0.001\"} 10"));
	ck_assert(has(SYNC "_bucket{le=\"0.002\"} 15"));
	ck_assert(has(SYNC "_bucket{le=\"8.192\"} 153"));
	ck_assert(has(SYNC "_bucket{le=\"+Inf\"} 171"));
	ck_assert(has(SYNC "_count 171"));
	ck_assert(has(SYNC "_sum 1.500000000"));
	ck_assert(!mentions("0.0005"));
	ck_assert(has("etcd_server_is_leader 1"));
}
END_TEST

START_TEST(test_call_times_are_counted_in_buckets)
{
	const uint64_t ms = 1000000;
	struct calls_time t = {.sum_ns = 0};

	calls_add_time(&t, 0);
	calls_add_time(&t, 5 * ms);
	calls_add_time(&t, 5 * ms + 1);
	calls_add_time(&t, 10000 * ms);
	calls_add_time(&t, 10001 * ms);
	ck_assert_uint_eq(t.bucket[0], 2);
	ck_assert_uint_eq(t.bucket[1], 1);
	ck_assert_uint_eq(t.bucket[CALLS_BOUNDS - 1], 1);
	ck_assert_uint_eq(t.bucket[CALLS_BOUNDS], 1);
	ck_assert_uint_eq(t.sum_ns, 20011 * ms + 1);
}
END_TEST

START_TEST(test_invalid_status_is_refused)
{
	mp_put_array(&status, 0);
	ck_assert_int_eq(make_page(&unknown), -EPROTO);
}
END_TEST

START_TEST(test_process_usage_is_measured)
{
	struct process_usage before, after;
	struct rlimit limit;
	int fd;

	process_usage_read(getpid(), &before);
	fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
	process_usage_read(getpid(), &after);
	ck_assert_int_eq(close(fd), 0);
	ck_assert_double_eq(after.open_fds, before.open_fds + 1);
	ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &limit), 0);
	ck_assert_double_eq(after.max_fds, (double)limit.rlim_cur);
	ck_assert_double_eq(after.began_s, before.began_s);
	/* The kernel reports the boot time only in whole seconds. */
	ck_assert_double_lt(after.began_s, (double)time(NULL) + 2);
	ck_assert_double_gt(after.began_s, (double)time(NULL) - 600);
	ck_assert_double_ge(after.cpu_s, 0);
	ck_assert_double_lt(after.cpu_s, 600);
	ck_assert_double_gt(after.resident_bytes, 100000);
	ck_assert_double_lt(after.resident_bytes, 1e10);
}
END_TEST

START_TEST(test_usage_of_a_missing_process_is_unknown)
{
	struct process_usage p;

	process_usage_read(1 << 30, &p);
	ck_assert_int_eq(memcmp(&p, &unknown, sizeof(p)), 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("gateway_metrics");
	TCase *tc = tcase_create("the page");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_metrics_missing_in_the_status_are_omitted);
	tcase_add_test(tc, test_sync_times_use_the_buckets_of_etcd);
	tcase_add_test(tc, test_call_times_are_counted_in_buckets);
	tcase_add_test(tc, test_invalid_status_is_refused);
	tcase_add_test(tc, test_process_usage_is_measured);
	tcase_add_test(tc, test_usage_of_a_missing_process_is_unknown);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
