/*
 * metrics.h - metrics of a running server in the text format of Prometheus.
 * raftkit-metrics(7) describes their names and meaning.
 *
 * Like status.c, this file reads the state of the host and changes nothing.
 * Threads: the event thread.
 */
#ifndef RAFTD_HOST_REPORT_METRICS_H
#define RAFTD_HOST_REPORT_METRICS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/host/base/host_counters.h"
#include "raftd/host/report/metrics_text.h"

struct host;

void host_metrics(struct host *, struct mp_buf *);
const struct host_counters *host_counters(const struct host *);
/* Return the ID of the leader, or 0 if it is unknown. */
uint64_t host_known_leader(const struct host *);
bool host_leads(const struct host *);

#endif
