/*
 * lock.c - locks: holders, waiters and the history.
 */
#include "raftd/fsm/kv/store/lock.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/digest.h"
#include "raftd/fsm/kv/store/kvstore.h"

static int
compare_lock(const struct lock *a, const struct lock *b)
{
	return tree_compare(a->name, a->name_len, b->name, b->name_len);
}

/* clang-format off */
RB_GENERATE_INTERNAL(lock_tree, lock, node, compare_lock,
    [[maybe_unused]] static)
/* clang-format on */

/* ---- digests ----------------------------------------------------------- */

static struct fsm_digest
place_digest(const struct lock_place *e)
{
	struct fsm_digest data =
	    digest_of(e->data, (size_t)e->host_len + e->holder_len);
	uint64_t n[11] = {e->lock->name_digest.lo, e->lock->name_digest.hi,
	    e->lease->id, e->order, e->token, e->since, e->pid, e->slots,
	    (uint64_t)e->host_len << 16 | e->holder_len, data.lo, data.hi};

	return digest_of_u64(n, 11);
}

static struct fsm_digest
lock_digest(const struct lock *l)
{
	uint64_t n[3] = {l->name_digest.lo, l->name_digest.hi, l->changed};

	return digest_of_u64(n, 3);
}

static struct fsm_digest
lock_table_digest(const struct locks *t, struct fsm_digest sum)
{
	uint64_t n[5] = {sum.lo, sum.hi, t->places, t->changes, t->last_order};

	return digest_of_u64(n, 5);
}

struct fsm_digest
locks_digest(const struct locks *t)
{
	return lock_table_digest(t, t->sum);
}

struct fsm_digest
locks_recount(const struct locks *t)
{
	struct lock_tree *tree = (struct lock_tree *)(uintptr_t)&t->tree;
	struct fsm_digest sum = {0, 0};
	const struct lock_place *e;
	struct lock *l;

	RB_FOREACH (l, lock_tree, tree) {
		digest_add(&sum, lock_digest(l));
		TAILQ_FOREACH (e, &l->holders, link)
			digest_add(&sum, place_digest(e));
		TAILQ_FOREACH (e, &l->waiters, link)
			digest_add(&sum, place_digest(e));
	}
	return lock_table_digest(t, sum);
}

/* ---- history ----------------------------------------------------------- */

static size_t
lock_turn_size(const struct lock_turn *n)
{
	return sizeof(*n) + n->name_len + n->host_len + n->holder_len;
}

static void
drop_oldest_turn(struct locks *t)
{
	struct lock_turn *n = TAILQ_FIRST(&t->history);

	TAILQ_REMOVE(&t->history, n, link);
	t->history_bytes -= lock_turn_size(n);
	t->floor = n->changed;
	free(n);
}

/*
 * Add a change to the history.  `e` is the new holder, or NULL if the lock
 * became free.
 */
static void
add_to_history(
    struct locks *t, const struct lock *l, const struct lock_place *e)
{
	size_t len = e == NULL ? 0 : (size_t)e->host_len + e->holder_len;
	struct lock_turn *n = calloc(1, sizeof(*n) + l->name_len + len);

	if (n == NULL) {
		/* Out of memory: discard the whole history, so that clients get
		 * an error instead of a gap. */
		while (!TAILQ_EMPTY(&t->history))
			drop_oldest_turn(t);
		t->floor = t->changes;
		return;
	}
	n->changed = t->changes;
	n->name_len = l->name_len;
	memcpy(n->data, l->name, l->name_len);
	if (e != NULL) {
		n->token = e->token;
		n->lease = e->lease->id;
		n->ttl = e->lease->ttl;
		n->since = e->since;
		n->pid = e->pid;
		n->slots = e->slots;
		n->host_len = e->host_len;
		n->holder_len = e->holder_len;
		memcpy(n->data + n->name_len, e->data, len);
	}
	TAILQ_INSERT_TAIL(&t->history, n, link);
	t->history_bytes += lock_turn_size(n);
	while (t->history_bytes > LOCK_HISTORY_BYTES_MAX)
		drop_oldest_turn(t);
}

const struct lock_turn *
lock_turns_after(const struct fsm *f, uint64_t changed)
{
	const struct lock_turn *n, *first = NULL;

	/* Search from the end, because clients that watch a lock usually need
	 * only the last turns. */
	TAILQ_FOREACH_REVERSE(n, &f->locks.history, lock_turn_list, link)
	{
		if (n->changed <= changed)
			break;
		first = n;
	}
	return first;
}

