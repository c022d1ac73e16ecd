/*
 * ordercheck.c - check whether the revisions in the responses are correct.
 */
#include "loadgen/judge/order/ordercheck.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "loadgen/judge/order/orderreplay.h"

int
order_violation(struct order *o, size_t op, size_t other, const char *why)
{
	struct ordercheck_result *r = o->res;

	r->verdict = LINCHECK_VIOLATION;
	r->key = o->h->ops[op].key;
	r->why = why;
	r->culprit = op;
	r->window_n = 0;
	if (other != SIZE_MAX && other < op)
		r->window[r->window_n++] = other;
	r->window[r->window_n++] = op;
	if (other != SIZE_MAX && other > op)
		r->window[r->window_n++] = other;
	return 1;
}

void
order_set_undecided(struct order *o, size_t op, const char *why)
{
	if (o->res->verdict != LINCHECK_OK)
		return;
	(void)order_violation(o, op, SIZE_MAX, why);
	o->res->verdict = LINCHECK_UNDECIDED;
}

static enum role
role_of(const struct history_op *op)
{
	if (op->result == HISTORY_FAIL ||
	    (op->result == HISTORY_UNKNOWN && op->f == HISTORY_GET))
		return ROLE_NONE;
	if (op->result == HISTORY_UNKNOWN)
		return ROLE_UNKNOWN;
	if (!op->has_rev)
		return ROLE_LOOSE;
	return op->f == HISTORY_GET || history_is_refused(op) ? ROLE_READ
							      : ROLE_WRITE;
}

static int
compare_claims(const void *va, const void *vb)
{
	const struct claim *a = va, *b = vb;

	if (a->group != b->group)
		return a->group < b->group ? -1 : 1;
	if (a->rev != b->rev)
		return a->rev < b->rev ? -1 : 1;
	return (a->item > b->item) - (a->item < b->item);
}

/* --- revisions of writes --- */

struct claim *
order_find_claim(const struct order *o, uint32_t group, uint64_t rev)
{
	size_t lo = 0, hi = o->claims_n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (o->claims[mid].group < group ||
		    (o->claims[mid].group == group && o->claims[mid].rev < rev))
			lo = mid + 1;
		else
			hi = mid;
	}
	return &o->claims[lo];
}

uint64_t
order_next_free(const struct order *o, uint32_t group, uint64_t rev)
{
	const struct claim *first = order_find_claim(o, group, rev + 1), *c;
	size_t lo = 0, hi = (size_t)(o->claims + o->claims_n - first), mid;

	/* Find the number of consecutive revisions after rev that belong to
	 * writes other than deletes. */
	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		c = &first[mid];
		if (c->group == group && c->rev == rev + 1 + mid &&
		    c[1].before == first->before + mid + 1)
			lo = mid + 1;
		else
			hi = mid;
	}
	return rev + 1 + lo;
}

/* --- order of revisions, and real time --- */

/*
 * Check the writes that report the same revision.  At most one of them can be a
 * write other than a delete.  Several deletes can share a revision, because a
 * delete that found nothing creates no revision.  That delete reports the
 * store's current revision, which another write created.
 *
 * If one of the writes is not a delete, treat the deletes as reads of an absent
 * key.  If all writes are deletes, at most one of them removed a value.
 */
static int
check_same_rev(struct order *o, size_t first, size_t end, size_t *kept)
{
	size_t i, others = 0;
	struct item *it;

	*kept = first;
	for (i = first; i < end; i++) {
		it = &o->items[o->claims[i].item];
		if (o->h->ops[it->op].f == HISTORY_DELETE)
			continue;
		if (others++ > 0)
			return order_violation(o, it->op,
			    o->items[o->claims[*kept].item].op,
			    "two writes report the same revision");
		*kept = i;
	}
	for (i = first; i < end && end - first > 1; i++) {
		it = &o->items[o->claims[i].item];
		if (others == 0)
			it->is_shared = true;
		else if (i != *kept)
			it->role = ROLE_READ;
	}
	return 0;
}

static int
check_unique(struct order *o)
{
	size_t i, end, kept, n = 0, others = 0;

	for (i = 0; i < o->items_n; i++)
		if (o->items[i].role == ROLE_WRITE)
			o->claims[o->claims_n++] =
			    (struct claim){.rev = o->items[i].rev,
				.group = o->items[i].group,
				.item = (uint32_t)i};
	if (o->claims_n > 0)
		qsort(
		    o->claims, o->claims_n, sizeof(*o->claims), compare_claims);
	for (i = 0; i < o->claims_n; i = end) {
		for (end = i + 1; end < o->claims_n &&
				  o->claims[end].rev == o->claims[i].rev &&
				  o->claims[end].group == o->claims[i].group;
		     end++)
			;
		if (check_same_rev(o, i, end, &kept) != 0)
			return 1;
		o->claims[n] = o->claims[kept];
		o->claims[n++].before = others;
		others += o->h->ops[o->claims[n - 1].item].f != HISTORY_DELETE;
	}
	o->claims_n = n;
	o->claims[n].before = others;
	return 0;
}

