/*
 * main.c - raftctl-tls: run TLS for the short commands of one user.
 *
 * raftctl starts this program with the three TLS files; see address.h.  The
 * agent reports no errors, because a command that finds no agent loads the
 * files itself and reports them.
 */
#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sysexits.h>
#include <unistd.h>

#include "raftctl/agent/address.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/base/time_units.h"

#define IDLE_NS (5 * SECOND_NS)
/* A new agent replaces a busy one, so that updates of OpenSSL take effect. */
#define LIFE_NS (3600 * SECOND_NS)
#define STOP_NS (2 * SECOND_NS) /* for running commands after SIGTERM */
#define TICK_MS 100

struct agent {
	struct agent_address address;
	struct sockaddr_un path;
	struct tls *tls;
	struct event_base *base;
	int listener; /* -1: closed */
	struct event on_accept, on_signal, tick;
	unsigned commands; /* connections that are no relay yet */
	uint64_t started_ns, used_ns, stop_ns;
};

struct command {
	struct agent *agent;
	int fd, server_fd;
	struct event on_request, on_close;
	struct tls_conn *conn;
};

/* ---- commands ------------------------------------------------------------ */

static void
free_command(struct command *c)
{
	c->agent->commands--;
	free(c);
}

static void
handshake_cb(enum tls_step step, void *ctx)
{
	struct command *c = ctx;

	(void)step; /* the relay reports a refusal */
	(void)event_del(&c->on_close);
	tls_relay(c->conn, c->fd);
	free_command(c);
}

/* End the handshake of a command that has exited or chosen another server. */
static void
close_cb(evutil_socket_t near, short what, void *ctx)
{
	const struct command *c = ctx;

	(void)near;
	(void)what;
	(void)shutdown(c->server_fd, SHUT_RDWR);
}

/* Compare in a time that does not depend on the first difference. */
static bool
is_same_token(const uint8_t *a, const uint8_t *b)
{
	unsigned difference = 0;

	for (int i = 0; i < AGENT_TOKEN_LEN; i++)
		difference |= a[i] ^ b[i];
	return difference == 0;
}

/* Return the socket that comes with a valid request, or -1. */
static int
receive_request(const struct command *c, struct agent_request *r)
{
	union agent_control control = {.room = {0}};
	struct iovec all = {r, sizeof(*r)};
	struct msghdr m = {.msg_iov = &all,
	    .msg_iovlen = 1,
	    .msg_control = &control,
	    .msg_controllen = CMSG_LEN(sizeof(int))};
	ssize_t n = recvmsg(c->fd, &m, MSG_CMSG_CLOEXEC);
	int fd;

	if (n <= 0 || control.head.cmsg_type != SCM_RIGHTS)
		return -1;
	memcpy(&fd, CMSG_DATA(&control.head), sizeof(fd));
	r->host[AGENT_TEXT_MAX - 1] = r->group[AGENT_TEXT_MAX - 1] = '\0';
	if (n == sizeof(*r) && is_same_token(r->token, c->agent->address.token))
		return fd;
	(void)close(fd);
	return -1;
}

static void
request_cb(evutil_socket_t near, short what, void *ctx)
{
	struct command *c = ctx;
	const struct tls_waiter waiter = {handshake_cb, NULL, c};
	struct agent_request r;
	int fd = receive_request(c, &r);

	(void)what;
	if (fd >= 0) {
		const struct tls_target to = {
		    r.host, r.group[0] != '\0' ? r.group : NULL};

		c->conn = tls_conn_new(c->agent->tls, fd, &to);
		if (c->conn == NULL) {
			(void)close(fd);
		} else if (tls_start(c->conn, c->agent->base, &waiter) == 0) {
			c->server_fd = fd;
			(void)event_assign(&c->on_close, c->agent->base, near,
			    EV_CLOSED, close_cb, c);
			(void)event_add(&c->on_close, NULL);
			return;
		}
	}
	tls_close(c->conn);
	(void)close(near);
	free_command(c);
}

/* ---- the listener -------------------------------------------------------- */

static void
stop_listening(struct agent *a)
{
	if (a->listener < 0)
		return;
	(void)unlink(a->path.sun_path);
	(void)event_del(&a->on_accept);
	(void)close(a->listener);
	a->listener = -1;
}

/* Return true if there are descriptors for another command. */
static bool
has_room(const struct agent *a)
{
	const rlim_t reserved = 64, each = 2;
	struct rlimit files;

	return getrlimit(RLIMIT_NOFILE, &files) == 0 &&
	       reserved + each * (a->commands + tls_relays(a->tls)) <
		   files.rlim_cur;
}

