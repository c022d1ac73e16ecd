/*
 * start.c - start one raftd server, and close it after it has stopped.
 */
#include "raftd/server/start.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <limits.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/address.h"
#include "raftctl/lib/program/version.h"
#include "raftctl/lib/wire/shared_reads.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/stream/stream.h"
#include "raftd/server/children/group_process.h"
#include "raftd/server/children/start_gateways.h"
#include "raftd/server/children/start_groups.h"
#include "raftd/server/clients/service.h"
#include "raftd/server/conf/setup_hints.h"
#include "raftd/server/conf/single_server.h"
#include "raftd/server/conf/start_advice.h"
#include "raftd/server/host_env.h"
#include "raftd/server/monitor/group_pages.h"
#include "raftd/server/monitor/lag_metrics.h"
#include "raftd/server/monitor/line_file.h"
#include "raftd/server/monitor/monitor.h"
#include "raftd/server/monitor/span_writer.h"
#include "raftd/server/os/clocks.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/memory.h"
#include "raftd/server/os/net.h"
#include "raftd/server/os/notify_manager.h"
#include "raftd/server/os/unix_listener.h"
#include "raftd/server/peers/peer.h"
#include "raftd/server/reload.h"
#include "raftd/server/server.h"
#include "raftd/server/storage/archive_claim.h"
#include "raftd/server/storage/scrub.h"
#include "raftd/server/storage/storage.h"
#include "raftwal/directory/identity.h"

/* A search for deleted files costs about ten system calls. */
#define START_SEARCH_DELETED_NS UINT64_C(2000000000)
#define START_CLEAN_MS (24u * 3600 * 1000)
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
#define SERVER_SEGMENTS_MIN 32 /* log segments that must fit on the disk */

/* ---- starting ------------------------------------------------------------ */

