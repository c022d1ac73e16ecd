/*
 * lag_metrics.h - the metrics of readers, see "Readers" in raftkit-metrics(7).
 *
 * The leader of a stream group measures the lag in its own partitions, for the
 * readers whose positions it stores.  A request for the metrics begins that
 * survey.  A small one ends at once.  A large one continues in short steps
 * between other work, and the page has the previous result meanwhile.
 *
 * raftd-kafka measures the lag of positions that another group stores, and
 * reports it to the process of group 1 (raftd/kafka/consumers/lag_report.h).
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_MONITOR_LAG_METRICS_H
#define RAFTD_SERVER_MONITOR_LAG_METRICS_H

#include "raftctl/lib/wire/mp.h"

struct event_base;
struct host;
struct lag_metrics;

/* Return NULL if out of memory. */
struct lag_metrics *lag_metrics_new(
    struct event_base *, const struct host *, bool has_streams);
void lag_metrics_free(struct lag_metrics *);
/* Append the metrics.  `reported` is the table of raftd-kafka, or empty. */
void lag_metrics_put(
    struct lag_metrics *, struct mp_span reported, struct mp_buf *);

#endif
