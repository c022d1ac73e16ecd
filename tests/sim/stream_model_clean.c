/*
 * stream_model_clean.c - compaction in the model of streams.
 *
 * A run replaces whole segments, which the model does not know.  The model
 * therefore checks only limits for the end of a run, and then takes it from the
 * response to stream.clean.  No client can use a run before this response.  The
 * number of a run is the index of its entry.
 */
#include "tests/sim/alloc.h"
#include "tests/sim/marks.h"
#include "tests/sim/stream_state.h"

void
topics_configure(struct topics *t, const struct stream_command *c)
{
	bool is_old = false;

	for (unsigned i = 0; i < TOPICS_PARTS; i++) {
		struct part *p = &t->part[i];

		if (!mp_span_eq(c->topic, topics_name(i)))
			continue;
		is_old = option_of(c, "version") < p->version;
		if (is_old)
			break;
		p->version = option_of(c, "version");
		p->cleanup = option_of(c, "cleanup");
		p->lag_ms = option_of(c, "lag_ms");
		p->tombstone_ms = option_of(c, "tombstone_ms");
		p->configured = t->index;
	}
	topics_expect(t, c, is_old ? WIRE_CONDITION : WIRE_OK, true);
}

bool
topics_is_compacted(const struct topics *t, unsigned part)
{
	return t->part[part].cleanup != 0;
}

bool
topics_was_configured(const struct topics *t, unsigned part)
{
	return t->part[part].configured != 0;
}

/* ---- the start of a run -------------------------------------------------- */

void
topics_clean(struct topics *t, const struct stream_command *c)
{
	struct part *p = &t->part[c->part];
	const struct batches *all = &p->appended;
	uint64_t start = topics_trimmed(p, UINT64_MAX), end = batches_end(all);
	struct mp_buf *b = &t->expected.patterns;
	struct run r = {.index = t->index,
	    .time = t->time,
	    .start = start,
	    .dirty = p->compacted > start ? p->compacted : start,
	    .end_max = topics_held(t, c->part),
	    .lag_ms = p->lag_ms,
	    .tombstone_ms = p->tombstone_ms};

	if (p->cleanup == 0 || r.end_max <= start) {
		topics_expect(t, c, WIRE_CONDITION, false);
		return;
	}
	r.end_min = r.dirty;
	if (r.end_max == end &&
	    all->batch[all->count - 1].time + p->lag_ms <= t->time)
		r.end_min = end;
	r.is_certain = r.end_min > start;
	if (!r.is_certain)
		topics_expect(t, c, WIRE_CONDITION, false);
	p->run = grow_array(p->run, &p->runs_cap, p->runs, sizeof(*p->run));
	p->run[p->runs++] = r;
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "run", r.index);
	mp_put_kv_u64(b, "start", r.start);
	mp_put_kv_u64(b, "dirty", r.dirty);
	expected_add(&t->expected, t->index, c->payload, WIRE_OK);
}

static struct run *
find_run(const struct part *p, uint64_t number)
{
	for (size_t i = p->runs; i > 0; i--)
		if (p->run[i - 1].index == number)
			return &p->run[i - 1];
	abort(); /* clients use only numbers that were checked */
}

/* Return true if the tombstones before an offset had expired when r began. */
static bool
have_expired(const struct part *p, const struct run *r, uint64_t offset)
{
	for (const struct run *q = p->run; q < r; q++)
		if (q->replaced != 0 && q->has_tombstones && q->end == offset &&
		    q->replaced_time + r->tombstone_ms <= r->time)
			return true;
	return false;
}

const char *
topics_run_begun(struct topics *t, unsigned part, uint64_t number, uint64_t end,
    uint64_t purge)
{
	const struct part *p = &t->part[part];
	struct run *r = find_run(p, number);

	if (end <= r->start || end < r->end_min)
		return "the run omits old records";
	if (end > r->end_max)
		return "the run includes records of an open transaction";
	if (end > r->dirty) {
		const struct batch *last =
		    &p->appended.batch[batches_find(&p->appended, end - 1)];

		if (last->offset + last->count != end)
			return "the run ends inside a batch";
		if (last->time + r->lag_ms > r->time)
			return "the run includes records that are too young";
	}
	if (purge != 0 && !have_expired(p, r, purge))
		return "tombstones expire too early";
	if (purge != 0)
		mark(MARK_CLEAN_PURGE);
	if (end < topics_end(t, part, r->index))
		mark(MARK_CLEAN_PARTIAL);
	r->end = end;
	return NULL;
}

/* ---- pieces -------------------------------------------------------------- */

/*
 * Return true if a run has certainly ended.  A later stream.clean cancels the
 * run if it succeeds.  The later command must have succeeded if records of the
 * run still exist, or if the model knows where the later run ends.
 */
static bool
is_over(const struct part *p, const struct run *r)
{
	for (const struct run *q = r + 1; q < p->run + p->runs; q++)
		if (q->is_certain || q->end != 0 || q->start < r->end)
			return true;
	return r->replaced != 0 || p->configured > r->index;
}

static bool
add_piece(struct topics *t, struct run *r, const struct stream_command *c)
{
	uint64_t next = batches_end(&r->pieces), end = c->offset + c->count;

	/* The first piece can begin with records that were trimmed. */
	if (c->offset < next || end <= r->start || end > r->end)
		return false;
	batches_add(&r->pieces, (struct batch){.offset = c->offset,
				    .count = c->count,
				    .index = t->index,
				    .hash = expected_hash(c->raw.p, c->raw.len),
				    .is_empty = c->raw.len == 0});
	return true;
}

static bool
replace_range(struct topics *t, struct run *r, const struct stream_command *c)
{
	struct part *p = &t->part[c->part];

	if (option_of(c, "pieces") != r->pieces.count ||
	    batches_end(&r->pieces) != r->end) {
		mark(MARK_CLEAN_INCOMPLETE);
		return false;
	}
	mark(MARK_CLEAN_REPLACED);
	if (topics_trimmed(p, UINT64_MAX) > r->start)
		mark(MARK_CLEAN_TRIMMED);
	r->replaced = t->index;
	r->replaced_time = t->time;
	r->has_tombstones = option_of(c, "tombstones") != 0;
	p->compacted = r->end;
	return true;
}

void
topics_continue_run(struct topics *t, const struct stream_command *c)
{
	const struct part *p = &t->part[c->part];
	struct run *r = find_run(p, option_of(c, "run"));
	bool is_done = false;

	if (is_over(p, r))
		mark(MARK_CLEAN_CANCELLED);
	else if (mp_span_eq(c->method, "stream.rewrite"))
		is_done = add_piece(t, r, c);
	else
		is_done = replace_range(t, r, c);
	if (is_done)
		topics_expect(t, c, WIRE_OK, true);
	/* A later run may have begun.  Then all records of this one are
	 * trimmed, so that no read depends on the outcome. */
	if (!is_done || r + 1 < p->run + p->runs)
		topics_expect(t, c, WIRE_CONDITION, false);
}
