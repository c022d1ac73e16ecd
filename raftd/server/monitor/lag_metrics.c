/*
 * lag_metrics.c - the metrics of readers.
 */
#include "raftd/server/monitor/lag_metrics.h"

#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/lag/lag_survey.h"
#include "raftctl/lib/lag/lag_table.h"
#include "raftd/host/host.h"
#include "raftd/host/report/metrics.h"

constexpr unsigned FIRST_STEPS = 6; /* calls while the request waits */
/* Frequent requests must not keep a large survey running all the time. */
constexpr uint64_t REST_MS = 5000;
constexpr size_t NAME_MAX_LEN = 255;

struct lag_metrics {
	const struct host *host;
	struct event *timer; /* pending during a survey */
	struct lag_survey survey;
	struct lag_table table;
	struct mp_buf result; /* of the last complete survey */
	uint64_t rest_until_ms;
	bool has_streams;
};

/* ---- the survey ---------------------------------------------------------- */

static void
stop_survey(struct lag_metrics *l)
{
	(void)evtimer_del(l->timer);
	lag_survey_release(&l->survey);
	lag_table_release(&l->table);
}

static bool
run_call(struct lag_metrics *l, struct lag_call *call)
{
	struct mp_buf reply = {};
	const bool is_ok =
	    !call->params.failed &&
	    host_query(l->host, call->method,
		mp_span(call->params.data, call->params.len),
		&reply) == WIRE_OK &&
	    !reply.failed &&
	    lag_survey_take(&l->survey, mp_span(reply.data, reply.len)) == 0;

	mp_buf_release(&call->params);
	mp_buf_release(&reply);
	return is_ok;
}

/* Make one call.  Return true if the survey continues. */
static bool
take_step(struct lag_metrics *l)
{
	static const struct timeval pause = {.tv_usec = 1000};
	const bool leads = host_leads(l->host);
	struct lag_call call;
	bool is_done;

	l->survey.now_ms = wall_ms();
	is_done = leads && !lag_survey_next(&l->survey, &call);
	if (leads && !is_done && run_call(l, &call) &&
	    evtimer_add(l->timer, &pause) == 0)
		return true;
	mp_buf_release(&l->result);
	if (is_done)
		lag_table_move(&l->table, &l->result, nullptr, nullptr);
	stop_survey(l);
	return false;
}

static void
step_cb(evutil_socket_t, short, void *ctx)
{
	struct lag_metrics *l = ctx;

	if (!take_step(l))
		l->rest_until_ms = mono_ms() + REST_MS;
}

static void
begin_survey(struct lag_metrics *l)
{
	l->survey =
	    (struct lag_survey){.row_cb = lag_table_add, .ctx = &l->table};
	lag_survey_begin(&l->survey, 1); /* all calls go to this process */
	for (unsigned i = 0; i < FIRST_STEPS && take_step(l); i++)
		continue;
}

struct lag_metrics *
lag_metrics_new(struct event_base *base, const struct host *h, bool has_streams)
{
	struct lag_metrics *l = calloc(1, sizeof(*l));

	if (l == nullptr)
		return nullptr;
	l->host = h;
	l->has_streams = has_streams;
	l->timer = evtimer_new(base, step_cb, l);
	if (l->timer != nullptr)
		return l;
	free(l);
	return nullptr;
}

void
lag_metrics_free(struct lag_metrics *l)
{
	if (l == nullptr)
		return;
	stop_survey(l);
	event_free(l->timer);
	mp_buf_release(&l->result);
	free(l);
}

/* ---- the page ------------------------------------------------------------ */

enum family { RECORDS, SECONDS, LOST, RATIO, FAMILIES };

static const struct {
	const char *name, *help;
} family[FAMILIES] = {
    [RECORDS] = {"raftd_reader_lag_records",
	"Offsets between a reader's positions and the ends of its partitions."},
    [SECONDS] = {"raftd_reader_lag_seconds",
	"Age of the oldest record that a reader has not read."},
    [LOST] = {"raftd_reader_lost_records",
	"Records after a reader's positions that were deleted."},
    [RATIO] = {"raftd_reader_retention_ratio",
	"Share of a retention limit that the unread records have used up."},
};

/* Append a label.  Prometheus refuses the whole page if one is not UTF-8. */
static bool
put_label(struct mp_buf *b, const char *key, struct mp_span value)
{
	char text[NAME_MAX_LEN + 1], label[METRIC_LABEL_MAX];

	wire_copy_text(text, sizeof(text), value.p, value.len);
	mp_put_fmt(b, "%s,", metric_label(label, key, text));
	return mp_span_eq(value, text);
}

static bool
put_labels(struct mp_buf *b, const struct lag_series *s)
{
	mp_buf_reset(b);
	if ((s->group.len > 0 && !put_label(b, "group", s->group)) ||
	    !put_label(b, "topic", s->topic) ||
	    !put_label(b, "reader", s->reader))
		return false;
	mp_put_fmt(b, "kind=\"%s\"%c", lag_kind_name(s->is_named), '\0');
	return !b->failed;
}

static void
put_samples(struct mp_buf text[FAMILIES], const char *labels,
    const struct lag_series *s)
{
	metric_u64(
	    &text[RECORDS], family[RECORDS].name, labels, s->lag.records);
	metric_seconds(&text[SECONDS], family[SECONDS].name, labels,
	    s->lag.age_ms * 1000000);
	metric_u64(&text[LOST], family[LOST].name, labels, s->lag.lost);
	if (!s->is_gone)
		mp_put_fmt(&text[RATIO], "%s{%s} %.2f\n", family[RATIO].name,
		    labels, (double)s->lag.percent / 100);
}

static void
put_table(struct mp_span table, struct mp_buf *b)
{
	struct mp_buf text[FAMILIES] = {}, labels = {};
	struct lag_series s;
	uint64_t omitted;
	struct mp_cur c = lag_table_open(table, &omitted);

	while (lag_table_next(&c, &s))
		if (put_labels(&labels, &s))
			put_samples(text, (const char *)labels.data, &s);
		else
			omitted++;
	for (enum family i = 0; i < FAMILIES; i++) {
		metric_begin(b, family[i].name, "gauge", family[i].help);
		mp_put_raw(b, text[i].data, text[i].len);
		b->failed |= text[i].failed;
		mp_buf_release(&text[i]);
	}
	metric_gauge(b, "raftd_readers_omitted",
	    "Number of series that each metric of readers lacks.", omitted);
	mp_buf_release(&labels);
}

void
lag_metrics_put(
    struct lag_metrics *l, struct mp_span reported, struct mp_buf *b)
{
	if (!l->has_streams || !host_leads(l->host)) {
		mp_buf_release(&l->result);
		put_table(reported, b);
		return;
	}
	if (!evtimer_pending(l->timer, nullptr) &&
	    mono_ms() >= l->rest_until_ms)
		begin_survey(l);
	put_table(mp_span(l->result.data, l->result.len), b);
}
