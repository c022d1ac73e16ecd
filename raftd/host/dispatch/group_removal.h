/*
 * group_removal.h - end a group in its own log.
 *
 * The servers learn at different times that the registry marks a group as
 * removed.  `raftctl group rm` therefore first commits an entry in the group
 * itself.  No replica applies this entry or a later one, so no later write or
 * linearizable read can succeed, whichever replica leads.  No snapshot can
 * contain the entry either, so each restarted or new replica finds it in the
 * log.
 *
 * The entry is FSM_TICK with the params [0, "removed"].  Tools that apply a log
 * pass over it, and the state machines need not know it.
 */
#ifndef RAFTD_HOST_DISPATCH_GROUP_REMOVAL_H
#define RAFTD_HOST_DISPATCH_GROUP_REMOVAL_H

#include "raftd/host/base/base.h"

/* Begin the method `group.remove`. */
void removal_request(struct host *, struct request *);
/* On the leader, append the entry unless it was appended in this term. */
void removal_propose(struct host *);
/*
 * Check the next committed entry.  If it removes the group, end the group and
 * return true.
 */
bool removal_check_entry(struct host *, const struct record *);
/* If the group has ended, answer the requests that wait for its log. */
void removal_answer_requests(struct host *);

#endif
