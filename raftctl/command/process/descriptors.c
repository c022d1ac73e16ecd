/*
 * descriptors.c - close the descriptors that a forked process has inherited.
 */
#include "raftctl/command/process/descriptors.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

/* Without /proc, search this far.  Our own descriptors have low numbers. */
#define SEARCH_MAX 4096

void
descriptors_close_others(const int *keep, size_t count)
{
	unsigned from = 0, next = 0;

	while (next != ~0u) {
		next = ~0u;
		for (size_t i = 0; i < count; i++)
			if ((unsigned)keep[i] >= from &&
			    (unsigned)keep[i] < next)
				next = (unsigned)keep[i];
		if (next > from)
			(void)close_range(from, next - 1, 0);
		from = next + 1;
	}
}

/* Return a number that is higher than all open descriptors. */
static int
find_limit(void)
{
	DIR *dir = opendir("/proc/self/fd");
	const struct dirent *e;
	long limit = 0;

	if (dir == NULL)
		return SEARCH_MAX;
	while ((e = readdir(dir)) != NULL) {
		const long fd = strtol(e->d_name, NULL, 10);

		if (fd >= limit)
			limit = fd + 1;
	}
	(void)closedir(dir);
	return (int)limit;
}

void
descriptors_close_private(const int *keep, size_t count)
{
	const int limit = find_limit();

	for (int fd = 0; fd < limit; fd++) {
		bool is_kept = fcntl(fd, F_GETFD) != FD_CLOEXEC;

		for (size_t i = 0; i < count; i++)
			is_kept |= keep[i] == fd;
		if (!is_kept)
			(void)close(fd);
	}
}
