/*
 * output.h - write the file of a command to a descriptor or to a bucket.
 */
#ifndef RAFTSNAP_IO_OUTPUT_H
#define RAFTSNAP_IO_OUTPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftsnap/bucket/s3_upload.h"

/* The file that a command writes. */
struct tool_output {
	int fd;
	struct s3_upload *upload; /* if not NULL, replaces `fd` */
	int status;   /* exit status after a failed write, which was reported */
	uint64_t len; /* bytes written */
	uint64_t mark;	   /* `len` at the last output_mark() */
	bool can_rewind;   /* no other process reads the output yet */
	bool is_temporary; /* `fd` is from snaptool_temp_file() */
	/* called before each write, unless it is NULL */
	void (*write_cb)(void *ctx);
	void *ctx;
};

/* Write all bytes.  Return 0, or an exit status after the error was printed. */
int output_write(struct tool_output *, const void *, size_t);
/* Call output_write() as a snap_put, and return 0 or -EIO. */
int output_put(void *output, const void *, size_t);
void output_mark(struct tool_output *);
/* Discard all bytes after the mark.  Return false on failure. */
bool output_rewind(struct tool_output *);
/* Announce records of streams, which may be too large for a temporary file. */
void output_expect_streams(struct tool_output *);

#endif
