/*
 * load.c - raftsnap load: restore topics from a backup into a running cluster.
 *
 * Each topic is created hidden (raftd/fsm/stream/streamrestore.h), filled and
 * checked.  Then a Kafka topic gets its record, and the groups show the topic.
 * The cluster stores all progress, so a repeated command continues.
 */
#include "raftsnap/restore/load.h"

#include <errno.h>
#include <stdio.h>

#include "raftctl/lib/client/servers/settings.h"
#include "raftctl/lib/kafka/topic_settings.h"
#include "raftctl/lib/program/output/output.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/restore/load_records.h"
#include "raftsnap/restore/load_room.h"
#include "raftsnap/state/open_snapshot.h"

static const struct output_column columns[] = {
    {"TOPIC", "topic"},
    {"GROUPS", "groups"},
    {"PARTITIONS", "partitions"},
    {"RECORDS", "records"},
    {0},
};

/* ---- one group of a topic ------------------------------------------------ */

/* Return a partition of a target.  They are all created and shown together. */
static const struct load_part *
part_in(const struct load_job *j, const struct topic_group *g)
{
	const struct load_part *p = j->part;

	while (p->to != g)
		p++;
	return p;
}

/*
 * Send a command that fails with CONDITION when it is repeated.  The state of
 * the group afterwards shows whether it has had its effect.
 */
static int
change_target(struct load *l, struct load_job *j, struct topic_group *g,
    const char *method, struct mp_buf *params)
{
	const enum wire_status st =
	    topic_call(&l->cluster, g, method, params, CLIENT_IDEMPOTENT, NULL);
	const int status = st == WIRE_OK || st == WIRE_CONDITION
			       ? load_read_target(l, j, g)
			       : load_status(l, st);

	if (status != TOOL_OK || part_in(j, g)->exists)
		return status;
	return load_status(l, topic_fail(&l->cluster, WIRE_CONDITION,
				  "topic '%.*s' was deleted during its restore",
				  (int)j->name.len, j->name.text));
}

static int
create_hidden(struct load *l, struct load_job *j, struct topic_group *g)
{
	uint32_t count = 0;
	struct mp_buf b;

	if (part_in(j, g)->exists)
		return TOOL_OK;
	for (uint32_t i = 0; i < j->parts; i++)
		count += j->part[i].to == g;
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, j->name.text, j->name.len);
	mp_put_array(&b, count);
	for (uint32_t i = 0; i < j->parts; i++)
		if (j->part[i].to == g)
			mp_put_u64(&b, j->part[i].number);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "restore", j->restore);
	mp_put_kv_u64(&b, "retention_ms", 0); /* not the group's limit */
	return change_target(l, j, g, "stream.create", &b);
}

/* Check that each hidden partition has the offsets of the backup. */
static int
check_target(struct load *l, struct load_job *j, struct topic_group *g)
{
	const int status = load_read_target(l, j, g);

	for (uint32_t i = 0; i < j->parts && status == TOOL_OK; i++) {
		const struct load_part *p = &j->part[i];

		if (p->to != g || p->is_done ||
		    (p->exists && p->live.start == load_start(p) &&
			p->live.end == p->end))
			continue;
		return load_status(l,
		    topic_fail(&l->cluster, WIRE_CONDITION,
			"partition %u of topic '%.*s' lost records during its "
			"restore: check the limits of group '%s', delete the "
			"topic, and repeat the command",
			p->number, (int)j->name.len, j->name.text, g->name));
	}
	return status;
}

/* Write the settings of a topic that is not Kafka's, and room for one more. */
static void
put_own_settings(struct mp_buf *b, const struct stream_topic *t)
{
	mp_put_map(b, 5 + t->retention.has_ms + (t->policy.lag_max_ms != 0));
	if (t->retention.has_ms)
		mp_put_kv_u64(b, "retention_ms", t->retention.ms);
	mp_put_kv_u64(b, "retention_bytes", t->retention.bytes);
	mp_put_kv_u64(b, "cleanup", t->policy.cleanup);
	mp_put_kv_u64(b, "lag_ms", t->policy.lag_ms);
	if (t->policy.lag_max_ms != 0)
		mp_put_kv_u64(b, "lag_max_ms", t->policy.lag_max_ms);
	mp_put_kv_u64(b, "tombstone_ms", t->policy.tombstone_ms);
}

