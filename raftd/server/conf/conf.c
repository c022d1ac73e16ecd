/*
 * conf.c - the settings of raftd: their table, and the rules for valid
 * combinations.
 *
 * A new setting needs a field in conf.h, a row here, and an entry in
 * raftd.conf(5).  raftd/server/reload.c passes on reloaded settings, which
 * tests/cli/project/test_reload_setters.sh checks.
 */
#include "raftd/server/conf/conf.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "raftctl/lib/base/text/address.h"
#include "raftctl/lib/base/time_units.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/core/raft.h"
#include "raftd/fsm/fsm.h"
#include "raftd/host/base/no_address.h"
#include "raftd/server/conf/dependent_limits.h"
#include "raftd/server/os/net.h"
#include "raftwal/log/wal.h"

/* Longest path of a Unix socket, without the NUL. */
#define SOCKET_PATH_MAX (sizeof(((struct sockaddr_un *)0)->sun_path) - 1)
#define SOCKET_DIR_MAX (SOCKET_PATH_MAX - strlen("/raftd.sock"))

#define KB 1024ull
#define MB (1024 * KB)
#define GB (1024 * MB)

static_assert(FSM_LEVEL_LAST == 17,
    "the default of level-max must be equal to FSM_LEVEL_LAST");

static const char *const words_storage[] = {
    [CONF_STORAGE_THREAD] = "thread",
    [CONF_STORAGE_INLINE] = "inline",
    [CONF_STORAGE_AUTO] = "auto",
    NULL,
};

static const char *const words_level[] = {
    [HOST_ERROR] = "error",
    [HOST_WARN] = "warn",
    [HOST_INFO] = "info",
    [HOST_DEBUG] = "debug",
    NULL,
};

static const char *const words_users[] = {
    [CONF_USERS_AUTO] = "auto",
    [CONF_USERS_OWNER] = "owner",
    [CONF_USERS_GROUP] = "group",
    [CONF_USERS_ALL] = "all",
    NULL,
};

static const char *const words_reads[] = {
    [FOLLOWER_READS_LOCAL] = "local",
    [FOLLOWER_READS_FORWARD] = "forward",
    [FOLLOWER_READS_REFUSE] = "refuse",
    NULL,
};

#define AT(f) .offset = offsetof(struct conf, f)
#define TEXT(f) AT(f), .size = sizeof(((struct conf *)NULL)->f)

