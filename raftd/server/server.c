/*
 * server.c - run one raftd server.
 *
 * The event loop waits until a socket, a timer or another thread needs
 * attention.  The callbacks read and decode the input, and queue it.  Then the
 * server runs one turn: the host handles all queued input, the storage layer
 * gets one batch of jobs, and the server writes the output of each connection
 * in one piece.
 */
#include "raftd/server/server.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/version.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/children/group_process.h"
#include "raftd/server/children/start_gateways.h"
#include "raftd/server/children/start_groups.h"
#include "raftd/server/clients/request_id_share.h"
#include "raftd/server/clients/service.h"
#include "raftd/server/conf/certificates.h"
#include "raftd/server/conf/load.h"
#include "raftd/server/conf/setup_hints.h"
#include "raftd/server/conf/start_advice.h"
#include "raftd/server/monitor/merge_metrics.h"
#include "raftd/server/monitor/monitor.h"
#include "raftd/server/os/clocks.h"
#include "raftd/server/os/fdpass.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/memory.h"
#include "raftd/server/os/net.h"
#include "raftd/server/os/notify_manager.h"
#include "raftd/server/peers/peer.h"
#include "raftd/server/storage/scrub.h"
#include "raftd/server/storage/snapshot_thread.h"
#include "raftd/server/storage/storage.h"

/* descriptors per TLS connection: the TCP socket and a socket pair */
#define TLS_DESCRIPTORS 3
#define ADMIN_CONNECTIONS 16
/*
 * Descriptors that are reserved for the log, other servers, the resolver and
 * the process itself.  This reserve also covers the extra connections of
 * administrators, and connections that are about to be closed.
 */
#define SERVER_RESERVED_FDS 160
/*
 * Size limit for messages from other servers.  The longest message is the
 * answer to a forwarded request, including its envelope.  Messages that carry
 * new or old log entries are shorter.  The limit does not depend on the setting
 * `value-max`, because the other server may have set it higher.
 */
#define SERVER_PEER_LEN_MAX (WIRE_ANSWER_LEN_MAX + WIRE_OVERHEAD_MAX)
static_assert(SERVER_PEER_LEN_MAX >=
		  WIRE_VALUE_LEN_MAX + JOB_READ_MAX + 2 * WIRE_OVERHEAD_MAX,
    "SERVER_PEER_LEN_MAX must cover an entry and a read of old entries");
/*
 * Maximum number of turns between two checks of the sockets, when storage jobs
 * run on the event thread.
 */
#define SERVER_TURNS_MAX 4
#define SERVER_SIGNALS 5
#define SERVER_STOP_SIGNALS 2 /* the first two signals: SIGTERM and SIGINT */
/*
 * The event thread may sync the log itself if at most this many requests and
 * messages arrive per millisecond.  At that rate, the sync delays only a few of
 * them.  The rate is measured every SERVER_COUNT_NS.
 */
#define SERVER_QUIET_MAX 20
#define SERVER_COUNT_NS 5000000
/*
 * When the server stops, it keeps the connections open until the clients have
 * been silent for SERVER_SILENCE_NS.  It waits at most SERVER_SILENCE_MAX_NS.
 * A late request therefore gets an error response, and the client can retry it
 * on another server.
 */
#define SERVER_SILENCE_NS 30000000ull
#define SERVER_SILENCE_MAX_NS 200000000ull
/* Lower bound for the default value of `history-size`, see raftd.conf(5). */
#define SERVER_HISTORY_MIN (16ull << 20)
/* Upper bound for the default value of `history-size`. */
#define SERVER_HISTORY_MAX (256ull << 20)
#define SERVER_SEGMENTS_MIN 32 /* log segments that must fit on the disk */
/* Interval for measuring the free space, which other programs can use up. */
#define SERVER_MEASURE_NS 10000000000ull
#define STOP_EXTRA_NS \
	30000000000ull /* time to close everything after the grace period */

/* Programs that serve clients of other protocols, see start_gateways.h. */
enum gateway_kind { GATEWAY_HTTP, GATEWAY_KAFKA, GATEWAYS };

static const char *const gateway_name[GATEWAYS] = {
    [GATEWAY_HTTP] = "gateway",
    [GATEWAY_KAFKA] = "kafka",
};

struct server {
	struct conf *conf;
	int argc;
	char **argv;
	struct event_base *base;
	struct disk disk;
	bool has_disk;
	struct host *host;
	struct storage *storage;
	struct peers *peers;
	struct service *service;
	struct tls *client_tls, *peer_tls; /* NULL: no TLS */
	struct access *access;		   /* NULL: everything is allowed */
	unsigned access_version;
	/* number of request IDs that each user has taken */
	struct shares *shares;
	/* client listeners; the last one is a copy of `internal` */
	struct net_listener client[CONF_CLIENTS_MAX + 1];
	/* number of listeners that `service` does not own yet */
	unsigned clients;
	struct net_listener http;
	struct net_listener gateway_listener[GATEWAYS];
	struct gateway_process *gateway[GATEWAYS]; /* NULL: not started */
	/* The gateways connect to this listener.  After startup, `service` owns
	 * it. */
	struct net_listener internal;
	char internal_address[HOST_ADDR_MAX];
	struct event *timer;
	uint64_t timer_ns; /* when `timer` fires; UINT64_MAX: never */
	bool due;	   /* run the next turn without waiting for an event */
	struct event *signal[SERVER_SIGNALS];
	bool stopping, done;
	uint64_t stop_ns;     /* end of the grace period */
	uint64_t stopping_ns; /* start of the grace period */
	/* the last measurement: its message count and its time */
	uint64_t input, input_ns;
	uint64_t input_rate; /* messages per millisecond */
	/* while stopping: the request count, and the time of its last change */
	uint64_t requests, request_ns;
	uint64_t measure_ns;	/* next measurement of the free space */
	struct saver *snapshot; /* NULL: no snapshot is being written */
	struct scrub *scrub;
	struct monitor monitor;
	struct groups *groups; /* NULL except in the first process */
	/* the next two are NULL in the first process */
	struct group_process *group_process;
	struct event *channel; /* channel to the first process */
	uint32_t share;	       /* number of groups that share the memory */
	bool is_group_removed;
	bool is_unneeded; /* this replica was never added to its group */
	bool is_restart;  /* not the first start in this process */
	bool restarts;	  /* start the server again, see host_needs_restart() */
};

/*
 * Return how much memory old revisions may use in this process.  By default,
 * all groups of the server share a tenth of the memory.  This leaves enough
 * memory for the key-value store, even at its size limit.
 */
static uint64_t
history_bytes(const struct server *s)
{
	uint64_t all = memory_limit() / 10;

	if (s->conf->host.history_bytes != 0)
		return s->conf->host.history_bytes;
	if (all == 0 || all > SERVER_HISTORY_MAX)
		all = SERVER_HISTORY_MAX;
	all /= s->share;
	return all < SERVER_HISTORY_MIN ? SERVER_HISTORY_MIN : all;
}

