/*
 * final_state.h - the state of a cluster at the end of its timeline.
 */
#ifndef FAULTS_VIEW_FINAL_STATE_H
#define FAULTS_VIEW_FINAL_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "faults/view/timeline.h"

/* The pointers refer to events of the timeline, and can be NULL. */
struct final_state {
	const struct timeline_moment
	    *leader;			    /* election of the current leader */
	const struct timeline_moment *lost; /* last loss of a leader */
	const struct timeline_moment *fault; /* an active fault of faults(8) */
	/* Sets of voters.  Server N is bit N - 1. */
	uint64_t down, paused;
};

struct final_state final_state_of(const struct timeline *);

#endif
