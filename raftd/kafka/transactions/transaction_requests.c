/*
 * transaction_requests.c - AddPartitionsToTxn, AddOffsetsToTxn and EndTxn.
 */
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/transactions/transaction_steps.h"

#define FENCED_SINCE 2 /* first version that knows PRODUCER_FENCED */

/* Read the fields with which these requests begin. */
static bool
read_producer(struct request *r)
{
	if (!transaction_new(r, field_text(r)))
		return false;
	r->transaction->producer = kt_i64(&r->reader);
	r->transaction->epoch = kt_i16(&r->reader);
	return true;
}

/* Return true if the loaded record belongs to the producer of the request. */
static bool
is_current_producer(struct transaction *t)
{
	t->error = transaction_check_producer(t, t->producer, t->epoch);
	return t->error == KAFKA_NONE;
}

static void
put_transaction_error(struct request *r, enum kafka_error error)
{
	if (error == KAFKA_INVALID_PRODUCER_EPOCH && r->version >= FENCED_SINCE)
		error = KAFKA_PRODUCER_FENCED;
	kt_put_i16(&r->out, (int16_t)error);
}

static void
transaction_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	put_transaction_error(r, r->transaction->error);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
add_wanted_groups(struct request *r)
{
	if (is_current_producer(r->transaction))
		transaction_extend(r, NULL);
}

/* ---- AddPartitionsToTxn -------------------------------------------------- */

/* Add either all partitions or none, as Kafka does. */
static void
add_known_partitions(struct request *r)
{
	const struct topic *topic;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		topic = partitions_find(r->kafka, p->topic);
		if (p->error == KAFKA_NONE &&
		    (topic == NULL || !part_is_valid(p) ||
			(uint32_t)p->number >= topic->layout.parts))
			p->error = KAFKA_UNKNOWN_TOPIC;
		else if (p->error != KAFKA_NONE &&
			 p->error != KAFKA_TOPIC_AUTHORIZATION_FAILED)
			p->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
		if (p->error != KAFKA_NONE)
			r->transaction->error = KAFKA_NOT_ATTEMPTED;
	}
	if (r->transaction->error != KAFKA_NONE)
		return;
	transaction_want_parts(r);
	transaction_load(r, add_wanted_groups);
}

static void
add_partitions_to_txn_start(struct request *r)
{
	if (read_producer(r) && request_read_parts(r, 4, NULL) &&
	    field_end_request(r))
		partitions_look_up(r, PARTITIONS_LOCAL, add_known_partitions);
}

static void
put_added_partition(struct request *r, const struct part *p)
{
	put_transaction_error(
	    r, p->error != KAFKA_NONE ? p->error : r->transaction->error);
}

static void
add_partitions_to_txn_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	request_put_parts(r, put_added_partition);
	field_put_end(r, &r->out);
	request_respond(r);
}

/* ---- AddOffsetsToTxn ----------------------------------------------------- */

static void
add_offsets_to_txn_start(struct request *r)
{
	const struct streams *s;

	if (!read_producer(r))
		return;
	s = coordinator_streams(r->kafka, field_text(r));
	if (!field_end_request(r))
		return;
	if (s != NULL)
		transaction_add_group(&r->transaction->wanted, s->group);
	transaction_load(r, add_wanted_groups);
}

/* ---- EndTxn -------------------------------------------------------------- */

static void
decide_outcome(struct request *r)
{
	struct transaction *t = r->transaction;
	struct transaction_record to = t->record;

	to.state = t->commits ? TRANSACTION_COMMITTED : TRANSACTION_ABORTED;
	/* If the state is already the requested one, the client has retried. */
	if (!is_current_producer(t) || t->record.state == to.state)
		return;
	if (t->record.state == TRANSACTION_OPEN)
		transaction_store(r, &to, NULL);
	else
		t->error = KAFKA_INVALID_TRANSACTION_STATE;
}

static void
end_txn_start(struct request *r)
{
	if (!read_producer(r))
		return;
	r->transaction->commits = kt_i8(&r->reader) != 0;
	if (field_end_request(r))
		transaction_load(r, decide_outcome);
}

const struct api_handler add_partitions_to_txn_handler = {
    .start = add_partitions_to_txn_start,
    .respond = add_partitions_to_txn_respond,
};

const struct api_handler add_offsets_to_txn_handler = {
    .start = add_offsets_to_txn_start,
    .respond = transaction_respond,
};

const struct api_handler end_txn_handler = {
    .start = end_txn_start,
    .respond = transaction_respond,
};
