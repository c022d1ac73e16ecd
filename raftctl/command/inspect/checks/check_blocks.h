/*
 * check_blocks.h - name the clients that are shut out, for `doctor`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_BLOCKS_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_BLOCKS_H

#include "raftctl/command/inspect/checks/find_problems.h"

/* Add a finding for each block.  Only an administrator can see the blocks. */
void check_blocks(struct cli *, struct findings *);

#endif
