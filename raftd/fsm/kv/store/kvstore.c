/*
 * kvstore.c - the state of the key-value store: changes, history and digest.
 */
#include "raftd/fsm/kv/store/kvstore.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/records/blocks.h"
#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/digest.h"
#include "raftd/fsm/kv/store/alarm_record.h"
#include "raftd/fsm/kv/store/level.h"
#include "raftd/fsm/kv/store/long_queries.h"

/*
 * Minimum weight of a change.  Because of this minimum, FSM_HISTORY_WEIGHT
 * limits the number of changes to half of KV_HISTORY_REVS_MAX.
 */
#define CHANGE_WEIGHT (2 * FSM_HISTORY_WEIGHT / KV_HISTORY_REVS_MAX)
static_assert(FSM_HISTORY_WEIGHT <= KV_HISTORY_BYTES_MAX / 2,
    "watchers find all changes that they have not received");

/*
 * Maximum number of expired or compacted changes that are removed per applied
 * entry.  The maximum exists because a compaction can make millions of changes
 * removable at once, and removing them all would delay the entry.  It does not
 * apply while the history exceeds its size limit.
 */
#define TRIM_MAX 1024
/*
 * The maximum that applies in any case; this many removals take a few ms.  It
 * is far above the keys that an entry can add, so the history cannot keep
 * growing.
 */
#define TRIM_OVERSIZE_MAX 16384

/*
 * When bytes_max is reduced, the effective limit falls gradually: by this
 * number of bytes with each applied entry.
 */
#define LOWER_STEP (256u * 1024)

/* Number of changes in each step of history_prefetch(). */
#define PREFETCH_BATCH 16

/*
 * Compute the digest of the state.  At feature level 1, the digest omits leases
 * and locks until the first lease is created.  This keeps the digest compatible
 * with releases that had no leases.
 */
static struct fsm_digest
state_digest(const struct fsm *f, struct fsm_digest sum, uint64_t keys,
    struct fsm_digest sessions, struct fsm_digest leases,
    struct fsm_digest locks)
{
	const uint32_t level = f->rules.level;
	uint64_t n[14] = {sum.lo, sum.hi, keys, f->rev, f->time, sessions.lo,
	    sessions.hi, leases.lo, leases.hi, locks.lo, locks.hi, level,
	    f->rules.value_max | (uint64_t)f->rules.unstarted << 32,
	    f->compacted};

	if (level >= FSM_LEVEL_YEARS && f->rules.streams_upgraded)
		n[12] |= UINT64_C(1) << 33;
	return digest_of_u64(n, level >= FSM_LEVEL_SECOND ? 14
				: kvstore_has_leases(f)	  ? 11
							  : 7);
}

struct fsm_digest
kvstore_digest(const struct fsm *f)
{
	return state_digest(f, f->sum, f->keys, sessions_digest(&f->sessions),
	    leases_digest(&f->leases), locks_digest(&f->locks));
}

struct fsm_digest
kvstore_recount(const struct fsm *f)
{
	struct tree_pos pos = tree_seek(&f->tree, NULL, 0);
	struct fsm_digest sum = {0, 0};
	const struct record *r;
	uint64_t keys = 0;

	while ((r = tree_next(&pos)) != NULL) {
		if (!record_is_live(r))
			continue;
		digest_add(&sum, record_digest(r));
		keys++;
	}
	return state_digest(f, sum, keys, sessions_recount(&f->sessions),
	    leases_recount(&f->leases), locks_recount(&f->locks));
}

static void
init_state(struct fsm *f, uint32_t group)
{
	memset(f, 0, sizeof(*f));
	f->group = group;
	f->step_keys = PAUSED_STEP_KEYS;
	tree_init(&f->tree);
	slab_init(&f->slab);
	ring_init(&f->history.changes);
	sessions_init(&f->sessions);
	leases_init(&f->leases);
	locks_init(&f->locks);
	level_enter(f, old_rules_initial());
	f->history.bytes_max = f->history.bytes_goal = KV_HISTORY_BYTES_MAX;
}

struct fsm *
kvstore_new(uint32_t group)
{
	struct fsm *f = malloc(sizeof(*f));

	if (f == NULL)
		return NULL;
	init_state(f, group);
	f->progress = progress_new();
	return f;
}

