/*
 * position_file.h - store the position of a reader in a file.
 *
 * A position has an origin: a text that names the history in which it is valid.
 * Scripts and earlier releases read the file, so the origin is not part of the
 * content.  It is in the extended attribute user.raftkit.origin, or in the file
 * NAME.origin if the file system has no room for that attribute.  Until the
 * position is replaced, its next origin is in NAME.origin.new.
 *
 * The origin is stored after 16 hexadecimal digits and a newline.  The digits
 * are the FNV-1a hash of the file's content and the origin, so a position that
 * another program has changed has no origin.
 *
 * A revision that changes quickly is written as a draft, which is overwritten
 * in place and without a sync.  Only its last four digits can change, and the
 * hash has '?' in their place.  A crash therefore leaves some recent revision
 * with its origin.
 *
 * A file that is a mount point is always overwritten in place.
 */
#ifndef RAFTCTL_COMMAND_KEYS_WATCH_POSITION_FILE_H
#define RAFTCTL_COMMAND_KEYS_WATCH_POSITION_FILE_H

#include <stdio.h>

#include "raftctl/cli/cli.h"

/*
 * Become the only process that uses the file; `path` may be NULL.  Wait for
 * another process until the time limit.  Return like the next function.  In any
 * case, the caller passes *lock to unlock_cursor_file().
 */
int lock_cursor_file(struct cli *, const char *path, int *lock);
void unlock_cursor_file(int lock);
/*
 * Replace the content of the file.  After a crash, the file has the old or the
 * new text.  Return a negative number on success.  After an error, print it and
 * return the exit status.  It is no error if the origin cannot be stored.
 */
int write_position_text(
    struct cli *, const char *path, struct mp_span text, struct mp_span origin);
/* The last write of write_position_revision().  Begin with zeros. */
struct position_draft {
	uint64_t written_ms, replaced_ms; /* as mono_ms() */
	size_t len;
	int fd;
	bool is_open; /* the file is a draft */
	char text[24];
	char origin[CLIENT_CLUSTER_LEN_MAX + 1];
};

#define POSITION_SYNC_MS 100 /* longest time for which a draft is used */
/*
 * Like write_position_text(), for a line with a revision, and the ID of its
 * cluster.  If this leaves a draft, call finish_position() after a pause.
 */
int write_position_revision(struct cli *, const char *path,
    struct position_draft *, struct mp_span text, const char *origin);
/* Replace a draft, if there is one, by an ordinary file. */
int finish_position(struct cli *, const char *path, struct position_draft *);
/* Forget a draft, because write_position_text() will replace it. */
void drop_position_draft(struct position_draft *);
/*
 * Open the file for reading, like fopen(3).  A mounted file must exist from the
 * start, so it counts as missing while it is empty.
 */
FILE *open_position_file(const char *path);
/*
 * Return the origin of the position in `fd`, which was opened as `path`, or
 * NULL if it has none.  The caller frees the string.
 */
char *read_position_origin(const char *path, int fd);
/* Return the FNV-1a hash.  Stored origins depend on its values. */
uint64_t position_hash(struct mp_span);

#endif
