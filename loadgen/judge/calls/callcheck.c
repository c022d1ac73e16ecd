/*
 * callcheck.c - check complete requests and responses by replaying the calls in
 * the order of their revisions.
 */
#include "loadgen/judge/calls/callcheck.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "loadgen/judge/calls/callreplay.h"
#include "loadgen/judge/history/callstream.h"

/*
 * Tolerances for the duration of leases.  The clock of a leader can run fast by
 * up to DRIFT_PERCENT.  ROUND_MS allows for rounding errors, because responses
 * contain times in whole milliseconds.
 */
#define DRIFT_PERCENT 5u
#define ROUND_MS 5u
#define EXPIRED_EVERY 4096u

enum { STEP_RECORD, STEP_CHANGE, STEP_SEEN, STEP_READ };

int
callcheck_violation(struct callcheck_result *res, size_t call, size_t other,
    uint32_t key, const char *why)
{
	res->verdict = LINCHECK_VIOLATION;
	res->why = why;
	res->key = key;
	res->window_n = 0;
	if (other != CALL_NONE && other < call)
		res->window[res->window_n++] = other;
	res->window[res->window_n++] = call;
	if (other != CALL_NONE && other > call)
		res->window[res->window_n++] = other;
	return 1;
}

int
replay_violation(
    struct replay *r, size_t call, size_t other, uint32_t key, const char *why)
{
	return callcheck_violation(r->res, call, other, key, why);
}

bool
callcheck_is_expired(
    const struct callcheck_opts *opts, struct callcheck_result *res)
{
	if (opts->expired_cb == NULL || !opts->expired_cb(opts->expired_arg))
		return false;
	res->verdict = LINCHECK_UNDECIDED;
	res->limit = LINCHECK_TIME;
	return true;
}

bool
replay_is_expired(struct replay *r)
{
	return callcheck_is_expired(r->opts, r->res);
}

/* ---- list the changes ---------------------------------------------------- */

static bool
is_write(const struct call *c)
{
	return c->method <= CALL_TXN;
}

/* Return true if the response shows that the call changed something. */
static bool
has_changed(const struct replay *r, const struct call *c)
{
	enum part_branch branch = c->succeeded ? BRANCH_THEN : BRANCH_ELSE;
	const struct call_part *p;
	uint32_t i;

	if (c->result != HISTORY_OK)
		return false;
	if (c->method == CALL_LOCK)
		return c->succeeded;
	if (!is_write(c) || (c->method != CALL_TXN && !c->succeeded))
		return false;
	if (c->method == CALL_DELETE)
		return c->token > 0; /* token: number of deleted keys */
	for (i = 0; i < c->parts_n; i++) {
		p = replay_part(r, c, i);
		if (p->branch == branch &&
		    (p->kind == PART_PUT ||
			(p->kind == PART_DELETE && p->deleted > 0)))
			return true;
	}
	return false;
}

static int
add_step(struct replay *r, int kind, uint64_t rev, size_t what)
{
	int err = membudget_reserve(
	    r->budget, &r->steps, r->steps_n, &r->steps_cap, sizeof(*r->steps));

	if (err == 0)
		r->steps[r->steps_n++] =
		    (struct step){rev, what, (uint8_t)kind};
	return err;
}

static int
compare_steps(const void *va, const void *vb)
{
	const struct step *a = va, *b = vb;

	if (a->rev != b->rev)
		return a->rev < b->rev ? -1 : 1;
	if (a->kind != b->kind)
		return a->kind < b->kind ? -1 : 1;
	return (a->what > b->what) - (a->what < b->what);
}

