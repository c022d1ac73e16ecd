/*
 * output.c - write the file of a command to a descriptor or to a bucket.
 */
#include "raftsnap/io/output.h"

#include <errno.h>
#include <unistd.h>

#include "raftsnap/base/errors.h"
#include "raftsnap/base/write_file.h"
#include "raftsnap/bucket/s3_upload.h"

int
output_write(struct tool_output *out, const void *data, size_t len)
{
	int error;

	if (out->status != TOOL_OK)
		return out->status;
	if (out->write_cb != NULL)
		out->write_cb(out->ctx);
	if (out->upload != NULL)
		out->status = s3_upload_write(out->upload, data, len);
	else if ((error = snaptool_write(out->fd, data, len)) < 0)
		out->status = out->is_temporary
				  ? snaptool_temp_fail(error)
				  : snaptool_output_fail(error, "output", NULL);
	out->len += len;
	return out->status;
}

void
output_mark(struct tool_output *out)
{
	out->mark = out->len;
	if (out->upload != NULL)
		s3_upload_mark(out->upload);
}

bool
output_rewind(struct tool_output *out)
{
	if (out->status == TOOL_OK && out->can_rewind) {
		if (out->upload != NULL)
			out->status = s3_upload_rewind(out->upload);
		else if (ftruncate(out->fd, (off_t)out->mark) < 0 ||
			 lseek(out->fd, (off_t)out->mark, SEEK_SET) < 0)
			out->status =
			    snaptool_output_fail(-errno, "output", NULL);
		out->len = out->mark;
	}
	return out->status == TOOL_OK && out->len == out->mark;
}

int
output_put(void *out, const void *data, size_t len)
{
	return output_write(out, data, len) == TOOL_OK ? 0 : -EIO;
}

void
output_expect_streams(struct tool_output *out)
{
	if (out->upload != NULL && out->status == TOOL_OK)
		out->status = s3_upload_use_parts(out->upload);
}
