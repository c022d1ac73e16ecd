/*
 * list_kept_files.c - list the files that can have deleted data, and that no
 * cleaning removes.
 */
#include "raftd/server/children/list_kept_files.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/base/thread.h"
#include "raftd/server/children/group_process.h"
#include "raftd/server/children/replica_files.h"
#include "raftwal/archive/archive_view.h"

#define NAMES_MAX 100 /* a directory with more files is listed as DIR/ and * */
#define WALK_FDS 4

struct known_group {
	uint32_t id;
	bool streams;
};

struct listing {
	char dir[PATH_MAX];
	uint64_t began_ms;
	struct mp_buf files;
	uint32_t count;
	size_t groups;
	struct known_group group[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct listing *finished; /* or NULL */
static bool is_listing;

/* ---- the thread ---------------------------------------------------------- */

static const char *
join(const char *parent, const char *name, char path[PATH_MAX])
{
	if (snprintf(path, PATH_MAX, "%s/%s", parent, name) >= PATH_MAX)
		path[PATH_MAX - 1] = '\0';
	return path;
}

static int
stop_at_file_cb(const char *path, const struct stat *st, int kind)
{
	(void)path;
	(void)st;
	return kind != FTW_D;
}

/* Return true if a path is or contains a file, or cannot be read. */
static bool
may_have_files(const char *path)
{
	const int found = ftw(path, stop_at_file_cb, WALK_FDS);

	return found > 0 || (found < 0 && errno != ENOENT && errno != ENOTDIR);
}

static void
add_file(struct listing *l, uint64_t group, const char *path)
{
	mp_put_map(&l->files, 2);
	mp_put_kv_u64(&l->files, "group", group);
	mp_put_kv_str(&l->files, "path", path + strlen(l->dir) + 1);
	l->count++;
}

/* Return the group of a file, or 0 for all.  Pods set whole replicas aside. */
static uint64_t
find_owner(const char *name, uint64_t group)
{
	if (strncmp(name, "group-", 6) == 0)
		return strtoull(name + 6, NULL, 10);
	return strncmp(name, "server-", 7) == 0 ? 0 : group;
}

static int
is_child(const struct dirent *e)
{
	return strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
}

static int
is_removed_archive(const struct dirent *e)
{
	return strncmp(e->d_name, "removed-", 8) == 0;
}

/* Add the selected entries of a directory, or else the path itself. */
static void
add_entries(struct listing *l, uint64_t group, const char *dir,
    int (*selects)(const struct dirent *))
{
	struct dirent **entry = NULL;
	const int count = scandir(dir, &entry, selects, versionsort);
	const bool is_short = count > NAMES_MAX && selects == is_child;
	char path[PATH_MAX];

	if (count < 0 && selects == is_child && may_have_files(dir))
		add_file(l, group, dir);
	if (is_short)
		add_file(l, group, join(dir, "*", path));
	for (int i = 0; i < count; i++) {
		const uint64_t owner = find_owner(entry[i]->d_name, group);

		if ((!is_short || owner != group) &&
		    may_have_files(join(dir, entry[i]->d_name, path)))
			add_file(l, owner, path);
		free(entry[i]);
	}
	free(entry);
}

static void
add_replica(
    struct listing *l, uint64_t group, const char *dir, bool needs_archive)
{
	char archive[PATH_MAX], path[PATH_MAX];

	add_entries(l, group, join(dir, "quarantine", path), is_child);
	add_entries(
	    l, group, join(dir, ARCHIVE_VIEW_DIR, archive), is_removed_archive);
	for (const char *const *name = group_archive_names; *name != NULL;
	     name++)
		if (!needs_archive || strcmp(*name, "quarantine") == 0)
			add_entries(
			    l, group, join(archive, *name, path), is_child);
}

/* Return true if the archive of a directory may have live records. */
static bool
needs_archive(const struct listing *l, const char *name, const char *dir)
{
	char path[PATH_MAX];
	uint64_t id;

	if (units_u64(name, &id) < 0)
		return false;
	for (size_t i = 0; i < l->groups; i++)
		if (l->group[i].id == id)
			return l->group[i].streams;
	return access(join(dir, REPLICA_IDENTITY, path), F_OK) == 0;
}

static void
listing_free(struct listing *l)
{
	if (l != NULL)
		mp_buf_release(&l->files);
	free(l);
}

/* Make a list.  group_directories_put() reports an unreadable DIR/groups. */
static void *
list_files(void *arg)
{
	struct listing *l = arg, *old;
	char groups[PATH_MAX], path[PATH_MAX];
	struct dirent **entry = NULL;
	const int count = scandir(
	    join(l->dir, GROUPS_DIR, groups), &entry, NULL, versionsort);

	add_replica(l, 1, l->dir, false);
	for (int i = 0; i < count; i++) {
		const char *name = entry[i]->d_name;

		(void)join(groups, name, path);
		if (isdigit((unsigned char)name[0]))
			add_replica(l, strtoull(name, NULL, 10), path,
			    needs_archive(l, name, path));
		free(entry[i]);
	}
	free(entry);
	(void)pthread_mutex_lock(&lock);
	old = finished;
	finished = l;
	is_listing = false;
	(void)pthread_mutex_unlock(&lock);
	listing_free(old);
	return NULL;
}

/* ---- requests ------------------------------------------------------------ */

static bool
begin_listing(const char *dir, const struct plan *plan)
{
	struct listing *l =
	    calloc(1, sizeof(*l) + plan->groups * sizeof(l->group[0]));
	pthread_t thread;

	if (l == NULL)
		return false;
	(void)snprintf(l->dir, sizeof(l->dir), "%s", dir);
	l->began_ms = mono_ms();
	mp_buf_init(&l->files);
	for (size_t i = 0; i < plan->groups; i++)
		l->group[l->groups++] = (struct known_group){
		    plan->group[i].set.group, plan->group[i].streams};
	if (thread_start(&thread, list_files, l) < 0) {
		listing_free(l);
		return false;
	}
	(void)pthread_detach(thread);
	return true;
}

void
kept_files_put(const char *dir, const struct plan *plan, struct mp_buf *b)
{
	(void)pthread_mutex_lock(&lock);
	if (finished == NULL || finished->files.failed) {
		mp_put_nil(b);
	} else {
		mp_put_map(b, 2);
		mp_put_kv_u64(b, "age_ms", mono_ms() - finished->began_ms);
		mp_put_str(b, "files");
		mp_put_array(b, finished->count);
		mp_put_raw(b, finished->files.data, finished->files.len);
	}
	if (!is_listing)
		is_listing = begin_listing(dir, plan);
	(void)pthread_mutex_unlock(&lock);
}
