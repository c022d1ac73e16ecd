/*
 * os_process.c - the event loop and the settings of a gateway process.
 */
#include "raftd/gateway_common/os/os_process.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sysexits.h>
#include <unistd.h>

#include "raftd/gateway_common/os/idle_memory.h"
#include "raftd/gateway_common/os/send_report.h"
#include "raftd/gateway_common/take_policy.h"

#define SETTINGS_MAX 4096
#define PACKET_MAX (SETTINGS_MAX + BLOCKS_LEN_MAX)
#define RESERVED_FDS 128
#define DRAIN_STEP_US 5000

/* NOTE: after a failed reload, the gateway waits here while stderr blocks. */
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
	const struct tls_files f = {.authority = ca,
	    .certificate = cert,
	    .key = key,
	    .admits_anybody = d->has_logins};
	struct errtext et = {""};
	struct os_process *os = os_of(d);
	struct mp_cur c;
	int ret;

	if (mp_get(m, "ca", &c) < 0)
		return;
	if (!read_text(m, "ca", ca, sizeof(ca)) ||
	    !read_text(m, "cert", cert, sizeof(cert)) ||
	    !read_text(m, "key", key, sizeof(key)))
		ret = errtext(&et, -EINVAL, "a path is missing or too long");
	else if (os->tls == NULL)
		ret = tls_new(&f, &os->tls, &et);
	else
		ret = tls_renew(os->tls, &f, &et);
	if (ret < 0)
		print_error(d, "cannot load the TLS files", et.text);
	/* If TLS was requested, never fall back to plain text. */
	if (os->tls == NULL)
		_exit(EX_CONFIG);
	d->has_tls = true;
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
	d->connections_max = (uint32_t)(wanted < most ? wanted : most);
	d->spare_fds = most - d->connections_max;
}

static bool
read_settings(struct process *d, const uint8_t *data, size_t len)
{
	struct mp_cur c = mp_cur(data, len);
	uint64_t connections, value_max;
	struct os_process *os = os_of(d);
	struct mp_map m;

	/* A map that ends early could lack the settings for TLS. */
	if (mp_read_mapping(&c, &m) < 0 || c.p != c.end ||
	    mp_get_u64(&m, "value_max", &value_max) < 0 ||
	    mp_get_u64(&m, "connections", &connections) < 0 ||
	    mp_opt_bool(&m, "login", &d->has_logins) < 0 ||
	    !read_text(&m, "socket", os->socket, sizeof(os->socket)))
		return false;
	d->value_len_max = (size_t)value_max;
	read_tls(d, &m);
	set_connections(d, connections);
	return d->service->settings(d, &m);
}

/* Add the additional sockets of listeners that have several addresses. */
static bool
add_further_sockets(struct process *d, struct mp_cur *list, uint32_t named)
{
	uint64_t listener;
	uint32_t count;

	if (mp_read_array(list, &count) < 0 ||
	    count > OS_LISTENERS_MAX - 1 - named)
		return false;
	for (uint32_t i = 0; i < count; i++) {
		if (mp_read_u64(list, &listener) < 0 || listener > named)
			return false;
		sockets_add_listener(d, KAFKA_LISTENERS_FD + (int)(named + i),
		    (unsigned)listener);
	}
	return true;
}

/* Add the main listener, and one for each name in the first settings. */
static bool
add_listeners(struct process *d, const uint8_t *data, size_t len)
{
	struct mp_cur c = mp_cur(data, len);
	uint32_t count = 0;
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0 ||
	    (mp_get(&m, "listeners", &c) == 0 &&
		mp_read_array(&c, &count) < 0) ||
	    count > KAFKA_LISTENERS_MAX)
		return false;
	sockets_add_listener(d, PROCESS_FD_LISTENER, 0);
	for (unsigned i = 0; i < count; i++)
		sockets_add_listener(d, KAFKA_LISTENERS_FD + (int)i, 1 + i);
	return mp_get(&m, "sockets", &c) < 0 ||
	       add_further_sockets(d, &c, count);
}

/* ---- the channel and the stop -------------------------------------------- */

