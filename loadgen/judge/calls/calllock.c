/*
 * calllock.c - check that each lock has only one holder, and that only the
 * token of the holder permits writes.
 */
#include "loadgen/judge/calls/callreplay.h"

#include <errno.h>
#include <stdlib.h>

/* A client that acquired a lock. */
struct holder {
	uint64_t token, lease;
	/* the calls that acquired and released the lock; `unlock` is CALL_NONE
	 * if the lock was not released */
	size_t call, unlock;
	uint32_t name;
};

struct locks {
	struct replay *r;
	struct holder *all; /* sorted by name and token */
	size_t n;
};

static int
compare_holders(const void *va, const void *vb)
{
	const struct holder *a = va, *b = vb;

	if (a->name != b->name)
		return a->name < b->name ? -1 : 1;
	return (a->token > b->token) - (a->token < b->token);
}

static int
compare_leases(const void *va, const void *vb)
{
	const struct holder *a = va, *b = vb;

	return (a->lease > b->lease) - (a->lease < b->lease);
}

/*
 * Return true if the lease of the lock could have expired before this call
 * completed.
 */
static bool
may_have_expired(const struct locks *l, const struct holder *t, size_t call)
{
	const struct call *lock = &l->r->h->calls[t->call];

	return replay_may_expire(lock, &l->r->h->calls[call], lock->ttl_ms);
}

/*
 * Return true if the client could have released the lock before this call
 * completed.
 */
static bool
may_be_released(const struct locks *l, const struct holder *t, size_t call)
{
	const struct call *unlock;

	if (t->unlock == CALL_NONE)
		return false;
	unlock = &l->r->h->calls[t->unlock];
	return unlock->result != HISTORY_FAIL &&
	       unlock->call < l->r->h->calls[call].ret;
}

static int
check_next(
    const struct locks *l, const struct holder *t, const struct holder *next)
{
	const struct call *unlock;

	if (next->token == t->token)
		return replay_violation(l->r, next->call, t->call, t->name,
		    "two holders of a lock have the same token");
	if (!may_have_expired(l, t, next->call) &&
	    !may_be_released(l, t, next->call))
		return replay_violation(l->r, next->call, t->call, t->name,
		    "a lock was granted while another client held it");
	if (t->unlock == CALL_NONE)
		return 0;
	/* A successful unlock shows that holder `t` still held the lock at the
	 * revision of the unlock. */
	unlock = &l->r->h->calls[t->unlock];
	return unlock->result == HISTORY_OK && unlock->succeeded &&
		       unlock->rev > next->token
		   ? replay_violation(l->r, t->unlock, next->call, t->name,
			 "a lock had two holders at the same time")
		   : 0;
}

/* Return the last client that acquired the lock at or before `rev`, or NULL. */
static const struct holder *
find_holder(const struct locks *l, uint32_t name, uint64_t rev)
{
	size_t lo = 0, hi = l->n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (l->all[mid].name < name ||
		    (l->all[mid].name == name && l->all[mid].token <= rev))
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo > 0 && l->all[lo - 1].name == name ? &l->all[lo - 1] : NULL;
}

/* Check a write that is conditional on a lock token. */
static int
check_token(const struct locks *l, size_t call, const struct call_part *p)
{
	const struct call *c = &l->r->h->calls[call], *unlock;
	uint64_t at = l->r->at[call];
	const struct holder *t;

	if (at == 0) {
		t = find_holder(l, p->key, c->rev);
		/* A refusal is allowed if the write has another condition,
		 * because that condition may have been false. */
		if (c->result != HISTORY_OK || c->succeeded || c->parts_n > 2 ||
		    t == NULL || t->token != p->number ||
		    may_have_expired(l, t, call) || may_be_released(l, t, call))
			return 0;
		return replay_violation(l->r, call, t->call, p->key,
		    "a write by the holder of a lock was refused");
	}
	t = find_holder(l, p->key, at);
	if (t == NULL)
		return p->number > l->r->base || !l->r->opts->initial_any
			   ? replay_violation(l->r, call, CALL_NONE, p->key,
				 "a write has a lock token that no client "
				 "received")
			   : 0;
	if (t->token > p->number)
		return replay_violation(l->r, call, t->call, p->key,
		    "a write with an old lock token took effect");
	if (t->token < p->number || t->unlock == CALL_NONE)
		/* A newer token may belong to a lock request with unknown
		 * outcome. */
		return 0;
	unlock = &l->r->h->calls[t->unlock];
	return unlock->result == HISTORY_OK && unlock->succeeded &&
		       unlock->rev < at
		   ? replay_violation(l->r, call, t->unlock, p->key,
			 "a write took effect after its lock was released")
		   : 0;
}

static void
list_holders(struct locks *l)
{
	const struct calls *h = l->r->h;
	struct holder want, *t;
	const struct call *c;
	size_t i;

	for (i = 0; i < h->calls_n; i++) {
		c = &h->calls[i];
		if (c->method == CALL_LOCK && c->result == HISTORY_OK &&
		    c->succeeded)
			l->all[l->n++] = (struct holder){
			    c->token, c->lease, i, CALL_NONE, c->key};
	}
	if (l->n == 0)
		return;
	qsort(l->all, l->n, sizeof(*l->all), compare_leases);
	for (i = 0; i < h->calls_n; i++) {
		c = &h->calls[i];
		want.lease = c->lease;
		if (c->method != CALL_UNLOCK)
			continue;
		t = bsearch(
		    &want, l->all, l->n, sizeof(*l->all), compare_leases);
		/* Store the holder's first unlock call.  If that call failed,
		 * replace it with the next one. */
		if (t != NULL && t->name == c->key &&
		    (t->unlock == CALL_NONE ||
			h->calls[t->unlock].result == HISTORY_FAIL))
			t->unlock = i;
	}
	qsort(l->all, l->n, sizeof(*l->all), compare_holders);
}

int
replay_locks(struct replay *r)
{
	const struct calls *h = r->h;
	struct locks l = {r, NULL, 0};
	const struct call_part *p;
	size_t i, n = h->calls_n + 1;
	uint32_t k;
	int err = 0;

	l.all = membudget_alloc(r->budget, n * sizeof(*l.all));
	if (l.all == NULL)
		return -ENOMEM;
	list_holders(&l);
	for (i = 1; i < l.n && err == 0; i++)
		if (l.all[i].name == l.all[i - 1].name)
			err = check_next(&l, &l.all[i - 1], &l.all[i]);
	for (i = 0; i < h->calls_n && err == 0; i++) {
		for (k = 0; k < h->calls[i].parts_n && err == 0; k++) {
			p = &h->parts[h->calls[i].parts + k];
			if (p->kind == PART_IF_LOCK)
				err = check_token(&l, i, p);
		}
	}
	membudget_free(r->budget, l.all, n * sizeof(*l.all));
	return err;
}
