/*
 * monitor.c - the pages that raftd serves at its --http address.
 */
#include "raftd/server/monitor/monitor.h"

#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftd/host/host.h"
#include "raftd/host/report/health.h"
#include "raftd/host/report/metrics.h"
#include "raftd/server/children/local_groups.h"
#include "raftd/server/clients/service.h"
#include "raftd/server/monitor/group_pages.h"
#include "raftd/server/monitor/lag_metrics.h"
#include "raftd/server/monitor/merge_metrics.h"
#include "raftd/server/monitor/span_writer.h"
#include "raftd/server/monitor/status_page.h"
#include "raftd/server/peers/peer.h"
#include "raftd/server/storage/storage.h"

#define TABLES_CHECK_NS UINT64_C(1000000000)

/* The other groups that a page covers, and a sentence for each sick one. */
struct others {
	struct group_health group[GROUPS_MAX];
	unsigned count;
	char text[GROUPS_MAX][REGISTRY_NAME_MAX + TABLE_TEXT_MAX + 16];
	const char *problem[GROUPS_MAX];
	unsigned problems;
};

/*
 * Get the other groups, unless `groups` is NULL, and ignore problems of the
 * `excluded` kinds.  A probe that asks only for this server's own problems can
 * restart the server, so it ignores all of them.
 */
static void
get_others(const struct monitor *m, const struct groups *groups,
    unsigned excluded, struct others *o)
{
	o->count = o->problems = 0;
	if (groups != NULL && (excluded & HEALTH_CLUSTER) == 0)
		o->count = m->get_health(groups, o->group);
	for (unsigned i = 0; i < o->count; i++) {
		const struct group_health g = o->group[i];

		if ((g.report.kinds & ~excluded) == 0)
			continue;
		(void)snprintf(o->text[i], sizeof(o->text[i]), "group '%s': %s",
		    g.name, g.report.problem);
		o->problem[o->problems++] = o->text[i];
	}
}

/* ---- metrics ----------------------------------------------------------- */

static uint64_t
resident_bytes(void)
{
	unsigned long long resident = 0;
	char text[128];

	(void)sscanf(text_peek(text, sizeof(text), "/proc/self/statm"),
	    "%*u %llu", &resident);
	return resident * (uint64_t)sysconf(_SC_PAGESIZE);
}

static uint64_t
time_ns(struct timeval tv)
{
	return (uint64_t)tv.tv_sec * 1000000000 + (uint64_t)tv.tv_usec * 1000;
}

/* Append the process metrics under their standard Prometheus names. */
static void
put_process(struct mp_buf *b)
{
	static const char cpu[] = "process_cpu_seconds_total";
	struct rusage ru = {0};

	(void)getrusage(RUSAGE_SELF, &ru);
	metric_begin(b, cpu, "counter", "Processor time used.");
	metric_seconds(b, cpu, "", time_ns(ru.ru_utime) + time_ns(ru.ru_stime));
	metric_gauge(b, "process_resident_memory_bytes", "Resident memory.",
	    resident_bytes());
}

static void
put_clients(const struct monitor *m, struct mp_buf *b)
{
	struct service_stat st;

	service_stat(m->service, &st);
	metric_gauge(
	    b, "raftd_clients", "Number of connected clients.", st.connections);
	metric_counter(b, "raftd_clients_accepted_total",
	    "Number of accepted client connections.", st.accepted);
	metric_counter(b, "raftd_clients_refused_total",
	    "Number of client connections refused at the connection limit.",
	    st.refused + m->gateways_refused);
	metric_counter(b, "raftd_clients_slow_total",
	    "Number of connections closed because the client did not read its "
	    "responses.",
	    st.slow);
	metric_counter(b, "raftd_requests_received_total",
	    "Number of messages from clients.", st.requests);
	metric_counter(b, "raftd_requests_flooded_total",
	    "Number of requests refused because too many were waiting.",
	    st.flooded);
	metric_counter(b, "raftd_requests_malformed_total",
	    "Number of connections closed because of an invalid request.",
	    st.malformed);
	metric_gauge(b, "raftd_client_unread_bytes",
	    "Size of all responses that clients have not read yet.",
	    st.output_bytes);
}

