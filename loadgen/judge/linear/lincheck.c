/*
 * lincheck.c - check whether a history is linearizable, and find the operations
 * that show a violation.
 *
 * Each key is checked separately, starting with the keys that have the fewest
 * operations.
 */
#include "loadgen/judge/linear/lincheck.h"

#include "loadgen/judge/linear/linmodel.h"
#include "raftctl/lib/base/compare.h"

#include <stdlib.h>
#include <string.h>

/*
 * Maximum number of configurations to try for each key in the first round.
 * Each further round multiplies this limit by ROUND_FACTOR.  A key that needs a
 * long search therefore does not delay the check of the other keys.
 */
#define ROUND_CONFIGS UINT64_C(10000)
#define ROUND_FACTOR 8
/*
 * The window is the range of events that shows a violation.  Each attempt to
 * shrink the window tries at most this many configurations.  An attempt that
 * reaches this limit leaves the window unchanged.
 */
#define WINDOW_CONFIGS UINT64_C(200000)

struct part {
	uint32_t key;
	size_t first, n; /* range in lincheck.numbers */
	bool is_open;
};

struct lincheck {
	const struct history *h;
	const struct lincheck_opts *opts;
	struct lincheck_result *res;
	/* indexes of operations, sorted by key and then by invocation */
	size_t *numbers;
	struct part *parts;
	size_t parts_n, open_n;
	/* events of one key, while its window is determined */
	uint64_t *events;
	size_t events_n, events_cap;
};

const char *
lincheck_verdict_name(enum lincheck_verdict verdict)
{
	static const char *const names[] = {"ok", "violation", "undecided"};

	return names[verdict];
}

void
lincheck_release(const struct history *h, struct lincheck_result *res)
{
	membudget_free(
	    h->budget, res->window, res->window_cap * sizeof(*res->window));
	res->window = NULL;
	res->window_n = res->window_cap = 0;
}

static int
compare_parts(const void *va, const void *vb)
{
	const struct part *a = va, *b = vb;

	if (a->n != b->n)
		return a->n < b->n ? -1 : 1;
	return (a->key > b->key) - (a->key < b->key);
}

static bool
split_by_key(struct lincheck *j)
{
	const struct history *h = j->h;
	size_t i, sum = 0;
	struct part *part;

	j->parts_n = h->keys.items_n;
	j->parts = membudget_alloc(h->budget, j->parts_n * sizeof(*j->parts));
	j->numbers = membudget_alloc(h->budget, h->ops_n * sizeof(*j->numbers));
	if (j->parts == NULL || j->numbers == NULL)
		return false;
	for (i = 0; i < h->ops_n; i++)
		j->parts[h->ops[i].key].n++;
	for (i = 0; i < j->parts_n; i++) {
		part = &j->parts[i];
		part->key = (uint32_t)i;
		part->is_open = true;
		part->first = sum;
		sum += part->n;
		part->n = 0;
	}
	for (i = 0; i < h->ops_n; i++) {
		part = &j->parts[h->ops[i].key];
		j->numbers[part->first + part->n++] = i;
	}
	if (j->parts_n > 0)
		qsort(j->parts, j->parts_n, sizeof(*j->parts), compare_parts);
	j->open_n = j->parts_n;
	return true;
}

static enum lin_answer
search_part(struct lincheck *j, const struct part *part,
    const struct lin_range *range, uint64_t configs_max)
{
	struct lin_search s;
	struct lin_problem p;
	enum lin_answer answer = LIN_OUT_OF_MEMORY;

	memset(&s, 0, sizeof(s));
	s.configs_max = configs_max;
	s.expired_cb = j->opts->expired_cb;
	s.expired_arg = j->opts->expired_arg;
	if (lin_build(&p, j->h, j->numbers + part->first, part->n, range) == 0)
		answer = lin_solve(&p, &s);
	lin_release(&p);
	j->res->configs += s.configs;
	return answer;
}

static bool
is_expired(const struct lincheck *j)
{
	return j->opts->expired_cb != NULL &&
	       j->opts->expired_cb(j->opts->expired_arg);
}

static bool
is_violation(struct lincheck *j, const struct part *part, uint64_t from,
    uint64_t to, bool initial_any)
{
	struct lin_range range = {from, to, initial_any};
	uint64_t max = j->opts->configs_max;

	if (max == 0 || max > WINDOW_CONFIGS)
		max = WINDOW_CONFIGS;
	return search_part(j, part, &range, max) == LIN_NO;
}

