/*
 * sockets.c - the sockets of the clients of a gateway process.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftd/gateway_common/blocked_conns.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/connection_limit.h"
#include "raftd/gateway_common/os/os_process.h"

#define ACCEPT_MAX 64
#define READS_MAX 4 /* reads from one connection per turn */
/*
 * Interval of TCP keep-alives.  A client that waits for a lock or a change
 * sends nothing, so only a keep-alive can detect that the client's machine is
 * gone.
 */
#define KEEPALIVE_S 60
#define TCP_FLAGS_AT 13 /* offset in the TCP header */

struct socket_conn {
	struct conn conn; /* first member, see socket_of() */
	int fd;
	struct tls_conn *tls; /* NULL: no TLS */
	/* During the handshake, read_ev waits, and `reads` has its state. */
	bool is_in_handshake, reads;
	struct event read_ev, write_ev;
};

static struct socket_conn *
socket_of(struct conn *c)
{
	return (struct socket_conn *)c;
}

static void
read_cb(evutil_socket_t fd, short what, void *arg)
{
	struct conn *c = arg;
	struct tls_conn *tls = socket_of(c)->tls;
	ssize_t n;

	(void)what;
	if (!c->is_lingering && !conn_wants_input(c))
		return;
	for (int i = 0; i < READS_MAX; i++) {
		uint8_t *buf = os_of(c->process)->input;
		size_t len = OS_READ_LEN;

		conn_choose_buffer(c, &buf, &len);
		n = tls != NULL ? tls_read(tls, buf, len) : read(fd, buf, len);
		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			return;
		if (n <= 0) {
			conn_input_ended(c);
			return;
		}
		if (!conn_input(c, buf, (size_t)n) ||
		    !tls_expects_more(tls, (size_t)n, len))
			return;
	}
}

static bool
set_reading(struct conn *c, bool reads)
{
	struct socket_conn *s = socket_of(c);

	s->reads = reads;
	if (s->is_in_handshake)
		return true;
	return (reads ? event_add(&s->read_ev, NULL)
		      : event_del(&s->read_ev)) == 0;
}

static void
write_cb(evutil_socket_t fd, short what, void *arg)
{
	(void)fd;
	(void)what;
	conn_writable(arg);
}

static ssize_t
send_pieces(int fd, const struct iovec *piece, int count)
{
	const struct msghdr m = {.msg_iov = (struct iovec *)(uintptr_t)piece,
	    .msg_iovlen = (size_t)count};

	/* For a short response, send(2) is the cheaper call. */
	if (count == 1)
		return send(fd, piece->iov_base, piece->iov_len, MSG_NOSIGNAL);
	return sendmsg(fd, &m, MSG_NOSIGNAL);
}

static ssize_t
write_bytes(struct conn *c, const struct iovec *piece, int count)
{
	struct socket_conn *s = socket_of(c);
	ssize_t n;

	do
		n = s->tls != NULL ? tls_writev(s->tls, piece, count)
				   : send_pieces(s->fd, piece, count);
	while (n < 0 && errno == EINTR);
	if (n < 0 && errno == EAGAIN)
		return event_add(&s->write_ev, NULL);
	return n;
}

static void
read_account(int fd, char *name, size_t size)
{
	struct ucred u;
	socklen_t len = sizeof(u);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &u, &len) == 0)
		(void)snprintf(name, size, "uid:%lu", (unsigned long)u.uid);
}

static bool
identify(struct conn *c)
{
	const struct process *d = c->process;
	const struct socket_conn *s = socket_of(c);
	char name[TLS_NAME_MAX];

	if (d->is_unix)
		read_account(s->fd, c->who, sizeof(c->who));
	else if (s->tls != NULL && tls_name(s->tls, name))
		(void)snprintf(c->who, sizeof(c->who), "cn:%s", name);
	return c->who[0] != '\0' ||
	       (s->tls != NULL && tls_has_certificate(s->tls));
}