static void
put_peers(const struct peers *p, struct mp_buf *b)
{
	struct peers_stat st;

	peers_stat(p, &st);
	metric_counter(b, "raftd_peer_dials_total",
	    "Number of attempts to connect to other servers.", st.dials);
	metric_counter(b, "raftd_peer_links_total",
	    "Number of successful connections to other servers.", st.links);
	metric_counter(b, "raftd_peer_refused_total",
	    "Number of connections refused at the peer address.", st.refused);
	metric_counter(b, "raftd_peer_messages_total",
	    "Number of messages received from other servers.", st.messages);
}

static void
put_storage(struct storage *s, struct mp_buf *b)
{
	struct storage_stat st;

	storage_stat(s, &st);
	/* Start measuring the disk space for the next scrape.  Do not wait for
	 * the result, because the disk may hang. */
	storage_measure(s);
	metric_counter(b, "raftd_storage_syncs_total",
	    "Number of times that the log was written and synced.", st.runs);
	if (st.disk_bytes == 0)
		return;
	metric_gauge(
	    b, "raftd_log_bytes", "Size of the log on disk.", st.wal_bytes);
	metric_gauge(b, "raftd_snapshot_bytes",
	    "Size of the snapshots on disk.", st.snap_bytes);
	metric_gauge(b, "raftd_archive_bytes",
	    "Size of the archive for point-in-time recovery.",
	    st.archive_bytes);
	metric_gauge(b, "raftd_disk_free_bytes",
	    "Free space of the file system with the data directory.",
	    st.free_bytes);
	metric_gauge(b, "raftd_disk_size_bytes",
	    "Size of the file system with the data directory.", st.disk_bytes);
}

static void
put_tracing(struct span_writer *w, struct mp_buf *b)
{
	const struct span_writer_stat st = span_writer_stat(w);

	metric_counter(b, "raftd_trace_lines_total",
	    "Number of lines written to the trace file.", st.written);
	metric_counter(b, "raftd_trace_dropped_total",
	    "Number of lines that could not be written to the trace file.",
	    st.dropped);
	metric_counter(b, "raftd_trace_rotations_total",
	    "Number of times that the trace file was full and was renamed.",
	    st.rotations);
}

static void
put_verdict(
    const struct monitor *m, const struct groups *groups, struct mp_buf *b)
{
	struct host_health health;
	struct others others;

	host_health(m->host, &health);
	get_others(m, groups, 0, &others);
	metric_gauge(b, "raftd_healthy", "1 if /health reports no problem.",
	    health.problems + others.problems == 0);
	if (groups == NULL)
		return;
	group_up_begin(b);
	group_up_put(b, "1", true);
	for (unsigned i = 0; i < others.count; i++)
		group_up_put(b, others.group[i].name, others.group[i].is_up);
}

static void
put_metrics(
    const struct monitor *m, const struct groups *groups, struct mp_buf *b)
{
	struct http_stat st;

	host_metrics(m->host, b);
	lag_metrics_put(
	    m->lag, mp_span(m->kafka_lag.data, m->kafka_lag.len), b);
	put_verdict(m, groups, b);
	put_clients(m, b);
	put_peers(m->peers, b);
	put_storage(m->storage, b);
	if (m->spans != NULL)
		put_tracing(m->spans, b);
	metric_counter(b, "raftd_turns_total",
	    "Number of iterations of the event loop.", m->turns);
	http_stat(m->http, &st);
	metric_counter(b, "raftd_http_late_total",
	    "Number of HTTP connections closed because they took too long.",
	    st.late);
	metric_counter(b, "raftd_http_crowded_total",
	    "Number of HTTP connections closed to make room for newer ones.",
	    st.crowded);
	put_process(b);
}

