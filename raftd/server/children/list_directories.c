/*
 * list_directories.c - list the directories below DIR/groups that have files of
 * a replica.
 */
#include "raftd/server/children/list_directories.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "raftd/server/children/group_process.h"
#include "raftd/server/children/replica_files.h"

static const char *
get_path(
    const char *dir, const char *group, const char *name, char path[PATH_MAX])
{
	(void)snprintf(
	    path, PATH_MAX, "%s/" GROUPS_DIR "/%s/%s", dir, group, name);
	return path;
}

/* Return true if a directory has a file, or cannot be read. */
static bool
may_have_files(const char *path)
{
	DIR *d = opendir(path);
	const struct dirent *e;
	bool has_files = false;

	if (d == NULL)
		return errno != ENOENT && errno != ENOTDIR;
	while (!has_files && (e = readdir(d)) != NULL)
		has_files = e->d_name[0] != '.';
	(void)closedir(d);
	return has_files;
}

/*
 * Do not look into the archive, whose disk can hang.  A replica deletes its
 * identity after the archive.
 */
static bool
has_replica(const char *dir, const char *group)
{
	char path[PATH_MAX];

	return access(get_path(dir, group, REPLICA_IDENTITY, path), F_OK) ==
		   0 ||
	       may_have_files(get_path(dir, group, "wal", path)) ||
	       may_have_files(get_path(dir, group, "snap", path));
}

static int
is_of_group(const struct dirent *e)
{
	return isdigit((unsigned char)e->d_name[0]);
}

void
group_directories_put(const char *dir, struct mp_buf *b)
{
	struct dirent **entry = NULL;
	char path[PATH_MAX];
	const int count = scandir(
	    get_path(dir, "", "", path), &entry, is_of_group, versionsort);
	uint32_t kept = 0;

	if (count < 0 && errno != ENOENT) {
		mp_put_nil(b);
		return;
	}
	for (int i = 0; i < count; i++) {
		if (has_replica(dir, entry[i]->d_name))
			entry[kept++] = entry[i];
		else
			free(entry[i]);
	}
	mp_put_array(b, kept);
	for (uint32_t i = 0; i < kept; i++) {
		mp_put_str(b, entry[i]->d_name);
		free(entry[i]);
	}
	free(entry);
}
