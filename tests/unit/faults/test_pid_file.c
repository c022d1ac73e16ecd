/*
 * test_pid_file.c - find a process by its pid file.
 */
#include <check.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "faults/lab/lab.h"
#include "tests/common/suite.h"

START_TEST(test_pid_and_start_time_must_match)
{
	int fd = memfd_create("pid", 0);
	uint64_t own_start, start;
	char path[32], state;
	pid_t pid;

	ck_assert_int_ge(fd, 0);
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	ck_assert_int_eq(proc_start(getpid(), &state, &own_start), 0);
	ck_assert_int_eq(proc_from_file(path, &pid, &start), -ESRCH);

	(void)dprintf(fd, "%d %" PRIu64, (int)getpid(), own_start);
	ck_assert_int_eq(proc_from_file(path, &pid, &start), 0);
	ck_assert_int_eq(pid, getpid());
	ck_assert_uint_eq(start, own_start);

	/* Another digit changes the start time. */
	(void)dprintf(fd, "1");
	ck_assert_int_eq(proc_from_file(path, &pid, &start), -ESRCH);

	(void)close(fd);
	ck_assert_int_eq(proc_from_file(path, &pid, &start), -ESRCH);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("pid_file");
	TCase *t = tcase_create("pid_file");

	tcase_add_test(t, test_pid_and_start_time_must_match);
	suite_add_tcase(s, t);
	return run_suite(s);
}
