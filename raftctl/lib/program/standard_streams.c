/*
 * standard_streams.c - open missing standard streams.
 */
#include "raftctl/lib/program/standard_streams.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

void
streams_init(void)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (fcntl(fd, F_GETFD) < 0 && errno == EBADF)
			/* open(2) returns the lowest free descriptor, which is
			 * fd. */
			(void)open("/dev/null",
			    fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
}
