/*
 * topic_defaults.c - the cluster's defaults for the settings of topics.
 */
#include "raftd/kafka/topics/topic_defaults.h"

#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/kafka_topics.h"

void
defaults_read(struct kafka *k, struct mp_span value, uint64_t rev)
{
	struct partition_record record;

	if (rev <= k->defaults.rev ||
	    partition_record_read_settings(value, &record) < 0)
		return;
	settings_begin(&k->defaults.values, &record.settings);
	partition_record_release(&record);
	k->defaults.rev = rev;
	k->cache.adoption.next_ns = 0;
}

static void
on_defaults(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_span value;
	uint64_t rev;

	if (own_keys_read(reply, &value, &rev) > 0)
		defaults_read(r->kafka, value, rev);
	for (uint32_t i = 0; reply->status != WIRE_OK && i < r->parts; i++) {
		p = &r->part[i];
		if (p->is_due && p->error == KAFKA_NONE)
			p->error = kafka_error_of(reply->error);
	}
}

void
defaults_refresh(struct request *r)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_str(&b, DEFAULTS_KEY);
	request_call_internal(r, NULL, 1, "get", &b, CLIENT_READ, on_defaults);
}

/*
 * Return true if a change of the defaults does not concern the group of a
 * stream.  With a version, the group could mistake it for a Kafka topic.
 */
static bool
leaves_stream_alone(const struct topic *t, const struct topic_settings *s)
{
	return settings_may_be_stream(&t->layout) &&
	       t->layout.settings.cleanup == CLEANUP_DELETE &&
	       s->cleanup == CLEANUP_DELETE &&
	       s->retention_bytes == t->layout.settings.retention_bytes;
}

bool
defaults_put_update(
    struct mp_buf *b, const struct kafka *k, const struct topic *t)
{
	static const struct partition_record no_groups = {.groups = 0};
	const struct mp_span name = mp_span(t->name.data, t->name.len);
	const struct settings_cluster c = topics_cluster(k, &t->layout);
	struct settings_draft d;
	struct mp_buf record;

	settings_begin(&d, &t->layout.settings);
	if (settings_finish_existing(c, &d, &t->layout.settings) != NULL ||
	    settings_equal(&d.settings, &t->layout.settings))
		return false;
	mp_buf_init(&record);
	partition_record_change(
	    &record, mp_span(t->record.data, t->record.len), &d.settings);
	own_keys_begin(b, 2);
	own_keys_if(b, own_key(DEFAULTS_KEY), k->defaults.rev);
	own_keys_if(b, own_keys_topic(name), t->rev);
	settings_put_notes(b, name,
	    leaves_stream_alone(t, &d.settings) ? &no_groups : &t->layout, 1);
	own_keys_put(b, own_keys_topic(name), record.data, record.len);
	b->failed |= record.failed;
	mp_buf_release(&record);
	return true;
}
