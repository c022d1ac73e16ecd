/*
 * change_topic.c - delete a topic of stream groups, or change its settings.
 */
#include "raftctl/command/topics/change_topic.h"

#include <stdlib.h>

#include "raftctl/cli/cli.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/kafka/topic_settings.h"

#define TRIES_MAX 16 /* of a transaction while others change the record */
#define SPACE_POLL_MS 200

/* The first error of several steps that are all tried. */
struct outcome {
	enum wire_status status;
	struct wire_error error;
};

static void
add_outcome(struct outcome *o, struct topic_cluster *c, enum wire_status st)
{
	if (o->status == WIRE_OK && st != WIRE_OK)
		*o = (struct outcome){st, c->error};
}

static enum wire_status
end_outcome(const struct outcome *o, struct topic_cluster *c)
{
	c->error = o->error;
	return o->status;
}

/* Tell the user what a failed command has achieved. */
static enum wire_status
explain(struct topic_cluster *c, enum wire_status st, const char *achieved)
{
	char text[WIRE_ERROR_TEXT_MAX];
	const enum wire_reason reason = c->error.reason;

	if (st == WIRE_OK)
		return st;
	(void)topic_fail(c, st, "%s, repeat the command: %s", achieved,
	    wire_error_text(&c->error, text));
	c->error.reason = reason;
	return st;
}

static enum wire_status
fail_contended(struct topic_cluster *c)
{
	return topic_fail(
	    c, WIRE_BUSY, "other clients are changing topics: try again");
}

/* Pause, and return true if there is time for another attempt. */
static bool
waits_for_space(const struct topic_cluster *c, uint64_t began_ms)
{
	if (mono_ms() - began_ms + SPACE_POLL_MS >= c->timeout_ms)
		return false;
	cli_sleep(SPACE_POLL_MS);
	return true;
}

/* ---- deletion ------------------------------------------------------------ */

static enum wire_status
remove_from_group(struct topic_cluster *c, struct topic_group *g,
    struct mp_span topic, uint64_t id, bool has_only_offsets)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, topic.p, topic.len);
	mp_put_map(&b, id != 0);
	if (id != 0)
		mp_put_kv_u64(&b, "topic_id", id);
	if (has_only_offsets)
		return topic_call(
		    c, g, "stream.reset", &b, CLIENT_IDEMPOTENT, NULL);
	return topic_call(c, g, "stream.delete", &b,
	    id != 0 ? CLIENT_IDEMPOTENT : CLIENT_SESSION, NULL);
}

/* The revision of a note is its topic's ID, see raftd/kafka/topics. */
static enum wire_status
process_removal(struct topic_cluster *c, struct topic_group *g,
    struct mp_span topic, unsigned *notes)
{
	struct topic_key note;
	struct mp_buf b;
	enum wire_status st =
	    topic_get(c, own_keys_removed(g->id, topic), &note);

	if (st != WIRE_OK || note.rev == 0)
		return st == WIRE_DENIED ? WIRE_OK : st;
	++*notes;
	st = remove_from_group(
	    c, g, topic, note.rev, mp_span_eq(note.value, REMOVAL_OFFSETS));
	if (st != WIRE_OK)
		return st;
	own_keys_end_removal(&b, g->id, topic, note.rev);
	st = topic_txn(c, &b, NULL);
	return st == WIRE_CONDITION ? WIRE_OK : st;
}

enum wire_status
finish_removal(struct topic_cluster *c, struct mp_span topic, unsigned *notes)
{
	struct outcome o = {.status = WIRE_OK};
	struct topic_group *g;

	*notes = 0;
	STAILQ_FOREACH (g, &c->groups, link)
		if (g->is_streams)
			add_outcome(&o, c, process_removal(c, g, topic, notes));
	return explain(c, end_outcome(&o, c), "the deletion is not complete");
}

