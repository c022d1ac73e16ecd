/*
 * start_gateways.c - start and restart the programs that serve clients of other
 * protocols.
 */
#include "raftd/server/children/start_gateways.h"

#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/program_files.h"
#include "raftctl/lib/wire/fixed_tables.h"
#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/shared_reads.h"
#include "raftd/server/children/restart_delay.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/net.h"

/* enough for FIXED_TABLES_MAX tables, GATEWAY_USERS_MAX users and the lag */
#define REPORT_LEN_MAX 131072
/* all sockets but the first one of the main listener */
#define FURTHER_MAX ((1 + KAFKA_LISTENERS_MAX) * LISTENER_SOCKETS_MAX - 1)
static_assert(3 + FURTHER_MAX <= CHILD_FDS_MAX);
#define RESTART_ADVICE \
	"advice=\"if this repeats, check the limits on memory and processes\""

struct gateway_process {
	const char *name;
	char path[PATH_MAX];
	int listener, shared_reads_fd;
	int further_fd[FURTHER_MAX]; /* our own copies */
	unsigned further_count;
	struct mp_buf settings; /* encoded settings to send to the program */
	pid_t pid;		/* 0: not running */
	int channel;
	bool is_draining;
	struct restart_delay delay;
	struct event *ended, *retry;
	struct event report; /* added while the channel is open */
	struct fixed_tables tables;
	struct mp_buf users;
	struct mp_buf *lag;	 /* borrowed, or NULL */
	uint64_t refused;	 /* in the last report of this process */
	uint64_t *refused_total; /* borrowed */
	struct policy_link policy;
};

/* Return the socket of a listener that is passed first. */
static int
get_first_socket(const struct net_listener *l)
{
	return l->addr.is_unix ? l->fd : l->socket[0];
}

struct further_socket {
	int fd;
	unsigned listener;
};

/* List the sockets in the order in which the program inherits them. */
static unsigned
list_further_sockets(
    const struct gateway_options *o, struct further_socket out[FURTHER_MAX])
{
	unsigned n = 0;

	for (unsigned i = 1; i <= o->named_count; i++)
		out[n++] = (struct further_socket){
		    get_first_socket(o->listener[i]), i};
	for (unsigned i = 0; i <= o->named_count; i++)
		for (unsigned k = 1; k < o->listener[i]->socket_count; k++)
			out[n++] = (struct further_socket){
			    o->listener[i]->socket[k], i};
	return n;
}

static void
pack_sockets(struct mp_buf *b, const struct gateway_options *o)
{
	struct further_socket further[FURTHER_MAX];
	const unsigned count = list_further_sockets(o, further);

	mp_put_array(b, count - o->named_count);
	for (unsigned i = o->named_count; i < count; i++)
		mp_put_u64(b, further[i].listener);
}

static void
pack_settings(struct mp_buf *b, const struct gateway_options *o)
{
	bool tls = o->tls.authority != NULL;

	mp_buf_reset(b);
	mp_put_map(b, 19 + (tls ? 3 : 0));
	mp_put_kv_str(b, "socket", o->socket);
	mp_put_kv_u64(b, "value_max", o->value_len_max);
	mp_put_kv_u64(b, "batch_max", o->batch_len_max);
	mp_put_kv_u64(b, "connections", o->connections_max);
	mp_put_kv_u64(b, "client_output", o->client_output_max);
	mp_put_kv_u64(b, "progress_ms", o->progress_ms);
	mp_put_kv_u64(b, "request_max", o->request_max);
	mp_put_kv_u64(b, "txn_ops_max", o->txn_ops_max);
	mp_put_kv_u64(b, "partitions", o->partitions);
	mp_put_kv_u64(b, "election_ms", o->election_ms);
	mp_put_kv_bool(b, "creates", o->creates);
	mp_put_kv_u64(b, "session_min_ms", o->session_min_ms);
	mp_put_kv_u64(b, "heartbeat_min_ms", o->heartbeat_min_ms);
	mp_put_kv_u64(b, "access", o->access_version);
	mp_put_kv_bool(b, "login", o->has_logins);
	mp_put_kv_bool(b, "insecure", o->is_insecure);
	mp_put_kv_bool(b, "metrics", o->has_metrics);
	mp_put_str(b, "listeners");
	mp_put_array(b, o->named_count);
	for (unsigned i = 0; i < o->named_count; i++)
		mp_put_str(b, o->names[i]);
	mp_put_str(b, "sockets");
	pack_sockets(b, o);
	if (tls) {
		mp_put_kv_str(b, "ca", o->tls.authority);
		mp_put_kv_str(b, "cert", o->tls.certificate);
		mp_put_kv_str(b, "key", o->tls.key);
	}
}

