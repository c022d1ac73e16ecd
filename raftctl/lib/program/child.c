/*
 * child.c - start programs with the original signals, descriptors and limits.
 */
#include "raftctl/lib/program/child.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

extern char **environ;

static sigset_t ignored; /* signals that were ignored at startup */
static struct rlimit files;

/*
 * Save the initial state of signals and limits.  This function runs before
 * main(), so no program can forget to call it or change the state first.
 */
__attribute__((constructor)) static void
save_initial_state(void)
{
	struct sigaction sa;
	sigset_t set;

	(void)sigemptyset(&ignored);
	for (int sig = 1; sig < NSIG; sig++)
		if (sigaction(sig, NULL, &sa) == 0 && sa.sa_handler == SIG_IGN)
			(void)sigaddset(&ignored, sig);
	(void)getrlimit(RLIMIT_NOFILE, &files);
	if (child_was_ignored(SIGCHLD))
		(void)signal(SIGCHLD, SIG_DFL);
	/* Do not unblock SIGHUP and SIGUSR1, because raftd blocks them on
	 * purpose when it starts the process of a Raft group, see
	 * raftd/server/children/start_groups.c.  That process unblocks both
	 * signals once it can handle them. */
	(void)sigfillset(&set);
	(void)sigdelset(&set, SIGHUP);
	(void)sigdelset(&set, SIGUSR1);
	(void)sigprocmask(SIG_UNBLOCK, &set, NULL);
}

bool
child_was_ignored(int sig)
{
	return sigismember(&ignored, sig) == 1;
}

void
child_catch(int sig, void (*handler)(int))
{
	if (!child_was_ignored(sig))
		(void)signal(sig, handler);
}

static void
do_nothing(int sig)
{
	(void)sig;
}

/*
 * Ignore a signal by installing an empty handler rather than SIG_IGN.  A child
 * program would inherit SIG_IGN, whereas execve(2) resets a handler to the
 * default action.  signal(2) sets SA_RESTART, so that the handler does not
 * interrupt system calls.
 */
void
child_ignore(int sig)
{
	child_catch(sig, do_nothing);
}

void
child_restore(void)
{
	struct sigaction sa = {.sa_handler = SIG_DFL};
	struct rlimit now;
	sigset_t none;

	for (int sig = 1; sig < NSIG; sig++) {
		sa.sa_handler = child_was_ignored(sig) ? SIG_IGN : SIG_DFL;
		(void)sigaction(sig, &sa, NULL);
	}
	if (getrlimit(RLIMIT_NOFILE, &now) == 0 &&
	    now.rlim_cur != files.rlim_cur) {
		now.rlim_cur = files.rlim_cur;
		(void)setrlimit(RLIMIT_NOFILE, &now);
	}
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
}

/* ---- start with posix_spawn(3) ------------------------------------------- */

static int
set_attributes(const struct child_program *p, posix_spawnattr_t *attr)
{
	int flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF;
	sigset_t set;
	int error = posix_spawnattr_init(attr);

	if (error != 0)
		return error;
	(void)sigemptyset(&set);
	(void)posix_spawnattr_setsigmask(
	    attr, p->late != NULL ? p->late : &set);
	for (int sig = 1; sig < NSIG; sig++)
		if (!child_was_ignored(sig))
			(void)sigaddset(&set, sig);
	(void)posix_spawnattr_setsigdefault(attr, &set);
	if (p->own_group)
		flags |= POSIX_SPAWN_SETPGROUP;
	(void)posix_spawnattr_setflags(attr, (short)flags);
	return 0;
}

int
child_spawn(const struct child_program *p, pid_t *pid)
{
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attr;
	int error = posix_spawn_file_actions_init(&actions);

	if (error != 0)
		return -error;
	error = set_attributes(p, &attr);
	if (error != 0) {
		(void)posix_spawn_file_actions_destroy(&actions);
		return -error;
	}
	for (unsigned i = 0; i < p->fds && error == 0; i++)
		error = posix_spawn_file_actions_adddup2(
		    &actions, p->fd[i].ours, p->fd[i].theirs);
	if (error == 0)
		error = posix_spawnp(
		    pid, p->path, &actions, &attr, p->argv, environ);
	(void)posix_spawnattr_destroy(&attr);
	(void)posix_spawn_file_actions_destroy(&actions);
	return -error;
}

/* ---- start with fork(2) -------------------------------------------------- */

