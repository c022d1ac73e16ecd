/*
 * kv.h - the key-value store.
 *
 * Keys are byte strings of 1..WIRE_KEY_LEN_MAX bytes, sorted as by memcmp(3).
 * Values are bytes.  Each change gets the next revision.  A record has the
 * revision that created it (create_rev) and the revision that last changed it
 * (mod_rev).  Its version is 1 after the creation, and grows with each change.
 *
 * The store also keeps old versions of the keys, called the history.  By
 * default, the history has up to KV_HISTORY_REVS_MAX revisions and
 * KV_HISTORY_BYTES_MAX bytes.  kvstore_set_history() can raise these limits.
 * The history always includes all versions that the last entry replaced.
 *
 * A client can therefore read many pages of a list at the revision of the first
 * page.  A query for a revision that is older than the history returns
 * WIRE_COMPACTED.
 *
 * Parameters of the type bytes can also be strings.  The map of options can be
 * omitted.  An option that is nil is ignored, but the server refuses a nil
 * condition (if_...).  An unknown option causes WIRE_USAGE, because a write
 * with a misspelt condition would otherwise be unconditional.  The host handles
 * the options "read", "max_stale" and "group".  This module ignores them.
 *
 * Methods:
 *
 *   put [key, value, {if_absent: bool, if_rev: n, if_value: bytes,
 *	if_changed: bool, append: bool, prev: bool, lease: n | ttl: ms,
 *	if_lock: name, if_token: n}]
 *	-> {"rev", "group", "duplicate": false, "succeeded": bool,
 *	    "prev": record|nil}
 *	All conditions must be true.  If `if_rev` is 0, the key must not exist.
 *	If a condition is false, nothing changes and "succeeded" is false.
 *	"rev" is then the current revision, and "prev" the current record.
 *	Otherwise "prev" is the replaced record, if the client set the option
 *	`prev`.  With `if_changed`, a put of the value that the key already has
 *	succeeds and changes nothing.
 *   delete [key | [key, ...], {if_rev: n, prev: bool, if_lock, if_token}]
 *	-> as put, and "deleted": count.  All keys are deleted in one revision.
 *	`if_rev` and `prev` require a single key.  If none of the keys exists,
 *	"succeeded" is true and "deleted" is 0.
 *   incr [key, n, {if_rev: n, if_lock, if_token}]
 *	-> as put, and "value": the new number
 *   append [topic, [value, ...], {ttl: ms, if_lock: name, if_token: n}]
 *	-> as put.  Each value becomes a record with the new key TOPIC/ID.  All
 *	records have the same revision.  The ID consists of "rev" (16 digits),
 *	'-', and a zero-based counter (4 digits).  IDs always grow, even if
 *	earlier records were deleted or imported (entry_ids.h).  If "rev" must
 *	exceed the revision for this, "mod_rev" has the revision.
 *   get [key, {rev: n, state: bool}]
 *	-> record or nil; with `state`: {"rev", "group", "time", "record"}
 *   list [prefix, {from: key, to: key, after: key, limit: n, reverse: bool,
 *	rev: n, keys_only: bool, count: bool, sort: name, min_mod_rev: n,
 *	max_mod_rev: n, min_create_rev: n, max_create_rev: n}]
 *	-> {"rev", "current_rev", "group", "more": bool, "count": n,
 *	    "total": n, "records": [record...]}
 *	Return a page of at most `limit` records and about WIRE_LIST_BYTES_MAX
 *	bytes.  `limit` is 1..WIRE_LIST_LIMIT_MAX and defaults to the maximum.
 *	For the next page, set `after` to the last key of this page, and `rev`
 *	to the "rev" of this reply.  `from` is inclusive, and `to` is
 *	exclusive.  The list begins with the first key that follows `after` in
 *	the direction of the list.
 *	count: return only the total number of matching records.
 *	keys_only: return nil as the values.
 *   record: {"key": bin, "value": bin, "create_rev", "mod_rev", "version",
 *	"lease": n or 0, "group"}
 */
#ifndef RAFTD_FSM_KV_KV_H
#define RAFTD_FSM_KV_KV_H

#include "raftd/fsm/fsm.h"

#define KV_HISTORY_REVS_MAX 65536
#define KV_HISTORY_BYTES_MAX (16u * 1024 * 1024)
#define KV_DELETE_KEYS_MAX 1024	  /* maximum number of keys per delete */
#define KV_APPEND_VALUES_MAX 1024 /* maximum number of values per append */
#define KV_ENTRY_ID_LEN 21	  /* length of "RRRRRRRRRRRRRRRR-NNNN" */
#define KV_TOPIC_LEN_MAX (WIRE_KEY_LEN_MAX - 1 - KV_ENTRY_ID_LEN)

extern const struct fsm_ops kv_ops;

/*
 * Return the name of method i, and set *level to the feature level that the
 * method needs.  Return NULL if i is after the last method.
 */
const char *kv_method_name(size_t i, uint32_t *level);

/* Statistics of a store, for tests and benchmarks. */
struct kv_stat {
	/* number of live keys; size of these keys and their values */
	uint64_t keys, bytes;
	uint64_t history_revs, history_bytes;
	uint64_t time; /* replicated time in ms */
};
void kv_stat(const struct fsm *, struct kv_stat *);

#endif
