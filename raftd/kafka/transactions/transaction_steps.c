/*
 * transaction_steps.c - read and change the record of a transactional ID on
 * behalf of a request.
 */
#include "raftd/kafka/transactions/transaction_steps.h"

#include <stdlib.h>

#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"

#define JOIN_MS 1000 /* how long a write retries after conflicts */
#define JOIN_PAUSE_MS 5
#define JOIN_QUICK_TRIES 8 /* retries without that pause */

bool
transaction_new(struct request *r, struct mp_span id)
{
	r->transaction = calloc(1, sizeof(*r->transaction));
	if (r->transaction == NULL) {
		request_reject(r);
		return false;
	}
	r->transaction->id = id;
	r->transaction->is_java = r->queue != NULL && r->queue->is_java;
	r->transaction->producer = r->transaction->new_producer = -1;
	return true;
}

/* Continue with the function that the caller of the step has named. */
static void
finish_step(struct request *r)
{
	r->next = r->transaction->next;
}

/* ---- reading ------------------------------------------------------------- */

static void
on_transaction_record(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)p;
	if (!transaction_read(reply, &r->transaction->record))
		r->transaction->error = reply->status == WIRE_OK
					    ? KAFKA_UNKNOWN_SERVER_ERROR
					    : KAFKA_COORDINATOR_NOT_AVAILABLE;
}

static void
query_transaction(struct request *r, void (*then)(struct request *))
{
	struct transaction *t = r->transaction;
	struct mp_buf b;

	r->next = then;
	t->error = KAFKA_NONE;
	if (t->id.len == 0 || t->id.len > TRANSACTION_ID_MAX)
		t->error = KAFKA_INVALID_REQUEST;
	else
		t->error = rights_check_transaction(r, t->id);
	if (t->error != KAFKA_NONE)
		return;
	transaction_put_get(&b, t->id);
	request_call_internal(
	    r, NULL, 1, "get", &b, CLIENT_READ, on_transaction_record);
}

static void
on_right_checked(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)p;
	if (reply->status == WIRE_DENIED)
		r->transaction->error = KAFKA_TRANSACTION_AUTHORIZATION_FAILED;
	else if (reply->status != WIRE_OK)
		r->transaction->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
}

/*
 * Confirm that this server was still the coordinator after it read the record.
 * The query fails in another term, or if the client has no right to the ID.
 */
static void
confirm_coordinator(struct request *r)
{
	struct transaction *t = r->transaction;
	struct mp_buf b;

	finish_step(r);
	if (t->error == KAFKA_NONE && !coordinator_is_here(r->kafka, t->id))
		t->error = KAFKA_NOT_COORDINATOR;
	if (t->error != KAFKA_NONE)
		return;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, t->id.p, t->id.len);
	coordinator_put_options(&b, r->kafka, t->id, 0);
	request_call(r, NULL, coordinator_streams(r->kafka, t->id)->group,
	    "stream.overdue", &b, CLIENT_READ, REQUEST_MS, on_right_checked);
}

void
transaction_load(struct request *r, void (*next)(struct request *))
{
	r->transaction->next = next;
	query_transaction(r, confirm_coordinator);
}

enum kafka_error
transaction_check_producer(
    const struct transaction *t, int64_t producer, int16_t epoch)
{
	if (t->error != KAFKA_NONE)
		return t->error;
	if (t->record.rev == 0 || t->record.producer != producer)
		return KAFKA_INVALID_PRODUCER_MAPPING;
	return t->record.epoch == epoch ? KAFKA_NONE
					: KAFKA_INVALID_PRODUCER_EPOCH;
}

enum kafka_error
transaction_timeout_error(const struct transaction *t)
{
	return t->is_java ? KAFKA_INVALID_PRODUCER_EPOCH
			  : KAFKA_TRANSACTION_ABORTABLE;
}

enum kafka_error
transaction_ended_error(const struct transaction *t)
{
	return t != NULL && t->is_implicit ? transaction_timeout_error(t)
					   : KAFKA_INVALID_PRODUCER_EPOCH;
}

/* ---- the end of a transaction -------------------------------------------- */

static void
on_notes_deleted(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)p;
	if (reply->status != WIRE_OK)
		r->transaction->delivered.count = 0;
}

