/*
 * save.c - raftsnap save, and functions that write a file atomically.
 */
#include "raftsnap/save/save.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/program/replace_target.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/base/write_file.h"
#include "raftsnap/bucket/s3.h"
#include "raftsnap/bucket/s3_upload.h"
#include "raftsnap/io/backup_groups.h"
#include "raftsnap/io/backup_writer.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/io/server_snapshot.h"
#include "raftsnap/save/save_groups.h"
#include "raftsnap/state/open_snapshot.h"
#include "raftsnap/state/stream_backup.h"
#include "raftwal/open/data_directory.h"

#define TMP_SUFFIX ".tmp"

static int
sync_parent(const char *path)
{
	char *dir = strdup(path), *slash;
	int fd, error = 0;

	if (dir == NULL)
		return -ENOMEM;
	slash = strrchr(dir, '/');
	if (slash == dir)
		slash[1] = '\0';
	else if (slash != NULL)
		*slash = '\0';
	fd = open(slash != NULL ? dir : ".", O_RDONLY | O_DIRECTORY);
	if (fd < 0 || (fsync(fd) < 0 && !snaptool_cannot_sync(errno)))
		error = -errno;
	if (fd >= 0)
		(void)close(fd);
	free(dir);
	return error;
}

static int
save_in_place(const char *to, save_fill fill, void *ctx)
{
	int fd = open(to, O_WRONLY | O_CLOEXEC), status;

	if (fd < 0) {
		(void)snaptool_fail(-errno, to, NULL);
		return TOOL_CREATE;
	}
	status = fill(ctx, &(struct tool_output){.fd = fd});
	if (status == TOOL_OK && fsync(fd) < 0 && !snaptool_cannot_sync(errno))
		status = snaptool_output_fail(-errno, to, NULL);
	if (close(fd) < 0 && status == TOOL_OK)
		status = snaptool_output_fail(-errno, to, NULL);
	return status;
}

/* Overwrite a file with a copy of another one.  Return 0 or -errno. */
static int
overwrite_file(int to, int from)
{
	uint8_t buf[65536];
	struct stat st;
	off_t at = 0;
	ssize_t n = 0;
	int error = 0;

	(void)flock(to, LOCK_EX); /* another process may save to this file */
	/* Keep the old content if there is no room for the new one. */
	if (fstat(from, &st) < 0 ||
	    (fallocate(to, FALLOC_FL_KEEP_SIZE, 0, st.st_size) < 0 &&
		(errno == ENOSPC || errno == EDQUOT || errno == EFBIG)))
		return -errno;
	while (error == 0 && (n = pread(from, buf, sizeof(buf), at)) > 0) {
		error = snaptool_write(to, buf, (size_t)n);
		at += n;
	}
	if (error == 0 && (n < 0 || ftruncate(to, at) < 0 || fsync(to) < 0))
		error = -errno;
	return error;
}

/* A mount point cannot be replaced, so overwrite it with a complete copy. */
static int
save_to_mounted(const char *to, save_fill fill, void *ctx)
{
	struct tool_output out = {.can_rewind = true, .is_temporary = true};
	const int fd = open(to, O_WRONLY | O_CLOEXEC);
	int status, error;

	if (fd < 0) {
		(void)snaptool_fail(-errno, to, NULL);
		return TOOL_CREATE;
	}
	out.fd = snaptool_temp_file();
	status = out.fd < 0 ? snaptool_temp_fail(out.fd) : fill(ctx, &out);
	if (status == TOOL_OK && snaptool_signal != 0)
		status = TOOL_IO;
	if (status == TOOL_OK && (error = overwrite_file(fd, out.fd)) < 0)
		status = snaptool_output_fail(error, to, NULL);
	if (out.fd >= 0)
		(void)close(out.fd);
	(void)close(fd);
	return status;
}

static int
save_to_bucket(const char *to, save_fill fill, void *ctx)
{
	struct tool_output out = {.fd = -1, .can_rewind = true};
	int status = s3_upload_open(to, &out.upload);

	return status != TOOL_OK ? status
				 : s3_upload_close(out.upload, fill(ctx, &out));
}