/* ---- functions for the host -------------------------------------------- */

static void
env_store_submit(void *ctx, struct job *j)
{
	struct server *s = ctx;

	storage_submit(s->storage, j);
	/* Start the write now, unless the event thread may run it.  The disk
	 * then works while the host applies earlier entries. */
	if (j->kind == JOB_WRITE)
		(void)storage_kick(
		    s->storage, s->input_rate <= SERVER_QUIET_MAX);
}

static void
env_peer_send(
    void *ctx, uint64_t peer, const struct piece *piece, unsigned count)
{
	struct server *s = ctx;

	peers_send(s->peers, peer, piece, count);
}

static size_t
env_peer_backlog(void *ctx, uint64_t peer)
{
	struct server *s = ctx;

	return peers_backlog(s->peers, peer);
}

static void
env_peers_changed(void *ctx, const struct host_member *m, unsigned count)
{
	struct server *s = ctx;

	peers_set_members(s->peers, m, count);
}

static void
env_client_send(void *ctx, uint64_t client, const struct host_reply *reply)
{
	struct server *s = ctx;

	if (s->service != NULL)
		service_send(s->service, client, reply);
}

/*
 * Return how many bytes of output a client has not read yet.  If the ID is 0,
 * return the sum for all clients.
 */
static size_t
env_client_backlog(void *ctx, uint64_t client)
{
	struct server *s = ctx;

	return s->service != NULL ? service_backlog(s->service, client) : 0;
}

static uint64_t
env_client_user(void *ctx, uint64_t client)
{
	struct server *s = ctx;

	return s->service != NULL ? service_user(s->service, client) : 0;
}

static uint64_t
env_clock(void *ctx)
{
	(void)ctx;
	return boot_ns();
}

static void
env_log(void *ctx, enum host_log_level level, const char *fields)
{
	(void)ctx;
	log_fields(level, fields);
}

static struct setup
get_setup(const struct server *s)
{
	return (struct setup){.conf = s->conf,
	    .host = s->host,
	    .peer = peers_listener(s->peers),
	    .tls = s->peer_tls};
}

static void
env_put_links(void *ctx, struct mp_buf *b)
{
	const struct server *s = ctx;
	const struct setup setup = get_setup(s);

	peers_put_links(s->peers, b);
	mp_put_str(b, "hints");
	setup_put_hints(&setup, b);
}

/* Exit immediately, but remove the listening sockets first. */
static void
exit_now(struct server *s, int status)
{
	unsigned i;

	if (s->service != NULL)
		service_stop_listening(s->service);
	for (i = 0; i < s->clients; i++)
		net_listener_close(&s->client[i]);
	net_listener_close(&s->http);
	net_listener_close(&s->internal);
	for (i = 0; i < GATEWAYS; i++)
		net_listener_close(&s->gateway_listener[i]);
	http_free(s->monitor.http);
	peers_free(s->peers);
	_exit(status);
}

/*
 * Exit after a fatal error.  Do not send or write anything that is queued,
 * because it could acknowledge entries that are not in the log.
 */
static void
env_fatal(void *ctx, int status, const char *cause)
{
	struct server *s = ctx;
	char quoted[400];

	log_event(HOST_ERROR, "event=fatal status=%d cause=%s", status,
	    log_quote(quoted, sizeof(quoted), cause));
	exit_now(s, status);
}

static int
read_snapshot(void *ctx, struct mp_buf *b, size_t want)
{
	struct server *s = ctx;

	return host_snapshot_read(s->host, b, want);
}

static void
snapshot_written(void *ctx, int error)
{
	struct server *s = ctx;

	s->snapshot = NULL;
	host_snapshot_done(s->host, error);
	storage_measure(s->storage); /* the free space has changed */
}

static int
env_snapshot_start(void *ctx, const struct snap_meta *meta)
{
	struct server *s = ctx;
	const struct snapshot_thread_calls calls = {
	    .read = read_snapshot, .done = snapshot_written, .ctx = s};

	return snapshot_thread_start(
	    s->base, s->conf->dir, meta, &calls, &s->snapshot);
}

static void
scrub_done(void *ctx, const struct scrub_result *r)
{
	struct server *s = ctx;

	host_scrubbed(s->host, r);
}

static int
get_terms(void *ctx, struct rebuild_options *o)
{
	struct server *s = ctx;

	return host_log_terms(s->host, o);
}

static void
entries_fetched(
    void *ctx, uint64_t name, int error, const uint8_t *records, size_t len)
{
	struct server *s = ctx;

	(void)name;
	scrub_put_entries(s->scrub, error, records, len);
}

static void
fetch_entries(void *ctx, uint64_t from, uint64_t to)
{
	struct server *s = ctx;

	host_fetch_entries(s->host, from, to, entries_fetched, s, 0);
}

static void
env_check_entries(void *ctx, uint64_t from, uint64_t to)
{
	struct server *s = ctx;

	scrub_check_entries(s->scrub, from, to);
}

static void
job_done(struct job *j, void *ctx)
{
	struct server *s = ctx;

	host_stored(s->host, j);
}

/* ---- limits, files and signals ----------------------------------------- */

static void
set_limits(struct server *s)
{
	const struct conf *c = s->conf;
	uint64_t fds = net_raise_descriptor_limit(),
		 clients = c->connections_max;
	uint64_t each = s->client_tls != NULL ? TLS_DESCRIPTORS : 1;
	struct service_options opt = {
	    .frame_len_max = host_request_len_max(&c->host),
	    .requests_max = (uint32_t)c->client_requests_max,
	    .output_bytes_max = c->client_output_max,
	    .input_bytes_max = SERVICE_INPUT_TOTAL_MAX,
	    .tls = s->client_tls,
	};

	if (s->group_process != NULL) {
		opt.group = s->group_process->group;
		opt.group_name = s->group_process->name;
	} else {
		opt.group = HOST_GROUP_DEFAULT;
		opt.route = s->groups != NULL ? groups_route(s->groups) : NULL;
	}
	opt.access = s->access;
	opt.access_version = s->access_version;
	opt.shares = s->shares;
	opt.log_changes = c->log_changes;
	if (clients * each + SERVER_RESERVED_FDS > fds) {
		clients = fds > 2 * SERVER_RESERVED_FDS
			      ? fds - SERVER_RESERVED_FDS
			      : fds / 2;
		clients /= each;
		log_event(HOST_WARN,
		    "event=limit connections=%llu descriptors=%llu "
		    "text=\"the limit of open files allows only this many "
		    "clients; if you need more, raise LimitNOFILE or ulimit "
		    "-n\"",
		    (unsigned long long)clients, (unsigned long long)fds);
	}
	opt.connections_max = (uint32_t)clients;
	opt.admins_max = ADMIN_CONNECTIONS;
	service_set_options(s->service, &opt);
	/* The host itself can queue HOST_BACKLOG_MAX bytes for each server.
	 * Add this amount to the limit, because peers_flush() closes a link
	 * whose queue exceeds the limit. */
	peers_set_backlog_max(s->peers, c->peer_backlog_max + HOST_BACKLOG_MAX);
	host_set_slow(s->host, c->host.slow_ns);
	host_set_client_output(s->host, c->client_output_max);
	log_level_set((enum host_log_level)c->log_level);
}

