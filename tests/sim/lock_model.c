/*
 * lock_model.c - a second implementation of leases and locks.
 */
#include "tests/sim/lock_model.h"

#include <stdlib.h>
#include <string.h>

#include "tests/sim/marks.h"
#include "tests/sim/sim.h"

#define PLACES_MAX 256

/*
 * A client in the queue of a lock, in order of arrival.  Clients with a token
 * hold the lock.
 */
struct place {
	uint64_t lease, token;
	uint32_t slots;
};

struct lock {
	struct place place[PLACES_MAX];
	unsigned count;
};

struct lock_model {
	struct lock_model_ops ops;
	uint64_t time, next_due;
	uint32_t lease_limit, place_limit; /* 0: none */
	struct model_lease *lease;	   /* by number */
	uint64_t lease_last;
	size_t lease_cap;
	struct lock_result *result; /* by the number of the command */
	size_t result_cap;
	struct lock lock[LOCK_MODEL_LOCKS];
};

struct lock_model *
lock_model_new(const struct lock_model_ops *ops)
{
	struct lock_model *t = nonnull(calloc(1, sizeof(*t)));

	t->ops = *ops;
	t->next_due = UINT64_MAX;
	return t;
}

void
lock_model_free(struct lock_model *t)
{
	if (t == NULL)
		return;
	free(t->lease);
	free(t->result);
	free(t);
}

uint32_t
lock_model_slots(unsigned lock)
{
	return lock % 4 == 3 ? 2 : 1;
}

struct lock_result *
lock_model_result(struct lock_model *t, uint64_t request)
{
	t->result = grow_array(
	    t->result, &t->result_cap, request, sizeof(t->result[0]));
	return &t->result[request];
}

/* ---- limits ------------------------------------------------------------- */

void
lock_model_set_limits(struct lock_model *t, uint32_t leases, uint32_t places)
{
	t->lease_limit = leases;
	t->place_limit = places;
}

/* In the simulator, each reserve of leases is as large as their limit. */
static bool
has_lease_room(const struct lock_model *t, unsigned wanted, unsigned reserves)
{
	uint64_t count = wanted;

	if (t->lease_limit == 0)
		return true;
	for (uint64_t i = 1; i <= t->lease_last; i++)
		count += t->lease[i].exists;
	if (count <= t->lease_limit)
		return true;
	if (count > (1 + reserves) * t->lease_limit) {
		mark(MARK_LEASE_REFUSED);
		return false;
	}
	mark(MARK_LEASE_RESERVE);
	return true;
}

bool
lock_model_has_room(const struct lock_model *t, unsigned keys)
{
	return has_lease_room(t, keys, 0);
}

static bool
has_place(const struct lock_model *t, const struct lock *l)
{
	unsigned count = 0;

	for (unsigned i = 0; i < LOCK_MODEL_LOCKS; i++)
		count += t->lock[i].count;
	if (t->place_limit == 0 || count < t->place_limit)
		return true;
	if (l->count >= 2 * t->place_limit - count) {
		mark(MARK_LOCK_NO_PLACE);
		return false;
	}
	mark(MARK_LOCK_RESERVE);
	return true;
}

/* ---- leases ------------------------------------------------------------- */

const struct model_lease *
lock_model_lease(const struct lock_model *t, uint64_t lease)
{
	return lease == 0 || lease > t->lease_last ? NULL : &t->lease[lease];
}

uint64_t
lock_model_last_lease(const struct lock_model *t)
{
	return t->lease_last;
}

static struct model_lease *
find_lease(struct lock_model *t, uint64_t lease)
{
	if (lease == 0 || lease > t->lease_last || !t->lease[lease].exists)
		return NULL;
	return &t->lease[lease];
}

uint64_t
lock_model_grant(struct lock_model *t, uint64_t ttl, bool automatic)
{
	uint64_t id = ++t->lease_last;

	t->lease = grow_array(t->lease, &t->lease_cap, id, sizeof(t->lease[0]));
	t->lease[id] = (struct model_lease){.ttl = ttl,
	    .due = t->time + ttl,
	    .exists = true,
	    .automatic = automatic};
	if (t->lease[id].due < t->next_due)
		t->next_due = t->lease[id].due;
	return id;
}

/*
 * Return the first lease that has expired, or 0.  Set next_due to the earliest
 * deadline.
 */
static uint64_t
first_due(struct lock_model *t)
{
	uint64_t first = 0;

	t->next_due = UINT64_MAX;
	for (uint64_t i = 1; i <= t->lease_last; i++) {
		if (t->lease[i].exists && t->lease[i].due < t->next_due) {
			t->next_due = t->lease[i].due;
			first = i;
		}
	}
	return t->next_due <= t->time ? first : 0;
}

/* ---- locks -------------------------------------------------------------- */

static void
grant_slots(struct lock_model *t, struct lock *l)
{
	uint32_t holders = 0, limit = UINT32_MAX;

	/* All waiting clients are after the holders. */
	for (unsigned i = 0; i < l->count; i++) {
		struct place *p = &l->place[i];

		if (p->slots < limit)
			limit = p->slots;
		if (p->token == 0) {
			if (holders >= limit)
				return;
			p->token = t->ops.rev(t->ops.ctx, true);
			t->lease[p->lease].token = p->token;
		}
		holders++;
	}
}

