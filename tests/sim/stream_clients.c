/*
 * stream_clients.c - operations of the clients of a stream group.
 */
#include "tests/sim/stream_clients.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/stream_cleaners.h"
#include "tests/sim/stream_model.h"
#include "tests/sim/stream_restores.h"
#include "tests/sim/stream_txn_clients.h"

#define RESUMED_SEQ 1000000 /* a first sequence number that is not 0 */

/* The state of a producer in one partition. */
struct writer {
	uint64_t epoch, seq;
};

struct session {
	uint64_t *op; /* operations by session number */
	size_t cap;
};

struct stream_clients {
	struct writer writer[SIM_CLIENTS_MAX][TOPICS_PARTS];
	uint64_t cursor[SIM_CLIENTS_MAX][TOPICS_PARTS];
	struct session session[SIM_CLIENTS_MAX];
	struct stream_owners owners;
	struct {
		unsigned part, reads; /* reads that are still to come */
		uint64_t offset;
	} race; /* see choose_race() */
	struct stream_cleaner cleaner[SIM_CLIENTS_MAX];
};

void
streams_sim_init(struct sim *sim)
{
	sim->streams = nonnull(calloc(1, sizeof(*sim->streams)));
}

void
streams_sim_free(struct stream_clients *r)
{
	for (unsigned i = 0; r != NULL && i < SIM_CLIENTS_MAX; i++)
		free(r->session[i].op);
	free(r);
}

/* ---- sessions ------------------------------------------------------------ */

static void
add_session_op(struct stream_clients *r, const struct op *op)
{
	struct session *s = &r->session[op->client];

	s->op = grow_array(s->op, &s->cap, op->seq, sizeof(s->op[0]));
	s->op[op->seq] = op->id;
}

uint64_t
streams_sim_op(const struct sim *sim, unsigned client, uint64_t seq)
{
	return client < SIM_CLIENTS_MAX && seq != 0 &&
		       seq < sim->streams->session[client].cap
		   ? sim->streams->session[client].op[seq]
		   : 0;
}

/* ---- requests ------------------------------------------------------------ */

static enum stream_op
choose_stream_op(struct prng *p)
{
	static const uint64_t weight[] = {[STREAM_OP_VALUES] = 8,
	    [STREAM_OP_BATCH] = 6,
	    [STREAM_OP_NUMBERED] = 10,
	    [STREAM_OP_TRIM] = 1,
	    [STREAM_OP_COMMIT] = 2,
	    [STREAM_OP_READ] = 16,
	    [STREAM_OP_POSITION] = 2};

	return (enum stream_op)prng_weighted(
	    p, weight, sizeof(weight) / sizeof(weight[0]));
}

/*
 * Return the offset after the last record read, or a random one.  The record
 * there may have been deleted.
 */
static uint64_t
choose_offset(struct sim *sim, const struct op *op, struct prng *p)
{
	uint64_t end = topics_end(check_topics(sim), op->key, op->floor);
	uint64_t cursor = sim->streams->cursor[op->client][op->key];

	return cursor <= end && prng_below(p, 4) != 0 ? cursor
						      : prng_below(p, end + 1);
}

static bool
is_fetch(const struct op *op)
{
	return op->stream_op == STREAM_OP_READ ||
	       op->stream_op == STREAM_OP_UNCOMMITTED;
}

static bool
is_numbered(const struct op *op)
{
	return op->stream_op == STREAM_OP_NUMBERED ||
	       op->stream_op == STREAM_OP_TXN_NUMBERED;
}

static bool
is_cleaning(const struct op *op)
{
	return op->stream_op == STREAM_OP_DIRTY ||
	       (op->stream_op >= STREAM_OP_CONFIGURE &&
		   op->stream_op <= STREAM_OP_REPLACE);
}

bool
streams_sim_is_repeatable(const struct op *op)
{
	return is_numbered(op) || op->stream_op == STREAM_OP_END ||
	       op->stream_op == STREAM_OP_RESTORE ||
	       op->stream_op == STREAM_OP_REWRITE ||
	       op->stream_op == STREAM_OP_REPLACE;
}

/*
 * Trim into an open transaction, while the next clients read the records before
 * it.  Random operations rarely put such a trim into the middle of a scan.
 */
