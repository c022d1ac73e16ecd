/*
 * report.h - draw results of `loadgen run` and `loadgen bench` on a
 * self-contained HTML page without scripts.
 *
 * The page shows the runs next to each other, with the same scales.  Times of
 * faults are in milliseconds since 1970, like "began_ms" of a run.
 */
#ifndef LOADGEN_REPORT_H
#define LOADGEN_REPORT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#define REPORT_RUNS_MAX 32
#define REPORT_FAULTS_MAX 1000
#define REPORT_POINTS_MAX 1500 /* maximum number of points of a line */

struct report_run {
	const char *name;
	json_t *json; /* an object with "intervals" or "failover_ms" */
};

struct report {
	struct report_run run[REPORT_RUNS_MAX];
	unsigned run_count;
	json_t *fault[REPORT_FAULTS_MAX];
	unsigned fault_count;
};

/* Return 0, or -EBADMSG if the object is not a result. */
int report_check_run(const json_t *);
/* Return 0, or -EBADMSG if the object is not a fault. */
int report_check_fault(const json_t *);

/*
 * Return true if a regular file begins like results, faults or a history.  A
 * page must not replace it: after `-o *.json`, it is the first input.
 */
bool report_file_has_json(const char *path);

/* Write the page.  Return 0 or -EIO. */
int report_write(FILE *, const struct report *);

#endif
