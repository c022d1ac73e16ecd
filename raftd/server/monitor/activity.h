/*
 * activity.h - requests, disk syncs and leaders of the last hour, for the
 * status page.
 *
 * The hour is a ring of slots.  The caller passes in the running totals, and
 * each slot stores how much they grew.  This module reads no clock and
 * allocates no memory.  A zeroed struct activity is empty.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_MONITOR_ACTIVITY_H
#define RAFTD_SERVER_MONITOR_ACTIVITY_H

#include <stdbool.h>
#include <stdint.h>

#define ACTIVITY_SAMPLE_NS 1000000000ull
#define ACTIVITY_SLOT_NS (10 * ACTIVITY_SAMPLE_NS)
#define ACTIVITY_SLOTS 360

enum activity_total {
	ACTIVITY_WRITES, /* writes that did not fail */
	ACTIVITY_READS,	 /* reads that did not fail */
	ACTIVITY_FAILED, /* reads and writes that failed */
	ACTIVITY_SYNCS,
	ACTIVITY_SYNC_NS,
	ACTIVITY_TOTALS
};

struct activity_slot {
	uint64_t grown[ACTIVITY_TOTALS];
	uint64_t leaderless_ns;
};

struct activity {
	uint64_t start_ns, sampled_ns; /* first and latest sample */
	uint64_t total[ACTIVITY_TOTALS];
	/* growth per second between the last two samples */
	double rate[ACTIVITY_TOTALS];
	uint64_t leader;	    /* 0: unknown */
	uint64_t lost_leader;	    /* leader that was lost last; 0: none */
	uint64_t lost_ns, found_ns; /* latest loss and discovery of a leader */
	struct activity_slot slot[ACTIVITY_SLOTS];
};

/* Return true if the leader has changed, or if the next sample is due. */
bool activity_is_due(const struct activity *, uint64_t now_ns, uint64_t leader);
/* Record a sample.  now_ns is not 0 and never decreases. */
void activity_add(struct activity *, uint64_t now_ns, uint64_t leader,
    const uint64_t total[ACTIVITY_TOTALS]);
/* Return the number of slots in use. */
unsigned activity_slots(const struct activity *);
/*
 * Return a slot, where 0 is the oldest one in use.  Set *seconds to the time
 * that the slot covers, which is shorter for the newest slot.
 */
const struct activity_slot *activity_slot(
    const struct activity *, unsigned index, double *seconds);

#endif