/* ---- events ------------------------------------------------------------ */

uint64_t
locks_last_event(const struct fsm *f)
{
	return f->locks.changes + f->locks.last_order;
}

/* Call this after each increment of locks.changes or locks.last_order. */
static void
add_event(struct fsm *f, uint64_t order, uint64_t subject)
{
	const uint64_t number = locks_last_event(f);

	f->locks.event[number % LOCK_EVENTS_MAX] =
	    (struct lock_event){number, {order, subject}};
}

const uint64_t *
locks_event_subjects(const struct fsm *f, uint64_t number)
{
	const struct lock_event *e = &f->locks.event[number % LOCK_EVENTS_MAX];

	return e->number == number ? e->subject : NULL;
}

/* ---- table ------------------------------------------------------------- */

void
locks_init(struct locks *t)
{
	memset(t, 0, sizeof(*t));
	t->limit = LOCK_PLACES_MAX;
	RB_INIT(&t->tree);
	TAILQ_INIT(&t->history);
}

static void
free_places(struct lock_place_list *list)
{
	struct lock_place *e;

	while ((e = TAILQ_FIRST(list)) != NULL) {
		TAILQ_REMOVE(list, e, link);
		free(e);
	}
}

void
locks_release(struct locks *t)
{
	struct lock *l;

	while ((l = RB_ROOT(&t->tree)) != NULL) {
		RB_REMOVE(lock_tree, &t->tree, l);
		free_places(&l->holders);
		free_places(&l->waiters);
		free(l);
	}
	while (!TAILQ_EMPTY(&t->history))
		drop_oldest_turn(t);
}

const struct lock *
lock_seek(const struct fsm *f, struct mp_span name, bool after)
{
	const struct lock *l = RB_ROOT(&f->locks.tree), *found = NULL;
	int c;

	while (l != NULL) {
		c = name.len == 0
			? 1
			: tree_compare(l->name, l->name_len, name.p, name.len);
		if (after ? c > 0 : c >= 0) {
			found = l;
			l = RB_LEFT(l, node);
		} else {
			l = RB_RIGHT(l, node);
		}
	}
	return found;
}

const struct lock *
lock_next(const struct fsm *f, const struct lock *l)
{
	return lock_seek(f, mp_span(l->name, l->name_len), true);
}

const struct lock *
lock_find(const struct fsm *f, struct mp_span name)
{
	const struct lock *l = lock_seek(f, name, false);

	return l != NULL && l->name_len == name.len &&
		       memcmp(l->name, name.p, name.len) == 0
		   ? l
		   : NULL;
}

struct lock *
lock_add(struct locks *t, struct mp_span name, uint64_t changed)
{
	struct lock *l = calloc(1, sizeof(*l) + name.len);

	if (l == NULL)
		return NULL;
	assert(name.len > 0 && name.len <= WIRE_KEY_LEN_MAX);
	TAILQ_INIT(&l->holders);
	TAILQ_INIT(&l->waiters);
	l->limit = LOCK_SHARED;
	l->changed = changed;
	l->name_len = (uint16_t)name.len;
	memcpy(l->name, name.p, name.len);
	l->name_digest = digest_of(l->name, l->name_len);
	if (RB_INSERT(lock_tree, &t->tree, l) != NULL) {
		free(l);
		return NULL;
	}
	digest_add(&t->sum, lock_digest(l));
	return l;
}

/* Record that the holders of the lock have changed: update l->changed. */
static void
count_change(struct locks *t, struct lock *l)
{
	digest_sub(&t->sum, lock_digest(l));
	l->changed = ++t->changes;
	digest_add(&t->sum, lock_digest(l));
}

/* ---- places ------------------------------------------------------------ */

static void
add_to_lease(struct lease *lease, struct lock_place *e)
{
	struct lock_place *at = TAILQ_LAST(&lease->places, lock_place_list);

	while (at != NULL && at->order > e->order)
		at = TAILQ_PREV(at, lock_place_list, lease_link);
	if (at == NULL)
		TAILQ_INSERT_HEAD(&lease->places, e, lease_link);
	else
		TAILQ_INSERT_AFTER(&lease->places, at, e, lease_link);
}

static void
add_holder(struct lock *l, struct lock_place *e)
{
	TAILQ_INSERT_TAIL(&l->holders, e, link);
	l->holder_count++;
	if (e->slots < l->limit)
		l->limit = e->slots;
}

