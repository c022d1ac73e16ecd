/*
 * fdpass.c - pass connections between the processes of a server.
 */
#include "raftd/server/os/fdpass.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define FDS_MAX 2

/* Space for the descriptors of one message, aligned for the kernel. */
union control {
	struct cmsghdr head;
	char room[CMSG_SPACE(FDS_MAX * sizeof(int))];
};

int
fdpass_pair(int channel[2])
{
	return socketpair(AF_UNIX,
		   SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0,
		   channel) < 0
		   ? -errno
		   : 0;
}

/* ---- the bytes of a message -------------------------------------------- */

static int
write_all(int fd, const uint8_t *p, size_t len)
{
	ssize_t n;

	while (len > 0) {
		n = write(fd, p, len);
		if (n < 0 && errno != EINTR)
			return -errno;
		if (n > 0) {
			p += n;
			len -= (size_t)n;
		}
	}
	return 0;
}

/* Write the bytes to an in-memory file.  Return its descriptor or -errno. */
static int
create_memory_file(const void *p, size_t len)
{
	int fd = memfd_create("raftd", MFD_CLOEXEC), error;

	if (fd < 0)
		return -errno;
	error = write_all(fd, p, len);
	if (error == 0)
		return fd;
	(void)close(fd);
	return error;
}

static int
read_memory_file(int fd, struct fdpass_message *h)
{
	struct stat st;
	size_t at = 0;
	ssize_t n;

	if (fstat(fd, &st) < 0)
		return -errno;
	h->len = (size_t)st.st_size;
	h->data = h->len > 0 ? malloc(h->len) : NULL;
	if (h->data == NULL)
		return h->len > 0 ? -ENOMEM : 0;
	while (at < h->len) {
		n = pread(fd, h->data + at, h->len - at, (off_t)at);
		if (n == 0)
			return -EIO;
		if (n < 0 && errno != EINTR)
			return -errno;
		at += n > 0 ? (size_t)n : 0;
	}
	return 0;
}

/* ---- messages ---------------------------------------------------------- */

int
fdpass_send(
    int channel, enum fdpass_kind kind, int fd, const void *p, size_t len)
{
	char letter = (char)kind;
	struct iovec iov = {&letter, 1};
	union control control = {.room = {0}};
	struct msghdr m = {.msg_iov = &iov, .msg_iovlen = 1};
	int fds[FDS_MAX], bytes, error = 0;
	size_t count = 1;

	bytes = create_memory_file(p, len);
	if (bytes < 0)
		return bytes;
	fds[0] = bytes;
	if (fd >= 0)
		fds[count++] = fd;
	m.msg_control = control.room;
	m.msg_controllen = CMSG_SPACE(count * sizeof(int));
	control.head.cmsg_level = SOL_SOCKET;
	control.head.cmsg_type = SCM_RIGHTS;
	control.head.cmsg_len = CMSG_LEN(count * sizeof(int));
	memcpy(CMSG_DATA(&control.head), fds, count * sizeof(int));
	while (sendmsg(channel, &m, MSG_NOSIGNAL) < 0) {
		error = -errno;
		if (error != -EINTR)
			break;
		error = 0;
	}
	(void)close(bytes);
	return error;
}

/*
 * Copy the received descriptors, which the caller now owns.  Return how many
 * there are.
 */
static size_t
get_descriptors(struct msghdr *m, int fds[FDS_MAX])
{
	struct cmsghdr *c = CMSG_FIRSTHDR(m);
	size_t count = 0;

	if (c != NULL && c->cmsg_level == SOL_SOCKET &&
	    c->cmsg_type == SCM_RIGHTS)
		count = (c->cmsg_len - CMSG_LEN(0)) / sizeof(int);
	if (count > FDS_MAX)
		count = FDS_MAX;
	if (count > 0)
		memcpy(fds, CMSG_DATA(c), count * sizeof(int));
	return count;
}

int
fdpass_receive(int channel, struct fdpass_message *h)
{
	char letter = 0;
	struct iovec iov = {&letter, 1};
	union control control;
	struct msghdr m = {.msg_iov = &iov,
	    .msg_iovlen = 1,
	    .msg_control = control.room,
	    .msg_controllen = sizeof(control.room)};
	int fds[FDS_MAX] = {-1, -1}, error;
	size_t count;
	ssize_t n;

	*h = (struct fdpass_message){.fd = -1};
	do
		n = recvmsg(channel, &m, MSG_CMSG_CLOEXEC);
	while (n < 0 && errno == EINTR);
	if (n < 0)
		return errno == EAGAIN	     ? 0
		       : errno == ECONNRESET ? -EPIPE
					     : -errno;
	if (n == 0)
		return -EPIPE;
	count = get_descriptors(&m, fds);
	h->kind = (enum fdpass_kind)letter;
	h->fd = fds[1];
	error = count > 0 ? read_memory_file(fds[0], h) : -EPROTO;
	if (count > 0)
		(void)close(fds[0]);
	if (error == 0)
		return 1;
	if (h->fd >= 0)
		(void)close(h->fd);
	free(h->data);
	*h = (struct fdpass_message){.fd = -1};
	return error;
}
