/*
 * dispatch.h - accept requests, pass them to the leader, and answer them.
 */
#ifndef RAFTD_HOST_DISPATCH_DISPATCH_H
#define RAFTD_HOST_DISPATCH_DISPATCH_H

#include "raftd/host/base/base.h"

/*
 * Return how long a turn may apply entries, or serve reads.  A count is not
 * enough, because one request may take as long as thousands of others.  A
 * leader that takes too long loses its leadership.
 */
static inline uint64_t
dispatch_budget_ns(const struct host *h)
{
	return h->opt.heartbeat_ns / 4;
}

/* dispatch.c */
/*
 * Process a new request.  The caller must have set the request's fields
 * `method` and `params` to point into `call`.  A valid guard can follow them.
 */
void dispatch_call(struct host *, struct request *, struct mp_span call);
/*
 * Cancel a request of a client if the server has not begun to work on it.  The
 * client then gets an answer immediately.
 */
void dispatch_cancel(struct host *, uint64_t client, struct mp_span params);
/*
 * Enforce the option `max_stale` of a read that is READY.  If the state is too
 * old for it, make it a linearizable read that is WAITING, and return false.
 */
bool dispatch_check_age(struct host *, struct request *);
void dispatch_turn(struct host *);
void dispatch_check_timeouts(struct host *);
void dispatch_peer_lost(struct host *, uint64_t peer);
/*
 * Handle the requests that were forwarded to `peer`.  Call this if the peer is
 * still running but its answers may have been lost.  Requests that are safe to
 * repeat are sent again.  Writes that are not safe to repeat fail if no answer
 * arrives within an election timeout.
 */
void dispatch_answers_lost(struct host *, uint64_t peer);
/*
 * Return the approximate arrival time of the current input.  The time is
 * approximate because the clock is read only once per turn.
 */
uint64_t dispatch_input_ns(struct host *);
void dispatch_handle_answer(
    struct host *, const struct answer *, uint64_t peer);

/* apply.c */
/*
 * Apply committed entries.  Return 1 if there are more, 0 if all are applied,
 * or <0 if applying fails.
 */
int apply_committed(struct host *);
/* Return true if the entry stores access rules. */
bool apply_sets_rules(const struct record *);
/*
 * Apply one entry during replay, unless it removes the group.  No request is
 * waiting for the result.
 */
int apply_entry(struct host *, const struct record *);
/*
 * Answer each long poll if the change that it waits for has happened.  If
 * `late` is true, also answer the polls that have timed out.  Return true if
 * the check of a poll is unfinished and continues in the next turn.
 */
bool apply_polls(struct host *, bool late);

/* serve_reads.c */
/*
 * Answer the reads that are ready.  Return true if a read is unfinished and
 * continues in the next turn.
 */
bool apply_reads(struct host *);
/* Give the state machine its limit and the time for the next queries. */
void reads_prepare(struct host *);

#endif
