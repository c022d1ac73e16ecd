/*
 * status.c - report the status, the members and the digests.  raftrpc(5)
 * describes the keys.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/compare.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/time_units.h"
#include "raftd/host/base/join_list.h"
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/disk/erase_report.h"
#include "raftd/host/disk/store_limit.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/can_lead.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/members/judge_server.h"
#include "raftd/host/members/link_probes.h"
#include "raftd/host/members/link_reports.h"
#include "raftd/host/records/replica_report.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/report/health.h"
#include "raftd/host/report/report.h"
#include "raftd/host/report/tolerated_failures.h"
#include "raftd/host/snapshots/snapshots.h"

/* ignore the durations of syncs that are older than this */
#define FSYNC_RECENT_NS 10000000000ull
#define MS_PER_DAY (24 * 60 * 60 * 1000)

static void
put_hex(struct mp_buf *b, const char *key, const uint8_t *id)
{
	char hex[2 * IDENTITY_ID_LEN + 1];

	(void)hex_encode(id, IDENTITY_ID_LEN, hex);
	mp_put_kv_str(b, key, hex);
}

/* Append a text, or nil if it is empty. */
static void
put_text(struct mp_buf *b, const char *key, const char *text)
{
	if (text[0] != '\0')
		mp_put_kv_str(b, key, text);
	else
		mp_put_kv_nil(b, key);
}

const char *
status_role(const struct raft_status *st)
{
	if (st->role == RAFT_LEADER)
		return "leader";
	if (st->role == RAFT_CANDIDATE || st->role == RAFT_PRECANDIDATE)
		return "candidate";
	return st->learner ? "learner" : "follower";
}

/*
 * Store the durations of the latest syncs in `took`, in ascending order.
 * Return how many were stored.  Ignore old samples, because a slow disk may
 * have recovered.  If all samples are old, use the most recent one.
 */
static size_t
latest_syncs(const struct host *h, uint64_t took[FSYNC_SAMPLES])
{
	const struct sync_sample *s;
	uint64_t count = h->log.sync_count;
	size_t n = 0;

	for (; n < FSYNC_SAMPLES && n < count; n++) {
		s = &h->log.sync[(count - 1 - n) % FSYNC_SAMPLES];
		if (n > 0 && h->now.mono_ns - s->at_ns > FSYNC_RECENT_NS)
			break;
		took[n] = s->took_ns;
	}
	qsort(took, n, sizeof(took[0]), compare_u64);
	return n;
}

static void
put_fsync(const struct host *h, struct mp_buf *b)
{
	uint64_t sorted[FSYNC_SAMPLES];
	size_t n = latest_syncs(h, sorted);

	mp_put_str(b, "fsync_ms");
	mp_put_map(b, 2);
	if (n == 0) {
		mp_put_kv_nil(b, "p50");
		mp_put_kv_nil(b, "p99");
		return;
	}
	mp_put_str(b, "p50");
	mp_put_double(b, (double)sorted[n / 2] / MS_NS);
	mp_put_str(b, "p99");
	mp_put_double(b, (double)sorted[n * 99 / 100] / MS_NS);
}

/*
 * Append a histogram of the durations of all syncs since startup.
 */
static void
put_syncs(const struct histogram *took, struct mp_buf *b)
{
	mp_put_str(b, "fsyncs");
	mp_put_map(b, 2);
	mp_put_str(b, "total_ms");
	mp_put_double(b, (double)took->sum_ns / MS_NS);
	mp_put_str(b, "counts");
	mp_put_array(b, HISTOGRAM_BUCKETS);
	for (int i = 0; i < HISTOGRAM_BUCKETS; i++)
		mp_put_u64(b, took->bucket[i]);
}

/*
 * Append the request counters: answered reads and writes, failures, and pending
 * writes.
 */
