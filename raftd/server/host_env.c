/*
 * host_env.c - connect the host to the disk, the other servers and the clients.
 */
#include "raftd/server/host_env.h"

#include <errno.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/server/children/group_process.h"
#include "raftd/server/children/list_directories.h"
#include "raftd/server/children/list_kept_files.h"
#include "raftd/server/children/start_gateways.h"
#include "raftd/server/children/start_groups.h"
#include "raftd/server/clients/log_changes.h"
#include "raftd/server/clients/service.h"
#include "raftd/server/clients/service_tables.h"
#include "raftd/server/conf/setup_hints.h"
#include "raftd/server/monitor/monitor.h"
#include "raftd/server/monitor/span_writer.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/log_thread.h"
#include "raftd/server/os/net.h"
#include "raftd/server/os/traffic.h"
#include "raftd/server/peers/address_cache.h"
#include "raftd/server/peers/peer.h"
#include "raftd/server/server.h"
#include "raftd/server/storage/scrub.h"
#include "raftd/server/storage/snapshot_thread.h"
#include "raftd/server/storage/storage.h"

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

static size_t
env_peer_unsent(void *ctx, uint64_t peer)
{
	struct server *s = ctx;

	return peers_unsent(s->peers, peer);
}

static void
env_peers_changed(void *ctx, const struct host_member *m, unsigned count)
{
	struct server *s = ctx;

	peers_set_members(s->peers, m, count);
}

static void
env_peers_reset(void *ctx)
{
	struct server *s = ctx;

	peers_reset(s->peers);
}

static void *
env_change_begin(void *ctx, uint64_t client, const struct frame *f)
{
	const struct server *s = ctx;

	return log_change_begin(s->service, client, f);
}

static void
env_client_send(void *ctx, uint64_t client, const struct host_reply *reply)
{
	struct server *s = ctx;

	if (client == HELD_CLIENT_ID)
		groups_handle_reply(s->groups, reply);
	else if (s->service != NULL)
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

	if (client == HELD_CLIENT_ID)
		return HELD_CLIENT_ID;
	return s->service != NULL ? service_user(s->service, client) : 0;
}

static void
env_client_has_read(void *ctx, uint64_t client, uint64_t ns)
{
	struct server *s = ctx;

	if (s->service != NULL)
		service_count_read(s->service, client, ns);
}

static void
env_client_has_added(void *ctx, uint64_t client, const struct fsm_entries *e)
{
	struct server *s = ctx;

	if (s->service != NULL)
		service_count_added(s->service, client, e);
}

static uint64_t
env_clock(void *ctx)
{
	(void)ctx;
	return boot_ns();
}

static struct host_traffic
env_traffic(void *ctx)
{
	(void)ctx;
	return traffic_total();
}

static void
env_log(void *ctx, enum host_log_level level, const char *fields)
{
	(void)ctx;
	log_fields(level, fields);
}

static void
env_spans(void *ctx, const struct span *span, unsigned count)
{
	struct server *s = ctx;

	span_writer_add(s->spans, span, count);
}

struct setup
env_get_setup(const struct server *s)
{
	return (struct setup){.conf = s->conf,
	    .host = s->host,
	    .peer = peers_listener(s->peers),
	    .tls = s->peer_tls,
	    .wildcard_hint = s->wildcard.text};
}

static void
env_put_directories(void *ctx, struct mp_buf *b)
{
	const struct server *s = ctx;
	const struct plan *plan = host_plan(s->host);

	mp_put_str(b, "directories");
	group_directories_put(s->conf->dir, b);
	mp_put_str(b, "kept");
	kept_files_put(s->conf->dir, plan, b);
	mp_put_kv_u64(b, "groups", plan->groups);
}

static void
env_put_links(void *ctx, struct mp_buf *b)
{
	const struct server *s = ctx;
	const struct setup setup = env_get_setup(s);

	peers_put_links(s->peers, b);
	mp_put_str(b, "hints");
	setup_put_hints(&setup, b);
}

