/*
 * txn.c - execute transactions.
 */
#include "raftd/fsm/kv/txn.h"

#include <assert.h>
#include <string.h>

#include "raftd/fsm/kv/entry_ids.h"
#include "raftd/fsm/kv/kvlist.h"
#include "raftd/fsm/kv/lock_methods.h"
#include "raftd/fsm/kv/store/level.h"

/* ---- the limit on work ------------------------------------------------- */

/* Work of a transaction, including its nested transactions. */
struct work {
	uint64_t large; /* keys in ranges with more than KVLIST_SCAN_MAX keys */
	uint64_t keys;	/* all work in units of one key, see TXN_SCAN_MAX */
};

/* Add the work of handling `keys` keys and `bytes` bytes. */
static enum wire_status
add_work(const struct fsm *f, struct work *work, uint64_t keys, uint64_t bytes,
    struct wire_error *err)
{
	work->keys += keys + bytes / TXN_SCAN_BYTES;
	if (work->keys <= TXN_SCAN_MAX || f->rules.level < FSM_LEVEL_BOUNDS)
		return WIRE_OK;
	return kvargs_fail(err, WIRE_TOO_LARGE,
	    "too many keys to scan: the limit is %u in total, and %u bytes "
	    "count as one key",
	    TXN_SCAN_MAX, TXN_SCAN_BYTES);
}

/* Check the number of keys in a range that the transaction scans. */
static enum wire_status
check_scan(const struct fsm *f, uint64_t count, struct work *work,
    struct wire_error *err)
{
	if (count <= KVLIST_SCAN_MAX || f->rules.level < FSM_LEVEL_GATEWAYS)
		return kvlist_check_scan(count, err);
	work->large += count;
	if (work->large <= TXN_SCAN_MAX)
		return WIRE_OK;
	return kvargs_fail(err, WIRE_TOO_LARGE,
	    "too many keys to scan: %llu, the limit is %u",
	    (unsigned long long)work->large, TXN_SCAN_MAX);
}

/* Return the number of bytes that a walk compares with each key. */
static size_t
bound_len(const struct range *g)
{
	return g->low.len > g->high.len ? g->low.len : g->high.len;
}

/* ---- comparisons ------------------------------------------------------- */

static bool
relation_holds(enum txn_relation r, int order)
{
	switch (r) {
	case TXN_EQUAL:
		return order == 0;
	case TXN_UNEQUAL:
		return order != 0;
	case TXN_LESS:
		return order < 0;
	default:
		return order > 0;
	}
}

static int
order_u64(uint64_t a, uint64_t b)
{
	return (a > b) - (a < b);
}

static int
order_bytes(const struct record *r, struct mp_span value)
{
	size_t have = record_value_len(r);
	size_t len = have < value.len ? have : value.len;
	int c = len == 0 ? 0 : memcmp(record_value(r), value.p, len);

	return c != 0 ? c : order_u64(have, value.len);
}

/* Evaluate a comparison.  `r` is NULL if the key does not exist. */
static bool
record_compares(const struct txn_compare *m, const struct record *r)
{
	const struct {
		unsigned bit;
		uint64_t is, want;
	} number[] = {
	    {TXN_HAS_REV, r ? record_mod_rev(r) : 0, m->rev},
	    {TXN_HAS_CREATE, r ? record_create_rev(r) : 0, m->create_rev},
	    {TXN_HAS_VERSION, r ? record_version(r) : 0, m->version},
	    {TXN_HAS_LEASE, r ? record_lease(r) : 0, m->lease},
	};

	for (size_t i = 0; i < sizeof(number) / sizeof(number[0]); i++)
		if ((m->has & number[i].bit) != 0 &&
		    !relation_holds(
			m->relation, order_u64(number[i].is, number[i].want)))
			return false;
	if ((m->has & TXN_HAS_EXISTS) != 0 &&
	    !relation_holds(m->relation, (r != NULL) != m->exists))
		return false;
	if ((m->has & TXN_HAS_VALUE) == 0)
		return true;
	if (r == NULL)
		return m->relation == TXN_UNEQUAL;
	return relation_holds(m->relation, order_bytes(r, m->value));
}

static enum wire_status
range_compares(const struct fsm *f, const struct txn_compare *m, bool *holds,
    struct work *work, struct wire_error *err)
{
	const struct record *r;
	struct range_walk w;
	struct range g;
	enum wire_status st;