static void
put_requests(const struct host *h, struct mp_buf *b)
{
	const struct host_counters *t = &h->counters;
	const uint64_t *writes = t->answered[CLASS_WRITE];
	uint64_t all[CLASS_COUNT] = {0}, failed = 0;

	for (int k = 0; k < CLASS_COUNT; k++)
		for (int s = 0; s < WIRE_STATUS_COUNT; s++) {
			all[k] += t->answered[k][s];
			/* Codes that map to raftctl's exit status 0 (success)
			 * or 1 (a negative answer) are not failures. */
			if (wire_status_info((enum wire_status)s)->exit > 1)
				failed += t->answered[k][s];
		}
	mp_put_str(b, "requests");
	mp_put_map(b, 5);
	mp_put_kv_u64(b, "writes", all[CLASS_WRITE]);
	mp_put_kv_u64(b, "reads", all[CLASS_READ]);
	mp_put_kv_u64(b, "failed", failed);
	mp_put_kv_u64(b, "writes_failed",
	    writes[WIRE_UNKNOWN] + writes[WIRE_NO_LEADER] +
		writes[WIRE_NO_QUORUM] + writes[WIRE_NOT_APPLIED]);
	mp_put_kv_u64(b, "writes_pending",
	    h->requests.queued[REQUEST_PENDING] +
		h->requests.queued[REQUEST_FORWARDED]);
}

static void
put_digest(struct mp_buf *b, struct fsm_digest d)
{
	char hex[33];

	(void)snprintf(hex, sizeof(hex), "%016llx%016llx",
	    (unsigned long long)d.hi, (unsigned long long)d.lo);
	mp_put_kv_str(b, "digest", hex);
}

static void
put_strings(struct mp_buf *b, const char *key, const char *comma_separated)
{
	const char *p = comma_separated;
	uint32_t n = *p != '\0';

	for (const char *c = p; *c != '\0'; c++)
		n += *c == ',';
	mp_put_str(b, key);
	mp_put_array(b, n);
	for (uint32_t i = 0; i < n; i++) {
		size_t len = strcspn(p, ",");

		mp_put_strn(b, p, len);
		p += len + (p[len] == ',');
	}
}

/* Append a list of the form NAME=ADDRESS,... as a map. */
static void
put_listeners(struct mp_buf *b, const char *list)
{
	uint32_t n = *list != '\0';

	for (const char *c = list; *c != '\0'; c++)
		n += *c == ',';
	mp_put_str(b, "kafka_listeners");
	mp_put_map(b, n);
	for (uint32_t i = 0; i < 2 * n; i++) {
		const bool is_name = i % 2 == 0;
		const size_t len = strcspn(list, is_name ? "=," : ",");

		mp_put_strn(b, list, len);
		list += len + (list[len] == (is_name ? '=' : ','));
	}
}

static void
put_name(struct mp_buf *b, struct host *h, uint64_t id)
{
	const struct peer *p = id == h->opt.id ? NULL : host_peer(h, id);
	const char *given = id == h->opt.id ? h->opt.name
			    : p != NULL	    ? p->name
					    : "";
	char name[32];

	if (given[0] != '\0') {
		mp_put_kv_str(b, "name", given);
		return;
	}
	(void)snprintf(name, sizeof(name), "%llu", (unsigned long long)id);
	mp_put_kv_str(b, "name", name);
}

static void
put_server(
    struct mp_buf *b, const struct host *h, uint64_t id, const char *address)
{
	const uint64_t server = group_locate_member(h, id, address);

	if (server != 0)
		mp_put_kv_u64(b, "server", server);
	else
		mp_put_kv_nil(b, "server");
}

/* Append the current configuration, in the format of `raftwal stat`. */
static void
put_config_now(const struct host *h, struct mp_buf *b)
{
	const struct config_at *c = &h->group.config[h->group.config_count - 1];
	const struct config_entry *e = &c->e;

	mp_put_str(b, "config");
	mp_put_map(b, 5);
	mp_put_kv_u64(b, "index", c->index);
	mp_put_kv_bool(b, "joint", e->config.joint);
	mp_put_str(b, "members");
	mp_put_array(b, e->config.count);
	for (uint32_t i = 0; i < e->config.count; i++) {
		mp_put_map(b, 6);
		mp_put_kv_u64(b, "id", e->config.member[i].id);
		mp_put_kv_u64(b, "voter", e->config.member[i].voter);
		mp_put_kv_str(b, "address", e->address[i]);
		mp_put_kv_str(b, "name", e->info[i].name);
		mp_put_kv_str(b, "zone", e->info[i].zone);
		mp_put_kv_u64(b, "priority", e->info[i].priority);
	}
	mp_put_str(b, "removed");
	mp_put_array(b, e->removed_count);
	for (uint32_t i = 0; i < e->removed_count; i++)
		mp_put_u64(b, e->removed[i]);
	mp_put_kv_u64(b, "removed_floor", e->removed_floor);
}