/* ---- health ------------------------------------------------------------ */

static void
put_text(struct mp_buf *b, const char *text)
{
	mp_put_raw(b, text, strlen(text));
}

/* Append a JSON array.  The sentences need no escapes. */
static void
put_sentences(struct mp_buf *b, const char *const *sentence, unsigned count)
{
	put_text(b, "[");
	for (unsigned i = 0; i < count; i++) {
		put_text(b, i > 0 ? ",\"" : "\"");
		put_text(b, sentence[i]);
		put_text(b, "\"");
	}
	put_text(b, "]");
}

/* Return the kinds of problems that a query in etcd's form excludes. */
static unsigned
read_excluded(const char *query)
{
	unsigned kinds = 0;

	while (query != NULL && *query != '\0') {
		const struct mp_span word = mp_span(query, strcspn(query, "&"));

		if (mp_span_eq(word, "exclude=NOSPACE"))
			kinds |= HEALTH_NOSPACE;
		else if (mp_span_eq(word, "exclude=CORRUPT"))
			kinds |= HEALTH_CORRUPT;
		else if (mp_span_eq(word, "serializable=true"))
			kinds |= HEALTH_CLUSTER;
		query += word.len + (query[word.len] == '&');
	}
	return kinds;
}

static void
remove_problems(struct host_health *h, unsigned kinds)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < h->problems; i++)
		if ((h->kind[i] & kinds) == 0) {
			h->kind[kept] = h->kind[i];
			h->problem[kept++] = h->problem[i];
		}
	h->problems = kept;
}

/* Append the health of one group, and the problems of the others. */
static void
put_health(const struct host_health *h, uint32_t group,
    const struct others *others, struct mp_buf *b)
{
	char text[96], leader[24] = "null";
	const char *problem[HEALTH_PROBLEMS_MAX + GROUPS_MAX];
	const unsigned problems = h->problems + others->problems;
	const char *warning[2 + FIXED_TABLES_MAX];
	unsigned warnings = 0;

	for (unsigned i = 0; i < problems; i++)
		problem[i] = i < h->problems ? h->problem[i]
					     : others->problem[i - h->problems];
	if (h->warning != NULL)
		warning[warnings++] = h->warning;
	if (h->certificate_warning != NULL)
		warning[warnings++] = h->certificate_warning;
	for (unsigned i = 0; i < h->table_warnings; i++)
		warning[warnings++] = h->table_warning[i];
	if (h->leader != 0)
		(void)snprintf(leader, sizeof(leader), "%llu",
		    (unsigned long long)h->leader);
	(void)snprintf(text, sizeof(text),
	    "{\"ok\":%s,\"ready\":%s,\"leader\":%s,\"problems\":",
	    problems == 0 ? "true" : "false", h->ready ? "true" : "false",
	    leader);
	put_text(b, text);
	put_sentences(b, problem, problems);
	put_text(b, ",\"warnings\":");
	put_sentences(b, warning, warnings);
	(void)snprintf(text, sizeof(text), ",\"group\":%u}\n", group);
	put_text(b, text);
}

/* ---- the status page --------------------------------------------------- */

static void
record_activity(struct monitor *m, uint64_t now_ns)
{
	const struct host_counters *c = host_counters(m->host);
	uint64_t total[ACTIVITY_TOTALS] = {0},
		 leader = host_known_leader(m->host);

	for (int s = 0; s < WIRE_STATUS_COUNT; s++) {
		/* A negative answer, such as "no such key", is no failure. */
		bool failed = wire_status_info((enum wire_status)s)->exit > 1;

		total[failed ? ACTIVITY_FAILED : ACTIVITY_WRITES] +=
		    c->answered[CLASS_WRITE][s];
		total[failed ? ACTIVITY_FAILED : ACTIVITY_READS] +=
		    c->answered[CLASS_READ][s];
	}
	for (int i = 0; i < HISTOGRAM_BUCKETS; i++)
		total[ACTIVITY_SYNCS] += c->fsync.bucket[i];
	total[ACTIVITY_SYNC_NS] = c->fsync.sum_ns;
	activity_add(&m->activity, now_ns, leader, total);
}