static bool
remove_place(struct lock_model *t, struct lock *l, uint64_t lease)
{
	for (unsigned i = 0; i < l->count; i++) {
		if (l->place[i].lease != lease)
			continue;
		l->count--;
		memmove(&l->place[i], &l->place[i + 1],
		    (l->count - i) * sizeof(l->place[0]));
		grant_slots(t, l);
		return true;
	}
	return false;
}

static void
end_lease(struct lock_model *t, uint64_t lease, bool expired)
{
	t->ops.end_keys(t->ops.ctx, lease, expired);
	for (unsigned i = 0; i < LOCK_MODEL_LOCKS; i++)
		(void)remove_place(t, &t->lock[i], lease);
	t->lease[lease].exists = false;
}

void
lock_model_end_unused(struct lock_model *t, uint64_t lease)
{
	struct model_lease *l = find_lease(t, lease);

	if (l == NULL || !l->automatic || t->ops.has_keys(t->ops.ctx, lease))
		return;
	for (unsigned i = 0; i < LOCK_MODEL_LOCKS; i++)
		for (unsigned k = 0; k < t->lock[i].count; k++)
			if (t->lock[i].place[k].lease == lease)
				return;
	l->exists = false;
}

void
lock_model_time(struct lock_model *t, uint64_t stamp)
{
	uint64_t due;

	if (stamp > t->time)
		t->time = stamp;
	while (t->next_due <= t->time && (due = first_due(t)) != 0)
		end_lease(t, due, true);
}

/* Return the lock with a name such as "l3", or NULL. */
static struct lock *
find_lock(const struct lock_model *t, struct mp_span name)
{
	unsigned n =
	    name.len == 2 ? (unsigned)(name.p[1] - '0') : LOCK_MODEL_LOCKS;

	if (n >= LOCK_MODEL_LOCKS || name.p[0] != 'l')
		return NULL;
	return (struct lock *)(uintptr_t)&t->lock[n];
}

bool
lock_model_has_token(
    const struct lock_model *t, struct mp_span name, uint64_t token)
{
	const struct lock *l = find_lock(t, name);

	for (unsigned i = 0; l != NULL && i < l->count; i++)
		if (l->place[i].token == token && token != 0)
			return true;
	return false;
}

/* ---- commands ----------------------------------------------------------- */

static void
apply_lock(struct lock_model *t, struct mp_span name, const struct mp_map *o)
{
	struct lock *l = find_lock(t, name);
	uint64_t ttl = 0, slots = 1, pid = 0, lease;
	struct lock_result *a;
	bool queue = true;

	(void)mp_opt_u64(o, "ttl", &ttl);
	(void)mp_opt_u64(o, "slots", &slots);
	(void)mp_opt_u64(o, "pid", &pid);
	(void)mp_opt_bool(o, "queue", &queue);
	if (l == NULL || l->count == PLACES_MAX)
		abort();
	a = lock_model_result(t, pid);
	/* Without a queue, the client gets a place only if a slot is free.  All
	 * clients of a lock specify the same number of slots. */
	if (queue || l->count < slots) {
		if (!has_place(t, l) || !has_lease_room(t, 1, 2))
			return;
		lease = lock_model_grant(t, ttl, true);
		l->place[l->count++] =
		    (struct place){.lease = lease, .slots = (uint32_t)slots};
		grant_slots(t, l);
		a->lease = lease;
		a->token = t->lease[lease].token;
	}
	a->known = true;
	a->rev = t->ops.rev(t->ops.ctx, false);
}

static void
apply_unlock(struct lock_model *t, struct mp_span name, const struct mp_map *o)
{
	struct lock *l = find_lock(t, name);
	uint64_t lease = 0;

	(void)mp_opt_u64(o, "lease", &lease);
	if (l != NULL && find_lease(t, lease) != NULL &&
	    remove_place(t, l, lease))
		lock_model_end_unused(t, lease);
}

static bool
apply_lease(struct lock_model *t, struct mp_span method, uint64_t number)
{
	struct model_lease *l;

	if (mp_span_eq(method, "lease.grant")) {
		if (has_lease_room(t, 1, 1))
			(void)lock_model_grant(t, number, false);
		return true;
	}
	l = find_lease(t, number);
	if (mp_span_eq(method, "lease.renew")) {
		if (l != NULL)
			l->due = t->time + l->ttl;
		return true;
	}
	if (!mp_span_eq(method, "lease.revoke"))
		return false;
	if (l != NULL)
		end_lease(t, number, false);
	return true;
}

bool
lock_model_apply(
    struct lock_model *t, struct mp_span method, struct mp_cur *params)
{
	bool locks = mp_span_eq(method, "lock");
	struct mp_map options = {0};
	struct mp_span name;
	uint64_t number;

	if (!locks && !mp_span_eq(method, "unlock"))
		return mp_peek(params) == MP_UINT &&
		       mp_read_u64(params, &number) == 0 &&
		       apply_lease(t, method, number);
	if (mp_read_bytes(params, &name) < 0 ||
	    mp_read_mapping(params, &options) < 0)
		return false;
	if (locks)
		apply_lock(t, name, &options);
	else
		apply_unlock(t, name, &options);
	return true;
}