static void
put_log(struct host *h, struct fsm_digest digest, struct mp_buf *b)
{
	struct raft_status *st = &h->st;

	mp_put_kv_str(b, "role", status_role(st));
	if (st->leader == RAFT_NONE)
		mp_put_kv_nil(b, "leader");
	else
		mp_put_kv_u64(b, "leader", st->leader);
	mp_put_kv_u64(b, "term", st->hard.term);
	mp_put_kv_u64(b, "first", st->first);
	mp_put_kv_u64(b, "last", st->last);
	mp_put_kv_u64(b, "commit", st->commit);
	mp_put_kv_u64(b, "applied", h->applied);
	mp_put_kv_u64(b, "rev", h->ops->rev(h->fsm));
	put_digest(b, digest);
	mp_put_kv_u64(b, "members", st->config.count);
	mp_put_kv_bool(b, "ready", status_ready(h, st));
}

/* Append the problems that the page /health reports. */
static void
put_problems(const struct host *h, struct mp_buf *b)
{
	struct host_health health;

	host_health(h, &health);
	mp_put_str(b, "problems");
	mp_put_array(b, health.problems);
	for (unsigned i = 0; i < health.problems; i++)
		mp_put_str(b, health.problem[i]);
	mp_put_str(b, "warnings");
	mp_put_array(b, (health.warning != NULL) + (h->report.warning != NULL) +
			    health.table_warnings);
	if (health.warning != NULL)
		mp_put_str(b, health.warning);
	if (h->report.warning != NULL)
		mp_put_str(b, h->report.warning);
	for (unsigned i = 0; i < health.table_warnings; i++)
		mp_put_str(b, health.table_warning[i]);
}

/*
 * Append "NOSPACE" if the server refuses writes for lack of space, and
 * "CORRUPT" if its data is damaged.  etcd uses the same names.
 */
static void
put_alarms(struct host *h, struct mp_buf *b)
{
	const char *disk = pressure_disk_state(h);
	bool no_space =
	    store_limit_state(h) == QUOTA_FULL || strcmp(disk, "full") == 0 ||
	    (h->st.role == RAFT_LEADER && pressure_write_gate(h) != GATE_OPEN);
	bool corrupt = strcmp(disk, "damaged") == 0 || h->st.damaged;

	mp_put_str(b, "alarms");
	mp_put_array(b, no_space + corrupt);
	if (no_space)
		mp_put_str(b, "NOSPACE");
	if (corrupt)
		mp_put_str(b, "CORRUPT");
}

/* Append the days until a certificate expires; negative if it has expired. */
static void
put_days_left(
    const struct host *h, struct mp_buf *b, const char *key, uint64_t until_ms)
{
	int64_t left = (int64_t)(until_ms - h->now.wall_ms);

	mp_put_str(b, key);
	if (until_ms == 0)
		mp_put_nil(b);
	else
		mp_put_i64(b, left / MS_PER_DAY - (left < 0));
}

/* Append what must be renewed: "certificate", "CA" or nil. */
static void
put_due(const struct host *h, struct mp_buf *b, const char *key,
    const struct host_certificate *c)
{
	if (health_is_renewal_due(h, c))
		mp_put_kv_str(b, key, c->ends_with_ca ? "CA" : "certificate");
	else
		mp_put_kv_nil(b, key);
}

static void
put_certificates(const struct host *h, struct mp_buf *b)
{
	const struct host_certificates *c = &h->report.certificates;

	put_days_left(h, b, "client_cert_days", c->client.end_ms);
	put_days_left(h, b, "peer_cert_days", c->peer.end_ms);
	put_due(h, b, "client_cert_due", &c->client);
	put_due(h, b, "peer_cert_due", &c->peer);
	mp_put_kv_bool(b, "peer_cert_invalid",
	    health_has_peers(h) && health_find_flaw(h, &c->peer) != NULL);
	mp_put_kv_bool(b, "tls_files_refused", c->has_refused_files);
}

