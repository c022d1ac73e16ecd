/*
 * erase_leftovers.h - find the files that no member of a group cleans: those of
 * former replicas, in quarantine/ and in archives.
 */
#ifndef RAFTCTL_COMMAND_ERASE_ERASE_LEFTOVERS_H
#define RAFTCTL_COMMAND_ERASE_ERASE_LEFTOVERS_H

#include "raftctl/cli/cli.h"

/*
 * Return an array with an object for each such file, and for each server that
 * could not be checked.  Its keys are `status` (enum wire_status), `detail`,
 * and `group`, `server`, `endpoint` and `file`, which can be null.  If `group`
 * is not 0, check only its files.
 *
 * With `waits`, give the servers the usual time limit to respond, and to delete
 * the files of their former replicas.
 */
json_t *erasure_find_leftovers(struct cli *, uint32_t group, bool waits);

#endif
