/*
 * produce.c - append records of Kafka clients.
 *
 * A batch is checked, and written to the log as it was received.  raftd also
 * gets the number of records, and a sequence number from the producer.  raftd
 * uses the sequence number to detect duplicate batches.  After an error, this
 * process retries an append only if it is certain that nothing was written.  In
 * all other cases, the client must retry, because only the client knows the
 * order of its batches.
 *
 * raftd may execute open calls in any order, and does so around an election.  A
 * numbered batch that overtakes its predecessor is refused, but the client
 * would treat that error as fatal.  Such a refusal is therefore final only if
 * all earlier requests had ended when the batch was sent.
 *
 * The path of a record: read_requests.c reads the request, and finds this
 * handler in api.c.  find_partitions.c has the rights and the stream group of
 * each partition, and record_batch.c checks the batch.  kafka_request.c sends
 * stream.append through raftd/gateway_common/upstream.c.  The request then
 * takes the path of a put (tests/README.md), but raftd/fsm/stream/stream.c only
 * assigns offsets, and the record stays in the log.  For a consumer, fetch.c
 * sends stream.read.  raftd/host/records/reads/log_scans.c reads the record,
 * which raftwal/archive/index_reader.c finds in the log.
 */
#include <string.h>

#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/batch_records.h"
#include "raftd/kafka/protocol/old_messages.h"
#include "raftd/kafka/protocol/record_batch.h"
#include "raftd/kafka/records/produce_settings.h"
#include "raftd/kafka/records/resume_sequence.h"
#include "raftd/kafka/topics/batch_limit.h"
#include "raftd/kafka/transactions/transaction_steps.h"

#define APPEND_MS_MIN 1000 /* a shorter timeout would not cover an election */
#define APPEND_MS_MAX 60000
#define RETRY_MS 50 /* delay before an append is repeated */
/*
 * Retry for at most this long while the group has no leader.  Then return an
 * error, so that the client searches for the leader.
 */
#define LEADERLESS_MS 5000
#define LENT_LEN_MIN (128u << 10) /* a shorter batch is cheaper to copy */
#define ABORTABLE_SINCE 11 /* first version that knows TRANSACTION_ABORTABLE */
#define IMPLICIT_SINCE 12  /* first version that adds its own partitions */

/* Return true if an earlier request of the connection has not ended. */
static bool
follows_open_request(const struct request *r)
{
	const struct request *other;

	if (r->queue == NULL)
		return false;
	TAILQ_FOREACH (other, &r->queue->open, entry)
		if (!other->is_done)
			return other != r;
	return false;
}

static void
on_append(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_span cause = {NULL, 0};
	uint64_t offset = 0, start = 0;
	bool succeeded, is_duplicate;
	struct mp_map m;

	partitions_note_write(r->kafka, p->topic, reply);
	partitions_check_reply(r, p, reply);
	p->is_due = reply->status == WIRE_ABSENT ||
		    (p->error == KAFKA_NOT_LEADER && !p->is_idempotent);
	if (reply->status != WIRE_OK)
		return;
	if (reply_map(reply, &m) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0 ||
	    mp_opt_u64(&m, "offset", &offset) < 0 ||
	    mp_opt_u64(&m, "start", &start) < 0 ||
	    mp_opt_bytes(&m, "cause", &cause, SIZE_MAX) < 0)
		p->error = KAFKA_UNKNOWN_SERVER_ERROR;
	else if (succeeded)
		p->offset = (int64_t)offset;
	else if (mp_span_eq(cause, "sequence"))
		p->error = KAFKA_OUT_OF_ORDER_SEQUENCE;
	else if (mp_span_eq(cause, "epoch"))
		p->error = KAFKA_INVALID_PRODUCER_EPOCH;
	else if (mp_span_eq(cause, "ended"))
		p->error = transaction_ended_error(r->transaction);
	else if (mp_span_eq(cause, "transactions"))
		p->error = KAFKA_NOT_ENOUGH_REPLICAS;
	else
		p->error = KAFKA_UNKNOWN_PRODUCER;
	if (p->may_overtake && (p->error == KAFKA_OUT_OF_ORDER_SEQUENCE ||
				   p->error == KAFKA_UNKNOWN_PRODUCER)) {
		p->error = KAFKA_NOT_ENOUGH_REPLICAS;
		p->is_due = true;
	}
	if (p->error == KAFKA_UNKNOWN_PRODUCER && resume_remember(p))
		p->error = KAFKA_NOT_ENOUGH_REPLICAS;
	/* Java's producer needs the start to recover from UNKNOWN_PRODUCER.
	 * Without it, the producer repeats the batch until its timeout. */
	p->start = (int64_t)start;
	if (p->time >= 0 && p->error == KAFKA_NONE &&
	    mp_get_bool(&m, "duplicate", &is_duplicate) == 0 && is_duplicate)
		produce_recall_time(p);
}

