/*
 * data_directory.c - open the files of a group in a data directory.
 */
#include "raftwal/open/data_directory.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/units.h"
#include "raftctl/lib/program/replica_dirs.h"
#include "raftwal/directory/registry_note.h"
#include "raftwal/log/wal.h"
#include "raftwal/snapshot/snapshot.h"

static int
store_group_cb(void *group, const char *name)
{
	struct snap_file file;

	if (snap_name(name, &file))
		*(uint32_t *)group = file.group;
	return 0;
}

uint32_t
data_directory_group(struct disk *disk)
{
	const struct wal_options opt = {.read_only = true};
	const struct wal_group *groups;
	struct wal *wal;
	uint32_t group = 0;

	(void)disk->ops->list(disk->ctx, "snap", store_group_cb, &group);
	if (group != 0 ||
	    wal_open(disk, &opt, NULL, NULL, &wal, NULL, NULL) < 0)
		return group;
	if (wal_groups(wal, &groups) > 0)
		group = groups[0].group;
	wal_close(wal);
	return group;
}

static bool
may_have_file(const char *dir, const char *name)
{
	char path[PATH_MAX];

	if ((size_t)snprintf(path, sizeof(path), "%s/%s", dir, name) >=
	    sizeof(path))
		return false;
	return access(path, F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

bool
data_directory_is_valid(const char *dir)
{
	return may_have_file(dir, "wal") || may_have_file(dir, "identity");
}

bool
data_directory_has_groups(const char *dir)
{
	struct replica_dirs list = {0};
	const int error = replica_dirs_read(dir, &list, NULL);
	const bool has_groups = error < 0 ? error != -ENOTDIR : list.count > 0;

	replica_dirs_release(&list);
	return has_groups;
}

/* Return true if the user's word for a group is this number or name. */
static bool
is_selected(const char *word, uint32_t group, const char *name)
{
	uint64_t number;

	if (units_u64(word, &number) == 0)
		return number == group;
	return name[0] != '\0' && strcmp(word, name) == 0;
}

/* Return 1 if `dir` itself has this group, 0 if it has another, or -errno. */
static int
is_own_group(const char *dir, const char *word, struct errtext *et)
{
	struct registry_note note;
	struct disk disk;
	uint32_t group;
	const int error = disk_real_open(dir, false, false, &disk, et);

	if (error < 0)
		return error;
	if (!note_read_disk(&disk, &note))
		note.name[0] = '\0';
	group = data_directory_group(&disk);
	disk_real_close(&disk);
	/* Only the groups in subdirectories have a name. */
	if (group == 0 && note.name[0] == '\0')
		group = 1;
	return is_selected(word, group, note.name);
}

/* Report a missing group, with the names of those that exist. */
static int
report_missing(const char *dir, const char *word,
    const struct replica_dirs *list, struct errtext *et)
{
	char names[96] = "";
	size_t len = 0;

	for (size_t i = 0; i < list->count && len < sizeof(names); i++)
		len += (size_t)snprintf(names + len, sizeof(names) - len,
		    "%s %u %s", i == 0 ? "; it has 1," : ",",
		    (unsigned)list->dir[i].group, list->dir[i].note.name);
	if (len >= sizeof(names))
		memcpy(names + sizeof(names) - sizeof("..."), "...",
		    sizeof("..."));
	return errtext(et, -ENOENT,
	    "'%s': the directory has no replica of group '%s'%s", dir, word,
	    names);
}

/* Replace `path`, a copy of `dir`, by the directory of the group. */
static int
find_group(
    const char *dir, const char *word, char path[PATH_MAX], struct errtext *et)
{
	struct replica_dirs list = {0};
	const int listed = replica_dirs_read(dir, &list, et);
	int found = 0;

	for (size_t i = 0; i < list.count && found == 0; i++) {
		const struct replica_dir *d = &list.dir[i];

		found = is_selected(word, d->group, d->note.name);
		if (found != 0)
			memcpy(path, d->path, sizeof(d->path));
	}
	if (found == 0)
		found = is_own_group(dir, word, et);
	if (found == 0)
		found =
		    listed < 0 ? listed : report_missing(dir, word, &list, et);
	replica_dirs_release(&list);
	return found < 0 ? found : 0;
}

int
data_directory_open(const char *dir, const char *group, bool writes,
    struct data_directory *d, struct errtext *et)
{
	int error = 0;

	if ((size_t)snprintf(d->path, sizeof(d->path), "%s", dir) >=
	    sizeof(d->path))
		return errtext(et, -ENAMETOOLONG, "cannot open '%.100s': %s",
		    dir, strerror(ENAMETOOLONG));
	if (group != NULL)
		error = find_group(dir, group, d->path, et);
	if (error < 0)
		return error;
	if (!writes)
		return disk_real_open(d->path, false, false, &d->disk, et);
	/* Create no file in any other directory, not even the lock file. */
	if (!data_directory_is_valid(d->path))
		return errtext(et, -ENOENT,
		    "'%s' is not the data directory of a server", dir);
	return disk_real_open_stopped(d->path, false, &d->disk, et);
}

void
data_directory_close(struct data_directory *d)
{
	disk_real_close(&d->disk);
}