static bool
has_partitions(const struct found_topic *t, const struct topic_group *g)
{
	for (unsigned i = 0; i < t->groups; i++)
		if (t->group[i] == g)
			return true;
	return t->kind == TOPIC_KAFKA &&
	       topic_record_has_group(&t->record, g->id);
}

/*
 * Delete the record, and write the notes.  A topic without a record has no ID.
 * It is still the same topic if no topic was removed since it was found.
 */
static enum wire_status
write_removal(
    struct topic_cluster *c, const struct found_topic *t, uint64_t removals)
{
	/* A restore writes the offsets of consumer groups before the record. */
	const bool has_offsets = t->kind == TOPIC_KAFKA || t->restore != 0;
	struct removal_note *note;
	struct topic_group *g;
	unsigned count = 0;
	struct mp_buf b;

	STAILQ_FOREACH (g, &c->groups, link)
		count++;
	note = calloc(count + 1, sizeof(*note));
	if (note == NULL)
		return topic_fail_memory(c);
	count = 0;
	STAILQ_FOREACH (g, &c->groups, link)
		if (g->is_streams && (has_offsets || has_partitions(t, g)))
			note[count++] =
			    (struct removal_note){g->id, !has_partitions(t, g)};
	own_keys_begin(&b, t->kind == TOPIC_KAFKA ? 1 : 2);
	own_keys_if(&b, own_keys_topic(t->name), t->record.rev);
	if (t->kind != TOPIC_KAFKA)
		own_keys_if(&b, own_key(OWN_KEYS_REMOVALS), removals);
	own_keys_put_removal(&b, t->name, note, count);
	free(note);
	return topic_txn(c, &b, NULL);
}

/*
 * Delete the partitions without notes.  NOTE: a client with the right for only
 * one group cannot read the topic's ID.  If its request is delayed, it can
 * delete a later topic of the same name.
 */
static enum wire_status
remove_partitions(struct topic_cluster *c, const struct found_topic *t)
{
	const uint64_t id = t->kind == TOPIC_KAFKA ? t->record.id : 0;
	struct outcome o = {.status = WIRE_OK};
	struct topic_group *g;

	STAILQ_FOREACH (g, &c->groups, link)
		if (has_partitions(t, g))
			add_outcome(
			    &o, c, remove_from_group(c, g, t->name, id, false));
	return end_outcome(&o, c);
}

/* Delete the record with the ID that was found, unless it is gone already. */
static enum wire_status
remove_record(struct topic_cluster *c, struct found_topic *t)
{
	const uint64_t id = t->record.id;

	for (int i = 0; i < TRIES_MAX; i++) {
		enum wire_status st = write_removal(c, t, 0);

		if (st != WIRE_CONDITION)
			return st;
		st = topic_read_record(c, t->name, &t->record);
		if (st != WIRE_OK || t->record.id != id)
			return st;
	}
	return fail_contended(c);
}

static enum wire_status
remove_kafka_topic(struct topic_cluster *c, struct found_topic *t)
{
	enum wire_status st = remove_record(c, t);
	uint64_t began_ms;

	if (st != WIRE_NOSPACE)
		return st;
	st = remove_partitions(c, t);
	if (st != WIRE_OK)
		return explain(c, st, "the deletion is not complete");
	began_ms = mono_ms();
	do
		st = remove_record(c, t);
	while (st == WIRE_NOSPACE && waits_for_space(c, began_ms));
	return explain(c, st, "the records are deleted, but not the name");
}

enum wire_status
read_removals(struct topic_cluster *c, uint64_t *rev)
{
	struct topic_key key;
	const enum wire_status st =
	    topic_get(c, own_key(OWN_KEYS_REMOVALS), &key);

	*rev = key.rev;
	return st == WIRE_DENIED ? WIRE_OK : st;
}

/*
 * raftd-kafka gives each topic of a stream group a record after a while.  If it
 * has done so since the topic was found, turn *t into a Kafka topic.
 */
static enum wire_status
follow_adoption(
    struct topic_cluster *c, struct found_topic *t, uint64_t removals)
{
	enum wire_status st = topic_read_record(c, t->name, &t->record);
	uint64_t now;