/* Append the records about the other servers, as `raftwal stat` prints them. */
static void
put_peers(const struct host *h, struct mp_buf *b)
{
	char nonce[17];

	mp_put_str(b, "peers");
	mp_put_array(b, h->peer_count);
	for (unsigned i = 0; i < h->peer_count; i++) {
		const struct peer_record *m = &h->peer[i].known;

		(void)snprintf(nonce, sizeof(nonce), "%016llx",
		    (unsigned long long)m->nonce);
		mp_put_map(b, 7);
		mp_put_kv_u64(b, "id", h->peer[i].id);
		put_hex(b, "uuid", m->uuid);
		mp_put_kv_u64(b, "boot", m->boot);
		mp_put_kv_u64(b, "life", m->life);
		mp_put_kv_str(b, "nonce", nonce);
		mp_put_kv_u64(b, "term", m->term);
		mp_put_kv_u64(b, "last", m->last);
	}
}

static void
put_status(struct host *h, struct fsm_digest digest, struct mp_buf *b)
{
	struct host_hello self;

	raft_status(h->raft, &h->st);
	host_hello_fill(h, 0, &self);
	mp_put_map(b, 75 + (h->env.put_links != NULL ? HOST_LINK_KEYS : 0));
	mp_put_kv_u64(b, "id", h->opt.id);
	put_server(b, h, h->opt.id, self.address);
	put_name(b, h, h->opt.id);
	mp_put_kv_str(b, "address", self.address);
	put_strings(b, "client", self.client);
	put_text(b, "http", h->opt.http);
	put_text(b, "gateway", h->opt.gateway);
	put_text(b, "kafka", h->opt.kafka);
	put_listeners(b, h->opt.kafka_listeners);
	put_hex(b, "cluster", h->identity.cluster);
	mp_put_kv_str(b, "version", h->opt.version);
	mp_put_kv_u64(b, "protocol", WIRE_PROTOCOL);
	if (h->report.rules.enforced != UINT64_MAX)
		mp_put_kv_u64(b, "access_version", h->report.rules.enforced);
	else
		mp_put_kv_nil(b, "access_version");
	mp_put_kv_u64(b, "access_stored", h->report.rules.rev);
	put_text(b, "access_file", h->report.rules.file);
	mp_put_kv_bool(b, "reload_refused", h->report.rules.is_reload_refused);
	mp_put_kv_u64(b, "level", level_reported(h));
	mp_put_kv_u64(b, "level_max", self.level);
	mp_put_kv_u64(b, "level_known", self.level_known);
	mp_put_kv_u64(b, "group", h->group_id);
	mp_put_kv_str(b, "kind", h->ops->name);
	put_log(h, digest, b); /* appends 11 keys */
	put_hex(b, "uuid", h->identity.uuid);
	mp_put_kv_u64(b, "boot", h->identity.boot);
	mp_put_kv_u64(b, "life", h->identity.life);
	put_peers(h, b);
	mp_put_kv_u64(b, "epoch", h->identity.epoch);
	mp_put_kv_u64(b, "last_term", h->st.last_term);
	mp_put_kv_bool(b, "damaged", h->st.damaged);
	mp_put_kv_bool(
	    b, "lacks_records", replica_lack_of(h, h->opt.id).records);
	put_config_now(h, b);
	put_fsync(h, b);
	put_syncs(&h->counters.fsync, b);
	mp_put_kv_u64(b, "leader_changes", h->counters.leaders);
	mp_put_kv_u64(b, "election_ms", h->opt.election_ns / MS_NS);
	mp_put_kv_u64(b, "min_insync", h->opt.min_insync);
	put_requests(h, b);
	mp_put_str(b, "spent_ms");
	explain_put_recent(h, b);
	mp_put_kv_u64(b, "uptime_ms", (h->now.mono_ns - h->started_ns) / MS_NS);
	mp_put_str(b, "unsafe");
	mp_put_array(b, h->opt.no_fsync + h->opt.early_vote + h->opt.no_joint);
	if (h->opt.no_fsync)
		mp_put_str(b, "no-fsync");
	if (h->opt.early_vote)
		mp_put_str(b, "early-vote");
	if (h->opt.no_joint)
		mp_put_str(b, "no-joint");
	mp_put_kv_bool(b, "bootstrap",
	    h->group_id == HOST_GROUP_DEFAULT && h->opt.bootstrap_count > 0 &&
		!h->opt.is_bootstrap_managed);
	mp_put_kv_bool(b, "join_outdated",
	    h->group_id == HOST_GROUP_DEFAULT &&
		join_lacks_members(h, group_config(h)));
	mp_put_kv_bool(b, "removed", h->removed);
	mp_put_kv_str(b, "disk", pressure_disk_state(h));
	mp_put_kv_bool(b, "quarantined", data_loss_is_quarantined(h));
	mp_put_kv_bool(b, "trusted", replica_may_vote(&h->identity));
	mp_put_kv_u64(b, "store_bytes", h->ops->used(h->fsm));
	if (store_limit(h) != 0)
		mp_put_kv_u64(b, "store_max", store_limit(h));
	else
		mp_put_kv_nil(b, "store_max");
	mp_put_kv_u64(b, "memory_max", h->opt.memory_max);
	mp_put_str(b, "snapshots");
	snapshot_put_state(h, b);
	mp_put_str(b, "erasure");
	erase_put_status(h, b);
	put_problems(h, b);
	put_alarms(h, b);
	put_strings(b, "restart_for", h->report.restart_for);
	put_certificates(h, b);
	mp_put_str(b, "slow_links");
	probes_put_slow(h, b);
	mp_put_kv_str(b, "verdict", judge_verdict_name(h));
	if (h->env.put_links != NULL)
		h->env.put_links(h->env.ctx, b);
	mp_put_kv_u64(b, "time_ms", h->now.wall_ms);
	mp_put_kv_bool(b, "ok", true);
}

