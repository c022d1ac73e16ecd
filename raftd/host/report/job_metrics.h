/*
 * job_metrics.h - metrics of the job queues in the store.
 */
#ifndef RAFTD_HOST_REPORT_JOB_METRICS_H
#define RAFTD_HOST_REPORT_JOB_METRICS_H

#include "raftctl/lib/wire/mp.h"

struct host;

/* Append the metrics.  A stream group has none. */
void job_metrics_put(const struct host *, struct mp_buf *);

#endif
