/*
 * conflict_reduce.c - find a minimal set of operations that show a violation.
 *
 * The reduction works on a copy of the key's operations.  To "relax" an
 * operation means to give it an unknown outcome.  A relaxed read proves
 * nothing, and a relaxed write can take effect at any later time, or never.
 * Relaxing only adds possible orders.  If the copy is still a violation, the
 * operations that are not relaxed contradict each other.
 *
 * The reduction relaxes large blocks first, and single operations last.
 */
#include <string.h>

#include "loadgen/judge/explain/conflict.h"
#include "loadgen/judge/linear/linmodel.h"

/* Maximum number of configurations for each search. */
#define TRIAL_CONFIGS UINT64_C(50000)
/* Maximum number of relaxed writes that a conflict shows as context. */
#define CONTEXT_MAX 4

struct reduction {
	struct conflict *c;
	const struct history *h;
	const struct lincheck_opts *opts;
	struct lin_range range;
	struct history copy; /* shares the values with h */
	size_t *origin;	     /* for each copied operation: its index in h */
	size_t *numbers;     /* their order, for lin_build() */
	size_t *kept;	     /* the copied operations that are not relaxed */
	size_t kept_n;
	bool is_undecided; /* a search has reached a limit */
};

static bool
is_expired(const struct reduction *r)
{
	return r->opts->expired_cb != NULL &&
	       r->opts->expired_cb(r->opts->expired_arg);
}

static bool
is_in_range(
    const struct reduction *r, const struct history_op *op, uint32_t key)
{
	return op->key == key && op->call <= r->range.to &&
	       (op->result == HISTORY_UNKNOWN || op->ret >= r->range.from);
}

static void
copy_ops(struct reduction *r, uint32_t key)
{
	size_t n = 0;

	for (size_t i = 0; i < r->h->ops_n; i++) {
		const struct history_op *op = &r->h->ops[i];

		if (!is_in_range(r, op, key))
			continue;
		if (op->result == HISTORY_OK && op->call >= r->range.from &&
		    op->ret <= r->range.to)
			r->kept[r->kept_n++] = n;
		r->copy.ops[n] = *op;
		r->origin[n] = i;
		r->numbers[n] = n;
		n++;
	}
}

static enum lin_answer
search_copy(struct reduction *r)
{
	struct lin_search s = {.configs_max = TRIAL_CONFIGS,
	    .expired_cb = r->opts->expired_cb,
	    .expired_arg = r->opts->expired_arg};
	enum lin_answer answer = LIN_OUT_OF_MEMORY;
	struct lin_problem p;

	if (lin_build(&p, &r->copy, r->numbers, r->copy.ops_n, &r->range) == 0)
		answer = lin_solve(&p, &s);
	lin_release(&p);
	r->is_undecided |= answer != LIN_YES && answer != LIN_NO;
	return answer;
}

/* Relax n operations of r->kept, unless the violation needs one of them. */
static bool
try_relax(struct reduction *r, size_t first, size_t n)
{
	struct history_op *op;
	size_t i;

	for (i = first; i < first + n; i++) {
		op = &r->copy.ops[r->kept[i]];
		/* A refused cas is known to have had no effect. */
		op->result =
		    history_is_refused(op) ? HISTORY_FAIL : HISTORY_UNKNOWN;
	}
	if (search_copy(r) == LIN_NO) {
		r->kept_n -= n;
		memmove(&r->kept[first], &r->kept[first + n],
		    (r->kept_n - first) * sizeof(*r->kept));
		return true;
	}
	for (i = first; i < first + n; i++)
		r->copy.ops[r->kept[i]].result = HISTORY_OK;
	return false;
}

/* Return true if all remaining operations are known to be necessary. */
static bool
relax_all(struct reduction *r)
{
	size_t size = r->kept_n, n;

	do {
		size = (size + 1) / 2;
		r->is_undecided = false;
		for (size_t i = 0; i < r->kept_n;) {
			if (is_expired(r))
				return false;
			n = r->kept_n - i < size ? r->kept_n - i : size;
			if (!try_relax(r, i, n))
				i += n;
		}
	} while (size > 1);
	return !r->is_undecided;
}

/* Return true if the write may have contributed to the value `seer` saw. */
static bool
may_contribute(const struct history *h, const struct history_op *write,
    const struct history_op *seer)
{
	uint32_t seen = seer->f == HISTORY_GET ? seer->out : seer->arg;
	uint32_t made = write->f == HISTORY_CAS	     ? write->arg2
			: write->f == HISTORY_DELETE ? HISTORY_NULL
						     : write->arg;
	const struct intern_item *v, *part;

	if (write->call > seer->ret ||
	    (seer->f != HISTORY_GET && seer->f != HISTORY_CAS))
		return false;
	if (write->f != HISTORY_APPEND || seen == HISTORY_NULL)
		return made == seen;
	v = &h->values.items[seen];
	part = &h->values.items[made];
	return part->len > 0 && part->len <= v->len &&
	       memmem(v->data, v->len, part->data, part->len) != NULL;
}