static void
delete_delivered_notes(struct request *r)
{
	const struct transaction *t = r->transaction;
	struct mp_buf b;

	finish_step(r);
	if (t->delivered.count == 0)
		return;
	own_keys_begin(&b, 0);
	own_keys_then(&b, t->delivered.count);
	for (unsigned i = 0; i < t->delivered.count; i++)
		own_keys_delete(&b, transaction_note_key(t->delivered.group[i],
					t->record.number));
	request_call_internal(r, NULL, 1, "txn", &b, 0, on_notes_deleted);
}

static void
on_outcome_delivered(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_map m;
	uint64_t group;

	(void)p;
	if (reply->status == WIRE_OK && reply_map(reply, &m) == 0 &&
	    mp_get_u64(&m, "group", &group) == 0)
		transaction_add_group(
		    &r->transaction->delivered, (uint32_t)group);
}

/*
 * End the transaction in the stream groups that this server can reach.  The
 * leaders of the other groups find their notes (transaction_notes.h).
 */
static void
deliver_outcome(struct request *r)
{
	const struct transaction *t = r->transaction;
	const struct streams *s;
	struct mp_buf b;

	r->next = delete_delivered_notes;
	for (unsigned i = 0;
	     i < t->record.groups.count && t->error == KAFKA_NONE; i++) {
		s = cluster_streams(r->kafka, t->record.groups.group[i]);
		if (s == NULL || !s->has_replica || s->leader == -1)
			continue;
		transaction_put_end(&b, t->id, t->record.number,
		    t->record.state == TRANSACTION_COMMITTED);
		request_call_internal(r, NULL, s->group, "stream.end", &b,
		    CLIENT_ONCE, on_outcome_delivered);
	}
}

/* ---- writing ------------------------------------------------------------- */

static void
on_transaction_stored(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct transaction *t = r->transaction;

	(void)p;
	if (reply->status != WIRE_OK)
		t->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
	else if (!own_keys_succeeded(reply, &t->record.rev))
		t->error = KAFKA_CONCURRENT_TRANSACTIONS;
}

void
transaction_store(struct request *r, const struct transaction_record *to,
    void (*next)(struct request *))
{
	struct transaction *t = r->transaction;
	struct mp_buf b;

	t->next = next;
	r->next =
	    t->record.state == TRANSACTION_OPEN && to->state != TRANSACTION_OPEN
		? deliver_outcome
		: next;
	transaction_put_write(
	    &b, t->id, &t->record, to, process_wall_ms(&r->kafka->process));
	t->record = *to;
	request_call_checked(r, NULL, &b, on_transaction_stored);
}

void
transaction_want_parts(struct request *r)
{
	const struct topic *topic;
	const struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		topic = partitions_find(r->kafka, p->topic);
		if (p->error == KAFKA_NONE && topic != NULL &&
		    part_is_valid(p) &&
		    (uint32_t)p->number < topic->layout.parts)
			transaction_add_group(&r->transaction->wanted,
			    partition_record_group(
				&topic->layout, (uint32_t)p->number));
	}
}

struct transaction_record
transaction_opened(const struct request *r)
{
	struct transaction_record to = r->transaction->record;

	transaction_begin(&to);
	return to;
}

void
transaction_extend(struct request *r, struct transaction_record *to,
    void (*next)(struct request *))
{
	const struct transaction *t = r->transaction;

	for (unsigned i = 0; i < t->wanted.count; i++)
		transaction_add_group(&to->groups, t->wanted.group[i]);
	if (to->state == t->record.state &&
	    to->groups.count == t->record.groups.count &&
	    to->lists_targets == t->record.lists_targets &&
	    to->targets == t->record.targets)
		r->next = next;
	else
		transaction_store(r, to, next);
}

/* ---- writes in a transaction --------------------------------------------- */

static void join_again(struct request *);

/*
 * Return true if the request may retry after a conflict.  The first writes of a
 * transaction race to add their groups, and the losers can continue at once.
 */
