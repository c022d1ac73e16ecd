/*
 * describe_quotas.c - DescribeClientQuotas: report that there are no quotas.
 *
 * kafka-configs asks for the quotas of users before it describes them.  The
 * errors for a filter are those of Kafka's class ClientQuotasImage.
 */
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"

enum { ENTITY_USER = 1, ENTITY_CLIENT = 2, ENTITY_IP = 4 };
enum { MATCH_EXACT, MATCH_DEFAULT, MATCH_ANY };

struct filter {
	const char *why;
	enum kafka_error error;
	unsigned entities;
};

static void
refuse(struct filter *f, enum kafka_error error, const char *why)
{
	if (f->error == KAFKA_NONE)
		*f = (struct filter){.why = why, .error = error};
}

static unsigned
find_entity(struct mp_span type)
{
	if (mp_span_eq(type, "user"))
		return ENTITY_USER;
	if (mp_span_eq(type, "client-id"))
		return ENTITY_CLIENT;
	return mp_span_eq(type, "ip") ? ENTITY_IP : 0;
}

static void
read_component(struct request *r, struct filter *f)
{
	const struct mp_span type = field_name(r);
	const unsigned entity = find_entity(type);
	const uint8_t match = (uint8_t)kt_i8(&r->reader);
	const bool has_name = field_text(r).p != NULL;

	field_end(r);
	if (type.len == 0 || (f->entities & entity) != 0)
		refuse(f, KAFKA_INVALID_REQUEST,
		    "an entity type is empty or listed twice");
	else if (entity == 0)
		refuse(f, KAFKA_UNSUPPORTED_VERSION,
		    "unknown entity type: use user, client-id or ip");
	else if (match > MATCH_ANY || has_name != (match == MATCH_EXACT))
		refuse(f, KAFKA_INVALID_REQUEST,
		    "a match type is unknown, or does not agree with the name");
	f->entities |= entity;
}

static void
describe_quotas_start(struct request *r)
{
	struct filter f = {.error = KAFKA_NONE};

	for (int32_t n = field_count(r, 2 + 1 + 2); n > 0 && !r->reader.is_bad;
	     n--)
		read_component(r, &f);
	(void)kt_i8(&r->reader); /* the match is strict */
	if (!field_end_request(r))
		return;
	if ((f.entities & ENTITY_IP) != 0 && f.entities != ENTITY_IP)
		refuse(&f, KAFKA_INVALID_REQUEST,
		    "the entity type ip excludes the other types");
	r->error = rights_check_cluster(r);
	if (r->error != KAFKA_NONE)
		f = (struct filter){.error = r->error};
	request_put_throttle_time(r, 0);
	kt_put_i16(&r->out, (int16_t)f.error);
	field_put_str(r, &r->out, f.why);
	field_put_count(r, &r->out, 0);
	field_put_end(r, &r->out);
}

/* The response is complete, but a refusal must reach the log first. */
const struct api_handler describe_quotas_handler = {
    .start = describe_quotas_start,
    .respond = request_respond,
};
