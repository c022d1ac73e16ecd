/*
 * call_unknown_unseen.c - changes with unknown outcome that no call saw.
 *
 * Such a change can explain why a key is missing.  If the change took effect,
 * it has a revision that belongs to no other change.  This revision is higher
 * than the revision of every response that arrived before the change was
 * requested.  A call makes all its changes at a single revision.  A call with
 * unknown outcome can therefore explain a missing key only under two
 * conditions:
 *
 * - a revision with these properties follows the last revision at which the key
 *   existed;
 * - the other keys that the call deletes could have disappeared at the same
 *   revision.
 */
#include "loadgen/judge/calls/callreplay.h"

#include <errno.h>

/* Maximum number of candidate deletes to compare for one missing key. */
#define CHOICES_MAX 64u

/* ---- the end of a key ---------------------------------------------------- */

int
replay_end_key(struct replay *r, size_t observer, uint32_t key)
{
	struct cell *cell = &r->cells[key];
	int err = membudget_reserve(
	    r->budget, &r->gaps, r->gaps_n, &r->gaps_cap, sizeof(*r->gaps));

	if (err < 0)
		return err;
	r->gaps[r->gaps_n++] =
	    (struct gap){cell->seen_rev, r->rev, observer, key};
	replay_set_live(r, key, false);
	return 0;
}

/*
 * Return true if a change with unknown outcome could have taken effect before
 * the call `observer` completed.  This requires that the change was requested
 * before `observer` completed.  Also, no client may have received r->rev or a
 * higher revision before that request.
 */
static bool
can_precede(const struct replay *r, const struct unknown *m, size_t observer)
{
	const struct call *c = &r->h->calls[m->call],
			  *other = &r->h->calls[observer];

	return c->result == HISTORY_UNKNOWN && r->floor[m->call] < r->rev &&
	       (other->result != HISTORY_OK || c->call < other->ret);
}

/*
 * Return true if the call writes the key with a TTL that could have expired
 * before `observer` completed.
 */
static bool
has_expired_put(
    const struct replay *r, const struct call *c, uint32_t key, size_t observer)
{
	const struct call_part *p;
	uint32_t i;

	for (i = 0; i < c->parts_n; i++) {
		p = replay_part(r, c, i);
		if (p->kind == PART_PUT && p->key == key && p->number != 0 &&
		    replay_may_expire(c, &r->h->calls[observer], p->number))
			return true;
	}
	return false;
}

/*
 * Return true if a put with unknown outcome could have replaced the record, and
 * the lease of the new record could then have expired.
 */
static bool
find_expired_put(struct replay *r, size_t observer, uint32_t key)
{
	const struct unknown *end = r->unknowns + r->unknowns_n, *none;
	struct unknown *m = replay_find_unknowns(r, key, 0, &none);

	for (; m < end && m->key == key && m->value != HISTORY_NULL; m++) {
		if (!m->is_used && r->at[m->call] == 0 &&
		    !r->effects[m->call].is_reserved &&
		    can_precede(r, m, observer) &&
		    has_expired_put(r, &r->h->calls[m->call], key, observer) &&
		    replay_use_unknown(r, m))
			return true;
	}
	return false;
}

/* Return the branch in which the call deletes the key. */
static uint8_t
find_delete_branch(const struct replay *r, const struct call *c, uint32_t key)
{
	uint8_t branch = BRANCH_THEN;
	uint32_t i;

	for (i = 0; i < c->parts_n; i++)
		if (replay_part(r, c, i)->kind == PART_DELETE &&
		    replay_part(r, c, i)->key == key)
			branch = replay_part(r, c, i)->branch;
	return branch;
}

/*
 * Return the replay state of the key that `p` deletes.  Return NULL if `p` is
 * not a delete in `branch`.  Also return NULL if the deleted key equals `key`
 * or is not known to exist.
 */
static const struct cell *
find_other_key(const struct replay *r, const struct call_part *p,
    uint8_t branch, uint32_t key)
{
	const struct cell *cell = &r->cells[p->key];

	return p->kind == PART_DELETE && p->branch == branch && p->key != key &&
		       cell->exists && !cell->is_unknown
		   ? cell
		   : NULL;
}

/*
 * Return the first revision at which the call could have deleted the key, or 0.
 * The call also deleted its other keys at this revision.  Later responses must
 * therefore not contain these keys, unless a client has written them again.
 *
 * Set *ended to the number of other keys that the call deleted and that were
 * not written again.  Choosing a later revision would not reduce *ended.
 */
