/*
 * alter_configs.c - AlterConfigs and IncrementalAlterConfigs.
 *
 * A request changes only the record of the topic.  The stream groups get the
 * new settings shortly afterwards, see spread_settings.h.  The server with the
 * empty name means the cluster's defaults, see topic_defaults.h.  For consumer
 * groups, see group_configs.h.
 */
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/group_configs.h"
#include "raftd/kafka/topics/kafka_topics.h"
#include "raftd/kafka/topics/topic_configs.h"

/* Apply the list of changes in r->reader to a topic. */
static void
alter_topic(struct request *r, struct part *p, const struct topic *t,
    bool is_incremental)
{
	const struct settings_cluster c = topics_cluster(r->kafka, &t->layout);
	struct settings_draft d;
	const char *why;

	if (is_incremental)
		settings_begin(&d, &t->layout.settings);
	else if (p->follows_group)
		settings_begin_stream(&d, 0, 0);
	else
		settings_begin_new(&d, settings_factor(&t->layout.settings));
	why = configs_read_changes(r, is_incremental, settings_apply, c, &d);
	if (why == NULL)
		why = settings_finish_existing(c, &d, &t->layout.settings);
	if (why != NULL)
		topics_set_error(p, KAFKA_INVALID_CONFIG, why);
	else if (!r->validates_only &&
		 !settings_equal(&d.settings, &t->layout.settings))
		topics_change(r, p, t, &d.settings);
}

static void
on_defaults_changed(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	if (own_keys_succeeded(reply, &p->rev))
		defaults_read(
		    r->kafka, mp_span(p->records.data, p->records.len), p->rev);
	else if (reply->status == WIRE_OK)
		topics_set_error(p, KAFKA_REQUEST_TIMED_OUT,
		    "other clients are changing the defaults: try again");
}

static void
write_defaults(
    struct request *r, struct part *p, const struct topic_settings *s)
{
	struct mp_buf b;

	mp_buf_reset(&p->records);
	partition_record_begin(&p->records, s);
	own_keys_begin(&b, 1);
	own_keys_if(&b, own_key(DEFAULTS_KEY), r->kafka->defaults.rev);
	own_keys_then(&b, 1);
	own_keys_put(
	    &b, own_key(DEFAULTS_KEY), p->records.data, p->records.len);
	b.failed |= p->records.failed;
	request_call_checked(r, p, &b, on_defaults_changed);
}

static void
alter_defaults(struct request *r, struct part *p, bool is_incremental)
{
	static const struct topic_settings usual = TOPIC_SETTINGS_DEFAULT;
	const struct settings_cluster c = topics_cluster(r->kafka, NULL);
	struct settings_draft d;
	const char *why;

	p->error = rights_check_all_topics(r);
	if (p->error != KAFKA_NONE)
		return;
	settings_begin(&d, is_incremental ? c.defaults : NULL);
	why = configs_read_changes(
	    r, is_incremental, settings_apply_default, c, &d);
	if (why != NULL)
		topics_set_error(p, KAFKA_INVALID_CONFIG, why);
	else if (!r->validates_only &&
		 !settings_equal(
		     &d.settings, c.defaults != NULL ? c.defaults : &usual))
		write_defaults(r, p, &d.settings);
}

/* kafka-reassign-partitions ends by deleting the throttles of each server. */
static const char *
allow_only_reset(struct settings_cluster c, struct settings_draft *d,
    int operation, struct mp_span name, struct mp_span value)
{
	(void)c, (void)d, (void)name, (void)value;
	return operation == SETTING_RESET
		   ? NULL
		   : "clients can change only the settings of topics and "
		     "groups, and the cluster's defaults";
}

static void
alter_server(struct request *r, struct part *p, bool is_incremental)
{
	const char *why = configs_read_changes(r, is_incremental,
	    allow_only_reset, topics_cluster(r->kafka, NULL), NULL);

	if (why != NULL)
		topics_set_error(p, KAFKA_INVALID_REQUEST, why);
}

static void
alter_resources(struct request *r, bool is_incremental)
{
	const struct topic *t;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (p->records.failed)
			p->error = KAFKA_UNKNOWN_SERVER_ERROR;
		if (p->error != KAFKA_NONE)
			continue;
		r->reader = kt_reader(mp_span(p->records.data, p->records.len));
		if (p->number == OF_SERVER && p->topic.len == 0)
			alter_defaults(r, p, is_incremental);
		else if (p->number == OF_SERVER)
			alter_server(r, p, is_incremental);
		else if (p->number == OF_GROUP)
			group_configs_alter(r, p, is_incremental);
		else if ((t = topics_get(r, p)) != NULL)
			alter_topic(r, p, t, is_incremental);
	}
}

static void
replace_settings(struct request *r)
{
	alter_resources(r, false);
}

/* The age limit of a group is no setting that a replacement could reset. */
static void
query_and_replace(struct request *r)
{
	const struct topic *t;

	r->next = replace_settings;
	for (struct part *p = r->part; p < r->part + r->parts; p++)
		if (p->error == KAFKA_NONE && !p->is_no_topic &&
		    (t = topics_get(r, p)) != NULL)
			topics_query_age(r, p, t);
}

static void
update_settings(struct request *r)
{
	alter_resources(r, true);
}

static void
start_alter(struct request *r, bool is_incremental)
{
	const struct settings_cluster unused = {.replicas = 0};
	const uint8_t *from;
	struct part *p;

	for (int32_t n = field_count(r, 1 + 2 + 4); n > 0 && !r->reader.is_bad;
	     n--) {
		p = request_add_part(r);
		if (p == NULL)
			return;
		p->number = kt_i8(&r->reader);
		p->topic = field_text(r);
		p->is_no_topic = p->number != OF_TOPIC;
		p->is_due = true;
		if (p->is_no_topic && p->number != OF_SERVER &&
		    p->number != OF_GROUP)
			topics_set_error(p, KAFKA_INVALID_REQUEST,
			    "this type of resource has no settings");
		/* Keep the changes until the current settings are known. */
		from = r->reader.p;
		(void)configs_read_changes(
		    r, is_incremental, NULL, unused, NULL);
		if (!r->reader.is_bad)
			mp_put_raw(
			    &p->records, from, (size_t)(r->reader.p - from));
		field_end(r);
	}
	r->validates_only = kt_i8(&r->reader) != 0;
	if (!field_end_request(r))
		return;
	defaults_refresh(r);
	topics_look_up(r, PARTITIONS_LEADER,
	    is_incremental ? update_settings : query_and_replace);
}

static void
alter_configs_start(struct request *r)
{
	start_alter(r, false);
}

static void
incremental_alter_configs_start(struct request *r)
{
	start_alter(r, true);
}

static void
alter_configs_respond(struct request *r)
{
	const struct part *p;

	request_put_throttle_time(r, 0);
	field_put_count(r, &r->out, r->parts);
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		kt_put_i16(&r->out, (int16_t)p->error);
		field_put_text(r, &r->out, p->data);
		kt_put_i8(&r->out, (int8_t)p->number);
		field_put_text(r, &r->out, p->topic);
		field_put_end(r, &r->out);
	}
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler alter_configs_handler = {
    .start = alter_configs_start,
    .respond = alter_configs_respond,
};

const struct api_handler incremental_alter_configs_handler = {
    .start = incremental_alter_configs_start,
    .respond = alter_configs_respond,
};