/*
 * Return a descriptor for the same file as the descriptor `from`, or for
 * /dev/null if `from` is CHILD_NULL.  The result is above 2, because dup2(2)
 * could overwrite a lower descriptor when it sets up another standard stream.
 */
static int
open_stream(int from, int flags)
{
	int fd =
	    from == CHILD_NULL ? open("/dev/null", flags | O_CLOEXEC) : from;
	int above;

	if (fd < 0 || fd > STDERR_FILENO)
		return fd;
	above = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	if (from == CHILD_NULL)
		(void)close(fd);
	return above;
}

/* Execute the program in the child.  Return an errno if that fails. */
static int
exec_program(const struct child *c)
{
	const int from[] = {c->in, c->out, c->err};
	int fd[3];

	for (int i = 0; i < 3; i++) {
		fd[i] = CHILD_SAME;
		if (from[i] != CHILD_SAME &&
		    (fd[i] = open_stream(
			 from[i], i == 0 ? O_RDONLY : O_WRONLY)) < 0)
			return errno;
	}
	for (int i = 0; i < 3; i++)
		if (fd[i] != CHILD_SAME && dup2(fd[i], i) < 0)
			return errno;
	if (c->own_group)
		(void)setpgid(0, 0);
	child_restore();
	(void)execvp(c->argv[0], c->argv);
	return errno;
}

int
child_start(const struct child *c, pid_t *pid)
{
	int error_pipe[2], error = 0;
	sigset_t all, old;
	ssize_t n;

	if (pipe2(error_pipe, O_CLOEXEC) < 0)
		return -errno;
	/* Prevent signal handlers from running in the child. */
	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &old);
	*pid = fork();
	if (*pid == 0) {
		int fd =
		    fcntl(error_pipe[1], F_DUPFD_CLOEXEC, STDERR_FILENO + 1);

		error = exec_program(c);
		if (write(fd, &error, sizeof(error)) < 0)
			_exit(126);
		_exit(127);
	}
	if (*pid < 0)
		error = errno;
	(void)sigprocmask(SIG_SETMASK, &old, NULL);
	(void)close(error_pipe[1]);
	/* When the child executes the program, the kernel closes the pipe, and
	 * read(2) returns 0. */
	while (
	    *pid > 0 && (n = read(error_pipe[0], &error, sizeof(error))) != 0)
		if (n > 0 || errno != EINTR)
			break;
	(void)close(error_pipe[0]);
	if (error != 0 && *pid > 0)
		(void)child_wait(*pid);
	return -error;
}

int
child_run(const struct child *c)
{
	struct sigaction sa = {.sa_handler = do_nothing,
			     .sa_flags = SA_RESTART},
			 interrupt, quit;
	pid_t pid;
	int status;

	(void)sigemptyset(&sa.sa_mask);
	(void)sigaction(SIGINT, &sa, &interrupt);
	(void)sigaction(SIGQUIT, &sa, &quit);
	status = child_start(c, &pid);
	if (status == 0)
		status = child_wait(pid);
	(void)sigaction(SIGINT, &interrupt, NULL);
	(void)sigaction(SIGQUIT, &quit, NULL);
	return status;
}

int
child_wait(pid_t pid)
{
	int status;

	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return -errno;
	return child_status(status);
}

int
child_status(int status)
{
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

void
child_end_by(int sig, bool had_terminal)
{
	if (sig != SIGINT && sig != SIGQUIT)
		return;
	(void)signal(sig, SIG_DFL);
	(void)kill(had_terminal ? 0 : getpid(), sig);
}

static bool
is_executable_file(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
	       access(path, X_OK) == 0;
}

bool
child_find(const char *name, char path[PATH_MAX])
{
	const char *dirs = getenv("PATH");

	if (strchr(name, '/') != NULL)
		return snprintf(path, PATH_MAX, "%s", name) < PATH_MAX &&
		       is_executable_file(path);
	for (dirs = dirs != NULL ? dirs : "/bin:/usr/bin";; dirs++) {
		size_t len = strcspn(dirs, ":");

		/* An empty element means the current directory. */
		(void)snprintf(path, PATH_MAX, "%.*s%s%s", (int)len, dirs,
		    len > 0 ? "/" : "", name);
		if (is_executable_file(path))
			return true;
		dirs += len;
		if (*dirs == '\0')
			return false;
	}
}

bool
child_is_executable(const char *name)
{
	char path[PATH_MAX];

	return child_find(name, path);
}