static void
drain_cb(evutil_socket_t fd, short what, void *arg)
{
	struct process *d = arg;

	(void)fd;
	(void)what;
	if (!d->is_draining)
		sockets_close_listeners(d);
	if (process_drain(d))
		(void)event_base_loopbreak(os_of(d)->base);
}

static void
start_draining(struct process *d)
{
	const struct timeval step = {0, DRAIN_STEP_US};

	sockets_hold_new_clients(d);
	if (event_add(&os_of(d)->drain, &step) < 0)
		(void)event_base_loopbreak(os_of(d)->base);
}

static void
confirm_policy(uint64_t serial)
{
	struct mp_buf b = {0};

	if (serial == 0)
		return;
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "policy", serial);
	if (!b.failed)
		(void)send(PROCESS_FD_CHANNEL, b.data, b.len,
		    MSG_DONTWAIT | MSG_NOSIGNAL);
	mp_buf_release(&b);
}

static void
handle_packet(struct process *d, const uint8_t *data, size_t len)
{
	struct mp_cur c = mp_cur(data, len);
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0)
		return;
	if (mp_get(&m, "drain", &c) == 0)
		start_draining(d);
	else if (mp_get(&m, "policy", &c) == 0)
		confirm_policy(process_take_policy(d, &m));
	else
		(void)read_settings(d, data, len);
}

static void
channel_cb(evutil_socket_t fd, short what, void *arg)
{
	uint8_t data[PACKET_MAX];
	ssize_t n = recv(fd, data, sizeof(data), 0);
	struct process *d = arg;

	(void)what;
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) /* raftd has exited */
		(void)event_base_loopbreak(os_of(d)->base);
	else
		handle_packet(d, data, (size_t)n);
}

/* ---- the loop ------------------------------------------------------------ */

static bool
open_env(struct process *d, int channel)
{
	struct os_process *os = calloc(1, sizeof(*os));

	if (os == NULL)
		return false;
	os->base = event_base_new();
	if (os->base == NULL) {
		free(os);
		return false;
	}
	os_env_init(&os->env);
	d->env = &os->env;
	(void)event_assign(&os->channel, os->base, channel,
	    EV_READ | EV_PERSIST, channel_cb, d);
	(void)event_assign(&os->drain, os->base, -1, EV_PERSIST, drain_cb, d);
	return event_add(&os->channel, NULL) == 0;
}

bool
os_process_open(struct process *d, const struct process_service *s)
{
	d->service = s;
	return open_env(d, -1) && process_open(d);
}

void
os_process_close(struct process *d)
{
	struct os_process *os = os_of(d);

	process_close(d);
	for (unsigned i = 0; i < os->listeners; i++)
		(void)event_del(&os->accept[i]);
	(void)event_del(&os->channel);
	(void)event_del(&os->drain);
	tls_free(os->tls);
	event_base_free(os->base);
	free(os);
}

static int
fail_to_start(const struct process *d)
{
	print_error(d, "cannot start", "out of memory");
	return EX_OSERR;
}

int
os_process_run(struct process *d, const struct process_service *s)
{
	struct sockaddr_storage sa = {.ss_family = AF_UNSPEC};
	socklen_t len = sizeof(sa);
	uint8_t data[SETTINGS_MAX];
	ssize_t n = recv(PROCESS_FD_CHANNEL, data, sizeof(data), 0);
	struct report_sender reports;
	struct idle_memory memory;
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
	if (!open_env(d, PROCESS_FD_CHANNEL))
		return fail_to_start(d);
	if (!read_settings(d, data, (size_t)n) ||
	    !add_listeners(d, data, (size_t)n)) {
		print_error(d, "cannot read the settings",
		    "raftd and this program have different versions");
		return EX_CONFIG;
	}
	if (!process_open(d) || !idle_memory_start(&memory, d) ||
	    !report_sender_start(&reports, d, PROCESS_FD_CHANNEL))
		return fail_to_start(d);
	/* tick() calls process_accept_clients() when the service is ready. */
	s->tick(d);
	(void)event_base_dispatch(os_of(d)->base);
	report_sender_stop(&reports);
	idle_memory_stop(&memory);
	os_process_close(d);
	return 0;
}
