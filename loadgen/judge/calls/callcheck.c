/*
 * callcheck.c - check complete requests and responses by replaying the calls in
 * the order of their revisions.
 */
#include "loadgen/judge/calls/callcheck.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "loadgen/judge/calls/callreplay.h"
#include "loadgen/judge/calls/streamcheck.h"
#include "loadgen/judge/history/callstream.h"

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
				if (replay_change_at(r, certain_n, rec->rev) !=
					NULL ||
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

/* ---- run the check ------------------------------------------------------- */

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