/*
 * Create the TLS context, or read its files again.  Existing connections keep
 * using the old certificates.
 */
static int
load_tls(const struct tls_files *f, struct tls **tls, struct errtext *et)
{
	if (f->authority == NULL)
		return 0;
	return *tls != NULL ? tls_renew(*tls, f, et) : tls_new(f, tls, et);
}

static int
load_all_tls(struct server *s, struct errtext *et)
{
	struct tls_files client, peer;
	int ret;

	conf_tls(s->conf, &client, &peer);
	ret = load_tls(&client, &s->client_tls, et);
	return ret == 0 ? load_tls(&peer, &s->peer_tls, et) : ret;
}

/* Check the certificates and the other settings, and log the problems. */
static void
check_setup(const struct server *s)
{
	const struct conf *c = s->conf;
	const struct setup setup = get_setup(s);
	const struct host_certificates end = {
	    .client_ms = certificate_check(
		s->client_tls, CERTIFICATE_CLIENTS, c->client_tls.cert),
	    .peer_ms = certificate_check(
		s->peer_tls, CERTIFICATE_PEERS, c->peer_tls.cert)};

	host_set_certificates(s->host, &end);
	setup_log_hints(&setup);
}

/* Read the access rules.  After an error, keep the existing rules. */
static int
load_access_rules(struct server *s, struct errtext *et)
{
	struct access *old = s->access, *new;
	char quoted[300];
	int ret;

	if (s->conf->access[0] == '\0')
		return 0;
	ret = access_read_file(s->conf->access, &new, et);
	if (ret < 0)
		return ret;
	/* An empty file is probably still being written, so keep the old
	 * rules. */
	if (old != NULL && access_is_empty(new)) {
		access_free(new);
		return errtext(et, -EINVAL, "'%.100s' contains no access rule",
		    s->conf->access);
	}
	if (access_warning(new)[0] != '\0')
		log_event(HOST_WARN, "event=access.line cause=%s",
		    log_quote(quoted, sizeof(quoted), access_warning(new)));
	s->access = new;
	s->access_version++;
	if (s->service != NULL)
		set_limits(s);
	access_free(old);
	return 0;
}

/* Get the options of a gateway process from the configuration. */
static void
get_gateway_options(
    const struct server *s, enum gateway_kind f, struct gateway_options *o)
{
	const struct conf *c = s->conf;
	struct tls_files peer;

	*o = (struct gateway_options){.name = gateway_name[f],
	    .listener = s->gateway_listener[f].fd,
	    .socket = s->internal_address,
	    .progress_ms = c->gateway_progress_ns / 1000000,
	    .request_max = c->host.request_len_max,
	    .txn_ops_max = c->host.txn_ops_max,
	    .partitions = c->kafka_partitions,
	    .creates = !c->kafka_no_create,
	    .access_version = s->access_version,
	    .value_len_max = c->host.value_len_max,
	    .connections_max = c->connections_max};
	conf_tls(c, &o->tls, &peer);
}

/* Copy the address that clients should use, if the gateway is enabled. */
static void
copy_gateway_address(char out[HOST_ADDR_MAX], const struct net_listener *l,
    const char *advertised)
{
	if (l->fd >= 0)
		memcpy(out, advertised[0] != '\0' ? advertised : l->addr.text,
		    HOST_ADDR_MAX);
}

static void
update_gateways(struct server *s)
{
	struct gateway_options opt;

	for (unsigned i = 0; i < GATEWAYS; i++) {
		if (s->gateway[i] == NULL)
			continue;
		get_gateway_options(s, i, &opt);
		gateway_process_update(s->gateway[i], &opt);
	}
}

static void
reload_conf(struct server *s)
{
	struct errtext et = {""};
	char quoted[400], restart_for[HOST_RESTART_MAX];
	int ret;

	notify_send("RELOADING=1");
	ret = conf_reload(
	    s->conf, s->argc, s->argv, restart_for, sizeof(restart_for), &et);
	/* In the process of a group, group_process_begin() has changed some
	 * settings.  These settings always differ from the configuration file,
	 * so do not report that they need a restart. */
	if (ret == 0 && s->group_process == NULL) {
		host_set_restart_for(s->host, restart_for);
		if (restart_for[0] != '\0')
			log_event(HOST_WARN, "event=reload.restart settings=%s",
			    restart_for);
	}
	if (ret == 0) {
		set_limits(s);
		ret = load_all_tls(s, &et);
	}
	if (ret == 0)
		check_setup(s);
	if (ret == 0)
		ret = load_access_rules(s, &et);
	if (ret == 0)
		update_gateways(s);
	if (ret < 0)
		log_event(HOST_ERROR, "event=reload.failed cause=%s",
		    log_quote(quoted, sizeof(quoted), et.text));
	else
		log_event(HOST_INFO, "event=reload");
	notify_send("READY=1");
}

static void
log_counters(struct server *s)
{
	struct storage_stat st;
	struct service_stat sv;
	struct peers_stat ps;
	char state[LOG_LINE_MAX - 256];

	storage_stat(s->storage, &st);
	service_stat(s->service, &sv);
	peers_stat(s->peers, &ps);
	log_event(HOST_INFO,
	    "event=counters turns=%llu clients=%llu accepted=%llu "
	    "refused=%llu requests=%llu flooded=%llu malformed=%llu "
	    "slow=%llu unread=%zu dials=%llu links=%llu strangers_refused=%llu "
	    "jobs=%llu runs=%llu in_place=%llu replaced=%llu "
	    "wakes_thread=%llu wakes_event=%llu marks=%llu prepares=%llu",
	    (unsigned long long)s->monitor.turns,
	    (unsigned long long)sv.connections, (unsigned long long)sv.accepted,
	    (unsigned long long)sv.refused, (unsigned long long)sv.requests,
	    (unsigned long long)sv.flooded, (unsigned long long)sv.malformed,
	    (unsigned long long)sv.slow, sv.output_bytes,
	    (unsigned long long)ps.dials, (unsigned long long)ps.links,
	    (unsigned long long)ps.refused, (unsigned long long)st.jobs,
	    (unsigned long long)st.runs, (unsigned long long)st.in_place,
	    (unsigned long long)st.replaced,
	    (unsigned long long)st.wakes_thread,
	    (unsigned long long)st.wakes_event, (unsigned long long)st.marks,
	    (unsigned long long)st.prepares);
	host_describe(s->host, state, sizeof(state));
	/*
	 * The state needs no quotes, because it is the last field of the log
	 * line.
	 */
	log_event(HOST_INFO, "event=state state=%s", state);
}

/*
 * Report to the service manager that the server is stopping, and how long this
 * can take.
 */
