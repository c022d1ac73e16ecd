/*
 * line_file.c - append lines to a file of limited size.
 */
#include "raftd/server/monitor/line_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* Another process can rotate the file during each attempt to open it. */
#define OPENS_MAX 16

/* Return the descriptor or -errno. */
static int
open_file(const char *path)
{
	/* Follow no link, because a rotation would rename the link. */
	const int flags =
	    O_RDWR | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
	struct stat st;
	int fd;

	if (lstat(path, &st) == 0 && !S_ISREG(st.st_mode))
		return -EINVAL;
	fd = open(path, flags, 0644);
	return fd < 0 ? -errno : fd;
}

static int
open_locked(const char *path, struct stat *st)
{
	int fd = open_file(path), error;

	if (fd < 0 || (flock(fd, LOCK_EX) == 0 && fstat(fd, st) == 0))
		return fd;
	error = -errno;
	(void)close(fd);
	return error;
}

static bool
has_name(const struct stat *st, const char *path)
{
	struct stat named;

	return lstat(path, &named) == 0 && named.st_dev == st->st_dev &&
	       named.st_ino == st->st_ino;
}

static int
rotate_file(const char *path)
{
	char old[PATH_MAX];

	(void)snprintf(old, sizeof(old), "%s.1", path);
	return rename(path, old) < 0 ? -errno : 0;
}

/* Write the lines after `size` bytes.  Remove an incomplete last line. */
static void
write_lines(
    int fd, off_t size, struct mp_span lines, struct line_file_result *r)
{
	const uint8_t *newline;
	char last = '\n';
	ssize_t n;

	/* A crash can have left an incomplete line. */
	if (size > 0 && pread(fd, &last, 1, size - 1) == 1 && last != '\n') {
		if (write(fd, "\n", 1) < 0) {
			r->error = -errno;
			return;
		}
		size++;
	}
	for (; r->len < lines.len; r->len += (size_t)n) {
		n = write(fd, lines.p + r->len, lines.len - r->len);
		if (n > 0)
			continue;
		r->error = n < 0 ? -errno : -EIO;
		newline = memrchr(lines.p, '\n', r->len);
		r->len = newline != NULL ? (size_t)(newline + 1 - lines.p) : 0;
		(void)ftruncate(fd, size + (off_t)r->len);
		return;
	}
}

struct line_file_result
line_file_append(const char *path, uint64_t size_max, struct mp_span lines)
{
	struct line_file_result r = {0};
	bool is_written = false;
	struct stat st = {0};

	for (int i = 0; !is_written && r.error == 0; i++) {
		int fd = i < OPENS_MAX ? open_locked(path, &st) : -EBUSY;

		if (fd < 0) {
			r.error = fd;
			break;
		}
		if (!has_name(&st, path)) {
			/* The file was renamed while we waited for the lock. */
		} else if (st.st_size > 0 &&
			   (uint64_t)st.st_size + lines.len >= size_max) {
			r.error = rotate_file(path);
			r.has_rotated |= r.error == 0;
		} else {
			write_lines(fd, st.st_size, lines, &r);
			is_written = true;
		}
		(void)close(fd);
	}
	return r;
}

int
line_file_check(const char *path)
{
	int fd = open_file(path);

	if (fd < 0)
		return fd;
	(void)close(fd);
	return 0;
}

const char *
line_file_strerror(int error)
{
	return error == -EINVAL ? "not a regular file" : strerror(-error);
}