/* Replace a buffer's content by an encoded value of a report. */
static void
copy_field(struct mp_buf *b, const struct mp_map *report, const char *key)
{
	struct mp_span value;
	struct mp_cur c;

	mp_buf_reset(b);
	if (mp_get(report, key, &c) == 0 && mp_read_raw(&c, &value) == 0)
		mp_put_raw(b, value.p, value.len);
}

static void
report_cb(evutil_socket_t fd, short what, void *arg)
{
	struct gateway_process *g = arg;
	uint8_t data[REPORT_LEN_MAX];
	const ssize_t n = recv(fd, data, sizeof(data), 0);
	struct mp_cur c = mp_cur(data, n > 0 ? (size_t)n : 0);
	struct mp_map m;
	uint64_t refused;

	(void)what;
	if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
		(void)event_del(&g->report); /* child_cb() follows */
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "policy", &g->policy.confirmed) == 0 ||
	    mp_get_u64(&m, "refused", &refused) < 0 ||
	    mp_get(&m, "tables", &c) < 0 ||
	    fixed_tables_read(&c, &g->tables) < 0)
		return;
	*g->refused_total += refused - g->refused;
	g->refused = refused;
	copy_field(&g->users, &m, "users");
	if (g->lag != NULL)
		copy_field(g->lag, &m, "lag");
}

static void
close_channel(struct gateway_process *g)
{
	(void)event_del(&g->report);
	(void)close(g->channel);
	g->channel = -1;
	g->tables.count = 0;
	mp_buf_release(&g->users);
	if (g->lag != NULL)
		mp_buf_release(g->lag);
	g->refused = 0;
	g->policy = (struct policy_link){0};
}

static int
spawn_gateway(struct gateway_process *g, int channel)
{
	char *argv[] = {g->path, NULL};
	struct child_program program = {.path = g->path,
	    .argv = argv,
	    .fd = {{channel, GATEWAY_FD_CHANNEL},
		{g->listener, GATEWAY_FD_LISTENER},
		{g->shared_reads_fd, SHARED_READS_FD}},
	    .fds = g->shared_reads_fd >= 0 ? 3 : 2,
	    .own_group = true};

	for (unsigned i = 0; i < g->further_count; i++) {
		program.fd[program.fds].ours = g->further_fd[i];
		program.fd[program.fds++].theirs = KAFKA_LISTENERS_FD + (int)i;
	}
	return child_spawn(&program, &g->pid);
}

/* Copy the further sockets to descriptors that no spawn overwrites. */
static bool
copy_listeners(struct gateway_process *g, const struct gateway_options *o)
{
	struct further_socket further[FURTHER_MAX];
	const unsigned count = list_further_sockets(o, further);

	while (g->further_count < count) {
		const int fd = fcntl(further[g->further_count].fd,
		    F_DUPFD_CLOEXEC, KAFKA_LISTENERS_FD + (int)count);

		if (fd < 0)
			return false;
		g->further_fd[g->further_count++] = fd;
	}
	return true;
}

static int
start_gateway(struct gateway_process *g)
{
	int pair[2], error;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK,
		0, pair) < 0)
		return -errno;
	g->delay.started_ns = boot_ns();
	error =
	    send(pair[0], g->settings.data, g->settings.len, MSG_NOSIGNAL) < 0
		? -errno
		: spawn_gateway(g, pair[1]);
	(void)close(pair[1]);
	if (error < 0) {
		g->pid = 0;
		(void)close(pair[0]);
		return error;
	}
	g->channel = pair[0];
	(void)event_assign(&g->report, event_get_base(g->retry), g->channel,
	    EV_READ | EV_PERSIST, report_cb, g);
	(void)event_add(&g->report, NULL);
	log_event(HOST_INFO, "event=%s.start pid=%d", g->name, (int)g->pid);
	return 0;
}

static void
schedule_restart(struct gateway_process *g)
{
	static const struct restart_limits limits = {
	    .min_ns = GATEWAY_RETRY_MIN_NS,
	    .max_ns = GATEWAY_RETRY_MAX_NS,
	    .settled_ns = GATEWAY_SETTLED_NS};
	uint64_t us = restart_delay_next(&g->delay, &limits, boot_ns()) / 1000;
	struct timeval tv = {
	    (time_t)(us / 1000000), (suseconds_t)(us % 1000000)};

	(void)event_add(g->retry, &tv);
}

static void
retry_cb(evutil_socket_t fd, short what, void *arg)
{
	struct gateway_process *g = arg;
	int error = start_gateway(g);

	(void)fd;
	(void)what;
	if (error == 0)
		return;
	log_event(HOST_ERROR, "event=%s.failed error=\"%s\" " RESTART_ADVICE,
	    g->name, strerror(-error));
	schedule_restart(g);
}

