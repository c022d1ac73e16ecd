/*
 * txnargs.c - parse and check a transaction.
 */
#include "raftd/fsm/kv/args/txnargs.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/kv/store/lease.h"
#include "raftd/fsm/kv/store/range.h"

/* ---- words ------------------------------------------------------------- */

/*
 * Contexts in which a keyword is allowed: one kind of operation, or a
 * comparison.
 */
#define IN(kind) (1u << (kind))
#define IN_COMPARE IN(TXN_NESTED + 1)

/*
 * Keywords, and the feature level that each of them needs.  A server with an
 * older release stops when it finds an unknown keyword in an entry.  Therefore
 * a new keyword needs a new level (feature_level.h).  The level is 0 if the
 * floor allows the keyword.  The operation "range" also accepts options from
 * kvargs.c.
 */
static const struct word {
	uint32_t level;
	const char *name;
	unsigned in;
} words[] = {
    {0, "key", IN_COMPARE | IN(TXN_PUT) | IN(TXN_DEL) | IN(TXN_GET)},
    {0, "value", IN_COMPARE | IN(TXN_PUT)},
    {0, "op", IN_COMPARE},
    {0, "rev", IN_COMPARE},
    {0, "mod_rev", IN_COMPARE},
    {0, "create_rev", IN_COMPARE},
    {0, "version", IN_COMPARE},
    {0, "exists", IN_COMPARE},
    {0, "lock", IN_COMPARE},
    {0, "token", IN_COMPARE},
    {0, "lease", IN_COMPARE},
    {0, "prefix", IN_COMPARE | IN(TXN_DEL)},
    {0, "from", IN_COMPARE | IN(TXN_DEL)},
    {0, "to", IN_COMPARE | IN(TXN_DEL)},
    {0, "append", IN(TXN_PUT)},
    {0, "lease", IN(TXN_PUT)},
    {0, "ttl", IN(TXN_PUT)},
    {0, "keep_value", IN(TXN_PUT)},
    {0, "keep_lease", IN(TXN_PUT)},
    {0, "prev", IN(TXN_PUT) | IN(TXN_DEL)},
    {0, "prefix", IN(TXN_RANGE)},
};
#define WORDS (sizeof(words) / sizeof(words[0]))

static const struct {
	uint32_t level;
	const char *name;
} kinds[] = {
    [TXN_PUT] = {0, "put"},
    [TXN_DEL] = {0, "del"},
    [TXN_GET] = {0, "get"},
    [TXN_RANGE] = {0, "range"},
    [TXN_NESTED] = {0, "txn"},
};
#define KINDS (sizeof(kinds) / sizeof(kinds[0]))

const char *
txn_word(size_t i, unsigned *in, uint32_t *level)
{
	if (i < WORDS) {
		*in = words[i].in;
		*level = words[i].level;
		return words[i].name;
	}
	if (i - WORDS >= KINDS)
		return NULL;
	*in = 0;
	*level = kinds[i - WORDS].level;
	return kinds[i - WORDS].name;
}

static void
raise_level(uint32_t *needs, uint32_t level)
{
	if (level > *needs)
		*needs = level;
}

/*
 * Return true if the keyword `name` is allowed in the context `in`.  In that
 * case, also raise *needs to the feature level of the keyword, if *needs is
 * lower.
 */
static bool
is_word(struct mp_span name, unsigned in, uint32_t *needs)
{
	for (const struct word *w = words; w < words + WORDS; w++)
		if ((w->in & in) != 0 && mp_span_eq(name, w->name)) {
			raise_level(needs, w->level);
			return true;
		}
	return false;
}

static enum wire_status
unknown_word(const char *where, struct mp_span word, struct wire_error *err)
{
	return kvargs_fail_for(err, WIRE_USAGE, WIRE_REASON_UNKNOWN,
	    "%s has no '%.*s'", where, (int)(word.len < 64 ? word.len : 64),
	    (const char *)word.p);
}

/* Return true for `prefix`, `from` and `to`, which select a range of keys. */
static bool
is_range_bound(struct mp_span name)
{
	return mp_span_eq(name, "prefix") || mp_span_eq(name, "from") ||
	       mp_span_eq(name, "to");
}