static void
notify_stopping(const struct server *s)
{
	char text[64];

	(void)snprintf(text, sizeof(text),
	    "STOPPING=1\nEXTEND_TIMEOUT_USEC=%llu",
	    (unsigned long long)(s->conf->grace_ns + STOP_EXTRA_NS) / 1000);
	notify_send(text);
}

static void
start_stopping(struct server *s)
{
	s->stopping = true;
	s->stopping_ns = boot_ns();
	s->stop_ns = s->stopping_ns + s->conf->grace_ns;
	log_event(HOST_INFO, "event=stopping");
	service_stop_listening(s->service);
	if (s->groups != NULL)
		groups_stop(s->groups);
	host_stop(s->host);
}

static void
stop_server(struct server *s)
{
	if (s->stopping && !s->restarts) {
		log_event(HOST_WARN, "event=exit cause=\"second signal\"");
		exit_now(s, EXIT_OK);
	}
	if (!s->stopping)
		start_stopping(s);
	s->restarts = false;
	notify_stopping(s);
}

/*
 * Restart the server within the same process.  Do not report the stop to the
 * service manager, because the manager would wait for the process to exit.
 */
static void
restart_server(struct server *s)
{
	s->restarts = true;
	start_stopping(s);
}

static void
signal_cb(evutil_socket_t sig, short what, void *arg)
{
	struct server *s = arg;

	(void)what;
	switch (sig) {
	case SIGTERM:
	case SIGINT:
		stop_server(s);
		break;
	case SIGHUP:
		reload_conf(s);
		break;
	case SIGUSR1:
		log_counters(s);
		break;
	}
	if (s->groups != NULL && (sig == SIGHUP || sig == SIGUSR1))
		groups_signal(s->groups, sig);
}

/* ---- the process of a group -------------------------------------------- */

static void
add_client(struct server *s, struct fdpass_message *h)
{
	char who[ACCESS_WHO_MAX];
	size_t len = strnlen((const char *)h->data, h->len);

	if (len == h->len || len >= sizeof(who)) {
		(void)close(h->fd);
		free(h->data);
		return;
	}
	memcpy(who, h->data, len + 1);
	memmove(h->data, h->data + len + 1, h->len - len - 1);
	service_add_connection(
	    s->service, h->fd, who, h->data, h->len - len - 1);
}

/*
 * Set the number of groups that share the memory, and adjust this process's
 * memory limit for old revisions.
 */
static void
set_share(struct server *s, uint32_t groups)
{
	if (groups == s->share || groups == 0)
		return;
	s->share = groups;
	host_set_history(s->host, history_bytes(s));
}

static void
handle_message(struct server *s, struct fdpass_message *h)
{
	uint32_t share;

	switch (h->kind) {
	case FDPASS_CLIENT:
		add_client(s, h);
		return;
	case FDPASS_PEER:
		peers_add_connection(s->peers, h->fd, h->data, h->len);
		return;
	case FDPASS_HTTP:
		http_add_connection(s->monitor.http, h->fd, h->data, h->len);
		break;
	case FDPASS_SHARE:
		if (h->len == sizeof(share)) {
			memcpy(&share, h->data, sizeof(share));
			set_share(s, share);
		}
		break;
	case FDPASS_LEVEL:
		if (h->len == sizeof(s->group_process->first_level))
			memcpy(&s->group_process->first_level, h->data, h->len);
		break;
	case FDPASS_REMOVE:
		s->is_group_removed = true;
		if (!s->stopping)
			stop_server(s);
		break;
	default:
		if (h->fd >= 0)
			(void)close(h->fd);
	}
	free(h->data);
}

static void
channel_cb(evutil_socket_t fd, short what, void *arg)
{
	struct server *s = arg;
	struct fdpass_message h;
	int ret;

	(void)what;
	while ((ret = fdpass_receive(fd, &h)) > 0)
		handle_message(s, &h);
	if (ret != -EPIPE)
		return;
	/* The first process has exited.  Normally the kernel would have killed
	 * this process, but the exit came before group_process_begin() set
	 * PR_SET_PDEATHSIG. */
	(void)event_del(s->channel);
	if (!s->stopping)
		stop_server(s);
}

static int
open_channel(struct server *s)
{
	s->channel = event_new(s->base, s->group_process->channel,
	    EV_READ | EV_PERSIST, channel_cb, s);
	return s->channel == NULL || event_add(s->channel, NULL) < 0 ? -ENOMEM
								     : 0;
}

static int
open_groups(struct server *s)
{
	struct groups_options opt = {.dir = s->conf->dir, .argv = s->argv};
	struct host_hello self;

	host_hello_fill(s->host, 0, &self);
	memcpy(opt.address, self.address, sizeof(opt.address));
	memcpy(opt.client, self.client, sizeof(opt.client));
	opt.moved_count = host_find_moved(s->host, opt.moved);
	opt.has_moved = host_has_moved(s->host);
	opt.has_joined = s->conf->join_count > 0;
	return groups_new(s->base, s->host, &opt, &s->groups);
}

/*
 * Pass a connection from another server to the process of its group.  Return
 * false during startup, when s->groups does not exist yet.
 */
static bool
pass_peer(
    void *ctx, const struct host_hello *h, int fd, const void *data, size_t len)
{
	struct server *s = ctx;

	return s->groups != NULL &&
	       groups_pass_peer(s->groups, h, fd, data, len);
}

/* ---- the event loop ---------------------------------------------------- */

static void
timer_cb(evutil_socket_t fd, short what, void *arg)
{
	struct server *s = arg;

	(void)fd;
	(void)what;
	s->timer_ns = UINT64_MAX; /* run_loop() runs a turn after each event */
}

/*
 * Set the timer to `at_ns`, unless it is already set to an earlier time.  An
 * early timer only causes an extra iteration of the event loop, which is cheap.
 */
static void
set_timer(struct server *s, uint64_t at_ns, uint64_t now_ns)
{
	uint64_t left = at_ns - now_ns;
	struct timeval tv;

	if (at_ns >= s->timer_ns)
		return;
	tv.tv_sec = (time_t)(left / 1000000000);
	tv.tv_usec = (suseconds_t)(left % 1000000000 / 1000);
	if (event_add(s->timer, &tv) == 0)
		s->timer_ns = at_ns;
}

