/*
 * open_snapshot.c - open a snapshot from a file, standard input, a data
 * directory, a server or a bucket.
 */
#include "raftsnap/state/open_snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/lib/program/output/progress_meter.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/bucket/s3.h"
#include "raftsnap/bucket/s3_download.h"
#include "raftsnap/io/backup_groups.h"
#include "raftsnap/io/encode_state.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/io/server_snapshot.h"
#include "raftsnap/state/earlier_state.h"
#include "raftsnap/state/state.h"
#include "raftwal/directory/identity.h"
#include "raftwal/open/data_directory.h"

#define LISTINGS_MAX 10 /* attempts to find a snapshot that still exists */

/* Assume group 1 if a directory has no data. */
static uint32_t
group_of(struct disk *disk)
{
	const uint32_t group = data_directory_group(disk);

	return group != 0 ? group : 1;
}

/*
 * Open a snapshot in a data directory and verify it.  Return -ENOENT if the
 * server has deleted the snapshot in the meantime.
 *
 * To delete an old snapshot, a running server renames the file and truncates it
 * in steps (disk_shorten()).  This function locks the file with flock(2), so
 * that the server does not truncate the file while it is read.
 */
static int
open_valid(struct tool_input *in, struct disk *disk, const char *path,
    struct errtext *et)
{
	int error;

	in->fd = open(in->path, O_RDONLY | O_CLOEXEC);
	if (in->fd < 0)
		return errtext(
		    et, -errno, "cannot open the file: %s", strerror(errno));
	(void)flock(in->fd, LOCK_SH | LOCK_NB);
	error = snap_load(disk, path, NULL, NULL, NULL, NULL, et);
	if (error == -EBADMSG && access(in->path, F_OK) < 0)
		error = -ENOENT;
	if (error < 0) {
		(void)close(in->fd);
		in->fd = -1;
	}
	return error;
}

/*
 * Open the newest valid snapshot, and set *index to its last entry.  Return
 * -ENOENT if there are no snapshots, or if the server deleted them all after
 * they were listed.
 */
static int
open_newest_listed(struct tool_input *in, struct disk *disk, const char *dir,
    int *seen, uint64_t *index)
{
	struct snap_file file[SNAP_FILES_MAX];
	struct errtext et = {""};
	int n = snap_list(disk, group_of(disk), file, SNAP_FILES_MAX);
	int error = n < 0 ? n : -ENOENT;
	bool is_newest = true;

	*seen = n;
	for (int i = 0; i < n; i++) {
		if ((size_t)snprintf(in->path, sizeof(in->path), "%s/%s", dir,
			file[i].path) >= sizeof(in->path))
			return -ENAMETOOLONG;
		error = open_valid(in, disk, file[i].path, &et);
		if (error == 0 && !is_newest)
			fprintf(stderr,
			    "raftsnap: using the older snapshot '%s'\n",
			    in->path);
		if (error == 0) {
			*index = file[i].index;
			break;
		}
		is_newest &= error == -ENOENT;
		if (error != -ENOENT)
			fprintf(
			    stderr, "raftsnap: '%s': %s\n", in->path, et.text);
		/* After a read error, do not fall back to an older snapshot,
		 * because this one may be intact. */
		if (error != -ENOENT && error != -EBADMSG)
			break;
	}
	return error;
}

/*
 * Return the exit status for a failure to open a file.  The usual cause is a
 * wrong file name, which counts as an input error, not as an I/O error.
 */
static int
open_error_status(int error)
{
	return error == -ENOENT || error == -ENOTDIR || error == -EACCES
		   ? TOOL_INPUT
		   : TOOL_IO;
}

/* Return 0 or -errno, like open_newest_listed(). */
static int
open_newest(
    struct tool_input *in, struct disk *disk, const char *dir, uint64_t *index)
{
	struct stat st;
	int error = -ENOENT, seen = 1;

