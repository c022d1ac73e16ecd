/*
 * touches.h - report what the methods of the store touch (raftd/fsm/report.h).
 *
 * Each function takes arguments that were parsed without an error.
 */
#ifndef RAFTD_FSM_KV_TOUCHES_H
#define RAFTD_FSM_KV_TOUCHES_H

#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/report.h"

typedef void touches_fn(const struct kv_args *, const struct fsm_report *);

touches_fn touches_put, touches_delete, touches_incr, touches_append,
    touches_txn, touches_get;
/* Read the keys or locks with a prefix, within the options from and to. */
touches_fn touches_range;
touches_fn touches_watch;
touches_fn touches_renewal; /* of one lease or of several */
touches_fn touches_lease;   /* show or revoke a lease */
touches_fn touches_lock, touches_unlock, touches_lock_wait;
touches_fn touches_queue; /* change the keys of a job queue */
/* For a method that names nothing.  The right in its row protects it. */
touches_fn touches_nothing;

#endif
