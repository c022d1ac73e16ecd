/*
 * etcd_kv.c - keys for etcd clients: Range, Put, DeleteRange, Txn, Compact.
 *
 * Each write is one atomic request to raftd.  A Range reads as many pages as
 * necessary, all at the same revision.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/client/client.h"
#include "raftd/gateway/etcd_methods.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/map_fields.h"
#include "raftd/gateway_common/reply.h"

#define PAGE_RECORDS 1000
/* maximum number of attempts to read a range if compactions interrupt it */
#define RANGE_TRIES 10
/* maximum length of a transaction's lists `compare`, `success` and `failure` */
#define OPERATIONS_MAX 128
#define TXN_DEPTH_MAX 4
#define RANGE_FIELDS (RANGE_MAX_CREATE + 1) /* array size for pb_fields() */
#define PUT_FIELDS (PUT_KEEP_LEASE + 1)
#define PUT_ROOM 64 /* size of a put request to raftd without key and value */

/* ---- ranges -------------------------------------------------------------- */

/*
 * The keys in [from, to).  If is_single is true, the range contains only the
 * key `from`.  If has_to is false, the range has no upper bound.
 */
struct range {
	struct mp_span from, to;
	bool is_single, has_to;
};

static struct range
range_of(struct mp_span key, struct mp_span end)
{
	struct range r = {.from = key, .to = end, .has_to = true};

	if (end.len == 0)
		r.is_single = true;
	else if (end.len == 1 && end.p[0] == 0)
		r.has_to = false;
	return r;
}

static uint32_t
range_pairs(const struct range *r)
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
put_range(struct mp_buf *b, const struct range *r)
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

static const char *const sorts[] = {
    NULL, "version", "create_rev", "mod_rev", "value"};

static const char *
sort_of(uint64_t target)
{
	return target < sizeof(sorts) / sizeof(sorts[0]) ? sorts[target] : NULL;
}

/*
 * Read the fields of a range request, and normalize negative numbers.  A
 * negative limit means no limit, and a negative revision means the current
 * revision.  In the revision filters, a negative minimum matches all keys, and
 * a negative maximum matches none.
 */
static void
range_fields(struct pb m, struct pb_field f[RANGE_FIELDS])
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
}

static uint32_t
option_pairs(const struct pb_field f[RANGE_FIELDS])
{
	uint32_t n = 0;

	for (size_t i = 0; i < FILTERS; i++)
		n += f[filters[i].field].n != 0;
	return n + (f[RANGE_ORDER].n == ORDER_DESCEND) +
	       (f[RANGE_KEYS_ONLY].n != 0) + (f[RANGE_COUNT_ONLY].n != 0) +
	       (sort_of(f[RANGE_TARGET].n) != NULL);
}

