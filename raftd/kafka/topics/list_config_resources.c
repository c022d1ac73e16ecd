/*
 * list_config_resources.c - ListConfigResources: list the servers, the topics,
 * and the consumer groups that have settings.
 *
 * The list has only resources that the client can pass to DescribeConfigs.  So
 * it has no loggers, and no subscriptions to the metrics of clients.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/cluster/key_walk.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/topic_configs.h"

#define ALL_TYPES (OF_TOPIC | OF_SERVER | OF_LOGGER | OF_METRICS | OF_GROUP)

struct resources {
	struct key_walk walk;
	struct mp_buf list;
	uint32_t count;
	unsigned types; /* each type of resource is a bit */
};

static void
add_resource(struct request *r, enum config_resource type, struct mp_span name)
{
	struct resources *s = r->state;

	field_put_text(r, &s->list, name);
	kt_put_i8(&s->list, (int8_t)type);
	field_put_end(r, &s->list);
	s->count++;
}

static void
add_servers(struct request *r)
{
	const struct cluster *c = &r->kafka->cluster;
	char name[12];

	for (unsigned i = 0; i < c->brokers; i++) {
		(void)snprintf(
		    name, sizeof(name), "%" PRId32, c->broker[i].node);
		if (listeners_include(r, &c->broker[i]))
			add_resource(r, OF_SERVER, mp_span(name, strlen(name)));
	}
}

static void
add_topic(
    struct request *r, struct mp_span name, struct mp_span value, uint64_t rev)
{
	struct partition_record layout;

	(void)rev;
	if (partition_record_read(value, &layout) < 0)
		return;
	if (rights_may_read(r, name, &layout))
		add_resource(r, OF_TOPIC, name);
	partition_record_release(&layout);
}

static void
add_group(
    struct request *r, struct mp_span name, struct mp_span value, uint64_t rev)
{
	(void)value, (void)rev;
	if (rights_allow_group_name(
		r, name, coordinator_streams(r->kafka, name)))
		add_resource(r, OF_GROUP, name);
}

/* Add the resources of the types that are still missing. */
static void
add_resources(struct request *r)
{
	struct resources *s = r->state;
	struct key_walk w = {.failure = KAFKA_REQUEST_TIMED_OUT};

	if ((s->types & OF_TOPIC) != 0) {
		s->types -= OF_TOPIC;
		w.prefix = OWN_KEYS_TOPICS;
		w.visit = add_topic;
	} else if ((s->types & OF_GROUP) != 0) {
		s->types -= OF_GROUP;
		w.prefix = REGISTRY_CONSUMERS;
		w.visit = add_group;
	} else if ((s->types & OF_SERVER) != 0) {
		add_servers(r);
	}
	if (w.visit != NULL)
		key_walk_start(r, w, add_resources);
}

/* Return the requested types, or 0 if one of them is unknown. */
static unsigned
read_types(struct request *r)
{
	unsigned types = 0;
	bool are_known = true;

	if (r->version == 0)
		return OF_METRICS;
	for (int32_t n = field_count(r, 1); n > 0; n--) {
		const unsigned type = (uint8_t)kt_i8(&r->reader);

		are_known &=
		    (type & ALL_TYPES) != 0 && (type & (type - 1)) == 0;
		types |= type;
	}
	if (!are_known)
		return 0;
	return types != 0 ? types : ALL_TYPES;
}

static void
list_resources_start(struct request *r)
{
	const unsigned types = read_types(r);
	struct resources *s;

	if (!field_end_request(r))
		return;
	r->state = s = calloc(1, sizeof(*s));
	if (s == NULL) {
		request_reject(r);
		return;
	}
	s->types = types;
	r->error = rights_check_cluster(r);
	if (r->error == KAFKA_NONE && types == 0)
		r->error = KAFKA_UNSUPPORTED_VERSION;
	add_resources(r);
}

static void
list_resources_respond(struct request *r)
{
	const struct resources *s = r->state;

	request_put_throttle_time(r, 0);
	kt_put_i16(&r->out, (int16_t)r->error);
	if (r->error == KAFKA_NONE)
		field_put_list(r, &r->out, s->count, &s->list);
	else
		field_put_count(r, &r->out, 0);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
list_resources_release(struct request *r)
{
	struct resources *s = r->state;

	if (s != NULL)
		mp_buf_release(&s->list);
	free(s);
}

const struct api_handler list_config_resources_handler = {
    .start = list_resources_start,
    .respond = list_resources_respond,
    .release = list_resources_release,
};
