/*
 * lin_initial.c - guess the unknown initial value before the first append.
 *
 * A read or a write turns LIN_ANY into a known state, but the result of an
 * append depends on the old value.  The search therefore tries each initial
 * value that can matter: LIN_JUNK, and each prefix of an early observed value
 * that an append can extend.
 */
#include <errno.h>
#include <string.h>

#include "loadgen/judge/linear/linbuild.h"

int
lin_find_early_targets(struct lin_builder *b)
{
	struct lin_problem *p = b->p;
	/* By this event, an operation has revealed or replaced the value. */
	uint64_t horizon = HISTORY_NEVER;
	const struct lin_raw *r;

	if (p->initial != LIN_ANY || !p->has_append)
		return 0;
	p->is_early = lin_alloc(p, p->targets_n + 1, sizeof(*p->is_early));
	if (p->is_early == NULL)
		return -ENOMEM;
	for (r = b->raws; r < b->raws + b->raws_n && r->call <= horizon; r++) {
		if (r->e.kind == LIN_APPEND || r->e.kind == LIN_NREAD)
			continue;
		if (r->e.sees != LIN_NONE)
			p->is_early[r->e.sees] = true;
		if (r->ret < horizon)
			horizon = r->ret;
	}
	return 0;
}

/* Return true if an append that can run next writes t's bytes at `offset`. */
static bool
is_next_append_at(
    const struct lin_problem *p, const struct intern_item *t, uint32_t offset)
{
	const struct intern_item *tail;

	/* Even nodes are calls. */
	for (uint32_t node = p->nodes[2 * p->ops_n].next; node % 2 == 0;
	     node = p->nodes[node].next) {
		if (p->ops[node / 2].e.kind != LIN_APPEND)
			continue;
		tail = &p->h->values.items[p->ops[node / 2].e.operand];
		if (tail->len == 0 ||
		    (tail->len <= t->len - offset &&
			memcmp(t->data + offset, tail->data, tail->len) == 0))
			return true;
	}
	return false;
}

bool
lin_next_guess(
    const struct lin_problem *p, struct lin_guess *g, uint64_t *state)
{
	const struct intern_item *t;

	if (!p->has_append)
		return false;
	for (; g->target < p->targets_n; g->target++, g->len = 0) {
		t = &p->h->values.items[p->targets[g->target]];
		for (; p->is_early[g->target] && g->len <= t->len; g->len++)
			if (is_next_append_at(p, t, g->len)) {
				*state = lin_prefix(p, g->target, g->len++);
				return true;
			}
	}
	*state = LIN_JUNK;
	return g->target++ == p->targets_n;
}
