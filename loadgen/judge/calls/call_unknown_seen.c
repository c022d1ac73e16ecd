/*
 * call_unknown_seen.c - attribute observed changes to calls with unknown
 * outcome.
 *
 * The replay attributes the changes in revision order.  If several calls could
 * have made a change, the replay selects one of them.  If these calls have the
 * same request, the choice does not matter, because the others can still
 * explain later changes.  If their requests differ and the choice leads to a
 * violation, call_assumptions.c tries the others.
 */
#include <errno.h>
#include <stdlib.h>

#include "loadgen/judge/calls/callreplay.h"

/* Maximum number of candidate calls to compare for one change. */
#define CHOICES_MAX 64u

static const struct call_record *
get_seen(const struct replay *r, size_t i)
{
	return &r->h->records[r->seen[i]];
}

/* ---- changes with unknown outcome ---------------------------------------- */

static int
compare_unknowns(const void *va, const void *vb)
{
	const struct unknown *a = va, *b = vb;

	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	if (a->value != b->value)
		return a->value < b->value ? -1 : 1;
	return (a->call > b->call) - (a->call < b->call);
}

void
replay_sort_unknowns(struct replay *r)
{
	qsort(
	    r->unknowns, r->unknowns_n, sizeof(*r->unknowns), compare_unknowns);
}

/*
 * Return the first entry of r->unknowns that is not less than (key, value,
 * call), according to compare_unknowns().
 */
static struct unknown *
find_unknown(const struct replay *r, uint32_t key, uint32_t value, size_t call)
{
	struct unknown want = {.key = key, .value = value, .call = call};
	size_t lo = 0, hi = r->unknowns_n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (compare_unknowns(&r->unknowns[mid], &want) < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return r->unknowns + lo;
}

struct unknown *
replay_find_unknowns(
    struct replay *r, uint32_t key, uint32_t value, const struct unknown **end)
{
	struct unknown *first = find_unknown(r, key, value, 0), *m;

	*end = find_unknown(r, key, value, CALL_NONE);
	if (first == *end)
		return first;
	for (m = first + first->spent_n; m < *end; m++) {
		if (!m->is_used &&
		    r->h->calls[m->call].result == HISTORY_UNKNOWN &&
		    r->at[m->call] == 0)
			break;
		first->spent_n++;
	}
	return m;
}

bool
replay_use_unknown(struct replay *r, struct unknown *m)
{
	struct unknown *first = find_unknown(r, m->key, m->value, 0);

	/* spare_n does not count a call that already has a revision, because
	 * this call cannot explain a later change. */
	if (r->at[m->call] == 0) {
		if (first->spare_n <= 0)
			return false;
		first->spare_n--;
	}
	m->is_used = true;
	return true;
}

/*
 * Reserve (n = -1) or release (n = 1) a change with unknown outcome that could
 * have written `rec`.  The reservation lasts until the replay reaches rec->rev.
 */
static void
reserve_unknown(struct replay *r, const struct call_record *rec, int n)
{
	struct unknown *first = find_unknown(r, rec->key, rec->value, 0);

	if (!rec->is_expiry &&
	    first < find_unknown(r, rec->key, rec->value, CALL_NONE))
		first->spare_n += n;
}

/*
 * Subtract the changes of a call from spare_n, because the call now has a
 * revision and cannot explain the changes of other revisions.
 */
static void
mark_assigned(struct replay *r, size_t call)
{
	const struct call *c = &r->h->calls[call];
	const struct call_part *p;
	uint32_t i;

	for (i = 0; i < c->parts_n; i++) {
		p = &r->h->parts[c->parts + i];
		if (p->kind != PART_PUT && p->kind != PART_DELETE)
			continue;
		if (!find_unknown(r, p->key, p->value, call)->is_used)
			find_unknown(r, p->key, p->value, 0)->spare_n--;
	}
}

/* ---- changes that were seen ---------------------------------------------- */

static int
compare_seen(const void *va, const void *vb, void *arg)
{
	const struct call_record *records = arg;
	size_t x = *(const size_t *)va, y = *(const size_t *)vb;
	const struct call_record *a = &records[x], *b = &records[y];

	if (a->rev != b->rev)
		return a->rev < b->rev ? -1 : 1;
	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	if (a->value != b->value)
		return a->value < b->value ? -1 : 1;
	return (x > y) - (x < y);
}

/* Sort the records in r->seen by revision, and remove duplicates. */
void
replay_sort_seen(struct replay *r)
{
	size_t i, n = 0;

	if (r->seen_n > 0)
		qsort_r(r->seen, r->seen_n, sizeof(*r->seen), compare_seen,
		    r->h->records);
	for (i = 0; i < r->seen_n; i++) {
		const struct call_record *a = get_seen(r, i), *b;

		b = n > 0 ? get_seen(r, n - 1) : NULL;
		if (b == NULL || a->rev != b->rev || a->key != b->key ||
		    a->value != b->value)
			r->seen[n++] = r->seen[i];
	}
	r->seen_n = n;
}

bool
replay_was_seen(
    const struct replay *r, uint64_t rev, uint32_t key, uint32_t value)
{
	const struct call_record *rec;
	size_t lo = 0, hi = r->seen_n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		rec = get_seen(r, mid);
		if (rec->rev < rev ||
		    (rec->rev == rev &&
			(rec->key < key ||
			    (rec->key == key && rec->value < value))))
			lo = mid + 1;
		else
			hi = mid;
	}
	if (lo == r->seen_n)
		return false;
	rec = get_seen(r, lo);
	return rec->rev == rev && rec->key == key && rec->value == value;
}

