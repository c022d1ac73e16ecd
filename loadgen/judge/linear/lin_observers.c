/*
 * lin_observers.c - find the operations that saw a value.  linmodel.h explains
 * states, targets and junk.
 *
 * For each operation with unknown outcome, find the last event that can depend
 * on whether the operation took effect.  The event found may be later than
 * necessary, but is never too early.
 *
 * The analysis relies mostly on values that are created only once.  If only one
 * operation can create a prefix of a value, the key has this prefix during a
 * single interval.
 */
#include "loadgen/judge/linear/linbuild.h"
#include "raftctl/lib/base/compare.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

/*
 * Search the targets for appended values only if the total length of all
 * targets is at most this many bytes.  Otherwise assume that each target can
 * contain each appended value.
 */
#define SCAN_BYTES_MAX (UINT64_C(64) * 1024 * 1024)
/*
 * Maximum number of different lengths of appended values to scan for.  There is
 * a limit because each length needs a separate scan of the targets.
 */
#define LENGTHS_MAX 16
/*
 * Examine at most this many operations to prove that a value was replaced.
 */
#define ENDS_MAX 64
/*
 * CAS operations with unknown outcome can form a chain, in which each operation
 * expects the value that the previous operation created.  Follow these chains
 * for at most this many rounds.  If that is not enough, treat the CAS
 * operations as relevant until the end of the history.
 */
#define CHAIN_ROUNDS_MAX 32

static const struct intern_item *
target_item(const struct lin_builder *b, uint32_t rank)
{
	return &b->p->h->values.items[b->p->targets[rank]];
}

/* --- operations that saw a target --- */

static void
find_observers(struct lin_builder *b)
{
	const struct lin_raw *r;
	struct lin_observation *s;
	uint32_t i;

	for (i = 0; i <= b->p->targets_n; i++)
		b->observations[i].first = b->observations[i].over =
		    HISTORY_NEVER;
	for (i = 0; i < b->raws_n; i++) {
		r = &b->raws[i];
		if (r->is_unknown || r->e.sees == LIN_NONE)
			continue;
		s = &b->observations[r->e.sees];
		if (r->e.kind == LIN_NREAD) {
			b->p->has_nread = true;
			s->last_nread = max_u64(s->last_nread, r->ret);
			b->last_nread_any = max_u64(b->last_nread_any, r->ret);
			continue;
		}
		s->first = min_u64(s->first, r->ret);
		s->last = max_u64(s->last, r->ret);
		b->last_seen_any = max_u64(b->last_seen_any, r->ret);
	}
}

static uint32_t
shared_bytes(const struct intern_item *a, const struct intern_item *b)
{
	uint32_t n = a->len < b->len ? a->len : b->len, i = 0;

	while (i + 64 <= n && memcmp(a->data + i, b->data + i, 64) == 0)
		i += 64;
	while (i < n && a->data[i] == b->data[i])
		i++;
	return i;
}

/*
 * Find the shared prefixes of neighboring targets.  The sorted targets form a
 * trie.  For each target, set the field `next` to the first target after its
 * subtree.
 */
static void
find_shared_prefixes(struct lin_builder *b)
{
	struct lin_observation *s;
	uint32_t i, t, n = b->p->targets_n;

	for (i = n; i-- > 0;) {
		s = &b->observations[i];
		s->lcp =
		    b->by_bytes && i > 0
			? shared_bytes(target_item(b, i - 1), target_item(b, i))
			: 0;
		s->nread_shared = s->last_nread;
		for (t = i + 1;
		     b->by_bytes && t < n && b->observations[t].lcp > s->lcp;
		     t = b->observations[t].next) {
			s->nread_shared = max_u64(
			    s->nread_shared, b->observations[t].nread_shared);
		}
		s->next = t;
	}
}

/*
 * For each observed value in p->targets, count the operations that can create a
 * prefix of that value.
 */
