/*
 * load_plan.c - decide which partitions raftsnap load restores, and where.
 */
#include "raftsnap/restore/load_plan.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/kafka/topic_settings.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftd/fsm/stream/state/streamgaps.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"

#define NAME(key) (int)(key).len, (key).text

int
load_status(struct load *l, enum wire_status st)
{
	char text[WIRE_ERROR_TEXT_MAX];

	if (st == WIRE_OK)
		return TOOL_OK;
	meter_hide();
	fprintf(
	    stderr, "raftsnap: %s\n", wire_error_text(&l->cluster.error, text));
	/* A repeated command finds out what was applied. */
	if (st == WIRE_UNKNOWN || st == WIRE_SESSION)
		return TOOL_BUSY;
	if (st == WIRE_TOO_LARGE)
		return TOOL_CONFIG;
	return st == WIRE_CONDITION ? TOOL_CREATE : wire_status_info(st)->exit;
}

/* Say why the backup cannot replace a topic, or return NULL if it can. */
static const char *
explain_lack(const struct load *l, const struct load_job *j)
{
	for (uint32_t i = 0; i < j->saved.layout.parts; i++)
		if (source_group(&l->source,
			partition_record_group(&j->saved.layout, i)) == NULL)
			return "lacks a stream group with its records";
	for (const struct load_part *p = j->part; p < j->part + j->parts; p++)
		if (p->source != NULL && stream_bytes(p->source) > 0)
			return NULL;
	return "has no records for it";
}

static int
fail_exists(struct load *l, const struct load_job *j)
{
	const char *lack = explain_lack(l, j);

	if (lack != NULL)
		return load_status(
		    l, topic_fail(&l->cluster, WIRE_CONDITION,
			   "topic '%.*s' already exists, and the backup %s: "
			   "use another backup%s",
			   NAME(j->name), lack,
			   l->source.topic != NULL ? "" : " or group"));
	return load_status(
	    l, topic_fail(&l->cluster, WIRE_CONDITION,
		   "topic '%.*s' already exists: delete it with 'raftctl topic "
		   "rm', or use %s",
		   NAME(j->name),
		   l->source.topic != NULL ? "--as" : "another group"));
}

/* ---- topics of the backup ------------------------------------------------ */

static void
free_job(struct load_job *j)
{
	topic_record_release(&j->saved);
	topic_record_release(&j->live);
	free(j->part);
	free(j);
}

void
load_release_jobs(struct load *l)
{
	while (l->jobs != NULL) {
		struct load_job *j = l->jobs;

		l->jobs = j->next;
		free_job(j);
	}
}

static int
read_saved_record(struct load *l, struct mp_span name, struct topic_record *r)
{
	struct topic_key k;
	const int status = source_get(&l->source, own_keys_topic(name), &k);

	*r = (struct topic_record){.rev = k.rev, .id = k.create_rev};
	if (status != TOOL_OK || k.rev == 0 ||
	    partition_record_read(k.value, &r->layout) == 0)
		return status;
	return snaptool_fail(
	    -EBADMSG, l->source.name, "the record of a topic is invalid");
}

/* Add a job with room for its partitions.  Take ownership of the record. */
static struct load_job *
add_job(struct load *l, struct mp_span name, struct topic_record *saved,
    uint32_t parts)
{
	uint64_t origin[] = {l->source.hash, digest_of(name.p, name.len).lo};
	struct load_job *j = calloc(1, sizeof(*j));

	if (j == NULL) {
		topic_record_release(saved);
		return NULL;
	}
	j->saved = *saved;
	j->old_name = own_key_add(own_key(""), name);
	j->name = snaptool.as != NULL ? own_key(snaptool.as) : j->old_name;
	j->restore = digest_of_u64(origin, 2).lo >> 1;
	j->part = calloc(parts, sizeof(*j->part));
	*l->last = j;
	l->last = &j->next;
	return j->part != NULL ? j : NULL;
}

