/*
 * show_readers.c - the readers of a topic and their lag, for `topic show`.
 */
#include "raftctl/command/readers/show_readers.h"

#include <sys/param.h>

#include "raftctl/command/keys/watch/watch_changes.h"
#include "raftctl/command/readers/merge_rows.h"
#include "raftctl/command/readers/readable_prefixes.h"
#include "raftctl/command/readers/run_survey.h"
#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/text/jsontext.h"

/* A group without partitions of the topic delays the command by this much. */
constexpr uint32_t OTHER_GROUP_MS = 2000;

static const struct output_column reader_columns[] = {
    {"READER", "reader"},
    {"KIND", "kind"},
    {"PARTITION", "partition"},
    {"POSITION", "position"},
    {"LAG", "lag"},
    {"AGE", "age"},
    {"LOST", "lost"},
    {"SKIPPED", "skipped"},
    {"STATE", "state"},
    {0},
};

struct shown_reader {
	struct mp_buf name;
	json_t *record; /* NULL for a reader of keys, until all are counted */
	uint64_t read;	/* entries up to its position */
	char id[ENTRY_ID_LEN];
};

static struct mp_span
name_of(const struct shown_reader *r)
{
	return mp_span(r->name.data, r->name.len);
}

static struct shown_reader *
add_reader(struct shown_readers *s, struct mp_span name)
{
	struct shown_reader *r =
	    array_grow(s->reader, &s->cap, s->count + 1, sizeof(*r));

	if (r == nullptr) {
		s->is_incomplete = true;
		return nullptr;
	}
	s->reader = r;
	r += s->count++;
	*r = (struct shown_reader){};
	mp_put_raw(&r->name, name.p, name.len);
	return r;
}

void
readers_check(
    struct shown_readers *s, const struct topic_cluster *c, enum wire_status st)
{
	s->is_incomplete |= st != WIRE_OK;
	if (st != WIRE_OK && st != WIRE_DENIED && st != WIRE_METHOD)
		cli_warn(
		    s->cli, "cannot show all readers: %s", c->error.message);
}

/* Ask a group that has responded before.  Fail as topic_calls.h describes. */
static enum wire_status
ask_prefixes(
    struct readable_prefixes *p, struct topic_cluster *c, struct topic_group *g)
{
	struct wire_error e;

	return prefixes_ask(p, PREFIXES_IN_GROUP, g->sync, CLIENT_READ,
		   c->timeout_ms, &e) == WIRE_OK
		   ? WIRE_OK
		   : topic_fail_call(c, g, &e);
}

/* ---- records ------------------------------------------------------------- */

static json_t *
number_json(uint64_t n, bool is_known)
{
	return is_known ? json_integer((json_int_t)n) : json_null();
}

static json_t *
lag_json(const struct lag *l, enum lag_state state, bool is_known)
{
	return json_pack("{s:o, s:o, s:o, s:o, s:s}", "lag",
	    number_json(l->records, is_known), "lag_ms",
	    number_json(l->age_ms, is_known), "lost",
	    number_json(l->lost, is_known), "skipped",
	    number_json(l->skipped, is_known), "state",
	    is_known ? lag_state_name(state) : "unknown");
}

/* Describe a position.  Take the references to all arguments. */
static json_t *
position_json(json_t *partition, json_t *position, json_t *lag)
{
	json_t *j = json_pack(
	    "{s:o, s:o}", "partition", partition, "position", position);

	(void)json_object_update_new(j, lag);
	return j;
}

/* Set the record of a reader.  Take the references to all arguments. */
static void
set_record(const struct shown_readers *s, struct shown_reader *r, bool is_named,
    json_t *lag, json_t *idle_ms, json_t *positions)
{
	json_t *j = r->record = json_object();

	(void)output_set_bytes(j, "reader", name_of(r), s->cli->encoding);
	(void)json_object_set_new(
	    j, "kind", json_string(lag_kind_name(is_named)));
	(void)json_object_update_new(j, lag);
	(void)json_object_set_new(j, "idle_ms", idle_ms);
	(void)json_object_set_new(j, "positions", positions);
}

/* ---- stream groups ------------------------------------------------------- */

struct stream_search {
	struct kept_rows rows;
	const struct topic_record *record;
};

