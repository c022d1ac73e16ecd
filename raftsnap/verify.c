/*
 * verify.c - raftsnap verify: check that a file can be restored.
 *
 * The check is a restore without directories, so both commands refuse the same
 * files.  A stream group cannot be restored alone, but its operator may want to
 * check it.  In that case, a warning says what was not checked.
 */
#include "raftsnap/verify.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/program/output/progress_meter.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/restore/restore.h"
#include "raftsnap/state/open_snapshot.h"
#include "raftsnap/state/stream_backup.h"

/* Return true if `name` exists in the parent of the folder of a file. */
static bool
parent_has(const char *file, int folder_len, const char *name)
{
	char path[PATH_MAX];

	return (size_t)snprintf(path, sizeof(path), "%.*s../%s", folder_len,
		   file, name) < sizeof(path) &&
	       access(path, F_OK) == 0;
}

/* Return true for a snapshot in a data directory or its archive. */
static bool
is_server_file(const struct tool_input *in)
{
	const char *slash = strrchr(in->name, '/');
	const int len = slash != NULL ? (int)(slash + 1 - in->name) : 0;
	struct snap_file f;

	return in->fd >= 0 && !in->is_backup && snap_name(in->name + len, &f) &&
	       (parent_has(in->name, len, "wal") ||
		   parent_has(in->name, len, "identity"));
}

/*
 * Verify the checksums of a server's file if it has the state of a stream
 * group.  Otherwise, rewind the input.  Return an exit status.
 */
static int
verify_stream_state(struct tool_input *in, bool *is_stream)
{
	const struct tool_input start = *in;
	const off_t at = lseek(in->fd, 0, SEEK_CUR);
	struct snap_reader *r = NULL;
	struct errtext et = {""};
	int error = snap_reader_new(snaptool_get, in, &r, &et);

	*is_stream = error == 0 && snaptool_is_stream_state(r);
	if (*is_stream) {
		meter_begin("verify", in->total);
		error = snap_reader_finish(r, NULL, &et);
		meter_end();
	} else if (error == 0) {
		*in = start;
		error = lseek(in->fd, at, SEEK_SET) < 0 ? -errno : 0;
	}
	snap_reader_free(r);
	if (error < 0)
		return snaptool_input_fail(in, error, et.text);
	if (*is_stream)
		fprintf(stderr,
		    "raftsnap: '%s' is intact, but is not a backup: the "
		    "records "
		    "of a stream group are in its log, which 'raftwal check' "
		    "verifies\n",
		    in->name);
	return TOOL_OK;
}

static int
verify_stream_group(struct tool_input *in)
{
	struct snap_sum sum;
	int status;

	meter_begin("verify", 0);
	status = stream_backup_verify(in, &sum, NULL);
	meter_end();
	return status;
}

static void
warn_of_group_cb(const char *name)
{
	fprintf(stderr,
	    "raftsnap: group '%s' is not in this snapshot or backup, and was "
	    "not checked\n",
	    name);
}

static int
verify_input(struct tool_input *in, const char *operand)
{
	bool is_stream;
	int status;

	if (backup_at_stream(in))
		return verify_stream_group(in);
	/* A directory has a log, which the check of one file would skip. */
	if (operand == NULL || in->name != operand || !is_server_file(in))
		return restore_dry_run(in, warn_of_group_cb);
	status = verify_stream_state(in, &is_stream);
	if (status != TOOL_OK || is_stream)
		return status;
	/* A user who names one file of a server expects only one group. */
	return restore_dry_run(in, NULL);
}

int
snapcmd_verify(int argc, char **argv)
{
	const char *operand = argc > 0 ? argv[0] : NULL;
	struct tool_input in;
	int status;

	if (argc != (snaptool_has_source() ? 0 : 1))
		return TOOL_USAGE;
	status = snaptool_open_whole(operand, &in);
	if (status == TOOL_OK)
		status = verify_input(&in, operand);
	if (status == TOOL_OK && in.is_backup && snaptool.group != NULL)
		fprintf(stderr,
		    "raftsnap: checked only group '%s': to check that the "
		    "backup can be restored, omit --group\n",
		    snaptool.group);
	snaptool_close(&in);
	return status;
}
