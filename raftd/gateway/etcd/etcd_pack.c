/*
 * etcd_pack.c - convert etcd's requests for keys to raftd's format.
 */
#include <string.h>

#include "raftd/gateway/etcd/etcd_kv.h"

/* ---- ranges -------------------------------------------------------------- */

struct etcd_keys
etcd_keys_of(struct mp_span key, struct mp_span end)
{
	struct etcd_keys r = {.from = key, .to = end, .has_to = true};

	if (end.len == 0)
		r.is_single = true;
	else if (end.len == 1 && end.p[0] == 0)
		r.has_to = false;
	return r;
}

static bool
is_before_end(struct mp_span key, const struct etcd_keys *r)
{
	if (r->is_single)
		return mp_span_compare(key, r->from) <= 0;
	return !r->has_to || mp_span_compare(key, r->to) < 0;
}

bool
etcd_keys_overlap(const struct etcd_keys *a, const struct etcd_keys *b)
{
	return is_before_end(a->from, b) && is_before_end(b->from, a);
}

static uint32_t
range_pairs(const struct etcd_keys *r)
{
	return r->has_to ? 2 : 1;
}

/*
 * Store the successor of `key` in `next`, and return the successor's length.
 * The successor is `key` followed by a zero byte.  If `key` already has the
 * maximum length, the successor is the smallest greater key that does not begin
 * with `key`.
 */
static size_t
next_key(struct mp_span key, uint8_t next[WIRE_KEY_LEN_MAX + 1])
{
	size_t len = key.len == WIRE_KEY_LEN_MAX ? key.len : 0;

	memcpy(next, key.p, key.len);
	while (len > 0 && next[len - 1] == 0xff)
		len--;
	if (len > 0) {
		next[len - 1]++;
		return len;
	}
	next[key.len] = 0;
	return key.len + 1;
}

static void
put_range(struct mp_buf *b, const struct etcd_keys *r)
{
	uint8_t next[WIRE_KEY_LEN_MAX + 1];

	mp_put_kv_bin(b, "from", r->from.p, r->from.len);
	if (r->is_single && r->from.len <= WIRE_KEY_LEN_MAX)
		mp_put_kv_bin(b, "to", next, next_key(r->from, next));
	else if (r->has_to)
		mp_put_kv_bin(b, "to", r->to.p, r->to.len);
}

/*
 * Filters of a Range.  raftd uses the same names in its method `list`, and in
 * the operation `range` of transactions.  In the following functions, `f`
 * contains the fields of the request.
 */
static const struct filter {
	uint32_t field;
	const char *name;
} filters[] = {
    {RANGE_MIN_MOD, "min_mod_rev"},
    {RANGE_MAX_MOD, "max_mod_rev"},
    {RANGE_MIN_CREATE, "min_create_rev"},
    {RANGE_MAX_CREATE, "max_create_rev"},
};
#define FILTERS (sizeof(filters) / sizeof(filters[0]))

static const char *const sorts[] = {[SORT_VERSION] = "version",
    [SORT_CREATE] = "create_rev",
    [SORT_MOD] = "mod_rev",
    [SORT_VALUE] = "value"};

void
etcd_range_unsort(struct pb_field f[RANGE_FIELDS])
{
	for (size_t i = 0; i < FILTERS; i++)
		f[filters[i].field].n = 0;
	if (f[RANGE_TARGET].n != SORT_KEY)
		f[RANGE_ORDER].n = ORDER_NONE;
	f[RANGE_TARGET].n = SORT_KEY;
}

void
etcd_range_fields(struct pb m, struct pb_field f[RANGE_FIELDS])
{
	static const uint32_t least[] = {
	    RANGE_LIMIT, RANGE_REVISION, RANGE_MIN_MOD, RANGE_MIN_CREATE};
	static const struct {
		uint32_t max, min;
	} most[] = {{RANGE_MAX_MOD, RANGE_MIN_MOD},
	    {RANGE_MAX_CREATE, RANGE_MIN_CREATE}};

	pb_fields(m, f, RANGE_FIELDS);
	for (size_t i = 0; i < sizeof(least) / sizeof(least[0]); i++)
		if ((int64_t)f[least[i]].n < 0)
			f[least[i]].n = 0;
	for (size_t i = 0; i < sizeof(most) / sizeof(most[0]); i++)
		if ((int64_t)f[most[i].max].n < 0) {
			f[most[i].max].n = 0;
			f[most[i].min].n = UINT64_MAX;
		}
	if (f[RANGE_TARGET].n > SORT_VALUE)
		f[RANGE_TARGET].n = SORT_KEY;
	if (f[RANGE_COUNT_ONLY].n != 0)
		etcd_range_unsort(f);
}

static uint32_t
option_pairs(const struct pb_field f[RANGE_FIELDS])
{
	uint32_t n = 0;

	for (size_t i = 0; i < FILTERS; i++)
		n += f[filters[i].field].n != 0;
	return n + (f[RANGE_ORDER].n == ORDER_DESCEND) +
	       (f[RANGE_KEYS_ONLY].n != 0) + (f[RANGE_COUNT_ONLY].n != 0) +
	       (f[RANGE_TARGET].n != SORT_KEY);
}