void
kvstore_reset(struct fsm *f)
{
	struct tree_pos pos = tree_seek(&f->tree, NULL, 0);
	uint64_t bytes_max = f->history.bytes_goal, ms_max = f->history.ms_max;
	struct record *r, *older;
	struct progress *progress = f->progress;
	uint32_t group = f->group;

	kvsave_end(f);
	paused_end(f);
	/* Free records one by one until no record from malloc is left.
	 * slab_release() then frees all other records. */
	while (f->slab.others > 0 && (r = tree_next(&pos)) != NULL) {
		for (; r != NULL; r = older) {
			older = record_older(r);
			kvstore_record_free(f, r);
		}
	}
	tree_release(&f->tree);
	job_index_release(&f->jobs);
	slab_release(&f->slab);
	ring_release(&f->history.changes);
	quiet_forget(f, 0);
	sessions_release(&f->sessions);
	locks_release(&f->locks);
	leases_release(&f->leases);
	init_state(f, group);
	progress_clear(progress);
	f->progress = progress;
	kvstore_set_history(f, bytes_max, ms_max);
}

void
kvstore_free(struct fsm *f)
{
	if (f == NULL)
		return;
	kvstore_reset(f);
	free(f->progress);
	free(f);
}

/* ---- history ----------------------------------------------------------- */

/* Return the memory that the history needs for a change. */
static uint64_t
history_charge(const struct record *r)
{
	const struct record *older = record_older(r);

	return sizeof(r) + (older == NULL ? 0 : record_size(older)) +
	       ((r->flags & RECORD_TOMBSTONE) != 0 ? record_size(r) : 0);
}

static struct record *
change_at(const struct kv_history *h, size_t i)
{
	return ring_at(&h->changes, i);
}

/* Add a change.  The caller must have called ring_reserve(). */
static void
history_push(struct kv_history *h, struct record *r)
{
	const uint64_t charge = history_charge(r);

	ring_push(&h->changes, r);
	h->bytes += charge;
	h->weight += charge + CHANGE_WEIGHT;
}

/*
 * Prefetch the memory that history_pop() will need soon: a record, its pointer
 * to the older version, and that older version.  In a large store, each of
 * these accesses is a cache miss, and each needs the result of the previous
 * one.  Do each step for a batch of changes, so that the cache misses overlap.
 */
static void
history_prefetch(const struct kv_history *h)
{
	const struct record *older[PREFETCH_BATCH], *r;
	size_t i;

	if (h->changes.first % PREFETCH_BATCH != 0 ||
	    h->changes.count < 4 * PREFETCH_BATCH)
		return;
	for (i = 0; i < PREFETCH_BATCH; i++)
		older[i] = record_older(change_at(h, PREFETCH_BATCH + i));
	for (i = 0; i < PREFETCH_BATCH; i++) {
		r = change_at(h, 2 * PREFETCH_BATCH + i);
		__builtin_prefetch((const uint8_t *)r + record_tail_offset(r));
	}
	for (i = 0; i < PREFETCH_BATCH; i++)
		__builtin_prefetch(change_at(h, 3 * PREFETCH_BATCH + i));
	for (i = 0; i < PREFETCH_BATCH; i++) {
		__builtin_prefetch(older[i], 1);
		slab_prefetch(older[i]);
	}
}

static void
history_pop(struct fsm *f)
{
	struct kv_history *h = &f->history;
	struct record *r = change_at(h, 0), *older = record_older(r);
	struct tree_path path;

	if (f->image != NULL)
		kvsave_copy_change(f);
	history_prefetch(h);
	h->bytes -= history_charge(r);
	ring_pop(&h->changes);
	f->floor = record_mod_rev(r);
	f->has_floor_changes = false;
	if ((r->flags & (RECORD_TOMBSTONE | RECORD_REPLACED)) ==
	    RECORD_TOMBSTONE) {
		/* No reader can see an older version any more. */
		tree_find(&f->tree, record_key(r), record_key_len(r), &path);
		assert(tree_record(&f->tree, &path) == r);
		quiet_note_discard(f, &path);
		tree_remove(&f->tree, &path);
		kvstore_record_free(f, r);
	} else if (older != NULL) {
		record_set_older(r, NULL);
	}
	if (older != NULL && f->image != NULL && kvsave_has_record(f, older))
		older->flags &= (uint8_t)~RECORD_REPLACED;
	else
		kvstore_record_free(f, older);
}

void
kvstore_set_history(struct fsm *f, uint64_t bytes_max, uint64_t ms_max)
{
	struct kv_history *h = &f->history;

	h->ms_max = ms_max;
	h->bytes_goal = ms_max == 0 || bytes_max < KV_HISTORY_BYTES_MAX
			    ? KV_HISTORY_BYTES_MAX
			    : bytes_max;
	if (h->bytes_max < h->bytes_goal)
		h->bytes_max = h->bytes_goal;
}

