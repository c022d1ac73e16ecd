/*
 * check_readers.c - warn of readers that retention overtakes, for `doctor`.
 */
#include "raftctl/command/inspect/checks/check_readers.h"

#include <inttypes.h>

#include "raftctl/command/readers/merge_rows.h"
#include "raftctl/command/readers/run_survey.h"
#include "raftctl/command/topics/find_topic.h"
#include "raftctl/lib/base/text/jsontext.h"

constexpr uint32_t CALL_MS = 2000;
constexpr unsigned NAMED_MAX = 10; /* further readers are only counted */

struct reader_check {
	struct findings *findings;
	unsigned count;
};

static void
name_reader(struct findings *f, const struct lag_row *row, const struct lag *l)
{
	const char *kind = row->is_named ? "reader" : "consumer group";
	char reader[TOPIC_NAME_MAX + 1], topic[TOPIC_NAME_MAX + 1];
	char age[AGE_TEXT_MAX];

	wire_copy_text(reader, sizeof(reader), row->reader.p, row->reader.len);
	wire_copy_text(topic, sizeof(topic), row->topic.p, row->topic.len);
	if (l->lost > 0)
		add_finding(f, "lag", true,
		    "%s '%s' has missed %" PRIu64 " deleted record%s of topic "
		    "'%s'; let it continue, or raise the limit with 'raftctl "
		    "topic set'",
		    kind, reader, l->lost, l->lost > 1 ? "s" : "", topic);
	else
		add_finding(f, "lag", true,
		    "%s '%s' is %s behind in topic '%s', and its unread "
		    "records "
		    "have reached %" PRIu64 "%% of a retention limit; let it "
		    "catch up, or raise the limit with 'raftctl topic set'",
		    kind, reader, age_text(l->age_ms, age), topic, l->percent);
}

/* Keep only the sum of a row, so that wide topics need no more memory. */
static void
keep_sum_cb(const struct lag_row *row, void *rows)
{
	struct lag_position sum = {.lag = lag_sum(row)};
	struct lag_row brief = *row;

	brief.position = &sum;
	brief.count = 1;
	kept_rows_add(rows, &brief);
}

static void
check_row_cb(const struct lag_row *row, void *ctx)
{
	struct reader_check *check = ctx;
	const struct lag sum = lag_sum(row);
	const enum lag_state state = lag_judge(&sum, row->idle_ms);

	if ((state == LAG_AT_RISK || state == LAG_OVERTAKEN) &&
	    check->count++ < NAMED_MAX)
		name_reader(check->findings, row, &sum);
}

static bool
is_ready(json_t *status)
{
	return json_is_true(json_object_get(status, "ready"));
}

/* Return true if a replica of a stream group serves reads; 0: of any. */
static bool
serves_streams(json_t *replicas, uint32_t group)
{
	for (size_t i = 0; i < json_array_size(replicas); i++) {
		json_t *status = json_array_get(replicas, i);
		const char *kind =
		    json_string_value(json_object_get(status, "kind"));

		if ((group == 0 || jsontext_u64(status, "group") == group) &&
		    is_ready(status) && kind != nullptr &&
		    strcmp(kind, REGISTRY_STREAMS) == 0)
			return true;
	}
	return false;
}

static void
check_result(
    struct findings *f, const struct topic_cluster *c, enum wire_status st)
{
	if (st != WIRE_OK && st != WIRE_DENIED && st != WIRE_METHOD)
		add_finding(f, "lag", true,
		    NOT_CHECKED "the lag of readers: %s", c->error.message);
}

/* Check the groups that work.  Other findings report those that are down. */
static void
check_homes(struct topic_cluster *c, struct findings *f, json_t *replicas)
{
	struct reader_check check = {f, 0};
	struct kept_rows rows = {};
	struct lag_survey survey = {
	    .row_cb = keep_sum_cb, .ctx = &rows, .needs_layouts = true};
	struct topic_group *g;

	STAILQ_FOREACH (g, &c->groups, link)
		if (!serves_streams(replicas, g->id))
			(void)lag_survey_give_up(&survey, g->id);
	STAILQ_FOREACH (g, &c->groups, link)
		if (serves_streams(replicas, g->id))
			check_result(f, c, run_survey(c, &survey, g));
	kept_rows_merge(&rows, check_row_cb, &check);
	if (rows.lacks_memory)
		check_result(f, c, topic_fail_memory(c));
	if (check.count > NAMED_MAX)
		add_finding(f, "lag", true,
		    "retention threatens or has overtaken %u more reader%s; "
		    "see 'raftctl topic show'",
		    check.count - NAMED_MAX,
		    check.count > NAMED_MAX + 1 ? "s" : "");
	lag_survey_release(&survey);
}

void
check_readers(const struct cli *cli, struct findings *f,
    const struct member_answers *s, json_t *replicas)
{
	struct topic_group *selected;
	struct topic_cluster c;
	enum wire_status st;
	bool has_registry = false;

	for (unsigned i = 0; i < s->count; i++)
		has_registry |= is_ready(s->rows[i].status);
	if (!has_registry || !serves_streams(replicas, 0))
		return;
	st = open_topics(cli, (uint32_t)cli_request_ms(CALL_MS), &c, &selected);
	check_result(f, &c, st);
	if (st == WIRE_OK)
		check_homes(&c, f, replicas);
	topic_cluster_close(&c);
}