static int
add_plain_job(
    struct load *l, const struct source_group *g, const struct stream_topic *t)
{
	struct topic_record none = {.rev = 0};
	struct load_job *j =
	    add_job(l, mp_span(t->name, t->len), &none, t->parts);

	if (j == NULL)
		return snaptool_fail(-ENOMEM, l->source.name, NULL);
	j->restore ^= g->id; /* another group can have the same name */
	for (; j->parts < t->parts; j->parts++)
		j->part[j->parts] =
		    (struct load_part){.number = t->part[j->parts]->number,
			.from_id = g->id,
			.from = g,
			.source = t->part[j->parts]};
	return TOOL_OK;
}

/* Return true if the backup was made during a restore of this Kafka topic. */
static bool
is_incomplete(
    const struct load *l, struct mp_span name, const struct topic_record *saved)
{
	for (const struct source_group *g = l->source.groups; g != NULL;
	     g = g->next) {
		const struct stream_topic *t = stream_topic(g->fsm, name);

		if (t != NULL && t->is_hidden &&
		    topic_record_has_group(saved, g->id))
			return true;
	}
	return false;
}

/* Add the partitions that are in the group `only`, or all if it is NULL. */
static int
add_kafka_job(struct load *l, struct mp_span name, struct topic_record *saved,
    const struct source_group *only)
{
	struct load_job *j;

	if (is_incomplete(l, name, saved)) {
		fprintf(stderr,
		    "raftsnap: skipping topic '%.*s', which was being restored "
		    "during the backup: use an earlier backup\n",
		    (int)name.len, (const char *)name.p);
		l->is_partial = true;
		topic_record_release(saved);
		return TOOL_OK;
	}
	j = add_job(l, name, saved, saved->layout.parts);
	if (j == NULL)
		return snaptool_fail(-ENOMEM, l->source.name, NULL);
	for (uint32_t i = 0; i < j->saved.layout.parts; i++) {
		const uint32_t id = partition_record_group(&j->saved.layout, i);
		const struct source_group *g = source_group(&l->source, id);

		if (only != NULL && g != only)
			continue;
		j->part[j->parts++] = (struct load_part){.number = i,
		    .from_id = id,
		    .from = g,
		    .source = g != NULL
				  ? stream_part(stream_topic(g->fsm, name), i)
				  : NULL};
	}
	return TOOL_OK;
}

static const struct source_group *
selected_group(const struct load *l)
{
	const struct source_group *g = l->source.groups;

	while (g != NULL && !g->is_selected)
		g = g->next;
	return g;
}

static int
find_plain_topic(struct load *l, struct mp_span name)
{
	const struct source_group *found = NULL;
	char why[400];

	for (const struct source_group *g = l->source.groups; g != NULL;
	     g = g->next) {
		const struct stream_topic *t = stream_topic(g->fsm, name);

		if (t == NULL || t->is_hidden ||
		    (l->source.group != NULL && !g->is_selected))
			continue;
		if (found != NULL) {
			fprintf(stderr,
			    "raftsnap: groups '%s' and '%s' of the backup both "
			    "have this topic: select one with -g\n",
			    g->name, found->name);
			return TOOL_USAGE;
		}
		found = g;
	}
	if (found != NULL)
		return add_plain_job(l, found, stream_topic(found->fsm, name));
	(void)snprintf(why, sizeof(why),
	    "no stream group of the backup has a topic '%s'; for a topic of a "
	    "key-value group, see raftkit-backup(7)",
	    l->source.topic);
	return snaptool_fail(-ENOENT, l->source.name, why);
}

static int
add_named_topic(struct load *l)
{
	const struct mp_span name =
	    mp_span(l->source.topic, strlen(l->source.topic));
	const struct source_group *g = selected_group(l);
	struct topic_record saved;
	const int status = read_saved_record(l, name, &saved);

	if (status == TOOL_OK && saved.rev != 0 &&
	    (g == NULL || topic_record_has_group(&saved, g->id)))
		return add_kafka_job(l, name, &saved, NULL);
	topic_record_release(&saved);
	return status == TOOL_OK ? find_plain_topic(l, name) : status;
}

