/*
 * stream_cleaners.c - clients that compact the partitions of the second topic.
 */
#include "tests/sim/stream_cleaners.h"

#include <inttypes.h>

#include "tests/sim/check_storage.h"
#include "tests/sim/stream_clients.h"
#include "tests/sim/stream_model.h"

/* ---- requests ------------------------------------------------------------ */

static void
begin_command(
    struct op *op, enum stream_op kind, const char *method, uint32_t params)
{
	op->stream_op = kind;
	streams_sim_begin(&op->command, method, topics_name(op->key), params);
	if (kind != STREAM_OP_CONFIGURE)
		mp_put_u64(&op->command, topics_number(op->key));
}

static void
create_configure(struct op *op, struct prng *p)
{
	const bool has_lag_max = op->id % 3 == 0;
	struct mp_buf *b = &op->command;

	begin_command(op, STREAM_OP_CONFIGURE, "stream.configure", 2);
	mp_put_map(b, 4 + has_lag_max);
	if (has_lag_max)
		mp_put_kv_u64(b, "lag_max_ms", 1 + op->id % 4 * 3000);
	mp_put_kv_u64(b, "version", prng_range(p, op->id / 2, op->id));
	mp_put_kv_u64(b, "cleanup", ONE_OF(p, 0, 1, 1, 2));
	mp_put_kv_u64(b, "lag_ms", ONE_OF(p, 0, 0, 0, 100));
	mp_put_kv_u64(b, "tombstone_ms", ONE_OF(p, 0, 1000));
}

static void
create_piece(
    struct sim *sim, struct stream_cleaner *c, struct op *op, struct prng *p)
{
	uint64_t last = prng_below(p, 3) == 0
			    ? c->end - 1
			    : prng_range(p, c->next, c->end - 1);
	uint64_t offset = prng_range(p, c->next, last);
	struct mp_buf *b = &op->command;

	/* This overlap is allowed only for the first piece. */
	if (c->next > 0 && prng_below(p, 12) == 0)
		offset = c->next - 1;
	begin_command(op, STREAM_OP_REWRITE, "stream.rewrite", 5);
	mp_put_u64(b, offset);
	if (last + 1 == c->end && prng_below(p, 4) == 0)
		mp_put_bin(b, "", 0);
	else
		clients_put_value(sim, b, op->id);
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "run", c->run);
	mp_put_kv_u64(b, "count", last + 1 - offset);
	mp_put_kv_u64(b, "time", op->id);
	c->next = last + 1;
	c->pieces++;
}

static void
create_replace(struct stream_cleaner *c, struct op *op, struct prng *p)
{
	struct mp_buf *b = &op->command;

	begin_command(op, STREAM_OP_REPLACE, "stream.replace", 3);
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "run", c->run);
	mp_put_kv_u64(b, "pieces", c->pieces);
	mp_put_kv_u64(b, "tombstones", prng_below(p, 2));
	if (prng_below(p, 8) != 0) /* otherwise continue or repeat */
		c->run = 0;
}

void
stream_cleaner_create(
    struct sim *sim, struct stream_cleaner *c, struct op *op, struct prng *p)
{
	bool is_compacted = topics_is_compacted(check_topics(sim), op->key);

	if (c->run != 0) {
		op->key = c->part;
		if (c->next < c->end && prng_below(p, 16) != 0)
			create_piece(sim, c, op, p);
		else
			create_replace(c, op, p);
	} else if (prng_below(p, 16) < (is_compacted ? 1u : 12u)) {
		create_configure(op, p);
	} else if (prng_below(p, 8) == 0) {
		op->stream_op = STREAM_OP_DIRTY;
		streams_sim_begin(&op->command, "stream.dirty", "", 2);
		mp_put_u64(&op->command, 0);
	} else {
		begin_command(op, STREAM_OP_CLEAN, "stream.clean", 2);
	}
}

/* ---- responses ---------------------------------------------------------- */

/* The manual does not say when a partition needs compaction. */
static const char *
check_dirty(const struct topics *t, const struct mp_map *m)
{
	struct mp_span topic;
	uint64_t number;
	unsigned part;

	if (mp_get_bytes(m, "topic", &topic, SIZE_MAX) < 0 ||
	    mp_get_u64(m, "partition", &number) < 0)
		return NULL;
	mark(MARK_CLEAN_DIRTY);
	part = topics_find_part(topic, number);
	return part < TOPICS_PARTS && topics_was_configured(t, part)
		   ? NULL
		   : "a topic without compaction is reported as dirty";
}

static const char *
begin_run(struct topics *t, struct stream_cleaner *c, unsigned part,
    const struct mp_map *m)
{
	uint64_t purge;

	*c = (struct stream_cleaner){.part = part};
	if (mp_get_u64(m, "run", &c->run) < 0 ||
	    mp_get_u64(m, "start", &c->next) < 0 ||
	    mp_get_u64(m, "end", &c->end) < 0 ||
	    mp_get_u64(m, "purge", &purge) < 0)
		return "an invalid result";
	return topics_run_begun(t, part, c->run, c->end, purge);
}

void
stream_cleaner_response(struct sim *sim, struct stream_cleaner *c,
    struct op *op, enum wire_status status, struct mp_span result)
{
	struct topics *t = check_topics(sim);
	struct mp_cur cur = mp_cur_span(result);
	struct mp_map m;
	bool has_map = mp_read_mapping(&cur, &m) == 0;
	const char *why = NULL;

	if (op->stream_op == STREAM_OP_DIRTY)
		why = has_map ? check_dirty(t, &m) : "stream.dirty fails";
	else if (clients_check_response(
		     sim, op, topics_expected(t), status, result) &&
		 op->stream_op == STREAM_OP_CLEAN && has_map)
		why = begin_run(t, c, op->key, &m);
	if (why != NULL)
		sim_fail(sim, "operation %" PRIu64 " cleans %s/%" PRIu64 ": %s",
		    op->id, topics_name(op->key), topics_number(op->key), why);
}