static void
put_options(struct mp_buf *b, const struct pb_field f[RANGE_FIELDS])
{
	const char *sort = sorts[f[RANGE_TARGET].n];

	for (size_t i = 0; i < FILTERS; i++)
		if (f[filters[i].field].n != 0)
			mp_put_kv_u64(
			    b, filters[i].name, f[filters[i].field].n);
	if (f[RANGE_ORDER].n == ORDER_DESCEND)
		mp_put_kv_bool(b, "reverse", true);
	if (f[RANGE_KEYS_ONLY].n != 0)
		mp_put_kv_bool(b, "keys_only", true);
	if (f[RANGE_COUNT_ONLY].n != 0)
		mp_put_kv_bool(b, "count", true);
	if (sort != NULL)
		mp_put_kv_str(b, "sort", sort);
}

void
etcd_pack_range(struct mp_buf *b, const struct pb_field f[RANGE_FIELDS],
    uint32_t more_pairs)
{
	const struct etcd_keys range =
	    etcd_keys_of(f[RANGE_KEY].bytes, f[RANGE_END].bytes);
	uint64_t limit = f[RANGE_LIMIT].n;

	mp_put_map(b, 1 + range_pairs(&range) + option_pairs(f) + more_pairs);
	mp_put_kv_u64(b, "limit",
	    limit == 0 || limit > WIRE_LIST_LIMIT_MAX ? WIRE_LIST_LIMIT_MAX
						      : limit);
	put_range(b, &range);
	put_options(b, f);
}

/* ---- transactions -------------------------------------------------------- */

const char *
etcd_pack_put(struct mp_buf *b, const struct pb_field f[PUT_FIELDS])
{
	struct mp_span key = f[PUT_KEY].bytes, value = f[PUT_VALUE].bytes;
	uint64_t lease = f[PUT_LEASE].n;
	bool keeps_value = f[PUT_KEEP_VALUE].n != 0;
	bool keeps_lease = f[PUT_KEEP_LEASE].n != 0;
	bool prev = f[PUT_PREV].n != 0;

	if (key.len == 0)
		return "etcdserver: key is not provided";
	if (keeps_value && value.len > 0)
		return "etcdserver: value is provided";
	if (keeps_lease && lease != 0)
		return "etcdserver: lease is provided";
	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2 + (lease != 0) + keeps_lease + prev);
	mp_put_kv_bin(b, "key", key.p, key.len);
	if (keeps_value)
		mp_put_kv_bool(b, "keep_value", true);
	else
		mp_put_kv_bin(b, "value", value.p, value.len);
	if (lease != 0)
		mp_put_kv_u64(b, "lease", lease);
	if (keeps_lease)
		mp_put_kv_bool(b, "keep_lease", true);
	if (prev)
		mp_put_kv_bool(b, "prev", true);
	return NULL;
}

const char *
etcd_pack_delete(struct mp_buf *b, struct pb m)
{
	const struct etcd_keys range =
	    etcd_keys_of(pb_bytes(m, DELETE_KEY), pb_bytes(m, DELETE_END));
	bool prev = pb_u64(m, DELETE_PREV) != 0;

	if (range.from.len == 0)
		return "etcdserver: key is not provided";
	mp_put_map(b, 1);
	mp_put_str(b, "del");
	mp_put_map(b, (range.is_single ? 1 : range_pairs(&range)) + prev);
	if (range.is_single)
		mp_put_kv_bin(b, "key", range.from.p, range.from.len);
	else
		put_range(b, &range);
	if (prev)
		mp_put_kv_bool(b, "prev", true);
	return NULL;
}

static const char *
pack_range(struct mp_buf *b, struct pb m)
{
	struct pb_field f[RANGE_FIELDS];

	etcd_range_fields(m, f);
	if (f[RANGE_KEY].bytes.len == 0)
		return "etcdserver: key is not provided";
	if (f[RANGE_REVISION].n != 0)
		return "if a transaction reads a past revision, it can contain "
		       "only reads of past revisions";
	mp_put_map(b, 1);
	mp_put_str(b, "range");
	etcd_pack_range(b, f, 0);
	return NULL;
}

