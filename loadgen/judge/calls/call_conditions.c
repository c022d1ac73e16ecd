/*
 * call_conditions.c - evaluate the conditions of a call against the state of a
 * replay.
 */
#include "loadgen/judge/calls/callreplay.h"

/*
 * Return true if the condition compares the key's version, but the version is
 * unknown.  The version can be unknown if the key existed before the history
 * began.
 */
static bool
is_uncounted(const struct cell *cell, const struct call_part *p)
{
	return p->kind == PART_IF_VERSION && cell->exists && cell->version == 0;
}

bool
replay_is_condition_true(const struct cell *cell, const struct call_part *p)
{
	switch (p->kind) {
	case PART_IF_REV:
		return (cell->exists ? cell->rev : 0) == p->number;
	case PART_IF_VERSION: /* for an existing key, 0 means unknown */
		return (cell->exists ? cell->version : 0) == p->number &&
		       (p->number == 0) != cell->exists;
	case PART_IF_EXISTS:
		return cell->exists == (p->number != 0);
	case PART_IF_VALUE:
		return cell->exists && cell->value == p->value;
	default:
		return false;
	}
}

static enum condition
check_condition(
    const struct replay *r, const struct call_part *p, size_t observer)
{
	const struct cell *cell = &r->cells[p->key];

	/* Lock conditions are checked in calllock.c. */
	if (p->kind == PART_IF_LOCK || cell->is_unknown ||
	    (replay_is_state_unsure(r, cell) && cell->seen_rev != r->rev))
		return CONDITION_UNSURE;
	/* The key's lease may have expired, unless a response shows the key at
	 * this revision. */
	if (replay_is_condition_true(cell, p))
		return cell->exists && cell->seen_rev != r->rev &&
			       (cell->ttl_ms != 0 || cell->lease != 0) &&
			       replay_may_lease_be_over(r, cell, observer)
			   ? CONDITION_UNSURE
			   : CONDITION_TRUE;
	return replay_is_state_unsure(r, cell) || cell->ttl_ms != 0 ||
		       cell->lease != 0 || is_uncounted(cell, p)
		   ? CONDITION_UNSURE
		   : CONDITION_FALSE;
}

enum condition
replay_check_conditions(const struct replay *r, size_t call)
{
	const struct call *c = &r->h->calls[call];
	enum condition all = CONDITION_TRUE, one;
	uint32_t i;

	for (i = 0; i < c->parts_n && all != CONDITION_FALSE; i++) {
		if (replay_part(r, c, i)->branch != BRANCH_IF)
			continue;
		one = check_condition(r, replay_part(r, c, i), call);
		if (one != CONDITION_TRUE)
			all = one;
	}
	return all;
}

bool
replay_may_be_true(
    const struct replay *r, const struct cell *cell, const struct call_part *p)
{
	if (cell->is_unknown)
		return true;
	if (p->kind == PART_IF_REV)
		return replay_is_state_unsure(r, cell) &&
		       p->number > cell->rev &&
		       replay_change_at(r, r->steps_n, p->number) == NULL;
	return replay_is_state_unsure(r, cell) || is_uncounted(cell, p);
}

enum condition
replay_check_branch(const struct replay *r, size_t call,
    enum part_branch branch, const struct call_record *made)
{
	const struct call *c = &r->h->calls[call];
	enum condition all = CONDITION_TRUE;
	uint32_t i;

	if (branch != BRANCH_THEN)
		return c->method != CALL_TXN || replay_check_conditions(
						    r, call) == CONDITION_TRUE
			   ? CONDITION_FALSE
			   : CONDITION_UNSURE;
	for (i = 0; i < c->parts_n; i++) {
		const struct call_part *p = replay_part(r, c, i);
		const struct cell *cell = &r->cells[p->key];
		bool is_absence = p->kind != PART_IF_VALUE && p->number == 0;

		if (p->branch != BRANCH_IF || p->kind == PART_IF_LOCK)
			continue;
		if (is_absence && p->key == made->key &&
		    (!made->is_put || made->version > 1))
			return CONDITION_FALSE; /* the key existed */
		if (!cell->is_unknown && replay_is_condition_true(cell, p))
			continue;
		if (!is_absence && !replay_may_be_true(r, cell, p))
			return CONDITION_FALSE;
		all = CONDITION_UNSURE;
	}
	return all;
}
