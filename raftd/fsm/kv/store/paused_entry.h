/*
 * paused_entry.h - an entry that is applied in several steps.
 *
 * Deleting a million keys takes longer than an election timeout.  The store
 * therefore pauses such an entry after each PAUSED_STEP_KEYS keys, and the host
 * continues it in its next turn (fsm_command.may_pause).  The steps are not
 * replicated: the state and the result are the same as without them.
 *
 * Invariant: between two steps, the revision, the digest and the history are
 * those before the entry.  The tree, the leases and the locks already have some
 * of its changes, so the host runs no query, and no image can begin.
 */
#ifndef RAFTD_FSM_KV_STORE_PAUSED_ENTRY_H
#define RAFTD_FSM_KV_STORE_PAUSED_ENTRY_H

#include "raftd/fsm/fsm.h"

#define PAUSED_STEP_KEYS 4096 /* 1 to 15 ms, depending on leases and images */

/* The members of struct fsm by which the host notices a change. */
struct change_marks {
	uint64_t rev, weight, last_deleted;
};

/* The state before an entry. */
struct entry_start {
	struct change_marks marks;
	struct fsm_digest digest;
};

struct txn_steps; /* see txn_execute.c */

struct paused_entry {
	struct entry_start start;
	struct change_marks hidden; /* as the last step has left them */
	struct mp_buf reply;
	struct txn_steps *txn; /* one block from malloc(3) */
};

struct change_marks paused_get_marks(const struct fsm *);
/* Hide the changes of f->paused after a step, and show them before the next. */
void paused_hide_changes(struct fsm *);
void paused_show_changes(struct fsm *);
bool paused_is_active(const struct fsm *);
/* Free f->paused, if there is one. */
void paused_end(struct fsm *);

#endif