static bool
has_positions_in(const struct source_group *g, struct mp_span topic)
{
	for (uint32_t i = 0; i < g->fsm->readers; i++) {
		const struct stream_reader *r = g->fsm->reader[i];

		for (uint32_t k = 0; k < r->positions; k++)
			if (stream_compare(topic, r->position[k]->data,
				r->position[k]->topic_len) == 0)
				return true;
	}
	return false;
}

/* Add a job for the offsets that a group has stored for another's topic. */
static int
add_offsets_job(struct load *l, struct mp_span name, struct topic_record *saved,
    const struct source_group *g)
{
	struct load_job *j = add_job(l, name, saved, 1);

	if (j == NULL)
		return snaptool_fail(-ENOMEM, l->source.name, NULL);
	j->offsets_from = g;
	return TOOL_OK;
}

static int
add_record_cb(struct mp_span name, void *ctx)
{
	struct load *l = ctx;
	const struct source_group *g = selected_group(l);
	struct topic_record saved;
	const int status = read_saved_record(l, name, &saved);

	if (status == TOOL_OK && topic_record_has_group(&saved, g->id))
		return add_kafka_job(l, name, &saved, g);
	/* While the group exists, it has its offsets, or they were deleted. */
	if (status == TOOL_OK &&
	    topic_group_by_id(&l->cluster, g->id) == NULL &&
	    has_positions_in(g, name))
		return add_offsets_job(l, name, &saved, g);
	topic_record_release(&saved);
	return status;
}

/* Add a topic of the selected group, unless it is Kafka's or was deleted. */
static int
add_unrecorded(
    struct load *l, const struct source_group *g, const struct stream_topic *t)
{
	const struct mp_span name = mp_span(t->name, t->len);
	struct topic_record saved;
	struct topic_key note;
	int status = read_saved_record(l, name, &saved);
	const bool is_kafka = topic_record_has_group(&saved, g->id);

	topic_record_release(&saved);
	if (status != TOOL_OK || is_kafka || t->is_hidden)
		return status;
	status = source_get(&l->source, own_keys_removed(g->id, name), &note);
	if (status != TOOL_OK || (note.rev != 0 && note.value.len == 0))
		return status;
	return add_plain_job(l, g, t);
}

static int
add_jobs(struct load *l)
{
	const struct source_group *g = selected_group(l);
	char why[160];
	int status;

	l->last = &l->jobs;
	if (g == NULL && l->source.group != NULL) {
		(void)snprintf(why, sizeof(why),
		    "the backup has no stream group '%.40s'; for a key-value "
		    "group, see raftkit-backup(7)",
		    l->source.group);
		return snaptool_fail(-ENOENT, l->source.name, why);
	}
	if (g == NULL || l->source.topic != NULL)
		return add_named_topic(l);
	status = source_each_record(&l->source, add_record_cb, l);
	for (uint32_t i = 0; i < g->fsm->topics && status == TOOL_OK; i++)
		status = add_unrecorded(l, g, g->fsm->topic[i]);
	return status;
}

/* ---- targets ------------------------------------------------------------- */

static int
compare_number(const void *key, const void *part)
{
	const uint64_t a = *(const uint64_t *)key;
	const uint64_t b = ((const struct load_part *)part)->number;

	return (a > b) - (a < b);
}

struct load_part *
load_find_part(const struct load_job *j, uint64_t number)
{
	return bsearch(
	    &number, j->part, j->parts, sizeof(j->part[0]), compare_number);
}

/* Return the group that a partition would go to, or NULL. */
static struct topic_group *
target_of(struct load *l, const struct load_part *p)
{
	struct topic_group *g = l->into;

	if (g == NULL && p->from != NULL &&
	    topic_find_group(&l->cluster, p->from->name, &g) != WIRE_OK)
		return NULL;
	return g != NULL && g->is_streams ? g : NULL;
}