void
status_put(struct host *h, struct mp_buf *b)
{
	put_status(h, h->ops->digest(h->fsm), b);
}

void
status_put_limited(struct host *h, struct mp_buf *b)
{
	put_status(h, (struct fsm_digest){0, 0}, b);
}

/* ---- hash -------------------------------------------------------------- */

static void
put_mark(struct mp_buf *b, const struct hash_mark *m)
{
	mp_put_kv_u64(b, "index", m->index);
	mp_put_kv_u64(b, "rev", m->rev);
	put_digest(b, m->digest);
}

void
status_hash(struct host *h, struct mp_buf *b)
{
	const struct hash_mark now = {.index = h->applied,
	    .rev = h->ops->rev(h->fsm),
	    .digest = h->ops->digest(h->fsm)};
	uint32_t n = 0;

	for (int i = 0; i < HASH_MARKS; i++)
		n += h->state.mark[i].index != 0;
	mp_put_map(b, 6);
	mp_put_kv_u64(b, "id", h->opt.id);
	mp_put_kv_u64(b, "group", h->group_id);
	put_mark(b, &now);
	mp_put_str(b, "marks");
	mp_put_array(b, n);
	for (int i = 0; i < HASH_MARKS; i++) {
		if (h->state.mark[i].index == 0)
			continue;
		mp_put_map(b, 3);
		put_mark(b, &h->state.mark[i]);
	}
}

/* ---- members ----------------------------------------------------------- */

static void
put_progress(struct host *h, struct mp_buf *b, uint64_t id)
{
	struct raft_peer_status ps = {0};
	bool self = id == h->opt.id;
	uint64_t match = members_match(h, id);

	mp_put_kv_u64(b, "match", match);
	mp_put_kv_u64(
	    b, "lag_entries", h->st.last > match ? h->st.last - match : 0);
	mp_put_kv_u64(b, "lag_bytes", members_lag_bytes(h, match));
	mp_put_kv_u64(b, "lag_ms", members_lag_ms(h, match));
	mp_put_kv_bool(b, "in_sync", members_in_sync(h, id));
	if (!self)
		(void)raft_peer_status(h->raft, id, &ps);
	if (self)
		mp_put_kv_u64(b, "contact_ms", 0);
	else if (ps.heard.ns == 0)
		mp_put_kv_nil(b, "contact_ms");
	else
		mp_put_kv_u64(
		    b, "contact_ms", (h->now.mono_ns - ps.heard.ns) / MS_NS);
}

