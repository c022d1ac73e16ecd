/*
 * write_file.c - create temporary files, and write to a descriptor.
 */
#include "raftsnap/base/write_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/program/output/progress_meter.h"
#include "raftsnap/base/errors.h"
#include "raftwal/file/disk.h"

static const char *
get_temp_dir(void)
{
	const char *dir = getenv("TMPDIR");

	return dir != NULL && dir[0] != '\0' ? dir : "/tmp";
}

int
snaptool_temp_file(void)
{
	const char *dir = get_temp_dir();
	char path[4096];
	int fd;

	if ((size_t)snprintf(path, sizeof(path), "%s/raftsnap.XXXXXX", dir) >=
	    sizeof(path))
		return -ENAMETOOLONG;
	fd = mkostemp(path, O_CLOEXEC);
	if (fd < 0)
		return -errno;
	(void)unlink(path);
	return fd;
}

int
snaptool_temp_fail(int error)
{
	char why[200];

	(void)snprintf(why, sizeof(why),
	    "cannot keep a temporary file here: %s; set TMPDIR to another "
	    "directory",
	    strerror(-error));
	return snaptool_output_fail(error, get_temp_dir(), why);
}

bool
snaptool_cannot_sync(int errnum)
{
	return errnum == EINVAL || errnum == EROFS || errnum == ENOTSUP ||
	       errnum == ENOSYS;
}

/*
 * Sync a large file in parts (see disk_ends_part()), because one big sync could
 * stall a server that has its log on the same disk.  Ignore outputs that have
 * no offset or cannot be synced, such as pipes.
 */
static int
sync_part(int fd, size_t written)
{
	off_t at = lseek(fd, 0, SEEK_CUR);

	if (at < (off_t)written ||
	    !disk_ends_part((uint64_t)at - written, written) ||
	    fdatasync(fd) == 0 || snaptool_cannot_sync(errno))
		return 0;
	return -errno;
}

int
snaptool_write(int fd, const void *data, size_t len)
{
	const uint8_t *p = data;
	size_t all = len;

	while (len > 0) {
		ssize_t n = write(fd, p, len);

		if (n < 0 && errno == EINTR && snaptool_signal == 0) {
			meter_poke();
			continue;
		}
		if (n < 0)
			return -errno;
		p += n;
		len -= (size_t)n;
	}
	return sync_part(fd, all);
}
