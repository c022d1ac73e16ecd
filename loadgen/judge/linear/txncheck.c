/*
 * txncheck.c - check whether transactions on several registers are strictly
 * serializable.
 */
#include "loadgen/judge/linear/txncheck.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/compare.h"

#define EXPIRED_EVERY 4096u /* configurations between calls of expired_cb() */
#define SET_MIN 64u
/* The unknown initial value of a register. */
#define ANY (HISTORY_NULL - 1)

/* The call or the return of an operation. */
struct txn_event {
	uint64_t event;
	uint32_t op;
	bool is_return;
};

/*
 * A set of configurations.  Each configuration consists of the values of all
 * registers and one bit for each open operation.  The bit is 1 if the operation
 * has taken effect.
 */
struct set {
	uint32_t *words; /* n * width elements */
	uint32_t n, cap;
	uint32_t *slots; /* hash table: index + 1; 0: free */
	uint32_t slots_n;
};

struct search {
	const struct history *h;
	const struct lincheck_opts *opts;
	struct lincheck_result *res;
	struct txn_event *events;
	size_t events_n;
	uint32_t *slot; /* indexed by operation: its bit while it is open */
	uint32_t *open; /* operations that are currently open */
	/* indexed by register: index + 1 of the last completed operation that
	 * wrote the register */
	uint32_t *last_write;
	uint32_t *next; /* the configuration that is being created */
	uint32_t open_n, slots_n, registers, width;
	struct set now, candidates;
};

static bool
has_bit(const struct search *s, const uint32_t *config, uint32_t slot)
{
	return (config[s->registers + slot / 32] >> slot % 32 & 1) != 0;
}

static void
flip_bit(const struct search *s, uint32_t *config, uint32_t slot)
{
	config[s->registers + slot / 32] ^= UINT32_C(1) << slot % 32;
}

static uint32_t
hash_of(const uint32_t *words, uint32_t n)
{
	uint64_t x = 0;
	uint32_t i;

	for (i = 0; i < n; i++)
		x = (x ^ words[i]) * UINT64_C(0x9e3779b97f4a7c15) ^ x >> 29;
	return (uint32_t)(x >> 32);
}

static void
set_release(const struct search *s, struct set *set)
{
	size_t one = s->width * sizeof(*set->words);

	membudget_free(s->h->budget, set->words, set->cap * one);
	membudget_free(
	    s->h->budget, set->slots, set->slots_n * sizeof(*set->slots));
	memset(set, 0, sizeof(*set));
}

static void
set_clear(struct set *set)
{
	set->n = 0;
	if (set->slots_n > 0)
		memset(set->slots, 0, set->slots_n * sizeof(*set->slots));
}

/*
 * Return the slot of a configuration, or a free slot for a new configuration.
 */
static uint32_t *
set_probe(const struct search *s, const struct set *set, const uint32_t *config)
{
	size_t len = s->width * sizeof(*config);
	uint32_t at = hash_of(config, s->width), n;

	for (;; at++) {
		at &= set->slots_n - 1;
		n = set->slots[at];
		if (n == 0 || memcmp(set->words + (size_t)(n - 1) * s->width,
				  config, len) == 0)
			return &set->slots[at];
	}
}

static int
set_grow(const struct search *s, struct set *set)
{
	uint32_t cap = set->cap != 0 ? set->cap * 2 : SET_MIN, i, *words;
	size_t one = s->width * sizeof(*words);
	struct set big = {NULL, set->n, cap, NULL, cap * 2};

	if (cap > UINT32_MAX / 4)
		return -ENOMEM;
	words =
	    membudget_grow(s->h->budget, set->words, set->cap * one, cap * one);
	if (words == NULL)
		return -ENOMEM;
	set->words = words;
	set->cap = cap;
	big.words = words;
	big.slots =
	    membudget_alloc(s->h->budget, big.slots_n * sizeof(*big.slots));
	if (big.slots == NULL)
		return -ENOMEM;
	for (i = 0; i < big.n; i++)
		*set_probe(s, &big, words + (size_t)i * s->width) = i + 1;
	membudget_free(
	    s->h->budget, set->slots, set->slots_n * sizeof(*set->slots));
	*set = big;
	return 0;
}

static int
set_add(const struct search *s, struct set *set, const uint32_t *config)
{
	uint32_t *slot;

	if (set->n == set->cap && set_grow(s, set) < 0)
		return -ENOMEM;
	slot = set_probe(s, set, config);
	if (*slot != 0)
		return 0;
	memcpy(set->words + (size_t)set->n * s->width, config,
	    s->width * sizeof(*config));
	*slot = ++set->n;
	return 0;
}