/*
 * Parse the batch in *data.  If *data has the old message format, first convert
 * it to a batch, which is stored in `made`.
 */
static enum kafka_error
convert_batch(struct part *p, struct mp_span *data, struct batch *batch,
    struct mp_buf *made)
{
	struct request *r = p->request;
	size_t len_max = batch_limit_of_write(r->kafka, p->topic);
	enum kafka_error error = data->len > len_max ? KAFKA_MESSAGE_TOO_LARGE
						     : batch_read(*data, batch);

	if (error != KAFKA_UNSUPPORTED_FORMAT)
		return error;
	error = messages_to_batch(*data, len_max, made);
	if (error == KAFKA_NONE)
		error = request_count_unpacked(r, made->len);
	if (error != KAFKA_NONE)
		return error;
	*data = mp_span(made->data, made->len);
	return batch_read(*data, batch);
}

/*
 * Check the records of a batch, because consumers trust their offsets.  Set
 * *last_time to their largest time.  *work counts the decompressed bytes of the
 * request.  Once it reaches the limit for a request, the client must send the
 * remaining batches again.
 */
static enum kafka_error
check_records(struct part *p, const struct topic *t, const struct batch *batch,
    size_t *work, int64_t *last_time)
{
	const struct kafka *k = p->request->kafka;
	bool is_compacted =
	    t != NULL && t->layout.settings.cleanup != CLEANUP_DELETE;
	struct batch_records records;
	enum kafka_error error;

	if (*work >= k->in_max)
		return KAFKA_NOT_ENOUGH_REPLICAS;
	error = batch_records_open(
	    &records, batch, is_compacted ? MESSAGES_UNPACKED_MAX : k->in_max);
	p->lacks_key =
	    error == KAFKA_NONE && is_compacted && records.has_null_key;
	if (p->lacks_key)
		error = KAFKA_INVALID_RECORD;
	if (error == KAFKA_NONE)
		error = produce_check_times(p, t, &records);
	*work += records.plain.len;
	*last_time = records.last_time;
	batch_records_close(&records);
	return error;
}

/*
 * Correct the largest time and the timestamp type in the header, as Kafka does,
 * because searches by time rely on them.  append_time is -1 for CreateTime.
 * The new batch is stored in `made`.
 */
static enum kafka_error
correct_time(struct mp_span *data, struct batch *batch, int64_t last_time,
    int64_t append_time, struct mp_buf *made)
{
	if (append_time < 0 && !batch->has_append_time &&
	    !batch->has_merged_times &&
	    batch->time == (last_time > 0 ? (uint64_t)last_time : 0))
		return KAFKA_NONE;
	if (made->len == 0)
		mp_put_raw(made, data->p, data->len);
	batch_set_last_time(
	    made, append_time < 0 ? last_time : append_time, append_time >= 0);
	if (made->failed)
		return KAFKA_NOT_ENOUGH_REPLICAS;
	*data = mp_span(made->data, made->len);
	return batch_read(*data, batch);
}