static void
count_starters(struct lin_builder *b)
{
	const struct lin_problem *p = b->p;
	const struct lin_effect *e;
	uint32_t i, lo, hi, mid, rank;
	uint64_t state;

	for (i = 0; i < b->raws_n; i++) {
		e = &b->raws[i].e;
		if (e->kind == LIN_READ || e->kind == LIN_NREAD)
			continue;
		state = e->kind == LIN_APPEND
			    ? lin_append(p, LIN_ABSENT, e->operand)
			    : e->post;
		if (state >= LIN_ANY)
			continue;
		rank = (uint32_t)(state >> 32);
		lo = rank + 1;
		hi = b->by_bytes ? p->targets_n : lo;
		while (lo < hi) {
			mid = lo + (hi - lo) / 2;
			if (lin_begins(p, state, mid))
				lo = mid + 1;
			else
				hi = mid;
		}
		b->observations[rank].starters++;
		if (lo < p->targets_n)
			b->observations[lo].starters--;
	}
	for (i = 1; i < p->targets_n; i++)
		b->observations[i].starters += b->observations[i - 1].starters;
}

static bool
is_made_once(const struct lin_builder *b, uint32_t target)
{
	return target < b->p->targets_n && b->p->initial != LIN_ANY &&
	       b->observations[target].starters <= 1;
}

/* --- appended values in targets --- */

struct lin_operand *
lin_find_operand(const struct lin_builder *b, uint32_t value)
{
	/* compare_u32() compares `value`, the first member of struct
	 * lin_operand. */
	return bsearch(&value, b->operands, b->operands_n, sizeof(*b->operands),
	    compare_u32);
}

static int
list_operands(struct lin_builder *b)
{
	uint32_t *values, i, n = 0;

	values = lin_alloc(b->p, b->raws_n, sizeof(*values));
	if (values == NULL)
		return -ENOMEM;
	for (i = 0; i < b->raws_n; i++)
		if (b->raws[i].e.kind == LIN_APPEND)
			values[n++] = b->raws[i].e.operand;
	qsort(values, n, sizeof(*values), compare_u32);
	b->operands = lin_alloc(b->p, n, sizeof(*b->operands));
	if (b->operands == NULL)
		return -ENOMEM;
	for (i = 0; i < n; i++)
		if (i == 0 || values[i] != values[i - 1])
			b->operands[b->operands_n++].value = values[i];
	return 0;
}

struct scan {
	struct lin_builder *b;
	uint32_t *slots; /* hash table by bytes: index of the operand + 1 */
	uint32_t slots_n;
	uint32_t lengths[LENGTHS_MAX];
	uint32_t lengths_n;
};

static const struct intern_item *
operand_item(const struct lin_builder *b, uint32_t i)
{
	return &b->p->h->values.items[b->operands[i].value];
}

static void
mark_everywhere(struct lin_builder *b, struct lin_operand *o)
{
	o->is_contained = true;
	o->last_seen = b->last_seen_any;
	o->last_nread = b->last_nread_any;
}

static int
scan_start(struct scan *s)
{
	struct lin_builder *b = s->b;
	uint32_t i, k, at;
	uint32_t len;

	for (s->slots_n = 16; s->slots_n < b->operands_n * 2;)
		s->slots_n *= 2;
	s->slots = lin_alloc(b->p, s->slots_n, sizeof(*s->slots));
	if (s->slots == NULL)
		return -ENOMEM;
	for (i = 0; i < b->operands_n; i++) {
		len = operand_item(b, i)->len;
		for (k = 0; k < s->lengths_n && s->lengths[k] != len; k++)
			;
		if (len == 0 || k == LENGTHS_MAX) {
			mark_everywhere(b, &b->operands[i]);
			continue;
		}
		if (k == s->lengths_n)
			s->lengths[s->lengths_n++] = len;
		at = (uint32_t)XXH3_64bits(operand_item(b, i)->data, len);
		for (at &= s->slots_n - 1; s->slots[at] != 0;
		     at = (at + 1) & (s->slots_n - 1))
			;
		s->slots[at] = i + 1;
	}
	return 0;
}