	if (st != WIRE_OK ||
	    !topic_record_has_group(&t->record, t->group[0]->id))
		return st;
	st = read_removals(c, &now);
	if (st != WIRE_OK)
		return st;
	if (now != removals || t->restore != 0)
		return fail_contended(c);
	t->kind = TOPIC_KAFKA;
	t->groups = 0;
	return WIRE_OK;
}

enum wire_status
remove_topic(struct topic_cluster *c, struct found_topic *t, uint64_t removals)
{
	enum wire_status st = WIRE_OK;
	unsigned notes;

	/* A note would also fence the Kafka topic that has the same name. */
	if (t->kind != TOPIC_KAFKA &&
	    (t->record.rev != 0 || !c->has_all_groups))
		return remove_partitions(c, t);
	st = check_kafka_right(c, t);
	if (st != WIRE_OK)
		return st;
	if (t->kind != TOPIC_KAFKA)
		st = write_removal(c, t, removals);
	if (st == WIRE_NOSPACE || st == WIRE_DENIED)
		return remove_partitions(c, t);
	if (st == WIRE_CONDITION) {
		st = follow_adoption(c, t, removals);
		if (st == WIRE_OK && t->kind != TOPIC_KAFKA)
			return fail_contended(c);
	}
	if (st == WIRE_OK && t->kind == TOPIC_KAFKA)
		st = remove_kafka_topic(c, t);
	return st == WIRE_OK ? finish_removal(c, t->name, &notes) : st;
}

/* ---- settings ------------------------------------------------------------ */

struct changes {
	const struct setting_change *change;
	unsigned count;
	struct settings_cluster cluster;
	struct settings_draft defaults; /* memory of cluster.defaults */
};

static enum wire_status
apply_changes(struct topic_cluster *c, const struct changes *ch,
    const struct topic_settings *from, struct settings_draft *d)
{
	const char *why;

	settings_begin(d, from);
	for (unsigned i = 0; i < ch->count; i++) {
		const struct setting_change *one = &ch->change[i];

		why = settings_change(ch->cluster, d, one->name, one->value);
		if (why != NULL)
			return topic_fail(c, WIRE_USAGE,
			    "cannot set '%.*s': %s", (int)one->name.len,
			    (const char *)one->name.p, why);
	}
	why = settings_finish_existing(ch->cluster, d, from);
	return why == NULL ? WIRE_OK : topic_fail(c, WIRE_USAGE, "%s", why);
}

/* Send settings to a group, with the version and the ID of a record. */
static enum wire_status
send_settings(struct topic_cluster *c, struct topic_group *g,
    const struct found_topic *t, const struct topic_settings *s)
{
	struct topic_listing now = {.parts = 0};
	enum wire_status st = settings_omit_age(s)
				  ? topic_describe(c, g, t->name, &now)
				  : WIRE_OK;
	struct mp_buf b;

	if (st != WIRE_OK)
		return st;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, t->name.p, t->name.len);
	settings_put_change(&b, s, t->record.rev, t->record.id,
	    now.name.len == 0 || now.has_retention_ms);
	st = topic_call(c, g, "stream.configure", &b, CLIENT_IDEMPOTENT, NULL);
	/* The partitions do not exist yet, or have newer settings. */
	return st == WIRE_ABSENT || st == WIRE_CONDITION ? WIRE_OK : st;
}

static enum wire_status
process_settings(
    struct topic_cluster *c, struct topic_group *g, const struct found_topic *t)
{
	struct topic_key note;
	struct mp_buf b;
	enum wire_status st =
	    topic_get(c, own_keys_settings(g->id, t->name), &note);

	if (st == WIRE_OK)
		st = send_settings(c, g, t, &t->record.layout.settings);
	/* A note that is newer than the record belongs to another change. */
	if (st != WIRE_OK || note.rev == 0 || note.rev > t->record.store_rev)
		return st;
	own_keys_end_settings(&b, g->id, t->name, note.rev);
	st = topic_txn(c, &b, NULL);
	return st == WIRE_CONDITION ? WIRE_OK : st;
}

