/*
 * find_coordinator.c - FindCoordinator: name the server for consumer groups or
 * transactional IDs.
 */
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"

#define BATCHED_SINCE 4

enum { FIND_GROUP, FIND_TRANSACTION }; /* types of coordinators */

struct found {
	enum kafka_error error;
	const char *why;	     /* or NULL */
	const struct broker *broker; /* NULL after an error */
};

static struct found
find(const struct request *r, int8_t type, struct mp_span name)
{
	const struct kafka *k = r->kafka;
	const struct streams *s = coordinator_streams(k, name);
	struct found f = {KAFKA_COORDINATOR_NOT_AVAILABLE, NULL, NULL};

	if (type != FIND_GROUP && type != FIND_TRANSACTION)
		f.error = KAFKA_INVALID_REQUEST;
	else if (s != NULL)
		f.broker = cluster_reachable_broker(k, s->leader);
	if (f.broker != NULL && listeners_address(r, f.broker) == NULL) {
		f.broker = NULL;
		f.why =
		    "the coordinator lacks this listener: run 'raftctl doctor'";
	}
	if (f.broker != NULL)
		f.error = KAFKA_NONE;
	return f;
}

static void
put_error(struct request *r, struct found f)
{
	kt_put_i16(&r->out, (int16_t)f.error);
	if (r->version >= 1)
		field_put_str(r, &r->out, f.why);
}

static void
put_broker(struct request *r, const struct broker *b)
{
	const struct broker_address *a =
	    b != NULL ? listeners_address(r, b) : NULL;

	kt_put_i32(&r->out, a != NULL ? b->node : -1);
	field_put_str(r, &r->out, a != NULL ? a->host : "");
	kt_put_i32(&r->out, a != NULL ? a->port : -1);
}

static void
read_key(struct request *r, struct part *p)
{
	p->topic = field_name(r);
}

static void
put_batch(struct request *r, int8_t type)
{
	field_put_count(r, &r->out, r->parts);
	for (uint32_t i = 0; i < r->parts; i++) {
		const struct found f = find(r, type, r->part[i].topic);

		field_put_text(r, &r->out, r->part[i].topic);
		put_broker(r, f.broker);
		put_error(r, f);
		field_put_end(r, &r->out);
	}
}

static void
find_coordinator_start(struct request *r)
{
	const bool is_batch = r->version >= BATCHED_SINCE;
	const struct mp_span name = is_batch ? mp_span("", 0) : field_name(r);
	const int8_t type =
	    (int8_t)(r->version >= 1 ? kt_i8(&r->reader) : FIND_GROUP);

	if ((is_batch && !request_read_list(r, 1, read_key)) ||
	    !field_end_request(r))
		return;
	request_put_throttle_time(r, 1);
	if (is_batch) {
		put_batch(r, type);
	} else {
		const struct found f = find(r, type, name);

		put_error(r, f);
		put_broker(r, f.broker);
	}
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler find_coordinator_handler = {
    .start = find_coordinator_start,
};
