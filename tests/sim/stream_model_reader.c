/*
 * stream_model_reader.c - readers in the model of streams: their positions and
 * generations.  Positions expire only in quiet_days.c, without the model.
 */
#include "tests/sim/marks.h"
#include "tests/sim/stream_state.h"

/* ---- positions ----------------------------------------------------------- */

static void
create_reader(struct topics *t, struct reader *r)
{
	if (!r->exists)
		r->generation = t->generation;
	r->exists = true;
}

/* Delete the pending positions of a reader that were written before index. */
static void
drop_pending(struct topics *t, unsigned reader, uint64_t index)
{
	for (unsigned i = 0; i < TOPICS_OWNERS; i++) {
		struct position *p = &t->owner[i].pending[reader];

		if (p->exists && p->index < index) {
			mark(MARK_STREAM_POSITION_REPLACED);
			p->exists = false;
		}
	}
}

void
topics_set_position(struct topics *t, unsigned reader, struct position p)
{
	drop_pending(t, reader, p.index);
	create_reader(t, &t->reader[reader]);
	if (p.offset == UINT64_MAX) {
		mark(MARK_STREAM_POSITION_DELETED);
		p.exists = false;
	}
	t->reader[reader].position = p;
}

static bool
commit(struct topics *t, const struct stream_command *c)
{
	struct position p = {true, t->index, c->by.op, c->offset, c->epoch};

	if (c->transaction == 0) {
		topics_set_position(t, c->reader, p);
		return true;
	}
	if (topics_join(t, c) != NULL)
		return false;
	create_reader(t, &t->reader[c->reader]);
	t->owner[c->owner].pending[c->reader] = p;
	return true;
}

static bool
forget(struct topics *t, unsigned reader)
{
	struct reader *r = &t->reader[reader];
	bool existed = r->exists;

	drop_pending(t, reader, t->index);
	r->exists = r->position.exists = false;
	return existed;
}

/* ---- generations --------------------------------------------------------- */

/* Raise the generation of a reader.  Return false if it is already higher. */
static bool
raise_generation(struct topics *t, struct reader *r, uint64_t generation)
{
	if (generation < (r->exists ? r->generation : t->generation)) {
		mark(
		    r->exists ? MARK_STREAM_FENCED : MARK_STREAM_FENCED_ABSENT);
		return false;
	}
	r->generation = generation;
	if (generation > t->generation)
		t->generation = generation;
	return true;
}

bool
topics_write_reader(struct topics *t, const struct stream_command *c)
{
	uint64_t generation = option_of(c, "generation");
	struct mp_buf *b = &t->expected.patterns;
	bool succeeded = true;

	if (generation != 0 &&
	    !raise_generation(t, &t->reader[c->reader], generation)) {
		mp_put_map(b, 2);
		mp_put_kv_bool(b, "succeeded", false);
		mp_put_kv_str(b, "cause", "generation");
		expected_add(&t->expected, t->index, c->payload, WIRE_OK);
		return false;
	}
	if (mp_span_eq(c->method, "stream.commit"))
		succeeded = commit(t, c);
	else if (mp_span_eq(c->method, "stream.forget"))
		succeeded = forget(t, c->reader);
	topics_expect(t, c, WIRE_OK, succeeded);
	return succeeded;
}

/* ---- reads --------------------------------------------------------------- */

static uint64_t
hash_of(const struct position *p)
{
	return p->exists ? topics_position_hash(p->op, p->offset, p->epoch) : 0;
}

void
topics_record_reader(struct topics *t, unsigned reader)
{
	struct reader *r = &t->reader[reader];
	struct history_value v = {hash_of(&r->position), 0};

	for (unsigned i = 0; i < TOPICS_OWNERS; i++)
		v.b += hash_of(&t->owner[i].pending[reader]);
	history_set(&r->states, t->index, v);
}

bool
topics_check_position(const struct topics *t, unsigned reader,
    uint64_t committed, const uint64_t *pending, uint64_t *index)
{
	const struct history *h = &t->reader[reader].states;

	do {
		struct history_value v = history_at(h, *index);

		if (v.a == committed && (pending == NULL || v.b == *pending))
			return true;
	} while (history_advance(h, index));
	return false;
}
