/*
 * test_guard_fork.c - the start of the process that keeps a daemon's lock.
 */
#include <check.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include "raftctl/command/process/guard_process.h"
#include "raftctl/lib/program/child.h"
#include "tests/common/suite.h"

static void
interrupt_cb(void)
{
	(void)kill(getpid(), SIGINT);
}

/* The signal arrives before the new process has left the caller's group. */
START_TEST(test_new_process_survives_an_early_interrupt)
{
	struct guard g = {.fd = STDERR_FILENO};
	pid_t pid;

	ck_assert(signal(SIGINT, SIG_DFL) != SIG_ERR);
	ck_assert_int_eq(pthread_atfork(NULL, NULL, interrupt_cb), 0);
	pid = guard_fork(&g);
	if (pid == 0)
		_exit(getsid(0) == getpid() ? 0 : 1);
	ck_assert_int_gt(pid, 0);
	ck_assert_int_eq(child_wait(pid), 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("guard_fork");
	TCase *tc = tcase_create("signals");

	tcase_add_test(tc, test_new_process_survives_an_early_interrupt);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