static int
list_changes(struct replay *r)
{
	const struct calls *h = r->h;
	const struct call_part *p;
	const struct call *c;
	uint32_t k;
	size_t i;
	/* Allocate both arrays even if they stay empty. */
	int err = membudget_reserve(r->budget, &r->unknowns, r->unknowns_n,
	    &r->unknowns_cap, sizeof(*r->unknowns));

	if (err == 0)
		err = membudget_reserve(r->budget, &r->steps, r->steps_n,
		    &r->steps_cap, sizeof(*r->steps));
	r->base = UINT64_MAX;
	for (i = 0; i < h->calls_n && err == 0; i++) {
		c = &h->calls[i];
		if (c->result == HISTORY_OK && !c->is_stale && c->rev < r->base)
			r->base = c->rev;
		if (has_changed(r, c)) {
			r->at[i] = c->rev;
			err = add_step(r, STEP_CHANGE, c->rev, i);
		} else if (c->result == HISTORY_OK && c->parts_n > 0 &&
			   c->method != CALL_WATCH) {
			err = add_step(r, STEP_READ, c->rev, i);
		}
		if (c->result == HISTORY_OK || !is_write(c))
			continue;
		for (k = 0; k < c->parts_n && err == 0; k++) {
			p = replay_part(r, c, k);
			if (p->kind != PART_PUT && p->kind != PART_DELETE)
				continue;
			err = membudget_reserve(r->budget, &r->unknowns,
			    r->unknowns_n, &r->unknowns_cap,
			    sizeof(*r->unknowns));
			if (err == 0)
				r->unknowns[r->unknowns_n++] =
				    (struct unknown){.key = p->key,
					.value = p->value,
					.call = i,
					.is_end = p->kind == PART_DELETE ||
						  p->number != 0};
		}
	}
	if (err < 0)
		return err;
	replay_sort_unknowns(r);
	qsort(r->steps, r->steps_n, sizeof(*r->steps), compare_steps);
	return 0;
}

/*
 * Search the first n steps for a change at this revision.  Return NULL if there
 * is no such change.
 */
static const struct step *
change_at(const struct replay *r, size_t n, uint64_t rev)
{
	size_t lo = 0, hi = n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (r->steps[mid].rev < rev)
			lo = mid + 1;
		else
			hi = mid;
	}
	for (; lo < n && r->steps[lo].rev == rev; lo++)
		if (r->steps[lo].kind == STEP_CHANGE)
			return &r->steps[lo];
	return NULL;
}

/*
 * Store a deletion that happened before the history began.  Only watches report
 * such deletions.  Do nothing if `rec` is a put.
 */
static int
add_end(struct replay *r, const struct call_record *rec)
{
	int err;

	if (rec->is_put)
		return 0;
	err = membudget_reserve(
	    r->budget, &r->ends, r->ends_n, &r->ends_cap, sizeof(*r->ends));
	if (err == 0)
		r->ends[r->ends_n++] = (struct change){.rev = rec->rev,
		    .call = rec->call,
		    .key = rec->key,
		    .value = HISTORY_NULL};
	return err;
}

/*
 * List the records that appear in responses but were not written by a
 * successful call.  The replay later attributes these records to calls with
 * unknown outcome.
 */
static int
list_seen(struct replay *r)
{
	const struct calls *h = r->h;
	size_t certain_n = r->steps_n, i, k, n;
	const struct call_record *rec;
	const struct call_part *p;
	int err = membudget_reserve(
	    r->budget, &r->seen, 0, &r->seen_cap, sizeof(*r->seen));

	for (i = 0; i < h->calls_n && err == 0; i++) {
		const struct call *c = &h->calls[i];

		for (k = 0; c->result == HISTORY_OK && k < c->parts_n; k++) {
			p = replay_part(r, c, (uint32_t)k);
			for (n = p->records;
			     n < p->records + p->records_n && err == 0; n++) {
				rec = &h->records[n];
				/* The response of a transaction does not repeat
				 * the values of its puts. */
				if (change_at(r, certain_n, rec->rev) != NULL ||
				    (rec->value == HISTORY_NULL &&
					p->kind == PART_PUT))
					continue;
				/* A watch can also report changes that were
				 * made before the history began. */
				if (r->opts->initial_any &&
				    rec->rev <= r->base &&
				    c->method == CALL_WATCH) {
					err = add_end(r, rec);
					continue;
				}
				if (rec->is_put && r->opts->initial_any &&
				    rec->rev <= r->base) {
					err = add_step(
					    r, STEP_RECORD, rec->rev, n);
					continue;
				}
				err = membudget_reserve(r->budget, &r->seen,
				    r->seen_n, &r->seen_cap, sizeof(*r->seen));
				if (err == 0)
					r->seen[r->seen_n++] = n;
			}
		}
	}
	if (err < 0)
		return err;
	replay_sort_seen(r);
	for (i = 0; i < r->seen_n && err == 0; i++) {
		rec = &h->records[r->seen[i]];
		if (i == 0 || h->records[r->seen[i - 1]].rev != rec->rev)
			err = add_step(r, STEP_SEEN, rec->rev, i);
	}
	return err;
}