	range_init(&g, &m->range, false);
	st = check_scan(f, range_count(f, &g), work, err);
	if (st != WIRE_OK)
		return st;
	w = range_walk(f, &g, false, RANGE_NOW);
	r = range_next(&w);
	*holds = r != NULL || record_compares(m, NULL);
	for (; st == WIRE_OK && *holds && r != NULL; r = range_next(&w)) {
		size_t len = record_value_len(r);

		if (len > m->value.len)
			len = m->value.len;
		*holds = record_compares(m, r);
		st = add_work(f, work, 1, bound_len(&g) + len, err);
	}
	return st;
}

static enum wire_status
lock_compares(const struct fsm *f, const struct txn_compare *m, bool *holds,
    struct work *work, struct wire_error *err)
{
	const struct lock *l = lock_find(f, m->lock);

	*holds =
	    relation_holds(m->relation, !lock_has_token(f, m->lock, m->token));
	return add_work(f, work, l == NULL ? 0 : l->holder_count, 0, err);
}

static enum wire_status
check_comparison(const struct fsm *f, const struct txn_compare *m, bool *holds,
    struct work *work, struct wire_error *err)
{
	struct tree_path path;

	if (m->is_range)
		return range_compares(f, m, holds, work, err);
	if (m->lock.len > 0)
		return lock_compares(f, m, holds, work, err);
	*holds = record_compares(m, kvstore_find(f, m->key, &path));
	return WIRE_OK;
}

/*
 * Evaluate all comparisons, and choose the branches to execute.  This happens
 * before the transaction changes any key.
 */
static enum wire_status
choose_lists(const struct fsm *f, struct mp_cur txn, struct txn_choice *choice,
    struct work *work, struct wire_error *err)
{
	struct txn_compare m;
	struct txn_lists l;
	struct txn_op o;
	bool holds = true, one = false;
	enum wire_status st = txn_read_lists(txn, &l, err);

	for (uint32_t i = 0; st == WIRE_OK && i < l.conds; i++) {
		st = txn_read_compare(&l.cond, &m, err);
		if (st == WIRE_OK && holds) {
			st = check_comparison(f, &m, &one, work, err);
			holds = st == WIRE_OK && one;
		}
	}
	if (st != WIRE_OK)
		return st;
	assert(choice->count <= TXN_LARGE_ALL_OPS_MAX);
	choice->holds[choice->count++] = holds;
	if (!holds) {
		l.yes = l.no;
		l.yes_ops = l.no_ops;
	}
	while (st == WIRE_OK && l.yes_ops-- > 0) {
		st = txn_read_op(&l.yes, &o, err);
		if (st == WIRE_OK && o.kind == TXN_NESTED)
			st = choose_lists(f, o.txn, choice, work, err);
	}
	return st;
}

/* ---- deletion of ranges ------------------------------------------------ */

static void
put_deleted_records(
    const struct fsm *f, const struct range *g, struct mp_buf *b)
{
	struct range_walk w = range_walk(f, g, false, RANGE_NOW);
	const struct record *r;
	uint32_t count = 0;

	while (range_next(&w) != NULL)
		count++;
	mp_put_str(b, "prev");
	mp_put_array(b, count);
	w = range_walk(f, g, false, RANGE_NOW);
	while ((r = range_next(&w)) != NULL)
		kvlist_put_record(f, b, r, false);
}

static int
delete_range(
    struct fsm *f, const struct range *g, uint64_t rev, uint64_t *count)
{
	struct range_walk w = range_walk(f, g, false, RANGE_NOW);
	const struct record *r;
	struct tree_path path;

	while ((r = range_next(&w)) != NULL) {
		tree_find(&f->tree, record_key(r), record_key_len(r), &path);
		if (kvstore_delete(f, rev, &path, 0) < 0)
			return -1;
		++*count;
	}
	return 0;
}

/* ---- checks before the first change ------------------------------------ */

/*
 * Overhead of a record in a reply, in bytes.  All releases must use the same
 * number, because this number determines whether a transaction is refused.
 */
#define RECORD_OVERHEAD 47

/*
 * Numbers of MessagePack objects in a reply.  Clients cannot read a reply with
 * more than MP_OBJECTS_MAX objects.  Like RECORD_OVERHEAD, these numbers must
 * be the same in all releases.
 */
#define RECORD_OBJECTS 15 /* a record */
#define RESULT_OBJECTS 7  /* any other result, without its records */
#define REPLY_OBJECTS_MAX 131000
static_assert(
    RECORD_OBJECTS == 1 + 2 * KVLIST_RECORD_PAIRS, "size of a record");
