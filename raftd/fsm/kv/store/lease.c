/*
 * lease.c - leases: the table, the attached keys, and expiry.
 */
#include "raftd/fsm/kv/store/lease.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/records/job_keys.h"
#include "raftd/fsm/digest.h"
#include "raftd/fsm/kv/store/kvstore.h"

static int
compare_id(const struct lease *a, const struct lease *b)
{
	return (a->id > b->id) - (a->id < b->id);
}

static int
compare_due(const struct lease *a, const struct lease *b)
{
	return a->due != b->due ? (a->due > b->due) - (a->due < b->due)
				: compare_id(a, b);
}

static int
compare_key(const struct attachment *a, const struct attachment *b)
{
	return tree_compare(record_key(a->record), record_key_len(a->record),
	    record_key(b->record), record_key_len(b->record));
}

static int
compare_name(const struct timer_name *a, const struct timer_name *b)
{
	return mp_span_compare(a->key, b->key);
}

/* clang-format off */
RB_GENERATE_INTERNAL(timer_name_tree, timer_name, node, compare_name,
    [[maybe_unused]] static)
RB_GENERATE_INTERNAL(lease_id_tree, lease, id_node, compare_id,
    [[maybe_unused]] static)
RB_GENERATE_INTERNAL(lease_due_tree, lease, due_node, compare_due,
    [[maybe_unused]] static)
RB_GENERATE_INTERNAL(attachment_tree, attachment, node, compare_key,
    [[maybe_unused]] static)
/* clang-format on */

/* ---- digests ----------------------------------------------------------- */

/*
 * Compute the digest of a lease.  Omit its keys, because the digest of each key
 * already includes the lease ID.
 */
static struct fsm_digest
lease_digest(const struct lease *l)
{
	const struct timer_name *name = l->name;
	uint64_t n[6] = {
	    l->id, l->ttl, l->due, l->automatic | (uint64_t)l->kind << 1};

	if (name == NULL)
		return digest_of_u64(n, 4);
	n[4] = digest_of(name->key.p, name->key.len).lo;
	n[5] = digest_of(name->holder.p, name->holder.len).lo;
	return digest_of_u64(n, 6);
}

static struct fsm_digest
lease_table_digest(const struct leases *t, struct fsm_digest sum)
{
	uint64_t n[4] = {sum.lo, sum.hi, t->count, t->last_id};

	return digest_of_u64(n, 4);
}

struct fsm_digest
leases_digest(const struct leases *t)
{
	return lease_table_digest(t, t->sum);
}

struct fsm_digest
leases_recount(const struct leases *t)
{
	struct fsm_digest sum = {0, 0};
	struct leases *table = (struct leases *)(uintptr_t)t;
	struct lease *l;

	for (int kind = 0; kind < LEASE_KINDS; kind++)
		RB_FOREACH (l, lease_id_tree, &table->by_id[kind])
			digest_add(&sum, lease_digest(l));
	return lease_table_digest(t, sum);
}

/* ---- table ------------------------------------------------------------- */

void
leases_init(struct leases *t)
{
	memset(t, 0, sizeof(*t));
	t->limit = LEASE_COUNT_MAX;
	t->reserve = LEASE_RESERVE;
	t->due = UINT64_MAX;
}

static void
update_first_due(struct leases *t)
{
	const struct lease *l;

	t->due = UINT64_MAX;
	for (int kind = 0; kind < LEASE_KINDS; kind++) {
		l = RB_MIN(lease_due_tree, &t->by_due[kind]);
		if (l != NULL && l->due < t->due)
			t->due = l->due;
	}
}

static void
link_lease(struct leases *t, struct lease *l)
{
	RB_INSERT(lease_id_tree, &t->by_id[l->kind], l);
	RB_INSERT(lease_due_tree, &t->by_due[l->kind], l);
	t->count += l->kind == LEASE_OF_CLIENT;
	t->timer_count += l->kind == LEASE_TIMER;
	update_first_due(t);
	digest_add(&t->sum, lease_digest(l));
}

static void
unlink_lease(struct leases *t, struct lease *l)
{
	digest_sub(&t->sum, lease_digest(l));
	RB_REMOVE(lease_id_tree, &t->by_id[l->kind], l);
	RB_REMOVE(lease_due_tree, &t->by_due[l->kind], l);
	t->count -= l->kind == LEASE_OF_CLIENT;
	t->timer_count -= l->kind == LEASE_TIMER;
	update_first_due(t);
}

static void
remove_lease(struct leases *t, struct lease *l)
{
	unlink_lease(t, l);
	if (l->name != NULL)
		RB_REMOVE(timer_name_tree, &t->names, l->name);
	free(l->name);
	free(l);
}