const struct conf_setting conf_settings[] = {
    {"id", 'n', "RAFT_ID", CONF_NUMBER, AT(id), .min = 1, .max = INT64_MAX,
	.argument = "ID",
	.help = "numeric ID of this server; required in a cluster"},
    {"dir", 'd', "RAFT_DIR", CONF_TEXT, TEXT(dir), .argument = "DIR",
	.help = "data directory; created if missing (required)"},
    {"peer", 'p', "RAFT_PEER", CONF_ADDRESS, TEXT(peer), .argument = "ADDR",
	.help = "listen here for peers; default: from --bootstrap"},
    {"advertise", 0, "RAFT_ADVERTISE", CONF_ADDRESS, TEXT(advertise),
	.argument = "ADDR",
	.help = "address that other servers use to reach this one"},
    {"client", 'c', "RAFT_CLIENT", CONF_ADDRESSES, AT(client),
	.argument = "ADDR",
	.help = "listen for clients; default unix:DIR/raftd.sock"},
    {"client-users", 0, "RAFT_CLIENT_USERS", CONF_WORD, AT(client_users),
	.value = "auto", .words = words_users, .argument = "WHO",
	.help = "socket access: auto|owner|group|all"},
    {"http", 0, "RAFT_HTTP", CONF_ADDRESS, TEXT(http), .argument = "ADDR",
	.help = "serve metrics and health checks on ADDR"},
    {"gateway", 0, "RAFT_GATEWAY", CONF_ADDRESS, TEXT(gateway),
	.argument = "ADDR", .help = "listen here for HTTP and etcd clients"},
    {"gateway-advertise", 0, "RAFT_GATEWAY_ADVERTISE", CONF_ADDRESS,
	TEXT(gateway_advertise), .argument = "ADDR",
	.help = "gateway address or https URL to report"},
    {"gateway-login", 0, "RAFT_GATEWAY_LOGIN", CONF_BOOL, AT(gateway_login),
	.help = "etcd clients: password or certificate"},
    {"gateway-progress", 0, "RAFT_GATEWAY_PROGRESS", CONF_DURATION,
	AT(gateway_progress_ns), .min = 100 * MS_NS, .max = 3600 * SECOND_NS,
	.value = "5s", .argument = "D",
	.help = "interval of etcd progress messages", .reload = true},
    {"gateway-request-max", 0, "RAFT_GATEWAY_REQUEST_MAX", CONF_SIZE,
	AT(host.request_len_max), .max = 64 * MB, .value = "0",
	.argument = "SIZE", .help = "maximum request size; 0: automatic"},
    {"txn-ops-max", 0, "RAFT_TXN_OPS_MAX", CONF_NUMBER, AT(host.txn_ops_max),
	.min = 128, .max = 8192, .value = "128", .argument = "N",
	.help = "maximum operations in a transaction"},
    {"kafka", 0, "RAFT_KAFKA", CONF_ADDRESS, TEXT(kafka), .argument = "ADDR",
	.help = "listen here for Kafka clients"},
    {"kafka-advertise", 0, "RAFT_KAFKA_ADVERTISE", CONF_ADDRESS,
	TEXT(kafka_advertise), .argument = "ADDR",
	.help = "Kafka address to report to clients"},
    {"kafka-listener", 0, "RAFT_KAFKA_LISTENER", CONF_LISTENERS,
	AT(kafka_listener), .argument = "NAME=ADDR",
	.help = "further Kafka port; /ADDR adds what to report"},
    {"kafka-login", 0, "RAFT_KAFKA_LOGIN", CONF_BOOL, AT(kafka_login),
	.help = "Kafka clients: password or certificate"},
    {"kafka-partitions", 0, "RAFT_KAFKA_PARTITIONS", CONF_NUMBER,
	AT(kafka_partitions), .min = 1, .max = 10000, .value = "1",
	.argument = "N", .help = "number of partitions in a new topic",
	.reload = true},
    {"kafka-no-create", 0, "RAFT_KAFKA_NO_CREATE", CONF_BOOL,
	AT(kafka_no_create), .help = "do not create missing Kafka topics",
	.reload = true},
    {"kafka-session-min", 0, "RAFT_KAFKA_SESSION_MIN", CONF_DURATION,
	AT(kafka_session_min_ns), .min = SECOND_NS, .max = 45 * SECOND_NS,
	.value = "45s", .argument = "D",
	.help = "shortest session of a consumer group", .reload = true},
    {"kafka-heartbeat-min", 0, "RAFT_KAFKA_HEARTBEAT_MIN", CONF_DURATION,
	AT(kafka_heartbeat_min_ns), .min = 500 * MS_NS, .max = 3 * SECOND_NS,
	.value = "3s", .argument = "D",
	.help = "shortest heartbeat of a consumer group", .reload = true},
    {"bootstrap", 0, "RAFT_BOOTSTRAP", CONF_MEMBERS, AT(bootstrap),
	.argument = "ID=ADDR,...",
	.help = "create a new cluster with these members"},
    {"bootstrap-managed", 0, "RAFT_BOOTSTRAP_MANAGED", CONF_BOOL,
	AT(host.is_bootstrap_managed),
	.help = "a supervisor omits --bootstrap after a lost disk"},
    {"join", 0, "RAFT_JOIN", CONF_JOIN, AT(join), .argument = "ADDR,...",
	.help = "join the cluster of these servers"},
    {"cluster", 0, "RAFT_CLUSTER", CONF_TEXT, TEXT(cluster), .argument = "NAME",
	.help = "derive the ID of a new cluster from NAME"},
    {"name", 0, "RAFT_NAME", CONF_TEXT, TEXT(name), .argument = "NAME",
	.help = "display name of this server; default: its ID"},
    {"config", 'f', "RAFT_CONFIG", CONF_TEXT, TEXT(file), .argument = "FILE",
	.help = "read settings from this file, see raftd.conf(5)",
	.flag_only = true},
    {"heartbeat", 0, "RAFT_HEARTBEAT", CONF_DURATION, AT(host.heartbeat_ns),
	.min = MS_NS, .max = 60 * SECOND_NS, .value = "50ms", .argument = "D",
	.help = "interval of the leader's heartbeats"},
    {"election", 0, "RAFT_ELECTION", CONF_DURATION, AT(host.election_ns),
	.min = 10 * MS_NS, .max = 600 * SECOND_NS, .value = "500ms",
	.argument = "D", .help = "shortest election timeout"},
    {"request-timeout", 0, "RAFT_REQUEST_TIMEOUT", CONF_DURATION,
	AT(host.request_timeout_ns), .min = 10 * MS_NS, .max = 600 * SECOND_NS,
	.value = "10s", .argument = "D",
	.help = "time limit for a client request"},
    {"grace", 0, "RAFT_GRACE", CONF_DURATION, AT(grace_ns), .min = MS_NS,
	.max = 600 * SECOND_NS, .value = "5s", .argument = "D",
	.help = "time to finish requests after SIGTERM", .reload = true},
    {"key-max", 0, "RAFT_KEY_MAX", CONF_SIZE, AT(host.key_len_max), .min = 1,
	.max = WIRE_KEY_LEN_MAX, .value = "4K", .argument = "SIZE",
	.help = "maximum key size"},
    {"value-max", 0, "RAFT_VALUE_MAX", CONF_SIZE, AT(host.value_len_max),
	.min = 1, .max = WIRE_VALUE_LEN_MAX, .value = "1M", .argument = "SIZE",
	.help = "maximum value size"},
    {"store-max", 0, "RAFT_STORE_MAX", CONF_SIZE, AT(host.store_max), .min = MB,
	.max = 1024 * 1024 * GB, .argument = "SIZE",
	.help = "maximum store size; default: 2/5 of the memory",
	.reload = true},
    {"history", 0, "RAFT_HISTORY", CONF_DURATION, AT(host.history_ns),
	.max = 8760 * 3600 * SECOND_NS, .value = "10m", .argument = "D",
	.help = "keep old revisions for this long"},
    {"history-size", 0, "RAFT_HISTORY_SIZE", CONF_SIZE, AT(host.history_bytes),
	.min = 16 * MB, .max = 1024 * GB, .argument = "SIZE",
	.help = "memory for old revisions; default: at most 256M"},
    {"cache", 0, "RAFT_CACHE", CONF_SIZE, AT(host.cache_bytes_max),
	.min = 64 * KB, .max = 64 * GB, .value = "16M", .argument = "SIZE",
	.help = "memory for recent log entries"},
    {"inflight", 0, "RAFT_INFLIGHT", CONF_SIZE, AT(host.inflight_bytes_max),
	.min = 64 * KB, .max = GB, .value = "8M", .argument = "SIZE",
	.help = "max. unacknowledged bytes per peer"},
    {"uncommitted", 0, "RAFT_UNCOMMITTED", CONF_SIZE,
	AT(host.uncommitted_bytes_max), .min = 64 * KB, .max = 16 * GB,
	.value = "64M", .argument = "SIZE",
	.help = "max. uncommitted bytes in the log"},
    {"append-entries", 0, "RAFT_APPEND_ENTRIES", CONF_NUMBER,
	AT(host.append_entries_max), .min = 1, .max = 65536, .value = "4096",
	.argument = "N", .help = "max. log entries per message"},
    {"wal-segment", 0, "RAFT_WAL_SEGMENT", CONF_SIZE, AT(host.wal_segment_size),
	.min = WAL_SEGMENT_SIZE_MIN, .max = WAL_SEGMENT_SIZE_MAX,
	.value = "16M", .argument = "SIZE", .help = "size of a log segment"},
    {"snapshot-size", 0, "RAFT_SNAPSHOT_SIZE", CONF_SIZE,
	AT(host.snapshot_bytes), .min = 0, .max = 1024 * GB, .value = "64M",
	.argument = "SIZE", .help = "log bytes between snapshots; 0: off"},
    {"snapshot-entries", 0, "RAFT_SNAPSHOT_ENTRIES", CONF_NUMBER,
	AT(host.snapshot_entries), .min = 0, .max = UINT64_C(1) << 40,
	.value = "0", .argument = "N",
	.help = "log entries between snapshots; 0: off"},
    {"snapshot-rate", 0, "RAFT_SNAPSHOT_RATE", CONF_SIZE,
	AT(host.snapshot_rate), .min = 0, .max = 1024 * GB, .value = "0",
	.argument = "SIZE", .help = "snapshot send rate in B/s; 0: no limit"},
    {"archive", 0, "RAFT_ARCHIVE", CONF_SIZE, AT(host.archive_bytes), .min = 0,
	.max = 1024 * GB, .value = "0", .argument = "SIZE",
	.help = "archive size for point-in-time recovery"},
    {"scrub", 0, "RAFT_SCRUB", CONF_DURATION, AT(scrub_ns), .min = 0,
	.max = 8760 * 3600 * SECOND_NS, .value = "24h", .argument = "D",
	.help = "verify data files every D; 0s: never"},
    {"scrub-rate", 0, "RAFT_SCRUB_RATE", CONF_SIZE, AT(scrub_rate),
	.min = 64 * KB, .max = 1024 * GB, .value = "8M", .argument = "SIZE",
	.help = "max. bytes/s for verifying data files"},
    {"connections", 0, "RAFT_CONNECTIONS", CONF_NUMBER, AT(connections_max),
	.min = 1, .max = 1000000, .value = "10000", .argument = "N",
	.help = "max. number of client connections", .reload = true},
    {"client-requests", 0, "RAFT_CLIENT_REQUESTS", CONF_NUMBER,
	AT(client_requests_max), .min = 1, .max = HOST_REQUESTS_MAX,
	.value = "4096", .argument = "N",
	.help = "max. pending requests per connection", .reload = true},
    {"client-output", 0, "RAFT_CLIENT_OUTPUT", CONF_SIZE, AT(client_output_max),
	.min = 64 * KB, .max = GB, .value = "66M", .argument = "SIZE",
	.help = "max. unread response bytes per client", .reload = true},
    {"peer-backlog", 0, "RAFT_PEER_BACKLOG", CONF_SIZE, AT(peer_backlog_max),
	.min = MB, .max = 4 * GB, .value = "64M", .argument = "SIZE",
	.help = "max. unsent bytes queued per peer", .reload = true},
    {"storage", 0, "RAFT_STORAGE", CONF_WORD, AT(storage), .value = "auto",
	.words = words_storage, .argument = "MODE",
	.help = "WAL write mode: thread, inline, auto"},
    {"log-level", 0, "RAFT_LOG_LEVEL", CONF_WORD, AT(log_level),
	.value = "info", .words = words_level, .argument = "LEVEL",
	.help = "log level: error, warn, info, debug", .reload = true},
    {"log-changes", 0, "RAFT_LOG_CHANGES", CONF_BOOL, AT(log_changes),
	.help = "log each request that changes something", .reload = true},
    {"slow-request", 0, "RAFT_SLOW_REQUEST", CONF_DURATION, AT(host.slow_ns),
	.max = 600 * SECOND_NS, .value = "500ms", .argument = "D",
	.help = "log requests slower than D; 0s: off", .reload = true},
    {"trace-file", 0, "RAFT_TRACE_FILE", CONF_TEXT, TEXT(trace_file),
	.argument = "FILE", .help = "write spans of sampled requests to FILE"},
    {"trace-size", 0, "RAFT_TRACE_SIZE", CONF_SIZE, AT(trace_size), .min = MB,
	.max = 1024 * GB, .value = "32M", .argument = "SIZE",
	.help = "rotate the trace file at SIZE"},
    {"level-max", 0, "RAFT_LEVEL_MAX", CONF_NUMBER, AT(host.level_max),
	.min = FSM_LEVEL_FLOOR, .max = FSM_LEVEL_LAST, .value = "17",
	.argument = "N", .help = "limit the cluster's feature level to N"},
    {"priority", 0, "RAFT_PRIORITY", CONF_NUMBER, AT(host.priority),
	.max = 1000000, .value = "0", .argument = "N",
	.help = "leader priority; highest N is preferred"},
    {"keep-slow-leader", 0, "RAFT_KEEP_SLOW_LEADER", CONF_BOOL,
	AT(host.keeps_slow_leader),
	.help = "do not hand over because of slow links"},
    {"min-insync", 0, "RAFT_MIN_INSYNC", CONF_NUMBER, AT(host.min_insync),
	.max = HOST_MEMBERS_MAX, .value = "0", .argument = "N",
	.help = "require N in-sync voters for writes"},
    {"lease-drift", 0, "RAFT_LEASE_DRIFT", CONF_NUMBER,
	AT(host.lease_drift_ppm), .max = RAFT_DRIFT_PPM_MAX, .value = "0",
	.argument = "PPM", .help = "max. clock drift; 0: no lease reads"},
    {"follower-reads", 0, "RAFT_FOLLOWER_READS", CONF_WORD,
	AT(host.follower_reads), .value = "local", .words = words_reads,
	.argument = "POLICY", .help = "read policy: local, forward, refuse"},
    {"in-sync-entries", 0, "RAFT_IN_SYNC_ENTRIES", CONF_NUMBER,
	AT(host.in_sync_entries), .min = 1, .max = UINT64_C(1) << 40,
	.value = "1024", .argument = "N",
	.help = "peer not in sync if lag > N entries"},
    {"in-sync-bytes", 0, "RAFT_IN_SYNC_BYTES", CONF_SIZE,
	AT(host.in_sync_bytes), .max = 1024 * GB, .value = "0",
	.argument = "SIZE", .help = "peer not in sync if lag > SIZE; 0: off"},
    {"in-sync-time", 0, "RAFT_IN_SYNC_TIME", CONF_DURATION, AT(host.in_sync_ns),
	.max = 600 * SECOND_NS, .value = "10s", .argument = "D",
	.help = "peer not in sync if lag > D; 0s: off"},
    {"rebuild-after", 0, "RAFT_REBUILD_AFTER", CONF_DURATION,
	AT(host.rebuild_ns), .max = 30 * 86400 * SECOND_NS, .value = "0s",
	.argument = "D", .help = "rebuild a server silent for D"},
    {"client-tls-ca", 0, "RAFT_CLIENT_TLS_CA", CONF_TEXT, TEXT(client_tls.ca),
	.argument = "FILE", .help = "CA that signs client certificates"},
    {"client-tls-cert", 0, "RAFT_CLIENT_TLS_CERT", CONF_TEXT,
	TEXT(client_tls.cert), .argument = "FILE",
	.help = "certificate presented to clients"},
    {"client-tls-key", 0, "RAFT_CLIENT_TLS_KEY", CONF_TEXT,
	TEXT(client_tls.key), .argument = "FILE",
	.help = "private key for --client-tls-cert"},
    {"peer-tls-ca", 0, "RAFT_PEER_TLS_CA", CONF_TEXT, TEXT(peer_tls.ca),
	.argument = "FILE", .help = "CA that signs server certificates"},
    {"peer-tls-cert", 0, "RAFT_PEER_TLS_CERT", CONF_TEXT, TEXT(peer_tls.cert),
	.argument = "FILE", .help = "certificate presented to other servers"},
    {"peer-tls-key", 0, "RAFT_PEER_TLS_KEY", CONF_TEXT, TEXT(peer_tls.key),
	.argument = "FILE", .help = "private key for --peer-tls-cert"},
    {"access", 0, "RAFT_ACCESS", CONF_TEXT, TEXT(access), .argument = "FILE",
	.help = "access rules (raftd.access(5)); default: allow all"},
    {"auth-exempt", 0, "RAFT_AUTH_EXEMPT", CONF_TEXT, TEXT(auth_exempt),
	.argument = "CLIENT", .help = "cn:NAME or * that needs no etcd role"},
    {"insecure", 0, "RAFT_INSECURE", CONF_BOOL, AT(insecure),
	.help = "allow remote TCP connections without TLS"},
    {"insecure-http", 0, "RAFT_INSECURE_HTTP", CONF_BOOL, AT(insecure_http),
	.help = "allow remote access to --http, which has no TLS"},
    {"unsafe-no-fsync", 0, "RAFT_UNSAFE_NO_FSYNC", CONF_BOOL, AT(host.no_fsync),
	.help = "skip fsync; a machine crash can lose writes"},
    {"unsafe-early-vote", 0, "RAFT_UNSAFE_EARLY_VOTE", CONF_BOOL,
	AT(host.early_vote),
	.help = "let lagging learners vote; can lose writes"},
    {"unsafe-no-joint", 0, "RAFT_UNSAFE_NO_JOINT", CONF_BOOL, AT(host.no_joint),
	.help = "skip joint consensus; can lose writes"},
    {"ready-fd", 0, "RAFT_READY_FD", CONF_NUMBER, AT(ready_fd), .max = 65535,
	.argument = "FD",
	.help = "write \"ready\" to FD when startup is complete",
	.flag_only = true},
    {"group", 0, NULL, CONF_NUMBER, AT(group), .min = 2, .max = UINT32_MAX,
	.argument = "ID", .help = "Raft group to serve (internal use only)",
	.flag_only = true},
    {"check-config", 0, NULL, CONF_BOOL, AT(check),
	.help = "check the configuration and exit", .flag_only = true},
    {"print-config", 0, NULL, CONF_BOOL, AT(print),
	.help = "like --check-config; print the effective settings",
	.flag_only = true},
    {"help", 'h', NULL, CONF_BOOL, AT(help), .help = "print this help and exit",
	.flag_only = true},
    {"version", 'V', NULL, CONF_BOOL, AT(version),
	.help = "print the version and exit", .flag_only = true},
};

