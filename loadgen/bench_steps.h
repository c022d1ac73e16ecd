/*
 * bench_steps.h - `loadgen bench snapshot` and `loadgen bench reconfigure`:
 * measure how snapshots and membership changes affect clients.
 */
#ifndef LOADGEN_BENCH_STEPS_H
#define LOADGEN_BENCH_STEPS_H

#include <stdbool.h>

bool bench_steps_has(const char *name);
/* Run the bench that argv[1] names, and return the exit status. */
int bench_steps(int argc, char **argv);

#endif
