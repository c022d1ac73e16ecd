/*
 * flush_output.c - flush standard output before the program exits.
 */
#include "raftctl/lib/program/output/flush_output.h"

#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>

static bool
has_reader(void)
{
	struct pollfd p = {.fd = STDOUT_FILENO, .events = POLLOUT};

	return poll(&p, 1, 0) <= 0 || (p.revents & (POLLERR | POLLHUP)) == 0;
}

int
flush_output(void)
{
	/* If an earlier write has failed, its errno is no longer known. */
	bool failed = ferror(stdout) != 0;
	int error;

	errno = 0;
	if (fflush(stdout) == 0 && !failed)
		return 0;
	error = errno != 0 ? -errno : -EIO;
	return error == -EPIPE || !has_reader() ? 0 : error;
}
