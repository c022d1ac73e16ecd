/*
 * erase_history.h - remove deleted data from the state itself.
 *
 * A snapshot has only live records, but two other parts of it can contain
 * deleted data: the replies that sessions store for retries, and the names of
 * the keys that the last revision has deleted.  The command also empties the
 * summary of deletions, whose short hashes could support a guess of a name.
 */
#ifndef RAFTD_FSM_KV_STORE_ERASE_HISTORY_H
#define RAFTD_FSM_KV_STORE_ERASE_HISTORY_H

#include "raftd/fsm/fsm.h"

struct kv_args;

/* Apply the command history.erase. */
enum wire_status erase_history(struct fsm *, const struct kv_args *,
    struct mp_buf *reply, struct wire_error *);
/* Let idle sessions expire at a tick. */
void erase_history_tick(struct fsm *);
/* Implement fsm_key_ops.has_expiring_replies. */
bool erase_history_has_replies(const struct fsm *);

#endif
