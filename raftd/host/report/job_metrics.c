/*
 * job_metrics.c - metrics of the job queues in the store.
 */
#include "raftd/host/report/job_metrics.h"

#include <stdio.h>

#include "raftctl/lib/records/job_keys.h"
#include "raftd/host/base/base.h"
#include "raftd/host/report/metrics_text.h"

#define QUEUES_MAX 1000 /* limits the time and the size of a scrape */

static const char depth[] = "raftd_jobs", age[] = "raftd_job_wait_seconds";

typedef void put_fn(const struct host *, struct mp_buf *, const char *label,
    const struct fsm_queue *);

static void
put_depth(const struct host *h, struct mp_buf *b, const char *label,
    const struct fsm_queue *s)
{
	const struct {
		const char *name;
		uint64_t count;
	} state[] = {{"waiting", s->waiting}, {"running", s->running},
	    {"delayed", s->delayed}, {"failed", s->failed}};
	char labels[METRIC_LABEL_MAX + 32];

	(void)h;
	for (size_t i = 0; i < sizeof(state) / sizeof(state[0]); i++) {
		(void)snprintf(labels, sizeof(labels), "%s,state=\"%s\"", label,
		    state[i].name);
		metric_u64(b, depth, labels, state[i].count);
	}
}

static void
put_age(const struct host *h, struct mp_buf *b, const char *label,
    const struct fsm_queue *s)
{
	const uint64_t now = replicated_now(h);

	metric_seconds(b, age, label,
	    s->since != 0 && s->since < now ? (now - s->since) * MS_NS : 0);
}

static void
put_each_queue(const struct host *h, struct mp_buf *b, put_fn *put)
{
	char name[JOB_NAME_MAX + 1], label[METRIC_LABEL_MAX];
	struct fsm_queue s = {0};

	for (int i = 0;
	     i < QUEUES_MAX && h->ops->supply->next_queue(h->fsm, &s); i++) {
		/* Prometheus refuses the whole page if a label is not UTF-8. */
		wire_copy_text(name, sizeof(name), s.name.p, s.name.len);
		if (mp_span_eq(s.name, name))
			put(h, b, metric_label(label, "queue", name), &s);
	}
}

void
job_metrics_put(const struct host *h, struct mp_buf *b)
{
	struct fsm_queue first = {0};

	if (h->ops->supply == NULL ||
	    !h->ops->supply->next_queue(h->fsm, &first))
		return;
	metric_begin(b, depth, "gauge", "Number of jobs by queue and state.");
	put_each_queue(h, b, put_depth);
	metric_begin(b, age, "gauge",
	    "Time for which the next job of a queue has waited for a worker.");
	put_each_queue(h, b, put_age);
}
