/*
 * etcd_metrics.c - the page /metrics, with the metric names of etcd.
 */
#include "raftd/gateway/curl/etcd_metrics.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/curl/process_usage.h"
#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/reply.h"

#define STATUS_MS 5000 /* less than the 10 seconds that Prometheus waits */
/*
 * raftd's histogram of sync times has SYNCS buckets.  The first upper bound is
 * SYNC_BOUND seconds, and the bound doubles with each bucket.  The first bucket
 * of etcd's histogram has the same bound as raftd's bucket SYNC_FIRST.
 */
#define SYNCS 18
#define SYNC_BOUND 0.000125
#define SYNC_FIRST 3

/* ---- the format ---------------------------------------------------------- */

static void
put_metric_head(
    struct mp_buf *b, const char *name, const char *type, const char *help)
{
	mp_put_fmt(b, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void
put_metric_u64(struct mp_buf *b, const char *name, const char *type,
    const char *help, uint64_t n)
{
	put_metric_head(b, name, type, help);
	mp_put_fmt(b, "%s %llu\n", name, (unsigned long long)n);
}

/* ---- raftd --------------------------------------------------------------- */

struct number {
	const char *key, *name, *type, *help;
};

/*
 * The metric types are the same as in etcd, even where a different type would
 * be more suitable.
 */
static const struct number numbers[] = {
    {"leader_changes", "etcd_server_leader_changes_seen_total", "counter",
	"Number of leader changes that this server has seen."},
    {"commit", "etcd_server_proposals_committed_total", "gauge",
	"Index of the last committed log entry."},
    {"applied", "etcd_server_proposals_applied_total", "gauge",
	"Index of the last applied log entry."},
    {"store_bytes", "etcd_mvcc_db_total_size_in_bytes", "gauge",
	"Memory used by keys, values and leases."},
    {"store_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes", "gauge",
	"Same as etcd_mvcc_db_total_size_in_bytes: the store needs no "
	"defragmentation."},
    {"store_bytes", "etcd_debugging_mvcc_db_total_size_in_bytes", "gauge",
	"Same as etcd_mvcc_db_total_size_in_bytes, for old dashboards."},
    {"store_max", "etcd_server_quota_backend_bytes", "gauge",
	"Size limit of the store; above it, writes are refused."},
};
static const struct number request_numbers[] = {
    {"writes_pending", "etcd_server_proposals_pending", "gauge",
	"Number of writes that wait for a majority."},
    {"writes_failed", "etcd_server_proposals_failed_total", "counter",
	"Number of writes that failed or whose outcome is unknown."},
};

/* Write a metric for each entry of number[] that has a number in `m`. */
static void
put_numbers(struct mp_buf *b, const struct mp_map *m,
    const struct number *number, size_t count)
{
	struct mp_cur c;
	uint64_t n;

	for (const struct number *i = number; i < number + count; i++)
		if (mp_get(m, i->key, &c) == 0 && mp_read_u64(&c, &n) == 0)
			put_metric_u64(b, i->name, i->type, i->help, n);
}

static void
put_syncs(struct mp_buf *b, const struct mp_map *m)
{
	static const char name[] = "etcd_disk_wal_fsync_duration_seconds";
	struct mp_cur total, counts;
	uint64_t n[SYNCS], sum = 0;
	uint32_t count;
	double ms;

	if (mp_get(m, "total_ms", &total) < 0 ||
	    mp_read_double(&total, &ms) < 0 ||
	    reply_list(m, "counts", &counts, &count) < 0 || count != SYNCS)
		return;
	for (int i = 0; i < SYNCS; i++)
		if (mp_read_u64(&counts, &n[i]) < 0)
			return;
	put_metric_head(b, name, "histogram",
	    "Time to write and sync a batch of log entries.");
	for (int i = 0; i < SYNCS - 1; i++) {
		sum += n[i];
		if (i >= SYNC_FIRST)
			mp_put_fmt(b, "%s_bucket{le=\"%g\"} %llu\n", name,
			    SYNC_BOUND * (double)(1u << i),
			    (unsigned long long)sum);
	}
	sum += n[SYNCS - 1];
	mp_put_fmt(b,
	    "%s_bucket{le=\"+Inf\"} %llu\n%s_sum %.9f\n%s_count %llu\n", name,
	    (unsigned long long)sum, name, ms / 1000, name,
	    (unsigned long long)sum);
}

static int
put_server(struct mp_buf *b, struct mp_span status)
{
	struct mp_cur c = mp_cur_span(status), part;
	uint64_t leader = 0;
	struct mp_map m, of;
	struct mp_span role;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_opt_u64(&m, "leader", &leader) < 0 ||
	    mp_get_bytes(&m, "role", &role, SIZE_MAX) < 0)
		return -EPROTO;
	put_metric_u64(b, "etcd_server_has_leader", "gauge",
	    "Whether a leader is known.", leader != 0);
	put_metric_u64(b, "etcd_server_is_leader", "gauge",
	    "Whether this server is the leader.", mp_span_eq(role, "leader"));
	put_metric_u64(b, "etcd_server_is_learner", "gauge",
	    "Whether this server is a learner.", mp_span_eq(role, "learner"));
	put_numbers(b, &m, numbers, sizeof(numbers) / sizeof(numbers[0]));
	if (mp_get(&m, "requests", &part) == 0 &&
	    mp_read_mapping(&part, &of) == 0)
		put_numbers(b, &of, request_numbers,
		    sizeof(request_numbers) / sizeof(request_numbers[0]));
	if (mp_get(&m, "fsyncs", &part) == 0 &&
	    mp_read_mapping(&part, &of) == 0)
		put_syncs(b, &of);
	return 0;
}

static void
put_versions(struct mp_buf *b)
{
	put_metric_head(b, "etcd_server_version", "gauge",
	    "Version of etcd that this server reports.");
	mp_put_fmt(
	    b, "etcd_server_version{server_version=\"%s\"} 1\n", ETCD_VERSION);
	put_metric_head(b, "etcd_cluster_version", "gauge",
	    "Version of etcd that this server reports for its cluster.");
	mp_put_fmt(b, "etcd_cluster_version{cluster_version=\"%s\"} 1\n",
	    ETCD_MINOR_VERSION);
}

static void
put_metric_double(struct mp_buf *b, const char *name, const char *type,
    const char *help, double x)
{
	if (x < 0)
		return;
	put_metric_head(b, name, type, help);
	mp_put_fmt(b, "%s %.15g\n", name, x);
}

static void
put_process(struct mp_buf *b, const struct process_usage *p)
{
	put_metric_double(b, "process_cpu_seconds_total", "counter",
	    "CPU time used by raftd.", p->cpu_s);
	put_metric_double(b, "process_resident_memory_bytes", "gauge",
	    "Resident memory of raftd.", p->resident_bytes);
	put_metric_double(b, "process_open_fds", "gauge",
	    "Open file descriptors of raftd.", p->open_fds);
	put_metric_double(b, "process_max_fds", "gauge",
	    "Limit for open file descriptors of raftd.", p->max_fds);
	put_metric_double(b, "process_start_time_seconds", "gauge",
	    "Start time of raftd in seconds since 1970.", p->began_s);
}

/* ---- calls --------------------------------------------------------------- */

/* Names of the gRPC status codes, by number. */
static const char *const codes[CALLS_CODES] = {"OK", "Canceled", "Unknown",
    "InvalidArgument", "DeadlineExceeded", "NotFound", "AlreadyExists",
    "PermissionDenied", "ResourceExhausted", "FailedPrecondition", "Aborted",
    "OutOfRange", "Unimplemented", "Internal", "Unavailable", "DataLoss",
    "Unauthenticated"};

#define LABELS_MAX 160

/*
 * Write the labels of a method such as "/etcdserverpb.KV/Range" to buf, in the
 * same order as etcd does.
 */
static const char *
labels_of(const struct rpc_method *m, char buf[LABELS_MAX])
{
	const char *method = strrchr(m->name, '/') + 1;

	(void)snprintf(buf, LABELS_MAX,
	    "grpc_method=\"%s\",grpc_service=\"%.*s\",grpc_type=\"%s\"", method,
	    (int)(method - m->name) - 2, m->name + 1,
	    !m->is_stream   ? "unary"
	    : m->takes_many ? "bidi_stream"
			    : "server_stream");
	return buf;
}

static void
put_time(struct mp_buf *b, const char *name, const char *labels,
    const struct calls_time *t)
{
	unsigned long long n = 0;

	for (int i = 0; i < CALLS_BOUNDS; i++) {
		n += t->bucket[i];
		mp_put_fmt(b, "%s_bucket{%s,le=\"%g\"} %llu\n", name, labels,
		    calls_bound_ms[i] / 1000.0, n);
	}
	n += t->bucket[CALLS_BOUNDS];
	mp_put_fmt(b, "%s_bucket{%s,le=\"+Inf\"} %llu\n", name, labels, n);
	mp_put_fmt(
	    b, "%s_sum{%s} %.9f\n", name, labels, (double)t->sum_ns / 1e9);
	mp_put_fmt(b, "%s_count{%s} %llu\n", name, labels, n);
}

static void
put_calls(struct mp_buf *b, const struct calls *calls)
{
	static const char begun[] = "grpc_server_started_total",
			  ended[] = "grpc_server_handled_total",
			  took[] = "grpc_server_handling_seconds";
	const struct rpc_method *methods = calls->methods;
	char labels[LABELS_MAX];

	/* Also write counters that are 0: Prometheus cannot compute a rate if a
	 * series is missing. */
	put_metric_head(b, begun, "counter", "Number of started calls.");
	for (size_t i = 0; i < calls->method_count; i++)
		mp_put_fmt(b, "%s{%s} %llu\n", begun,
		    labels_of(&methods[i], labels),
		    (unsigned long long)calls->started[i]);
	put_metric_head(
	    b, ended, "counter", "Number of completed calls by status code.");
	for (size_t i = 0; i < calls->method_count; i++)
		for (int code = 0; code < CALLS_CODES; code++)
			mp_put_fmt(b, "%s{grpc_code=\"%s\",%s} %llu\n", ended,
			    codes[code], labels_of(&methods[i], labels),
			    (unsigned long long)calls->ended[i][code]);
	put_metric_head(
	    b, took, "histogram", "Duration of calls, except streams.");
	for (size_t i = 0; i < calls->method_count; i++)
		if (!methods[i].is_stream && calls->started[i] > 0)
			put_time(b, took, labels_of(&methods[i], labels),
			    &calls->took[i]);
	put_metric_u64(b, "etcd_network_client_grpc_received_bytes_total",
	    "counter", "Total size of all messages from clients.",
	    calls->in_bytes);
	put_metric_u64(b, "etcd_network_client_grpc_sent_bytes_total",
	    "counter", "Total size of all messages to clients.",
	    calls->out_bytes);
}

/* ---- the page ------------------------------------------------------------ */

int
metrics_put(struct mp_buf *b, struct mp_span status, const struct calls *calls,
    const struct process_usage *p)
{
	if (put_server(b, status) < 0)
		return -EPROTO;
	put_versions(b);
	put_calls(b, calls);
	put_process(b, p);
	return 0;
}

static void
on_metrics_status(struct exchange *x, const struct client_reply *r)
{
	struct process_usage raftd;
	struct mp_buf b;

	mp_buf_init(&b);
	/* The parent process is always raftd, because the gateway exits when
	 * raftd exits. */
	process_usage_read(getppid(), &raftd);
	if (metrics_put(&b, r->result, &x->gateway->calls, &raftd) < 0)
		exchange_refuse(
		    x, WIRE_PROTOCOL_ERROR, "invalid response from raftd");
	else if (b.failed)
		exchange_refuse(x, WIRE_BUSY, "out of memory");
	else {
		exchange_set_status(
		    x, 200, "text/plain; version=0.0.4; charset=utf-8");
		exchange_put(x, b.data, b.len);
		exchange_end(x);
	}
	mp_buf_release(&b);
}

void
metrics_input(struct exchange *x)
{
	struct mp_buf b;

	if (!x->in_ended)
		return;
	if (x->conn->needs_login) {
		exchange_refuse(
		    x, WIRE_DENIED, "this page needs a client certificate");
		return;
	}
	mp_buf_init(&b);
	mp_put_array(&b, 0);
	auth_call(x, "status", &b, CLIENT_READ, STATUS_MS, on_metrics_status);
}
