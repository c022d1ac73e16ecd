/*
 * spare_socket.c - reach a server that has no space for its Unix socket.
 */
#include "raftctl/lib/base/spare_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

/* One byte with room for one descriptor. */
struct proof {
	struct msghdr message;
	struct iovec part;
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
	char byte;
};

static void
proof_init(struct proof *p)
{
	*p = (struct proof){.part = {&p->byte, 1},
	    .message = {.msg_iov = &p->part,
		.msg_iovlen = 1,
		.msg_control = p->control,
		.msg_controllen = CMSG_LEN(sizeof(int))}};
}

/*
 * Open the directory of a path, and set the name of the spare socket.  That
 * name does not depend on the spelling of the path.  Return the descriptor or
 * -errno.
 */
static int
find_spare(const char *path, struct stat *directory, struct sockaddr_un *name)
{
	const char *slash = strrchr(path, '/');
	char copy[sizeof(name->sun_path)];
	uint64_t hash = 0; /* the name of the file might not fit */
	int fd;

	(void)snprintf(copy, sizeof(copy), "%s", path);
	fd = open(dirname(copy), O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	if (fstat(fd, directory) < 0) {
		(void)close(fd);
		return -EIO;
	}
	for (const char *c = slash != NULL ? slash + 1 : path; *c != '\0'; c++)
		hash = (hash ^ (uint8_t)*c) * UINT64_C(0x100000001b3);
	*name = (struct sockaddr_un){.sun_family = AF_UNIX};
	(void)snprintf(name->sun_path + 1, sizeof(name->sun_path) - 1,
	    "raftkit/%jx/%jx/%jx", (uintmax_t)directory->st_dev,
	    (uintmax_t)directory->st_ino, (uintmax_t)hash);
	return fd;
}

static uid_t
get_peer_user(int fd)
{
	struct ucred peer = {.uid = (uid_t)-1};
	socklen_t len = sizeof(peer);

	(void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len);
	return peer.uid;
}

int
spare_socket_bind(int fd, const char *path, struct stat *directory)
{
	struct sockaddr_un name;
	const int dir = find_spare(path, directory, &name);

	if (dir < 0)
		return dir;
	(void)close(dir);
	return bind(fd, (struct sockaddr *)&name, sizeof(name)) < 0 ? -errno
								    : 0;
}

int
spare_socket_admit(int fd, const struct stat *directory)
{
	const uid_t user = get_peer_user(fd);
	const struct cmsghdr *c;
	struct proof p;
	struct stat st;
	bool is_same;
	int dir;

	if (user != 0 && user != geteuid())
		return -EACCES;
	proof_init(&p);
	if (recvmsg(fd, &p.message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) < 0)
		return errno == EAGAIN ? -EAGAIN : -EACCES;
	c = CMSG_FIRSTHDR(&p.message);
	if (c == NULL || c->cmsg_type != SCM_RIGHTS ||
	    c->cmsg_len != CMSG_LEN(sizeof(dir)))
		return -EACCES;
	memcpy(&dir, CMSG_DATA(c), sizeof(dir));
	is_same = fstat(dir, &st) == 0 && st.st_dev == directory->st_dev &&
		  st.st_ino == directory->st_ino;
	(void)close(dir);
	return is_same ? 0 : -EACCES;
}

static bool
send_proof(int fd, int dir)
{
	struct cmsghdr *c;
	struct proof p;

	proof_init(&p);
	c = CMSG_FIRSTHDR(&p.message);
	c->cmsg_level = SOL_SOCKET;
	c->cmsg_type = SCM_RIGHTS;
	c->cmsg_len = CMSG_LEN(sizeof(dir));
	memcpy(CMSG_DATA(c), &dir, sizeof(dir));
	return sendmsg(fd, &p.message, MSG_NOSIGNAL) == 1;
}

/* Return true if the listener may be treated as the server of a directory. */
static bool
is_trusted(int fd, const struct stat *directory)
{
	const uid_t user = get_peer_user(fd);

	return user == geteuid() ||
	       (geteuid() == 0 && user == directory->st_uid);
}

static bool
connect_to_spare(int fd, const char *path)
{
	struct sockaddr_un name;
	struct stat directory = {};
	const int dir = find_spare(path, &directory, &name);
	bool is_connected;

	if (dir < 0)
		return false;
	is_connected =
	    connect(fd, (struct sockaddr *)&name, sizeof(name)) == 0 &&
	    is_trusted(fd, &directory) && send_proof(fd, dir);
	(void)close(dir);
	return is_connected;
}

int
connect_or_use_spare(int fd, const struct sockaddr *to, socklen_t len)
{
	const int error = connect(fd, to, len) < 0 ? -errno : 0;

	if (to->sa_family == AF_UNIX &&
	    (error == -ENOENT || error == -ECONNREFUSED) &&
	    connect_to_spare(fd, ((const struct sockaddr_un *)to)->sun_path))
		return 0;
	return error;
}