	/* The server may have replaced all listed snapshots while they were
	 * being verified.  List them again. */
	for (int i = 0; i < LISTINGS_MAX && error == -ENOENT && seen > 0; i++)
		error = open_newest_listed(in, disk, dir, &seen, index);
	if (error == 0 && fstat(in->fd, &st) == 0)
		in->total = (uint64_t)st.st_size;
	return error;
}

/*
 * Reconstruct the state of a moment in memory, and return an exit status.  Set
 * *is_damaged if necessary entries are damaged or missing.
 */
static int
open_moment(struct tool_input *in, struct disk *disk, const char *dir,
    const struct moment *at, bool *is_damaged)
{
	struct errtext et = {""};
	struct identity who;
	struct state s;
	int error;

	meter_begin("replay", 0);
	if (identity_read(disk, &who, NULL) == 0 && who.streams)
		error = errtext(&et, -EINVAL,
		    "this is a stream group: --at works only with keys");
	else
		error = earlier_state_load(disk, group_of(disk), at, &s, &et);
	meter_end();
	*is_damaged = error == -EBADMSG || error == -ENOENT;
	if (error < 0) {
		const int status = snaptool_fail(error, dir, et.text);

		return error == -EBUSY ? TOOL_BUSY : status;
	}
	if (et.text[0] != '\0')
		fprintf(stderr, "raftsnap: '%s': %s\n", dir, et.text);
	in->total = 0;
	in->replayed = encoder_new(s.fsm, &s.meta);
	if (in->replayed != NULL)
		s.fsm = NULL;
	state_release(&s);
	return in->replayed != NULL ? TOOL_OK
				    : snaptool_fail(-ENOMEM, dir, NULL);
}

static int
stop_listing(void *ctx, const char *name)
{
	(void)ctx, (void)name;
	return 1;
}

/*
 * Return true if the directory has a log of keys, or must have one.  A restored
 * directory gets its log at the first start.
 */
static bool
has_log_of_keys(struct disk *disk)
{
	struct identity who = {0};

	(void)identity_read(disk, &who, NULL);
	return !who.streams &&
	       (who.boot > 0 ||
		   disk->ops->list(disk->ctx, "wal", stop_listing, NULL) > 0);
}

/* Open the newest snapshot.  Without --newest, add the rest of the log. */
static int
open_current(struct tool_input *in, struct disk *disk, const char *dir)
{
	static const struct moment end = {.kind = MOMENT_END};
	const bool replays = !snaptool.newest && has_log_of_keys(disk);
	bool is_damaged;
	uint64_t index = 0;
	int status, error = open_newest(in, disk, dir, &index);

	if (error < 0 && !(replays && error == -ENOENT))
		return snaptool_fail(error, dir,
		    error == -ENOENT	? "no snapshot found"
		    : error == -EBADMSG ? "no valid snapshot found"
					: NULL);
	if (error == 0 &&
	    (!replays || earlier_state_is_last(disk, group_of(disk), index))) {
		in->name = in->path;
		return TOOL_OK;
	}
	snaptool_close(in);
	in->fd = -1;
	status = open_moment(in, disk, dir, &end, &is_damaged);
	if (is_damaged && error == 0)
		fprintf(stderr,
		    "raftsnap: use another server's directory, or accept the "
		    "loss of writes: --newest omits the log, and --dir with "
		    "--at index:N omits its end\n");
	return status;
}

static int
open_file(struct tool_input *in, const char *path)
{
	struct stat st;
	int error;

	in->fd = open(path, O_RDONLY | O_CLOEXEC);
	if (in->fd < 0) {
		error = -errno;
		fprintf(stderr, "raftsnap: cannot open '%s': %s\n", path,
		    strerror(-error));
		return open_error_status(error);
	}
	if (fstat(in->fd, &st) == 0 && S_ISREG(st.st_mode))
		in->total = (uint64_t)st.st_size;
	return TOOL_OK;
}

