/*
 * etcd_range.c - Range and RangeStream for etcd clients.
 *
 * The gateway reads as many pages as necessary, all at the same revision.
 * raftd filters and sorts the keys if it can.  However, raftd refuses to scan a
 * large range in one request, and returns only one page of a sorted result.  In
 * these cases the gateway scans the range.  It lets raftd filter and sort each
 * slice of a large range, and merges the results.  If one page is too small for
 * the result of a slice, it reads all keys, and filters and sorts them itself.
 *
 * RangeStream sends each page as a part, and reads the next page when little of
 * its output is unsent.  The last part also has the header, `more` and `count`.
 * raftd keeps no revision for a stream.  As in etcd, a stream therefore fails
 * if a compaction passes its revision.
 *
 * A read uses these members of struct rpc:
 *	id		offset in `answer` at which the RangeResponse begins
 *	count		number of KeyValues in the RangeResponse
 *	after		last key of the previous page; empty for the first page
 *	revision	revision that is read; 0: not known yet
 *	now		revision of the store when the first page was read
 *	is_sliced	the scan uses slices
 *	has_more	a slice had more matching keys than the limit
 */
#include <errno.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/records/registry.h"
#include "raftd/gateway/etcd/etcd_kv.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/deadline.h"
#include "raftd/gateway/grpc/map_fields.h"
#include "raftd/gateway_common/connection.h"

/* A page of raftd's method `list`. */
struct page {
	uint64_t count;	     /* records in this page */
	uint64_t total;	     /* keys in the whole range */
	struct mp_span last; /* key of the last record */
	/* the last key of a slice, if further slices follow; or empty */
	struct mp_span scanned;
	bool more;
};

