/*
 * list_topics.c - print topics: `raftctl topic ls` and `raftctl topic show`.
 */
#include "raftctl/command/topics/list_topics.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "raftctl/command/readers/show_readers.h"
#include "raftctl/command/topics/key_topics.h"
#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/kafka/topic_settings.h"

static const struct output_column topic_columns[] = {
    {"TOPIC", "topic"},
    {"KIND", "kind"},
    {"GROUPS", "groups"},
    {"PARTITIONS", "partitions"},
    {"RECORDS", "records"},
    {"BYTES", "bytes"},
    {"STATE", "state"},
    {0},
};

static const struct output_column range_columns[] = {
    {"PARTITION", "partition"},
    {"GROUP", "group"},
    {"START", "start"},
    {"END", "end"},
    {"BYTES", "bytes"},
    {0},
};

/* The part of a topic that is in one group, or the record of a Kafka topic. */
struct share {
	struct mp_buf name;
	struct topic_group *group; /* NULL: a record */
	struct topic_record record;
	uint64_t parts, records, bytes;
	bool is_hidden;
};

struct survey {
	struct cli *cli;
	struct topic_cluster *cluster;
	struct share *share;
	size_t count, cap;
	struct topic_group *group; /* of the current scan of keys */
	bool lacks_memory;
	bool lacks_records; /* the client may not list Kafka's records */
	uint32_t *failed;   /* groups that could not be read */
	size_t failures, failed_cap;
	int status;	   /* exit status of the first error */
	uint64_t until_ms; /* deadline of a search for names; 0: none */
	/* only for `show`: */
	json_t *ranges, *settings;
	struct shown_readers readers;
};

/* ---- collecting ---------------------------------------------------------- */

static struct mp_span
name_of(const struct share *s)
{
	return mp_span(s->name.data, s->name.len);
}

/* Print the error of a step, and remember which group it has left unknown. */
static void
check_step(struct survey *v, uint32_t group, enum wire_status st)
{
	uint32_t *failed;
	int status;

	if (st == WIRE_OK && v->lacks_memory)
		st = topic_fail_memory(v->cluster);
	if (st == WIRE_OK)
		return;
	status = cli_error(v->cli, &v->cluster->error);
	if (v->status == 0)
		v->status = status;
	failed = array_grow(
	    v->failed, &v->failed_cap, v->failures + 1, sizeof(*failed));
	if (failed != NULL) {
		v->failed = failed;
		failed[v->failures++] = group;
	}
}

static struct share *
add_share(struct survey *v, struct mp_span name, struct topic_group *g)
{
	struct share *s =
	    array_grow(v->share, &v->cap, v->count + 1, sizeof(*s));

	if (s == NULL) {
		v->lacks_memory = true;
		return NULL;
	}
	v->share = s;
	s += v->count++;
	*s = (struct share){.group = g};
	mp_put_raw(&s->name, name.p, name.len);
	v->lacks_memory |= s->name.failed;
	return s;
}

static bool
count_entry_cb(struct mp_span topic, struct mp_span id, void *ctx)
{
	struct survey *v = ctx;
	struct share *s = v->count > 0 ? &v->share[v->count - 1] : NULL;

	readers_count_entry(&v->readers, id);
	if (s == NULL || s->group != v->group ||
	    mp_span_compare(name_of(s), topic) != 0)
		s = add_share(v, topic, v->group);
	if (s != NULL)
		s->records++;
	return s != NULL;
}

static json_t *
range_json(uint64_t number, const char *group, const struct topic_part *p)
{
	return json_pack("{s:I, s:s?, s:o, s:o, s:o}", "partition",
	    (json_int_t)number, "group", group, "start",
	    p != NULL ? json_integer((json_int_t)p->start) : json_null(), "end",
	    p != NULL ? json_integer((json_int_t)p->end) : json_null(), "bytes",
	    p != NULL ? json_integer((json_int_t)p->bytes) : json_null());
}

