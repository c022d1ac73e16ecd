/*
 * offsets_by_time.c - find offsets by time.
 */
#include "raftd/kafka/records/offsets_by_time.h"

#include <errno.h>

#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/old_messages.h"
#include "raftd/kafka/records/read_queue.h"

/* Special values of the time. */
#define LATEST (-1)
#define EARLIEST (-2)
#define LARGEST_TIME (-3)
#define EARLIEST_LOCAL (-4)
#define LATEST_TIERED (-5)
#define EARLIEST_NOT_TIERED (-6)

/* Like offsets_query(), but ignore the records before the offset `from`. */
static void
query_from(struct request *r, struct part *p, uint64_t time_ms, uint64_t from,
    request_cb *cb)
{
	const bool is_uncommitted = !r->reads_committed;
	const uint64_t id = part_read_id(p);
	struct mp_buf b;

	request_put_partition(&b, p, 4);
	mp_put_u64(&b, time_ms);
	mp_put_map(&b, is_uncommitted + (id != 0) + (from != 0));
	if (is_uncommitted)
		mp_put_kv_u64(&b, "uncommitted", 1);
	if (id != 0)
		mp_put_kv_u64(&b, "topic_id", id);
	if (from != 0)
		mp_put_kv_u64(&b, "from", from);
	request_call(
	    r, p, p->group, "stream.find", &b, CLIENT_READ, REQUEST_MS, cb);
}

void
offsets_query(
    struct request *r, struct part *p, uint64_t time_ms, request_cb *cb)
{
	query_from(r, p, time_ms, 0, cb);
}

/* ---- ListOffsets --------------------------------------------------------- */

static void
read_time(struct request *r, struct part *p)
{
	if (r->version >= 4)
		(void)kt_i32(&r->reader); /* leader epoch of the client */
	p->time = kt_i64(&r->reader);
	if (r->version == 0)
		/* ignore the maximum number of offsets: at most one is
		 * returned */
		(void)kt_i32(&r->reader);
}

/* Let query_batches() read the batch at p->offset. */
static void
want_batch(struct request *r, struct part *p)
{
	const uint32_t i = (uint32_t)(p - r->part);

	p->needs_batch = true;
	if (i < r->next_part)
		r->next_part = i;
}

static void
on_offset(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_map m;
	uint64_t offset;

	partitions_check_reply(r, p, reply);
	if (reply->status != WIRE_OK)
		return;
	if (reply_map(reply, &m) < 0 || mp_get_u64(&m, "offset", &offset) < 0) {
		p->error = KAFKA_UNKNOWN_SERVER_ERROR;
		return;
	}
	/* A continued search must not go back, or it might never end. */
	if (p->offset < (int64_t)offset)
		p->offset = (int64_t)offset;
	if (p->time >= 0)
		want_batch(r, p);
	else
		p->time = -1;
}

/*
 * Find the batch's first record from p->offset on whose time is at least
 * p->time.  If the batch cannot be read, all its records have its largest time.
 */
static void
find_record(struct request *r, struct part *p, const struct mp_map *entry)
{
	struct mp_span batch = {NULL, 0};
	uint64_t base, count, time, offset = (uint64_t)p->offset;
	int ret;

	if (mp_get_u64(entry, "offset", &base) < 0 ||
	    mp_get_u64(entry, "count", &count) < 0 ||
	    mp_get_u64(entry, "time", &time) < 0 ||
	    mp_opt_bytes(entry, "data", &batch, SIZE_MAX) < 0) {
		p->error = KAFKA_UNKNOWN_SERVER_ERROR;
		return;
	}
	ret = batch.p == NULL
		  ? -EBADMSG
		  : messages_find_time(batch, base, &offset, &p->time);
	if (ret == 0) {
		p->offset = (int64_t)offset;
	} else if (ret == -EBADMSG && (int64_t)time >= p->time) {
		p->time = (int64_t)time;
	} else if (base + count > offset) {
		/* The matching records of this batch were deleted. */
		p->offset = (int64_t)(base + count);
		query_from(r, p, (uint64_t)p->time, base + count, on_offset);
	} else { /* no batch follows the offset */
		p->offset = p->time = -1;
	}
}

/*
 * Process the batch at the offset that was found.  If there is no batch, all
 * records are earlier than the requested time.
 */
static void
on_batch(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_cur entries;
	struct mp_map m, entry;
	uint32_t count;

	reads_end(p);
	if (reply->status != WIRE_OK)
		return;
	if (reply_map(reply, &m) < 0 ||
	    reply_list(&m, "entries", &entries, &count) < 0)
		p->error = KAFKA_UNKNOWN_SERVER_ERROR;
	else if (count == 0)
		p->offset = p->time = -1;
	else if (mp_read_mapping(&entries, &entry) == 0)
		find_record(r, p, &entry);
}