struct lock_place *
lock_add_place(struct locks *t, struct lock *l, struct lease *lease,
    const struct lock_request *p, uint64_t order, uint64_t token,
    uint64_t since)
{
	struct lock_place *e =
	    calloc(1, sizeof(*e) + p->host.len + p->holder.len);

	if (e == NULL)
		return NULL;
	assert(p->host.len <= LOCK_HOST_LEN_MAX);
	assert(p->holder.len <= LOCK_HOLDER_LEN_MAX);
	e->lock = l;
	e->lease = lease;
	e->order = order;
	e->token = token;
	e->since = since;
	e->pid = p->pid;
	e->slots = p->slots;
	e->host_len = (uint16_t)p->host.len;
	e->holder_len = (uint16_t)p->holder.len;
	if (p->host.len > 0)
		memcpy(e->data, p->host.p, p->host.len);
	if (p->holder.len > 0)
		memcpy(e->data + p->host.len, p->holder.p, p->holder.len);
	if (token != 0) {
		add_holder(l, e);
	} else {
		TAILQ_INSERT_TAIL(&l->waiters, e, link);
		e->ticket = TAILQ_FIRST(&l->waiters)->ticket + l->waiter_count;
		l->waiter_count++;
	}
	add_to_lease(lease, e);
	t->places++;
	digest_add(&t->sum, place_digest(e));
	return e;
}

struct lock_place *
lock_find_place(const struct lock *l, const struct lease *lease)
{
	struct lock_place *e;

	TAILQ_FOREACH (e, &lease->places, lease_link)
		if (e->lock == l)
			return e;
	return NULL;
}

uint32_t
lock_position(const struct lock_place *e)
{
	struct lock *l = e->lock;
	struct lock_place *at;
	uint32_t ticket = 0;

	if (e->token != 0)
		return 0;
	if (l->has_gaps)
		TAILQ_FOREACH (at, &l->waiters, link)
			at->ticket = ticket++;
	l->has_gaps = false;
	return e->ticket - TAILQ_FIRST(&l->waiters)->ticket;
}

/*
 * Return true if the lock can have another holder.  Each holder and the new
 * client set a limit on the number of holders, and the lowest limit applies.
 * `slots` is the limit of the new client.
 */
static bool
has_free_slot(const struct lock *l, uint32_t slots)
{
	uint32_t limit = slots < l->limit ? slots : l->limit;

	return l->holder_count < limit;
}

bool
lock_is_free(const struct lock *l, uint32_t slots)
{
	return l == NULL ||
	       (TAILQ_EMPTY(&l->waiters) && has_free_slot(l, slots));
}

bool
lock_has_room(const struct fsm *f, const struct lock *l)
{
	const struct locks *t = &f->locks;
	const uint32_t own = l == NULL ? 0 : l->holder_count + l->waiter_count;

	return f->old.no_lock_reserve ? t->places < t->limit
				      : t->places + own < 2 * t->limit;
}

bool
lock_has_token(const struct fsm *f, struct mp_span name, uint64_t token)
{
	const struct lock *l = lock_find(f, name);
	const struct lock_place *e;

	if (l == NULL)
		return false;
	TAILQ_FOREACH (e, &l->holders, link)
		if (e->token == token)
			return lease_is_live(f, e->lease);
	return false;
}

/* ---- changes ----------------------------------------------------------- */

/* Give the lock to waiters, in queue order, while has_free_slot() is true. */
static void
grant_to_waiters(struct fsm *f, struct lock *l)
{
	struct locks *t = &f->locks;
	struct lock_place *e;

	while ((e = TAILQ_FIRST(&l->waiters)) != NULL &&
	       has_free_slot(l, e->slots)) {
		digest_sub(&t->sum, place_digest(e));
		TAILQ_REMOVE(&l->waiters, e, link);
		l->waiter_count--;
		e->token = ++f->rev;
		e->since = f->time;
		add_holder(l, e);
		digest_add(&t->sum, place_digest(e));
		count_change(t, l);
		add_to_history(t, l, e);
		add_event(f, e->order, l->name_digest.lo);
	}
}