static void
env_add_tables(void *ctx, struct fixed_tables *list)
{
	const struct server *s = ctx;

	if (s->service != NULL)
		service_add_tables(s->service, list);
	for (unsigned i = 0; i < GATEWAYS; i++)
		if (s->gateway[i] != NULL)
			gateway_process_add_tables(s->gateway[i], list);
}

void
env_exit_now(struct server *s, int status)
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
	for (i = 0; i < s->kafka_listeners; i++)
		net_listener_close(&s->kafka_listener[i]);
	http_free(s->monitor.http);
	peers_free(s->peers);
	log_thread_flush();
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
	env_exit_now(s, status);
}

static int
read_snapshot(void *ctx, struct mp_buf *b, size_t want)
{
	struct server *s = ctx;

	return host_snapshot_read(s->host, b, want);
}

static void
snapshot_written(void *ctx, int error, const struct snap_sum *sum)
{
	struct server *s = ctx;

	s->snapshot = NULL;
	host_snapshot_done(s->host, error, sum);
	storage_measure(s->storage); /* the free space has changed */
}

static int
env_snapshot_start(void *ctx, const struct snap_meta *meta)
{
	struct server *s = ctx;
	const struct snapshot_thread_calls calls = {
	    .read = read_snapshot, .done = snapshot_written, .ctx = s};

	return snapshot_thread_start(
	    s->base, &s->disk, meta, &calls, &s->snapshot);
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
env_check_snapshots(void *ctx)
{
	struct server *s = ctx;

	scrub_check_snapshots(s->scrub);
}

void
env_job_done(struct job *j, void *ctx)
{
	struct server *s = ctx;

	host_stored(s->host, j);
}

static uint32_t
env_first_group_level(void *ctx)
{
	const struct server *s = ctx;

	return s->group_process->setup.level;
}

static void
env_report_replicas(void *ctx, const struct replica_set *set)
{
	const struct server *s = ctx;

	/* The host repeats a report that has no effect. */
	(void)fdpass_send(
	    s->group_process->channel, FDPASS_REPORT, -1, set, sizeof(*set));
}

static int
env_match_addresses(void *ctx, const char *a, const char *b)
{
	struct server *s = ctx;

	if (s->addresses == NULL)
		s->addresses = address_cache_new(s->base, NULL);
	return s->addresses != NULL ? address_cache_match(s->addresses, a, b)
				    : -EAGAIN;
}

struct host_env
env_get_host_env(struct server *s)
{
	const struct host_env env = {
	    .ctx = s,
	    .job_submit = env_store_submit,
	    .peer_send = env_peer_send,
	    .peer_backlog = env_peer_backlog,
	    .peer_unsent = env_peer_unsent,
	    .peers_changed = env_peers_changed,
	    .peers_reset = env_peers_reset,
	    .change_begin = env_change_begin,
	    .change_end = log_change_end,
	    .client_send = env_client_send,
	    .client_backlog = env_client_backlog,
	    .client_user = env_client_user,
	    .client_has_read = env_client_has_read,
	    .client_has_added = env_client_has_added,
	    .clock = env_clock,
	    .traffic = s->group_process == NULL ? env_traffic : NULL,
	    .log = env_log,
	    .spans = s->spans != NULL ? env_spans : NULL,
	    .snapshot_start = env_snapshot_start,
	    .check_entries = env_check_entries,
	    .check_snapshots = env_check_snapshots,
	    .fatal = env_fatal,
	    .put_links = env_put_links,
	    .add_tables = env_add_tables,
	    .put_directories =
		s->group_process == NULL ? env_put_directories : NULL,
	    .report_replicas = env_report_replicas,
	    .match_addresses =
		s->group_process == NULL ? env_match_addresses : NULL,
	    .first_group_level =
		s->group_process != NULL ? env_first_group_level : NULL,
	    .shared_reads = s->shared_reads,
	};

	return env;
}

struct scrub_calls
env_get_scrub_calls(struct server *s)
{
	const struct scrub_calls calls = {.done = scrub_done,
	    .terms = get_terms,
	    .want = fetch_entries,
	    .ctx = s};

	return calls;
}