/*
 * Return true if a topic has a record, but follows the limits of its group.
 */
static bool
follows_group(const struct load_job *j, const struct stream_topic *t)
{
	return !t->retention.has_ms &&
	       (j->mode != LOAD_REPAIR ||
		   settings_equal(
		       &j->live.layout.settings, &j->saved.layout.settings));
}

/* Give a hidden topic its settings, which also shows it. */
static int
show_target(struct load *l, struct load_job *j, struct topic_group *g)
{
	const struct load_part *p = part_in(j, g);
	struct mp_buf b;
	size_t map_at;

	if (p->is_done)
		return TOOL_OK;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, j->name.text, j->name.len);
	map_at = b.len;
	if (j->saved.rev == 0 || follows_group(j, p->source->topic)) {
		put_own_settings(&b, p->source->topic);
	} else {
		if (j->mode == LOAD_COPY)
			settings_put_options(
			    &b, &j->saved.layout.settings, 0, 0);
		else
			settings_put_change(&b, &j->live.layout.settings,
			    j->live.rev, j->live.id,
			    p->source->topic->retention.has_ms);
		if (!b.failed)
			b.data[map_at]++; /* the size of a short map */
	}
	mp_put_kv_u64(&b, "restore", j->restore);
	return change_target(l, j, g, "stream.configure", &b);
}

/* ---- one topic ----------------------------------------------------------- */

static bool
has_own_groups(const struct load_job *j)
{
	for (const struct load_part *p = j->part; p < j->part + j->parts; p++)
		if (p->to != NULL && (p->number >= j->live.layout.parts ||
					 partition_record_group(&j->live.layout,
					     p->number) != p->to->id))
			return false;
	return true;
}

/* Write the transaction that creates the record, as raftd-kafka does. */
static void
put_creation(struct load *l, const struct load_job *j,
    const struct mp_buf *text, struct mp_buf *b)
{
	const struct mp_span name = load_span(&j->name);
	struct topic_group *g;
	uint32_t groups = 0;

	STAILQ_FOREACH (g, &l->cluster.groups, link)
		groups += g->is_streams;
	own_keys_begin(b, 1 + groups);
	own_keys_if(b, own_keys_topic(name), 0);
	STAILQ_FOREACH (g, &l->cluster.groups, link)
		if (g->is_streams)
			own_keys_if(b, own_keys_removed(g->id, name), 0);
	own_keys_then(b, 1);
	own_keys_put(b, own_keys_topic(name), text->data, text->len);
	b->failed |= text->failed;
}

/* Make Kafka clients use the restored partitions. */
static enum wire_status
write_record(struct load *l, struct load_job *j)
{
	const struct mp_span name = load_span(&j->name);
	const struct partition_record no_notes = {.groups = 0};
	struct topic_cluster *c = &l->cluster;
	enum wire_status st;
	struct mp_buf text, b;

	if (has_own_groups(j))
		return WIRE_OK;
	load_put_record(l, j, &text);
	if (j->mode == LOAD_REPAIR)
		own_keys_change_topic(&b, name, j->live.rev, &no_notes, &text);
	else
		put_creation(l, j, &text, &b);
	mp_buf_release(&text);
	st = topic_txn(c, &b, NULL);
	if (st == WIRE_OK)
		st = topic_read_record(c, name, &j->live);
	if (st == WIRE_CONDITION || (st == WIRE_OK && !has_own_groups(j)))
		return topic_fail(c, WIRE_BUSY,
		    "a client has created, changed or deleted topic '%.*s' "
		    "during its restore: repeat the command",
		    (int)name.len, (const char *)name.p);
	return st;
}

static bool
adds_bytes(const struct load_job *j, const struct topic_group *g)
{
	for (const struct load_part *p = j->part; p < j->part + j->parts; p++)
		if (p->to == g && p->final_bytes > 0)
			return true;
	return false;
}