int
etcd_put_kvs(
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

static void query_page(struct exchange *, bool scans);

/* Discard the pages that were read, and request the first page again. */
static void
restart_range(struct exchange *x, bool scans)
{
	struct rpc *r = rpc_of(x);

	mp_buf_reset(&r->after);
	r->answer.len = r->id;
	r->count = 0;
	r->has_more = false;
	if (r->past_txn == NULL)
		r->revision = 0;
	if (rpc_count_answer(x))
		query_page(x, scans);
}

static void
begin_scan(struct exchange *x, bool is_sliced)
{
	rpc_of(x)->is_sliced = is_sliced;
	restart_range(x, true);
}

/* Give the memory of the pages back. */
static void
free_pages(struct exchange *x)
{
	struct rpc *r = rpc_of(x);
	struct mp_buf kept;

	mp_buf_init(&kept);
	mp_put_raw(&kept, r->answer.data, r->id);
	mp_buf_release(&r->answer);
	r->answer = kept;
	(void)rpc_count_answer(x);
}

/*
 * Return true if a compaction removed the revision between two pages, and the
 * client accepts a newer revision.
 */
static bool
is_interrupted(const struct rpc *r, enum wire_status status)
{
	return status == WIRE_COMPACTED && r->after.len > 0 &&
	       r->past_txn == NULL &&
	       (int64_t)pb_u64(r->request, RANGE_REVISION) <= 0;
}

static void
handle_error(struct exchange *x, const struct client_reply *reply, bool scans)
{
	struct rpc *r = rpc_of(x);

	/* A stream that has sent a part cannot start again. */
	if (x->is_started) {
		rpc_fail(x, reply->error);
		return;
	}
	if (reply->status == WIRE_TOO_LARGE && !scans)
		begin_scan(x, true);
	else if (scans && r->is_sliced && wire_is_older("list", reply->error))
		begin_scan(x, false);
	else if (is_interrupted(r, reply->status) && ++r->tries < RANGE_TRIES)
		restart_range(x, scans);
	else if (r->past_txn != NULL)
		etcd_txn_read_failed(x, reply->error);
	else
		rpc_fail(x, reply->error);
}

/*
 * Append the records of a page to rpc.answer.  Return false if the call has
 * ended.
 */
static bool
read_page(struct exchange *x, const struct client_reply *reply, struct page *p)
{
	enum { RECORDS, REV, CURRENT, MORE, COUNT, TOTAL, SCANNED, KEYS };
	static const struct mp_span keys[KEYS] = {
	    [RECORDS] = FIELD_KEY("records"),
	    [REV] = FIELD_KEY("rev"),
	    [CURRENT] = FIELD_KEY("current_rev"),
	    [MORE] = FIELD_KEY("more"),
	    [COUNT] = FIELD_KEY("count"),
	    [TOTAL] = FIELD_KEY("total"),
	    [SCANNED] = FIELD_KEY("scanned")};
	struct mp_cur v[KEYS];
	struct rpc *r = rpc_of(x);
	uint64_t now = 0;
	int n;

	p->last = p->scanned = mp_span(NULL, 0);
	if (map_fields(mp_cur_span(reply->result), keys, v, KEYS) < 0 ||
	    mp_read_u64(&v[REV], &r->revision) < 0 ||
	    mp_read_bool(&v[MORE], &p->more) < 0 ||
	    mp_read_u64(&v[COUNT], &p->total) < 0 ||
	    field_opt_u64(v[TOTAL], &p->total) < 0 ||
	    field_opt_bytes(v[SCANNED], &p->scanned) < 0 ||
	    field_opt_u64(v[CURRENT], &now) < 0 ||
	    (n = etcd_put_kvs(&r->answer, RANGED_KVS, v[RECORDS],
		 p->more ? &p->last : NULL)) < 0 ||
	    (p->more && n == 0)) {
		rpc_end_bad_reply(x);
		return false;
	}
	p->count = (uint64_t)n;
	/* The header must contain the revision of the first page, because
	 * clients start a watch after this revision.  A later page can report a
	 * newer revision. */
	if (r->after.len == 0)
		r->now = now != 0 ? now : r->revision;
	return rpc_count_answer(x);
}

static void
restart_pages(struct turn *t)
{
	if (turn_accept(t))
		restart_range(t->x, false);
}

static void
restart_scan(struct turn *t)
{
	if (turn_accept(t))
		restart_range(t->x, true);
}

static void
await_turn(struct exchange *x, bool scans)
{
	if (deadline_enforce(x))
		turn_wait(&x->gateway->range_turns, &rpc_of(x)->turn, x,
		    scans ? restart_scan : restart_pages);
	free_pages(x);
}

/* Store where the next page begins.  Return false if the call has ended. */
static bool
pass_page(struct exchange *x, const struct page *p)
{
	struct rpc *r = rpc_of(x);

	mp_buf_reset(&r->after);
	mp_put_raw(&r->after, p->last.p, p->last.len);
	r->answer.failed |= r->after.failed;
	return rpc_count_answer(x);
}

static void
continue_range(struct exchange *x, const struct page *p, bool scans)
{
	/* Snapshot would end without an open call. */
	if (!x->handler->is_stream && !output_fits_share(x->conn) &&
	    !turn_take(&x->gateway->range_turns, &rpc_of(x)->turn))
		await_turn(x, scans);
	else if (pass_page(x, p))
		query_page(x, scans);
}

static bool
is_range_stream(const struct rpc *r)
{
	return r->method->response == &etcd_range_part;
}

static void
begin_part(struct rpc *r)
{
	r->id = pb_begin(&r->answer, RANGE_PART_RESPONSE);
}

/*
 * Send rpc.answer as a part.  Limit the time in which the client must read it,
 * because other calls can keep the connection from counting as stalled.
 */
static void
send_part(struct exchange *x)
{
	struct rpc *r = rpc_of(x);

	pb_end(&r->answer, r->id);
	if (deadline_renew(x, CONN_STALL_NS))
		rpc_send_answer(x);
}

/*
 * Send a page that is not the last one.  Only the first page can need a turn,
 * because each later page replaces one that the client has read.  No stream
 * holds a turn while it waits for its client.
 */
static void
continue_stream(struct exchange *x, const struct page *p)
{
	struct rpc *r = rpc_of(x);

	if (!x->is_started && !r->turn.is_held && !output_fits_share(x->conn)) {
		await_turn(x, false);
		return;
	}
	turn_leave(&r->turn);
	if (!pass_page(x, p))
		return;
	send_part(x);
	begin_part(r);
	etcd_range_stream_resume(x);
}

/* Append the header to the last part, send the part, and end the call. */
static void
end_stream(struct exchange *x, struct mp_buf *header)
{
	struct rpc *r = rpc_of(x);

	mp_put_raw(&r->answer, header->data, header->len);
	r->answer.failed |= header->failed;
	mp_buf_release(header);
	send_part(x);
	rpc_end(x, GRPC_OK, "");
}

static void
end_range(struct exchange *x, uint64_t total, bool more)
{
	struct rpc *r = rpc_of(x);
	struct mp_buf b;

	turn_leave(&r->turn);
	/* The caller of etcd_get_all() expects nothing but KeyValues. */
	if (r->on_all_keys == NULL || r->past_txn != NULL) {
		pb_put_u64(&r->answer, RANGED_MORE, more);
		pb_put_u64(&r->answer, RANGED_COUNT, total);
	}
	if (!rpc_count_answer(x))
		return;
	if (r->on_all_keys != NULL) {
		r->on_all_keys(x, r->revision);
		return;
	}
	rpc_begin(x, &b, r->now);
	if (is_range_stream(r))
		end_stream(x, &b);
	else
		rpc_reply_answer(x, &b);
}

/* Handle a page that raftd has filtered and sorted. */
static void
on_page(struct exchange *x, const struct client_reply *reply)
{
	struct pb_field f[RANGE_FIELDS];
	struct rpc *r = rpc_of(x);
	struct page p;

	if (reply->status != WIRE_OK) {
		handle_error(x, reply, false);
		return;
	}
	if (!read_page(x, reply, &p))
		return;
	etcd_range_fields(r->request, f);
	r->count += p.count;
	if (!p.more || r->count == f[RANGE_LIMIT].n)
		end_range(x, p.total, p.more);
	else if (f[RANGE_TARGET].n != SORT_KEY)
		begin_scan(x, false);
	else if (is_range_stream(r))
		continue_stream(x, &p);
	else
		continue_range(x, &p, false);
}

/*
 * Let the page of a slice say where the scan continues.  Return false if the
 * page lacks keys that the result may need.
 */
static bool
accept_slice(
    struct rpc *r, const struct pb_field f[RANGE_FIELDS], struct page *p)
{
	if (p->more && f[RANGE_TARGET].n == SORT_KEY)
		return true;
	if (p->more && p->count != f[RANGE_LIMIT].n)
		return false;
	r->has_more |= p->more;
	p->more = p->scanned.len > 0;
	p->last = p->scanned;
	return true;
}

/* Handle a page that the gateway must filter and sort. */
static void
on_scanned_page(struct exchange *x, const struct client_reply *reply)
{
	struct pb_field f[RANGE_FIELDS];
	struct rpc *r = rpc_of(x);
	size_t at = r->answer.len;
	uint64_t limit;
	struct page p;
	bool is_full;

	if (reply->status != WIRE_OK) {
		handle_error(x, reply, true);
		return;
	}
	if (!read_page(x, reply, &p))
		return;
	etcd_range_fields(r->request, f);
	if (r->is_sliced && !accept_slice(r, f, &p)) {
		begin_scan(x, false);
		return;
	}
	limit = f[RANGE_LIMIT].n;
	r->count += etcd_filter_kvs(&r->answer, at, f);
	is_full = limit != 0 && r->count > limit;
	if (!p.more || (is_full && f[RANGE_TARGET].n == SORT_KEY)) {
		etcd_sort_kvs(&r->answer, r->id, f, r->count,
		    is_full ? limit : r->count, f[RANGE_KEYS_ONLY].n != 0);
		end_range(x, p.total, is_full || r->has_more);
		return;
	}
	/* Discard keys that cannot be in the result, to save memory.  Keep one
	 * key more than the limit, so that is_full stays true. */
	if (is_full && r->count / 2 > limit) {
		etcd_sort_kvs(&r->answer, r->id, f, r->count, limit + 1, false);
		r->count = limit + 1;
	}
	continue_range(x, &p, true);
}

static void
query_page(struct exchange *x, bool scans)
{
	struct rpc *r = rpc_of(x);
	const bool is_sliced = scans && r->is_sliced;
	bool is_continued = r->after.len > 0, is_stale;
	struct pb_field f[RANGE_FIELDS];
	struct mp_buf b;
	uint64_t rev;

	etcd_range_fields(r->request, f);
	if (scans && f[RANGE_TARGET].n == SORT_VALUE)
		f[RANGE_KEYS_ONLY].n = 0;
	if (scans && !is_sliced) {
		f[RANGE_LIMIT].n = 0;
		etcd_range_unsort(f);
	} else if (f[RANGE_LIMIT].n != 0 && f[RANGE_TARGET].n == SORT_KEY)
		/* A scan needs one key more, to know that more exist. */
		f[RANGE_LIMIT].n = f[RANGE_LIMIT].n - r->count + scans;
	rev = r->revision != 0 ? r->revision : f[RANGE_REVISION].n;
	/* Never use a stale read in a transaction, because the client can
	 * request a revision that this server has not applied yet. */
	is_stale = f[RANGE_SERIALIZABLE].n != 0 && r->past_txn == NULL;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, "", 0);
	etcd_pack_range(
	    &b, f, (rev != 0) + is_continued + is_stale + is_sliced);
	if (rev != 0)
		mp_put_kv_u64(&b, "rev", rev);
	if (is_continued)
		mp_put_kv_bin(&b, "after", r->after.data, r->after.len);
	if (is_stale)
		mp_put_kv_str(&b, "read", "stale");
	if (is_sliced)
		mp_put_kv_bool(&b, "slice", true);
	x->handles_errors = true;
	rpc_call(x, "list", &b, CLIENT_READ, scans ? on_scanned_page : on_page);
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

static bool
has_filters(const struct pb_field f[RANGE_FIELDS])
{
	return (f[RANGE_MIN_MOD].n | f[RANGE_MAX_MOD].n |
		   f[RANGE_MIN_CREATE].n | f[RANGE_MAX_CREATE].n) != 0;
}

/* ---- single keys --------------------------------------------------------- */

/*
 * Return true if raftd's method `get` can serve a request, which is cheaper
 * than a list.  The two methods need different rights for the cluster's own
 * keys, and for the positions of readers, which contain an @.
 */
static bool
is_simple_get(const struct pb_field f[RANGE_FIELDS])
{
	const struct mp_span key = f[RANGE_KEY].bytes;

	return f[RANGE_END].bytes.len == 0 &&
	       (f[RANGE_REVISION].n | f[RANGE_KEYS_ONLY].n |
		   f[RANGE_COUNT_ONLY].n) == 0 &&
	       !has_filters(f) && !registry_is_ours(key) &&
	       memchr(key.p, '@', key.len) == NULL;
}

static void
on_get(struct exchange *x, const struct client_reply *reply)
{
	enum { REV, RECORD, KEYS };
	static const struct mp_span keys[KEYS] = {
	    [REV] = FIELD_KEY("rev"), [RECORD] = FIELD_KEY("record")};
	struct mp_cur v[KEYS];
	struct mp_buf b;
	uint64_t rev;
	int ret;

	if (map_fields(mp_cur_span(reply->result), keys, v, KEYS) < 0 ||
	    mp_read_u64(&v[REV], &rev) < 0 || mp_done(&v[RECORD])) {
		rpc_end_bad_reply(x);
		return;
	}
	rpc_begin(x, &b, rev);
	ret = rpc_put_record(&b, RANGED_KVS,
	    mp_span(v[RECORD].p, (size_t)(v[RECORD].end - v[RECORD].p)));
	pb_put_u64(&b, RANGED_COUNT, mp_peek(&v[RECORD]) != MP_NIL);
	rpc_reply_or_fail(x, &b, ret);
}

static void
send_simple_get(struct exchange *x, const struct pb_field f[RANGE_FIELDS])
{
	const bool is_stale = f[RANGE_SERIALIZABLE].n != 0;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, f[RANGE_KEY].bytes.p, f[RANGE_KEY].bytes.len);
	mp_put_map(&b, 1 + is_stale);
	mp_put_kv_bool(&b, "state", true);
	if (is_stale)
		mp_put_kv_str(&b, "read", "stale");
	rpc_call(x, "get", &b, CLIENT_READ, on_get);
}