static struct claim *
group_of(struct order *o, uint32_t group)
{
	size_t lo = 0, hi = o->groups_n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (o->groups[mid].group < group)
			lo = mid + 1;
		else
			hi = mid;
	}
	return &o->groups[lo];
}

static void
list_groups(struct order *o)
{
	size_t i, n = 0;

	for (i = 0; i < o->items_n; i++)
		o->groups[i] = (struct claim){.group = o->items[i].group};
	if (o->items_n > 0)
		qsort(
		    o->groups, o->items_n, sizeof(*o->groups), compare_claims);
	for (i = 0; i < o->items_n; i++)
		if (n == 0 || o->groups[n - 1].group != o->groups[i].group)
			o->groups[n++] = o->groups[i];
	o->groups_n = n;
}

/* Return an earlier operation that reported a higher revision than a read. */
static size_t
find_floor_op(
    const struct order *o, const struct item *it, const struct claim *g)
{
	const struct history_op *read = &o->h->ops[it->op], *op;

	for (size_t i = it->op; i-- > 0;) {
		op = &o->h->ops[i];
		if (op->key == read->key && op->ret < read->call &&
		    op->has_rev && op->rev > it->rev && !history_is_refused(op))
			return i;
	}
	return g->item;
}

/*
 * Check the revision of an operation against the responses that arrived before
 * its invocation.  These responses must not have a higher revision.
 */
static int
check_floor(struct order *o, struct item *it)
{
	const struct history_op *op = &o->h->ops[it->op];
	const struct claim *g = group_of(o, it->group);
	/* An absent key has no record, so the server reported the revision of
	 * the store. */
	bool is_of_store =
	    op->f == HISTORY_DELETE ||
	    (op->f == HISTORY_GET && op->out == HISTORY_NULL && it->rev > 0);

	switch (it->role) {
	case ROLE_WRITE:
		if (it->rev < g->rev || (it->rev == g->rev && g->rev > 0 &&
					    op->f != HISTORY_DELETE))
			return order_violation(o, it->op, g->item,
			    "the revision of a write is not higher than that "
			    "of an earlier response");
		/* The revision belongs to an earlier write, so the delete
		 * found nothing. */
		if (it->rev == g->rev && op->f == HISTORY_DELETE)
			it->role = ROLE_READ;
		break;
	case ROLE_READ:
		if (it->rev < o->floor[op->key] ||
		    (is_of_store && it->rev < g->rev))
			return order_violation(o, it->op,
			    find_floor_op(o, it, g),
			    "the revision of a read is lower than that of an "
			    "earlier response");
		/* The read may report the revision of its record, not that of
		 * the store.  In this case, replay the read at the highest
		 * revision in any earlier response, because the record was
		 * still current then. */
		if (it->rev < g->rev)
			it->rev = g->rev;
		break;
	default:
		it->rev = g->rev;
		break;
	}
	return 0;
}

static int
check_floors(struct order *o)
{
	const struct history *h = o->h;
	const struct history_op *op;
	struct item *it;
	struct claim *g;
	uint64_t e;

	for (e = 1; e <= h->events; e++) {
		if (o->at[e] == 0)
			continue; /* a history line without an operation */
		it = &o->items[o->at[e] - 1];
		op = &h->ops[it->op];
		if (e == op->call) {
			if (check_floor(o, it) != 0)
				return 1;
			continue;
		}
		if (op->result != HISTORY_OK || !op->has_rev)
			continue;
		g = group_of(o, op->group);
		if (op->rev > g->rev) {
			g->rev = op->rev;
			g->item = (uint32_t)it->op;
		}
		/* A refused cas does not raise the key's floor, because it
		 * reports the revision of the store.  A later `get` may report
		 * the revision of the record, which can be lower. */
		if (op->rev > o->floor[op->key] && !history_is_refused(op))
			o->floor[op->key] = op->rev;
	}
	return 0;
}

/*
 * Find the highest possible revision of each operation that reported no
 * revision.  This bound comes from later operations, so process the events
 * backwards.  A later write has a higher revision than the operation, unless
 * that write deletes an absent key.  A later read of the same key has at least
 * the same revision.
 */
