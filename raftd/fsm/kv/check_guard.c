/*
 * check_guard.c - check the guard of a request against the state of the store.
 */
#include "raftd/fsm/kv/check_guard.h"

#include "raftd/fsm/kv/locks/lock_methods.h"

enum wire_status
check_guard_auth(
    const struct fsm *f, const struct guard *g, struct wire_error *err)
{
	if (!g->has_auth || guard_auth_holds(g->auth, f->auth_rev, f->rev))
		return WIRE_OK;
	return kvargs_fail_for(err, WIRE_CONDITION, WIRE_REASON_GUARD,
	    "the users have changed since the request was checked");
}

struct lease_check {
	struct fsm *fsm;
	const struct guard *guard;
	bool is_refused;
	uint64_t lease; /* the lease that was checked last */
	struct guard_set set[GUARD_SETS_MAX];
};

static bool
check_held_name(void *ctx, struct mp_span name)
{
	struct lease_check *c = ctx;

	for (uint32_t i = 0; i < c->guard->set_count; i++)
		if (!guard_set_contains(&c->set[i], name))
			c->is_refused = true;
	return !c->is_refused;
}

static struct mp_span
key_of(const struct record *r)
{
	return mp_span(record_key(r), record_key_len(r));
}

/* Most leases pass this check, which does not visit each key. */
static bool
is_in_one_range(const struct lease_check *c, const struct lease *l)
{
	if (l->key_count == 0 || !TAILQ_EMPTY(&l->places) || l->name != NULL)
		return false;
	for (uint32_t i = 0; i < c->guard->set_count; i++)
		if (!guard_set_covers(&c->set[i],
			key_of(lease_next_key(l, NULL)),
			key_of(lease_last_key(l))))
			return false;
	return true;
}

static void
check_touch(void *ctx, const struct fsm_touch *t)
{
	struct lease_check *c = ctx;
	struct lease *l;

	if (t->object != FSM_LEASE || c->is_refused)
		return;
	/* A transaction can name the same lease thousands of times. */
	l = lease_find(c->fsm, t->lease);
	if (l == NULL || l->checked == c->fsm->leases.checks)
		return;
	l->checked = c->fsm->leases.checks;
	c->lease = l->id;
	if (is_in_one_range(c, l))
		return;
	if (lockmethods_visit_lease(c->fsm, l->id, check_held_name, c) == 0)
		c->is_refused = c->guard->needs_content;
}

/* Not inline, so that a write without ranges needs no large stack frame. */
static __attribute__((noinline)) enum wire_status
check_sets(struct fsm *f, const struct kv_args *a, touches_fn *touches,
    struct wire_error *err)
{
	struct lease_check c; /* too large to be cleared */

	c.fsm = f;
	c.guard = &a->guard;
	c.is_refused = false;
	c.lease = 0;
	for (uint32_t i = 0; i < a->guard.set_count; i++)
		guard_unpack_set(a->guard.set[i], &c.set[i]);
	f->leases.checks++;
	touches(a, &(struct fsm_report){check_touch, &c});
	if (!c.is_refused)
		return WIRE_OK;
	if (a->guard.is_partial)
		return kvargs_fail(err, WIRE_BUSY,
		    "lease %llu has changed since the request was checked: try "
		    "again",
		    (unsigned long long)c.lease);
	return kvargs_fail(err, WIRE_DENIED,
	    "the request is not allowed to use some keys of lease %llu",
	    (unsigned long long)c.lease);
}

enum wire_status
check_guard_leases(struct fsm *f, const struct kv_args *a, touches_fn *touches,
    struct wire_error *err)
{
	return a->guard.set_count == 0 && !a->guard.needs_content
		   ? WIRE_OK
		   : check_sets(f, a, touches, err);
}
