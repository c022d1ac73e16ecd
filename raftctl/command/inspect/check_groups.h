/*
 * check_groups.h - check the groups other than group 1, for `doctor`, `health`
 * and `wait`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECK_GROUPS_H
#define RAFTCTL_COMMAND_INSPECT_CHECK_GROUPS_H

#include "raftctl/command/inspect/check_failures.h"

/*
 * Check that each group has a leader, and that its members are in sync and
 * report no problem.  Skip this if the user has selected a group other than
 * group 1.  `servers` are the responses to the method `status`.  The check
 * fails if they were collected without a list of members.
 *
 * A group or a replica that this client may not use, or whose server it cannot
 * reach, is only reported as not checked, because the cluster can be healthy.
 *
 * Unless `replicas` is NULL, append the status of each replica to this list,
 * group by group, with the ID of its server in the additional key "server".
 * Then also say which failures each group survives, and give advice on the
 * number of replicas and on room for new ones.
 */
void check_groups(struct cli *, struct findings *,
    const struct member_answers *servers, enum check_extent, json_t *replicas);
/*
 * Check only that each group, including group 1, can commit without some
 * servers.  A group that cannot be checked fails, unless none of these servers
 * runs a replica of it.  The cli must select group 1.
 */
void check_groups_stop(struct cli *, struct findings *,
    const struct member_answers *servers, const struct stop_request *);

#endif
