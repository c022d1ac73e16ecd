/*
 * monitor.h - the pages of --http, which show the state of the server.
 *
 *	/		state of the server and its cluster, for people
 *	/metrics	metrics for Prometheus, raftkit-metrics(7)
 *	/health		200 if there are no problems, else 503 with the reason
 *	/readyz		200 if the server accepts requests, else 503
 *	/livez		always 200; no response means that the server hangs
 *
 * In the first process, the first three pages include the problems of the other
 * groups on this server.  /groups/1/PAGE omits them.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_MONITOR_MONITOR_H
#define RAFTD_SERVER_MONITOR_MONITOR_H

#include "raftd/server/monitor/activity.h"
#include "raftd/server/monitor/group_health.h"
#include "raftd/server/monitor/http.h"
#include "raftd/server/monitor/table_log.h"

struct groups;
struct host;
struct lag_metrics;
struct peers;
struct service;
struct span_writer;
struct storage;

/*
 * Objects that supply the data for the pages.  They must outlive the HTTP
 * server.
 */
struct monitor {
	struct host *host;
	struct service *service;
	struct peers *peers;
	struct storage *storage;
	struct span_writer *spans;   /* NULL: no trace file */
	const struct groups *groups; /* NULL in a group process */
	/* returns the number of these groups, and their health */
	unsigned (*get_health)(const struct groups *, struct group_health *);
	struct http *http;
	uint32_t group; /* of this process */
	uint64_t turns; /* number of event loop turns */
	/* this process serves a group other than the first */
	bool is_group_process;
	struct activity activity;
	struct table_log tables;
	uint64_t tables_due_ns;	   /* time of their next check */
	uint64_t gateways_refused; /* connections, see start_gateways.h */
	struct lag_metrics *lag;
	struct mp_buf kafka_lag; /* the last report of raftd-kafka */
};

/*
 * Count a turn of the event loop, record the activity for the status page, and
 * log the tables that fill up.  All pointers of the monitor may be NULL.
 */
void monitor_turn(struct monitor *, uint64_t now_ns);

/*
 * Write the page with this path.  This function is an http_page_cb, and `ctx`
 * is a struct monitor.
 */
void monitor_page(void *ctx, const char *path, struct http_answer *);

#endif
