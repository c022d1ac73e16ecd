/*
 * replay_state.c - query and update the state of a replay: its result, the
 * keys, the revisions and the leases.
 */
#include "loadgen/judge/calls/callreplay.h"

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

const struct step *
replay_change_at(const struct replay *r, size_t n, uint64_t rev)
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

/* ---- possible revisions -------------------------------------------------- */

/* Count the revisions up to `rev` that belong to known changes. */
static size_t
count_taken_revs(const struct replay *r, uint64_t rev)
{
	size_t lo = 0, hi = r->taken_revs_n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (r->taken_revs[mid] <= rev)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

uint64_t
replay_next_free_rev(const struct replay *r, uint64_t above)
{
	size_t first = count_taken_revs(r, above), lo = 0,
	       hi = r->taken_revs_n - first, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (r->taken_revs[first + mid] == above + 1 + mid)
			lo = mid + 1;
		else
			hi = mid;
	}
	return above + 1 + lo;
}

uint64_t
replay_last_known_rev(const struct replay *r, const struct cell *cell)
{
	uint64_t rev = cell->known_rev;
	uint32_t i;

	for (i = r->rank[cell - r->cells] + r->keys_n; i > 0; i /= 2)
		if (r->listed[i] > rev)
			rev = r->listed[i];
	return rev;
}

/*
 * Return true if a change with unknown outcome could have affected the key
 * after the key was last observed.  `since` is the highest revision that any
 * client had received when the change was requested.
 */
static bool
may_have_changed(
    const struct replay *r, const struct cell *cell, uint64_t since)
{
	uint64_t known;

	if (since >= r->rev)
		return false;
	known = replay_last_known_rev(r, cell);
	return replay_next_free_rev(r, known > since ? known : since) <= r->rev;
}

bool
replay_is_existence_unsure(const struct replay *r, const struct cell *cell)
{
	return may_have_changed(r, cell,
	    cell->exists ? cell->unknown_end_rev : cell->unknown_put_rev);
}

bool
replay_is_state_unsure(const struct replay *r, const struct cell *cell)
{
	return replay_is_existence_unsure(r, cell) ||
	       may_have_changed(r, cell, cell->unknown_put_rev);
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

bool
replay_may_lease_be_over(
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

uint64_t
replay_renewals_between(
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
