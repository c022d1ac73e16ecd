/*
 * lag_report.c - measure the lag of consumer groups, for the metrics of raftd.
 */
#include "raftd/kafka/consumers/lag_report.h"

#include <stdlib.h>
#include <sys/param.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/lag/lag_survey.h"
#include "raftctl/lib/lag/lag_table.h"
#include "raftd/kafka/kafka.h"

/* Within these bounds, surveys run for a fiftieth of the time. */
constexpr uint64_t PAUSE_FACTOR = 50;
constexpr uint64_t PAUSE_MIN_NS = 5000 * TIMER_MS;
constexpr uint64_t PAUSE_MAX_NS = 60000 * TIMER_MS;

struct lag_work {
	struct lag_survey survey;
	struct lag_table table;
	uint64_t began_ns;
	unsigned next; /* index of the next home in cluster.streams */
};

static bool
is_local(const struct streams *s)
{
	return s != nullptr && !s->is_deleted && s->has_replica &&
	       s->leader != -1;
}

static bool
has_replica_on(const struct streams *s, int32_t node)
{
	for (unsigned i = 0; i < s->replicas; i++)
		if (s->replica[i].node == node)
			return true;
	return false;
}

static bool
wants_cb(uint32_t home, uint32_t group, void *ctx)
{
	const struct kafka *k = ctx;
	const struct streams *offsets = cluster_streams(k, home);
	const struct streams *records = cluster_streams(k, group);

	return home != group && is_local(offsets) && is_local(records) &&
	       (records->leader == k->cluster.self ||
		   !has_replica_on(offsets, records->leader));
}

static void
add_row_cb(const struct lag_row *row, void *ctx)
{
	const struct kafka *k = ctx;

	lag_table_add(row, &k->lag.work->table);
}

static const char *
name_cb(uint32_t group, void *ctx)
{
	const struct streams *s = cluster_streams(ctx, group);

	return s != nullptr ? s->name : "";
}

/* Begin with the next group whose offsets matter.  Return false at the end. */
static bool
begin_home(struct kafka *k, struct lag_work *w)
{
	const struct cluster *c = &k->cluster;

	while (w->next < c->groups) {
		const uint32_t home = c->streams[w->next++].group;

		for (unsigned i = 0; i < c->groups; i++)
			if (wants_cb(home, c->streams[i].group, k)) {
				lag_survey_begin(&w->survey, home);
				return true;
			}
	}
	return false;
}

static void
free_work(struct lag_report *l)
{
	lag_survey_release(&l->work->survey);
	lag_table_release(&l->work->table);
	free(l->work);
	l->work = nullptr;
}

static void
end_survey(struct kafka *k)
{
	struct lag_report *l = &k->lag;
	const uint64_t now = process_now(&k->process);
	const uint64_t pause_ns = (now - l->work->began_ns) * PAUSE_FACTOR;

	mp_buf_release(&l->table);
	lag_table_move(&l->work->table, &l->table, name_cb, k);
	if (l->table.failed)
		mp_buf_release(&l->table);
	l->due_ns = now + MAX(PAUSE_MIN_NS, MIN(pause_ns, PAUSE_MAX_NS));
	free_work(l);
}

static own_call_cb on_reply;

static void
continue_survey(struct kafka *k)
{
	struct lag_work *w = k->lag.work;
	struct lag_call call;

	w->survey.now_ms = process_wall_ms(&k->process);
	while (!k->process.is_draining) {
		if (!lag_survey_next(&w->survey, &call)) {
			if (!begin_home(k, w))
				break;
		} else if (own_call_run(&k->lag.call, k, call.group,
			       call.method, &call.params, CLIENT_READ,
			       on_reply)) {
			return;
		} else {
			lag_survey_fail(&w->survey);
		}
	}
	end_survey(k);
}

static void
on_reply(struct kafka *k, struct own_call *, const struct client_reply *r)
{
	if (r->status == WIRE_OK)
		(void)lag_survey_take(&k->lag.work->survey, r->result);
	else
		lag_survey_fail(&k->lag.work->survey);
	continue_survey(k);
}

void
lag_report_poll(struct kafka *k)
{
	struct lag_report *l = &k->lag;
	const uint64_t now = process_now(&k->process);

	if (!l->is_wanted || l->work != nullptr || now < l->due_ns)
		return;
	l->work = calloc(1, sizeof(*l->work));
	if (l->work == nullptr)
		return;
	l->work->began_ns = now;
	l->work->survey = (struct lag_survey){.wants_cb = wants_cb,
	    .row_cb = add_row_cb,
	    .ctx = k,
	    .needs_layouts = true};
	continue_survey(k);
}

void
lag_report_close(struct lag_report *l)
{
	if (l->work != nullptr)
		free_work(l);
	mp_buf_release(&l->table);
}
