/*
 * keyspace.h - keep a load apart from the keys of a cluster's users.
 *
 * With --fresh, the load gets a random prefix, and its keys are deleted at the
 * end.  A load without any prefix always gets a warning if it would overwrite
 * values that no load has written.  The keys of an earlier load get none, so
 * that a script can repeat a load in silence.
 */
#ifndef LOADGEN_KEYSPACE_H
#define LOADGEN_KEYSPACE_H

#include "loadgen/load/run_options.h"

/*
 * Call this before the first write.  With --fresh, set the prefix in the
 * options to a static string.  Return 0, or print an error and return the exit
 * status.
 */
int keyspace_begin(struct run_options *);
/*
 * With --fresh, delete the keys of the load.  Return 0, or print the command
 * that deletes them and return the exit status.
 */
int keyspace_end(const struct run_options *);

#endif