static void
log_tables(struct monitor *m, uint64_t now_ns)
{
	struct fixed_tables list;

	m->tables_due_ns = now_ns + TABLES_CHECK_NS;
	host_tables(m->host, &list);
	table_log_update(&m->tables, &list);
}

void
monitor_turn(struct monitor *m, uint64_t now_ns)
{
	m->turns++;
	if (m->host == NULL)
		return;
	if (activity_is_due(&m->activity, now_ns, host_known_leader(m->host)))
		record_activity(m, now_ns);
	if (now_ns >= m->tables_due_ns)
		log_tables(m, now_ns);
}

static void
put_status_page(
    struct monitor *m, const struct groups *groups, struct mp_buf *b)
{
	struct others others;
	struct mp_buf status, members;
	struct storage_stat disk;
	struct service_stat clients;
	struct page_facts facts;

	mp_buf_init(&status);
	mp_buf_init(&members);
	host_put_status(m->host, &status, &members);
	storage_stat(m->storage, &disk);
	/* Start measuring the disk space.  The result appears the next time
	 * that the page is loaded. */
	storage_measure(m->storage);
	service_stat(m->service, &clients);
	get_others(m, groups, 0, &others);
	facts = (struct page_facts){.status = mp_span(status.data, status.len),
	    .members = mp_span(members.data, members.len),
	    .disk_free = disk.free_bytes,
	    .disk_size = disk.disk_bytes,
	    .clients = clients.connections,
	    .now_ns = boot_ns(),
	    .activity = &m->activity,
	    .group_problem = others.problem,
	    .group_problems = others.problems};
	if (!status.failed && !members.failed)
		status_page_put(b, &facts);
	mp_buf_release(&status);
	mp_buf_release(&members);
}

void
monitor_page(void *ctx, const char *path, struct http_answer *a)
{
	struct monitor *m = ctx;
	const char *const own = m->is_group_process ? "/groups/" : "/groups/1/";
	const struct groups *groups = m->groups;
	struct others others;
	struct host_health h;

	/* Remove /groups/NAME from the path, because the first process forwards
	 * a request for /groups/NAME/PAGE unchanged. */
	if (strncmp(path, own, strlen(own)) == 0) {
		path += 8 + strcspn(path + 8, "/");
		groups = NULL;
	}

	if (strcmp(path, "/metrics") == 0) {
		a->type = "text/plain; version=0.0.4; charset=utf-8";
		put_metrics(m, groups, &a->body);
		return;
	}
	if (strcmp(path, "/") == 0) {
		a->type = "text/html; charset=utf-8";
		put_status_page(m, groups, &a->body);
		return;
	}
	if (strcmp(path, "/livez") == 0) {
		mp_put_raw(&a->body, "ok\n", 3);
		return;
	}
	/* A request for all groups gets here only if its thread could not
	 * start, usually because too many such requests are in progress. */
	if (group_pages_find(path) != NULL && !m->is_group_process) {
		a->status = 503;
		return;
	}
	host_health(m->host, &h);
	others.problems = 0;
	if (strcmp(path, "/health") == 0) {
		remove_problems(&h, read_excluded(a->query));
		get_others(m, groups, read_excluded(a->query), &others);
		a->status = h.problems + others.problems == 0 ? 200 : 503;
	} else if (strcmp(path, "/readyz") == 0)
		a->status = h.ready ? 200 : 503;
	else if (strcmp(path, "/syncz") == 0)
		a->status = h.in_sync ? 200 : 503;
	else {
		a->status = 404;
		return;
	}
	a->type = "application/json";
	put_health(&h, m->group, &others, &a->body);
}