#define SETTINGS (sizeof(conf_settings) / sizeof(conf_settings[0]))
static_assert(SETTINGS <= CONF_SETTINGS_MAX,
    "CONF_SETTINGS_MAX is too small for conf_settings");

size_t
conf_settings_count(void)
{
	return SETTINGS;
}

bool
conf_is_set(const struct conf *c, const char *name)
{
	size_t i = 0;

	while (i < SETTINGS && strcmp(name, conf_settings[i].name) != 0)
		i++;
	assert(i < SETTINGS);
	return c->source[i] != CONF_DEFAULT;
}

void
conf_tls(const struct conf *c, struct tls_files *client, struct tls_files *peer)
{
	const struct conf_tls *cl = &c->client_tls, *p = &c->peer_tls;

	*client = *peer = (struct tls_files){.authority = NULL};
	if (cl->ca[0] != '\0')
		*client = (struct tls_files){.authority = cl->ca,
		    .certificate = cl->cert,
		    .key = cl->key};
	/* On connections between servers, reject certificates from the client
	 * CA.  Otherwise a client could act as a server. */
	if (p->ca[0] != '\0')
		*peer = (struct tls_files){.authority = p->ca,
		    .certificate = p->cert,
		    .key = p->key,
		    .strangers = client->authority};
}