void
replay_reset_unknowns(struct replay *r)
{
	struct unknown *first = r->unknowns, *m;
	size_t i;

	for (m = first; m < r->unknowns + r->unknowns_n; m++) {
		if (m->key != first->key || m->value != first->value)
			first = m;
		m->is_used = false;
		m->spent_n = 0;
		m->spare_n = 0;
		first->spare_n +=
		    r->h->calls[m->call].result == HISTORY_UNKNOWN;
	}
	for (i = 0; i < r->seen_n; i++)
		reserve_unknown(r, get_seen(r, i), -1);
}

/* ---- select a call ------------------------------------------------------- */

/*
 * A call that could have made the observed changes, and the branch that this
 * call would have executed.
 */
struct candidate {
	size_t call;
	enum part_branch branch;
	/* changes that were seen, but that the call does not make */
	size_t missing;
	size_t extra; /* changes that the call makes, but that no call saw */
	/* either the call or the record has a lease, but not both */
	bool is_lease_different;
	enum condition condition; /* result of the conditions of the call */
	bool has_conditions;
};

/*
 * Compare the changes that a call would make at the current revision with the
 * changes that other calls saw.
 */
static struct candidate
rate_candidate(const struct replay *r, const struct call_record *rec,
    size_t call, enum part_branch branch, size_t group_n)
{
	const struct call *c = &r->h->calls[call];
	struct candidate candidate = {call, branch, group_n, 0, false,
	    replay_check_branch(r, call, branch, rec), false};
	uint32_t i, key, value, place = 0;

	for (i = 0; i < c->parts_n; i++) {
		const struct call_part *p = &r->h->parts[c->parts + i];

		candidate.has_conditions |= p->branch == BRANCH_IF;
		if (p->branch != branch ||
		    (p->kind != PART_PUT && p->kind != PART_DELETE))
			continue;
		key = p->key;
		if (c->method == CALL_APPEND)
			key = calls_topic_key(r->h, key, r->rev, place++);
		value = p->kind == PART_PUT ? p->value : HISTORY_NULL;
		if (key == HISTORY_NULL)
			candidate.extra++;
		else if (replay_was_seen(r, r->rev, key, value))
			candidate.missing -= candidate.missing > 0;
		else
			candidate.extra +=
			    p->kind == PART_PUT || r->cells[key].exists;
		candidate.is_lease_different |=
		    key == rec->key && rec->is_put &&
		    (p->number != 0) != (rec->lease != 0);
	}
	return candidate;
}