static void
list_targets(struct load_job *j)
{
	j->targets = 0;
	for (uint32_t i = 0; i < j->parts; i++) {
		unsigned k = 0;

		while (k < j->targets && j->target[k] != j->part[i].to)
			k++;
		if (k == j->targets && j->part[i].to != NULL)
			j->target[j->targets++] = j->part[i].to;
	}
}

/* Read a target.  Set *is_foreign if another topic there has the name. */
static enum wire_status
read_parts(
    struct load *l, struct load_job *j, struct topic_group *g, bool *is_foreign)
{
	struct topic_listing t;
	enum wire_status st =
	    topic_describe(&l->cluster, g, load_span(&j->name), &t);

	*is_foreign = t.name.len > 0 && t.restore != j->restore;
	for (uint32_t i = 0; i < j->parts; i++)
		if (j->part[i].to == g) {
			j->part[i].exists = j->part[i].is_done = false;
			j->part[i].live = (struct topic_part){.end = 0};
		}
	while (st == WIRE_OK && !*is_foreign && t.parts > 0) {
		struct topic_part live;
		struct load_part *p;

		st = topic_next_part(&l->cluster, &t, &live);
		p = st == WIRE_OK ? load_find_part(j, live.number) : NULL;
		if (p == NULL || p->to != g) {
			*is_foreign = t.is_hidden;
			continue;
		}
		p->live = live;
		p->exists = true;
		p->is_done = !t.is_hidden;
	}
	return st;
}

int
load_read_target(struct load *l, struct load_job *j, struct topic_group *g)
{
	uint32_t wanted = 0, found = 0;
	bool is_foreign;
	const enum wire_status st = read_parts(l, j, g, &is_foreign);

	if (st != WIRE_OK)
		return load_status(l, st);
	for (uint32_t i = 0; i < j->parts; i++) {
		wanted += j->part[i].to == g;
		found += j->part[i].to == g && j->part[i].exists;
	}
	return is_foreign || (found > 0 && found < wanted) ? fail_exists(l, j)
							   : TOOL_OK;
}

static bool
is_same_topic(const struct load_job *j)
{
	return j->saved.id != 0 && j->live.id == j->saved.id &&
	       snaptool.as == NULL;
}

/* Return true if the topic in the cluster lost this partition with a group. */
static bool
is_lost(
    const struct load *l, const struct load_job *j, const struct load_part *p)
{
	return is_same_topic(j) && p->number < j->live.layout.parts &&
	       partition_record_group(&j->live.layout, p->number) ==
		   p->from_id &&
	       topic_group_by_id(&l->cluster, p->from_id) == NULL;
}

static int
fail_no_target(struct load *l, const struct load_part *p)
{
	if (p->from == NULL)
		return load_status(
		    l, topic_fail(&l->cluster, WIRE_CONDITION,
			   "the backup lacks the group of partition %u: to "
			   "create it without records, use --into",
			   p->number));
	return load_status(
	    l, topic_fail(&l->cluster, WIRE_CONDITION,
		   "the cluster has no stream group '%s': create it with "
		   "'raftctl group add --streams %s', or use --into",
		   p->from->name, p->from->name));
}

/*
 * The cluster has a Kafka topic with the name.  Keep the partitions that it has
 * lost, and those that an earlier run has begun.
 */
static int
plan_beside_record(struct load *l, struct load_job *j)
{
	uint32_t kept = 0, lost = 0;
	bool is_foreign;

	for (unsigned i = 0; i < j->targets; i++) {
		const enum wire_status st =
		    read_parts(l, j, j->target[i], &is_foreign);

		if (st != WIRE_OK)
			return load_status(l, st);
	}
	for (uint32_t i = 0; i < j->parts; i++)
		lost += is_lost(l, j, &j->part[i]);
	if (lost == 0 && l->source.topic == NULL &&
	    !topic_record_has_group(&j->live, j->target[0]->id)) {
		j->mode = LOAD_COPY;
		return TOOL_OK;
	}
	for (uint32_t i = 0; i < j->parts; i++) {
		struct load_part *p = &j->part[i];

		if (is_lost(l, j, p) && p->to == NULL)
			return fail_no_target(l, p);
		if (!is_lost(l, j, p) && !p->exists)
			p->to = NULL;
		kept += p->to != NULL;
	}
	j->mode = is_same_topic(j) ? LOAD_REPAIR : LOAD_NEW;
	return kept == 0 || (j->mode == LOAD_NEW && kept < j->parts)
		   ? fail_exists(l, j)
		   : TOOL_OK;
}

