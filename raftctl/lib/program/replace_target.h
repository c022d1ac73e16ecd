/*
 * replace_target.h - find the file that an atomic write replaces.
 */
#ifndef RAFTCTL_LIB_PROGRAM_REPLACE_TARGET_H
#define RAFTCTL_LIB_PROGRAM_REPLACE_TARGET_H

#include <limits.h>
#include <stdbool.h>

/*
 * Get the destination for a rename(2) that replaces `path`.  If `path` is a
 * symbolic link, the destination is the link's target, so that the link is
 * preserved.  Otherwise, the destination is `path`.
 *
 * Return false if `path` is a device, a pipe or an open stream such as
 * /dev/stdout.  The caller must then write to `path` directly, because a rename
 * would replace the device or pipe.
 */
bool target_file(const char *path, char file[PATH_MAX]);
/*
 * Return true if the file is itself a mount point, as in a container.  It
 * cannot be replaced or deleted, but only overwritten.
 */
bool target_is_mounted(const char *file);
/*
 * Copy the owner, group and mode of the old file, `file`, to the new file,
 * `fd`.  The same users can then read and write the new file.  Do nothing if
 * this process has no permission to change the owner.
 */
void target_inherit(int fd, const char *file);

#endif
