/*
 * metrics.c - metrics of a running server in the text format of Prometheus.
 *
 * A new metric needs a counter in raftd/host/base/host_counters.h, and an entry
 * in raftkit-metrics(7).  The counters of connections are in
 * raftd/server/clients/service.h, and raftd/server/monitor/monitor.c prints
 * them.
 */
#include "raftd/host/report/metrics.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/disk/erase_deleted.h"
#include "raftd/host/disk/erase_report.h"
#include "raftd/host/disk/store_limit.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/members/link_probes.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/report/health.h"
#include "raftd/host/report/job_metrics.h"
#include "raftd/host/report/report.h"
#include "raftd/host/report/table_report.h"
#include "raftd/host/report/tolerated_failures.h"
#include "raftd/host/requests/watch/watchers.h"
#include "raftd/host/snapshots/state.h"

/* ---- the group --------------------------------------------------------- */

/*
 * Append one sample for each label value in `words`.  The sample is 1 if the
 * value equals `is`, and 0 otherwise.
 */
static void
put_one_of(struct mp_buf *b, const char *name, const char *key,
    const char *const *words, const char *is)
{
	char label[METRIC_LABEL_MAX];

	for (; *words != NULL; words++)
		metric_u64(b, name, metric_label(label, key, *words),
		    strcmp(*words, is) == 0);
}

static void
put_raft(struct host *h, const struct raft_status *st, struct mp_buf *b)
{
	static const char *const roles[] = {
	    "leader", "follower", "candidate", "learner", NULL};
	static const char members[] = "raftd_members";
	uint64_t n = 0;

	metric_begin(b, "raftd_role", "gauge",
	    "1 for the current role, 0 for the others.");
	put_one_of(b, "raftd_role", "role", roles, status_role(st));
	metric_gauge(b, "raftd_has_leader", "1 if the server knows a leader.",
	    st->leader != RAFT_NONE);
	metric_gauge(b, "raftd_ready", "1 if the server accepts requests.",
	    status_ready(h, st));
	metric_counter(b, "raftd_leader_changes_total",
	    "Number of new leaders that this server has seen.",
	    h->counters.leaders);
	metric_gauge(b, "raftd_term", "Current term.", st->hard.term);
	metric_gauge(b, "raftd_log_first_index",
	    "Index of the first entry in the log.", st->first);
	metric_gauge(b, "raftd_log_last_index",
	    "Index of the last entry in the log.", st->last);
	metric_gauge(b, "raftd_commit_index",
	    "Index of the last committed entry.", st->commit);
	metric_gauge(b, "raftd_applied_index",
	    "Index of the last applied entry.", h->applied);
	metric_gauge(
	    b, "raftd_revision", "Revision of the store.", h->ops->rev(h->fsm));
	metric_begin(
	    b, members, "gauge", "Number of members with and without a vote.");
	for (uint32_t i = 0; i < st->config.count; i++)
		n += st->config.member[i].voter != 0;
	metric_u64(b, members, "voter=\"true\"", n);
	metric_u64(b, members, "voter=\"false\"", st->config.count - n);
	metric_gauge(b, "raftd_replicas_missing",
	    "Number of voters that the group lacks, of those that are wanted.",
	    status_wanted(h) > status_replicas(h)
		? status_wanted(h) - status_replicas(h)
		: 0);
	metric_gauge(b, "raftd_joint",
	    "1 during a change of the members (joint configuration).",
	    st->config.joint);
}

enum peer_metric {
	PEER_CONNECTED,
	PEER_SLOW,
	PEER_CONTACT,
	PEER_TRIP,
	PEER_IN_SYNC,
	PEER_LAG_ENTRIES,
	PEER_LAG_BYTES,
	PEER_LAG_SECONDS,
	PEER_METRICS
};
static const struct {
	const char *name, *help;
	bool everywhere; /* reported by all servers, not only by the leader */
} peer_metric[PEER_METRICS] = {
    [PEER_CONNECTED] = {"raftd_peer_connected",
	"1 if this server can send messages to the member.", true},
    [PEER_SLOW] = {"raftd_peer_slow",
	"1 if the link to the member has become much slower than it was.",
	true},
    [PEER_CONTACT] = {"raftd_peer_contact_seconds",
	"Leader only: time since the last message from the member.", false},
    [PEER_TRIP] = {"raftd_peer_rtt_seconds",
	"Leader only: round-trip time to the member.", false},
    [PEER_IN_SYNC] = {"raftd_peer_in_sync",
	"Leader only: 1 if the lag of the member is within the limits.", false},
    [PEER_LAG_ENTRIES] = {"raftd_peer_lag_entries",
	"Leader only: number of entries that the member lacks.", false},
    [PEER_LAG_BYTES] = {"raftd_peer_lag_bytes",
	"Leader only: size of the entries that the member lacks (counts only "
	"entries in memory).",
	false},
    [PEER_LAG_SECONDS] = {"raftd_peer_lag_seconds",
	"Leader only: age of the oldest entry that the member lacks.", false},
};