static bool
choose_race(struct sim *sim, struct op *op, struct prng *p)
{
	struct stream_clients *s = sim->streams;
	uint64_t held = topics_held(check_topics(sim), op->key);
	uint64_t end = topics_end(check_topics(sim), op->key, op->floor);

	if (s->race.reads > 0) {
		s->race.reads--;
		op->stream_op = STREAM_OP_READ;
		op->key = s->race.part;
		op->offset = s->race.offset;
		return true;
	}
	if (held == 0 || held + 1 >= end || prng_below(p, 8) != 0 ||
	    topics_may_be_deleted(check_topics(sim), op->key, held - 1))
		return false;
	s->race.part = op->key;
	s->race.reads = (unsigned)sim->conf.clients - 1;
	s->race.offset = held - 1;
	op->stream_op = STREAM_OP_TRIM;
	op->offset = end - 1;
	return true;
}

/* Replace some operations by those of transactions and compaction. */
static void
choose_compound(struct sim *sim, struct op *op, struct prng *p)
{
	struct stream_cleaner *c = &sim->streams->cleaner[op->client];
	/* An open transaction delays compaction, so the last partition has
	 * only a few of them. */
	uint64_t odds = op->key == TOPICS_PARTS - 1 ? 2 : 8;

	if (c->run != 0 && prng_below(p, 4) != 0) {
		stream_cleaner_create(sim, c, op, p);
		return;
	}
	if (!clients_draw_compound(sim, p))
		return;
	if (op->id % 5 == 0)
		stream_restore_create(sim, op, p);
	else if (prng_below(p, odds) != 0)
		stream_txns_create(sim, &sim->streams->owners, op, p);
	else if (op->key >= CLEANER_FIRST_PART && prng_below(p, 2) == 0)
		stream_cleaner_create(sim, c, op, p);
	else
		op->stream_op = STREAM_OP_UNCOMMITTED;
}

/*
 * With the knob fit_bytes, first set the size limit.  All appends then have the
 * option `fit`, so the group must never delete a record.
 */
static void
keep_all_records(struct sim *sim, struct op *op)
{
	if (!topics_have_size_limit(check_topics(sim)))
		op->stream_op = STREAM_OP_CREATE;
	else if (op->stream_op == STREAM_OP_TRIM)
		op->stream_op = STREAM_OP_READ;
}

void
streams_sim_next(struct sim *sim, struct op *op, struct prng *p, uint64_t *seq)
{
	struct writer *w;
	bool is_race;

	op->key = (unsigned)prng_below(p, TOPICS_PARTS);
	op->stream_op = topics_exists(check_topics(sim), op->key)
			    ? choose_stream_op(p)
			    : STREAM_OP_CREATE;
	op->count = 1 + prng_below(p, 3);
	w = &sim->streams->writer[op->client][op->key];
	op->epoch = w->epoch;
	op->batch = w->seq;
	is_race = choose_race(sim, op, p);
	if (!is_race && op->stream_op != STREAM_OP_CREATE)
		choose_compound(sim, op, p);
	if (sim->conf.fit_bytes != 0)
		keep_all_records(sim, op);
	if (op->stream_op == STREAM_OP_NUMBERED && op->batch == 0 &&
	    op->id % 3 == 0)
		op->batch = RESUMED_SEQ;
	op->kind = op->stream_op >= STREAM_OP_READ ? OP_GET : OP_PUT;
	if (!is_race && (is_fetch(op) || op->stream_op == STREAM_OP_TRIM ||
			    op->stream_op == STREAM_OP_COMMIT))
		op->offset = choose_offset(sim, op, p);
	/* These requests do not contain the ID of the operation.  Identify them
	 * by a session number. */
	if (op->stream_op == STREAM_OP_CREATE ||
	    op->stream_op == STREAM_OP_TRIM ||
	    (op->stream_op == STREAM_OP_VALUES &&
		prng_ppm(p, (uint32_t)sim->conf.session_ppm))) {
		op->seq = ++*seq;
		add_session_op(sim->streams, op);
	}
}

void
streams_sim_begin(
    struct mp_buf *b, const char *method, const char *name, uint32_t params)
{
	mp_put_str(b, method);
	mp_put_array(b, params);
	mp_put_str(b, name);
}

