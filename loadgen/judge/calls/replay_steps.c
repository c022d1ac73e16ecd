/*
 * replay_steps.c - run one replay: apply each change, and compare each response
 * with the state at its revision.
 */
#include "loadgen/judge/calls/callreplay.h"

#include <string.h>

#define EXPIRED_EVERY 4096u

/* ---- the store ----------------------------------------------------------- */

/*
 * Record that a response showed which keys of a range exist at the current
 * revision.  The range is r->sorted[from] to r->sorted[end - 1].
 */
static void
set_listed(struct replay *r, uint32_t from, uint32_t end)
{
	for (from += r->keys_n, end += r->keys_n; from < end;
	     from /= 2, end /= 2) {
		if (from % 2 != 0)
			r->listed[from++] = r->rev;
		if (end % 2 != 0)
			r->listed[--end] = r->rev;
	}
}

static int
add_change(struct replay *r, uint64_t rev, size_t call, uint32_t key,
    uint32_t value, bool is_put)
{
	int err = membudget_reserve(r->budget, &r->changes, r->changes_n,
	    &r->changes_cap, sizeof(*r->changes));

	if (err == 0)
		r->changes[r->changes_n++] = (struct change){.rev = rev,
		    .create_rev = r->cells[key].create_rev,
		    .version = is_put ? r->cells[key].version : 0,
		    .call = call,
		    .key = key,
		    .value = value,
		    .is_put = is_put};
	return err;
}

/* ---- leases -------------------------------------------------------------- */

/*
 * Check that the lease of an existing key has not expired.  The first response
 * that shows the key also contains the cluster's replicated time.  The lease
 * began at or before that time.  Without a renewal, the lease therefore expires
 * at most one TTL later.
 */
static int
check_lease(struct replay *r, size_t observer, uint32_t key, struct cell *cell)
{
	uint64_t now = r->h->calls[observer].time_ms, n = 0;

	if (now == 0 || cell->ttl_ms == 0)
		return 0;
	if (cell->latest_ms != 0)
		n = replay_renewals_between(r, cell, cell->seen, observer);
	if (cell->latest_ms != 0 &&
	    now > cell->latest_ms + n * cell->ttl_ms + ROUND_MS)
		return replay_violation(r, observer, cell->seen, key,
		    "a key still existed after its lease had expired");
	if (cell->latest_ms == 0 || n > 0) {
		cell->latest_ms = now + cell->ttl_ms;
		cell->seen = observer;
	}
	return 0;
}

/* ---- records in responses ------------------------------------------------ */

static int
check_record(struct replay *r, size_t observer, const struct call_record *rec)
{
	struct cell *cell = &r->cells[rec->key];

	if (!cell->exists || cell->rev != rec->rev)
		return replay_violation(r, observer, cell->writer, rec->key,
		    rec->rev > cell->rev
			? "a record has a revision at which its key was not "
			  "written"
			: "a record is older than the last change of its key");
	if (rec->value != cell->value)
		return replay_violation(r, observer, cell->writer, rec->key,
		    "a record does not have the value that was written");
	if (cell->version != 0 &&
	    ((rec->create_rev != cell->create_rev && rec->create_rev != 0) ||
		rec->version != cell->version))
		return replay_violation(r, observer, cell->writer, rec->key,
		    "a record has a wrong version");
	if (cell->version == 0) {
		cell->version = rec->version;
		cell->create_rev = rec->create_rev;
	}
	r->explained_n++;
	cell->lease = rec->lease;
	cell->seen_rev = cell->known_rev = r->rev;
	cell->is_unknown = cell->is_unknown && r->rev < r->base;
	return check_lease(r, observer, rec->key, cell);
}

static int
check_absence(struct replay *r, size_t observer, uint32_t key)
{
	struct cell *cell = &r->cells[key];
	int err;

	if (cell->is_unknown) {
		cell->is_unknown = r->rev < r->base;
		cell->known_rev = r->rev;
		return cell->exists ? replay_end_key(r, observer, key) : 0;
	}
	if (!cell->exists && (!cell->is_expired ||
				 replay_may_lease_be_over(r, cell, observer))) {
		cell->known_rev = r->rev;
		return 0;
	}
	if (cell->exists && (cell->ttl_ms != 0 || cell->lease != 0) &&
	    replay_may_lease_be_over(r, cell, observer)) {
		cell->is_expired = true;
		cell->known_rev = r->rev;
		return replay_end_key(r, observer, key);
	}
	err = replay_find_unseen_end(r, observer, key);
	if (err < 0)
		return err;
	if (err == 0)
		return replay_violation(r, observer, cell->writer, key,
		    cell->ttl_ms != 0
			? "a key disappeared before its lease expired"
			: "a response treats an existing key as absent");
	cell->is_expired = false;
	cell->known_rev = r->rev;
	return cell->exists ? replay_end_key(r, observer, key) : 0;
}

