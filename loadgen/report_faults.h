/*
 * report_faults.h - the parts of a report that show faults and their effects.
 *
 * `seconds` is the length of the time axis.  Each function ignores faults
 * outside the run.
 */
#ifndef LOADGEN_REPORT_FAULTS_H
#define LOADGEN_REPORT_FAULTS_H

#include "loadgen/report.h"

/* Shade the periods of faults in an open drawing. */
void report_shade_faults(
    FILE *, const struct report *, const json_t *run, double seconds);
/* Draw the faults as labeled bars, to put under a time axis. */
void report_name_faults(
    FILE *, const struct report *, const json_t *run, double seconds);
/* Write a table of the faults and their outages. */
void report_list_faults(FILE *, const struct report *, const json_t *run);
/* Write list items about the leader, the outages and the final state. */
void report_list_outages(FILE *, const struct report *, const json_t *run);

#endif
