/*
 * etcd_metrics.h - the page /metrics, with the metric names of etcd.
 *
 * If raftkit has no equivalent of an etcd metric, the page omits the metric,
 * because dashboards and alerts would treat a 0 as a real value.
 * raftkit-etcd(7) describes the supported metrics.
 */
#ifndef RAFTD_GATEWAY_CURL_ETCD_METRICS_H
#define RAFTD_GATEWAY_CURL_ETCD_METRICS_H

#include "raftctl/lib/wire/mp.h"

struct calls;
struct exchange;
struct process_usage;

/* Respond to a GET request.  This is the input() callback of a handler. */
void metrics_input(struct exchange *);

/* Write the page from raftd's response to "status".  Return 0 or -EPROTO. */
int metrics_put(struct mp_buf *, struct mp_span status, const struct calls *,
    const struct process_usage *);

#endif