/* Return the index in r->sorted of the first key that is not less than k. */
static uint32_t
rank_from(const struct replay *r, const struct intern_item *k)
{
	uint32_t lo = 0, hi = r->keys_n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (intern_compare(&r->h->keys.items[r->sorted[mid]], k) < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

/*
 * Return the index in r->sorted of the first existing key at or after index
 * `rank`.  Return keys_n if there is no such key.
 */
static uint32_t
next_live(const struct replay *r, uint32_t rank)
{
	uint32_t word = rank >> 6, words = (r->keys_n + 63) / 64;
	uint64_t bits;

	if (rank >= r->keys_n)
		return r->keys_n;
	bits = r->live[word] & (~UINT64_C(0) << (rank & 63));
	while (bits == 0 && ++word < words)
		bits = r->live[word];
	return bits == 0 ? r->keys_n
			 : word * 64 + (uint32_t)__builtin_ctzll(bits);
}

/*
 * Return the end (exclusive) of the key range that `p` requests.  `first` is
 * the start of the range.  Both are indexes in r->sorted.
 */
static uint32_t
range_end(const struct replay *r, uint32_t first, const struct call_part *p)
{
	const struct intern_item *items = r->h->keys.items, *k;
	uint32_t lo = first, hi = r->keys_n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		k = &items[r->sorted[mid]];
		if (intern_begins_with(k, &items[p->key]) &&
		    (p->to == HISTORY_NULL ||
			intern_compare(k, &items[p->to]) < 0))
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

/*
 * Check a response that lists a range of keys.  The response must contain every
 * existing key once and in order.  If the response skips an existing key, a
 * record is missing.
 */
static int
check_range(struct replay *r, size_t observer, const struct call_part *p)
{
	const struct intern_item *items = r->h->keys.items, *from, *prefix;
	const struct call_record *rec = &r->h->records[p->records], *end;
	uint32_t at, last = 0, first;
	bool is_first = true;
	int err;

	prefix = &items[p->key];
	from = p->from != HISTORY_NULL &&
		       intern_compare(&items[p->from], prefix) > 0
		   ? &items[p->from]
		   : prefix;
	at = rank_from(r, from);
	if (p->is_after && at < r->keys_n && r->sorted[at] == p->from)
		at++;
	first = at;
	for (end = rec + p->records_n; rec < end; rec++) {
		if (!intern_begins_with(&items[rec->key], prefix) ||
		    r->rank[rec->key] < at ||
		    (p->to != HISTORY_NULL &&
			intern_compare(&items[rec->key], &items[p->to]) >= 0))
			return replay_violation(r, observer, CALL_NONE,
			    rec->key,
			    !is_first && r->rank[rec->key] <= last
				? "the records of a range are duplicated or "
				  "out of order"
				: "a response contains a record outside the "
				  "requested range");
		for (at = next_live(r, at); at < r->rank[rec->key];
		     at = next_live(r, at + 1)) {
			err = check_absence(r, observer, r->sorted[at]);
			if (err != 0)
				return err;
		}
		err = check_record(r, observer, rec);
		if (err != 0)
			return err;
		last = r->rank[rec->key];
		is_first = false;
		at = last + 1;
	}
	if (p->has_more) {
		set_listed(r, first, at);
		return 0;
	}
	for (at = next_live(r, at); at < r->keys_n; at = next_live(r, at + 1)) {
		const struct intern_item *k = &items[r->sorted[at]];

		if (!intern_begins_with(k, prefix) ||
		    (p->to != HISTORY_NULL &&
			intern_compare(k, &items[p->to]) >= 0))
			break;
		err = check_absence(r, observer, r->sorted[at]);
		if (err != 0)
			return err;
	}
	set_listed(r, first, range_end(r, first, p));
	return 0;
}

static int
check_part(struct replay *r, size_t observer, const struct call_part *p)
{
	if (p->kind == PART_LIST)
		return check_range(r, observer, p);
	return p->records_n > 0
		   ? check_record(r, observer, &r->h->records[p->records])
		   : check_absence(r, observer, p->key);
}

/* ---- conditions ---------------------------------------------------------- */

/* Check that the conditions of a successful call could have been true. */
static int
check_success(struct replay *r, size_t observer)
{
	const struct call *c = &r->h->calls[observer];
	const struct call_part *p;
	const struct cell *cell;
	uint32_t i;
	int err = 0;

	for (i = 0; i < c->parts_n && err == 0; i++) {
		p = replay_part(r, c, i);
		cell = &r->cells[p->key];
		if (p->branch != BRANCH_IF || p->kind == PART_IF_LOCK ||
		    (!cell->is_unknown && replay_is_condition_true(cell, p)))
			continue;
		if (p->kind != PART_IF_VALUE && p->number == 0)
			err = check_absence(r, observer, p->key);
		else if (!replay_may_be_true(r, cell, p))
			err = replay_violation(r, observer, cell->writer,
			    p->key,
			    "a call succeeded, although a condition was false");
	}
	return err;
}

static int
check_refusal(struct replay *r, size_t observer)
{
	const struct call *c = &r->h->calls[observer];
	const struct call_part *p;
	uint32_t i;
	int err = 0;

	/* The results in the response show the state at the time the conditions
	 * were evaluated.  Results that follow the call's first change may
	 * include that change, so do not check them. */
	for (i = 0; i < c->parts_n && err == 0; i++) {
		p = replay_part(r, c, i);
		if (p->branch == BRANCH_ELSE &&
		    (p->kind == PART_PUT || p->kind == PART_DELETE))
			break;
		if (p->branch != BRANCH_THEN && p->is_reported)
			err = check_part(r, observer, p);
	}
	if (err == 0 && replay_check_conditions(r, observer) == CONDITION_TRUE)
		err = replay_violation(r, observer, CALL_NONE, HISTORY_NULL,
		    "a call was refused, although all conditions were true");
	return err;
}

/* ---- changes ------------------------------------------------------------- */

static int
apply_put(
    struct replay *r, size_t call, const struct call_part *p, uint32_t key)
{
	const struct call_record *rec = &r->h->records[p->records];
	struct cell *cell = &r->cells[key];
	bool is_new = !cell->exists && !cell->is_unknown,
	     is_unsure = replay_is_state_unsure(r, cell) || cell->is_unknown;

	/* The lease of the previous record may have expired.  In this case, the
	 * version started again at 1. */
	if (cell->exists && (cell->ttl_ms != 0 || cell->lease != 0) &&
	    replay_may_lease_be_over(r, cell, call))
		cell->version = 0;

	if (p->is_reported && p->records_n > 0 &&
	    (rec->rev != r->rev ||
		(!is_unsure && (is_new || cell->version != 0) &&
		    rec->version != (is_new ? 1 : cell->version + 1))))
		return replay_violation(r, call, cell->writer, key,
		    "the response to a put has a wrong version");
	/* Version 0 means that the number of changes is unknown. */
	if (is_unsure)
		cell->version = 0;
	else
		cell->version =
		    is_new ? 1 : cell->version + (cell->version != 0);
	cell->create_rev = is_new ? r->rev : cell->create_rev;
	cell->rev = cell->seen_rev = cell->known_rev = r->rev;
	cell->value = p->value;
	cell->writer = call;
	cell->ttl_ms = p->number;
	cell->lease = cell->latest_ms = 0;
	cell->is_expired = cell->is_unknown = false;
	replay_set_live(r, key, true);
	return add_change(r, r->rev, call, key, p->value, true);
}

/*
 * Check a delete of several keys.  The response contains only the number of
 * deleted keys.  Set *is_sure if the call certainly deleted exactly the keys
 * that exist in the replay.
 */
static int
check_deleted_count(struct replay *r, size_t call, bool *is_sure)
{
	const struct call *c = &r->h->calls[call];
	uint64_t existing = 0, min_count = 0, unsure_count = 0, n = 0;
	struct cell *cell;
	uint32_t i;

	for (i = 0; i < c->parts_n; i++) {
		cell = &r->cells[replay_part(r, c, i)->key];
		if (cell->is_counted)
			continue; /* the request contains the key twice */
		cell->is_counted = true;
		n++;
		existing += cell->exists;
		if (replay_is_existence_unsure(r, cell) || cell->is_unknown ||
		    (cell->exists && (cell->ttl_ms != 0 || cell->lease != 0)))
			unsure_count++;
		else if (cell->exists)
			min_count++;
	}
	for (i = 0; i < c->parts_n; i++)
		r->cells[replay_part(r, c, i)->key].is_counted = false;
	*is_sure = existing == c->token && (unsure_count == 0 || c->token == n);
	return c->token < min_count || c->token > min_count + unsure_count
		   ? replay_violation(r, call, CALL_NONE, HISTORY_NULL,
			 "a delete reports a wrong number of deleted keys")
		   : 0;
}

static int
apply_delete(
    struct replay *r, size_t call, const struct call_part *p, bool is_sure)
{
	const struct call *c = &r->h->calls[call];
	struct cell *cell = &r->cells[p->key];
	bool is_reported =
		 c->result == HISTORY_OK &&
		 (c->method == CALL_TXN || c->parts_n == 1 || c->token == 0),
	     was_there = is_reported ? p->deleted > 0 : cell->exists;
	int err;

	if (is_reported && was_there && !cell->exists &&
	    !replay_is_existence_unsure(r, cell) && !cell->is_unknown)
		return replay_violation(r, call, cell->writer, p->key,
		    "a delete reports a deleted key that did not exist");
	if (is_reported && !was_there)
		return check_absence(r, call, p->key);
	if (!was_there && !cell->is_unknown && !replay_is_state_unsure(r, cell))
		return 0;
	err = add_change(r, r->rev, call, p->key, HISTORY_NULL, false);
	if (err == 0)
		r->changes[r->changes_n - 1].is_uncertain =
		    !was_there || !is_sure ||
		    replay_may_have_ended(r, call, p->key);
	cell->is_expired = cell->is_unknown = false;
	cell->writer = call;
	cell->rev = cell->known_rev = r->rev;
	replay_set_live(r, p->key, false);
	return err;
}

static int
apply_call(struct replay *r, size_t call)
{
	const struct call *c = &r->h->calls[call];
	unsigned branch = r->effects[call].branch;
	const struct call_part *p;
	uint32_t i, key, place = 0;
	bool is_sure = true;
	int err;

	if (c->result == HISTORY_OK)
		branch = c->succeeded ? BRANCH_THEN : BRANCH_ELSE;
	err = branch == BRANCH_THEN ? check_success(r, call)
				    : check_refusal(r, call);
	/* A call for a single key does nothing if its condition is false. */
	if (branch == BRANCH_ELSE && c->method != CALL_TXN)
		return err;
	if (err == 0 && c->method == CALL_DELETE && c->parts_n > 1 &&
	    c->result == HISTORY_OK && c->token > 0)
		err = check_deleted_count(r, call, &is_sure);
	for (i = 0; i < c->parts_n && err == 0; i++) {
		p = replay_part(r, c, i);
		if (p->branch != branch)
			continue;
		key = p->key;
		if (c->method == CALL_APPEND)
			key = calls_topic_key(r->h, p->key, r->rev, place++);
		if (key == HISTORY_NULL)
			continue;
		if (p->kind == PART_PUT)
			err = apply_put(r, call, p, key);
		else if (p->kind == PART_DELETE)
			err = apply_delete(r, call, p, is_sure);
		else if (c->result == HISTORY_OK)
			err = check_part(r, call, p);
	}
	return err;
}

/* Add a record that existed before the history began. */
static int
apply_record(struct replay *r, const struct call_record *rec)
{
	struct cell *cell = &r->cells[rec->key];

	cell->rev = cell->seen_rev = cell->known_rev = rec->rev;
	cell->create_rev = rec->create_rev;
	cell->version = rec->version;
	cell->value = rec->value;
	cell->lease = rec->lease;
	cell->writer = CALL_NONE;
	cell->ttl_ms = 0;
	cell->is_expired = false;
	/* If the response was stale, the key may have changed again before the
	 * history began. */
	cell->is_unknown = r->h->calls[rec->call].rev < r->base;
	replay_set_live(r, rec->key, true);
	return add_change(r, rec->rev, CALL_NONE, rec->key, rec->value, true);
}

static int
apply_expiry(struct replay *r, const struct call_record *rec)
{
	struct cell *cell = &r->cells[rec->key];

	if (!cell->exists && !replay_is_state_unsure(r, cell) &&
	    !cell->is_unknown && rec->rev > r->base)
		return replay_violation(r, rec->call, cell->writer, rec->key,
		    "a watch reported the expiry of a key that did not exist");
	if (cell->exists && !replay_may_lease_be_over(r, cell, rec->call) &&
	    !replay_is_state_unsure(r, cell))
		return replay_violation(r, rec->call, cell->writer, rec->key,
		    "a key disappeared before its lease expired");
	cell->is_expired = true;
	cell->is_unknown = false;
	replay_set_live(r, rec->key, false);
	return add_change(
	    r, rec->rev, CALL_NONE, rec->key, HISTORY_NULL, false);
}

/*
 * Replay the changes at the current revision, which belongs to no successful
 * call.  Either a call with unknown outcome made these changes, or leases
 * expired.
 */
static int
apply_seen(struct replay *r, size_t first)
{
	const struct call_record *records = r->h->records, *rec;
	size_t i, end = first, made = r->seen_n, call = 0;
	int err = 0;

	for (; end < r->seen_n && records[r->seen[end]].rev == r->rev; end++)
		if (made == r->seen_n && !records[r->seen[end]].is_expiry)
			made = end;
	if (made != r->seen_n)
		err = replay_find_writer(r, made, &call);
	if (err == 0 && made != r->seen_n)
		err = apply_call(r, call);
	for (i = first; i < end && err == 0; i++) {
		rec = &records[r->seen[i]];
		/* If the call has deleted the key at this revision, ignore the
		 * expiry. */
		if (rec->is_expiry && (r->cells[rec->key].exists ||
					  r->cells[rec->key].rev != r->rev))
			err = apply_expiry(r, rec);
	}
	return err;
}

static int
replay_all(struct replay *r)
{
	const struct step *s;
	size_t i;
	int err = 0;

	for (i = 0; i < r->steps_n && err == 0; i++) {
		s = &r->steps[i];
		r->rev = s->rev;
		if (s->kind == STEP_RECORD)
			err = apply_record(r, &r->h->records[s->what]);
		else if (s->kind == STEP_SEEN)
			err = apply_seen(r, s->what);
		else
			err = apply_call(r, s->what);
		r->explained_n += err == 0;
		if (i % EXPIRED_EVERY == 0 && err == 0 && replay_is_expired(r))
			return 1;
	}
	return err;
}

/* ---- run the replay ------------------------------------------------------ */

/*
 * Prepare the next replay.  Clear the revisions that the last replay assigned
 * to calls with unknown outcome.  Reserve each call for which r->pins has an
 * assumption.
 */
static void
reset_replay(struct replay *r)
{
	struct cell *cell;
	uint64_t since;
	size_t i;

	memset(r->cells, 0, r->keys_n * sizeof(*r->cells));
	memset(r->live, 0, (r->keys_n / 64 + 1) * sizeof(*r->live));
	memset(r->listed, 0, (size_t)r->keys_n * 2 * sizeof(*r->listed));
	for (i = 0; i < r->keys_n; i++) {
		r->cells[i].writer = CALL_NONE;
		r->cells[i].is_unknown = r->opts->initial_any;
		r->cells[i].unknown_put_rev = UINT64_MAX;
		r->cells[i].unknown_end_rev = UINT64_MAX;
	}
	for (i = 0; i < r->unknowns_n; i++) {
		cell = &r->cells[r->unknowns[i].key];
		since =
		    r->h->calls[r->unknowns[i].call].result == HISTORY_UNKNOWN
			? r->floor[r->unknowns[i].call]
			: UINT64_MAX;
		if (r->unknowns[i].value != HISTORY_NULL &&
		    since < cell->unknown_put_rev)
			cell->unknown_put_rev = since;
		if (r->unknowns[i].is_end && since < cell->unknown_end_rev)
			cell->unknown_end_rev = since;
		r->at[r->unknowns[i].call] = 0;
		r->effects[r->unknowns[i].call] = (struct effect){0};
	}
	for (i = 0; i < r->pins_n; i++)
		r->effects[r->pins[i].call].is_reserved = true;
	r->alternatives_n = 0;
	replay_reset_unknowns(r);
	r->changes_n = r->gaps_n = 0;
	r->explained_n = 0;
	*r->res = (struct callcheck_result){.key = HISTORY_NULL};
}

int
replay_run(struct replay *r)
{
	int err;

	reset_replay(r);
	err = replay_all(r);
	if (err == 0)
		err = replay_watches(r);
	return err == 0 ? replay_locks(r) : err;
}