/*
 * Execute the transaction in the configuration s->next.  Return false if a
 * recorded read does not match the value in s->next.
 */
static bool
execute_txn(struct search *s, const struct history_op *op)
{
	const struct history_step *step = &s->h->steps[op->arg];
	uint32_t i, *value;

	for (i = 0; i < op->arg2; i++, step++) {
		value = &s->next[step->key];
		if (step->kind == HISTORY_STEP_UNKNOWN)
			continue;
		if (step->kind == HISTORY_STEP_READ && *value != ANY &&
		    *value != step->value)
			return false;
		*value = step->value;
	}
	return true;
}

/*
 * Try each pending operation on configuration i, and add the resulting
 * configurations.
 */
static int
add_next_configs(struct search *s, uint32_t i)
{
	size_t len = s->width * sizeof(*s->next);
	const uint32_t *config;
	uint32_t k, op;

	for (k = 0; k < s->open_n; k++) {
		op = s->open[k];
		config = s->candidates.words + (size_t)i * s->width;
		if (has_bit(s, config, s->slot[op]))
			continue;
		memcpy(s->next, config, len);
		if (!execute_txn(s, &s->h->ops[op]))
			continue;
		flip_bit(s, s->next, s->slot[op]);
		if (set_add(s, &s->candidates, s->next) < 0)
			return -ENOMEM;
	}
	return 0;
}

/*
 * Process the return of an operation: keep only configurations in which this
 * operation has taken effect.
 */
static enum lincheck_limit
pass_txn_return(struct search *s, uint32_t slot)
{
	struct set before = s->now;
	uint32_t i;

	s->now = s->candidates;
	s->candidates = before;
	set_clear(&s->now);
	for (i = 0; i < s->candidates.n; i++) {
		if (++s->res->configs % EXPIRED_EVERY == 0 &&
		    s->opts->expired_cb != NULL &&
		    s->opts->expired_cb(s->opts->expired_arg))
			return LINCHECK_TIME;
		if (s->opts->configs_max != 0 &&
		    s->res->configs > s->opts->configs_max)
			return LINCHECK_CONFIGS;
		memcpy(s->next, s->candidates.words + (size_t)i * s->width,
		    s->width * sizeof(*s->next));
		if (has_bit(s, s->next, slot)) {
			flip_bit(s, s->next, slot);
			if (set_add(s, &s->now, s->next) < 0)
				return LINCHECK_MEMORY;
		} else if (add_next_configs(s, i) < 0) {
			return LINCHECK_MEMORY;
		}
	}
	return LINCHECK_NO_LIMIT;
}

static int
compare_txn_events(const void *va, const void *vb)
{
	const struct txn_event *a = va, *b = vb;

	return (a->event > b->event) - (a->event < b->event);
}

static bool
has_write(const struct history *h, const struct history_op *op)
{
	uint32_t i;

	for (i = 0; i < op->arg2; i++)
		if (h->steps[op->arg + i].kind == HISTORY_STEP_WRITE)
			return true;
	return false;
}

static void
list_txn_events(struct search *s)
{
	const struct history_op *op;
	uint32_t i;

	for (i = 0; i < s->h->ops_n; i++) {
		op = &s->h->ops[i];
		if (op->result == HISTORY_FAIL ||
		    (op->result != HISTORY_OK && !has_write(s->h, op)))
			continue;
		s->events[s->events_n++] = (struct txn_event){op->call, i, 0};
		if (op->result == HISTORY_OK)
			s->events[s->events_n++] =
			    (struct txn_event){op->ret, i, 1};
	}
	if (s->events_n > 0)
		qsort(s->events, s->events_n, sizeof(*s->events),
		    compare_txn_events);
}

/*
 * Assign a bit to each operation, so that concurrent operations have different
 * bits.  s->open temporarily contains the free bits.
 */
static void
assign_slots(struct search *s)
{
	const struct txn_event *m = s->events;
	uint32_t free_n = 0;
	size_t i;

	for (i = 0; i < s->events_n; i++, m++) {
		if (m->is_return)
			s->open[free_n++] = s->slot[m->op];
		else if (free_n > 0)
			s->slot[m->op] = s->open[--free_n];
		else
			s->slot[m->op] = s->slots_n++;
	}
}

