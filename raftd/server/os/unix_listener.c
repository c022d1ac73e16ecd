/*
 * unix_listener.c - listen on a Unix socket, even if its disk is full.
 */
#include "raftd/server/os/unix_listener.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "raftctl/lib/base/spare_socket.h"

#define SOCKET_TYPE (SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC)
/* clients that have yet to send their first byte; the oldest is closed */
#define WAITING_MAX 64

/* Each descriptor is in the epoll set, or is -1. */
struct spare_listener {
	struct net_listener file;
	struct stat directory;
	mode_t mode;
	int socket;
	int timer; /* for the next attempt to create the file */
	int waiting[WAITING_MAX];
	unsigned accepted;
};

/* ---- the file ------------------------------------------------------------ */

/* Return whether a server listens on this Unix socket. */
static bool
is_listening(const struct sockaddr_un *un)
{
	const int fd = socket(AF_UNIX, SOCKET_TYPE, 0);
	bool alive;

	if (fd < 0)
		return true;
	/* EAGAIN: a server exists, but its backlog is full. */
	alive = connect(fd, (const struct sockaddr *)un, sizeof(*un)) == 0 ||
		errno == EAGAIN;
	(void)close(fd);
	return alive;
}

static int
open_file(
    const struct net_addr *a, struct net_listener *out, struct errtext *et)
{
	struct sockaddr_un un = {.sun_family = AF_UNIX};
	struct stat st;
	int fd, ret;

	memcpy(un.sun_path, a->path, sizeof(un.sun_path));
	if (lstat(a->path, &st) == 0) {
		if (!S_ISSOCK(st.st_mode))
			return errtext(et, -EEXIST,
			    "'%s' exists and is not a socket", a->path);
		if (is_listening(&un))
			return errtext(et, -EADDRINUSE,
			    "another server listens on '%s'", a->path);
		(void)unlink(a->path);
	}
	fd = socket(AF_UNIX, SOCKET_TYPE, 0);
	if (fd < 0)
		return errtext(et, -errno, "cannot create a socket: %m");
	/* The file gets this mode.  umask(2) would affect other threads. */
	if (fchmod(fd, 0600) < 0 ||
	    bind(fd, (struct sockaddr *)&un, sizeof(un)) < 0 ||
	    lstat(a->path, &st) < 0 || listen(fd, NET_BACKLOG) < 0) {
		ret = errtext(et, -errno, "cannot listen on '%s': %m", a->path);
		(void)close(fd);
		return ret;
	}
	*out = (struct net_listener){
	    .fd = fd, .addr = *a, .dev = st.st_dev, .ino = st.st_ino};
	return 0;
}

static void
remove_file(const struct net_listener *l)
{
	struct stat st;

	if (lstat(l->addr.path, &st) == 0 && st.st_dev == l->dev &&
	    st.st_ino == l->ino)
		(void)unlink(l->addr.path);
}

/* ---- the spare socket ---------------------------------------------------- */

static bool
add_to_set(const struct net_listener *l, int fd)
{
	struct epoll_event e = {.events = EPOLLIN, .data.fd = fd};

	return epoll_ctl(l->fd, EPOLL_CTL_ADD, fd, &e) == 0;
}

/* Remove a descriptor explicitly, because a new child may have a copy. */
static int
take_from_set(const struct net_listener *l, int *place)
{
	const int fd = *place;

	(void)epoll_ctl(l->fd, EPOLL_CTL_DEL, fd, NULL);
	*place = -1;
	return fd;
}

static void
close_in_set(const struct net_listener *l, int *place)
{
	if (*place >= 0)
		(void)close(take_from_set(l, place));
}

static void
close_spare_file(const struct net_listener *l)
{
	if (l->spare->file.fd >= 0)
		remove_file(&l->spare->file);
	close_in_set(l, &l->spare->file.fd);
}

static void
free_spare(struct net_listener *l)
{
	close_spare_file(l);
	close_in_set(l, &l->spare->socket);
	close_in_set(l, &l->spare->timer);
	for (unsigned i = 0; i < WAITING_MAX; i++)
		close_in_set(l, &l->spare->waiting[i]);
	free(l->spare);
	l->spare = NULL;
}