/* ---- requests ------------------------------------------------------------ */

void
etcd_range(struct exchange *x, struct pb m)
{
	struct pb_field f[RANGE_FIELDS];

	pb_fields(m, f, RANGE_FIELDS);
	if (!check_key(x, f[RANGE_KEY].bytes))
		return;
	if (is_simple_get(f))
		send_simple_get(x, f);
	else
		query_page(x, false);
}

/* Refuse the same options as etcd, with its messages. */
static bool
check_stream_options(struct exchange *x, const struct pb_field f[RANGE_FIELDS])
{
	const uint64_t order = f[RANGE_ORDER].n, target = f[RANGE_TARGET].n;

	if (order > ORDER_DESCEND || target > SORT_VALUE)
		rpc_end(x, GRPC_INVALID_ARGUMENT,
		    "etcdserver: invalid sort option");
	else if (order == ORDER_DESCEND ||
		 (order == ORDER_ASCEND && target != SORT_KEY))
		rpc_end(x, GRPC_UNIMPLEMENTED,
		    "RangeStream does not support custom sort orders");
	else if (has_filters(f))
		rpc_end(x, GRPC_UNIMPLEMENTED,
		    "RangeStream does not support revision filters");
	else
		return true;
	return false;
}

void
etcd_range_stream(struct exchange *x, struct pb m)
{
	struct pb_field f[RANGE_FIELDS];

	pb_fields(m, f, RANGE_FIELDS);
	if (!check_key(x, f[RANGE_KEY].bytes) || !check_stream_options(x, f) ||
	    !deadline_enforce(x))
		return;
	begin_part(rpc_of(x));
	query_page(x, false);
}

void
etcd_range_stream_resume(struct exchange *x)
{
	if (!x->out_ended && x->reply == NULL &&
	    exchange_unsent(x) < EXCHANGE_OUT_HIGH)
		query_page(x, false);
}

void
etcd_read_range(struct exchange *x, struct pb request, uint64_t revision,
    void (*done)(struct exchange *, uint64_t rev))
{
	struct rpc *r = rpc_of(x);

	r->request = request;
	r->revision = revision;
	r->on_all_keys = done;
	r->id = r->answer.len;
	if (check_key(x, pb_bytes(request, RANGE_KEY)))
		restart_range(x, false);
}

void
etcd_get_all(struct exchange *x, void (*done)(struct exchange *, uint64_t rev))
{
	/* a RangeRequest from "\0" to "\0", which means all keys */
	static const uint8_t all[] = {
	    RANGE_KEY << 3 | 2, 1, 0, RANGE_END << 3 | 2, 1, 0};

	etcd_read_range(x, pb_of(mp_span(all, sizeof(all))), 0, done);
}