/* Lower bytes_max by one step towards bytes_goal. */
static void
lower_bytes_max(struct kv_history *h)
{
	if (h->bytes_max > h->bytes)
		h->bytes_max = h->bytes;
	h->bytes_max = h->bytes_max > h->bytes_goal + LOWER_STEP
			   ? h->bytes_max - LOWER_STEP
			   : h->bytes_goal;
}

/* Update old_rev: the last revision that is older than ms_max milliseconds. */
static void
find_old_changes(struct fsm *f)
{
	struct kv_history *h = &f->history;
	uint32_t gone = 0;

	if (h->ms_max == 0) {
		h->old_rev = f->rev;
		return;
	}
	/* Keep overwriting the newest mark until enough time has passed since
	 * the mark before it. */
	if (h->marks >= 2 && (f->time == h->mark[h->marks - 1].time ||
				 f->time - h->mark[h->marks - 2].time <
				     h->ms_max / (KV_HISTORY_MARKS - 2)))
		h->marks--;
	while (gone < h->marks && (f->time - h->mark[gone].time >= h->ms_max ||
				      h->marks - gone == KV_HISTORY_MARKS))
		h->old_rev = h->mark[gone++].rev;
	h->marks -= gone;
	if (gone > 0)
		memmove(h->mark, h->mark + gone, h->marks * sizeof(h->mark[0]));
	h->mark[h->marks].time = f->time;
	h->mark[h->marks++].rev = f->rev;
}

/*
 * Return true if the oldest change must be removed.  There are two possible
 * reasons: the history exceeds its size limit, or the change is too old or
 * compacted.  *removable limits the number of removals for the second reason.
 */
static bool
must_remove_first(const struct fsm *f, unsigned *removable)
{
	const struct kv_history *h = &f->history;
	uint64_t rev = record_mod_rev(change_at(h, 0));

	if (rev >= f->rev || (h->held_rev != 0 && rev >= h->held_rev))
		return false;
	/* Also count the changes, because revisions can jump (entry_ids.h). */
	if (h->bytes <= KV_HISTORY_BYTES_MAX &&
	    (f->rev - rev < KV_HISTORY_REVS_MAX ||
		h->changes.count <= KV_HISTORY_REVS_MAX))
		return false;
	if (h->bytes > h->bytes_max)
		return true;
	return (rev <= h->old_rev || rev < f->compacted) && (*removable)-- > 0;
}

static void
remove_old_changes(struct fsm *f)
{
	unsigned removable = TRIM_MAX, left = TRIM_OVERSIZE_MAX;

	while (left-- > 0 && f->history.changes.count > 0 &&
	       must_remove_first(f, &removable))
		history_pop(f);
}

void
kvstore_trim(struct fsm *f)
{
	if (f->history.bytes_max > f->history.bytes_goal)
		lower_bytes_max(&f->history);
	find_old_changes(f);
	remove_old_changes(f);
}

bool
kvstore_expire(struct fsm *f, uint64_t now)
{
	struct kv_history *h = &f->history;
	const size_t before = h->changes.count;

	for (uint32_t i = 0; i < h->marks; i++)
		if (h->mark[i].time + h->ms_max <= now)
			h->old_rev = h->mark[i].rev;
	if (f->time + h->ms_max <= now)
		h->old_rev = f->rev;
	remove_old_changes(f);
	return h->changes.count < before;
}

void
kvstore_drop_history(struct fsm *f)
{
	quiet_forget(f, f->rev);
	while (f->history.changes.count > 0)
		history_pop(f);
}

size_t
kvstore_since(const struct fsm *f, uint64_t rev)
{
	const struct kv_history *h = &f->history;
	size_t low = 0, high = h->changes.count, mid;

	while (low < high) {
		mid = low + (high - low) / 2;
		if (record_mod_rev(change_at(h, mid)) > rev)
			high = mid;
		else
			low = mid + 1;
	}
	return low;
}

const struct record *
kvstore_change(const struct fsm *f, size_t i)
{
	const struct kv_history *h = &f->history;
	const struct record *r = i < h->changes.count ? change_at(h, i) : NULL;

	/* The changes of a paused entry are hidden. */
	return f->paused != NULL && r != NULL && record_mod_rev(r) > f->rev
		   ? NULL
		   : r;
}