static int
open_groups(struct server *s)
{
	const struct groups_options opt = {.dir = s->conf->dir,
	    .argv = s->argv,
	    .shared_reads_fd = s->shared_reads_fd,
	    .election_ns = s->conf->host.election_ns,
	    .policy = &s->policy.message,
	    .take_back = server_handle_message,
	    .ctx = s};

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

static bool
pass_peer_socket(void *ctx, const char *group, int fd)
{
	struct server *s = ctx;

	return s->groups != NULL &&
	       groups_pass_peer_socket(s->groups, group, fd);
}

static bool
start_for_peer(void *ctx, const struct host_hello *h)
{
	struct server *s = ctx;

	return s->groups != NULL && groups_start_for_peer(s->groups, h);
}

/*
 * Return the mode of the Unix sockets for clients.  By default, all users can
 * connect if there is a file with access rules.  Otherwise only the owner can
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
		users =
		    s->rules.file != NULL ? CONF_USERS_ALL : CONF_USERS_OWNER;
	return mode[users];
}

/*
 * List the other IP addresses of the setting that has `own`.  Different
 * settings must not share a port, or clients would reach the wrong service.
 */
static unsigned
list_other_ports(
    const struct conf *c, const char *own, struct net_sock out[CONF_PORTS_MAX])
{
	struct conf_port all[CONF_PORTS_MAX];
	const unsigned count = conf_list_ports(c, all);
	const char *setting = "";
	struct net_addr a;
	unsigned n = 0;

	for (unsigned i = 0; i < count; i++)
		if (strcmp(all[i].address, own) == 0)
			setting = all[i].setting;
	for (unsigned i = 0; i < count; i++)
		if (strcmp(all[i].setting, setting) == 0 &&
		    strcmp(all[i].address, own) != 0 &&
		    net_addr_parse(all[i].address, &a, NULL) == 0 &&
		    !a.is_unix && net_addr_numeric(&a, &out[n]) == 0)
			n++;
	return n;
}

static int
open_listener(const struct conf *c, const char *address, struct net_listener *l,
    struct errtext *et)
{
	struct net_sock sock[CONF_PORTS_MAX];
	const struct net_others others = {
	    sock, list_other_ports(c, address, sock)};
	char quoted[2 * HOST_ADDR_MAX];
	struct net_addr addr;
	int ret = net_addr_parse(address, &addr, et);

	if (ret == 0)
		ret = net_listen_among(&addr, &others, l, et);
	if (ret == 0 && l->spare != NULL)
		log_event(HOST_WARN,
		    "event=socket.nospace path=%s text=\"until its disk has "
		    "space, only raftkit's programs can connect\"",
		    log_quote(quoted, sizeof(quoted), addr.path));
	return ret;
}

static int
open_gateway(struct server *s, enum gateway_kind f, const char *address,
    struct errtext *et)
{
	int ret;

	if (address[0] == '\0')
		return 0;
	ret = open_listener(s->conf, address, &s->gateway_listener[f], et);
	setup_check_listener(gateway_name[f], &s->gateway_listener[f]);
	if (ret == 0)
		ret = unix_listener_set_mode(
		    &s->gateway_listener[f], socket_mode(s), et);
	return start_name_setting(s->conf, gateway_name[f], ret, et);
}

static int
open_kafka_listeners(struct server *s, struct errtext *et)
{
	const struct conf *c = s->conf;

	for (unsigned i = 0; i < c->kafka_listener_count; i++) {
		const int ret = open_listener(
		    c, c->kafka_listener[i].address, &s->kafka_listener[i], et);

		if (ret < 0)
			return start_name_setting(c, "kafka-listener", ret, et);
		s->kafka_listeners++;
		setup_check_listener("kafka-listener", &s->kafka_listener[i]);
	}
	return 0;
}

static int
open_gateways(struct server *s, struct errtext *et)
{
	const struct conf *c = s->conf;
	int ret = open_gateway(s, GATEWAY_HTTP, c->gateway, et);

	if (ret == 0)
		ret = open_gateway(s, GATEWAY_KAFKA, c->kafka, et);
	if (ret == 0)
		ret = open_kafka_listeners(s, et);
	if (ret < 0 || (c->gateway[0] == '\0' && c->kafka[0] == '\0'))
		return ret;
	(void)snprintf(s->internal_address, sizeof(s->internal_address),
	    "unix:%.100s/" CONF_GATEWAY_SOCKET, c->dir);
	return open_listener(c, s->internal_address, &s->internal, et);
}

/* Return true if the sockets of a gateway exist, or can be created now. */
static bool
prepare_gateway(struct server *s, enum gateway_kind f)
{
	for (unsigned i = 0; f == GATEWAY_KAFKA && i < s->kafka_listeners; i++)
		if (!unix_listener_make_plain(&s->kafka_listener[i]))
			return false;
	return unix_listener_make_plain(&s->gateway_listener[f]);
}

static void start_gateways_cb(evutil_socket_t, short, void *);

/* Start the gateways.  One that lacks space for a socket starts later. */
static int
start_gateways(struct server *s, struct errtext *et)
{
	static const struct timeval delay = {UNIX_RETRY_S, 0};
	struct gateway_options opt;
	bool must_retry = false;
	int ret = 0;

	for (unsigned i = 0; i < GATEWAYS && ret == 0; i++) {
		if (s->gateway_listener[i].fd < 0 || s->gateway[i] != NULL)
			continue;
		if (!prepare_gateway(s, i)) {
			must_retry = true;
			continue;
		}
		reload_get_gateway_options(s, i, &opt);
		if (i == GATEWAY_KAFKA)
			opt.lag = &s->monitor.kafka_lag;
		ret = gateway_process_new(s->base, &opt,
		    &s->monitor.gateways_refused, &s->gateway[i], et);
	}
	if (ret == 0 && must_retry &&
	    event_base_once(
		s->base, -1, EV_TIMEOUT, start_gateways_cb, s, &delay) < 0)
		ret = errtext(et, -ENOMEM, "out of memory");
	return ret;
}

static void
start_gateways_cb(evutil_socket_t, short, void *ctx)
{
	struct server *s = ctx;
	struct errtext et = {"out of memory"};

	if (!s->stopping && s->drain_ns == 0 && start_gateways(s, &et) < 0)
		env_exit_now(s, log_start_failed(EXIT_OS, et.text));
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
	    .pass_socket = pass_peer_socket,
	    .start_group = start_for_peer,
	    .pass_ctx = s,
	};
	struct net_listener peer = {.fd = -1};
	unsigned i;
	int ret;

	for (i = 0; i < c->client_count; i++) {
		ret = open_listener(c, c->client[i], &s->client[i], et);
		if (ret < 0)
			return start_name_setting(c, "client", ret, et);
		s->clients = i + 1;
		setup_check_listener("client", &s->client[i]);
		if (!s->client[i].addr.is_unix &&
		    s->open_port.address[0] == '\0')
			memcpy(s->open_port.address, s->client[i].addr.text,
			    sizeof(s->open_port.address));
		ret = unix_listener_set_mode(&s->client[i], socket_mode(s), et);
		if (ret < 0)
			return ret;
	}
	if (c->http[0] != '\0') {
		ret = open_listener(c, c->http, &s->http, et);
		if (ret < 0)
			return start_name_setting(c, "http", ret, et);
		setup_check_listener("http", &s->http);
	}
	ret = open_gateways(s, et);
	if (ret < 0)
		return ret;
	ret = s->group_process == NULL && !c->is_single
		  ? open_listener(c, c->peer, &peer, et)
		  : net_addr_parse(c->is_single ? conf_own_address(c) : c->peer,
			&peer.addr, et);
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

/* Announce a port only once, even if it has a wildcard for each family. */
static void
list_client_addresses(const struct server *s, struct host_options *o)
{
	o->client_count = 0;
	for (unsigned i = 0; i < s->clients; i++) {
		char *next = o->client[o->client_count];
		unsigned at = 0;

		memcpy(next, s->client[i].addr.text, HOST_ADDR_MAX);
		(void)address_replace_wildcard(
		    next, HOST_ADDR_MAX, o->address, strlen(o->address));
		while (strcmp(o->client[at], next) != 0)
			at++;
		o->client_count += at == o->client_count;
	}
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
list_kafka_listeners(char out[HOST_LISTENERS_MAX], const struct server *s)
{
	char address[HOST_ADDR_MAX] = "";
	size_t len = 0;

	for (unsigned i = 0; i < s->kafka_listeners; i++) {
		const struct conf_listener *l = &s->conf->kafka_listener[i];

		copy_gateway_address(
		    address, &s->kafka_listener[i], l->advertise);
		len += (size_t)snprintf(out + len, HOST_LISTENERS_MAX - len,
		    "%s%s=%s", i > 0 ? "," : "", l->name, address);
	}
}

static void
get_host_options(const struct server *s, struct host_options *o)
{
	const struct conf *c = s->conf;
	unsigned i;

	*o = c->host;
	o->search_deleted_ns = START_SEARCH_DELETED_NS;
	o->clean_ms = START_CLEAN_MS;
	o->client_output_max = c->client_output_max;
	if (!conf_is_set(c, "value-max"))
		o->append_len_max = WIRE_VALUE_LEN_MAX;
	o->wal_segment_size = segment_size(c);
	o->id = c->id;
	memcpy(o->name, c->name, sizeof(o->name));
	(void)snprintf(
	    o->address, sizeof(o->address), "%s", conf_own_address(c));
	for (i = 0; i < c->bootstrap_count; i++)
		o->bootstrap[i] = c->bootstrap[i];
	o->bootstrap_count = c->bootstrap_count;
	if (c->is_single) {
		o->bootstrap[0].id = c->id;
		memcpy(o->bootstrap[0].address, o->address, HOST_ADDR_MAX);
		o->bootstrap_count = 1;
		/* No cluster exists that `doctor` could warn of. */
		o->is_bootstrap_managed = true;
	}
	memcpy(o->join, c->join, sizeof(o->join));
	o->join_count = c->join_count;
	list_client_addresses(s, o);
	o->places_groups = s->group_process == NULL;
	if (s->group_process != NULL) {
		o->server = s->group_process->setup.server;
		o->group = s->group_process->group;
		o->born = s->group_process->born;
		o->former_rev = s->group_process->former_rev;
		o->server_cluster = s->group_process->setup.server_cluster;
		memcpy(o->client, s->group_process->client, sizeof(o->client));
		o->client_count = s->group_process->client_count;
		memcpy(
		    o->moved, s->group_process->setup.moved, sizeof(o->moved));
		o->moved_count = s->group_process->setup.moved_count;
	}
	if (s->http.fd >= 0)
		memcpy(o->http, s->http.addr.text, sizeof(o->http));
	(void)snprintf(o->version, sizeof(o->version), "%s", raftkit_version);
	copy_gateway_address(o->gateway, &s->gateway_listener[GATEWAY_HTTP],
	    c->gateway_advertise);
	copy_gateway_address(
	    o->kafka, &s->gateway_listener[GATEWAY_KAFKA], c->kafka_advertise);
	list_kafka_listeners(o->kafka_listeners, s);
	/* The seed only varies the election timeouts, so it need not be
	 * secure. */
	if (getrandom(&o->seed, sizeof(o->seed), 0) != sizeof(o->seed))
		o->seed = boot_ns() ^ c->id;
	o->cluster = c->cluster[0] != '\0' ? c->cluster : NULL;
	o->memory_max = memory_limit();
	/* A snapshot from the leader is loaded while the old state still
	 * exists.  The default size limit of the store must therefore leave
	 * memory for two states and for the rest of the process. */
	o->store_default = o->memory_max / 5 * 2;
	o->history_bytes = server_history_bytes(s);
}

/*
 * Start writing spans, if there is a trace file.  A wrong path prevents the
 * first start.  After any other error, the server only drops spans.
 */
static int
open_trace_file(struct server *s, struct errtext *et)
{
	const struct conf *c = s->conf;
	const struct span_writer_options opt = {.path = c->trace_file,
	    .size_max = c->trace_size,
	    .name = c->name,
	    .group = s->group_process != NULL ? s->group_process->group
					      : HOST_GROUP_DEFAULT};
	int ret = 0;

	if (opt.path[0] == '\0')
		return 0;
	if (s->group_process == NULL && !s->is_restart)
		ret = line_file_check(opt.path);
	if (ret == 0 || ret == -ENOSPC || ret == -EDQUOT || ret == -EIO)
		ret = span_writer_new(s->base, &opt, &s->spans);
	return ret == 0
		   ? 0
		   : errtext(et, ret, "cannot open trace file '%.128s': %s",
			 opt.path, line_file_strerror(ret));
}

static const struct fsm_ops *
choose_machine(const struct identity *id)
{
	return id->streams ? &stream_ops : &kv_ops;
}

static int
open_host(struct server *s, struct errtext *et)
{
	struct host_env env = env_get_host_env(s);
	struct host_options opt;
	int ret = s->conf->is_single ? 0 : single_unmark(&s->disk, et);

	env.choose_machine = choose_machine;
	get_host_options(s, &opt);
	if (ret == 0)
		ret = host_open(&opt, &s->disk, &env, now(), &s->host, et);
	if (ret == 0 && s->conf->is_single)
		ret = single_check_data(s->host, et);
	return ret;
}

static int
open_service(struct server *s)
{
	const struct conf *c = s->conf;
	struct service_options opt = {
	    .frame_len_max =
		host_frame_len_max(&c->host, host_identity(s->host)->streams),
	    .tls = s->client_tls,
	};
	unsigned count = s->clients;
	int ret;

	s->frame_len_max = opt.frame_len_max;
	if (s->internal.fd >= 0) {
		s->client[count++] = s->internal;
		s->internal.fd = -1;
	}
	s->clients = 0;
	ret =
	    service_new(s->base, s->host, &opt, s->client, count, &s->service);
	if (ret == 0)
		reload_set_limits(s);
	return ret;
}

/*
 * Send a page about all groups on this server to an HTTP client.  Return false
 * after an error.
 */
static bool
send_summary(struct server *s, const struct group_summary *summary, int fd,
    bool with_body)
{
	struct group_page part[1 + GROUPS_MAX];
	struct http_answer own = {.status = 200};
	char path[HTTP_PATH_LEN_MAX];

	(void)snprintf(path, sizeof(path), "/groups/1%s", summary->page);
	mp_buf_init(&own.body);
	monitor_page(&s->monitor, path, &own);
	if (own.status != 200)
		mp_buf_reset(&own.body);
	mp_put_raw(&own.body, "", 1);
	if (own.body.failed) {
		mp_buf_release(&own.body);
		return false;
	}
	own.body.len--;
	part[0] = (struct group_page){.name = "1", .fd = -1, .text = own.body};
	return group_pages_send(summary, fd, with_body, part,
	    1 + groups_request_pages(s->groups, summary->page, part + 1));
}

static bool
pass_http(void *ctx, const char *path, int fd, const void *data, size_t len)
{
	const struct group_summary *summary = group_pages_find(path);
	struct server *s = ctx;
	bool is_get = len > 4 && memcmp(data, "GET ", 4) == 0;

	if (summary == NULL)
		return groups_pass_http(s->groups, path, fd, data, len);
	return (is_get || (len > 5 && memcmp(data, "HEAD ", 5) == 0)) &&
	       send_summary(s, summary, fd, is_get);
}

static int
open_monitor(struct server *s)
{
	int ret;

	s->monitor.host = s->host;
	s->monitor.service = s->service;
	s->monitor.peers = s->peers;
	s->monitor.storage = s->storage;
	s->monitor.spans = s->spans;
	s->monitor.groups = s->groups;
	s->monitor.get_health = groups_get_health;
	s->monitor.is_group_process = s->group_process != NULL;
	s->monitor.group = s->group_process != NULL ? s->group_process->group
						    : HOST_GROUP_DEFAULT;
	s->monitor.lag =
	    lag_metrics_new(s->base, s->host, host_identity(s->host)->streams);
	if (s->monitor.lag == NULL)
		return -ENOMEM;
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

/* Return true if `path` was restored for server `id`, and is still unused. */
static bool
is_unused_restore(const char *path, uint64_t id)
{
	struct identity who;
	struct disk disk;
	bool found;

	if (disk_real_open(path, false, false, &disk, NULL) < 0)
		return false;
	found = identity_read(&disk, &who, NULL) == 0 && who.id == id &&
		who.boot == 0;
	disk_real_close(&disk);
	return found;
}

/*
 * Refuse to start without a cluster if this server's restored data is one level
 * too deep.  Directories that a server has used do not count, because they can
 * belong to a lab.  Nor does old.*, where the runbooks put discarded data.
 */
static int
check_restored_below(struct server *s, struct errtext *et)
{
	static const uint8_t no_cluster[IDENTITY_ID_LEN];
	const struct conf *c = s->conf;
	const struct dirent *e;
	struct identity who;
	char path[PATH_MAX];
	int ret = identity_read(&s->disk, &who, NULL);
	DIR *d;

	if (ret != -ENOENT &&
	    (ret < 0 || memcmp(who.cluster, no_cluster, IDENTITY_ID_LEN) != 0))
		return 0;
	ret = 0;
	d = opendir(c->dir);
	while (d != NULL && ret == 0 && (e = readdir(d)) != NULL)
		if (e->d_name[0] != '.' && strncmp(e->d_name, "old.", 4) != 0 &&
		    (size_t)snprintf(path, sizeof(path), "%s/%s", c->dir,
			e->d_name) < sizeof(path) &&
		    is_unused_restore(path, c->id))
			ret = errtext(et, -EINVAL,
			    "the data directory has no data, but its "
			    "subdirectory '%.100s' was restored for this "
			    "server: set 'dir' to it, or move its files up",
			    path);
	if (d != NULL)
		(void)closedir(d);
	return ret;
}

static int
start_server(struct server *s)
{
	const struct conf *c = s->conf;
	const struct scrub_calls calls = env_get_scrub_calls(s);
	struct errtext et = {"out of memory"};
	char advice[START_ADVICE_MAX];
	int ret;

	if (c->ready_fd != UINT64_MAX && !s->is_restart &&
	    fcntl((int)c->ready_fd, F_GETFD) < 0)
		return log_start_failed(EXIT_CONFIG,
		    "the file descriptor given with --ready-fd is not open");
	ret = rule_set_init(&s->rules, geteuid());
	if (ret == 0)
		ret = server_open_base(s);
	if (ret == 0)
		ret = server_open_signals(s);
	if (ret == 0)
		ret =
		    storage_new(s->base, c->dir, (enum conf_storage)c->storage,
			env_job_done, s, &s->storage);
	if (ret < 0)
		return log_start_failed(EXIT_OS, strerror(-ret));
	ret = c->is_single ? single_mark(c, &et) : 0;
	if (ret == 0)
		ret = disk_real_open(c->dir, true, true, &s->disk, &et);
	if (ret < 0)
		return log_start_advice(
		    EXIT_CREATE, et.text, start_advise_dir(c, ret, advice));
	s->has_disk = true;
	if (archive_claim(c, &s->disk, ARCHIVE_TO_RUN, &s->archive_fd, &et) < 0)
		return log_start_failed(EXIT_CONFIG, et.text);
	ret = reload_tls(s, &et);
	if (ret == 0)
		ret = reload_access_rules(s, &et);
	if (ret < 0)
		return log_start_failed(EXIT_CONFIG, et.text);
	if (open_trace_file(s, &et) < 0)
		return log_start_failed(EXIT_CREATE, et.text);
	ret = open_sockets(s, &et);
	if (ret < 0)
		return log_start_advice(exit_status_of_listen(ret), et.text,
		    start_advise_listen(ret, &et, advice));
	if (s->group_process == NULL && !s->is_restart &&
	    check_restored_below(s, &et) < 0)
		return log_start_failed(EXIT_CONFIG, et.text);
	ret = open_host(s, &et);
	if (ret < 0)
		return log_start_failed(exit_status_of_open(ret), et.text);
	/* After a restart in this process, the last notice still holds. */
	if (s->group_process != NULL)
		host_handle_notice(s->host, &s->group_process->notice);
	reload_check_setup(s);
	if (s->group_process == NULL)
		wildcard_hint_start(&s->wildcard, s->base, c);
	if (scrub_has_left_damage(&s->disk))
		host_recall_damage(s->host);
	ret = storage_start(s->storage, host_wal(s->host));
	if (ret == 0)
		ret = s->group_process != NULL ? server_open_channel(s)
					       : open_groups(s);
	if (ret == 0)
		ret = open_service(s);
	if (ret == 0)
		spread_policy_start(s);
	if (ret == 0 && (c->scrub_ns > 0 || host_identity(s->host)->streams))
		ret = scrub_start(s->base, &s->disk, c->scrub_ns, c->scrub_rate,
		    s->group_process != NULL ? s->group_process->group
					     : HOST_GROUP_DEFAULT,
		    &calls, &s->scrub);
	if (ret == 0 && (c->http[0] != '\0' || s->group_process != NULL))
		ret = open_monitor(s);
	if (ret == 0)
		ret = peers_start(s->peers, s->host);
	if (ret == 0)
		ret = server_handle_stop_signals(s);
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
	    (unsigned long long)c->id, c->is_single ? "none" : c->peer,
	    log_quote(quoted, sizeof(quoted), list), mode[c->storage],
	    c->host.no_fsync ? "no-fsync" : "none");
	if (c->is_single && !s->is_restart) {
		/* Prefer a Unix socket, which needs no certificate. */
		char *later = strstr(list, ",unix:");
		char *address = s->client[0].addr.is_unix || later == NULL
				    ? list
				    : later + 1;

		address[strcspn(address, ",")] = '\0';
		single_print_welcome(address, stdout);
	}
	if (c->ready_fd != UINT64_MAX && !s->is_restart &&
	    notify_ready_fd((int)c->ready_fd) < 0)
		log_event(HOST_WARN,
		    "event=ready.failed "
		    "advice=\"check the descriptor of --ready-fd\"");
	notify_send("READY=1");
}

/* ---- ending -------------------------------------------------------------- */

static void
close_storage(struct server *s)
{
	unsigned i;

	tls_free(s->client_tls);
	tls_free(s->peer_tls);
	rule_set_release(&s->rules);
	policy_release(&s->policy);
	storage_free(s->storage);
	host_close(s->host);
	span_writer_free(s->spans);
	if (s->archive_fd >= 0)
		(void)close(s->archive_fd);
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
		storage_serve(s->storage, server_run_loop, s);
	} else {
		server_close_connections(s);
	}
	has_files =
	    s->group_process == NULL || !must_delete_files(s, *status, &reason);
	close_storage(s);
	if (!has_files)
		group_process_erase(s->conf, reason);
	(void)alarm(0); /* cancel the alarm of limit_exit_time() */
	return !s->restarts;
}

/* The Kafka gateway then gets all records through its socket. */
static void
warn_of_unshared_reads(const struct conf *c, int error)
{
	log_event(HOST_WARN,
	    "event=kafka.unshared group=%u error=\"%s\" "
	    "advice=\"old records are slower to read without shared memory: "
	    "check the limits on memory, file size and system calls\"",
	    c->group != 0 ? (unsigned)c->group : 1, strerror(error));
}

int
server_run(struct conf *c, int argc, char **argv)
{
	struct group_process group_process;
	struct shared_reads *shared_reads;
	uint32_t share = 1;
	bool is_restart = false;
	int status, shared_reads_fd = -1;

	/* Use a single arena for malloc(3).  This is needed because the event
	 * loop moves between threads (storage.h): each thread must be able to
	 * reuse memory that another thread has freed. */
	(void)mallopt(M_ARENA_MAX, 1);
	log_level_set((enum host_log_level)c->log_level);
	if (c->group != 0) {
		status = group_process_begin(&group_process, c);
		if (status >= 0)
			return status;
		share = group_process.setup.share;
		shared_reads_fd = group_process.shared_reads_fd;
	} else if (c->kafka[0] != '\0') {
		shared_reads_fd = shared_reads_create();
		if (shared_reads_fd < 0)
			warn_of_unshared_reads(c, -shared_reads_fd);
	}
	shared_reads = shared_reads_open(shared_reads_fd, true);
	if (shared_reads == NULL && shared_reads_fd >= 0)
		warn_of_unshared_reads(c, errno);
	for (;;) {
		struct server s = {.conf = c,
		    .share = share,
		    .argc = argc,
		    .argv = argv,
		    .archive_fd = -1,
		    .shared_reads = shared_reads,
		    .shared_reads_fd =
			shared_reads != NULL ? shared_reads_fd : -1,
		    .http = {.fd = -1},
		    .gateway_listener = {{.fd = -1}, {.fd = -1}},
		    .internal = {.fd = -1},
		    .group_process = c->group != 0 ? &group_process : NULL,
		    .is_restart = is_restart};

		if (serve_once(&s, &status))
			break;
		share = s.share;
		is_restart = true;
	}
	if (c->group != 0)
		free(group_process.policy.data);
	shared_reads_close(shared_reads);
	return status;
}