void
leases_release(struct leases *t)
{
	struct attachment *a;
	struct lease *l;

	while ((l = RB_ROOT(&t->by_id[LEASE_OF_CLIENT])) != NULL ||
	       (l = RB_ROOT(&t->by_id[LEASE_TIMER])) != NULL) {
		while ((a = RB_ROOT(&l->keys)) != NULL) {
			/* The record may already be freed.  This is safe,
			 * because RB_REMOVE compares no keys and therefore does
			 * not read the record. */
			RB_REMOVE(attachment_tree, &l->keys, a);
			free(a);
		}
		t->with_keys[l->kind] -= l->key_count > 0;
		remove_lease(t, l);
	}
}

struct lease *
lease_add(struct leases *t, enum lease_kind kind, uint64_t id, uint64_t ttl,
    uint64_t due, bool automatic)
{
	struct lease *l = calloc(1, sizeof(*l));

	if (l == NULL)
		return NULL;
	l->kind = kind;
	l->id = id;
	l->born = ++t->born;
	l->ttl = ttl;
	l->due = due;
	l->automatic = automatic;
	RB_INIT(&l->keys);
	TAILQ_INIT(&l->places);
	link_lease(t, l);
	return l;
}

/* Return the deadline for a time to live, capped at the largest valid time. */
static uint64_t
deadline_after(const struct fsm *f, uint64_t ttl)
{
	uint64_t due;

	return __builtin_add_overflow(f->time, ttl, &due) ? UINT64_MAX - 1
							  : due;
}

static struct lease *
grant_next(struct fsm *f, enum lease_kind kind, uint64_t ttl, bool automatic)
{
	struct leases *t = &f->leases;
	const struct lease *l;

	assert(ttl > 0 && ttl <= LEASE_TTL_MAX_MS);
	/* Skip IDs that clients have chosen. */
	l = lease_find_above(f, t->last_id++);
	for (; l != NULL && l->id == t->last_id; l = lease_find_above(f, l->id))
		t->last_id++;
	return lease_add(
	    t, kind, t->last_id, ttl, deadline_after(f, ttl), automatic);
}

uint32_t
leases_limit(const struct fsm *f, enum lease_purpose purpose)
{
	const uint32_t reserves =
	    f->old.no_lease_reserves ? 0 : (uint32_t)purpose;

	return f->leases.limit + reserves * f->leases.reserve;
}

struct lease *
lease_grant(struct fsm *f, uint64_t ttl, enum lease_purpose purpose, bool *full)
{
	const bool automatic = purpose != LEASE_FOR_GRANT;

	*full = f->leases.count >= leases_limit(f, purpose);
	return *full ? NULL : grant_next(f, LEASE_OF_CLIENT, ttl, automatic);
}

struct lease *
lease_grant_as(struct fsm *f, uint64_t id, uint64_t ttl, bool *full)
{
	assert(id > 0 && ttl > 0 && ttl <= LEASE_TTL_MAX_MS);
	*full = f->leases.count >= leases_limit(f, LEASE_FOR_GRANT);
	return *full ? NULL
		     : lease_add(&f->leases, LEASE_OF_CLIENT, id, ttl,
			   deadline_after(f, ttl), false);
}

bool
lease_is_live(const struct fsm *f, const struct lease *l)
{
	return l->due > f->time;
}

struct lease *
lease_find(const struct fsm *f, uint64_t id)
{
	struct lease *l = NULL;

	for (int kind = 0; kind < LEASE_KINDS && l == NULL; kind++) {
		l = RB_ROOT(&f->leases.by_id[kind]);
		while (l != NULL && l->id != id)
			l = id < l->id ? RB_LEFT(l, id_node)
				       : RB_RIGHT(l, id_node);
	}
	return l != NULL && lease_is_live(f, l) ? l : NULL;
}

struct lease *
lease_find_kind_above(const struct fsm *f, enum lease_kind kind, uint64_t id)
{
	struct lease *l = RB_ROOT(&f->leases.by_id[kind]), *found = NULL;

	while (l != NULL) {
		if (l->id > id) {
			found = l;
			l = RB_LEFT(l, id_node);
		} else {
			l = RB_RIGHT(l, id_node);
		}
	}
	return found;
}

const struct lease *
lease_find_above(const struct fsm *f, uint64_t id)
{
	const struct lease *l = lease_find_kind_above(f, LEASE_OF_CLIENT, id);
	const struct lease *timer = lease_find_kind_above(f, LEASE_TIMER, id);

	return l == NULL || (timer != NULL && timer->id < l->id) ? timer : l;
}

