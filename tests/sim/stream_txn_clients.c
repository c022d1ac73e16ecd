/*
 * stream_txn_clients.c - transactions of the clients of a stream group.
 */
#include "tests/sim/stream_txn_clients.h"

#include <inttypes.h>

#include "tests/sim/check_storage.h"
#include "tests/sim/stream_clients.h"

#define TRANSACTION_PAIRS 3

/* ---- requests ------------------------------------------------------------ */

/* Return the number of the current transaction, or of an earlier one. */
static uint64_t
draw_number(const struct stream_owners *w, unsigned owner, struct prng *p)
{
	uint64_t back = prng_below(p, 8) == 0 ? prng_range(p, 1, 2) : 0;

	return w->ended[owner] + 1 - (back <= w->ended[owner] ? back : 0);
}

/* Return the current ID of the topics, that of the last stream.reset, or 0. */
static uint64_t
draw_topic_id(const struct stream_owners *w, struct prng *p)
{
	if (prng_below(p, 2) == 0)
		return 0;
	return w->topic_id + ONE_OF(p, 0, 1, 1, 1);
}

/* Write the options of a write.  The caller adds `more` fields. */
static void
put_transaction(
    struct stream_owners *w, struct op *op, struct prng *p, uint32_t more)
{
	struct mp_buf *b = &op->command;

	/* Sometimes abandon the current transaction. */
	w->ended[op->owner] += prng_below(p, 32) == 0;
	mp_put_map(b, TRANSACTION_PAIRS + more);
	mp_put_kv_str(b, "owner", topics_owner(op->owner));
	mp_put_kv_u64(b, "transaction", draw_number(w, op->owner, p));
	mp_put_kv_u64(b, "timeout_ms", ONE_OF(p, 1, 100, 2000, 60000));
}

static void
create_append(
    struct sim *sim, struct stream_owners *w, struct op *op, struct prng *p)
{
	bool is_numbered = op->stream_op == STREAM_OP_TXN_NUMBERED;
	const uint64_t id = draw_topic_id(w, p);
	struct mp_buf *b = &op->command;

	streams_sim_begin(b, "stream.append", topics_name(op->key), 4);
	mp_put_u64(b, topics_number(op->key));
	clients_put_value(sim, b, op->id);
	put_transaction(w, op, p,
	    1 + (id != 0) + (is_numbered ? STREAM_PRODUCER_PAIRS : 0));
	if (id != 0)
		mp_put_kv_u64(b, "topic_id", id);
	mp_put_kv_u64(b, "count", op->count);
	if (is_numbered)
		streams_sim_put_producer(b, op);
}

/* Write a command for a reader.  Its generation is recent, or it has none. */
static void
create_for_reader(struct stream_owners *w, struct op *op, struct prng *p)
{
	bool has_generation =
	    op->stream_op == STREAM_OP_FENCE || prng_below(p, 4) != 0;
	const char *reader = topics_reader(op->key);
	struct mp_buf *b = &op->command;

	if (op->stream_op == STREAM_OP_FENCE) {
		w->generation++;
		streams_sim_begin(b, "stream.fence", reader, 2);
	} else if (op->stream_op == STREAM_OP_FORGET) {
		streams_sim_begin(b, "stream.forget", reader, 2);
	} else {
		op->offset = prng_below(p, 1000);
		if (prng_below(p, 8) == 0)
			op->offset = UINT64_MAX;
		streams_sim_begin(b, "stream.commit", reader, 3);
		streams_sim_put_position(
		    b, op, draw_topic_id(w, p), op->id % 3);
	}
	if (op->stream_op == STREAM_OP_TXN_COMMIT)
		put_transaction(w, op, p, has_generation);
	else
		mp_put_map(b, has_generation);
	if (has_generation)
		mp_put_kv_u64(
		    b, "generation", w->generation + ONE_OF(p, 1, 3, 4, 4));
}

static void
create_reset(struct stream_owners *w, struct op *op)
{
	struct mp_buf *b = &op->command;

	streams_sim_begin(b, "stream.reset", topics_name(op->key), 2);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, "topic_id", ++w->topic_id);
}

static void
create_end(struct stream_owners *w, struct op *op, struct prng *p)
{
	uint64_t number = draw_number(w, op->owner, p);
	struct mp_buf *b = &op->command;

	if (number > w->ended[op->owner])
		w->ended[op->owner] = number;
	streams_sim_begin(b, "stream.end", topics_owner(op->owner), 3);
	mp_put_u64(b, number);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, "commit", prng_below(p, 3) != 0);
}

void
stream_txns_create(
    struct sim *sim, struct stream_owners *w, struct op *op, struct prng *p)
{
	static const uint64_t weight[] = {[STREAM_OP_TXN_BATCH] = 5,
	    [STREAM_OP_TXN_NUMBERED] = 5,
	    [STREAM_OP_TXN_COMMIT] = 6,
	    [STREAM_OP_FENCED_COMMIT] = 1,
	    [STREAM_OP_FENCE] = 1,
	    [STREAM_OP_FORGET] = 1,
	    [STREAM_OP_END] = 5,
	    [STREAM_OP_OVERDUE] = 1,
	    [STREAM_OP_PENDING] = 3,
	    [STREAM_OP_TOPICS] = 1};
	struct mp_buf *b = &op->command;