void
streams_sim_put_producer(struct mp_buf *b, const struct op *op)
{
	mp_put_kv_u64(b, "producer", op->client + 1);
	mp_put_kv_u64(b, "epoch", op->epoch);
	mp_put_kv_u64(b, "seq", op->batch);
}

static void
put_request(struct mp_buf *b, const struct op *op, const char *method,
    const char *name, uint32_t params)
{
	mp_buf_reset(b);
	frame_put_request(b, (uint32_t)op->id, method);
	mp_put_array(b, params);
	mp_put_str(b, name);
}

static void
put_create(struct sim *sim, const struct op *op, struct mp_buf *b)
{
	const char *topic = topics_name(op->key);
	bool has_limit = sim->conf.keep_ms != 0 && topic == topics_name(0);
	unsigned first = op->key & ~1u;

	put_request(b, op, "stream.create", topic, 3);
	mp_put_array(b, 2);
	mp_put_u64(b, topics_number(first));
	mp_put_u64(b, topics_number(first + 1));
	mp_put_map(b, CLIENT_SESSION_PAIRS + has_limit);
	if (has_limit)
		mp_put_kv_u64(b, "retention_ms", sim->conf.keep_ms);
	clients_put_session(b, op);
}

static void
put_keep(struct sim *sim, const struct op *op, struct mp_buf *b)
{
	mp_buf_reset(b);
	frame_put_request(b, (uint32_t)op->id, "stream.keep");
	mp_put_array(b, 1);
	mp_put_map(b, CLIENT_SESSION_PAIRS + 1);
	mp_put_kv_u64(b, "retention_bytes", sim->conf.fit_bytes);
	clients_put_session(b, op);
}

/* Begin the options of an append, to which the caller adds `more`. */
static void
begin_append_options(const struct sim *sim, struct mp_buf *b, uint32_t more)
{
	mp_put_map(b, more + (sim->conf.fit_bytes != 0));
	if (sim->conf.fit_bytes != 0)
		mp_put_kv_u64(b, "fit", 1);
}

static void
put_values(struct sim *sim, const struct op *op, struct mp_buf *b)
{
	put_request(b, op, "append", topics_name(op->key), 3);
	mp_put_array(b, (uint32_t)op->count);
	for (uint64_t i = 0; i < op->count; i++)
		clients_put_value(sim, b, op->id);
	begin_append_options(
	    sim, b, 1 + (op->seq > 0 ? CLIENT_SESSION_PAIRS : 0));
	mp_put_kv_u64(b, "partition", topics_number(op->key));
	if (op->seq > 0)
		clients_put_session(b, op);
}

static void
put_batch(struct sim *sim, const struct op *op, struct mp_buf *b)
{
	const bool resumes =
	    is_numbered(op) && op->batch == RESUMED_SEQ && op->id % 2 == 0;

	put_request(b, op, "stream.append", topics_name(op->key), 4);
	mp_put_u64(b, topics_number(op->key));
	clients_put_value(sim, b, op->id);
	begin_append_options(sim, b,
	    1 + resumes + (is_numbered(op) ? STREAM_PRODUCER_PAIRS : 0));
	if (resumes)
		mp_put_kv_u64(b, "resume", 1);
	mp_put_kv_u64(b, "count", op->count);
	if (is_numbered(op))
		streams_sim_put_producer(b, op);
}

void
streams_sim_put_position(
    struct mp_buf *b, const struct op *op, uint64_t topic_id, uint64_t epoch)
{
	char metadata[32];

	snprintf(metadata, sizeof(metadata), "o%" PRIu64 ".", op->id);
	mp_put_array(b, 1);
	mp_put_array(b, epoch != 0 ? 6 : 4 + (topic_id != 0));
	mp_put_str(b, topics_name(op->key));
	mp_put_u64(b, topics_number(op->key));
	mp_put_u64(b, op->offset);
	mp_put_str(b, op->offset != UINT64_MAX ? metadata : "");
	if (topic_id != 0 || epoch != 0)
		mp_put_u64(b, topic_id);
	if (epoch != 0)
		mp_put_u64(b, epoch);
}

/*
 * Return the size limit of a fetch.  The response must also fit into the lowest
 * output limit that a server draws, 64 KiB, or the server refuses the fetch.
 */
