/*
 * kvload.c - load the saved form of the key-value store.
 *
 * kvstore.h describes the format.  The bytes can come from an untrusted source,
 * so everything is checked before use.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/array.h"
#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/store/kvform.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/kv/store/level.h"

static bool
is_valid_record(const struct fsm *f, const struct record_info *i)
{
	return i->create_rev != 0 && i->create_rev <= i->mod_rev &&
	       i->mod_rev <= f->rev && i->version != 0;
}

/* Load the next record.  Its key must be after the key of *last. */
static int
load_record(
    const struct kvform_input *in, struct fsm *f, const struct record **last)
{
	struct record_info info;
	struct record *rec;
	int r = kvform_read_record(in, &info);

	if (r < 0)
		return r;
	if (!is_valid_record(f, &info))
		return -EBADMSG;
	rec = kvstore_record_new(f, &info);
	if (rec == NULL)
		return -ENOMEM;
	r = kvform_read(in, record_bytes(rec), info.key_len + info.value_len);
	if (r == 0 && *last != NULL &&
	    tree_compare(record_key(*last), record_key_len(*last),
		record_key(rec), info.key_len) >= 0)
		r = -EBADMSG;
	if (r == 0)
		r = kvstore_add_record(f, rec);
	if (r == 0)
		*last = rec;
	else
		kvstore_record_free(f, rec);
	return r;
}

/*
 * Return true if an outcome is valid: its data must be an error text, or a
 * reply that the server can send again when the client retries.
 */
static bool
is_valid_outcome(const struct kvform_outcome *o, struct mp_span data)
{
	size_t flag;

	if (o->status >= WIRE_STATUS_COUNT ||
	    (o->zero[0] | o->zero[1] | o->zero[2]) != 0)
		return false;
	if (o->status != WIRE_OK)
		return memchr(data.p, 0, data.len) == NULL;
	return mp_scan(data.p, data.len) == 0 &&
	       session_reply_flag(data, &flag) == 0;
}

static int
load_outcome(const struct kvform_input *in, struct sessions *t,
    struct session *s, uint64_t *next)
{
	uint8_t data[2 * SESSION_REPLY_MAX];
	struct kvform_outcome o;
	struct mp_span span;
	int r = kvform_read_outcome(in, &o);

	if (r < 0)
		return r;
	span = mp_span(data, o.len);
	if (span.len > sizeof(data) || o.seq < *next || o.seq > INT64_MAX)
		return -EBADMSG;
	r = kvform_read(in, data, span.len);
	if (r < 0)
		return r;
	if (!is_valid_outcome(&o, span))
		return -EBADMSG;
	*next = o.seq + 1;
	return session_add_outcome(t, s, o.seq, o.fingerprint,
		   (enum wire_status)o.status, span) == NULL
		   ? -ENOMEM
		   : 0;
}

static int
load_session(const struct kvform_input *in, struct fsm *f,
    enum session_kind *kind, uint64_t *used)
{
	uint8_t id[SESSION_ID_LEN_MAX];
	struct sessions *t = &f->sessions;
	struct kvform_session h;
	struct session *s;
	uint64_t next;
	int r = kvform_read_session(in, &h);

	if (r < 0)
		return r;
	if (h.id_len == 0 || h.id_len > SESSION_ID_LEN_MAX ||
	    h.kind >= SESSION_KINDS || h.kind < *kind || h.zero != 0 ||
	    h.outcomes > SESSION_OUTCOMES_MAX)
		return -EBADMSG;
	if (h.kind > *kind)
		*used = 0;
	*kind = (enum session_kind)h.kind;
	if (h.used < *used || h.used > f->time || h.since > f->time ||
	    t->count[*kind] >= SESSION_COUNT_MAX ||
	    (*kind == SESSION_LASTING && h.since != 0))
		return -EBADMSG;
	*used = h.used;
	r = kvform_read(in, id, h.id_len);
	if (r < 0)
		return r;
	next = h.ack;
	s = session_add(
	    t, *kind, mp_span(id, h.id_len), h.since, h.used, h.ack);
	if (s == NULL)
		return -EBADMSG;
	while (r == 0 && h.outcomes-- > 0)
		r = load_outcome(in, t, s, &next);
	return r;
}

