/*
 * lock_methods.c - methods for leases and locks.
 */
#include "raftd/fsm/kv/locks/lock_methods.h"

#include <errno.h>
#include <string.h>

#include "raftd/fsm/digest.h"
#include "raftd/fsm/kv/locks/lease_batch.h"
#include "raftd/fsm/write_result.h"

/* Limits that keep a reply below MP_OBJECTS_MAX. */
#define REPLY_LEASE_KEYS_MAX (MP_OBJECTS_MAX / 2) /* plus one more lease */
#define REPLY_HOLDERS_MAX 5000
#define REPLY_ROWS_MAX 5200 /* holders and turns, of up to 25 objects each */

uint64_t
lockmethods_fingerprint(const struct kv_args *a)
{
	struct fsm_digest key = digest_of(a->key.p, a->key.len);
	struct fsm_digest who = digest_of(a->holder.p, a->holder.len);
	uint64_t n[10] = {a->method, key.lo, who.lo, a->number, a->lease,
	    a->ttl, a->slots, a->shared, a->queue, a->pid};

	return digest_of_u64(n, 10).lo;
}

static enum wire_status
no_such_lease(uint64_t id, struct wire_error *err)
{
	return kvargs_fail(
	    err, WIRE_ABSENT, "no such lease: %llu", (unsigned long long)id);
}

enum wire_status
lockmethods_find_lease(const struct fsm *f, uint64_t id,
    const struct record *cur, struct lease **l, struct wire_error *err)
{
	*l = lease_find(f, id);
	if (*l == NULL)
		return no_such_lease(id, err);
	if ((*l)->key_count >= LEASE_KEYS_MAX &&
	    (cur == NULL || record_lease(cur) != id))
		return kvargs_fail(err, WIRE_BUSY,
		    "a lease has at most %u keys", (unsigned)LEASE_KEYS_MAX);
	return WIRE_OK;
}

/* ---- results ----------------------------------------------------------- */

static uint64_t
reported_time(const struct fsm *f)
{
	return f->time + f->query_ahead;
}

static uint64_t
remaining_ms(const struct fsm *f, const struct lease *l)
{
	return l->due > reported_time(f) ? l->due - reported_time(f) : 0;
}

static void
put_lease(const struct fsm *f, struct mp_buf *b, const struct lease *l)
{
	mp_put_kv_u64(b, "lease", l->id);
	mp_put_kv_u64(b, "ttl_ms", l->ttl);
	mp_put_kv_u64(b, "remaining_ms", remaining_ms(f, l));
}

static void
put_lease_keys(struct mp_buf *b, const struct lease *l)
{
	const struct record *r = NULL;

	mp_put_str(b, "keys");
	mp_put_array(b, l->key_count);
	while ((r = lease_next_key(l, r)) != NULL)
		mp_put_bin(b, record_key(r), record_key_len(r));
}

static void
put_slots(struct mp_buf *b, uint32_t slots)
{
	if (slots == LOCK_SHARED)
		mp_put_kv_nil(b, "slots");
	else
		mp_put_kv_u64(b, "slots", slots);
}

static void
put_holder(const struct fsm *f, struct mp_buf *b, const struct lock_place *e)
{
	mp_put_map(b, 11);
	mp_put_kv_bin(b, "name", e->lock->name, e->lock->name_len);
	mp_put_kv_u64(b, "token", e->token);
	put_lease(f, b, e->lease);
	mp_put_kv_bin(b, "holder", e->data + e->host_len, e->holder_len);
	mp_put_kv_bin(b, "host", e->data, e->host_len);
	mp_put_kv_u64(b, "pid", e->pid);
	put_slots(b, e->slots);
	mp_put_kv_u64(b, "age_ms", reported_time(f) - e->since);
	mp_put_kv_u64(b, "waiters", e->lock->waiter_count);
}

/*
 * Pack six key-value pairs that describe `e`, a holder or waiter of the lock.
 * `e` is NULL if the client neither holds the lock nor waits for it.  `yet` is
 * true if this server has not yet applied the log entry that creates `e`.
 */
static void
put_place_pairs(struct mp_buf *b, const struct lock *l,
    const struct lock_place *e, bool yet)
{
	mp_put_kv_bool(b, "held", e != NULL && e->token != 0);
	mp_put_kv_bool(b, "waiting", yet || (e != NULL && e->token == 0));
	mp_put_kv_u64(b, "token", e == NULL ? 0 : e->token);
	mp_put_kv_u64(b, "order", e == NULL ? 0 : e->order);
	mp_put_kv_u64(b, "position", e == NULL ? 0 : lock_position(e));
	mp_put_kv_u64(b, "changed", l == NULL ? 0 : l->changed);
}

