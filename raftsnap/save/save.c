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
#include <unistd.h>

#include "raftctl/lib/program/progress_meter.h"
#include "raftctl/lib/program/replace_target.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/bucket/s3.h"
#include "raftsnap/bucket/s3_upload.h"
#include "raftsnap/io/backup_groups.h"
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
	if (fd < 0 || fsync(fd) < 0)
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
	if (close(fd) < 0 && status == TOOL_OK)
		status = snaptool_fail(-errno, to, NULL);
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
		status = snaptool_fail(error, to, NULL);
	if (status != TOOL_OK)
		(void)unlink(tmp);
	return status;
}

/* Copy a snapshot, and verify it at the same time. */
static int
copy_snapshot(void *ctx, struct tool_output *out)
{
	struct tool_input *in = ctx;
	int error, status;

	in->copy = out;
	do {
		struct snap_reader *r = NULL;
		struct errtext et = {""};

		meter_begin("save", in->total);
		error = snaptool_reader(in, &r, &et);
		if (error == 0) {
			backup_check_revision(snap_reader_meta(r));
			error = snap_reader_finish(r, NULL, &et);
		}
		snap_reader_free(r);
		meter_end();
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
copy_backup(void *ctx, struct tool_output *out)
{
	struct tool_input *in = ctx;
	int status;

	in->copy = out;
	meter_begin("save", in->total);
	status = backup_walk(in, verify_copied_group, NULL);
	meter_end();
	return status;
}

static int
save_groups(void *ctx, struct tool_output *out)
{
	(void)ctx;
	return backup_save(out);
}

/* Save several groups.  The source must be a running server. */
static int
save_all(int argc, char **argv)
{
	if (argc == 1 && snaptool.dir == NULL && snaptool.group == NULL &&
	    !(snaptool.streams && snaptool.newest))
		return snaptool_save(argv[0], save_groups, NULL);
	if (snaptool.streams)
		fprintf(stderr,
		    "raftsnap: --streams saves all groups as they are now: it "
		    "cannot be combined with --group, --dir, --newest or an "
		    "input file\n");
	else
		fprintf(stderr,
		    "raftsnap: --all saves all key-value groups: it cannot "
		    "be combined with --group, --dir or an input file\n");
	return TOOL_USAGE;
}

/* Warn if a server or its directory has groups that were not saved. */
static void
warn_of_other_groups(const struct tool_input *in, const char *source)
{
	const int has_others = in->remote != NULL
				   ? download_has_others(in->remote)
				   : data_directory_has_groups(source);

	if (has_others > 0)
		fprintf(stderr,
		    "raftsnap: saved only group 1: to also save the other "
		    "groups, use --all (it skips stream groups) or "
		    "--streams%s\n",
		    in->remote != NULL ? "" : " with a running server");
	else if (has_others < 0)
		fprintf(stderr,
		    "raftsnap: saved one group, but cannot list the others: "
		    "%s\n",
		    download_error(in->remote));
}

int
snapcmd_save(int argc, char **argv)
{
	struct tool_input in;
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
	if (snaptool.all)
		return save_all(argc, argv);
	if (argc != (snaptool_has_source() ? 1 : 2))
		return TOOL_USAGE;
	status = snaptool_open_whole(argc == 2 ? argv[0] : NULL, &in);
	if (status == TOOL_OK)
		status = snaptool_save(argv[argc - 1],
		    in.is_backup && snaptool.group == NULL ? copy_backup
							   : copy_snapshot,
		    &in);
	if (status == TOOL_OK && snaptool.group == NULL)
		warn_of_other_groups(&in, argc == 2 ? argv[0] : snaptool.dir);
	snaptool_close(&in);
	return status;
}