static void
query_batch(struct part *p)
{
	const bool is_uncommitted = !p->request->reads_committed;
	struct mp_buf b;

	request_put_partition(&b, p, 4);
	mp_put_u64(&b, (uint64_t)p->offset);
	mp_put_map(&b, 1 + is_uncommitted);
	if (is_uncommitted)
		mp_put_kv_u64(&b, "uncommitted", 1);
	mp_put_kv_u64(&b, "bytes", 1);
	request_call(p->request, p, p->group, "stream.read", &b, CLIENT_READ,
	    REQUEST_MS, on_batch);
}

/* Read the next few batches.  Return false if all batches have been read. */
static bool
query_batches(struct request *r)
{
	struct part *p;

	while (r->next_part < r->parts && r->reads < READS_PER_REQUEST) {
		p = &r->part[r->next_part++];
		if (p->needs_batch)
			reads_add(p, 1, query_batch);
		p->needs_batch = false;
	}
	if (r->reads == 0)
		r->next_part = 0;
	return r->reads > 0;
}

/* Find the record for p->time, and store its offset and time in the part. */
static void
query_time(struct request *r, struct part *p)
{
	p->offset = -1;
	offsets_query(r, p,
	    p->time == LATEST	  ? UINT64_MAX
	    : p->time == EARLIEST ? 0
				  : (uint64_t)p->time,
	    on_offset);
}

/*
 * Return the next time to try in the binary search for the largest timestamp.
 * While p->is_due is true, the result is between p->start and p->end.
 */
static int64_t
middle_time(const struct part *p)
{
	return p->end - (p->end - p->start) / 2;
}

/* Narrow the range with the result of the last query, and send the next one. */
static void
continue_search(struct request *r, struct part *p)
{
	if (p->time < middle_time(p))
		p->end = middle_time(p) - 1;
	else
		p->start = p->time < p->end ? p->time : p->end;
	p->is_due = p->start < p->end;
	p->time = middle_time(p);
	query_time(r, p);
}

/* Return the lowest time that has a meaning in the version of the request. */
static int64_t
lowest_time(const struct request *r)
{
	if (r->version >= 11)
		return EARLIEST_NOT_TIERED;
	if (r->version >= 9)
		return LATEST_TIERED;
	return r->version >= 8 ? EARLIEST_LOCAL : LARGEST_TIME;
}

/* Called after partitions_look_up(): find the offsets for all partitions. */
static void
query_all(struct request *r)
{
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		p->error = partitions_check(r, p);
		/* librdkafka sends any value in every version. */
		if (p->error == KAFKA_NONE && p->time < lowest_time(r))
			p->error = KAFKA_UNSUPPORTED_VERSION;
		/* There is no tiered storage: all records are local. */
		if (p->time < EARLIEST_LOCAL) {
			p->time = -1;
			continue;
		}
		if (p->time == EARLIEST_LOCAL)
			p->time = EARLIEST;
		p->is_due = p->time == LARGEST_TIME;
		if (p->is_due) {
			p->start = 0;
			p->end = INT64_MAX;
			p->time = middle_time(p);
		}
		if (p->error == KAFKA_NONE)
			query_time(r, p);
	}
}

static void
list_offsets_start(struct request *r)
{
	(void)kt_i32(&r->reader); /* replica */
	if (r->version >= 2)
		r->reads_committed = kt_i8(&r->reader) != 0;
	if (request_read_parts(r, 4 + 8, read_time))
		partitions_look_up(r, PARTITIONS_CACHED, query_all);
}

static void
put_offset(struct request *r, const struct part *p)
{
	const int64_t offset = p->error == KAFKA_NONE ? p->offset : -1;

	kt_put_i16(&r->out, (int16_t)kafka_read_error(p->error));
	if (r->version == 0) {
		kt_put_i32(&r->out, offset >= 0);
		if (offset >= 0)
			kt_put_i64(&r->out, offset);
		return;
	}
	kt_put_i64(&r->out, p->error == KAFKA_NONE ? p->time : -1);
	kt_put_i64(&r->out, offset);
	if (r->version >= 4)
		kt_put_i32(&r->out, -1); /* no leader epoch, see metadata.c */
}

static void
list_offsets_respond(struct request *r)
{
	if (query_batches(r))
		return;
	for (uint32_t i = 0; i < r->parts; i++)
		if (r->part[i].is_due && r->part[i].error == KAFKA_NONE)
			continue_search(r, &r->part[i]);
	if (r->calls > 0)
		return;
	request_put_throttle_time(r, 2);
	request_put_parts(r, put_offset);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
list_offsets_release(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++)
		reads_end(&r->part[i]);
}

const struct api_handler list_offsets_handler = {
    .start = list_offsets_start,
    .respond = list_offsets_respond,
    .release = list_offsets_release,
};
