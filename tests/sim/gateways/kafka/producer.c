/*
 * producer.c - epochs and transactions of a Kafka producer.
 */
#include "tests/sim/gateways/kafka/producer.h"

#include <inttypes.h>

#define ADD_TRIES 5
#define END_TRIES 30
#define TAG_FINALIZED_FEATURES 2

/* ---- epochs -------------------------------------------------------------- */

/* Read a producer ID and an epoch, and begin to use them. */
static void
read_epoch(struct producer *p)
{
	struct producer_epoch *e = nonnull(calloc(1, sizeof(*e)));

	e->producer = kt_i64(&p->client->in);
	e->epoch = kt_i16(&p->client->in);
	SLIST_INSERT_HEAD(&p->history->epochs, e, entry);
	p->epoch = e;
	p->is_broken = false;
	world_log(p->history->world, "c%u: producer %" PRId64 " epoch %d",
	    p->client->task->number, e->producer, e->epoch);
}

void
producer_free_epochs(struct kafka_history *h)
{
	struct producer_epoch *e;

	while ((e = SLIST_FIRST(&h->epochs)) != NULL) {
		SLIST_REMOVE_HEAD(&h->epochs, entry);
		free(e);
	}
}

/* Return true if a node lists transaction.version, its only feature. */
static bool
is_kip890_offered(struct kafka_client *c)
{
	kafka_begin(c, API_VERSIONS, 3, true);
	kafka_put_text(c, "sim");
	kafka_put_text(c, "1");
	if (!kafka_exchange(c, kafka_any_node(c), NULL) ||
	    kt_i16(&c->in) != KAFKA_NONE)
		return false;
	for (int32_t n = kafka_count(c); n > 0; n--) {
		(void)kt_i16(&c->in); /* a request, and its versions */
		(void)kt_i32(&c->in);
		kt_skip_tags(&c->in);
	}
	(void)kt_i32(&c->in);
	for (uint64_t n = kt_varint(&c->in); n > 0 && !c->in.is_bad; n--) {
		if (kt_varint(&c->in) == TAG_FINALIZED_FEATURES)
			return true;
		for (uint64_t len = kt_varint(&c->in); len > 0; len--)
			(void)kt_i8(&c->in);
	}
	return false;
}

static int
find_coordinator(struct producer *p)
{
	return p->id == NULL ? kafka_any_node(p->client)
			     : kafka_coordinator(
				   p->client, COORDINATOR_TRANSACTION, p->id);
}

bool
producer_prepare(struct producer *p)
{
	struct kafka_client *c = p->client;
	struct prng *prng = &c->task->prng;
	const uint64_t new_ppm = c->task->world->conf.new_protocol_ppm;
	bool recovers;
	int node, error;

	if (p->epoch != NULL && !p->is_broken)
		return true;
	recovers =
	    p->id != NULL && p->epoch != NULL && prng_below(prng, 2) == 0;
	p->uses_kip890 = p->id != NULL && prng_ppm(prng, (uint32_t)new_ppm) &&
			 is_kip890_offered(c);
	node = find_coordinator(p);
	kafka_begin(c, API_INIT_PRODUCER_ID, 4, true);
	kafka_put_text(c, p->id);
	kt_put_i32(&c->out, (int32_t)ONE_OF(prng, 2000, 10000, 20000));
	kt_put_i64(&c->out, recovers ? p->epoch->producer : -1);
	kt_put_i16(&c->out, (int16_t)(recovers ? p->epoch->epoch : -1));
	error = kafka_exchange(c, node, NULL) ? kafka_read_code(c) : NO_ANSWER;
	if (error == KAFKA_NONE)
		read_epoch(p);
	else
		kafka_back_off(c, error);
	return error == KAFKA_NONE;
}

void
producer_put_identity(struct producer *p)
{
	kafka_put_text(p->client, p->id);
	kt_put_i64(&p->client->out, p->epoch->producer);
	kt_put_i16(&p->client->out, p->epoch->epoch);
}

/* ---- what the old protocol cannot prevent -------------------------------- */

/*
 * Return true if one of these strays can act on the next transaction.  It
 * cannot once its server knows that the client has given up.
 * EXCUSE: "Their delayed write or EndTxn can reach the next transaction"
 */
static bool
may_act(struct producer *p, const unsigned *strays)
{
	return !p->uses_kip890 && *strays > 0 &&
	       links_hide_close(p->history->world, strays);
}

/*
 * Allow stray writes to a target to become part of the next transaction.  The
 * servers cannot tell them from new writes once that transaction has the
 * target.
 */
static void
adopt_stray_writes(struct producer *p, unsigned target)
{
	struct kafka_write *write = p->history->write;

	if (!may_act(p, &p->epoch->stray_writes[target]))
		return;
	for (uint32_t i = p->epoch->last_write[target]; i != 0;
	     i = write[i].previous)
		write[i].is_adopted |= write[i].acked_before == 0;
}

/* Return true if a stray EndTxn can end the next transaction. */
static bool
may_end_early(struct producer *p)
{
	return may_act(p, &p->epoch->stray_blind_ends);
}

