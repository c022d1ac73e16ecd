/*
 * level.h - change the feature level of the store, and with it the old rules
 * that apply (raftd/fsm/old_rules.h).
 */
#ifndef RAFTD_FSM_KV_STORE_LEVEL_H
#define RAFTD_FSM_KV_STORE_LEVEL_H

#include "raftd/fsm/kv/store/kvstore.h"

/*
 * Set the rules of a state.  The level in the rules must be one that this
 * program supports.
 */
void level_enter(struct fsm *, struct fsm_rules);
/*
 * Apply the entry FSM_RULES.  Return WIRE_BUG if the level in the entry is too
 * high for this release.
 */
enum wire_status level_apply(
    struct fsm *, struct mp_span params, struct wire_error *err);

struct kv_args;
/* Apply the command streams.upgrade, which earlier releases have logged. */
enum wire_status level_upgrade_streams(struct fsm *, const struct kv_args *,
    struct mp_buf *reply, struct wire_error *);

#endif
