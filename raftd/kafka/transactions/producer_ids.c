/*
 * producer_ids.c - InitProducerId: issue producer IDs and epochs.
 *
 * An idempotent producer always gets a new ID.  A transactional producer gets
 * the ID in the record of its transactional ID, and the next epoch.  The new
 * epoch fences all earlier producers with this transactional ID.
 */
#include "raftd/kafka/transactions/producer_ids.h"

#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"

#define FENCED_SINCE 4	  /* first version that knows PRODUCER_FENCED */
#define ABORTABLE_SINCE 5 /* first version that knows TRANSACTION_ABORTABLE */
#define TIMEOUT_MS_MAX (24 * 3600 * 1000)
/* Reserve one epoch for fencing after a timeout. */
#define EPOCH_MAX (INT16_MAX - 1)

static void
respond_producer_id(
    struct request *r, enum kafka_error error, int64_t producer, int16_t epoch)
{
	if (error == KAFKA_INVALID_PRODUCER_EPOCH && r->version >= FENCED_SINCE)
		error = KAFKA_PRODUCER_FENCED;
	request_put_throttle_time(r, 0);
	kt_put_i16(&r->out, (int16_t)error);
	kt_put_i64(&r->out, error == KAFKA_NONE ? producer : -1);
	kt_put_i16(&r->out, error == KAFKA_NONE ? epoch : -1);
	field_put_end(r, &r->out);
	request_respond(r);
}

/*
 * Read the reply of stream.producer.  The code for a temporary error is
 * COORDINATOR_LOADING, as in Kafka.  After NOT_COORDINATOR or
 * COORDINATOR_NOT_AVAILABLE, Java's idempotent producer would search for a
 * transaction coordinator, and fail.
 */
static enum kafka_error
read_new_producer(const struct client_reply *reply, int64_t *out)
{
	uint64_t producer;
	struct mp_map m;

	if (reply->status != WIRE_OK)
		return KAFKA_COORDINATOR_LOADING;
	if (reply_map(reply, &m) < 0 ||
	    mp_get_u64(&m, "producer", &producer) < 0 || producer > INT64_MAX)
		return KAFKA_UNKNOWN_SERVER_ERROR;
	*out = (int64_t)producer;
	return KAFKA_NONE;
}

/* Call stream.producer.  Return false if no stream group is available. */
static bool
request_new_producer(struct request *r, request_cb *cb)
{
	const struct streams *s = cluster_local(r->kafka);
	struct mp_buf b;

	if (s == NULL)
		return false;
	/* Any group can issue a unique producer ID, because the ID contains the
	 * group number. */
	mp_buf_init(&b);
	mp_put_array(&b, 0);
	request_call_internal(r, NULL, s->group, "stream.producer", &b, 0, cb);
	return true;
}

static void
on_idempotent_producer(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	int64_t producer = -1;
	enum kafka_error error = read_new_producer(reply, &producer);

	(void)p;
	respond_producer_id(r, error, producer, 0);
}

static void
issue_idempotent_producer(struct request *r)
{
	const enum kafka_error error = rights_check_cluster(r);

	if (error != KAFKA_NONE)
		respond_producer_id(r, error, 0, 0);
	else if (!request_new_producer(r, on_idempotent_producer))
		respond_producer_id(r, KAFKA_COORDINATOR_LOADING, 0, 0);
}

/* ---- transactional producers --------------------------------------------- */

static void
respond_epoch(struct request *r)
{
	const struct transaction *t = r->transaction;
	enum kafka_error error = t->error;

	/* The producer may start only after all groups have seen the abort. */
	if (error == KAFKA_NONE && t->record.state == TRANSACTION_ABORTED &&
	    t->delivered.count < t->record.groups.count)
		error = KAFKA_CONCURRENT_TRANSACTIONS;
	respond_producer_id(r, error, t->record.producer, t->record.epoch);
}

static void
on_transactional_producer(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)p;
	r->transaction->error =
	    read_new_producer(reply, &r->transaction->new_producer);
}

bool
producer_next_epoch(struct request *r, struct transaction_record *to,
    void (*again)(struct request *))
{
	struct transaction *t = r->transaction;

	if (to->rev != 0 && to->epoch < EPOCH_MAX) {
		to->epoch++;
		return true;
	}
	if (t->new_producer >= 0) {
		to->producer = t->new_producer;
		to->epoch = 0;
		return true;
	}
	r->next = again;
	if (!request_new_producer(r, on_transactional_producer))
		t->error = KAFKA_COORDINATOR_LOADING;
	return false;
}

/*
 * Write the record with a new epoch.  A producer that names its current epoch
 * wants to recover from an error.  If it names the previous epoch, it has
 * missed the response to such a request, or its transaction has timed out.
 */
static void
issue_epoch(struct request *r)
{
	struct transaction *t = r->transaction;
	struct transaction_record to = t->record;
	const bool recovers = t->producer >= 0;
	const bool repeats =
	    (recovers && t->producer == to.old_producer &&
		t->epoch == to.old_epoch) ||
	    (r->version >= ABORTABLE_SINCE &&
		transaction_has_timed_out(&to, t->producer, t->epoch));

	if (t->error == KAFKA_NONE && recovers && !repeats && to.rev != 0 &&
	    (t->producer != to.producer || t->epoch != to.epoch))
		t->error = KAFKA_INVALID_PRODUCER_EPOCH;
	if (t->error != KAFKA_NONE ||
	    (repeats && to.state == TRANSACTION_OPEN)) {
		respond_epoch(r);
		return;
	}
	if (!repeats && !producer_next_epoch(r, &to, issue_epoch))
		return;
	to.old_producer = recovers ? t->producer : -1;
	to.old_epoch = recovers && t->epoch >= 0 ? t->epoch : -1;
	to.timeout_ms = t->timeout_ms;
	if (to.state == TRANSACTION_OPEN) {
		to.state = TRANSACTION_ABORTED;
	} else {
		to.state = TRANSACTION_READY;
		to.groups.count = 0;
	}
	transaction_store(r, &to, respond_epoch);
}

static void
init_producer_id_start(struct request *r)
{
	const struct kt_reader unread = r->reader;
	const struct mp_span id = field_text(r);
	const int32_t timeout_ms = kt_i32(&r->reader);
	const int64_t producer = r->version >= 3 ? kt_i64(&r->reader) : -1;
	const int16_t epoch = r->version >= 3 ? kt_i16(&r->reader) : -1;

	if (!field_end_request(r))
		return;
	r->reader = unread;
	if (id.p == NULL) {
		issue_idempotent_producer(r);
	} else if (timeout_ms <= 0 || timeout_ms > TIMEOUT_MS_MAX) {
		respond_producer_id(r, KAFKA_INVALID_TRANSACTION_TIMEOUT, 0, 0);
	} else if (coordinator_recheck(r)) {
		r->next = init_producer_id_start;
	} else if (transaction_new(r, id)) {
		r->transaction->producer = producer;
		r->transaction->epoch = epoch;
		r->transaction->timeout_ms = timeout_ms;
		transaction_load(r, issue_epoch);
	}
}

const struct api_handler init_producer_id_handler = {
    .start = init_producer_id_start,
};