/* Greet a command.  One that gets no greeting runs TLS itself. */
static void
accept_cb(evutil_socket_t listener, short what, void *ctx)
{
	struct agent *a = ctx;
	int fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	struct command *c;

	(void)what;
	if (fd < 0) {
		if (errno != EAGAIN && errno != EINTR && errno != ECONNABORTED)
			stop_listening(a);
		return;
	}
	a->used_ns = boot_ns();
	c = agent_is_same_user(fd) && has_room(a) ? calloc(1, sizeof(*c))
						  : NULL;
	if (c != NULL &&
	    event_assign(&c->on_request, a->base, fd, EV_READ, request_cb, c) ==
		0 &&
	    event_add(&c->on_request, NULL) == 0) {
		c->agent = a;
		c->fd = fd;
		a->commands++;
		(void)send(fd, "", 1, MSG_NOSIGNAL);
		return;
	}
	free(c);
	(void)close(fd);
}

static void
signal_cb(evutil_socket_t sig, short what, void *ctx)
{
	struct agent *a = ctx;

	(void)sig;
	(void)what;
	stop_listening(a);
	a->stop_ns = boot_ns() + STOP_NS;
}

static void
tick_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct agent *a = ctx;
	const uint64_t now = boot_ns();

	(void)fd;
	(void)what;
	if (now - a->used_ns >= IDLE_NS || now - a->started_ns >= LIFE_NS)
		stop_listening(a);
	if (a->listener < 0 && a->commands == 0 && tls_relays(a->tls) == 0)
		(void)event_base_loopbreak(a->base);
	else if (now >= a->stop_ns)
		_exit(EX_OK);
}

/* Fail if another agent has the socket. */
static bool
start_listening(struct agent *a)
{
	a->listener =
	    socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	return a->listener >= 0 &&
	       bind(a->listener, (struct sockaddr *)&a->path,
		   sizeof(a->path)) == 0 &&
	       listen(a->listener, SOMAXCONN) == 0;
}

static void
serve(struct agent *a)
{
	a->started_ns = a->used_ns = boot_ns();
	a->stop_ns = UINT64_MAX;
	(void)event_assign(&a->on_accept, a->base, a->listener,
	    EV_READ | EV_PERSIST, accept_cb, a);
	(void)evsignal_assign(&a->on_signal, a->base, SIGTERM, signal_cb, a);
	(void)event_assign(&a->tick, a->base, -1, EV_PERSIST, tick_cb, a);
	if (event_add(&a->on_accept, NULL) == 0 &&
	    event_add(&a->on_signal, NULL) == 0 &&
	    event_loop_set_timer(&a->tick, TICK_MS) == 0)
		(void)event_base_dispatch(a->base);
	stop_listening(a);
	(void)event_del(&a->on_signal);
	(void)event_del(&a->tick);
}

/* ---- the start ----------------------------------------------------------- */

/* Load the files, and fail if they do not match the address any more. */
static bool
load_files(struct agent *a, const struct tls_files *files)
{
	struct agent_address after;
	struct errtext et;

	return tls_new(files, &a->tls, &et) == 0 &&
	       agent_get_address(files, &after) &&
	       strcmp(after.name, a->address.name) == 0;
}

/* Give up the working directory and /dev/null, which keep mounts busy. */
static bool
release_mounts(void)
{
	int end[2];

	if (chdir("/") < 0 || pipe(end) < 0)
		return false;
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		(void)dup2(end[0], fd);
	(void)close(end[0]);
	(void)close(end[1]);
	return true;
}

/* Continue in the background, and record the new process ID. */
static void
detach(int directory)
{
	pid_t pid = setsid() < 0 ? -1 : fork();
	char text[24];

	if (pid == 0) {
		(void)close(directory);
		return;
	}
	(void)snprintf(text, sizeof(text), "%ld", (long)pid);
	(void)unlinkat(directory, AGENT_LAST, 0);
	_exit(pid > 0 && symlinkat(text, directory, AGENT_LAST) == 0
		  ? EX_OK
		  : EX_OSERR);
}

int
main(int argc, char **argv)
{
	struct tls_files files = {.never_prompts = true};
	struct agent a = {.listener = -1};
	int directory, status = EX_UNAVAILABLE;

	if (argc != 4) {
		(void)fprintf(stderr,
		    AGENT_PROGRAM ": only raftctl can start this program\n");
		return EX_USAGE;
	}
	files.authority = argv[1];
	files.certificate = argv[2];
	files.key = argv[3];
	/* Keep no descriptor of the script: it could be a pipe or a lock. */
	closefrom(STDERR_FILENO + 1);
	if (!agent_get_address(&files, &a.address))
		return status;
	directory = agent_open_directory(&a.address, &a.path);
	/* Another command may have started an agent at the same time. */
	if (directory < 0 || access(a.path.sun_path, F_OK) == 0)
		return status;
	/* The command waits until detach(), and then finds the agent ready. */
	if (load_files(&a, &files) && release_mounts() && start_listening(&a)) {
		detach(directory);
		a.base = event_loop_new();
	}
	if (a.base != NULL) {
		serve(&a);
		status = EX_OK;
	}
	tls_free(a.tls);
	if (a.base != NULL)
		event_base_free(a.base);
	return status;
}