static bool
open_spare(const struct net_addr *a, struct net_listener *out)
{
	const struct itimerspec period = {{UNIX_RETRY_S, 0}, {UNIX_RETRY_S, 0}};
	struct spare_listener *s = malloc(sizeof(*s));
	struct net_listener l = {.addr = *a, .spare = s};

	if (s == NULL)
		return false;
	*s = (struct spare_listener){.file.fd = -1, .mode = 0600};
	for (unsigned i = 0; i < WAITING_MAX; i++)
		s->waiting[i] = -1;
	l.fd = epoll_create1(EPOLL_CLOEXEC);
	s->socket = socket(AF_UNIX, SOCKET_TYPE, 0);
	s->timer = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
	if (add_to_set(&l, s->socket) && add_to_set(&l, s->timer) &&
	    timerfd_settime(s->timer, 0, &period, NULL) == 0 &&
	    spare_socket_bind(s->socket, a->path, &s->directory) == 0 &&
	    listen(s->socket, NET_BACKLOG) == 0) {
		*out = l;
		return true;
	}
	free_spare(&l);
	if (l.fd >= 0)
		(void)close(l.fd);
	return false;
}

/* Try to create the file of a listener with a spare socket. */
static bool
retry_file(const struct net_listener *l)
{
	struct spare_listener *s = l->spare;
	uint64_t periods;
	[[maybe_unused]] const ssize_t n =
	    read(s->timer, &periods, sizeof(periods));

	if (open_file(&l->addr, &s->file, NULL) < 0)
		return false;
	if (chmod(l->addr.path, s->mode) < 0 || !add_to_set(l, s->file.fd)) {
		close_spare_file(l);
		return false;
	}
	close_in_set(l, &s->timer);
	return true;
}

/* Return a waiting client if it may continue, or else -ECONNABORTED. */
static int
admit_client(const struct net_listener *l, int *place)
{
	const int ret = spare_socket_admit(*place, &l->spare->directory);

	if (ret == 0)
		return take_from_set(l, place);
	if (ret != -EAGAIN)
		close_in_set(l, place);
	return -ECONNABORTED;
}

static int
accept_from(int listener)
{
	const int fd =
	    accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

	return fd >= 0 ? fd : -errno;
}

static int
accept_from_spare(const struct net_listener *l)
{
	struct spare_listener *s = l->spare;
	const int fd = accept_from(s->socket);
	int *place = &s->waiting[s->accepted % WAITING_MAX];

	if (fd < 0)
		return fd;
	close_in_set(l, place);
	*place = fd;
	if (!add_to_set(l, fd)) {
		close_in_set(l, place);
		return -ENOMEM;
	}
	const int admitted = admit_client(l, place);

	s->accepted += *place >= 0;
	return admitted;
}

/* ---- the listener -------------------------------------------------------- */

int
unix_listener_open(
    const struct net_addr *a, struct net_listener *out, struct errtext *et)
{
	const int ret = open_file(a, out, et);

	return (ret == -ENOSPC || ret == -EDQUOT) && open_spare(a, out) ? 0
									: ret;
}

void
unix_listener_release(struct net_listener *l)
{
	if (l->spare != NULL)
		free_spare(l);
	else
		remove_file(l);
}

/* Handle only one event.  The set stays readable while it has others. */
int
unix_listener_accept(const struct net_listener *l)
{
	struct spare_listener *s = l->spare;
	struct epoll_event e;

	if (epoll_wait(l->fd, &e, 1, 0) != 1)
		return -EAGAIN;
	if (e.data.fd == s->file.fd)
		return accept_from(s->file.fd);
	if (e.data.fd == s->socket)
		return accept_from_spare(l);
	for (unsigned i = 0; i < WAITING_MAX; i++)
		if (e.data.fd == s->waiting[i])
			return admit_client(l, &s->waiting[i]);
	(void)retry_file(l);
	return -ECONNABORTED;
}

int
unix_listener_set_mode(struct net_listener *l, mode_t mode, struct errtext *et)
{
	if (l->spare != NULL)
		l->spare->mode = mode;
	else if (l->addr.is_unix && chmod(l->addr.path, mode) < 0)
		return errtext(et, -errno, "cannot set the mode of '%s': %m",
		    l->addr.path);
	return 0;
}

bool
unix_listener_make_plain(struct net_listener *l)
{
	struct net_listener file;

	if (l->spare == NULL)
		return true;
	if (!retry_file(l))
		return false;
	file = l->spare->file;
	(void)take_from_set(l, &l->spare->file.fd);
	free_spare(l);
	(void)close(l->fd);
	*l = file;
	return true;
}
