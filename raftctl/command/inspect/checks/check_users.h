/*
 * check_users.h - name the user behind slow requests and full tables, for
 * `doctor`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_USERS_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_USERS_H

#include "raftctl/command/inspect/checks/find_problems.h"

/* Return true if the recent requests of a kind, "write" or "read", are slow. */
bool requests_are_slow(json_t *status, const char *kind, double slow_ms);
/*
 * Add notes that name the largest users.  Ask the servers only if a table is
 * nearly full, a server is busy, or requests take longer than `slow_ms`.
 * `replicas` is the list of check_groups().
 */
void check_users(struct cli *, struct findings *,
    const struct member_answers *servers, json_t *replicas, double slow_ms);

#endif
