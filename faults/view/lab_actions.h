/*
 * lab_actions.h - read the faults and actions of a lab.
 *
 * faults(8) records its faults in DIR/faults/events.  raftlab(1) records the
 * commands that affect a single server in DIR/actions.
 */
#ifndef FAULTS_VIEW_LAB_ACTIONS_H
#define FAULTS_VIEW_LAB_ACTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"

#define ACTIONS_OPEN INT64_MAX /* value of `until` before a fault has ended */

struct actions_fault {
	int64_t since, until; /* milliseconds since 1970 */
	char kind[24];	      /* "kill", "isolate" */
	unsigned server;      /* 0 for a network fault */
	char detail[160];     /* "2 +1h": the arguments of the fault */
	/* an action of raftlab(1), not a fault of faults(8) */
	bool by_hand;
	/* For the kind "clock": offset of the wall clock, and drift of all
	 * clocks. */
	int64_t ahead_ms;
	double gain;
};

struct actions {
	struct actions_fault *fault; /* sorted by `since` */
	size_t count;
	int64_t down_at; /* time of `raftlab down`, 0: still running */
};

/*
 * Read DIR/faults/events and DIR/actions.  A missing file means that there were
 * no faults.  Return 0, -ENOMEM or -EIO.  Ignore invalid lines, because the end
 * of a line may not have been written yet.
 */
int actions_read(struct actions *, const char *dir, struct errtext *);
void actions_release(struct actions *);

/*
 * Return the real time of a log line.  `shown` is the time in the line, which
 * is wrong if the server had a wrong clock.  `before` is the real time of the
 * previous line, 0 for the first line.
 */
int64_t actions_time(
    const struct actions *, unsigned server, int64_t shown, int64_t before);

#endif
