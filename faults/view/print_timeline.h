/*
 * print_timeline.h - print timelines as text or as an HTML page.
 */
#ifndef FAULTS_VIEW_PRINT_TIMELINE_H
#define FAULTS_VIEW_PRINT_TIMELINE_H

#include <stdio.h>

#include "faults/view/timeline.h"

/*
 * The number of lost leaders, the total time without a leader, and the longest
 * period without a leader.  Times are in milliseconds.  The time before the
 * first leader does not count.
 */
struct losses {
	unsigned lost;
	int64_t all_ms, longest_ms;
};
struct losses sum_losses(const struct timeline *);
/* Describe the result of sum_losses() in sentences. */
void describe_losses(const struct timeline *, char *text, size_t size);

/* Print one line per moment.  Return 0 or -EIO. */
int print_timeline(FILE *, const struct timeline *);
/* Write a self-contained page with the timelines next to each other. */
int print_page(FILE *, const struct timeline *, unsigned count);

#endif
