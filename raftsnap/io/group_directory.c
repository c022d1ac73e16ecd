/*
 * group_directory.c - find the directory of a group in the data directory of
 * its server: raftkit-groups(7).
 */
#include "raftsnap/io/group_directory.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/units.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftwal/directory/registry_note.h"

/* Return true if `dir` is the directory of the group called `name`. */
static bool
is_named(const char *dir, const char *name)
{
	struct registry_note note;

	return note_read(dir, &note) && strcmp(note.name, name) == 0;
}

/*
 * Find the directory of a group.  Return -ENOENT if the server has no replica
 * of the group.  Return -ENAMETOOLONG if the path does not fit.
 */
static int
find_group_directory(
    const char *dir, const char *group, char *path, size_t size)
{
	struct dirent *e;
	uint64_t id;
	DIR *d;
	int error = -ENOENT;

	if ((size_t)snprintf(path, size, "%s/groups", dir) >= size)
		return -ENAMETOOLONG;
	d = opendir(path);
	while (d != NULL && error == -ENOENT && (e = readdir(d)) != NULL) {
		if (units_u64(e->d_name, &id) < 0)
			continue;
		if ((size_t)snprintf(
			path, size, "%s/groups/%s", dir, e->d_name) >= size)
			error = -ENAMETOOLONG;
		else if (strcmp(e->d_name, group) == 0 || is_named(path, group))
			error = 0;
	}
	if (d != NULL)
		(void)closedir(d);
	return error;
}

bool
groups_exist(const char *dir)
{
	char path[4096];
	struct dirent *e;
	bool found = false;
	uint64_t id;
	DIR *d;

	(void)snprintf(path, sizeof(path), "%s/groups", dir);
	d = opendir(path);
	while (d != NULL && !found && (e = readdir(d)) != NULL)
		found = units_u64(e->d_name, &id) == 0;
	if (d != NULL)
		(void)closedir(d);
	return found;
}

int
groups_dir(const char *dir, char *path, size_t size)
{
	char why[128];
	int error = 0;

	if (snaptool.group != NULL && strcmp(snaptool.group, "1") != 0)
		error = find_group_directory(dir, snaptool.group, path, size);
	else if ((size_t)snprintf(path, size, "%s", dir) >= size)
		error = -ENAMETOOLONG;
	if (error == 0)
		return TOOL_OK;
	(void)snprintf(why, sizeof(why),
	    "the server has no replica of group '%s'", snaptool.group);
	return snaptool_fail(error, dir, error == -ENOENT ? why : NULL);
}
