/*
 * create_directories.c - raftsnap restore: create the data directories of a new
 * cluster.  After any error, remove all new directories.
 *
 * A server may start in one of the directories at any time.  Each directory is
 * therefore locked before it is checked.  The locks are held until all
 * directories are complete, or until all changes are undone.  The program
 * removes only files that it has created itself.
 */
#include "raftsnap/restore/create_directories.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/base/write_file.h"
#include "raftsnap/state/json.h"
#include "raftsnap/state/state.h"
#include "raftwal/directory/identity.h"
#include "raftwal/file/owner.h"

#define GROUPS "groups"

struct newdir {
	char path[4096];
	uint64_t id;
	bool existed;
	bool locked;
	struct disk disk; /* valid while locked */
};

struct new_directories {
	/* parent directory; NULL unless this run created it */
	const char *parent;
	json_t *reports; /* output to print after success */
	unsigned count;
	struct newdir dir[TOOL_MEMBERS_MAX];
};

/*
 * Return true if the check for an empty directory ignores the file `name`.  The
 * check ignores lost+found, because a new volume contains that directory.  It
 * ignores LOCK, because a server leaves that file if it exits early during its
 * first start.
 */
static bool
is_ignored_name(const char *name)
{
	static const char *const names[] = {".", "..", "lost+found", "LOCK"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (strcmp(name, names[i]) == 0)
			return true;
	return false;
}

int
directories_check(const char *dir)
{
	DIR *d = opendir(dir);
	struct dirent *e;
	int error = 0;

	if (d == NULL)
		return errno == ENOENT ? 0 : -errno;
	while ((e = readdir(d)) != NULL)
		if (!is_ignored_name(e->d_name))
			error = -ENOTEMPTY;
	(void)closedir(d);
	return error;
}

/*
 * Sync the parent of a directory, so that the name of the directory is durable.
 * Ignore errors if the directory already existed, because this process may have
 * no access to the parent.
 */
static int
sync_name(const char *dir, bool made)
{
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), up = -1;
	int error = 0;

	if (fd >= 0)
		up = openat(fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (up < 0 || fsync(up) < 0)
		error = -errno;
	if (up >= 0)
		(void)close(up);
	if (fd >= 0)
		(void)close(fd);
	return made ? error : 0;
}

static int
report_failure(int error, const char *path, const char *why)
{
	if (error != -EROFS && snaptool_cannot_sync(-error))
		why = "the file system cannot sync a directory, which a server "
		      "needs: restore to a local disk";
	return snaptool_output_fail(error, path, why);
}

static int
newdir_open(struct newdir *n, struct errtext *et)
{
	int error;

	n->existed = access(n->path, F_OK) == 0;
	error = disk_real_open_stopped(n->path, true, &n->disk, et);
	if (error < 0)
		return error;
	error = directories_check(n->path);
	if (error < 0) {
		/* Keep the files, because this program has not created them. */
		disk_real_close(&n->disk);
		return error;
	}
	n->locked = true;
	error = sync_name(n->path, !n->existed);
	return error < 0
		   ? errtext(et, error, "cannot sync the parent directory")
		   : 0;
}

/*
 * Write the identity file.  Call this last, because a directory without this
 * file counts as new.  `base` is NULL unless the group is a stream group.
 */
static int
write_identity(struct disk *disk, uint64_t id, const struct snap_meta *meta,
    const struct snap_meta *base, struct errtext *et)
{
	struct identity who = {.id = id, .format = IDENTITY_FORMAT};

	if (base != NULL) {
		who.streams = true;
		who.kept = base->index;
		who.kept_term = base->term;
	}
	memcpy(who.cluster, meta->cluster, sizeof(who.cluster));
	if (getrandom(who.uuid, sizeof(who.uuid), 0) != sizeof(who.uuid))
		return errtext(et, -EIO, "cannot get random numbers");
	return identity_write(disk, &who, et);
}

/* Write the files of a key-value group to its directory. */
static int
write_state(
    struct disk *disk, uint64_t id, const struct state *s, struct errtext *et)
{
	struct snap_sum sum;
	int error = snap_save(
	    disk, &s->meta, 0, state_fill, (void *)(uintptr_t)s, &sum);

	return error < 0 ? error : write_identity(disk, id, &s->meta, NULL, et);
}

/*
 * Create the directory of an additional group (not group 1).  Use the same
 * layout as raftd, see raftd/server/children/group_process.h.
 */
static int
open_replica(struct newdir *n, const struct registry_group *g,
    struct new_replica *r, struct errtext *et)
{
	struct registry_note note = {.born = g->born, .member = n->id};
	char text[REGISTRY_NOTE_MAX];
	int error = disk_mkdir(&n->disk, GROUPS);

	r->id = n->id;
	(void)snprintf(
	    r->path, sizeof(r->path), "%s/" GROUPS "/%u", n->path, g->id);
	if (error == 0)
		error = disk_real_open_stopped(r->path, true, &r->disk, et);
	if (error < 0)
		return error;
	memcpy(note.name, g->name, sizeof(note.name));
	error = disk_replace(
	    &r->disk, REGISTRY_NOTE, text, registry_print_note(&note, text));
	if (error == 0)
		error = sync_name(r->path, true);
	if (error < 0)
		disk_real_close(&r->disk);
	return error;
}

static void
unlink_in(const struct newdir *n, const char *name)
{
	char path[sizeof(n->path) + 16];

	(void)snprintf(path, sizeof(path), "%s/%s", n->path, name);
	if (unlink(path) < 0 && errno != ENOENT)
		(void)rmdir(path);
}

static int
remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)st;
	(void)type;
	(void)ftw;
	(void)remove(path);
	return 0;
}

