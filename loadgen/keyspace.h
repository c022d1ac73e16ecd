/*
 * keyspace.h - keep a load apart from the keys of a cluster's users.
 *
 * With --fresh, the load gets a random prefix, and its keys are deleted at the
 * end.  A load without any prefix refuses to start if it would change a key or
 * a topic that no load has written.
 *
 * The filler of a value proves that a load has written it.  Short values and
 * the lists of appends have no such proof.  A load that writes them therefore
 * ends with a receipt: the key loadgen-wrote-below/END.  The receipt covers the
 * values of that form whose keys are below END, and that are older than itself.
 */
#ifndef LOADGEN_KEYSPACE_H
#define LOADGEN_KEYSPACE_H

#include "loadgen/load/run_options.h"

/*
 * Call this before the first write.  Set the cluster in the options, and with
 * --fresh the prefix, to static strings.  Return 0, or print an error and
 * return the exit status.
 */
int keyspace_begin(struct run_options *);
/*
 * Store the receipt, or with --fresh delete the keys of the load.  Return 0, or
 * print the command that deletes them and return the exit status.
 */
int keyspace_end(const struct run_options *);

#endif