const char *
conf_own_address(const struct conf *c)
{
	if (c->is_single)
		return HOST_NO_ADDRESS;
	if (c->advertise[0] != '\0')
		return c->advertise;
	for (unsigned i = 0; i < c->bootstrap_count; i++)
		if (c->bootstrap[i].id == c->id)
			return c->bootstrap[i].address;
	return c->peer;
}

unsigned
conf_list_ports(const struct conf *c, struct conf_port all[CONF_PORTS_MAX])
{
	const struct conf_port fixed[] = {
	    {"peer", c->peer, ""},
	    {"http", c->http, ""},
	    {"gateway", c->gateway, c->gateway_advertise},
	    {"kafka", c->kafka, c->kafka_advertise},
	};
	unsigned n = 0;

	for (size_t i = 0; i < sizeof(fixed) / sizeof(fixed[0]); i++)
		if (fixed[i].address[0] != '\0')
			all[n++] = fixed[i];
	for (unsigned i = 0; i < c->client_count; i++)
		all[n++] = (struct conf_port){"client", c->client[i], ""};
	for (unsigned i = 0; i < c->kafka_listener_count; i++)
		all[n++] = (struct conf_port){"kafka-listener",
		    c->kafka_listener[i].address,
		    c->kafka_listener[i].advertise};
	return n;
}