static bool
is_better(const struct candidate *a, const struct candidate *b)
{
	if (a->missing != b->missing)
		return a->missing < b->missing;
	if (a->extra != b->extra)
		return a->extra < b->extra;
	if (a->is_lease_different != b->is_lease_different)
		return b->is_lease_different;
	if (a->condition != CONDITION_TRUE || b->condition != CONDITION_TRUE)
		return a->condition == CONDITION_TRUE &&
		       b->condition != CONDITION_TRUE;
	/* Prefer the call with conditions.  Its conditions may be false at a
	 * later revision, whereas the call without conditions can still explain
	 * a later change. */
	return a->has_conditions && !b->has_conditions;
}

/*
 * Report a violation, because no call could have made the change.  Explain why
 * the closest candidate is ruled out.
 */
static int
report_no_writer(struct replay *r, const struct call_record *rec, uint32_t key)
{
	const struct unknown *m = find_unknown(r, key, rec->value, 0),
			     *end = find_unknown(r, key, rec->value, CALL_NONE),
			     *last = m < end ? end - 1 : NULL, *used = NULL;
	const struct call *observer = &r->h->calls[rec->call];

	if (!rec->is_put)
		return replay_violation(r, rec->call, CALL_NONE, rec->key,
		    "a key was deleted, although no client requested this");
	if (last == NULL)
		return replay_violation(r, rec->call, CALL_NONE, rec->key,
		    "no client wrote this record");
	for (; m < end; m++)
		if (r->at[m->call] != 0)
			used = m;
	if (used != NULL)
		return replay_violation(r, rec->call, used->call, rec->key,
		    "a write took effect twice");
	if (r->h->calls[last->call].result == HISTORY_FAIL)
		return replay_violation(r, rec->call, last->call, rec->key,
		    "a refused write took effect");
	return replay_violation(r, rec->call, last->call, rec->key,
	    r->h->calls[last->call].call > observer->ret
		? "a record was read before it was written"
		: "a change does not have a higher revision than an earlier "
		  "response reported");
}

const struct pin *
replay_find_pin(const struct replay *r, uint64_t rev, uint32_t key)
{
	for (size_t i = 0; i < r->pins_n; i++)
		if (r->pins[i].rev == rev && r->pins[i].key == key)
			return &r->pins[i];
	return NULL;
}

int
replay_add_alternative(struct replay *r, const struct pin *pin, size_t selected)
{
	int err = membudget_reserve(r->budget, &r->alternatives,
	    r->alternatives_n, &r->alternatives_cap, sizeof(*r->alternatives));

	if (err == 0)
		r->alternatives[r->alternatives_n++] =
		    pin != NULL ? (struct alternative){*pin, selected, false}
				: (struct alternative){.selected = selected,
				      .is_truncated = true};
	return err;
}

bool
replay_is_same_request(const struct replay *r, size_t call, size_t other)
{
	const struct call *a = &r->h->calls[call], *b = &r->h->calls[other];
	const struct call_part *p = &r->h->parts[a->parts],
			       *q = &r->h->parts[b->parts];
	uint32_t i;

	if (a->method != b->method || a->parts_n != b->parts_n)
		return false;
	for (i = 0; i < a->parts_n; i++, p++, q++)
		if (p->kind != q->kind || p->branch != q->branch ||
		    p->key != q->key || p->value != q->value ||
		    p->number != q->number)
			return false;
	return true;
}

/*
 * List up to CHOICES_MAX calls that could have made the n changes at this
 * revision.  If with_conditions is set, omit calls with a false condition.
 */
static uint32_t
list_candidates(const struct replay *r, const struct call_record *rec, size_t n,
    const struct unknown *m, const struct unknown *end, const struct pin *pin,
    bool with_conditions, struct candidate *candidates)
{
	struct candidate candidate;
	uint32_t able = 0;
	int branch;

	for (; m < end && able < CHOICES_MAX; m++) {
		/* This call was sent too late to make the change.  The calls
		 * are sorted, so the following calls were sent even later. */
		if (r->floor[m->call] >= rec->rev)
			break;
		if (r->h->calls[m->call].result != HISTORY_UNKNOWN ||
		    m->is_used || r->at[m->call] != 0 ||
		    r->effects[m->call].is_reserved)
			continue;
		for (branch = BRANCH_THEN;
		     branch <= BRANCH_ELSE && able < CHOICES_MAX; branch++) {
			if (pin != NULL && pin->branch != branch)
				continue;
			candidate = rate_candidate(
			    r, rec, m->call, (enum part_branch)branch, n);
			if (candidate.missing != n &&
			    (!with_conditions ||
				candidate.condition != CONDITION_FALSE))
				candidates[able++] = candidate;
		}
	}
	return able;
}