static void
record_match(const struct scan *s, struct lin_operand *o, uint32_t rank)
{
	const struct lin_builder *b = s->b;
	const struct lin_observation *t = &b->observations[rank];
	uint64_t seen = b->last_seen_any;

	/* If the target is created only once, it is complete when an operation
	 * first sees it.  Later appends therefore cannot be part of the
	 * target. */
	if (is_made_once(b, rank) && t->first != HISTORY_NEVER)
		seen = t->first;
	o->is_contained = true;
	o->last_seen = max_u64(o->last_seen, seen);
	o->last_nread = max_u64(o->last_nread, t->nread_shared);
}

/*
 * Find the appended values of length `len` that occur in the observed value
 * p->targets[rank].  Skip the prefix that this value shares with the previous
 * target.
 */
static void
scan_target(const struct scan *s, uint32_t rank, uint32_t len)
{
	const struct intern_item *t = target_item(s->b, rank), *o;
	uint32_t lcp = s->b->observations[rank].lcp, i, at;

	for (i = lcp >= len ? lcp - len + 1 : 0; i + len <= t->len; i++) {
		at = (uint32_t)XXH3_64bits(t->data + i, len);
		for (at &= s->slots_n - 1; s->slots[at] != 0;
		     at = (at + 1) & (s->slots_n - 1)) {
			o = operand_item(s->b, s->slots[at] - 1);
			if (o->len == len &&
			    memcmp(o->data, t->data + i, len) == 0) {
				record_match(
				    s, &s->b->operands[s->slots[at] - 1], rank);
				break;
			}
		}
	}
}

static int
scan_targets(struct lin_builder *b)
{
	struct scan s;
	uint64_t bytes = 0;
	uint32_t i, k;

	memset(&s, 0, sizeof(s));
	s.b = b;
	for (i = 0; i < b->p->targets_n; i++)
		bytes += target_item(b, i)->len - b->observations[i].lcp;
	if (bytes > SCAN_BYTES_MAX) {
		for (i = 0; i < b->operands_n; i++)
			mark_everywhere(b, &b->operands[i]);
		return 0;
	}
	if (scan_start(&s) < 0)
		return -ENOMEM;
	for (i = 0; i < b->p->targets_n; i++)
		for (k = 0; k < s.lengths_n; k++)
			scan_target(&s, i, s.lengths[k]);
	return 0;
}

int
lin_find_observations(struct lin_builder *b)
{
	b->observations =
	    lin_alloc(b->p, b->p->targets_n + 1, sizeof(*b->observations));
	if (b->observations == NULL)
		return -ENOMEM;
	find_observers(b);
	find_shared_prefixes(b);
	count_starters(b);
	if (!b->by_bytes)
		return 0;
	if (list_operands(b) < 0)
		return -ENOMEM;
	return scan_targets(b);
}

/* --- end of a value --- */

/*
 * Return true if the effect `e` proves that the key's value differed from
 * `target` at some time during the operation.
 */
static bool
excludes(const struct lin_effect *e, uint32_t target)
{
	switch (e->kind) {
	case LIN_READ:
		return e->sees != target;
	case LIN_NREAD:
		return e->sees == target;
	case LIN_SET:
		return e->makes != target;
	case LIN_CAS:
		return true;
	case LIN_APPEND:
		break;
	}
	return false;
}

/*
 * For each value that is created only once, find an event by which the value
 * has certainly been replaced.  This event is the return of a later operation
 * that found or created a different value.  That operation must have a known
 * outcome, and must have begun after the value was created.
 */
