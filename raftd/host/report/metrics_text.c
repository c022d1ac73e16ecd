/*
 * metrics_text.c - write metrics in the text format of Prometheus.
 */
#include "raftd/host/report/metrics_text.h"

#include <stdio.h>

void
metric_begin(
    struct mp_buf *b, const char *name, const char *type, const char *help)
{
	mp_put_fmt(b, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void
put_series_name(struct mp_buf *b, const char *name, const char *labels)
{
	mp_put_fmt(b, labels[0] != '\0' ? "%s{%s} " : "%s%s ", name, labels);
}

void
metric_u64(struct mp_buf *b, const char *name, const char *labels, uint64_t v)
{
	put_series_name(b, name, labels);
	mp_put_fmt(b, "%llu\n", (unsigned long long)v);
}

void
metric_seconds(
    struct mp_buf *b, const char *name, const char *labels, uint64_t ns)
{
	put_series_name(b, name, labels);
	mp_put_fmt(b, "%llu.%09llu\n", (unsigned long long)(ns / 1000000000),
	    (unsigned long long)(ns % 1000000000));
}

void
metric_histogram(struct mp_buf *b, const char *name, const char *labels,
    const struct histogram *h)
{
	const char *comma = labels[0] != '\0' ? "," : "";
	uint64_t n = 0;
	char series[96];

	for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++) {
		n += h->bucket[i];
		if (i == HISTOGRAM_BUCKETS - 1)
			mp_put_fmt(b, "%s_bucket{%s%sle=\"+Inf\"} %llu\n", name,
			    labels, comma, (unsigned long long)n);
		else
			mp_put_fmt(b, "%s_bucket{%s%sle=\"%g\"} %llu\n", name,
			    labels, comma,
			    (double)((uint64_t)HISTOGRAM_UNIT_NS << i) / 1e9,
			    (unsigned long long)n);
	}
	(void)snprintf(series, sizeof(series), "%s_sum", name);
	metric_seconds(b, series, labels, h->sum_ns);
	(void)snprintf(series, sizeof(series), "%s_count", name);
	metric_u64(b, series, labels, n);
}

void
metric_gauge(struct mp_buf *b, const char *name, const char *help, uint64_t v)
{
	metric_begin(b, name, "gauge", help);
	metric_u64(b, name, "", v);
}

void
metric_counter(struct mp_buf *b, const char *name, const char *help, uint64_t v)
{
	metric_begin(b, name, "counter", help);
	metric_u64(b, name, "", v);
}

const char *
metric_label(char buf[METRIC_LABEL_MAX], const char *key, const char *value)
{
	size_t at = (size_t)snprintf(buf, METRIC_LABEL_MAX, "%s=\"", key);

	/* Keep room for an escaped character, the quote and the NUL. */
	for (; *value != '\0' && at + 4 <= METRIC_LABEL_MAX; value++) {
		if (*value == '\\' || *value == '"' || *value == '\n')
			buf[at++] = '\\';
		buf[at++] = (char)(*value == '\n' ? 'n' : *value);
	}
	buf[at++] = '"';
	buf[at] = '\0';
	return buf;
}