static void
child_cb(evutil_socket_t sig, short what, void *arg)
{
	struct gateway_process *g = arg;
	int status;

	(void)sig;
	(void)what;
	if (g->pid == 0 || waitpid(g->pid, &status, WNOHANG) <= 0)
		return;
	const bool is_expected = g->is_draining && status == 0;

	log_event(is_expected ? HOST_INFO : HOST_ERROR,
	    "event=%s.end pid=%d status=%d signal=%d%s", g->name, (int)g->pid,
	    WIFEXITED(status) ? WEXITSTATUS(status) : -1,
	    WIFSIGNALED(status) ? WTERMSIG(status) : 0,
	    is_expected ? "" : " " RESTART_ADVICE);
	close_channel(g);
	g->pid = 0;
	if (!g->is_draining)
		schedule_restart(g);
}

int
gateway_process_new(struct event_base *base, const struct gateway_options *o,
    uint64_t *refused, struct gateway_process **out, struct errtext *et)
{
	struct gateway_process *g = calloc(1, sizeof(*g));
	char program[64];
	int error;

	if (g == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	(void)snprintf(program, sizeof(program), "raftd-%s", o->name);
	g->name = o->name;
	g->channel = -1;
	g->refused_total = refused;
	g->lag = o->lag;
	g->listener = get_first_socket(o->listener[0]);
	g->shared_reads_fd = o->shared_reads_fd;
	mp_buf_init(&g->settings);
	pack_settings(&g->settings, o);
	g->ended = evsignal_new(base, SIGCHLD, child_cb, g);
	g->retry = evtimer_new(base, retry_cb, g);
	if (g->ended == NULL || g->retry == NULL || g->settings.failed ||
	    event_add(g->ended, NULL) < 0)
		error = errtext(et, -ENOMEM, "out of memory");
	else if (!copy_listeners(g, o))
		error = errtext(et, -errno, "cannot copy a listener: %m");
	else if (!self_library(program, g->path))
		error = errtext(et, -ENOENT,
		    "cannot find the program '../lib/raftkit/%s' (relative to "
		    "the directory of the raftd executable)",
		    program);
	else
		error = start_gateway(g);
	if (error < 0) {
		gateway_process_free(g);
		return error;
	}
	*out = g;
	return 0;
}

static void
send_packet(const struct gateway_process *g, const struct mp_buf *b)
{
	if (b->failed || g->channel < 0)
		return;
	if (send(g->channel, b->data, b->len, MSG_NOSIGNAL) < 0)
		log_event(HOST_WARN,
		    "event=%s.deaf error=\"%s\" "
		    "advice=\"if this was a reload, reload again\"",
		    g->name, strerror(errno));
}

void
gateway_process_update(
    struct gateway_process *g, const struct gateway_options *o)
{
	pack_settings(&g->settings, o);
	send_packet(g, &g->settings);
}

void
gateway_process_store_settings(
    struct gateway_process *g, const struct gateway_options *o)
{
	pack_settings(&g->settings, o);
}

enum policy_state
gateway_process_send_policy(
    struct gateway_process *g, const struct policy_message *m, uint64_t now_ns)
{
	if (g->channel < 0)
		return POLICY_ENFORCED;
	if (policy_is_due(&g->policy, m->serial, now_ns) && !m->bytes.failed &&
	    send(g->channel, m->bytes.data, m->bytes.len, MSG_NOSIGNAL) >= 0) {
		g->policy.sent = m->serial;
		g->policy.sent_ns = now_ns;
	}
	return policy_get_state(&g->policy, m->serial);
}

void
gateway_process_drain(struct gateway_process *g)
{
	struct mp_buf b;

	g->is_draining = true;
	(void)event_del(g->retry);
	mp_buf_init(&b);
	mp_put_map(&b, 1);
	mp_put_kv_bool(&b, "drain", true);
	send_packet(g, &b);
	mp_buf_release(&b);
}

bool
gateway_process_is_running(const struct gateway_process *g)
{
	return g->pid > 0;
}

void
gateway_process_add_tables(
    const struct gateway_process *g, struct fixed_tables *list)
{
	for (unsigned i = 0;
	     i < g->tables.count && list->count < FIXED_TABLES_MAX; i++)
		list->row[list->count++] = g->tables.row[i];
}

const struct mp_buf *
gateway_process_users(const struct gateway_process *g)
{
	return &g->users;
}

void
gateway_process_free(struct gateway_process *g)
{
	if (g == NULL)
		return;
	if (g->ended != NULL)
		event_free(g->ended);
	if (g->retry != NULL)
		event_free(g->retry);
	if (g->pid > 0) {
		if (g->is_draining)
			log_event(HOST_WARN,
			    "event=%s.killed pid=%d text=\"the process did not "
			    "finish its requests in time\" "
			    "advice=\"if this is frequent, raise grace\"",
			    g->name, (int)g->pid);
		close_channel(g);
		(void)kill(g->pid, SIGKILL);
		(void)waitpid(g->pid, NULL, 0);
	}
	for (unsigned i = 0; i < g->further_count; i++)
		(void)close(g->further_fd[i]);
	mp_buf_release(&g->settings);
	free(g);
}