/*
 * Remove all files after a failure, so that no server can start with an
 * incomplete directory.
 */
static void
newdir_undo(struct newdir *n)
{
	char path[sizeof(n->path) + 16];
	struct dirent *e;
	DIR *d;

	(void)snprintf(path, sizeof(path), "%s/snap", n->path);
	unlink_in(n, "identity");
	d = opendir(path);
	while (d != NULL && (e = readdir(d)) != NULL)
		if (e->d_name[0] != '.')
			(void)unlinkat(dirfd(d), e->d_name, 0);
	if (d != NULL)
		(void)closedir(d);
	unlink_in(n, "snap");
	/* The directory was empty and is locked, so this program created
	 * everything in it. */
	(void)snprintf(path, sizeof(path), "%s/" GROUPS, n->path);
	(void)nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS);
	if (n->existed)
		return;
	/* Remove LOCK only together with the directory, because a server may
	 * have just opened LOCK and would then lock a deleted file. */
	unlink_in(n, "LOCK");
	(void)rmdir(n->path);
}

static void
add_report(struct new_directories *ds, const char *path, uint64_t id,
    const struct snap_meta *m, uint64_t keys)
{
	(void)json_array_append_new(ds->reports,
	    json_pack("{s:o,s:I,s:I,s:o,s:I,s:I,s:I,s:I,s:o,s:b}", "dir",
		jsontext_string(path), "id", (json_int_t)id, "group",
		(json_int_t)m->group, "cluster",
		jsontext_hex(m->cluster, SNAP_ID_LEN), "index",
		(json_int_t)m->index, "term", (json_int_t)m->term, "rev",
		(json_int_t)m->rev, "keys", (json_int_t)keys, "digest",
		jsontext_hex(m->digest, sizeof(m->digest)), "ok", 1));
}

/* Write a key-value group to one directory.  Return an exit status. */
static int
write_store(struct new_directories *ds, struct disk *disk, const char *path,
    uint64_t id, const struct state *s)
{
	struct errtext et = {""};
	struct kv_stat kv;
	int error;

	meter_begin("restore", 0);
	error = write_state(disk, id, s, &et);
	meter_end();
	if (error < 0)
		return report_failure(error, path, et.text);
	kv_stat(s->fsm, &kv);
	add_report(ds, path, id, &s->meta, kv.keys);
	return TOOL_OK;
}