/*
 * Append the log index of the newest configuration, and whether that
 * configuration is committed.
 */
static void
put_config(const struct host *h, struct mp_buf *b)
{
	const struct config_at *c = &h->group.config[h->group.config_count - 1];
	uint64_t now = replicated_now(h);

	mp_put_kv_bool(b, "joint", c->e.config.joint);
	mp_put_kv_u64(b, "config_index", c->index);
	mp_put_kv_bool(b, "config_committed", c->index <= h->commit);
	if (c->stamp == 0)
		mp_put_kv_nil(b, "config_age_ms");
	else
		mp_put_kv_u64(
		    b, "config_age_ms", now > c->stamp ? now - c->stamp : 0);
}

/*
 * Append the ages of the latest membership changes, newest first.  An age
 * counts from the start of the change.  Only the leader's own row of the member
 * list contains these times.
 */
static void
put_changes(const struct host *h, struct mp_buf *b, bool self)
{
	uint64_t now = replicated_now(h), stamp;

	mp_put_str(b, "changes_ms");
	if (!self) {
		mp_put_nil(b);
		return;
	}
	mp_put_array(b, h->group.changed_count);
	for (unsigned i = h->group.changed_count; i > 0; i--) {
		stamp = h->group.changed[i - 1].stamp;
		mp_put_u64(b, now > stamp ? now - stamp : 0);
	}
}

/*
 * Append the state of this server's link to a member: the last error if the
 * link is down, and the round-trip time.
 */
static void
put_link(struct mp_buf *b, const struct peer *p)
{
	if (p == NULL || p->link_up)
		mp_put_kv_nil(b, "link_error");
	else
		mp_put_kv_str(b, "link_error",
		    p->link_error[0] != '\0' ? p->link_error
					     : "not connected yet");
	mp_put_str(b, "rtt_ms");
	if (p == NULL || !p->link_up || p->rtt_ns == 0)
		mp_put_nil(b);
	else
		mp_put_double(b, (double)p->rtt_ns / MS_NS);
}

/* Append a server's room for copies, and the size of the leader's files. */
static void
put_space(const struct host *h, struct mp_buf *b, uint64_t id)
{
	uint64_t room;

	if (host_get_room(h, id, &room))
		mp_put_kv_u64(b, "room_bytes", room);
	else
		mp_put_kv_nil(b, "room_bytes");
	mp_put_kv_u64(b, "size_bytes", h->log.space.disk.used);
}

static void
put_member(
    struct host *h, struct mp_buf *b, const struct config_entry *e, uint32_t i)
{
	uint64_t id = e->config.member[i].id;
	struct peer *p = host_peer(h, id);
	struct host_hello self;

	mp_put_map(b, 39);
	mp_put_kv_u64(b, "id", id);
	put_server(b, h, id, e->address[i]);
	if (e->info[i].name[0] != '\0')
		mp_put_kv_str(b, "name", e->info[i].name);
	else
		put_name(b, h, id);
	mp_put_kv_str(b, "address", e->address[i]);
	host_hello_fill(h, 0, &self);
	put_strings(b, "client",
	    id == h->opt.id ? self.client
	    : p != NULL	    ? p->client
			    : "");
	mp_put_kv_str(b, "gateway",
	    id == h->opt.id ? self.gateway
	    : p != NULL	    ? p->gateway
			    : "");
	mp_put_kv_str(b, "kafka",
	    id == h->opt.id ? self.kafka
	    : p != NULL	    ? p->kafka
			    : "");
	put_listeners(b, id == h->opt.id ? self.kafka_listeners
			 : p != NULL	 ? p->kafka_listeners
					 : "");
	mp_put_kv_str(b, "http",
	    id == h->opt.id ? self.http
	    : p != NULL	    ? p->http
			    : "");
	mp_put_kv_str(b, "role",
	    id == h->st.leader		     ? "leader"
	    : e->config.member[i].voter != 0 ? "follower"
					     : "learner");
	mp_put_kv_bool(b, "voter", e->config.member[i].voter != 0);
	put_progress(h, b, id); /* appends 6 keys */
	put_space(h, b, id);	/* appends 2 keys */
	snapshot_send_put(h, b, id);
	mp_put_kv_str(b, "zone", e->info[i].zone);
	mp_put_kv_u64(b, "priority", members_priority(h, i));
	mp_put_kv_bool(b, "promote", e->info[i].promote);
	mp_put_kv_bool(b, "leaving", e->info[i].leaving);
	mp_put_kv_bool(b, "quarantined",
	    id == h->opt.id ? data_loss_is_quarantined(h)
			    : p != NULL && data_loss_peer_in_doubt(h, p));
	put_config(h, b); /* appends 4 keys */
	put_changes(h, b, id == h->opt.id);
	put_link(b, p); /* appends 2 keys */
	mp_put_str(b, "links");
	links_put_member(h, b, id);
	mp_put_kv_u64(b, "group", h->group_id);
	mp_put_kv_bool(b, "limping", probes_is_resting(h, id));
	mp_put_kv_bool(b, "can_lead", member_can_lead(h, id, LEAD_OPTIONAL));
	mp_put_kv_bool(b, "working", failures_member_works(h, id));
	mp_put_kv_u64(b, "halves", e->config.member[i].voter);
	mp_put_kv_u64(b, "min_insync", h->opt.min_insync);
}