static bool
prepare_retry(struct request *r)
{
	struct transaction *t = r->transaction;

	if (!request_may_retry(r, JOIN_MS))
		return false;
	if (t->quick_tries == 0)
		return request_delay(r, JOIN_PAUSE_MS);
	t->quick_tries--;
	return true;
}

/* Remember the transaction that the request has joined, or retry. */
static void
finish_join(struct request *r)
{
	struct transaction *t = r->transaction;

	r->next = t->after_join;
	if (t->error == KAFKA_CONCURRENT_TRANSACTIONS && prepare_retry(r))
		r->next = join_again;
	else if (t->error == KAFKA_NONE && t->joined == 0 &&
		 t->record.state == TRANSACTION_OPEN)
		t->joined = t->record.number;
}

static void
extend_if_allowed(struct request *r)
{
	struct transaction_record to = transaction_opened(r);

	r->next = finish_join;
	if (r->transaction->error == KAFKA_NONE)
		transaction_extend(r, &to, finish_join);
}

/* Return a wanted group that the open transaction lacks, or 0. */
static uint32_t
find_missing_group(const struct transaction *t)
{
	for (unsigned i = 0; i < t->wanted.count; i++)
		if (t->record.state != TRANSACTION_OPEN ||
		    !transaction_has_group(
			&t->record.groups, t->wanted.group[i]))
			return t->wanted.group[i];
	return 0;
}

/*
 * Add the missing groups.  Below transaction version 2, the client has
 * announced its writes, but a topic or a consumer group may since have moved to
 * another stream group.  First check that such a group responds, and that the
 * client may use the ID.
 */
static void
extend_if_needed(struct request *r)
{
	struct transaction *t = r->transaction;
	const uint32_t missing = find_missing_group(t);
	const bool may_begin = t->is_implicit && t->joined == 0;
	struct mp_buf b;

	r->next = finish_join;
	if (transaction_check_producer(t, t->producer, t->epoch) !=
		KAFKA_NONE ||
	    (t->record.state != TRANSACTION_OPEN && !may_begin) || missing == 0)
		return;
	r->next = extend_if_allowed;
	/* An unchanged record waits for the end of the last transaction. */
	if (t->record.rev == t->tried_rev)
		t->quick_tries = 0;
	t->tried_rev = t->record.rev;
	if (missing == t->checked_group)
		return;
	t->checked_group = missing;
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_bin(&b, t->id.p, t->id.len);
	request_call(r, NULL, missing, "stream.overdue", &b,
	    CLIENT_READ | CLIENT_ONCE, REQUEST_MS, on_right_checked);
}

static void
join_again(struct request *r)
{
	query_transaction(r, extend_if_needed);
}

void
transaction_join(struct request *r, void (*next)(struct request *))
{
	r->transaction->after_join = next;
	r->transaction->quick_tries = JOIN_QUICK_TRIES;
	r->transaction->checked_group = 0;
	join_again(r);
}

enum kafka_error
transaction_check_write(const struct transaction *t, int64_t producer,
    int16_t epoch, uint32_t group, uint64_t target)
{
	enum kafka_error error = transaction_check_producer(t, producer, epoch);

	if (error == KAFKA_CONCURRENT_TRANSACTIONS)
		return KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (error == KAFKA_INVALID_PRODUCER_EPOCH && t->is_implicit &&
	    transaction_has_timed_out(&t->record, producer, epoch))
		return transaction_timeout_error(t);
	if (error != KAFKA_NONE)
		return error;
	if (t->record.state != TRANSACTION_OPEN ||
	    t->record.number != t->joined ||
	    (!t->is_implicit && !transaction_has_target(&t->record, target)))
		return t->knows_abortable ? KAFKA_TRANSACTION_ABORTABLE
					  : KAFKA_INVALID_TRANSACTION_STATE;
	return transaction_has_group(&t->record.groups, group)
		   ? KAFKA_NONE
		   : KAFKA_COORDINATOR_NOT_AVAILABLE;
}

void
transaction_put_options(struct mp_buf *b, const struct transaction *t)
{
	mp_put_kv_bin(b, "owner", t->id.p, t->id.len);
	mp_put_kv_u64(b, "transaction", t->record.number);
	mp_put_kv_u64(b, "timeout_ms", (uint64_t)t->record.timeout_ms);
}
