/*
 * job_timers.h - the leases that end the claims and the delays of jobs.
 *
 * The lease of a claim outlives its `taken` key.  If a client deletes or
 * replaces that key, as an import does, the lease therefore still shows that an
 * attempt may be running.
 *
 * These leases are timers (store/lease.h), and the timer of a claim has the
 * `taken` key and the claim as its name.  Under the old rule no_timers, they
 * are leases of clients.  The ID of a claim's lease is then a hash of the key,
 * so any client can block a job by granting that ID.
 *
 * The functions that take a key expect the `taken` key of a job.
 */
#ifndef RAFTD_FSM_KV_JOBS_JOB_TIMERS_H
#define RAFTD_FSM_KV_JOBS_JOB_TIMERS_H

#include "raftd/fsm/kv/store/kvstore.h"

/* Return true if this many claims and delays can begin. */
bool job_timers_have_room(const struct fsm *, uint32_t count);
/* Create the lease for a delay, as lease_grant() does. */
struct lease *job_timers_delay(struct fsm *, uint64_t ms, bool *full);
/*
 * Create the lease for a claim, or return NULL if out of memory.  There must be
 * room, and job_timers_find() must have returned NULL.
 */
struct lease *job_timers_claim(
    struct fsm *, struct mp_span key, struct mp_span claim, uint64_t ttl);
/*
 * Return the lease of a job's last claim, even if its deadline has passed.
 * Return NULL if that lease has ended.
 */
struct lease *job_timers_find(const struct fsm *, struct mp_span key);
/*
 * Give the existing claims their timers when the old rule no_timers ends.
 * Delays keep their leases, because converting a million of them would stall
 * the server.  Return 0 or -ENOMEM.
 */
int job_timers_adopt(struct fsm *);

#endif
