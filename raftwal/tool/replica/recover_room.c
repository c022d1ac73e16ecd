/*
 * recover_room.c - warn if a recovery can fill a disk.
 */
#include "raftwal/tool/replica/recover_room.h"

#include <fts.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "raftctl/lib/base/text/format_units.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/tool/show/print.h"

static uint64_t
measure_tree(char *path)
{
	char *roots[] = {path, NULL};
	FTS *walk =
	    fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
	uint64_t bytes = 0;
	const FTSENT *e;

	if (walk == NULL)
		return 0;
	while ((e = fts_read(walk)) != NULL)
		if (e->fts_info == FTS_F)
			bytes += (uint64_t)e->fts_statp->st_blocks * 512;
	(void)fts_close(walk);
	return bytes;
}

static void
add_folder(
    struct recover_room *r, const char *dir, const char *part, const char *name)
{
	struct room_disk *d = r->disk;
	char path[PATH_MAX];
	struct statvfs fs;
	struct stat st;

	if ((size_t)snprintf(path, sizeof(path), "%s%s/%s", dir, part, name) >=
		sizeof(path) ||
	    stat(path, &st) < 0 || statvfs(path, &fs) < 0 || fs.f_blocks == 0)
		return;
	while (d < r->disk + r->count && d->device != st.st_dev)
		d++;
	if (d == r->disk + ROOM_DISKS_MAX)
		return;
	if (d == r->disk + r->count)
		r->disk[r->count++] = (struct room_disk){.device = st.st_dev,
		    .dir = dir,
		    .part = part,
		    .free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize};
	d->old_bytes += measure_tree(path);
}

void
room_add(struct recover_room *r, const char *dir, const struct recover_job *job)
{
	static const char *const parts[] = {"", "/" ARCHIVE_VIEW_DIR};

	if (job->role == RECOVER_DONOR || job->done)
		return;
	for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
		add_folder(r, dir, parts[i], "wal");
		add_folder(r, dir, parts[i], "snap");
		/* An interrupted recovery has already moved some files. */
		add_folder(r, dir, parts[i], job->quarantine);
	}
}

void
room_warn(const struct recover_room *r, const struct tool *t)
{
	char left[FORMAT_UNITS_MAX], kept[FORMAT_UNITS_MAX];

	/* The server needs a margin, for its reserve and for new writes. */
	for (const struct room_disk *d = r->disk; d < r->disk + r->count; d++)
		if (d->old_bytes + d->old_bytes / 4 > d->free_bytes)
			tool_warn(t,
			    "the disk of '%s%s' can fill up: it has %s "
			    "free, and gets a copy of the donor's data "
			    "while quarantine/ keeps %s; check "
			    "the donor's data, then move or delete "
			    "quarantine/recover-* in each replica",
			    d->dir, d->part, format_size(d->free_bytes, left),
			    format_size(d->old_bytes, kept));
}
