/*
 * transaction_requests.c - AddPartitionsToTxn, AddOffsetsToTxn and EndTxn.
 *
 * A request can arrive after the client has given up on it.  With transaction
 * version 2, each transaction has its own epoch.  Other clients, such as
 * librdkafka, keep their epoch after a transaction.  The servers therefore
 * refuse a write unless the open transaction has added its partition or
 * consumer group, and drop it if its client has disconnected.  They also refuse
 * the first EndTxn on a connection that seems to be meant for an earlier
 * transaction, see is_late_end().
 *
 * The protocol of these clients leaves two gaps:
 *
 * - A delayed write joins the next transaction if that one has added the same
 *   partition or consumer group.  A delayed AddPartitionsToTxn or
 *   AddOffsetsToTxn can have added it.  The write also joins a transaction that
 *   has added more than 1024 partitions and consumer groups.
 * - A delayed EndTxn ends the next transaction if its connection has added
 *   nothing to either transaction.
 */
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/transactions/producer_ids.h"

#define FENCED_SINCE 2 /* first version that knows PRODUCER_FENCED */
#define EPOCHS_SINCE 5 /* first version of EndTxn that raises the epoch */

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

/* Note on the connection which transaction it works on, see is_late_end(). */
static void
remember_transaction(struct request *r)
{
	const struct transaction *t = r->transaction;

	if (t->error != KAFKA_NONE)
		return;
	r->queue->transaction_id = kt_hash(t->id);
	r->queue->transaction_number = t->record.number;
}

/* ---- AddPartitionsToTxn -------------------------------------------------- */

static void
add_partition_targets(struct request *r)
{
	struct transaction_record to = transaction_opened(r);

	if (!is_current_producer(r->transaction))
		return;
	for (uint32_t i = 0; i < r->parts; i++)
		transaction_add_target(&to,
		    transaction_partition_target(
			r->part[i].topic, (uint16_t)r->part[i].number),
		    r->kafka->process.value_len_max);
	transaction_extend(r, &to, remember_transaction);
}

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
	transaction_load(r, add_partition_targets);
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
add_offsets_target(struct request *r)
{
	struct transaction_record to = transaction_opened(r);

	if (!is_current_producer(r->transaction))
		return;
	transaction_add_target(&to, transaction_offsets_target(r->group),
	    r->kafka->process.value_len_max);
	transaction_extend(r, &to, remember_transaction);
}

static void
add_offsets_to_txn_start(struct request *r)
{
	const struct streams *s;

	if (!read_producer(r))
		return;
	r->group = field_text(r);
	s = coordinator_streams(r->kafka, r->group);
	if (!field_end_request(r))
		return;
	if (s != NULL)
		transaction_add_group(&r->transaction->wanted, s->group);
	transaction_load(r, add_offsets_target);
}

static void
add_offsets_to_txn_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	put_transaction_error(r, r->transaction->error);
	field_put_end(r, &r->out);
	request_respond(r);
}

/* ---- EndTxn -------------------------------------------------------------- */

static enum transaction_state
wanted_outcome(const struct transaction *t)
{
	return t->commits ? TRANSACTION_COMMITTED : TRANSACTION_ABORTED;
}

/*
 * Return true if this connection has added to an earlier transaction, which the
 * client then ended on another connection.  The request is then probably a
 * delayed copy of that end.
 */
static bool
is_late_end(const struct request *r)
{
	const struct request_queue *q = r->queue;

	return q->transaction_number != 0 &&
	       q->transaction_id == kt_hash(r->transaction->id) &&
	       q->transaction_number != r->transaction->record.number;
}

/* End a transaction of a client that keeps its epoch. */
static void
end_in_same_epoch(struct request *r)
{
	struct transaction *t = r->transaction;
	struct transaction_record to = t->record;

	to.state = wanted_outcome(t);
	/* If the state is already the requested one, the client has retried. */
	if (!is_current_producer(t) || t->record.state == to.state)
		return;
	if (t->record.state != TRANSACTION_OPEN) {
		t->error = KAFKA_INVALID_TRANSACTION_STATE;
	} else if (is_late_end(r)) {
		/* A client that still uses this connection will retry. */
		r->queue->transaction_number = 0;
		t->error = KAFKA_CONCURRENT_TRANSACTIONS;
	} else {
		transaction_store(r, &to, NULL);
	}
}

/*
 * Return true if the transaction of this request has ended, and no other has
 * begun.  The client has missed the response, or the transaction has timed out.
 */
static bool
has_just_ended(const struct transaction *t)
{
	const struct transaction_record *now = &t->record;

	return (now->state == TRANSACTION_COMMITTED ||
		   now->state == TRANSACTION_ABORTED) &&
	       t->epoch >= 0 && t->epoch == now->old_epoch &&
	       t->producer ==
		   (now->old_producer >= 0 ? now->old_producer : now->producer);
}

/*
 * End a transaction and raise the epoch (KIP-890).  An abort needs no open
 * transaction, because the client cannot know whether its first write arrived.
 */
static void
end_with_next_epoch(struct request *r)
{
	struct transaction *t = r->transaction;
	struct transaction_record to = t->record;

	if (t->error == KAFKA_NONE && has_just_ended(t)) {
		if (t->commits &&
		    transaction_has_timed_out(&to, t->producer, t->epoch))
			t->error = transaction_timeout_error(t);
		else if (to.state != wanted_outcome(t))
			t->error = KAFKA_INVALID_TRANSACTION_STATE;
		return;
	}
	if (!is_current_producer(t))
		return;
	if (to.state != TRANSACTION_OPEN && t->commits) {
		t->error = KAFKA_INVALID_TRANSACTION_STATE;
		return;
	}
	if (!producer_next_epoch(r, &to, end_with_next_epoch))
		return;
	if (to.state != TRANSACTION_OPEN)
		to.groups.count = 0;
	to.state = wanted_outcome(t);
	to.old_producer = t->producer;
	to.old_epoch = t->epoch;
	transaction_store(r, &to, NULL);
}

static void
end_txn_start(struct request *r)
{
	if (!read_producer(r))
		return;
	r->transaction->commits = kt_i8(&r->reader) != 0;
	if (field_end_request(r))
		transaction_load(r, r->version >= EPOCHS_SINCE
					? end_with_next_epoch
					: end_in_same_epoch);
}

static void
end_txn_respond(struct request *r)
{
	const struct transaction *t = r->transaction;
	const bool has_ended = t->error == KAFKA_NONE;

	if (has_ended && r->queue->transaction_id == kt_hash(t->id))
		r->queue->transaction_number = 0;
	request_put_throttle_time(r, 0);
	put_transaction_error(r, t->error);
	if (r->version >= EPOCHS_SINCE) {
		kt_put_i64(&r->out, has_ended ? t->record.producer : -1);
		kt_put_i16(&r->out, has_ended ? t->record.epoch : -1);
	}
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler add_partitions_to_txn_handler = {
    .start = add_partitions_to_txn_start,
    .respond = add_partitions_to_txn_respond,
};

const struct api_handler add_offsets_to_txn_handler = {
    .start = add_offsets_to_txn_start,
    .respond = add_offsets_to_txn_respond,
};

const struct api_handler end_txn_handler = {
    .start = end_txn_start,
    .respond = end_txn_respond,
};
