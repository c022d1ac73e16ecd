/*
 * quiet_days.h - weeks without writes at the end of a run.
 *
 * One client stores something of each kind that expires.  Weeks then pass,
 * while servers stop and crash.  Nothing may expire early, everything must
 * expire in time, and deleted data must leave the files of each replica.
 * At last the client orders an erasure, which no replica may confirm too early.
 *
 * Heartbeats for weeks would take hours.  The time therefore passes in lapses,
 * which advance the wall clocks and the replicated time of the running servers,
 * but not the timers.  The other clients, the faults and the models have ended.
 * The checks of Raft and of the digests continue.
 */
#ifndef TESTS_SIM_QUIET_DAYS_H
#define TESTS_SIM_QUIET_DAYS_H

#include "tests/sim/sim.h"

#define QUIET_DAY_MS UINT64_C(86400000)
#define QUIET_DAYS 19 /* a retention of three days, and its cleaning */

void quiet_run(struct sim *);
/* Return true if an event still happens in PHASE_QUIET. */
bool quiet_allows(const struct event *);
void quiet_reply(struct sim *, const struct piece *, unsigned count);

#endif
