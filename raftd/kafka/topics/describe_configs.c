/*
 * describe_configs.c - DescribeConfigs: read the settings of topics, consumer
 * groups and servers.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/group_configs.h"
#include "raftd/kafka/topics/kafka_topics.h"
#include "raftd/kafka/topics/topic_configs.h"

struct description {
	bool wants_synonyms, wants_notes;
	/* the resource that is being written, and its settings so far */
	const struct part *part;
	struct mp_buf configs;
	uint32_t count;
};

/*
 * Read one resource.  Store its type in p->number, and the raw list of
 * requested setting names in p->data.  p->count is the number of names; 0 means
 * all settings.
 */
static void
read_resource(struct request *r, struct part *p)
{
	const uint8_t *from;
	int32_t n;

	p->number = kt_i8(&r->reader);
	p->topic = field_text(r);
	n = field_count(r, 2);
	from = r->reader.p;
	for (int32_t i = 0; i < n && !r->reader.is_bad; i++)
		(void)field_text(r);
	p->data = mp_span(from, (size_t)(r->reader.p - from));
	p->count = n > 0 ? (uint32_t)n : 0;
	field_end(r);
}

/* Called after partitions_look_up(): copy each record to p->records. */
static void
load_settings(struct request *r)
{
	const struct topic *t;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (p->error != KAFKA_NONE || p->is_no_topic)
			continue;
		t = partitions_find(r->kafka, p->topic);
		p->error = t == NULL
			       ? KAFKA_UNKNOWN_TOPIC
			       : rights_check_topic(r, p->topic, &t->layout);
		if (p->error != KAFKA_NONE)
			continue;
		mp_put_raw(&p->records, t->record.data, t->record.len);
		if (p->records.failed)
			p->error = KAFKA_UNKNOWN_SERVER_ERROR;
		topics_query_age(r, p, t);
	}
}

static void
describe_configs_start(struct request *r)
{
	struct description *d = calloc(1, sizeof(*d));
	bool has_server = false;
	struct part *p;

	r->state = d;
	if (d == NULL) {
		request_reject(r);
		return;
	}
	mp_buf_init(&d->configs);
	if (!request_read_list(r, 1 + 2 + 4, read_resource))
		return;
	d->wants_synonyms = r->version >= 1 && kt_i8(&r->reader) != 0;
	d->wants_notes = r->version >= 3 && kt_i8(&r->reader) != 0;
	if (!field_end_request(r))
		return;
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		p->is_no_topic = p->number != OF_TOPIC;
		if (p->number == OF_GROUP)
			group_configs_load(r, p);
		else if (p->number != OF_TOPIC && p->number != OF_SERVER)
			p->error = KAFKA_INVALID_REQUEST;
		else if (p->number == OF_TOPIC && p->topic.len == 0)
			p->error = KAFKA_UNKNOWN_TOPIC;
		else if (p->number == OF_SERVER)
			p->error = rights_check_cluster(r);
		has_server |= p->number == OF_SERVER;
	}
	/* Without a leader, the polled defaults are the best answer. */
	if (has_server && r->kafka->cluster.first_leader != -1)
		defaults_refresh(r);
	topics_look_up(r, PARTITIONS_LOCAL, load_settings);
}

static bool
is_setting_wanted(struct request *r, const struct part *p, const char *name)
{
	r->reader = kt_reader(p->data);
	for (uint32_t i = 0; i < p->count; i++)
		if (mp_span_eq(field_text(r), name))
			return true;
	return p->count == 0;
}

/* Write the synonyms.  A setting has only one source here, and so only one. */
static void
put_synonyms(const struct request *r, const struct config *c)
{
	struct description *d = r->state;

	field_put_count(r, &d->configs, d->wants_synonyms);
	if (!d->wants_synonyms)
		return;
	field_put_str(r, &d->configs, c->name);
	field_put_str(r, &d->configs, c->value);
	kt_put_i8(&d->configs, (int8_t)c->source);
	field_put_end(r, &d->configs);
}

