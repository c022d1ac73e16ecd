/*
 * lock_methods.h - methods for leases and locks.
 *
 *	lease.grant [ms, {lease}]
 *				-> lease; CONDITION if a lease with the chosen
 *				    ID exists
 *	lease.renew [id]	-> lease, or ABSENT; see also lease_batch.h
 *	lease.revoke [id]	-> {"rev", "group", "duplicate", "lease",
 *				    "deleted": keys}, or ABSENT
 *	lease.show [id]		-> lease with "keys", or ABSENT
 *	lease.list [id, {limit}]
 *		-> {"rev", "group", "time", "more", "leases": [...]}, the
 *		leases with higher IDs, without the timers
 *	lock [name, {lease | ttl, slots | shared, queue, holder, host, pid}]
 *		-> {"rev", "group", "duplicate", "lease", "ttl_ms",
 *		    "held", "waiting", "token", "order", "position",
 *		    "changed"}
 *		If this lease already holds the lock or waits for it, return
 *		its existing place.  If `queue` is false, do not wait for the
 *		lock.  With `ttl`, create a lease that ends together with the
 *		place.
 *	unlock [name, {lease}]	-> {..., "succeeded": bool}
 *	lock.list [prefix, {after, limit, from_token}]
 *		-> {"rev", "group", "more", "locks": [holder...]}; without
 *		`from_token`, all holders of a lock are in the same page
 *	lock.wait [name, {lease, order, changed, since, wait}]
 *		With `lease`: return when the lease holds the lock, or when the
 *		lease has lost its place.  `order` is the number of that place.
 *		With `changed`: return when the change number of the lock
 *		differs from `changed`.
 *		With `since`: return the turns after this change number.  A
 *		turn records that the lock got a new holder or became free.
 *		The status is COMPACTED if the server no longer has the turns.
 *		-> {"rev", "group", "held", "waiting", "token", "order",
 *		    "position", "changed", "holders": [holder...],
 *		    "since": for the next call,
 *		    "turns": [holder with "changed"...],
 *		    "more": holders or turns were omitted}
 *
 *	lease: {"rev", "group", "duplicate", "lease", "ttl_ms",
 *		"remaining_ms"}
 *	holder: {"name", "token", "lease", "holder", "host", "pid", "slots",
 *		"age_ms", "ttl_ms", "remaining_ms", "waiters"}
 */
#ifndef RAFTD_FSM_KV_LOCKS_LOCK_METHODS_H
#define RAFTD_FSM_KV_LOCKS_LOCK_METHODS_H

#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/kv/store/kvstore.h"

kv_apply_fn lockmethods_lease; /* lease.grant and lease.renew */
kv_apply_fn lockmethods_revoke, lockmethods_lock, lockmethods_unlock;
kv_query_fn lockmethods_show, lockmethods_list_leases, lockmethods_list_locks;
enum wire_status lockmethods_wait(const struct fsm *, struct mp_span params,
    bool now, struct mp_buf *reply, struct wire_error *);
enum wire_status lockmethods_shorten_wait(const struct fsm *,
    struct mp_span params, struct mp_buf *reply, struct wire_error *);
uint64_t lockmethods_wait_subject(const struct fsm *, struct mp_span params);
/* see fsm_key_ops.visit_client_lease */
int lockmethods_visit_lease(const struct fsm *, uint64_t lease,
    bool (*visit)(void *ctx, struct mp_span name), void *ctx);
/* see fsm_key_ops.grants_left */
uint32_t lockmethods_grants_left(const struct fsm *, uint32_t *reserve);
/* Return a fingerprint of the command, see session.h. */
uint64_t lockmethods_fingerprint(const struct kv_args *);

/* Set the error for too many leases, and return its status. */
enum wire_status lockmethods_leases_full(
    const struct fsm *, enum lease_purpose, struct wire_error *);
/*
 * Find the lease to which a key will be attached.  `cur` is the current record
 * of the key, or NULL.  Return WIRE_ABSENT if there is no such lease, or
 * WIRE_BUSY if the lease has too many keys.
 */
enum wire_status lockmethods_find_lease(const struct fsm *, uint64_t id,
    const struct record *cur, struct lease **, struct wire_error *);

#endif