static int
load_sessions(const struct kvform_input *in, struct fsm *f)
{
	enum session_kind kind = SESSION_TIMED;
	uint64_t items = 0, used = 0;
	uint8_t horizon[8];
	int r = kvform_read_section(in, KVFORM_SESSIONS, &items);

	if (r == 0)
		r = kvform_read(in, horizon, sizeof(horizon));
	if (r == 0)
		f->sessions.horizon = kvform_get64(horizon);
	while (r == 0 && --items > 0)
		r = load_session(in, f, &kind, &used);
	return r;
}

/*
 * Read the next `len` bytes of a snapshot item.  *left is the number of unread
 * bytes in the item.
 */
static int
read_item_part(
    const struct kvform_input *in, void *data, size_t len, uint64_t *left)
{
	if (*left < len)
		return -EBADMSG;
	*left -= len;
	return kvform_read(in, data, len);
}

/* Read two bytes of length and then a key, which must not be empty. */
static int
read_item_key(const struct kvform_input *in, uint8_t key[WIRE_KEY_LEN_MAX],
    size_t *key_len, uint64_t *left)
{
	uint8_t len[2];
	const int r = read_item_part(in, len, sizeof(len), left);

	if (r < 0)
		return r;
	*key_len = kvform_get16(len);
	if (*key_len == 0 || *key_len > WIRE_KEY_LEN_MAX)
		return -EBADMSG;
	return read_item_part(in, key, *key_len, left);
}

struct leased_record {
	const struct record *record;
	struct lease *lease;
};

/* The records that the loaded leases name, see attach_records(). */
struct leased_records {
	struct leased_record *item;
	size_t count, cap;
};

static int
add_leased_record(const struct fsm *f, struct leased_records *list,
    struct mp_span key, struct lease *l)
{
	struct tree_path path;
	const struct record *r = kvstore_find(f, key, &path);
	struct leased_record *item;

	if (r == NULL)
		return -EBADMSG;
	item =
	    array_grow(list->item, &list->cap, list->count + 1, sizeof(*item));
	if (item == NULL)
		return -ENOMEM;
	list->item = item;
	item[list->count++] = (struct leased_record){r, l};
	return 0;
}

static int
compare_address(const void *a, const void *b)
{
	const struct leased_record *x = a, *y = b;
	const uintptr_t p = (uintptr_t)x->record, q = (uintptr_t)y->record;

	return (p > q) - (p < q);
}

/*
 * Attach records to their leases.  Each one moves to a larger block.  In the
 * order of their addresses, whole pages become free for the next blocks.  In
 * the order of the leases, the records could need their memory twice.
 */
static int
attach_records(struct fsm *f, struct leased_records *list)
{
	const struct leased_record *item = list->item;
	int r = 0;

	if (list->count > 0)
		qsort(list->item, list->count, sizeof(*item), compare_address);
	for (size_t i = 1; i < list->count; i++)
		if (item[i].record == item[i - 1].record)
			return -EBADMSG;
	for (size_t i = 0; r == 0 && i < list->count; i++)
		r = kvstore_attach_lease(
		    f, record_key_span(item[i].record), item[i].lease);
	return r;
}

