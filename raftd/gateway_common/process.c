/*
 * process.c - the main loop and the settings of a gateway process.
 */
#include "raftd/gateway_common/process.h"

#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sysexits.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"

#define SETTINGS_MAX 4096
#define ACCEPT_MAX 64
#define RESERVED_FDS 128
/* descriptors per TLS connection: the client's socket and a socket pair */
#define TLS_FDS 3

uint64_t
process_now(void)
{
	return mono_ns();
}

void
process_start_timer(struct event *timer, unsigned ms)
{
	const struct timeval tv = {0, ms * 1000};

	if (!evtimer_pending(timer, NULL))
		(void)event_add(timer, &tv);
}

void
process_ignore_reply(const struct client_reply *r, void *ctx)
{
	(void)r;
	(void)ctx;
}

static void
print_error(const struct process *d, const char *what, const char *why)
{
	(void)fprintf(stderr, "%s: %s: %s\n", d->service->program, what, why);
}

/* ---- settings ------------------------------------------------------------ */

static bool
read_text(const struct mp_map *m, const char *key, char *out, size_t size)
{
	struct mp_span s = {NULL, 0};

	if (mp_opt_bytes(m, key, &s, size - 1) < 0 || s.p == NULL)
		return false;
	memcpy(out, s.p, s.len);
	out[s.len] = '\0';
	return true;
}

static void
read_tls(struct process *d, const struct mp_map *m)
{
	char ca[512], cert[512], key[512];
	const struct tls_files f = {
	    .authority = ca, .certificate = cert, .key = key};
	struct errtext et = {""};
	int ret;

	if (!read_text(m, "ca", ca, sizeof(ca)) ||
	    !read_text(m, "cert", cert, sizeof(cert)) ||
	    !read_text(m, "key", key, sizeof(key)))
		return;
	ret = d->tls == NULL ? tls_new(&f, &d->tls, &et)
			     : tls_renew(d->tls, &f, &et);
	if (ret < 0)
		print_error(d, "cannot load the TLS files", et.text);
	/* If TLS was requested, never fall back to plain text. */
	if (d->tls == NULL)
		_exit(EX_CONFIG);
}

static void
set_connections(struct process *d, uint64_t wanted)
{
	struct rlimit files = {1024, 1024};
	uint64_t most;

	if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	most = files.rlim_cur > 2 * RESERVED_FDS ? files.rlim_cur - RESERVED_FDS
						 : files.rlim_cur / 2;
	if (d->tls != NULL)
		most /= TLS_FDS;
	d->connections_max = (uint32_t)(wanted < most ? wanted : most);
}

static bool
read_settings(struct process *d, const uint8_t *data, size_t len)
{
	struct mp_cur c = mp_cur(data, len);
	uint64_t connections, value_max;
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "value_max", &value_max) < 0 ||
	    mp_get_u64(&m, "connections", &connections) < 0 ||
	    !read_text(&m, "socket", d->socket, sizeof(d->socket)))
		return false;
	d->value_len_max = (size_t)value_max;
	read_tls(d, &m);
	set_connections(d, connections);
	return d->service->settings(d, &m);
}

static void
channel_cb(evutil_socket_t fd, short what, void *arg)
{
	uint8_t data[SETTINGS_MAX];
	ssize_t n = recv(fd, data, sizeof(data), 0);
	struct process *d = arg;

	(void)what;
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) /* raftd has exited */
		(void)event_base_loopbreak(d->base);
	else
		(void)read_settings(d, data, (size_t)n);
}

/* ---- the loop ------------------------------------------------------------ */

static void
accept_cb(evutil_socket_t listener, short what, void *arg)
{
	struct process *d = arg;
	int fd;

	(void)what;
	for (int i = 0; i < ACCEPT_MAX; i++) {
		fd =
		    accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
		if (fd >= 0) {
			conn_accept(d, fd);
			continue;
		}
		/*
		 * If there are no descriptors left, try again in the next tick.
		 */
		if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS ||
		    errno == ENOMEM)
			(void)event_del(d->accept);
		return;
	}
}

static void
flush_cb(evutil_socket_t fd, short what, void *arg)
{
	(void)fd;
	(void)what;
	conn_flush_all(arg);
}

static void
tick_cb(evutil_socket_t fd, short what, void *arg)
{
	struct process *d = arg;

	(void)fd;
	(void)what;
	if (d->is_open)
		(void)event_add(d->accept, NULL);
	conn_tick(d);
	upstream_free_idle(d);
	d->service->tick(d);
}

void
process_accept_clients(struct process *d)
{
	if (!d->is_open)
		(void)event_add(d->accept, NULL);
	d->is_open = true;
}

bool
process_open(struct process *d, const struct process_service *s, int listener,
    int channel)
{
	const struct timeval second = {1, 0};

	d->service = s;
	TAILQ_INIT(&d->conns);
	TAILQ_INIT(&d->dirty);
	TAILQ_INIT(&d->upstreams);
	d->base = event_base_new();
	if (d->base == NULL)
		return false;
	d->accept =
	    event_new(d->base, listener, EV_READ | EV_PERSIST, accept_cb, d);
	d->channel =
	    event_new(d->base, channel, EV_READ | EV_PERSIST, channel_cb, d);
	d->tick = event_new(d->base, -1, EV_PERSIST, tick_cb, d);
	d->flush = event_new(d->base, -1, 0, flush_cb, d);
	return d->accept != NULL && d->channel != NULL && d->tick != NULL &&
	       d->flush != NULL && event_add(d->channel, NULL) == 0 &&
	       event_add(d->tick, &second) == 0 &&
	       (s->start == NULL || s->start(d));
}

void
process_close(struct process *d)
{
	conn_close_all(d);
	if (d->service->stop != NULL)
		d->service->stop(d);
	upstream_free_all(d);
	event_free(d->accept);
	event_free(d->channel);
	event_free(d->tick);
	event_free(d->flush);
	event_base_free(d->base);
	tls_free(d->tls);
}

int
process_run(struct process *d, const struct process_service *s)
{
	struct sockaddr_storage sa;
	socklen_t len = sizeof(sa);
	uint8_t data[SETTINGS_MAX];
	ssize_t n = recv(PROCESS_FD_CHANNEL, data, sizeof(data), 0);
	char hint[64];

	d->service = s;
	if (n <= 0 || getsockname(PROCESS_FD_LISTENER, (struct sockaddr *)&sa,
			  &len) < 0) {
		(void)snprintf(
		    hint, sizeof(hint), "use 'raftd %s ADDR'", s->option);
		print_error(d, "only raftd can start this program", hint);
		return EX_USAGE;
	}
	d->is_unix = sa.ss_family == AF_UNIX;
	(void)fcntl(PROCESS_FD_CHANNEL, F_SETFD, FD_CLOEXEC);
	(void)fcntl(PROCESS_FD_LISTENER, F_SETFD, FD_CLOEXEC);
	if (!read_settings(d, data, (size_t)n)) {
		print_error(d, "cannot read the settings",
		    "raftd and this program have different versions");
		return EX_CONFIG;
	}
	if (!process_open(d, s, PROCESS_FD_LISTENER, PROCESS_FD_CHANNEL)) {
		print_error(d, "cannot start", "out of memory");
		return EX_OSERR;
	}
	/* tick() calls process_accept_clients() when the service is ready. */
	s->tick(d);
	(void)event_base_dispatch(d->base);
	process_close(d);
	return 0;
}