static uint64_t
find_unseen_rev(
    const struct replay *r, size_t call, uint32_t key, uint32_t *ended)
{
	const struct call *c = &r->h->calls[call];
	uint8_t branch = find_delete_branch(r, c, key);
	uint64_t from = replay_last_known_rev(r, &r->cells[key]), rev, known;
	const struct cell *cell;
	bool has_moved;
	uint32_t i;

	rev = replay_next_free_rev(
	    r, from > r->floor[call] ? from : r->floor[call]);
	do {
		has_moved = false;
		*ended = 0;
		for (i = 0; i < c->parts_n; i++) {
			cell = find_other_key(
			    r, replay_part(r, c, i), branch, key);
			if (cell == NULL || rev < cell->rev)
				continue;
			known = replay_last_known_rev(r, cell);
			++*ended;
			if (rev > known)
				continue;
			rev = replay_next_free_rev(r, known);
			has_moved = true;
		}
	} while (has_moved && rev <= r->rev);
	return rev <= r->rev ? rev : 0;
}

/* Remove from the replay the keys that `call` deleted together with `key`. */
static int
end_other_keys(struct replay *r, size_t observer, size_t call, uint32_t key)
{
	const struct call *c = &r->h->calls[call];
	uint8_t branch = find_delete_branch(r, c, key);
	const struct cell *cell;
	uint32_t i, ended;
	uint64_t rev = find_unseen_rev(r, call, key, &ended);
	int err = 0;

	for (i = 0; i < c->parts_n && err == 0; i++) {
		cell = find_other_key(r, replay_part(r, c, i), branch, key);
		if (cell != NULL && rev > cell->rev)
			err = replay_end_key(
			    r, observer, replay_part(r, c, i)->key);
	}
	return err;
}

/*
 * Return true if this delete with unknown outcome could have removed the key.
 */
static bool
can_have_ended(const struct replay *r, const struct unknown *m, size_t observer,
    const struct pin *pin, uint32_t *ended)
{
	if (pin != NULL ? m->call != pin->call
			: r->effects[m->call].is_reserved)
		return false;
	return !m->is_used && r->at[m->call] == 0 &&
	       can_precede(r, m, observer) &&
	       find_unseen_rev(r, m->call, m->key, ended) != 0;
}

/*
 * Find a change with unknown outcome that explains why the key is missing.  If
 * there are several, select the change that removes the fewest other keys.
 */
int
replay_find_unseen_end(struct replay *r, size_t observer, uint32_t key)
{
	const struct pin *pin = replay_find_pin(r, r->rev, key);
	struct pin other = {.rev = r->rev, .key = key};
	struct unknown *from, *m, *best = NULL;
	uint32_t ended, fewest = UINT32_MAX, able = 0;
	size_t last = CALL_NONE;
	const struct unknown *end;
	int err = 0;

	from = replay_find_unknowns(r, key, HISTORY_NULL, &end);
	/* Stop at the first call that was sent too late to take effect by
	 * r->rev.  The calls are sorted, so the following calls were sent even
	 * later. */
	for (m = from; m < end && fewest > 0 && able < CHOICES_MAX &&
		       r->floor[m->call] < r->rev;
	     m++) {
		if (!can_have_ended(r, m, observer, pin, &ended))
			continue;
		able++;
		if (ended >= fewest)
			continue;
		fewest = ended;
		best = m;
	}
	for (m = from; m < end && r->lists_alternatives && pin == NULL &&
		       err == 0 && r->floor[m->call] < r->rev;
	     m++) {
		if (m == best ||
		    !can_have_ended(r, m, observer, NULL, &ended) ||
		    (last != CALL_NONE &&
			replay_is_same_request(r, last, m->call)))
			continue;
		other.call = last = m->call;
		err = replay_add_alternative(
		    r, &other, best != NULL ? best->call : CALL_NONE);
	}
	if (pin != NULL)
		r->effects[pin->call].is_reserved = false;
	if (err < 0)
		return err;
	if (best == NULL || (!replay_use_unknown(r, best) && pin == NULL))
		return find_expired_put(r, observer, key);
	best->is_used = true;
	err = end_other_keys(r, observer, best->call, key);
	return err < 0 ? err : 1;
}

bool
replay_may_have_ended(struct replay *r, size_t call, uint32_t key)
{
	const struct unknown *m, *end;

	if (r->h->calls[call].result == HISTORY_OK ||
	    replay_was_seen(r, r->rev, key, HISTORY_NULL))
		return false;
	for (m = replay_find_unknowns(r, key, HISTORY_NULL, &end);
	     m < end && r->floor[m->call] < r->rev; m++)
		if (m->call != call && !m->is_used && can_precede(r, m, call) &&
		    r->at[m->call] == 0)
			return true;
	return false;
}
