/*
 * reload.c - apply the settings that can change while the server runs: limits,
 * certificates and access rules.
 */
#include "raftd/server/reload.h"

#include <errno.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/host/report/health.h"
#include "raftd/server/children/group_process.h"
#include "raftd/server/children/start_gateways.h"
#include "raftd/server/children/start_groups.h"
#include "raftd/server/clients/service.h"
#include "raftd/server/conf/certificates.h"
#include "raftd/server/conf/conf_check.h"
#include "raftd/server/conf/load.h"
#include "raftd/server/conf/setup_hints.h"
#include "raftd/server/host_env.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/net.h"
#include "raftd/server/os/notify_manager.h"
#include "raftd/server/peers/peer.h"
#include "raftd/server/server.h"

/* descriptors of a TLS connection that is relayed to another group */
#define TLS_DESCRIPTORS 2
#define ADMIN_CONNECTIONS 16
/*
 * Descriptors that are reserved for the log, other servers, the resolver and
 * the process itself.  This reserve also covers the extra connections of
 * administrators, connections that are about to be closed, and
 * HELD_CLIENTS_MIN.
 */
#define SERVER_RESERVED_FDS 160

static const struct mp_buf *
get_gateway_users(const void *ctx, bool is_kafka)
{
	const struct server *s = ctx;
	const struct gateway_process *g =
	    s->gateway[is_kafka ? GATEWAY_KAFKA : GATEWAY_HTTP];

	return g != NULL ? gateway_process_users(g) : NULL;
}

void
reload_set_limits(struct server *s)
{
	const struct conf *c = s->conf;
	uint64_t fds = net_raise_descriptor_limit(),
		 clients = c->connections_max, spare = 0;
	uint64_t each = s->client_tls != NULL && s->group_process == NULL
			    ? TLS_DESCRIPTORS
			    : 1;
	struct service_options opt = {
	    .frame_len_max = s->frame_len_max,
	    .requests_max = (uint32_t)c->client_requests_max,
	    .output_bytes_max = c->client_output_max,
	    .input_bytes_max = SERVICE_INPUT_TOTAL_MAX,
	    .tls = s->client_tls,
	    .get_gateway_users = get_gateway_users,
	    .gateway_ctx = s,
	};

	if (s->group_process != NULL) {
		opt.group = s->group_process->group;
		opt.group_name = s->group_process->name;
	} else {
		opt.group = HOST_GROUP_DEFAULT;
		opt.route = s->groups != NULL ? groups_route(s->groups) : NULL;
	}
	opt.access = rule_set_get(&s->rules);
	opt.access_version = s->rules.version;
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
	} else {
		spare = fds - clients * each - SERVER_RESERVED_FDS;
	}
	opt.gateways_max =
	    spare / 2 < UINT32_MAX ? (uint32_t)(spare / 2) : UINT32_MAX;
	if (s->groups != NULL)
		groups_set_spare_fds(s->groups, spare - opt.gateways_max);
	opt.connections_max = (uint32_t)clients;
	opt.admins_max = ADMIN_CONNECTIONS;
	service_set_options(s->service, &opt);
	/* The host itself can queue HOST_BACKLOG_MAX bytes for each server.
	 * Add this amount to the limit, because peers_flush() closes a link
	 * whose queue exceeds the limit. */
	peers_set_backlog_max(s->peers, c->peer_backlog_max + HOST_BACKLOG_MAX);
	host_set_slow(s->host, c->host.slow_ns);
	host_set_store_max(s->host, c->host.store_max);
	host_set_client_output(s->host, c->client_output_max);
	log_level_set((enum host_log_level)c->log_level);
}

/* Read the TLS files.  A result stays NULL if its settings are missing. */
static int
read_tls(const struct conf *c, struct tls **client, struct tls **peer,
    struct errtext *et)
{
	struct tls_files client_files, peer_files;
	int ret = 0;

	conf_tls(c, &client_files, &peer_files);
	if (client_files.authority != NULL)
		ret = tls_new(&client_files, client, et);
	if (ret == 0 && peer_files.authority != NULL)
		ret = tls_new(&peer_files, peer, et);
	return ret;
}

int
reload_tls(struct server *s, struct errtext *et)
{
	return read_tls(s->conf, &s->client_tls, &s->peer_tls, et);
}

/* Refuse new certificates that are worse than those in use. */
static int
check_renewal(const struct server *s, const struct tls *client,
    const struct tls *peer, struct errtext *et)
{
	/* The process of a group must decide as the first process does. */
	const struct group_process *g = s->group_process;
	const bool has_clients =
	    g != NULL ? g->has_tcp_clients : certificate_has_clients(s->conf);
	const bool has_peers =
	    health_has_peers(s->host) || (g != NULL && g->notice.servers > 1);
	struct host_hello hello;
	int ret = 0;

	if (client != NULL && has_clients)
		ret = certificate_check_renewal(s->conf, CERTIFICATE_CLIENTS,
		    s->client_tls, client, NULL, et);
	if (ret < 0 || peer == NULL || !has_peers)
		return ret;
	host_hello_fill(s->host, 0, &hello);
	return certificate_check_renewal(
	    s->conf, CERTIFICATE_PEERS, s->peer_tls, peer, hello.address, et);
}

/*
 * Change all certificates or none.  Existing connections keep using the old
 * ones, unless these are revoked.
 */
static int
renew_tls(struct server *s, struct errtext *et)
{
	struct tls *client = NULL, *peer = NULL;
	int ret = read_tls(s->conf, &client, &peer, et);

	if (ret == 0)
		ret = check_renewal(s, client, peer, et);
	s->has_refused_tls = ret < 0;
	if (ret < 0) {
		tls_free(client);
		tls_free(peer);
		return ret;
	}
	if (client != NULL)
		tls_replace(s->client_tls, client);
	if (peer != NULL)
		tls_replace(s->peer_tls, peer);
	return 0;
}

