/*
 * check_guard.h - check the guard of a request (raftctl/lib/wire/guard.h)
 * against the state of the store.
 */
#ifndef RAFTD_FSM_KV_CHECK_GUARD_H
#define RAFTD_FSM_KV_CHECK_GUARD_H

#include "raftctl/lib/wire/guard.h"
#include "raftd/fsm/kv/store/kvstore.h"

/* Return WIRE_CONDITION if the table of users has changed, or WIRE_OK. */
enum wire_status check_guard_auth(
    const struct fsm *, const struct guard *, struct wire_error *);

#endif