/* ---- leases ------------------------------------------------------------ */

enum wire_status
lockmethods_leases_full(
    const struct fsm *f, enum lease_purpose purpose, struct wire_error *err)
{
	return kvargs_fail(err, WIRE_BUSY,
	    "there are %u leases, which is the limit",
	    leases_limit(f, purpose));
}

uint32_t
lockmethods_grants_left(const struct fsm *f, uint32_t *reserve)
{
	const uint32_t limit = leases_limit(f, LEASE_FOR_GRANT);

	*reserve = limit - f->leases.limit;
	return limit > f->leases.count ? limit - f->leases.count : 0;
}

enum wire_status
lockmethods_lease(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	const struct lease *same =
	    a->lease == 0 ? NULL : lease_find_above(f, a->lease - 1);
	struct lease *l;
	bool full = false;

	if (a->key_count > 0)
		return lease_batch_apply(f, a, reply);
	if (same != NULL && same->id == a->lease)
		return kvargs_fail(err, WIRE_CONDITION,
		    "lease %llu already exists", (unsigned long long)a->lease);
	if (a->method == KV_LEASE_GRANT) {
		l = a->lease == 0
			? lease_grant(f, a->number, LEASE_FOR_GRANT, &full)
			: lease_grant_as(f, a->lease, a->number, &full);
		if (l == NULL)
			return full ? lockmethods_leases_full(
					  f, LEASE_FOR_GRANT, err)
				    : kvargs_no_memory(err);
	} else {
		l = lease_find(f, a->number);
		if (l == NULL)
			return no_such_lease(a->number, err);
		lease_renew(f, l);
	}
	if (reply != NULL) {
		write_result_begin(reply, f->rev, f->group, 3);
		put_lease(f, reply, l);
	}
	return WIRE_OK;
}

enum wire_status
lockmethods_revoke(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	struct lease *l = lease_find(f, a->number);
	int keys;

	if (l == NULL)
		return no_such_lease(a->number, err);
	keys = lease_end(f, l, false);
	if (keys < 0)
		return kvargs_no_memory(err);
	if (reply != NULL) {
		write_result_begin(reply, f->rev, f->group, 2);
		mp_put_kv_u64(reply, "lease", a->number);
		mp_put_kv_u64(reply, "deleted", (uint64_t)keys);
	}
	return WIRE_OK;
}

/* ---- locks ------------------------------------------------------------- */

/* Find the lease whose ID is in the command, or create a lease. */
static enum wire_status
get_lock_lease(struct fsm *f, const struct kv_args *a, struct lease **l,
    struct wire_error *err)
{
	bool full = false;

	if (a->has.lease)
		*l = lease_find(f, a->lease);
	else
		*l = lease_grant(f, a->ttl, LEASE_FOR_LOCK, &full);
	if (*l != NULL)
		return WIRE_OK;
	if (a->has.lease)
		return no_such_lease(a->lease, err);
	return full ? lockmethods_leases_full(f, LEASE_FOR_LOCK, err)
		    : kvargs_no_memory(err);
}

enum wire_status
lockmethods_lock(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	struct lock_request place = {.host = a->host,
	    .holder = a->holder,
	    .pid = a->pid,
	    .slots = a->shared	    ? LOCK_SHARED
		     : a->has.slots ? (uint32_t)a->slots
				    : 1};
	const struct lock *lock = lock_find(f, a->key);
	struct lock_place *e = NULL;
	struct lease *l = NULL;
	enum wire_status st;

	if (a->has.lease && lock != NULL &&
	    (l = lease_find(f, a->lease)) != NULL)
		e = lock_find_place(lock, l);
	if (e == NULL && (a->queue || lock_is_free(lock, place.slots))) {
		if (!lock_has_room(f, lock))
			return kvargs_fail(err, WIRE_BUSY,
			    "too many hold locks or wait: %u",
			    (unsigned)f->locks.places);
		st = get_lock_lease(f, a, &l, err);
		if (st != WIRE_OK)
			return st;
		e = lock_enqueue(f, a->key, l, &place);
		if (e == NULL)
			return kvargs_no_memory(err);
		lock = e->lock;
	}
	if (reply == NULL)
		return WIRE_OK;
	write_result_begin(reply, f->rev, f->group, 8);
	mp_put_kv_u64(reply, "lease", e == NULL ? 0 : e->lease->id);
	mp_put_kv_u64(reply, "ttl_ms", e == NULL ? 0 : e->lease->ttl);
	put_place_pairs(reply, lock, e, false);
	return WIRE_OK;
}