static void
put_peer_metric(struct host *h, enum peer_metric what, uint64_t id,
    uint64_t last, struct mp_buf *b)
{
	const char *name = peer_metric[what].name;
	const struct peer *p = host_peer(h, id);
	struct raft_peer_status ps = {0};
	uint64_t match = members_match(h, id);
	char label[32];

	(void)snprintf(
	    label, sizeof(label), "peer=\"%llu\"", (unsigned long long)id);
	(void)raft_peer_status(h->raft, id, &ps);
	switch (what) {
	case PEER_CONNECTED:
		metric_u64(b, name, label, host_is_linked(h, id));
		break;
	case PEER_SLOW:
		metric_u64(b, name, label, probes_slow_ns(h, id) != 0);
		break;
	case PEER_CONTACT:
		if (ps.heard.ns != 0)
			metric_seconds(
			    b, name, label, h->now.mono_ns - ps.heard.ns);
		break;
	case PEER_TRIP:
		if (p != NULL && p->rtt_ns != 0)
			metric_seconds(b, name, label, p->rtt_ns);
		break;
	case PEER_IN_SYNC:
		metric_u64(b, name, label, members_in_sync(h, id));
		break;
	case PEER_LAG_ENTRIES:
		metric_u64(b, name, label, last > match ? last - match : 0);
		break;
	case PEER_LAG_BYTES:
		metric_u64(b, name, label, members_lag_bytes(h, match));
		break;
	case PEER_LAG_SECONDS:
		metric_seconds(
		    b, name, label, members_lag_ms(h, match) * MS_NS);
		break;
	case PEER_METRICS:
		break;
	}
}

static void
put_peer_metrics(struct host *h, const struct raft_status *st, struct mp_buf *b)
{
	for (int what = 0; what < PEER_METRICS; what++) {
		if (!peer_metric[what].everywhere && st->role != RAFT_LEADER)
			continue;
		metric_begin(
		    b, peer_metric[what].name, "gauge", peer_metric[what].help);
		for (uint32_t i = 0; i < st->config.count; i++)
			if (st->config.member[i].id != h->opt.id)
				put_peer_metric(h, (enum peer_metric)what,
				    st->config.member[i].id, st->last, b);
	}
}

/* ---- the server -------------------------------------------------------- */

static void
put_request_metrics(const struct host *h, struct mp_buf *b)
{
	static const char *const kinds[] = {"write", "read", "other"};
	static const char name[] = "raftd_requests_total",
			  took[] = "raftd_request_duration_seconds",
			  part[] = "raftd_request_part_seconds";
	const uint64_t *n;
	char labels[96];

	metric_begin(b, name, "counter",
	    "Number of client requests by kind and response code.");
	for (int k = 0; k < CLASS_COUNT; k++) {
		n = h->counters.answered[k];
		for (int s = 0; s < WIRE_STATUS_COUNT; s++) {
			/* Report OK, UNKNOWN, NO_LEADER and BUSY even if their
			 * count is 0.  Otherwise the series would be absent
			 * until the first such answer, and Prometheus would
			 * miss the increase from 0. */
			if (n[s] == 0 && s != WIRE_OK && s != WIRE_UNKNOWN &&
			    s != WIRE_NO_LEADER && s != WIRE_BUSY)
				continue;
			(void)snprintf(labels, sizeof(labels),
			    "kind=\"%s\",outcome=\"%s\"", kinds[k],
			    s == WIRE_OK
				? "OK"
				: wire_status_info((enum wire_status)s)->name);
			metric_u64(b, name, labels, n[s]);
		}
	}
	metric_begin(b, took, "histogram",
	    "Time from the arrival of a request to its response.");
	for (int k = 0; k < CLASS_OTHER; k++) {
		(void)snprintf(labels, sizeof(labels), "kind=\"%s\"", kinds[k]);
		metric_histogram(b, took, labels, &h->counters.took[k]);
	}
	metric_begin(b, part, "histogram",
	    "Time that requests spent in each part of their processing.");
	for (int k = 0; k < CLASS_OTHER; k++)
		for (int p = 0; p < TIME_PARTS; p++) {
			if (!explain_has(
				(enum request_class)k, (enum request_part)p))
				continue;
			(void)snprintf(labels, sizeof(labels),
			    "kind=\"%s\",part=\"%s\"", kinds[k],
			    request_times_name((enum request_part)p));
			metric_histogram(
			    b, part, labels, &h->counters.part[k][p]);
		}
}