void
status_members(struct host *h, struct mp_buf *b)
{
	const struct config_entry *e =
	    &h->group.config[h->group.config_count - 1].e;

	raft_status(h->raft, &h->st);
	mp_put_array(b, e->config.count);
	for (uint32_t i = 0; i < e->config.count; i++)
		put_member(h, b, e, i);
}

void
host_put_status(struct host *h, struct mp_buf *status, struct mp_buf *members)
{
	status_put(h, status);
	status_members(h, members);
}

/* ---- functions for this process ---------------------------------------- */

uint64_t
host_applied(const struct host *h)
{
	return h->applied;
}

struct fsm_digest
host_digest(const struct host *h)
{
	return h->ops->digest(h->fsm);
}

const struct raft *
host_core(const struct host *h, uint32_t group)
{
	return group == h->group_id ? h->raft : NULL;
}

void
host_describe(const struct host *h, char *buf, size_t size)
{
	struct raft_status st;

	raft_status(h->raft, &st);
	(void)snprintf(buf, size,
	    "{\"id\":%llu,\"group\":%u,\"role\":\"%s\",\"leader\":%llu,"
	    "\"term\":%llu,\"first\":%llu,\"last\":%llu,\"commit\":%llu,"
	    "\"applied\":%llu,\"waiting\":%u,\"pending\":%u,"
	    "\"forwarded\":%u,\"reading\":%u,\"jobs\":%u,"
	    "\"cache_bytes\":%zu,\"request_bytes\":%zu}",
	    (unsigned long long)h->opt.id, h->group_id, status_role(&st),
	    (unsigned long long)st.leader, (unsigned long long)st.hard.term,
	    (unsigned long long)st.first, (unsigned long long)st.last,
	    (unsigned long long)st.commit, (unsigned long long)h->applied,
	    h->requests.queued[REQUEST_WAITING],
	    h->requests.queued[REQUEST_PENDING],
	    h->requests.queued[REQUEST_FORWARDED],
	    h->requests.queued[REQUEST_READING], h->log.jobs_out,
	    h->recent.bytes, h->requests.request_bytes);
}

const struct fsm_ops *
host_machine(const struct host *h)
{
	return h->ops;
}

int
host_lease_holds(const struct host *h, uint64_t lease,
    bool (*visit)(void *ctx, struct mp_span name), void *ctx)
{
	int count = h->ops->keys == NULL ? -ENOENT
					 : h->ops->keys->visit_client_lease(
					       h->fsm, lease, visit, ctx);
	struct raft_status st;

	if (count != -EAGAIN)
		return count;
	/* A leader that has applied all committed entries has seen every lease
	 * that was ever reported to a client.  If the lease is unknown to such
	 * a leader, it does not exist. */
	raft_status(h->raft, &st);
	return st.role == RAFT_LEADER && status_ready(h, &st) &&
		       h->applied >= st.commit
		   ? -ENOENT
		   : count;
}

uint64_t
host_replicated_now(const struct host *h)
{
	return replicated_now(h);
}

uint64_t
host_replicated_ms(const struct host *h)
{
	return h->ops->time(h->fsm);
}
