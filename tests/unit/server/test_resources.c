/*
 * test_resources.c - the limits that /proc and /sys report.
 */
#include <check.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftd/server/os/memory.h"
#include "tests/common/suite.h"

static char root[32];

static void
write_file(const char *path, const char *text)
{
	char full[256];
	FILE *f;

	(void)snprintf(full, sizeof(full), "%s", root);
	for (const char *p = path; (p = strchr(p + 1, '/')) != NULL;) {
		(void)snprintf(
		    full, sizeof(full), "%s%.*s", root, (int)(p - path), path);
		(void)mkdir(full, 0700);
	}
	(void)snprintf(full, sizeof(full), "%s%s", root, path);
	f = fopen(full, "w");
	ck_assert_ptr_nonnull(f);
	ck_assert_int_ge(fputs(text, f), 0);
	ck_assert_int_eq(fclose(f), 0);
}

static int
remove_one(const char *path, const struct stat *st, int type, struct FTW *at)
{
	(void)st;
	(void)type;
	(void)at;
	return remove(path);
}

static void
setup(void)
{
	(void)snprintf(root, sizeof(root), "/tmp/rkquota.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(root));
}

static void
teardown(void)
{
	ck_assert_int_eq(nftw(root, remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
}

START_TEST(test_smallest_memory_limit_applies)
{
	ck_assert_uint_eq(memory_limit_below(root), 0);
	write_file("/proc/meminfo", "MemFree: 7 kB\nMemTotal:  9000 kB\n");
	ck_assert_uint_eq(memory_limit_below(root), 9000 * 1024);
	write_file("/proc/self/cgroup", "0::/all/raftd\n");
	write_file("/sys/fs/cgroup/all/raftd/memory.max", "max\n");
	ck_assert_uint_eq(memory_limit_below(root), 9000 * 1024);
	/* The limits of parent groups also apply. */
	write_file("/sys/fs/cgroup/all/memory.max", "5000000\n");
	ck_assert_uint_eq(memory_limit_below(root), 5000000);
	write_file("/sys/fs/cgroup/memory.max", "4000000\n");
	ck_assert_uint_eq(memory_limit_below(root), 4000000);
	/* Version 1 of cgroups. */
	write_file("/proc/self/cgroup", "4:cpu:/x\n3:memory:/raftd\n");
	write_file(
	    "/sys/fs/cgroup/memory/raftd/memory.limit_in_bytes", "3000000\n");
	ck_assert_uint_eq(memory_limit_below(root), 3000000);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("resources");
	TCase *t = tcase_create("resources");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_smallest_memory_limit_applies);
	suite_add_tcase(s, t);
	return run_suite(s);
}
