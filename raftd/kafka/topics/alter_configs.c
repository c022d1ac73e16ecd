/*
 * alter_configs.c - AlterConfigs and IncrementalAlterConfigs.
 *
 * A request changes only the record of the topic.  The stream groups get the
 * new settings shortly afterwards, see spread_settings.h.
 */
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/kafka_topics.h"
#include "raftd/kafka/topics/topic_configs.h"

#define OF_TOPIC 2

static void
on_record_changed(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	if (own_keys_succeeded(reply, &p->rev)) {
		(void)partitions_add(r->kafka, p->topic,
		    mp_span(p->records.data, p->records.len), p->rev,
		    p->topic_id);
		cluster_poll_now(r->kafka);
	} else if (reply->status == WIRE_OK) {
		topics_set_error(p, KAFKA_REQUEST_TIMED_OUT,
		    "other clients are changing the topic: try again");
	}
}

static void
change_record(struct request *r, struct part *p, const struct topic *t,
    const struct topic_settings *s)
{
	struct mp_buf b;

	p->topic_id = t->id;
	mp_buf_reset(&p->records);
	partition_record_change(
	    &p->records, mp_span(t->record.data, t->record.len), s);
	own_keys_change_topic(&b, p->topic, t->rev, &t->layout, &p->records);
	request_call_checked(r, p, &b, on_record_changed);
}

/* Apply the list of changes in p->records to a topic. */
static void
alter_topic(struct request *r, struct part *p, const struct topic *t,
    bool is_incremental)
{
	struct settings_draft d;
	const char *why;
	bool is_changed;

	r->reader = kt_reader(mp_span(p->records.data, p->records.len));
	if (is_incremental)
		settings_begin(&d, &t->layout.settings);
	else
		settings_begin_with_factor(
		    &d, settings_factor(&t->layout.settings));
	why = configs_read_changes(r, is_incremental, &d);
	is_changed = !settings_equal(&d.settings, &t->layout.settings);
	if (why == NULL && is_changed &&
	    !settings_can_change(topics_cluster(r->kafka)))
		why = "changing a topic needs feature level 5: upgrade all "
		      "servers";
	if (p->records.failed)
		p->error = KAFKA_UNKNOWN_SERVER_ERROR;
	else if (why != NULL)
		topics_set_error(p, KAFKA_INVALID_CONFIG, why);
	else if (is_changed && !r->validates_only)
		change_record(r, p, t, &d.settings);
}

static void
alter_topics(struct request *r, bool is_incremental)
{
	const struct topic *t;

	for (uint32_t i = 0; i < r->parts; i++) {
		t = topics_get(r, &r->part[i]);
		if (t != NULL)
			alter_topic(r, &r->part[i], t, is_incremental);
	}
}

static void
replace_settings(struct request *r)
{
	alter_topics(r, false);
}

static void
update_settings(struct request *r)
{
	alter_topics(r, true);
}

static void
start_alter(struct request *r, bool is_incremental)
{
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
		if (p->is_no_topic)
			topics_set_error(p, KAFKA_INVALID_REQUEST,
			    "clients can change only the settings of topics");
		/* Keep the changes until the current settings are known. */
		from = r->reader.p;
		(void)configs_read_changes(r, is_incremental, NULL);
		if (!r->reader.is_bad)
			mp_put_raw(
			    &p->records, from, (size_t)(r->reader.p - from));
		field_end(r);
	}
	r->validates_only = kt_i8(&r->reader) != 0;
	if (field_end_request(r))
		topics_look_up(r, PARTITIONS_LEADER,
		    is_incremental ? update_settings : replace_settings);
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
