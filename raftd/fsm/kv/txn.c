/*
 * txn.c - evaluate the comparisons of a transaction, and check its limits.
 */
#include "raftd/fsm/kv/txn.h"

#include <assert.h>
#include <string.h>

#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/kv/entry_ids.h"
#include "raftd/fsm/kv/kvlist.h"
#include "raftd/fsm/kv/locks/lock_methods.h"
#include "raftd/fsm/kv/txn_execute.h"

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
	if (work->keys <= TXN_SCAN_MAX || f->old.unlimited_work)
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
	if (count <= KVLIST_SCAN_MAX || f->old.small_scans)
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
	bool changes_own; /* it changes the cluster's own keys */
	uint64_t rev;	  /* revision that the puts require, see entry_ids.h */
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
	    f->old.unlimited_work)
		return st;
	st = add_work(f, &t->work, 0, t->put_bytes, err);
	w = range_walk(f, &g, false, RANGE_NOW);
	while (st == WIRE_OK && (r = range_next(&w)) != NULL)
		st = add_work(f, &t->work, 0, record_value_len(r), err);
	return st;
}

static enum wire_status
check_deleted(
    const struct fsm *f, const struct usage *t, struct wire_error *err)
{
	const unsigned max = f->old.small_deletions || t->changes_own
				 ? TXN_DELETE_UNPAUSED_MAX
				 : TXN_DELETE_MAX;

	if (t->deleted <= max)
		return WIRE_OK;
	return kvargs_fail_for(err, WIRE_TOO_LARGE, WIRE_REASON_DELETIONS,
	    "too many keys to delete at once: %llu, the limit is %u",
	    (unsigned long long)t->deleted, max);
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
	t->changes_own |= !g.skips_own;
	if (check_deleted(f, t, err) != WIRE_OK)
		return WIRE_TOO_LARGE;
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
		return kvargs_fail_for(err, WIRE_TOO_LARGE,
		    WIRE_REASON_DELETIONS,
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
	t->changes_own |= o->kind != TXN_GET && registry_is_ours(o->key);
	r = kvstore_find(f, o->key, &path);
	if (o->kind == TXN_PUT)
		st = check_put(f, o, r, t, err);
	/* A put with `append` or `keep_value` copies the existing value, so add
	 * that value to read_bytes. */
	if (r != NULL &&
	    (o->kind == TXN_GET || o->prev ||
		(o->keep_value && f->rules.level >= FSM_LEVEL_KEPT) ||
		(o->append && !f->old.uncounted_appends)))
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

/* Check that all operations in the chosen branch can be executed. */
static enum wire_status
check_choice(const struct fsm *f, struct mp_cur ops, uint32_t count,
    struct txn_choice *choice, struct usage *t, struct wire_error *err)
{
	bool nests = choice->count > 1;
	enum wire_status st = WIRE_OK;

	t->puts = nests ? TXN_ALL_OPS_MAX : TXN_OPS_MAX;
	t->rev = f->rev + 1;
	/* If there are no nested transactions, txn_parser has already checked
	 * for conflicting writes. */
	if (nests)
		st = txn_check_writes(ops, count, choice, err);
	if (st == WIRE_OK)
		st = check_ops(f, ops, count, choice, t, err);
	/* An operation after the ranges can lower the limit. */
	if (st == WIRE_OK)
		st = check_deleted(f, t, err);
	if (st == WIRE_OK && t->objects > REPLY_OBJECTS_MAX &&
	    !f->old.unlimited_results)
		st = kvargs_fail(err, WIRE_TOO_LARGE,
		    "the result of the transaction would have too many "
		    "records: "
		    "split the transaction");
	choice->at = 1;
	return st;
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

enum wire_status
txn_apply(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	struct txn_choice choice;
	struct txn_plan plan = {.choice = &choice};
	struct mp_cur ops = a->txn;
	struct usage t = {0};
	uint32_t count;
	enum wire_status st;
	int more;

	choice.count = choice.at = 0;
	st = choose_lists(f, a->txn, &choice, &t.work, err);
	if (st != WIRE_OK)
		return st;
	count = txn_next_list(&choice, a->txn, &ops);
	st = check_choice(f, ops, count, &choice, &t, err);
	if (st != WIRE_OK)
		return st;
	if (!f->old.leases_end_in_txn)
		keep_leases_alive(f, ops, count, &choice);
	plan.rev = t.rev;
	plan.pauses =
	    a->may_pause && t.deleted > f->step_keys && !t.changes_own;
	more = txn_execute(f, a, &plan, reply);
	if (more < 0)
		return kvargs_no_memory(err);
	return more ? WIRE_NOT_APPLIED : WIRE_OK;
}