const struct record *
kvstore_version_at(const struct record *newest, uint64_t rev)
{
	const struct record *r = newest;

	while (r != NULL && record_mod_rev(r) > rev)
		r = record_older(r);
	return record_is_live(r) ? r : NULL;
}

struct record *
kvstore_find(const struct fsm *f, struct mp_span key, struct tree_path *path)
{
	struct record *r;

	tree_find(&f->tree, key.p, key.len, path);
	r = path->found ? tree_record(&f->tree, path) : NULL;
	return record_is_live(r) ? r : NULL;
}

/* ---- changes ----------------------------------------------------------- */

struct record *
kvstore_record_new(struct fsm *f, const struct record_info *i)
{
	struct record *r;

	assert(i->key_len > 0 || (i->flags & RECORD_TOMBSTONE) != 0);
	assert(i->key_len <= WIRE_KEY_LEN_MAX);
	assert(i->value_len <= WIRE_VALUE_LEN_MAX);
	r = slab_get(&f->slab, record_size_for(i));
	if (r != NULL)
		record_init(r, i);
	return r;
}

void
kvstore_record_free(struct fsm *f, struct record *r)
{
	if (r != NULL)
		slab_put(&f->slab, r, record_size(r));
}

struct mp_span
kvstore_get_value(struct fsm *f, struct mp_span key)
{
	struct tree_path path;
	const struct record *r = kvstore_find(f, key, &path);

	return r != NULL ? mp_span(record_value(r), record_value_len(r))
			 : mp_span("", 0);
}

static bool
is_auth_record(const struct record *r)
{
	return registry_is_auth(mp_span(record_key(r), record_key_len(r)));
}

static bool
is_blocks_record(const struct record *r)
{
	return registry_is_blocks(mp_span(record_key(r), record_key_len(r)));
}

static bool
is_access_record(const struct record *r)
{
	return registry_is_access(mp_span(record_key(r), record_key_len(r)));
}

static void
add_to_totals(struct fsm *f, struct record *r)
{
	digest_add(&f->sum, record_store_digest(r));
	f->keys++;
	f->alarms += alarm_is_record(r);
	if (is_auth_record(r))
		f->auth_rev = record_mod_rev(r);
	if (is_access_record(r))
		f->access_rev = record_mod_rev(r);
	if (is_blocks_record(r)) {
		f->blocks_rev = record_mod_rev(r);
		f->blocks_end_ms = blocks_first_end(
		    mp_span(record_value(r), record_value_len(r)));
	}
	f->bytes += record_key_len(r) + record_value_len(r);
	job_index_add(f, r);
}

static void
remove_from_totals(struct fsm *f, const struct record *r)
{
	const struct mp_span key = record_key_span(r);

	if (registry_is_ours(key)) {
		f->alarms -= alarm_is_record(r);
		if (is_auth_record(r))
			f->auth_rev = 0;
		if (is_access_record(r))
			f->access_rev = 0;
		if (is_blocks_record(r))
			f->blocks_rev = f->blocks_end_ms = 0;
	}
	f->keys--;
	f->bytes -= key.len + record_value_len(r);
	job_index_remove(f, r);
	digest_sub(&f->sum, record_get_digest(r));
}

/*
 * An image names the keys that its last revision has deleted, so that this
 * revision can be watched.  Only the next revision makes the names erasable.
 */
static void
note_deleted_names(struct fsm *f, const struct record *r)
{
	if (f->deleting_rev != 0 && record_mod_rev(r) > f->deleting_rev) {
		f->last_deleted = f->applied;
		f->deleting_rev = 0;
	}
	if ((r->flags & RECORD_TOMBSTONE) != 0)
		f->deleting_rev = record_mod_rev(r);
}

/* Insert r at `path`, and replace the existing record of the key, if any. */
static int
insert_record(struct fsm *f, struct tree_path *path, struct record *r)
{
	struct record *cur;

	if (ring_reserve(&f->history.changes, r) < 0)
		return -ENOMEM;
	note_deleted_names(f, r);
	if (!path->found) {
		if (tree_insert(&f->tree, path, r) < 0)
			return -ENOMEM;
		history_push(&f->history, r);
		return 0;
	}
	cur = tree_record(&f->tree, path);
	if (record_is_live(cur)) {
		remove_from_totals(f, cur);
		f->last_deleted = f->applied;
	}
	record_set_older(r, cur);
	cur->flags |= RECORD_REPLACED;
	tree_replace(&f->tree, path, r);
	history_push(&f->history, r);
	if (record_is_live(cur) && f->image != NULL)
		kvsave_keep_record(f, cur);
	if (record_is_live(cur) && (cur->flags & RECORD_LEASED) != 0)
		lease_detach(f, cur);
	return 0;
}