static_assert(
    REPLY_OBJECTS_MAX + 64 <= MP_OBJECTS_MAX, "room for the envelope");

/* Running totals for the operations of a transaction, to check the limits. */
struct usage {
	uint64_t read_bytes;   /* size of values read from single keys */
	uint64_t deleted;      /* number of keys in deleted ranges */
	size_t returned_bytes; /* size of deleted records in the reply */
	uint32_t granted;      /* new leases */
	/* number of keys for which each lease of a put must have room */
	uint32_t puts;
	uint32_t leased; /* puts that name a lease */
	struct work work;
	/* keys and bytes that the puts store; later ranges can contain them */
	uint64_t put_keys, put_bytes;
	uint64_t objects; /* upper limit for the objects in the reply */
	bool has_range;
	uint64_t rev; /* revision that the puts require, see entry_ids.h */
};

/*
 * Check whether a put can create its lease, or attach its key to an existing
 * lease.
 */
static enum wire_status
check_lease(const struct fsm *f, const struct txn_op *o, struct usage *t,
    struct wire_error *err)
{
	struct lease *l = NULL;
	enum wire_status st;

	if (o->ttl != 0 && !lease_is_timer_key(f, o->key) &&
	    f->leases.count + ++t->granted > leases_limit(f, LEASE_FOR_KEY))
		return lockmethods_leases_full(f, LEASE_FOR_KEY, err);
	if (o->lease == 0)
		return WIRE_OK;
	st = lockmethods_find_lease(f, o->lease, NULL, &l, err);
	/* Assume that all puts of the transaction add keys to this lease. */
	if (++t->leased > t->puts)
		t->puts = t->leased;
	if (st == WIRE_OK && l->key_count + t->puts > LEASE_KEYS_MAX)
		st = kvargs_fail(err, WIRE_BUSY, "lease %llu has too many keys",
		    (unsigned long long)o->lease);
	return st;
}

static enum wire_status
check_put(const struct fsm *f, const struct txn_op *o, const struct record *r,
    struct usage *t, struct wire_error *err)
{
	uint64_t rev = entry_rev_for_put(f, o->key, o->value);
	enum wire_status st;
	size_t kept; /* length of the existing value that the put copies */

	if (rev > t->rev)
		t->rev = rev;
	if (r == NULL && (o->keep_value || o->keep_lease))
		return kvargs_fail(err, WIRE_CONDITION,
		    "no such key for keep_value or keep_lease: '%.*s'",
		    (int)(o->key.len < 64 ? o->key.len : 64),
		    (const char *)o->key.p);
	kept =
	    r != NULL && (o->keep_value || o->append) ? record_value_len(r) : 0;
	t->put_keys++;
	t->put_bytes += kept + o->value.len;
	st = check_lease(f, o, t, err);
	if (st == WIRE_OK)
		st = add_work(f, &t->work, 0, kept, err);
	if (st == WIRE_OK && o->append && r != NULL &&
	    record_value_len(r) + o->value.len > f->rules.value_max)
		st = kvargs_fail(err, WIRE_TOO_LARGE,
		    "value too long, the limit is %u", f->rules.value_max);
	return st;
}

/* Check a range that has a filter or a sort order. */
static enum wire_status
check_range_scan(const struct fsm *f, const struct txn_op *o, struct usage *t,
    struct wire_error *err)
{
	const struct record *r;
	struct range_walk w;
	enum wire_status st;
	struct range g;
	uint64_t count;

	range_init(&g, &o->range, false);
	count = range_count(f, &g);
	st = check_scan(f, count, &t->work, err);
	count += t->put_keys;
	if (st == WIRE_OK)
		st = add_work(f, &t->work,
		    count * (1 + bound_len(&g) / TXN_SCAN_BYTES), 0, err);
	if (st != WIRE_OK || o->range.sort != KV_SORT_VALUE ||
	    f->rules.level < FSM_LEVEL_BOUNDS)
		return st;
	st = add_work(f, &t->work, 0, t->put_bytes, err);
	w = range_walk(f, &g, false, RANGE_NOW);
	while (st == WIRE_OK && (r = range_next(&w)) != NULL)
		st = add_work(f, &t->work, 0, record_value_len(r), err);
	return st;
}