static uint64_t
fetch_bytes(const struct op *op)
{
	const uint64_t bytes = 1 + op->id * 7919 % 65536, max = 65536 - 1024;

	return bytes < max ? bytes : max;
}

static void
put_fetch(const struct sim *sim, const struct op *op, struct mp_buf *b)
{
	bool is_uncommitted = op->stream_op == STREAM_OP_UNCOMMITTED;
	bool is_brief = sim->conf.compound_ppm != 0 && op->id % 4 == 0;

	put_request(b, op, "stream.read", topics_name(op->key), 4);
	mp_put_u64(b, topics_number(op->key));
	mp_put_u64(b, op->offset);
	mp_put_map(b, 2 + is_uncommitted + is_brief);
	mp_put_kv_u64(b, "bytes", fetch_bytes(op));
	mp_put_kv_u64(b, "wait", op->id % 3 * 50);
	if (is_uncommitted)
		mp_put_kv_u64(b, "uncommitted", 1);
	if (is_brief)
		mp_put_kv_u64(b, "brief", 1);
}

void
streams_sim_encode(struct sim *sim, const struct op *op, struct mp_buf *b)
{
	switch (op->stream_op) {
	case STREAM_OP_CREATE:
		if (sim->conf.fit_bytes != 0 && op->id % 2 == 0)
			put_keep(sim, op, b);
		else
			put_create(sim, op, b);
		break;
	case STREAM_OP_VALUES:
		put_values(sim, op, b);
		break;
	case STREAM_OP_BATCH:
	case STREAM_OP_NUMBERED:
		put_batch(sim, op, b);
		break;
	case STREAM_OP_COMMIT:
		put_request(b, op, "stream.commit", topics_reader(op->key), 2);
		streams_sim_put_position(b, op, 0, 0);
		break;
	case STREAM_OP_POSITION:
		put_request(
		    b, op, "stream.positions", topics_reader(op->key), 1);
		break;
	case STREAM_OP_TRIM:
		put_request(b, op, "stream.trim", topics_name(op->key), 4);
		mp_put_u64(b, topics_number(op->key));
		mp_put_u64(b, op->offset);
		mp_put_map(b, CLIENT_SESSION_PAIRS);
		clients_put_session(b, op);
		break;
	case STREAM_OP_READ:
	case STREAM_OP_UNCOMMITTED:
		put_fetch(sim, op, b);
		break;
	default:
		abort(); /* the others have op->command */
	}
	if (b->failed)
		abort();
}

/* ---- responses ---------------------------------------------------------- */

static void
on_fetch(struct sim *sim, struct op *op, const struct mp_map *m)
{
	uint64_t index = 0;
	const char *why =
	    topics_check_read(check_topics(sim), op->key, op->offset,
		op->stream_op == STREAM_OP_UNCOMMITTED, m, op->floor, &index);
	uint64_t *cursor = &sim->streams->cursor[op->client][op->key];
	struct mp_map entry;
	struct mp_cur list;
	uint64_t count;
	uint32_t n;

	if (why != NULL) {
		sim_fail(sim,
		    "operation %" PRIu64 " reads %s/%" PRIu64 " from offset "
		    "%" PRIu64 ": %s",
		    op->id, topics_name(op->key), topics_number(op->key),
		    op->offset, why);
		return;
	}
	*cursor = op->offset;
	(void)mp_get(m, "entries", &list);
	(void)mp_read_array(&list, &n);
	mark(n > 0 ? MARK_STREAM_READ : MARK_STREAM_END);
	for (; n > 0; n--) {
		(void)mp_read_mapping(&list, &entry);
		(void)mp_get_u64(&entry, "offset", cursor);
		(void)mp_get_u64(&entry, "count", &count);
		*cursor += count;
	}
	check_done_at(sim, op, index);
}

/* A position is [topic, partition, offset, metadata, age, optional epoch]. */
uint64_t
streams_sim_read_position(struct mp_cur *c)
{
	struct mp_span metadata;
	uint64_t offset, epoch = 0;
	uint32_t n;

	if (mp_read_array(c, &n) < 0 || n < 5 || n > 6 || mp_skip(c) < 0 ||
	    mp_skip(c) < 0 || mp_read_u64(c, &offset) < 0 ||
	    mp_read_bytes(c, &metadata) < 0 || mp_skip(c) < 0 ||
	    (n == 6 && mp_read_u64(c, &epoch) < 0))
		return 0;
	return topics_position_hash(topics_read_op(metadata), offset, epoch);
}

