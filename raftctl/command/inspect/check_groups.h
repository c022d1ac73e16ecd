/*
 * check_groups.h - check the groups other than group 1, for `doctor`, `health`
 * and `wait`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECK_GROUPS_H
#define RAFTCTL_COMMAND_INSPECT_CHECK_GROUPS_H

#include "raftctl/command/inspect/find_problems.h"

/*
 * Check that each group has a leader and that its members are in sync.  Do
 * nothing if the user has selected a group other than group 1.  `servers` are
 * the responses to the method `status`.
 *
 * A group that this client may not use or cannot reach gets only a warning,
 * because the cluster can be healthy.
 */
void check_groups(struct cli *, struct findings *,
    const struct member_answers *servers, enum check_extent);

#endif
