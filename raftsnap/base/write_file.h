/*
 * write_file.h - create temporary files, and write to a descriptor.
 */
#ifndef RAFTSNAP_BASE_WRITE_FILE_H
#define RAFTSNAP_BASE_WRITE_FILE_H

#include <stddef.h>

/*
 * Create an unnamed temporary file, which is deleted when its descriptor is
 * closed.  Return the descriptor or -errno.
 */
int snaptool_temp_file(void);
/* Print an error of such a file, and return the exit status. */
int snaptool_temp_fail(int error);
/* Write all bytes to a descriptor. */
int snaptool_write(int fd, const void *, size_t);
/*
 * Return true if this errno of fsync(2) only means that the object cannot be
 * synced, like a pipe, or a directory on some network shares.
 */
bool snaptool_cannot_sync(int errnum);

#endif