/* ---- checks -------------------------------------------------------------- */

static int
check_address(const struct conf *c, const char *text,
    const struct conf_tls *tls, struct errtext *et)
{
	struct net_addr addr;

	if (net_addr_parse(text, &addr, et) < 0)
		return -EINVAL;
	if (c->insecure || net_addr_is_local(&addr) ||
	    (tls != NULL && tls->ca[0] != '\0'))
		return 0;
	return errtext(et, -EINVAL,
	    "address '%s' is reachable from other machines without TLS: set up "
	    "TLS or use --insecure",
	    text);
}

/* Check that all three TLS files are set, or none of them. */
static int
check_tls_complete(
    const struct conf_tls *t, const char *kind, struct errtext *et)
{
	int given =
	    (t->ca[0] != '\0') + (t->cert[0] != '\0') + (t->key[0] != '\0');

	if (given == 0 || given == 3)
		return 0;
	return errtext(et, -EINVAL,
	    "set all of %s-tls-ca, %s-tls-cert and %s-tls-key, or none of them",
	    kind, kind, kind);
}

/* Return false for port 0 and for the wildcard hosts 0.0.0.0 and [::]. */
static bool
is_connectable(const struct net_addr *addr)
{
	return addr->port != 0 && !address_is_wildcard(addr->text);
}

