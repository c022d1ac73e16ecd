/*
 * plan_voters.h - the dry run of `replace` and `set` with new servers.
 *
 * The leader plans a change only if all future voters are members.  A dry run
 * must not add the new servers, so this module completes the plan itself.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_VOTERS_PLAN_VOTERS_H
#define RAFTCTL_COMMAND_MEMBERS_VOTERS_PLAN_VOTERS_H

#include "raftctl/command/members/voters/member_list.h"

/*
 * Print the majorities before, during and after a change, in the format of
 * member.change.  `voters` are the future voters, and at least one of them must
 * be new.  Assume that the new servers will respond and catch up.  `learners`
 * is the number of future learners.  Return the exit status.
 */
int plan_voters(struct cli *, const struct members *now,
    const struct member *voters, unsigned count, unsigned learners);
/*
 * Do the same if the voter `old` is removed before its successor is added.  The
 * majorities during the change are those of the removal.
 */
int plan_voters_in_turn(struct cli *, const struct members *now,
    const struct member *voters, unsigned count, uint64_t old);

#endif