enum wire_status
lockmethods_unlock(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	const struct lock *lock = lock_find(f, a->key);
	struct lease *l = lease_find(f, a->lease);
	struct lock_place *e = NULL;

	(void)err;
	if (lock != NULL && l != NULL)
		e = lock_find_place(lock, l);
	if (e != NULL) {
		lock_remove_place(f, e);
		lease_end_unused(f, l);
	}
	if (reply != NULL) {
		write_result_begin(reply, f->rev, f->group, 1);
		mp_put_kv_bool(reply, "succeeded", e != NULL);
	}
	return WIRE_OK;
}

int
lockmethods_visit_lease(const struct fsm *f, uint64_t lease,
    bool (*visit)(void *ctx, struct mp_span name), void *ctx)
{
	const struct lease *l = lease_find(f, lease);
	const struct lock_place *e;
	const struct record *r;
	int count = 0;

	if (l == NULL)
		return lease > f->leases.last_id ? -EAGAIN : -ENOENT;
	if (visit == NULL)
		return 0;
	if (l->name != NULL) {
		count++;
		if (!visit(ctx, l->name->key))
			return count;
	}
	TAILQ_FOREACH (e, &l->places, lease_link) {
		count++;
		if (!visit(ctx, mp_span(e->lock->name, e->lock->name_len)))
			return count;
	}
	for (r = lease_next_key(l, NULL); r != NULL; r = lease_next_key(l, r)) {
		count++;
		if (!visit(ctx, mp_span(record_key(r), record_key_len(r))))
			return count;
	}
	return count;
}

/* ---- queries ----------------------------------------------------------- */

enum wire_status
lockmethods_show(struct fsm *f, struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	const struct lease *l = lease_find(f, a->number);

	if (l == NULL)
		return no_such_lease(a->number, err);
	write_result_begin(reply, f->rev, f->group, 4);
	put_lease(f, reply, l);
	put_lease_keys(reply, l);
	return WIRE_OK;
}

static uint64_t
page_limit(const struct kv_args *a)
{
	return a->has.limit ? a->limit : WIRE_LIST_LIMIT_MAX;
}

/* Return the approximate size of a lease and its keys in a reply. */
static size_t
lease_size(const struct lease *l)
{
	const struct record *r = NULL;
	size_t size = 64;

	while ((r = lease_next_key(l, r)) != NULL)
		size += record_key_len(r) + 3u;
	return size;
}

enum wire_status
lockmethods_list_leases(struct fsm *f, struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	const struct lease *l;
	uint64_t id = a->number, limit = page_limit(a);
	uint32_t count = 0, keys = 0, i;
	size_t size = 0;

	(void)err;
	for (; (l = lease_find_kind_above(f, LEASE_OF_CLIENT, id)) != NULL &&
	       count < limit && size < WIRE_LIST_BYTES_MAX &&
	       keys < REPLY_LEASE_KEYS_MAX;
	     id = l->id) {
		size += lease_size(l);
		keys += l->key_count;
		count++;
	}
	mp_put_map(reply, 5);
	mp_put_kv_u64(reply, "rev", f->rev);
	mp_put_kv_u64(reply, "group", f->group);
	mp_put_kv_u64(reply, "time", reported_time(f));
	mp_put_kv_bool(reply, "more", l != NULL);
	mp_put_str(reply, "leases");
	mp_put_array(reply, count);
	id = a->number;
	for (i = 0; i < count; i++) {
		l = lease_find_kind_above(f, LEASE_OF_CLIENT, id);
		id = l->id;
		mp_put_map(reply, 4);
		put_lease(f, reply, l);
		put_lease_keys(reply, l);
	}
	return WIRE_OK;
}

static bool
lock_begins_with(const struct lock *l, struct mp_span prefix)
{
	return l->name_len >= prefix.len &&
	       (prefix.len == 0 || memcmp(l->name, prefix.p, prefix.len) == 0);
}

/* Return the first holder of a lock that has the prefix, or NULL. */
static const struct lock_place *
first_holder(const struct lock *l, struct mp_span prefix)
{
	return l != NULL && lock_begins_with(l, prefix)
		   ? TAILQ_FIRST(&l->holders)
		   : NULL;
}

static const struct lock_place *
next_holder(
    const struct fsm *f, const struct lock_place *e, struct mp_span prefix)
{
	return TAILQ_NEXT(e, link) != NULL
		   ? TAILQ_NEXT(e, link)
		   : first_holder(lock_next(f, e->lock), prefix);
}

