/*
 * archive.c - keep old log segments and snapshots of a server.
 */
#include "raftwal/snapshot/archive.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/archive/archive_view.h"

/* A file is renamed to this name, and then deleted in steps. */
#define DELETING ARCHIVE_VIEW_DIR "/leaving"
/* Prefix of the name of an unfinished copy: coming-wal, coming-snap. */
#define COPYING ARCHIVE_VIEW_DIR "/coming-"
#define STEP_MAX (16u << 20) /* bytes to delete per step */
#define YIELD_MAX (64u << 20)

static const char *const places[] = {"wal", "snap"};

static int
file_size(struct disk *d, const char *path, uint64_t *size)
{
	struct disk_file *f;
	int error = d->ops->open(d->ctx, path, DISK_READ, &f);

	*size = 0;
	if (error < 0)
		return error;
	error = d->ops->size(d->ctx, f, size);
	d->ops->close(d->ctx, f);
	return error;
}

static int
make_dirs(struct disk *d)
{
	int error = disk_mkdir(d, ARCHIVE_VIEW_DIR);

	for (int i = 0; i < 2 && error == 0; i++) {
		char path[SNAP_PATH_LEN];

		(void)snprintf(
		    path, sizeof(path), ARCHIVE_VIEW_DIR "/%s", places[i]);
		error = disk_mkdir(d, path);
	}
	return error;
}

/* ---- content of the archive -------------------------------------------- */

struct listing {
	struct archive *archive;
	const char *place;
	uint64_t bytes;
	/* the oldest segment and snapshot */
	uint64_t segment;
	struct snap_file snap; /* index 0: none */
};

static int
add_file_size(void *arg, const char *name)
{
	struct listing *l = arg;
	char path[2 * SNAP_PATH_LEN];
	uint64_t size;

	(void)snprintf(
	    path, sizeof(path), ARCHIVE_VIEW_DIR "/%s/%.90s", l->place, name);
	if (file_size(&l->archive->disk, path, &size) == 0)
		l->bytes += size;
	return 0;
}

/* Add up the sizes of the files.  After an error, the sum is too low. */
static int
measure(struct archive *a, uint64_t *bytes)
{
	struct listing l = {.archive = a};
	int error = 0;

	for (int i = 0; i < 2 && error == 0; i++) {
		char path[SNAP_PATH_LEN];

		l.place = places[i];
		(void)snprintf(
		    path, sizeof(path), ARCHIVE_VIEW_DIR "/%s", l.place);
		error = a->disk.ops->list(a->disk.ctx, path, add_file_size, &l);
	}
	*bytes = l.bytes;
	return error;
}

void
archive_keep_empty(struct archive *a, uint64_t segment, uint64_t index)
{
	uint64_t bytes;

	/* An operator may have deleted the files, or their directories. */
	if (a->keeps_all || make_dirs(&a->disk) < 0 || measure(a, &bytes) < 0 ||
	    bytes > 0)
		return;
	a->bytes = 0;
	a->first_segment = segment;
	a->first_index = index;
}

static bool
is_unwanted(const struct archive *a, const char *path)
{
	unsigned long long segment;
	struct snap_file f;

	if (sscanf(path, "wal/%16llx.wal", &segment) == 1)
		return segment < a->first_segment;
	return strncmp(path, "snap/", 5) == 0 && snap_name(path + 5, &f) &&
	       f.index < a->first_index;
}

int
archive_open(
    struct archive *a, const struct disk *disk, uint32_t group, uint64_t limit)
{
	uint64_t size;
	int error;

	*a = (struct archive){.disk = *disk, .group = group, .limit = limit};
	error = make_dirs(&a->disk);
	if (error == 0)
		error = measure(a, &a->bytes);
	/* Find out whether the archive is on another file system.  If so,
	 * rename() fails with EXDEV even if the source does not exist. */
	a->is_other_fs = disk->ops->rename(disk->ctx, ARCHIVE_VIEW_DIR "-probe",
			     ARCHIVE_VIEW_DIR "/probe") == -EXDEV;
	/* The server may have stopped during a deletion. */
	a->deleting = file_size(&a->disk, DELETING, &size) == 0;
	return error;
}

/*
 * Free the unused end of an archived segment.  Otherwise the copies of records
 * could need more space than their originals free.  An error only wastes space.
 */
static void
free_tail(const struct archive *a, const char *path, uint64_t end)
{
	if (a->keeps_all && a->disk.ops->free_tail != NULL)
		(void)a->disk.ops->free_tail(a->disk.ctx, path, end);
}

/* ---- copying ----------------------------------------------------------- */

/*
 * Copy up to `max` bytes, starting at offset `at`, and sync them.  Return the
 * number of bytes, or 0 at the end of the file.  The same thread also writes
 * the log, so log writes must wait during this call.
 */