static int
find_value_ends(struct lin_builder *b)
{
	struct lin_problem *p = b->p;
	const struct lin_raw *r;
	uint32_t *certain, n = 0, i, t, lo, hi, mid;
	uint64_t *known;

	certain = lin_alloc(p, b->raws_n, sizeof(*certain));
	known = lin_alloc(p, p->targets_n + 1, sizeof(*known));
	if (certain == NULL || known == NULL)
		return -ENOMEM;
	for (t = 0; t <= p->targets_n; t++)
		known[t] = b->observations[t].first;
	for (i = 0; i < b->raws_n; i++) {
		r = &b->raws[i];
		if (r->is_unknown)
			continue;
		certain[n++] = i;
		if (r->e.makes != LIN_NONE)
			known[r->e.makes] = min_u64(known[r->e.makes], r->ret);
	}
	for (t = 0; t < p->targets_n; t++) {
		if (!is_made_once(b, t) || known[t] == HISTORY_NEVER)
			continue;
		for (lo = 0, hi = n; lo < hi;) {
			mid = lo + (hi - lo) / 2;
			if (b->raws[certain[mid]].call <= known[t])
				lo = mid + 1;
			else
				hi = mid;
		}
		for (i = lo; i < n && i < lo + ENDS_MAX; i++) {
			r = &b->raws[certain[i]];
			if (excludes(&r->e, t)) {
				b->observations[t].over = r->ret;
				break;
			}
		}
	}
	return 0;
}

/*
 * Return the last completion event of any operation that could observe `state`.
 * Include operations that observed a longer value that begins with `state`.
 */
static uint64_t
last_observation(const struct lin_builder *b, uint64_t state)
{
	const struct lin_problem *p = b->p;
	uint64_t last = 0;
	uint32_t t;

	if (state == LIN_JUNK)
		return 0;
	if (state == LIN_ABSENT) {
		if (p->has_append)
			return max_u64(b->last_seen_any, b->last_nread_any);
		t = p->targets_n;
		return max_u64(
		    b->observations[t].last, b->observations[t].last_nread);
	}
	for (t = (uint32_t)(state >> 32);
	     t < p->targets_n && lin_begins(p, state, t); t++) {
		last = max_u64(last, b->observations[t].last);
		last = max_u64(last, b->observations[t].last_nread);
		if (!p->has_append)
			break;
	}
	return last;
}

uint64_t
lin_last_effect(
    const struct lin_builder *b, const struct lin_effect *e, bool *turns_junk)
{
	const struct lin_operand *o;
	uint64_t last;

	*turns_junk = b->p->has_nread;
	switch (e->kind) {
	case LIN_APPEND:
		o = lin_find_operand(b, e->operand);
		return max_u64(o->last_seen, o->last_nread);
	case LIN_CAS:
		*turns_junk = false;
		last = max_u64(last_observation(b, e->post), b->last_nread_any);
		return e->sees < b->p->targets_n
			   ? min_u64(last, b->observations[e->sees].over)
			   : last;
	default:
		return last_observation(b, e->post);
	}
}

int
lin_find_ends(struct lin_builder *b)
{
	const struct lin_raw *r;
	struct lin_observation *s;
	bool changed = true, turns_junk;
	uint64_t last;
	uint32_t i, round;

	if (find_value_ends(b) < 0)
		return -ENOMEM;
	/* A cas with unknown outcome may replace value A with value B.  If an
	 * operation sees B later, A also matters until that time. */
	for (round = 0; changed; round++) {
		changed = false;
		for (i = 0; i < b->raws_n; i++) {
			r = &b->raws[i];
			if (!r->is_unknown || r->e.kind != LIN_CAS)
				continue;
			s = &b->observations[r->e.sees];
			last = round < CHAIN_ROUNDS_MAX
				   ? lin_last_effect(b, &r->e, &turns_junk)
				   : HISTORY_NEVER;
			if (last > s->last) {
				s->last = last;
				changed = true;
			}
			b->last_seen_any = max_u64(b->last_seen_any, last);
		}
	}
	return 0;
}