/* Check that other servers can connect to the advertised peer address. */
static int
check_advertised(const char *text, struct errtext *et)
{
	struct net_addr addr;

	if (net_addr_parse(text, &addr, et) < 0)
		return -EINVAL;
	if (addr.is_unix || is_connectable(&addr))
		return 0;
	return errtext(et, -EINVAL,
	    "other servers cannot connect to the 'advertise' address '%.64s': "
	    "use a specific host and a nonzero port",
	    text);
}

/*
 * Check the address of --http, which does not support TLS.  Connections from
 * other machines require --insecure or --insecure-http.  The narrower option
 * --insecure-http is enough because the HTTP pages contain no keys or values.
 */
static int
check_http(const struct conf *c, struct errtext *et)
{
	struct net_addr addr;

	if (net_addr_parse(c->http, &addr, et) < 0)
		return -EINVAL;
	if (c->insecure || c->insecure_http || net_addr_is_local(&addr))
		return 0;
	return errtext(et, -EINVAL,
	    "http: address '%s' is reachable from other machines: to allow "
	    "this, use --insecure-http",
	    c->http);
}

/* Check the address that a gateway reports to its clients, if one is set. */
static int
check_gateway_advertised(const char *gateway, const char *listening,
    const char *advertised, struct errtext *et)
{
	struct net_addr addr;

	if (advertised[0] == '\0')
		return 0;
	if (listening[0] == '\0')
		return errtext(et, -EINVAL,
		    "'%s-advertise' is set, but '%s' is not", gateway, gateway);
	if (net_addr_parse(advertised, &addr, et) < 0)
		return -EINVAL;
	if (addr.is_unix || !is_connectable(&addr))
		return errtext(et, -EINVAL,
		    "clients cannot connect to the '%s-advertise' address "
		    "'%.64s': use a specific host and a nonzero port",
		    gateway, advertised);
	return 0;
}

static int
check_login(const char *gateway, const char *listening, bool has_login,
    struct errtext *et)
{
	if (!has_login || listening[0] != '\0')
		return 0;
	return errtext(et, -EINVAL, "'%s-login' is set, but '%s' is not",
	    gateway, gateway);
}

static bool
is_exemption(const char *who)
{
	return who[0] == '\0' || strcmp(who, "*") == 0 ||
	       (strncmp(who, "cn:", 3) == 0 && who[3] != '\0' &&
		   strpbrk(who, ",*\n") == NULL);
}