static void
put_options(struct mp_buf *b, const struct pb_field f[RANGE_FIELDS])
{
	const char *sort = sort_of(f[RANGE_TARGET].n);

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

/*
 * Append a list of records from raftd as repeated fields.  Return the number of
 * records or -EPROTO.  Set *last to the key of the last record.
 */
static int
put_kvs(
    struct mp_buf *b, uint32_t number, struct mp_cur list, struct mp_span *last)
{
	struct mp_span record = {NULL, 0};
	struct mp_map m;
	struct mp_cur c;
	uint32_t count;

	if (mp_read_array(&list, &count) < 0)
		return -EPROTO;
	for (uint32_t i = 0; i < count; i++)
		if (mp_read_raw(&list, &record) < 0 ||
		    rpc_put_record(b, number, record) < 0)
			return -EPROTO;
	c = mp_cur_span(record);
	if (last != NULL && mp_read_mapping(&c, &m) == 0)
		(void)mp_get_bytes(&m, "key", last, SIZE_MAX);
	return (int)count;
}

/* ---- Range --------------------------------------------------------------- */

/*
 * A read-only transaction that reads ranges at past revisions.  A transaction
 * of raftd can read only the current revision.  The gateway therefore reads the
 * ranges one by one.  The result is the same, because past revisions do not
 * change.
 */
struct past_txn {
	struct pb left;	  /* remaining operations of the transaction */
	size_t begun, op; /* results of pb_begin() for the current response */
};

static void query_range_page(struct exchange *);
static void query_past_range(struct exchange *);

static void
end_range(struct exchange *x, uint64_t total, bool more)
{
	struct rpc *r = rpc_of(x);
	struct mp_buf b;
	size_t header;

	pb_put_u64(&r->answer, RANGED_MORE, more);
	pb_put_u64(&r->answer, RANGED_COUNT, total);
	if (r->past_txn != NULL) {
		header = pb_begin(&r->answer, ANSWER_HEADER);
		pb_put_u64(&r->answer, HEADER_REVISION, r->now);
		pb_end(&r->answer, header);
		pb_end(&r->answer, r->past_txn->op);
		pb_end(&r->answer, r->past_txn->begun);
		query_past_range(x);
		return;
	}
	rpc_begin(x, &b, r->now);
	rpc_reply_answer(x, &b);
}

/*
 * Restart a range read if a compaction removed its revision between two pages.
 * Return false if the client asked for that specific revision, or if there were
 * too many attempts.
 */
static bool
restart_range(struct exchange *x, const struct client_reply *reply)
{
	struct rpc *r = rpc_of(x);

	if (reply->status != WIRE_COMPACTED || r->after.len == 0 ||
	    (int64_t)pb_u64(r->request, RANGE_REVISION) > 0 ||
	    ++r->tries == RANGE_TRIES)
		return false;
	mp_buf_reset(&r->after);
	mp_buf_reset(&r->answer);
	r->count = r->revision = 0;
	if (rpc_count_answer(x))
		query_range_page(x);
	return true;
}

static void
on_range_page(struct exchange *x, const struct client_reply *reply)
{
	enum { RECORDS, REV, CURRENT, MORE, COUNT, TOTAL, KEYS };
	static const struct mp_span keys[KEYS] = {
	    [RECORDS] = FIELD_KEY("records"),
	    [REV] = FIELD_KEY("rev"),
	    [CURRENT] = FIELD_KEY("current_rev"),
	    [MORE] = FIELD_KEY("more"),
	    [COUNT] = FIELD_KEY("count"),
	    [TOTAL] = FIELD_KEY("total")};
	struct mp_cur v[KEYS];
	struct mp_span last = {NULL, 0};
	struct rpc *r = rpc_of(x);
	uint64_t rev, now, total, limit = pb_u64(r->request, RANGE_LIMIT);
	bool more, is_full;
	int n;

	if (reply->status != WIRE_OK) {
		if (!restart_range(x, reply))
			rpc_fail(x, reply->error);
		return;
	}
	if (map_fields(mp_cur_span(reply->result), keys, v, KEYS) < 0 ||
	    mp_read_u64(&v[REV], &rev) < 0 ||
	    mp_read_bool(&v[MORE], &more) < 0 ||
	    mp_read_u64(&v[COUNT], &total) < 0 ||
	    (n = put_kvs(&r->answer, RANGED_KVS, v[RECORDS], &last)) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	now = rev;
	if (field_opt_u64(v[CURRENT], &now) < 0 ||
	    field_opt_u64(v[TOTAL], &total) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	/* The header must contain the revision of the first page, because
	 * clients start a watch after this revision.  A later page can report a
	 * newer revision. */
	if (r->revision == 0)
		r->now = now;
	r->count += (uint64_t)n;
	r->revision = rev;
	if (!rpc_count_answer(x))
		return;
	is_full = limit > 0 && r->count >= limit;
	if (!more || is_full || last.p == NULL) {
		if (r->on_all_keys != NULL)
			r->on_all_keys(x, rev);
		else
			end_range(x, total, more);
		return;
	}
	/* raftd can return more than one page only if the result is sorted by
	 * key. */
	if (sort_of(pb_u64(r->request, RANGE_TARGET)) != NULL) {
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED,
		    "result too large: a result with more than 1000 keys or "
		    "1 MiB can be sorted only by key");
		return;
	}
	mp_buf_reset(&r->after);
	mp_put_raw(&r->after, last.p, last.len);
	query_range_page(x);
}

static void
query_range_page(struct exchange *x)
{
	struct rpc *r = rpc_of(x);
	bool is_continued = r->after.len > 0, is_stale;
	struct pb_field f[RANGE_FIELDS];
	uint64_t limit, left, rev;
	struct range range;
	struct mp_buf b;

	range_fields(r->request, f);
	range = range_of(f[RANGE_KEY].bytes, f[RANGE_END].bytes);
	limit = f[RANGE_LIMIT].n;
	left = limit - r->count;
	rev = r->revision != 0 ? r->revision : f[RANGE_REVISION].n;
	/* Never use a stale read in a transaction, because the client can
	 * request a revision that this server has not applied yet. */
	is_stale = f[RANGE_SERIALIZABLE].n != 0 && r->past_txn == NULL;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, "", 0);
	mp_put_map(&b, 1 + range_pairs(&range) + option_pairs(f) + (rev != 0) +
			   is_continued + is_stale);
	mp_put_kv_u64(&b, "limit",
	    limit == 0 || left > PAGE_RECORDS ? PAGE_RECORDS : left);
	put_range(&b, &range);
	put_options(&b, f);
	if (rev != 0)
		mp_put_kv_u64(&b, "rev", rev);
	if (is_continued)
		mp_put_kv_bin(&b, "after", r->after.data, r->after.len);
	if (is_stale)
		mp_put_kv_str(&b, "read", "stale");
	x->handles_errors = true;
	rpc_call(x, "list", &b, CLIENT_READ, on_range_page);
}

static bool
check_key(struct exchange *x, struct mp_span key)
{
	if (key.len == 0)
		rpc_end(x, GRPC_INVALID_ARGUMENT,
		    "etcdserver: key is not provided");
	else if (key.len > WIRE_KEY_LEN_MAX)
		rpc_end(x, GRPC_INVALID_ARGUMENT,
		    "etcdserver: request is too large");
	else
		return true;
	return false;
}

void
etcd_range(struct exchange *x, struct pb m)
{
	if (check_key(x, pb_bytes(m, RANGE_KEY)))
		query_range_page(x);
}

/*
 * Read the next range of the transaction.  After the last range, send the
 * response.
 */
static void
query_past_range(struct exchange *x)
{
	struct rpc *r = rpc_of(x);
	struct pb_field f;
	struct mp_buf b;

	while (pb_next(&r->past_txn->left, &f) > 0)
		if (f.number == TXN_SUCCESS &&
		    pb_message(pb_of(f.bytes), OP_RANGE, &r->request)) {
			r->count = r->revision = 0;
			mp_buf_reset(&r->after);
			r->past_txn->begun =
			    pb_begin(&r->answer, TXN_ANSWER_RESPONSES);
			r->past_txn->op = pb_begin(&r->answer, OP_RANGE);
			etcd_range(x, r->request);
			return;
		}
	rpc_begin(x, &b, r->now);
	pb_put_u64(&b, TXN_ANSWER_SUCCEEDED, true);
	rpc_reply_answer(x, &b);
}

static bool
reads_past_revisions(struct pb m)
{
	struct pb_field f;
	uint32_t count = 0;
	struct pb range;

	while (pb_next(&m, &f) > 0) {
		if (f.number == TXN_COMPARE)
			return false;
		if (f.number != TXN_SUCCESS)
			continue;
		if (!pb_message(pb_of(f.bytes), OP_RANGE, &range) ||
		    (int64_t)pb_u64(range, RANGE_REVISION) <= 0)
			return false;
		count++;
	}
	return count > 0 && count <= OPERATIONS_MAX;
}

void
etcd_get_all(struct exchange *x, void (*done)(struct exchange *, uint64_t rev))
{
	/* a RangeRequest from "\0" to "\0", which means all keys */
	static const uint8_t all[] = {
	    RANGE_KEY << 3 | 2, 1, 0, RANGE_END << 3 | 2, 1, 0};

	rpc_of(x)->request = pb_of(mp_span(all, sizeof(all)));
	rpc_of(x)->on_all_keys = done;
	query_range_page(x);
}

/* ---- convert a transaction for raftd ------------------------------------- */

/*
 * Convert a put request to raftd's format.  Return NULL on success, or an error
 * message if the request is invalid.  The other pack_*() functions return the
 * same values.
 */
static const char *
pack_put(struct mp_buf *b, const struct pb_field f[PUT_FIELDS])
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

static const char *
pack_delete(struct mp_buf *b, struct pb m)
{
	const struct range range =
	    range_of(pb_bytes(m, DELETE_KEY), pb_bytes(m, DELETE_END));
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
	struct range range;
	uint64_t limit;

	range_fields(m, f);
	range = range_of(f[RANGE_KEY].bytes, f[RANGE_END].bytes);
	limit = f[RANGE_LIMIT].n;
	if (range.from.len == 0)
		return "etcdserver: key is not provided";
	if (f[RANGE_REVISION].n != 0)
		return "if a transaction reads a past revision, it can contain "
		       "only reads of past revisions";
	mp_put_map(b, 1);
	mp_put_str(b, "range");
	mp_put_map(b, 1 + range_pairs(&range) + option_pairs(f));
	mp_put_kv_u64(b, "limit",
	    limit == 0 || limit > PAGE_RECORDS ? PAGE_RECORDS : limit);
	put_range(b, &range);
	put_options(b, f);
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
	const struct range range =
	    range_of(pb_bytes(m, COMPARE_KEY), pb_bytes(m, COMPARE_END));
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
pack_comparisons(struct mp_buf *b, struct pb m)
{
	struct pb_field f;
	uint32_t count = 0;

	for (struct pb at = m; pb_next(&at, &f) > 0;) {
		if (f.number != TXN_COMPARE)
			continue;
		if (++count > OPERATIONS_MAX)
			return "etcdserver: too many operations in txn request";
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

static const char *pack_txn(struct mp_buf *, struct pb, unsigned depth);

static const char *
pack_operation(struct mp_buf *b, struct pb op, unsigned depth)
{
	struct pb_field put[PUT_FIELDS];
	struct pb m;

	if (pb_message(op, OP_RANGE, &m))
		return pack_range(b, m);
	if (pb_message(op, OP_PUT, &m)) {
		pb_fields(m, put, PUT_FIELDS);
		return pack_put(b, put);
	}
	if (pb_message(op, OP_DELETE, &m))
		return pack_delete(b, m);
	if (!pb_message(op, OP_TXN, &m))
		return "etcdserver: key not found";
	mp_put_map(b, 1);
	mp_put_str(b, "txn");
	return pack_txn(b, m, depth + 1);
}

static const char *
pack_operations(struct mp_buf *b, const char *name, struct pb m,
    uint32_t number, unsigned depth)
{
	const char *why = NULL;
	struct pb_field f;
	uint32_t count = 0;

	for (struct pb at = m; pb_next(&at, &f) > 0;)
		count += f.number == number;
	if (count > OPERATIONS_MAX)
		return "etcdserver: too many operations in txn request";
	mp_put_str(b, name);
	mp_put_array(b, count);
	while (why == NULL && pb_next(&m, &f) > 0)
		if (f.number == number)
			why = pack_operation(b, pb_of(f.bytes), depth);
	return why;
}

static const char *
pack_txn(struct mp_buf *b, struct pb m, unsigned depth)
{
	const char *why;

	if (depth == TXN_DEPTH_MAX)
		return "the transactions are nested too deeply";
	mp_put_map(b, 3);
	why = pack_comparisons(b, m);
	if (why == NULL)
		why = pack_operations(b, "then", m, TXN_SUCCESS, depth);
	if (why == NULL)
		why = pack_operations(b, "else", m, TXN_FAILURE, depth);
	return why;
}

/* ---- convert the results ------------------------------------------------- */

static int
unpack_put(struct mp_buf *b, struct mp_cur result)
{
	static const struct mp_span keys[] = {FIELD_KEY("prev")};
	struct mp_cur prev;

	if (map_fields(result, keys, &prev, 1) < 0)
		return -EPROTO;
	/* the client has not requested the previous value */
	if (mp_done(&prev))
		return 0;
	return rpc_put_record(
	    b, PUT_ANSWER_PREV, mp_span(prev.p, (size_t)(prev.end - prev.p)));
}

static int
unpack_delete(struct mp_buf *b, struct mp_cur result)
{
	struct mp_cur prev;
	struct mp_map m;
	uint64_t deleted;

	if (mp_read_mapping(&result, &m) < 0 ||
	    mp_get_u64(&m, "deleted", &deleted) < 0)
		return -EPROTO;
	pb_put_u64(b, DELETED_COUNT, deleted);
	if (mp_get(&m, "prev", &prev) < 0)
		return 0;
	return put_kvs(b, DELETED_PREV, prev, NULL) < 0 ? -EPROTO : 0;
}

static int
unpack_range(struct mp_buf *b, struct mp_cur result)
{
	struct mp_cur list;
	struct mp_map m;
	uint64_t total;
	bool more;
	int n;

	if (mp_read_mapping(&result, &m) < 0 ||
	    mp_get_bool(&m, "more", &more) < 0 ||
	    mp_get(&m, "records", &list) < 0 ||
	    (n = put_kvs(b, RANGED_KVS, list, NULL)) < 0)
		return -EPROTO;
	total = (uint64_t)n;
	(void)mp_opt_u64(&m, "total", &total);
	pb_put_u64(b, RANGED_MORE, more);
	pb_put_u64(b, RANGED_COUNT, total);
	return 0;
}

static int unpack_txn(struct exchange *, struct mp_buf *, struct pb request,
    struct mp_cur result);

/* Append a ResponseOp, which contains a response with its own header. */
static int
unpack_operation(
    struct exchange *x, struct mp_buf *b, struct pb op, struct mp_cur result)
{
	size_t begun, header;
	struct pb_field f;
	struct pb m = op;
	int ret;

	if (pb_next(&op, &f) <= 0)
		return -EPROTO;
	begun = pb_begin(b, f.number);
	header = pb_begin(b, ANSWER_HEADER);
	pb_put_u64(b, HEADER_REVISION, rpc_of(x)->revision);
	pb_end(b, header);
	ret = f.number == OP_RANGE	  ? unpack_range(b, result)
	      : f.number == OP_PUT	  ? unpack_put(b, result)
	      : f.number == OP_DELETE	  ? unpack_delete(b, result)
	      : pb_message(m, OP_TXN, &m) ? unpack_txn(x, b, m, result)
					  : -EPROTO;
	pb_end(b, begun);
	return ret;
}

static int
unpack_txn(struct exchange *x, struct mp_buf *b, struct pb request,
    struct mp_cur result)
{
	struct mp_span one;
	struct mp_cur list;
	struct pb_field f;
	struct mp_map m;
	uint32_t count;
	bool succeeded;
	size_t begun;

	if (mp_read_mapping(&result, &m) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0 ||
	    reply_list(&m, "results", &list, &count) < 0)
		return -EPROTO;
	pb_put_u64(b, TXN_ANSWER_SUCCEEDED, succeeded);
	while (pb_next(&request, &f) > 0) {
		if (f.number != (succeeded ? TXN_SUCCESS : TXN_FAILURE))
			continue;
		if (count-- == 0 || mp_read_raw(&list, &one) < 0)
			return -EPROTO;
		begun = pb_begin(b, TXN_ANSWER_RESPONSES);
		if (unpack_operation(x, b, pb_of(f.bytes), mp_cur_span(one)) <
		    0)
			return -EPROTO;
		pb_end(b, begun);
	}
	return 0;
}

/*
 * Read the response to a transaction with one operation.  Return false if the
 * response is invalid.
 */
static bool
read_single_result(
    const struct client_reply *r, uint64_t *rev, struct mp_cur *result)
{
	struct mp_map m;
	uint32_t count;

	return reply_map(r, &m) == 0 && mp_get_u64(&m, "rev", rev) == 0 &&
	       reply_list(&m, "results", result, &count) == 0 && count == 1;
}

static void
on_txn(struct exchange *x, const struct client_reply *reply)
{
	struct rpc *r = rpc_of(x);
	struct mp_map m;
	struct mp_buf b;

	if (reply_map(reply, &m) < 0 ||
	    mp_get_u64(&m, "rev", &r->revision) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	rpc_begin(x, &b, r->revision);
	rpc_reply_or_fail(
	    x, &b, unpack_txn(x, &b, r->request, mp_cur_span(reply->result)));
}

static void
send_result(struct exchange *x, uint64_t rev, struct mp_cur result,
    int (*unpack)(struct mp_buf *, struct mp_cur))
{
	struct mp_buf b;

	rpc_begin(x, &b, rev);
	rpc_reply_or_fail(x, &b, unpack(&b, result));
}

static void
on_single_operation(struct exchange *x, const struct client_reply *reply,
    int (*unpack)(struct mp_buf *, struct mp_cur))
{
	struct mp_cur result;
	uint64_t rev;

	if (read_single_result(reply, &rev, &result))
		send_result(x, rev, result, unpack);
	else
		rpc_end_bad_reply(x);
}

static void
on_put(struct exchange *x, const struct client_reply *r)
{
	on_single_operation(x, r, unpack_put);
}

static void
on_delete(struct exchange *x, const struct client_reply *r)
{
	on_single_operation(x, r, unpack_delete);
}

/* ---- writes -------------------------------------------------------------- */

static void
send_txn(struct exchange *x, struct mp_buf *b, const char *why,
    exchange_reply_cb *cb)
{
	if (why != NULL) {
		mp_buf_release(b);
		rpc_end(x, GRPC_INVALID_ARGUMENT, why);
		return;
	}
	mp_put_map(b, 0);
	rpc_call(x, "txn", b, CLIENT_SESSION, cb);
}

void
etcd_begin_txn(struct mp_buf *b, uint32_t operations)
{
	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_map(b, 1);
	mp_put_str(b, "then");
	mp_put_array(b, operations);
}

/*
 * Return true if raftd's "put" method can execute the request.  This method
 * costs half as much as a transaction.  However, the method cannot be used if
 * the client wants the previous value, because raftd may no longer have that
 * value when the request is retried.
 */
static bool
is_simple_put(const struct pb_field f[PUT_FIELDS])
{
	return f[PUT_KEY].bytes.len > 0 && f[PUT_PREV].n == 0 &&
	       f[PUT_KEEP_VALUE].n == 0 && f[PUT_KEEP_LEASE].n == 0;
}

static void
send_simple_put(struct exchange *x, const struct pb_field f[PUT_FIELDS])
{
	struct mp_span key = f[PUT_KEY].bytes, value = f[PUT_VALUE].bytes;
	uint64_t lease = f[PUT_LEASE].n;
	struct mp_buf b;

	mp_buf_init(&b);
	(void)mp_buf_reserve(&b, key.len + value.len + PUT_ROOM);
	mp_put_array(&b, 3);
	mp_put_bin(&b, key.p, key.len);
	mp_put_bin(&b, value.p, value.len);
	mp_put_map(&b, lease != 0);
	if (lease != 0)
		mp_put_kv_u64(&b, "lease", lease);
	rpc_call(x, "put", &b, CLIENT_SESSION, rpc_reply_revision);
}

void
etcd_put(struct exchange *x, struct pb m)
{
	struct pb_field f[PUT_FIELDS];
	struct mp_buf b;

	pb_fields(m, f, PUT_FIELDS);
	if (is_simple_put(f)) {
		send_simple_put(x, f);
		return;
	}
	etcd_begin_txn(&b, 1);
	send_txn(x, &b, pack_put(&b, f), on_put);
}

void
etcd_delete(struct exchange *x, struct pb m)
{
	struct mp_buf b;

	etcd_begin_txn(&b, 1);
	send_txn(x, &b, pack_delete(&b, m), on_delete);
}

void
etcd_txn(struct exchange *x, struct pb m)
{
	struct mp_buf b;

	if (reads_past_revisions(m)) {
		struct past_txn *past = calloc(1, sizeof(*past));

		if (past == NULL) {
			rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
			return;
		}
		past->left = m;
		rpc_of(x)->past_txn = past;
		query_past_range(x);
		return;
	}
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	send_txn(x, &b, pack_txn(&b, m, 0), on_txn);
}

/* ---- Compact ------------------------------------------------------------- */

/*
 * Return true if a compaction at revision 0 failed on a store that was never
 * compacted.  raftd refuses this request as "already compacted", but etcd
 * accepts it.  Some programs send the request in their first run, because each
 * run compacts up to the revision from the previous run.
 */
static bool
is_first_compaction(const struct exchange *x, const struct client_reply *r)
{
	static const char end[] = " the oldest is 0";
	const char *text = r->error->message;
	size_t len = strlen(text);

	return r->status == WIRE_COMPACTED && len >= sizeof(end) &&
	       pb_u64(rpc_of(x)->request, COMPACT_REVISION) == 0 &&
	       strcmp(text + len - strlen(end), end) == 0;
}

static void
on_compact(struct exchange *x, const struct client_reply *r)
{
	if (r->status == WIRE_OK)
		rpc_reply_revision(x, r);
	else if (is_first_compaction(x, r))
		rpc_reply_header(x, 0);
	else
		rpc_fail(x, r->error);
}

void
etcd_compact(struct exchange *x, struct pb m)
{
	uint64_t rev = pb_u64(m, COMPACT_REVISION);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	/* Treat negative revisions like 0. */
	mp_put_u64(&b, (int64_t)rev < 0 ? 0 : rev);
	mp_put_map(&b, 0);
	x->handles_errors = true;
	rpc_call(x, "history.compact", &b, CLIENT_SESSION, on_compact);
}