static bool
is_same_record(const struct calls *h, size_t i, size_t j)
{
	const struct call_record *a = &h->records[i], *b = &h->records[j];

	return a->key == b->key && a->value == b->value;
}

/*
 * Sort the steps and remove duplicate records.  Two changes with the same
 * revision are a violation.
 */
static int
sort_steps(struct replay *r)
{
	size_t i, n = 0;
	int err;

	qsort(r->steps, r->steps_n, sizeof(*r->steps), compare_steps);
	for (i = 0; i < r->steps_n; i++) {
		struct step *s = &r->steps[i],
			    *last = n > 0 ? &r->steps[n - 1] : NULL;

		if (last != NULL && last->rev == s->rev &&
		    last->kind == s->kind) {
			if (s->kind == STEP_CHANGE)
				return replay_violation(r, s->what, last->what,
				    HISTORY_NULL,
				    "two changes have the same revision");
			if (s->kind == STEP_RECORD &&
			    is_same_record(r->h, s->what, last->what))
				continue;
		}
		r->steps[n++] = *s;
	}
	r->steps_n = n;
	err = membudget_reserve(r->budget, &r->taken_revs, 0,
	    &r->taken_revs_cap, sizeof(*r->taken_revs));
	for (i = 0; i < n && err == 0; i++) {
		if ((r->steps[i].kind != STEP_CHANGE &&
			r->steps[i].kind != STEP_SEEN) ||
		    (r->taken_revs_n > 0 &&
			r->taken_revs[r->taken_revs_n - 1] == r->steps[i].rev))
			continue;
		err = membudget_reserve(r->budget, &r->taken_revs,
		    r->taken_revs_n, &r->taken_revs_cap,
		    sizeof(*r->taken_revs));
		if (err == 0)
			r->taken_revs[r->taken_revs_n++] = r->steps[i].rev;
	}
	return err;
}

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

/* ---- real time ----------------------------------------------------------- */

static int
compare_rets(const void *va, const void *vb, void *arg)
{
	const struct calls *h = arg;
	uint64_t a = h->calls[*(const size_t *)va].ret,
		 b = h->calls[*(const size_t *)vb].ret;

	return (a > b) - (a < b);
}

/*
 * Set r->floor[] for each call: the highest revision that any client had
 * received when the call began.
 */
static void
find_floors(struct replay *r, size_t *rets)
{
	const struct calls *h = r->h;
	const struct call *done;
	uint64_t floor = 0;
	size_t i, n = 0;
	union {
		const void *from;
		void *to;
	} arg = {h};

	for (i = 0; i < h->calls_n; i++)
		rets[i] = i;
	qsort_r(rets, h->calls_n, sizeof(*rets), compare_rets, arg.to);
	for (i = 0; i < h->calls_n; i++) {
		for (;
		     n < h->calls_n && h->calls[rets[n]].ret < h->calls[i].call;
		     n++) {
			done = &h->calls[rets[n]];
			if (done->result == HISTORY_OK && done->rev > floor)
				floor = done->rev;
		}
		r->floor[i] = floor;
	}
}

/* Return the call whose response contains the revision r->floor[call]. */
static size_t
find_floor_call(const struct replay *r, size_t call)
{
	const struct call *calls = r->h->calls;
	size_t i = 0;

	while (calls[i].result != HISTORY_OK ||
	       calls[i].rev != r->floor[call] ||
	       calls[i].ret > calls[call].call)
		i++;
	return i;
}

