/*
 * call_assumptions.c - try other assumptions about calls with unknown outcome.
 *
 * If several calls could have made a change, a replay selects one of them.
 * Later calls may contradict this selection.  Each replay therefore lists the
 * alternatives.  After a violation, each alternative that is related to the
 * violation is tried in a separate replay.  The search begins with the
 * alternatives of the replay that explained the largest part of the history.
 *
 * A history is correct if one replay explains all of it.  The history is
 * incorrect if no replay explains it and no alternative is left.
 */
#include "loadgen/judge/calls/callreplay.h"

#include <errno.h>
#include <string.h>

/*
 * Limit for the work of all replays: WORK_MIN, plus WORK_EACH for each step of
 * the history.
 */
#define WORK_MIN 1000000u
#define WORK_EACH 16u
#define TRIALS_MAX 8192u

/*
 * A replay to try.  The replay uses the assumptions of the parent trial and, in
 * addition, `pin`.
 */
struct trial {
	uint64_t explained_n; /* how far the replay of the parent trial got */
	/* hash of all assumptions; their order does not matter */
	uint64_t hash;
	/* parent: index in `all`; n: number of assumptions */
	size_t parent, n;
	struct pin pin;
};

struct trials {
	struct replay *r;
	struct trial *all;
	size_t all_n, all_cap;
	/* trials that have not run yet; the most promising one is first */
	size_t *heap;
	size_t heap_n, heap_cap;
	bool is_full; /* some alternatives were dropped */
};

static uint64_t
hash_pin(const struct pin *p)
{
	uint64_t h = p->rev * UINT64_C(0x9e3779b97f4a7c15) + p->key;

	h = (h ^ h >> 29) * UINT64_C(0xbf58476d1ce4e5b9) + p->call * 2 +
	    p->branch;
	h = (h ^ h >> 32) * UINT64_C(0x94d049bb133111eb);
	return h ^ h >> 29;
}

static bool
is_before(const struct trials *a, size_t x, size_t y)
{
	const struct trial *t = &a->all[x], *u = &a->all[y];

	if (t->explained_n != u->explained_n)
		return t->explained_n > u->explained_n;
	return t->n != u->n ? t->n < u->n : x < y;
}

static int
push_trial(struct trials *a, const struct trial *t)
{
	size_t i, up;
	int err;

	for (i = 0; i < a->all_n; i++)
		if (a->all[i].hash == t->hash)
			return 0;
	if (a->all_n == TRIALS_MAX) {
		a->is_full = true;
		return 0;
	}
	err = membudget_reserve(
	    a->r->budget, &a->all, a->all_n, &a->all_cap, sizeof(*a->all));
	if (err == 0)
		err = membudget_reserve(a->r->budget, &a->heap, a->heap_n,
		    &a->heap_cap, sizeof(*a->heap));
	if (err < 0)
		return err;
	a->all[a->all_n] = *t;
	for (i = a->heap_n++; i > 0; i = up) {
		up = (i - 1) / 2;
		if (!is_before(a, a->all_n, a->heap[up]))
			break;
		a->heap[i] = a->heap[up];
	}
	a->heap[i] = a->all_n++;
	return 0;
}

static size_t
pop_trial(struct trials *a)
{
	size_t best = a->heap[0], last = a->heap[--a->heap_n], i = 0, down;

	for (; i * 2 + 1 < a->heap_n; i = down) {
		down = i * 2 + 1;
		if (down + 1 < a->heap_n &&
		    is_before(a, a->heap[down + 1], a->heap[down]))
			down++;
		if (!is_before(a, a->heap[down], last))
			break;
		a->heap[i] = a->heap[down];
	}
	a->heap[i] = last;
	return best;
}

static bool
has_key(const struct replay *r, size_t call, uint32_t key)
{
	const struct call *c = &r->h->calls[call];
	uint32_t i;

	for (i = 0; i < c->parts_n; i++)
		if (r->h->parts[c->parts + i].key == key)
			return true;
	return false;
}

/*
 * Return true if the call is part of the reported violation, or uses a key that
 * is involved in the violation.
 */
static bool
is_related(const struct replay *r, size_t call)
{
	const struct callcheck_result *res = r->res;
	const struct call *c;
	size_t i;
	uint32_t k;

	if (call == CALL_NONE)
		return false;
	if (res->key != HISTORY_NULL && has_key(r, call, res->key))
		return true;
	for (i = 0; i < res->window_n; i++) {
		c = &r->h->calls[res->window[i]];
		if (res->window[i] == call)
			return true;
		for (k = 0; k < c->parts_n && res->key == HISTORY_NULL; k++)
			if (has_key(r, call, r->h->parts[c->parts + k].key))
				return true;
	}
	return false;
}

/*
 * Queue a new replay (a trial) for each alternative assumption that the last
 * replay found.  `parent` is the trial of the last replay.
 */
static int
push_alternatives(struct trials *a, size_t parent)
{
	const struct replay *r = a->r;
	struct trial t = {.explained_n = r->explained_n,
	    .parent = parent,
	    .n = a->all[parent].n + 1};
	const struct alternative *o;
	size_t i;
	int err = 0;

	for (i = r->alternatives_n; i > 0 && err == 0; i--) {
		o = &r->alternatives[i - 1];
		if (!is_related(r, o->selected) &&
		    (o->is_truncated || !is_related(r, o->pin.call)))
			continue;
		if (o->is_truncated || t.n > PINS_MAX) {
			a->is_full = true;
			continue;
		}
		t.pin = o->pin;
		t.hash = a->all[parent].hash + hash_pin(&o->pin);
		err = push_trial(a, &t);
	}
	return err;
}

static int
run_trial(struct trials *a, size_t trial)
{
	struct replay *r = a->r;
	const struct trial *t = &a->all[trial];

	for (r->pins_n = 0; t->n > 0; t = &a->all[t->parent])
		r->pins[r->pins_n++] = t->pin;
	return replay_run(r);
}

static int
run_trials(struct trials *a, struct callcheck_result *found)
{
	uint64_t explained_n = a->r->explained_n;
	uint64_t work = WORK_MIN + a->r->steps_n * WORK_EACH;
	int err = push_trial(a, &(struct trial){0});
	size_t trial;

	while (err == 0 && a->heap_n > 0 && work > 0) {
		trial = pop_trial(a);
		err = run_trial(a, trial);
		work -= work > a->r->explained_n ? a->r->explained_n + 1 : work;
		if (err <= 0 || a->r->res->verdict != LINCHECK_VIOLATION)
			return err;
		if (a->r->explained_n > explained_n) {
			explained_n = a->r->explained_n;
			*found = *a->r->res;
		}
		err = push_alternatives(a, trial);
	}
	*a->r->res = *found;
	if (a->heap_n > 0 || a->is_full) {
		a->r->res->verdict = LINCHECK_UNDECIDED;
		a->r->res->limit = LINCHECK_CONFIGS;
	}
	return err < 0 ? err : 1;
}

int
replay_try_alternatives(struct replay *r)
{
	struct callcheck_result found = *r->res;
	struct trials a = {.r = r};
	int err;

	r->lists_alternatives = true;
	err = run_trials(&a, &found);
	membudget_free(r->budget, a.all, a.all_cap * sizeof(*a.all));
	membudget_free(r->budget, a.heap, a.heap_cap * sizeof(*a.heap));
	return err;
}