static enum wire_status
check_range_del(const struct fsm *f, const struct txn_op *o, struct usage *t,
    struct wire_error *err)
{
	const struct record *r;
	struct range_walk w;
	struct range g;
	uint64_t count;

	range_init(&g, &o->range, false);
	range_skip_own(&g);
	count = range_count(f, &g);
	t->deleted += count;
	if (t->deleted > TXN_DELETE_MAX)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "too many keys to delete at once: %llu, the limit is %u",
		    (unsigned long long)t->deleted, (unsigned)TXN_DELETE_MAX);
	if (!o->prev)
		return WIRE_OK;
	t->objects += count * RECORD_OBJECTS;
	w = range_walk(f, &g, false, RANGE_NOW);
	while (count <= WIRE_LIST_LIMIT_MAX &&
	       t->returned_bytes <= TXN_RANGE_BYTES_MAX &&
	       (r = range_next(&w)) != NULL)
		t->returned_bytes +=
		    RECORD_OVERHEAD + record_key_len(r) + record_value_len(r);
	if (count > WIRE_LIST_LIMIT_MAX ||
	    t->returned_bytes > TXN_RANGE_BYTES_MAX)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "too much deleted data for prev: the limit is "
		    "%u keys and %u bytes",
		    (unsigned)WIRE_LIST_LIMIT_MAX,
		    (unsigned)TXN_RANGE_BYTES_MAX);
	return WIRE_OK;
}

static enum wire_status
check_op(const struct fsm *f, const struct txn_op *o, struct usage *t,
    struct wire_error *err)
{
	const struct record *r = NULL;
	struct tree_path path;
	enum wire_status st = WIRE_OK;

	if (o->kind == TXN_RANGE && kvlist_scans_all(&o->range))
		return check_range_scan(f, o, t, err);
	if (o->kind == TXN_RANGE)
		return WIRE_OK;
	if (o->is_range)
		return check_range_del(f, o, t, err);
	r = kvstore_find(f, o->key, &path);
	if (o->kind == TXN_PUT)
		st = check_put(f, o, r, t, err);
	/* A put with `append` copies the existing value, so add that value to
	 * read_bytes. */
	if (r != NULL && (o->kind == TXN_GET || o->prev ||
			     (o->append && f->rules.level >= FSM_LEVEL_SECOND)))
		t->read_bytes += record_value_len(r);
	if (st == WIRE_OK && t->read_bytes > WIRE_VALUE_LEN_MAX)
		st = kvargs_fail(err, WIRE_TOO_LARGE,
		    "the values that are read and appended to have more than "
		    "%u bytes together",
		    (unsigned)WIRE_VALUE_LEN_MAX);
	return st;
}

/*
 * Count the objects in the result of an operation, except for the records of a
 * deleted range.  The first range counts the records of all ranges.
 */
static void
count_objects(const struct txn_op *o, struct usage *t)
{
	t->objects += o->kind == TXN_PUT || o->kind == TXN_GET ? RECORD_OBJECTS
							       : RESULT_OBJECTS;
	if (o->prev && !o->is_range)
		t->objects += 1 + RECORD_OBJECTS;
	if (o->kind == TXN_RANGE && !t->has_range)
		t->objects += WIRE_LIST_LIMIT_MAX * RECORD_OBJECTS;
	t->has_range |= o->kind == TXN_RANGE;
}

/* Check whether all operations can succeed. */
static enum wire_status
check_ops(const struct fsm *f, struct mp_cur c, uint32_t count,
    struct txn_choice *choice, struct usage *t, struct wire_error *err)
{
	enum wire_status st = WIRE_OK;
	struct mp_cur nested;
	struct txn_op o;

	while (st == WIRE_OK && count-- > 0) {
		st = txn_read_op(&c, &o, err);
		if (st != WIRE_OK)
			return st;
		count_objects(&o, t);
		if (o.kind == TXN_NESTED) {
			uint32_t n = txn_next_list(choice, o.txn, &nested);

			st = check_ops(f, nested, n, choice, t, err);
		} else {
			st = check_op(f, &o, t, err);
		}
	}
	return st;
}

/* ---- execution --------------------------------------------------------- */

struct execution {
	uint64_t rev;  /* revision of all changes */
	uint64_t left; /* remaining number of records for range results */
	size_t room;   /* remaining number of bytes for range results */
	struct txn_choice *choice;
	struct mp_buf *reply; /* NULL: no reply is needed */
	size_t reply_max;
};

static bool
returns_results(const struct execution *w)
{
	return w->reply != NULL && w->reply->len <= w->reply_max;
}

