/*
 * owner.c - create files that belong to the owner of the data directory, even
 * as root.
 */
#include "raftwal/file/owner.h"

#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DIRECTORY (-1) /* pass as `flags` to create a directory */

static atomic_bool missed;

static int
create_file(int dir, const char *name, int flags)
{
	return flags == DIRECTORY ? mkdirat(dir, name, 0700)
				  : openat(dir, name, flags, 0600);
}

/*
 * Create the file as the owner of the directory.  If this owner has no
 * permission to create it, create it as root: a file that belongs to root is
 * better than no file.
 */
static int
create_as_owner(const struct stat *owner, int dir, const char *name, int flags)
{
	struct stat st;
	int ret, error, death_signal = 0;

	/* A change of the user clears the parent-death signal. */
	(void)prctl(PR_GET_PDEATHSIG, &death_signal);
	(void)setfsgid(owner->st_gid);
	(void)setfsuid(owner->st_uid);
	ret = create_file(dir, name, flags);
	error = errno;
	(void)setfsuid(geteuid());
	(void)setfsgid(getegid());
	(void)prctl(PR_SET_PDEATHSIG, death_signal);
	errno = error;
	if (ret < 0 && (error == EACCES || error == EPERM))
		ret = create_file(dir, name, flags);
	if (ret >= 0 && fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	    st.st_uid != owner->st_uid)
		missed = true;
	return ret;
}

static int
create_for_owner(int at, const char *path, int flags, bool not_in_shared)
{
	char *up, *last;
	struct stat st;
	int dir = -1, ret = -1, error;

	if (geteuid() != 0)
		return create_file(at, path, flags);
	/* dirname() and basename() change their argument. */
	up = strdup(path);
	last = strdup(path);
	if (up != NULL && last != NULL)
		dir = openat(at, dirname(up), O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (dir >= 0 && fstat(dir, &st) == 0) {
		const char *name = basename(last);

		if (not_in_shared &&
		    (st.st_uid == 0 || (st.st_mode & S_IWOTH) != 0))
			ret = create_file(at, path, flags);
		else if (st.st_uid == 0)
			ret = create_file(dir, name, flags);
		else
			ret = create_as_owner(&st, dir, name, flags);
	}
	error = errno;
	if (dir >= 0)
		(void)close(dir);
	free(up);
	free(last);
	errno = error;
	return ret;
}

int
owner_open(int dir, const char *path, int flags)
{
	return create_for_owner(dir, path, flags, false);
}

int
owner_mkdir(int dir, const char *path)
{
	return create_for_owner(dir, path, DIRECTORY, false);
}

int
owner_mkdir_data(const char *path)
{
	return create_for_owner(AT_FDCWD, path, DIRECTORY, true);
}

bool
owner_missed(void)
{
	return missed;
}