static uint64_t
min_ns(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static bool
is_quiet(struct server *s, uint64_t now_ns)
{
	uint64_t passed = now_ns - s->input_ns, before = s->input;
	struct service_stat sv;
	struct peers_stat ps;

	if (passed >= SERVER_COUNT_NS) {
		service_stat(s->service, &sv);
		peers_stat(s->peers, &ps);
		s->input = sv.requests + ps.messages;
		s->input_ns = now_ns;
		s->input_rate = (s->input - before) * 1000000 / passed;
	}
	return s->input_rate <= SERVER_QUIET_MAX && !host_busy(s->host);
}

static bool
has_no_new_requests(struct server *s, uint64_t now_ns)
{
	struct service_stat sv;

	service_stat(s->service, &sv);
	if (sv.requests != s->requests || s->request_ns == 0) {
		s->requests = sv.requests;
		s->request_ns = now_ns;
	}
	return now_ns - s->request_ns >= SERVER_SILENCE_NS ||
	       sv.connections == 0 ||
	       now_ns - s->stopping_ns >= SERVER_SILENCE_MAX_NS;
}

/*
 * Report the free disk space and the log size to s->host.  Archived files count
 * as free space, because they are removed when the space is needed.
 */
static void
report_disk_space(struct server *s)
{
	struct storage_stat st;

	storage_stat(s->storage, &st);
	if (st.disk_bytes == 0)
		return;
	st.free_bytes += st.archive_bytes;
	host_set_space(s->host, st.free_bytes, st.wal_bytes);
	host_check_space(s->host, st.free_bytes, st.disk_bytes);
}

/* Measure the free space regularly.  Return the next deadline. */
static uint64_t
measure_disk_space(struct server *s, struct host_time t)
{
	if (t.mono_ns >= s->measure_ns) {
		storage_measure_if_rested(s->storage);
		s->measure_ns = t.mono_ns + SERVER_MEASURE_NS;
	}
	return s->measure_ns;
}

/*
 * Stop the server if this replica was never added to its group.  Return the
 * time of the next check.
 */
static uint64_t
stop_if_unneeded(struct server *s, struct host_time t)
{
	uint64_t at = s->stopping ? UINT64_MAX : host_unused_exit_ns(s->host);

	if (t.mono_ns < at)
		return at;
	log_event(HOST_INFO, "event=unneeded text=\"no member has added this "
			     "server to the group\"");
	s->is_unneeded = true;
	stop_server(s);
	return 0;
}

/*
 * Handle all queued input and output.  Return false if another thread has taken
 * over as the event thread.
 */
static bool
run_turn(struct server *s)
{
	enum storage_result ran = STORAGE_LATER;
	struct host_time t;
	uint64_t next, open;
	bool here, writes;
	int i = 0;

	/* Send the leader's answers to forwarded requests first.  These clients
	 * need not wait until this server has applied the entries. */
	service_flush(s->service);
	host_answers_sent(s->host);
	report_disk_space(s);
	do {
		t = now();
		open = storage_open_jobs(s->storage);
		next = host_turn(s->host, t);
		writes = storage_open_jobs(s->storage) > open;
		monitor_turn(&s->monitor, t.mono_ns);
		/* The disk is slower than the network, so pass the writes to
		 * the disk first.  Disk and network I/O then overlap.  If there
		 * are writes, send the entries to other servers before sending
		 * answers to clients. */
		here = storage_kick(s->storage, is_quiet(s, t.mono_ns));
		if (!writes)
			service_flush(s->service);
		peers_flush(s->peers);
		service_flush(s->service);
		host_answers_sent(s->host);
		if (here)
			ran = storage_run_inline(s->storage);
		if (ran == STORAGE_REPLACED)
			return false;
	} while (here && ran == STORAGE_DONE && ++i < SERVER_TURNS_MAX);
	/* After its removal from the first group, the server stops only if it
	 * serves no other group. */
	if (host_removed(s->host) && !s->stopping &&
	    (s->groups == NULL || groups_unused(s->groups))) {
		stop_server(s);
		/* Read the clock again, because `t` must not be earlier than
		 * stopping_ns. */
		t = now();
	}
	if (host_needs_restart(s->host) && !s->stopping) {
		restart_server(s);
		t = now();
	}
	next = min_ns(next, stop_if_unneeded(s, t));
	next = min_ns(next, measure_disk_space(s, t));
	next = min_ns(next, peers_tick(s->peers, t));
	next = min_ns(next, service_tick(s->service, t));
	if (s->groups != NULL) {
		next = min_ns(next, groups_tick(s->groups, t));
		set_share(s, groups_count(s->groups));
	}
	if (s->stopping) {
		next = min_ns(next, s->stop_ns);
		here = has_no_new_requests(s, t.mono_ns);
		if (!here)
			next = min_ns(next, s->request_ns + SERVER_SILENCE_NS);
		s->done = t.mono_ns >= s->stop_ns ||
			  (here && host_drained(s->host) &&
			      (s->groups == NULL || groups_exited(s->groups)) &&
			      service_is_flushed(s->service) &&
			      storage_open_jobs(s->storage) == 0);
	}
	s->due = next <= t.mono_ns || host_busy(s->host);
	if (!s->due)
		set_timer(s, next, t.mono_ns);
	return true;
}

/* ---- starting and ending ----------------------------------------------- */

static int
open_base(struct server *s)
{
	struct event_config *cfg = event_config_new();

	if (cfg == NULL)
		return -ENOMEM;
	/* The event base needs no locks, because only one thread at a time uses
	 * it. */
	(void)event_config_set_flag(cfg, EVENT_BASE_FLAG_NOLOCK);
	s->base = event_base_new_with_config(cfg);
	event_config_free(cfg);
	if (s->base == NULL)
		return -ENOMEM;
	s->timer = evtimer_new(s->base, timer_cb, s);
	s->timer_ns = UINT64_MAX;
	return s->timer == NULL ? -ENOMEM : 0;
}

/* set if a stop signal has arrived during startup */
static volatile sig_atomic_t stop_requested;

/*
 * Handle a signal during startup: stop the server as soon as startup is
 * complete.  After a second signal or a timeout, exit immediately.
 */
static void
start_signal_cb(int sig)
{
	if (sig == SIGALRM || stop_requested)
		_exit(EXIT_OK);
	stop_requested = 1;
	(void)alarm((unsigned)(STOP_EXTRA_NS / 1000000000));
}

static int
open_signals(struct server *s)
{
	static const int which[SERVER_SIGNALS] = {
	    SIGTERM, SIGINT, SIGHUP, SIGUSR1};
	sigset_t ready;
	int i;

	(void)sigemptyset(&ready);
	/* Ignore these signals, so that write(2) returns an error when a client
	 * has disconnected or a file exceeds its size limit. */
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGXFSZ, SIG_IGN);
	for (i = 0; i < SERVER_SIGNALS && which[i] != 0; i++) {
		s->signal[i] = evsignal_new(s->base, which[i], signal_cb, s);
		if (s->signal[i] == NULL)
			return -ENOMEM;
		if (i < SERVER_STOP_SIGNALS)
			(void)signal(which[i], start_signal_cb);
		else if (event_add(s->signal[i], NULL) < 0)
			return -ENOMEM;
		(void)sigaddset(&ready, which[i]);
	}
	(void)signal(SIGALRM, start_signal_cb);
	/* Unblock these signals, because start_groups.c blocks some of them
	 * before it starts the process of a group. */
	return -pthread_sigmask(SIG_UNBLOCK, &ready, NULL);
}