bool
snaptool_is_dir(const char *name)
{
	struct stat st;

	return strcmp(name, "-") != 0 && !s3_is(name) && stat(name, &st) == 0 &&
	       S_ISDIR(st.st_mode);
}

int
snaptool_open_dir(struct tool_input *in, const char *dir, const char *group)
{
	struct data_directory d;
	struct errtext et = {""};
	const bool at_moment =
	    dir == snaptool.dir && snaptool.at.kind != MOMENT_NOW;
	bool is_damaged;
	int status, error = data_directory_open(dir, group, false, &d, &et);

	*in = (struct tool_input){.name = dir, .fd = -1};
	if (error < 0) {
		fprintf(stderr, "raftsnap: %s\n", et.text);
		return open_error_status(error);
	}
	status = at_moment ? open_moment(
				 in, &d.disk, d.path, &snaptool.at, &is_damaged)
			   : open_current(in, &d.disk, d.path);
	data_directory_close(&d);
	return status;
}

/*
 * Read the first bytes, which show whether the file is a backup.  Keep these
 * bytes, because a pipe delivers them only once.  Read in a loop, because the
 * writer of the pipe may be slow.
 */
static int
read_head(struct tool_input *in)
{
	int64_t n = 1;

	while (n != 0 && in->head_len < sizeof(in->head) &&
	       backup_may_be(in->head, in->head_len) && snaptool_signal == 0) {
		n = snaptool_get_source(in, in->head + in->head_len,
		    sizeof(in->head) - in->head_len);
		if (n > 0)
			in->head_len += (size_t)n;
		else if (n < 0 && n != -EINTR)
			return snaptool_input_fail(in, (int)n, NULL);
		meter_poke();
	}
	in->is_backup = in->head_len == sizeof(in->head) && backup_is(in->head);
	if (in->is_backup || snaptool.group == NULL)
		return TOOL_OK;
	/* save writes a single snapshot if a cluster has only group 1. */
	in->must_be_first = strcmp(snaptool.group, "1") == 0;
	if (in->must_be_first)
		return TOOL_OK;
	fprintf(stderr,
	    "raftsnap: '%s' is a snapshot of one group: --group can be used "
	    "only with backups, servers and data directories\n",
	    in->name);
	return TOOL_USAGE;
}

static int
open_stream(struct tool_input *in)
{
	int status = TOOL_OK;

	if (strcmp(in->name, "-") == 0)
		in->fd = STDIN_FILENO;
	else if (s3_is(in->name))
		status = s3_download_open(in->name, &in->object, &in->total);
	else
		status = open_file(in, in->name);
	return status == TOOL_OK ? read_head(in) : status;
}

int
snaptool_open_whole(const char *name, struct tool_input *in)
{
	const char *dir = name == NULL ? snaptool.dir : name;
	int status;

	memset(in, 0, sizeof(*in));
	in->fd = -1;
	in->name = name != NULL ? name : dir != NULL ? dir : snaptool.server;
	if (name == NULL && dir == NULL)
		return download_open(snaptool.server, snaptool.group, 0,
		    &in->remote, &in->total);
	if (name == NULL || snaptool_is_dir(name))
		return snaptool_open_dir(in, dir, snaptool.group);
	status = open_stream(in);
	return status == TOOL_OK && in->is_backup && snaptool.group != NULL
		   ? backup_find_group(in)
		   : status;
}

int
snaptool_open(const char *name, struct tool_input *in)
{
	int status = snaptool_open_whole(name, in);

	return status == TOOL_OK && in->is_backup && snaptool.group == NULL
		   ? backup_find_group(in)
		   : status;
}

int
state_load(const char *name, struct state *s)
{
	struct tool_input in;
	int status = snaptool_open(name, &in);

	if (status == TOOL_OK)
		status = state_read(&in, s);
	snaptool_close(&in);
	return status;
}
