/*
 * spawn.c - run a program: pass its input, collect its output, wait for it.
 */
#include "faults/lab/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "raftctl/lib/program/child.h"

int
netns_enter(const char *name)
{
	char path[PATH_MAX];
	int fd, ret;

	(void)snprintf(path, sizeof(path), "/run/netns/%s", name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	ret = setns(fd, CLONE_NEWNET) < 0 ? -errno : 0;
	(void)close(fd);
	return ret;
}

void
signals_default(void)
{
	sigset_t none;

	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	(void)signal(SIGPIPE, SIG_DFL);
}

static void
exec_program(const struct spawn *s, const char *const argv[], int in, int out,
    pid_t parent)
{
	if (s->is_ours &&
	    (prctl(PR_SET_PDEATHSIG, SIGTERM) < 0 || getppid() != parent))
		_exit(126);
	if (s->netns != NULL && netns_enter(s->netns) < 0)
		_exit(126);
	child_restore();
	if (in < 0)
		in = open("/dev/null", O_RDONLY);
	if (out < 0)
		out = open("/dev/null", O_WRONLY);
	if (dup2(in, 0) < 0 || dup2(out, 1) < 0 || dup2(out, 2) < 0)
		_exit(126);
	if (s->hold_fd >= 0 && s->hold_as > 0 && s->hold_as != s->hold_fd) {
		if (dup2(s->hold_fd, s->hold_as) < 0)
			_exit(126);
	} else if (s->hold_fd >= 0) {
		(void)fcntl(s->hold_fd, F_SETFD, 0);
	}
	{
		/* execvp() does not modify its arguments */
		union {
			const char *const *from;
			char *const *to;
		} args = {argv};

		(void)execvp(args.to[0], args.to);
	}
	_exit(127);
}

/*
 * Write the whole input before reading any output.  This cannot block forever,
 * because the programs that receive input here produce little output.
 */
static void
write_input(int fd, const char *input)
{
	size_t len = strlen(input);

	while (len > 0) {
		ssize_t n = write(fd, input, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			break;
		input += n;
		len -= (size_t)n;
	}
}

static void
read_output(int fd, char *out, size_t size)
{
	char rest[512];
	size_t len = 0;
	ssize_t n;

	for (;;) {
		if (len + 1 < size)
			n = read(fd, out + len, size - len - 1);
		else
			n = read(fd, rest, sizeof(rest));
		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			break;
		if (len + 1 < size)
			len += (size_t)n;
	}
	out[len] = '\0';
}

int
spawn_wait(const struct spawn *s, const char *const argv[])
{
	int in[2] = {-1, -1}, out[2] = {-1, -1}, ret;
	pid_t self = getpid(), pid;

	if ((s->input != NULL && pipe2(in, O_CLOEXEC) < 0) ||
	    (s->out != NULL && pipe2(out, O_CLOEXEC) < 0)) {
		ret = -errno;
		goto out;
	}
	pid = fork();
	if (pid < 0) {
		ret = -errno;
		goto out;
	}
	if (pid == 0)
		exec_program(s, argv, in[0], out[1], self);
	if (s->out != NULL) {
		(void)close(out[1]);
		out[1] = -1;
	}
	if (s->input != NULL) {
		(void)close(in[0]);
		write_input(in[1], s->input);
		(void)close(in[1]);
		in[0] = in[1] = -1;
	}
	if (s->out != NULL)
		read_output(out[0], s->out, s->out_size);
	ret = child_wait(pid);
out:
	for (int i = 0; i < 2; i++) {
		if (in[i] >= 0)
			(void)close(in[i]);
		if (out[i] >= 0)
			(void)close(out[i]);
	}
	return ret;
}

int
spawn_check(const struct spawn *s, const char *const argv[], struct errtext *et)
{
	struct spawn with = *s;
	char text[512];
	int ret;

	with.out = text;
	with.out_size = sizeof(text);
	text[0] = '\0';
	ret = spawn_wait(&with, argv);
	if (ret == 0)
		return 0;
	text[strcspn(text, "\n")] = '\0';
	if (ret < 0)
		return errtext(
		    et, ret, "cannot run '%s': %s", argv[0], strerror(-ret));
	if (ret == 127)
		return errtext(et, -ENOENT, "'%s' is not installed", argv[0]);
	return errtext(et, -EIO, "%s: %s", argv[0],
	    text[0] != '\0' ? text
			    : "the program failed without an error message");
}