/* After startup, let the event loop handle SIGTERM and SIGINT. */
static int
handle_stop_signals(struct server *s)
{
	for (int i = 0; i < SERVER_STOP_SIGNALS; i++)
		if (event_add(s->signal[i], NULL) < 0)
			return -ENOMEM;
	(void)alarm(0);
	(void)signal(SIGALRM, SIG_DFL);
	if (stop_requested)
		event_active(s->signal[0], EV_SIGNAL, 1);
	return 0;
}

/*
 * Return the mode of the Unix sockets for clients.  By default, all users can
 * connect if there are access rules.  Without rules, only the owner can
 * connect.
 */
static mode_t
socket_mode(const struct server *s)
{
	static const mode_t mode[] = {
	    [CONF_USERS_OWNER] = 0600,
	    [CONF_USERS_GROUP] = 0660,
	    [CONF_USERS_ALL] = 0666,
	};
	enum conf_users users = (enum conf_users)s->conf->client_users;

	if (users == CONF_USERS_AUTO)
		users = s->access != NULL ? CONF_USERS_ALL : CONF_USERS_OWNER;
	return mode[users];
}

static int
open_gateway(struct server *s, enum gateway_kind f, const char *address,
    struct errtext *et)
{
	struct net_addr addr;
	int ret;

	if (address[0] == '\0')
		return 0;
	ret = net_addr_parse(address, &addr, et);
	if (ret == 0)
		ret = net_listen(&addr, &s->gateway_listener[f], et);
	setup_check_listener(gateway_name[f], &s->gateway_listener[f]);
	if (ret == 0 && addr.is_unix && chmod(addr.path, socket_mode(s)) < 0)
		ret = errtext(
		    et, -errno, "cannot set the mode of '%s': %m", addr.path);
	return start_name_setting(s->conf, gateway_name[f], ret, et);
}

static int
open_gateways(struct server *s, struct errtext *et)
{
	const struct conf *c = s->conf;
	struct net_addr addr;
	int ret = open_gateway(s, GATEWAY_HTTP, c->gateway, et);

	if (ret == 0)
		ret = open_gateway(s, GATEWAY_KAFKA, c->kafka, et);
	if (ret < 0 || (c->gateway[0] == '\0' && c->kafka[0] == '\0'))
		return ret;
	(void)snprintf(s->internal_address, sizeof(s->internal_address),
	    "unix:%.100s/" CONF_GATEWAY_SOCKET, c->dir);
	ret = net_addr_parse(s->internal_address, &addr, et);
	return ret == 0 ? net_listen(&addr, &s->internal, et) : ret;
}

static int
start_gateways(struct server *s, struct errtext *et)
{
	struct gateway_options opt;
	int ret = 0;

	for (unsigned i = 0; i < GATEWAYS && ret == 0; i++) {
		if (s->gateway_listener[i].fd < 0)
			continue;
		get_gateway_options(s, i, &opt);
		ret = gateway_process_new(s->base, &opt, &s->gateway[i], et);
	}
	return ret;
}

/*
 * Open the listeners.  Call this before the log is read: reading can be slow,
 * and an error in a listener should be reported immediately.
 */
static int
open_sockets(struct server *s, struct errtext *et)
{
	const struct conf *c = s->conf;
	struct peers_options opt = {
	    .id = c->id,
	    .election_ns = c->host.election_ns,
	    .frame_len_max = SERVER_PEER_LEN_MAX,
	    .backlog_bytes_max = c->peer_backlog_max,
	    .tls = s->peer_tls,
	    .group = s->group_process != NULL ? s->group_process->group
					      : HOST_GROUP_DEFAULT,
	    .pass = s->group_process != NULL ? NULL : pass_peer,
	    .pass_ctx = s,
	};
	struct net_listener peer = {.fd = -1};
	struct net_addr addr;
	unsigned i;
	int ret;

	for (i = 0; i < c->client_count; i++) {
		ret = net_addr_parse(c->client[i], &addr, et);
		if (ret == 0)
			ret = net_listen(&addr, &s->client[i], et);
		if (ret < 0)
			return start_name_setting(c, "client", ret, et);
		s->clients = i + 1;
		setup_check_listener("client", &s->client[i]);
		if (addr.is_unix && chmod(addr.path, socket_mode(s)) < 0)
			return errtext(et, -errno,
			    "cannot set the mode of '%s': %m", addr.path);
	}
	if (c->http[0] != '\0') {
		ret = net_addr_parse(c->http, &addr, et);
		if (ret == 0)
			ret = net_listen(&addr, &s->http, et);
		if (ret < 0)
			return start_name_setting(c, "http", ret, et);
		setup_check_listener("http", &s->http);
	}
	ret = open_gateways(s, et);
	if (ret < 0)
		return ret;
	ret = net_addr_parse(c->peer, &addr, et);
	peer.addr = addr;
	if (ret == 0 && s->group_process == NULL)
		ret = net_listen(&addr, &peer, et);
	if (ret < 0)
		return start_name_setting(c, "peer", ret, et);
	return peers_new(s->base, &opt, &peer, &s->peers);
}

/*
 * Return the size of log segments.  Reduce it on a small disk, so that at least
 * SERVER_SEGMENTS_MIN segments fit.
 */
static uint64_t
segment_size(const struct conf *c)
{
	uint64_t size = c->host.wal_segment_size, most;
	struct statvfs fs;

	/* Some file systems do not report a size. */
	if (statvfs(c->dir, &fs) < 0 || fs.f_blocks == 0)
		return size;
	most = (uint64_t)fs.f_blocks * fs.f_frsize / SERVER_SEGMENTS_MIN;
	if (most < WAL_SEGMENT_SIZE_MIN)
		most = WAL_SEGMENT_SIZE_MIN;
	return size < most ? size : most;
}

static void
get_host_options(const struct server *s, struct host_options *o)
{
	const struct conf *c = s->conf;
	unsigned i;

	*o = c->host;
	o->client_output_max = c->client_output_max;
	if (!conf_is_set(c, "value-max"))
		o->append_len_max = WIRE_VALUE_LEN_MAX;
	o->wal_segment_size = segment_size(c);
	o->id = c->id;
	memcpy(o->name, c->name, sizeof(o->name));
	memcpy(o->address, conf_own_address(c), sizeof(o->address));
	for (i = 0; i < c->bootstrap_count; i++)
		o->bootstrap[i] = c->bootstrap[i];
	o->bootstrap_count = c->bootstrap_count;
	memcpy(o->join, c->join, sizeof(o->join));
	o->join_count = c->join_count;
	for (i = 0; i < s->clients; i++)
		memcpy(
		    o->client[i], s->client[i].addr.text, sizeof(o->client[i]));
	o->client_count = s->clients;
	if (s->group_process != NULL) {
		o->group = s->group_process->group;
		memcpy(o->client, s->group_process->client, sizeof(o->client));
		o->client_count = s->group_process->client_count;
		memcpy(o->moved, s->group_process->moved, sizeof(o->moved));
		o->moved_count = s->group_process->moved_count;
	}
	if (s->http.fd >= 0)
		memcpy(o->http, s->http.addr.text, sizeof(o->http));
	(void)snprintf(o->version, sizeof(o->version), "%s", raftkit_version);
	copy_gateway_address(o->gateway, &s->gateway_listener[GATEWAY_HTTP],
	    c->gateway_advertise);
	copy_gateway_address(
	    o->kafka, &s->gateway_listener[GATEWAY_KAFKA], c->kafka_advertise);
	/* The seed only varies the election timeouts, so it need not be
	 * secure. */
	if (getrandom(&o->seed, sizeof(o->seed), 0) != sizeof(o->seed))
		o->seed = boot_ns() ^ c->id;
	o->cluster = c->cluster[0] != '\0' ? c->cluster : NULL;
	/* A snapshot from the leader is loaded while the old state still
	 * exists.  The default size limit of the store must therefore leave
	 * memory for two states and for the rest of the process. */
	o->store_default = memory_limit() / 5 * 2;
	o->history_bytes = history_bytes(s);
}