/* Add a topic of a stream group.  With a layout, replace rows of `ranges`. */
static enum wire_status
add_listing(struct survey *v, struct topic_group *g, struct topic_listing *t,
    const struct partition_record *layout)
{
	struct share *s = add_share(v, t->name, g);

	if (s == NULL)
		return topic_fail_memory(v->cluster);
	s->is_hidden = t->is_hidden;
	s->parts = t->parts;
	while (t->parts > 0) {
		struct topic_part p;
		const enum wire_status st = topic_next_part(v->cluster, t, &p);

		if (st != WIRE_OK)
			return st;
		s->records += p.end - p.gap - p.start;
		s->bytes += p.bytes;
		if (v->ranges != NULL && layout == NULL)
			(void)json_array_append_new(
			    v->ranges, range_json(p.number, g->name, &p));
		else if (v->ranges != NULL && p.number < layout->parts &&
			 partition_record_group(layout, (uint32_t)p.number) ==
			     g->id)
			(void)json_array_set_new(v->ranges, p.number,
			    range_json(p.number, g->name, &p));
	}
	s->records -= t->skipped;
	return WIRE_OK;
}

static enum wire_status
add_streams(struct survey *v, struct topic_group *g, struct mp_span prefix)
{
	struct topic_page page = {.has_more = prefix.len <= TOPIC_NAME_MAX};
	struct mp_span after = {NULL, 0};
	enum wire_status st = WIRE_OK;

	while (st == WIRE_OK && page.has_more &&
	       (v->until_ms == 0 || mono_ms() < v->until_ms)) {
		struct topic_listing t;

		st = topic_list(v->cluster, g, prefix, after, &page);
		while (st == WIRE_OK && page.left > 0) {
			st = topic_next(v->cluster, &page, &t);
			if (st == WIRE_OK)
				st = add_listing(v, g, &t, NULL);
			if (st == WIRE_OK)
				after = name_of(&v->share[v->count - 1]);
		}
	}
	return st;
}

static enum wire_status
add_record(struct survey *v, struct mp_cur *records, struct own_key *after)
{
	struct mp_span key, value;
	struct share *s;
	struct mp_map m;

	if (mp_read_mapping(records, &m) < 0 ||
	    mp_get_bytes(&m, "key", &key, sizeof(after->text)) < 0 ||
	    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0)
		return topic_fail_response(v->cluster);
	*after = own_key_add(own_key(""), key);
	s = add_share(v, own_key_rest(key, REGISTRY_TOPICS), NULL);
	if (s == NULL)
		return topic_fail_memory(v->cluster);
	if (mp_get_u64(&m, "create_rev", &s->record.id) < 0 ||
	    partition_record_read(value, &s->record.layout) < 0)
		return topic_fail_response(v->cluster);
	return WIRE_OK;
}

static enum wire_status
add_records(struct survey *v, struct mp_span prefix)
{
	struct own_key key = own_keys_topic(prefix), after = {.len = 0};
	bool has_more = prefix.len <= TOPIC_NAME_MAX;
	enum wire_status st = WIRE_OK;

	if (has_more)
		key.text[key.len] = '\0';
	while (st == WIRE_OK && has_more) {
		struct mp_cur records;
		struct mp_buf b;
		struct mp_map m;
		uint32_t count;

		own_keys_put_list(
		    &b, key.text, mp_span(after.text, after.len), false);
		st = topic_call(
		    v->cluster, v->cluster->first, "list", &b, CLIENT_READ, &m);
		if (st != WIRE_OK)
			break;
		if (mp_get_bool(&m, "more", &has_more) < 0 ||
		    mp_get(&m, "records", &records) < 0 ||
		    mp_read_array(&records, &count) < 0 ||
		    (has_more && count == 0))
			return topic_fail_response(v->cluster);
		for (; count > 0 && st == WIRE_OK; count--)
			st = add_record(v, &records, &after);
	}
	v->lacks_records = st == WIRE_DENIED;
	return st == WIRE_DENIED ? WIRE_OK : st;
}