static int64_t
copy_part(struct archive *a, const char *from, const char *to, uint64_t at,
    size_t max)
{
	const struct disk_ops *ops = a->disk.ops;
	struct disk_file *in, *out = NULL;
	uint8_t *buf = malloc(max);
	int64_t n;
	int error;

	if (buf == NULL)
		return -ENOMEM;
	n = ops->open(a->disk.ctx, from, DISK_READ, &in);
	if (n == 0) {
		n = ops->read(a->disk.ctx, in, buf, max, at);
		ops->close(a->disk.ctx, in);
	}
	if (n >= 0) {
		error = ops->open(a->disk.ctx, to,
		    at == 0 ? DISK_WRITE | DISK_CREATE : DISK_WRITE, &out);
		if (error == 0)
			error =
			    ops->write(a->disk.ctx, out, buf, (size_t)n, at);
		if (error == 0)
			error = ops->sync(a->disk.ctx, out);
		if (out != NULL)
			ops->close(a->disk.ctx, out);
		n = error < 0 ? error : n;
	}
	free(buf);
	return n;
}

/*
 * Rename a finished copy to its final name, so that readers of the archive can
 * find it.  Then delete the original.
 */
static int
copy_end(struct archive *a, const char *from, const char *copy_path)
{
	const struct disk_ops *ops = a->disk.ops;
	char to[2 * SNAP_PATH_LEN], dir[SNAP_PATH_LEN];
	int len = (int)strcspn(from, "/"), error;

	(void)snprintf(to, sizeof(to), ARCHIVE_VIEW_DIR "/%s", from);
	(void)snprintf(dir, sizeof(dir), ARCHIVE_VIEW_DIR "/%.*s", len, from);
	/* Sync the directory first, because earlier files were copied under the
	 * same temporary name.  Without the sync, a crash could leave an
	 * earlier file under the new name. */
	error = ops->sync_dir(a->disk.ctx, ARCHIVE_VIEW_DIR);
	if (error == 0)
		error = ops->rename(a->disk.ctx, copy_path, to);
	if (error == 0)
		error = ops->sync_dir(a->disk.ctx, dir);
	if (error == 0)
		error = ops->unlink(a->disk.ctx, from);
	if (error == 0)
		error = ops->sync_dir(
		    a->disk.ctx, dir + strlen(ARCHIVE_VIEW_DIR) + 1);
	if (error == 0)
		free_tail(a, to, 0);
	return error;
}

static bool free_space(struct archive *);

/*
 * Copy the next part of a file to the archive, starting at offset *at.  Return
 * 1 if there is more to copy.  Return 0 when the copy is complete and the
 * original is deleted.
 */
static int
copy_step(struct archive *a, const char *path, uint64_t *at)
{
	char copy_path[2 * SNAP_PATH_LEN];
	int64_t n;
	int error;

	(void)snprintf(copy_path, sizeof(copy_path), COPYING "%.*s",
	    (int)strcspn(path, "/"), path);
	do {
		/* An operator may have deleted the whole archive. */
		if (*at == 0) {
			(void)make_dirs(&a->disk);
			(void)a->disk.ops->unlink(a->disk.ctx, copy_path);
		}
		n = copy_part(a, path, copy_path, *at, DISK_PART_LEN);
	} while ((n == -ENOSPC || n == -EDQUOT) && free_space(a));
	if (n > 0) {
		*at += (uint64_t)n;
		return 1;
	}
	error = n < 0 ? (int)n : copy_end(a, path, copy_path);
	if (error < 0)
		(void)a->disk.ops->unlink(a->disk.ctx, copy_path);
	else
		a->bytes += *at;
	return error;
}

int
archive_take_step(struct archive *a, const char *path)
{
	uint64_t size;
	int more;

	if (!a->is_other_fs || is_unwanted(a, path))
		return archive_take(a, path, 0);
	if (strcmp(a->copying, path) != 0) {
		/* Do not start this copy until the previous copy is finished or
		 * its source file has been deleted. */
		if (a->copying[0] != '\0' &&
		    file_size(&a->disk, a->copying, &size) == 0)
			return 1;
		(void)snprintf(a->copying, sizeof(a->copying), "%s", path);
		a->copied = 0;
	}
	more = copy_step(a, path, &a->copied);
	if (more <= 0)
		a->copying[0] = '\0';
	return more;
}

/* ---- moving files to the archive --------------------------------------- */

