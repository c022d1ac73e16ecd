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
 */
#ifndef RAFTCTL_COMMAND_KEYS_POSITION_FILE_H
#define RAFTCTL_COMMAND_KEYS_POSITION_FILE_H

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
/*
 * Return the origin of the position in `fd`, which was opened as `path`, or
 * NULL if it has none.  The caller frees the string.
 */
char *read_position_origin(const char *path, int fd);
/* Return the FNV-1a hash.  Stored origins depend on its values. */
uint64_t position_hash(struct mp_span);

#endif
