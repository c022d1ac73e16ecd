/*
 * conditions.h - describe the conditions of a measurement as JSON.  Results can
 * be compared only if their conditions are known.
 */
#ifndef LOADGEN_CONDITIONS_H
#define LOADGEN_CONDITIONS_H

#include <jansson.h>

#include "loadgen/load/run.h"

/*
 * Save the command line, which is one of the conditions of a measurement.  Call
 * this function before the options are parsed, because getopt(3) changes the
 * order of the arguments.
 */
void conditions_save_command(int argc, char **argv);
/* Return the saved command line, quoted for a shell. */
json_t *conditions_command(void);
/* Return the status of each server: an array of {"endpoint", "ok", ...}. */
json_t *conditions_servers(const char *endpoints);
/* Return the result of a run with its conditions, or NULL if out of memory. */
json_t *conditions_result(const struct run *, bool interrupted);

/*
 * Ask the servers for the leader.  Return {"id", "term"}, or a JSON null if no
 * server names a leader quickly.
 */
json_t *conditions_leader(const struct endpoint *, unsigned count);

#endif
