/*
 * main.c - faults-disk: a file system that can discard data that was not
 * synced.
 *
 *	faults-disk DIR ALIVE
 *
 * raftlab(1) starts one process for each server of a lab with disks.  The
 * process detaches the underlying file system from DIR and mounts a FUSE file
 * system there instead.  It then prints its PID and continues in the
 * background.  The process exits when DIR is unmounted or the file ALIVE is
 * deleted.  When the process exits for any reason, the kernel releases the
 * underlying file system, because no other process uses it.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sysexits.h>
#include <unistd.h>

#include "faults/disk/file_table.h"
#include "faults/disk/fuse_requests.h"

static int
report_error(const char *what, const char *name, int error)
{
	(void)fprintf(
	    stderr, "faults-disk: %s '%s': %s\n", what, name, strerror(-error));
	return EX_OSERR;
}

int
main(int argc, char **argv)
{
	static struct disk disk;
	struct rlimit files;
	int fd, ret;

	if (argc != 3) {
		(void)fprintf(stderr, "usage: faults-disk DIR ALIVE\n");
		return EX_USAGE;
	}
	if (access("/dev/fuse", R_OK | W_OK) < 0) {
		(void)fprintf(stderr,
		    "faults-disk: cannot open '/dev/fuse': %s; try 'modprobe "
		    "fuse'\n",
		    strerror(errno));
		return EX_OSERR;
	}
	/* Raise the descriptor limit, because each open file or directory needs
	 * one or two descriptors. */
	if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	closefrom(3);
	fd = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return report_error("cannot open", argv[1], -errno);
	/* EINVAL: nothing is mounted there, so use the directory itself */
	if (umount2(argv[1], MNT_DETACH) < 0 && errno != EINVAL)
		return report_error("cannot unmount", argv[1], -errno);
	ret = disk_open(&disk, fd);
	if (ret < 0)
		return report_error(
		    "cannot prepare the files in", argv[1], ret);
	ret = serve(&disk, argv[1], argv[2]);
	if (ret < 0)
		return report_error("cannot mount", argv[1], ret);
	(void)printf("%d\n", ret);
	return 0;
}