static int
load_lease_keys(const struct kvform_input *in, struct fsm *f, struct lease *l,
    uint32_t count, uint64_t *left, struct leased_records *list)
{
	uint8_t key[WIRE_KEY_LEN_MAX], last[WIRE_KEY_LEN_MAX];
	size_t key_len = 0, last_len = 0;
	int r = 0;

	while (r == 0 && count-- > 0) {
		r = read_item_key(in, key, &key_len, left);
		if (r < 0)
			return r;
		if (last_len > 0 &&
		    tree_compare(last, last_len, key, key_len) >= 0)
			return -EBADMSG;
		memcpy(last, key, key_len);
		last_len = key_len;
		r = add_leased_record(f, list, mp_span(key, key_len), l);
	}
	return r;
}

static int
load_timer_name(const struct kvform_input *in, struct fsm *f, struct lease *l,
    uint64_t *left)
{
	uint8_t key[WIRE_KEY_LEN_MAX], holder[WIRE_KEY_LEN_MAX];
	size_t key_len = 0, holder_len = 0;
	int r = read_item_key(in, key, &key_len, left);

	if (r == 0)
		r = read_item_key(in, holder, &holder_len, left);
	if (r == 0)
		r = timer_set_name(&f->leases, l, mp_span(key, key_len),
		    mp_span(holder, holder_len));
	return r == -EEXIST ? -EBADMSG : r;
}

static int
load_lease(const struct kvform_input *in, struct fsm *f, unsigned version,
    uint64_t *last_id, struct leased_records *list)
{
	uint8_t head[KVFORM_LEASE_LEN];
	struct leases *t = &f->leases;
	uint64_t id, ttl, due, left = 0;
	bool automatic, is_timer, has_name;
	struct lease *l;
	int r = kvform_read_item(in, head, sizeof(head), &left);

	if (r < 0)
		return r;
	automatic = head[28] != 0;
	is_timer = head[29] != 0;
	has_name = head[30] != 0;
	id = kvform_get64(head + 4);
	ttl = kvform_get64(head + 12);
	due = kvform_get64(head + 20);
	if (id <= *last_id || id > (version < 4 ? t->last_id : INT64_MAX) ||
	    ttl == 0 || ttl > LEASE_TTL_MAX_MS || due == UINT64_MAX ||
	    (head[28] | head[29] | head[30]) > 1 || head[31] != 0 ||
	    kvform_get32(head + 32) > LEASE_KEYS_MAX ||
	    (has_name && (automatic || !is_timer)) ||
	    (is_timer ? f->old.no_timers
		      : t->count >= leases_limit(f, LEASE_FOR_LOCK)))
		return -EBADMSG;
	*last_id = id;
	l = lease_add(t, is_timer ? LEASE_TIMER : LEASE_OF_CLIENT, id, ttl, due,
	    automatic);
	if (l == NULL)
		return -ENOMEM;
	r = load_lease_keys(in, f, l, kvform_get32(head + 32), &left, list);
	if (r == 0 && has_name)
		r = load_timer_name(in, f, l, &left);
	return r == 0 && left != 0 ? -EBADMSG : r;
}

static int
load_leases(const struct kvform_input *in, struct fsm *f, unsigned version)
{
	uint64_t items = 0, last_id = 0, left = 0;
	struct leased_records list = {0};
	uint8_t first[12];
	int r = kvform_read_section(in, KVFORM_LEASES, &items);

	if (r == 0)
		r = kvform_read_item(in, first, sizeof(first), &left);
	if (r < 0)
		return r;
	f->leases.last_id = kvform_get64(first + 4);
	if (left != 0 || (f->leases.last_id == 0 && version < 4) ||
	    f->leases.last_id > INT64_MAX)
		return -EBADMSG;
	while (r == 0 && --items > 0)
		r = load_lease(in, f, version, &last_id, &list);
	if (r == 0)
		r = attach_records(f, &list);
	free(list.item);
	return r;
}

/* Return the lease with this ID, even if its deadline has passed. */
static struct lease *
find_lease(const struct fsm *f, uint64_t id)
{
	const struct lease *l = id == 0 ? NULL : lease_find_above(f, id - 1);

	return l != NULL && l->id == id ? (struct lease *)(uintptr_t)l : NULL;
}

