/*
 * summary.h - print the result of `loadgen run` or `loadgen bench`.
 */
#ifndef LOADGEN_SUMMARY_H
#define LOADGEN_SUMMARY_H

#include <jansson.h>
#include <stdbool.h>

#include "loadgen/load/run_options.h"

#define SUMMARY_TEXT_LEN 200

/*
 * Print a result to standard output, in the format that the options select.
 * Return the exit status.
 */
int summary_output(const json_t *result, const struct run_options *);

/*
 * Describe how many operations of an open loop were never started.  Return
 * false if they are too few to matter.
 */
bool summary_overload(const json_t *result, char text[SUMMARY_TEXT_LEN]);
/*
 * Describe how many reads found no key.  Return false if they are too few to
 * matter.
 */
bool summary_absent(const json_t *result, char text[SUMMARY_TEXT_LEN]);
/* Print these two findings to standard error. */
void summary_warn(const json_t *result);

#endif