/*
 * Report a violation, and fill res->window with the operations involved.  If
 * memory runs out, leave the list empty.
 */
static void
set_violation(struct search *s, uint32_t culprit)
{
	const struct history_op *op = &s->h->ops[culprit];
	struct lincheck_result *res = s->res;
	size_t cap = s->open_n + (size_t)op->arg2, i, n = 0;
	uint32_t before;

	res->verdict = LINCHECK_VIOLATION;
	res->culprit = culprit;
	res->key = op->key;
	res->to = op->ret;
	res->window = membudget_alloc(s->h->budget, cap * sizeof(*res->window));
	if (res->window == NULL)
		return;
	res->window_cap = cap;
	for (i = 0; i < s->open_n; i++)
		res->window[n++] = s->open[i];
	for (i = 0; i < op->arg2; i++) {
		before = s->last_write[s->h->steps[op->arg + i].key];
		if (before != 0)
			res->window[n++] = before - 1;
	}
	qsort(res->window, n, sizeof(*res->window), compare_size);
	for (i = 0; i < n; i++)
		if (i == 0 || res->window[i] != res->window[i - 1])
			res->window[res->window_n++] = res->window[i];
}

static void
remove_open(struct search *s, uint32_t op)
{
	const struct history_op *o = &s->h->ops[op];
	uint32_t i;

	for (i = 0; i < s->open_n; i++)
		if (s->open[i] == op)
			s->open[i] = s->open[--s->open_n];
	for (i = 0; i < o->arg2; i++)
		if (s->h->steps[o->arg + i].kind == HISTORY_STEP_WRITE)
			s->last_write[s->h->steps[o->arg + i].key] = op + 1;
}

static enum lincheck_limit
search_txns(struct search *s)
{
	enum lincheck_limit limit;
	const struct txn_event *m;
	uint32_t i;

	for (i = 0; i < s->registers; i++)
		s->next[i] = s->opts->initial_any ? ANY : HISTORY_NULL;
	if (set_add(s, &s->now, s->next) < 0)
		return LINCHECK_MEMORY;
	for (m = s->events; m < s->events + s->events_n; m++) {
		if (!m->is_return) {
			s->open[s->open_n++] = m->op;
			continue;
		}
		limit = pass_txn_return(s, s->slot[m->op]);
		if (limit != LINCHECK_NO_LIMIT)
			return limit;
		if (s->now.n == 0) {
			set_violation(s, m->op);
			return LINCHECK_NO_LIMIT;
		}
		remove_open(s, m->op);
	}
	return LINCHECK_NO_LIMIT;
}

void
txncheck(const struct history *h, const struct lincheck_opts *opts,
    struct lincheck_result *res)
{
	size_t ops = h->ops_n + 1, keys = h->keys.items_n + 1;
	struct search s;

	memset(res, 0, sizeof(*res));
	memset(&s, 0, sizeof(s));
	s.h = h;
	s.opts = opts;
	s.res = res;
	s.registers = h->keys.items_n;
	res->ops = h->ops_n;
	res->keys = s.registers;
	res->limit = LINCHECK_MEMORY;
	s.events = membudget_alloc(h->budget, 2 * ops * sizeof(*s.events));
	s.slot = membudget_alloc(h->budget, ops * sizeof(*s.slot));
	s.open = membudget_alloc(h->budget, ops * sizeof(*s.open));
	s.last_write = membudget_alloc(h->budget, keys * sizeof(*s.last_write));
	if (s.events != NULL && s.slot != NULL && s.open != NULL &&
	    s.last_write != NULL && ops < UINT32_MAX / 4) {
		list_txn_events(&s);
		assign_slots(&s);
		s.width = s.registers + s.slots_n / 32 + 1;
		s.next = membudget_alloc(h->budget, s.width * sizeof(*s.next));
		if (s.next != NULL)
			res->limit = search_txns(&s);
	}
	if (res->limit != LINCHECK_NO_LIMIT) {
		res->verdict = LINCHECK_UNDECIDED;
		res->keys_undecided = res->keys;
	}
	set_release(&s, &s.now);
	set_release(&s, &s.candidates);
	membudget_free(h->budget, s.next, s.width * sizeof(*s.next));
	membudget_free(h->budget, s.last_write, keys * sizeof(*s.last_write));
	membudget_free(h->budget, s.open, ops * sizeof(*s.open));
	membudget_free(h->budget, s.slot, ops * sizeof(*s.slot));
	membudget_free(h->budget, s.events, 2 * ops * sizeof(*s.events));
}
