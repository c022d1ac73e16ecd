/*
 * txn.h - transactions: compare keys, then execute one of two lists.
 *
 *	{"if": [{"key": k, "op": "="|"!="|"<"|">", and any of
 *		"rev": n, "create_rev": n, "version": n, "lease": n,
 *		"value": bytes, "exists": bool}
 *	  or {"lock": name, "token": n, "op": "="|"!="}, ...],
 *	 "then": [operation, ...], "else": [operation, ...]}
 *
 * If all comparisons are true, `then` is executed, otherwise `else`.  The
 * default of "op" is "=".  If a key does not exist, its revisions, version and
 * lease are 0.  For the value of a missing key, "!=" is always true, and "=",
 * "<" and ">" are always false.
 *
 * Instead of a key, a comparison can have a range, given by one or more of
 * "prefix", "from" and "to".  The comparison must then be true for each
 * existing key in the range.  An empty range is treated as a missing key.
 *
 * An operation is a map with one pair:
 *	{"put": {"key", "value", "append": bool, "lease": n or "ttl": ms,
 *		"keep_value", "keep_lease", "prev": bool}}
 *			-> record without value, and "prev": record|nil
 *	{"del": {"key" or a range, "prev": bool}}
 *			-> {"deleted": n}, and "prev": [record, ...]
 *	{"get": {"key"}}	-> record or nil
 *	{"range": {"prefix", "from", "to", "limit", and options of list}}
 *			-> {"records": [...], "more": bool, "total": n}
 *	{"txn": {"if", "then", "else"}}
 *			-> {"succeeded": bool, "results": [...]}
 *
 * Operations see the changes of earlier operations in their list.  All
 * comparisons, including those of nested transactions, see the state before the
 * transaction.  All changes get the same revision.  Therefore a key can be put
 * only once, and a key that is put cannot also be deleted.  All possible
 * failures are checked before the first change, so a transaction is executed
 * completely or not at all.
 *
 * In total, the ranges of a transaction return at most WIRE_LIST_LIMIT_MAX
 * records and about TXN_RANGE_BYTES_MAX bytes.  If these limits truncate the
 * result of a range, "more" is true, even if the result contains no records.
 */
#ifndef RAFTD_FSM_KV_TXN_H
#define RAFTD_FSM_KV_TXN_H

#include "raftd/fsm/kv/args/txnargs.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/kv/txn_execute.h"

/*
 * Maximum number of keys that the ranges of a transaction may delete.  Later
 * entries wait for the deletion, which can take some seconds at this size.
 */
#define TXN_DELETE_MAX (1u << 21)
/*
 * The maximum for a transaction that changes the cluster's own keys.  Such a
 * transaction is never paused, because the host reads these keys at any time.
 */
#define TXN_DELETE_UNPAUSED_MAX 65536
/*
 * A comparison of a range scans each key, and so does a range with a filter or
 * a sort order.  All such ranges can have this many keys together.  The scan
 * takes about 300 ms, which is less than the default election timeout.
 *
 * Each TXN_SCAN_BYTES bytes that are compared or copied count as another key.
 * So does each holder of a lock that is compared.
 */
#define TXN_SCAN_MAX (1u << 21)
#define TXN_SCAN_BYTES 256u

/*
 * Execute a transaction that txn_parser accepted.  Append the results to
 * `reply`.  Once `reply` contains a->reply_max bytes, append nil for each
 * remaining result.  This limit saves time if the reply will only be stored in
 * a session, because a session shortens long replies anyway.  If `reply` is
 * NULL, no results are produced.
 *
 * If a->may_pause is set and the transaction deletes many keys, only check it,
 * create f->paused, and return WIRE_NOT_APPLIED.
 */
enum wire_status txn_apply(struct fsm *, const struct kv_args *a,
    struct mp_buf *reply, struct wire_error *);

#endif