/* Check the Kafka address.  Kafka clients do not support Unix sockets. */
static int
check_kafka(const struct conf *c, struct errtext *et)
{
	struct net_addr addr;

	if (check_address(c, c->kafka, &c->client_tls, et) < 0 ||
	    net_addr_parse(c->kafka, &addr, et) < 0)
		return -EINVAL;
	return addr.is_unix ? errtext(et, -EINVAL,
				  "kafka: '%s' is a Unix socket, but Kafka "
				  "clients support only TCP",
				  c->kafka)
			    : 0;
}

static int
check_kafka_listener(
    const struct conf *c, const struct conf_listener *l, struct errtext *et)
{
	struct net_addr addr;

	if (c->kafka[0] == '\0')
		return errtext(
		    et, -EINVAL, "'kafka-listener' is set, but 'kafka' is not");
	if (check_address(c, l->address, &c->client_tls, et) < 0)
		return -EINVAL;
	if (l->advertise[0] == '\0' ||
	    (net_addr_parse(l->advertise, &addr, et) == 0 &&
		is_connectable(&addr)))
		return 0;
	return errtext(et, -EINVAL,
	    "clients cannot connect to the address '%.64s' of the Kafka "
	    "listener '%s': use a specific host and a nonzero port",
	    l->advertise, l->name);
}

/* Return the advice for an address that `peer` shares with another setting. */
static const char *
advise_on_peer(const struct conf *c)
{
	return conf_is_set(c, "peer")
		   ? "; servers and clients need different ports"
		   : "; 'peer' is this server's address in 'bootstrap'; "
		     "servers and clients need different ports";
}

/*
 * Check that no address is used twice.  Port 0 may occur several times, because
 * the kernel chooses a different port each time.
 */
static int
check_distinct(const struct conf *c, struct errtext *et)
{
	struct conf_port all[CONF_PORTS_MAX];
	const unsigned n = conf_list_ports(c, all);

	for (unsigned i = 0; i < n; i++) {
		const char *port = strrchr(all[i].address, ':');

		if (port != NULL && strcmp(port, ":0") == 0)
			continue;
		for (unsigned j = 0; j < i; j++)
			if (strcmp(all[i].address, all[j].address) == 0)
				return errtext(et, -EINVAL,
				    "'%s' and '%s' have the same address, "
				    "'%s'%s",
				    all[j].setting, all[i].setting,
				    all[i].address,
				    all[j].address == c->peer
					? advise_on_peer(c)
					: "");
	}
	return 0;
}

static int
check_addresses(const struct conf *c, struct errtext *et)
{
	unsigned i;

	if (!c->is_single && check_address(c, c->peer, &c->peer_tls, et) < 0)
		return -EINVAL;
	if (c->advertise[0] != '\0' &&
	    (check_address(c, c->advertise, &c->peer_tls, et) < 0 ||
		check_advertised(c->advertise, et) < 0))
		return -EINVAL;
	if (c->http[0] != '\0' && check_http(c, et) < 0)
		return -EINVAL;
	if (c->gateway[0] != '\0' &&
	    check_address(c, c->gateway, &c->client_tls, et) < 0)
		return -EINVAL;
	if (c->kafka[0] != '\0' && check_kafka(c, et) < 0)
		return -EINVAL;
	for (i = 0; i < c->kafka_listener_count; i++)
		if (check_kafka_listener(c, &c->kafka_listener[i], et) < 0)
			return -EINVAL;
	if (check_gateway_advertised("gateway", c->gateway,
		listener_skip_https(c->gateway_advertise), et) < 0 ||
	    check_gateway_advertised(
		"kafka", c->kafka, c->kafka_advertise, et) < 0)
		return -EINVAL;
	if (check_login("gateway", c->gateway, c->gateway_login, et) < 0 ||
	    check_login("kafka", c->kafka, c->kafka_login, et) < 0)
		return -EINVAL;
	if ((c->gateway[0] != '\0' || c->kafka[0] != '\0') &&
	    strlen(c->dir) + sizeof(CONF_GATEWAY_SOCKET) > SOCKET_PATH_MAX)
		return errtext(et, -EINVAL,
		    "the path in setting 'dir' is too long for the gateway's "
		    "Unix socket in that directory");
	for (i = 0; i < c->client_count; i++)
		if (check_address(c, c->client[i], &c->client_tls, et) < 0)
			return -EINVAL;
	for (i = 0; i < c->bootstrap_count; i++)
		if (check_address(
			c, c->bootstrap[i].address, &c->peer_tls, et) < 0)
			return -EINVAL;
	for (i = 0; i < c->join_count; i++)
		if (check_address(c, c->join[i], &c->peer_tls, et) < 0)
			return -EINVAL;
	return 0;
}

