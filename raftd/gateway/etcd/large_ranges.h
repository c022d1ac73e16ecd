/*
 * large_ranges.h - limit the memory of the ranges that have several pages.
 *
 * A response to Range is one message, so the gateway collects all its pages.
 * When a user's responses exceed its share of the memory, its ranges need a
 * turn.  A range without a turn discards its pages, and begins again when it
 * gets one.  Users and their connections get the turns in a fair order.
 */
#ifndef RAFTD_GATEWAY_ETCD_LARGE_RANGES_H
#define RAFTD_GATEWAY_ETCD_LARGE_RANGES_H

#include "raftctl/lib/base/fair_queue.h"
#include "raftd/gateway_common/timer.h"

struct exchange;

struct large_ranges {
	struct fair_queue waiting;
	unsigned turns; /* ranges that have a turn */
	/* Until this time, a turn needs room or less than this output. */
	uint64_t period_end_ns;
	size_t output_max;
	struct timer timer;
};

void large_ranges_init(struct large_ranges *, struct process *);
void large_ranges_release(struct large_ranges *);
/*
 * Return true if a range may read its next page.  Otherwise the caller discards
 * its pages, and `restart` runs later unless the call ends first.
 */
bool large_ranges_admit(struct exchange *, void (*restart)(struct exchange *));
/* End the turn or the wait of a call, if it has one. */
void large_ranges_leave(struct exchange *);

#endif