/* Send these settings to all groups, or those of the record if `s` is NULL. */
static enum wire_status
spread_to_groups(struct topic_cluster *c, const struct found_topic *t,
    const struct topic_settings *s)
{
	struct outcome o = {.status = WIRE_OK};
	struct topic_group *g;

	STAILQ_FOREACH (g, &c->groups, link)
		if (has_partitions(t, g))
			add_outcome(&o, c,
			    s != NULL ? send_settings(c, g, t, s)
				      : process_settings(c, g, t));
	return explain(
	    c, end_outcome(&o, c), "not all groups have the new settings");
}

/* Read the record again, and fail if its topic was deleted. */
static enum wire_status
refresh_record(struct topic_cluster *c, struct found_topic *t)
{
	const uint64_t id = t->record.id;
	const enum wire_status st = topic_read_record(c, t->name, &t->record);

	if (st != WIRE_OK || t->record.id == id)
		return st;
	return topic_fail(c, WIRE_ABSENT, "topic '%.*s' was deleted meanwhile",
	    (int)t->name.len, (const char *)t->name.p);
}

/* Store the changes in the record, and set *d to the new settings. */
static enum wire_status
change_record(struct topic_cluster *c, struct found_topic *t,
    const struct changes *ch, struct settings_draft *d)
{
	for (int i = 0; i < TRIES_MAX; i++) {
		const struct topic_record *r = &t->record;
		struct mp_buf text, b;
		enum wire_status st;

		st = apply_changes(c, ch, &r->layout.settings, d);
		if (st != WIRE_OK ||
		    settings_equal(&d->settings, &r->layout.settings))
			return st;
		mp_buf_init(&text);
		partition_record_change(
		    &text, mp_span(r->text.data, r->text.len), &d->settings);
		own_keys_change_topic(&b, t->name, r->rev, &r->layout, &text);
		mp_buf_release(&text);
		st = topic_txn(c, &b, NULL);
		if (st != WIRE_OK && st != WIRE_CONDITION)
			return st;
		if (refresh_record(c, t) != WIRE_OK)
			return c->error.status;
		if (st == WIRE_OK)
			return st;
	}
	return fail_contended(c);
}

static enum wire_status
read_defaults(struct topic_cluster *c, struct changes *ch)
{
	struct partition_record record;
	struct topic_key k;
	const enum wire_status st = topic_get(c, own_key(DEFAULTS_KEY), &k);

	if (st != WIRE_OK || k.rev == 0)
		return st;
	if (partition_record_read_settings(k.value, &record) < 0)
		return topic_fail(
		    c, WIRE_DATA, "the key '" DEFAULTS_KEY "' is invalid");
	settings_begin(&ch->defaults, &record.settings);
	partition_record_release(&record);
	ch->cluster.defaults = &ch->defaults.settings;
	return WIRE_OK;
}

static bool
sets_min_insync(const struct changes *ch)
{
	for (unsigned i = 0; i < ch->count; i++)
		if (mp_span_eq(ch->change[i].name, "min.insync.replicas"))
			return true;
	return false;
}

static enum wire_status
read_cluster(
    struct topic_cluster *c, const struct found_topic *t, struct changes *ch)
{
	struct settings_cluster *out = &ch->cluster;
	struct topic_group *g;

	*out = (struct settings_cluster){.replicas = 0};
	STAILQ_FOREACH (g, &c->groups, link)
		if (has_partitions(t, g) &&
		    (out->replicas == 0 || sets_min_insync(ch)) &&
		    topic_read_status(c, g) == WIRE_OK &&
		    (out->replicas == 0 || g->replicas < out->replicas))
			out->replicas = (uint32_t)g->replicas;
	return read_defaults(c, ch);
}