static void
put_setting_cb(const struct config *c, void *request)
{
	struct request *r = request;
	struct description *d = r->state;
	struct mp_buf *b = &d->configs;
	/* In version 0, all other settings count as set for the resource. */
	const bool is_default = d->part->number == OF_TOPIC
				    ? c->source != SOURCE_TOPIC
				    : c->source == SOURCE_DEFAULT;

	if (!is_setting_wanted(r, d->part, c->name))
		return;
	d->count++;
	field_put_str(r, b, c->name);
	field_put_str(r, b, c->value);
	kt_put_i8(b, (int8_t)c->is_read_only);
	kt_put_i8(b, r->version >= 1 ? (int8_t)c->source : (int8_t)is_default);
	kt_put_i8(b, 0); /* not sensitive */
	if (r->version >= 1)
		put_synonyms(r, c);
	if (r->version >= 3) {
		kt_put_i8(b, (int8_t)c->type);
		field_put_str(r, b, d->wants_notes ? c->note : NULL);
	}
	field_put_end(r, b);
}

static void
put_topic_settings(struct request *r, const struct part *p)
{
	struct partition_record layout;
	struct settings_draft d;

	if (partition_record_read(
		mp_span(p->records.data, p->records.len), &layout) < 0) {
		r->out.failed = true;
		return;
	}
	settings_begin(&d, &layout.settings);
	/* Report it as the topic's own value, which MirrorMaker copies. */
	if (p->follows_group)
		settings_set_age(&d, p->group_ms);
	layout.settings = d.settings;
	configs_list(r->kafka, &layout, put_setting_cb, r);
	partition_record_release(&layout);
}

static void
put_server_setting(struct request *r, const char *name, const char *value,
    enum setting_type type)
{
	const struct config c = {.name = name,
	    .value = value,
	    .type = type,
	    .source = SOURCE_STATIC,
	    .is_read_only = true};

	put_setting_cb(&c, r);
}

static void
put_server_number(struct request *r, const char *name, uint64_t n)
{
	char text[24];

	(void)snprintf(text, sizeof(text), "%" PRIu64, n);
	put_server_setting(r, name, text, SETTING_INT);
}

static void
put_server_settings(struct request *r)
{
	const struct kafka *k = r->kafka;

	put_server_setting(r, "auto.create.topics.enable",
	    k->creates_topics ? "true" : "false", SETTING_BOOLEAN);
	put_server_number(
	    r, "default.replication.factor", topics_cluster(k, NULL).replicas);
	configs_list_defaults(k, put_setting_cb, r);
	put_server_number(r, "num.partitions", k->partitions);
}

static void
put_settings(struct request *r, const struct part *p)
{
	struct description *d = r->state;

	d->part = p;
	d->count = 0;
	mp_buf_reset(&d->configs);
	if (p->error == KAFKA_NONE && p->number == OF_TOPIC)
		put_topic_settings(r, p);
	else if (p->error == KAFKA_NONE && p->number == OF_GROUP)
		group_configs_list(p, put_setting_cb, r);
	else if (p->error == KAFKA_NONE)
		put_server_settings(r);
	field_put_list(r, &r->out, d->count, &d->configs);
}

static void
describe_configs_respond(struct request *r)
{
	const struct part *p;

	request_put_throttle_time(r, 0);
	field_put_count(r, &r->out, r->parts);
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		kt_put_i16(&r->out, (int16_t)p->error);
		field_put_str(r, &r->out, NULL);
		kt_put_i8(&r->out, (int8_t)p->number);
		field_put_text(r, &r->out, p->topic);
		put_settings(r, p);
		field_put_end(r, &r->out);
	}
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
describe_configs_release(struct request *r)
{
	struct description *d = r->state;

	if (d != NULL)
		mp_buf_release(&d->configs);
	free(d);
}

const struct api_handler describe_configs_handler = {
    .start = describe_configs_start,
    .respond = describe_configs_respond,
    .release = describe_configs_release,
};
