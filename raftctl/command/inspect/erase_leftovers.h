/*
 * erase_leftovers.h - wait until the servers have deleted the files of their
 * former replicas.  No member of a group can confirm that for `erase`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_ERASE_LEFTOVERS_H
#define RAFTCTL_COMMAND_INSPECT_ERASE_LEFTOVERS_H

#include "raftctl/cli/cli.h"

/*
 * Wait for the usual time limit, and set *e to WIRE_OK or to the first cause
 * that remains.  If `group` is not 0, check only its directories.  `excused`
 * lists objects with the `id` of each server that need not respond.
 */
void erasure_await_leftovers(
    struct cli *, uint32_t group, json_t *excused, struct wire_error *e);

#endif
