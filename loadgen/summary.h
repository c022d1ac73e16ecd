/*
 * summary.h - print the result of `loadgen run` as text.
 */
#ifndef LOADGEN_SUMMARY_H
#define LOADGEN_SUMMARY_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#define SUMMARY_OVERLOAD_LEN 200

/* Print a result as described in loadgen(1).  Return 0 or -EIO. */
int summary_print(const json_t *result, FILE *);

/*
 * Describe how many operations of an open loop were never started.  Return
 * false if they are too few to matter.
 */
bool summary_overload(const json_t *result, char text[SUMMARY_OVERLOAD_LEN]);
/* Print a warning to standard error if the run was overloaded. */
void summary_warn_overload(const json_t *result);

#endif