static int
fill_topic(struct load *l, struct load_job *j)
{
	bool is_done = true, grows[PARTITION_GROUPS_MAX] = {false};
	int status = TOOL_OK;

	l->has_begun = true;
	for (unsigned i = 0; i < j->targets && status == TOOL_OK; i++) {
		grows[i] = adds_bytes(j, j->target[i]);
		status = create_hidden(l, j, j->target[i]);
	}
	meter_begin("load", 0);
	for (uint32_t i = 0; i < j->parts && status == TOOL_OK; i++)
		if (j->part[i].to != NULL && !j->part[i].is_done) {
			is_done = false;
			status = load_records(l, j, &j->part[i]);
		}
	meter_end();
	for (unsigned i = 0; i < j->targets && status == TOOL_OK; i++) {
		status = check_target(l, j, j->target[i]);
		if (status == TOOL_OK && grows[i])
			status = load_check_room(l, j->target[i]);
	}
	return status == TOOL_OK && !is_done ? load_positions(l, j) : status;
}

/* The offsets that a topic has in the backup, without its gaps. */
struct record_count {
	uint64_t saved;
	uint64_t present; /* those that the cluster has, too */
};

static struct record_count
count_records(const struct load_job *j)
{
	struct record_count n = {0, 0};

	for (const struct load_part *p = j->part; p < j->part + j->parts; p++) {
		const struct stream_part *s = p->source;
		const struct offset_gaps gaps = load_gaps(p);
		uint64_t start, end;

		if (p->to == NULL || s == NULL)
			continue;
		start = p->live.start > s->start ? p->live.start : s->start;
		end = p->live.end < s->end ? p->live.end : s->end;
		n.saved += offset_gaps_count(&gaps, s->start, s->end);
		n.present += offset_gaps_count(&gaps, start, end);
	}
	return n;
}

static json_t *
job_json(const struct load_job *j, struct record_count n)
{
	json_t *row = json_object(), *groups = json_array();
	json_int_t parts = 0;

	for (unsigned i = 0; i < j->targets; i++)
		(void)json_array_append_new(
		    groups, json_string(j->target[i]->name));
	for (const struct load_part *p = j->part; p < j->part + j->parts; p++)
		parts += p->to != NULL;
	(void)output_set_bytes(row, "topic", load_span(&j->name), OUTPUT_AUTO);
	(void)json_object_update_new(
	    row, json_pack("{s:o, s:I, s:I, s:b}", "groups", groups,
		     "partitions", parts, "records", (json_int_t)n.present,
		     "ok", n.present == n.saved));
	return row;
}

/*
 * Print the result for a complete topic.  Its limits apply from the moment at
 * which it is shown, and that moment may have been in an earlier run.
 */
static void
report_topic(struct load *l, const struct load_job *j, bool was_done,
    struct output_table *table)
{
	const struct record_count n = count_records(j);

	output_record(table, job_json(j, n));
	if (n.present == n.saved)
		return;
	l->is_partial = true;
	fprintf(stderr,
	    "raftsnap: topic '%.*s' lacks %llu of the %llu records of the "
	    "backup: %s\n",
	    (int)j->name.len, j->name.text,
	    (unsigned long long)(n.saved - n.present),
	    (unsigned long long)n.saved,
	    was_done ? "they were deleted after an earlier restore; delete the "
		       "topic and repeat the command, or use --topic with --as"
		     : "its own limits have deleted the oldest ones");
}

static int
load_topic(struct load *l, struct load_job *j)
{
	int status = fill_topic(l, j);

	if (status == TOOL_OK && j->saved.rev != 0 && j->mode != LOAD_COPY)
		status = load_status(l, write_record(l, j));
	for (unsigned i = 0; i < j->targets && status == TOOL_OK; i++) {
		status = show_target(l, j, j->target[i]);
		if (status == TOOL_OK && !part_in(j, j->target[i])->is_done)
			status =
			    load_status(l, topic_fail(&l->cluster, WIRE_BUSY,
					       "group '%s' has not "
					       "completed the restore",
					       j->target[i]->name));
	}
	if (status == TOOL_OK && j->mode == LOAD_COPY)
		fprintf(stderr,
		    "raftsnap: Kafka clients do not see the restored topic "
		    "'%.*s', because other groups have one with this name\n",
		    (int)j->name.len, j->name.text);
	return status;
}

