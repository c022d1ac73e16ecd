/*
 * etcd_kv.c - writes of etcd clients: Put, DeleteRange, Compact.
 *
 * Each write is one atomic request to raftd.
 */
#include "raftd/gateway/etcd/etcd_kv.h"

#include <errno.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/wire/guard.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/map_fields.h"
#include "raftd/gateway_common/reply.h"

#define PUT_ROOM 64 /* size of a put request to raftd without key and value */
/* MessagePack objects of a call, in addition to the objects of its params */
#define CALL_OBJECTS (48 + 2 * GUARD_RANGES_MAX)

/* ---- convert the results ------------------------------------------------- */

int
etcd_unpack_put(struct mp_buf *b, struct mp_cur result)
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

int
etcd_unpack_delete(struct mp_buf *b, struct mp_cur result)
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
	return etcd_put_kvs(b, DELETED_PREV, prev, NULL) < 0 ? -EPROTO : 0;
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
	on_single_operation(x, r, etcd_unpack_put);
}

static void
on_delete(struct exchange *x, const struct client_reply *r)
{
	on_single_operation(x, r, etcd_unpack_delete);
}

/* ---- writes -------------------------------------------------------------- */

bool
etcd_begin_write(struct exchange *x, struct pb request)
{
	const struct gateway *g = x->gateway;

	if (g->request_max != 0 && request.p != NULL &&
	    (size_t)(request.end - request.p) > g->request_max) {
		rpc_end(x, GRPC_INVALID_ARGUMENT,
		    "etcdserver: request is too large");
		return false;
	}
	if (!g->is_empty)
		return true;
	etcd_await_first_revision(x);
	return false;
}

/*
 * Return true if the params contain more objects than raftd accepts.  raftd
 * would close the connection, which also carries the calls of other clients.
 */
static bool
has_too_many_objects(const struct mp_buf *b)
{
	const uint32_t objects_max = MP_OBJECTS_MAX - CALL_OBJECTS;
	struct mp_scan scan;
	size_t len;

	if (b->failed || b->len <= objects_max)
		return false;
	mp_scan_init(&scan, b->len, objects_max);
	return mp_scan_feed(&scan, b->data, b->len, &len) < 0;
}

void
etcd_send_txn(struct exchange *x, struct mp_buf *b, enum etcd_txn_kind kind,
    const char *why, exchange_reply_cb *cb)
{
	mp_put_map(b, kind == ETCD_TXN_STALE);
	if (kind == ETCD_TXN_STALE)
		mp_put_kv_str(b, "read", "stale");
	if (why == NULL && has_too_many_objects(b))
		why = ETCD_TOO_MANY_OPS;
	if (why != NULL) {
		mp_buf_release(b);
		rpc_end(x, GRPC_INVALID_ARGUMENT, why);
		return;
	}
	if (kind == ETCD_TXN_WRITES)
		rpc_call(x, "txn", b, CLIENT_SESSION, cb);
	else
		rpc_call(x, "txn.read", b, CLIENT_READ, cb);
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

	if (!etcd_begin_write(x, m))
		return;
	pb_fields(m, f, PUT_FIELDS);
	if (is_simple_put(f)) {
		send_simple_put(x, f);
		return;
	}
	etcd_begin_txn(&b, 1);
	etcd_send_txn(x, &b, ETCD_TXN_WRITES, etcd_pack_put(&b, f), on_put);
}

void
etcd_delete(struct exchange *x, struct pb m)
{
	struct mp_buf b;

	if (!etcd_begin_write(x, m))
		return;
	etcd_begin_txn(&b, 1);
	etcd_send_txn(
	    x, &b, ETCD_TXN_WRITES, etcd_pack_delete(&b, m), on_delete);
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
	return r->status == WIRE_COMPACTED &&
	       r->error->reason == WIRE_REASON_UNCOMPACTED &&
	       pb_u64(rpc_of(x)->request, COMPACT_REVISION) == 0;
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