static uint32_t
env_first_group_level(void *ctx)
{
	const struct server *s = ctx;

	return s->group_process->first_level;
}

static int
open_host(struct server *s, struct errtext *et)
{
	const struct host_env env = {
	    .ctx = s,
	    .job_submit = env_store_submit,
	    .peer_send = env_peer_send,
	    .peer_backlog = env_peer_backlog,
	    .peers_changed = env_peers_changed,
	    .client_send = env_client_send,
	    .client_backlog = env_client_backlog,
	    .client_user = env_client_user,
	    .clock = env_clock,
	    .log = env_log,
	    .snapshot_start = env_snapshot_start,
	    .check_entries = env_check_entries,
	    .fatal = env_fatal,
	    .put_links = env_put_links,
	    .first_group_level =
		s->group_process != NULL ? env_first_group_level : NULL,
	};
	struct host_options opt;

	get_host_options(s, &opt);
	return host_open(&opt, &s->disk, &env, now(), &s->host, et);
}

static int
open_service(struct server *s)
{
	const struct conf *c = s->conf;
	struct service_options opt = {
	    .frame_len_max = host_request_len_max(&c->host),
	    .tls = s->client_tls,
	};
	unsigned count = s->clients;
	int ret;

	if (s->internal.fd >= 0) {
		s->client[count++] = s->internal;
		s->internal.fd = -1;
	}
	s->clients = 0;
	ret =
	    service_new(s->base, s->host, &opt, s->client, count, &s->service);
	if (ret == 0)
		set_limits(s);
	return ret;
}

/*
 * Send the metrics of all groups on this server to an HTTP client.  Return
 * false after an error.
 */
static bool
send_all_metrics(struct server *s, int fd, bool with_body)
{
	struct merge_metrics_part part[1 + GROUPS_MAX];
	struct http_answer own = {.status = 200};

	mp_buf_init(&own.body);
	monitor_page(&s->monitor, "/metrics", &own);
	mp_put_raw(&own.body, "", 1);
	if (own.body.failed) {
		mp_buf_release(&own.body);
		return false;
	}
	own.body.len--;
	part[0] = (struct merge_metrics_part){
	    .name = "1", .fd = -1, .text = own.body};
	return merge_metrics_send(fd, with_body, part,
	    1 + groups_request_metrics(s->groups, part + 1, GROUPS_MAX));
}

static bool
pass_http(void *ctx, const char *path, int fd, const void *data, size_t len)
{
	struct server *s = ctx;
	bool is_get = len > 4 && memcmp(data, "GET ", 4) == 0;

	if (strcmp(path, MERGE_METRICS_PATH) != 0)
		return groups_pass_http(s->groups, path, fd, data, len);
	return (is_get || (len > 5 && memcmp(data, "HEAD ", 5) == 0)) &&
	       send_all_metrics(s, fd, is_get);
}

static int
open_monitor(struct server *s)
{
	int ret;

	s->monitor.host = s->host;
	s->monitor.service = s->service;
	s->monitor.peers = s->peers;
	s->monitor.storage = s->storage;
	s->monitor.is_group_process = s->group_process != NULL;
	storage_measure(s->storage);
	ret = http_new(
	    s->base, &s->http, monitor_page, &s->monitor, &s->monitor.http);
	if (ret == 0 && s->groups != NULL)
		http_set_pass(s->monitor.http, pass_http, s);
	return ret;
}

/*
 * Return the exit status for an error that occurred while opening the data
 * directory, see raftd(8).
 */
static int
exit_status_of_open(int err)
{
	switch (err) {
	case -EINVAL:
		return EXIT_CONFIG;
	case -EBADMSG:
	case -EPROTO: /* the data directory has a newer format */
		return EXIT_DATA;
	case -ENOMEM:
		return EXIT_OS;
	default:
		return EXIT_IO;
	}
}

/*
 * Return the exit status for an error that occurred while opening a listener.
 * If the file of a Unix socket cannot be created, the exit status is
 * EXIT_CREATE.
 */
static int
exit_status_of_listen(int err)
{
	return err == -ENOENT || err == -ENOTDIR || err == -EACCES ||
		       err == -EROFS
		   ? EXIT_CREATE
		   : EXIT_OS;
}

static int
start_server(struct server *s)
{
	const struct conf *c = s->conf;
	const struct scrub_calls calls = {.done = scrub_done,
	    .terms = get_terms,
	    .want = fetch_entries,
	    .ctx = s};
	struct errtext et = {"out of memory"};
	char advice[START_ADVICE_MAX];
	int ret;

	if (c->ready_fd != UINT64_MAX && !s->is_restart &&
	    fcntl((int)c->ready_fd, F_GETFD) < 0)
		return log_start_failed(EXIT_CONFIG,
		    "the file descriptor given with --ready-fd is not open");
	ret = open_base(s);
	if (ret == 0)
		ret = open_signals(s);
	if (ret == 0)
		ret = storage_new(s->base, c->dir,
		    (enum conf_storage)c->storage, job_done, s, &s->storage);
	if (ret < 0)
		return log_start_failed(EXIT_OS, strerror(-ret));
	ret = disk_real_open(c->dir, true, true, &s->disk, &et);
	if (ret < 0)
		return log_start_advice(
		    EXIT_CREATE, et.text, start_advise_dir(c, ret, advice));
	s->has_disk = true;
	s->shares = shares_new();
	if (s->shares == NULL)
		return log_start_failed(EXIT_OS, "out of memory");
	ret = load_all_tls(s, &et);
	if (ret == 0)
		ret = load_access_rules(s, &et);
	if (ret < 0)
		return log_start_failed(EXIT_CONFIG, et.text);
	ret = open_sockets(s, &et);
	if (ret < 0)
		return log_start_advice(exit_status_of_listen(ret), et.text,
		    start_advise_listen(ret, &et, advice));
	ret = open_host(s, &et);
	if (ret < 0)
		return log_start_failed(exit_status_of_open(ret), et.text);
	check_setup(s);
	ret = storage_start(s->storage, host_wal(s->host));
	if (ret == 0)
		ret =
		    s->group_process != NULL ? open_channel(s) : open_groups(s);
	if (ret == 0)
		ret = open_service(s);
	if (ret == 0 && (c->scrub_ns > 0 || host_identity(s->host)->streams))
		ret = scrub_start(s->base, c->dir, c->scrub_ns, c->scrub_rate,
		    s->group_process != NULL ? s->group_process->group
					     : HOST_GROUP_DEFAULT,
		    &calls, &s->scrub);
	if (ret == 0 && (c->http[0] != '\0' || s->group_process != NULL))
		ret = open_monitor(s);
	if (ret == 0)
		ret = peers_start(s->peers, s->host);
	if (ret == 0)
		ret = handle_stop_signals(s);
	if (ret < 0)
		return log_start_failed(EXIT_OS, strerror(-ret));
	ret = start_gateways(s, &et);
	return ret < 0 ? log_start_failed(EXIT_OS, et.text) : EXIT_OK;
}

