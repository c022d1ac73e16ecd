/*
 * report_faults.h - the parts of a report that show faults and their effects.
 *
 * `seconds` is the length of the time axis.  Each function ignores faults
 * outside the run.
 */
#ifndef LOADGEN_REPORT_FAULTS_H
#define LOADGEN_REPORT_FAULTS_H

#include <stdbool.h>

#include "loadgen/report.h"

/* A fault, with its period in seconds after the start of a run. */
struct report_span {
	const json_t *fault;
	double since, until;
};

/* The outages that overlap a period. */
struct report_outages {
	size_t count;
	double all_ms;		       /* only within the period */
	double longest_ms, longest_at; /* it can extend beyond the period */
};

/* Find the next fault during the run, from fault *i.  Advance *i past it. */
bool report_next_span(const struct report *, const json_t *run, unsigned *i,
    struct report_span *);
struct report_outages report_sum_outages(
    const json_t *run, double since, double until);
/* Format the name of a fault as plain text, such as "kill server 2". */
void report_format_fault(const json_t *fault, char *text, size_t size);

/* Shade the periods of faults in an open drawing. */
void report_shade_faults(
    FILE *, const struct report *, const json_t *run, double seconds);
/* Draw the faults as labeled bars, to put under a time axis. */
void report_name_faults(
    FILE *, const struct report *, const json_t *run, double seconds);
/* Write a table of the faults and their outages. */
void report_list_faults(FILE *, const struct report *, const json_t *run);
/* Return true if a fault was active during the run. */
bool report_has_faults(const struct report *, const json_t *run);
/* If the leader is known not to have changed, say so in an element `tag`. */
void report_put_steady_leader(FILE *, const json_t *run, const char *tag);
/* Write list items about changes of the leader, and about the outages. */
void report_list_outages(FILE *, const struct report *, const json_t *run);

#endif