/*
 * Create the record for a put.  `cur` is the live version that the record
 * replaces, or NULL.
 */
static struct record *
new_version(struct fsm *f, uint64_t rev, const struct record *cur,
    struct mp_span key, struct mp_span value, bool append, unsigned flags)
{
	size_t head = append && cur != NULL ? record_value_len(cur) : 0;
	const struct record_info info = {
	    .create_rev = cur != NULL ? record_create_rev(cur) : rev,
	    .mod_rev = rev,
	    .version = cur != NULL ? record_version(cur) + 1 : 1,
	    .key_len = key.len,
	    .value_len = head + value.len,
	    .flags = flags};
	struct record *r = kvstore_record_new(f, &info);
	uint8_t *p;

	if (r == NULL)
		return NULL;
	p = record_bytes(r);
	memcpy(p, key.p, key.len);
	if (head > 0)
		memcpy(p + key.len, record_value(cur), head);
	if (value.len > 0)
		memcpy(p + key.len + head, value.p, value.len);
	return r;
}

int
kvstore_put(struct fsm *f, uint64_t rev, struct tree_path *path,
    struct mp_span key, struct mp_span value, bool append, struct lease *lease)
{
	const struct record *cur =
	    path->found ? tree_record(&f->tree, path) : NULL;
	struct attachment *a = lease == NULL ? NULL : attachment_new();
	struct record *r = NULL;

	if (!record_is_live(cur))
		cur = NULL;
	else /* prefetch the digest, which is needed soon */
		__builtin_prefetch((const uint8_t *)cur + 64);
	if (lease == NULL || a != NULL)
		r = new_version(f, rev, cur, key, value, append,
		    (path->found ? RECORD_HAS_OLDER : 0) |
			(lease != NULL ? RECORD_LEASED : 0));
	if (r == NULL) {
		free(a);
		return -ENOMEM;
	}
	/* An automatic lease ends when its last key is detached.  Prevent this
	 * while the new version of this key replaces the old one. */
	if (lease != NULL)
		lease->ending = true;
	if (insert_record(f, path, r) < 0) {
		kvstore_record_free(f, r);
		free(a);
		return -ENOMEM;
	}
	if (lease != NULL) {
		leases_image_copy(f, lease);
		lease_attach(f, lease, a, r);
		lease->ending = false;
	}
	if (append && value.len > 0 &&
	    record_value_len(r) > f->longest_grown.len)
		f->longest_grown = (struct fsm_grown){rev, record_value_len(r)};
	add_to_totals(f, r);
	f->rev = rev;
	return 0;
}

int
kvstore_delete(
    struct fsm *f, uint64_t rev, struct tree_path *path, unsigned flags)
{
	const struct record_info info = {.create_rev = rev,
	    .mod_rev = rev,
	    .version = 1,
	    .flags = RECORD_HAS_OLDER | RECORD_TOMBSTONE | flags};
	struct record *r;

	assert(record_is_live(tree_record(&f->tree, path)));
	r = kvstore_record_new(f, &info);
	if (r == NULL)
		return -ENOMEM;
	quiet_note_deletion(f, path, rev);
	if (insert_record(f, path, r) < 0) {
		kvstore_record_free(f, r);
		return -ENOMEM;
	}
	f->rev = rev;
	return 0;
}

int
kvstore_add_record(struct fsm *f, struct record *r)
{
	struct tree_path path;

	tree_find(&f->tree, record_key(r), record_key_len(r), &path);
	assert(!path.found);
	if (tree_insert(&f->tree, &path, r) < 0)
		return -ENOMEM;
	add_to_totals(f, r);
	return 0;
}

int
kvstore_add_change(struct fsm *f, struct record *r)
{
	if (ring_reserve(&f->history.changes, r) < 0)
		return -ENOMEM;
	note_deleted_names(f, r);
	history_push(&f->history, r);
	return 0;
}