static const struct lock_place *
find_page_start(const struct fsm *f, const struct kv_args *a)
{
	const struct lock_place *e = NULL;

	/* Ignore `after` if it is less than the prefix, because all lock names
	 * with the prefix are then greater than `after`. */
	if (a->after.len == 0 || mp_span_compare(a->after, a->key) < 0)
		return first_holder(lock_seek(f, a->key, false), a->key);
	if (a->from_token != 0)
		e = first_holder(lock_find(f, a->after), a->key);
	while (e != NULL && e->token < a->from_token)
		e = TAILQ_NEXT(e, link);
	return e != NULL ? e
			 : first_holder(lock_seek(f, a->after, true), a->key);
}

/* Return true if a page that has `rows` holders ends before this one. */
static bool
ends_page(const struct kv_args *a, const struct lock_place *e, uint32_t rows)
{
	if (a->from_token != 0)
		return rows >= page_limit(a);
	/* This client can continue only after a whole lock. */
	return rows > 0 && e == TAILQ_FIRST(&e->lock->holders) &&
	       (rows >= page_limit(a) ||
		   rows + e->lock->holder_count > REPLY_HOLDERS_MAX);
}

enum wire_status
lockmethods_list_locks(struct fsm *f, struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	const struct lock_place *e = find_page_start(f, a), *end = e;
	uint32_t rows = 0;

	(void)err;
	for (; end != NULL && !ends_page(a, end, rows); rows++)
		end = next_holder(f, end, a->key);
	mp_put_map(reply, 4);
	mp_put_kv_u64(reply, "rev", f->rev);
	mp_put_kv_u64(reply, "group", f->group);
	mp_put_kv_bool(reply, "more", end != NULL);
	mp_put_str(reply, "locks");
	mp_put_array(reply, rows);
	for (; e != end; e = next_holder(f, e, a->key))
		put_holder(f, reply, e);
	return WIRE_OK;
}

/* ---- waiting ----------------------------------------------------------- */

/* Return the place that the option `lease` names in a lock, or NULL. */
static const struct lock_place *
find_own_place(
    const struct fsm *f, const struct kv_args *a, const struct lock *lock)
{
	const struct lease *l = a->has.lease ? lease_find(f, a->lease) : NULL;

	return l != NULL && lock != NULL ? lock_find_place(lock, l) : NULL;
}

uint64_t
lockmethods_wait_subject(const struct fsm *f, struct mp_span params)
{
	const struct lock_place *e;
	struct kv_args a;

	(void)kvargs_read(KV_LOCK_WAIT, &kvargs_one_key, params, &a, NULL);
	if (!a.has.lease)
		return digest_of(a.key.p, a.key.len).lo;
	e = find_own_place(f, &a, lock_find(f, a.key));
	return e != NULL ? e->order : LOCK_NEW_PLACE;
}

/*
 * Pack an entry of the lock history in the same format as a current holder.
 * The client in this entry may have released the lock already.
 */
static void
put_turn(const struct fsm *f, struct mp_buf *b, const struct lock *lock,
    const struct lock_turn *n)
{
	const struct lease *l = lease_find(f, n->lease);
	const uint8_t *host = n->data + n->name_len;

	mp_put_map(b, n->token == 0 ? 3 : 12);
	mp_put_kv_u64(b, "changed", n->changed);
	mp_put_kv_bin(b, "name", n->data, n->name_len);
	mp_put_kv_u64(b, "token", n->token);
	if (n->token == 0)
		return;
	mp_put_kv_u64(b, "lease", n->lease);
	mp_put_kv_u64(b, "ttl_ms", n->ttl);
	mp_put_kv_u64(b, "remaining_ms", l == NULL ? 0 : remaining_ms(f, l));
	mp_put_kv_bin(b, "holder", host + n->host_len, n->holder_len);
	mp_put_kv_bin(b, "host", host, n->host_len);
	mp_put_kv_u64(b, "pid", n->pid);
	put_slots(b, n->slots);
	mp_put_kv_u64(b, "age_ms", reported_time(f) - n->since);
	mp_put_kv_u64(b, "waiters", lock == NULL ? 0 : lock->waiter_count);
}

/*
 * Search the lock history, starting at `n`.  Return the first entry for the
 * lock `name`, or NULL.
 */
static const struct lock_turn *
find_turn(const struct lock_turn *n, struct mp_span name)
{
	while (n != NULL && (n->name_len != name.len ||
				memcmp(n->data, name.p, name.len) != 0))
		n = TAILQ_NEXT(n, link);
	return n;
}

