/*
 * bench_answer.c - a minimal server for a load of puts.
 *
 * It writes each batch of requests to three files, syncs them in three
 * processes, and responds when two of three are synced.
 *
 *	bench_answer SOCKET DIR
 *
 * `loadgen run --mix put=1 --prefix=` on SOCKET then measures the limit of the
 * machine for any server under this load: no log, no state, one thread in each
 * process.  The program runs until it is killed.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "raftctl/lib/wire/frame.h"

#define FILE_LEN (64u << 20)
#define BLOCK 4096u
#define CONNECTIONS 4096
#define BATCH_MAX (16u << 20)

struct conn {
	int fd;
	struct frame_reader in;
	struct mp_buf out;
};

struct file {
	int fd;
	size_t at;
};

static struct conn conn[CONNECTIONS];

static void
die(const char *what)
{
	(void)fprintf(stderr, "bench_answer: %s: %s\n", what, strerror(errno));
	exit(71);
}

/* Create a file without a name, and write all its blocks once. */
static struct file
open_file(const char *dir)
{
	static uint8_t zeroes[1u << 20];
	struct file f = {0};
	char path[4096];

	(void)snprintf(path, sizeof(path), "%s/answer.XXXXXX", dir);
	f.fd = mkstemp(path);
	if (f.fd < 0)
		die(path);
	(void)unlink(path);
	for (size_t i = 0; i < FILE_LEN; i += sizeof(zeroes))
		if (write(f.fd, zeroes, sizeof(zeroes)) != sizeof(zeroes))
			die("write");
	if (fsync(f.fd) < 0)
		die("fsync");
	return f;
}

static void
sync_batch(struct file *f, const uint8_t *p, size_t len)
{
	size_t whole = (len + BLOCK - 1) / BLOCK * BLOCK;

	if (f->at + whole > FILE_LEN)
		f->at = 0;
	if (pwrite(f->fd, p, whole, (off_t)f->at) != (ssize_t)whole ||
	    fdatasync(f->fd) < 0)
		die("fdatasync");
	f->at += whole;
}

static int
read_all(int fd, void *buf, size_t len)
{
	uint8_t *p = buf;

	while (len > 0) {
		ssize_t n = read(fd, p, len);

		if (n <= 0)
			return -1;
		p += n;
		len -= (size_t)n;
	}
	return 0;
}

/* Write all bytes, unless the other side has closed the connection. */
static void
write_all(int fd, const void *buf, size_t len)
{
	const uint8_t *p = buf;

	while (len > 0) {
		ssize_t n = write(fd, p, len);

		if (n < 0 && (errno == EPIPE || errno == ECONNRESET))
			return;
		if (n <= 0)
			die("write");
		p += n;
		len -= (size_t)n;
	}
}

/* Run another server: sync each batch and acknowledge it with a byte. */
static void
run_follower(int fd, const char *dir)
{
	struct file f = open_file(dir);
	uint8_t *batch = calloc(1, BATCH_MAX + BLOCK);
	size_t len;

	if (batch == NULL)
		die("calloc");
	while (read_all(fd, &len, sizeof(len)) == 0 &&
	       read_all(fd, batch, len) == 0) {
		sync_batch(&f, batch, len);
		write_all(fd, "", 1);
	}
	_exit(0);
}

static int
start_follower(const char *dir, int other)
{
	int pair[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_STREAM, 0, pair) < 0)
		die("socketpair");
	pid = fork();
	if (pid < 0)
		die("fork");
	if (pid == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		(void)close(pair[0]);
		if (other >= 0)
			(void)close(other);
		run_follower(pair[1], dir);
	}
	(void)close(pair[1]);
	return pair[0];
}