static enum kafka_error
check_transactional(
    const struct request *r, const struct part *p, const struct batch *batch)
{
	enum kafka_error error =
	    r->transaction == NULL
		? KAFKA_INVALID_RECORD
		: transaction_check_write(r->transaction, batch->producer,
		      batch->epoch, p->group,
		      transaction_partition_target(
			  p->topic, (uint16_t)p->number));

	/* A client that has given up may have aborted this batch, and added its
	 * partition to the next transaction. */
	if (error == KAFKA_NONE && !r->is_silent && request_is_abandoned(r))
		return KAFKA_REQUEST_TIMED_OUT;
	/* Producers do not expect errors of a coordinator here. */
	return error == KAFKA_COORDINATOR_NOT_AVAILABLE
		   ? KAFKA_NOT_ENOUGH_REPLICAS
		   : error;
}

/*
 * Refuse a batch without the transactional flag if the request names the ID of
 * its producer, and that producer is fenced or has an open transaction.
 */
static enum kafka_error
check_plain(const struct transaction *t, const struct batch *batch)
{
	const enum kafka_error error =
	    transaction_check_producer(t, batch->producer, batch->epoch);

	if (batch->producer < 0 || error == KAFKA_INVALID_PRODUCER_MAPPING)
		return KAFKA_NONE;
	if (error == KAFKA_NONE && t->record.state == TRANSACTION_OPEN)
		return KAFKA_INVALID_TRANSACTION_STATE;
	return error == KAFKA_COORDINATOR_NOT_AVAILABLE
		   ? KAFKA_NOT_ENOUGH_REPLICAS
		   : error;
}

static void
append_batch(struct request *r, struct part *p, size_t *work)
{
	const struct topic *t = partitions_find(r->kafka, p->topic);
	struct mp_span data = p->data;
	bool has_producer, has_time;
	struct mp_buf b, made;
	struct batch batch;
	int64_t last_time = -1;

	mp_buf_init(&made);
	p->error = produce_apply_settings(p, t);
	if (p->error == KAFKA_NONE)
		p->error = convert_batch(p, &data, &batch, &made);
	if (p->error == KAFKA_NONE)
		p->error = check_records(p, t, &batch, work, &last_time);
	if (p->error == KAFKA_NONE)
		p->error =
		    correct_time(&data, &batch, last_time, p->time, &made);
	if (p->error == KAFKA_NONE && batch.is_transactional)
		p->error = check_transactional(r, p, &batch);
	else if (p->error == KAFKA_NONE && r->transaction != NULL)
		p->error = check_plain(r->transaction, &batch);
	if (p->error != KAFKA_NONE) {
		mp_buf_release(&made);
		return;
	}
	has_producer = batch.producer >= 0;
	p->is_idempotent = has_producer;
	p->count = batch.count;
	p->may_overtake = has_producer && follows_open_request(r);
	has_time = batch.time > 0;
	if (has_producer && p->is_forwarded) {
		p->error = KAFKA_NOT_LEADER;
		mp_buf_release(&made);
		return;
	}
	request_put_partition(&b, p, 4);
	mp_put_bin_head(&b, data.len);
	p->lent_at =
	    made.len == 0 && data.len >= LENT_LEN_MIN ? (uint32_t)b.len : 0;
	if (p->lent_at == 0)
		mp_put_raw(&b, data.p, data.len);
	mp_buf_release(&made);
	request_put_options(&b, p,
	    1 + has_time + p->may_resume + (has_producer ? 3 : 0) +
		(batch.is_transactional ? TRANSACTION_OPTIONS : 0));
	if (batch.is_transactional)
		transaction_put_options(&b, r->transaction);
	mp_put_kv_u64(&b, "count", batch.count);
	if (has_time)
		mp_put_kv_u64(&b, "time", batch.time);
	if (has_producer) {
		mp_put_kv_u64(&b, "producer", (uint64_t)batch.producer);
		mp_put_kv_u64(&b, "epoch", (uint64_t)batch.epoch);
		mp_put_kv_u64(&b, "seq", (uint64_t)batch.sequence);
	}
	if (p->may_resume)
		mp_put_kv_u64(&b, "resume", 1);
	request_call(r, p, p->group, "stream.append", &b, CLIENT_ONCE,
	    r->timeout_ms, on_append);
}