static uint32_t
count_shown_holders(const struct lock *lock, bool is_short)
{
	const uint32_t count = lock == NULL ? 0 : lock->holder_count;

	return is_short && count > REPLY_HOLDERS_MAX ? REPLY_HOLDERS_MAX
						     : count;
}

/* Pack the pair "holders".  Return true if some holders do not fit. */
static bool
put_holders(const struct fsm *f, struct mp_buf *b, const struct lock *lock,
    bool is_short)
{
	const struct lock_place *e = first_holder(lock, mp_span(NULL, 0));
	uint32_t count = count_shown_holders(lock, is_short);

	mp_put_str(b, "holders");
	mp_put_array(b, count);
	for (; count > 0; count--, e = TAILQ_NEXT(e, link))
		put_holder(f, b, e);
	return e != NULL;
}

/*
 * Pack the pairs "since" and "turns".  If some turns do not fit, lower `since`
 * so that the next call gets them, and return true.
 */
static bool
put_turns(const struct fsm *f, struct mp_buf *b, const struct lock *lock,
    const struct lock_turn *n, struct mp_span name, uint64_t since,
    bool is_short)
{
	const uint32_t room =
	    is_short ? REPLY_ROWS_MAX - count_shown_holders(lock, true)
		     : UINT32_MAX;
	const struct lock_turn *end = n;
	uint32_t count = 0;

	for (; end != NULL && count < room; count++)
		end = find_turn(TAILQ_NEXT(end, link), name);
	mp_put_kv_u64(b, "since", end != NULL ? end->changed - 1 : since);
	mp_put_str(b, "turns");
	mp_put_array(b, count);
	for (; n != end; n = find_turn(TAILQ_NEXT(n, link), name))
		put_turn(f, b, lock, n);
	return end != NULL;
}

/* Return true if a client without a lease must continue to wait. */
static bool
must_keep_waiting(const struct kv_args *a, const struct lock *lock,
    const struct lock_turn *turn)
{
	if (a->has.since)
		return turn == NULL;
	return a->has.changed &&
	       a->changed == (lock == NULL ? 0 : lock->changed);
}

static enum wire_status
answer_wait(const struct fsm *f, struct mp_span params, bool now, bool is_short,
    struct mp_buf *reply, struct wire_error *err)
{
	const struct lock_turn *turn = NULL;
	const struct lock_place *e;
	const struct lock *lock;
	struct kv_args a;
	enum wire_status st =
	    kvargs_read(KV_LOCK_WAIT, &kvargs_one_key, params, &a, err);
	uint64_t since = f->locks.changes;
	bool ours, yet, more;

	if (st != WIRE_OK)
		return st;
	lock = lock_find(f, a.key);
	ours = a.has.lease;
	e = find_own_place(f, &a, lock);
	if (a.has.since && a.since < f->locks.floor)
		return kvargs_fail(err, WIRE_COMPACTED,
		    "change %llu is no longer kept, the oldest is %llu",
		    (unsigned long long)a.since,
		    (unsigned long long)f->locks.floor);
	if (a.has.since)
		turn = find_turn(lock_turns_after(f, a.since), a.key);
	/* Never return a lower `since` than the client sent, because another
	 * server may have reported a change that this server has not applied
	 * yet. */
	if (a.has.since && a.since > since)
		since = a.since;
	/* This server may not have applied the entry that created the place. */
	yet = ours && e == NULL && f->locks.last_order < a.order;
	if (!now && (ours ? yet || (e != NULL && e->token == 0)
			  : must_keep_waiting(&a, lock, turn)))
		return WIRE_ABSENT;
	mp_put_map(reply, 12);
	mp_put_kv_u64(reply, "rev", f->rev);
	mp_put_kv_u64(reply, "group", f->group);
	put_place_pairs(reply, lock, e, yet);
	more = put_holders(f, reply, ours ? NULL : lock, is_short);
	more |= put_turns(f, reply, lock, turn, a.key, since, is_short);
	mp_put_kv_bool(reply, "more", more);
	return WIRE_OK;
}

enum wire_status
lockmethods_wait(const struct fsm *f, struct mp_span params, bool now,
    struct mp_buf *reply, struct wire_error *err)
{
	return answer_wait(f, params, now, false, reply, err);
}

enum wire_status
lockmethods_shorten_wait(const struct fsm *f, struct mp_span params,
    struct mp_buf *reply, struct wire_error *err)
{
	return answer_wait(f, params, true, true, reply, err);
}