static void
find_ceilings(struct order *o)
{
	const struct history *h = o->h;
	const struct history_op *op;
	struct item *it;
	struct claim *g;
	uint64_t e, rev;

	for (e = 0; e < h->keys.items_n; e++)
		o->floor[e] = UINT64_MAX;
	for (e = 0; e < o->groups_n; e++)
		o->groups[e].rev = UINT64_MAX;
	for (e = h->events; e > 0; e--) {
		if (o->at[e] == 0)
			continue;
		it = &o->items[o->at[e] - 1];
		op = &h->ops[it->op];
		g = group_of(o, it->group);
		if (e == op->ret) {
			if (it->role == ROLE_LOOSE)
				it->until = g->rev < o->floor[op->key]
						? g->rev
						: o->floor[op->key];
			continue;
		}
		rev = it->rev - (it->rev > 0 && op->f != HISTORY_DELETE);
		if (it->role == ROLE_WRITE && rev < g->rev)
			g->rev = rev;
		if (it->role == ROLE_READ && it->rev < o->floor[op->key])
			o->floor[op->key] = it->rev;
	}
}

static int
prepare_items(struct order *o)
{
	const struct history *h = o->h;
	const struct history_op *op;
	struct item *it;
	size_t i;

	o->items_n = h->ops_n;
	for (i = 0; i < h->keys.items_n; i++)
		o->group[i] = ORDER_NO_GROUP;
	for (i = 0; i < h->ops_n; i++) {
		op = &h->ops[i];
		it = &o->items[i];
		it->op = i;
		it->key = op->key;
		it->role = (uint8_t)role_of(op);
		it->until = UINT64_MAX;
		if (it->role == ROLE_WRITE || it->role == ROLE_READ) {
			it->rev = op->rev;
			o->group[op->key] = op->group;
			o->res->with_rev++;
		}
		o->at[op->call] = (uint32_t)i + 1;
		if (op->ret != HISTORY_NEVER)
			o->at[op->ret] = (uint32_t)i + 1;
	}
	for (i = 0; i < h->ops_n; i++)
		o->items[i].group = h->ops[i].has_rev ? h->ops[i].group
						      : o->group[h->ops[i].key];
	list_groups(o);
	return check_unique(o);
}

int
ordercheck(const struct history *h, bool initial_any,
    bool (*expired_cb)(void *arg), void *expired_arg,
    struct ordercheck_result *res)
{
	struct order o;
	size_t n = h->ops_n + 1;
	int err = -ENOMEM;

	memset(res, 0, sizeof(*res));
	memset(&o, 0, sizeof(o));
	o.h = h;
	o.res = res;
	o.budget = h->budget;
	o.initial_any = initial_any;
	o.expired_cb = expired_cb;
	o.expired_arg = expired_arg;
	res->keys = h->keys.items_n;
	o.items = membudget_alloc(o.budget, n * sizeof(*o.items));
	o.claims = membudget_alloc(o.budget, n * sizeof(*o.claims));
	o.groups = membudget_alloc(o.budget, n * sizeof(*o.groups));
	o.at =
	    membudget_alloc(o.budget, (size_t)(h->events + 1) * sizeof(*o.at));
	o.floor = membudget_alloc(o.budget, (res->keys + 1) * sizeof(*o.floor));
	o.group = membudget_alloc(o.budget, (res->keys + 1) * sizeof(*o.group));
	if (o.items != NULL && o.claims != NULL && o.groups != NULL &&
	    o.at != NULL && o.floor != NULL && o.group != NULL)
		err = prepare_items(&o);
	if (err == 0 && res->with_rev == 0 && h->ops_n > 0) {
		order_set_undecided(&o, 0, "no response contains a revision");
		err = 1;
	}
	if (err == 0)
		err = check_floors(&o);
	if (err == 0) {
		find_ceilings(&o);
		err = order_replay(&o);
	}
	membudget_free(o.budget, o.group, (res->keys + 1) * sizeof(*o.group));
	membudget_free(o.budget, o.floor, (res->keys + 1) * sizeof(*o.floor));
	membudget_free(o.budget, o.at, (size_t)(h->events + 1) * sizeof(*o.at));
	membudget_free(o.budget, o.groups, n * sizeof(*o.groups));
	membudget_free(o.budget, o.claims, n * sizeof(*o.claims));
	membudget_free(o.budget, o.items, n * sizeof(*o.items));
	return err == -ENOMEM ? -ENOMEM : 0;
}