static void
read_produce_partition(struct request *r, struct part *p)
{
	p->data = field_bytes(r);
}

/*
 * Return true if the topic of an earlier attempt was replaced, and the request
 * may be older than the new topic.  partitions_check() handles UUIDs.
 */
static bool
is_for_deleted_topic(const struct request *r, const struct part *p)
{
	const struct topic *t = partitions_find(r->kafka, p->topic);

	return p->uuid == NULL && p->topic_id != 0 && t != NULL &&
	       t->id != p->topic_id &&
	       !request_is_younger(r, PARTITIONS_SUCCESSOR_MS);
}

/*
 * Called after partitions_look_up(): append the batch of each partition whose
 * is_due is true.
 */
static void
append_due(struct request *r)
{
	const struct streams *s;
	size_t work = 0;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (!p->is_due)
			continue;
		if (p->error == KAFKA_NOT_LEADER)
			/* the lookup failed, so the partition's leader is
			 * unknown */
			continue;
		p->is_due = false;
		p->error = is_for_deleted_topic(r, p) ? KAFKA_UNKNOWN_TOPIC
						      : partitions_check(r, p);
		s = cluster_streams(r->kafka, p->group);
		p->is_forwarded = p->error == KAFKA_NOT_LEADER && s != NULL &&
				  cluster_forwards(r->kafka, s);
		if (p->error == KAFKA_NONE || p->is_forwarded)
			append_batch(r, p, &work);
	}
}

/*
 * Let the event loop run once before the appends.  After a stall, it has not
 * yet seen that the client closed its connection right after the request.
 */
static void
append_after_input(struct request *r)
{
	(void)request_delay(r, 0);
	r->next = append_due;
}

static void
join_and_append(struct request *r)
{
	transaction_want_parts(r);
	transaction_join(r, append_after_input);
}

static void
look_up_names(struct request *r)
{
	partitions_look_up(r, PARTITIONS_CACHED,
	    r->transaction != NULL ? join_and_append : append_due);
}

static void
produce_look_up(struct request *r)
{
	topic_ids_resolve(r, look_up_names);
}

/*
 * Retry the appends that failed with a temporary error.  Return false if there
 * is nothing to retry, or if the timeout has expired.
 */
static bool
retry_appends(struct request *r)
{
	const bool is_followed = request_is_followed(r);
	struct part *p;
	bool is_any = false, is_leaderless = false;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		/* Only its number keeps a batch ahead of a later request. */
		p->is_due &= p->is_idempotent || !is_followed;
		is_any |= p->is_due;
		is_leaderless |= p->is_due && p->error == KAFKA_NOT_LEADER;
	}
	if (!is_any ||
	    !request_is_younger(
		r, is_leaderless && r->timeout_ms / 2 > LEADERLESS_MS
		       ? LEADERLESS_MS
		       : r->timeout_ms / 2) ||
	    !request_delay(r, RETRY_MS))
		return false;
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (p->is_due)
			p->error = KAFKA_NONE;
	}
	r->next = produce_look_up;
	return true;
}

/* Take the producer of the transaction from the first transactional batch. */
static void
prepare_transaction(struct request *r)
{
	struct transaction *t = r->transaction;
	struct batch batch;

	t->knows_abortable = r->version >= ABORTABLE_SINCE;
	t->is_implicit = r->version >= IMPLICIT_SINCE;
	for (uint32_t i = 0; i < r->parts && t->producer < 0; i++)
		if (batch_parse_head(r->part[i].data, &batch) == 0 &&
		    batch.is_transactional) {
			t->producer = batch.producer;
			t->epoch = batch.epoch;
		}
}