static void
set_reset(struct conn *c, bool resets)
{
	const struct linger linger = {.l_onoff = resets};

	(void)setsockopt(
	    socket_of(c)->fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
}

static bool
end_output(struct conn *c)
{
	struct socket_conn *s = socket_of(c);

	return s->tls != NULL ? tls_end_output(s->tls)
			      : shutdown(s->fd, SHUT_WR) == 0;
}

static void
free_socket(struct conn *c)
{
	struct socket_conn *s = socket_of(c);

	(void)event_del(&s->read_ev);
	(void)event_del(&s->write_ev);
	if (s->tls != NULL)
		tls_close(s->tls);
	else
		(void)close(s->fd);
	free(s);
}

/* ---- new connections ----------------------------------------------------- */

static void
set_tcp_options(int fd)
{
	int on = 1, idle = KEEPALIVE_S, every = KEEPALIVE_S / 6;

	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	(void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &every, sizeof(every));
}

static void
read_address(int fd, char address[CONN_ADDRESS_MAX])
{
	struct sockaddr_storage sa;
	socklen_t len = sizeof(sa);

	if (getpeername(fd, (struct sockaddr *)&sa, &len) < 0 ||
	    getnameinfo((struct sockaddr *)&sa, len, address, CONN_ADDRESS_MAX,
		NULL, 0, NI_NUMERICHOST) != 0)
		address[0] = '\0';
}

/*
 * Find the name of a client before its first input.  That frees it from the
 * limits for strangers, and lets a block find it even if it stays silent.
 */
static void
name_early(struct conn *c)
{
	if (identify(c))
		c->needs_login = false;
	if (!c->is_dead)
		conn_check_blocks(c, BLOCK_NAMED);
}

static void
handshake_cb(enum tls_step step, void *ctx)
{
	struct socket_conn *s = ctx;

	s->is_in_handshake = false;
	if (step == TLS_DONE)
		name_early(&s->conn);
	else if (step == TLS_REFUSED)
		refusal_log_add(&os_of(s->conn.process)->refusals, &s->conn,
		    tls_refusal(s->tls));
	if (step != TLS_DONE || !set_reading(&s->conn, s->reads))
		conn_abort(&s->conn);
}

static bool
start_handshake(struct os_process *os, struct socket_conn *s)
{
	const struct tls_waiter waiter = {handshake_cb, NULL, s};

	s->is_in_handshake = true;
	s->tls = tls_conn_new(os->tls, s->fd, NULL);
	return s->tls != NULL && tls_start(s->tls, os->base, &waiter) == 0;
}

static void
add_client(struct process *d, int fd, unsigned listener)
{
	struct os_process *os = os_of(d);
	char origin[CONN_ADDRESS_MAX] = "";
	struct socket_conn *s;

	if (d->is_unix)
		read_account(fd, origin, sizeof(origin));
	else
		read_address(fd, origin);
	if (!conn_make_room(d, origin) || (s = calloc(1, sizeof(*s))) == NULL) {
		(void)close(fd);
		return;
	}
	s->fd = fd;
	s->conn.listener = listener;
	if (!d->is_unix) {
		set_tcp_options(fd);
		memcpy(s->conn.address, origin, sizeof(origin));
	}
	(void)event_assign(
	    &s->read_ev, os->base, fd, EV_READ | EV_PERSIST, read_cb, s);
	(void)event_assign(&s->write_ev, os->base, fd, EV_WRITE, write_cb, s);
	if (!d->is_unix && d->has_tls && !start_handshake(os, s)) {
		free_socket(&s->conn);
		return;
	}
	conn_start(d, &s->conn, origin);
	if (d->is_unix)
		name_early(&s->conn);
}

void
sockets_add(struct process *d, int fd)
{
	add_client(d, fd, 0);
}

static void
accept_clients(struct process *d, unsigned at, int max)
{
	struct event *accept = &os_of(d)->accept[at];
	int fd;

	for (int i = 0; i < max; i++) {
		fd = accept4(event_get_fd(accept), NULL, NULL,
		    SOCK_NONBLOCK | SOCK_CLOEXEC);
		if (fd >= 0) {
			add_client(d, fd, os_of(d)->listener_of[at]);
			continue;
		}
		/*
		 * If there are no descriptors left, try again in the next tick.
		 */
		if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS ||
		    errno == ENOMEM)
			(void)event_del(accept);
		return;
	}
}

static void
accept_cb(evutil_socket_t fd, short what, void *arg)
{
	const struct os_process *os = os_of(arg);

	(void)what;
	for (unsigned i = 0; i < os->listeners; i++)
		if (event_get_fd(&os->accept[i]) == fd)
			accept_clients(arg, i, ACCEPT_MAX);
}

void
sockets_add_listener(struct process *d, int fd, unsigned listener)
{
	struct os_process *os = os_of(d);

	(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
	os->listener_of[os->listeners] = listener;
	(void)event_assign(&os->accept[os->listeners++], os->base, fd,
	    EV_READ | EV_PERSIST, accept_cb, d);
}

static void
start_accepting(struct process *d)
{
	struct os_process *os = os_of(d);

	for (unsigned i = 0; i < os->listeners && !d->is_draining; i++)
		(void)event_add(&os->accept[i], NULL);
}

/*
 * Closing a TCP listener resets the connections that are not accepted yet, and
 * their clients may have sent requests.  Therefore drop SYN packets first.  A
 * client repeats its SYN and is refused, so it knows that it has sent nothing.
 */
void
sockets_hold_new_clients(struct process *d)
{
	struct sock_filter drop_syn[] = {
	    BPF_STMT(BPF_LD | BPF_B | BPF_ABS, TCP_FLAGS_AT),
	    BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, TH_SYN, 0, 1),
	    BPF_STMT(BPF_RET | BPF_K, 0),
	    BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
	};
	const struct sock_fprog filter = {
	    sizeof(drop_syn) / sizeof(drop_syn[0]), drop_syn};
	const struct os_process *os = os_of(d);

	for (unsigned i = 0; i < os->listeners && !d->is_unix; i++)
		(void)setsockopt(event_get_fd(&os->accept[i]), SOL_SOCKET,
		    SO_ATTACH_FILTER, &filter, sizeof(filter));
}

/*
 * Use shutdown(), because raftd has the listener open, too.  A Unix socket
 * keeps its waiting clients after shutdown(), but a TCP socket does not.
 */
void
sockets_close_listeners(struct process *d)
{
	struct os_process *os = os_of(d);

	for (unsigned i = 0; i < os->listeners; i++) {
		const int fd = event_get_fd(&os->accept[i]);

		(void)event_del(&os->accept[i]);
		if (d->is_unix)
			(void)shutdown(fd, SHUT_RD);
		if (d->is_open)
			accept_clients(d, i, SOMAXCONN);
		(void)shutdown(fd, SHUT_RD);
	}
}

void
sockets_init_env(struct process_env *env)
{
	env->listen = start_accepting;
	env->conn_read = set_reading;
	env->conn_write = write_bytes;
	env->conn_identify = identify;
	env->conn_set_reset = set_reset;
	env->conn_shutdown = end_output;
	env->conn_free = free_socket;
}
