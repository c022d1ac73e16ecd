/*
 * position_file.c - store the position of a reader in a file.
 */
#include "raftctl/command/keys/position_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/program/replace_target.h"

/*
 * Write the text and close the file.  Return false and set errno after an
 * error.
 */
static bool
write_whole(int fd, const void *text, size_t len, bool is_file)
{
	ssize_t n = write(fd, text, len);
	int error = n < 0 ? errno : n != (ssize_t)len ? ENOSPC : 0;

	if (error == 0 && is_file && fsync(fd) < 0)
		error = errno;
	if (close(fd) < 0 && error == 0)
		error = errno;
	errno = error;
	return error == 0;
}

int
write_position_text(
    struct cli *cli, const char *path, const void *text, size_t len)
{
	char file[PATH_MAX], new_file[PATH_MAX];
	bool is_file = target_file(path, file);
	int fd, status;

	if (!is_file) {
		fd = open(path, O_WRONLY | O_CLOEXEC);
		if (fd >= 0 && write_whole(fd, text, len, false))
			return -1;
		return cli_fail_file(cli, CLI_EXIT_IO, "write", path);
	}
	if ((size_t)snprintf(new_file, sizeof(new_file), "%s.new", file) >=
	    sizeof(new_file))
		return cli_usage(
		    cli, "the file name given with --cursor is too long");
	fd = open(new_file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
	if (fd < 0)
		return cli_fail_file(cli, CLI_EXIT_IO, "create", new_file);
	target_inherit(fd, file);
	if (write_whole(fd, text, len, true) && rename(new_file, file) == 0)
		return -1;
	status = cli_fail_file(cli, CLI_EXIT_IO, "write", file);
	(void)unlink(new_file);
	return status;
}
