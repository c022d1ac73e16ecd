/*
 * child_work.c - run a function in a child process.  A signal can end the
 * child.
 */
#include "faults/child_work.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

static volatile sig_atomic_t signalled;
static volatile pid_t worker;

static void
signal_cb(int number)
{
	int saved = errno;

	if (signalled == 0)
		signalled = number;
	(void)kill(worker, SIGTERM);
	errno = saved;
}

/*
 * Run the work in the child; does not return.  The child runs in its own
 * session, so that the terminal sends ^C only to the parent.  The parent
 * forwards the signal.
 */
static void
do_work(int (*work)(void *), void *ctx, pid_t parent, const sigset_t *mask)
{
	int status;

	(void)setsid();
	(void)signal(SIGTERM, SIG_DFL);
	(void)prctl(PR_SET_PDEATHSIG, SIGTERM);
	if (getppid() != parent)
		_exit(128 + SIGTERM);
	(void)sigprocmask(SIG_SETMASK, mask, NULL);
	status = work(ctx);
	(void)fflush(stdout);
	_exit(status);
}

int
child_work(int (*work)(void *ctx), void *ctx)
{
	struct sigaction sa = {.sa_handler = signal_cb}, before;
	sigset_t set, mask;
	pid_t self = getpid();
	int fd[2], status;
	char byte;

	(void)fflush(stdout);
	if (pipe2(fd, O_CLOEXEC) < 0)
		return -errno;
	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGINT);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGHUP);
	(void)sigprocmask(SIG_BLOCK, &set, &mask);
	worker = fork();
	if (worker < 0) {
		status = -errno;
		(void)sigprocmask(SIG_SETMASK, &mask, NULL);
		(void)close(fd[0]);
		(void)close(fd[1]);
		return status;
	}
	if (worker == 0) {
		(void)close(fd[0]);
		do_work(work, ctx, self, &mask);
	}
	(void)close(fd[1]);
	(void)sigemptyset(&sa.sa_mask);
	(void)sigaction(SIGINT, &sa, NULL);
	(void)sigaction(SIGTERM, &sa, NULL);
	/* do not catch SIGHUP if it is ignored, for example after nohup(1) */
	if (sigaction(SIGHUP, NULL, &before) == 0 &&
	    before.sa_handler != SIG_IGN)
		(void)sigaction(SIGHUP, &sa, NULL);
	(void)sigprocmask(SIG_SETMASK, &mask, NULL);
	while (read(fd[0], &byte, 1) < 0 && errno == EINTR)
		continue;
	/* stop forwarding signals to the child, because its PID can be reused
	 * after waitpid() */
	(void)sigprocmask(SIG_BLOCK, &set, NULL);
	(void)close(fd[0]);
	while (waitpid(worker, &status, 0) < 0)
		if (errno != EINTR)
			return -errno;
	if (signalled != 0)
		return 128 + signalled;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