static void
plan_check(struct server *s, const struct host_certificate *c, uint64_t now_ms)
{
	const uint64_t next_ms = c->renew_ms > now_ms ? c->renew_ms : c->end_ms;

	if (next_ms > now_ms && next_ms < s->certificate_check_ms)
		s->certificate_check_ms = next_ms;
}

static void
check_certificates(struct server *s, uint64_t now_ms)
{
	const struct conf *c = s->conf;
	/* Only the first process reports on clients and on the files. */
	const bool is_first = s->group_process == NULL;
	const struct host_certificates all = {
	    .client = certificate_check(
		c, is_first ? s->client_tls : NULL, CERTIFICATE_CLIENTS),
	    .peer = certificate_check(c, s->peer_tls, CERTIFICATE_PEERS),
	    .has_clients = certificate_has_clients(c),
	    .has_refused_files = is_first && s->has_refused_tls};

	host_set_certificates(s->host, &all);
	/* Check daily, when a renewal is due, and at an expiry. */
	s->certificate_check_ms = now_ms + CERTIFICATE_CHECK_MS;
	plan_check(s, &all.client, now_ms);
	plan_check(s, &all.peer, now_ms);
}

void
reload_check_setup(struct server *s)
{
	const struct setup setup = env_get_setup(s);

	check_certificates(s, wall_ms());
	setup_log_hints(&setup);
}

void
reload_repeat_check(struct server *s, uint64_t now_ms)
{
	if (s->group_process == NULL && now_ms >= s->certificate_check_ms)
		check_certificates(s, now_ms);
}

int
reload_access_rules(struct server *s, struct errtext *et)
{
	struct access *new;
	const char *warning;
	char quoted[300];
	size_t next = 0;
	int ret;

	if (s->conf->access[0] == '\0')
		return 0;
	ret = access_read_file(s->conf->access, &new, et);
	if (ret < 0)
		return ret;
	/* An empty file is probably still being written, so keep the old
	 * rules. */
	if (s->rules.file != NULL && access_is_empty(new)) {
		access_free(new);
		return errtext(et, -EINVAL, "'%.100s' contains no access rule",
		    s->conf->access);
	}
	if (!access_digest(new, s->access_digest)) {
		access_free(new);
		return errtext(et, -ENOMEM, "out of memory");
	}
	while ((warning = access_next_warning(new, &next)) != NULL)
		log_event(HOST_WARN, "event=access.line cause=%s",
		    log_quote(quoted, sizeof(quoted), warning));
	rule_set_replace_file(&s->rules, new);
	if (s->service != NULL)
		service_set_rules(s->service, &s->rules);
	return 0;
}

void
reload_get_gateway_options(
    const struct server *s, enum gateway_kind f, struct gateway_options *o)
{
	const struct conf *c = s->conf;
	struct tls_files peer;

	*o = (struct gateway_options){.name = gateway_name[f],
	    .listener = {&s->gateway_listener[f]},
	    .shared_reads_fd = f == GATEWAY_KAFKA ? s->shared_reads_fd : -1,
	    .socket = s->internal_address,
	    .progress_ms = c->gateway_progress_ns / 1000000,
	    .request_max = c->host.request_len_max,
	    .txn_ops_max = c->host.txn_ops_max,
	    .partitions = c->kafka_partitions,
	    .election_ms = c->host.election_ns / 1000000,
	    .creates = !c->kafka_no_create,
	    .session_min_ms = c->kafka_session_min_ns / 1000000,
	    .heartbeat_min_ms = c->kafka_heartbeat_min_ns / 1000000,
	    .has_logins =
		f == GATEWAY_KAFKA ? c->kafka_login : c->gateway_login,
	    .is_insecure = c->insecure,
	    .has_metrics = c->http[0] != '\0',
	    .access_version = s->rules.version,
	    .value_len_max = c->host.value_len_max,
	    .batch_len_max = c->host.batch_len_max,
	    .client_output_max = c->client_output_max,
	    .connections_max = c->connections_max};
	o->named_count = f == GATEWAY_KAFKA ? s->kafka_listeners : 0;
	for (unsigned i = 0; i < o->named_count; i++) {
		o->listener[1 + i] = &s->kafka_listener[i];
		o->names[i] = c->kafka_listener[i].name;
	}
	conf_tls(c, &o->tls, &peer);
}

static void
update_gateways(struct server *s)
{
	struct gateway_options opt;

	for (unsigned i = 0; i < GATEWAYS; i++) {
		if (s->gateway[i] == NULL)
			continue;
		reload_get_gateway_options(s, i, &opt);
		gateway_process_update(s->gateway[i], &opt);
	}
}

/* Apply the certificates, and then the access rules. */
static int
reload_files(struct server *s, struct errtext *et)
{
	int ret = renew_tls(s, et);

	reload_check_setup(s);
	if (ret == 0) {
		ret = reload_access_rules(s, et);
		/* Gateways need the new certificates even after an error. */
		update_gateways(s);
	}
	if (ret < 0)
		conf_check_name_user(et);
	return ret;
}

void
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
			log_event(HOST_WARN,
			    "event=reload.restart settings=%s "
			    "advice=\"restart the server to apply these "
			    "settings\"",
			    restart_for);
	}
	if (ret == 0) {
		reload_set_limits(s);
		ret = reload_files(s, &et);
	}
	host_set_reload_refused(s->host, ret < 0);
	if (ret < 0)
		log_event(HOST_ERROR, "event=reload.failed cause=%s",
		    log_quote(quoted, sizeof(quoted), et.text));
	else
		log_event(HOST_INFO, "event=reload");
	notify_send("READY=1");
}
