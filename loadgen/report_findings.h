/*
 * report_findings.h - the summary of a run at the top of a report.
 */
#ifndef LOADGEN_REPORT_FINDINGS_H
#define LOADGEN_REPORT_FINDINGS_H

#include "loadgen/report.h"

/* Return the number of operations that failed. */
double report_count_errors(const json_t *run);
/* Describe the problems of a run, its leaders, and what to do. */
void report_put_findings(
    FILE *, const struct report *, const struct report_run *);

#endif
