/*
 * topic_configs.c - read and write lists of settings in Kafka's requests.
 */
#include "raftd/kafka/topics/topic_configs.h"

#include <stdio.h>
#include <string.h>

#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/kafka_topics.h"

#define CHANGES_MAX 256 /* per topic; Kafka has far fewer settings */

unsigned
configs_replicas(const struct kafka *k)
{
	const struct streams *s = cluster_local(k);

	return s == NULL ? 1 : cluster_count_copies(s);
}

/* Return a majority, but no more replicas than Metadata lists for the topic. */
static unsigned
count_min_insync(const struct kafka *k, const struct topic_settings *s)
{
	const unsigned majority = configs_replicas(k) / 2 + 1;
	const unsigned factor = settings_factor(s);

	return factor != 0 && factor < majority ? factor : majority;
}

/* Write the default of a setting if the server determines it. */
static bool
get_server_value(const struct kafka *k, const struct topic_settings *s,
    const char *name, char value[TOPIC_GIVEN_MAX])
{
	size_t n;

	if (strcmp(name, "max.message.bytes") == 0)
		n = k->process.value_len_max;
	else if (strcmp(name, "min.insync.replicas") == 0)
		n = count_min_insync(k, s);
	else
		return false;
	return snprintf(value, TOPIC_GIVEN_MAX, "%zu", n) > 0;
}

void
configs_list(const struct kafka *k, const struct topic_settings *s,
    void (*put)(const struct config *, void *ctx), void *ctx)
{
	char value[TOPIC_GIVEN_MAX], note[80];

	(void)snprintf(note, sizeof(note),
	    "raftd --value-max limits batches to %zu bytes",
	    k->process.value_len_max);
	for (const struct known_setting *one = known_settings;
	     one->name != NULL; one++) {
		struct config c = {
		    .name = one->name, .value = value, .type = one->type};

		if (settings_describe(s, one, value))
			c.source = SOURCE_TOPIC;
		else if (get_server_value(k, s, one->name, value))
			c.source = SOURCE_STATIC;
		else
			c.source = SOURCE_DEFAULT;
		if (c.source == SOURCE_DEFAULT && one->nominal != NULL)
			c.value = one->nominal;
		if (strcmp(one->name, "max.message.bytes") == 0)
			c.note = note;
		put(&c, ctx);
	}
}

const char *
configs_read_changes(
    struct request *r, bool is_incremental, struct settings_draft *d)
{
	const char *why = NULL;
	struct mp_span name, value;
	int operation;

	for (int32_t n = field_count(r, 2 + 2); n > 0 && !r->reader.is_bad;
	     n--) {
		name = field_text(r);
		operation = is_incremental ? kt_i8(&r->reader) : SETTING_SET;
		value = field_text(r);
		field_end(r);
		/* Each change takes time in proportion to all settings. */
		if (why == NULL && n > CHANGES_MAX)
			why = "too many settings for one topic";
		if (why == NULL && d != NULL)
			why = settings_apply(topics_cluster(r->kafka), d,
			    operation, name, value);
	}
	return why != NULL || d == NULL ? why : settings_check(&d->settings);
}

/* ---- CreateTopics -------------------------------------------------------- */

void
configs_read_new(struct request *r, struct part *p)
{
	struct settings_draft d;
	const char *why;

	settings_begin_with_factor(
	    &d, r->kafka->cluster.level >= FSM_LEVEL_CLUSTER ? p->factor : 0);
	why = configs_read_changes(r, false, &d);
	if (why != NULL)
		topics_set_error(p, KAFKA_INVALID_CONFIG, why);
	partition_record_begin(&p->records, &d.settings);
}

struct created_list {
	const struct request *request;
	struct mp_buf elements;
	uint32_t count;
};

static void
put_created_cb(const struct config *c, void *ctx)
{
	struct created_list *list = ctx;
	struct mp_buf *b = &list->elements;

	field_put_str(list->request, b, c->name);
	field_put_str(list->request, b, c->value);
	kt_put_i8(b, (int8_t)c->is_read_only);
	kt_put_i8(b, (int8_t)c->source);
	kt_put_i8(b, 0); /* not sensitive */
	field_put_end(list->request, b);
	list->count++;
}

void
configs_put_created(struct request *r, const struct part *p)
{
	struct created_list list = {.request = r};
	struct partition_record layout;

	if (p->error != KAFKA_NONE ||
	    partition_record_read_settings(
		mp_span(p->records.data, p->records.len), &layout) < 0) {
		kt_put_varint(&r->out, 0);
		return;
	}
	mp_buf_init(&list.elements);
	configs_list(r->kafka, &layout.settings, put_created_cb, &list);
	field_put_list(r, &r->out, list.count, &list.elements);
	mp_buf_release(&list.elements);
	partition_record_release(&layout);
}