/* Sort by name and group.  A record comes first. */
static int
compare_shares(const void *x, const void *y)
{
	const struct share *a = x, *b = y;
	const uint32_t in_a = a->group != NULL ? a->group->id : 0;
	const uint32_t in_b = b->group != NULL ? b->group->id : 0;
	const int order = mp_span_compare(name_of(a), name_of(b));

	return order != 0 ? order : (in_a > in_b) - (in_a < in_b);
}

static void
release_survey(struct survey *v)
{
	for (size_t i = 0; i < v->count; i++) {
		mp_buf_release(&v->share[i].name);
		topic_record_release(&v->share[i].record);
	}
	free(v->share);
	free(v->failed);
	json_decref(v->ranges);
	json_decref(v->settings);
	readers_release(&v->readers);
}

/* ---- rows ---------------------------------------------------------------- */

static bool
has_failed(const struct survey *v, uint32_t group)
{
	for (size_t i = 0; i < v->failures; i++)
		if (v->failed[i] == group)
			return true;
	return false;
}

static json_t *
row_json(const struct survey *v, const struct share *sum, const char *kind,
    json_t *groups, const char *state)
{
	const bool is_keys = sum->group != NULL && !sum->group->is_streams;
	const bool is_known = state == NULL || strcmp(state, "unknown") != 0;
	json_t *j = json_object();

	(void)output_set_bytes(j, "topic", name_of(sum), v->cli->encoding);
	(void)json_object_update_new(j,
	    json_pack("{s:s, s:o, s:o, s:o, s:o, s:o, s:s}", "kind", kind, "id",
		sum->record.id != 0 ? json_sprintf("%" PRIu64, sum->record.id)
				    : json_null(),
		"groups", groups, "partitions",
		is_keys ? json_null() : json_integer((json_int_t)sum->parts),
		"records",
		is_known ? json_integer((json_int_t)sum->records) : json_null(),
		"bytes",
		is_known && !is_keys ? json_integer((json_int_t)sum->bytes)
				     : json_null(),
		"state",
		state != NULL	 ? state
		: sum->is_hidden ? "restoring"
				 : "ok"));
	return j;
}

static void
add_to_sum(struct share *sum, const struct share *s)
{
	sum->records += s->records;
	sum->bytes += s->bytes;
	sum->is_hidden |= s->is_hidden;
}

/* Describe a Kafka topic.  The shares from `s` to `end` have its name. */
static json_t *
kafka_row(const struct survey *v, const struct mp_buf *name,
    const struct topic_record *r, const struct share *s,
    const struct share *end)
{
	struct share sum = {
	    .name = *name, .record.id = r->id, .parts = r->layout.parts};
	json_t *groups = json_array();
	const char *state = NULL;

	for (; s != end; s++)
		if (s->group != NULL && topic_record_has_group(r, s->group->id))
			add_to_sum(&sum, s);
	for (unsigned i = 0; i < r->layout.groups; i++) {
		const uint32_t id = r->layout.group[i];
		const struct topic_group *g = topic_group_by_id(v->cluster, id);

		if (has_failed(v, id) ||
		    (g == NULL && !v->cluster->has_all_groups))
			state = "unknown";
		else if (g == NULL && state == NULL)
			state = "lost";
		(void)json_array_append_new(groups,
		    g != NULL ? json_string(g->name) : json_sprintf("%u", id));
	}
	return row_json(v, &sum, "kafka", groups, state);
}

/* Describe the topic of *s, and advance *s past the shares of its group. */
static json_t *
plain_row(
    const struct survey *v, const struct share **s, const struct share *end)
{
	struct share sum = **s;

	assert(sum.group != NULL);
	while (++*s != end && (*s)->group == sum.group)
		add_to_sum(&sum, *s);
	return row_json(v, &sum, sum.group->is_streams ? "stream" : "kv",
	    json_pack("[s]", sum.group->name), NULL);
}