static int
check_time(struct replay *r)
{
	const struct call *c = r->h->calls;

	for (size_t i = 0; i < r->h->calls_n; i++, c++) {
		if (r->at[i] != 0 && r->at[i] <= r->floor[i])
			return replay_violation(r, i, find_floor_call(r, i),
			    HISTORY_NULL,
			    "a change does not have a higher revision than an "
			    "earlier response reported");
		if (c->result == HISTORY_OK && c->method != CALL_WATCH &&
		    !c->is_stale && c->rev < r->floor[i])
			return replay_violation(r, i, find_floor_call(r, i),
			    HISTORY_NULL,
			    "the revision of a response is lower than that of "
			    "an earlier response");
	}
	return 0;
}

/* ---- the store ----------------------------------------------------------- */

void
replay_set_live(struct replay *r, uint32_t key, bool is_live)
{
	uint32_t rank = r->rank[key];
	uint64_t bit = UINT64_C(1) << (rank & 63);

	if (is_live)
		r->live[rank >> 6] |= bit;
	else
		r->live[rank >> 6] &= ~bit;
	r->cells[key].exists = is_live;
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
 * Return the first renewal of this lease, or *end if there is none.  The
 * renewals of a lease are sorted in the order of their requests.
 */
static const struct renewal *
renewals_of(const struct replay *r, uint64_t lease, const struct renewal **end)
{
	size_t lo = 0, hi = r->renewals_n, mid;

	*end = r->renewals + r->renewals_n;
	if (lease == 0)
		return *end;
	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (r->renewals[mid].lease < lease)
			lo = mid + 1;
		else
			hi = mid;
	}
	return r->renewals + lo;
}

bool
replay_may_expire(
    const struct call *from, const struct call *until, uint64_t ttl_ms)
{
	return until->result != HISTORY_OK ||
	       from->call_ns == HISTORY_NO_TIME ||
	       until->ret_ns == HISTORY_NO_TIME ||
	       from->call_clock != until->ret_clock ||
	       until->ret_ns + ROUND_MS * 1000000 >=
		   from->call_ns + ttl_ms * 10000 * (100 - DRIFT_PERCENT);
}

/*
 * Return true if the key's lease could have expired before `observer`
 * completed.
 */
static bool
may_lease_be_over(
    const struct replay *r, const struct cell *cell, size_t observer)
{
	const struct renewal *at, *end;
	const struct call *c, *from;

	/* If no response showed the key before it disappeared, its lease is
	 * unknown. */
	if (cell->writer == CALL_NONE || cell->ttl_ms == 0)
		return cell->writer == CALL_NONE &&
		       (cell->lease != 0 || cell->rev == 0);
	from = &r->h->calls[cell->writer];
	for (at = renewals_of(r, cell->lease, &end);
	     at < end && at->lease == cell->lease; at++) {
		c = &r->h->calls[at->call];
		if (c->result == HISTORY_OK && c->call > from->call)
			from = c;
	}
	return replay_may_expire(from, &r->h->calls[observer], cell->ttl_ms);
}

/*
 * Return the number of renewals that could have taken effect between the
 * responses to the calls `seen` and `now`.
 */