/* The result is {readers: [{reader, positions: [position]}]}. */
uint64_t
streams_sim_committed(const struct mp_map *m)
{
	struct mp_map reader;
	struct mp_cur c;
	uint32_t n;

	if (mp_get(m, "readers", &c) < 0 || mp_read_array(&c, &n) < 0 ||
	    n != 1 || mp_read_mapping(&c, &reader) < 0 ||
	    mp_get(&reader, "positions", &c) < 0 || mp_read_array(&c, &n) < 0 ||
	    n != 1)
		return 0;
	return streams_sim_read_position(&c);
}

static void
on_position(struct sim *sim, struct op *op, const struct mp_map *m)
{
	uint64_t index = op->floor;

	if (!topics_check_position(check_topics(sim), op->key,
		streams_sim_committed(m), NULL, &index)) {
		sim_fail(sim,
		    "operation %" PRIu64 " returns a position that reader r%u "
		    "has not had since index %" PRIu64,
		    op->id, op->key, op->floor);
		return;
	}
	check_done_at(sim, op, index);
}

void
streams_sim_result(struct sim *sim, struct op *op, struct mp_span result)
{
	struct mp_cur cur = mp_cur_span(result);
	bool succeeded, is_repeat = false;
	uint64_t offset = 0;
	struct mp_map m;

	if (mp_read_mapping(&cur, &m) < 0) {
		sim_fail(sim,
		    "operation %" PRIu64 " returned an invalid result", op->id);
		return;
	}
	if (is_fetch(op)) {
		on_fetch(sim, op, &m);
		return;
	}
	if (op->stream_op == STREAM_OP_POSITION) {
		on_position(sim, op, &m);
		return;
	}
	if (mp_get_bool(&m, "succeeded", &succeeded) < 0 ||
	    mp_opt_bool(&m, "duplicate", &is_repeat) < 0 ||
	    mp_opt_u64(&m, op->stream_op == STREAM_OP_TRIM ? "start" : "offset",
		&offset) < 0) {
		sim_fail(sim, "a write returned an invalid result");
		return;
	}
	if (is_repeat)
		mark(MARK_STREAM_AGAIN);
	/* More records may have been deleted for other reasons, such as their
	 * age. */
	if (op->stream_op == STREAM_OP_TRIM && offset > op->model_offset &&
	    topics_may_be_deleted(check_topics(sim), op->key, offset - 1))
		offset = op->model_offset;
	check_stream_write_done(sim, op, succeeded, offset);
}

void
streams_sim_error(struct sim *sim, struct op *op, const struct wire_error *e)
{
	if (e->status == WIRE_ABSENT && is_fetch(op) &&
	    topics_may_be_deleted(check_topics(sim), op->key, op->offset)) {
		mark(MARK_STREAM_GONE);
		sim->streams->cursor[op->client][op->key] =
		    topics_end(check_topics(sim), op->key, UINT64_MAX);
		return;
	}
	sim_fail(sim, "operation %" PRIu64 " failed: %s: %s", op->id,
	    wire_status_info(e->status)->name, e->message);
}

void
streams_sim_response(struct sim *sim, struct op *op, enum wire_status status,
    struct mp_span result)
{
	if (op->stream_op == STREAM_OP_RESTORE ||
	    op->stream_op == STREAM_OP_RESTORED)
		stream_restore_response(sim, op, status, result);
	else if (is_cleaning(op))
		stream_cleaner_response(sim, &sim->streams->cleaner[op->client],
		    op, status, result);
	else
		stream_txns_response(sim, op, status, result);
}

void
streams_sim_finished(struct sim *sim, const struct op *op)
{
	struct writer *w = &sim->streams->writer[op->client][op->key];

	if (!is_numbered(op))
		return;
	/* The batch may be in the log or arrive later, so continue with a new
	 * epoch. */
	if (op->outcome != OUTCOME_DONE || op->is_refused)
		*w = (struct writer){w->epoch + 1, 0};
	else
		w->seq = op->batch + op->count;
}