/* A note of an unfinished deletion would also delete the restored topic. */
static int
check_no_removal(struct load *l, const struct load_job *j)
{
	struct topic_group *g;

	STAILQ_FOREACH (g, &l->cluster.groups, link) {
		struct topic_key note = {.rev = 0};
		enum wire_status st = WIRE_OK;

		if (g->is_streams)
			st = topic_get(&l->cluster,
			    own_keys_removed(g->id, load_span(&j->name)),
			    &note);
		if (st == WIRE_OK && note.rev != 0)
			st = topic_fail(&l->cluster, WIRE_BUSY,
			    "the deletion of topic '%.*s' is not complete: "
			    "finish it with 'raftctl topic rm'",
			    NAME(j->name));
		if (st != WIRE_OK)
			return load_status(l, st);
	}
	return TOOL_OK;
}

/* Kafka clients would see only one of two topics with the same name. */
static int
check_name_is_free(struct load *l, const struct load_job *j)
{
	struct topic_group *g;

	STAILQ_FOREACH (g, &l->cluster.groups, link) {
		struct topic_listing t;
		enum wire_status st;

		if (!g->is_streams)
			continue;
		st = topic_describe(&l->cluster, g, load_span(&j->name), &t);
		if (st != WIRE_OK)
			return load_status(l, st);
		if (t.name.len > 0 && t.restore != j->restore)
			return fail_exists(l, j);
	}
	return TOOL_OK;
}

static int
plan_without_record(struct load *l, struct load_job *j)
{
	const int status = check_no_removal(l, j);

	/* The copy of a group can have the same topics as the original. */
	if (status != TOOL_OK || (j->saved.rev == 0 && l->source.topic == NULL))
		return status;
	if (j->saved.rev == 0 || j->parts == j->saved.layout.parts)
		return check_name_is_free(l, j);
	fprintf(stderr,
	    "raftsnap: skipping topic '%.*s', which also has partitions in "
	    "other groups: to restore it, use --topic\n",
	    NAME(j->name));
	l->is_partial = true;
	j->parts = 0;
	return TOOL_OK;
}

void
load_put_record(
    const struct load *l, const struct load_job *j, struct mp_buf *b)
{
	const struct partition_record *layout =
	    j->mode == LOAD_REPAIR ? &j->live.layout : &j->saved.layout;
	uint32_t group[PARTITION_GROUPS_MAX];
	struct settings_draft d;

	memcpy(group, layout->group, sizeof(group));
	for (uint32_t i = 0; i < j->parts; i++) {
		const struct load_part *p = &j->part[i];

		if (p->to != NULL && (j->mode == LOAD_NEW || is_lost(l, j, p)))
			group[layout->at[p->number]] = p->to->id;
	}
	/* The defaults of this cluster could delete the restored records. */
	settings_begin(&d, &layout->settings);
	if (j->mode != LOAD_REPAIR)
		settings_stop_following(&d);
	mp_buf_init(b);
	partition_record_move(b, &d.settings, layout, group);
}

/* Check that the record in the cluster is the one of an interrupted run. */
static int
check_own_record(struct load *l, const struct load_job *j)
{
	bool is_done = true, is_own;
	struct mp_buf b;

	for (uint32_t i = 0; i < j->parts; i++)
		is_done &= j->part[i].is_done;
	if (is_done || j->mode != LOAD_NEW || j->live.rev == 0)
		return TOOL_OK;
	if (j->saved.rev == 0)
		return fail_exists(l, j);
	load_put_record(l, j, &b);
	is_own = mp_span_compare(mp_span(b.data, b.len),
		     mp_span(j->live.text.data, j->live.text.len)) == 0;
	mp_buf_release(&b);
	return is_own ? TOOL_OK : fail_exists(l, j);
}

