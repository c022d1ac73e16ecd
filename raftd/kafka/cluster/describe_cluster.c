/*
 * describe_cluster.c - DescribeCluster: list the brokers and the controller.
 */
#include "raftd/kafka/cluster/describe_cluster.h"

#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"

#define ENDPOINTS_SINCE 1
#define FENCES_SINCE 2

enum { ENDPOINT_BROKERS = 1, ENDPOINT_CONTROLLERS };

void
brokers_put(struct request *r, bool has_racks, bool has_fences)
{
	const struct cluster *c = &r->kafka->cluster;
	uint32_t count = 0;

	for (unsigned i = 0; i < c->brokers; i++)
		count += listeners_include(r, &c->broker[i]);
	field_put_count(r, &r->out, count);
	for (unsigned i = 0; i < c->brokers; i++) {
		const struct broker_address *a =
		    listeners_address(r, &c->broker[i]);
		const char *zone = c->broker[i].zone;

		if (!listeners_include(r, &c->broker[i]))
			continue;
		kt_put_i32(&r->out, c->broker[i].node);
		field_put_str(r, &r->out, a->host);
		kt_put_i32(&r->out, a->port);
		if (has_racks)
			field_put_str(
			    r, &r->out, zone[0] != '\0' ? zone : NULL);
		if (has_fences)
			kt_put_i8(&r->out, 0);
		field_put_end(r, &r->out);
	}
}

static enum kafka_error
read_endpoint_type(struct request *r)
{
	if (r->version < ENDPOINTS_SINCE)
		return KAFKA_NONE;
	switch (kt_i8(&r->reader)) {
	case ENDPOINT_BROKERS:
		return KAFKA_NONE;
	case ENDPOINT_CONTROLLERS:
		return KAFKA_MISMATCHED_ENDPOINT_TYPE;
	default:
		return KAFKA_UNSUPPORTED_ENDPOINT_TYPE;
	}
}

static void
describe_cluster_start(struct request *r)
{
	enum kafka_error error;

	(void)kt_i8(&r->reader); /* asks for the allowed operations */
	error = read_endpoint_type(r);
	if (r->version >= FENCES_SINCE)
		(void)kt_i8(&r->reader); /* asks for fenced brokers */
	if (!field_end_request(r))
		return;
	request_put_throttle_time(r, 0);
	kt_put_i16(&r->out, (int16_t)error);
	field_put_str(r, &r->out,
	    error == KAFKA_NONE
		? NULL
		: "this server is a broker: use bootstrap.servers");
	if (r->version >= ENDPOINTS_SINCE)
		kt_put_i8(&r->out, ENDPOINT_BROKERS);
	field_put_str(r, &r->out, r->kafka->cluster.id);
	kt_put_i32(&r->out, listeners_controller(r));
	brokers_put(r, true, r->version >= FENCES_SINCE);
	kt_put_i32(&r->out, NO_OPERATIONS);
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler describe_cluster_handler = {
    .start = describe_cluster_start,
};