struct lock_place *
lock_enqueue(struct fsm *f, struct mp_span name, struct lease *lease,
    const struct lock_request *p)
{
	struct lock *l = (struct lock *)(uintptr_t)lock_find(f, name);
	struct locks *t = &f->locks;
	struct lock_place *e;
	bool made = l == NULL;

	if (made)
		l = lock_add(t, name, t->changes);
	if (l == NULL)
		return NULL;
	locks_image_copy(l);
	e = lock_add_place(t, l, lease, p, ++t->last_order, 0, f->time);
	if (e == NULL)
		return NULL;
	add_event(f, e->order, LOCK_NEW_PLACE);
	grant_to_waiters(f, l);
	return e;
}

static void
end_lock(struct locks *t, struct lock *l)
{
	digest_sub(&t->sum, lock_digest(l));
	RB_REMOVE(lock_tree, &t->tree, l);
	t->changes++;
	add_to_history(t, l, NULL);
	free(l);
}

/*
 * Recompute the maximum number of holders (l->limit) after a holder has left.
 */
static void
update_limit(struct lock *l)
{
	const struct lock_place *e = TAILQ_FIRST(&l->holders);
	const uint32_t lowest = l->limit; /* no holder has fewer slots */

	l->limit = LOCK_SHARED;
	for (; e != NULL && l->limit > lowest; e = TAILQ_NEXT(e, link))
		if (e->slots < l->limit)
			l->limit = e->slots;
}

void
lock_remove_place(struct fsm *f, struct lock_place *e)
{
	struct locks *t = &f->locks;
	struct lock *l = e->lock;
	const uint64_t order = e->order, subject = l->name_digest.lo;
	bool held = e->token != 0;

	locks_image_copy(l);
	digest_sub(&t->sum, place_digest(e));
	t->places--;
	TAILQ_REMOVE(&e->lease->places, e, lease_link);
	if (held) {
		TAILQ_REMOVE(&l->holders, e, link);
		l->holder_count--;
		if (e->slots == l->limit)
			update_limit(l);
	} else {
		l->has_gaps = true;
		TAILQ_REMOVE(&l->waiters, e, link);
		l->waiter_count--;
	}
	free(e);
	if (l->holder_count == 0 && l->waiter_count == 0) {
		end_lock(t, l);
		add_event(f, order, subject);
		return;
	}
	if (held)
		count_change(t, l);
	else
		t->changes++;
	add_event(f, order, subject);
	grant_to_waiters(f, l);
}

void
locks_remove_lease(struct fsm *f, struct lease *lease)
{
	struct lock_place *e;

	while ((e = TAILQ_FIRST(&lease->places)) != NULL)
		lock_remove_place(f, e);
}

/* ---- invariants -------------------------------------------------------- */

bool
lock_is_sound(const struct lock *l)
{
	uint64_t token = 0, order = 0;
	uint32_t holders = 0, waiters = 0, limit = LOCK_SHARED;
	const struct lock_place *e;

	TAILQ_FOREACH (e, &l->holders, link) {
		if (e->token <= token || e->slots == 0)
			return false;
		token = e->token;
		limit = e->slots < limit ? e->slots : limit;
		holders++;
	}
	TAILQ_FOREACH (e, &l->waiters, link) {
		if (e->order <= order || e->token != 0 || e->slots == 0)
			return false;
		order = e->order;
		waiters++;
	}
	if (holders == 0 || holders > limit || limit != l->limit ||
	    holders != l->holder_count || waiters != l->waiter_count)
		return false;
	e = TAILQ_FIRST(&l->waiters);
	return e == NULL || !has_free_slot(l, e->slots);
}

static bool
check_turns(const struct locks *t)
{
	uint64_t last = t->floor;
	const struct lock_turn *n;
	size_t bytes = 0;

	TAILQ_FOREACH (n, &t->history, link) {
		if (n->changed <= last)
			return false;
		last = n->changed;
		bytes += lock_turn_size(n);
	}
	return last <= t->changes && bytes == t->history_bytes &&
	       bytes <= LOCK_HISTORY_BYTES_MAX;
}

bool
locks_check(const struct fsm *f)
{
	struct locks *t = (struct locks *)(uintptr_t)&f->locks;
	struct fsm_digest a = locks_digest(t), b = locks_recount(t);
	struct lock *l;
	uint32_t places = 0;

	RB_FOREACH (l, lock_tree, &t->tree) {
		if (!lock_is_sound(l) || l->changed > t->changes)
			return false;
		places += l->holder_count + l->waiter_count;
	}
	return places == t->places && a.hi == b.hi && a.lo == b.lo &&
	       check_turns(t);
}