/*
 * List the events of all operations with known outcome on this key.  If
 * with_calls is false, list only the completions.
 */
static void
list_events(
    struct lincheck *j, const struct part *part, uint64_t to, bool with_calls)
{
	const struct history_op *op;
	size_t i;

	j->events_n = 0;
	for (i = 0; i < part->n; i++) {
		op = &j->h->ops[j->numbers[part->first + i]];
		if (op->result != HISTORY_OK || op->call > to)
			continue;
		if (op->ret <= to)
			j->events[j->events_n++] = op->ret;
		if (with_calls)
			j->events[j->events_n++] = op->call;
	}
	qsort(j->events, j->events_n, sizeof(*j->events), compare_u64);
}

/*
 * Find the shortest range of events that cannot be explained.  The range ends
 * at the first completion that no order of the operations can explain.  The
 * range starts at the latest event from which no initial value of the key can
 * explain the range.
 *
 * A binary search finds both events, because additional events only add
 * constraints.  If out of memory, the range is the whole history of the key.
 * At the time limit, the search ends with a longer range.
 */
static void
find_window(struct lincheck *j, const struct part *part)
{
	struct lincheck_result *res = j->res;
	bool any = j->opts->initial_any;
	size_t lo, hi, mid;

	res->from = 0;
	res->to = j->h->events;
	j->events_cap = part->n * 2;
	j->events =
	    membudget_alloc(j->h->budget, j->events_cap * sizeof(*j->events));
	if (j->events == NULL)
		return;
	list_events(j, part, res->to, false);
	for (lo = 0, hi = j->events_n; lo < hi && !is_expired(j);) {
		mid = lo + (hi - lo) / 2;
		if (is_violation(j, part, 0, j->events[mid], any)) {
			res->to = j->events[mid];
			hi = mid;
		} else {
			lo = mid + 1;
		}
	}
	list_events(j, part, res->to, true);
	for (lo = 0, hi = j->events_n; lo < hi && !is_expired(j);) {
		mid = lo + (hi - lo) / 2;
		if (is_violation(j, part, j->events[mid], res->to, true)) {
			res->from = j->events[mid];
			lo = mid + 1;
		} else {
			hi = mid;
		}
	}
	membudget_free(
	    j->h->budget, j->events, j->events_cap * sizeof(*j->events));
}

static bool
is_read_only(const struct history_op *op)
{
	return op->f == HISTORY_GET || history_is_refused(op);
}

/*
 * Return true if the operation is relevant to the events from res->from to
 * res->to.
 */
static bool
is_in_window(const struct lincheck_result *res, const struct history_op *op)
{
	if (op->result == HISTORY_FAIL || op->call > res->to)
		return false;
	if (op->result == HISTORY_UNKNOWN)
		return op->call >= res->from && !is_read_only(op);
	if (op->ret < res->from)
		return false;
	return (op->call >= res->from && op->ret <= res->to) ||
	       !is_read_only(op);
}

/*
 * List the values that the operations in res->window saw.  Sort the values, and
 * return their count.
 */
static size_t
list_values_seen(const struct lincheck *j, uint32_t *values)
{
	const struct lincheck_result *res = j->res;
	const struct history_op *o;
	size_t i, n = 0;

	for (i = 0; i < res->window_n; i++) {
		o = &j->h->ops[res->window[i]];
		if (o->result == HISTORY_OK && o->f == HISTORY_GET)
			values[n++] = o->out;
		else if (o->result == HISTORY_OK && o->f == HISTORY_CAS)
			values[n++] = o->arg;
	}
	if (n > 0)
		qsort(values, n, sizeof(*values), compare_u32);
	return n;
}

/*
 * Return true if the operation has an unknown outcome and writes one of the n
 * `values`.  Such an operation can take effect long after its invocation.
 */
static bool
may_be_delayed(const struct history_op *op, const uint32_t *values, size_t n)
{
	const uint32_t *value = op->f == HISTORY_PUT ? &op->arg : &op->arg2;

	return op->result == HISTORY_UNKNOWN && op->f != HISTORY_GET &&
	       op->f != HISTORY_APPEND && n > 0 &&
	       bsearch(value, values, n, sizeof(*values), compare_u32) != NULL;
}

/*
 * Extend res->window, the list of operations that show the violation.  Add the
 * operations that were invoked earlier, but could have taken effect in the
 * window.  If memory runs out, add nothing.  Return the new size of the window.
 */