/* ---- transactions -------------------------------------------------------- */

void
producer_begin(struct producer *p)
{
	struct kafka_history *h = p->history;

	p->transaction = history_add_transaction(h);
	p->adding_connection = 0;
	memset(p->is_added, 0, sizeof(p->is_added));
	world_log(h->world, "c%u: transaction %" PRIu32 "%s",
	    p->client->task->number, p->transaction,
	    p->uses_kip890 ? " with KIP-890" : "");
	if (may_end_early(p)) {
		mark(MARK_KAFKA_UNCHECKED);
		h->transaction[p->transaction].is_unchecked = true;
	}
}

uint32_t
producer_add_write(struct producer *p, unsigned target, struct kafka_write w)
{
	w.transaction = p->transaction;
	w.previous = p->epoch->last_write[target];
	return p->epoch->last_write[target] = history_add_write(p->history, w);
}

static int
add_once(struct producer *p, unsigned target)
{
	struct kafka_client *c = p->client;
	const bool is_offsets = target == TARGET_OFFSETS;
	const int node = find_coordinator(p);
	const bool is_new = kafka_prefers_new(c);
	int error;

	kafka_begin(c, is_offsets ? API_ADD_OFFSETS : API_ADD_PARTITIONS,
	    is_new ? 3 + is_offsets : 0, is_new);
	producer_put_identity(p);
	if (is_offsets)
		kafka_put_text(c, c->group);
	else
		kafka_put_partition(c, target);
	if (!is_offsets)
		kafka_put_tags(c);
	if (!kafka_exchange(c, node, &p->epoch->stray_adds[target]))
		return NO_ANSWER;
	error = is_offsets ? kafka_read_code(c) : kafka_read_partition_code(c);
	if (error == KAFKA_NONE)
		p->adding_connection = c->connection[node];
	return error;
}

bool
producer_add(struct producer *p, unsigned target)
{
	int error = NO_ANSWER;

	/* With KIP-890, a write adds its partition itself. */
	if (p->id == NULL || p->uses_kip890 || p->is_added[target])
		return true;
	adopt_stray_writes(p, target);
	for (int i = 0; i < ADD_TRIES && kafka_is_temporary(error); i++) {
		error = add_once(p, target);
		if (error != KAFKA_NONE)
			kafka_back_off(p->client, error);
	}
	p->is_added[target] = error == KAFKA_NONE;
	return error == KAFKA_NONE;
}

/*
 * Send EndTxn.  If the connection has added to the transaction, the servers
 * know which transaction is meant.  Otherwise the request is blind.
 */
static int
end_once(struct producer *p, bool commits)
{
	struct kafka_client *c = p->client;
	struct producer_epoch *e = p->epoch;
	const int node = find_coordinator(p);

	kafka_begin(c, API_END_TXN, p->uses_kip890 ? 5 : 3, true);
	producer_put_identity(p);
	kt_put_i8(&c->out, (int8_t)commits);
	if (!kafka_send(c, node) ||
	    !kafka_receive(c, node, 0,
		c->connection[node] == p->adding_connection
		    ? NULL
		    : &e->stray_blind_ends))
		return NO_ANSWER;
	return kafka_read_code(c);
}

/* Return true if another client has got a later epoch of this producer. */
static bool
has_successor(const struct producer *p)
{
	const struct producer_epoch *e;

	SLIST_FOREACH (e, &p->history->epochs, entry)
		if (e->producer == p->epoch->producer &&
		    e->epoch > p->epoch->epoch)
			return true;
	return false;
}

void
producer_end(struct producer *p, bool commits)
{
	struct kafka_history *h = p->history;
	const bool may_commit = commits && !has_successor(p);
	int error = NO_ANSWER;

	/* A stray request can add the target to the next transaction, too. */
	for (unsigned t = 0; t < TARGETS; t++)
		if (may_act(p, &p->epoch->stray_adds[t]))
			adopt_stray_writes(p, t);
	h->transaction[p->transaction].is_commit_asked = may_commit;
	world_log(h->world, "c%u: %s transaction %" PRIu32,
	    p->client->task->number, commits ? "commit" : "abort",
	    p->transaction);
	for (int i = 0; i < END_TRIES && kafka_is_temporary(error); i++) {
		error = end_once(p, commits);
		if (error != KAFKA_NONE)
			kafka_back_off(p->client, error);
	}
	if (error != KAFKA_NONE) {
		mark(MARK_KAFKA_END_FAILED);
		p->is_broken = true;
	} else if (commits && !may_commit) {
		world_fail(h->world,
		    "kafka: a fenced producer commits transaction %" PRIu32,
		    p->transaction);
	} else {
		mark(commits ? MARK_KAFKA_COMMITTED : MARK_KAFKA_ABORTED);
		if (commits)
			check_transaction_committed(h, p->transaction);
		if (p->uses_kip890) {
			mark(MARK_KAFKA_KIP890);
			read_epoch(p);
		}
	}
	p->transaction = 0;
}