static void
apply_range(const struct fsm *f, struct txn_op *o, struct execution *w)
{
	/*
	 * Read the current state, including the changes of earlier operations.
	 */
	o->range.rev = RANGE_NOW;
	if ((o->range.given & KV_OPT_LIMIT) == 0 || o->range.limit > w->left)
		o->range.limit = w->left;
	o->range.given |= KV_OPT_LIMIT;
	w->left -= kvlist_range(f, &o->range, &w->room, w->reply);
}

/*
 * Find or create the lease for the key of a put.  Set *l to NULL if the put
 * has no lease.  Return -1 if out of memory.
 */
static int
get_op_lease(struct fsm *f, const struct txn_op *o, const struct record *cur,
    struct lease **l)
{
	bool full;

	*l = NULL;
	if (o->ttl != 0)
		*l = lease_grant_for(f, o->key, o->ttl, &full);
	else if (o->lease != 0)
		*l = lease_find(f, o->lease);
	else if ((o->append || o->keep_lease) && cur != NULL &&
		 (cur->flags & RECORD_LEASED) != 0)
		*l = record_attachment(cur)->lease;
	return o->ttl != 0 && *l == NULL ? -1 : 0;
}

/* The following functions return false if out of memory. */

static bool
apply_put_op(struct fsm *f, struct txn_op *o, struct execution *w)
{
	struct tree_path path;
	const struct record *cur = kvstore_find(f, o->key, &path);
	struct lease *l;

	if (o->keep_value && cur != NULL)
		o->value = mp_span(record_value(cur), record_value_len(cur));
	if (get_op_lease(f, o, cur, &l) < 0 ||
	    kvstore_put(f, w->rev, &path, o->key, o->value, o->append, l) < 0)
		return false;
	if (!returns_results(w))
		return true;
	mp_put_map(w->reply, KVLIST_RECORD_PAIRS + o->prev);
	kvlist_put_pairs(f, w->reply, kvstore_find(f, o->key, &path), true);
	if (o->prev) {
		mp_put_str(w->reply, "prev");
		kvlist_put_record(f, w->reply, cur, false);
	}
	return true;
}

/* Delete a key or a range.  The reply has the same format for both. */
static bool
apply_del_op(struct fsm *f, const struct txn_op *o, struct execution *w)
{
	struct mp_buf *b = returns_results(w) ? w->reply : NULL;
	struct tree_path path;
	const struct record *r = NULL;
	uint64_t deleted = 0;
	struct range g;

	if (b != NULL)
		mp_put_map(b, 1 + o->prev);
	if (o->is_range) {
		range_init(&g, &o->range, false);
		range_skip_own(&g);
		if (b != NULL && o->prev)
			put_deleted_records(f, &g, b);
		if (delete_range(f, &g, w->rev, &deleted) < 0)
			return false;
	} else {
		r = kvstore_find(f, o->key, &path);
		deleted = r != NULL;
		if (r != NULL && kvstore_delete(f, w->rev, &path, 0) < 0)
			return false;
	}
	if (b != NULL && o->prev && !o->is_range) {
		mp_put_str(b, "prev");
		mp_put_array(b, r != NULL);
		if (r != NULL)
			kvlist_put_record(f, b, r, false);
	}
	if (b != NULL)
		mp_put_kv_u64(b, "deleted", deleted);
	return true;
}

static bool apply_ops(
    struct fsm *, struct mp_cur, uint32_t, struct execution *);

static bool
apply_nested(struct fsm *f, const struct txn_op *o, struct execution *w)
{
	bool holds = w->choice->holds[w->choice->at];
	struct mp_cur ops = o->txn;
	uint32_t count = txn_next_list(w->choice, o->txn, &ops);

	if (w->reply != NULL) {
		mp_put_map(w->reply, 2);
		mp_put_kv_bool(w->reply, "succeeded", holds);
		mp_put_str(w->reply, "results");
		mp_put_array(w->reply, count);
	}
	return apply_ops(f, ops, count, w);
}

static bool
apply_op(struct fsm *f, struct txn_op *o, struct execution *w)
{
	bool silent = w->reply != NULL && !returns_results(w);
	struct tree_path path;
	bool done = true;

	if (o->kind == TXN_NESTED)
		return apply_nested(f, o, w);
	if (o->kind == TXN_PUT)
		done = apply_put_op(f, o, w);
	else if (o->kind == TXN_DEL)
		done = apply_del_op(f, o, w);
	else if (returns_results(w) && o->kind == TXN_RANGE)
		apply_range(f, o, w);
	else if (returns_results(w))
		kvlist_put_record(
		    f, w->reply, kvstore_find(f, o->key, &path), false);
	if (silent)
		mp_put_nil(w->reply);
	return done;
}