static bool
produce_is_silent(const struct request *r)
{
	struct kt_reader unread = r->reader;

	if (request_is_compact(r))
		(void)kt_compact(&unread);
	else if (r->version >= 3)
		(void)kt_text(&unread);
	return kt_i16(&unread) == 0 && !unread.is_bad; /* acks */
}

/*
 * Return true if a topic ID consists of zeros.  Java's producer sends this ID
 * if its metadata has no IDs, as after an upgrade from an early release.  It
 * cannot match any response to the batch.  After a disconnect, it updates its
 * metadata and retries.
 */
static bool
lacks_topic_id(const struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++)
		if (r->part[i].uuid != NULL &&
		    topic_uuid_is_null(r->part[i].uuid))
			return true;
	return false;
}

static void
produce_start(struct request *r)
{
	struct mp_span transaction = {NULL, 0};
	enum kafka_error error = KAFKA_NONE;
	int32_t timeout;
	int16_t acks;

	if (r->version >= 3)
		transaction = field_text(r);
	acks = kt_i16(&r->reader);
	timeout = kt_i32(&r->reader);
	if (!request_read_parts(r, 4 + 4, read_produce_partition) ||
	    (transaction.p != NULL && !transaction_new(r, transaction)))
		return;
	if (lacks_topic_id(r)) {
		request_reject(r);
		return;
	}
	if (r->transaction != NULL)
		prepare_transaction(r);
	if (acks < -1 || acks > 1)
		error = KAFKA_INVALID_REQUIRED_ACKS;
	if (timeout < APPEND_MS_MIN)
		timeout = APPEND_MS_MIN;
	if (timeout > APPEND_MS_MAX)
		timeout = APPEND_MS_MAX;
	r->timeout_ms = (uint32_t)timeout;
	for (uint32_t i = 0; i < r->parts; i++) {
		r->part[i].error = error;
		r->part[i].is_due = error == KAFKA_NONE;
		r->part[i].may_resume = resume_check(&r->part[i]);
	}
	produce_look_up(r);
}

static void
put_appended(struct request *r, const struct part *p)
{
	/* Clients before version 4 do not know STORAGE_ERROR. */
	const bool is_unknown =
	    p->error == KAFKA_STORAGE_ERROR && r->version < 4;

	kt_put_i16(
	    &r->out, (int16_t)(is_unknown ? KAFKA_NOT_LEADER : p->error));
	kt_put_i64(&r->out, p->offset);
	if (r->version >= 2)
		kt_put_i64(&r->out, p->error == KAFKA_NONE ? p->time : -1);
	if (r->version >= 5)
		kt_put_i64(&r->out, p->start);
	if (r->version >= 8) {
		field_put_count(r, &r->out, 0); /* errors of single records */
		field_put_str(r, &r->out,
		    p->error == KAFKA_STORAGE_ERROR
			? "the disk of the stream group is full"
		    : p->error == KAFKA_MESSAGE_TOO_LARGE
			? produce_explain_size(p)
		    : p->error == KAFKA_INVALID_TIMESTAMP
			? "the time of a record is further from the server's "
			  "clock than message.timestamp.*.max.ms allows"
		    : p->lacks_key
			? "a compacted topic needs a key in each record"
			: NULL);
	}
}

static void
produce_respond(struct request *r)
{
	if (retry_appends(r))
		return;
	/* If the client wants no response, close the connection after an error.
	 * Only a closed connection makes such a client search for the
	 * leader. */
	for (uint32_t i = 0; r->is_silent && i < r->parts; i++)
		if (r->part[i].error != KAFKA_NONE) {
			request_reject(r);
			return;
		}
	request_put_parts(r, put_appended);
	request_put_throttle_time(r, 1);
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler produce_handler = {
    .start = produce_start,
    .respond = produce_respond,
    .is_silent = produce_is_silent,
};