static enum wire_status
configure_kafka_topic(
    struct topic_cluster *c, struct found_topic *t, struct changes *ch)
{
	enum wire_status st = check_kafka_right(c, t);
	struct settings_draft d;
	uint64_t began_ms;

	if (st == WIRE_OK)
		st = read_cluster(c, t, ch);
	if (st == WIRE_OK)
		st = change_record(c, t, ch, &d);
	if (st == WIRE_NOSPACE) {
		if (spread_to_groups(c, t, &d.settings) != WIRE_OK)
			return c->error.status;
		began_ms = mono_ms();
		do
			st = change_record(c, t, ch, &d);
		while (st == WIRE_NOSPACE && waits_for_space(c, began_ms));
		st = explain(c, st,
		    "the settings are in effect, but Kafka clients do not see "
		    "them");
	}
	return st == WIRE_OK ? spread_to_groups(c, t, NULL) : st;
}

/* Check the changes of a topic that has only limits, and set *has_ms. */
static enum wire_status
check_limits_only(
    struct topic_cluster *c, const struct changes *ch, bool *has_ms)
{
	for (unsigned i = 0; i < ch->count; i++) {
		const struct setting_change *one = &ch->change[i];

		if (mp_span_eq(one->name, "retention.ms"))
			*has_ms = one->value.len > 0;
		else if (!mp_span_eq(one->name, "retention.bytes"))
			return topic_fail(c, WIRE_USAGE,
			    "cannot set '%.*s': a topic that is not Kafka's "
			    "has "
			    "only retention.ms and retention.bytes",
			    (int)one->name.len, (const char *)one->name.p);
	}
	return WIRE_OK;
}

/*
 * The revision of group 1 serves as the ID.  It is higher than the notes of all
 * earlier deletions, and lower than those of all later ones.
 */
static enum wire_status
configure_stream_topic(
    struct topic_cluster *c, struct found_topic *t, struct changes *ch)
{
	struct topic_settings from = TOPIC_SETTINGS_DEFAULT;
	struct settings_draft d;
	const uint64_t id = t->record.store_rev;
	struct topic_listing now;
	enum wire_status st = topic_describe(c, t->group[0], t->name, &now);
	struct mp_buf b;

	if (st == WIRE_OK)
		st = check_limits_only(c, ch, &now.has_retention_ms);
	if (st != WIRE_OK)
		return st;
	from.retention_ms = now.retention_ms;
	from.retention_bytes = now.retention_bytes;
	st = apply_changes(c, ch, &from, &d);
	if (st != WIRE_OK)
		return st;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, t->name.p, t->name.len);
	mp_put_map(&b, 1 + now.has_retention_ms + (id != 0));
	mp_put_kv_u64(&b, "retention_bytes", d.settings.retention_bytes);
	if (now.has_retention_ms)
		mp_put_kv_u64(&b, "retention_ms", d.settings.retention_ms);
	if (id != 0)
		mp_put_kv_u64(&b, "topic_id", id);
	return topic_call(
	    c, t->group[0], "stream.configure", &b, CLIENT_IDEMPOTENT, NULL);
}

enum wire_status
configure_topic(struct topic_cluster *c, struct found_topic *t,
    uint64_t removals, const struct setting_change *change, unsigned count)
{
	struct changes ch = {.change = change, .count = count};
	enum wire_status st;

	if (t->restore != 0)
		return topic_fail(c, WIRE_CONDITION,
		    "the restore of topic '%.*s' is not complete",
		    (int)t->name.len, (const char *)t->name.p);
	if (t->kind == TOPIC_KAFKA)
		return configure_kafka_topic(c, t, &ch);
	st = configure_stream_topic(c, t, &ch);
	if (st != WIRE_OK || t->record.rev != 0)
		return st;
	/* A new record can have the old limits. */
	st = follow_adoption(c, t, removals);
	return st == WIRE_OK && t->kind == TOPIC_KAFKA
		   ? configure_kafka_topic(c, t, &ch)
		   : st;
}