	op->stream_op = (enum stream_op)prng_weighted(
	    p, weight, sizeof(weight) / sizeof(weight[0]));
	op->owner = (op->client + (unsigned)prng_below(p, 2)) % TOPICS_OWNERS;
	switch (op->stream_op) {
	case STREAM_OP_TXN_COMMIT:
	case STREAM_OP_FENCED_COMMIT:
	case STREAM_OP_FENCE:
		create_for_reader(w, op, p);
		break;
	case STREAM_OP_FORGET:
		if (prng_below(p, 2) == 0)
			create_reset(w, op);
		else
			create_for_reader(w, op, p);
		break;
	case STREAM_OP_END:
		create_end(w, op, p);
		break;
	case STREAM_OP_OVERDUE:
		if (prng_below(p, 2) == 0)
			op->owner = TOPICS_OWNERS;
		streams_sim_begin(
		    b, "stream.overdue", topics_owner(op->owner), 1);
		break;
	case STREAM_OP_PENDING:
		streams_sim_begin(
		    b, "stream.positions", topics_reader(op->key), 2);
		mp_put_map(b, 1);
		mp_put_kv_u64(b, "pending", 1);
		break;
	case STREAM_OP_TOPICS:
		streams_sim_begin(b, "stream.topics", topics_name(op->key), 1);
		break;
	default:
		create_append(sim, w, op, p);
		break;
	}
}

/* ---- responses ---------------------------------------------------------- */

static bool
is_right_overdue(const struct topics *t, const struct op *op,
    const struct mp_map *m, uint64_t *index)
{
	struct mp_span name;
	uint64_t number;
	unsigned owner;

	if (mp_get_bytes(m, "owner", &name, SIZE_MAX) < 0)
		return topics_check_overdue(t, op->owner, 0, index);
	mark(MARK_STREAM_OVERDUE);
	owner = topics_find_owner(name);
	return owner < TOPICS_OWNERS &&
	       (op->owner == TOPICS_OWNERS || op->owner == owner) &&
	       mp_get_u64(m, "transaction", &number) == 0 && number != 0 &&
	       topics_check_overdue(t, owner, number, index);
}

static bool
is_right_pending(const struct topics *t, const struct op *op,
    const struct mp_map *m, uint64_t *index)
{
	struct mp_cur list;
	uint64_t sum = 0;
	uint32_t n;

	if (mp_get(m, "pending", &list) < 0 || mp_read_array(&list, &n) < 0)
		return false;
	if (n > 0)
		mark(MARK_STREAM_PENDING);
	for (; n > 0; n--)
		sum += streams_sim_read_position(&list);
	return topics_check_position(
	    t, op->key, streams_sim_committed(m), &sum, index);
}

/* The result is {topics: [{partitions: [{start, end, stable}, ...]}]}. */
static bool
is_right_topic(const struct topics *t, const struct op *op,
    const struct mp_map *m, uint64_t *index)
{
	uint64_t start, stable, end;
	struct mp_map topic, part;
	struct mp_cur c;
	uint32_t n;

	if (mp_get(m, "topics", &c) < 0 || mp_read_array(&c, &n) < 0 ||
	    n != 1 || mp_read_mapping(&c, &topic) < 0 ||
	    mp_get(&topic, "partitions", &c) < 0 || mp_read_array(&c, &n) < 0 ||
	    n != 2 || (op->key % 2 == 1 && mp_skip(&c) < 0) ||
	    mp_read_mapping(&c, &part) < 0 ||
	    mp_get_u64(&part, "start", &start) < 0 ||
	    mp_get_u64(&part, "end", &end) < 0)
		return false;
	stable = end;
	(void)mp_opt_u64(&part, "stable", &stable);
	return topics_check_start(t, op->key, start, *index) == NULL &&
	       topics_check_ends(t, op->key, start, stable, end, index);
}

static bool
is_right_read(const struct topics *t, const struct op *op,
    const struct mp_map *m, uint64_t *index)
{
	if (op->stream_op == STREAM_OP_OVERDUE)
		return is_right_overdue(t, op, m, index);
	if (op->stream_op == STREAM_OP_PENDING)
		return is_right_pending(t, op, m, index);
	return is_right_topic(t, op, m, index);
}

void
stream_txns_response(struct sim *sim, struct op *op, enum wire_status status,
    struct mp_span result)
{
	static const char *const subject[] = {
	    [STREAM_OP_OVERDUE] = "overdue transaction",
	    [STREAM_OP_PENDING] = "committed or pending position",
	    [STREAM_OP_TOPICS] = "start, end or stable offset"};
	const struct topics *t = check_topics(sim);
	struct mp_cur cur = mp_cur_span(result);
	uint64_t index = op->floor;
	bool succeeded = false;
	struct mp_map m;

	if (op->stream_op < STREAM_OP_READ) {
		(void)clients_check_response(
		    sim, op, topics_expected(t), status, result);
		if (mp_read_mapping(&cur, &m) == 0)
			(void)mp_get_bool(&m, "succeeded", &succeeded);
		op->is_refused = !succeeded;
	} else if (mp_read_mapping(&cur, &m) == 0 &&
		   is_right_read(t, op, &m, &index)) {
		check_done_at(sim, op, index);
	} else {
		sim_fail(sim,
		    "operation %" PRIu64 " returns %s with a wrong %s", op->id,
		    wire_status_info(status)->name, subject[op->stream_op]);
	}
}
