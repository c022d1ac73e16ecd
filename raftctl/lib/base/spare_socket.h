/*
 * spare_socket.h - reach a server that has no space for its Unix socket.
 *
 * Each bind(2) to a path needs a new inode, which a full disk can refuse.  The
 * server then listens on a "spare" socket in the abstract namespace, which
 * needs no disk.  Both sides derive its name from the path.
 *
 * An abstract socket has no permissions, and any program can take its name.
 * Both sides therefore check each other.  The client must be the server's user
 * or root.  It first sends one byte with a descriptor of the path's directory,
 * because a container can share the network without sharing the files.
 */
#ifndef RAFTCTL_LIB_BASE_SPARE_SOCKET_H
#define RAFTCTL_LIB_BASE_SPARE_SOCKET_H

#include <sys/socket.h>
#include <sys/stat.h>

/* Bind the spare socket of a path, and describe its directory.  0 or -errno. */
int spare_socket_bind(int fd, const char *path, struct stat *directory);
/*
 * Read the first byte of an accepted connection.  Return 0 if the client may
 * continue, -EAGAIN if the byte has not arrived, and otherwise -EACCES.
 */
int spare_socket_admit(int fd, const struct stat *directory);
/*
 * Connect like connect(2), but use the spare socket if no server listens at the
 * path of a Unix socket.  Return 0, or -errno for the given address.
 */
int connect_or_use_spare(int fd, const struct sockaddr *, socklen_t);

#endif