/* ---- the command --------------------------------------------------------- */

static void
note_group_limits(const struct load *l)
{
	for (const struct source_group *g = l->source.groups; g != NULL;
	     g = g->next) {
		const struct stream_retention *r = &g->fsm->retention;
		char keep[40] = "", size[40] = "";

		if (!g->is_selected || (r->ms == 0 && r->bytes == 0))
			continue;
		if (r->ms != 0)
			(void)snprintf(keep, sizeof(keep), " --keep %llums",
			    (unsigned long long)r->ms);
		if (r->bytes != 0)
			(void)snprintf(size, sizeof(size), " --keep-size %llu",
			    (unsigned long long)r->bytes);
		fprintf(stderr,
		    "raftsnap: to give the group its former limits, run "
		    "'raftctl group keep%s%s %s'\n",
		    keep, size, l->into != NULL ? l->into->name : g->name);
	}
}

/* Return the size limit that show_target() gives a partition, or 0. */
static uint64_t
own_limit(const struct load_job *j, const struct load_part *p)
{
	const struct topic_settings *s = j->mode == LOAD_REPAIR
					     ? &j->live.layout.settings
					     : &j->saved.layout.settings;

	if (j->saved.rev == 0)
		return p->source->topic->retention.bytes;
	return s->cleanup != CLEANUP_COMPACT ? s->retention_bytes : 0;
}

/* Only warn: a full partition exceeds its limit by up to a segment anyway. */
static void
warn_of_own_limit(const struct load_job *j)
{
	for (const struct load_part *p = j->part; p < j->part + j->parts; p++) {
		const uint64_t limit = p->final_bytes > 0 ? own_limit(j, p) : 0;

		if (limit == 0 || p->final_bytes <= limit)
			continue;
		fprintf(stderr,
		    "raftsnap: the size limit of topic '%.*s' may delete its "
		    "oldest records: partition %u needs %llu bytes, and the "
		    "limit is %llu\n",
		    (int)j->name.len, j->name.text, p->number,
		    (unsigned long long)p->final_bytes,
		    (unsigned long long)limit);
		return;
	}
}

/* Check the size limits of all groups and topics before the first change. */
static int
check_sizes(struct load *l)
{
	struct topic_group *g;
	int status = TOOL_OK;

	for (struct load_job *j = l->jobs; j != NULL; j = j->next)
		for (uint32_t i = 0; i < j->parts && status == TOOL_OK; i++)
			status = load_measure(l, j, &j->part[i]);
	STAILQ_FOREACH (g, &l->cluster.groups, link) {
		const struct load_job *j = l->jobs;

		while (j != NULL && !adds_bytes(j, g))
			j = j->next;
		if (j != NULL && status == TOOL_OK)
			status = load_check_room(l, g);
	}
	for (const struct load_job *j = l->jobs; j != NULL && status == TOOL_OK;
	     j = j->next)
		warn_of_own_limit(j);
	return status;
}

/* Restore the offsets in the topics of other groups, which may be in use. */
static int
load_other_offsets(struct load *l)
{
	int status = TOOL_OK;

	for (struct load_job *j = l->jobs; j != NULL && status == TOOL_OK;
	     j = j->next)
		if (j->offsets_from != NULL)
			status = load_positions(l, j);
	return status;
}

static int
load_topics(struct load *l)
{
	struct output_table table;
	int status = TOOL_OK;

	output_begin(
	    &table, snaptool.json ? OUTPUT_JSON : OUTPUT_DEFAULT, columns);
	for (struct load_job *j = l->jobs; j != NULL && status == TOOL_OK;
	     j = j->next) {
		bool was_done;

		if (j->targets == 0)
			continue;
		was_done = part_in(j, j->target[0])->is_done;
		status = snaptool_signal == 0 ? load_topic(l, j) : TOOL_IO;
		if (status == TOOL_OK)
			report_topic(l, j, was_done, &table);
	}
	output_end(&table);
	if (status == TOOL_OK && l->source.topic == NULL)
		note_group_limits(l);
	return status == TOOL_OK && l->is_partial ? TOOL_NO : status;
}

