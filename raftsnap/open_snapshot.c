/*
 * open_snapshot.c - open and read a snapshot from a file, standard input, a
 * data directory, a server or a bucket.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftsnap/snaptool.h"
#include "raftwal/log/wal.h"

#define GROUP_DEFAULT 1 /* group to assume if a directory has no data */
#define LISTINGS_MAX 10 /* attempts to find a snapshot that still exists */

bool
snaptool_has_source(void)
{
	return snaptool.dir != NULL || snaptool.server != NULL;
}

static int
set_group_of_name(void *group, const char *name)
{
	struct snap_file f;

	if (snap_name(name, &f))
		*(uint32_t *)group = f.group;
	return 0;
}

/*
 * Store the record's group number in *group.  Return 1, so that the caller
 * stops after the first log record.
 */
static int
set_group_of_record(const struct record *r, void *group)
{
	*(uint32_t *)group = r->group;
	return 1;
}

/*
 * Return the number of the Raft group whose data is in this directory.  Each
 * directory holds only one group, see raftkit-groups(7).
 */
static uint32_t
group_of(struct disk *disk)
{
	const struct wal_options opt = {.read_only = true};
	struct wal_report report;
	struct wal *wal = NULL;
	uint32_t group = 0;

	(void)disk->ops->list(disk->ctx, "snap", set_group_of_name, &group);
	if (group == 0 && wal_open(disk, &opt, set_group_of_record, &group,
			      &wal, &report, NULL) == 0)
		wal_close(wal);
	return group != 0 ? group : GROUP_DEFAULT;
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
 * Open the newest valid snapshot.  Return -ENOENT if there are no snapshots, or
 * if the server deleted them all after they were listed.
 */
static int
open_newest_listed(
    struct tool_input *in, struct disk *disk, const char *dir, int *seen)
{
	struct snap_file file[SNAP_FILES_MAX];
	struct errtext et = {""};
	int n = snap_list(disk, group_of(disk), file, SNAP_FILES_MAX);
	int error = n < 0 ? n : -ENOENT;

	*seen = n;
	for (int i = 0; i < n; i++) {
		if ((size_t)snprintf(in->path, sizeof(in->path), "%s/%s", dir,
			file[i].path) >= sizeof(in->path))
			return -ENAMETOOLONG;
		error = open_valid(in, disk, file[i].path, &et);
		if (error == 0)
			break;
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

static int
open_disk(const char *dir, struct disk *disk)
{
	struct errtext et = {""};
	int error = disk_real_open(dir, false, false, disk, &et);

	if (error == 0)
		return TOOL_OK;
	fprintf(stderr, "raftsnap: %s\n", et.text);
	return open_error_status(error);
}

static int
open_newest(struct tool_input *in, const char *dir)
{
	struct stat st;
	struct disk disk;
	int error, seen = 1, status = open_disk(dir, &disk);

	if (status != TOOL_OK)
		return status;
	/* The server may have replaced all listed snapshots while they were
	 * being verified.  List them again. */
	error = -ENOENT;
	for (int i = 0; i < LISTINGS_MAX && error == -ENOENT && seen > 0; i++)
		error = open_newest_listed(in, &disk, dir, &seen);
	disk_real_close(&disk);
	if (error < 0)
		return snaptool_fail(error, dir,
		    error == -ENOENT	? "no snapshot found"
		    : error == -EBADMSG ? "no valid snapshot found"
					: NULL);
	if (fstat(in->fd, &st) == 0)
		in->total = (uint64_t)st.st_size;
	in->name = in->path;
	return TOOL_OK;
}

int
snaptool_temp_file(void)
{
	const char *dir = getenv("TMPDIR");
	char path[4096];
	int fd;

	if (dir == NULL || dir[0] == '\0')
		dir = "/tmp";
	if ((size_t)snprintf(path, sizeof(path), "%s/raftsnap.XXXXXX", dir) >=
	    sizeof(path))
		return -ENAMETOOLONG;
	fd = mkostemp(path, O_CLOEXEC);
	if (fd < 0)
		return -errno;
	(void)unlink(path);
	return fd;
}

/*
 * Reconstruct the earlier state that --at selects, and save this state as a
 * temporary snapshot.
 */
static int
open_moment(struct tool_input *in, const char *dir)
{
	struct errtext et = {""};
	struct state s;
	struct disk disk;
	int error, status = open_disk(dir, &disk);

	if (status != TOOL_OK)
		return status;
	meter_begin("replay", 0);
	error =
	    earlier_state_load(&disk, group_of(&disk), &snaptool.at, &s, &et);
	meter_end();
	disk_real_close(&disk);
	if (error < 0)
		return snaptool_fail(error, dir, et.text);
	if (et.text[0] != '\0')
		fprintf(stderr, "raftsnap: '%s': %s\n", dir, et.text);
	in->fd = snaptool_temp_file();
	if (in->fd < 0)
		status = snaptool_fail(in->fd, "temporary file", NULL);
	if (status == TOOL_OK)
		status = state_write(&s, in->fd);
	state_release(&s);
	if (status != TOOL_OK)
		return status;
	in->total = (uint64_t)lseek(in->fd, 0, SEEK_CUR);
	(void)lseek(in->fd, 0, SEEK_SET);
	return TOOL_OK;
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

static int
open_bucket(struct tool_input *in)
{
	struct stat st;
	int status;

	in->fd = snaptool_temp_file();
	if (in->fd < 0)
		return snaptool_fail(in->fd, "temporary file", NULL);
	status = s3_get(in->name, in->fd);
	if (status == TOOL_OK && fstat(in->fd, &st) == 0)
		in->total = (uint64_t)st.st_size;
	return status;
}

static bool
is_dir(const char *name)
{
	struct stat st;

	return stat(name, &st) == 0 && S_ISDIR(st.st_mode);
}

/* Open a data directory.  With --group, open the subdirectory of that group. */
static int
open_dir(struct tool_input *in, const char *dir, bool at_moment)
{
	char path[4096];
	int status = groups_dir(dir, path, sizeof(path));

	if (status != TOOL_OK)
		return status;
	return at_moment ? open_moment(in, path) : open_newest(in, path);
}

/*
 * Read the first bytes, which show whether the file is a backup.  Keep these
 * bytes, because a pipe delivers them only once.  Read in a loop, because the
 * writer of the pipe may be slow.
 */
static int
read_head(struct tool_input *in)
{
	ssize_t n = 1;

	while (n != 0 && in->head_len < sizeof(in->head) &&
	       backup_may_be(in->head, in->head_len) && snaptool_signal == 0) {
		n = read(in->fd, in->head + in->head_len,
		    sizeof(in->head) - in->head_len);
		if (n > 0)
			in->head_len += (size_t)n;
		else if (n < 0 && errno != EINTR)
			return snaptool_fail(-errno, in->name, NULL);
		meter_poke();
	}
	in->is_backup = in->head_len == sizeof(in->head) && backup_is(in->head);
	if (in->is_backup || snaptool.group == NULL)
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
	else
		status =
		    s3_is(in->name) ? open_bucket(in) : open_file(in, in->name);
	return status == TOOL_OK ? read_head(in) : status;
}

int
snaptool_open_whole(const char *name, struct tool_input *in)
{
	const char *dir = name == NULL ? snaptool.dir : name;
	int status;

	memset(in, 0, sizeof(*in));
	in->fd = in->copy = -1;
	in->name = name != NULL ? name : dir != NULL ? dir : snaptool.server;
	if (name == NULL && dir == NULL)
		return download_open(
		    snaptool.server, snaptool.group, &in->remote, &in->total);
	if (name == NULL)
		return open_dir(in, dir, snaptool.at.kind != MOMENT_NOW);
	if (strcmp(name, "-") != 0 && !s3_is(name) && is_dir(name))
		return open_dir(in, name, false);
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

void
snaptool_close(struct tool_input *in)
{
	if (in->fd > STDIN_FILENO)
		(void)close(in->fd);
	download_close(in->remote);
	in->remote = NULL;
}

/*
 * Sync a large file in parts (see disk_ends_part()), because one big sync could
 * stall a server that has its log on the same disk.  Ignore outputs that have
 * no offset or cannot be synced, such as pipes.
 */
static int
sync_part(int fd, size_t written)
{
	off_t at = lseek(fd, 0, SEEK_CUR);

	if (at < (off_t)written ||
	    !disk_ends_part((uint64_t)at - written, written) ||
	    fdatasync(fd) == 0 || errno == EINVAL || errno == EROFS)
		return 0;
	return -errno;
}

int
snaptool_write(int fd, const void *data, size_t len)
{
	const uint8_t *p = data;
	size_t all = len;

	while (len > 0) {
		ssize_t n = write(fd, p, len);

		if (n < 0 && errno == EINTR && snaptool_signal == 0) {
			meter_poke();
			continue;
		}
		if (n < 0)
			return -errno;
		p += n;
		len -= (size_t)n;
	}
	return sync_part(fd, all);
}

int
snaptool_put(void *fd, const void *data, size_t len)
{
	return snaptool_write(*(const int *)fd, data, len);
}

static int64_t
get_head(struct tool_input *in, void *buf, size_t len)
{
	size_t n = in->head_len - in->head_at;

	if (n > len)
		n = len;
	memcpy(buf, in->head + in->head_at, n);
	in->head_at += n;
	return (int64_t)n;
}

int64_t
snaptool_get_raw(struct tool_input *in, void *buf, size_t len)
{
	int64_t n;
	int error = 0;

	do {
		if (snaptool_signal != 0)
			return -EINTR;
		n = in->remote != NULL ? download_get(in->remote, buf, len)
		    : in->head_at < in->head_len ? get_head(in, buf, len)
						 : read(in->fd, buf, len);
		meter_poke();
	} while (in->remote == NULL && n < 0 && errno == EINTR);
	if (n < 0)
		return in->remote != NULL ? n : -errno;
	meter_add((uint64_t)n);
	if (in->copy >= 0 && n > 0)
		error = in->copy_error =
		    snaptool_write(in->copy, buf, (size_t)n);
	return error < 0 ? error : n;
}

int64_t
snaptool_get(void *input, void *buf, size_t len)
{
	struct tool_input *in = input;
	int64_t n;

	if (!in->is_backup)
		return snaptool_get_raw(in, buf, len);
	if (len > in->left)
		len = (size_t)in->left;
	n = len > 0 ? snaptool_get_raw(in, buf, len) : 0;
	if (n > 0)
		in->left -= (uint64_t)n;
	return n;
}

int
snaptool_make_seekable(struct tool_input *in)
{
	const uint64_t left = in->left;
	uint8_t buf[65536];
	struct stat st;
	int64_t n = 0;
	int fd, error = 0;

	if (in->remote == NULL && fstat(in->fd, &st) == 0 &&
	    S_ISREG(st.st_mode))
		return TOOL_OK;
	fd = snaptool_temp_file();
	if (fd < 0)
		fd = memfd_create("snapshot", MFD_CLOEXEC);
	if (fd < 0)
		return snaptool_fail(-errno, "temporary file", NULL);
	while (error == 0 && (n = snaptool_get(in, buf, sizeof(buf))) > 0)
		error = snaptool_write(fd, buf, (size_t)n);
	if (error < 0 || n < 0) {
		(void)close(fd);
		return error < 0 ? snaptool_fail(error, "temporary file", NULL)
				 : snaptool_input_fail(in, (int)n, NULL);
	}
	snaptool_close(in);
	(void)lseek(fd, 0, SEEK_SET);
	in->fd = fd;
	in->left = left;
	return TOOL_OK;
}

int
snaptool_reader(
    struct tool_input *in, struct snap_reader **r, struct errtext *et)
{
	int error = snap_reader_new(snaptool_get, in, r, et);

	if (error == 0 && in->is_backup &&
	    snap_reader_meta(*r)->group != in->entry.group)
		error = errtext(et, -EBADMSG,
		    "the backup entry for group %u contains a snapshot of "
		    "another group",
		    in->entry.group);
	return error;
}

int
snaptool_input_fail(const struct tool_input *in, int error, const char *why)
{
	if (in->remote != NULL && download_status(in->remote) != TOOL_OK) {
		fprintf(stderr, "raftsnap: '%s': %s\n", in->name,
		    download_error(in->remote));
		return download_status(in->remote);
	}
	if (in->copy_error < 0)
		return snaptool_fail(in->copy_error, "output", NULL);
	/* Print no error: the user has interrupted the program. */
	if (error == -EINTR && snaptool_signal != 0)
		return TOOL_IO;
	return snaptool_fail(error, in->name, why);
}