/*
 * Record each candidate except `best` as an alternative for a later replay.  If
 * several candidates have the same request, record only the first one.
 */
static int
list_alternatives(struct replay *r, const struct candidate *candidates,
    uint32_t n, uint32_t best)
{
	struct pin pin = {.rev = r->rev, .key = HISTORY_NULL};
	uint32_t i, k;
	int err = 0;

	for (i = 0; i < n && err == 0; i++) {
		for (k = 0; k < i; k++)
			if (candidates[k].branch == candidates[i].branch &&
			    replay_is_same_request(
				r, candidates[k].call, candidates[i].call))
				break;
		if (k < i || i == best)
			continue;
		pin.call = candidates[i].call;
		pin.branch = (uint8_t)candidates[i].branch;
		err = replay_add_alternative(r, &pin, candidates[best].call);
	}
	return err;
}

/*
 * Return the key under which r->unknowns lists the possible writers of the
 * record.  For an append to a topic, this key is the name of the topic.
 */
static uint32_t
find_unknown_key(const struct replay *r, const struct call_record *rec)
{
	uint32_t topic = calls_topic_of(r->h, rec->key);

	return topic != HISTORY_NULL &&
		       find_unknown(r, rec->key, rec->value, 0) ==
			   find_unknown(r, rec->key, rec->value, CALL_NONE)
		   ? topic
		   : rec->key;
}

/*
 * Return the record with the fewest possible writers among the n observed
 * records of one revision.
 */
static const struct call_record *
find_rarest(struct replay *r, size_t first, size_t n)
{
	const struct call_record *rec, *best = get_seen(r, first);
	const struct unknown *from, *end;
	ptrdiff_t fewest = PTRDIFF_MAX;
	size_t i;

	for (i = first; i < first + n; i++) {
		rec = get_seen(r, i);
		if (rec->is_expiry)
			continue;
		from = replay_find_unknowns(
		    r, find_unknown_key(r, rec), rec->value, &end);
		if (end - from >= fewest)
			continue;
		fewest = end - from;
		best = rec;
	}
	return best;
}

int
replay_find_writer(struct replay *r, size_t first, size_t *call)
{
	const struct pin *pin = replay_find_pin(r, r->rev, HISTORY_NULL);
	struct candidate candidates[CHOICES_MAX];
	const struct call_record *rec;
	const struct unknown *from, *end;
	uint32_t key, able, best = 0, i;
	size_t n = 1;
	int err = 0;

	while (first + n < r->seen_n && get_seen(r, first + n)->rev == r->rev)
		n++;
	for (i = 0; i < n; i++)
		reserve_unknown(r, get_seen(r, first + i), 1);
	rec = find_rarest(r, first, n);
	key = find_unknown_key(r, rec);
	from = replay_find_unknowns(r, key, rec->value, &end);
	if (pin != NULL) {
		from = find_unknown(r, key, rec->value, pin->call);
		end = find_unknown(r, key, rec->value, pin->call + 1);
		r->effects[pin->call].is_reserved = false;
	}
	able = list_candidates(r, rec, n, from, end, pin, true, candidates);
	/* If every call is ruled out by its conditions, ignore the conditions
	 * here.  The replay then reports which condition was false. */
	if (able == 0)
		able = list_candidates(
		    r, rec, n, from, end, pin, false, candidates);
	if (able == 0)
		return report_no_writer(r, rec, key);
	for (i = 1; i < able; i++)
		if (is_better(&candidates[i], &candidates[best]))
			best = i;
	*call = candidates[best].call;
	mark_assigned(r, *call);
	r->at[*call] = rec->rev;
	r->effects[*call].branch = (uint8_t)candidates[best].branch;
	if (!r->lists_alternatives || pin != NULL)
		return 0;
	if (able == CHOICES_MAX)
		err = replay_add_alternative(r, NULL, *call);
	return err == 0 ? list_alternatives(r, candidates, able, best) : err;
}
