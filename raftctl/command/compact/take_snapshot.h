/*
 * take_snapshot.h - take a snapshot, for `snapshot` and `compact`.
 */
#ifndef RAFTCTL_COMMAND_COMPACT_TAKE_SNAPSHOT_H
#define RAFTCTL_COMMAND_COMPACT_TAKE_SNAPSHOT_H

#include "raftctl/cli/cli.h"

/*
 * Call the method "snapshot" or "compact", and print the index, the size and
 * the file name of the snapshot.  Return the exit status.
 */
int take_snapshot(struct cli *, const char *method);

#endif