void
lease_renew(struct fsm *f, struct lease *l)
{
	struct leases *t = &f->leases;
	uint64_t due = deadline_after(f, l->ttl);

	if (due <= l->due)
		return;
	leases_image_copy(f, l);
	digest_sub(&t->sum, lease_digest(l));
	RB_REMOVE(lease_due_tree, &t->by_due[l->kind], l);
	l->due = due;
	RB_INSERT(lease_due_tree, &t->by_due[l->kind], l);
	digest_add(&t->sum, lease_digest(l));
	update_first_due(t);
}

/* ---- timers ------------------------------------------------------------ */

struct lease *
timer_grant(struct fsm *f, uint64_t ttl, bool automatic)
{
	assert(!f->old.no_timers);
	return grant_next(f, LEASE_TIMER, ttl, automatic);
}

bool
lease_is_timer_key(const struct fsm *f, struct mp_span key)
{
	struct job_name name;
	enum job_part part;

	return !f->old.no_timers && job_key_read(key, &name, &part) &&
	       part == JOB_PART_TAKEN;
}

struct lease *
lease_grant_for(struct fsm *f, struct mp_span key, uint64_t ttl, bool *full)
{
	*full = false;
	return lease_is_timer_key(f, key)
		   ? timer_grant(f, ttl, true)
		   : lease_grant(f, ttl, LEASE_FOR_KEY, full);
}

void
timer_adopt(struct fsm *f, struct lease *l)
{
	leases_image_copy(f, l);
	unlink_lease(&f->leases, l);
	f->leases.with_keys[l->kind] -= l->key_count > 0;
	l->kind = LEASE_TIMER;
	f->leases.with_keys[l->kind] += l->key_count > 0;
	link_lease(&f->leases, l);
}

int
timer_set_name(struct leases *t, struct lease *l, struct mp_span key,
    struct mp_span holder)
{
	struct timer_name *name = malloc(sizeof(*name) + key.len + holder.len);
	uint8_t *bytes;

	assert(l->kind == LEASE_TIMER && !l->automatic && l->name == NULL);
	if (name == NULL)
		return -ENOMEM;
	bytes = (uint8_t *)(name + 1);
	name->timer = l;
	name->key = mp_span(memcpy(bytes, key.p, key.len), key.len);
	name->holder =
	    mp_span(memcpy(bytes + key.len, holder.p, holder.len), holder.len);
	if (RB_INSERT(timer_name_tree, &t->names, name) != NULL) {
		free(name);
		return -EEXIST;
	}
	digest_sub(&t->sum, lease_digest(l));
	l->name = name;
	digest_add(&t->sum, lease_digest(l));
	return 0;
}

/* Return the first name whose key is not less than `key`, or NULL. */
static struct timer_name *
seek_name(const struct fsm *f, struct mp_span key)
{
	struct leases *t = (struct leases *)(uintptr_t)&f->leases;
	struct timer_name probe = {.key = key};

	return RB_NFIND(timer_name_tree, &t->names, &probe);
}

struct lease *
timer_find(const struct fsm *f, struct mp_span key)
{
	const struct timer_name *name = seek_name(f, key);

	return name != NULL && mp_span_compare(name->key, key) == 0
		   ? name->timer
		   : NULL;
}

uint64_t
timer_count_names(const struct fsm *f, struct mp_span prefix, uint64_t max)
{
	struct timer_name *name = seek_name(f, prefix);
	uint64_t count = 0;

	for (; count < max && name != NULL && name->key.len >= prefix.len &&
	       memcmp(name->key.p, prefix.p, prefix.len) == 0;
	     count++)
		name = RB_NEXT(timer_name_tree, NULL, name);
	return count;
}

/* ---- keys -------------------------------------------------------------- */

struct attachment *
attachment_new(void)
{
	return calloc(1, sizeof(struct attachment));
}

void
lease_attach(
    struct fsm *f, struct lease *l, struct attachment *a, struct record *r)
{
	a->lease = l;
	a->record = r;
	record_set_lease(r, l->id, a);
	RB_INSERT(attachment_tree, &l->keys, a);
	f->leases.with_keys[l->kind] += l->key_count++ == 0;
}

void
lease_detach(struct fsm *f, struct record *r)
{
	struct attachment *a = record_attachment(r);
	struct lease *l = a->lease;

	leases_image_copy(f, l);
	RB_REMOVE(attachment_tree, &l->keys, a);
	f->leases.with_keys[l->kind] -= --l->key_count == 0;
	record_set_lease(r, l->id, NULL);
	free(a);
	lease_end_unused(f, l);
}