/*
 * If a put needs a lease, keep that lease alive until the transaction ends.  An
 * automatic lease (created by the option `ttl`) ends when its last key is
 * deleted.  But a later operation may attach another key to this lease.  If the
 * lease had already ended, that key would never expire.  The flag l->ending
 * keeps the lease alive; kvstore_put() clears this flag.
 */
static void
keep_leases_alive(
    struct fsm *f, struct mp_cur c, uint32_t count, struct txn_choice *choice)
{
	struct mp_cur nested;
	struct lease *l;
	struct txn_op o;

	while (count-- > 0 && txn_read_op(&c, &o, NULL) == WIRE_OK) {
		if (o.kind == TXN_NESTED) {
			uint32_t n = txn_next_list(choice, o.txn, &nested);

			keep_leases_alive(f, nested, n, choice);
		}
		if (o.kind == TXN_PUT && o.lease != 0 &&
		    (l = lease_find(f, o.lease)) != NULL)
			l->ending = true;
	}
}

static bool
apply_ops(struct fsm *f, struct mp_cur c, uint32_t count, struct execution *w)
{
	struct txn_op o;

	while (count-- > 0)
		if (txn_read_op(&c, &o, NULL) != WIRE_OK || !apply_op(f, &o, w))
			return false;
	return true;
}

/*
 * Check that all operations in the chosen branch can be executed.  Set *rev to
 * the revision of their changes.
 */
static enum wire_status
check_choice(const struct fsm *f, struct mp_cur ops, uint32_t count,
    struct txn_choice *choice, struct work work, uint64_t *rev,
    struct wire_error *err)
{
	bool nests = choice->count > 1, twice;
	struct usage t = {.puts = nests ? TXN_ALL_OPS_MAX : TXN_OPS_MAX,
	    .work = work,
	    .rev = f->rev + 1};
	enum wire_status st = WIRE_OK;

	/* If there are no nested transactions, txn_parser has already checked
	 * for conflicting writes. */
	if (nests)
		st = txn_check_writes(ops, count, choice, &twice, err);
	if (st == WIRE_OK)
		st = check_ops(f, ops, count, choice, &t, err);
	if (st == WIRE_OK && t.objects > REPLY_OBJECTS_MAX &&
	    f->rules.level >= FSM_LEVEL_GATEWAYS)
		st = kvargs_fail(err, WIRE_TOO_LARGE,
		    "the result of the transaction would have too many "
		    "records: "
		    "split the transaction");
	choice->at = 1;
	*rev = t.rev;
	return st;
}

enum wire_status
txn_apply(struct fsm *f, struct mp_cur c, struct mp_buf *reply,
    size_t reply_max, struct wire_error *err)
{
	struct txn_choice choice;
	struct execution w = {.left = WIRE_LIST_LIMIT_MAX,
	    .room = TXN_RANGE_BYTES_MAX,
	    .choice = &choice,
	    .reply = reply,
	    .reply_max = reply_max};
	struct mp_cur ops = c;
	struct work work = {0, 0};
	uint32_t count;
	enum wire_status st;

	choice.count = choice.at = 0;
	st = choose_lists(f, c, &choice, &work, err);
	if (st != WIRE_OK)
		return st;
	count = txn_next_list(&choice, c, &ops);
	st = check_choice(f, ops, count, &choice, work, &w.rev, err);
	if (st != WIRE_OK)
		return st;
	if (reply != NULL) {
		mp_put_map(reply, 5);
		mp_put_kv_u64(reply, "group", f->group);
		mp_put_kv_bool(reply, "duplicate", false);
		mp_put_kv_bool(reply, "succeeded", choice.holds[0]);
		mp_put_str(reply, "results");
		mp_put_array(reply, count);
	}
	if (f->rules.level >= FSM_LEVEL_SECOND)
		keep_leases_alive(f, ops, count, &choice);
	choice.at = 1;
	if (!apply_ops(f, ops, count, &w))
		return kvargs_no_memory(err);
	if (reply != NULL)
		mp_put_kv_u64(reply, "rev", f->rev);
	return WIRE_OK;
}