/* Wait until one of the two followers has synced batch n. */
static void
wait_for_one(const int *follower, uint64_t *has, uint64_t n)
{
	struct pollfd p[2] = {{.fd = follower[0], .events = POLLIN},
	    {.fd = follower[1], .events = POLLIN}};
	uint8_t bytes[64];

	while (has[0] < n && has[1] < n) {
		if (poll(p, 2, -1) < 1)
			die("poll");
		for (int i = 0; i < 2; i++) {
			ssize_t got =
			    (p[i].revents & POLLIN) == 0
				? 0
				: read(follower[i], bytes, sizeof(bytes));

			if (got < 0 || (p[i].revents & POLLHUP) != 0)
				die("a follower has failed");
			has[i] += (uint64_t)got;
		}
	}
}

static int
listen_at(const char *path)
{
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);

	(void)snprintf(a.sun_path, sizeof(a.sun_path), "%s", path);
	if (fd < 0 || bind(fd, (struct sockaddr *)&a, sizeof(a)) < 0 ||
	    listen(fd, 4096) < 0)
		die(path);
	return fd;
}

static void
add_to_epoll(int epoll, int fd, struct conn *c)
{
	struct epoll_event ev = {.events = EPOLLIN, .data.ptr = c};

	if (epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &ev) < 0)
		die("epoll_ctl");
}

static void
accept_connection(int epoll, int listener)
{
	int fd = accept(listener, NULL, NULL);

	if (fd < 0 || fd >= CONNECTIONS)
		die("accept");
	conn[fd].fd = fd;
	frame_reader_init(&conn[fd].in, 1u << 20);
	mp_buf_init(&conn[fd].out);
	add_to_epoll(epoll, fd, &conn[fd]);
}

/* Append the received requests to the batch, and prepare their responses. */
static void
read_requests(struct conn *c, uint8_t *batch, size_t *len)
{
	struct frame f;
	size_t room;
	uint8_t *p = frame_room(&c->in, &room);
	ssize_t n = p == NULL ? -1 : read(c->fd, p, room);

	if (n <= 0) {
		(void)close(c->fd);
		frame_reader_release(&c->in);
		mp_buf_release(&c->out);
		return;
	}
	frame_filled(&c->in, (size_t)n);
	while (frame_next(&c->in, &f) == 1) {
		if (*len + f.call.len > BATCH_MAX)
			die("the request is too long");
		memcpy(batch + *len, f.call.p, f.call.len);
		*len += f.call.len;
		frame_put_ok(&c->out, f.msgid);
		mp_put_nil(&c->out);
	}
}

int
main(int argc, char **argv)
{
	struct epoll_event ev[CONNECTIONS];
	uint8_t *batch = calloc(1, BATCH_MAX + BLOCK);
	uint64_t has[2] = {0}, n = 0;
	int follower[2], listener, epoll, count;
	struct file f;

	if (argc != 3 || batch == NULL)
		return 64;
	(void)signal(SIGPIPE, SIG_IGN);
	follower[0] = start_follower(argv[2], -1);
	follower[1] = start_follower(argv[2], follower[0]);
	f = open_file(argv[2]);
	listener = listen_at(argv[1]);
	epoll = epoll_create1(0);
	add_to_epoll(epoll, listener, NULL);
	while ((count = epoll_wait(epoll, ev, CONNECTIONS, -1)) > 0) {
		size_t len = 0;

		for (int i = 0; i < count; i++)
			if (ev[i].data.ptr == NULL)
				accept_connection(epoll, listener);
			else
				read_requests(ev[i].data.ptr, batch, &len);
		if (len == 0)
			continue;
		for (int i = 0; i < 2; i++) {
			write_all(follower[i], &len, sizeof(len));
			write_all(follower[i], batch, len);
		}
		sync_batch(&f, batch, len);
		wait_for_one(follower, has, ++n);
		for (int i = 0; i < count; i++) {
			struct conn *c = ev[i].data.ptr;

			if (c == NULL || c->out.len == 0)
				continue;
			write_all(c->fd, c->out.data, c->out.len);
			mp_buf_reset(&c->out);
		}
	}
	die("epoll_wait");
}
