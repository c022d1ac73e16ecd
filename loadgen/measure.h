/*
 * measure.h - put load on a cluster and return the results, for the commands
 * `run`, `sweep` and `bench`.
 */
#ifndef LOADGEN_MEASURE_H
#define LOADGEN_MEASURE_H

#include <jansson.h>

#include "loadgen/load/run.h"

struct measure {
	const struct run_options *opt;
	const volatile int *stop; /* not 0 after a signal */
	/* Called at the beginning of each phase; can be NULL. */
	void (*phase_cb)(enum run_phase, void *ctx);
	void *phase_ctx;
};

/*
 * Put load on the cluster, and write the history and percentile files if the
 * options specify these files.  Return the result as in loadgen-history(5),
 * and set *status to the exit status.  If no operation succeeded, the group
 * cannot serve the mix (EX_PROTOCOL), or a file could not be written, the
 * result is valid but *status is not 0.  After any other error, return NULL.
 * Print the reason for each error.
 */
json_t *measure(const struct measure *, int *status);
/* Return true if a write of any measurement so far had an unknown outcome. */
bool measure_has_unknown_writes(void);

/*
 * Call cb after SIGINT or SIGTERM.  A second signal of the same kind terminates
 * the program.  Also ignore SIGPIPE, and set the precision of timers to one
 * microsecond.
 */
void measure_catch_signals(void (*cb)(int));
/*
 * Call cb after SIGHUP, too.  Commands need this if they must stop servers or
 * delete keys at the end.  If SIGHUP is already ignored, as under nohup(1),
 * it stays ignored.
 */
void measure_catch_hangup(void (*cb)(int));

#endif