static size_t
add_delayed_ops(struct lincheck *j, const size_t *numbers, size_t numbers_n)
{
	struct lincheck_result *res = j->res;
	size_t len = res->window_n * sizeof(uint32_t), i, n = res->window_n,
	       seen_n;
	uint32_t *seen = membudget_alloc(j->h->budget, len);
	const struct history_op *op;

	if (seen == NULL)
		return n;
	seen_n = list_values_seen(j, seen);
	for (i = 0; i < numbers_n; i++) {
		op = &j->h->ops[numbers[i]];
		if (op->call >= res->from)
			break;
		if (may_be_delayed(op, seen, seen_n))
			res->window[n++] = numbers[i];
	}
	membudget_free(j->h->budget, seen, len);
	return n;
}

static void
fill_window(struct lincheck *j, const struct part *part)
{
	struct lincheck_result *res = j->res;
	const size_t *numbers = j->numbers + part->first;
	size_t i;

	res->key = part->key;
	res->culprit = numbers[part->n - 1];
	for (i = 0; i < part->n; i++)
		if (j->h->ops[numbers[i]].ret == res->to)
			res->culprit = numbers[i];
	res->window =
	    membudget_alloc(j->h->budget, part->n * sizeof(*res->window));
	if (res->window == NULL)
		return;
	res->window_cap = part->n;
	for (i = 0; i < part->n; i++)
		if (is_in_window(res, &j->h->ops[numbers[i]]))
			res->window[res->window_n++] = numbers[i];
	res->window_n = add_delayed_ops(j, numbers, part->n);
	qsort(res->window, res->window_n, sizeof(*res->window), compare_size);
}

static void
set_undecided(struct lincheck_result *res, enum lincheck_limit limit)
{
	res->verdict = LINCHECK_UNDECIDED;
	if (res->limit == LINCHECK_NO_LIMIT)
		res->limit = limit;
}

/*
 * Check one key, trying at most `configs_max` configurations.  Return false if
 * the whole check must stop, after a violation or a timeout.
 */
static bool
check_key(struct lincheck *j, struct part *part, uint64_t configs_max)
{
	struct lin_range range = {0, HISTORY_NEVER - 1, j->opts->initial_any};
	struct lincheck_result *res = j->res;

	switch (search_part(j, part, &range, configs_max)) {
	case LIN_YES:
		part->is_open = false;
		j->open_n--;
		return true;
	case LIN_NO:
		res->verdict = LINCHECK_VIOLATION;
		res->limit = LINCHECK_NO_LIMIT;
		find_window(j, part);
		fill_window(j, part);
		return false;
	case LIN_OUT_OF_CONFIGS:
		return true;
	case LIN_OUT_OF_MEMORY:
		/* Do not check this key again, because further rounds need even
		 * more memory.  Continue with the other keys, which may need
		 * less. */
		set_undecided(res, LINCHECK_MEMORY);
		res->keys_undecided++;
		part->is_open = false;
		j->open_n--;
		return true;
	case LIN_EXPIRED:
		break;
	}
	set_undecided(res, LINCHECK_TIME);
	return false;
}

static void
check_rounds(struct lincheck *j)
{
	struct lincheck_result *res = j->res;
	uint64_t round = ROUND_CONFIGS, total = j->opts->configs_max, max;
	size_t i;

	for (; j->open_n > 0; round *= ROUND_FACTOR) {
		for (i = 0; i < j->parts_n; i++) {
			if (!j->parts[i].is_open)
				continue;
			max = round;
			if (total != 0 && total - res->configs < max)
				max = total - res->configs;
			if (!check_key(j, &j->parts[i], max))
				return;
			if (total != 0 && res->configs >= total &&
			    j->open_n > 0) {
				set_undecided(res, LINCHECK_CONFIGS);
				return;
			}
		}
	}
}

void
lincheck(const struct history *h, const struct lincheck_opts *opts,
    struct lincheck_result *res)
{
	struct lincheck j;

	memset(res, 0, sizeof(*res));
	memset(&j, 0, sizeof(j));
	j.h = h;
	j.opts = opts;
	j.res = res;
	res->ops = h->ops_n;
	res->keys = h->keys.items_n;
	if (split_by_key(&j)) {
		check_rounds(&j);
	} else {
		set_undecided(res, LINCHECK_MEMORY);
		j.open_n = res->keys;
	}
	if (res->verdict == LINCHECK_UNDECIDED)
		res->keys_undecided += j.open_n;
	membudget_free(h->budget, j.numbers, h->ops_n * sizeof(*j.numbers));
	membudget_free(h->budget, j.parts, j.parts_n * sizeof(*j.parts));
}
