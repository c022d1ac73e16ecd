/*
 * position_file.h - store the position of a reader in a file.
 */
#ifndef RAFTCTL_COMMAND_KEYS_POSITION_FILE_H
#define RAFTCTL_COMMAND_KEYS_POSITION_FILE_H

#include <stddef.h>

#include "raftctl/cli/cli.h"

/*
 * Replace the content of the file.  After a crash, the file has the old or the
 * new text.  Return a negative number on success.  After an error, print it and
 * return the exit status.
 */
int write_position_text(
    struct cli *, const char *path, const void *text, size_t len);

#endif
