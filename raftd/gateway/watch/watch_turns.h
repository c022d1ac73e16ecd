/*
 * watch_turns.h - let watches wait while memory is short.
 *
 * A response has all events of a revision, so a source collects them first.
 * When the gateway has much output, only one source at a time may collect a
 * long revision.  The others drop their events.  Their watches wait for a turn,
 * and then get the revision from the history.  A watch also waits if its
 * response would exceed the limit of all output.
 */
#ifndef RAFTD_GATEWAY_WATCH_WATCH_TURNS_H
#define RAFTD_GATEWAY_WATCH_WATCH_TURNS_H

#include <sys/queue.h>

#include "raftctl/lib/base/fair_queue.h"
#include "raftd/gateway_common/timer.h"

struct watch_turns {
	struct fair_queue waiting;   /* of struct waiting_watches */
	struct watch *holder;	     /* its source has the turn; can be NULL */
	uint64_t given_ns, swept_ns; /* the last turn, and end_stalled() */
	LIST_HEAD(, stream) streams;
	struct timer timer;
};

void watch_turns_init(struct watch_turns *, struct process *);
/* Call this after all streams were closed. */
void watch_turns_release(struct watch_turns *);

#endif
