/*
 * state_size.h - the memory size of the state and of its parts, and the
 * commands that enlarge it.
 *
 * Only the leader checks the size limit of the store, and it does so before a
 * command enters the log (raftd/host/disk/store_limit.c).  Every server applies
 * all commands in the log, even if they exceed the limit configured on that
 * server.
 */
#ifndef RAFTD_FSM_KV_STATE_SIZE_H
#define RAFTD_FSM_KV_STATE_SIZE_H

#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/kv/store/kvstore.h"

/*
 * Return the size of all keys, values and leases, with a fixed overhead for
 * each.  History, sessions and locks are not included, because they have their
 * own limits.  A delete therefore frees space immediately.
 */
uint64_t quota_used(const struct fsm *);
/*
 * Answer the method keys.usage: divide that size among the levels below a
 * prefix, see raftrpc(5).  One call scans a limited number of keys.
 */
kv_query_fn quota_usage;
/*
 * Return true if a valid command can add keys or leases, or make values longer.
 * Most commands need no such function, because their report shows it.  Locks do
 * not count, because a job that deletes keys to free space may need a lock.
 */
bool quota_txn_grows(const struct kv_args *);
bool quota_always_grows(const struct kv_args *);
/* see fsm_ops.ids_left */
uint32_t quota_ids_left(const struct fsm *, struct mp_span id);

#endif
