/*
 * check_readers.h - warn of readers that retention overtakes, for `doctor`.
 *
 * The cluster itself works, so the findings do not change the exit status.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_READERS_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_READERS_H

#include "raftctl/command/inspect/checks/find_problems.h"

/* `replicas` is the list that check_groups() has filled. */
void check_readers(const struct cli *, struct findings *,
    const struct member_answers *, json_t *replicas);

#endif
