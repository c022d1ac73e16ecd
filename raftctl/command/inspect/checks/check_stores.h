/*
 * check_stores.h - warn of stores that have grown too far, for `doctor`.
 *
 * Such a cluster still works, so the findings do not change the exit status.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_STORES_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_STORES_H

#include "raftctl/command/inspect/checks/find_problems.h"

/* `replicas` is the list that check_groups() has filled. */
void check_stores(
    struct findings *, const struct member_answers *, json_t *replicas);
/*
 * Name the largest prefix of each group whose store or table of leases is full
 * or nearly full.  This counts all keys of such a group.  Also name a topic
 * that is unbounded although its stream group has a size limit.
 */
void check_prefixes(const struct cli *, struct findings *,
    const struct member_answers *, json_t *replicas);

#endif