/* Print a plain row, and warn if the Kafka topic `r` hides that topic. */
static void
print_plain(const struct survey *v, struct output_table *table,
    const struct topic_record *r, const struct share **s,
    const struct share *end)
{
	const struct share *first = *s;

	output_record(table, plain_row(v, s, end));
	if (r->id != 0 && first->group->is_streams)
		cli_warn(v->cli,
		    "topic '%.*s' in group '%s' is hidden from Kafka clients, "
		    "because they see a topic with this name in another group",
		    (int)first->name.len, (const char *)first->name.data,
		    first->group->name);
}

/* Print the topics of the shares from `s` to `end`, which have one name. */
static void
print_name(struct survey *v, struct output_table *table,
    const struct topic_group *selected, const struct share *s,
    const struct share *end)
{
	struct topic_record own = {.id = 0};
	const struct topic_record *r = s->group == NULL ? &s->record : &own;
	const struct share *last = end - 1;

	while (last != s && last->group != NULL && !last->group->is_streams)
		last--;
	if (v->lacks_records && last->group != NULL && last->group->is_streams)
		check_step(
		    v, 1, topic_read_record(v->cluster, name_of(s), &own));
	if (r->id != 0 &&
	    (selected == NULL || topic_record_has_group(r, selected->id)))
		output_record(table, kafka_row(v, &s->name, r, s, end));
	while (s != end)
		if (s->group == NULL ||
		    topic_record_has_group(r, s->group->id) ||
		    (selected != NULL && s->group != selected))
			s++;
		else
			print_plain(v, table, r, &s, end);
	topic_record_release(&own);
}

/* Return true if a Kafka topic in the selected group also has this group. */
static bool
shares_topics(const struct survey *v, uint32_t selected, uint32_t group)
{
	for (size_t i = 0; i < v->count && v->share[i].group == NULL; i++)
		if (topic_record_has_group(&v->share[i].record, selected) &&
		    topic_record_has_group(&v->share[i].record, group))
			return true;
	return false;
}

static enum wire_status
add_group(struct survey *v, struct topic_group *g, struct mp_span prefix)
{
	v->group = g;
	if (g->is_streams)
		return add_streams(v, g, prefix);
	if (v->until_ms != 0)
		return key_topics_sample(
		    v->cluster, g, prefix, v->until_ms, count_entry_cb, v);
	return key_topics_scan(v->cluster, g, prefix, count_entry_cb, v);
}

static void
add_groups(
    struct survey *v, const struct topic_group *selected, struct mp_span prefix)
{
	struct topic_group *g;

	STAILQ_FOREACH (g, &v->cluster->groups, link)
		if (selected == NULL || g == selected ||
		    (v->lacks_records ? g->is_streams
				      : shares_topics(v, selected->id, g->id)))
			check_step(v, g->id, add_group(v, g, prefix));
}

void
list_topic_names(const struct cli *cli, struct mp_span prefix,
    uint32_t limit_ms, void (*cb)(struct mp_span, void *), void *ctx)
{
	struct topic_cluster c;
	struct survey v = {.cluster = &c, .until_ms = mono_ms() + limit_ms};
	struct topic_group *selected, *g;

	if (open_topics(cli, limit_ms, &c, &selected) == WIRE_OK)
		STAILQ_FOREACH (g, &c.groups, link)
			if ((selected == NULL || g == selected) &&
			    mono_ms() < v.until_ms)
				(void)add_group(&v, g, prefix);
	if (v.count > 0)
		qsort(v.share, v.count, sizeof(v.share[0]), compare_shares);
	for (size_t i = 0; i < v.count; i++)
		if (i == 0 || mp_span_compare(name_of(&v.share[i - 1]),
				  name_of(&v.share[i])) != 0)
			cb(name_of(&v.share[i]), ctx);
	release_survey(&v);
	topic_cluster_close(&c);
}