static void
report_ready(struct server *s)
{
	static const char *const mode[] = {"thread", "inline", "auto"};
	const struct conf *c = s->conf;
	char list[CONF_CLIENTS_MAX * HOST_ADDR_MAX], quoted[600];

	service_addresses(s->service, list, sizeof(list));
	if (c->host.early_vote || c->host.no_joint)
		log_event(HOST_WARN, "event=unsafe early_vote=%d no_joint=%d",
		    c->host.early_vote, c->host.no_joint);
	if (c->join_count > 0 && c->cluster[0] != '\0')
		log_event(HOST_WARN,
		    "event=ignored setting=cluster cause=\"the "
		    "cluster to join already has a name\"");
	log_event(HOST_INFO,
	    "event=serving id=%llu peer=%s client=%s storage=%s unsafe=%s",
	    (unsigned long long)c->id, c->peer,
	    log_quote(quoted, sizeof(quoted), list), mode[c->storage],
	    c->host.no_fsync ? "no-fsync" : "none");
	if (c->ready_fd != UINT64_MAX && !s->is_restart &&
	    notify_ready_fd((int)c->ready_fd) < 0)
		log_event(HOST_WARN, "event=ready.failed");
	notify_send("READY=1");
}

/*
 * Close all connections.  Call this before s->host is freed, because s->host is
 * notified of each closed connection.
 */
static void
close_connections(struct server *s)
{
	unsigned i;

	for (i = 0; i < s->clients; i++)
		net_listener_close(&s->client[i]);
	net_listener_close(&s->http);
	for (i = 0; i < GATEWAYS; i++) {
		gateway_process_free(s->gateway[i]);
		net_listener_close(&s->gateway_listener[i]);
	}
	net_listener_close(&s->internal);
	http_free(s->monitor.http);
	groups_free(s->groups);
	if (s->channel != NULL)
		event_free(s->channel);
	snapshot_thread_stop(s->snapshot);
	scrub_free(s->scrub);
	service_free(s->service);
	peers_free(s->peers);
}

static void
close_storage(struct server *s)
{
	unsigned i;

	tls_free(s->client_tls);
	tls_free(s->peer_tls);
	access_free(s->access);
	shares_free(s->shares);
	storage_free(s->storage);
	host_close(s->host);
	if (s->has_disk)
		disk_real_close(&s->disk);
	for (i = 0; i < SERVER_SIGNALS; i++)
		if (s->signal[i] != NULL)
			event_free(s->signal[i]);
	if (s->timer != NULL)
		event_free(s->timer);
	if (s->base != NULL)
		event_base_free(s->base);
}

static void
exit_cb(int sig)
{
	(void)sig;
	_exit(EXIT_OK);
}

/*
 * Make the process exit after a timeout or at the next signal.  This is needed
 * because the event loop no longer handles signals, and the remaining work may
 * wait for a disk that hangs.
 */
static void
limit_exit_time(void)
{
	(void)signal(SIGTERM, exit_cb);
	(void)signal(SIGINT, exit_cb);
	(void)signal(SIGALRM, exit_cb);
	(void)alarm((unsigned)(STOP_EXTRA_NS / 1000000000));
}

/*
 * Run the event loop until the server stops or another thread becomes the event
 * thread.  storage_serve() calls this function on different threads.
 */
static bool
run_loop(void *ctx)
{
	struct server *s = ctx;
	int flags;

	while (run_turn(s)) {
		if (s->done) {
			limit_exit_time();
			log_event(HOST_INFO, "event=stopped");
			close_connections(s);
			return true;
		}
		flags = EVLOOP_ONCE;
		if (s->due)
			flags |= EVLOOP_NONBLOCK;
		(void)event_base_loop(s->base, flags);
	}
	return false;
}

/* Return true, and set *reason, if the files of the group must be deleted. */
static bool
must_delete_files(const struct server *s, int status, enum erase_reason *reason)
{
	if (s->is_group_removed)
		*reason = ERASE_GROUP_REMOVED;
	else if (status == EXIT_OK && host_removed(s->host))
		*reason = ERASE_MEMBER_REMOVED;
	else if (s->is_unneeded && host_unused_exit_ns(s->host) != UINT64_MAX)
		*reason = ERASE_NEVER_ADDED;
	else
		return false;
	return true;
}

/*
 * Serve until the server stops.  Return false if the server should start again.
 */
static bool
serve_once(struct server *s, int *status)
{
	enum erase_reason reason = ERASE_MEMBER_REMOVED;
	bool has_files;

	*status = start_server(s);
	if (*status == EXIT_OK) {
		report_ready(s);
		storage_serve(s->storage, run_loop, s);
	} else {
		close_connections(s);
	}
	has_files =
	    s->group_process == NULL || !must_delete_files(s, *status, &reason);
	close_storage(s);
	if (!has_files)
		group_process_erase(s->conf, reason);
	(void)alarm(0); /* cancel the alarm of limit_exit_time() */
	return !s->restarts;
}

int
server_run(struct conf *c, int argc, char **argv)
{
	struct group_process group_process;
	uint32_t share = 1;
	bool is_restart = false;
	int status;

	/* Use a single arena for malloc(3).  This is needed because the event
	 * loop moves between threads (storage.h): each thread must be able to
	 * reuse memory that another thread has freed. */
	(void)mallopt(M_ARENA_MAX, 1);
	log_level_set((enum host_log_level)c->log_level);
	if (c->group != 0) {
		status = group_process_begin(&group_process, c);
		if (status >= 0)
			return status;
		share = (uint32_t)group_process.share;
	}
	for (;;) {
		struct server s = {.conf = c,
		    .share = share,
		    .argc = argc,
		    .argv = argv,
		    .http = {.fd = -1},
		    .gateway_listener = {{.fd = -1}, {.fd = -1}},
		    .internal = {.fd = -1},
		    .group_process = c->group != 0 ? &group_process : NULL,
		    .is_restart = is_restart};

		if (serve_once(&s, &status))
			return status;
		share = s.share;
		is_restart = true;
	}
}