static void
keep_row_cb(const struct lag_row *row, void *ctx)
{
	struct stream_search *search = ctx;

	kept_rows_add(&search->rows, row);
}

static void
add_row_cb(const struct lag_row *row, void *ctx)
{
	struct shown_readers *s = ctx;
	struct shown_reader *r = add_reader(s, row->reader);
	const struct lag sum = lag_sum(row);
	const enum lag_state state = lag_judge(&sum, row->idle_ms);
	bool is_known = true;
	json_t *positions;

	if (r == nullptr)
		return;
	positions = json_array();
	for (uint32_t i = 0; i < row->count; i++) {
		const struct lag_position *p = &row->position[i];

		is_known &= p->is_known;
		(void)json_array_append_new(positions,
		    position_json(number_json(p->partition, true),
			number_json(p->offset, true),
			lag_json(&p->lag,
			    state == LAG_GONE ? state : lag_judge(&p->lag, 0),
			    p->is_known)));
	}
	set_record(s, r, row->is_named, lag_json(&sum, state, is_known),
	    number_json(row->idle_ms, true), positions);
}

/* Omit the readers of another topic that has the name of a Kafka topic. */
static bool
wants_cb(uint32_t, uint32_t group, void *ctx)
{
	const struct stream_search *search = ctx;

	return search->record == nullptr ||
	       topic_record_has_group(search->record, group);
}

/* Survey the readers whose names the client may read, one prefix at a time. */
static void
add_home(struct shown_readers *shown, struct topic_cluster *c,
    struct lag_survey *s, struct topic_group *home)
{
	struct readable_prefixes allowed;
	enum wire_status last = ask_prefixes(&allowed, c, home);

	/* A rule for TOPIC/ covers the named readers, but cannot list them. */
	shown->is_incomplete |= !prefixes_cover(&allowed, s->topic, '@');
	for (size_t i = 0; i < allowed.count; i++) {
		const size_t failures = s->failures;
		enum wire_status st = WIRE_OK;

		s->prefix = allowed.prefix[i];
		if (s->prefix.len <= TOPIC_NAME_MAX)
			st = run_survey(c, s, home);
		if (st == WIRE_OK)
			continue;
		last = st;
		/* Continue if only the lag in a group is unknown. */
		if (s->failures == failures)
			break;
	}
	s->prefix = mp_span(nullptr, 0);
	prefixes_release(&allowed);
	readers_check(shown, c, last);
}

void
readers_add_streams(struct shown_readers *s, struct topic_cluster *c,
    struct mp_span topic, const struct topic_record *record,
    const struct topic_group *only, const uint32_t *failed, size_t failures)
{
	struct stream_search search = {.record = record};
	struct lag_survey survey = {.topic = topic,
	    .layout = record != nullptr ? &record->layout : nullptr,
	    .wants_cb = wants_cb,
	    .row_cb = keep_row_cb,
	    .ctx = &search};
	struct topic_group *g;

	for (size_t i = 0; i < failures; i++)
		(void)lag_survey_give_up(&survey, failed[i]);
	if (record != nullptr) {
		s->is_incomplete |= !c->has_all_groups;
		topic_ask_for_readers(c, topic,
		    (uint32_t)MIN(
			c->timeout_ms, cli_request_ms(OTHER_GROUP_MS)));
	}
	STAILQ_FOREACH (g, &c->groups, link) {
		if (only != nullptr && g != only)
			continue;
		s->is_incomplete |= g->readers == TOPIC_READERS_UNKNOWN;
		if (g->readers == TOPIC_READERS_SOME)
			add_home(s, c, &survey, g);
	}
	lag_survey_release(&survey);
	kept_rows_merge(&search.rows, add_row_cb, s);
	s->is_incomplete |= search.rows.lacks_memory;
}

/* ---- key-value groups ---------------------------------------------------- */

bool
readers_are_denied(
    struct topic_cluster *c, struct topic_group *g, struct mp_span topic)
{
	struct readable_prefixes allowed;
	const bool is_denied = ask_prefixes(&allowed, c, g) == WIRE_OK &&
			       !prefixes_cover(&allowed, topic, '@');

	prefixes_release(&allowed);
	return is_denied;
}