static void
put_queues(const struct host *h, struct mp_buf *b)
{
	static const struct {
		enum request_state state;
		const char *labels;
	} queue[] = {
	    {REQUEST_HELD, "state=\"held\""},
	    {REQUEST_WAITING, "state=\"waiting\""},
	    {REQUEST_PENDING, "state=\"pending\""},
	    {REQUEST_FORWARDED, "state=\"forwarded\""},
	    {REQUEST_READING, "state=\"reading\""},
	    {REQUEST_READY, "state=\"ready\""},
	    {REQUEST_WATCHING, "state=\"watching\""},
	    {REQUEST_AWAITING, "state=\"awaiting\""},
	    {REQUEST_CHANGING, "state=\"changing\""},
	    {REQUEST_PARKED, "state=\"parked\""},
	};
	static const char name[] = "raftd_requests_open";

	metric_begin(
	    b, name, "gauge", "Number of unfinished requests by state.");
	for (size_t i = 0; i < sizeof(queue) / sizeof(queue[0]); i++)
		metric_u64(b, name, queue[i].labels,
		    h->requests.queued[queue[i].state]);
	metric_gauge(b, "raftd_request_bytes",
	    "Size of all writes that are not in the log yet.",
	    h->requests.request_bytes);
	metric_gauge(b, "raftd_storage_jobs",
	    "Number of unfinished storage jobs.", h->log.jobs_out);
	metric_gauge(b, "raftd_storage_job_bytes",
	    "Size of the log data in unfinished storage jobs.",
	    h->log.bytes_out);
	metric_gauge(b, "raftd_cache_bytes",
	    "Size of recent entries kept in memory for followers.",
	    h->recent.bytes);
	metric_gauge(b, "raftd_store_bytes",
	    "Memory used by keys, values and leases.", h->ops->used(h->fsm));
	metric_gauge(b, "raftd_store_max_bytes",
	    "Writes are refused above this size of the store; 0: no limit.",
	    store_limit(h));
	metric_gauge(b, "raftd_watchers", "Number of active watches.",
	    watchers_count(h));
}

static void
put_disk(const struct host *h, struct mp_buf *b)
{
	static const char *const states[] = {
	    "ok", "full", "stalled", "damaged", NULL};
	const struct snapshots *s = h->snap;

	metric_begin(b, "raftd_disk", "gauge",
	    "1 for the current state of the disk, 0 for the others.");
	put_one_of(b, "raftd_disk", "state", states, pressure_disk_state(h));
	metric_begin(b, "raftd_fsync_duration_seconds", "histogram",
	    "Time to write and sync a batch of the log.");
	metric_histogram(
	    b, "raftd_fsync_duration_seconds", "", &h->counters.fsync);
	metric_counter(b, "raftd_snapshots_total", "Number of snapshots taken.",
	    h->counters.snapshots);
	metric_counter(b, "raftd_snapshots_failed_total",
	    "Number of snapshots that could not be written.",
	    h->counters.snapshots_failed);
	metric_gauge(b, "raftd_snapshot_index",
	    "Index of the last entry in the newest snapshot; 0: none.",
	    h->records.count > 0 ? h->records.held[0].file.index : 0);
	metric_counter(b, "raftd_snapshot_sent_bytes_total",
	    "Bytes of snapshots sent to other servers.", s->sent_bytes);
	metric_counter(b, "raftd_snapshot_received_bytes_total",
	    "Bytes of snapshots received.", s->received_bytes);
	metric_counter(b, "raftd_scrubs_total",
	    "Number of scrubs (checks for damage in the log and snapshots).",
	    h->disk_state.repair.scrubs);
	metric_counter(b, "raftd_scrub_damaged_total",
	    "Number of scrubs that found damage.",
	    h->disk_state.repair.problems);
}

