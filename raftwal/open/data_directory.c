/*
 * data_directory.c - open the files of a group in a data directory.
 */
#include "raftwal/open/data_directory.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/replica_dirs.h"
#include "raftwal/directory/registry_note.h"
#include "raftwal/log/scan.h"
#include "raftwal/snapshot/snapshot.h"

static int
store_group_cb(void *group, const char *name)
{
	struct snap_file file;

	if (snap_name(name, &file))
		*(uint32_t *)group = file.group;
	return 0;
}

/* Stop the scan at the first record. */
static int
store_record_group_cb(void *group, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	(void)pos;
	(void)b;
	(void)ok;
	*(uint32_t *)group = r->group;
	return 1;
}

uint32_t
data_directory_group(struct disk *disk)
{
	static const struct scan_visitor visitor = {
	    .record = store_record_group_cb};
	struct errtext et = {""};
	struct scan s;
	uint32_t group = 0;

	/* Ask the log first: a user may have added any snapshot to snap/. */
	if (scan_init(&s, disk, &et) == 0) {
		s.live = true;
		(void)scan_run(&s, &visitor, &group, &et);
		scan_release(&s);
	}
	if (group == 0)
		(void)disk->ops->list(
		    disk->ctx, "snap", store_group_cb, &group);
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

/* Return N if `dir` is groups/N or its archive, otherwise 0. */
static uint32_t
group_of_path(const char *dir)
{
	char path[PATH_MAX], *name;
	uint64_t n;

	if (realpath(dir, path) == NULL)
		return 0;
	name = strrchr(path, '/');
	if (name != NULL && strcmp(name, "/archive") == 0) {
		*name = '\0';
		name = strrchr(path, '/');
	}
	if (name == NULL || units_u64(name + 1, &n) < 0 || n > UINT32_MAX)
		return 0;
	*name = '\0';
	name = strrchr(path, '/');
	return name != NULL && strcmp(name, "/groups") == 0 ? (uint32_t)n : 0;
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
	if (group == 0)
		group = group_of_path(dir);
	/* Only the groups in subdirectories have a name. */
	if (group == 0 && note.name[0] == '\0')
		group = 1;
	return is_selected(word, group, note.name);
}

/* Report a missing group, with the names of those that exist. */
static int
report_missing(const char *dir, const char *word, struct errtext *et)
{
	struct replica_dirs list = {0};
	char names[96] = "";
	size_t len = 0;
	const int error = replica_dirs_read(dir, &list, et);

	if (error < 0)
		return error;
	for (size_t i = 0; i < list.count && len < sizeof(names); i++) {
		const char *name = list.dir[i].note.name;

		len += (size_t)snprintf(names + len, sizeof(names) - len,
		    "%s %u%s%s", i == 0 ? "; it has 1," : ",",
		    (unsigned)list.dir[i].group, name[0] != '\0' ? " " : "",
		    name);
	}
	replica_dirs_release(&list);
	if (len >= sizeof(names))
		memcpy(names + sizeof(names) - sizeof("..."), "...",
		    sizeof("..."));
	return errtext(et, -ENOENT,
	    "'%s': the directory has no replica of group '%s'%s", dir, word,
	    names);
}

/* Return true if `path`, an entry of groups/, has files of the group. */
static bool
has_replica(const char *path, const char *entry, const char *word)
{
	struct registry_note note;
	uint64_t n;

	if (entry[0] == '0' || units_u64(entry, &n) < 0 || n < REGISTRY_FIRST ||
	    n > UINT32_MAX)
		return false;
	return is_selected(word, (uint32_t)n,
		   note_read(path, &note) ? note.name : "") &&
	       (data_directory_is_valid(path) || may_have_file(path, "snap"));
}

/*
 * Count the subdirectories that have the group, and store the path of one.
 * Unlike replica_dirs_read(), include replicas that a server would not start,
 * because they may have the last copy of some data.
 */
static int
count_replicas(const char *dir, const char *word, char found[PATH_MAX])
{
	char path[PATH_MAX];
	const struct dirent *e;
	int count = 0;
	DIR *d;

	if ((size_t)snprintf(path, sizeof(path), "%s/groups", dir) >=
		sizeof(path) ||
	    (d = opendir(path)) == NULL)
		return 0;
	while ((e = readdir(d)) != NULL)
		if ((size_t)snprintf(path, sizeof(path), "%s/groups/%s", dir,
			e->d_name) < sizeof(path) &&
		    has_replica(path, e->d_name, word)) {
			memcpy(found, path, sizeof(path));
			count++;
		}
	(void)closedir(d);
	return count;
}

/* Replace `path`, a copy of `dir`, by the directory of the group. */
static int
find_group(
    const char *dir, const char *word, char path[PATH_MAX], struct errtext *et)
{
	int found = count_replicas(dir, word, path);

	/* A removed group can leave a replica with the name of a new group. */
	if (found > 1)
		return errtext(et, -ENOENT,
		    "'%s': %d replicas have the name '%s'; select the group by "
		    "its number",
		    dir, found, word);
	if (found == 0)
		found = is_own_group(dir, word, et);
	if (found == 0)
		return report_missing(dir, word, et);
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
