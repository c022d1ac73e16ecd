/*
 * check_groups.h - check the groups other than group 1, for `doctor`, `health`
 * and `wait`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_GROUPS_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_GROUPS_H

#include "raftctl/command/inspect/checks/check_failures.h"
#include "raftctl/command/members/groups/placement.h"

/*
 * Check that each group has a leader, and that its members are in sync and
 * report no problem.  Skip this if the user has selected a group other than
 * group 1.  `servers` are the responses to the method `status`.  The check
 * fails if they were collected without a list of members.
 *
 * A group that this client may not ask, or cannot reach, fails the check unless
 * the user has selected group 1.  For a single replica, its leader's word is
 * enough, and the rest is reported as not checked.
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
/*
 * Say why no responding server has a replica of a group, and return `text`.
 * `silent` has the bit of each other server of the placement.
 */
#define SILENT_TEXT_MAX 192
const char *explain_silent_group(const struct placement *,
    const struct placed_group *, uint32_t silent,
    char text[static SILENT_TEXT_MAX]);
/*
 * Run placement_peek_registry().  A client that may not list the groups gets an
 * empty list if there is only group 1.
 */
enum wire_status peek_groups(
    struct cli *, struct placement *, struct wire_error *);

#endif
