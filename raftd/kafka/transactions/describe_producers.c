/*
 * describe_producers.c - DescribeProducers: report the producers of partitions,
 * and where their open transactions begin.
 *
 * Each server with a replica responds, because `kafka-transactions.sh
 * --broker-id` asks one server about all its partitions.  part.records collects
 * the producers of a partition, and part.count is their number.
 */
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"

#define CALLS_MAX 16 /* partitions that are read at the same time */

static void query_producers(struct request *, struct part *, uint64_t from);

/* Convert a producer of stream.producers.  A missing field becomes -1. */
static bool
add_producer(struct request *r, struct part *p, struct mp_cur *list)
{
	uint64_t id = UINT64_MAX, epoch = id, seq = id, time = id, first = id;
	struct mp_map m;

	if (mp_read_mapping(list, &m) < 0 ||
	    mp_opt_u64(&m, "producer", &id) < 0 ||
	    mp_opt_u64(&m, "epoch", &epoch) < 0 ||
	    mp_opt_u64(&m, "seq", &seq) < 0 ||
	    mp_opt_u64(&m, "time", &time) < 0 ||
	    mp_opt_u64(&m, "first", &first) < 0)
		return false;
	kt_put_i64(&p->records, (int64_t)id);
	kt_put_i32(&p->records, (int32_t)epoch);
	kt_put_i32(&p->records, (int32_t)seq);
	kt_put_i64(&p->records, (int64_t)time);
	kt_put_i32(&p->records, -1); /* epoch of the coordinator */
	kt_put_i64(&p->records, (int64_t)first);
	field_put_end(r, &p->records);
	p->count++;
	return true;
}

static void
on_producers(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	const size_t before = p->records.len;
	struct mp_cur list;
	struct mp_map m;
	uint64_t next = 0;
	uint32_t count = 0;
	bool exists;

	if (reply->status != WIRE_OK) {
		p->error = kafka_read_error(p->error);
		return;
	}
	if (reply_map(reply, &m) < 0 ||
	    mp_get_bool(&m, "exists", &exists) < 0 ||
	    mp_opt_u64(&m, "next", &next) < 0 ||
	    reply_list(&m, "producers", &list, &count) < 0)
		p->error = KAFKA_UNKNOWN_SERVER_ERROR;
	else if (!exists)
		p->error = KAFKA_UNKNOWN_TOPIC;
	for (; count > 0 && p->error == KAFKA_NONE; count--)
		if (!add_producer(r, p, &list))
			p->error = KAFKA_UNKNOWN_SERVER_ERROR;
	request_count_output(r, (int64_t)(p->records.len - before));
	if (p->error == KAFKA_NONE && next != 0)
		query_producers(r, p, next);
}

static void
query_producers(struct request *r, struct part *p, uint64_t from)
{
	struct mp_buf b;

	request_put_partition(&b, p, 3);
	mp_put_u64(&b, from);
	request_call(r, p, p->group, "stream.producers", &b, CLIENT_READ,
	    REQUEST_MS, on_producers);
}

/* Accept a partition if this server has a replica that knows its producers. */
static enum kafka_error
check_partition(struct request *r, struct part *p)
{
	const enum kafka_error error = partitions_check(r, p);
	const struct streams *s = cluster_streams(r->kafka, p->group);

	if (error != KAFKA_NONE && error != KAFKA_NOT_LEADER)
		return error;
	return s != NULL && s->has_replica ? KAFKA_NONE : KAFKA_NOT_LEADER;
}

static void
check_partitions(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++)
		r->part[i].error = check_partition(r, &r->part[i]);
}

static void
describe_producers_start(struct request *r)
{
	if (request_read_parts(r, 4, NULL) && field_end_request(r))
		partitions_look_up(r, PARTITIONS_CACHED, check_partitions);
}

static void
put_producers(struct request *r, const struct part *p)
{
	kt_put_i16(&r->out, (int16_t)p->error);
	field_put_str(r, &r->out, NULL);
	if (p->error == KAFKA_NONE)
		field_put_list(r, &r->out, p->count, &p->records);
	else
		field_put_count(r, &r->out, 0);
}

/* Query the next partitions, or respond after the last one. */
static void
describe_producers_respond(struct request *r)
{
	while (r->next_part < r->parts && r->calls < CALLS_MAX) {
		struct part *p = &r->part[r->next_part++];

		if (p->error == KAFKA_NONE && request_is_exhausted(r))
			p->error = KAFKA_NOT_LEADER;
		if (p->error == KAFKA_NONE)
			query_producers(r, p, 0);
	}
	if (r->calls > 0)
		return;
	request_put_throttle_time(r, 0);
	request_put_parts(r, put_producers);
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler describe_producers_handler = {
    .start = describe_producers_start,
    .respond = describe_producers_respond,
};