/*
 * Add the latest writes whose values the operations of the conflict saw.  From
 * the time before the range, add at most one write for each operation.
 */
static void
add_context(struct reduction *r, uint32_t key)
{
	const struct conflict parties = *r->c;
	bool has_source[CONFLICT_OPS_MAX] = {false};

	for (size_t i = r->h->ops_n; i-- > 0;) {
		const struct history_op *op = &r->h->ops[i];

		if (op->key != key || op->f == HISTORY_GET ||
		    history_is_refused(op))
			continue;
		if (r->c->ops_n == parties.ops_n + CONTEXT_MAX || is_expired(r))
			return;
		for (size_t k = 0; k < parties.ops_n; k++) {
			if ((has_source[k] && !is_in_range(r, op, key)) ||
			    !may_contribute(
				r->h, op, &r->h->ops[parties.ops[k].op]))
				continue;
			conflict_add(r->c, i, CONFLICT_CONTEXT);
			has_source[k] = true;
		}
	}
}

/* Return true if a second effect of the append would resolve the conflict. */
static bool
try_twice(struct reduction *r, const struct history_op *append)
{
	size_t n = r->copy.ops_n, at = 0;
	enum lin_answer answer;

	r->copy.ops[n] = *append;
	r->copy.ops[n].result = HISTORY_UNKNOWN;
	while (at < n && r->copy.ops[at].call < append->call)
		at++;
	for (size_t i = 0; i <= n; i++)
		r->numbers[i] = i == at ? n : i - (i > at);
	r->copy.ops_n++;
	answer = search_copy(r);
	r->copy.ops_n--;
	return answer == LIN_YES;
}

static void
find_double_append(struct reduction *r)
{
	for (size_t i = r->c->ops_n; i-- > 0 && !is_expired(r);) {
		const struct history_op *op = &r->h->ops[r->c->ops[i].op];

		if (op->f == HISTORY_APPEND && op->result != HISTORY_FAIL &&
		    try_twice(r, op)) {
			r->c->source = r->c->ops[i].op;
			return;
		}
	}
}

static void
reduce(struct reduction *r, uint32_t key)
{
	const struct history_op *ops = r->copy.ops;
	bool is_minimal;
	size_t last;

	copy_ops(r, key);
	is_minimal = relax_all(r);
	if (r->kept_n == 0)
		return;
	last = r->kept[0];
	for (size_t i = 0; i < r->kept_n; i++)
		if (ops[r->kept[i]].ret > ops[last].ret)
			last = r->kept[i];
	conflict_init(r->c, CONFLICT_GENERAL, r->origin[last]);
	r->c->is_unfinished = !is_minimal;
	for (size_t i = r->kept_n; i-- > 0;)
		conflict_add(r->c, r->origin[r->kept[i]], CONFLICT_PARTY);
	add_context(r, key);
	find_double_append(r);
}

void
conflict_reduce(struct conflict *c, const struct history *h,
    const struct lincheck_opts *opts, const struct lincheck_result *res)
{
	struct reduction r = {.c = c,
	    .h = h,
	    .opts = opts,
	    .copy = *h,
	    .range = {res->from, res->to, opts->initial_any || res->from > 0}};
	size_t n = 0;

	if (conflict_match(c, h, res->culprit, opts->initial_any))
		return;
	/* Use the whole window if the reduction fails. */
	conflict_init(c, CONFLICT_GENERAL, res->culprit);
	c->is_unfinished = true;
	for (size_t i = res->window_n; i-- > 0;)
		conflict_add(c, res->window[i], CONFLICT_PARTY);
	for (size_t i = 0; i < h->ops_n; i++)
		n += is_in_range(&r, &h->ops[i], res->key);
	r.copy.ops_n = n++; /* keep a spare slot for try_twice() */
	r.copy.ops = membudget_alloc(h->budget, n * sizeof(*h->ops));
	r.origin = membudget_alloc(h->budget, 3 * n * sizeof(size_t));
	if (r.copy.ops != NULL && r.origin != NULL) {
		r.numbers = r.origin + n;
		r.kept = r.numbers + n;
		reduce(&r, res->key);
	}
	c->assumes_absent = !r.range.initial_any && !c->is_unfinished;
	for (size_t i = 0; i < c->ops_n && c->is_unfinished; i++)
		if (c->ops[i].role == CONFLICT_CULPRIT)
			c->ops[i].role = CONFLICT_PARTY;
	membudget_free(h->budget, r.origin, 3 * n * sizeof(size_t));
	membudget_free(h->budget, r.copy.ops, n * sizeof(*h->ops));
}
