/*
 * delete_records.c - DeleteRecords: delete the first records of partitions.
 */
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/records/offsets_by_time.h"

static void
read_delete_offset(struct request *r, struct part *p)
{
	p->offset = kt_i64(&r->reader);
}

static void
on_trim(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_map m;
	uint64_t start;

	partitions_check_reply(r, p, reply);
	if (reply->status == WIRE_USAGE)
		p->error = KAFKA_OFFSET_OUT_OF_RANGE;
	if (reply->status != WIRE_OK)
		return;
	if (reply_map(reply, &m) < 0 || mp_get_u64(&m, "start", &start) < 0)
		p->error = KAFKA_UNKNOWN_SERVER_ERROR;
	else
		p->start = (int64_t)start;
}

static void
trim_partition(struct request *r, struct part *p)
{
	struct mp_buf b;

	request_put_partition(&b, p, 4);
	mp_put_u64(&b, (uint64_t)p->offset);
	request_put_options(&b, p, 0);
	request_call(r, p, p->group, "stream.trim", &b, 0, REQUEST_MS, on_trim);
}

static void
on_end_offset(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_map m;
	uint64_t end;

	if (reply->status != WIRE_OK)
		return;
	if (reply_map(reply, &m) < 0 || mp_get_u64(&m, "offset", &end) < 0) {
		p->error = KAFKA_UNKNOWN_SERVER_ERROR;
		return;
	}
	p->offset = (int64_t)end;
	trim_partition(r, p);
}

/* Return true if cleanup.policy does not contain `delete`. */
static bool
is_only_compacted(const struct request *r, const struct part *p)
{
	const struct topic *t = partitions_find(r->kafka, p->topic);

	return t != NULL && t->layout.settings.cleanup == CLEANUP_COMPACT;
}

static void
trim_partitions(struct request *r)
{
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		p->error = partitions_check(r, p);
		if (p->error == KAFKA_NONE && is_only_compacted(r, p))
			p->error = KAFKA_POLICY_VIOLATION;
		if (p->error == KAFKA_NONE && p->offset < -1)
			p->error = KAFKA_OFFSET_OUT_OF_RANGE;
		if (p->error != KAFKA_NONE)
			continue;
		if (p->offset == -1) /* all records */
			offsets_query(r, p, UINT64_MAX, on_end_offset);
		else
			trim_partition(r, p);
	}
}

/*
 * Read the policies from the leader of the first group.  The cache and the
 * stream groups have only copies, which can lag behind a change of the policy.
 */
static void
read_policies(struct request *r)
{
	partitions_look_up(r, PARTITIONS_LEADER, trim_partitions);
}

static void
delete_records_start(struct request *r)
{
	if (request_read_parts(r, 4 + 8, read_delete_offset))
		partitions_look_up(r, PARTITIONS_CACHED, read_policies);
}

static void
put_trimmed(struct request *r, const struct part *p)
{
	kt_put_i64(&r->out, p->start);
	kt_put_i16(&r->out, (int16_t)p->error);
}

static void
delete_records_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	request_put_parts(r, put_trimmed);
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler delete_records_handler = {
    .start = delete_records_start,
    .respond = delete_records_respond,
};
