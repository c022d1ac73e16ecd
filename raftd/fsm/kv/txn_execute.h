/*
 * txn_execute.h - execute a transaction that has passed all checks of txn.c.
 *
 * A transaction can pause while it deletes a range, and while it deletes the
 * remaining keys of jobs, see paused_entry.h.
 */
#ifndef RAFTD_FSM_KV_TXN_EXECUTE_H
#define RAFTD_FSM_KV_TXN_EXECUTE_H

#include "raftd/fsm/kv/args/txnargs.h"
#include "raftd/fsm/kv/store/kvstore.h"

#define TXN_RANGE_BYTES_MAX (4u * WIRE_LIST_BYTES_MAX)

struct txn_plan {
	struct txn_choice *choice;
	uint64_t rev; /* of all changes */
	bool pauses;
};

/*
 * Execute a->txn, and return 0 or -ENOMEM.  If the plan pauses, only create
 * f->paused and return 1.  The results then go to f->paused->reply.
 */
int txn_execute(struct fsm *, const struct kv_args *a, const struct txn_plan *,
    struct mp_buf *reply);
/* Do the next step of f->paused.  Return 1 if more follow, 0 or -ENOMEM. */
int txn_continue(struct fsm *);

#endif
