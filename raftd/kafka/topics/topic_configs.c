/*
 * topic_configs.c - read and write lists of settings in Kafka's requests.
 */
#include "raftd/kafka/topics/topic_configs.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/utf8.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/batch_limit.h"
#include "raftd/kafka/topics/kafka_topics.h"

#define CHANGES_MAX 256	   /* per topic; Kafka has far fewer settings */
#define QUOTED_LEN_MAX 100 /* of a name in a message */

/* Return a majority, but no more replicas than Metadata lists for the topic. */
static unsigned
count_min_insync(const struct kafka *k, const struct partition_record *layout)
{
	const unsigned majority = topics_cluster(k, layout).replicas / 2 + 1;
	const unsigned factor = settings_factor(&layout->settings);

	return factor != 0 && factor < majority ? factor : majority;
}

/* Describe one setting.  Return false if it is not listed. */
static bool
describe(const struct kafka *k, const struct partition_record *layout,
    const struct known_setting *one, struct config *c,
    char value[TOPIC_GIVEN_MAX])
{
	const struct topic_settings *s = &layout->settings;
	const bool is_set = settings_describe(s, one, value);

	*c = (struct config){.name = one->name,
	    .value = !is_set && one->nominal != NULL ? one->nominal : value,
	    .type = one->type,
	    .source = SOURCE_STATIC};
	if (strcmp(one->name, "max.message.bytes") == 0) {
		(void)snprintf(
		    value, TOPIC_GIVEN_MAX, "%zu", batch_limit_of_topic(k, s));
		c->note = "the limit that applies, even if a higher one was "
			  "set: see raftd --value-max";
	} else if (strcmp(one->name, "min.insync.replicas") == 0 && !is_set) {
		(void)snprintf(
		    value, TOPIC_GIVEN_MAX, "%u", count_min_insync(k, layout));
	} else {
		c->source = SOURCE_DEFAULT;
	}
	/* A value that was set has this source even if it is the default. */
	if (is_set)
		c->source = settings_is_inherited(s, one) ? SOURCE_CLUSTER
							  : SOURCE_TOPIC;
	return is_set || !one->is_hidden;
}

void
configs_list(const struct kafka *k, const struct partition_record *layout,
    config_cb *put, void *ctx)
{
	char value[TOPIC_GIVEN_MAX];
	struct config c;

	for (const struct known_setting *one = known_settings;
	     one->name != NULL; one++)
		if (describe(k, layout, one, &c, value))
			put(&c, ctx);
}

void
configs_list_defaults(const struct kafka *k, config_cb *put, void *ctx)
{
	struct partition_record layout = {.settings = TOPIC_SETTINGS_DEFAULT};
	char value[TOPIC_GIVEN_MAX];
	struct config c;

	if (k->defaults.rev != 0)
		layout.settings = k->defaults.values.settings;
	for (const struct known_setting *one = known_settings;
	     one->name != NULL; one++) {
		if (one->default_name == NULL ||
		    !describe(k, &layout, one, &c, value))
			continue;
		c.name = one->default_name;
		if (c.source == SOURCE_TOPIC)
			c.source = SOURCE_CLUSTER;
		put(&c, ctx);
	}
}

const char *
configs_name_refusal(struct request *r, struct mp_span name, const char *why)
{
	const size_t len = name.len <= QUOTED_LEN_MAX
			       ? name.len
			       : utf8_start(name.p, QUOTED_LEN_MAX);
	char text[QUOTED_LEN_MAX + 200];
	struct mp_span copy;

	(void)snprintf(text, sizeof(text), "cannot set '%.*s': %s", (int)len,
	    len > 0 ? (const char *)name.p : "", why);
	copy = request_copy(r, mp_span(text, strlen(text) + 1));
	return copy.p != NULL ? (const char *)copy.p : why;
}

const char *
configs_read_changes(struct request *r, bool is_incremental,
    config_apply *apply, struct settings_cluster c, struct settings_draft *d)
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
		if (why != NULL || apply == NULL)
			continue;
		why = apply(c, d, operation, name, value);
		if (why != NULL && known_setting_find(name) == NULL)
			why = configs_name_refusal(r, name, why);
	}
	return why;
}

/* ---- CreateTopics -------------------------------------------------------- */

void
configs_read_new(struct request *r, struct part *p)
{
	struct settings_cluster c = topics_cluster(r->kafka, NULL);
	struct settings_draft d;
	const char *why;

	/* The topic gets only groups that are large enough for its settings. */
	if (topics_is_name(p->topic) && topics_factor_max(p) > c.replicas)
		c.replicas = topics_factor_max(p);
	settings_begin_new(&d, p->factor);
	why = configs_read_changes(r, false, settings_apply, c, &d);
	if (why != NULL)
		topics_set_error(p, KAFKA_INVALID_CONFIG, why);
	partition_record_begin(&p->records, &d.settings);
}

bool
configs_finish_new(struct part *p)
{
	const struct settings_cluster c =
	    topics_cluster(p->request->kafka, NULL);
	struct partition_record given = {.parts = 0};
	struct settings_draft d;
	const char *why;

	if (p->records.len > 0 &&
	    partition_record_read_settings(
		mp_span(p->records.data, p->records.len), &given) < 0)
		p->records.failed = true;
	if (p->records.failed) {
		topics_set_error(
		    p, KAFKA_UNKNOWN_SERVER_ERROR, "out of memory");
		partition_record_release(&given);
		return false;
	}
	if (p->records.len > 0)
		settings_begin(&d, &given.settings);
	else
		settings_begin_new(&d, 0);
	partition_record_release(&given);
	why = settings_finish(c, &d);
	p->copies = settings_copies_min(&d.settings);
	if (why == NULL && p->copies > topics_factor_max(p))
		why = "min.insync.replicas exceeds a majority of each stream "
		      "group that the topic can use";
	if (why != NULL)
		topics_set_error(p, KAFKA_INVALID_CONFIG, why);
	mp_buf_reset(&p->records);
	partition_record_begin(&p->records, &d.settings);
	return why == NULL;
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
	configs_list(r->kafka, &layout, put_created_cb, &list);
	field_put_list(r, &r->out, list.count, &list.elements);
	mp_buf_release(&list.elements);
	partition_record_release(&layout);
}
