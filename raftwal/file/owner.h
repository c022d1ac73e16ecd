/*
 * owner.h - create files that belong to the owner of the data directory, even
 * as root.
 *
 * Root often runs a tool, or raftd itself, on the data of a stopped service.
 * The service runs as another user, and could not open root's files.
 * These functions therefore give a new file or directory the owner and group of
 * its parent directory.  If the parent belongs to root, or if the caller is not
 * root, the functions behave like openat(2) and mkdirat(2).
 *
 * The functions do not call chown(2).  Instead, they create the file while
 * running with the file system permissions of the parent's owner.  An attacker
 * may put a symbolic link into the path, or replace a path component during the
 * call.  This gives the attacker no access that the owner does not have.
 *
 * Threads: the temporary change of permissions affects only the calling thread.
 */
#ifndef RAFTWAL_FILE_OWNER_H
#define RAFTWAL_FILE_OWNER_H

#include <stdbool.h>

/*
 * Create a file with mode 0600.  The flags are those of open(2), with O_CREAT
 * and O_EXCL.  Return the descriptor, or -1 and errno.
 */
int owner_open(int dir, const char *path, int flags);
/* Create a directory with mode 0700.  Return 0, or -1 and errno. */
int owner_mkdir(int dir, const char *path);
/*
 * Create the data directory itself.  If root calls this function and the parent
 * is world-writable, like /tmp, the new directory belongs to root.
 */
int owner_mkdir_data(const char *path);

/*
 * Return true if the system refused to create a file or directory as the owner
 * of its parent.  The file was then created as root, and its content is
 * complete.  The tool should print OWNER_MISSED.
 */
bool owner_missed(void);
#define OWNER_MISSED                                                      \
	"new files belong to root, not to the owner of their directory: " \
	"change their owner with chown(1) before the server starts"

#endif