void
kvstore_advance(struct fsm *f, uint64_t revs, uint64_t ids)
{
	bool has_leases = kvstore_has_leases(f) || !f->old.unused_ids_stay;

	assert(revs <= INT64_MAX - f->rev);
	if (revs > 0) {
		kvstore_drop_history(f);
		f->has_floor_changes = true; /* the new revision has none */
		quiet_forget(f, f->rev + revs);
	}
	f->rev += revs;
	f->floor = f->rev;
	/* A new lease must not get the ID of a lease that was lost. */
	if (has_leases && ids <= INT64_MAX - f->leases.last_id)
		f->leases.last_id += ids;
	if (has_leases && ids <= INT64_MAX - f->locks.changes)
		f->locks.changes += ids;
	/* A client may still be waiting with a place (lock.h) that was lost.  A
	 * new place must not get the same order number. */
	if (!f->old.lock_orders_stay && ids <= INT64_MAX - f->locks.last_order)
		f->locks.last_order += ids;
	f->locks.floor = f->locks.changes;
}

int
kvstore_rewrite(struct fsm *f, struct mp_span key, struct mp_span value)
{
	struct record *cur, *r;
	struct record_info info;
	struct tree_path path;

	kvstore_drop_history(f);
	cur = kvstore_find(f, key, &path);
	if (cur == NULL || (cur->flags & RECORD_LEASED) != 0)
		return -ENOENT;
	info = record_info(cur);
	info.value_len = value.len;
	r = kvstore_record_new(f, &info);
	if (r == NULL)
		return -ENOMEM;
	memcpy(record_bytes(r), key.p, key.len);
	if (value.len > 0)
		memcpy(record_bytes(r) + key.len, value.p, value.len);
	remove_from_totals(f, cur);
	tree_replace(&f->tree, &path, r);
	kvstore_record_free(f, cur);
	add_to_totals(f, r);
	return 0;
}

int
kvstore_attach_lease(struct fsm *f, struct mp_span key, struct lease *lease)
{
	struct record *cur, *r;
	struct record_info info;
	struct tree_path path;
	struct attachment *a;

	tree_find(&f->tree, key.p, key.len, &path);
	cur = path.found ? tree_record(&f->tree, &path) : NULL;
	if (cur == NULL || (cur->flags & RECORD_LEASED) != 0)
		return -EBADMSG;
	info = record_info(cur);
	info.flags |= RECORD_LEASED;
	r = kvstore_record_new(f, &info);
	a = attachment_new();
	if (r == NULL || a == NULL) {
		kvstore_record_free(f, r);
		free(a);
		return -ENOMEM;
	}
	memcpy(record_bytes(r), record_key(cur), info.key_len + info.value_len);
	remove_from_totals(f, cur);
	tree_replace(&f->tree, &path, r);
	kvstore_record_free(f, cur);
	lease_attach(f, lease, a, r);
	add_to_totals(f, r);
	return 0;
}

/* ---- invariants -------------------------------------------------------- */

/* Check that each record with a lease is attached to that lease. */
static bool
leases_are_complete(const struct fsm *f, uint64_t leased)
{
	uint64_t attached = 0, id = 0;
	const struct lease *l;

	for (; (l = lease_find_above(f, id)) != NULL; id = l->id)
		attached += l->key_count;
	return attached == leased && leases_check(f) && locks_check(f);
}

bool
kvstore_check(const struct fsm *f)
{
	struct tree_pos pos = tree_seek(&f->tree, NULL, 0);
	const struct kv_history *h = &f->history;
	uint64_t keys = 0, bytes = 0, charge = 0, kept = 0, last = 0;
	uint64_t leased = 0;
	const struct record *r, *older;
	size_t i;

	while ((r = tree_next(&pos)) != NULL) {
		if ((r->flags & RECORD_REPLACED) != 0 ||
		    record_mod_rev(r) > f->rev)
			return false;
		if (record_is_live(r)) {
			keys++;
			bytes += record_key_len(r) + record_value_len(r);
			leased += (r->flags & RECORD_LEASED) != 0;
		}
		for (; r != NULL; r = older) {
			older = record_older(r);
			kept++;
			if (older != NULL &&
			    record_mod_rev(older) >= record_mod_rev(r))
				return false;
		}
	}
	for (i = 0; i < h->changes.count; i++) {
		r = change_at(h, i);
		if (record_mod_rev(r) < last || record_mod_rev(r) < f->floor)
			return false;
		last = record_mod_rev(r);
		charge += history_charge(r);
	}
	/* `kept` can be larger than the number of changes: after a tombstone
	 * has left the history, the next version of its key may still link to
	 * the tombstone. */
	return keys == f->keys && bytes == f->bytes && charge == h->bytes &&
	       h->changes.count <= kept && tree_check(&f->tree) &&
	       sessions_check(&f->sessions) && leases_are_complete(f, leased) &&
	       job_index_check(f);
}
