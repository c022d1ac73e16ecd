/*
 * replace_target.c - find the file that an atomic write replaces.
 */
#include "raftctl/lib/program/replace_target.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LINKS_MAX 40 /* largest number of links to follow, as in the kernel */

/*
 * A link in /proc refers to an open file, which may have no name.  Such a
 * target cannot be replaced by a rename.
 */
#define STREAMS "/proc/"

bool
target_file(const char *path, char file[PATH_MAX])
{
	char link[PATH_MAX], *slash;
	struct stat st;
	size_t dir;
	ssize_t n;

	if (stat(path, &st) == 0 && !S_ISREG(st.st_mode))
		return false;
	(void)snprintf(file, PATH_MAX, "%s", path);
	/*
	 * If a link cannot be read, the caller's rename(2) reports the error.
	 */
	for (int i = 0; i < LINKS_MAX; i++) {
		if (strncmp(file, STREAMS, strlen(STREAMS)) == 0)
			return false;
		n = readlink(file, link, sizeof(link) - 1);
		if (n < 0)
			break;
		link[n] = '\0';
		slash = strrchr(file, '/');
		dir = link[0] == '/' || slash == NULL
			  ? 0
			  : (size_t)(slash + 1 - file);
		if (dir + (size_t)n >= PATH_MAX)
			break;
		memcpy(file + dir, link, (size_t)n + 1);
	}
	return true;
}

bool
target_is_mounted(const char *file)
{
	struct statx st;

	return statx(AT_FDCWD, file, 0, STATX_TYPE, &st) == 0 &&
	       S_ISREG(st.stx_mode) &&
	       (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

void
target_inherit(int fd, const char *file)
{
	struct stat st;

	/* Copy the mode only if the owner and the group were copied.
	 * Otherwise, the old mode could allow users of a different group to
	 * read the file. */
	if (stat(file, &st) == 0 && fchown(fd, st.st_uid, st.st_gid) == 0)
		(void)fchmod(fd, st.st_mode & 0777);
}