bool
readers_add_key_cb(struct mp_span name, struct mp_span id, void *readers)
{
	struct shown_reader *r = add_reader(readers, name);

	if (r != nullptr)
		memcpy(r->id, id.p, ENTRY_ID_LEN);
	return r != nullptr;
}

static int
compare_ids(const void *a, const void *b)
{
	return memcmp(((const struct shown_reader *)a)->id,
	    ((const struct shown_reader *)b)->id, ENTRY_ID_LEN);
}

void
readers_count_entry(struct shown_readers *s, struct mp_span id)
{
	if (s->entries == 0 && s->count > 0)
		qsort(s->reader, s->count, sizeof(s->reader[0]), compare_ids);
	while (s->passed < s->count &&
	       memcmp(s->reader[s->passed].id, id.p, ENTRY_ID_LEN) < 0)
		s->reader[s->passed++].read = s->entries;
	s->entries++;
}

/*
 * Describe the lag of a reader of keys.  Entries have no time.  The oldest ones
 * are deleted first, so none is lost while one remains that it has read.
 */
static json_t *
key_lag_json(uint64_t read, uint64_t entries)
{
	return json_pack("{s:I, s:n, s:o, s:i, s:s}", "lag",
	    (json_int_t)(entries - read), "lag_ms", "lost",
	    number_json(0, read > 0), "skipped", 0, "state",
	    read > 0 ? lag_state_name(LAG_OK) : "unknown");
}

static void
set_key_record(const struct shown_readers *s, struct shown_reader *r)
{
	const uint64_t read = r < s->reader + s->passed ? r->read : s->entries;

	set_record(s, r, true, key_lag_json(read, s->entries), json_null(),
	    json_pack("[o]",
		position_json(json_null(), json_stringn(r->id, ENTRY_ID_LEN),
		    key_lag_json(read, s->entries))));
}

/* ---- output -------------------------------------------------------------- */

static int
compare_names(const void *a, const void *b)
{
	return mp_span_compare(name_of(a), name_of(b));
}

void
readers_set_fields(struct shown_readers *s, json_t *topic)
{
	json_t *list = json_array();

	for (size_t i = 0; i < s->count; i++)
		if (s->reader[i].record == nullptr)
			set_key_record(s, &s->reader[i]);
	if (s->count > 0)
		qsort(s->reader, s->count, sizeof(s->reader[0]), compare_names);
	for (size_t i = 0; i < s->count; i++)
		(void)json_array_append(list, s->reader[i].record);
	(void)json_object_set_new(topic, "readers", list);
	(void)json_object_set_new(
	    topic, "readers_complete", json_boolean(!s->is_incomplete));
}

/* Print a position of a reader, or its total if `position` is NULL. */
static void
print_row(struct output_table *table, json_t *reader, json_t *position)
{
	json_t *row = json_copy(reader);
	char age[AGE_TEXT_MAX];

	if (position != nullptr)
		(void)json_object_update(row, position);
	else
		(void)json_object_set_new(row, "partition", json_string("all"));
	if (json_is_integer(json_object_get(row, "lag_ms")))
		(void)json_object_set_new(row, "age",
		    json_string(age_text(jsontext_u64(row, "lag_ms"), age)));
	if (jsontext_u64(row, "skipped") == 0)
		(void)json_object_del(row, "skipped");
	output_record(table, row);
}

void
readers_print(const struct shown_readers *s)
{
	struct output_table table;

	if (s->count > 0)
		output_bytes("\n", 1);
	output_begin(&table, OUTPUT_TEXT, reader_columns);
	for (size_t i = 0; i < s->count; i++) {
		json_t *reader = s->reader[i].record;
		json_t *positions = json_object_get(reader, "positions");

		if (json_array_size(positions) > 1)
			print_row(&table, reader, nullptr);
		for (size_t k = 0; k < json_array_size(positions); k++)
			print_row(&table, reader, json_array_get(positions, k));
	}
	output_end(&table);
	if (s->is_incomplete && output_flush())
		cli_warn(s->cli,
		    "readers may be missing: this client may not list them, or "
		    "a group is down or not upgraded yet");
}

void
readers_release(struct shown_readers *s)
{
	for (size_t i = 0; i < s->count; i++) {
		mp_buf_release(&s->reader[i].name);
		json_decref(s->reader[i].record);
	}
	free(s->reader);
}