int
archive_take(void *archive, const char *path, uint64_t end)
{
	struct archive *a = archive;
	const struct disk_ops *ops = a->disk.ops;
	char to[2 * SNAP_PATH_LEN], dir[SNAP_PATH_LEN];
	uint64_t size, had, at = 0;
	int len = (int)strcspn(path, "/"), error;

	if (is_unwanted(a, path)) {
		(void)snprintf(dir, sizeof(dir), "%.*s", len, path);
		error = ops->unlink(a->disk.ctx, path);
		return error < 0 ? error : ops->sync_dir(a->disk.ctx, dir);
	}
	while (a->is_other_fs) {
		error = copy_step(a, path, &at);
		if (error <= 0)
			return error;
	}
	(void)snprintf(to, sizeof(to), ARCHIVE_VIEW_DIR "/%s", path);
	(void)snprintf(dir, sizeof(dir), ARCHIVE_VIEW_DIR "/%.*s", len, path);
	(void)file_size(&a->disk, path, &size);
	/* After a crash, the archive may already contain the file. */
	(void)file_size(&a->disk, to, &had);
	error = ops->rename(a->disk.ctx, path, to);
	if (error == -ENOENT) {
		/* An operator has deleted the whole archive. */
		a->bytes = 0;
		error = make_dirs(&a->disk);
		if (error == 0)
			error = ops->rename(a->disk.ctx, path, to);
	}
	if (error < 0)
		return error;
	a->bytes += size - had;
	/* Sync the destination directory first.  A crash then leaves the file
	 * in one of the two directories or in both. */
	error = ops->sync_dir(a->disk.ctx, dir);
	if (error == 0)
		error = ops->sync_dir(
		    a->disk.ctx, dir + strlen(ARCHIVE_VIEW_DIR) + 1);
	if (error == 0)
		free_tail(a, to, end);
	return error;
}

/* ---- deletion ---------------------------------------------------------- */

static int
find_oldest_file(void *arg, const char *name)
{
	struct listing *l = arg;
	struct snap_file f;
	unsigned long long number;

	if (l->place == places[0]) {
		if (l->segment == 0 && sscanf(name, "%16llx.wal", &number) == 1)
			l->segment = number;
	} else if (snap_name(name, &f) && f.group == l->archive->group &&
		   (l->snap.index == 0 || f.index < l->snap.index)) {
		l->snap = f;
	}
	return 0;
}

/* Find the oldest file.  Return -ENOENT if the archive is empty. */
static int
find_oldest(struct archive *a, char path[SNAP_PATH_LEN])
{
	struct archive_view past = {
	    .under = a->disk, .archived_only = true, .last = UINT64_MAX};
	struct disk disk = archive_view_disk(&past);
	struct listing l = {.archive = a};
	uint64_t index = 0;
	int error = 0;

	for (int i = 0; i < 2 && error == 0; i++) {
		l.place = places[i];
		error = disk.ops->list(disk.ctx, l.place, find_oldest_file, &l);
	}
	if (error == 0 && l.segment != 0)
		error = archive_view_first(&past, a->group, l.segment, &index);
	if (error < 0)
		return error;
	/* If the entries that follow the oldest snapshot are missing, delete
	 * that snapshot first, because it is useless. */
	if (l.snap.index != 0 && (l.segment == 0 || l.snap.index + 1 < index))
		(void)snprintf(path, SNAP_PATH_LEN, ARCHIVE_VIEW_DIR "/%.80s",
		    l.snap.path);
	else if (l.segment != 0)
		(void)snprintf(path, SNAP_PATH_LEN,
		    ARCHIVE_VIEW_DIR "/wal/%016llx.wal",
		    (unsigned long long)l.segment);
	else
		return -ENOENT;
	return 0;
}

/*
 * Do the next step in deleting the oldest file of the archive.  Return 1 if
 * more steps are necessary, and 0 when the deletion is complete.
 */
static int
delete_step(struct archive *a)
{
	char path[SNAP_PATH_LEN];
	uint64_t size, left = 0;
	int error = 0;

	if (!a->deleting) {
		error = find_oldest(a, path);
		if (error == 0)
			error = file_size(&a->disk, path, &size);
		if (error == 0)
			error =
			    a->disk.ops->rename(a->disk.ctx, path, DELETING);
		if (error < 0)
			return error;
		a->bytes -= size < a->bytes ? size : a->bytes;
		a->deleting = true;
	}
	error = disk_shorten(&a->disk, DELETING, STEP_MAX, &left);
	/* Sync the directory before the next file is renamed to DELETING.
	 * Otherwise a crash could undo this deletion but not the next one, and
	 * leave a gap in the log. */
	if (error == 0 && left == 0)
		error = a->disk.ops->sync_dir(a->disk.ctx, ARCHIVE_VIEW_DIR);
	a->deleting = error < 0 || left > 0;
	return error < 0 ? error : a->deleting;
}

int
archive_trim(struct archive *a)
{
	int more;

	if (!a->deleting && a->bytes <= a->limit)
		return 0;
	more = delete_step(a);
	/* An operator may have deleted all files.  That is not an error. */
	if (more == -ENOENT)
		a->bytes = more = 0;
	return more < 0 ? more : more > 0 || a->bytes > a->limit;
}

static bool
free_space(struct archive *a)
{
	uint64_t part = a->bytes / 4 < YIELD_MAX ? a->bytes / 4 : YIELD_MAX;
	uint64_t leave = a->bytes - part;
	bool any = false;
	int more;

	if (a->keeps_all)
		return false;
	do {
		more = delete_step(a);
		any |= more == 0;
	} while (more > 0 || (more == 0 && a->bytes > leave));
	return any;
}

bool
archive_yield(void *archive)
{
	struct archive *a = archive;

	return !a->is_other_fs && free_space(a);
}