int
snaptool_save(const char *to, save_fill fill, void *ctx)
{
	char file[PATH_MAX], tmp[PATH_MAX];
	int fd, status, error = 0;

	if (strcmp(to, "-") == 0)
		return fill(ctx, &(struct tool_output){.fd = STDOUT_FILENO});
	if (s3_is(to))
		return save_to_bucket(to, fill, ctx);
	if (!target_file(to, file))
		return save_in_place(to, fill, ctx);
	if (target_is_mounted(file))
		return save_to_mounted(to, fill, ctx);
	/* Use a unique name, because another process may write to the same
	 * file. */
	if ((size_t)snprintf(tmp, sizeof(tmp), "%s.XXXXXX" TMP_SUFFIX, file) >=
	    sizeof(tmp))
		return snaptool_fail(-ENAMETOOLONG, to, NULL);
	fd = mkostemps(tmp, (int)strlen(TMP_SUFFIX), O_CLOEXEC);
	if (fd < 0) {
		(void)snaptool_fail(-errno, to, NULL);
		return TOOL_CREATE;
	}
	target_inherit(fd, file);
	status = fill(ctx, &(struct tool_output){.fd = fd, .can_rewind = true});
	if (status == TOOL_OK && fsync(fd) < 0)
		error = -errno;
	if (close(fd) < 0 && error == 0)
		error = -errno;
	if (status == TOOL_OK && error == 0 && snaptool_signal != 0)
		status = TOOL_IO;
	if (status == TOOL_OK && error == 0 && rename(tmp, file) < 0)
		error = -errno;
	if (status == TOOL_OK && error == 0)
		error = sync_parent(file);
	if (status == TOOL_OK && error < 0)
		status = snaptool_output_fail(error, to, NULL);
	if (status != TOOL_OK)
		(void)unlink(tmp);
	return status;
}

/* The copy of one group. */
struct single {
	struct tool_input in;
	const char *dir; /* the source, unless it is a server or a file */
	bool is_file;
	bool lists_groups; /* it is group 1, and the cluster has others */
};

static int
find_group_cb(void *single, const struct image_record *r)
{
	struct single *s = single;
	struct registry_group g;

	if (registry_read(mp_span(r->key, r->key_len),
		mp_span(r->value, r->value_len), &g) == 0 &&
	    !g.removed)
		s->lists_groups = true;
	return 0;
}

/* Record a part in the copy, or refuse a part that was not requested. */
static int
check_groups_cb(void *single, struct snap_reader *r)
{
	struct single *s = single;
	uint64_t rev;
	int error;

	backup_check_revision(snap_reader_meta(r));
	s->lists_groups = false;
	if (snap_reader_meta(r)->group != BACKUP_FIRST ||
	    (s->is_file && snaptool.group == NULL))
		return 0;
	error = backup_read_registry(r, find_group_cb, s, &rev);
	if (error < 0 || !s->lists_groups)
		return error;
	s->in.omits = BACKUP_OMITS_OTHERS;
	return snaptool.group != NULL ? 0 : -ECANCELED;
}

/* Continue after a snapshot has shown that the cluster has other groups. */
static int
save_unexpected_groups(const struct single *s, struct tool_output *out)
{
	if (output_rewind(out))
		return backup_save(out, s->dir);
	if (s->dir != NULL) {
		(void)snaptool_fail(-ENOENT, s->dir,
		    "the cluster has groups that this directory lacks: save a "
		    "running cluster, or only a part with --group 1");
		return TOOL_INPUT;
	}
	fputs("raftsnap: backup canceled: the list of groups has changed: try "
	      "again with --all\n",
	    stderr);
	return TOOL_BUSY;
}

/* Copy a snapshot, and verify it at the same time. */
static int
copy_snapshot(void *single, struct tool_output *out)
{
	struct single *s = single;
	struct tool_input *in = &s->in;
	int error, status;

	in->copy = out;
	do {
		struct errtext et = {""};

		meter_begin("save", in->total);
		error = backup_copy_snapshot(in, check_groups_cb, s, NULL, &et);
		meter_end();
		if (error == -ECANCELED) {
			snaptool_close(in);
			in->fd = -1;
			return save_unexpected_groups(s, out);
		}
		status = error < 0 ? snaptool_input_fail(in, error, et.text)
				   : TOOL_OK;
	} while (error != -EINVAL && snaptool_fail_over(in, 0, &status));
	return status;
}

/*
 * Verify one group in a backup.  Reading from `in` also copies the bytes
 * to the output file.
 */
