/*
 * etcd_kv.h - functions that the files of etcd's service KV share.
 *
 *	etcd_kv.c	Put, DeleteRange, Compact
 *	etcd_range.c	Range, RangeStream
 *	etcd_txn.c	Txn
 *	etcd_pack.c	convert requests to raftd's format
 *	txn_duplicates.c  find keys that nested transactions can write twice
 *	etcd_sort.c	filter and sort ranges that are too large for raftd
 */
#ifndef RAFTD_GATEWAY_ETCD_ETCD_KV_H
#define RAFTD_GATEWAY_ETCD_ETCD_KV_H

#include "raftd/gateway/etcd/etcd_methods.h"

#define RANGE_FIELDS (RANGE_MAX_CREATE + 1) /* array size for pb_fields() */
#define PUT_FIELDS (PUT_KEEP_LEASE + 1)
/* maximum number of attempts to read a range if compactions interrupt it */
#define RANGE_TRIES 10
/* maximum number of nested transactions, including the outermost one */
#define TXN_LEVELS_MAX 4
#define ETCD_DUPLICATE_KEY "etcdserver: duplicate key given in txn request"
#define ETCD_TOO_MANY_OPS "etcdserver: too many operations in txn request"

/* ---- etcd_pack.c --------------------------------------------------------- */

/*
 * The keys in [from, to).  If is_single is true, the range contains only the
 * key `from`.  If has_to is false, the range has no upper bound.
 */
struct etcd_keys {
	struct mp_span from, to;
	bool is_single, has_to;
};

struct etcd_keys etcd_keys_of(struct mp_span key, struct mp_span end);
bool etcd_keys_overlap(const struct etcd_keys *, const struct etcd_keys *);

/*
 * Read the fields of a range request, and normalize them.  A negative limit
 * means no limit, and a negative revision means the current revision.  In the
 * revision filters, a negative minimum matches all keys, and a negative maximum
 * matches none.  A count ignores the filters and the sort order.
 */
void etcd_range_fields(struct pb, struct pb_field f[RANGE_FIELDS]);
/* Remove the filters and the sort target from the fields of a range request. */
void etcd_range_unsort(struct pb_field f[RANGE_FIELDS]);
/*
 * Begin a map with the bounds and options of a range, for raftd's method `list`
 * or its operation `range`.  The caller appends `more_pairs` further pairs.
 */
void etcd_pack_range(struct mp_buf *, const struct pb_field f[RANGE_FIELDS],
    uint32_t more_pairs);

/* Return the kind of a RequestOp (OP_*) and set *request, or return 0. */
uint32_t etcd_operation(struct pb op, struct pb *request);
/*
 * Convert a request to an operation or a transaction of raftd.  Return NULL, or
 * an error message if the request is invalid.  `ops_max` limits the length of
 * each list of a transaction.
 */
const char *etcd_pack_put(struct mp_buf *, const struct pb_field f[PUT_FIELDS]);
const char *etcd_pack_delete(struct mp_buf *, struct pb);
const char *etcd_pack_txn(struct mp_buf *, struct pb, uint32_t ops_max);

/* ---- txn_duplicates.c ---------------------------------------------------- */

/*
 * Check all branches of a transaction that etcd_pack_txn() has accepted.
 * Return 0, -ENOMEM, or -EEXIST if nesting lets a branch write a key twice.
 */
int etcd_check_duplicates(struct pb txn);

/* ---- etcd_sort.c --------------------------------------------------------- */

/*
 * These functions change the KeyValues of a RangeResponse, which fill the
 * buffer from offset `at` to its end.  `f` contains the fields of the request.
 */

/* Remove the KeyValues that fail a filter.  Return the number of the others. */
uint64_t etcd_filter_kvs(
    struct mp_buf *, size_t at, const struct pb_field f[RANGE_FIELDS]);
/*
 * Sort `count` KeyValues, and keep the first `keep` of them.  If `keys_only` is
 * set, remove their values.  Set the buffer's flag `failed` if out of memory.
 */
void etcd_sort_kvs(struct mp_buf *, size_t at,
    const struct pb_field f[RANGE_FIELDS], uint64_t count, uint64_t keep,
    bool keys_only);

/* ---- etcd_range.c -------------------------------------------------------- */

/*
 * Append a list of records from raftd as repeated fields.  Return the number of
 * records or -EPROTO.  Set *last to the key of the last record, unless `last`
 * is NULL.
 */
int etcd_put_kvs(
    struct mp_buf *, uint32_t number, struct mp_cur list, struct mp_span *last);
/*
 * Read a range of a transaction at a revision above 0.  Append a RangeResponse
 * without a header to rpc.answer, and call done().  If raftd returns an error,
 * call etcd_txn_read_failed() instead.
 */
void etcd_read_range(struct exchange *, struct pb request, uint64_t revision,
    void (*done)(struct exchange *, uint64_t revision));

/* ---- etcd_txn.c ---------------------------------------------------------- */

enum etcd_txn_kind { ETCD_TXN_WRITES, ETCD_TXN_READS, ETCD_TXN_STALE };

/* A transaction is stale if it has ranges, all of which are serializable. */
enum etcd_txn_kind etcd_txn_kind(struct pb txn);
void etcd_txn_read_failed(struct exchange *, const struct wire_error *);

/* ---- etcd_kv.c ----------------------------------------------------------- */

/*
 * Prepare a write.  Return false if the caller must not continue: the request
 * was refused as too large, or its method will be called again later.
 */
bool etcd_begin_write(struct exchange *, struct pb request);
/*
 * Send a transaction to raftd and release `params`.  If `why` is not NULL, end
 * the call with this error message instead.
 */
void etcd_send_txn(struct exchange *, struct mp_buf *params, enum etcd_txn_kind,
    const char *why, exchange_reply_cb *);
/* Append a response without its header.  Return 0 or -EPROTO. */
int etcd_unpack_put(struct mp_buf *, struct mp_cur result);
int etcd_unpack_delete(struct mp_buf *, struct mp_cur result);

/* ---- etcd_cluster.c ------------------------------------------------------ */

/*
 * Raise the revision of an empty store to 1, and then call the client's method
 * again.  An error ends the call.
 */
void etcd_await_first_revision(struct exchange *);

#endif
