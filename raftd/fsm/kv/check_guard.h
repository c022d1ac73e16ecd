/*
 * check_guard.h - check the guard of a request (raftctl/lib/wire/guard.h)
 * against the state of the store.
 */
#ifndef RAFTD_FSM_KV_CHECK_GUARD_H
#define RAFTD_FSM_KV_CHECK_GUARD_H

#include "raftctl/lib/wire/guard.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/kv/touches.h"

/* Return WIRE_CONDITION if the table of users has changed, or WIRE_OK. */
enum wire_status check_guard_auth(
    const struct fsm *, const struct guard *, struct wire_error *);

/*
 * Check the leases that a request reports against the guard in its arguments.
 * Return WIRE_OK, WIRE_DENIED, or WIRE_BUSY for a partial guard.  The state
 * does not change.
 */
enum wire_status check_guard_leases(
    struct fsm *, const struct kv_args *, touches_fn *, struct wire_error *);

#endif
