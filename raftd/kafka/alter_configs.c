/*
 * alter_configs.c - AlterConfigs and IncrementalAlterConfigs.
 *
 * The settings of a topic cannot change after its creation.  A request that
 * would change nothing succeeds, because some programs set all settings again
 * at each start.  Any other request fails, and the response contains the
 * reason.
 */
#include "raftd/kafka/api.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/kafka_topics.h"

#define OF_TOPIC 2
#define UNCHANGED (-2) /* the request omits this retention limit */

enum { SET, RESET }; /* Kafka also has operations for lists */

static void
read_setting(struct request *r, struct part *p, bool is_incremental)
{
	struct mp_span name = kt_text(&r->reader), value;
	int8_t how = is_incremental ? kt_i8(&r->reader) : SET;

	value = kt_text(&r->reader);
	if (how == RESET && mp_span_eq(name, "retention.ms"))
		p->time = TOPICS_RETENTION_MS;
	else if (how == RESET && mp_span_eq(name, "retention.bytes"))
		p->end = -1;
	else if (how == SET)
		topics_apply_setting(r, p, name, value);
	else if (how != RESET)
		topics_set_error(p, KAFKA_INVALID_CONFIG,
		    "unsupported operation on a topic setting: use SET or "
		    "DELETE");
}

static bool
is_changed(int64_t wanted, uint64_t limit)
{
	return wanted != UNCHANGED && topics_convert_limit(wanted) != limit;
}

/*
 * After partitions_look_up(), compare the requested settings with the topics.
 */
static void
check_unchanged(struct request *r)
{
	const struct topic *t;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		t = topics_get(r, p);
		if (t == NULL)
			continue;
		if (is_changed(p->time, t->layout.retention_ms) ||
		    is_changed(p->end, t->layout.retention_bytes))
			topics_set_error(p, KAFKA_INVALID_CONFIG,
			    "the retention of an existing topic cannot be "
			    "changed");
	}
}

static void
start_alter(struct request *r, bool is_incremental)
{
	struct part *p;

	for (int32_t n = kt_count(&r->reader, 1 + 2 + 4);
	     n > 0 && !r->reader.is_bad; n--) {
		p = request_add_part(r);
		if (p == NULL)
			return;
		p->number = kt_i8(&r->reader);
		p->topic = kt_text(&r->reader);
		p->time = is_incremental ? UNCHANGED : TOPICS_RETENTION_MS;
		p->end = is_incremental ? UNCHANGED : -1;
		p->is_no_topic = p->number != OF_TOPIC;
		if (p->is_no_topic)
			topics_set_error(p, KAFKA_INVALID_REQUEST,
			    "clients can change only the settings of topics");
		for (int32_t i = kt_count(&r->reader, 2 + 2);
		     i > 0 && !r->reader.is_bad; i--)
			read_setting(r, p, is_incremental);
	}
	(void)kt_i8(&r->reader); /* validate only */
	if (kt_done(&r->reader))
		topics_look_up(r, true, PARTITIONS_LOCAL, check_unchanged);
	else
		request_reject(r);
}

void
alter_configs_start(struct request *r)
{
	start_alter(r, false);
}

void
incremental_alter_configs_start(struct request *r)
{
	start_alter(r, true);
}

void
alter_configs_respond(struct request *r)
{
	const struct part *p;

	request_put_throttle_time(r, 0);
	kt_put_i32(&r->out, (int32_t)r->parts);
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		kt_put_i16(&r->out, (int16_t)p->error);
		kt_put_text(&r->out, p->data);
		kt_put_i8(&r->out, (int8_t)p->number);
		kt_put_text(&r->out, p->topic);
	}
	request_respond(r);
}
