/*
 * metrics_text.h - write metrics in the text format of Prometheus.
 *
 * Call metric_begin() to start a family, and then add its samples.
 * metric_label() escapes the text in labels.
 */
#ifndef RAFTD_HOST_REPORT_METRICS_TEXT_H
#define RAFTD_HOST_REPORT_METRICS_TEXT_H

#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/host/base/host_counters.h"

#define METRIC_LABEL_MAX 544 /* a key, and 255 bytes that need escapes */

/* Start a metric family.  `type` is "counter", "gauge" or "histogram". */
void metric_begin(
    struct mp_buf *, const char *name, const char *type, const char *help);
/* Append a sample.  `labels` is "" or, for example, "a=\"1\",b=\"2\"". */
void metric_u64(
    struct mp_buf *, const char *name, const char *labels, uint64_t);
void metric_seconds(
    struct mp_buf *, const char *name, const char *labels, uint64_t ns);
void metric_histogram(struct mp_buf *, const char *name, const char *labels,
    const struct histogram *);
/* Append a metric family with one sample and no labels. */
void metric_gauge(
    struct mp_buf *, const char *name, const char *help, uint64_t);
void metric_counter(
    struct mp_buf *, const char *name, const char *help, uint64_t);
/* Write key="value" to buf, escaping the value.  Return buf. */
const char *metric_label(
    char buf[METRIC_LABEL_MAX], const char *key, const char *value);

#endif
