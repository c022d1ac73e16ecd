/*
 * lease_batch.h - renew many leases with one log entry.
 *
 *	lease.renew [[id, ...]]
 *		-> {"rev", "group", "duplicate", "ttl_ms": [ms, ...]}
 *
 * The result has one time to live for each ID, in the same order.  The time is
 * 0 if the lease does not exist.
 */
#ifndef RAFTD_FSM_KV_LOCKS_LEASE_BATCH_H
#define RAFTD_FSM_KV_LOCKS_LEASE_BATCH_H

#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/kv/store/kvstore.h"

/* Renew the leases.  `reply` can be NULL. */
enum wire_status lease_batch_apply(
    struct fsm *, const struct kv_args *, struct mp_buf *reply);

#endif
