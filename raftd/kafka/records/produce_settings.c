/*
 * produce_settings.c - apply max.message.bytes and message.timestamp.* to the
 * batches of a producer.
 */
#include "raftd/kafka/records/produce_settings.h"

#include "raftctl/lib/kafka/topic_settings.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/old_messages.h"
#include "raftd/kafka/topics/batch_limit.h"

/* Check a batch, or each message of the old format.  Both begin alike. */
static bool
has_larger_batch(struct mp_span data, uint64_t len_max)
{
	struct kt_reader f = kt_reader(data);
	size_t len;

	while (!kt_done(&f) && !f.is_bad) {
		(void)kt_i64(&f); /* offset */
		len = BATCH_LENGTH_FROM + kt_bytes(&f).len;
		if (!f.is_bad && len > len_max)
			return true;
	}
	return false;
}

enum kafka_error
produce_apply_settings(struct part *p, const struct topic *t)
{
	const struct topic_settings *s = t != NULL ? &t->layout.settings : NULL;
	const struct kafka *k = p->request->kafka;

	p->time = s != NULL && settings_has_append_time(s)
		      ? (int64_t)process_wall_ms(&k->process)
		      : -1;
	return has_larger_batch(p->data, batch_limit_of_topic(k, s))
		   ? KAFKA_MESSAGE_TOO_LARGE
		   : KAFKA_NONE;
}

/* Return true if `late` is more than limit_ms after `early`. */
static bool
exceeds(int64_t early, int64_t late, uint64_t limit_ms)
{
	return limit_ms < INT64_MAX && late > early &&
	       (uint64_t)late - (uint64_t)early > limit_ms;
}

enum kafka_error
produce_check_times(const struct part *p, const struct topic *t,
    const struct batch_records *records)
{
	const struct topic_settings *s;
	int64_t now;

	if (t == NULL || t->layout.settings.given == NULL || p->time >= 0)
		return KAFKA_NONE;
	s = &t->layout.settings;
	now = (int64_t)process_wall_ms(&p->request->kafka->process);
	return exceeds(records->least_time, now, settings_past_ms_max(s)) ||
		       exceeds(
			   now, records->last_time, settings_future_ms_max(s))
		   ? KAFKA_INVALID_TIMESTAMP
		   : KAFKA_NONE;
}

const char *
produce_explain_size(const struct part *p)
{
	const struct kafka *k = p->request->kafka;

	if (p->data.len <= batch_limit_of_server(k))
		return "the batch is larger than max.message.bytes, or too "
		       "large when it is decompressed";
	return "the batch is larger than the server allows for any topic: "
	       "raise raftd --value-max";
}

/* Take the time from a stored batch, unless the records are compacted away. */
static void
take_time(struct part *p, struct mp_span stored, uint64_t offset)
{
	struct batch_records records;
	struct batch_record r;
	struct batch head;

	if (batch_read_stored(stored, &head) != KAFKA_NONE)
		return;
	if (!head.has_merged_times) {
		if (offset < (uint64_t)p->offset + p->count)
			p->time =
			    head.has_append_time ? (int64_t)head.time : -1;
		return;
	}
	if (batch_records_open(&records, &head, MESSAGES_UNPACKED_MAX) ==
	    KAFKA_NONE)
		while (batch_records_next(&records, &r))
			if (offset + (uint64_t)r.place - (uint64_t)p->offset <
			    p->count)
				p->time = r.time;
	batch_records_close(&records);
}

static void
on_first_attempt(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_map m, entry;
	struct mp_cur entries;
	struct mp_span data;
	uint64_t offset;
	uint32_t count;

	(void)r;
	/* If the records are deleted, no consumer can see another time.  After
	 * other errors, the producer can safely repeat the batch once more. */
	p->error = reply->status == WIRE_OK || reply->status == WIRE_ABSENT
		       ? KAFKA_NONE
		       : KAFKA_REQUEST_TIMED_OUT;
	if (reply->status == WIRE_OK && reply_map(reply, &m) == 0 &&
	    reply_list(&m, "entries", &entries, &count) == 0 && count > 0 &&
	    mp_read_mapping(&entries, &entry) == 0 &&
	    mp_get_u64(&entry, "offset", &offset) == 0 &&
	    mp_get_bytes(&entry, "data", &data, SIZE_MAX) == 0)
		take_time(p, data, offset);
}

void
produce_recall_time(struct part *p)
{
	struct mp_buf b;

	request_put_partition(&b, p, 4);
	mp_put_u64(&b, (uint64_t)p->offset);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "uncommitted", 1);
	mp_put_kv_u64(&b, "bytes", 1);
	/* The producer may lack the right to read. */
	request_call_internal(p->request, p, p->group, "stream.read", &b,
	    CLIENT_READ, on_first_attempt);
}
