/*
 * peaks.h - the highest values that were measured in the last intervals.
 *
 * The intervals form three spans.  A single delay, however long, shows in at
 * most two of them.  A link that loses packets is often quick, but shows a
 * delay in every span.
 */
#ifndef RAFTD_HOST_BASE_PEAKS_H
#define RAFTD_HOST_BASE_PEAKS_H

#include <stdint.h>

#define PEAKS_PER_SPAN 4
#define PEAKS_COUNT (3 * PEAKS_PER_SPAN)

/* All zeroes is the empty state. */
struct peaks {
	uint64_t current;	     /* of the interval that has not ended */
	uint64_t ended[PEAKS_COUNT]; /* the newest is first */
};

/* The peaks of the three spans. */
struct span_peaks {
	uint64_t lowest, middle, highest;
};

void peaks_add(struct peaks *, uint64_t value);
void peaks_end_interval(struct peaks *);
struct span_peaks peaks_of_spans(const struct peaks *);
/* Return the value that every interval has reached. */
uint64_t peaks_floor(const struct peaks *);

#endif