/* Connect, or connect again to see the current groups. */
static int
open_cluster(struct load *l)
{
	struct client_config config = {
	    .endpoints = snaptool.server, .seeks_leader = true};
	struct topic_cluster *c = &l->cluster;
	const char *usual = NULL;
	enum wire_status st;
	const int status = download_default(&usual);

	if (status != TOOL_OK)
		return status;
	if (config.endpoints == NULL)
		config.endpoints = usual;
	config.cluster_id = settings_get("RAFT_CLUSTER_ID");
	topic_cluster_close(c);
	st = topic_cluster_open(c, &config, (uint32_t)snaptool.timeout_ms);
	if (st == WIRE_OK && !c->has_all_groups)
		st = topic_fail(c, WIRE_DENIED,
		    "this client may not list the groups: 'load' needs the "
		    "right to write all keys of all groups");
	if (st == WIRE_OK && snaptool.into != NULL)
		st = topic_find_group(c, snaptool.into, &l->into);
	if (st == WIRE_OK && l->into != NULL && !l->into->is_streams)
		st = topic_fail(
		    c, WIRE_USAGE, "'%s' is not a stream group", snaptool.into);
	return load_status(l, st);
}

static int
read_backup(struct load *l, const char *file)
{
	struct tool_input in;
	int status;

	/* Read all groups, although --group may select one. */
	snaptool.group = NULL;
	status = snaptool_open_whole(file, &in);
	if (status == TOOL_OK && !in.is_backup)
		status = snaptool_fail(-EINVAL, in.name,
		    "not a backup: 'load' needs the output of 'raftsnap save "
		    "--streams'");
	if (status == TOOL_OK)
		status = source_read(&l->source, &in);
	snaptool_close(&in);
	return status;
}

static bool
is_name(const char *name)
{
	return name == NULL ||
	       (name[0] != '\0' && strlen(name) <= STREAM_TOPIC_LEN_MAX);
}

static const char *
check_options(void)
{
	if (snaptool.topic == NULL && snaptool.group == NULL)
		return "'load' requires --topic or --group";
	if (snaptool.as != NULL && snaptool.topic == NULL)
		return "--as requires --topic: to rename a group, use --into";
	if (!is_name(snaptool.topic) || !is_name(snaptool.as))
		return "the name of a topic has 1 to 255 bytes";
	if (snaptool.dir != NULL || snaptool.all || snaptool.newest ||
	    snaptool.member[0] != NULL)
		return "'load' accepts none of --dir, --all, --streams, "
		       "--newest and --member";
	return NULL;
}

int
snapcmd_load(int argc, char **argv)
{
	struct load l = {
	    .source = {.topic = snaptool.topic, .group = snaptool.group}};
	const char *why = check_options();
	int status;

	if (why != NULL)
		fprintf(stderr, "raftsnap: %s\n", why);
	if (why != NULL || argc != 1)
		return TOOL_USAGE;
	if (snaptool.as != NULL && strcmp(snaptool.as, snaptool.topic) == 0)
		snaptool.as = NULL;
	/* Check the cluster first, because reading the backup takes time. */
	status = open_cluster(&l);
	if (status == TOOL_OK)
		status = read_backup(&l, argv[0]);
	if (status == TOOL_OK)
		status = open_cluster(&l);
	if (status == TOOL_OK)
		status = load_plan(&l);
	if (status == TOOL_OK)
		status = check_sizes(&l);
	if (status == TOOL_OK)
		status = load_other_offsets(&l);
	if (status == TOOL_OK)
		status = load_topics(&l);
	load_release_jobs(&l);
	source_release(&l.source);
	topic_cluster_close(&l.cluster);
	return status;
}
