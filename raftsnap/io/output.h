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
	bool can_rewind; /* `fd` is a new file that no other process reads */
	/* called before each write, unless it is NULL */
	void (*write_cb)(void *ctx);
	void *ctx;
};

/* Write all bytes.  Return 0, or an exit status after the error was printed. */
int output_write(struct tool_output *, const void *, size_t);
/* Call output_write() as a snap_put, and return 0 or -EIO. */
int output_put(void *output, const void *, size_t);
/* Discard all but the first `len` bytes.  Return false on failure. */
bool output_rewind(struct tool_output *, uint64_t len);
/* Announce records of streams, which may be too large for a temporary file. */
void output_expect_streams(struct tool_output *);

#endif