int
list_topics(struct cli *cli, struct topic_cluster *c,
    struct topic_group *selected, struct mp_span prefix)
{
	struct survey v = {.cli = cli, .cluster = c};
	struct output_table table;

	if (selected == NULL && !c->has_all_groups)
		return cli_fail(cli, WIRE_DENIED,
		    "this client may not list the groups: select one with -g");
	if (selected == NULL || selected->is_streams)
		check_step(&v, 1, add_records(&v, prefix));
	if (v.status != 0) {
		release_survey(&v);
		return v.status;
	}
	add_groups(&v, selected, prefix);
	if (v.count > 0)
		qsort(v.share, v.count, sizeof(v.share[0]), compare_shares);
	output_begin(&table, cli->format, topic_columns);
	for (size_t i = 0, end = 0; i < v.count; i = end) {
		while (end < v.count && mp_span_compare(name_of(&v.share[i]),
					    name_of(&v.share[end])) == 0)
			end++;
		print_name(&v, &table, selected, v.share + i, v.share + end);
	}
	output_end(&table);
	release_survey(&v);
	return v.status;
}

/* ---- show ---------------------------------------------------------------- */

static void
set_number(struct survey *v, const char *name, int64_t n)
{
	(void)json_object_set_new(
	    v->settings, name, json_sprintf("%" PRId64, n));
}

static void
set_limits(struct survey *v, uint64_t ms, uint64_t bytes)
{
	set_number(v, "retention.bytes", bytes == 0 ? -1 : (int64_t)bytes);
	set_number(v, "retention.ms", ms == 0 ? -1 : (int64_t)ms);
}

/* Add all Kafka settings.  An unset one gets its default value. */
static void
set_kafka_settings(struct survey *v, const struct topic_settings *s)
{
	char value[TOPIC_GIVEN_MAX];

	for (const struct known_setting *k = known_settings; k->name != NULL;
	     k++)
		if (settings_describe(s, k, value) || k->usual != NULL)
			(void)json_object_set_new(
			    v->settings, k->name, json_string(value));
}

/* Add the partitions of a Kafka topic that are in one group. */
static enum wire_status
add_kafka_group(struct survey *v, const struct found_topic *t, uint32_t id)
{
	const struct partition_record *layout = &t->record.layout;
	struct topic_group *g = topic_group_by_id(v->cluster, id);
	const struct topic_part empty = {.number = 0};
	struct topic_listing listing = {.parts = 0};
	enum wire_status st = WIRE_OK;
	char number[12];

	(void)snprintf(number, sizeof(number), "%u", id);
	if (g == NULL && !v->cluster->has_all_groups)
		st = topic_find_group(v->cluster, number, &g);
	if (st == WIRE_OK && g != NULL)
		st = topic_describe(v->cluster, g, t->name, &listing);
	if (id == layout->group[0] && listing.name.len > 0 &&
	    !listing.is_hidden && !listing.has_retention_ms &&
	    settings_omit_age(&layout->settings))
		set_limits(v, listing.retention_ms, listing.retention_bytes);
	/* A partition is created when a client first uses it. */
	for (uint32_t i = 0; i < layout->parts; i++)
		if (partition_record_group(layout, i) == id)
			(void)json_array_set_new(v->ranges, i,
			    range_json(i, g != NULL ? g->name : number,
				st == WIRE_OK && g != NULL ? &empty : NULL));
	return listing.name.len > 0 ? add_listing(v, g, &listing, layout) : st;
}

static json_t *
describe_kafka(struct survey *v, const struct found_topic *t)
{
	const struct partition_record *layout = &t->record.layout;
	struct mp_buf name;
	json_t *j;

	set_kafka_settings(v, &layout->settings);
	for (uint32_t i = 0; i < layout->parts; i++)
		(void)json_array_append_new(v->ranges, json_null());
	for (unsigned i = 0; i < layout->groups; i++)
		check_step(v, layout->group[i],
		    add_kafka_group(v, t, layout->group[i]));
	mp_buf_init(&name);
	mp_put_raw(&name, t->name.p, t->name.len);
	j = kafka_row(v, &name, &t->record, v->share,
	    v->count > 0 ? v->share + v->count : v->share);
	mp_buf_release(&name);
	return j;
}