static int
load_place(const struct kvform_input *in, struct fsm *f, struct lock *lock,
    bool holds, uint64_t *left)
{
	uint8_t head[KVFORM_PLACE_LEN];
	uint8_t data[LOCK_HOST_LEN_MAX + LOCK_HOLDER_LEN_MAX];
	struct locks *t = &f->locks;
	struct lock_request p = {.pid = 0};
	size_t host_len, holder_len;
	struct lease *l;
	int r = read_item_part(in, head, sizeof(head), left);

	if (r < 0)
		return r;
	p.pid = kvform_get64(head + 32);
	p.slots = kvform_get32(head + 40);
	host_len = kvform_get16(head + 44);
	holder_len = kvform_get16(head + 46);
	l = find_lease(f, kvform_get64(head + 8));
	if (l == NULL || host_len > LOCK_HOST_LEN_MAX ||
	    holder_len > LOCK_HOLDER_LEN_MAX || kvform_get64(head) == 0 ||
	    kvform_get64(head) > t->last_order ||
	    kvform_get64(head + 16) > f->rev ||
	    (kvform_get64(head + 16) != 0) != holds ||
	    kvform_get64(head + 24) > f->time || !lock_has_room(f, NULL) ||
	    lock->holder_count + lock->waiter_count >= t->limit ||
	    lock_find_place(lock, l) != NULL)
		return -EBADMSG;
	r = read_item_part(in, data, host_len + holder_len, left);
	if (r < 0)
		return r;
	p.host = mp_span(data, host_len);
	p.holder = mp_span(data + host_len, holder_len);
	return lock_add_place(t, lock, l, &p, kvform_get64(head),
		   kvform_get64(head + 16), kvform_get64(head + 24)) == NULL
		   ? -ENOMEM
		   : 0;
}

static int
load_lock(
    const struct kvform_input *in, struct fsm *f, const struct lock **last)
{
	uint8_t head[KVFORM_LOCK_LEN], name[WIRE_KEY_LEN_MAX];
	uint32_t holders, waiters, i;
	struct lock *lock;
	uint64_t left = 0;
	size_t len;
	int r = kvform_read_item(in, head, sizeof(head), &left);

	if (r < 0)
		return r;
	len = kvform_get16(head + 4);
	holders = kvform_get32(head + 8);
	waiters = kvform_get32(head + 12);
	if (len == 0 || len > sizeof(name) || kvform_get16(head + 6) != 0 ||
	    kvform_get64(head + 16) > f->locks.changes)
		return -EBADMSG;
	r = read_item_part(in, name, len, &left);
	if (r < 0)
		return r;
	if (*last != NULL &&
	    tree_compare((*last)->name, (*last)->name_len, name, len) >= 0)
		return -EBADMSG;
	lock = lock_add(&f->locks, mp_span(name, len), kvform_get64(head + 16));
	if (lock == NULL)
		return -ENOMEM;
	*last = lock;
	for (i = 0; r == 0 && i < holders; i++)
		r = load_place(in, f, lock, true, &left);
	for (i = 0; r == 0 && i < waiters; i++)
		r = load_place(in, f, lock, false, &left);
	if (r == 0 && (left != 0 || !lock_is_sound(lock)))
		r = -EBADMSG;
	return r;
}

/*
 * Return true if each automatic lease has a key, or holds or waits for a lock.
 */
static bool
automatic_leases_hold(const struct fsm *f)
{
	const struct lease *l;
	uint64_t id = 0;

	for (; (l = lease_find_above(f, id)) != NULL; id = l->id)
		if (l->automatic && l->key_count == 0 &&
		    TAILQ_EMPTY(&l->places))
			return false;
	return true;
}