static uint64_t
renewals_between(
    const struct replay *r, const struct cell *cell, size_t seen, size_t now)
{
	const struct call *c, *from = &r->h->calls[seen],
			      *to = &r->h->calls[now];
	const struct renewal *at, *end;
	uint64_t n = 0;

	for (at = renewals_of(r, cell->lease, &end);
	     at < end && at->lease == cell->lease; at++) {
		c = &r->h->calls[at->call];
		n += c->result != HISTORY_FAIL && c->call < to->ret &&
		     (c->result != HISTORY_OK || c->ret > from->call);
	}
	return n;
}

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
		n = renewals_between(r, cell, cell->seen, observer);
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
	if (!cell->exists &&
	    (!cell->is_expired || may_lease_be_over(r, cell, observer))) {
		cell->known_rev = r->rev;
		return 0;
	}
	if (cell->exists && (cell->ttl_ms != 0 || cell->lease != 0) &&
	    may_lease_be_over(r, cell, observer)) {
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

/* Return true if the state of the key in the replay satisfies the condition. */
static bool
is_condition_true(const struct cell *cell, const struct call_part *p)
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
	if (is_condition_true(cell, p))
		return cell->exists && cell->seen_rev != r->rev &&
			       (cell->ttl_ms != 0 || cell->lease != 0) &&
			       may_lease_be_over(r, cell, observer)
			   ? CONDITION_UNSURE
			   : CONDITION_TRUE;
	return replay_is_state_unsure(r, cell) || cell->ttl_ms != 0 ||
		       cell->lease != 0 || is_uncounted(cell, p)
		   ? CONDITION_UNSURE
		   : CONDITION_FALSE;
}

static enum condition
check_conditions(const struct replay *r, size_t call)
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