static enum wire_status
add_plain_group(struct survey *v, struct topic_group *g, struct mp_span name)
{
	struct topic_listing t;
	enum wire_status st;

	v->group = g;
	if (!g->is_streams) {
		readers_check(&v->readers, v->cluster,
		    readers_are_denied(v->cluster, g, name)
			? WIRE_DENIED
			: key_topic_scan_readers(v->cluster, g, name,
			      readers_add_key_cb, &v->readers));
		return key_topic_scan(v->cluster, g, name, count_entry_cb, v);
	}
	st = topic_describe(v->cluster, g, name, &t);
	if (t.name.len == 0)
		return st;
	if (!t.is_hidden)
		set_limits(v, t.retention_ms, t.retention_bytes);
	return add_listing(v, g, &t, NULL);
}

static json_t *
describe_plain(struct survey *v, const struct found_topic *t)
{
	struct share sum;
	json_t *groups;

	for (unsigned i = 0; i < t->groups; i++)
		check_step(v, t->group[i]->id,
		    add_plain_group(v, t->group[i], t->name));
	if (v->status == 0 && v->count == 0)
		check_step(v, 1, fail_no_topic(v->cluster, t));
	if (v->status != 0 || v->count == 0)
		return NULL;
	sum = v->share[0];
	groups = json_pack("[s]", sum.group->name);
	for (size_t i = 1; i < v->count; i++) {
		add_to_sum(&sum, &v->share[i]);
		sum.parts += v->share[i].parts;
		(void)json_array_append_new(
		    groups, json_string(v->share[i].group->name));
	}
	return row_json(
	    v, &sum, t->kind == TOPIC_KEYS ? "kv" : "stream", groups, NULL);
}

/* Print what follows the row of a topic in the format "text". */
static void
print_details(const struct survey *v)
{
	struct output_table table;
	const char *name;
	json_t *value;
	size_t i;

	if (json_object_size(v->settings) > 0)
		output_bytes("\n", 1);
	json_object_foreach(v->settings, name, value)
	{
		output_bytes(name, strlen(name));
		output_bytes("=", 1);
		output_bytes(
		    json_string_value(value), json_string_length(value));
		output_bytes("\n", 1);
	}
	if (json_array_size(v->ranges) == 0)
		return;
	output_bytes("\n", 1);
	output_begin(&table, OUTPUT_TEXT, range_columns);
	json_array_foreach(v->ranges, i, value)
	    output_record(&table, json_incref(value));
	output_end(&table);
}

int
show_topic(
    struct cli *cli, struct topic_cluster *c, const struct found_topic *t)
{
	struct survey v = {.cli = cli,
	    .cluster = c,
	    .ranges = json_array(),
	    .settings = json_object(),
	    .readers.cli = cli};
	json_t *j = t->kind == TOPIC_KAFKA ? describe_kafka(&v, t)
					   : describe_plain(&v, t);
	struct output_table table;

	if (j != NULL) {
		(void)json_object_set(j, "settings", v.settings);
		(void)json_object_set(j, "ranges", v.ranges);
		if (t->kind != TOPIC_KEYS)
			readers_add_streams(&v.readers, c, t->name,
			    t->kind == TOPIC_KAFKA ? &t->record : NULL,
			    t->kind == TOPIC_KAFKA ? NULL : t->group[0],
			    v.failed, v.failures);
		readers_set_fields(&v.readers, j);
		output_begin(&table, cli->format, topic_columns);
		output_record(&table, j);
		output_end(&table);
		if (table.format == OUTPUT_TEXT) {
			print_details(&v);
			readers_print(&v.readers);
		}
	}
	release_survey(&v);
	return v.status;
}