const struct record *
lease_next_key(const struct lease *l, const struct record *r)
{
	struct lease *lease = (struct lease *)(uintptr_t)l;
	struct attachment *a = r == NULL ? RB_MIN(attachment_tree, &lease->keys)
					 : record_attachment(r);

	if (r != NULL)
		a = RB_NEXT(attachment_tree, &lease->keys, a);
	return a == NULL ? NULL : a->record;
}

const struct record *
lease_previous_key(const struct record *r)
{
	const struct attachment *a =
	    RB_PREV(attachment_tree, NULL, record_attachment(r));

	return a == NULL ? NULL : a->record;
}

const struct record *
lease_last_key(const struct lease *l)
{
	struct lease *lease = (struct lease *)(uintptr_t)l;

	return RB_MAX(attachment_tree, &lease->keys)->record;
}

/* ---- end of a lease ---------------------------------------------------- */

void
lease_end_unused(struct fsm *f, struct lease *l)
{
	if (!l->automatic || l->ending || l->key_count > 0 ||
	    !TAILQ_EMPTY(&l->places))
		return;
	leases_image_copy(f, l);
	remove_lease(&f->leases, l);
}

int
lease_end(struct fsm *f, struct lease *l, bool expired)
{
	uint64_t rev = f->rev + 1;
	struct attachment *a;
	struct tree_path path;
	int count = 0;

	leases_image_copy(f, l);
	l->ending = true;
	while ((a = RB_MIN(attachment_tree, &l->keys)) != NULL) {
		tree_find(&f->tree, record_key(a->record),
		    record_key_len(a->record), &path);
		assert(path.found);
		if (kvstore_delete(
			f, rev, &path, expired ? RECORD_EXPIRED : 0) < 0)
			return -ENOMEM;
		count++;
	}
	locks_remove_lease(f, l);
	/* A worker may be waiting until fewer jobs run. */
	f->jobs.changes += l->name != NULL;
	remove_lease(&f->leases, l);
	return count;
}

static int
expire_kind(struct fsm *f, enum lease_kind kind)
{
	struct lease *l;
	int work = 0, r;

	while (work < LEASE_WORK_MAX &&
	       (l = RB_MIN(lease_due_tree, &f->leases.by_due[kind])) != NULL &&
	       !lease_is_live(f, l)) {
		r = lease_end(f, l, true);
		if (r < 0)
			return r;
		work += 1 + r;
	}
	return 0;
}

int
leases_expire(struct fsm *f)
{
	const int r = expire_kind(f, LEASE_OF_CLIENT);

	return r < 0 ? r : expire_kind(f, LEASE_TIMER);
}

/* ---- invariants -------------------------------------------------------- */

static bool
check_lease_keys(const struct lease *lease)
{
	struct lease *l = (struct lease *)(uintptr_t)lease;
	struct attachment *a;
	uint32_t keys = 0;

	RB_FOREACH (a, attachment_tree, &l->keys) {
		if (a->lease != l || !record_is_live(a->record) ||
		    (a->record->flags & RECORD_REPLACED) != 0 ||
		    record_lease(a->record) != l->id ||
		    record_attachment(a->record) != a)
			return false;
		keys++;
	}
	return keys == l->key_count && !l->ending &&
	       (!l->automatic || keys > 0 || !TAILQ_EMPTY(&l->places));
}

bool
leases_check(const struct fsm *f)
{
	struct leases *t = (struct leases *)(uintptr_t)&f->leases;
	struct fsm_digest a = leases_digest(t), b = leases_recount(t);
	uint64_t due = UINT64_MAX;
	struct lease *l;

	for (enum lease_kind kind = 0; kind < LEASE_KINDS; kind++) {
		uint64_t ids = 0, dues = 0, with_keys = 0;

		RB_FOREACH (l, lease_id_tree, &t->by_id[kind]) {
			if (!check_lease_keys(l) || l->kind != kind ||
			    (l->name != NULL &&
				timer_find(f, l->name->key) != l))
				return false;
			ids++;
			with_keys += l->key_count > 0;
		}
		RB_FOREACH (l, lease_due_tree, &t->by_due[kind]) {
			if (dues++ == 0 && l->due < due)
				due = l->due;
		}
		if (dues != ids || with_keys != t->with_keys[kind] ||
		    ids != (kind == LEASE_TIMER ? t->timer_count : t->count))
			return false;
	}
	return due == t->due && a.hi == b.hi && a.lo == b.lo;
}
