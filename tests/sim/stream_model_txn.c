/*
 * stream_model_txn.c - transactions in the model of streams.
 */
#include "tests/sim/alloc.h"
#include "tests/sim/marks.h"
#include "tests/sim/stream_state.h"

/* After this time, the number of an ended transaction can be used again. */
#define ENDED_MS (10 * 60 * 1000)

/* ---- commands ------------------------------------------------------------ */

static struct owner *
find_owner(struct topics *t, const struct stream_command *c)
{
	struct owner *o = &t->owner[c->owner];

	if (o->txn == 0 && o->until <= t->time)
		o->number = 0;
	return o;
}

static void
close_transaction(struct topics *t, struct owner *o, bool commits)
{
	if (o->txn == 0)
		return;
	mark(commits ? MARK_STREAM_COMMITTED : MARK_STREAM_ABORTED);
	t->txn[o->txn - 1] = (struct transaction){t->index, !commits};
	o->txn = 0;
	memset(o->holds, 0, sizeof(o->holds));
	for (unsigned i = 0; i < TOPICS_READERS; i++) {
		if (commits && o->pending[i].exists)
			topics_set_position(t, i, o->pending[i]);
		o->pending[i].exists = false;
	}
}

const char *
topics_join(struct topics *t, const struct stream_command *c)
{
	struct owner *o = find_owner(t, c);

	if (c->transaction < o->number ||
	    (c->transaction == o->number && o->txn == 0)) {
		mark(MARK_STREAM_LATE_WRITE);
		return "ended";
	}
	if (c->transaction > o->number) {
		if (o->txn != 0)
			mark(MARK_STREAM_SUPERSEDED);
		close_transaction(t, o, false);
		t->txn =
		    grow_array(t->txn, &t->txns_cap, t->txns, sizeof(*t->txn));
		o->txn = ++t->txns;
		o->number = c->transaction;
		o->until = t->time + option_of(c, "timeout_ms");
	}
	if (c->part < TOPICS_PARTS && !o->holds[c->part]) {
		o->holds[c->part] = true;
		o->first[c->part] = batches_end(&t->part[c->part].appended);
	}
	return NULL;
}

void
topics_end_transaction(struct topics *t, const struct stream_command *c)
{
	struct owner *o = find_owner(t, c);

	if (c->transaction < o->number) {
		mark(MARK_STREAM_LATE_END);
		return;
	}
	if (c->transaction == o->number && o->txn == 0)
		mark(MARK_STREAM_END_AGAIN);
	close_transaction(
	    t, o, c->transaction == o->number && option_of(c, "commit") != 0);
	o->number = c->transaction;
	o->until = t->time + ENDED_MS;
}

/* ---- histories ----------------------------------------------------------- */

uint64_t
topics_held(const struct topics *t, unsigned part)
{
	uint64_t held = batches_end(&t->part[part].appended);

	for (unsigned i = 0; i < TOPICS_OWNERS; i++)
		if (t->owner[i].holds[part] && t->owner[i].first[part] < held)
			held = t->owner[i].first[part];
	return held;
}

void
topics_record(struct topics *t)
{
	bool has_overdue = false;

	for (unsigned i = 0; i < TOPICS_PARTS; i++)
		history_set(&t->part[i].ends, t->index,
		    (struct history_value){
			topics_held(t, i), batches_end(&t->part[i].appended)});
	for (unsigned i = 0; i < TOPICS_READERS; i++)
		topics_record_reader(t, i);
	for (unsigned i = 0; i < TOPICS_OWNERS; i++) {
		struct owner *o = &t->owner[i];
		bool is_overdue = o->txn != 0 && o->until <= t->time;

		history_set(&o->overdue, t->index,
		    (struct history_value){is_overdue ? o->number : 0, 0});
		has_overdue |= is_overdue;
	}
	history_set(
	    &t->overdue, t->index, (struct history_value){has_overdue, 0});
}

/* ---- checks of responses ------------------------------------------------- */

bool
topics_check_overdue(const struct topics *t, unsigned owner,
    uint64_t transaction, uint64_t *index)
{
	return history_find(
	    owner < TOPICS_OWNERS ? &t->owner[owner].overdue : &t->overdue,
	    (struct history_value){transaction, 0}, index);
}

bool
topics_check_ends(const struct topics *t, unsigned part, uint64_t start,
    uint64_t stable, uint64_t written, uint64_t *index)
{
	const struct history *h = &t->part[part].ends;

	/* The first records of an open transaction may have been deleted. */
	do {
		struct history_value v = history_at(h, *index);

		if ((v.a > start ? v.a : start) == stable && v.b == written)
			return true;
	} while (history_advance(h, index));
	return false;
}