/* Return the first setting that suggests a cluster, or NULL. */
static const char *
find_cluster_setting(const struct conf *c)
{
	/* An incomplete file may be all that a member has. */
	static const char *const names[] = {"config", "id", "peer", "advertise",
	    "join", "bootstrap", "bootstrap-managed", "cluster", "level-max",
	    "peer-tls-ca", "peer-tls-cert", "peer-tls-key", "peer-backlog",
	    "heartbeat", "election", "priority", "keep-slow-leader",
	    "lease-drift", "follower-reads", "min-insync", "in-sync-entries",
	    "in-sync-bytes", "in-sync-time", "rebuild-after", "inflight",
	    "append-entries", "snapshot-rate", "unsafe-early-vote",
	    "unsafe-no-joint"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (conf_is_set(c, names[i]))
			return names[i];
	return NULL;
}

static int
complete_member(struct conf *c, struct errtext *et)
{
	unsigned i;

	for (i = 0; i < c->bootstrap_count; i++)
		if (c->bootstrap[i].id == c->id)
			break;
	if (c->bootstrap_count > 0 && i == c->bootstrap_count)
		return errtext(et, -EINVAL,
		    "the 'bootstrap' list does not contain this server (ID "
		    "%llu)",
		    (unsigned long long)c->id);
	if (c->bootstrap_count > 0 && c->join_count > 0)
		return errtext(et, -EINVAL,
		    "'bootstrap' creates a cluster and 'join' joins an "
		    "existing cluster: set only one of them");
	if (c->peer[0] == '\0' && c->bootstrap_count == 0)
		return errtext(et, -EINVAL,
		    "no address to listen on for other servers: set -p ADDR%s",
		    c->id == 1 && c->join_count == 0 && c->file[0] == '\0'
			? ", or omit the ID for a single server"
			: "");
	if (c->peer[0] == '\0')
		memcpy(c->peer, c->bootstrap[i].address, sizeof(c->peer));
	return 0;
}

/* Return true if the default client address is valid, and not misread. */
static bool
is_socket_usable(const struct conf *c, int len)
{
	/* Clients read a comma as the end of the address. */
	return len >= 0 && (size_t)len <= strlen("unix:") + SOCKET_PATH_MAX &&
	       !(c->is_single && strchr(c->client[0], ',') != NULL);
}

static int
set_default_client(struct conf *c, struct errtext *et)
{
	char cwd[HOST_ADDR_MAX];
	int len = -1;

	/* Other programs receive this address, so make the path absolute.  If
	 * the absolute path is unusable for a socket, use the relative path. */
	if (c->dir[0] != '/' && getcwd(cwd, sizeof(cwd)) != NULL)
		len = snprintf(c->client[0], sizeof(c->client[0]),
		    "unix:%s/%s/raftd.sock", cwd, c->dir);
	if (!is_socket_usable(c, len))
		len = snprintf(c->client[0], sizeof(c->client[0]),
		    "unix:%s/raftd.sock", c->dir);
	if (!is_socket_usable(c, len))
		return errtext(et, -EINVAL,
		    "the path '%.60s%s' %s for the default client socket: set "
		    "-c ADDR, or use another path of up to %zu bytes",
		    c->dir, strlen(c->dir) > 60 ? "..." : "",
		    strlen(c->dir) > SOCKET_DIR_MAX ? "is too long"
						    : "must have no comma",
		    SOCKET_DIR_MAX);
	c->client_count = 1;
	return 0;
}

static int
complete_settings(struct conf *c, struct errtext *et)
{
	const char *of_cluster = find_cluster_setting(c);

	if (c->dir[0] == '\0')
		return errtext(et, -EINVAL, "no data directory: set -d DIR");
	c->is_single = of_cluster == NULL;
	if (c->is_single)
		c->id = 1;
	else if (c->id == 0)
		return errtext(et, -EINVAL,
		    "no server ID: set -n ID, because the setting '%s' "
		    "suggests a cluster",
		    of_cluster);
	else if (complete_member(c, et) < 0)
		return -EINVAL;
	if (c->name[0] == '\0')
		(void)snprintf(c->name, sizeof(c->name), "%llu",
		    (unsigned long long)c->id);
	return c->client_count > 0 ? 0 : set_default_client(c, et);
}

int
conf_validate(struct conf *c, struct errtext *et)
{
	if (complete_settings(c, et) < 0 ||
	    check_tls_complete(&c->client_tls, "client", et) < 0 ||
	    check_tls_complete(&c->peer_tls, "peer", et) < 0 ||
	    check_addresses(c, et) < 0 || check_distinct(c, et) < 0)
		return -EINVAL;
	if (!is_exemption(c->auth_exempt))
		return errtext(et, -EINVAL,
		    "setting 'auth-exempt' must name one client, as cn:NAME, "
		    "or be * for all");
	if (c->host.election_ns < 2 * c->host.heartbeat_ns)
		return errtext(et, -EINVAL,
		    "setting 'election' must be at least as long as two "
		    "heartbeats");
	c->host.batch_len_max = conf_is_set(c, "value-max") ? 0 : 16 * MB;
	return conf_fit_limits(c, et);
}
