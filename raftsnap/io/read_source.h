/*
 * read_source.h - read from an open source of snapshots, and close it.
 */
#ifndef RAFTSNAP_IO_READ_SOURCE_H
#define RAFTSNAP_IO_READ_SOURCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "raftsnap/bucket/s3_download.h"
#include "raftsnap/io/encode_state.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/server_snapshot.h"
#include "raftwal/snapshot/backup_format.h"
#include "raftwal/snapshot/snapshot.h"

/*
 * A source of snapshots: a file, standard input, a server, an object in a
 * bucket, or the state of a data directory.
 */
struct tool_input {
	const char *name; /* name in messages */
	char path[4096];  /* path of the file in a data directory */
	int fd;
	struct download *remote;
	struct s3_download *object;
	struct encoder *replayed; /* state from a log, or NULL */
	uint64_t total;		  /* length in bytes; 0: unknown */
	struct tool_output *copy; /* gets a copy of all input, or NULL */
	/* first block of the file, which shows whether it is a backup */
	uint8_t head[BACKUP_BLOCK_LEN];
	size_t head_len, head_at;
	bool is_backup;		   /* false: a single snapshot */
	struct backup_entry entry; /* current entry of a backup */
	uint64_t left;		   /* unread bytes of the current entry */
	uint32_t level;		   /* highest feature level in the headers */
	bool skips_rest;    /* the command may not need the end of the backup */
	bool must_be_first; /* --group 1 was given for a single snapshot */
	unsigned removed;   /* groups that were removed during the backup */
	/* the last bytes that were read; after a snapshot, its footer */
	uint8_t tail[BACKUP_FOOTER_LEN];
	size_t tail_len;
	bool holds_tail;	 /* `copy` does not get the bytes in `tail` */
	enum backup_omits omits; /* to record in the footer of the copy */
};

/*
 * Close the source.  If a group of a backup was read from a pipe, first read
 * the other groups, so that the writer of the pipe does not fail.
 */
void snaptool_close(struct tool_input *);
/*
 * Copy a snapshot from a pipe or a server to a temporary file, so that it can
 * be read twice.  Return 0, or an exit status after the error was printed.
 */
int snaptool_make_seekable(struct tool_input *);
/* Return to a descriptor's `offset`, or to the start of a replayed state. */
int snaptool_rewind(struct tool_input *, off_t offset);
/* Read from the snapshot, or from the current snapshot of a backup. */
int64_t snaptool_get(void *input, void *, size_t);
/*
 * Create a reader for this snapshot, and read its header.  Return 0 or -errno.
 * -EINVAL means a stream group, or its snapshot without the log.
 */
int snaptool_reader(
    struct tool_input *, struct snap_reader **, struct errtext *);
/* Return true if a new reader has the state of a stream group. */
bool snaptool_is_stream_state(struct snap_reader *);
/* Read the bytes after `head`, without a copy or a retry. */
int64_t snaptool_get_source(struct tool_input *, void *, size_t);
/* Read the next bytes of the file, including the headers of a backup. */
int64_t snaptool_get_raw(struct tool_input *, void *, size_t);
/*
 * If the copy of a server's snapshot has failed with *status, rewind `copy` to
 * its mark, and request a snapshot with the entry `index` from another server.
 * Return true if the caller should copy that snapshot.
 */
bool snaptool_fail_over(struct tool_input *, uint64_t index, int *status);
/*
 * Print an error about the source, and return the matching exit status.  `why`
 * can be NULL or empty.
 */
int snaptool_input_fail(const struct tool_input *, int error, const char *why);

static inline bool
backup_at_stream(const struct tool_input *in)
{
	return in->entry.part == BACKUP_HEAD;
}

#endif