/* Return true if an unobserved change could have made the condition true. */
static bool
may_be_true(
    const struct replay *r, const struct cell *cell, const struct call_part *p)
{
	if (cell->is_unknown)
		return true;
	if (p->kind == PART_IF_REV)
		return replay_is_state_unsure(r, cell) &&
		       p->number > cell->rev &&
		       change_at(r, r->steps_n, p->number) == NULL;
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
		return c->method != CALL_TXN ||
			       check_conditions(r, call) == CONDITION_TRUE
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
		if (!cell->is_unknown && is_condition_true(cell, p))
			continue;
		if (!is_absence && !may_be_true(r, cell, p))
			return CONDITION_FALSE;
		all = CONDITION_UNSURE;
	}
	return all;
}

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
		    (!cell->is_unknown && is_condition_true(cell, p)))
			continue;
		if (p->kind != PART_IF_VALUE && p->number == 0)
			err = check_absence(r, observer, p->key);
		else if (!may_be_true(r, cell, p))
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
	if (err == 0 && check_conditions(r, observer) == CONDITION_TRUE)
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
	    may_lease_be_over(r, cell, call))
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
	if (cell->exists && !may_lease_be_over(r, cell, rec->call) &&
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

/* ---- run the check ------------------------------------------------------- */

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

static int
compare_keys(const void *va, const void *vb, void *arg)
{
	const struct intern_item *items = arg;

	return intern_compare(
	    &items[*(const uint32_t *)va], &items[*(const uint32_t *)vb]);
}

static int
compare_renewals(const void *va, const void *vb)
{
	const struct renewal *a = va, *b = vb;

	if (a->lease != b->lease)
		return a->lease < b->lease ? -1 : 1;
	return (a->call > b->call) - (a->call < b->call);
}

static int
prepare_replay(struct replay *r)
{
	const struct calls *h = r->h;
	uint32_t i;
	size_t n;

	for (i = 0; i < r->keys_n; i++)
		r->sorted[i] = i;
	if (r->keys_n > 0)
		qsort_r(r->sorted, r->keys_n, sizeof(*r->sorted), compare_keys,
		    h->keys.items);
	for (i = 0; i < r->keys_n; i++)
		r->rank[r->sorted[i]] = i;
	for (n = 0; n < h->calls_n; n++)
		if (h->calls[n].method == CALL_RENEW)
			r->renewals[r->renewals_n++] =
			    (struct renewal){h->calls[n].lease, n};
	if (r->renewals_n > 0)
		qsort(r->renewals, r->renewals_n, sizeof(*r->renewals),
		    compare_renewals);
	return list_changes(r);
}

static int
check_store_calls(struct replay *r, size_t *scratch)
{
	int err = prepare_replay(r);

	find_floors(r, scratch);
	if (err == 0)
		err = list_seen(r);
	if (err == 0)
		err = sort_steps(r);
	if (err == 0)
		err = check_time(r);
	if (err != 0)
		return err;
	err = replay_run(r);
	return err == 1 && r->res->verdict == LINCHECK_VIOLATION
		   ? replay_try_alternatives(r)
		   : err;
}

static void
free_replay(struct replay *r, size_t calls_n, size_t *scratch)
{
	struct membudget *b = r->budget;

	membudget_free(b, scratch, calls_n * sizeof(*scratch));
	membudget_free(b, r->at, calls_n * sizeof(*r->at));
	membudget_free(b, r->effects, calls_n * sizeof(*r->effects));
	membudget_free(b, r->floor, calls_n * sizeof(*r->floor));
	membudget_free(
	    b, r->taken_revs, r->taken_revs_cap * sizeof(*r->taken_revs));
	membudget_free(b, r->renewals, calls_n * sizeof(*r->renewals));
	membudget_free(b, r->cells, (r->keys_n + 1) * sizeof(*r->cells));
	membudget_free(b, r->sorted, (r->keys_n + 1) * sizeof(*r->sorted));
	membudget_free(b, r->rank, (r->keys_n + 1) * sizeof(*r->rank));
	membudget_free(b, r->live, (r->keys_n / 64 + 1) * sizeof(*r->live));
	membudget_free(
	    b, r->listed, ((size_t)r->keys_n + 1) * 2 * sizeof(*r->listed));
	membudget_free(b, r->unknowns, r->unknowns_cap * sizeof(*r->unknowns));
	membudget_free(b, r->seen, r->seen_cap * sizeof(*r->seen));
	membudget_free(b, r->steps, r->steps_cap * sizeof(*r->steps));
	membudget_free(b, r->changes, r->changes_cap * sizeof(*r->changes));
	membudget_free(b, r->gaps, r->gaps_cap * sizeof(*r->gaps));
	membudget_free(b, r->ends, r->ends_cap * sizeof(*r->ends));
	membudget_free(
	    b, r->alternatives, r->alternatives_cap * sizeof(*r->alternatives));
}

void
callcheck(struct calls *h, const struct callcheck_opts *opts,
    struct callcheck_result *res)
{
	size_t n = h->calls_n + 1, *scratch;
	struct replay r;
	int err;

	memset(res, 0, sizeof(*res));
	memset(&r, 0, sizeof(r));
	res->key = HISTORY_NULL;
	if (h->calls_n > 0 && call_is_stream(&h->calls[0])) {
		streamcheck(h, opts, res);
		return;
	}
	err = calls_add_record_keys(h);
	r.h = h;
	r.opts = opts;
	r.res = res;
	r.budget = h->budget;
	r.keys_n = h->keys.items_n;
	scratch = membudget_alloc(r.budget, n * sizeof(*scratch));
	r.at = membudget_alloc(r.budget, n * sizeof(*r.at));
	r.effects = membudget_alloc(r.budget, n * sizeof(*r.effects));
	r.floor = membudget_alloc(r.budget, n * sizeof(*r.floor));
	r.renewals = membudget_alloc(r.budget, n * sizeof(*r.renewals));
	r.cells = membudget_alloc(r.budget, (r.keys_n + 1) * sizeof(*r.cells));
	r.sorted =
	    membudget_alloc(r.budget, (r.keys_n + 1) * sizeof(*r.sorted));
	r.rank = membudget_alloc(r.budget, (r.keys_n + 1) * sizeof(*r.rank));
	r.live =
	    membudget_alloc(r.budget, (r.keys_n / 64 + 1) * sizeof(*r.live));
	r.listed = membudget_alloc(
	    r.budget, ((size_t)r.keys_n + 1) * 2 * sizeof(*r.listed));
	if (err == 0 && scratch != NULL && r.listed != NULL && r.at != NULL &&
	    r.effects != NULL && r.floor != NULL && r.renewals != NULL &&
	    r.cells != NULL && r.sorted != NULL && r.rank != NULL &&
	    r.live != NULL)
		err = check_store_calls(&r, scratch);
	else
		err = -ENOMEM;
	if (err == -ENOMEM) {
		res->verdict = LINCHECK_UNDECIDED;
		res->limit = LINCHECK_MEMORY;
	}
	free_replay(&r, n, scratch);
}