static enum wire_status
read_range_pair(struct mp_cur *c, struct mp_span name, struct kv_args *range,
    struct wire_error *err)
{
	if (mp_span_eq(name, "prefix"))
		return kvargs_key(c, 0, "prefix", &range->key, err);
	return kvargs_read_option(KV_RANGE, name, c, range, err);
}

/* ---- comparisons ------------------------------------------------------- */

static int
read_relation(struct mp_cur *c, enum txn_relation *r)
{
	static const char *const names[] = {"=", "!=", "<", ">"};
	struct mp_span word;
	unsigned i;

	if (mp_read_bytes(c, &word) < 0)
		return -1;
	for (i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (mp_span_eq(word, names[i])) {
			*r = (enum txn_relation)i;
			return 0;
		}
	return -1;
}

/* Read a numeric field of a comparison into *n, and set `bit` in *has. */
static int
read_compare_number(struct mp_cur *c, unsigned bit, uint64_t *n, unsigned *has)
{
	if ((*has & bit) != 0 || mp_read_u64(c, n) < 0)
		return -1;
	*has |= bit;
	return 0;
}

static enum wire_status
read_compare_pair(struct mp_cur *c, struct mp_span name, struct txn_compare *m,
    struct wire_error *err)
{
	int r = 0;

	if (!is_word(name, IN_COMPARE, &m->needs))
		return unknown_word("a comparison", name, err);
	if (mp_span_eq(name, "key"))
		return kvargs_key(c, 1, "key", &m->key, err);
	if (is_range_bound(name)) {
		m->is_range = true;
		return read_range_pair(c, name, &m->range, err);
	}
	if (mp_span_eq(name, "value")) {
		m->has |= TXN_HAS_VALUE;
		return kvargs_value(c, "value", &m->value, err);
	}
	if (mp_span_eq(name, "lock"))
		return kvargs_key(c, 1, "lock", &m->lock, err);
	if (mp_span_eq(name, "token"))
		r = read_compare_number(c, TXN_HAS_TOKEN, &m->token, &m->has);
	else if (mp_span_eq(name, "op"))
		r = read_relation(c, &m->relation);
	else if (mp_span_eq(name, "rev") || mp_span_eq(name, "mod_rev"))
		r = read_compare_number(c, TXN_HAS_REV, &m->rev, &m->has);
	else if (mp_span_eq(name, "create_rev"))
		r = read_compare_number(
		    c, TXN_HAS_CREATE, &m->create_rev, &m->has);
	else if (mp_span_eq(name, "version"))
		r = read_compare_number(
		    c, TXN_HAS_VERSION, &m->version, &m->has);
	else if (mp_span_eq(name, "lease"))
		r = read_compare_number(c, TXN_HAS_LEASE, &m->lease, &m->has);
	else {
		assert(mp_span_eq(name, "exists"));
		r = mp_read_bool(c, &m->exists);
		m->has |= TXN_HAS_EXISTS;
	}
	if (r < 0)
		return kvargs_fail(err, WIRE_USAGE,
		    "field '%.*s' of a comparison is invalid or given twice",
		    (int)name.len, (const char *)name.p);
	return WIRE_OK;
}

enum wire_status
txn_read_compare(
    struct mp_cur *c, struct txn_compare *m, struct wire_error *err)
{
	struct mp_span name;
	enum wire_status st;
	uint32_t count, i;

	memset(m, 0, sizeof(*m));
	if (mp_read_map(c, &count) < 0)
		return kvargs_fail(
		    err, WIRE_USAGE, "a comparison must be a map");
	for (i = 0; i < count; i++) {
		if (mp_read_bytes(c, &name) < 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "the field names of a comparison must be str or "
			    "bin");
		st = read_compare_pair(c, name, m, err);
		if (st != WIRE_OK)
			return st;
	}
	if (m->lock.len > 0 || (m->has & TXN_HAS_TOKEN) != 0) {
		if (m->lock.len == 0 || m->has != TXN_HAS_TOKEN ||
		    m->key.len > 0 || m->is_range || m->relation > TXN_UNEQUAL)
			return kvargs_fail(err, WIRE_USAGE,
			    "a lock comparison requires 'lock' and 'token', "
			    "and allows only the operators = and !=");
		return WIRE_OK;
	}
	if ((m->key.len == 0) != m->is_range || m->has == 0)
		return kvargs_fail(err, WIRE_USAGE,
		    "a comparison requires either a key or a range, and a "
		    "field to compare");
	if ((m->has & TXN_HAS_EXISTS) != 0 && m->relation > TXN_UNEQUAL)
		return kvargs_fail(err, WIRE_USAGE,
		    "a comparison with 'exists' allows only the operators = "
		    "and !=");
	return WIRE_OK;
}

/* ---- operations -------------------------------------------------------- */

static enum wire_status
read_flag(
    struct mp_cur *c, const char *name, bool *flag, struct wire_error *err)
{
	return mp_read_bool(c, flag) == 0
		   ? WIRE_OK
		   : kvargs_fail(
			 err, WIRE_USAGE, "%s must be true or false", name);
}

static enum wire_status
read_put_pair(struct mp_cur *c, struct mp_span name, struct txn_op *o,
    bool *has_value, struct wire_error *err)
{
	if (mp_span_eq(name, "value")) {
		*has_value = true;
		return kvargs_value(c, "value", &o->value, err);
	}
	if (mp_span_eq(name, "lease")) {
		if (mp_read_u64(c, &o->lease) < 0 || o->lease == 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "a lease ID must be a positive integer");
		return WIRE_OK;
	}
	if (mp_span_eq(name, "ttl")) {
		if (mp_read_u64(c, &o->ttl) < 0 || o->ttl == 0 ||
		    o->ttl > LEASE_TTL_MAX_MS)
			return kvargs_fail(err, WIRE_USAGE,
			    "the time to live must be 1 to %llu ms",
			    (unsigned long long)LEASE_TTL_MAX_MS);
		return WIRE_OK;
	}
	if (mp_span_eq(name, "append"))
		return read_flag(c, "append", &o->append, err);
	if (mp_span_eq(name, "keep_value"))
		return read_flag(c, "keep_value", &o->keep_value, err);
	assert(mp_span_eq(name, "keep_lease"));
	return read_flag(c, "keep_lease", &o->keep_lease, err);
}

static enum wire_status
read_op_pair(struct mp_cur *c, struct mp_span name, struct txn_op *o,
    bool *has_value, struct wire_error *err)
{
	enum wire_status st;

	if (!is_word(name, IN(o->kind), &o->needs) &&
	    (o->kind != TXN_RANGE || !kvargs_has_option(KV_RANGE, name)))
		return unknown_word(kinds[o->kind].name, name, err);
	if (o->kind == TXN_RANGE) {
		st = read_range_pair(c, name, &o->range, err);
		raise_level(&o->needs, o->range.level);
		return st;
	}
	if (mp_span_eq(name, "key"))
		return kvargs_key(c, 1, "key", &o->key, err);
	if (mp_span_eq(name, "prev"))
		return read_flag(c, "prev", &o->prev, err);
	if (o->kind == TXN_PUT)
		return read_put_pair(c, name, o, has_value, err);
	o->is_range = true;
	return read_range_pair(c, name, &o->range, err);
}

/* Check that the fields of an operation are a valid combination. */
static enum wire_status
check_op_pairs(const struct txn_op *o, bool has_value, struct wire_error *err)
{
	if (o->kind == TXN_RANGE)
		return kvargs_check_range(&o->range, err);
	if ((o->key.len == 0) != o->is_range)
		return kvargs_fail(err, WIRE_USAGE,
		    "operation '%s' requires a key%s", kinds[o->kind].name,
		    o->kind == TXN_DEL ? " or a range, but not both" : "");
	if (o->kind != TXN_PUT)
		return WIRE_OK;
	if (has_value == o->keep_value || (o->keep_value && o->append))
		return kvargs_fail(err, WIRE_USAGE,
		    "operation 'put' requires a value%s",
		    o->keep_value ? " or 'keep_value', but not both; 'append' "
				    "cannot be used with 'keep_value'"
				  : "");
	if ((o->lease != 0) + (o->ttl != 0) + o->keep_lease > 1)
		return kvargs_fail(err, WIRE_USAGE,
		    "operation 'put' accepts only one of 'lease', 'ttl' and "
		    "'keep_lease'");
	return WIRE_OK;
}

enum wire_status
txn_read_op(struct mp_cur *c, struct txn_op *o, struct wire_error *err)
{
	struct mp_span name;
	enum wire_status st;
	unsigned kind = 0;
	uint32_t count, i;
	bool has_value = false;

	memset(o, 0, sizeof(*o));
	if (mp_read_map(c, &count) < 0 || count != 1 ||
	    mp_read_bytes(c, &name) < 0)
		return kvargs_fail(err, WIRE_USAGE,
		    "an operation must be a map with exactly one field: put, "
		    "del, get, range or txn");
	while (kind < KINDS && !mp_span_eq(name, kinds[kind].name))
		kind++;
	if (kind == KINDS)
		return unknown_word("a transaction", name, err);
	o->kind = (enum txn_kind)kind;
	o->needs = kinds[kind].level;
	if (o->kind == TXN_NESTED) {
		o->txn = *c;
		return mp_skip(c) == 0
			   ? WIRE_OK
			   : kvargs_fail(err, WIRE_USAGE,
				 "the nested transaction is truncated");
	}
	if (mp_read_map(c, &count) < 0)
		return kvargs_fail(err, WIRE_USAGE,
		    "the arguments of operation '%s' must be a map",
		    kinds[kind].name);
	for (i = 0; i < count; i++) {
		if (mp_read_bytes(c, &name) < 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "the field names of operation '%s' must be str or "
			    "bin",
			    kinds[kind].name);
		st = read_op_pair(c, name, o, &has_value, err);
		if (st != WIRE_OK)
			return st;
	}
	return check_op_pairs(o, has_value, err);
}

/* ---- lists ------------------------------------------------------------- */

enum wire_status
txn_read_lists(struct mp_cur c, struct txn_lists *l, struct wire_error *err)
{
	uint32_t pairs, i, *count;
	struct mp_span name;
	struct mp_cur *at;

	memset(l, 0, sizeof(*l));
	if (mp_read_map(&c, &pairs) < 0)
		return kvargs_fail(
		    err, WIRE_USAGE, "a transaction must be a map");
	for (i = 0; i < pairs; i++) {
		if (mp_read_bytes(&c, &name) < 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "the field names of a transaction must be str or "
			    "bin");
		if (mp_span_eq(name, "if")) {
			at = &l->cond;
			count = &l->conds;
		} else if (mp_span_eq(name, "then")) {
			at = &l->yes;
			count = &l->yes_ops;
		} else if (mp_span_eq(name, "else")) {
			at = &l->no;
			count = &l->no_ops;
		} else {
			return unknown_word("a transaction", name, err);
		}
		*at = c;
		if (mp_skip(&c) < 0 || mp_read_array(at, count) < 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "'if', 'then' and 'else' must be arrays");
	}
	return WIRE_OK;
}

uint32_t
txn_next_list(struct txn_choice *choice, struct mp_cur txn, struct mp_cur *ops)
{
	struct txn_lists l;

	if (txn_read_lists(txn, &l, NULL) != WIRE_OK ||
	    choice->at >= choice->count)
		return 0;
	if (choice->holds[choice->at++]) {
		*ops = l.yes;
		return l.yes_ops;
	}
	*ops = l.no;
	return l.no_ops;
}

/* ---- written keys ------------------------------------------------------ */

/* A sorted set of keys. */
struct keys {
	struct mp_span *key; /* points to `few`, or to memory from malloc */
	uint32_t count, capacity;
	bool failed; /* out of memory */
	struct mp_span few[TXN_OPS_MAX];
};

static void
keys_init(struct keys *k)
{
	k->key = k->few;
	k->count = 0;
	k->capacity = TXN_OPS_MAX;
	k->failed = false;
}

static void
keys_release(struct keys *k)
{
	if (k->key != k->few)
		free(k->key);
}

static bool
keys_grow(struct keys *k)
{
	struct mp_span *key = malloc(2 * sizeof(*key) * k->capacity);

	if (key == NULL) {
		k->failed = true;
		return false;
	}
	memcpy(key, k->key, k->count * sizeof(*key));
	keys_release(k);
	k->key = key;
	k->capacity *= 2;
	return true;
}

/* Return the position of the first key that is >= `key`. */
static uint32_t
keys_seek(const struct keys *k, struct mp_span key, bool *found)
{
	uint32_t low = 0, high = k->count, mid;
	int c;

	*found = false;
	while (low < high) {
		mid = low + (high - low) / 2;
		c = tree_compare(
		    k->key[mid].p, k->key[mid].len, key.p, key.len);
		*found |= c == 0;
		if (c < 0)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

/* Add a key.  Return false if the set contains it or if out of memory. */
static bool
keys_add(struct keys *k, struct mp_span key)
{
	bool found;
	uint32_t at = keys_seek(k, key, &found);

	if (found || (k->count == k->capacity && !keys_grow(k)))
		return false;
	memmove(
	    k->key + at + 1, k->key + at, (k->count - at) * sizeof(k->key[0]));
	k->key[at] = key;
	k->count++;
	return true;
}

struct writes {
	struct keys put;
	struct txn_choice *choice;
};

static enum wire_status
written_twice(struct mp_span key, struct wire_error *err)
{
	return kvargs_fail_for(err, WIRE_USAGE, WIRE_REASON_TWICE,
	    "a key is written twice: '%.*s'",
	    (int)(key.len < 64 ? key.len : 64), (const char *)key.p);
}

static enum wire_status
add_puts(
    struct writes *w, struct mp_cur c, uint32_t count, struct wire_error *err)
{
	enum wire_status st;
	struct txn_op o;

	while (count-- > 0) {
		st = txn_read_op(&c, &o, err);
		if (st == WIRE_OK && o.kind == TXN_PUT &&
		    !keys_add(&w->put, o.key))
			st = written_twice(o.key, err);
		if (st == WIRE_OK && o.kind == TXN_NESTED &&
		    w->choice != NULL) {
			struct mp_cur ops = c;
			uint32_t n = txn_next_list(w->choice, o.txn, &ops);

			st = add_puts(w, ops, n, err);
		}
		if (st != WIRE_OK)
			return st;
	}
	return WIRE_OK;
}

/*
 * Return true if the operation deletes a key that the transaction also puts,
 * and set *key to this key.
 */
static bool
deletes_put(const struct writes *w, const struct txn_op *o, struct mp_span *key)
{
	struct range g;
	uint32_t at;
	bool found;

	*key = o->key;
	if (!o->is_range) {
		(void)keys_seek(&w->put, o->key, &found);
		return found;
	}
	range_init(&g, &o->range, false);
	at = keys_seek(&w->put, g.low, &found);
	if (at == w->put.count || !range_contains(&g, w->put.key[at]))
		return false;
	*key = w->put.key[at];
	return true;
}

static enum wire_status
check_dels(
    struct writes *w, struct mp_cur c, uint32_t count, struct wire_error *err)
{
	enum wire_status st = WIRE_OK;
	struct mp_span key;
	struct txn_op o;

	while (st == WIRE_OK && count-- > 0) {
		st = txn_read_op(&c, &o, err);
		if (st != WIRE_OK)
			return st;
		if (o.kind == TXN_DEL && deletes_put(w, &o, &key))
			st = written_twice(key, err);
		if (o.kind == TXN_NESTED && w->choice != NULL) {
			struct mp_cur ops = c;
			uint32_t n = txn_next_list(w->choice, o.txn, &ops);

			st = check_dels(w, ops, n, err);
		}
	}
	return st;
}

enum wire_status
txn_check_writes(struct mp_cur ops, uint32_t count, struct txn_choice *choice,
    struct wire_error *err)
{
	uint32_t at = choice == NULL ? 0 : choice->at;
	struct writes w;
	enum wire_status st;

	keys_init(&w.put);
	w.choice = choice;
	st = add_puts(&w, ops, count, err);
	if (choice != NULL)
		choice->at = at;
	if (st == WIRE_OK)
		st = check_dels(&w, ops, count, err);
	if (choice != NULL)
		choice->at = at;
	keys_release(&w.put);
	return w.put.failed ? kvargs_no_memory(err) : st;
}

/* ---- whole transactions ------------------------------------------------ */

struct txn_check_state {
	uint32_t needs, depth;
	struct fsm_txn_size size;
	bool is_query;
};

enum wire_status
txn_check_size(
    struct fsm_txn_size size, uint32_t list_max, struct wire_error *err)
{
	uint32_t ops_max = list_max * (TXN_ALL_OPS_MAX / TXN_OPS_MAX);

	if (ops_max > TXN_LARGE_ALL_OPS_MAX)
		ops_max = TXN_LARGE_ALL_OPS_MAX;
	if (size.list_len > list_max)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "too many elements in 'if', 'then' or 'else': %u, "
		    "the limit is %u",
		    size.list_len, list_max);
	if (size.ops > ops_max)
		return kvargs_fail_for(err, WIRE_TOO_LARGE,
		    WIRE_REASON_OPERATIONS,
		    "the transaction has more than %u operations in total, "
		    "including those in nested transactions",
		    ops_max);
	return WIRE_OK;
}

static enum wire_status check_lists(
    struct mp_cur, struct txn_check_state *, struct wire_error *);

static enum wire_status
check_list(struct mp_cur ops, uint32_t count, struct txn_check_state *t,
    struct wire_error *err)
{
	struct mp_cur c = ops;
	enum wire_status st = WIRE_OK;
	struct txn_op o;

	for (uint32_t i = 0; st == WIRE_OK && i < count; i++) {
		st = txn_read_op(&c, &o, err);
		raise_level(&t->needs, o.needs);
		if (st == WIRE_OK && t->is_query &&
		    (o.kind == TXN_PUT || o.kind == TXN_DEL))
			return kvargs_fail(err, WIRE_USAGE,
			    "method 'txn.read' cannot put or delete keys");
		if (st == WIRE_OK && o.kind == TXN_NESTED)
			st = check_lists(o.txn, t, err);
	}
	/* A single operation cannot write a key twice. */
	if (st != WIRE_OK || count < 2)
		return st;
	return txn_check_writes(ops, count, NULL, err);
}

static enum wire_status
check_lengths(const struct txn_lists *l, struct txn_check_state *t,
    struct wire_error *err)
{
	uint32_t longest = l->yes_ops > l->no_ops ? l->yes_ops : l->no_ops;

	if (l->conds > longest)
		longest = l->conds;
	if (longest > t->size.list_len)
		t->size.list_len = longest;
	t->size.ops += l->yes_ops + l->no_ops;
	return txn_check_size(t->size, TXN_LARGE_OPS_MAX, err);
}

static enum wire_status
check_lists(struct mp_cur c, struct txn_check_state *t, struct wire_error *err)
{
	enum wire_status st;
	struct txn_compare m;
	struct txn_lists l;
	uint32_t i;

	if (t->depth > TXN_DEPTH_MAX)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "transactions are nested too deeply: the limit is %u "
		    "levels",
		    (unsigned)TXN_DEPTH_MAX);
	t->depth++;
	st = txn_read_lists(c, &l, err);
	if (st == WIRE_OK)
		st = check_lengths(&l, t, err);
	for (i = 0; st == WIRE_OK && i < l.conds; i++) {
		st = txn_read_compare(&l.cond, &m, err);
		raise_level(&t->needs, m.needs);
	}
	if (st == WIRE_OK)
		st = check_list(l.yes, l.yes_ops, t, err);
	if (st == WIRE_OK)
		st = check_list(l.no, l.no_ops, t, err);
	t->depth--;
	return st;
}

static enum wire_status
read_txn(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	struct txn_check_state t = {.is_query = a->method == KV_TXN_READ};
	enum wire_status st;

	a->txn = *c;
	if (mp_peek(c) != MP_MAP || mp_skip(c) < 0)
		return kvargs_fail(err, WIRE_USAGE,
		    "a transaction must be a map with the fields 'if', 'then' "
		    "and 'else'");
	a->txn_len = (size_t)(c->p - a->txn.p);
	st = check_lists(a->txn, &t, err);
	a->level = t.needs;
	a->txn_size = t.size;
	return st;
}

const struct kv_parser txn_parser = {1, read_txn};