static int
verify_copied_group(void *ctx, struct tool_input *in, struct snap_sum *sum)
{
	struct snap_reader *r = NULL;
	struct errtext et = {""};
	int error;

	(void)ctx;
	if (backup_at_stream(in)) {
		output_expect_streams(in->copy);
		return stream_backup_verify(in, sum, NULL);
	}
	error = snaptool_reader(in, &r, &et);
	if (error == 0)
		error = snap_reader_finish(r, sum, &et);
	snap_reader_free(r);
	return error < 0 ? snaptool_input_fail(in, error, et.text) : TOOL_OK;
}

static int
copy_backup(void *single, struct tool_output *out)
{
	struct tool_input *in = &((struct single *)single)->in;
	int status;

	in->copy = out;
	meter_begin("save", in->total);
	status = backup_walk(in, verify_copied_group, NULL);
	meter_end();
	return status;
}

static int
save_groups(void *single, struct tool_output *out)
{
	return backup_save(out, ((struct single *)single)->dir);
}

/*
 * Check --all, --streams and --no-streams, and refuse a default group, because
 * it would turn a backup into a part.  Return an exit status.
 */
static int
check_selection(const struct single *s)
{
	const char *group = NULL;

	if (snaptool.all && (snaptool.group != NULL || s->is_file)) {
		fprintf(stderr,
		    "raftsnap: %s saves several groups of a cluster: it cannot "
		    "be combined with --group or an input file\n",
		    snaptool_all_option());
		return TOOL_USAGE;
	}
	if (snaptool.streams && (snaptool.no_streams || snaptool.newest)) {
		fputs(
		    "raftsnap: --streams cannot be combined with --no-streams "
		    "or --newest\n",
		    stderr);
		return TOOL_USAGE;
	}
	if (snaptool.all || snaptool.group != NULL || snaptool.server == NULL)
		return TOOL_OK;
	if (download_default_group(&group) != TOOL_OK)
		return TOOL_CONFIG;
	if (group == NULL)
		return TOOL_OK;
	fprintf(stderr,
	    "raftsnap: RAFT_GROUP or the client settings select group '%s': "
	    "use --all to save the whole cluster; if it is a key-value group, "
	    "'--group %s' saves it alone\n",
	    group, group);
	return TOOL_USAGE;
}

/*
 * Ask a server whether the cluster has other groups.  If it has none, request
 * the snapshot of group 1.  Return an exit status.
 */
static int
open_only_group(struct tool_input *in, bool *has_others)
{
	int result, status = download_new(snaptool.server, "1", &in->remote);

	if (status != TOOL_OK)
		return status;
	in->name = snaptool.server;
	do {
		result = download_has_others(in->remote);
		status = result < 0 ? snaptool_input_fail(in, result, NULL)
				    : TOOL_OK;
	} while (download_fail_over(in->remote, status));
	if (result == 0)
		return download_begin(in->remote, 0, &in->total);
	*has_others = result > 0;
	snaptool_close(in);
	return status;
}

/* Open the source, unless *is_backup becomes true.  Return an exit status. */
static int
open_single(struct single *s, const char *from, bool *is_backup)
{
	*is_backup =
	    snaptool.all || (s->dir != NULL && snaptool.group == NULL &&
				data_directory_has_groups(s->dir));
	if (*is_backup)
		return TOOL_OK;
	return snaptool.server != NULL && snaptool.group == NULL
		   ? open_only_group(&s->in, is_backup)
		   : snaptool_open_whole(from, &s->in);
}

int
snapcmd_save(int argc, char **argv)
{
	const char *from = argc == 2 ? argv[0] : NULL;
	struct single s = {.in.fd = -1, .dir = snaptool.dir};
	bool is_backup = false;
	int status;

	if (argc == 1 && !snaptool_has_source()) {
		status = download_default(&snaptool.server);
		if (status != TOOL_OK)
			return status;
		if (!snaptool_has_source()) {
			fprintf(stderr, "raftsnap: no server: use --endpoints "
					"or set RAFT_ENDPOINTS\n");
			return TOOL_USAGE;
		}
	}
	if (argc != (snaptool_has_source() ? 1 : 2))
		return TOOL_USAGE;
	if (from != NULL && snaptool_is_dir(from))
		s.dir = from;
	s.is_file = from != NULL && s.dir == NULL;
	status = check_selection(&s);
	if (status == TOOL_OK)
		status = open_single(&s, from, &is_backup);
	if (status == TOOL_OK)
		status = snaptool_save(argv[argc - 1],
		    is_backup				       ? save_groups
		    : s.in.is_backup && snaptool.group == NULL ? copy_backup
							       : copy_snapshot,
		    &s);
	snaptool_close(&s.in);
	return status;
}