static int
make_parent(const char *dir, bool *made)
{
	int error;

	*made = owner_mkdir_data(dir) == 0;
	error = *made || errno == EEXIST ? sync_name(dir, *made) : -errno;
	if (error == 0)
		return TOOL_OK;
	(void)report_failure(error, dir, NULL);
	return TOOL_CREATE;
}

static int
open_directories(struct new_directories *ds)
{
	struct errtext et = {""};
	int error;

	for (unsigned i = 0; i < ds->count; i++) {
		error = newdir_open(&ds->dir[i], &et);
		if (error < 0)
			return report_failure(error, ds->dir[i].path, et.text);
	}
	return TOOL_OK;
}

int
directories_open(const char *dir, const uint64_t *ids, unsigned count,
    bool below, struct new_directories **out)
{
	struct new_directories *ds = calloc(1, sizeof(*ds));
	bool made = false;
	int status = TOOL_OK;

	if (ds == NULL)
		return snaptool_fail(-ENOMEM, dir, NULL);
	ds->reports = json_array();
	ds->count = count;
	for (unsigned i = 0; i < count; i++) {
		struct newdir *n = &ds->dir[i];

		n->id = ids[i];
		if (below)
			(void)snprintf(n->path, sizeof(n->path), "%s/%llu", dir,
			    (unsigned long long)ids[i]);
		else
			(void)snprintf(n->path, sizeof(n->path), "%s", dir);
	}
	if (below)
		status = make_parent(dir, &made);
	ds->parent = made ? dir : NULL;
	if (status == TOOL_OK)
		status = open_directories(ds);
	*out = ds;
	return status;
}

int
directories_write(struct new_directories *ds, const struct state *s)
{
	int status = TOOL_OK;

	for (unsigned i = 0; i < ds->count && status == TOOL_OK; i++) {
		struct newdir *n = &ds->dir[i];

		status = write_store(ds, &n->disk, n->path, n->id, s);
	}
	return status;
}

int
directories_open_replicas(struct new_directories *ds,
    const struct registry_group *g, const bool *has,
    struct new_replica r[TOOL_MEMBERS_MAX], unsigned *count)
{
	struct errtext et = {""};
	int error;

	*count = 0;
	for (unsigned i = 0; i < ds->count; i++) {
		if (!has[i])
			continue;
		error = open_replica(&ds->dir[i], g, &r[*count], &et);
		if (error < 0)
			return report_failure(error, r[*count].path, et.text);
		++*count;
	}
	return TOOL_OK;
}

int
directories_write_group(struct new_directories *ds, const struct state *s,
    const struct registry_group *g, const bool *has)
{
	struct new_replica r[TOOL_MEMBERS_MAX];
	unsigned count;
	int status = directories_open_replicas(ds, g, has, r, &count);

	for (unsigned i = 0; i < count; i++) {
		if (status == TOOL_OK)
			status =
			    write_store(ds, &r[i].disk, r[i].path, r[i].id, s);
		disk_real_close(&r[i].disk);
	}
	return status;
}

int
directories_finish_stream(struct new_directories *ds, struct new_replica *r,
    const struct snap_meta *base, const struct snap_meta *last)
{
	struct errtext et = {""};
	const int error = write_identity(&r->disk, r->id, last, base, &et);

	if (error < 0)
		return report_failure(error, r->path, et.text);
	add_report(ds, r->path, r->id, last, 0);
	return TOOL_OK;
}

void
directories_close(struct new_directories *ds, int status)
{
	json_t *line;
	size_t i;

	if (ds == NULL)
		return;
	json_array_foreach(ds->reports, i, line) if (status == TOOL_OK)
	    json_print(json_incref(line));
	json_decref(ds->reports);
	for (i = 0; i < ds->count; i++) {
		if (!ds->dir[i].locked)
			continue;
		if (status != TOOL_OK)
			newdir_undo(&ds->dir[i]);
		disk_real_close(&ds->dir[i].disk);
	}
	if (status != TOOL_OK && ds->parent != NULL)
		(void)rmdir(ds->parent);
	if (status == TOOL_OK && owner_missed())
		fprintf(stderr, "raftsnap: " OWNER_MISSED "\n");
	free(ds);
}