static void
put_comparison(struct mp_buf *b, struct pb m)
{
	static const char *const names[] = {
	    "version", "create_rev", "rev", "value", "lease"};
	static const uint32_t fields[] = {COMPARE_VERSION, COMPARE_CREATE,
	    COMPARE_MOD, COMPARE_VALUE, COMPARE_LEASE};
	static const char *const ops[] = {"=", ">", "<", "!="};
	/* Operators that replace ops[] if the operand is negative.  etcd
	 * compares signed numbers, but raftd compares unsigned numbers and
	 * would treat the operand as larger than any stored number.  The
	 * operand never equals a stored number.  Therefore use "!=" where
	 * etcd's result is always true, and "=" where it is always false. */
	static const char *const negative[] = {"=", "!=", "=", "!="};
	const struct etcd_keys range =
	    etcd_keys_of(pb_bytes(m, COMPARE_KEY), pb_bytes(m, COMPARE_END));
	uint64_t target = pb_u64(m, COMPARE_TARGET);
	uint64_t result = pb_u64(m, COMPARE_RESULT), n = 0;
	struct mp_span value = pb_bytes(m, COMPARE_VALUE);
	/* In etcd, "value != X" is false if the key does not exist. */
	bool exists = target == TARGET_VALUE && result == RESULT_NOT_EQUAL;

	if (target != TARGET_VALUE)
		n = pb_u64(m, fields[target]);
	mp_put_map(b, (range.is_single ? 1 : range_pairs(&range)) + 2 + exists);
	if (range.is_single)
		mp_put_kv_bin(b, "key", range.from.p, range.from.len);
	else
		put_range(b, &range);
	mp_put_kv_str(b, "op", (int64_t)n < 0 ? negative[result] : ops[result]);
	if (target == TARGET_VALUE)
		mp_put_kv_bin(b, names[target], value.p, value.len);
	else
		mp_put_kv_u64(b, names[target], n);
	/* Require that the key exists.  The operator "!=" also applies to the
	 * field `exists`, so the condition is `exists != false`. */
	if (exists)
		mp_put_kv_bool(b, "exists", false);
}

static const char *
pack_comparisons(struct mp_buf *b, struct pb m, uint32_t ops_max)
{
	struct pb_field f;
	uint32_t count = 0;

	for (struct pb at = m; pb_next(&at, &f) > 0;) {
		if (f.number != TXN_COMPARE)
			continue;
		if (++count > ops_max)
			return ETCD_TOO_MANY_OPS;
		if (pb_bytes(pb_of(f.bytes), COMPARE_KEY).len == 0)
			return "etcdserver: key is not provided";
		if (pb_u64(pb_of(f.bytes), COMPARE_RESULT) > RESULT_NOT_EQUAL ||
		    pb_u64(pb_of(f.bytes), COMPARE_TARGET) > TARGET_LEASE)
			return "unknown operator or target in a comparison";
	}
	mp_put_str(b, "if");
	mp_put_array(b, count);
	while (pb_next(&m, &f) > 0)
		if (f.number == TXN_COMPARE)
			put_comparison(b, pb_of(f.bytes));
	return NULL;
}

uint32_t
etcd_operation(struct pb op, struct pb *request)
{
	for (uint32_t kind = OP_RANGE; kind <= OP_TXN; kind++)
		if (pb_message(op, kind, request))
			return kind;
	return 0;
}

static const char *pack_txn(
    struct mp_buf *, struct pb, uint32_t ops_max, unsigned depth);

static const char *
pack_operation(struct mp_buf *b, struct pb op, uint32_t ops_max, unsigned depth)
{
	struct pb_field put[PUT_FIELDS];
	struct pb m;

	switch (etcd_operation(op, &m)) {
	case OP_RANGE:
		return pack_range(b, m);
	case OP_PUT:
		pb_fields(m, put, PUT_FIELDS);
		return etcd_pack_put(b, put);
	case OP_DELETE:
		return etcd_pack_delete(b, m);
	case OP_TXN:
		mp_put_map(b, 1);
		mp_put_str(b, "txn");
		return pack_txn(b, m, ops_max, depth + 1);
	default:
		return "etcdserver: key not found";
	}
}

static const char *
pack_operations(struct mp_buf *b, const char *name, struct pb m,
    uint32_t number, uint32_t ops_max, unsigned depth)
{
	const char *why = NULL;
	struct pb_field f;
	uint32_t count = 0;

	for (struct pb at = m; pb_next(&at, &f) > 0;)
		count += f.number == number;
	if (count > ops_max)
		return ETCD_TOO_MANY_OPS;
	mp_put_str(b, name);
	mp_put_array(b, count);
	while (why == NULL && pb_next(&m, &f) > 0)
		if (f.number == number)
			why = pack_operation(b, pb_of(f.bytes), ops_max, depth);
	return why;
}

static const char *
pack_txn(struct mp_buf *b, struct pb m, uint32_t ops_max, unsigned depth)
{
	const char *why;

	if (depth == TXN_LEVELS_MAX)
		return "the transactions are nested too deeply";
	mp_put_map(b, 3);
	why = pack_comparisons(b, m, ops_max);
	if (why == NULL)
		why =
		    pack_operations(b, "then", m, TXN_SUCCESS, ops_max, depth);
	if (why == NULL)
		why =
		    pack_operations(b, "else", m, TXN_FAILURE, ops_max, depth);
	return why;
}

const char *
etcd_pack_txn(struct mp_buf *b, struct pb m, uint32_t ops_max)
{
	return pack_txn(b, m, ops_max, 0);
}
