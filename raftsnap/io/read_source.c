/*
 * read_source.c - read from an open source of snapshots, and close it.
 */
#include "raftsnap/io/read_source.h"

#include <sys/param.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/lib/program/output/progress_meter.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/write_file.h"
#include "raftsnap/bucket/s3_download.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/server_snapshot.h"

#define STREAM_STATE "raftst" /* start of a stream group's state: raftsnap(5) */

static void
drain_pipe(int fd)
{
	uint8_t buf[65536];
	struct stat st;
	ssize_t n;

	if (fstat(fd, &st) < 0 ||
	    !(S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode)))
		return;
	do
		n = read(fd, buf, sizeof(buf));
	while (snaptool_signal == 0 && (n > 0 || (n < 0 && errno == EINTR)));
}

void
snaptool_close(struct tool_input *in)
{
	if (in->skips_rest && (in->left == 0 || in->entry.group == 0) &&
	    snaptool_signal == 0)
		drain_pipe(in->fd);
	if (in->fd > STDIN_FILENO)
		(void)close(in->fd);
	download_close(in->remote);
	in->remote = NULL;
	s3_download_close(in->object);
	in->object = NULL;
	encoder_free(in->replayed);
	in->replayed = NULL;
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
snaptool_get_source(struct tool_input *in, void *buf, size_t len)
{
	ssize_t n;

	if (in->remote != NULL)
		return download_get(in->remote, buf, len);
	if (in->object != NULL)
		return s3_download_get(in->object, buf, len);
	if (in->replayed != NULL)
		return encoder_get(in->replayed, buf, len);
	n = read(in->fd, buf, len);
	return n < 0 ? -errno : n;
}

/* Update `tail` with new input, and copy the input. */
static int
pass_on(struct tool_input *in, const uint8_t *p, size_t len)
{
	const size_t added = MIN(len, sizeof(in->tail));
	const size_t kept = MIN(in->tail_len, sizeof(in->tail) - added);
	const size_t dropped = in->tail_len - kept;

	if (in->copy != NULL && in->holds_tail)
		(void)output_write(in->copy, in->tail, dropped);
	if (in->copy != NULL &&
	    output_put(in->copy, p, in->holds_tail ? len - added : len) < 0)
		return -EIO;
	memmove(in->tail, in->tail + dropped, kept);
	memcpy(in->tail + kept, p + len - added, added);
	in->tail_len = kept + added;
	return 0;
}

int64_t
snaptool_get_raw(struct tool_input *in, void *buf, size_t len)
{
	int64_t n;

	do {
		if (snaptool_signal != 0)
			return -EINTR;
		n = in->head_at < in->head_len
			? get_head(in, buf, len)
			: snaptool_get_source(in, buf, len);
		meter_poke();
	} while (n == -EINTR);
	if (n < 0)
		return n;
	meter_add((uint64_t)n);
	return n > 0 && pass_on(in, buf, (size_t)n) < 0 ? -EIO : n;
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

	if (in->replayed != NULL ||
	    (in->fd >= 0 && fstat(in->fd, &st) == 0 && S_ISREG(st.st_mode)))
		return TOOL_OK;
	fd = snaptool_temp_file();
	if (fd < 0)
		fd = memfd_create("snapshot", MFD_CLOEXEC);
	if (fd < 0)
		return snaptool_temp_fail(-errno);
	while (error == 0 && (n = snaptool_get(in, buf, sizeof(buf))) > 0)
		error = snaptool_write(fd, buf, (size_t)n);
	if (error < 0 || n < 0) {
		(void)close(fd);
		return error < 0 ? snaptool_temp_fail(error)
				 : snaptool_input_fail(in, (int)n, NULL);
	}
	snaptool_close(in);
	(void)lseek(fd, 0, SEEK_SET);
	in->fd = fd;
	in->left = left;
	return TOOL_OK;
}

int
snaptool_rewind(struct tool_input *in, off_t offset)
{
	if (in->replayed != NULL)
		encoder_rewind(in->replayed);
	else if (lseek(in->fd, offset, SEEK_SET) < 0)
		return snaptool_fail(-errno, in->name, NULL);
	return TOOL_OK;
}

int
snaptool_reader(
    struct tool_input *in, struct snap_reader **r, struct errtext *et)
{
	int error;

	if (backup_at_stream(in))
		return errtext(et, -EINVAL,
		    "'%s' is a stream group, which has no keys: restore its "
		    "topics with 'raftsnap load', or use the whole backup",
		    in->entry.name);
	error = snap_reader_new(snaptool_get, in, r, et);
	if (error == 0 && snap_reader_meta(*r)->level > in->level)
		in->level = snap_reader_meta(*r)->level;
	if (error == 0 && in->is_backup &&
	    snap_reader_meta(*r)->group != in->entry.group)
		error = errtext(et, -EBADMSG,
		    "the backup entry for group %u contains a snapshot of "
		    "another group",
		    in->entry.group);
	if (error == 0 && in->must_be_first &&
	    snap_reader_meta(*r)->group != BACKUP_FIRST)
		error = errtext(et, -ENOENT,
		    "this is a snapshot of group %u, not of group 1",
		    (unsigned)snap_reader_meta(*r)->group);
	if (error == 0 && in->entry.part == BACKUP_SNAPSHOT &&
	    snaptool_is_stream_state(*r))
		error = errtext(et, -EINVAL,
		    "the snapshot of a stream group contains neither records "
		    "nor keys, and cannot be restored: save all groups of "
		    "a running cluster, or stop the server, copy its "
		    "directory, and use 'raftwal check'");
	return error;
}

bool
snaptool_is_stream_state(struct snap_reader *r)
{
	return snap_state_begins_with(r, STREAM_STATE);
}

bool
snaptool_fail_over(struct tool_input *in, uint64_t index, int *status)
{
	if (*status == TOOL_OK || in->remote == NULL ||
	    !output_rewind(in->copy) ||
	    !download_fail_over(in->remote, *status))
		return false;
	*status = download_begin(in->remote, index, &in->total);
	return *status == TOOL_OK;
}

int
snaptool_input_fail(const struct tool_input *in, int error, const char *why)
{
	struct errtext newer = {""};

	if (in->remote != NULL && download_status(in->remote) != TOOL_OK) {
		fprintf(stderr, "raftsnap: '%s': %s\n", in->name,
		    download_error(in->remote));
		return download_status(in->remote);
	}
	/* These two have printed their error. */
	if (in->object != NULL && s3_download_status(in->object) != TOOL_OK)
		return s3_download_status(in->object);
	if (in->copy != NULL && in->copy->status != TOOL_OK)
		return in->copy->status;
	/* Print no error: the user has interrupted the program. */
	if (error == -EINTR && snaptool_signal != 0)
		return TOOL_IO;
	error = snap_check_level(in->level, error, &newer);
	return snaptool_fail(
	    error, in->name, newer.text[0] != '\0' ? newer.text : why);
}
