/*
 * peaks.c - the highest values that were measured in the last intervals.
 */
#include "raftd/host/base/peaks.h"

#include <string.h>
#include <sys/param.h>

void
peaks_add(struct peaks *p, uint64_t value)
{
	p->current = MAX(p->current, value);
}

void
peaks_end_interval(struct peaks *p)
{
	memmove(p->ended + 1, p->ended, sizeof(p->ended) - sizeof(p->ended[0]));
	p->ended[0] = p->current;
	p->current = 0;
}

static uint64_t
peak_of_span(const struct peaks *p, unsigned span)
{
	uint64_t peak = 0;

	for (unsigned i = 0; i < PEAKS_PER_SPAN; i++)
		peak = MAX(peak, p->ended[span * PEAKS_PER_SPAN + i]);
	return peak;
}

struct span_peaks
peaks_of_spans(const struct peaks *p)
{
	const uint64_t a = peak_of_span(p, 0), b = peak_of_span(p, 1);
	const uint64_t c = peak_of_span(p, 2);
	const uint64_t low = MIN(a, b), high = MAX(a, b);

	return (struct span_peaks){.lowest = MIN(low, c),
	    .middle = MAX(low, MIN(high, c)),
	    .highest = MAX(high, c)};
}

uint64_t
peaks_floor(const struct peaks *p)
{
	uint64_t lowest = UINT64_MAX;

	for (unsigned i = 0; i < PEAKS_COUNT; i++)
		lowest = MIN(lowest, p->ended[i]);
	return lowest;
}
