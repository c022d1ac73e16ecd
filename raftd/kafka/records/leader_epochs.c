/*
 * leader_epochs.c - OffsetForLeaderEpoch: confirm the position of a consumer.
 *
 * A consumer that starts at an offset with an epoch asks where this epoch ends,
 * to detect a truncated log.  franz-go does not start without an answer.  The
 * epoch never ends here, so the answer is the highest possible offset.  Fetch
 * refuses an offset that is out of range.
 */
#include "raftd/kafka/records/leader_epochs.h"

#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"

static void
skip_epochs(struct request *r, struct part *p)
{
	(void)p;
	if (r->version >= 2)
		(void)kt_i32(&r->reader); /* epoch of the current leader */
	(void)kt_i32(&r->reader);
}

static void
check_epoch_parts(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++)
		r->part[i].error = partitions_check(r, &r->part[i]);
}

static void
epoch_end_start(struct request *r)
{
	if (r->version >= 3)
		(void)kt_i32(&r->reader); /* replica */
	if (request_read_parts(r, 4 + 4, skip_epochs) && field_end_request(r))
		partitions_look_up(r, PARTITIONS_CACHED, check_epoch_parts);
}

static void
put_epoch_end(struct request *r, const struct part *p)
{
	const bool is_ok = p->error == KAFKA_NONE;

	if (r->out.failed)
		return;
	/* In this response, the error precedes the number of the partition. */
	r->out.len -= sizeof(p->number);
	kt_put_i16(&r->out, (int16_t)kafka_read_error(p->error));
	kt_put_i32(&r->out, p->number);
	if (r->version >= 1)
		kt_put_i32(&r->out, is_ok ? LEADER_EPOCH : -1);
	kt_put_i64(&r->out, is_ok ? INT64_MAX : -1);
}

static void
epoch_end_respond(struct request *r)
{
	request_put_throttle_time(r, 2);
	request_put_parts(r, put_epoch_end);
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler offset_for_leader_epoch_handler = {
    .start = epoch_end_start,
    .respond = epoch_end_respond,
};