static void
put_erasure(const struct host *h, struct mp_buf *b)
{
	static const char age[] = "raftd_unerased_age_seconds";
	static const char waits[] = "raftd_erasure_waits";
	const struct erase_report r = erase_report(h);
	char label[METRIC_LABEL_MAX];

	metric_begin(b, age, "gauge",
	    "Age of the oldest deletion that may still be in the files.");
	if (erase_is_enabled(h))
		metric_u64(b, age, "", r.age_ms / 1000);
	metric_begin(b, waits, "gauge",
	    "1 for the reason why deleted data is still in the files.");
	if (r.waits != NULL)
		metric_u64(b, waits, metric_label(label, "for", r.waits), 1);
	metric_gauge(b, "raftd_erasure_late",
	    "1 if the removal of deleted data is more than a day late.",
	    r.is_late);
}

static void
put_certificate_times(struct mp_buf *b, const char *name, const char *help,
    uint64_t client_ms, uint64_t peer_ms)
{
	metric_begin(b, name, "gauge", help);
	if (client_ms != 0)
		metric_u64(b, name, "for=\"clients\"", client_ms / 1000);
	if (peer_ms != 0)
		metric_u64(b, name, "for=\"peers\"", peer_ms / 1000);
}

static void
put_certificates(const struct host *h, struct mp_buf *b)
{
	const struct host_certificates *c = &h->report.certificates;

	put_certificate_times(b, "raftd_certificate_end_seconds",
	    "Expiry time of the server's certificate, in seconds since 1970.",
	    c->client.end_ms, c->peer.end_ms);
	put_certificate_times(b, "raftd_certificate_renew_seconds",
	    "Time at which its renewal is due, in seconds since 1970.",
	    c->client.renew_ms, c->peer.renew_ms);
}

static void
put_unsafe(const struct host *h, struct mp_buf *b)
{
	static const char name[] = "raftd_unsafe";

	metric_begin(
	    b, name, "gauge", "1 if the server runs with this unsafe option.");
	metric_u64(b, name, "mode=\"no-fsync\"", h->opt.no_fsync);
	metric_u64(b, name, "mode=\"early-vote\"", h->opt.early_vote);
	metric_u64(b, name, "mode=\"no-joint\"", h->opt.no_joint);
	metric_gauge(b, "raftd_quarantined",
	    "1 while the server cannot vote because it started with an empty "
	    "or outdated data directory.",
	    data_loss_is_quarantined(h));
}

static void
put_info(const struct host *h, struct mp_buf *b)
{
	char id[32], hex[2 * IDENTITY_ID_LEN + 1];
	char one[METRIC_LABEL_MAX], two[METRIC_LABEL_MAX];
	static const char name[] = "raftd_info";

	(void)hex_encode(h->identity.cluster, IDENTITY_ID_LEN, hex);
	(void)snprintf(id, sizeof(id), "%llu", (unsigned long long)h->opt.id);
	metric_begin(
	    b, name, "gauge", "Always 1; the labels identify the server.");
	mp_put_fmt(b, "%s{id=\"%s\",cluster=\"%s\",%s,%s} 1\n", name, id, hex,
	    metric_label(one, "version", h->opt.version),
	    metric_label(two, "name", h->opt.name));
}

void
host_metrics(struct host *h, struct mp_buf *b)
{
	struct raft_status st;

	raft_status(h->raft, &st);
	put_info(h, b);
	put_certificates(h, b);
	put_unsafe(h, b);
	put_raft(h, &st, b);
	put_peer_metrics(h, &st, b);
	if (st.role == RAFT_LEADER)
		failures_put_metrics(h, b);
	put_request_metrics(h, b);
	put_queues(h, b);
	table_report_put_metric(h, b);
	put_disk(h, b);
	put_erasure(h, b);
	job_metrics_put(h, b);
}

const struct host_counters *
host_counters(const struct host *h)
{
	return &h->counters;
}

uint64_t
host_known_leader(const struct host *h)
{
	return h->st.leader;
}

bool
host_leads(const struct host *h)
{
	return h->st.role == RAFT_LEADER;
}