static int
load_locks(const struct kvform_input *in, struct fsm *f)
{
	const struct lock *last = NULL;
	uint64_t items = 0, left = 0;
	uint8_t first[20];
	int r = kvform_read_section(in, KVFORM_LOCKS, &items);

	if (r == 0)
		r = kvform_read_item(in, first, sizeof(first), &left);
	if (r < 0)
		return r;
	if (left != 0)
		return -EBADMSG;
	f->locks.changes = f->locks.floor = kvform_get64(first + 4);
	f->locks.last_order = kvform_get64(first + 12);
	while (r == 0 && --items > 0)
		r = load_lock(in, f, &last);
	return r < 0 ? r : automatic_leases_hold(f) ? 0 : -EBADMSG;
}

static int
load_header(
    const struct kvform_input *in, struct fsm *f, struct kvform_header *h)
{
	struct fsm_rules rules = f->rules;
	int r = kvform_read_header(in, h);

	if (r < 0)
		return r;
	if (h->version < 2 || h->version > 4 || h->group != f->group ||
	    h->rev > INT64_MAX ||
	    h->streams_upgraded > (h->level >= FSM_LEVEL_YEARS))
		return -EBADMSG;
	if (h->version < 4)
		return h->level == 0 ? 0 : -EBADMSG;
	if (h->level < FSM_LEVEL_SECOND || h->value_max == 0 ||
	    h->value_max > WIRE_VALUE_LEN_MAX || h->unstarted > 1)
		return -EBADMSG;
	if (h->level > FSM_LEVEL_LAST)
		return -EPROTO;
	if (h->compacted > h->rev)
		return -EBADMSG;
	rules.level = h->level;
	rules.value_max = h->value_max;
	rules.unstarted = h->unstarted != 0;
	rules.streams_upgraded = h->streams_upgraded != 0;
	level_enter(f, rules);
	return 0;
}

/* Load the summary of deletions.  An earlier level has none. */
static int
load_deletions(const struct kvform_input *in, struct fsm *f)
{
	int r = 0;

	deletions_reset(&f->deleted, f->rev);
	if (!f->old.unsaved_deletions)
		r = deletions_load(&f->deleted, in, f->rev);
	return r < 0 ? r : deletions_copy(&f->discarded, &f->deleted);
}

int
kvload(struct fsm *f, int (*read)(void *ctx, void *, size_t), void *ctx)
{
	const struct kvform_input in = {read, ctx};
	const struct record *last = NULL;
	uint8_t trailer[KVFORM_TRAILER_LEN];
	struct kvform_header h;
	struct fsm_digest digest;
	uint64_t i, puts = 0;
	int r;

	assert(f->tree.count == 0 && f->rev == 0);
	r = load_header(&in, f, &h);
	if (r < 0)
		return r;
	f->rev = f->floor = h.rev;
	f->compacted = h.compacted;
	f->time = h.time;
	f->applied = h.applied;
	f->slab.is_loading = true;
	for (i = 0; r == 0 && i < h.keys; i++) {
		r = load_record(&in, f, &last);
		puts += r == 0 && record_mod_rev(last) == f->rev;
	}
	f->slab.is_loading = false;
	if (r == 0)
		r = load_sessions(&in, f);
	if (r == 0 && h.version >= 3)
		r = load_leases(&in, f, h.version);
	if (r == 0 && h.version >= 3)
		r = load_locks(&in, f);
	if (r == 0 && h.level >= FSM_LEVEL_TIMERS)
		r = kvload_last_revision(f, &in, puts);
	if (r == 0)
		r = load_deletions(&in, f);
	if (r == 0)
		r = kvform_read(&in, trailer, sizeof(trailer));
	if (r == 0 && f->broken)
		r = -ENOMEM;
	digest = kvstore_digest(f);
	if (r == 0 &&
	    (f->bytes != h.bytes || digest.lo != kvform_get64(trailer) ||
		digest.hi != kvform_get64(trailer + 8)))
		r = -EBADMSG;
	if (r < 0)
		kvstore_reset(f);
	return r;
}