/*
 * Offsets are valid in the saved topic, and in a topic that was restored from
 * it, but in no other topic with this name.
 */
static int
plan_offsets(struct load *l, struct load_job *j)
{
	struct topic_listing t = {.restore = 0};
	struct topic_group *g = NULL;
	enum wire_status st = WIRE_OK;

	if (is_same_topic(j))
		return TOOL_OK;
	if (j->live.rev != 0)
		g = topic_group_by_id(
		    &l->cluster, partition_record_group(&j->live.layout, 0));
	if (g != NULL)
		st = topic_describe(&l->cluster, g, load_span(&j->name), &t);
	if (t.restore != j->restore)
		j->offsets_from = NULL;
	return load_status(l, st);
}

static int
plan_job(struct load *l, struct load_job *j)
{
	const struct mp_span name = load_span(&j->name);
	int status =
	    load_status(l, topic_read_record(&l->cluster, name, &j->live));

	if (status != TOOL_OK)
		return status;
	if (j->offsets_from != NULL)
		return plan_offsets(l, j);
	if (j->saved.rev != 0 && snaptool.as != NULL && !topics_is_name(name))
		return load_status(
		    l, topic_fail(&l->cluster, WIRE_USAGE,
			   "invalid name for a Kafka topic: use up to 249 "
			   "letters, digits, '.', '_' and '-'"));
	for (uint32_t i = 0; i < j->parts; i++) {
		j->part[i].to = target_of(l, &j->part[i]);
		if (j->part[i].to == NULL &&
		    (j->live.rev == 0 || l->source.topic == NULL))
			return fail_no_target(l, &j->part[i]);
	}
	list_targets(j);
	status = j->live.rev != 0 ? plan_beside_record(l, j)
				  : plan_without_record(l, j);
	list_targets(j);
	for (unsigned i = 0; i < j->targets && status == TOOL_OK; i++)
		status = load_read_target(l, j, j->target[i]);
	return status == TOOL_OK ? check_own_record(l, j) : status;
}

/* ---- gaps ---------------------------------------------------------------- */

static uint64_t
get_saved_end(const struct load_part *p)
{
	return p->source != NULL ? p->source->end : 0;
}

struct offset_gaps
load_gaps(const struct load_part *p)
{
	struct offset_gaps gaps = {};

	if (p->source != NULL)
		gaps = streamgaps_find(p->from->fsm, p->source);
	offset_gaps_add(&gaps, get_saved_end(p), p->end);
	return gaps;
}

/* Skip the offsets that the partition may have given out since the backup. */
static void
plan_end(const struct load *l, struct load_part *p, uint64_t now_ms)
{
	const struct fsm *f = p->from != NULL ? p->from->fsm : NULL;
	const uint64_t saved_ms =
	    f != NULL ? f->time : l->source.first.meta.stamp;

	p->end = get_saved_end(p);
	if (p->source != NULL)
		p->end += stream_gap(f, p->source);
	if (!snaptool.reuse_offsets) {
		/* Each partition of a recovered group may skip this many. */
		if (f != NULL) {
			p->end = get_saved_end(p) + f->recovery.offsets;
			now_ms = streamgaps_time(f, f->applied, now_ms);
		}
		p->end += fsm_issued_max(saved_ms, now_ms);
	}
	/* Keep the gap of an interrupted run, unless it lacks a whole gap. */
	if (p->live.end > get_saved_end(p) &&
	    p->live.end + OFFSET_GAP_MIN > p->end)
		p->end = p->live.end;
}

/* ---- groups -------------------------------------------------------------- */

int
load_plan(struct load *l)
{
	const uint64_t now_ms = wall_ms();
	int status = add_jobs(l);

	for (struct load_job *j = l->jobs; j != NULL && status == TOOL_OK;
	     j = j->next) {
		status = plan_job(l, j);
		for (uint32_t i = 0; i < j->parts; i++)
			plan_end(l, &j->part[i], now_ms);
	}
	return status;
}
